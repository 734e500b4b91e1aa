//! What the parties can observe of a ledger: balances, rights and the settings in force.
//!
//! Each fact belongs to an aspect, whose label the page names if it may stay changed. Histories are no facts,
//! because no correction removes an entry. A relation is known by its two persons, so that a new one can take
//! its place.

use super::copy::LedgerCopy;
use super::settings;
use crate::random::world;
use ledger::command::{Credential, CredentialKind, InsuranceStatus, Spend};
use ledger::query::book;
use ledger::rules::{Refund, Settle};
use ledger::state::{Payee, PersonNo, RelationNo, RelationRecord, RelationState, Use};
use ledger::{Area, Caller, Event, Fen, Institution, MedType, Outcome, Person, Refusal, State};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Debug};

/// The aspects on which no payment depends.
const WITHOUT_EFFECT_ON_PAYMENTS: [&str; 11] = [
    "book",
    "closed-wallet",
    "deadlines",
    "expiry",
    "failed-transfer",
    "first-wallet",
    "new-relation",
    "paid-out",
    "provisional",
    "suspender",
    "unfreezing",
];

/// The value of each fact, by its aspect and its subject.
#[derive(Default)]
pub struct Facts(BTreeMap<(&'static str, String), String>);

impl Facts {
    pub fn put(&mut self, aspect: &'static str, subject: &str, value: impl Debug) {
        self.0.insert((aspect, subject.to_owned()), format!("{value:?}"));
    }

    /// Adds a fact, unless its value is zero or empty.
    pub fn put_any<T: Debug + Default + PartialEq>(&mut self, aspect: &'static str, subject: &str, value: T) {
        if value != T::default() {
            self.put(aspect, subject, value);
        }
    }
}

#[derive(PartialEq, Eq)]
pub struct Difference {
    pub aspect: &'static str,
    subject: String,
    wanted: Option<String>,
    found: Option<String>,
}

impl Difference {
    pub fn changes_payments(&self) -> bool {
        !WITHOUT_EFFECT_ON_PAYMENTS.contains(&self.aspect)
    }

    /// True if the fact has its wanted value among these facts.
    pub fn is_absent_from(&self, facts: &Facts) -> bool {
        facts.0.get(&(self.aspect, self.subject.clone())) == self.wanted.as_ref()
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, formatter: &mut fmt::Formatter) -> fmt::Result {
        let [wanted, found] = [&self.wanted, &self.found].map(|value| value.as_deref().unwrap_or("nothing"));
        write!(formatter, "{} of {}: {found} instead of {wanted}", self.aspect, self.subject)
    }
}

pub fn differences(wanted: &Facts, found: &Facts) -> Vec<Difference> {
    let changed = wanted.0.iter().filter(|(key, value)| found.0.get(*key) != Some(value));
    let added = found.0.iter().filter(|(key, _)| !wanted.0.contains_key(*key));
    let difference = |(key, _): (&(&'static str, String), _)| Difference {
        aspect: key.0,
        subject: key.1.clone(),
        wanted: wanted.0.get(key).cloned(),
        found: found.0.get(key).cloned(),
    };
    changed.chain(added).map(difference).collect()
}

/// Observes a ledger. A record that the `wanted` state lacks is a single fact, if nobody can use it.
pub fn observe(ledger: &mut LedgerCopy, wanted: Option<&State>) -> Facts {
    let mut facts = Facts::default();
    observe_refund_rights(&mut facts, ledger);
    let state = &ledger.state;
    let wanted = wanted.unwrap_or(state);
    for person in persons(state) {
        let record = &state.persons[person];
        let is_surplus = ids(state, person).iter().all(|id| wanted.find_person(*id).is_none());
        if is_surplus && (record.status == InsuranceStatus::Terminated || record.is_provisional()) {
            facts.put("record", &name(state, person), "enrolled");
        } else {
            observe_person(&mut facts, state, person);
            observe_account(&mut facts, state, person);
        }
    }
    for relation in live_relations(state) {
        observe_relation(&mut facts, state, relation);
    }
    for (code, record) in state.institutions.iter() {
        if wanted.institutions.get(*code).is_none() && !record.wallet_open {
            facts.put("record", code.as_str(), "registered");
        } else {
            observe_institution(&mut facts, state, *code);
        }
    }
    observe_payments(&mut facts, state);
    observe_clearing(&mut facts, state);
    settings::observe(&mut facts, state, wanted);
    facts
}

/// The persons of a ledger, each by the record that goes on.
pub fn persons(state: &State) -> impl Iterator<Item = PersonNo> {
    state.persons.numbers().filter(|record| state.owner(*record) == *record)
}

/// The ids that lead to a person.
pub fn ids(state: &State, person: PersonNo) -> BTreeSet<Person> {
    let mut ids = state.former_ids(person);
    ids.insert(state.current_id(person));
    ids
}

/// The active relations and the proposals that wait.
pub fn live_relations(state: &State) -> impl Iterator<Item = RelationNo> {
    let is_live = |record: &RelationRecord| record.is_active() || record.is_pending(state.time());
    state.relations.numbers().filter(move |relation| is_live(&state.relations[*relation]))
}

/// The unused quota of an ended relation that has yet to return to a donor.
pub fn late_returns(state: &State, donor: PersonNo) -> u64 {
    state.returns.iter().filter(|((_, owner), _)| *owner == donor).map(|(_, amount)| amount.get()).sum()
}

/// The end of an id, in which those of random histories differ.
fn short(id: Person) -> String {
    format!("{:02x}{:02x}", id.0[14], id.0[15])
}

fn name(state: &State, person: PersonNo) -> String {
    short(state.current_id(person))
}

fn observe_person(facts: &mut Facts, state: &State, person: PersonNo) {
    let record = &state.persons[person];
    let subject = &name(state, person);
    for id in ids(state, person) {
        facts.put("id", &short(id), subject);
    }
    let life = record.life();
    let insurance = (record.insurance, state.home_area(person), record.status, record.retired);
    facts.put("insurance", subject, (insurance, life.termination, life.death));
    facts.put_any("provisional", subject, record.is_provisional());
    facts.put_any("wallet", subject, record.wallet_active);
    facts.put_any("closed-wallet", subject, record.wallet_closed);
    if let Some(suspension) = &record.suspended {
        facts.put("suspension", subject, suspension.reason);
        facts.put("suspender", subject, suspension.by);
    }
    if let Some(case) = record.transfer.map(|case| &state.cases[case]) {
        let areas = [case.from, case.to].map(|area| state.effective_area(area));
        facts.put("transfer", subject, (areas, case.state));
        facts.put("deadlines", subject, (case.source_due, case.due));
    }
    facts.put_any("failed-transfer", subject, record.failed_transfer.is_some());
    let donors = record.donors.iter().map(|relation| name(state, state.relations[*relation].donor));
    facts.put_any("order", subject, donors.collect::<Vec<_>>());
}

fn observe_account(facts: &mut Facts, state: &State, person: PersonNo) {
    let record = &state.persons[person];
    let Some(account) = record.account else { return };
    let subject = &name(state, person);
    facts.put("account", subject, state.account_area(person));
    let in_transit = record.transfer.map_or(0, |case| state.cases[case].balance.get());
    if state.is_area_externally_held(account.area, state.time()) {
        // The money is in the province's book. What the ledger has made that book spend is among the facts of
        // clearing.
        facts.put_any("unfreezing", subject, account.available.get() + in_transit);
    } else {
        let total = account.available.get() + account.reserved.get() + account.held.get() + in_transit;
        facts.put_any("money", subject, total);
    }
    facts.put_any("late-return", subject, late_returns(state, person));
    facts.put_any("paid-out", subject, account.paid_out);
    facts.put_any("coverage", subject, state.is_uncovered(record));
}

fn observe_relation(facts: &mut Facts, state: &State, relation: RelationNo) {
    let record = &state.relations[relation];
    let subject = &format!("{} for {}", name(state, record.donor), name(state, record.beneficiary));
    let terms = (record.kinship, record.direct.as_ref().map(|direct| direct.limits));
    if let RelationState::Proposed { by_donor, lapses } = record.state {
        facts.put("waiting", subject, (terms, by_donor));
        facts.put("deadlines", subject, lapses);
        return;
    }
    facts.put("relation", subject, terms);
    // Refunds and holds return only to the relation that has paid.
    facts.put("new-relation", subject, state.relations.key(relation));
    facts.put_any("quota", subject, record.unused);
    facts.put_any("first-wallet", subject, (record.historic(), record.imported.is_some()));
    facts.put_any("expiry", subject, record.expires);
    facts.put_any(
        "direct-month",
        subject,
        record.direct.as_ref().map(|direct| direct.spent_in(state.month)).unwrap_or_default(),
    );

    let offers = record.offers.iter().map(|offer| &state.offers[*offer]);
    let offers = offers.map(|offer| (offer.amount, offer.returns));
    let applications = state.applications_of(relation).map(|application| &state.applications[application]);
    let mut waiting: Vec<_> =
        offers.chain(applications.map(|record| (record.amount, record.lapses))).collect();
    waiting.sort_unstable();
    let (amounts, deadlines): (Vec<_>, Vec<_>) = waiting.into_iter().unzip();
    facts.put_any("waiting", subject, amounts);
    facts.put_any("deadlines", subject, deadlines);
}

fn observe_institution(facts: &mut Facts, state: &State, code: Institution) {
    let record = state.institutions.get(code).expect("a registered institution");
    let subject = code.as_str();
    facts.put("institution", subject, (state.effective_area(record.area), record.wallet_open));
    facts.put("kind", subject, record.kind);
    if let Some(suspension) = &record.suspended {
        facts.put("suspension", subject, suspension.reason);
        facts.put("suspender", subject, suspension.by);
    }
    let readers: BTreeSet<String> = state.succession(code).map(|code| code.as_str().to_owned()).collect();
    let sharing: BTreeSet<String> =
        state.codes_sharing_bills(code).map(|code| code.as_str().to_owned()).collect();
    facts.put("succession", subject, (readers, sharing));
}

/// Asks the ledger which other institutions may refund the last payment of each one.
fn observe_refund_rights(facts: &mut Facts, ledger: &mut LedgerCopy) {
    let last_payments: BTreeMap<_, _> = (ledger.state.payments.iter())
        .filter_map(|(payment, record)| match record.payee {
            Payee::Institution(payee, _) => Some((payee, *payment)),
            Payee::Premium(..) => None,
        })
        .collect();
    let codes: Vec<Institution> = ledger.state.institutions.iter().map(|(code, _)| *code).collect();
    for (payee, payment) in last_payments {
        for other in codes.iter().filter(|code| **code != payee && code.province() == payee.province()) {
            let outcome =
                ledger.probe(ledger.now(), Caller::Institution(*other), Refund { payment, amount: None });
            let may_refund = !matches!(outcome, Outcome::Refused(Refusal::NotPermitted, _));
            facts.put_any(
                "succession",
                &format!("refunds of {} by {}", payee.as_str(), other.as_str()),
                may_refund,
            );
        }
    }
}

/// Observes the premiums that are paid, and what was refunded of the payments to institutions, by their
/// sources.
fn observe_payments(facts: &mut Facts, state: &State) {
    for (payment, record) in state.payments.iter() {
        let unrefunded = record.unrefunded();
        match record.payee {
            Payee::Premium(premium, year) if !unrefunded.is_zero() => {
                let subject = format!("{premium:?} {year} of {}", name(state, record.beneficiary));
                facts.put("premium", &subject, unrefunded);
            }
            Payee::Institution(..) if unrefunded != record.amount => {
                let legs: Vec<Fen> = record.legs.iter().map(|leg| leg.refunded).collect();
                facts.put("payment", &payment.0.to_string(), (unrefunded, record.own.refunded, legs));
            }
            Payee::Premium(..) | Payee::Institution(..) => {}
        }
    }
}

fn observe_clearing(facts: &mut Facts, state: &State) {
    // A correction counts in the month in which it is made, so the months are added up.
    let mut obligations: BTreeMap<(Area, Area, Use), i128> = BTreeMap::new();
    for ((_, payer, payee), records) in state.obligations.iter() {
        for (usage, record) in Use::ALL.into_iter().zip(records) {
            let key = (state.effective_area(*payer), state.effective_area(*payee), usage);
            *obligations.entry(key).or_default() += record.net();
        }
    }
    for (key, net) in obligations.into_iter().filter(|((payer, payee, _), _)| payer != payee) {
        facts.put_any("obligation", &format!("{key:?}"), net);
    }
    for (month, _) in state.periods.iter() {
        facts.put("closed-month", &format!("{month:?}"), "closed");
    }
    for (key, line) in state.lines.iter() {
        let subject = &format!("{key:?}");
        facts.put("line", subject, (line.amount, line.outstanding()));
        facts.put_any("confirmation", subject, [line.payer_confirmed, line.payee_confirmed]);
        facts.put_any("dispute", subject, line.disputes.len());
        facts.put_any("recall", subject, line.recall.map(|recall| recall.amount));
    }
    for (province, fund) in state.funds.iter() {
        facts.put_any("fund", &format!("{province:?}"), (fund.size, fund.balance, fund.drawn));
    }
    for (province, _) in state.provinces.iter() {
        for account in book::page(state, *province, 0, usize::MAX).rows {
            // The book must have frozen what the ledger holds, and have spent the rest of its fundings.
            facts.put_any("book", &format!("{} in {province:?}", short(account.person)), account.spent);
        }
    }
}

/// Lets every person pay a large bill in both ledgers, and compares who pays for it.
pub fn differences_of_payments(without: &mut LedgerCopy, corrected: &mut LedgerCopy) -> Vec<Difference> {
    let state = &without.state;
    let patients: Vec<Person> = persons(state).flat_map(|person| ids(state, person)).collect();
    let first_institution = state.position.index as u8;
    let [wanted, found] = [without, corrected].map(|ledger| {
        let mut facts = Facts::default();
        for (number, patient) in (0..=u8::MAX).zip(&patients) {
            let institution = world::institution(first_institution.wrapping_add(number));
            let subject = format!("{} at {}", short(*patient), institution.as_str());
            facts.put("settlement", &subject, settle(ledger, *patient, institution));
        }
        facts
    });
    differences(&wanted, &found)
}

/// The parts that the own account and each donor would pay, in their order.
fn settle(
    ledger: &mut LedgerCopy,
    patient: Person,
    institution: Institution,
) -> Result<Vec<(String, Fen)>, Refusal> {
    let spend = Spend {
        beneficiary: patient,
        credential: Credential { kind: CredentialKind::IdentityCard, holder: patient },
        institution,
        med_type: MedType::OUTPATIENT,
        amount: Fen::MAX,
        use_own_account: true,
        all_or_nothing: false,
        quota_first: false,
        invoice: None,
    };
    let moment = settings::after_shortest_opening(ledger.now());
    let events = match ledger.probe(moment, Caller::Institution(institution), Settle(spend)) {
        Outcome::Done(events) => events,
        Outcome::Refused(refusal, _) => return Err(refusal),
    };
    let Some(Event::Settled { own, legs, .. }) = events.last() else { panic!("a settlement has {events:?}") };
    let state = &ledger.state;
    let donor = |relation| name(state, state.relations.get(relation).expect("a relation that pays").donor);
    Ok([("own".to_owned(), *own)]
        .into_iter()
        .chain(legs.iter().map(|leg| (donor(leg.relation), leg.amount)))
        .collect())
}
