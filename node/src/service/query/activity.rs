//! The query for what the ledger did lately.

use super::{Answered, QueryCall, bad};
use crate::health::activity::SECONDS;
use crate::service::fault_status;
use ::ledger::state::Payee;
use ::ledger::{PaymentId, Position};
use proto::v1 as pb;

/// The most payments that are listed, and the most that are searched for them.
const LISTED: usize = 100;
const SEARCHED: usize = 10_000;

impl QueryCall<'_> {
    pub async fn get_activity(&self, asked: pb::GetActivityRequest) -> Answered<pb::GetActivityResponse> {
        let given = |text: &str| (!text.is_empty()).then(|| text.to_owned());
        let institution =
            given(&asked.institution).map(|code| wire::institution_from_proto("institution", &code));
        let amount = given(&asked.amount).map(|amount| wire::amount_from_proto("amount", &amount));
        let before = given(&asked.before).map(|payment| wire::payment_from_proto("before", &payment));
        let (institution, amount) = (institution.transpose().map_err(bad)?, amount.transpose().map_err(bad)?);
        let newest = PaymentId(Position { index: u64::MAX, offset: 0 });
        let before = before.transpose().map_err(bad)?.unwrap_or(newest);
        let shared = &self.shared;
        let now = shared.consensus.time();
        let recent = shared.activity.recent(&shared.state, now).map_err(fault_status)?;
        let refused = shared.state.decisions().refused_by_second;
        let until = now.0 / 1_000;
        let refusals = until.saturating_sub(SECONDS)..until;
        let sees_sums = self.viewer.check_is_province().is_ok();
        let flows = recent.flows.into_iter().filter(|_| sees_sums);

        let reader = shared.reader()?;
        let midnight = now.day().start();
        let before_today = reader.payments.partition_point(|payment| payment.at < midnight);
        let (mut latest, mut older) = (Vec::new(), None);
        let wanted = LISTED.min(asked.latest as usize);
        for number in reader.payments.before(before).rev().take(SEARCHED) {
            if latest.len() == wanted {
                break;
            }
            older = Some(number);
            let payment = &reader.payments[number];
            let is_payee =
                |code| matches!(payment.payee, Payee::Institution(institution, _) if institution == code);
            if institution.is_none_or(is_payee)
                && amount.is_none_or(|amount| payment.amount == amount)
                && self.viewer.sees(&reader, number)
            {
                latest.push(wire::payment_to_proto(&reader, number));
            }
        }
        let older = older.filter(|number| reader.payments.numbers().next() != Some(*number));
        Ok(pb::GetActivityResponse {
            header: Some(shared.reply_header(&reader)),
            payments: recent.by_second,
            refusals: refusals.map(|second| refused.get(&second).copied().unwrap_or(0)).collect(),
            commit_ms: shared.proposer.commit_times().median().map(|time| time.as_secs_f64() * 1_000.0),
            payments_today: (reader.payments.len() - before_today) as u64,
            provinces: recent.provinces.into_iter().map(wire::province_activity_to_proto).collect(),
            flows: flows.map(wire::flow_to_proto).collect(),
            latest,
            older: older.map_or_else(String::new, |number| wire::payment_to_proto(&reader, number).payment),
        })
    }
}
