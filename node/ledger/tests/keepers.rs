//! Two laws about who moves an account's money (rules `rights-keeper` and `outside-staff`). They compare the
//! real state before and after each transaction of random histories, and do not ask the model. What no single
//! step can do, no sequence can.
//!
//! `LAWS_TRANSACTIONS` sets the size, and `LAWS_SEED` the first world.

use crate::checker::{Checker, Coverage, Thoroughness};
use crate::laws::{env_number, seed};
use crate::random::{Rng, Start, Step, TransactionType};
use ledger::command::DirectLimits;
use ledger::state::{Account, PersonNo, RelationState};
use ledger::{Call, Caller, Event, Outcome, Person, RelationId, State, Transaction, level};
use std::collections::{BTreeMap, BTreeSet};

const WORLD_LENGTH: usize = 1_500;

/// An account, and all that leads to its money.
struct Holding {
    account: Account,
    id: Person,
    /// The direct aid to which the owner's side has agreed.
    direct: Vec<(RelationId, DirectLimits)>,
    is_uncovered: bool,
}

fn holdings(state: &State) -> BTreeMap<PersonNo, Holding> {
    let mut all = BTreeMap::new();
    for (person, _, record) in state.persons.within(0..state.persons.len()) {
        let Some(account) = record.account.filter(|_| record.life().joined_to.is_none()) else { continue };
        let is_uncovered = record.life().uncovered.is_some();
        all.insert(person, Holding { account, id: state.current_id(person), direct: vec![], is_uncovered });
    }
    for (id, relation) in state.relations.iter() {
        if let RelationState::Active | RelationState::Proposed { by_donor: true, .. } = relation.state
            && let Some((direct, holding)) = relation.direct.as_ref().zip(all.get_mut(&relation.donor))
        {
            holding.direct.push((*id, direct.limits));
        }
    }
    all
}

fn has_money(account: &Account) -> bool {
    account.available.get() + account.reserved.get() + account.held.get() > 0
}

/// What another office than the keeper has done to an account, and must not have.
fn trespass(
    state: &State,
    owner: PersonNo,
    [before, after]: [&Holding; 2],
    events: &[Event],
) -> Option<&'static str> {
    let is_donor =
        |relation| state.relations.get(relation).is_some_and(|record| state.owner(record.donor) == owner);
    // Money may leave if it was given before, if it was refunded by mistake, or to return to the keeper's own
    // book.
    let allowed = events.iter().map(|event| match event {
        Event::Settled { legs, .. } => {
            legs.iter().filter(|leg| is_donor(leg.relation)).map(|leg| leg.amount.get()).sum()
        }
        Event::RefundUndone { amount, .. } => amount.get(),
        Event::AccountDebited { amount, .. }
            if state.is_area_externally_held(before.account.area, state.now) =>
        {
            amount.get()
        }
        _ => 0,
    });
    let has_applied = events
        .iter()
        .any(|event| matches!(event, Event::ApplicationMade { relation, .. } if is_donor(*relation)));
    let is_funded = has_money(&before.account) && has_money(&after.account);
    [
        (
            after.account.available.get() + allowed.sum::<u64>() < before.account.available.get(),
            "gives or spends",
        ),
        (has_applied, "applies"),
        (after.direct.iter().any(|direct| !before.direct.contains(direct)), "allows direct aid"),
        (is_funded && after.id != before.id, "changes the owner"),
        (is_funded && after.account.area != before.account.area, "takes the account"),
    ]
    .into_iter()
    .find_map(|(is_done, deed)| is_done.then_some(deed))
}

/// True if more of an externally held account can be spent than before, and no refund has brought it.
fn is_unbacked([before, after]: [&Holding; 2], events: &[Event]) -> bool {
    let payable = |holding: &Holding| if holding.is_uncovered { 0 } else { holding.account.reserved.get() };
    let refunded =
        events.iter().map(|event| if let Event::Refunded { amount, .. } = event { amount.get() } else { 0 });
    payable(after) > payable(before) + refunded.sum::<u64>()
}

#[derive(Default)]
struct Findings {
    broken: BTreeSet<&'static str>,
    first: Option<String>,
    /// The requests that were refused, because another office keeps the account.
    refused: BTreeMap<&'static str, u64>,
}

impl Findings {
    fn check(
        &mut self,
        before: &BTreeMap<PersonNo, Holding>,
        sent: &Transaction,
        events: &[Event],
        state: &State,
    ) {
        // A province that changes who keeps its accounts says so for all of them.
        let is_of_staff = !matches!(sent.call, Call::SetAccountKeeping(_))
            && (state.rule_level() < level::STAFF_DO_NOT_FUND || !sent.call.claims_frozen_money());
        for (owner, after) in &holdings(state) {
            let Some(before) = before.get(owner) else { continue };
            let area = before.account.area;
            let is_foreign = match sent.caller {
                Caller::Agency(office) => office != area && office != state.effective_area(area),
                Caller::Province(province) => province != area.province(),
                Caller::National => false,
                _ => return,
            };
            let deed = trespass(state, *owner, [before, after], events).filter(|_| is_foreign);
            let funds = is_of_staff
                && state.is_area_externally_held(area, state.now)
                && is_unbacked([before, after], events);
            for deed in deed.into_iter().chain(funds.then_some("staff fund")) {
                self.broken.insert(deed);
                self.first.get_or_insert_with(|| format!("{deed}: {sent:?} {events:?}"));
            }
        }
    }
}

/// Plays a world in which people often change their insurers, and counters do most of the work.
fn play(world: u64, level: u16, findings: &mut Findings) {
    use TransactionType::*;
    let frequency = |&(transaction_type, usual): &(TransactionType, u16)| match transaction_type {
        ActivateRules => (transaction_type, 0),
        EnrolPerson | SetInsuranceStatus => (transaction_type, 8 * usual),
        ProposeRelation | SetQuota | PayPremium | ReplaceId | MergeArea | Suspend | LiftSuspension => {
            (transaction_type, 2 * usual)
        }
        _ => (transaction_type, usual),
    };
    let mut rng = Rng::with_types(world, TransactionType::ALL.iter().map(frequency).collect());
    let policy = if level == 7 { 160 + rng.next_u64() % 16 } else { 176 + rng.next_u64() % 80 } as u8 | 3;
    let mut checker = Checker::new(Thoroughness::Quick);
    let coverage = &mut Coverage::new();
    let agreed = |result: Result<(), String>| {
        result.unwrap_or_else(|difference| panic!("world {world}: {difference}"))
    };
    agreed(checker.start(Start { bare: false, policy }, coverage));
    assert!(checker.plain.state.rule_level() >= level);

    let end = checker.answers.len() + WORLD_LENGTH;
    while checker.answers.len() < end {
        let plans = match rng.next_step() {
            Step::Entry(plans) => plans,
            Step::Flood(_) => continue,
            other => {
                agreed(checker.step(&other, coverage));
                continue;
            }
        };
        for mut plan in plans {
            if plan.caller < 96 {
                plan.caller = 190 + plan.caller / 2;
            }
            let before = holdings(&checker.plain.state);
            agreed(checker.step(&Step::Entry(vec![plan]), coverage));
            let sent = &checker.log.last().expect("an entry").1[0];
            match checker.answers.last().filter(|answer| !answer.repeated).map(|answer| &answer.outcome) {
                Some(Outcome::Done(events)) => findings.check(&before, sent, events, &checker.plain.state),
                Some(Outcome::Refused(ledger::Refusal::AccountElsewhere, _)) => {
                    *findings.refused.entry(sent.call.name()).or_default() += 1;
                }
                _ => {}
            }
        }
    }
    agreed(checker.end());
}

#[test]
fn only_the_owner_and_the_keeper_move_money() {
    let worlds = env_number("LAWS_TRANSACTIONS", 15_000).div_ceil(WORLD_LENGTH as u64);
    let mut findings = Findings::default();
    for world in (0..worlds).map(|number| seed(1).wrapping_add(number)) {
        println!(
            "replay: LAWS_SEED={world} LAWS_TRANSACTIONS=1 cargo test --workspace --test ledger keepers::only"
        );
        play(world, level::ONLY_KEEPERS_GIVE, &mut findings);
        assert_eq!(findings.first, None);
    }
    println!("refused to other offices: {:?}", findings.refused);
    assert!(worlds < 10 || !findings.refused.is_empty(), "no other office has tried anything");
}

/// See rule `earlier-offices`.
#[test]
fn both_laws_fail_at_level_7() {
    let mut findings = Findings::default();
    let wanted = BTreeSet::from(["gives or spends", "changes the owner", "staff fund"]);
    let is_found = (1..=40).any(|world| {
        play(world, 7, &mut findings);
        findings.broken.is_superset(&wanted)
    });
    assert!(is_found, "{:?}", findings.broken);
}
