//! The aid in a hospital's totals, by the platform's day and *classes*: insurance type, clearing type and
//! agency.

use crate::book::{self, Cancellations};
use crate::clock;
use crate::error::GatewayError;
use crate::fields::Fields;
use crate::ledger::LedgerClient;
use crate::lost_days::LostDays;
use crate::payment::{Parts, fen, is_recovered, is_returned_by_institution};
use client::v1::{Payment, ReconcileRow};
use futures::TryStreamExt;
use std::ops::RangeInclusive;
use std::pin::pin;

/// The fields of a settlement by which sums are grouped, and their usual names in a request for sums.
const CLASS_FIELDS: [(&str, &str); 3] =
    [("insutype", "insutype"), ("clr_type", "clr_type"), ("clr_optins", "setl_optins")];
/// The maximum length of a class code, chosen so that all three fit into one name in the ledger.
const MAX_CLASS_CHARS: usize = 20;
/// The most days after a period that are searched for payments re-entered after a restore.
const MAX_REENTRY_DAYS: u32 = 366;

/// The classes of a settlement as the ledger stores them: "310/11/410100". A class that the answer lacks is
/// left empty.
pub(super) fn settlement_classes(info: &Fields) -> String {
    CLASS_FIELDS.map(|(name, _)| info.text(name).filter(|code| is_class(code)).unwrap_or_default()).join("/")
}

/// The classes that a request for sums names, in the same form.
pub(super) fn requested_classes(data: &Fields) -> String {
    let class = |(own_name, name)| data.text(name).or_else(|| data.text(own_name));
    // An invalid class must not become empty, because empty means "all classes".
    let code = |code: String| if is_class(&code) { code } else { "other".into() };
    CLASS_FIELDS.map(|names| class(names).map(code).unwrap_or_default()).join("/")
}

fn is_class(code: &str) -> bool {
    code.len() <= MAX_CLASS_CHARS && code.bytes().all(|byte| byte.is_ascii_alphanumeric())
}

/// The day of a settlement or a cancellation.
pub(super) fn settlement_day(info: &Fields) -> Option<String> {
    clock::date_of(&info.text("setl_time")?)
}

/// The aid in a hospital's totals.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct AidSum {
    /// The aid of settlements less that of cancellations, in fen.
    pub aid: i64,
    /// The rows that were counted or left out by the ledger's class or day, because the platform's is not
    /// known.
    pub assumed: u32,
    /// How many of the `assumed` rows lack a class of the platform.
    pub unclassed: u32,
    /// The number of cancellations with an unknown outcome, which `aid` omits.
    pub unanswered: u32,
    /// The days on which a restore may have lost payments, if they overlap the period.
    pub lost: Option<LostDays>,
}

/// The days that a request for totals covers.
struct Period {
    days: Vec<String>,
    /// The period plus one day at each end, because around midnight the ledger's date may differ from the
    /// platform's.
    around: RangeInclusive<String>,
}

/// Sums the aid for some days, and for the classes that `data` names.
pub(super) async fn sum_aid(
    ledger: &LedgerClient,
    data: &Fields,
    days: Vec<String>,
) -> Result<AidSum, GatewayError> {
    let lost = ledger.lost_days().await?;
    let before = days.first().and_then(|first| clock::day_before(first)).ok_or(GatewayError::Unknown)?;
    // Search all later days, because only the last restore is known, and only by its machine's clock.
    let last = days.last().ok_or(GatewayError::Unknown)?;
    let later = if lost.is_some() { days_of_reentry(last)? } else { next_days(last, 1)? };
    let around = before.clone()..=later[0].clone();
    let rows = book::rows_by_payment(ledger, [vec![before], days.clone(), later].concat()).await?;
    if rows.is_empty() {
        ledger.check_access().await?;
    }
    let mut sum = AidSum { lost: lost.filter(|lost| lost.overlaps(&days)), ..AidSum::default() };
    let period = Period { days, around };
    let mut payments = pin!(book::payments(ledger, rows.keys().cloned().collect()));
    while let Some(payment) = payments.try_next().await? {
        sum.add(&payment, &rows[&payment.payment], data, &period);
    }
    Ok(sum)
}

fn next_days(day: &str, count: u32) -> Result<Vec<String>, GatewayError> {
    clock::days_after(day, count).ok_or(GatewayError::Unknown)
}

/// The days after `last` on which the period's payments may have been re-entered into a restored ledger: all
/// up to tomorrow, and at least one.
fn days_of_reentry(last: &str) -> Result<Vec<String>, GatewayError> {
    let today = clock::date(clock::now());
    let mut days = next_days(last, MAX_REENTRY_DAYS)?;
    let tomorrow = days.iter().position(|day| *day > today);
    days.truncate(
        1 + tomorrow.ok_or_else(|| GatewayError::refused("该期间已过去一年以上，请在医保平台上办理"))?,
    );
    Ok(days)
}

/// A payment of aid, or its return.
struct Entry {
    /// The day by the platform's books, if it is known.
    platform_day: Option<String>,
    ledger_day: Option<String>,
    /// The aid in fen. It is below zero for a return.
    aid: i64,
}

/// The result of comparing the classes of a payment with those that a request names.
struct ClassMatch {
    /// False if the payment is left out because of the ledger's class.
    is_included: bool,
    /// True if the platform's value of some class is unknown, so that the ledger's value was used.
    is_assumed: bool,
}

/// Compares the classes of a payment with those that `data` names. Returns none if one of the platform's
/// differs.
fn match_classes(payment: &Payment, row: &ReconcileRow, data: &Fields) -> Option<ClassMatch> {
    let ledger_classes = [Some(row.insurance.to_string()), Some(row.clearing_type.to_string()), None];
    let mut platform_classes = payment.booked_as.split('/');
    let mut result = ClassMatch { is_included: true, is_assumed: false };
    for ((own_name, name), ledger_class) in CLASS_FIELDS.into_iter().zip(ledger_classes) {
        let platform_class = platform_classes.next().unwrap_or_default();
        let Some(wanted) = data.text(name).or_else(|| data.text(own_name)) else { continue };
        if platform_class.is_empty() {
            result.is_included &= ledger_class.is_none_or(|class| class == wanted);
            result.is_assumed = true;
        } else if platform_class != wanted {
            return None;
        }
    }
    Some(result)
}

fn ledger_day(row: &ReconcileRow) -> Option<String> {
    Some(clock::date(row.at?.try_into().ok()?))
}

impl AidSum {
    /// Adds a payment and its cancellation. `rows` are those of the ledger's days that were searched.
    fn add(&mut self, payment: &Payment, rows: &[ReconcileRow], data: &Fields, period: &Period) {
        let Some(classes) = rows.first().and_then(|row| match_classes(payment, row, data)) else { return };

        let cancellations = Cancellations::of(data);
        if cancellations == Cancellations::LeftOut && book::is_settlement_cancelled(payment) {
            return;
        }

        let aid = Parts::from(payment).aid;
        let paid_on = rows.iter().find(|row| !row.is_refund).and_then(ledger_day);
        let mut entries = vec![Entry { platform_day: payment.booked_on.clone(), ledger_day: paid_on, aid }];
        let mut refunds = rows.iter().filter(|row| row.is_refund && fen(&payment.refunded) > 0);
        let confirmed = payment.cancellations.iter().filter(|cancellation| cancellation.confirmed);
        if let Some(cancellation) = confirmed.max_by_key(|cancellation| cancellation.booked_on.is_some()) {
            let refunded_on = refunds.next_back().and_then(ledger_day);
            entries.push(Entry {
                platform_day: cancellation.booked_on.clone(),
                ledger_day: refunded_on,
                aid: -aid,
            });
        } else if payment.cancellations.iter().any(|cancellation| cancellation.unanswered > 0) {
            let is_near = rows.iter().filter_map(ledger_day).any(|day| period.around.contains(&day));
            self.unanswered += u32::from(classes.is_included && is_near);
        } else if is_recovered(payment) && is_returned_by_institution(payment) {
            // The till has cancelled all the aid, though part of it was already recovered.
            entries.push(Entry {
                platform_day: None,
                ledger_day: refunds.next_back().and_then(ledger_day),
                aid: -aid,
            });
        } else {
            for row in refunds {
                let refunded_aid =
                    row.parts.as_ref().map_or(0, |parts| fen(parts.aid.trim_start_matches('-')));
                entries.push(Entry { platform_day: None, ledger_day: ledger_day(row), aid: -refunded_aid });
            }
        }

        for entry in entries {
            let is_wanted = entry.aid > 0 || cancellations == Cancellations::Counted;
            let day = entry.platform_day.as_ref().or(entry.ledger_day.as_ref());
            if !is_wanted || entry.aid == 0 || !day.is_some_and(|day| period.days.contains(day)) {
                continue;
            }
            if classes.is_included {
                self.aid += entry.aid;
            }
            self.assumed += u32::from(classes.is_assumed || entry.platform_day.is_none());
            self.unclassed += u32::from(classes.is_assumed);
        }
    }
}
