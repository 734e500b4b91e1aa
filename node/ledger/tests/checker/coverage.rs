//! Counts the transaction types, refusals and events of all histories, to show which ones they do not cover.

use super::pairs::{RARE, equivalent_transaction_type, is_possible, touched_relations};
use crate::model::{Model, is_sent_at_counter};
use crate::random::TransactionType;
use crate::variants::{name_of, variant_names};
use ledger::command::Insurance;
use ledger::state::Payee;
use ledger::{Answer, Caller, Event, Outcome, Refusal, RelationId, Transaction};
use std::collections::{BTreeMap, BTreeSet};

/// Cases of later levels that no event, transaction type or refusal shows by itself. Each is a transaction
/// type with one of its events, or with a label from [`Coverage::note_cases`].
const CASES: &[(TransactionType, &str)] = &[
    (TransactionType::EnrolPerson, "AccountDebited"),
    (TransactionType::SendTransfer, "AccountDebited"),
    (TransactionType::Tick, "ApplicationLapsed"),
    (TransactionType::SetQuota, "ApplicationLapsed"),
    (TransactionType::ReleaseRelation, "ApplicationLapsed"),
    (TransactionType::FundApplication, "OfferMade"),
    (TransactionType::FundQuota, "QuotaImported"),
    (TransactionType::Settle, OWN_SKIPPED),
    (TransactionType::ConfirmSpend, OWN_SKIPPED),
    (TransactionType::Settle, "skipped AccountOutside"),
    (TransactionType::EnrolPerson, "by the nation"),
    (TransactionType::SetAccountKeeping, "back inside"),
    (TransactionType::ReplaceId, "joined"),
    (TransactionType::MergeArea, "withdrawn"),
    (TransactionType::ReplaceInstitution, "withdrawn"),
    (TransactionType::PayPremium, "by a donor"),
    (TransactionType::PayPremium, "by an agency"),
    (TransactionType::EnrolPerson, "account left behind"),
    (TransactionType::CompleteTransfer, "account only"),
    (TransactionType::Settle, "last bill"),
    (TransactionType::Refund, "by a successor"),
    (TransactionType::Refund, "after a merger"),
    (TransactionType::Refund, "of a joined person"),
    (TransactionType::TrackCancellation, "Refunded"),
    (TransactionType::TrackCancellation, "RefundUndone"),
    (TransactionType::Tick, "RetentionEnded"),
    (TransactionType::FreeId, "IdReplaced"),
    (TransactionType::FreeId, "joined"),
    (TransactionType::UndoJoin, "IdReplaced"),
    (TransactionType::EnrolPerson, "under a freed id"),
    (TransactionType::ReplaceId, "to a freed id"),
];
const OWN_SKIPPED: &str = "own account skipped";

/// The number of transaction types that agencies take at their counters.
const COUNTER_TYPE_COUNT: usize = 12;

#[derive(Default)]
pub struct Coverage {
    done: BTreeMap<TransactionType, u64>,
    refused: BTreeMap<(TransactionType, usize), u64>,
    repeated: u64,
    events: BTreeMap<String, u64>,
    /// Transaction types with their events, and with the other cases of [`CASES`].
    cases: BTreeSet<(TransactionType, String)>,
    /// Transaction types of persons that an agency has done.
    at_counter: BTreeSet<TransactionType>,
    /// Reasons for which donors were skipped.
    skipped: BTreeSet<Refusal>,
    /// Pairs of transaction types that came one after the other on the same relation.
    pairs: BTreeMap<(TransactionType, TransactionType), u64>,
    last: BTreeMap<RelationId, TransactionType>,
}

impl Coverage {
    pub fn new() -> Coverage {
        Coverage::default()
    }

    /// Begins another history.
    pub fn begin_history(&mut self) {
        self.last.clear();
    }

    pub fn note(&mut self, model: &Model, transaction: &Transaction, answer: &Answer) {
        let transaction_type = TransactionType::of(&transaction.call);
        let reversed_before_arrival =
            matches!(answer.outcome, Outcome::Refused(Refusal::ReversedBeforeArrival, _));
        if answer.repeated && !reversed_before_arrival {
            self.repeated += 1;
            return;
        }
        match &answer.outcome {
            Outcome::Refused(refusal, _) => {
                *self.refused.entry((transaction_type, refusal.precedence())).or_default() += 1
            }
            Outcome::Done(events) => {
                *self.done.entry(transaction_type).or_default() += 1;
                for event in events {
                    *self.events.entry(name_of(event)).or_default() += 1;
                    self.note_cases(model, transaction_type, &transaction.caller, event);
                }
                if is_sent_at_counter(&transaction.call) && !matches!(transaction.caller, Caller::Person(_)) {
                    self.at_counter.insert(transaction_type);
                }
                let transaction_type = equivalent_transaction_type(&transaction.call);
                if transaction_type == TransactionType::Plain {
                    // A revision may be the first payment, so the transaction types before and after it are
                    // no pair.
                    if matches!(transaction.call, ledger::Call::ReviseBill(_)) {
                        for relation in touched_relations(model, &transaction.call, events) {
                            self.last.remove(&relation);
                        }
                    }
                    return;
                }
                for relation in touched_relations(model, &transaction.call, events) {
                    if let Some(before) = self.last.insert(relation, transaction_type) {
                        *self.pairs.entry((before, transaction_type)).or_default() += 1;
                    }
                }
            }
        }
    }

    fn note_cases(
        &mut self,
        model: &Model,
        transaction_type: TransactionType,
        caller: &Caller,
        event: &Event,
    ) {
        let mut cases = vec![name_of(event)];
        match event {
            Event::PersonEnrolled { person, .. } if model.holders.contains_key(person) => {
                cases.push("under a freed id".to_owned())
            }
            Event::IdReplaced { person, .. } if model.holders.contains_key(person) => {
                cases.push("to a freed id".to_owned())
            }
            _ => {}
        }
        match event {
            Event::IdReplaced { joined: true, .. } => cases.push("joined".to_owned()),
            Event::AreaMergerSet { area, pool, .. } if area == pool => cases.push("withdrawn".to_owned()),
            Event::InstitutionReplaced { institution, successor, .. } if institution == successor => {
                cases.push("withdrawn".to_owned());
            }
            Event::TransferCompleted { case } if model.cases[case].kept_status.is_some() => {
                cases.push("account only".to_owned());
            }
            Event::PersonEnrolled { person, insurance: Insurance::Employee, area }
                if model.insured(model.leads_to(*person)).account != Some(*area) =>
            {
                cases.push("account left behind".to_owned());
            }
            Event::Refunded { payment, .. } => {
                let record = &model.payments[payment];
                let found = [
                    (
                        matches!(record.payee, Payee::Institution(institution, _) if *caller != Caller::Institution(institution)),
                        "by a successor",
                    ),
                    (model.counts_as(record.area) != record.area, "after a merger"),
                    (model.first_id(record.beneficiary) != record.beneficiary, "of a joined person"),
                ];
                cases.extend(
                    found.into_iter().filter(|(applies, _)| *applies).map(|(_, case)| case.to_owned()),
                );
            }
            Event::Settled { payment, skipped, own_skipped, .. } => {
                cases.extend(
                    model
                        .insured(model.payments[payment].beneficiary)
                        .life
                        .death
                        .map(|_| "last bill".to_owned()),
                );
                cases.extend(match *caller {
                    Caller::Person(sender)
                        if model.leads_to(sender) != model.payments[payment].beneficiary =>
                    {
                        Some("by a donor".to_owned())
                    }
                    Caller::Agency(_) => Some("by an agency".to_owned()),
                    _ => None,
                });
                self.skipped.extend(skipped.iter().map(|skip| skip.reason));
                cases.extend(skipped.iter().map(|skip| format!("skipped {}", skip.reason.name())));
                cases.extend(own_skipped.map(|_| OWN_SKIPPED.to_owned()));
            }
            Event::PersonEnrolled { .. } if *caller == Caller::National => {
                cases.push("by the nation".to_owned())
            }
            Event::DebtSet { debt, .. } if !debt.is_zero() => cases.push("debt left".to_owned()),
            Event::AccountKeepingSet { outside: false, .. } => cases.push("back inside".to_owned()),
            _ => {}
        }
        self.cases.extend(cases.into_iter().map(|case| (transaction_type, case)));
    }

    /// True if a transaction type has had this event, or this case of [`Coverage::note_cases`].
    pub fn has_case(&self, transaction_type: TransactionType, case: &str) -> bool {
        self.cases.contains(&(transaction_type, case.to_owned()))
    }

    fn done(&self, transaction_type: TransactionType) -> u64 {
        self.done.get(&transaction_type).copied().unwrap_or(0)
    }

    fn refused(&self, refusal: Refusal) -> u64 {
        let precedence = refusal.precedence();
        self.refused.iter().filter(|((_, one), _)| *one == precedence).map(|(_, times)| times).sum()
    }

    /// Transaction types that were never done, refusals that were never given, and events that never
    /// happened.
    pub fn missed(&self) -> Vec<String> {
        let transaction_types = TransactionType::ALL
            .iter()
            .filter(|(transaction_type, frequency)| *frequency > 0 && self.done(*transaction_type) == 0);
        // These reasons only skip a donor, and never refuse a transaction.
        let only_skips = [
            Refusal::QuotaClosed,
            Refusal::DirectLimitReached,
            Refusal::QuotaUsedUp,
            Refusal::QuotaUncovered,
        ];
        let given = |refusal| {
            self.refused(refusal) > 0 || only_skips.contains(&refusal) && self.skipped.contains(&refusal)
        };
        // Payment runs have random histories of their own, in `disbursements.rs`.
        let of_runs = Refusal::RunOutOfOrder.number()..=Refusal::DisbursementRecorded.number();
        let refusals =
            Refusal::ALL.iter().filter(|refusal| !given(**refusal) && !of_runs.contains(&refusal.number()));
        // These months have so few debts that they close at once.
        let events = variant_names::<Event>().iter().filter(|event| **event != "PeriodClosing");
        let events = events.filter(|event| !self.events.contains_key(**event));
        let mut missed: Vec<String> =
            transaction_types.map(|(transaction_type, _)| format!("{transaction_type:?}")).collect();
        missed.extend(refusals.map(|refusal| refusal.name().to_string()));
        missed.extend(events.map(|event| event.to_string()));
        let cases = CASES.iter().filter(|(transaction_type, case)| !self.has_case(*transaction_type, case));
        missed.extend(cases.map(|(transaction_type, case)| format!("{transaction_type:?}: {case}")));
        if self.at_counter.len() < COUNTER_TYPE_COUNT {
            missed.push(format!("other transaction types at a counter than {:?}", self.at_counter));
        }
        if self.repeated == 0 {
            missed.push("a repeated request".to_string());
        }
        missed
    }

    /// Pairs of transaction types that are possible, but have never come.
    pub fn missed_pairs(&self) -> Vec<String> {
        let all = || TransactionType::ALL.iter().map(|(transaction_type, _)| *transaction_type);
        let pairs = all().flat_map(|first| all().map(move |second| (first, second)));
        let expected =
            pairs.filter(|&(first, second)| is_possible(first, second) && !RARE.contains(&(first, second)));
        let missing = expected.filter(|pair| !self.pairs.contains_key(pair));
        missing.map(|(first, second)| format!("{first:?} {second:?}")).collect()
    }

    /// Pairs of transaction types that should be impossible, but have come.
    pub fn unexpected_pairs(&self) -> Vec<String> {
        let met = self.pairs.keys().filter(|(first, second)| !is_possible(*first, *second));
        met.map(|(first, second)| format!("{first:?} {second:?}")).collect()
    }

    pub fn print(&self) {
        println!("{:<20} {:>9}  refused", "transaction type", "done");
        for (transaction_type, _) in TransactionType::ALL {
            let given = self.refused.iter().filter(|((of, _), _)| of == transaction_type);
            let mut given: Vec<(u64, &str)> =
                given.map(|((_, precedence), times)| (*times, Refusal::ALL[*precedence].name())).collect();
            given.sort_by(|left, right| right.cmp(left));
            let given: Vec<String> = given.iter().map(|(times, name)| format!("{name} {times}")).collect();
            println!(
                "{:<20} {:>9}  {}",
                format!("{transaction_type:?}"),
                self.done(*transaction_type),
                given.join(", ")
            );
        }
        let refusals: Vec<String> = Refusal::ALL
            .iter()
            .map(|refusal| format!("{} {}", refusal.name(), self.refused(*refusal)))
            .collect();
        println!("refusals: {}", refusals.join(", "));
        println!("events: {:?}", self.events);
        println!("repeated: {}", self.repeated);
        let missing = self.missed_pairs();
        println!(
            "pairs on one relation: {} met, {} could have met and did not",
            self.pairs.len(),
            missing.len()
        );
        let mut rare: Vec<_> = self.pairs.iter().map(|(pair, times)| (*times, *pair)).collect();
        rare.sort();
        let rare: Vec<String> = rare
            .iter()
            .take(20)
            .map(|(times, (first, second))| format!("{first:?} {second:?} {times}"))
            .collect();
        println!("rarest: {}", rare.join(", "));
    }
}
