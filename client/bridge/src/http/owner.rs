//! Finds a person's account in the book, and distinguishes it from the accounts of others who have had the
//! same id.
//!
//! An id can pass to another person: a wrong identity number is freed for its true owner, or a mistaken join
//! of two persons is undone. The book may learn of that earlier or later than the ledger. So a freed id is
//! never called for the person who has lost it, and its next holder has another owner hash in a [`Version`].
//! An account without a version has no such hash, so it is compared with the other holder's account.

use super::account::{FreedId, LedgerAccount, Parting};
use super::book::{Call, Figures};
use super::parties::{NO_ACCOUNT, Obstacle, Parties, Reported};
use super::store::Tables;
use super::version::Version;
use crate::error::Result;

/// Somebody else who has, or has had, an id of the person.
#[derive(Clone, Debug)]
struct OtherHolder {
    ids: Vec<String>,
    parting: Parting,
    /// True if the book must have an account for this other person. If it has none, it may still confuse the
    /// two.
    must_be_found: bool,
}

/// The ids of a person in a ledger.
#[derive(Clone, Debug)]
pub struct Owner {
    ledger: String,
    /// The current id, and then the former ones.
    pub ids: Vec<String>,
    /// The ids that the person has lost.
    lost: Vec<FreedId>,
    /// Every event that freed one of these ids as a wrong identity number, whoever held it.
    freeings: Vec<FreedId>,
    strangers: Vec<OtherHolder>,
}

fn all_ids(person: &str, account: &LedgerAccount) -> Vec<String> {
    [person.to_owned()].into_iter().chain(account.former_ids.iter().cloned()).collect()
}

async fn read(parties: &impl Parties, id: &str) -> std::result::Result<Option<Figures>, Obstacle> {
    Ok(parties.call(&Call::read(id)).await.map_err(|_| Obstacle::Delayed)?.account)
}

fn version_owner(figures: &Figures) -> Option<String> {
    Version::parse(&figures.version).map(|version| version.owner)
}

impl Owner {
    /// An owner whose ids nobody else has ever held.
    pub fn new(ledger: &str, person: &str, account: &LedgerAccount) -> Owner {
        Owner {
            ledger: ledger.into(),
            ids: all_ids(person, account),
            lost: account.freed_ids.clone(),
            freeings: Vec::new(),
            strangers: Vec::new(),
        }
    }

    /// A person of the store, with all that it knows about the other holders of the ids.
    pub fn load(tables: &Tables<'_>, person: &str, account: &LedgerAccount) -> Result<Owner> {
        let mut owner = Owner::new(&tables.state.ledger, person, account);
        for id in owner.ids.iter().chain(owner.lost.iter().map(|lost| &lost.id)) {
            for loser in tables.former_holders(id)? {
                let Some(record) = tables.get(&loser)? else { continue };
                for freed in record.account.freed_ids.iter().filter(|freed| freed.id == *id) {
                    let is_wrong_number = freed.parting == Parting::WrongNumber;
                    if is_wrong_number {
                        owner.freeings.push(freed.clone());
                    }
                    if loser != person && owner.ids.contains(id) {
                        owner.strangers.push(OtherHolder {
                            ids: all_ids(&loser, &record.account),
                            parting: freed.parting,
                            must_be_found: is_wrong_number || record.account.has_money(),
                        });
                    }
                }
            }
        }
        for FreedId { id, parting, .. } in &owner.lost {
            if *parting == Parting::UndoneJoin && !owner.ids.contains(id) {
                let must_be_found = tables.get(id)?.is_some_and(|record| record.account.has_money());
                owner.strangers.push(OtherHolder { ids: vec![id.clone()], parting: *parting, must_be_found });
            }
        }
        Ok(owner)
    }

    /// True if an id has changed hands. The account is then looked up before each job.
    pub fn has_shared_ids(&self) -> bool {
        !self.lost.is_empty() || !self.strangers.is_empty()
    }

    /// The owner hash, as in a version, of the person who held `id` just before the index `before`.
    fn owner_hash(&self, id: &str, before: u64) -> String {
        let earlier = self.freeings.iter().filter(|freed| freed.id == id && freed.index < before);
        Version::owner(&self.ledger, id, earlier.map(|freed| freed.index).max())
    }

    /// True if the owner hash of a version belongs to this person.
    pub fn has_name(&self, name: &str) -> bool {
        self.ids.iter().any(|id| self.owner_hash(id, u64::MAX) == name)
            || self.lost.iter().any(|lost| self.owner_hash(&lost.id, lost.index) == name)
    }

    /// Finds the account in the book, under whichever id it is in use. Fails if it may be somebody else's.
    pub async fn find(&self, parties: &impl Parties) -> std::result::Result<Reported, Obstacle> {
        let own = self.find_by_ids(parties).await?;
        if !self.has_shared_ids() {
            return own.ok_or(NO_ACCOUNT);
        }
        let figures = own.as_ref().map(|own| &own.figures);
        let obstacle = match figures {
            _ if self.has_money_under_lost_id(parties, figures).await? => Some(Obstacle::FreedId),
            Some(figures) if self.may_be_shared(parties, figures).await? => Some(Obstacle::SharedAccount),
            _ => None,
        };
        // Read again: an account that has changed between the reads would look like two different accounts.
        if let Some(own) = &own
            && read(parties, &own.id).await?.as_ref() != figures
        {
            return Err(Obstacle::Delayed);
        }
        obstacle.map_or(own.ok_or(NO_ACCOUNT), Err)
    }

    async fn find_by_ids(&self, parties: &impl Parties) -> std::result::Result<Option<Reported>, Obstacle> {
        let mut accounts = Vec::new();
        for id in &self.ids {
            accounts.extend(read(parties, id).await?.map(|figures| Reported { id: id.clone(), figures }));
        }

        let mut in_use = accounts.iter().filter(|account| account.figures.is_in_use());
        let Some(first) = in_use.next() else { return Ok(accounts.into_iter().next()) };
        let is_same = |other: &Reported| match version_owner(&first.figures) {
            Some(owner) => version_owner(&other.figures) == Some(owner),
            None => other.figures.may_be_same(&first.figures),
        };
        if in_use.all(is_same) { Ok(Some(first.clone())) } else { Err(Obstacle::TwoAccounts) }
    }

    /// True if a wrong number that the person has lost leads to another account, which still has money booked
    /// for the person.
    async fn has_money_under_lost_id(
        &self,
        parties: &impl Parties,
        own: Option<&Figures>,
    ) -> std::result::Result<bool, Obstacle> {
        for FreedId { id, index, parting } in &self.lost {
            if *parting == Parting::WrongNumber
                && !self.ids.contains(id)
                && let Some(other) = read(parties, id).await?
                && !own.is_some_and(|own| own.may_be_same(&other))
                && other.has_money()
                && version_owner(&other) == Some(self.owner_hash(id, *index))
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// True unless the book shows that no other holder of the person's ids uses this account.
    async fn may_be_shared(
        &self,
        parties: &impl Parties,
        own: &Figures,
    ) -> std::result::Result<bool, Obstacle> {
        // The owner hash in a version distinguishes the holders of a wrong number, but not two persons who
        // were joined.
        let needs_proof =
            |stranger: &&OtherHolder| own.version.is_empty() || stranger.parting == Parting::UndoneJoin;
        for stranger in self.strangers.iter().filter(needs_proof) {
            let mut theirs = Vec::new();
            for id in &stranger.ids {
                theirs.extend(read(parties, id).await?);
            }
            if theirs.iter().any(|other| own.may_be_same(other))
                || (theirs.is_empty() && stranger.must_be_found)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The version of the account, if calls may be based on it.
    pub fn version(&self, account: &Reported) -> std::result::Result<Version, Obstacle> {
        let figures = &account.figures;
        if figures.version.is_empty() {
            return Ok(Version::from_opening_figures(self.owner_hash(&account.id, u64::MAX), figures));
        }
        let version = Version::parse(&figures.version)
            .filter(|version| self.has_name(&version.owner))
            .ok_or(Obstacle::ForeignVersion)?;
        if version.frozen != figures.frozen || version.spent != figures.spent {
            return Err(Obstacle::ChangedByOthers);
        }
        Ok(version)
    }
}
