//! The service for clients that read the ledger.
//!
//! Every query takes the same steps. It waits until this node's state is as fresh as the client wants. It
//! finds the records, and leaves out those that the client may not see. Then it converts the rest to
//! messages. Long lists come in pages: see `pagination`.
//!
//! A query that needs records from disk is restarted once they are in memory: see [`state::miss`]. So it must
//! be safe to repeat.

mod accounts;
mod activity;
mod bills;
mod clearing;
mod decisions;
mod disbursements;
mod donors;
mod dry_run;
pub(super) mod enrolled;
mod gateway;
mod history;
mod methods;
mod movements;
mod pagination;
mod payments;
mod reconcile;
mod registers;
mod relations;
mod risks;
mod spendable;

use super::authorization::{AccessControlled, Checked, Viewer};
use crate::health::audit_log::AccessKind;
use crate::service::shared::NodeContext;
use ::ledger::State;
use ::ledger::state::PersonNo;
use proto::status;
use proto::v1::{self as pb, Reason};
use state::Reader;
use state::miss::{Attempt, retry};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tonic::{Request, Response, Status};

/// The gRPC service `gongji.v1.Query`.
pub struct QueryService {
    shared: Arc<NodeContext>,
}

impl QueryService {
    pub(crate) fn new(shared: Arc<NodeContext>) -> QueryService {
        QueryService { shared }
    }
}

/// The text for a person who is missing or hidden.
const NO_SUCH_PERSON_MESSAGE: &str = "there is no such person, or this certificate may not see the person";

type Answered<T> = Result<T, Status>;

/// A query that is being answered: the node that answers it, and the client who asks.
struct OpenQuery<'a> {
    shared: &'a Arc<NodeContext>,
    viewer: Viewer,
    /// True once the state is as fresh as the client wants. A further attempt need not ask the leader again.
    is_fresh: AtomicBool,
}

/// One attempt to answer a query.
struct QueryCall<'a> {
    shared: &'a Arc<NodeContext>,
    viewer: &'a Viewer,
    is_fresh: &'a AtomicBool,
    attempt: Attempt,
}

impl<'a> OpenQuery<'a> {
    fn new(shared: &'a Arc<NodeContext>, viewer: Viewer) -> OpenQuery<'a> {
        OpenQuery { shared, viewer, is_fresh: AtomicBool::new(false) }
    }

    /// Answers a request. `query` is retried whenever it needs records from disk.
    async fn answer<Q: Clone, A, F: Future<Output = Answered<Checked<A>>>>(
        &'a self,
        asked: Request<Q>,
        query: impl Fn(QueryCall<'a>, Q) -> F,
    ) -> Answered<Response<A>> {
        let OpenQuery { shared, viewer, is_fresh } = self;
        let request = asked.into_inner();
        let attempts =
            retry(|attempt| query(QueryCall { shared, viewer, is_fresh, attempt }, request.clone()));
        attempts.await.map(|answer| Response::new(answer.into_inner()))
    }
}

impl Drop for OpenQuery<'_> {
    /// Writes the audit log before the response is sent. The state's lock is released by then, so no
    /// payment waits for that disk.
    fn drop(&mut self) {
        if let Some(log) = &self.shared.audit_log {
            log.write_accesses();
        }
    }
}

/// Generates the queries for a single record. Each row gives the table, the conversions of the id and of the
/// record, and the not-found message. A record that the viewer may not see gets the same message, so its
/// wording must cover both cases.
macro_rules! records {
    ($(
        $method:ident($request_type:ident) -> $response_type:ident { $record:ident }:
            $table:ident, $read:ident, $write:ident, $absent:literal;
    )*) => {
        impl QueryCall<'_> {
            $(async fn $method(&self, request: pb::$request_type) -> Answered<Checked<pb::$response_type>> {
                let id = wire::$read(stringify!($record), &request.$record).map_err(invalid_field)?;
                let (state, header) = self.read_state(request.consistency).await?;
                let record = state.$table.find(id).and_then(|record| self.authorize_read(&state, record));
                let record = record.ok_or_else(|| not_found($absent))?;
                Ok(record.map(|record| pb::$response_type { header, $record: Some(wire::$write(&state, record)) }))
            })*
        }
    };
}

records! {
    get_institution(GetInstitutionRequest) -> GetInstitutionResponse { institution }:
        institutions, institution_from_proto, institution_to_proto, "the institution is not registered";
    get_offer(GetOfferRequest) -> GetOfferResponse { offer }:
        offers, offer_from_proto, offer_to_proto, "there is no such offer, or this certificate may not see it";
    get_application(GetApplicationRequest) -> GetApplicationResponse { application }:
        applications, application_from_proto, application_to_proto, "there is no such application, or this certificate may not see it";
    get_case(GetCaseRequest) -> GetCaseResponse { case }:
        cases, case_from_proto, transfer_case_to_proto, "there is no such case, or this certificate may not see it";
}

impl QueryCall<'_> {
    /// The ledger as this node has applied it.
    fn reader(&self) -> Answered<Reader<'_>> {
        self.shared.reader(self.attempt)
    }

    /// Waits until this node's state has the requested consistency.
    async fn wait_until_fresh(&self, consistency: Option<&pb::Consistency>) -> Answered<()> {
        if !self.is_fresh.load(Ordering::Relaxed) {
            self.shared.wait_until_fresh(consistency).await?;
            self.is_fresh.store(true, Ordering::Relaxed);
        }
        Ok(())
    }

    /// Returns the state with the header of the response, once it has the requested consistency.
    async fn read_state(
        &self,
        consistency: Option<pb::Consistency>,
    ) -> Answered<(Reader<'_>, Option<pb::ReplyHeader>)> {
        self.wait_until_fresh(consistency.as_ref()).await?;
        let state = self.reader()?;
        let header = Some(self.shared.reply_header(&state));
        Ok((state, header))
    }

    /// Returns a record if the viewer may see it, and notes the access to its persons for the audit log.
    fn authorize_read<R: AccessControlled>(&self, state: &State, record: R) -> Option<Checked<R>> {
        let checked = self.viewer.check(state, record)?;
        for person in record.parties(state).unwrap_or_default().persons() {
            self.buffer_person_access(state, person);
        }
        Some(checked)
    }

    fn buffer_person_access(&self, state: &State, person: PersonNo) {
        let subject = format!("person {}", wire::format_person(state.current_id(person)));
        self.viewer.buffer_audit_entry(self.shared, AccessKind::Person, &subject);
    }

    /// Buffers one audit log entry for the persons of a payment or a dry run.
    fn buffer_access_to_persons(&self, kind: AccessKind, ids: impl Iterator<Item = String>, occasion: &str) {
        let mut known = BTreeSet::new();
        let persons: Vec<String> =
            ids.filter(|id| known.insert(id.clone())).map(|id| format!("person {id}")).collect();
        if !persons.is_empty() {
            self.viewer.buffer_audit_entry(
                self.shared,
                kind,
                &format!("{} in {occasion}", persons.join(", ")),
            );
        }
    }

    /// Buffers one audit log entry for a list, however many persons it shows.
    fn note_access(&self, subject: &str) {
        self.viewer.note_access(self.shared, subject);
    }

    async fn get_person(&self, request: pb::GetPersonRequest) -> Answered<Checked<pb::GetPersonResponse>> {
        let person = wire::person_from_proto("person", &request.person).map_err(invalid_field)?;
        let (state, header) = self.read_state(request.consistency).await?;
        let person = self.find_visible_person(&state, person)?;
        Ok(person.map(|person| pb::GetPersonResponse {
            header,
            person: Some(wire::person_to_proto(&state, person)),
        }))
    }
}

fn invalid_field(error: wire::BadField) -> Status {
    status::bad_field(&error.field, error.problem)
}

fn not_found(message: &str) -> Status {
    status::status(Reason::RecordUnknown, message)
}
