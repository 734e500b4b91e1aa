//! Queries for the current state of bills: a person's bills, and bills that were lowered after a recovery.

use super::pagination::{page_rows, read_token, scan_page};
use super::{Answered, QueryCall, invalid_field};
use crate::health::audit_log::AccessKind;
use crate::service::authorization::{Checked, Parties};
use crate::service::redaction::{BillParties, Disclosure};
use ::ledger::query::{bills, history};
use ::ledger::state::{PaymentNo, RefundNo};
use ::ledger::{Position, State};
use proto::status;
use proto::v1::{self as pb, Side};
use std::iter::once;

impl QueryCall<'_> {
    pub async fn list_bills(
        &self,
        request: pb::ListBillsRequest,
    ) -> Answered<Checked<pb::ListBillsResponse>> {
        let person = wire::person_from_proto("person", &request.person).map_err(invalid_field)?;
        let amount = Some(request.amount.as_str()).filter(|amount| !amount.is_empty());
        let amount = amount
            .map(|amount| wire::amount_from_proto("amount", amount))
            .transpose()
            .map_err(invalid_field)?;
        let amount = amount.map(wire::format_yuan);
        let filter = format!("bills {} {} {}", request.person, request.side, request.amount);
        let after = read_token::<Option<_>>(&filter, &request.page_token)?.flatten();
        let is_donor = match request.side() {
            Side::Unspecified => {
                return Err(status::bad_field("side", "must be SIDE_DONOR or SIDE_BENEFICIARY"));
            }
            side => side == Side::Donor,
        };
        let (state, header) = self.read_state(request.consistency).await?;
        if self.viewer.is_unenrolled_app_user(&state, person) {
            return Ok(Checked::unrestricted(pb::ListBillsResponse { header, ..Default::default() }));
        }
        let checked = self.find_visible_person(&state, person)?;
        let person = *checked;

        let payments = |after, count| match is_donor {
            true => history::aid(&state, person, after).take(count).collect(),
            false => history::payments(&state, person, after).take(count).collect(),
        };
        let select = |&payment: &PaymentNo| {
            let is_last = match is_donor {
                true => bills::is_donors_last_payment(&state, payment, person),
                false => bills::last_payment(&state, payment) == payment,
            };
            // The filter sees only what the viewer does, so that nobody finds a hidden amount by trying.
            let bill = is_last.then(|| self.bill_row(&state, payment, bills::last_payment(&state, payment)));
            bill.filter(|bill| amount.as_ref().is_none_or(|amount| mentions_amount(bill, amount)))
        };
        let key = |payment: &PaymentNo| state.payments.key(*payment);
        let (bills, next_page_token) =
            scan_page(&filter, after, page_rows(request.page_size), payments, key, select);
        Ok(checked.with_covered_answer(pb::ListBillsResponse { header, bills, next_page_token }))
    }

    pub async fn list_lowered_bills(
        &self,
        request: pb::ListLoweredBillsRequest,
    ) -> Answered<Checked<pb::ListLoweredBillsResponse>> {
        let filter = format!("the lowered bills of {}", request.month);
        let after = read_token::<Option<_>>(&filter, &request.page_token)?.flatten();
        let (state, header) = self.read_state(request.consistency).await?;
        let (checked, selection, positions) = self.supervised_scope(&state, &request.month)?;
        self.note_access(&filter);

        let refunds = |after: Option<Position>, count| {
            let begin =
                after.map_or(positions.start, |after| after.next().clamp(positions.start, positions.end));
            let refunds = state.select_refunds(&selection, begin..positions.end, count);
            state.refunds.fetch(refunds.iter().copied());
            refunds
        };
        let select = |&refund: &RefundNo| {
            let row = bills::lowered(&state, refund)?;
            let is_payee = self.viewer.is_party(&state, &Parties::area(state.payments[row.payment].area));
            is_payee.then(|| self.lowered_bill(&state, refund, row.payment))
        };
        let key = |refund: &RefundNo| state.refunds.key(*refund).0;
        let (lowered, next_page_token) =
            scan_page(&filter, after, page_rows(request.page_size), refunds, key, select);
        Ok(checked.with_covered_answer(pb::ListLoweredBillsResponse { header, lowered, next_page_token }))
    }

    fn lowered_bill(&self, state: &State, recovery: RefundNo, last: PaymentNo) -> pb::LoweredBill {
        let later = bills::later(state, state.refunds[recovery].payment).into_iter();
        let later = later.filter(|payment| self.viewer.may_see(state, *payment));
        let bill = self.bill_row(state, last, last);
        self.buffer_access_to_persons(
            AccessKind::Payment,
            once(bill.beneficiary.clone()),
            &format!("payment {}", bill.payment),
        );
        pb::LoweredBill {
            recovery: Some(wire::refund_to_proto(state, recovery)),
            bill: Some(bill),
            later: later.map(|payment| self.bill_row(state, payment, payment)).collect(),
        }
    }

    /// The row of the bill whose latest payment is `last`, redacted by the viewer's rights to the payment
    /// `knows`.
    fn bill_row(&self, state: &State, knows: PaymentNo, last: PaymentNo) -> pb::BillRow {
        let row = bills::row(state, last);
        let obstacles = self.visible_obstacles(state, last, bills::obstacles(state, &row));
        let whole = pb::BillRow { obstacles, ..wire::bill_to_proto(state, &row) };
        match BillParties::of_payment(state, knows).disclosure(state, self.viewer) {
            Disclosure::Whole => whole,
            Disclosure::Parts(parts) => parts.bill(state, knows, &row, whole),
        }
    }
}

fn mentions_amount(bill: &pb::BillRow, amount: &str) -> bool {
    bill.amount == amount || bill.aid == amount || bill.payers.iter().any(|payer| payer.amount == amount)
}
