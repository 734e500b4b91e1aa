//! Plays the autopilot in a model of a cluster, second by second, and checks each action against what really
//! happened.

use super::decision::Decision;
use super::*;
use crate::raft::consensus::Role;
use crate::raft::types::to_raft_log_id;
use crate::raft::{Member, NodeId, RaftStatus};
use proptest::prelude::*;
use proto::v1::{self as pb, Fitness, Warning};
use state::LogId;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::time::Instant;

/// The members. The first five vote at the start. The sixth shares its province with the second.
const NODES: [NodeId; 9] = [
    11_000_001, 12_000_001, 13_000_001, 14_000_001, 15_000_001, 12_000_002, 21_000_001, 22_000_001,
    23_000_001,
];
const REPLACE_AFTER_S: u64 = 6;
const STEADY_FOR_S: u64 = 3;

/// The true state of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Health {
    Sound,
    Down,
    Behind,
    Unfit,
    Warned(Warning),
}

impl Health {
    fn counts_for_quorum(self) -> bool {
        matches!(self, Health::Sound | Health::Warned(_))
    }
}

#[derive(Clone, Copy, Debug)]
enum Event {
    Wait(u64),
    Become(NodeId, Health),
    /// A node restarts between two samples.
    Restart(NodeId),
    Elect(NodeId),
    /// The leader's process is paused for a minute.
    Pause,
    /// An operator changes the addresses of a member.
    Move,
    /// The next change of the voters stops after its first step.
    Interrupt,
}

struct Model {
    settings: AutopilotSettings,
    start: Instant,
    second: u64,
    leader: NodeId,
    term: u64,
    voters: BTreeSet<NodeId>,
    old_voters: BTreeSet<NodeId>,
    membership: LogId,
    health: BTreeMap<NodeId, Health>,
    /// Calls from the first node of each pair to the second one fail.
    broken_links: Vec<(NodeId, NodeId)>,
    started: BTreeMap<NodeId, i64>,
    autopilots: BTreeMap<NodeId, AutopilotStatus>,
    history: Option<History>,
    is_interrupting: bool,
    /// The last second in which each node was not sound, or has started.
    last_unsound: BTreeMap<NodeId, u64>,
    /// The last second in which each node counted for the quorum.
    last_present: BTreeMap<NodeId, u64>,
    /// The second since which the leader has run without a pause.
    watching_since: u64,
    members_changed: u64,
    actions: Vec<Action>,
    last_decision: Decision,
}

impl Model {
    /// A sound cluster whose first node leads. `may_vote` has the nodes with their priorities.
    fn new(may_vote: impl IntoIterator<Item = (NodeId, u32)>) -> Model {
        let voters = BTreeSet::from_iter(NODES[..5].iter().copied());
        Model {
            settings: AutopilotSettings {
                may_vote: may_vote.into_iter().collect(),
                replace_after: Duration::from_secs(REPLACE_AFTER_S),
                steady_for: Duration::from_secs(STEADY_FOR_S),
            },
            start: Instant::now(),
            second: 0,
            leader: NODES[0],
            term: 1,
            old_voters: voters.clone(),
            voters,
            membership: LogId { term: 1, node: NODES[0], index: 1 },
            health: NODES.map(|node| (node, Health::Sound)).into(),
            broken_links: Vec::new(),
            started: NODES.map(|node| (node, 0)).into(),
            autopilots: NODES.map(|node| (node, AutopilotStatus::default())).into(),
            history: None,
            is_interrupting: false,
            last_unsound: NODES.map(|node| (node, 0)).into(),
            last_present: NODES.map(|node| (node, 0)).into(),
            watching_since: 0,
            members_changed: 0,
            actions: Vec::new(),
            last_decision: Decision::default(),
        }
    }

    fn play(&mut self, events: impl IntoIterator<Item = Event>) -> &mut Model {
        for event in events {
            match event {
                Event::Wait(seconds) => (0..seconds).for_each(|_| self.step()),
                Event::Become(node, _) | Event::Restart(node) if node == self.leader => {}
                Event::Become(node, health) => drop(self.health.insert(node, health)),
                Event::Restart(node) => self.restart(node),
                Event::Elect(node) => self.elect(node),
                Event::Pause => {
                    self.second += 60;
                    self.watching_since = self.second;
                }
                Event::Move if self.voters == self.old_voters => self.write_membership(),
                Event::Move => {}
                Event::Interrupt => self.is_interrupting = true,
            }
        }
        self
    }

    fn restart(&mut self, node: NodeId) {
        *self.started.entry(node).or_default() += 1;
        self.autopilots.insert(node, AutopilotStatus::default());
        self.last_unsound.insert(node, self.second);
    }

    fn elect(&mut self, node: NodeId) {
        let may_campaign = self.voters.contains(&node) || self.old_voters.contains(&node);
        if may_campaign && self.health[&node] == Health::Sound {
            self.leader = node;
            self.term += 1;
            self.watching_since = self.second;
        }
    }

    fn write_membership(&mut self) {
        self.membership = LogId { term: self.term, node: self.leader, index: self.membership.index + 1 };
        self.members_changed = self.second;
    }

    /// The number of voters that may still fail. During a change, both the old and the new ones need a
    /// majority.
    fn spare(&self) -> i64 {
        let spare = |voters: &BTreeSet<NodeId>| {
            let up = voters.iter().filter(|voter| self.health[*voter].counts_for_quorum()).count();
            up as i64 - (voters.len() / 2 + 1) as i64
        };
        spare(&self.voters).min(spare(&self.old_voters))
    }

    fn status(&self, node: NodeId) -> RaftStatus {
        const LAST_LOG: u64 = 10_000;
        let members = NODES.map(|node| (node, Member::default())).into();
        let matched = |node: NodeId| if self.health[&node] == Health::Behind { 0 } else { LAST_LOG };
        RaftStatus {
            node,
            role: if node == self.leader { Role::Leader } else { Role::Follower },
            term: self.term,
            leader: Some(self.leader),
            last_log: LAST_LOG,
            committed: LAST_LOG,
            applied: LAST_LOG,
            snapshot: 0,
            purged: 0,
            voters: self.voters.clone(),
            old_voters: self.old_voters.clone(),
            joint: self.voters != self.old_voters,
            membership: Some(to_raft_log_id(self.membership)),
            members: with_settings(members, Some(&self.settings)),
            matched: NODES.map(|node| (node, matched(node))).into(),
            responsive: NODES.into_iter().filter(|node| self.health[node] != Health::Down).collect(),
        }
    }

    fn report(&mut self, node: NodeId, now: Instant) -> pb::NodeStatusResponse {
        let mut status = pb::NodeStatus { started_at: Some(Default::default()), ..Default::default() };
        status.started_at.iter_mut().for_each(|at| at.seconds = self.started[&node]);
        status.set_fitness(if self.health[&node] == Health::Unfit {
            Fitness::DiskHangs
        } else {
            Fitness::Fit
        });
        if let Health::Warned(warning) = self.health[&node] {
            status.push_warnings(warning);
        }
        let raft_status = self.status(node);
        let led_ago = self.autopilots.entry(node).or_default().observe_lead(now, &raft_status);
        let led_ago_ms = led_ago.map(|ago| ago.as_millis() as u64);
        let fails = |to: &NodeId| self.health[to] == Health::Down || self.broken_links.contains(&(node, *to));
        let unreachable = NODES.into_iter().filter(fails).collect();
        pb::NodeStatusResponse { status: Some(status), led_ago_ms, unreachable, ..Default::default() }
    }

    /// Lets a second pass, in which the leader takes a sample and acts.
    fn step(&mut self) {
        self.second += 1;
        let now = self.start + Duration::from_secs(self.second);
        let mut reports = MemberStatuses::new();
        for (node, health) in self.health.clone() {
            if health != Health::Sound {
                self.last_unsound.insert(node, self.second);
            }
            if health.counts_for_quorum() {
                self.last_present.insert(node, self.second);
            }
            if health != Health::Down {
                reports.insert(node, self.report(node, now));
            }
        }
        let led_ago = reports.remove(&self.leader).and_then(|own| own.led_ago_ms).map(Duration::from_millis);
        let history = History::after(self.history.take(), now, self.status(self.leader), &reports, led_ago);
        self.last_decision = decide(&self.settings, &history);
        self.history = Some(history);

        if let Some(action) = self.last_decision.action {
            self.check(action);
            self.execute(action);
        }
    }

    /// Panics if an action breaks a promise.
    fn check(&self, action: Action) {
        let since = |second: u64| self.second - second;
        let is_steady =
            |node: NodeId| since(self.last_unsound[&node].max(self.watching_since)) > STEADY_FOR_S;
        let is_settled = self.voters == self.old_voters && since(self.members_changed) > STEADY_FOR_S;
        let is_right = match action {
            Action::Replace { voter, learner } => {
                let is_absent = since(self.last_present[&voter].max(self.watching_since)) > REPLACE_AFTER_S;
                let is_eligible =
                    self.settings.may_vote.contains_key(&learner) && !self.voters.contains(&learner);
                is_settled && is_absent && self.voters.contains(&voter) && is_eligible && is_steady(learner)
            }
            Action::HandOver { to } if !self.voters.contains(&self.leader) => self.voters.contains(&to),
            Action::HandOver { to } => {
                let is_better = self.settings.lead_priority(to) > self.settings.lead_priority(self.leader);
                is_settled && is_better && self.voters.contains(&to) && is_steady(to)
            }
            Action::Finish => self.voters != self.old_voters,
        };
        assert!(is_right, "{action:?} in second {}", self.second);
    }

    fn execute(&mut self, action: Action) {
        self.actions.push(action);
        let spare_before = self.spare();
        match action {
            Action::HandOver { to } => return self.elect(to),
            Action::Replace { voter, learner } => {
                self.voters.remove(&voter);
                self.voters.insert(learner);
            }
            Action::Finish => {}
        }
        self.write_membership();
        let spare_between = self.spare();
        if !std::mem::take(&mut self.is_interrupting) {
            self.old_voters = self.voters.clone();
        }
        assert!(spare_before <= spare_between && spare_between <= self.spare(), "{action:?} costs a voter");
        assert_eq!(self.voters.len(), 5);
    }
}

fn any_event() -> impl Strategy<Value = Event> {
    let node = || prop::sample::select(&NODES[..]);
    let warnings = [Warning::Clock, Warning::Disk, Warning::Damage, Warning::Copy].map(Health::Warned);
    let health = prop_oneof![
        3 => Just(Health::Sound),
        2 => Just(Health::Down),
        2 => prop::sample::select([&[Health::Behind, Health::Unfit][..], &warnings].concat()),
    ];
    prop_oneof![
        8 => (1..10u64).prop_map(Event::Wait),
        8 => (node(), health).prop_map(|(node, health)| Event::Become(node, health)),
        2 => node().prop_map(Event::Restart),
        2 => node().prop_map(Event::Elect),
        2 => prop::sample::select(&[Event::Pause, Event::Move, Event::Interrupt][..]),
    ]
}

fn any_history() -> impl Strategy<Value = Vec<Event>> {
    prop::collection::vec(any_event(), 0..50)
}

fn any_priorities() -> impl Strategy<Value = BTreeMap<NodeId, u32>> {
    prop::collection::btree_map(prop::sample::select(&NODES[..]), 0..3u32, 1..12)
}

fn seeded_config() -> ProptestConfig {
    let seed = fuzz::test_seed();
    println!("replay: GONGJI_TEST_SEED={seed} cargo test --workspace --lib autopilot::");
    let rng_seed = proptest::test_runner::RngSeed::Fixed(seed);
    ProptestConfig { cases: 128, rng_seed, failure_persistence: None, ..ProptestConfig::default() }
}

proptest! {
    #![proptest_config(seeded_config())]

    #[test]
    fn every_action_keeps_the_promises_and_the_cluster_comes_to_rest(
        may_vote in any_priorities(),
        events in any_history(),
    ) {
        let mut model = Model::new(may_vote);
        model.play(events).play([Event::Wait(120)]);
        let actions = model.actions.len();
        model.play([Event::Wait(40)]);
        prop_assert_eq!(model.actions.len(), actions, "it flaps");
        prop_assert_eq!(&model.voters, &model.old_voters, "a change stays half done");

        // Every voter that is still absent is reported, and only for a reason.
        let absent = model.voters.iter().copied().filter(|voter| !model.health[voter].counts_for_quorum());
        prop_assert_eq!(&model.last_decision.without_candidate, &BTreeSet::from_iter(absent));
        let could_vote = |node: &NodeId| !model.voters.contains(node) && model.health[node] == Health::Sound;
        let has_candidate = model.settings.may_vote.keys().any(could_vote);
        prop_assert!(!has_candidate || model.last_decision.without_candidate.is_empty());

        let sound_voters = model.voters.iter().filter(|voter| model.health[*voter] == Health::Sound);
        let best = sound_voters.map(|voter| model.settings.lead_priority(*voter)).max();
        prop_assert!(best <= Some(model.settings.lead_priority(model.leader)));
    }
}

fn all_may_vote() -> Model {
    Model::new(NODES.map(|node| (node, 0)))
}

#[test]
fn a_replaced_voter_comes_back_as_a_learner_and_stays_one() {
    let mut model = all_may_vote();
    model.play([Event::Become(NODES[4], Health::Down), Event::Wait(REPLACE_AFTER_S)]);
    assert_eq!(model.actions, []);
    model.play([Event::Wait(1), Event::Become(NODES[4], Health::Sound), Event::Wait(100)]);
    // The sixth node would be the second voter of its province.
    assert_eq!(model.actions, [Action::Replace { voter: NODES[4], learner: NODES[6] }]);
}

#[test]
fn a_learner_needs_links_to_all_living_voters_in_both_directions() {
    let mut model = all_may_vote();
    model.broken_links = vec![(NODES[1], NODES[6]), (NODES[7], NODES[2])];
    model.play([Event::Become(NODES[4], Health::Down), Event::Wait(100)]);
    assert_eq!(model.actions, [Action::Replace { voter: NODES[4], learner: NODES[8] }]);
}

#[test]
fn a_new_leader_counts_from_its_election_and_finishes_the_change_of_the_last() {
    let mut model = all_may_vote();
    model.play([Event::Become(NODES[4], Health::Down), Event::Wait(REPLACE_AFTER_S), Event::Elect(NODES[1])]);
    assert_eq!(model.play([Event::Interrupt, Event::Wait(REPLACE_AFTER_S)]).actions, []);
    model.play([Event::Wait(1), Event::Elect(NODES[2]), Event::Wait(1)]);
    assert_eq!(model.actions[1..], [Action::Finish]);
}

#[test]
fn a_voter_that_wins_an_election_while_it_is_replaced_hands_over() {
    let mut model = all_may_vote();
    model.play([Event::Become(NODES[4], Health::Down), Event::Interrupt, Event::Wait(REPLACE_AFTER_S + 1)]);
    model.play([Event::Become(NODES[4], Health::Sound), Event::Elect(NODES[4]), Event::Wait(2)]);
    assert!(matches!(model.actions[1..], [Action::HandOver { .. }, Action::Finish]), "{:?}", model.actions);
}

#[test]
fn no_province_gets_half_of_the_votes() {
    let mut model = Model::new([(NODES[5], 0)]);
    model.voters = BTreeSet::from_iter(NODES[..3].iter().copied());
    model.old_voters = model.voters.clone();
    model.play([Event::Become(NODES[2], Health::Down), Event::Wait(20)]);
    assert_eq!(model.actions, []);
    assert_eq!(model.last_decision.without_candidate, BTreeSet::from([NODES[2]]));
}

#[test]
fn the_lead_returns_after_the_cooldown_or_after_a_restart() {
    let away = [Event::Wait(1), Event::Elect(NODES[1]), Event::Wait(STEADY_FOR_S * 10)];
    let back = [Action::HandOver { to: NODES[0] }];
    let mut model = Model::new([(NODES[0], 2), (NODES[2], 1)]);
    assert_eq!(model.play(away).actions, [], "not even the second choice gets it");
    assert_eq!(model.play([Event::Wait(1)]).actions, back);

    let mut model = Model::new([(NODES[0], 1)]);
    model.play([
        Event::Wait(1),
        Event::Elect(NODES[1]),
        Event::Restart(NODES[0]),
        Event::Wait(STEADY_FOR_S + 1),
    ]);
    assert_eq!(model.actions, back);
    // A node that crashes whenever it leads gets the lead once in a cooldown.
    model.play([
        Event::Wait(1),
        Event::Elect(NODES[2]),
        Event::Restart(NODES[0]),
        Event::Wait(STEADY_FOR_S * 9),
    ]);
    assert_eq!(model.actions, back);
}
