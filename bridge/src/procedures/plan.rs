//! Decides what the book must do for events of the feed. Nothing is read or written here.

use crate::call::{Action, DEBIT_PREFIX, fen, funding_reference};
use crate::error::{BridgeError, Exit, Result, unreadable};
use client::v1::event::Kind;
use client::v1::{DeclineReason, FeedEvent, Posting, PostingKind};
use language::message;
use std::collections::BTreeMap;
use std::time::SystemTime;

/// The reference of a freeze for money that the ledger held at an index.
pub fn take_over_reference(index: i64) -> String {
    format!("gongji:T:{index}")
}

/// Defines an enumeration that the tables store as words.
macro_rules! words {
    ($(#[$about:meta])* $name:ident { $($(#[$doc:meta])* $variant:ident = $word:literal,)* }) => {
        $(#[$about])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        pub enum $name { $($(#[$doc])* $variant,)* }

        impl $name {
            pub const ALL: &[$name] = &[$($name::$variant,)*];

            pub fn word(self) -> &'static str {
                match self { $($name::$variant => $word,)* }
            }

            pub fn of(word: &str) -> Result<$name> {
                match word {
                    $($word => Ok($name::$variant),)*
                    _ => Err(unreadable(message!("a value in the bridge's tables"))),
                }
            }
        }
    };
}

words! {
    /// The state of an application.
    Stage {
        /// It needs a freeze. This is never stored.
        New = "new",
        /// The book has frozen the amount, and the ledger must fund it.
        Frozen = "frozen",
        /// The book has refused, and the ledger must decline it.
        Declining = "declining",
        /// Its time had passed when it was read.
        Late = "late",
        Funded = "funded",
        Declined = "declined",
        Lapsed = "lapsed",
        /// Its end was in a part of the feed that is gone.
        Lost = "lost",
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

/// The error for accounts that are outside again, although they were never handed back.
pub fn missed_hand_back() -> BridgeError {
    BridgeError::new(Exit::WrongState, message!("the accounts were inside for a while, without a hand-back"))
        .next(message!("see \"Recover\" in docs/bridge.md, then gongji-bridge take-over --again"))
}

/// A call that the book must do, because the ledger has done its part already.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Call {
    pub action: Action,
    pub amount: i64,
    pub reference: String,
    /// The book's last refusal.
    pub refusal: Option<DeclineReason>,
}

/// The money of a person between book and ledger. Once all `calls` are done, the book has frozen
/// `amount - not_frozen + pending`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Account {
    /// The money that the ledger holds.
    pub amount: i64,
    /// The part that was available at the take-over. It is debited without being unfrozen.
    pub not_frozen: i64,
    /// The freezes of applications that have not ended.
    pub pending: i64,
    /// The index at which money last became available. 0 once nothing is left to debit.
    pub debit_index: i64,
    /// The index of the last take-over that listed the account.
    pub listed_index: i64,
    /// The calls that are not done yet, in their order.
    pub calls: Vec<Call>,
}

impl Account {
    fn call(&mut self, action: Action, amount: i64, reference: &str) {
        if amount > 0 {
            self.calls.push(Call { action, amount, reference: reference.into(), refusal: None });
        }
    }

    fn frozen(&self) -> i64 {
        self.amount - self.not_frozen
    }

    /// Takes money out of both books. A part that is not frozen is frozen first.
    pub fn spend(&mut self, amount: i64, reference: &str) {
        let missing = (amount - self.frozen()).max(0);
        self.call(Action::Freeze, missing, reference);
        self.call(Action::Spend, amount, reference);
        self.not_frozen = (self.not_frozen - missing).max(0);
        self.amount = (self.amount - amount).max(0);
        if self.amount == 0 {
            // An undone refund has taken what waited for a debit. The person may leave now, and no debit would be answered.
            self.debit_index = 0;
        }
    }

    /// Unfreezes money that the ledger has debited. Returns the part that the ledger was not known to hold.
    fn apply_debit(&mut self, amount: i64, reference: &str) -> i64 {
        let known = amount.min(self.amount);
        let not_frozen = known.min(self.not_frozen);
        self.call(Action::Unfreeze, known - not_frozen, reference);
        self.not_frozen -= not_frozen;
        self.amount -= known;
        amount - known
    }

    /// Notes that nothing is available. Money that is still not frozen has changed places with frozen money: an undone
    /// refund took available money, and the book spent it from the frozen part.
    pub fn mark_emptied(&mut self, reference: &str) {
        self.call(Action::Freeze, self.not_frozen, reference);
        self.not_frozen = 0;
        self.debit_index = 0;
    }

    /// Takes the ledger's amounts at an index as they are. Nothing is unfrozen: missing money may have been spent.
    pub fn apply_listing(&mut self, index: i64, available: i64, in_force: i64) {
        let frozen = self.frozen();
        self.call(Action::Freeze, in_force - frozen, &take_over_reference(index));
        self.amount = available + in_force;
        self.not_frozen = (self.amount - frozen).clamp(0, available);
        self.debit_index = if available > 0 { index } else { 0 };
        self.pending = 0;
        self.listed_index = index;
    }

    /// Nets a freeze that the book has refused against the unfreezes that wait after it. This way, ending a quota that the
    /// book cannot cover resolves the refusal. The freeze keeps enough to cover every call in between.
    pub fn net_refused_freeze(&mut self) {
        let Some((first, later_calls)) = self.calls.split_first_mut() else { return };
        if first.action != Action::Freeze || first.refusal.is_none() {
            return;
        }
        let mut frozen = first.amount;
        let mut reducible = first.amount;
        for call in later_calls {
            if call.action == Action::Unfreeze {
                let netted = call.amount.min(reducible).max(0);
                first.amount -= netted;
                call.amount -= netted;
                frozen -= netted;
                reducible -= netted;
            }
            frozen += if matches!(call.action, Action::Freeze | Action::GiveBack) {
                call.amount
            } else {
                -call.amount
            };
            reducible = reducible.min(frozen);
        }
        self.calls.retain(|call| call.amount > 0);
    }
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

/// The accounts and applications that one transaction works on.
#[derive(Debug, Default)]
pub struct Plan {
    pub accounts: BTreeMap<String, Account>,
    pub applications: BTreeMap<String, Application>,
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

fn kind(event: &FeedEvent) -> Option<&Kind> {
    event.event.as_ref()?.kind.as_ref()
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

/// The persons whose accounts an event may change, apart from the donor of an application that it ends.
pub fn owners<'a>(event: &'a FeedEvent, province: &'a str) -> impl Iterator<Item = &'a str> {
    let donor = match kind(event) {
        Some(Kind::ApplicationMade(made)) => Some((&made.donor, &made.area)),
        Some(Kind::QuotaFunded(funded)) => Some((&funded.donor, &funded.area)),
        _ => None,
    };
    let all = event.postings.iter().map(|posting| (&posting.person, &posting.area)).chain(donor);
    let renamed = match kind(event) {
        Some(Kind::IdReplaced(ids)) => Some([&ids.former, &ids.person]),
        _ => None,
    };
    let own = all.filter(move |(_, area)| area.starts_with(province)).map(|(person, _)| person);
    own.chain(renamed.into_iter().flatten()).map(String::as_str)
}

/// What happens to the frozen money of an application that ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum FrozenMoney {
    /// It has funded the quota, so it stays frozen.
    Keep,
    Unfreeze,
}

impl Plan {
    pub fn account(&mut self, person: &str) -> &mut Account {
        self.accounts.entry(person.to_owned()).or_default()
    }

    /// Takes the next event of the feed.
    pub fn read(&mut self, event: &FeedEvent, context: &mut Context<'_>) -> Result<()> {
        let index = event.index.cast_signed();
        match kind(event) {
            Some(Kind::ApplicationMade(made)) if made.area.starts_with(context.province) => {
                let lapses = made.lapses_at.and_then(|at| SystemTime::try_from(at).ok());
                let (stage, reason) = match context.phase {
                    _ if lapses.is_some_and(|lapses| lapses <= context.now) => (Stage::Late, None),
                    Phase::Following => (Stage::New, None),
                    _ => (Stage::Declining, Some(DeclineReason::Other)),
                };
                let person = made.donor.clone();
                let relation = made.relation.clone();
                let amount = fen(&made.amount)?;
                let application = Application { person, relation, amount, index, stage, reason };
                self.applications.insert(made.application.clone(), application);
            }
            Some(Kind::IdReplaced(ids)) => self.rename(&ids.former, &ids.person),
            Some(Kind::ApplicationDeclined(declined)) => {
                self.end_application(
                    &declined.application,
                    Stage::Declined,
                    Some(declined.reason()),
                    FrozenMoney::Unfreeze,
                );
            }
            Some(Kind::ApplicationLapsed(lapsed)) => {
                _ = self.end_application(&lapsed.application, Stage::Lapsed, None, FrozenMoney::Unfreeze)
            }
            Some(Kind::QuotaFunded(funded)) if funded.area.starts_with(context.province) => {
                let is_ours = funded.reference == funding_reference(&funded.application);
                let money = if is_ours { FrozenMoney::Keep } else { FrozenMoney::Unfreeze };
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
                    self.post_earlier(posting, &reference)?;
                } else {
                    self.post(event, posting, &reference, &mut context.phase)?;
                }
            }
        }
        Ok(())
    }

    /// Moves the money and the waiting calls of a person to the new id, which later events have. The freezes of open
    /// applications stay with the id under which they were made.
    fn rename(&mut self, former: &str, person: &str) {
        let Some(former_account) = self.accounts.get_mut(former) else { return };
        let old = std::mem::replace(
            former_account,
            Account { pending: former_account.pending, ..Account::default() },
        );
        let account = self.account(person);
        account.amount += old.amount;
        account.not_frozen += old.not_frozen;
        account.debit_index = account.debit_index.max(old.debit_index);
        account.listed_index = account.listed_index.max(old.listed_index);
        account.calls.splice(..0, old.calls);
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
        if was_frozen {
            let account = self.accounts.entry(application.person.clone()).or_default();
            account.pending -= application.amount;
            account.call(
                Action::Unfreeze,
                if money == FrozenMoney::Keep { 0 } else { application.amount },
                &funding_reference(id),
            );
        }
        was_frozen
    }

    /// Books a posting from between the changeover and the take-over. The take-over has frozen what was left after it.
    fn post_earlier(&mut self, posting: &Posting, reference: &str) -> Result<()> {
        let actions: &[Action] = match posting.kind() {
            _ if !posting.outside => return Ok(()),
            PostingKind::Spent | PostingKind::PaidOut | PostingKind::Sent => &[Action::Freeze, Action::Spend],
            PostingKind::GivenBack | PostingKind::Received | PostingKind::Credited => {
                &[Action::GiveBack, Action::Unfreeze]
            }
            // The province has frozen this itself.
            PostingKind::Funded => &[Action::Unfreeze],
            PostingKind::Debited | PostingKind::Freed => &[],
            PostingKind::Unspecified => return Err(unreadable(message!("a kind of posting"))),
        };
        for action in actions {
            self.account(&posting.person).call(*action, fen(&posting.amount)?, reference);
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
            // A debit was on its way at the changeover. All that it took goes to the book.
            if debit.is_some_and(|debit| debit.reference.starts_with(DEBIT_PREFIX)) {
                let account = self.account(&posting.person);
                let excess = account.apply_debit(amount, reference);
                let reference = format!("{reference}:more");
                account.call(Action::GiveBack, excess, &reference);
                account.call(Action::Unfreeze, excess, &reference);
            }
            return Ok(());
        }
        if *phase == Phase::Inside {
            return Err(missed_hand_back());
        }

        let account = self.account(&posting.person);
        match posting.kind() {
            PostingKind::Funded => account.amount += amount,
            PostingKind::Spent | PostingKind::PaidOut | PostingKind::Sent => account.spend(amount, reference),
            PostingKind::GivenBack | PostingKind::Received | PostingKind::Credited => {
                account.call(Action::GiveBack, amount, reference);
                account.amount += amount;
            }
            PostingKind::Freed => account.debit_index = event.index.cast_signed(),
            PostingKind::Debited => {
                if account.apply_debit(amount, reference) > 0 {
                    tracing::warn!(
                        event = event.id,
                        "the ledger has debited more than was frozen: compare the books"
                    );
                }
                if debit.is_some_and(|debit| fen(&debit.available) == Ok(0)) {
                    account.mark_emptied(reference);
                }
            }
            PostingKind::Unspecified => return Err(unreadable(message!("a kind of posting"))),
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use client::v1::{Event, IdReplaced};

    #[test]
    fn frozen_money_follows_a_new_id() {
        let ids = IdReplaced { former: "old".into(), person: "new".into(), ..Default::default() };
        let change = FeedEvent {
            index: 5,
            event: Some(Event { kind: Some(Kind::IdReplaced(ids)) }),
            ..Default::default()
        };
        let person = "new".into();
        let area = "320500".into();
        let amount = "3.00".into();
        let spent = Posting {
            person,
            area,
            amount,
            kind: PostingKind::Spent.into(),
            outside: true,
            ..Default::default()
        };
        let payment = FeedEvent { index: 6, postings: vec![spent], ..Default::default() };
        assert_eq!(owners(&change, "32").collect::<Vec<_>>(), ["old", "new"]);

        let mut plan = Plan::default();
        *plan.account("old") = Account { amount: 1_000, pending: 200, debit_index: 4, ..Account::default() };
        let mut context =
            Context { province: "32", taken_index: 1, phase: Phase::Following, now: SystemTime::now() };
        assert!([change, payment].iter().all(|event| plan.read(event, &mut context).is_ok()));

        assert_eq!(plan.accounts["old"], Account { pending: 200, ..Account::default() });
        let Account { amount, debit_index, calls, .. } = &plan.accounts["new"];
        let actions: Vec<Action> = calls.iter().map(|call| call.action).collect();
        assert_eq!((*amount, *debit_index, actions), (700, 4, vec![Action::Spend]));
    }
}
