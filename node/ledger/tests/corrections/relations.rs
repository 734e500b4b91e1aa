//! Brings relations, quotas and the order of donors back to what they would be without a mistake.

use super::copy::{Attempt, Blocked, LedgerCopy, file};
use super::facts::{late_returns, live_relations, persons};
use super::persons::{insurer, is_externally_held, keeper, record};
use ledger::command::{DeclineReason, Expiry};
use ledger::rules::{
    AcceptOffer, DeclineApplication, DeclineOffer, DeclineRelation, FundQuota, ImportQuota, ImportRelation,
    RecallImport, ReleaseRelation, SetDirectLimits, SetPriority, SetQuota,
};
use ledger::state::{RelationNo, RelationRecord};
use ledger::{Event, Fen, Person, RelationId, State};
use std::collections::BTreeMap;

/// The persons of a relation, by their current ids.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Pair {
    pub donor: Person,
    pub beneficiary: Person,
}

impl Pair {
    pub fn of(state: &State, relation: &RelationRecord) -> Pair {
        Pair { donor: state.current_id(relation.donor), beneficiary: state.current_id(relation.beneficiary) }
    }
}

fn by_pair(state: &State) -> BTreeMap<Pair, RelationNo> {
    live_relations(state).map(|relation| (Pair::of(state, &state.relations[relation]), relation)).collect()
}

/// The amount by which the first is larger, if it is.
fn excess(first: Fen, second: Fen) -> Option<Fen> {
    first.checked_sub(second).filter(|excess| !excess.is_zero())
}

/// Ends what should not exist, and restores the active relations. It repeats no request that was waiting.
pub fn restore(wanted: &State, ledger: &mut LedgerCopy) -> Attempt {
    let wanted_relations = by_pair(wanted);
    for (pair, relation) in by_pair(&ledger.state) {
        let is_active = ledger.state.relations[relation].is_active();
        let is_wanted = wanted_relations
            .get(&pair)
            .is_some_and(|wanted_relation| wanted.relations[*wanted_relation].is_active() == is_active);
        if !is_wanted {
            let agency = insurer(&ledger.state, pair.donor);
            let relation = ledger.state.relations.key(relation);
            match is_active {
                true => ledger.send(agency, ReleaseRelation { relation })?,
                false => ledger.send(agency, DeclineRelation { relation })?,
            };
        }
    }

    let mut found = by_pair(&ledger.state);
    for (pair, relation) in wanted_relations {
        let wanted = &wanted.relations[relation];
        if !wanted.is_active() {
            continue;
        }
        if !found.contains_key(&pair) {
            let Pair { donor, beneficiary } = pair;
            let direct = wanted.direct.as_ref().map(|direct| direct.limits);
            let since = ledger.now().day();
            let import = ImportRelation { donor, beneficiary, kinship: wanted.kinship, since, direct };
            ledger.send(insurer(&ledger.state, donor), import)?;
            found = by_pair(&ledger.state);
        }
        let relation = ledger.state.relations.key(found[&pair]);
        Correction { pair, relation, wanted, ledger }.restore()?;
    }
    restore_orders(wanted, ledger, &found)
}

fn restore_orders(wanted: &State, ledger: &mut LedgerCopy, found: &BTreeMap<Pair, RelationNo>) -> Attempt {
    for person in persons(wanted) {
        let beneficiary = wanted.current_id(person);
        let donors = wanted.persons[person].donors.iter();
        let order: Vec<RelationNo> =
            donors.map(|relation| found[&Pair::of(wanted, &wanted.relations[*relation])]).collect();
        if record(&ledger.state, beneficiary).donors[..] != order {
            let order = order.into_iter().map(|relation| ledger.state.relations.key(relation)).collect();
            ledger.send(insurer(&ledger.state, beneficiary), SetPriority { beneficiary, order })?;
        }
    }
    Ok(())
}

/// The correction of one active relation.
struct Correction<'a> {
    pair: Pair,
    relation: RelationId,
    wanted: &'a RelationRecord,
    ledger: &'a mut LedgerCopy,
}

impl Correction<'_> {
    fn found(&self) -> &RelationRecord {
        self.ledger.state.relations.get(self.relation).expect("a relation")
    }

    fn restore(&mut self) -> Attempt {
        let relation = self.relation;
        let insurer = insurer(&self.ledger.state, self.pair.donor);
        let keeper = keeper(&self.ledger.state, self.pair.donor);
        if let (Some(wanted), Some(found)) = (&self.wanted.direct, &self.found().direct)
            && wanted.limits != found.limits
        {
            self.ledger.send(insurer, SetDirectLimits { relation, limits: wanted.limits })?;
        }

        // A recall takes quota of the first wallet first.
        if let Some(amount) = excess(self.found().unused, self.wanted.unused) {
            self.ledger.send(keeper, RecallImport { relation, amount: Some(amount), file: file() })?;
            return Ok(());
        }

        // A relation imports once, so all of an import must return before the right one.
        let historic = self.wanted.historic();
        let is_import_unspent =
            self.found().imported.is_none_or(|imported| imported == self.found().historic());
        let imports = self.found().historic() < historic && is_import_unspent;
        if imports && self.found().imported.is_some() {
            self.ledger.send(keeper, RecallImport { relation, amount: None, file: file() })?;
        }
        let to_import = if imports { historic } else { Fen::ZERO };
        let planned = self.found().unused.checked_add(to_import).expect("a small amount");
        if let Some(amount) = excess(self.wanted.unused, planned) {
            self.add(amount)?;
        }
        if imports {
            self.import(historic)?;
        }
        Ok(())
    }

    /// Adds ordinary quota, with the wanted expiry if the policy allows one.
    fn add(&mut self, amount: Fen) -> Attempt {
        let relation = self.relation;
        let state = &self.ledger.state;
        let Pair { donor, beneficiary } = self.pair;
        let expiry = match self.wanted.expires {
            wanted if wanted == self.found().expires => Expiry::Keep,
            Some(at) if !state.policy.quotas_are_final => Expiry::At(at),
            Some(_) | None => Expiry::Never,
        };
        let events = if is_externally_held(state, donor) {
            let reference = self.ledger.new_reference("GZ");
            self.ledger.send(
                keeper(state, donor),
                FundQuota { relation, amount, reference, expiry, imported: false },
            )?
        } else {
            self.ensure_money_has_returned(amount)?;
            self.ledger.send(insurer(state, donor), SetQuota { relation, amount, expiry })?
        };
        if let Some(&Event::OfferMade { offer, .. }) = events.last() {
            self.ledger.send(insurer(&self.ledger.state, beneficiary), AcceptOffer { offer })?;
        }
        Ok(())
    }

    fn import(&mut self, amount: Fen) -> Attempt {
        let relation = self.relation;
        let keeper = keeper(&self.ledger.state, self.pair.donor);
        if is_externally_held(&self.ledger.state, self.pair.donor) {
            let reference = self.ledger.new_reference("GZ");
            self.ledger.send(
                keeper,
                FundQuota { relation, amount, reference, expiry: Expiry::Keep, imported: true },
            )?;
        } else {
            self.ensure_money_has_returned(amount)?;
            self.ledger.send(keeper, ImportQuota { relation, amount })?;
        }
        Ok(())
    }

    /// Gives up if the donor lacks an amount because the quota of an ended relation returns late.
    fn ensure_money_has_returned(&self, amount: Fen) -> Attempt {
        let state = &self.ledger.state;
        let donor = self.found().donor;
        let available = state.persons[donor].account.expect("a donor's account").available;
        if available < amount && late_returns(state, donor) > 0 {
            Err(Blocked::Unless("has-returned"))
        } else {
            Ok(())
        }
    }
}

/// Declines the offer or the application that a mistake has made, if it still waits.
pub fn decline_request(events: &[Event], ledger: &mut LedgerCopy) -> Attempt {
    let state = &ledger.state;
    let donor = |relation| Pair::of(state, state.relations.get(relation).expect("a relation")).donor;
    match events.last() {
        Some(&Event::OfferMade { offer, relation, returns, .. }) if ledger.now() < returns => {
            ledger.send(insurer(state, donor(relation)), DeclineOffer { offer })?;
        }
        Some(&Event::ApplicationMade { application, relation, .. })
            if state.applications.get(application).is_some_and(|record| record.is_open(ledger.now())) =>
        {
            let decline = DeclineApplication { application, reason: DeclineReason::Other };
            ledger.send(keeper(state, donor(relation)), decline)?;
        }
        _ => {}
    }
    Ok(())
}
