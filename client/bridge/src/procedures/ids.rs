//! Moves accounts between ids as persons gain and lose them. This module does no I/O.
//!
//! A procedure receives only the id, and the book may learn of a change earlier or later than the ledger. So
//! a person's data is moved off a freed id, and no call is made with that id until an operator has confirmed
//! it.

use super::account::{Account, IdState};
use super::plan::{Application, Context, Plan, Share};
use crate::call::spent_by_unjoined;
use crate::error::Result;
use client::v1::event::Kind;
use std::collections::BTreeMap;

/// The person who is split off when a join is undone.
#[derive(Clone, Copy, Debug)]
pub struct Returning<'a> {
    pub id: &'a str,
    /// The money that it had spent, as the ledger counts it.
    pub spent: i64,
}

impl Plan {
    /// Takes an event that changes ids.
    pub(super) fn change_ids(&mut self, change: &Kind, index: i64, context: &Context<'_>) -> Result<()> {
        // If the take-over came after this event, it has already stored the ledger's figures under the new
        // ids.
        let is_listed = index <= context.taken_index;
        let take = if is_listed { Account::take_booked } else { Account::take_all_but_applications };
        match change {
            Kind::IdReplaced(ids) => {
                if ids.joined && !is_listed {
                    self.save_pre_join_figures([&ids.former, &ids.person]);
                }
                self.move_account(&ids.former, &ids.person, take);
            }
            Kind::IdFreed(freed) => self.move_and_free_id(&freed.id, &freed.person, index, take),
            Kind::JoinUndone(undone) => {
                for id in undone.other_former_ids.iter().chain([&undone.other]) {
                    self.move_and_free_id(id, &undone.person, index, take);
                }
                if !is_listed {
                    let spent = spent_by_unjoined(undone, context.province)?;
                    self.part(&undone.person, Returning { id: &undone.other, spent });
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn move_account(&mut self, from: &str, to: &str, take: fn(&mut Account) -> Account) {
        if from != to
            && let Some(moved) = self.accounts.get_mut(from).map(take)
        {
            self.account(to).absorb(moved);
        }
    }

    /// Moves the money and the waiting calls of a person to the new id, which later events have.
    pub fn rename(&mut self, former: &str, person: &str) {
        self.move_account(former, person, Account::take_all_but_applications);
    }

    /// Moves everything from an id that a person loses to the person's current id, and marks the id as freed.
    fn move_and_free_id(&mut self, id: &str, person: &str, index: i64, take: fn(&mut Account) -> Account) {
        self.move_account(id, person, take);
        self.move_account(id, person, Account::take_applications);
        self.move_donors(&BTreeMap::from([(id, person)]));
        self.account(id).free_id(index);
    }

    fn move_donors(&mut self, new_ids: &BTreeMap<&str, &str>) {
        for application in self.applications.values_mut().filter(|application| !application.stage.has_ended())
        {
            if let Some(person) = new_ids.get(application.person.as_str()) {
                application.person = (*person).into();
            }
        }
    }

    /// Moves whole accounts from freed ids to the present ones. All move at once, because two persons may
    /// have swapped.
    pub fn move_all(&mut self, new_ids: &BTreeMap<&str, &str>) {
        let mut moved = Vec::new();
        for (id, person) in new_ids {
            let account = self.account(id);
            moved.push((person, account.take_all_but_applications()));
            moved.push((person, account.take_applications()));
        }
        for (person, account) in moved {
            self.account(person).absorb(account);
        }
        self.move_donors(new_ids);
    }

    /// Remembers what two accounts have before they are joined.
    pub fn save_pre_join_figures(&mut self, ids: [&str; 2]) {
        for id in ids {
            let account = self.account(id);
            for call in account.calls.iter_mut().filter(|call| call.joined_id.is_empty()) {
                call.joined_id = id.into();
            }
            let share = Share { amount: account.amount, spent: account.spent, opening: account.opening };
            self.shares.insert(id.into(), Some(share));
        }
    }

    /// What an id had before it was joined, if the bridge has booked that join.
    pub fn share(&self, id: &str) -> Option<Share> {
        self.shares.get(id).copied().flatten()
    }

    /// Splits a joined account: moves one person's spent amount and waiting calls back to that person's id.
    pub fn part(&mut self, person: &str, Returning { id, spent }: Returning<'_>) {
        // Without a share, the join was before the take-over, and the book has booked nothing of this.
        let opening = self.share(id).map_or(0, |share| share.spent + share.opening) - spent;
        let joined = self.account(person);
        joined.spent -= spent;
        joined.opening -= opening;
        let calls = joined.calls.extract_if(.., |call| call.joined_id == id && call.application().is_none());
        let returning = Account { spent, opening, calls: calls.collect(), ..Account::default() };
        self.account(id).absorb(returning);
        self.shares.extend([person, id].map(|id| (id.into(), None)));
    }

    /// Undoes an id change that a restore of the ledger has lost. The book may have applied it, so freed ids
    /// need confirmation again.
    pub fn take_back(&mut self, change: &Kind) {
        match change {
            Kind::IdReplaced(ids) => {
                let shares = self.share(&ids.former).zip(self.share(&ids.person)).filter(|_| ids.joined);
                // Only a record without money can have been joined to the other one.
                let (survivor, idle) = match shares {
                    None => return self.rename(&ids.person, &ids.former),
                    Some((former, new)) if new.amount > 0 => {
                        (&ids.person, Returning { id: &ids.former, spent: former.spent })
                    }
                    Some((_, new)) => (&ids.former, Returning { id: &ids.person, spent: new.spent }),
                };
                self.rename(&ids.person, survivor);
                self.part(survivor, idle);
            }
            Kind::IdFreed(freed) => self.forget_next_holder(&freed.id),
            Kind::JoinUndone(undone) => {
                self.save_pre_join_figures([&undone.person, &undone.other]);
                self.rename(&undone.other, &undone.person);
                for id in undone.other_former_ids.iter().chain([&undone.other]) {
                    self.account(id).id_state = IdState::Freed;
                }
            }
            _ => {}
        }
    }

    /// Empties the row of an id that returns to its former holder. The book cannot be called for both by that
    /// id.
    fn forget_next_holder(&mut self, id: &str) {
        let is_open = |(_, application): &(&String, &Application)| {
            application.person == id && !application.stage.has_ended()
        };
        let open: Vec<String> = self.applications.iter().filter(is_open).map(|(id, _)| id.clone()).collect();
        open.iter().for_each(|application| self.mark_application_lost(application));
        let account = self.account(id);
        let forgotten = account.take_all_but_applications();
        if account.id_state == IdState::Confirmed && forgotten != Account::default() {
            tracing::warn!(
                "the ledger has lost the freeing of an id, and the book keeps what was booked for its true owner: \
                 see \"Recover\" in docs/alternatives/bridge-procedures.md"
            );
        }
        account.id_state = IdState::Freed;
    }
}
