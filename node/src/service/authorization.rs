//! Authorization of callers and records: for whom a client may send transactions, and which records it may
//! read. Forbidden and missing records get the same answer, so that nobody learns that a record exists.
//!
//! The permissions for methods are in `crate::trust::identity`, and are checked before a call arrives here.

use super::activation::is_level_active;
use crate::health::audit_log::AccessKind;
use crate::listener::Origin;
use crate::service::shared::NodeContext;
use crate::trust::identity::Identity;
use ::ledger::id::KeyFingerprint;
use ::ledger::state::{
    ApplicationNo, CaseNo, HoldNo, InstitutionRecord, Issuer, OfferNo, Payee, PaymentNo, PersonNo, RecordNo,
    RefundNo, RelationNo, State,
};
use ::ledger::{Area, Caller, Institution, Person, Position, Province, Transaction};
use heck::ToSnakeCase;
use proto::status;
use proto::text;
use proto::v1::Reason;
use state::miss::{Attempt, overlap, retry};
use std::future::ready;
use std::ops::Deref;
use tonic::{Request, Status};

/// The metadata key for the person on whose behalf the platform asks.
const PERSON_METADATA_KEY: &str = proto::PERSON;

/// The sender of a query, and the person on whose behalf the platform asks.
#[derive(Clone, Debug)]
pub(super) struct Viewer {
    pub(super) origin: Origin,
    identity: Identity,
    person: Option<Person>,
    /// The fingerprint of the sender's pseudonymisation key, if sent.
    pub(super) key: Option<KeyFingerprint>,
}

/// Something that the viewer of a query may see. Every query must return one, and only the checks of
/// [`Viewer`] make one.
#[derive(Clone, Copy)]
pub(super) struct Checked<T = ()>(T);

impl<T> Checked<T> {
    /// An answer that every caller of its `rpc` may see, such as a register or an empty list.
    pub(super) fn unrestricted(answer: T) -> Checked<T> {
        Checked(answer)
    }

    /// Makes the answer from what was checked.
    pub(super) fn map<U>(self, convert: impl FnOnce(T) -> U) -> Checked<U> {
        Checked(convert(self.0))
    }

    /// Takes an answer that has only what this check covers.
    pub(super) fn with_covered_answer<U>(self, answer: U) -> Checked<U> {
        Checked(answer)
    }

    pub(super) fn into_inner(self) -> T {
        self.0
    }
}

impl<T> Deref for Checked<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

impl<T> FromIterator<Checked<T>> for Checked<Vec<T>> {
    fn from_iter<I: IntoIterator<Item = Checked<T>>>(rows: I) -> Checked<Vec<T>> {
        Checked(rows.into_iter().map(Checked::into_inner).collect())
    }
}

/// The persons, institutions and areas that a record is about.
#[derive(Debug, Default)]
pub(super) struct Parties {
    persons: Vec<PersonNo>,
    institutions: Vec<Institution>,
    areas: Vec<Area>,
}

impl Parties {
    pub(super) fn institution(institution: Institution) -> Parties {
        Parties { institutions: vec![institution], ..Parties::default() }
    }

    pub(super) fn area(area: Area) -> Parties {
        Parties { areas: vec![area], ..Parties::default() }
    }

    pub(super) fn persons(&self) -> impl Iterator<Item = PersonNo> {
        self.persons.iter().copied()
    }
}

impl Viewer {
    pub(super) fn of<T>(request: &Request<T>) -> Result<Viewer, Status> {
        let identity = Identity::of(request.extensions())?;
        let person =
            request.metadata().get(PERSON_METADATA_KEY).map(|value| value.to_str().unwrap_or_default());
        let person = person.map(|value| wire::person_from_proto(PERSON_METADATA_KEY, value)).transpose()?;
        let key = request.metadata().get(proto::KEY_FINGERPRINT);
        let key = key.and_then(|value| wire::parse_fingerprint(value.to_str().ok()?).ok());
        Ok(Viewer { origin: Origin::of(request.extensions()), identity, person, key })
    }

    pub(super) fn identity(&self) -> &Identity {
        &self.identity
    }

    /// Buffers an entry for the audit log that says whose records the viewer reads. The app needs none,
    /// because it shows persons only their own records.
    pub(super) fn buffer_audit_entry(&self, shared: &NodeContext, kind: AccessKind, subject: &str) {
        if let Some(log) = &shared.audit_log
            && !self.identity.is_app()
        {
            log.note_access(&self.identity.name_and_serial(), kind, subject);
        }
    }

    /// Buffers a single audit log entry for a whole request, such as a list.
    pub(super) fn note_access(&self, shared: &NodeContext, subject: &str) {
        self.buffer_audit_entry(shared, AccessKind::Request, subject);
    }

    /// Writes an access to the audit log at once. The ledger must not be locked.
    pub(super) fn write_access_now(&self, shared: &NodeContext, subject: &str) {
        self.note_access(shared, subject);
        if let Some(log) = &shared.audit_log {
            log.write_accesses();
        }
    }

    /// True if the viewer is authorized to act for a caller.
    fn speaks_for(&self, state: &State, caller: &Caller) -> bool {
        self.identity.speaks_for(caller, || institution_areas(state, caller))
    }

    /// True if the viewer may watch the decision about a caller's transaction at this position.
    pub(super) fn may_watch(&self, state: &State, caller: &Caller, position: Position) -> bool {
        let is_own = match caller {
            Caller::Person(person) => {
                self.person.is_some_and(|represented| state.matches_person_at(represented, *person, position))
            }
            _ => true,
        };
        self.identity.may_read_all() || (is_own && self.speaks_for(state, caller))
    }

    /// True if the viewer may read a caller's data. The app may read that of the person whom it names in the
    /// request, or of any person if it names none.
    pub(super) fn reads_for(&self, state: &State, caller: &Caller) -> bool {
        if self.identity.may_read_all() {
            return true;
        }
        match caller {
            Caller::Person(person) => self.is_app_for(state, *person, Position::MAX),
            _ => self.speaks_for(state, caller),
        }
    }

    /// True if the viewer is the app, and names either no person or the person who had this id at `position`.
    pub(super) fn is_app_for(&self, state: &State, person: Person, position: Position) -> bool {
        self.person.is_none_or(|represented| state.matches_person_at(represented, person, position))
            && self.identity.speaks_for(&Caller::Person(person), || None)
    }

    /// True if the app asks for the records of its own user, whom the ledger does not know yet. All lists are
    /// then empty.
    pub(super) fn is_unenrolled_app_user(&self, state: &State, person: Person) -> bool {
        self.person == Some(person) && self.identity.is_app() && state.find_person(person).is_none()
    }

    /// True if the viewer may see this record.
    pub(super) fn may_see(&self, state: &State, record: impl AccessControlled) -> bool {
        record.parties(state).is_none_or(|parties| self.is_party(state, &parties))
    }

    /// Returns a record if the viewer may see it.
    pub(super) fn check<R: AccessControlled>(&self, state: &State, record: R) -> Option<Checked<R>> {
        self.may_see(state, record).then_some(Checked(record))
    }

    /// Allows the records of these parties, if the viewer speaks for one of them.
    pub(super) fn check_parties(&self, state: &State, parties: &Parties) -> Option<Checked> {
        self.is_party(state, parties).then_some(Checked(()))
    }

    /// Allows the records of a caller, if the viewer reads for it.
    pub(super) fn check_caller(&self, state: &State, caller: &Caller) -> Option<Checked> {
        self.reads_for(state, caller).then_some(Checked(()))
    }

    /// Allows the bills of an issuer, if the viewer reads for it or sends its bills.
    pub(super) fn check_issuer(&self, state: &State, issuer: Issuer) -> Option<Checked> {
        match issuer {
            Issuer::Institution(code) => self.check_parties(state, &Parties::institution(code)),
            Issuer::Insurers(province) if self.identity.is_gateway_of(province) => Some(Checked(())),
            Issuer::Insurers(province) => self.check_caller(state, &Caller::Province(province)),
        }
    }

    /// Allows what supervisors see, such as senders and risks. A gateway sees that only of its own name.
    pub(super) fn check_supervisor(&self, of_name: &str) -> Option<Checked> {
        (self.identity.may_see_senders() || self.identity.is_gateway_named(of_name)).then_some(Checked(()))
    }

    /// True if the viewer speaks for one of these parties.
    pub(super) fn is_party(&self, state: &State, parties: &Parties) -> bool {
        if self.identity.may_read_all() {
            return true;
        }
        let speaks_for = |caller| self.speaks_for(state, &caller);

        // The app speaks for the person on whose behalf it asks.
        if let Some(id) = self.person
            && let Some(person) = state.find_person(id)
            && parties.persons().any(|party| state.owner(party) == person)
            && speaks_for(Caller::Person(id))
        {
            return true;
        }

        // A successor reads the records of the institution that it has replaced.
        let mut institutions = parties.institutions.iter().flat_map(|code| state.succession(*code));
        if institutions.any(|institution| speaks_for(Caller::Institution(institution))) {
            return true;
        }

        // An agency reads the records of its area, of areas that were merged into it, and of its persons.
        let named_areas = parties.areas.iter().flat_map(|area| [*area, state.effective_area(*area)]);
        let persons_areas = parties.persons().flat_map(|person| person_areas(state, person));
        named_areas.chain(persons_areas).any(|area| speaks_for(Caller::Agency(area)))
    }

    /// Refuses a list of payments between provinces, unless it is limited to the viewer's own province.
    pub(super) fn authorize_provinces(
        &self,
        state: &State,
        limited_to: &[Option<Province>],
    ) -> Result<Checked, Status> {
        let is_own = |province: &Province| self.speaks_for(state, &Caller::Province(*province));
        if self.identity.may_read_all() || limited_to.iter().flatten().any(is_own) {
            return Ok(Checked(()));
        }
        let message = "payments between provinces are shown to the national agency, to auditors, and to a province that names itself";
        Err(status::status(Reason::CallerNotYours, message))
    }

    /// Allows totals between areas only to provinces, the national agency and auditors. Every province may
    /// see all of them, because it checks the digest of the month.
    pub(super) fn authorize_area_sums(&self) -> Result<Checked, Status> {
        if self.identity.may_read_all() || self.identity.is_province() {
            return Ok(Checked(()));
        }
        let message = "sums between areas are shown to the national agency, to auditors and to provinces";
        Err(status::status(Reason::CallerNotYours, message))
    }
}

/// The local office and the pooling area of a caller, if it is an institution.
fn institution_areas(state: &State, caller: &Caller) -> Option<[Area; 2]> {
    let Caller::Institution(institution) = *caller else { return None };
    state.institutions.get(institution).map(|record| state.agencies_of(record.area))
}

/// Like `institution_areas`, but reads this node's state.
fn read_institution_areas(shared: &NodeContext, attempt: Attempt, caller: &Caller) -> Option<[Area; 2]> {
    institution_areas(&*shared.state.reader(attempt).ok()?, caller)
}

/// Catches up with the leader if an agency seems unauthorized for an institution, which may have been
/// registered a moment ago.
async fn catch_up_on_institutions(
    shared: &NodeContext,
    identity: &Identity,
    callers: &[Caller],
) -> Result<(), Status> {
    let may_be_stale = |attempt, caller: &Caller| {
        matches!(caller, Caller::Institution(_))
            && !identity.speaks_for(caller, || read_institution_areas(shared, attempt, caller))
    };
    let check = |attempt| ready(overlap(callers, |caller| may_be_stale(attempt, caller)));
    if identity.is_agency() && retry(check).await.contains(&true) {
        shared.wait_until_fresh(None).await?;
    }
    Ok(())
}

/// Checks for each transaction if the sender may send it.
///
/// Staff may send gifts only if `may_give`: through a desk, where a large gift needs two-person approval.
pub(super) async fn authorize_transactions(
    shared: &NodeContext,
    identity: &Identity,
    transactions: &[Transaction],
    may_give: bool,
) -> Result<Vec<bool>, Status> {
    if identity.is_agency() {
        let callers: Vec<Caller> = transactions.iter().map(|transaction| transaction.caller).collect();
        catch_up_on_institutions(shared, identity, &callers).await?;
    }
    // A node that lags, or is still empty, could otherwise authorize by an outdated rule level.
    let staff_barred_from_level = |transaction: &Transaction| {
        let needs_desk = !may_give && transaction.call.gives_donor_money();
        needs_desk
            .then_some(::ledger::level::STAFF_AID_NEEDS_DESK)
            .or(transaction.call.staff_barred_from_level(&transaction.caller))
    };
    if identity.is_staff()
        && transactions.iter().any(|transaction| staff_barred_from_level(transaction).is_some())
    {
        shared.wait_until_fresh(None).await?;
    }
    // The state is read only if the institution's area is needed.
    let may_send = |attempt, transaction: &Transaction| {
        let needs_system =
            staff_barred_from_level(transaction).is_some_and(|level| is_level_active(&shared.state, level));
        let is_allowed = identity.may_send(transaction, needs_system, || {
            read_institution_areas(shared, attempt, &transaction.caller)
        });
        if !is_allowed && let Some(log) = &shared.audit_log {
            log.record_forbidden(&identity.name_and_serial(), &transaction.call.name().to_snake_case());
        }
        is_allowed
    };
    Ok(retry(|attempt| ready(overlap(transactions, |transaction| may_send(attempt, transaction)))).await)
}

/// Refuses the dry run of a transaction that the sender may not send, not even through a desk.
pub(super) async fn authorize_transaction(
    shared: &NodeContext,
    identity: &Identity,
    transaction: &Transaction,
) -> Result<Checked, Status> {
    if authorize_transactions(shared, identity, std::slice::from_ref(transaction), true).await? == [true] {
        return Ok(Checked(()));
    }
    Err(unauthorized_transaction(identity))
}

/// Refuses to show a caller's results unless `identity` is authorized to act for that caller.
pub(super) async fn authorize_results(
    shared: &NodeContext,
    identity: &Identity,
    caller: &Caller,
) -> Result<(), Status> {
    catch_up_on_institutions(shared, identity, &[*caller]).await?;
    if retry(|attempt| ready(identity.speaks_for(caller, || read_institution_areas(shared, attempt, caller))))
        .await
    {
        return Ok(());
    }
    Err(unauthorized_caller(identity))
}

fn unauthorized_caller(identity: &Identity) -> Status {
    status::status(
        Reason::CallerNotYours,
        text!("{identity} does not speak for this caller", identity.text()),
    )
}

/// The error for an unauthorized transaction. If the certificate names a job, either the caller or the
/// transaction type may be the cause.
pub(super) fn unauthorized_transaction(identity: &Identity) -> Status {
    if !identity.has_job() {
        return unauthorized_caller(identity);
    }
    status::status(
        Reason::CallerNotYours,
        text!("{identity} may not send this transaction as this caller", identity.text()),
    )
}

/// The areas that insure a person and keep the account.
fn person_areas(state: &State, person: PersonNo) -> [Area; 4] {
    let person = state.owner(person);
    let offices = state.offices(person);
    [state.account_area(person), state.home_area(person), offices.account, offices.insurance]
}

/// A record that queries can return.
pub(super) trait AccessControlled: Copy {
    /// The parties of the record, who may see it. None if everybody may.
    fn parties(self, state: &State) -> Option<Parties>;
}

impl AccessControlled for RecordNo<InstitutionRecord> {
    fn parties(self, _state: &State) -> Option<Parties> {
        None
    }
}

impl AccessControlled for PersonNo {
    fn parties(self, _state: &State) -> Option<Parties> {
        Some(Parties { persons: vec![self], ..Parties::default() })
    }
}

impl AccessControlled for RelationNo {
    fn parties(self, state: &State) -> Option<Parties> {
        let record = &state.relations[self];
        Some(Parties { persons: vec![record.donor, record.beneficiary], ..Parties::default() })
    }
}

impl AccessControlled for OfferNo {
    fn parties(self, state: &State) -> Option<Parties> {
        state.offers[self].relation.parties(state)
    }
}

impl AccessControlled for ApplicationNo {
    /// Only the donor is a party, because the province's decision may reveal the donor's balance.
    fn parties(self, state: &State) -> Option<Parties> {
        state.relations[state.applications[self].relation].donor.parties(state)
    }
}

impl AccessControlled for PaymentNo {
    fn parties(self, state: &State) -> Option<Parties> {
        let record = &state.payments[self];
        let institutions = match record.payee {
            Payee::Institution(institution, _) => vec![institution],
            Payee::Premium(..) => Vec::new(),
        };
        let donors = record.legs.iter().map(|leg| state.relations[leg.relation].donor);
        let areas = record.legs.iter().map(|leg| leg.area).chain([record.home, record.area]).collect();
        Some(Parties { persons: donors.chain([record.beneficiary]).collect(), institutions, areas })
    }
}

impl AccessControlled for HoldNo {
    fn parties(self, state: &State) -> Option<Parties> {
        let record = &state.holds[self];
        let donors = record.legs.iter().map(|leg| state.relations[leg.relation].donor);
        Some(Parties {
            persons: donors.chain([record.beneficiary]).collect(),
            institutions: vec![record.institution],
            areas: vec![record.area],
        })
    }
}

impl AccessControlled for RefundNo {
    fn parties(self, state: &State) -> Option<Parties> {
        state.refunds[self].payment.parties(state)
    }
}

impl AccessControlled for CaseNo {
    fn parties(self, state: &State) -> Option<Parties> {
        let record = &state.cases[self];
        let areas = vec![record.from, record.to];
        Some(Parties { persons: vec![record.person], areas, ..Parties::default() })
    }
}
