//! The state of a person's money in the ledger and the book, and the calls that keep the book in sync.
//!
//! Each change has a unique reference. If it needs several calls, the further ones add a suffix to that
//! reference.

use super::words::words;
use crate::call::{Action, reason_name, reason_of};
use client::v1::DeclineReason;
use proto::text;

words! {
    /// The reason why a call has had no answer of the book.
    Trouble {
        /// Somebody else holds a lock on the account.
        Locked = "LOCKED",
        /// The procedure has raised an error.
        Error = "ERROR",
        /// The procedure has answered neither OK nor a known reason.
        BadAnswer = "BAD_ANSWER",
        /// The call has taken too long, or its transaction has failed. It is tried again without other
        /// persons' calls.
        Aborted = "ABORTED",
    }
}

/// The reason why a call waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Obstacle {
    Refused(DeclineReason),
    Trouble(Trouble),
    /// The id has passed to another person, and the book may still map it to the former holder.
    FreedId,
}

impl Obstacle {
    pub fn word(self) -> &'static str {
        match self {
            Obstacle::Refused(reason) => reason_name(Some(reason)),
            Obstacle::Trouble(trouble) => trouble.word(),
            Obstacle::FreedId => "FREED_ID",
        }
    }

    pub fn of(word: &str) -> Option<Obstacle> {
        if word == Obstacle::FreedId.word() {
            return Some(Obstacle::FreedId);
        }
        reason_of(word).map(Obstacle::Refused).or(Trouble::of(word).ok().map(Obstacle::Trouble))
    }
}

words! {
    /// Whether the book covers the quotas of an account, and whether the ledger knows it.
    #[derive(Default)]
    Coverage {
        #[default]
        Covered = "covered",
        /// The book does not cover them, and the ledger must be told.
        Stopping = "stopping",
        /// The book does not cover them, and they do not pay.
        Stopped = "stopped",
        /// The book covers them again, and the ledger must be told.
        Resuming = "resuming",
    }
}

impl Coverage {
    fn new(in_book: bool, in_ledger: bool) -> Coverage {
        match (in_book, in_ledger) {
            (true, true) => Coverage::Covered,
            (false, true) => Coverage::Stopping,
            (false, false) => Coverage::Stopped,
            (true, false) => Coverage::Resuming,
        }
    }

    pub fn is_covered_in_book(self) -> bool {
        matches!(self, Coverage::Covered | Coverage::Resuming)
    }

    fn is_covered_in_ledger(self) -> bool {
        matches!(self, Coverage::Covered | Coverage::Stopping)
    }

    /// The state after the ledger has reported whether it considers the account covered.
    pub fn after_ledger_report(self, is_covered: bool) -> Coverage {
        Coverage::new(self.is_covered_in_book(), is_covered)
    }

    /// The value that the ledger must be told, if any.
    pub fn due(self) -> Option<bool> {
        Some(self.is_covered_in_book()).filter(|is_covered| *is_covered != self.is_covered_in_ledger())
    }
}

words! {
    /// Whether the book may be called with an id.
    #[derive(Default)]
    IdState {
        /// It has never changed hands.
        #[default]
        Usual = "usual",
        /// It has changed hands, so its calls wait.
        Freed = "freed",
        /// An operator has said that the book knows of the change.
        Confirmed = "confirmed",
    }
}

/// The beginning of the references of a take-over.
pub const TAKE_OVER_PREFIX: &str = "gongji:T";

/// The beginning of the references that freeze imported quotas. As for an application, the book checks block
/// and floor.
const IMPORT_FREEZE_PREFIX: &str = "gongji:A:import:";

/// A call that the book has not done yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Call {
    pub action: Action,
    pub amount: i64,
    pub reference: String,
    /// The obstacle that the last attempt has met.
    pub obstacle: Option<Obstacle>,
    /// If two persons were joined while this call was waiting: the id that it belonged to. Otherwise empty.
    pub joined_id: String,
}

impl Call {
    pub fn new(action: Action, amount: i64, reference: &str) -> Call {
        Call { action, amount, reference: reference.into(), obstacle: None, joined_id: String::new() }
    }

    /// The id of the application, if this call is its freeze. All other calls follow a change that the ledger
    /// has already made.
    pub fn application(&self) -> Option<&str> {
        self.reference.strip_prefix("gongji:A:").filter(|_| !self.is_for_import())?.split(':').next()
    }

    fn is_for_import(&self) -> bool {
        self.reference.starts_with(IMPORT_FREEZE_PREFIX)
    }

    pub fn is_refused(&self) -> bool {
        matches!(self.obstacle, Some(Obstacle::Refused(_) | Obstacle::FreedId))
    }
}

/// An account as a list of the ledger has it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ListedAccount {
    pub total: i64,
    pub available: i64,
    pub spent: i64,
    pub is_uncovered: bool,
}

/// The money of a person between book and ledger. Once all `calls` are done, the book has frozen
/// `amount - not_frozen + pending`, and its spends less what it has given back are `spent + opening`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Account {
    /// The money that the ledger holds.
    pub amount: i64,
    /// The part that was available at the take-over. It is debited without being unfrozen.
    pub not_frozen: i64,
    /// The freezes of applications that have not ended.
    pub pending: i64,
    /// The money that was spent, as the ledger counts it.
    pub spent: i64,
    /// The money that the ledger held at the changeover. The ledger subtracts it from `spent`, but the book
    /// does not, because it had that money already.
    pub opening: i64,
    /// The index at which money last became available for a debit, or 0 if nothing can be debited. Set again
    /// when a retention ends.
    pub debit_index: i64,
    /// The index of the last list of the ledger that had the account.
    pub listed_index: i64,
    pub coverage: Coverage,
    /// The state of the id, which stays with the id when the person gets another one.
    pub id_state: IdState,
    /// The index at which the id has last changed hands.
    pub freed_index: i64,
    /// The calls that are not done yet, in their order. The freezes of applications come last.
    pub calls: Vec<Call>,
}

impl Account {
    /// Adds a call for something that the ledger has done.
    pub fn call(&mut self, action: Action, amount: i64, reference: &str) {
        if amount > 0 {
            let place = self.calls.partition_point(|call| call.application().is_none());
            self.calls.insert(place, Call::new(action, amount, reference));
        }
    }

    /// Freezes a quota that an event has imported. No quota of the account pays until the book has done that.
    pub fn freeze_import(&mut self, amount: i64, event: &str) {
        self.call(Action::Freeze, amount, &format!("{IMPORT_FREEZE_PREFIX}{event}"));
        self.coverage = Coverage::new(false, self.coverage.is_covered_in_ledger());
    }

    fn frozen(&self) -> i64 {
        self.amount - self.not_frozen
    }

    /// The reason why the first call waits.
    pub fn obstacle(&self) -> Option<Obstacle> {
        self.calls.first()?.obstacle
    }

    pub fn is_refused(&self) -> bool {
        self.calls.first().is_some_and(Call::is_refused)
    }

    pub fn is_troubled(&self) -> bool {
        matches!(self.obstacle(), Some(Obstacle::Trouble(_)))
    }

    /// True if the freeze of an application is among the calls.
    pub fn has_application(&self) -> bool {
        self.calls.last().is_some_and(|call| call.application().is_some())
    }

    /// Records a payment, and queues the call that spends it in the book. A part that is not frozen is frozen
    /// first.
    pub fn spend(&mut self, amount: i64, reference: &str) {
        let missing = (amount - self.frozen()).max(0);
        if missing > 0 {
            self.call(Action::Freeze, missing, &format!("{reference}:freeze"));
        }
        self.call(Action::Spend, amount, reference);
        self.spent += amount;
        self.not_frozen = (self.not_frozen - missing).max(0);
        self.amount = (self.amount - amount).max(0);
        if self.amount == 0 {
            // An undone refund has taken the money that waited for a debit. The person may leave the
            // province, and a debit would then always be refused.
            self.debit_index = 0;
        }
    }

    /// Records money that returns to the account, and queues the call that gives it back in the book.
    pub fn give_back(&mut self, amount: i64, reference: &str) {
        self.call(Action::GiveBack, amount, reference);
        self.spent -= amount;
        self.amount += amount;
    }

    /// Unfreezes money that the ledger has debited. Returns the part that the ledger was not known to hold.
    pub fn apply_debit(&mut self, amount: i64, reference: &str) -> i64 {
        let known = amount.min(self.amount);
        let not_frozen = known.min(self.not_frozen);
        self.call(Action::Unfreeze, known - not_frozen, reference);
        self.not_frozen -= not_frozen;
        self.amount -= known;
        amount - known
    }

    /// Records that nothing more can be debited, and freezes the rest of `not_frozen`. A rest remains if a
    /// refund is retained, or if an undone refund took available money in the ledger while the book spent
    /// frozen money.
    pub fn mark_emptied(&mut self, reference: &str) {
        self.call(Action::Freeze, self.not_frozen, reference);
        self.not_frozen = 0;
        self.debit_index = 0;
    }

    /// Changes `spent` without a call.
    pub fn shift_spent(&mut self, amount: i64) {
        self.spent += amount;
        self.opening -= amount;
    }

    /// Adopts the amounts that the ledger has listed at `index`. Nothing is unfrozen, because missing money
    /// may have been spent.
    pub fn take_over(&mut self, index: i64, listed: ListedAccount, reference: &str) {
        let frozen = self.frozen();
        self.call(Action::Freeze, listed.total - listed.available - frozen, reference);
        self.shift_spent(listed.spent - self.spent);
        self.amount = listed.total;
        self.not_frozen = (listed.total - frozen).clamp(0, listed.available);
        self.debit_index = if listed.available > 0 { index } else { 0 };
        self.coverage = self.coverage.after_ledger_report(!listed.is_uncovered);
        if listed.is_uncovered && self.calls.iter().any(|call| call.application().is_none()) {
            // The account may be uncovered because of an imported quota, whose freeze is still queued.
            self.coverage = Coverage::Stopped;
        }
    }

    /// Books the difference to the ledger's amounts at an index: first what was spent, then what must be
    /// frozen.
    pub fn correct(&mut self, index: i64, listed: ListedAccount, reference: &str) {
        match listed.spent - self.spent {
            missing @ 1.. => self.spend(missing, reference),
            surplus => self.give_back(-surplus, reference),
        }
        self.call(Action::Unfreeze, self.frozen() - listed.total, &format!("{reference}:unfreeze"));
        self.take_over(index, listed, &format!("{reference}:cover"));
    }

    /// Notes that the id has changed hands at an index, unless that is known.
    pub fn free_id(&mut self, index: i64) {
        if index > self.freed_index {
            self.freed_index = index;
            self.id_state = IdState::Freed;
        }
    }

    /// Removes and returns the freezes of applications, both finished and waiting.
    pub fn take_applications(&mut self) -> Account {
        let calls = self.calls.split_off(self.calls.partition_point(|call| call.application().is_none()));
        Account { pending: std::mem::take(&mut self.pending), calls, ..Account::default() }
    }

    /// Removes and returns what moves with a person to a new id. Applications stay with the id under which
    /// they were made.
    pub fn take_all_but_applications(&mut self) -> Account {
        let left = Account {
            id_state: std::mem::take(&mut self.id_state),
            freed_index: std::mem::take(&mut self.freed_index),
            ..self.take_applications()
        };
        std::mem::replace(self, left)
    }

    /// Removes and returns what feed events have booked. What a take-over has listed under this id stays.
    pub fn take_booked(&mut self) -> Account {
        let is_booked =
            |call: &mut Call| call.application().is_none() && !call.reference.starts_with(TAKE_OVER_PREFIX);
        let booked = self.spent + self.opening;
        self.opening -= booked;
        Account {
            opening: booked,
            calls: self.calls.extract_if(.., is_booked).collect(),
            ..Account::default()
        }
    }

    /// Adds what was kept under another id of the same person.
    pub fn absorb(&mut self, mut other: Account) {
        let applications = other.take_applications();
        self.pending += applications.pending;
        self.calls.extend(applications.calls);
        self.amount += other.amount;
        self.not_frozen += other.not_frozen;
        self.spent += other.spent;
        self.opening += other.opening;
        self.debit_index = self.debit_index.max(other.debit_index);
        self.listed_index = self.listed_index.max(other.listed_index);
        self.coverage = Coverage::new(
            self.coverage.is_covered_in_book() && other.coverage.is_covered_in_book(),
            self.coverage.is_covered_in_ledger() && other.coverage.is_covered_in_ledger(),
        );
        self.calls.splice(..0, other.calls);
    }

    /// Marks the quotas as uncovered if the book has refused a spend, or if a freeze is refused or queued
    /// behind a refused call. They stay so until all calls, except those for applications, are done.
    pub fn update_coverage(&mut self) {
        let mut owed = self.calls.iter().filter(|call| call.application().is_none()).peekable();
        let is_covered = match owed.peek().copied() {
            None => true,
            Some(first) if first.is_refused() && first.action == Action::Spend => false,
            Some(first) if first.is_refused() && owed.any(|call| call.action == Action::Freeze) => false,
            Some(_) => self.coverage.is_covered_in_book(),
        };
        self.coverage = Coverage::new(is_covered, self.coverage.is_covered_in_ledger());
    }

    /// Nets a freeze that the book has refused against the unfreezes that wait after it. This way, ending a
    /// quota that the book cannot cover resolves the refusal. The freeze keeps enough to cover every call in
    /// between. With another amount it is another call, so it gets a new reference.
    pub fn net_refused_freeze(&mut self, new_reference: impl FnOnce() -> String) {
        let Some((first, later_calls)) = self.calls.split_first_mut() else { return };
        if first.action != Action::Freeze || !first.is_refused() {
            return;
        }
        // Money that a quota has paid is owed, whatever the block and the floor say.
        let is_checked = first.is_for_import() && later_calls.iter().all(|call| call.action != Action::Spend);
        let refused_amount = first.amount;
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
        if first.amount < refused_amount {
            let prefix = if is_checked { IMPORT_FREEZE_PREFIX } else { "" };
            first.reference = format!("{prefix}{}", new_reference());
        }
        self.calls.retain(|call| call.amount > 0);
    }
}
