//! The service for clients that read the ledger.
//!
//! Every query takes the same steps. It waits until this node's state is as fresh as the client wants. It
//! finds the records, and leaves out those that the client may not see. Then it converts the rest to
//! messages. Long lists come in pages: `pages` has the tokens with which a client gets the next one.

mod accounts;
mod activity;
mod clearing;
mod history;
mod methods;
mod movements;
mod pages;
mod reconcile;
mod registers;
mod relations;

use super::visibility::{Viewer, check_caller};
use super::{fault_status, from_client};
use crate::shared::Shared;
use ::ledger::state::{PaymentNo, Spent};
use ::ledger::{Answer, Position};
use platform::clock;
use proto::status;
use proto::v1::{self as pb, Reason};
use state::Reader;
use std::collections::BTreeSet;
use std::sync::Arc;
use tonic::Status;

/// The gRPC service `gongji.v1.Query`.
pub struct QueryService {
    shared: Arc<Shared>,
}

impl QueryService {
    pub(crate) fn new(shared: Arc<Shared>) -> QueryService {
        QueryService { shared }
    }
}

/// An answer, or an error.
type Answered<T> = Result<T, Status>;

/// A call of a query: the node that answers it, and the client who asks.
struct QueryCall<'a> {
    shared: &'a Arc<Shared>,
    viewer: Viewer,
}

/// Answers queries for one record. A row has its table, the conversions of its id and of the record, and the
/// text if there is none. A record that the viewer may not see gets the same text.
macro_rules! records {
    ($(
        $method:ident($question:ident) -> $answer:ident { $record:ident }:
            $table:ident, $read:ident, $write:ident, $absent:literal;
    )*) => {
        impl QueryCall<'_> {
            $(async fn $method(&self, asked: pb::$question) -> Answered<pb::$answer> {
                let id = wire::$read(stringify!($record), &asked.$record).map_err(bad)?;
                let (state, header) = self.state(asked.consistency).await?;
                let record = state.$table.find(id).filter(|record| self.viewer.sees(&state, *record));
                let record = record.ok_or_else(|| absent($absent))?;
                Ok(pb::$answer { header, $record: Some(wire::$write(&state, record)) })
            })*
        }
    };
}

records! {
    get_relation(GetRelationRequest) -> GetRelationResponse { relation }:
        relations, relation_from_proto, relation_to_proto, "there is no such relation";
    get_payment(GetPaymentRequest) -> GetPaymentResponse { payment }:
        payments, payment_from_proto, payment_to_proto, "there is no such settlement";
    get_institution(GetInstitutionRequest) -> GetInstitutionResponse { institution }:
        institutions, institution_from_proto, institution_to_proto, "the institution is not registered";
    get_offer(GetOfferRequest) -> GetOfferResponse { offer }:
        offers, offer_from_proto, offer_to_proto, "there is no such offer";
    get_application(GetApplicationRequest) -> GetApplicationResponse { application }:
        applications, application_from_proto, application_to_proto, "there is no such application";
    get_hold(GetHoldRequest) -> GetHoldResponse { hold }:
        holds, hold_from_proto, hold_to_proto, "there is no such hold";
    get_refund(GetRefundRequest) -> GetRefundResponse { refund }:
        refunds, refund_from_proto, refund_to_proto, "there is no such refund";
    get_case(GetCaseRequest) -> GetCaseResponse { case }:
        cases, case_from_proto, case_to_proto, "there is no such case";
}

impl QueryCall<'_> {
    /// Waits until this node's state is fresh enough. Returns it with the header of the answer.
    async fn state(
        &self,
        consistency: Option<pb::Consistency>,
    ) -> Answered<(Reader<'_>, Option<pb::ReplyHeader>)> {
        self.shared.fresh(consistency.as_ref()).await?;
        let state = self.shared.reader()?;
        let header = Some(self.shared.reply_header(&state));
        Ok((state, header))
    }

    async fn get_person(&self, asked: pb::GetPersonRequest) -> Answered<pb::GetPersonResponse> {
        let person = wire::person_from_proto("person", &asked.person).map_err(bad)?;
        let (state, header) = self.state(asked.consistency).await?;
        let person = self.seen(&state, person)?;
        Ok(pb::GetPersonResponse { header, person: Some(wire::person_to_proto(&state, person)) })
    }

    /// Returns an institution's payments with a reference that the viewer may see, the newest first.
    async fn find_payment(&self, asked: pb::FindPaymentRequest) -> Answered<pb::FindPaymentResponse> {
        let institution = wire::institution_from_proto("institution", &asked.institution).map_err(bad)?;
        let reference = wire::reference_from_proto("reference", &asked.reference).map_err(bad)?;
        let (state, header) = self.state(asked.consistency).await?;
        // An empty list would hide a typing error in the code.
        state.institutions.find(institution).ok_or_else(|| absent("the institution is not registered"))?;
        let found = state.invoices.get((institution, reference));
        let referred = found.iter().flat_map(|record| record.payments.iter().map(|(payment, _)| *payment));
        let billed = found.and_then(|record| match record.billed? {
            Spent::Paid(payment) => Some(payment),
            Spent::Held(_) => None,
        });
        let payments = referred.chain(billed).collect::<BTreeSet<PaymentNo>>().into_iter().rev();
        let seen = payments.filter(|payment| self.viewer.sees(&state, *payment));
        let payments = seen.map(|payment| wire::payment_to_proto(&state, payment)).collect();
        Ok(pb::FindPaymentResponse { header, payments })
    }

    async fn forecast(&self, asked: pb::ForecastRequest) -> Answered<pb::ForecastResponse> {
        let mut message = asked.transaction.ok_or_else(|| status::bad_field("transaction", "is missing"))?;
        let now = self.shared.consensus.now().await;
        if message.request_id.is_empty() {
            message.request_id = wire::request_id_to_proto(clock::request_id(now));
        }
        let transaction = from_client(&message)
            .map_err(|bad| status::bad_field(&format!("transaction.{}", bad.field), &bad.problem))?;
        check_caller(self.shared, self.viewer.identity(), &transaction.caller).await?;
        self.shared.fresh(asked.consistency.as_ref()).await?;
        let outcome = self.shared.state.forecast(now, &transaction).map_err(fault_status)?;
        // A forecast has no position in the log.
        let answer = Answer::new(Position { index: 0, offset: 0 }, outcome);
        let result = wire::answer_to_proto(transaction.request, &answer);
        let reader = self.shared.reader()?;
        Ok(pb::ForecastResponse { header: Some(self.shared.reply_header(&reader)), result: Some(result) })
    }
}

fn bad(bad: wire::BadField) -> Status {
    status::bad_field(&bad.field, &bad.problem)
}

fn absent(what: &str) -> Status {
    status::status(Reason::RecordUnknown, what)
}
