//! Decides what the book must do for events of the feed. Nothing is read or written here.

use super::account::{Account, Call};
use super::words::words;
use crate::call::{Action, DEBIT_PREFIX, IMPORT_PREFIX, fen, funding_reference};
use crate::error::{BridgeError, Exit, Result, unreadable};
use client::v1::event::Kind;
use client::v1::{DeclineReason, FeedEvent, Posting, PostingKind};
use proto::text;
use std::collections::BTreeMap;
use std::time::SystemTime;

words! {
    /// The state of an application.
    Stage {
        /// Its freeze is among the calls of the account.
        Waiting = "waiting",
        /// The book has frozen the amount, and the ledger must fund it.
        Frozen = "frozen",
        /// The book has refused, and the ledger must decline it.
        Declining = "declining",
        /// It had already expired when the bridge read it.
        Late = "late",
        Funded = "funded",
        Declined = "declined",
        Lapsed = "lapsed",
        /// The ledger has lost it, or its end was in a part of the feed that was not booked.
        Lost = "lost",
    }
}

impl Stage {
    pub fn has_ended(self) -> bool {
        matches!(self, Stage::Funded | Stage::Declined | Stage::Lapsed | Stage::Lost)
    }
}

words! {
    /// The state of the tables.
    Phase {
        /// Nothing was taken over yet.
        New = "new",
        Following = "following",
        /// All applications are declined.
        Leaving = "leaving",
        /// The feed has shown that the ledger keeps the accounts again.
        Inside = "inside",
        HandedBack = "handed_back",
        /// A procedure has committed a part of a transaction. Repeating its calls would book them twice.
        PartlyBooked = "partly_booked",
    }
}

/// The error for accounts that are externally held again without a hand-back, and that the bridge cannot
/// correct by itself.
pub fn missed_hand_back() -> BridgeError {
    let what = text!("the ledger has kept the accounts without a hand-back, and may have credited money");
    BridgeError::new(Exit::WrongState, what).next(text!(
        "see \"Recover\" in docs/alternatives/bridge-procedures.md, then gongji-bridge take-over --again"
    ))
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Application {
    pub person: String,
    pub relation: String,
    pub amount: i64,
    /// The index at which it was made.
    pub index: i64,
    pub stage: Stage,
    /// The reason for which it is declined.
    pub reason: Option<DeclineReason>,
}

impl Application {
    /// Declines an application whose freeze was not done.
    pub fn decline(&mut self, reason: DeclineReason) {
        self.stage = Stage::Declining;
        self.reason = Some(reason);
    }
}

/// An open application, as the ledger shows it.
#[derive(Debug)]
pub struct OpenApplication<'a> {
    pub id: &'a str,
    pub donor: &'a str,
    pub relation: &'a str,
    pub amount: i64,
    pub index: i64,
    pub lapses_at: Option<SystemTime>,
}

/// The figures of an account just before it was joined with another one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Share {
    pub amount: i64,
    pub spent: i64,
    pub opening: i64,
}

/// The accounts and applications that one transaction works on.
#[derive(Debug, Default)]
pub struct Plan {
    pub accounts: BTreeMap<String, Account>,
    pub applications: BTreeMap<String, Application>,
    /// The figures of each joined id just before the join. None once the join is undone.
    pub shares: BTreeMap<String, Option<Share>>,
}

/// The facts that hold for all events of a transaction.
#[derive(Debug)]
pub struct Context<'a> {
    pub province: &'a str,
    /// The index of the take-over. Its amounts include all events up to it.
    pub taken_index: i64,
    pub phase: Phase,
    /// The time by the ledger's clock.
    pub now: SystemTime,
}

pub fn kind(event: &FeedEvent) -> Option<&Kind> {
    event.event.as_ref()?.kind.as_ref()
}

/// True if an event funds a quota that nobody has frozen.
fn is_import(event: &FeedEvent) -> bool {
    matches!(kind(event), Some(Kind::QuotaFunded(funded)) if funded.reference.starts_with(IMPORT_PREFIX))
}

/// The application that an event ends.
pub fn ended_application(event: &FeedEvent) -> Option<&str> {
    match kind(event)? {
        Kind::QuotaFunded(funded) if !funded.application.is_empty() => Some(&funded.application),
        Kind::ApplicationDeclined(declined) => Some(&declined.application),
        Kind::ApplicationLapsed(lapsed) => Some(&lapsed.application),
        _ => None,
    }
}

/// The ids that an event frees or splits off, and the id of the person who loses them.
pub fn changed_ids(event: &FeedEvent) -> Vec<&str> {
    match kind(event) {
        Some(Kind::IdFreed(freed)) => vec![&freed.id, &freed.person],
        Some(Kind::JoinUndone(undone)) => {
            let ids = [&undone.person, &undone.other].into_iter();
            ids.chain(&undone.other_former_ids).map(String::as_str).collect()
        }
        _ => Vec::new(),
    }
}

/// The persons whose accounts an event may change, apart from the donor of an application that it ends.
pub fn owners<'a>(event: &'a FeedEvent, province: &'a str) -> impl Iterator<Item = &'a str> {
    let donor = match kind(event) {
        Some(Kind::ApplicationMade(made)) => Some((&made.donor, &made.area)),
        Some(Kind::QuotaFunded(funded)) => Some((&funded.donor, &funded.area)),
        Some(Kind::CoverageSet(set)) => Some((&set.person, &set.area)),
        _ => None,
    };
    let all = event.postings.iter().map(|posting| (&posting.person, &posting.area)).chain(donor);
    let renamed = match kind(event) {
        Some(Kind::IdReplaced(ids)) => Some([&ids.former, &ids.person]),
        _ => None,
    };
    let own = all.filter(move |(_, area)| area.starts_with(province)).map(|(person, _)| person);
    own.chain(renamed.into_iter().flatten()).map(String::as_str).chain(changed_ids(event))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum FrozenMoney {
    /// It has funded the quota, so it stays frozen.
    Keep,
    /// It is unfrozen for the event at this index.
    Unfreeze(i64),
}

impl Plan {
    pub fn account(&mut self, person: &str) -> &mut Account {
        self.accounts.entry(person.to_owned()).or_default()
    }

    /// Applies the next event of the feed to the plan.
    pub fn read(&mut self, event: &FeedEvent, context: &mut Context<'_>) -> Result<()> {
        let index = event.index.cast_signed();
        let unfreeze = FrozenMoney::Unfreeze(index);
        match kind(event) {
            Some(Kind::ApplicationMade(made)) if made.area.starts_with(context.province) => {
                let open = OpenApplication {
                    id: &made.application,
                    donor: &made.donor,
                    relation: &made.relation,
                    amount: fen(&made.amount)?,
                    index,
                    lapses_at: made.lapses_at.and_then(|at| SystemTime::try_from(at).ok()),
                };
                self.open_application(&open, funding_reference(open.id), context.now);
            }
            Some(Kind::CoverageSet(set))
                if set.area.starts_with(context.province) && index > context.taken_index =>
            {
                let account = self.account(&set.person);
                account.coverage = account.coverage.after_ledger_report(set.covered);
            }
            Some(change @ (Kind::IdReplaced(_) | Kind::IdFreed(_) | Kind::JoinUndone(_))) => {
                self.change_ids(change, index, context)?
            }
            Some(Kind::ApplicationDeclined(declined)) => {
                self.end_application(
                    &declined.application,
                    Stage::Declined,
                    Some(declined.reason()),
                    unfreeze,
                );
            }
            Some(Kind::ApplicationLapsed(lapsed)) => {
                _ = self.end_application(&lapsed.application, Stage::Lapsed, None, unfreeze)
            }
            Some(Kind::QuotaFunded(funded)) if funded.area.starts_with(context.province) => {
                let is_ours = funded.reference == funding_reference(&funded.application);
                let money = if is_ours { FrozenMoney::Keep } else { unfreeze };
                let was_frozen = self.end_application(&funded.application, Stage::Funded, None, money);
                // A database that was restored from a backup has lost the freeze.
                if is_ours && !was_frozen {
                    let reference = format!("gongji:P:{}", event.id);
                    self.account(&funded.donor).call(Action::Freeze, fen(&funded.amount)?, &reference);
                }
            }
            _ => {}
        }
        for (line, posting) in event.postings.iter().enumerate() {
            if posting.area.starts_with(context.province) {
                let reference = format!("gongji:P:{}:{line}", event.id);
                if index <= context.taken_index {
                    self.post_before_take_over(event, posting, &reference)?;
                } else {
                    self.post(event, posting, &reference, &mut context.phase)?;
                }
            }
        }
        Ok(())
    }

    /// Records a new application, and queues its freeze unless it has expired.
    pub fn open_application(&mut self, open: &OpenApplication<'_>, reference: String, now: SystemTime) {
        let &OpenApplication { id, donor, relation, amount, index, lapses_at } = open;
        let stage = if lapses_at.is_some_and(|at| at <= now) { Stage::Late } else { Stage::Waiting };
        if stage == Stage::Waiting {
            self.account(donor).calls.push(Call::new(Action::Freeze, amount, &reference));
        }
        let person = donor.into();
        let relation = relation.into();
        self.applications
            .insert(id.into(), Application { person, relation, amount, index, stage, reason: None });
    }

    /// Ends an application that a list of the ledger no longer has. It may have been funded, so its frozen
    /// money counts as the ledger's until the account is compared with that list.
    pub fn mark_application_lost(&mut self, id: &str) {
        if self.end_application(id, Stage::Lost, None, FrozenMoney::Keep) {
            let Application { person, amount, .. } = self.applications[id].clone();
            self.account(&person).amount += amount;
        }
    }

    /// Ends an application. Returns true if money was frozen for it.
    fn end_application(
        &mut self,
        id: &str,
        stage: Stage,
        reason: Option<DeclineReason>,
        money: FrozenMoney,
    ) -> bool {
        let Some(application) = self.applications.get_mut(id) else { return false };
        let was_frozen = application.stage == Stage::Frozen;
        application.stage = stage;
        application.reason = reason;
        let account = self.accounts.entry(application.person.clone()).or_default();
        account.calls.retain(|call| call.application() != Some(id));
        if was_frozen {
            account.pending -= application.amount;
            if let FrozenMoney::Unfreeze(index) = money {
                account.call(Action::Unfreeze, application.amount, &format!("gongji:U:{id}:{index}"));
            }
        }
        was_frozen
    }

    /// Books a posting from between the changeover and the take-over. The take-over has frozen what was left
    /// after it.
    fn post_before_take_over(&mut self, event: &FeedEvent, posting: &Posting, reference: &str) -> Result<()> {
        if !posting.outside {
            return Ok(());
        }
        let amount = fen(&posting.amount)?;
        let account = self.account(&posting.person);
        match posting.kind() {
            PostingKind::Spent | PostingKind::PaidOut | PostingKind::Sent => {
                account.call(Action::Freeze, amount, &format!("{reference}:freeze"));
                account.call(Action::Spend, amount, reference);
                account.opening += amount;
            }
            PostingKind::GivenBack | PostingKind::Received | PostingKind::Credited => {
                account.call(Action::GiveBack, amount, reference);
                account.call(Action::Unfreeze, amount, &format!("{reference}:unfreeze"));
                account.opening -= amount;
            }
            PostingKind::Funded if is_import(event) => {}
            // The province has frozen this itself.
            PostingKind::Funded => account.call(Action::Unfreeze, amount, reference),
            PostingKind::Debited | PostingKind::Freed => {}
            PostingKind::Unspecified => return Err(unreadable(text!("a kind of posting"))),
        }
        Ok(())
    }

    fn post(
        &mut self,
        event: &FeedEvent,
        posting: &Posting,
        reference: &str,
        phase: &mut Phase,
    ) -> Result<()> {
        let amount = fen(&posting.amount)?;
        let debit = match kind(event) {
            Some(Kind::AccountDebited(debit)) if posting.kind() == PostingKind::Debited => Some(debit),
            _ => None,
        };
        if !posting.outside {
            *phase = Phase::Inside;
            // One of the bridge's debits was in flight at the changeover. Its whole amount is released to the
            // book.
            if debit.is_some_and(|debit| debit.reference.starts_with(DEBIT_PREFIX)) {
                let account = self.account(&posting.person);
                let excess = account.apply_debit(amount, reference);
                account.give_back(excess, &format!("{reference}:give_back"));
                account.apply_debit(excess, &format!("{reference}:unfreeze"));
            }
            return Ok(());
        }
        if *phase == Phase::Inside {
            return Err(missed_hand_back());
        }

        let account = self.account(&posting.person);
        match posting.kind() {
            PostingKind::Funded => {
                account.amount += amount;
                if is_import(event) {
                    account.freeze_import(amount, &event.id);
                }
            }
            PostingKind::Spent | PostingKind::PaidOut | PostingKind::Sent => account.spend(amount, reference),
            PostingKind::GivenBack | PostingKind::Received | PostingKind::Credited => {
                account.give_back(amount, reference)
            }
            PostingKind::Freed => account.debit_index = event.index.cast_signed(),
            PostingKind::Debited => {
                if account.apply_debit(amount, reference) > 0 {
                    tracing::warn!(
                        event = event.id,
                        "the ledger has debited more than was frozen: compare the books"
                    );
                }
                // The event names what can still be debited. A retained refund is no part of that.
                if debit.is_some_and(|debit| fen(&debit.available) == Ok(0)) {
                    account.mark_emptied(&format!("{reference}:freeze"));
                }
            }
            PostingKind::Unspecified => return Err(unreadable(text!("a kind of posting"))),
        }
        Ok(())
    }
}
