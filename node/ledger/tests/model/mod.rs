//! The naive model: a second, simple ledger to compare the real one with. It follows the rule book, and not
//! the code of the real rules.
//!
//! It has plain maps, and moves money from pocket to pocket. It stores no sums that can be calculated. From
//! the real ledger, it uses only the types (ids, calls, events, records), and no rule.
//!
//! A transaction type collects all reasons against it in any order ([`Reasons`]). The published order of
//! precedence then decides which one is given.

mod applications;
mod cancellations;
mod changeover;
mod clearing;
mod compare;
mod corrections;
mod coverage;
mod direct;
mod disbursements;
mod enrolment;
mod hints;
mod history;
mod holds;
mod ids;
mod invoices;
mod keeping;
pub mod level;
mod mergers;
pub mod money_laws;
mod obligations;
mod persons;
mod pockets;
mod premiums;
mod quotas;
mod reasons;
mod records;
mod refunds;
mod registers;
mod relations;
mod reports;
mod retention;
mod revisions;
mod rights;
mod spending;
mod suspensions;
mod terms;
mod tick;
mod transaction_types;
mod transfers;
mod undoing;
mod withdrawals;
mod wrong_ids;

use ledger::command::{
    AreaTerms, Insurance, InsuranceStatus, Keeping, Kinship, KinshipScope, Policy, Premium, ProvinceTerms,
    Tariff,
};
use ledger::decision::{First, ReleaseCause};
use ledger::rules::SetTimeBack;
use ledger::stamp::{Day, Month};
use ledger::state::{
    Areas, CalendarRecord, ClearingRecord, Counter, DirectAidSweep, InstitutionRecord, PeriodRecord,
    PrepaymentRecord, Suspension, TimeSetBackRecord,
};
use ledger::{
    Answer, ApplicationId, Area, Call, CaseId, Event, Fen, HoldId, Institution, OfferId, Outcome, PaymentId,
    Person, Position, Province, Reference, RefundId, Refusal, RelationId, Stamp, Transaction,
};
use ledger::{Caller, RequestId};
use records::{CaseRecord, OfferRecord, PortabilityRecord, RefundRecord};
use std::collections::{BTreeMap, BTreeSet};

pub use direct::DirectAid;
pub use ids::{LifeFacts, map_persons};
pub use obligations::{ObligationSums, Obligations, Tallies, Tally, total_owed};
pub use pockets::Pocket;
pub use reasons::Reasons;
pub use records::{HoldRecord, HoldState, Leg, PaymentRecord};
pub use rights::is_sent_at_counter;

/// The result of a transaction type: its events, or the reason for a refusal.
pub type RuleResult = Result<Vec<Event>, Refusal>;

pub fn fen(amount: u64) -> Fen {
    Fen::new(amount).expect("within the range")
}

#[derive(Clone)]
pub struct Insured {
    /// The number of persons who were enrolled before.
    pub number: usize,
    pub insurance: Insurance,
    pub area: Area,
    pub status: InsuranceStatus,
    pub retired: bool,
    pub wallet_active: bool,
    /// True if the owner has closed the wallet, and has not opened it since.
    pub wallet_closed: bool,
    pub suspended: Option<Suspension>,
    pub transfer: Option<CaseId>,
    pub failed_transfer: Option<CaseId>,
    pub releasing: Option<ReleaseCause>,
    /// The area that keeps the account, for persons who ever had 310.
    pub account: Option<Area>,
    /// The days on which quotas were set or raised and which are remembered, with duplicates.
    pub raises: Vec<Day>,
    /// The last order of donors that the person has set.
    pub donor_order: Vec<RelationId>,
    /// The areas of the insurance and of the account as they were last set. After a merger, they count as
    /// others.
    pub recorded_areas: RecordedAreas,
    pub life: LifeFacts,
}

/// The areas of a person as the ledger stores them, without regard to mergers.
#[derive(Clone, Copy)]
pub struct RecordedAreas {
    pub insurance: Area,
    pub account: Option<Area>,
}

impl Insured {
    /// True if the person or the account is suspended.
    pub fn is_suspended(&self) -> bool {
        self.suspended.or(self.life.account_stop).is_some()
    }

    /// True if the insurance is neither terminated nor ended by death.
    pub fn is_insured(&self) -> bool {
        !matches!(self.status, InsuranceStatus::Terminated | InsuranceStatus::Deceased)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RelationPhase {
    Proposed,
    Active,
    Closed,
    Released(ReleaseCause),
}

#[derive(Clone)]
pub struct Relation {
    pub donor: Person,
    pub beneficiary: Person,
    pub kinship: Kinship,
    pub proposer: Person,
    pub lapses: Stamp,
    pub phase: RelationPhase,
    pub number: u64,
    pub expires: Option<Stamp>,
    /// True once a tick has released the expired quota, until the expiry is set again.
    pub swept: bool,
    pub raised: Option<Stamp>,
    /// The quota of the first wallet that was imported into this relation, if any was.
    pub imported: Option<u64>,
    /// Quota of the first wallet pays until so much is used or held.
    pub historic_until: u64,
    /// Money that was spent and did not return to the quota.
    pub used: u64,
    /// Set for direct aid, which has no quota.
    pub direct: Option<DirectAid>,
    /// The agencies that have acted for the parties.
    pub counter: Counter,
    /// The months before the last one in which direct aid was used, as far as the ledger keeps their use.
    pub months: Vec<Month>,
    /// The money that has gone to the donor without being taken back, from level 9 on.
    pub reclaimable: Option<u64>,
}

/// The unused quota of an ended relation that returns late, or has done so.
#[derive(Clone, Copy)]
pub struct Delay {
    pub amount: u64,
    pub returns: Stamp,
    pub waits: bool,
}

/// The start and the end of each opening of an area, in the order in which they were set.
pub type Openings = Vec<(Stamp, Option<Stamp>)>;

/// A remembered request.
#[derive(Clone)]
pub struct RememberedRequest {
    /// The transaction, or none if it was reversed before it arrived.
    pub sent: Option<Transaction>,
    pub first: First,
    pub at: Stamp,
}

/// Remembered requests. Ticks remove them some time after they have stopped to count.
pub type RememberedRequests = BTreeMap<(RequestId, Caller), RememberedRequest>;

#[derive(Clone)]
pub struct Model {
    pub begun: Option<Stamp>,
    pub cluster: [u8; 16],
    pub now: Stamp,
    /// The leader's clock at the current entry.
    pub stamp: Stamp,
    pub past: TimeSetBackRecord,
    pub request_cutoff_ms: u64,
    /// The level of the rules in force.
    pub rule_level: u16,
    pub day: Day,
    pub days: BTreeMap<Day, u64>,
    pub first_open_month: Month,
    pub policies: Vec<(Stamp, Policy)>,
    pub provinces: BTreeMap<Province, Vec<(Stamp, KinshipScope)>>,
    pub areas: BTreeMap<Area, Openings>,
    pub area_terms: BTreeMap<Area, Vec<(Stamp, AreaTerms)>>,
    pub province_terms: BTreeMap<Province, Vec<(Stamp, ProvinceTerms)>>,
    pub account_keeping: BTreeMap<Province, Vec<(Stamp, Keeping)>>,
    pub direct_sweeps: BTreeMap<Province, DirectAidSweep>,
    pub bookings: Vec<(Position, keeping::Booking)>,
    pub applications: BTreeMap<ApplicationId, applications::Application>,
    /// Persons whose areas have changed, with the areas that they have left.
    pub moves: Vec<(Position, (Person, Areas))>,
    pub move_times: BTreeMap<Position, Stamp>,
    /// Later ids, with the first id of the person who got each.
    pub aliases: BTreeMap<Person, Person>,
    /// Ids that were taken from their records: when that happened, and who got them next.
    pub holders: BTreeMap<Person, Vec<(Position, Option<Person>)>>,
    /// Areas with their pools, and the first month of the merger.
    pub mergers: BTreeMap<Area, (Area, Month)>,
    pub institutions: BTreeMap<Institution, InstitutionRecord>,
    /// Each setting of the restrictions, with its log index and its time.
    pub restrictions: Vec<(u64, Stamp, ledger::rules::SetRestrictions)>,
    pub tariffs: BTreeMap<(Area, Premium, u16), Vec<(Stamp, Tariff)>>,
    pub calendars: BTreeMap<u16, CalendarRecord>,
    pub persons: BTreeMap<Person, Insured>,
    pub relations: BTreeMap<RelationId, Relation>,
    pub offers: BTreeMap<OfferId, OfferRecord>,
    pub holds: BTreeMap<HoldId, HoldRecord>,
    pub payments: BTreeMap<PaymentId, PaymentRecord>,
    pub refunds: BTreeMap<RefundId, RefundRecord>,
    pub premiums: BTreeMap<(Person, Premium, u16), PaymentId>,
    pub further_premiums: BTreeMap<(Person, Premium, u16), Vec<PaymentId>>,
    /// The recoveries of the payments of a bill that a later one has replaced.
    pub replaced_recoveries: BTreeMap<(ledger::state::Issuer, Reference), ledger::state::Recoveries>,
    /// The payment or hold that was the last to take an institution's bill.
    pub billed: BTreeMap<(Institution, Reference), Position>,
    /// The highest revision of each bill, with its last payment.
    pub revisions:
        BTreeMap<(ledger::state::Issuer, Reference), (ledger::rules::ReviseBill, Option<PaymentId>)>,
    /// The last revision of each bill that has asked for more aid in vain.
    pub shortfalls: BTreeMap<revisions::BillKey, revisions::Shortfall>,
    /// The claims for withdrawn recoveries, by the last payments of their bills.
    pub claims: BTreeMap<PaymentId, withdrawals::Claim>,
    /// The refunds of recovered payments that named no amount.
    pub whole_refunds: BTreeSet<RefundId>,
    pub debt_bookings: BTreeMap<Position, withdrawals::DebtBooking>,
    pub exports: BTreeMap<Caller, Stamp>,
    pub export_files: BTreeMap<(Caller, ledger::id::FileDigest), Stamp>,
    pub export_reports: BTreeMap<(Caller, ledger::command::ExportTable), ledger::state::ExportRecord>,
    pub activations: BTreeMap<u16, ledger::state::Activation>,
    pub person_keys: Option<Vec<ledger::id::KeyFingerprint>>,
    pub catch_up: BTreeMap<Province, ledger::state::CatchUp>,
    pub program_reports: BTreeMap<(Caller, ledger::Reference), ledger::state::ProgramReport>,
    pub sums_reports: BTreeMap<ledger::Institution, Vec<ledger::state::SumsReport>>,
    pub disbursements: Vec<disbursements::Disbursement>,
    pub waivers: BTreeMap<Position, disbursements::Waiver>,
    pub institution_names: BTreeMap<Institution, ledger::id::InstitutionName>,
    pub lost_bills: BTreeMap<(ledger::Institution, ledger::Reference), Stamp>,
    pub cases: BTreeMap<CaseId, CaseRecord>,
    pub portability: BTreeMap<Position, PortabilityRecord>,
    pub periods: BTreeMap<Month, PeriodRecord>,
    pub lines: BTreeMap<(Month, Area, Area), ClearingRecord>,
    pub funds: BTreeMap<Province, PrepaymentRecord>,
    pub obligations: Obligations,
    pub tallies: Tallies,
    pub pockets: BTreeMap<Pocket, u64>,
    pub accepted_count: u64,
    pub grants: BTreeMap<Position, history::Grant>,
    /// The relations that have ended. The moment of the end is recorded from level 5 on.
    pub ends: BTreeMap<RelationId, Option<ledger::state::End>>,
    pub delays: BTreeMap<RelationId, Delay>,
    /// The refunds that are linked to their payments, which they are from level 5 on.
    pub listed_refunds: Vec<RefundId>,
    /// The ids of all requests that were done.
    pub requests: BTreeMap<Position, RequestId>,
    pub remembered: RememberedRequests,
}

impl Model {
    pub fn new() -> Model {
        Model {
            begun: None,
            cluster: [0; 16],
            now: Stamp(0),
            stamp: Stamp(0),
            past: TimeSetBackRecord::default(),
            request_cutoff_ms: 0,
            rule_level: level::GENESIS,
            day: Day(0),
            days: BTreeMap::new(),
            first_open_month: Month { year: 1970, month: 1 },
            policies: vec![],
            provinces: BTreeMap::new(),
            areas: BTreeMap::new(),
            area_terms: BTreeMap::new(),
            province_terms: BTreeMap::new(),
            account_keeping: BTreeMap::new(),
            direct_sweeps: BTreeMap::new(),
            bookings: vec![],
            applications: BTreeMap::new(),
            moves: vec![],
            move_times: BTreeMap::new(),
            aliases: BTreeMap::new(),
            holders: BTreeMap::new(),
            mergers: BTreeMap::new(),
            institutions: BTreeMap::new(),
            restrictions: Vec::new(),
            tariffs: BTreeMap::new(),
            calendars: BTreeMap::new(),
            persons: BTreeMap::new(),
            relations: BTreeMap::new(),
            offers: BTreeMap::new(),
            holds: BTreeMap::new(),
            payments: BTreeMap::new(),
            refunds: BTreeMap::new(),
            premiums: BTreeMap::new(),
            further_premiums: BTreeMap::new(),
            replaced_recoveries: BTreeMap::new(),
            billed: BTreeMap::new(),
            revisions: BTreeMap::new(),
            shortfalls: BTreeMap::new(),
            claims: BTreeMap::new(),
            whole_refunds: BTreeSet::new(),
            debt_bookings: BTreeMap::new(),
            exports: BTreeMap::new(),
            export_files: BTreeMap::new(),
            export_reports: BTreeMap::new(),
            activations: BTreeMap::new(),
            person_keys: None,
            catch_up: BTreeMap::new(),
            lost_bills: BTreeMap::new(),
            program_reports: BTreeMap::new(),
            sums_reports: BTreeMap::new(),
            disbursements: Vec::new(),
            waivers: BTreeMap::new(),
            institution_names: BTreeMap::new(),
            cases: BTreeMap::new(),
            portability: BTreeMap::new(),
            periods: BTreeMap::new(),
            lines: BTreeMap::new(),
            funds: BTreeMap::new(),
            obligations: Obligations::new(),
            tallies: Tallies::new(),
            pockets: BTreeMap::new(),
            accepted_count: 0,
            grants: BTreeMap::new(),
            ends: BTreeMap::new(),
            delays: BTreeMap::new(),
            listed_refunds: vec![],
            requests: BTreeMap::new(),
            remembered: RememberedRequests::new(),
        }
    }

    /// Begins an entry: advances ledger time and the cutoff of request ids.
    pub fn begin_entry(&mut self, stamp: u64) {
        self.stamp = Stamp(stamp);
        if self.begun.is_some() {
            self.now = self.now.max(Stamp(stamp));
            self.advance_request_cutoff();
            self.apply_mergers();
        } else {
            self.now = Stamp(stamp);
        }
    }

    /// Ends an entry: notes the first one of a day.
    pub fn end_entry(&mut self, index: u64) {
        if self.begun.is_some() && self.now.day() > self.day {
            self.day = self.now.day();
            self.days.insert(self.day, index);
        }
    }

    fn advance_request_cutoff(&mut self) {
        self.request_cutoff_ms =
            self.request_cutoff_ms.max(self.now.0.saturating_sub(self.policy().request_window_ms));
    }

    pub fn policy(&self) -> Policy {
        // Time may have been set back to before the first policy.
        let first = || {
            let (_, policy) =
                self.policies.iter().min_by_key(|(from, _)| *from).expect("there is a first policy");
            policy
        };
        *in_force(&self.policies, self.now).unwrap_or_else(first)
    }

    /// Decides one transaction.
    pub fn answer(&mut self, position: Position, transaction: &Transaction) -> Answer {
        let refused = |reason| Answer::new(position, Outcome::Refused(reason, None));
        let id = self.request_key(transaction.request, transaction.caller);
        let known = self.remembered.get(&id);
        let refused_with_first = |reason| Answer {
            first: known.map(|earlier| Box::new(earlier.first.clone())),
            ..refused(reason)
        };
        if let Some(earlier) = known.filter(|_| self.remembers(&id)) {
            let differs = earlier.sent.as_ref().is_some_and(|sent| {
                // From level 2 on, a signature counts only if the answer was remembered with it.
                let signed = self.rule_level < level::IGNORED_SIGNATURES || !sent.signature.is_empty();
                let signature = if signed { &transaction.signature } else { &sent.signature };
                (&sent.call, &sent.not_after, &sent.signature)
                    != (&transaction.call, &transaction.not_after, signature)
            });
            return if differs {
                refused_with_first(Refusal::RequestReused)
            } else {
                earlier.first.clone().into()
            };
        }
        if self.begun.is_some() {
            let sets_time_back = transaction.call == Call::SetTimeBack(SetTimeBack);
            if transaction.request.time_ms() < self.request_cutoff_ms && !sets_time_back {
                return refused_with_first(Refusal::RequestExpired);
            }
            if transaction.request.time_ms() > self.now.0 + self.policy().request_ahead_ms {
                return refused(Refusal::RequestTooEarly);
            }
        }
        let areas_before = self.areas_of_everybody();
        let stand_ins = self.stand_ins(transaction);
        let answer = match self.decide(position, transaction) {
            Ok(mut events) => {
                self.name_newcomers(stand_ins);
                self.apply_mergers();
                self.settle_marks(&areas_before, &mut events);
                events.iter_mut().for_each(|event| self.use_current_ids(event));
                events.iter().for_each(|event| self.note_grant(position, &transaction.caller, event));
                self.note_moves(position, areas_before);
                self.note_ends_and_refund(position);
                self.book_debts(position);
                self.requests.insert(position, transaction.request);
                Answer::new(position, Outcome::Done(events.into()))
            }
            Err(reason) => {
                let (caller, call) = self.with_first_ids(transaction);
                let hint = self.hint(&caller, &call, reason);
                Answer::new(position, Outcome::Refused(reason, hint))
            }
        };
        if self.begun.is_some() {
            let first = First { position, outcome: answer.outcome.clone(), reversed_by: None };
            let mut sent = transaction.clone();
            if self.rule_level >= level::IGNORED_SIGNATURES {
                sent.signature.clear();
            }
            self.remembered.insert(id, RememberedRequest { sent: Some(sent), first, at: self.now });
        }
        answer
    }

    /// True if the request was decided, and the decision or the time of its id is less than a window ago.
    pub fn remembers(&self, id: &(RequestId, Caller)) -> bool {
        let in_window = |time| time >= self.request_cutoff_ms;
        self.remembered.get(id).is_some_and(|earlier| in_window(earlier.at.0) || in_window(id.0.time_ms()))
    }

    pub fn insured(&self, id: Person) -> &Insured {
        &self.persons[&id]
    }

    fn insured_mut(&mut self, id: Person) -> &mut Insured {
        self.persons.get_mut(&id).expect("known")
    }

    fn relation_mut(&mut self, id: RelationId) -> &mut Relation {
        self.relations.get_mut(&id).expect("known")
    }
}

/// The version in force: the one with the latest date up to now. Of versions with the same date,
/// the one that was set last.
fn in_force<T>(versions: &[(Stamp, T)], now: Stamp) -> Option<&T> {
    let mut best: Option<&(Stamp, T)> = None;
    for version in versions {
        if version.0 <= now && best.is_none_or(|best| version.0 >= best.0) {
            best = Some(version);
        }
    }
    best.map(|(_, value)| value)
}

/// The versions sorted by date. Those with the same date stay in the order in which they were set.
fn by_date<T: Clone>(versions: &[(Stamp, T)]) -> Vec<(Stamp, T)> {
    let mut sorted = versions.to_vec();
    sorted.sort_by_key(|(from, _)| *from);
    sorted
}
