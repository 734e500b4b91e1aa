//! Re-enters the payments and cancellations that a restored ledger has lost, from the rows of the tills.
//!
//! Each gets the ids that a gateway would give it, so that later messages find it. Whatever the ledger has a
//! record of is left alone, so a second run changes nothing, even after the tills have made further
//! transactions. A bill that is in [`Doubt`] is only listed. The ledger is told of each listed bill whose aid
//! it lacks, so that gateways keep refusing its cancellation.

mod doubt;

pub use doubt::Doubt;

use crate::error::{GatewayError, is_unsupported_query};
use crate::ledger::{LedgerClient, Share};
use crate::payment::fen;
use crate::{book, ids, lost_days};
use client::v1::{CancellationStep as Step, Payment, Restore, TrackCancellation};
use client::{Client, Reason, RequestId, Yuan};
use std::collections::{BTreeMap, BTreeSet};
use std::time::SystemTime;

/// A reversal finds a payment under the number of any kind of settlement.
const SETTLEMENT_INFNO: &str = "2207";

/// A settlement or a cancellation, as the till was told of it.
#[derive(Clone, Debug)]
pub struct TillRow {
    /// The code under which its message was sent.
    pub institution: String,
    /// The id of its message.
    pub msgid: String,
    /// The platform's id of it.
    pub setl_id: String,
    /// The settlement that it cancels. None for a settlement.
    pub cancels: Option<String>,
    /// True if the till has reversed it.
    pub is_void: bool,
    /// True if the till has cancelled this settlement by a row without aid, and so has paid the aid out in
    /// cash.
    pub is_paid_out: bool,
    /// The platform's number of the patient.
    pub psn_no: String,
    /// The patient in the ledger. Empty where no payment can follow from the row.
    pub person: String,
    /// The ledger's part of the aid, without a sign.
    pub aid: Yuan,
    /// `insutype`, `clr_type` and `clr_optins`.
    pub classes: [String; 3],
    /// The platform's day of it: "2026-10-03".
    pub day: String,
    /// Its time of day, as far as the file has it: "09:15:00".
    pub time: String,
}

/// A bill on which the till and the ledger still differ.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference {
    /// The code of the institution.
    pub institution: String,
    /// The platform's id of the settlement.
    pub setl_id: String,
    /// The aid in the till's books, in fen.
    pub till: i64,
    /// The aid that the ledger pays, in fen.
    pub ledger: i64,
    /// The refusal of the ledger, if there was one.
    pub reason: Option<Reason>,
    /// True if the ledger has the payment, and has refunded it. A gateway will show its next cancellation as
    /// aid, not as cash.
    pub is_refunded: bool,
    /// The reason why nothing of the bill was entered.
    pub doubt: Option<Doubt>,
    /// The institution and the `setl_id` under which the ledger has paid, if they are not those of the rows.
    pub paid_as: Option<(String, String)>,
    /// Where the bill is marked so that gateways do not cancel it in cash. None if it needs no mark, or after
    /// a dry run.
    pub hold: Option<Hold>,
    /// True if the ledger lacks the bill, and gateways let its cancellation pass.
    pub is_unguarded: bool,
}

/// Where it is recorded that gateways must refuse a bill's cancellation for now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Hold {
    /// The ledger has marked the bill as lost.
    InLedger,
    /// The ledger cannot mark it, so the settings of the gateways must name it.
    InSettings,
}

/// The result of a run.
#[derive(Clone, Debug, Default)]
pub struct Report {
    /// The number of rows that have changed the ledger.
    pub entered: u64,
    /// The bills that need manual review.
    pub differences: Vec<Difference>,
}

/// The reason why a run has stopped. It may be repeated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Interruption {
    /// The ledger has not answered.
    NoAnswer,
    /// The ledger was restored again meanwhile, and may have lost what this run has entered.
    Restored,
    /// The nodes refuse the time in this machine's request ids.
    WrongClock,
    /// The node that has answered is older than this program, or does not let this certificate ask for the
    /// restore.
    OlderNode,
    /// The certificate does not act for this institution.
    NotServed(String),
    /// The nodes do not take the row with this `setl_id` from this certificate. The text is in Chinese.
    Rejected(String, String),
}

impl TillRow {
    fn bill(&self) -> (&str, &str) {
        (&self.psn_no, self.cancels.as_ref().unwrap_or(&self.setl_id))
    }

    fn ledger(&self, client: &Client) -> LedgerClient {
        LedgerClient::new(client, &self.institution).for_patient(Some(self.psn_no.clone()))
    }

    async fn payment(&self, ledger: &LedgerClient) -> Result<Option<Payment>, GatewayError> {
        let bill = ids::bill(self.bill().1);
        Ok(ledger.find(&bill).await?.into_iter().find(|payment| payment.bill == bill))
    }

    fn interruption(&self, error: GatewayError) -> Interruption {
        match error {
            _ if error.is(Reason::CallerNotYours) => Interruption::NotServed(self.institution.clone()),
            _ if is_wrong_clock(&error) => Interruption::WrongClock,
            GatewayError::Refused { text, .. } => Interruption::Rejected(self.setl_id.clone(), text),
            GatewayError::NotSent | GatewayError::Unknown => Interruption::NoAnswer,
        }
    }

    /// Returns true if the ledger lacked the row.
    async fn enter(&self, ledger: &LedgerClient) -> Result<bool, GatewayError> {
        match (self.payment(ledger).await?, &self.cancels) {
            (None, None) if !self.is_void => self.pay(ledger).await?,
            (Some(payment), None) if self.is_void && !payment.reversed => {
                ledger.under_code(&payment.institution).reverse_payment(&payment).await?;
            }
            (Some(payment), Some(_)) if !payment.reversed => return self.track(ledger, &payment).await,
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// Pays all the aid or none, because a later cancellation would show a missing part as cash.
    async fn pay(&self, ledger: &LedgerClient) -> Result<(), GatewayError> {
        let class = &self.classes[1];
        let share = Share {
            msgid: self.msgid.clone(),
            person: self.person.clone(),
            amount: self.aid,
            total: None,
            fund: None,
            own_account: false,
            med_type: (book::clr_type(class) == class).then(|| class.clone()),
            bill: Some(ids::bill(&self.setl_id)),
            booked_as: self.classes.join("/"),
            booked_on: Some(self.day.clone()),
        };
        // A refusal would use up the request id, which a later run needs.
        let mut id = ledger.request(SETTLEMENT_INFNO, &self.msgid);
        let mut forecast = ledger.forecast(id, &share).await;
        if forecast.as_ref().is_err_and(|error| error.is(Reason::RequestExpired)) {
            id = ledger.request_id_at_current_time(SETTLEMENT_INFNO, &self.msgid);
            forecast = ledger.forecast(id, &share).await;
        }
        let parts = forecast?;
        if parts.cash > 0 {
            let is_uncovered = parts.skip_reason == Reason::QuotaUncovered;
            let reason = if is_uncovered { Reason::QuotaUncovered } else { Reason::NotCovered };
            return Err(GatewayError::Refused { reason, text: String::new() });
        }
        ledger.settle(id, &share).await.map(drop)
    }

    /// Confirms a cancellation, or withdraws a void one.
    async fn track(&self, ledger: &LedgerClient, payment: &Payment) -> Result<bool, GatewayError> {
        let name = ledger.cancellation_name(&self.msgid);
        let number = ids::bill(&self.setl_id);
        let known =
            payment.cancellations.iter().find(|known| known.number == number || known.reference == name);
        let step = match known {
            Some(known) if self.is_void && (known.confirmed || known.unanswered > 0) => Step::Withdrawn,
            _ if self.is_void => return Ok(false),
            Some(known) if known.number == number || known.reversed => return Ok(false),
            _ => Step::Confirmed,
        };
        let step = TrackCancellation {
            payment: payment.payment.clone(),
            reference: known.map_or(name, |known| known.reference.clone()),
            step: step.into(),
            number,
            booked_on: Some(self.day.clone()),
        };
        ledger.track(RequestId::fresh(), step).await.map(|()| true)
    }
}

fn is_wrong_clock(error: &GatewayError) -> bool {
    error.is(Reason::RequestTooEarly) || error.is(Reason::RequestExpired)
}

/// The aid that the relatives paid originally, before any refund, in fen.
fn original_aid(payment: &Payment) -> i64 {
    payment.legs.iter().map(|leg| fen(&leg.amount)).sum()
}

/// What the agency has recovered of it, in fen.
fn recovered_aid(payment: &Payment) -> i64 {
    let recoveries = payment.refunds.iter().filter(|refund| refund.recovered_by.is_some() && !refund.undone);
    recoveries.flat_map(|refund| &refund.legs).map(|part| fen(&part.amount)).sum()
}

/// The ledger's aid in the till's books, by the rows of a bill. Its settlement may be from before the file.
fn aid_at_till(rows: &[&TillRow], payment: Option<&Payment>) -> i64 {
    let paid = payment.map(original_aid);
    let aid = |row: &&TillRow| row.aid.fen().cast_signed();
    if rows.iter().any(|row| row.is_void && row.cancels.is_none()) {
        return 0;
    }
    let settled = rows.iter().find(|row| row.cancels.is_none()).map(aid).or(paid).unwrap_or(aid(&rows[0]));
    // Files may overlap, so that a row comes twice.
    let cancellations = rows.iter().filter(|row| row.cancels.is_some() && !row.is_void);
    let cancellations: BTreeMap<&str, i64> = cancellations.map(|row| (&*row.setl_id, aid(row))).collect();
    settled - cancellations.values().sum::<i64>()
}

/// Orders the rows for entry. The time of a reversal is unknown, so reversed settlements, which free quota,
/// come first, and reversed cancellations, which need quota, come last.
///
/// But a reversed cancellation comes right before the one that has replaced it. Otherwise the old refund
/// would stay, and the hospital's sums would not find the new cancellation on its day.
fn sort_for_reentry(rows: &[TillRow]) -> Vec<&TillRow> {
    let mut ordered: Vec<&TillRow> = rows.iter().filter(|row| row.is_void && row.cancels.is_none()).collect();
    let mut reversed: Vec<&TillRow> =
        rows.iter().filter(|row| row.is_void && row.cancels.is_some()).collect();
    for row in rows.iter().filter(|row| !row.is_void) {
        if row.cancels.is_some() {
            ordered.extend(reversed.extract_if(.., |earlier| earlier.bill() == row.bill()));
        }
        ordered.push(row);
    }
    ordered.extend(reversed);
    ordered
}

/// Enters the rows with aid that the ledger lacks. They must be in the order of time. A dry run only lists
/// the differences.
///
/// `lost_after` is the time of a loss that the ledger no longer names.
///
/// # Errors
/// The ledger has not answered, or does not take a row from this certificate.
pub async fn reenter(
    client: &Client,
    mut rows: Vec<TillRow>,
    lost_after: Option<SystemTime>,
    is_dry_run: bool,
) -> Result<Report, Interruption> {
    rows.retain(|row| row.aid != Yuan::ZERO);
    let reversed: BTreeSet<(String, String)> =
        rows.iter().filter(|row| row.is_void).map(|row| (row.psn_no.clone(), row.setl_id.clone())).collect();
    rows.retain(|row| {
        row.cancels
            .as_ref()
            .is_none_or(|settlement| !reversed.contains(&(row.psn_no.clone(), settlement.clone())))
    });

    let mut bills: BTreeMap<_, Vec<&TillRow>> = BTreeMap::new();
    rows.iter().for_each(|row| bills.entry(row.bill()).or_default().push(row));
    let restore = last_restore(client).await?.as_ref().map(lost_days::times);
    let evidence = doubt::Evidence::new(&rows, restore.map(|[_, last]| last), lost_after);
    let mut doubts = BTreeMap::new();
    for (bill, rows) in &bills {
        let doubt =
            doubt::about(client, rows, &evidence).await.map_err(|error| rows[0].interruption(error))?;
        doubts.extend(doubt.map(|doubt| (*bill, doubt)));
    }

    let mut report = Report::default();
    let mut reasons = BTreeMap::new();
    let mut open: Vec<&TillRow> = if is_dry_run { Vec::new() } else { sort_for_reentry(&rows) };
    open.retain(|row| !doubts.contains_key(&row.bill()));
    // A later cancellation may free the quota that a refused bill has lacked.
    loop {
        let entered_before = report.entered;
        reasons.clear();
        for row in &open {
            match row.enter(&row.ledger(client)).await {
                Ok(is_entered) => report.entered += u64::from(is_entered),
                Err(error) if is_wrong_clock(&error) => return Err(Interruption::WrongClock),
                Err(GatewayError::Refused { reason, .. }) if reason != Reason::Unspecified => {
                    _ = reasons.insert(row.bill(), reason)
                }
                Err(error) => return Err(row.interruption(error)),
            }
        }
        if report.entered == entered_before {
            break;
        }
        open.retain(|row| reasons.contains_key(&row.bill()));
    }

    for (bill, rows) in bills {
        let outcome =
            EntryObstacles { doubt: doubts.get(&bill).copied(), reason: reasons.get(&bill).copied() };
        let difference = reconcile_bill(client, &rows, outcome, is_dry_run).await;
        report.differences.extend(difference.map_err(|error| rows[0].interruption(error))?);
    }
    match last_restore(client).await?.as_ref().map(lost_days::times) {
        now if now != restore => Err(Interruption::Restored),
        _ => Ok(report),
    }
}

/// The ledger's last restore.
///
/// # Errors
/// The ledger has not answered, or its node is too old.
pub async fn last_restore(client: &Client) -> Result<Option<Restore>, Interruption> {
    match client.restore().await {
        Ok(read) => Ok(read.value),
        Err(error) if is_unsupported_query(&error) => Err(Interruption::OlderNode),
        Err(_) => Err(Interruption::NoAnswer),
    }
}

/// What has kept the rows of a bill from being entered.
#[derive(Clone, Copy)]
struct EntryObstacles {
    doubt: Option<Doubt>,
    reason: Option<Reason>,
}

/// Compares the rows of a bill with the ledger after a run, and records what they say of a bill without a
/// payment.
async fn reconcile_bill(
    client: &Client,
    rows: &[&TillRow],
    EntryObstacles { doubt, reason }: EntryObstacles,
    is_dry_run: bool,
) -> Result<Option<Difference>, GatewayError> {
    let row = rows[0];
    let ledger = row.ledger(client);
    let payment = row.payment(&ledger).await?;
    let till = aid_at_till(rows, payment.as_ref());
    let doubt = doubt.or(reason.and_then(Doubt::of_refusal));
    let is_misnamed =
        payment.is_none() && matches!(doubt, Some(Doubt::OtherNumber | Doubt::OtherInstitution));
    let other_payment = if is_misnamed { doubt::misnamed_payment(client, rows).await? } else { None };
    let legs = payment.iter().chain(&other_payment).flat_map(|payment| &payment.legs);
    let paid = legs.map(|leg| fen(&leg.amount) - fen(&leg.refunded)).sum();
    // A till never learns of a recovery, unless that has taken back what the ledger paid too much.
    let differs = till != paid && till != paid + payment.as_ref().map_or(0, recovered_aid);
    let is_outdated =
        differs && payment.as_ref().is_some_and(|payment| doubt::is_undone_after_rows(payment, rows));
    let doubt = doubt.or(is_outdated.then_some(Doubt::Reversed));

    let hold =
        if payment.is_none() && !is_dry_run { record_unpaid(&ledger, rows, doubt).await } else { Ok(None) };
    let hold = match hold {
        // The restore has lost the institution's registration, too.
        Err(error) if error.is(Reason::InstitutionUnknown) => Some(Hold::InSettings),
        hold => hold?,
    };
    // List a missing bill even if it was cancelled. It moves no money, but the sums of its days would keep
    // its aid, and reversing the cancellation would bring it back unpaid.
    let is_missing = payment.is_none() && has_valid_settlement(rows);
    let is_unguarded = is_missing && !ledger.bill(&ids::bill(row.bill().1)).await?.may_be_lost;
    Ok((differs || doubt.is_some() || is_missing).then(|| Difference {
        institution: row.institution.clone(),
        setl_id: row.bill().1.to_owned(),
        till,
        ledger: paid,
        reason,
        is_refunded: payment.is_some() && paid == 0,
        doubt,
        paid_as: other_payment.map(|payment| (payment.institution, payment.bill)),
        hold,
        is_unguarded,
    }))
}

fn has_valid_settlement(rows: &[&TillRow]) -> bool {
    rows.iter().any(|row| row.cancels.is_none() && !row.is_void)
}

/// Tells the ledger whether a till still has aid on a bill without a payment. No money moves. If the till has
/// none, the bill becomes void, so that no other file pays it afterwards.
async fn record_unpaid(
    ledger: &LedgerClient,
    rows: &[&TillRow],
    doubt: Option<Doubt>,
) -> Result<Option<Hold>, GatewayError> {
    let bill = ids::bill(rows[0].bill().1);
    let has_settlement = rows.iter().any(|row| row.cancels.is_none());
    let is_reversed = has_settlement && !has_valid_settlement(rows);
    let is_cancelled = rows.iter().any(|row| row.cancels.is_some() && !row.is_void);
    let is_revised = ledger.bill(&bill).await?.is_revised;
    if is_reversed || is_cancelled && doubt == Some(Doubt::SettlementMissing) {
        if !is_revised {
            ledger.void_bill(bill).await?;
        }
        return Ok(None);
    }
    if is_revised {
        return Ok((!is_cancelled).then_some(Hold::InSettings));
    }
    Ok(Some(if ledger.report_lost_bill(bill).await? { Hold::InLedger } else { Hold::InSettings }))
}
