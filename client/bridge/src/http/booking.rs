//! Updates one account in the book to match the ledger, and funds or declines its first open application.
//!
//! Every call is chosen by the difference between the book's figures and a [`Target`]. Usually that
//! difference is one posting, and the call has the posting's reference. After a restore on either side, it is
//! whatever was lost.
//!
//! Four rules make this safe, however many bridges run, and even if calls are lost or repeated:
//!
//! 1. A call takes effect only on the [`Version`] from which it was computed.
//! 2. No account is moved to a target before the position of its version.
//! 3. No call is made for an account whose figures are not those of its version.
//! 4. A new account is not called for a person who has spent before, unless an operator has seen the sums.

use super::account::{Application, LedgerAccount, Target};
use super::book::{Answer, Call, Decision, Figures};
use super::owner::Owner;
use super::parties::{INSUFFICIENT_BALANCE, NO_ACCOUNT, Obstacle, Parties, Reported};
use super::version::{Position, Version, short_hash};
use crate::call::{Action, funding_reference};
use crate::request::LedgerRequest;
use client::v1::DeclineReason;
use std::cmp::Ordering;

/// The limit of calls for one target. It needs three at most, unless another bridge is faster again and
/// again.
const MAX_CALLS: usize = 8;

/// What the bridge does with applications.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ApplicationPolicy {
    Fund,
    /// The province leaves mutual aid.
    Decline,
}

/// The work for one account.
#[derive(Clone, Debug)]
pub struct Job {
    pub owner: Owner,
    pub account: LedgerAccount,
    /// The oldest targets that are not reached, in their order.
    pub targets: Vec<Target>,
    /// The target at the end of the feed. None if more targets are queued than `targets` holds.
    pub latest: Option<Target>,
    /// The book's last answer. It saves a read, because a call that is based on an old version does no harm.
    pub reported: Option<Reported>,
    /// True if the account must be read in any case.
    pub must_read: bool,
    /// True if the account got its first version so long ago that a restore of the book should not lose it.
    pub is_established: bool,
    /// True if an operator has agreed to charge the person's past payments to a new account.
    pub may_adjust: bool,
    /// The area of the first open application. If an office was merged into that area, the office's code
    /// comes first.
    pub areas: Vec<String>,
    /// Like `areas`, but for a quota that was funded without an application. Empty once the book has frozen
    /// that quota.
    pub unchecked_in: Vec<String>,
    pub applications: ApplicationPolicy,
    /// The time by the ledger's clock.
    pub now_ms: u64,
}

/// The result of a job.
#[derive(Clone, Debug, Default)]
pub struct Report {
    /// The position up to which all targets are finished.
    pub reached: Option<Position>,
    /// The book's last answer.
    pub reported: Option<Reported>,
    /// True if the money that was available is debited.
    pub has_debited: bool,
    /// True if the book has lost calls that it had confirmed.
    pub has_gone_back: bool,
    /// The calls that the book has done.
    pub done: Vec<Action>,
    pub obstacle: Option<Obstacle>,
}

/// The next call towards a target, as an action and an amount. Money is spent before the frozen part is
/// adjusted.
fn next_call(version: &Version, target: &Target) -> Option<(Action, i64)> {
    let unbooked = target.spent - version.spent;
    let wanted =
        target.total + frozen_application(version, target).map_or(0, |application| application.amount);
    match (unbooked.cmp(&0), wanted.cmp(&version.frozen)) {
        (Ordering::Greater, _) if version.frozen < unbooked => {
            Some((Action::Freeze, unbooked - version.frozen))
        }
        (Ordering::Greater, _) => Some((Action::Spend, unbooked)),
        (Ordering::Less, _) => Some((Action::GiveBack, -unbooked)),
        (Ordering::Equal, Ordering::Greater) => Some((Action::Freeze, wanted - version.frozen)),
        (Ordering::Equal, Ordering::Less) => Some((Action::Unfreeze, version.frozen - wanted)),
        (Ordering::Equal, Ordering::Equal) => None,
    }
}

/// The application of a target, if the book has frozen money for it.
fn frozen_application<'a>(version: &Version, target: &'a Target) -> Option<&'a Application> {
    target.application.as_ref().filter(|application| version.application.as_ref() == Some(&application.id))
}

fn correction_reference(parts: &[&str]) -> String {
    format!("gongji:C:{}", short_hash(parts, 16))
}

struct Booking<'a, P> {
    parties: &'a P,
    job: &'a Job,
    report: Report,
}

/// Does a job.
pub async fn book(parties: &impl Parties, job: &Job) -> Report {
    let mut booking = Booking { parties, job, report: Report::default() };
    let person = &job.owner.ids[0];
    let mut is_ledger_done = true;
    // Debit first: it does not depend on the book, and the book then need not cover quotas that have ended.
    if let Some(since) = job.account.freed_index {
        let debit = LedgerRequest::Debit { person: person.clone(), since: since.cast_signed() };
        booking.report.has_debited = parties.request(debit).await;
        is_ledger_done &= booking.report.has_debited;
    }

    let remembered = booking.cached_account();
    let has_remembered = remembered.is_some();
    let mut result = booking.reach_all_targets(remembered).await;
    if has_remembered && matches!(result, Err(NO_ACCOUNT | Obstacle::ForeignVersion)) {
        // The book may know the account by another id now.
        result = booking.reach_all_targets(None).await;
    }
    if matches!(result, Err(Obstacle::ForeignVersion | Obstacle::SharedAccount))
        && !job.account.has_money()
        && job.account.applications.is_empty()
    {
        // The ledger has nothing under this id, for example because a restore has taken it back.
        result = Ok(());
    }

    if result != Err(Obstacle::Delayed) {
        let is_covered = booking.is_covered(result);
        if is_covered == job.account.is_uncovered {
            let coverage = LedgerRequest::Coverage { person: person.clone(), covered: is_covered };
            is_ledger_done &= parties.request(coverage).await;
        }
        if !is_covered && result.is_ok() && job.latest.is_some() {
            result = Err(Obstacle::Overdrawn);
        }
        match booking.answer_application(result).await {
            Ok(None) => {}
            Ok(Some(answer)) => is_ledger_done &= parties.request(answer).await,
            Err(obstacle) => result = Err(obstacle),
        }
    }
    booking.report.obstacle = result.err().or((!is_ledger_done).then_some(Obstacle::Delayed));
    booking.report
}

impl<P: Parties> Booking<'_, P> {
    /// The book's cached answer. None if the job must read afresh, because it could act on a stale answer
    /// without another call.
    fn cached_account(&self) -> Option<Reported> {
        let Job { owner, account, reported, must_read, .. } = self.job;
        let reported = reported.as_ref()?;
        let version = owner.version(reported).ok()?;
        let may_fund =
            account.applications.first().is_some_and(|open| version.application.as_ref() == Some(&open.id));
        (!must_read && !account.is_uncovered && !may_fund && !owner.has_shared_ids())
            .then(|| reported.clone())
    }

    fn note_reported_account(&mut self, reported: Reported) {
        let previous = self.report.reported.as_ref().or(self.job.reported.as_ref());
        self.report.has_gone_back |=
            previous.is_some_and(|previous| reported.position() < previous.position());
        self.report.reported = Some(reported);
    }

    fn version(&self) -> Result<Version, Obstacle> {
        self.job.owner.version(self.report.reported.as_ref().ok_or(NO_ACCOUNT)?)
    }

    async fn reach_all_targets(&mut self, remembered: Option<Reported>) -> Result<(), Obstacle> {
        let job = self.job;
        match remembered {
            Some(reported) => self.note_reported_account(reported),
            None => match job.owner.find(self.parties).await {
                Ok(reported) => self.note_reported_account(reported),
                // An empty account in the ledger needs none in the book.
                Err(NO_ACCOUNT) if !job.account.has_money() && job.account.applications.is_empty() => {
                    self.report.reached = job.targets.last().map(|target| target.position);
                    return Ok(());
                }
                Err(obstacle) => return Err(obstacle),
            },
        }

        for target in &job.targets {
            match self.reach_target(target).await {
                // The money is not there. Later targets may need less, because the quota has ended since.
                Ok(()) | Err(INSUFFICIENT_BALANCE) => {}
                Err(refusal @ Obstacle::Refused(_))
                    if refusal != NO_ACCOUNT && self.is_for_new_quota(target) => {}
                Err(obstacle) => return Err(obstacle),
            }
            self.report.reached = Some(target.position);
        }
        let Some(latest) = &job.latest else { return Ok(()) };
        self.reach_target(latest).await?;
        let position = self.version()?.position;
        if position <= latest.position {
            Ok(())
        } else if self.parties.is_beyond_ledger(position.index).await {
            Err(Obstacle::AheadOfLedger)
        } else {
            // Another bridge has read more of the feed.
            Err(Obstacle::Delayed)
        }
    }

    /// Calls the book until it shows a target, or has gone past it.
    async fn reach_target(&mut self, target: &Target) -> Result<(), Obstacle> {
        for _ in 0..MAX_CALLS {
            let version = self.version()?;
            if version.position > target.position {
                return Ok(());
            }
            let Some((action, amount)) = next_call(&version, target) else { return Ok(()) };
            self.check_account_history(target)?;
            let application = frozen_application(&version, target);
            let mut call = self.correction_call(&version, target, action, amount, application);
            if let Some(entry) = &target.entry
                && entry.action == action
                && entry.amount == amount
                // An earlier call at this position may have had the entry's reference.
                && version.position < target.position
            {
                call.reference.clone_from(&entry.reference);
            }
            let is_opening = call.expected_version.is_empty();
            let mut result = self.call_towards(target, call).await;
            if is_opening && result == Err(Obstacle::NoEffect) {
                result = self.set_version(target).await;
            }
            if action == Action::Freeze && result == Err(INSUFFICIENT_BALANCE) {
                self.freeze_partially(&version, target, amount).await?;
            }
            result?;
        }
        Err(Obstacle::Delayed)
    }

    /// Gives an account a version by freezing zero. If its version was cleared twice with equal figures, the
    /// book has already seen the correction's reference and ignores the call. The next reference derives from
    /// this version, so it is new.
    async fn set_version(&mut self, target: &Target) -> Result<(), Obstacle> {
        let mut call = self.correction_call(&self.version()?, target, Action::Freeze, 0, None);
        call.reference = correction_reference(&[&call.version, &self.job.now_ms.to_string()]);
        self.call(&call).await
    }

    /// Fails if the account is new although the person has spent before. Even a freeze would give it a
    /// version, and the past payments would then be charged.
    fn check_account_history(&self, target: &Target) -> Result<(), Obstacle> {
        let Some(Reported { figures, .. }) = &self.report.reported else { return Ok(()) };
        if figures.is_new() && target.spent_before() != 0 && !self.job.may_adjust {
            return Err(Obstacle::NewAccount);
        }
        Ok(())
    }

    /// Freezes as much of `amount` as the account has free. Otherwise, its owner could spend each new
    /// contribution before the whole amount is there.
    async fn freeze_partially(
        &mut self,
        version: &Version,
        target: &Target,
        amount: i64,
    ) -> Result<(), Obstacle> {
        let free =
            self.report.reported.as_ref().map_or(0, |reported| reported.figures.balance - version.frozen);
        if !(1..amount).contains(&free) {
            return Ok(());
        }
        self.call_towards(
            target,
            self.correction_call(version, target, Action::Freeze, free, frozen_application(version, target)),
        )
        .await
    }

    /// Builds a call with a correction reference. The reference stays the same while the account's version
    /// does, so a book that fails to report its changes is not charged repeatedly.
    fn correction_call(
        &self,
        version: &Version,
        target: &Target,
        action: Action,
        amount: i64,
        application: Option<&Application>,
    ) -> Call {
        let Reported { id, figures } =
            self.report.reported.as_ref().expect("the version comes from an answer");
        let Figures { frozen, spent, .. } = figures.after(action, amount, "");
        let next = Version {
            owner: version.owner.clone(),
            position: target.position,
            frozen,
            spent,
            application: application.map(|application| application.id.clone()),
        };
        Call {
            action,
            person: id.clone(),
            amount,
            reference: correction_reference(&[&version.to_string(), action.word(), &amount.to_string()]),
            is_application: false,
            area: None,
            expected_version: figures.version.clone(),
            version: next.to_string(),
        }
    }

    /// True if the next freeze is for a quota that the book has not checked yet. A freeze for money already
    /// paid is never checked.
    fn is_for_new_quota(&self, target: &Target) -> bool {
        !self.job.unchecked_in.is_empty() && self.version().is_ok_and(|version| version.spent == target.spent)
    }

    async fn call_towards(&mut self, target: &Target, call: Call) -> Result<(), Obstacle> {
        let job = self.job;
        if call.action == Action::Freeze && self.is_for_new_quota(target) {
            self.call_as_application(call, &job.unchecked_in).await
        } else {
            self.call(&call).await
        }
    }

    /// Sends the call as an application, so that the book checks area, block and floor. After a merger of
    /// areas, it tries both codes.
    async fn call_as_application(&mut self, call: Call, areas: &[String]) -> Result<(), Obstacle> {
        let mut call = Call { is_application: true, area: areas.first().cloned(), ..call };
        let result = self.call(&call).await;
        if areas.len() < 2 || result != Err(Obstacle::Refused(DeclineReason::Other)) {
            return result;
        }
        call.area = areas.last().cloned();
        self.call(&call).await
    }

    /// Makes a call. Succeeds if the account has a new version, by this call or by another one.
    async fn call(&mut self, call: &Call) -> Result<(), Obstacle> {
        let is_unused = self.report.reported.as_ref().is_some_and(|reported| !reported.figures.is_in_use());
        if is_unused && self.job.is_established {
            // The province has probably given the id to somebody else, whose money would cover the person's
            // quotas.
            return Err(Obstacle::OtherAccount);
        }
        let Answer { decision, account } = self.parties.call(call).await.map_err(|_| Obstacle::Delayed)?;
        let figures = account.ok_or(NO_ACCOUNT)?;
        let has_moved = figures.version != call.expected_version;
        if decision == Decision::Done && figures.version == call.version {
            self.report.done.push(call.action);
        }
        self.note_reported_account(Reported { id: call.person.clone(), figures });
        match decision {
            _ if has_moved => Ok(()),
            Decision::Done => Err(Obstacle::NoEffect),
            Decision::VersionDiffers => Err(Obstacle::Delayed),
            Decision::Refused(reason) => Err(Obstacle::Refused(reason)),
        }
    }

    /// True if the book's frozen money covers what the ledger holds, plus the payments that the book has not
    /// booked yet.
    fn is_covered(&self, result: Result<(), Obstacle>) -> bool {
        let account = &self.job.account;
        if account.total == 0 {
            return true;
        }
        let Some(Reported { figures, .. }) = &self.report.reported else { return false };
        if self.job.latest.is_none() && result.is_ok() {
            // More targets remain, so the next job decides.
            return !account.is_uncovered;
        }
        if matches!(
            result,
            Err(NO_ACCOUNT | Obstacle::ForeignVersion | Obstacle::OtherAccount | Obstacle::NewAccount)
        ) {
            return false;
        }
        let booked = Version::parse(&figures.version).map_or(figures.spent, |version| version.spent);
        figures.frozen.min(figures.balance) >= account.total + (account.spent - booked)
    }

    /// Freezes the amount of the first open application. Returns the answer for the ledger, if there is one.
    async fn answer_application(
        &mut self,
        booked: Result<(), Obstacle>,
    ) -> Result<Option<LedgerRequest>, Obstacle> {
        let job = self.job;
        let Some(application) = job.account.applications.first().filter(|open| open.lapses_ms > job.now_ms)
        else {
            return Ok(None);
        };
        let decline = |reason| Ok(Some(LedgerRequest::Decline(application.id.clone(), reason)));
        let latest = match (booked, &job.latest) {
            _ if job.applications == ApplicationPolicy::Decline => return decline(DeclineReason::Other),
            (Err(NO_ACCOUNT), _) => return decline(DeclineReason::AccountUnknown),
            (Err(_), _) => return decline(DeclineReason::AccountBlocked),
            (Ok(()), None) => return Ok(None),
            (Ok(()), Some(latest)) => latest,
        };

        let version = self.version()?;
        if frozen_application(&version, latest).is_none() {
            let call = Call {
                reference: funding_reference(&application.id),
                ..self.correction_call(
                    &version,
                    latest,
                    Action::Freeze,
                    application.amount,
                    Some(application),
                )
            };
            match self.call_as_application(call, &job.areas).await {
                Ok(()) => {}
                Err(Obstacle::Refused(reason)) => return decline(reason),
                // The application had ended, and a restore of the ledger has opened it again.
                Err(Obstacle::NoEffect) => return decline(DeclineReason::Other),
                Err(obstacle) => return Err(obstacle),
            }
        }
        let version = self.version()?;
        let is_frozen =
            frozen_application(&version, latest).is_some() && next_call(&version, latest).is_none();
        if is_frozen { Ok(Some(LedgerRequest::Fund(application.id.clone()))) } else { Err(Obstacle::Delayed) }
    }
}
