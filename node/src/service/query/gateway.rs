//! Lists a patient's payments for a gateway, which searches them for a bill that was paid under another
//! institution code.

use super::QueryCall;
use crate::service::authorization::Checked;
use ::ledger::query::history::payments;
use ::ledger::state::{Payee, PaymentNo};
use ::ledger::{Person, State};
use proto::v1 as pb;

impl QueryCall<'_> {
    pub fn is_gateway(&self) -> bool {
        self.viewer.identity().gateway_provinces().next().is_some()
    }

    /// Those of a person's last `limit` payments that went to the gateway's institutions. An unknown person
    /// has none, and no further page is offered, so that the answer says nothing about other payments.
    pub fn payments_for_gateway(
        &self,
        state: &State,
        person: Person,
        limit: usize,
    ) -> Checked<Vec<pb::Payment>> {
        let Some(person) = state.find_person(person) else { return Checked::unrestricted(Vec::new()) };
        let is_own = |payment: &PaymentNo| {
            let Payee::Institution(code, _) = state.payments[*payment].payee else { return false };
            let province = code.province().map(|province| province.code());
            self.viewer.identity().gateway_provinces().any(|own| Some(own) == province)
        };
        let own = payments(state, person, None).take(limit).filter(is_own);
        own.filter_map(|payment| self.viewer.check(state, payment))
            .map(|payment| payment.map(|payment| self.payment_details(state, payment)))
            .inspect(|shown| self.note_payment(shown))
            .collect()
    }
}
