//! Queries for single payments, and a payment with all that the viewer may know of it.

use super::{Answered, QueryCall, invalid_field, not_found};
use crate::service::authorization::Parties;
use ::ledger::query::sources::{Obstacle, obstacles};
use ::ledger::query::{history, movements};
use ::ledger::state::{PaymentNo, RefundNo, Spent};
use ::ledger::{Fen, Institution, Reference, State};
use proto::v1 as pb;
use std::collections::BTreeSet;
use std::iter::once;

/// The maximum number of refunds that are listed for one payment.
const MAX_REFUNDS: usize = 1_000;

impl QueryCall<'_> {
    pub async fn get_payment(&self, request: pb::GetPaymentRequest) -> Answered<pb::GetPaymentResponse> {
        let id = wire::payment_from_proto("payment", &request.payment).map_err(invalid_field)?;
        let (state, header) = self.read_state(request.consistency).await?;
        let payment = state.payments.find(id).filter(|payment| self.authorize_read(&state, *payment));
        let payment = payment.ok_or_else(|| not_found("there is no such settlement"))?;
        Ok(pb::GetPaymentResponse { header, payment: Some(self.payment_details(&state, payment)) })
    }

    /// Returns an institution's payments with a reference that the viewer may see, the newest first. Those of the codes
    /// that it has succeeded follow (rule `institution-successor`).
    pub async fn find_payment(&self, request: pb::FindPaymentRequest) -> Answered<pb::FindPaymentResponse> {
        let institution =
            wire::institution_from_proto("institution", &request.institution).map_err(invalid_field)?;
        let reference = wire::reference_from_proto("reference", &request.reference).map_err(invalid_field)?;
        let (state, header) = self.read_state(request.consistency).await?;
        // An empty list would hide a typing error in the code.
        let record = state.institutions.get(institution);
        let record = record.ok_or_else(|| not_found("the institution is not registered"))?;
        let codes = once(institution).chain(record.predecessors().iter().copied());
        let payments = codes.flat_map(|code| indexed_payments(&state, code, reference).into_iter().rev());
        let visible = payments.filter(|payment| self.authorize_read(&state, *payment));
        let payments = visible.map(|payment| self.payment_details(&state, payment)).collect();
        Ok(pb::FindPaymentResponse { header, payments })
    }

    /// A payment with the reasons for its cash, its refunds, and its shares in the clearing.
    pub fn payment_details(&self, state: &State, payment: PaymentNo) -> pb::Payment {
        let refunds: Vec<RefundNo> = history::refunds(state, payment).take(MAX_REFUNDS).collect();
        let sees_all_lines = self.viewer.authorize_area_sums().is_ok();
        let shares = movements::shares(state, payment, &refunds).into_iter().map(|(key, fen)| {
            let (_, payer, payee, ..) = key;
            let is_own = |area| self.viewer.is_party(state, &Parties::area(area));
            wire::share_to_proto(state, key, fen, sees_all_lines || is_own(payer) || is_own(payee))
        });
        pb::Payment {
            obstacles: self.obstacles(state, payment),
            refunds: refunds.iter().rev().map(|refund| wire::refund_to_proto(state, *refund)).collect(),
            refunds_missing: !refunds_are_complete(state, payment, &refunds),
            clearing: shares.collect(),
            ..wire::payment_to_proto(state, payment)
        }
    }

    /// The reasons for a payment's cash. An institution or a donor does not learn about the patient's other
    /// relatives.
    fn obstacles(&self, state: &State, payment: PaymentNo) -> Vec<pb::Obstacle> {
        let visible = obstacles(state, payment).into_iter().filter_map(|(relation, obstacle)| {
            let message = wire::obstacle_to_proto(state, relation, obstacle);
            let is_visible = match relation {
                Some(relation) => self.viewer.may_see(state, relation),
                None => self.viewer.may_see(state, state.payments[payment].beneficiary),
            };
            let is_on_receipt = matches!(obstacle, Obstacle::Rule(_) | Obstacle::NoOwnMoney);
            if is_visible {
                Some(message)
            } else if is_on_receipt {
                Some(pb::Obstacle { kinship: 0, ..message })
            } else {
                None
            }
        });
        visible.collect()
    }
}

/// The payments to one code that have a reference, and the last one of the bill with this number.
fn indexed_payments(state: &State, code: Institution, reference: Reference) -> BTreeSet<PaymentNo> {
    let found = state.invoices.get((code, reference));
    let referred = found.iter().flat_map(|record| record.payments.iter().map(|(payment, _)| *payment));
    let billed = found.and_then(|record| match record.billed? {
        Spent::Paid(payment) => Some(payment),
        Spent::Held(_) => None,
    });
    referred.chain(billed).collect()
}

/// True if these refunds and their reversals explain all that is refunded of a payment.
fn refunds_are_complete(state: &State, payment: PaymentNo, refunds: &[RefundNo]) -> bool {
    let record = &state.payments[payment];
    let wide = |amount: Fen| i128::from(amount.get());
    let records = refunds.iter().map(|refund| &state.refunds[*refund]);
    let listed: i128 = records
        .map(|refund| if refund.undoes.is_none() { wide(refund.amount) } else { -wide(refund.amount) })
        .sum();
    refunds.last().is_none_or(|first| state.refunds[*first].previous.is_none())
        && listed == wide(record.amount) - wide(record.unrefunded())
}
