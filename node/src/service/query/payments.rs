//! Queries for single payments, bills, holds and refunds, each redacted for the viewer.

use super::{Answered, QueryCall, invalid_field, not_found};
use crate::health::audit_log::AccessKind;
use crate::service::authorization::{Checked, Parties};
use crate::service::redaction::{BillParties, Disclosure};
use ::ledger::query::sources::{self, Obstacle};
use ::ledger::query::{bill, bills, catch_up, history, movements};
use ::ledger::state::{Issuer, PaymentNo, RefundNo, Spent};
use ::ledger::{Fen, Institution, Reference, State};
use proto::status;
use proto::v1::{self as pb, Reason};
use std::collections::BTreeSet;
use std::iter::once;

/// The maximum number of refunds that are listed for one payment.
const MAX_REFUNDS: usize = 1_000;

impl QueryCall<'_> {
    pub async fn get_payment(
        &self,
        request: pb::GetPaymentRequest,
    ) -> Answered<Checked<pb::GetPaymentResponse>> {
        let id = wire::payment_from_proto("payment", &request.payment).map_err(invalid_field)?;
        let (state, header) = self.read_state(request.consistency).await?;
        let checked = state.payments.find(id).and_then(|payment| self.viewer.check(&state, payment));
        let checked = checked
            .ok_or_else(|| not_found("there is no such settlement, or this certificate may not see it"))?;
        let payment = self.payment_details(&state, *checked);
        self.note_payment(&payment);
        Ok(checked.with_covered_answer(pb::GetPaymentResponse { header, payment: Some(payment) }))
    }

    pub async fn get_hold(&self, request: pb::GetHoldRequest) -> Answered<Checked<pb::GetHoldResponse>> {
        let id = wire::hold_from_proto("hold", &request.hold).map_err(invalid_field)?;
        let (state, header) = self.read_state(request.consistency).await?;
        let checked = state.holds.find(id).and_then(|hold| self.viewer.check(&state, hold));
        let checked =
            checked.ok_or_else(|| not_found("there is no such hold, or this certificate may not see it"))?;
        let hold = *checked;
        let hold = match BillParties::of_hold(&state, hold).disclosure(&state, self.viewer) {
            Disclosure::Whole => wire::hold_to_proto(&state, hold),
            Disclosure::Parts(parts) => parts.hold(&state, hold),
        };
        let persons = once(&hold.beneficiary).chain(hold.legs.iter().map(|leg| &leg.donor));
        self.buffer_access_to_persons(AccessKind::Payment, persons.cloned(), &format!("hold {}", hold.hold));
        Ok(checked.with_covered_answer(pb::GetHoldResponse { header, hold: Some(hold) }))
    }

    pub async fn get_refund(
        &self,
        request: pb::GetRefundRequest,
    ) -> Answered<Checked<pb::GetRefundResponse>> {
        let id = wire::refund_from_proto("refund", &request.refund).map_err(invalid_field)?;
        let (state, header) = self.read_state(request.consistency).await?;
        let absent = || not_found("there is no such refund, or this certificate may not see it");
        let checked = state.refunds.find(id).and_then(|refund| self.viewer.check(&state, refund));
        let checked = checked.ok_or_else(absent)?;
        let refund = *checked;
        let payment = state.refunds[refund].payment;
        let whole = wire::payment_to_proto(&state, payment);
        let (refund, payment) = match BillParties::of_payment(&state, payment).disclosure(&state, self.viewer)
        {
            Disclosure::Whole => (wire::refund_to_proto(&state, refund), whole),
            Disclosure::Parts(parts) => {
                (parts.refund(&state, refund).ok_or_else(absent)?, parts.payment(&state, payment, whole))
            }
        };
        self.note_payment(&payment);
        Ok(checked.with_covered_answer(pb::GetRefundResponse { header, refund: Some(refund) }))
    }

    /// Buffers an audit log entry for the persons that a payment shows.
    pub fn note_payment(&self, payment: &pb::Payment) {
        let persons = once(&payment.beneficiary).chain(payment.legs.iter().map(|leg| &leg.donor));
        self.buffer_access_to_persons(
            AccessKind::Payment,
            persons.cloned(),
            &format!("payment {}", payment.payment),
        );
    }

    /// Returns an institution's payments with this reference, as far as the viewer may see them, the newest
    /// first. The payments of its predecessor institutions follow (rule `institution-successor`).
    pub async fn find_payment(
        &self,
        request: pb::FindPaymentRequest,
    ) -> Answered<Checked<pb::FindPaymentResponse>> {
        let institution =
            wire::institution_from_proto("institution", &request.institution).map_err(invalid_field)?;
        let reference = wire::reference_from_proto("reference", &request.reference).map_err(invalid_field)?;
        let (state, header) = self.read_state(request.consistency).await?;
        // An empty list would hide a typing error in the code.
        let record = state.institutions.get(institution);
        let record = record.ok_or_else(|| not_found("the institution is not registered"))?;
        let codes = once(institution).chain(record.predecessors().iter().copied());
        let payments =
            codes.flat_map(|code| payments_by_reference(&state, code, reference).into_iter().rev());
        let visible = payments.filter_map(|payment| self.authorize_bill_number(&state, payment));
        let payments: Checked<Vec<_>> =
            visible.map(|payment| payment.map(|payment| self.payment_details(&state, payment))).collect();
        payments.iter().for_each(|payment| self.note_payment(payment));
        let restore = self.shared.restore.get(&state);
        let lost_after = restore.map(|restore| wire::stamp_to_proto(restore.lost_after));
        let is_party = self.viewer.is_party(&state, &Parties::institution(institution));
        let may_be_lost = is_party && catch_up::may_be_lost(&state, restore, institution, reference);
        let is_revised =
            is_party && state.revisions.get((Issuer::Institution(institution), reference)).is_some();
        Ok(payments.map(|payments| pb::FindPaymentResponse {
            header,
            payments,
            lost_after,
            is_revised,
            may_be_lost,
        }))
    }

    /// Returns a bill, if the viewer may read its issuer's data or may see all of its payments unredacted.
    pub async fn get_bill(&self, request: pb::GetBillRequest) -> Answered<Checked<pb::GetBillResponse>> {
        let issuer = match request.issuer.len() {
            2 => wire::province_from_proto("issuer", &request.issuer).map(Issuer::Insurers),
            _ => wire::institution_from_proto("issuer", &request.issuer).map(Issuer::Institution),
        };
        let issuer = issuer.map_err(invalid_field)?;
        let number = wire::reference_from_proto("bill", &request.bill).map_err(invalid_field)?;
        let (state, header) = self.read_state(request.consistency).await?;
        let found = bill::find(&state, issuer, number);
        let check_whole = |payment: &PaymentNo| {
            let disclosure = || BillParties::of_payment(&state, *payment).disclosure(&state, self.viewer);
            self.viewer.check(&state, *payment).filter(|_| matches!(disclosure(), Disclosure::Whole))
        };
        let check_patient = || {
            let payments: Checked<Vec<_>> =
                found.as_ref()?.payments.iter().map(check_whole).collect::<Option<_>>()?;
            (!payments.is_empty()).then(|| payments.with_covered_answer(()))
        };
        let Some(checked) = self.viewer.check_issuer(&state, issuer).or_else(check_patient) else {
            return Err(status::status(
                Reason::CallerNotYours,
                "a bill is shown to those who read for its issuer",
            ));
        };
        let found =
            found.ok_or_else(|| not_found("no revision or payment of this bill has been accepted"))?;
        let payments: Vec<_> =
            found.payments.iter().map(|payment| self.payment_for_issuer(&state, *payment)).collect();
        payments.iter().for_each(|payment| self.note_payment(payment));
        let row = found.payments.first().map(|last| bills::row(&state, *last));
        let bill = pb::BillRecord {
            obstacles: row.map_or_else(Vec::new, |row| {
                self.visible_obstacles(&state, row.payment, bills::obstacles(&state, &row))
            }),
            debt: wire::format_yuan(row.map_or(Fen::ZERO, |row| row.debt)),
            revision: found.revision,
            aid: wire::format_yuan(found.aid),
            recovered: wire::format_yuan(found.recovered),
            payments,
            asked: found.asked.map(wire::format_yuan),
            unaided: wire::format_yuan(
                found.asked.and_then(|asked| asked.checked_sub(found.aid)).unwrap_or_default(),
            ),
            changes: bill::changes(&state, &found.payments).into_iter().map(change_to_proto).collect(),
        };
        Ok(checked.with_covered_answer(pb::GetBillResponse { header, bill: Some(bill) }))
    }

    /// Returns a payment if the viewer may know its reference and the number of its bill. Others must not
    /// find them by trying.
    fn authorize_bill_number(&self, state: &State, payment: PaymentNo) -> Option<Checked<PaymentNo>> {
        self.viewer.check(state, payment).filter(|_| {
            match BillParties::of_payment(state, payment).disclosure(state, self.viewer) {
                Disclosure::Whole => true,
                Disclosure::Parts(parts) => parts.may_see_bill_number(),
            }
        })
    }

    /// What the viewer sees of a payment, with the reasons why a part was paid in cash, its refunds, and its
    /// shares in the clearing.
    pub fn payment_details(&self, state: &State, payment: PaymentNo) -> pb::Payment {
        self.details_with_disclosure(
            state,
            payment,
            BillParties::of_payment(state, payment).disclosure(state, self.viewer),
        )
    }

    /// A payment unredacted, for the bill's issuer, who has seen it in a result.
    fn payment_for_issuer(&self, state: &State, payment: PaymentNo) -> pb::Payment {
        self.details_with_disclosure(state, payment, Disclosure::Whole)
    }

    fn details_with_disclosure(
        &self,
        state: &State,
        payment: PaymentNo,
        disclosure: Disclosure,
    ) -> pb::Payment {
        let refunds: Vec<RefundNo> = history::refunds(state, payment).take(MAX_REFUNDS).collect();
        let sees_all_lines = self.viewer.authorize_area_sums().is_ok();
        let shares = movements::shares(state, payment, &refunds).into_iter().filter_map(|(key, fen)| {
            let (_, payer, payee, ..) = key;
            let is_own =
                [payer, payee].into_iter().any(|area| self.viewer.is_party(state, &Parties::area(area)));
            // The share between other areas would reveal the money of other donors.
            let is_shown = is_own || matches!(disclosure, Disclosure::Whole);
            is_shown.then(|| wire::clearing_share_to_proto(state, key, fen, sees_all_lines || is_own))
        });
        let clearing = shares.collect();
        let refunds_missing = !refunds_are_complete(state, payment, &refunds);

        let whole = pb::Payment {
            obstacles: self.visible_obstacles(state, payment, sources::obstacles(state, payment)),
            ..wire::payment_to_proto(state, payment)
        };
        let oldest_first = refunds.iter().rev().copied();
        let (shown, refunds) = match disclosure {
            Disclosure::Whole => {
                (whole, oldest_first.map(|refund| wire::refund_to_proto(state, refund)).collect())
            }
            Disclosure::Parts(parts) => (
                parts.payment(state, payment, whole),
                oldest_first.filter_map(|refund| parts.refund(state, refund)).collect(),
            ),
        };
        pb::Payment { refunds, refunds_missing, clearing, ..shown }
    }

    /// The reasons why cash was paid. An institution sees only those that were in its result.
    pub fn visible_obstacles(
        &self,
        state: &State,
        payment: PaymentNo,
        reasons: Vec<sources::Reason>,
    ) -> Vec<pb::Obstacle> {
        let visible = reasons.into_iter().filter_map(|(relation, obstacle)| {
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

fn change_to_proto(change: bill::Change) -> pb::BillChange {
    pb::BillChange {
        decision: change.position.to_string(),
        at: Some(wire::stamp_to_proto(change.at)),
        paying: wire::format_signed_yuan(change.paying),
    }
}

/// The payments to an institution with this reference, plus the last payment of the bill with this number.
fn payments_by_reference(state: &State, code: Institution, reference: Reference) -> BTreeSet<PaymentNo> {
    ::ledger::planted_panic::trigger(&reference);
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
