//! The state of the ledger: all records, and the ways to change, undo, hash and store them.
//!
//! A [`Table`] gives each record a number when it is added, and finds it by a hash of its key. Records refer
//! to each other by number, which saves memory and time. A [`Map`] keeps its records in the order of their
//! keys, and can remove them. An [`EvictableMap`] is a map whose records may be evicted from memory.
//!
//! ```
//! use ledger::{Person, State};
//!
//! let state = State::new();
//! let person = state.persons.find(Person([1; 16])); // by id: the number of the record
//! assert!(person.is_none());
//! // With a number, a rule reads `state.persons[number]` and changes `&mut state.persons[number]`.
//! ```
//!
//! Rules change records in place. Tables and maps track each change, and this serves three purposes:
//!
//! * After an entry, the bytes of all changed records are hashed together with the previous digest. So nodes
//!   can compare their states by 32 bytes.
//! * A dry run applies a transaction and then rolls its changes back.
//! * A checkpoint writes only the dirty [`Part`]s. [`State::begin_image`] fixes the moment, and entries can
//!   be applied while [`State::take_image`] returns the parts.
//!
//! The crate `tables` implements these collections, and `state/schema.rs` gives each table of the [`State`]
//! its number. Indexes can be rebuilt from the records, so their keys are not parts. A node stores them
//! beside the parts ([`State::take_keys`]). With the stored keys, [`State::open_table`] needs few parts at
//! startup, and rules read the others from [`Storage`] on demand.
//!
//! The records are stored and hashed as they are declared. Some have tuples, which must stay tuples, because
//! the codec may write a struct with other bytes.

mod account_stop;
mod aliases;
mod application;
mod balances;
mod booking;
mod by_area;
mod by_party;
mod case;
mod catch_up;
mod clearing;
mod debt;
mod disbursement;
mod entry;
mod exports;
mod id_history;
mod indexes;
mod keys;
mod life;
mod limit_usage;
mod lineage;
mod mergers;
mod payment;
mod persistence;
mod person;
mod premiums;
mod relation;
mod requests;
mod restrictions;
mod retention;
mod revision;
mod schema;
mod scheme;
mod submission;
mod suspension;

use crate::level;
use scheme::in_force;

pub use account_stop::Suspensions;
pub use aliases::AliasRecord;
pub use application::{ApplicationRecord, ApplicationState};
pub use booking::{Areas, Booked, BookingKey, BookingRecord, MoveRecord};
use by_party::PartyKey;
pub use by_party::Selection;
pub use case::{CaseRecord, CaseState, PortabilityRecord};
pub use catch_up::{ProgramReport, SumsReport};
pub(crate) use clearing::min_of;
pub use clearing::{
    ClearingRecord, ObligationRecord, PeriodRecord, PrepaymentRecord, Recall, Scope, TallyRecord, Use,
};
pub use debt::{DebtChange, DebtRecord};
pub use disbursement::{DisbursementRecord, DisbursementState, PayeeAccount, RunProgress, RunState, Waiver};
pub use exports::ExportRecord;
pub use id_history::{IdHistory, LostId, UndoneJoin};
pub(crate) use indexes::IndexedRanges;
pub use life::{Death, OptionalDetails};
pub use mergers::MergerRecord;
pub use payment::{
    Cancellation, Cancellations, Destination, HeldLeg, HoldRecord, HoldState, InvoiceRecord, Leg, OwnPart,
    Payee, PaymentRecord, Recovery, RefundPart, RefundRecord, Spent,
};
pub use person::{Account, Last, PersonRecord};
pub use relation::{
    Counter, Direct, End, GrantRecord, MonthlyLimitUsage, OfferRecord, OfferState, RelationRecord,
    RelationState,
};
pub(crate) use requests::ForgottenAnswers;
pub use requests::{Identity, RequestRecord, Requests};
pub use restrictions::RestrictionsRecord;
pub use retention::Retention;
pub(crate) use retention::exceeds_max_duration;
pub(crate) use revision::BillAid;
pub use revision::{Issuer, Recoveries, RevisionRecord, Shortfall};
pub(crate) use scheme::add_version;
pub use scheme::{
    Activation, AreaRecord, CalendarRecord, CatchUp, DirectAidSweep, InstitutionRecord, LedgerRecord,
    Lineage, Moment, ProvinceRecord, TariffRecord, TimeSetBackRecord,
};
pub use submission::{SenderKeyRecord, SenderLink, SubmissionRecord};
pub use suspension::Suspension;
pub use tables::{
    EVICTION_STEPS, EvictableMap, HASH_PREFIX_LEN, HASHED_SET_BIT, KeyChange, Map, Part, PartName, Prefetch,
    RecordNo, Storage, StoredKey, Table,
};
pub(crate) use tables::{KeySet, PREFETCH_WIDTH, PrefetchVec};

use crate::command::{Policy, Premium};
use crate::decision::Refusal;
use crate::id::{
    ApplicationId, Area, CaseId, FileDigest, HoldId, Institution, InstitutionName, KeyFingerprint, OfferId,
    PaymentId, Person, Position, Province, Reference, RefundId, RelationId, RequestId,
};
use crate::money::{Fen, Sum};
use crate::sender::SenderKey;
use crate::stamp::{Day, Month, Stamp};
use alloc::vec::Vec;
use core::cmp::Reverse;
use core::ops::Bound;

/// The number of an institution.
pub type InstitutionNo = RecordNo<InstitutionRecord>;
/// The number of a person.
pub type PersonNo = RecordNo<PersonRecord>;
/// The number of a relation.
pub type RelationNo = RecordNo<RelationRecord>;
/// The number of a grant.
pub type GrantNo = RecordNo<GrantRecord>;
/// The number of an offer.
pub type OfferNo = RecordNo<OfferRecord>;
/// The number of an application.
pub type ApplicationNo = RecordNo<ApplicationRecord>;
/// The number of a booking.
pub type BookingNo = RecordNo<BookingRecord>;
/// The number of a change of a person's areas.
pub type MoveNo = RecordNo<MoveRecord>;
/// The number of a hold.
pub type HoldNo = RecordNo<HoldRecord>;
/// The number of a payment.
pub type PaymentNo = RecordNo<PaymentRecord>;
/// The number of a refund.
pub type RefundNo = RecordNo<RefundRecord>;
/// The number of the debts of one area to another in a month.
pub type ObligationNo = RecordNo<[ObligationRecord; Use::ALL.len()]>;
/// The number of a transfer to another province.
pub type CaseNo = RecordNo<CaseRecord>;
/// The record number of a run of consecutive decisions with the same sender.
pub type SubmissionNo = RecordNo<SubmissionRecord>;
/// The record number of a sender's name, certificate serial number or member of staff.
pub type SenderKeyNo = RecordNo<SenderKeyRecord>;

/// An index of the records of each person, the newest first.
pub(crate) type ByPerson<R> = KeySet<(PersonNo, Reverse<RecordNo<R>>)>;

/// The table number of the ledger's own record in the names of parts.
pub const LEDGER_TABLE: u8 = 1;
/// The table number of the remembered answers.
pub const REQUESTS_TABLE: u8 = 13;

/// The whole state.
#[derive(Clone, Debug, Default)]
pub struct State {
    /// The ledger's own record, or none before genesis.
    pub ledger: Option<LedgerRecord>,
    /// Facts that are needed after ledger time was set back.
    pub past: TimeSetBackRecord,
    /// The parameters by effective date. If two have the same date, the later one in the list counts.
    pub policies: Vec<(Stamp, Policy)>,
    /// Ledger time of the current entry.
    pub now: Stamp,
    /// The leader's clock at the current entry.
    pub stamp: Stamp,
    /// The calendar month of `now`, to which payments and refunds are booked.
    pub month: Month,
    /// The position of the current transaction.
    pub position: Position,
    /// The request id of the current transaction.
    pub request: RequestId,
    /// The hash of all changes since genesis. It is the same on every node at the same index.
    pub digest: [u8; 32],
    /// The parameters in force.
    pub policy: Policy,
    /// See [`State::replay_as`]. It is not stored, and false in every running node.
    pub(crate) replays_0_4_0: bool,
    /// Scratch space for encoding.
    pub(crate) buffer: Vec<u8>,
    /// The ledger's own record as of the pending checkpoint image, until the node takes it.
    pending_ledger_part: Option<Part>,
    /// True from the start of a checkpoint image until it is stored.
    is_image_pending: bool,

    // Tables. Each has a line in `schema::TABLE_SPECS`.
    /// Provinces of the scheme.
    pub provinces: Map<Province, ProvinceRecord>,
    /// Pooling areas and the times at which they are open.
    pub areas: Map<Area, AreaRecord>,
    /// Designated institutions.
    pub institutions: Table<Institution, InstitutionRecord>,
    /// Insured persons with their personal accounts, mostly keyed by their first ids. Ids can change, so look
    /// persons up with [`State::find_person`].
    pub persons: Table<Person, PersonRecord>,
    /// Relations, from their proposal on.
    pub relations: Table<RelationId, RelationRecord>,
    /// Payments of personal shares and premiums, and what was refunded of them.
    pub payments: Table<PaymentId, PaymentRecord>,
    /// Debts of a payer's area to a payee's area in a month, by use.
    pub obligations: Table<(Month, Area, Area), [ObligationRecord; Use::ALL.len()]>,
    /// Remembered answers.
    pub requests: Requests,
    /// Offers of quotas.
    pub offers: Table<OfferId, OfferRecord>,
    /// Holds of authorised spending.
    pub holds: Table<HoldId, HoldRecord>,
    /// The payment for a person's premium of a year. There is none if it was refunded in full.
    pub premiums: EvictableMap<(PersonNo, Premium, u16), PaymentNo>,
    /// Refunds, and undone refunds.
    pub refunds: Table<RefundId, RefundRecord>,
    /// Transfers to another province.
    pub cases: Table<CaseId, CaseRecord>,
    /// Holidays and extra working days by year.
    pub calendars: Map<u16, CalendarRecord>,
    /// Prices of premiums by area and year.
    pub tariffs: Map<(Area, Premium, u16), TariffRecord>,
    /// Months that are closed or being closed.
    pub periods: Map<Month, PeriodRecord>,
    /// Clearing lines: the debt of a payer's area to a payee's area for a closed month.
    pub lines: EvictableMap<(Month, Area, Area), ClearingRecord>,
    /// Provinces' prepayment funds.
    pub funds: Map<Province, PrepaymentRecord>,
    /// Money that donors of one province paid for beneficiaries of another, for the statistics.
    pub tallies: Table<(Month, Province, Province, Scope, Use), TallyRecord>,
    /// The sum that a province would owe others if the month closed now. Zero is not stored.
    pub usages: Map<(Month, Province), Sum>,
    /// The first log index of each day that has any.
    pub days: Map<Day, u64>,
    /// Debts that were posted at the end of a transfer, by the position of that decision.
    pub portability: Map<Position, PortabilityRecord>,
    /// Unused quotas of ended relations that return to their donors later, by the time of
    /// their return. The money is frozen until then. All times are beginnings of months.
    pub returns: Map<(Stamp, PersonNo), Fen>,
    /// Payments and holds by the references and bills of their institutions.
    pub invoices: Table<(Institution, Reference), InvoiceRecord>,
    /// Money that donors added to quotas.
    pub grants: Table<Position, GrantRecord>,
    /// Debits, fundings and credits with a reference, by the area that kept the account.
    pub bookings: Table<(Area, BookingKey), BookingRecord>,
    /// Applications for quota.
    pub applications: Table<ApplicationId, ApplicationRecord>,
    /// Changes of persons' areas.
    pub moves: Table<Position, MoveRecord>,
    /// The ids that persons got after their first one, and those that were freed.
    pub aliases: Table<Person, AliasRecord>,
    /// Areas that count as another one from a month on.
    pub mergers: Map<Area, MergerRecord>,
    /// The senders of decisions.
    pub submissions: Table<Position, SubmissionRecord>,
    /// The names, serial numbers and staff of senders.
    pub sender_keys: Table<SenderKey, SenderKeyRecord>,
    /// The cluster's security restrictions. There is one record at most.
    pub restrictions: Map<(), RestrictionsRecord>,
    /// The highest revision of each bill that has any.
    pub revisions: Table<(Issuer, Reference), RevisionRecord>,
    /// The time of the last export of persons that each province or area has reported below rule level 10.
    pub exports: Map<crate::command::Caller, Stamp>,
    /// The files that offices have loaded, each with the time of the newest export at that moment.
    pub export_files: Map<(crate::command::Caller, FileDigest), Stamp>,
    /// The activations of rule levels.
    pub activations: Map<u16, Activation>,
    /// The fingerprints of the pseudonymisation keys. There is one record at most.
    pub person_keys: Map<(), Vec<KeyFingerprint>>,
    /// The bills that institutions have reported as lost, with the time of the report.
    pub lost_bills: EvictableMap<(Institution, Reference), Stamp>,
    /// Further unrefunded payments of a premium, besides the one in `premiums` (rule `premium-bill`).
    pub further_premiums: EvictableMap<(PersonNo, Premium, u16), Vec<PaymentNo>>,
    /// What each province or area has reported about each table. [`State::export`] reads it.
    pub export_reports: Map<(crate::command::Caller, crate::command::ExportTable), ExportRecord>,
    /// The debts for withdrawn recoveries, by the last payments of their bills.
    pub debts: Map<PaymentNo, DebtRecord>,
    /// The changes of those debts, by the position of their decision.
    pub debt_changes: Map<Position, DebtChange>,
    /// For each bill, the last revision that asked for more aid and got none.
    pub shortfalls: EvictableMap<(Issuer, Reference), Shortfall>,
    /// The programs of provinces and areas that repeat their work after a restore, by their names.
    pub program_reports: Map<(crate::command::Caller, Reference), ProgramReport>,
    /// The comparisons of each institution's sums for days that a restore has lost, the oldest first.
    pub sums_reports: EvictableMap<Institution, Vec<SumsReport>>,
    /// The accounts of institutions with the areas that pay them.
    pub payee_accounts: EvictableMap<(Area, Institution), PayeeAccount>,
    /// The rows of payment runs, by area, month, payee and number.
    pub disbursements: EvictableMap<(Area, Month, Institution, u32), DisbursementRecord>,
    /// The revisions that have changed a claim without moving money, by their positions.
    pub waivers: Map<Position, Waiver>,
    /// The names of institutions.
    pub institution_names: EvictableMap<Institution, InstitutionName>,

    // Indexes, which can be rebuilt from the records. Each has a line in `schema::INDEX_SPECS`.
    /// Pairs of payer and payee that owe each other something in a month.
    pub(crate) obligations_by_pair: KeySet<(Month, Area, Area)>,
    /// Active relations and pending proposals by donor.
    pub(crate) relations_by_donor: KeySet<(PersonNo, RelationNo)>,
    /// Pending proposals by beneficiary.
    pub(crate) proposals_by_beneficiary: KeySet<(PersonNo, RelationNo)>,
    /// Pending proposals by the time at which they lapse.
    pub(crate) proposals_by_deadline: KeySet<(Stamp, RelationNo)>,
    /// Quotas by the time at which they expire.
    pub(crate) quotas_by_expiry: KeySet<(Stamp, RelationNo)>,
    /// Open offers by the time at which they return.
    pub(crate) offers_by_return: KeySet<(Stamp, OfferNo)>,
    /// Open offers by donor and by the time at which they return.
    pub(crate) offers_by_donor: KeySet<(PersonNo, Stamp, OfferNo)>,
    /// Open holds by the time at which they expire.
    pub(crate) holds_by_expiry: KeySet<(Stamp, HoldNo)>,
    /// Open transfers by the deadlines of their steps.
    pub(crate) transfers_by_deadline: KeySet<(Stamp, CaseNo)>,
    /// Persons whose relations are being released in steps.
    pub(crate) persons_releasing: KeySet<Person>,
    /// Open applications by the time at which they lapse.
    pub(crate) applications_by_deadline: KeySet<(Stamp, ApplicationNo)>,
    /// Open applications by relation.
    pub(crate) applications_by_relation: KeySet<(RelationNo, ApplicationNo)>,
    /// Persons by the times at which their retentions end.
    pub(crate) retentions_by_end: KeySet<(Stamp, PersonNo)>,
    // Only queries read the following indexes.
    /// Relations and proposals that have an end, by donor.
    pub(crate) ended_by_donor: ByPerson<RelationRecord>,
    /// Relations and proposals that have an end, by beneficiary.
    pub(crate) ended_by_beneficiary: ByPerson<RelationRecord>,
    /// Bookings by the account's owner.
    pub(crate) bookings_by_person: ByPerson<BookingRecord>,
    /// All applications by donor.
    pub(crate) applications_by_donor: ByPerson<ApplicationRecord>,
    /// Payments by their institutions and areas.
    payments_by_party: KeySet<(PartyKey, PaymentNo)>,
    /// Refunds by their institutions and areas.
    refunds_by_party: KeySet<(PartyKey, RefundNo)>,
    /// Institutions by the provinces of their codes.
    institutions_by_province: KeySet<(Province, InstitutionNo)>,
    /// Persons by the areas that insure them and keep their accounts.
    persons_by_area: KeySet<(Area, PersonNo)>,
    /// Moves by the area that had kept the account, and by person.
    moves_by_area: KeySet<(Area, PersonNo, MoveNo)>,
    /// Persons who have survived a join or lost an id.
    pub(crate) corrected_persons: KeySet<PersonNo>,
}

impl State {
    /// A state before genesis.
    pub fn new() -> State {
        State::default()
    }

    /// Computes the following digests as the program's release `version` did, to verify a log that it has
    /// archived.
    ///
    /// Only 0.4.0 differs from the others: it has [`level::RELEASE_MARKS_DONOR_CHANGED`] at every level.
    pub fn replay_as(&mut self, version: &str) {
        self.replays_0_4_0 = version == "0.4.0";
    }

    /// Ledger time, or 0 before genesis.
    pub fn time(&self) -> Stamp {
        self.ledger.as_ref().map_or(Stamp(0), |ledger| ledger.now)
    }

    /// The latest month that ledger time has ever shown. No record belongs to a later one.
    pub(crate) fn latest_month(&self) -> Month {
        self.time().max(self.past.latest).month()
    }

    /// The rule level in force. Compare it with the constants of [`level`].
    pub fn rule_level(&self) -> u16 {
        self.ledger.as_ref().map_or(level::BEFORE_GENESIS, |ledger| ledger.rule_level)
    }

    /// The ledger's own record. Only genesis can run without one.
    pub(crate) fn ledger_mut(&mut self) -> &mut LedgerRecord {
        self.ledger.as_mut().expect("only genesis is decided before genesis")
    }

    /// The number of an enrolled person, or the refusal that the person is unknown.
    pub(crate) fn require_person(&self, person: Person) -> Result<PersonNo, Refusal> {
        self.find_person(person).ok_or(Refusal::PersonUnknown)
    }

    /// The number of a relation in any state, or the refusal that it is unknown.
    pub(crate) fn require_relation(&self, relation: RelationId) -> Result<RelationNo, Refusal> {
        self.relations.find(relation).ok_or(Refusal::RelationUnknown)
    }

    /// The clearing lines of a month, in the order of payer and payee. They begin after the pair `after`.
    pub(crate) fn clearing_lines_of(
        &self,
        month: Month,
        after: Option<(Area, Area)>,
    ) -> impl Iterator<Item = ((Month, Area, Area), ClearingRecord)> {
        let first = Bound::Included((month, Area::MIN, Area::MIN));
        let from = after.map_or(first, |(payer, payee)| Bound::Excluded((month, payer, payee)));
        self.lines.range(month, (from, Bound::Excluded((month.next(), Area::MIN, Area::MIN))))
    }

    /// The clearing lines of a month that the areas of one province must pay.
    pub(crate) fn clearing_lines_payable_by(
        &self,
        month: Month,
        province: Province,
    ) -> impl Iterator<Item = ((Month, Area, Area), ClearingRecord)> {
        let from = Bound::Included((month, Area::first_of(province), Area::MIN));
        let lines = self.lines.range(month, (from, Bound::Excluded((month.next(), Area::MIN, Area::MIN))));
        lines.take_while(move |((_, payer, _), _)| payer.province() == province)
    }

    /// True if the log has not reached this position, so that no record can have it as its id.
    pub(crate) fn is_in_future(&self, position: Position) -> bool {
        position >= self.position
    }
}

/// The last parameters that were effective at this moment, or the first ones if there were none yet.
pub(crate) fn policy_at(policies: &[(Stamp, Policy)], at: Stamp) -> Policy {
    let first = || policies.first().map(|(_, policy)| *policy);
    in_force(policies, at).or_else(first).unwrap_or_default()
}
