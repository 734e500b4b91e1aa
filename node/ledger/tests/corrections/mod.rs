//! Checks that every mistake of an agency, a province or the nation has the way back that
//! `docs/staff/corrections.md` names.
//!
//! Random histories are played at the latest rule level. Now and then, a transaction counts as a mistake, and
//! two copies of the ledger are made: one without it, and one with it. The same time passes in both. A clerk
//! then corrects the second copy (`ways`), and what the parties can observe of the two is compared (`facts`).
//! The page must name every transaction type that the clerk has sent, every condition that has stopped her,
//! and everything that stays.
//!
//! `CORRECTIONS_SEED` chooses the histories, and `CORRECTIONS_CASES` sets their number. History n of seed s
//! is the first one of seed s + n. The usual seed is fixed, because others may reach a rare case that the
//! page does not name yet, which says nothing about the change that is being checked.

mod conditions;
mod copy;
mod facts;
mod history;
mod ids;
mod page;
mod persons;
mod relations;
mod settings;
mod ways;

use copy::{Blocked, LedgerCopy};
use facts::{Difference, Facts};
use history::{History, Mistake};
use page::{Claim, Page, Row, snake_case};
use std::collections::{BTreeMap, BTreeSet};

const SEED: u64 = 20_261_229;
const CASES: u64 = 12;
const MAX_FURTHER_CASES: u64 = 60;
const COMMAND: &str = "cargo test --workspace --test ledger corrections:: -- --nocapture";

/// The number of histories from which each claim of each row must have come true. Fewer ones miss the rare
/// claims.
const CASES_FOR_ALL_CLAIMS: u64 = 1_000;
/// How often each transaction type must have been done by mistake, and how often each way back must have
/// worked.
const MIN_MISTAKES: usize = 5;
const MIN_CORRECTED: usize = 2;

fn env_number(name: &str, default: u64) -> u64 {
    std::env::var(name).map_or(default, |text| text.parse().expect("a number"))
}

#[test]
fn the_page_has_a_row_for_each_transaction_type_of_an_agency() {
    assert_eq!(Page::english().transaction_types(), page::transaction_types_of_agencies());
}

#[test]
fn the_chinese_page_has_the_same_rows_and_commands() {
    let english = Page::english();
    let chinese = Page::chinese();
    assert_eq!(english.rows.len(), chinese.rows.len());
    for (english, chinese) in english.rows.iter().zip(&chinese.rows) {
        assert_eq!(english, chinese);
    }
    assert_eq!(english.general, chinese.general);
    assert_eq!(english.commands, chinese.commands);
}

#[test]
fn every_mistake_has_the_way_back_that_the_page_names() {
    let seed = env_number("CORRECTIONS_SEED", SEED);
    let cases = env_number("CORRECTIONS_CASES", CASES);
    println!("seed {seed}; replay: CORRECTIONS_SEED={seed} CORRECTIONS_CASES={cases} {COMMAND}");

    let mut judge = Judge { page: Page::english(), tallies: BTreeMap::new(), findings: BTreeMap::new() };
    let transaction_types = judge.page.transaction_types();
    for number in 0..cases {
        judge.play(seed.wrapping_add(number), &transaction_types);
    }
    if cases >= CASES {
        // Further histories make up for transaction types that happen to be rare with this seed.
        for number in cases..cases + MAX_FURTHER_CASES {
            let rare: BTreeSet<String> = judge.gaps().into_keys().collect();
            if rare.is_empty() {
                break;
            }
            judge.play(seed.wrapping_add(number), &rare);
        }
        for (transaction_type, gap) in judge.gaps() {
            judge.findings.insert(format!("`{transaction_type}` {gap}"), String::new());
        }
    }
    for (transaction_type, Tally { mistakes, corrected, claims }) in &judge.tallies {
        println!("{transaction_type}: {mistakes} mistakes, {corrected} corrected; {claims:?}");
    }

    let unneeded = judge.unneeded_claims();
    println!("claims that never came true: {unneeded:#?}");
    if cases >= CASES_FOR_ALL_CLAIMS {
        judge.findings.extend(unneeded.into_iter().map(|claim| (claim, String::new())));
    }
    let findings: Vec<String> =
        judge.findings.iter().map(|(finding, example)| format!("{finding}\n{example}")).collect();
    assert!(findings.is_empty(), "{}", findings.join("\n"));
}

/// What has happened to the mistakes of one transaction type.
#[derive(Default)]
struct Tally {
    /// The mistakes that the ledger has carried out.
    mistakes: usize,
    /// Those that made a difference which the clerk's transactions have removed.
    corrected: usize,
    /// How often each claim has come true.
    claims: BTreeMap<Claim, usize>,
}

/// Compares what happens with what the page says.
struct Judge {
    page: Page,
    tallies: BTreeMap<String, Tally>,
    /// Each finding with its first example.
    findings: BTreeMap<String, String>,
}

/// A mistake for which the page names no way back, with all that it has changed.
struct Irreversible {
    transaction_type: String,
    changes: Vec<Difference>,
}

impl Judge {
    /// Plays a history, in which these transaction types count as mistakes.
    fn play(&mut self, seed: u64, transaction_types: &BTreeSet<String>) {
        let replay = format!("  replay: CORRECTIONS_SEED={seed} CORRECTIONS_CASES=1 {COMMAND}");
        let mut irreversible: Vec<Irreversible> = Vec::new();
        History::new(seed, transaction_types).play(|mut mistake| {
            let wanted = facts::observe(&mut mistake.without, None);
            // The history has gone on with its mistakes, and with all kinds of other transactions.
            for Irreversible { transaction_type, changes } in &irreversible {
                if changes.iter().all(|change| change.is_absent_from(&wanted)) {
                    let finding = format!(
                        "`{transaction_type}` has no way back by the page, but a history has found one"
                    );
                    self.findings.entry(finding).or_insert_with(|| replay.clone());
                }
            }
            let found = facts::observe(&mut mistake.with, Some(&mistake.without.state));
            let changes = facts::differences(&wanted, &found);
            let has_effect = !changes.is_empty();
            irreversible.extend(self.try_to_correct(mistake, &wanted, changes, &replay));
            has_effect
        });
    }

    fn try_to_correct(
        &mut self,
        mistake: Mistake,
        wanted: &Facts,
        changes: Vec<Difference>,
        replay: &str,
    ) -> Option<Irreversible> {
        let Mistake { transaction, events, delay_ms, mut without, mut with } = mistake;
        let transaction_type = snake_case(transaction.call.name());

        let outcome = ways::correct(&transaction, &events, &without.state, &mut with);
        let mut happened = claims_of_transactions(&with);
        let mut stays = Vec::new();
        match &outcome {
            Ok(()) => stays = what_stays(wanted, &mut without, &mut with),
            Err(Blocked::Unless(condition)) => _ = happened.insert(Claim::Condition((*condition).into())),
            Err(Blocked::Refused(call, refusal)) => {
                let unnamed = || format!("{} is not refused with {refusal:?}", call.name());
                happened.insert(Claim::Condition(
                    conditions::of(call, *refusal).map_or_else(unnamed, Into::into),
                ));
            }
        }
        happened.extend(stays.iter().map(|difference| Claim::Stays(difference.aspect.into())));

        let claimed = self.page.claims_with_inherited(&transaction_type);
        for claim in happened.difference(&claimed).filter(|claim| !self.page.is_general(claim)) {
            self.findings.entry(format!("the row of `{transaction_type}` lacks {claim:?}")).or_insert_with(
                || {
                    let mut lines = vec![format!("{:?} sends {:?}", transaction.caller, transaction.call)];
                    lines.push(format!("{delay_ms} ms later:"));
                    lines.extend(with.sent.iter().map(|(caller, call)| format!("{caller:?} sends {call:?}")));
                    lines.extend(outcome.iter().flat_map(|()| &stays).map(Difference::to_string));
                    lines.extend(outcome.as_ref().err().map(|blocked| format!("{blocked:?}")));
                    format!("  {}\n{replay}", lines.join("\n  "))
                },
            );
        }

        let tally = self.tallies.entry(transaction_type.clone()).or_default();
        tally.mistakes += 1;
        tally.corrected +=
            usize::from(outcome.is_ok() && changes.iter().any(|change| !stays.contains(change)));
        for claim in happened {
            *tally.claims.entry(claim).or_default() += 1;
        }
        (!page::has_way_back(&claimed) && !changes.is_empty())
            .then_some(Irreversible { transaction_type, changes })
    }

    /// The transaction types that were not really done by mistake, or whose rows have not really come true,
    /// each with its gap.
    fn gaps(&self) -> BTreeMap<String, &'static str> {
        let gap = |transaction_type: &str| {
            let Some(tally) =
                self.tallies.get(transaction_type).filter(|tally| tally.mistakes >= MIN_MISTAKES)
            else {
                return Some("was hardly ever done by mistake");
            };
            let claimed = self.page.claims_with_inherited(transaction_type);
            if page::has_way_back(&claimed) {
                (tally.corrected < MIN_CORRECTED)
                    .then_some("has a way back by the page, which has hardly ever worked")
            } else {
                let is_exact = tally.claims.keys().eq(&claimed);
                (!is_exact).then_some("has no way back by the page, but does not leave what the page says")
            }
        };
        self.page
            .transaction_types()
            .into_iter()
            .filter_map(|transaction_type| gap(&transaction_type).map(|gap| (transaction_type, gap)))
            .collect()
    }

    /// The transaction types, senders, conditions and remainders that a row names, although no mistake has
    /// needed them.
    fn unneeded_claims(&self) -> Vec<String> {
        let mut unneeded = Vec::new();
        for Row { mistakes, claims, .. } in &self.page.rows {
            let tallies = mistakes.iter().filter_map(|transaction_type| self.tallies.get(transaction_type));
            let happened: BTreeSet<Claim> = tallies.flat_map(|tally| tally.claims.keys().cloned()).collect();
            let describe = |claim| format!("the row of `{}` does not need {claim:?}", mistakes.join("`, `"));
            unneeded.extend(claims.difference(&happened).map(describe));
        }
        unneeded
    }
}

/// The transaction types and the senders of a correction.
fn claims_of_transactions(corrected: &LedgerCopy) -> BTreeSet<Claim> {
    let claims = |(caller, call): &(ledger::Caller, ledger::Call)| {
        [Claim::Sender(page::kind_of(caller)), Claim::TransactionType(snake_case(call.name()))]
    };
    corrected.sent.iter().flat_map(claims).collect()
}

/// The differences between a corrected ledger and one without the mistake.
fn what_stays(wanted: &Facts, without: &mut LedgerCopy, corrected: &mut LedgerCopy) -> Vec<Difference> {
    let mut stays = facts::differences(wanted, &facts::observe(corrected, Some(&without.state)));
    if !stays.iter().any(Difference::changes_payments) {
        stays.extend(facts::differences_of_payments(without, corrected));
    }
    stays
}
