//! Renders the status of a cluster, and finds the exit code for it.

mod exports;

use crate::cli_error::Exit;
use crate::show;
use comfy_table::Cell;
use node::raft::clocks;
use program::i18n::translate;
use proto::provinces::{node_label, province};
use proto::v1;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use textwrap::core::display_width;

/// The longest note in the table. Longer ones are printed below it.
const MAX_NOTE_WIDTH: usize = 40;

/// The exit code, which tells scripts that digests differ or that payments have stopped. For a status without
/// a failure margin, it tells them that a node is unfit.
pub fn exit(status: &v1::StatusResponse) -> Exit {
    match status {
        _ if status.compared_index > 0 && !status.digests_equal => Exit::Differs,
        v1::StatusResponse { margin: Some(margin), .. } if margin.spare < 0 => Exit::Unreachable,
        v1::StatusResponse { margin: None, nodes, .. } if nodes.iter().any(is_unfit) => Exit::Unreachable,
        _ => Exit::Done,
    }
}

/// True if there is a reason why the cluster cannot count on a node. The reason may be one that only a later
/// version knows.
fn is_unfit(node: &v1::NodeStatus) -> bool {
    node.fitness > i32::from(v1::Fitness::Fit)
}

/// Formats the status.
pub fn render(status: &v1::StatusResponse) -> String {
    if status.nodes.is_empty() {
        return headline(status);
    }
    let mut lines = vec![headline(status), nodes(status)];
    lines.extend(describe_versions(status));
    lines.extend(status.autopilot.as_ref().map(|settings| describe_autopilot(Some(settings))));
    lines.extend(describe_scrub_progress(status));
    lines.extend(quorum_advice(status));
    if status.compared_index > 0 {
        let verdict = if status.digests_equal {
            tr!("all reachable nodes hold the same state")
        } else {
            tr!(
                "THE STATES DIFFER: keep the files of all nodes; the node that differs may be the only one with some acknowledged payments"
            )
        };
        lines.push(tr!("at index {}: {verdict}", status.compared_index, verdict));
    }
    if status.scheme_not_started {
        lines.push(tr!("the scheme has not been started; next: gongji scheme start --person-key FILE"));
    }
    if !status.catching_up.is_empty() {
        let provinces = status.catching_up.join(", ");
        lines.push(tr!(
            "provinces that are catching up after the restore: {provinces}; next for each: docs/province/catch-up.md",
            provinces
        ));
    }
    if !status.provinces_without_fund.is_empty() {
        let provinces = status.provinces_without_fund.join(", ");
        lines.push(tr!(
            "no prepayment fund, so the hard stop does not count for provinces {provinces}",
            provinces
        ));
    }
    if let Some(ahead_ms) = ledger_ahead_ms(status).filter(|ahead_ms| clocks::is_skewed(*ahead_ms)) {
        let ahead = translate(&clocks::describe_skew(ahead_ms));
        lines.push(tr!(
            "ledger time is {ahead} of the time of day; next: read \"Clocks\" in docs/operator/operation.md",
            ahead
        ));
    }
    lines.extend(exports::render(&status.exports));
    lines.join("\n")
}

/// Names each program that the nodes run, and the rule level in force.
fn describe_versions(status: &v1::StatusResponse) -> Vec<String> {
    let mut programs: BTreeMap<(&str, &str, u32), Vec<String>> = BTreeMap::new();
    for node in status.nodes.iter().filter(|node| !node.version.is_empty()) {
        programs
            .entry((&node.version, &node.commit, node.known_rule_level))
            .or_default()
            .push(node.node.to_string());
    }
    let is_mixed = programs.len() > 1;
    let lines = programs.into_iter().map(|((version, commit, level), nodes)| {
        let program = match commit {
            "" => tr!("gongji {version}, knows rule level {level}", version, level),
            _ => tr!("gongji {version}, commit {commit}, knows rule level {level}", version, commit, level),
        };
        if is_mixed { tr!("{program}: on {nodes}", program, nodes.join(", ")) } else { program }
    });
    let in_force = (status.rule_level > u32::from(ledger::level::BEFORE_GENESIS))
        .then(|| tr!("rules of level {} are in force", status.rule_level));
    lines.chain(in_force).collect()
}

/// Describes the settings of the autopilot, or says that it is off.
pub fn describe_autopilot(settings: Option<&v1::Autopilot>) -> String {
    let Some(settings) = settings else { return tr!("the autopilot is off") };
    let time = |ms| translate(&clocks::describe_duration(ms));
    let list = |nodes: &[v1::EligibleNode]| {
        nodes.iter().map(|eligible| eligible.node.to_string()).collect::<Vec<_>>().join(", ")
    };
    let mut lines = vec![
        tr!(
            "the autopilot is on: it replaces a voter after {absence} of absence, by a learner that has been sound for {steady}",
            time(settings.replace_after_ms),
            time(settings.steady_for_ms)
        ),
        tr!("nodes that may vote: {}", list(&settings.may_vote)),
    ];
    let mut preferred = settings.may_vote.clone();
    preferred.retain(|eligible| eligible.lead_priority > 0);
    preferred.sort_by_key(|eligible| Reverse(eligible.lead_priority));
    if !preferred.is_empty() {
        lines.push(tr!("nodes that should lead, in this order: {}", list(&preferred)));
    }
    lines.join("\n ")
}

/// The progress of the nodes that are scrubbing (checking their files for damage).
fn describe_scrub_progress(status: &v1::StatusResponse) -> Option<String> {
    let nodes = status.nodes.iter().filter(|node| (1..100).contains(&node.scrubbed_percent));
    let nodes: Vec<String> = nodes.map(|node| format!("{} {} %", node.node, node.scrubbed_percent)).collect();
    (!nodes.is_empty()).then(|| tr!("files checked for damage in this round: {}", nodes.join(", ")))
}

/// Says what to do if no further voter may fail. None if one may, or if not all voters were asked.
fn quorum_advice(status: &v1::StatusResponse) -> Option<String> {
    let voters: Vec<&v1::NodeStatus> = status.nodes.iter().filter(|node| node.voter).collect();
    let margin = status.margin.as_ref().filter(|margin| margin.voters as usize == voters.len())?;
    let labels = |is_chosen: fn(&v1::NodeStatus) -> bool| {
        voters
            .iter()
            .filter(|node| is_chosen(node))
            .map(|node| node_label(node.node))
            .collect::<Vec<_>>()
            .join(", ")
    };
    // A node that is known to be unfit runs, even if it does not answer.
    let unreachable = labels(|node| !is_reachable(node) && !is_unfit(node));
    let unfit = labels(is_unfit);
    let consequence = match margin.spare {
        1.. => return None,
        0 => tr!("payments stop if another voter fails"),
        _ => tr!("payments have stopped"),
    };
    let has_certificate_error = voters.iter().any(|node| {
        !is_reachable(node) && node.warnings().any(|warning| warning == v1::Warning::Certificate)
    });
    Some(if has_certificate_error {
        let silent = labels(|node| !is_reachable(node));
        tr!(
            "{what}; next: gongji cert show /etc/gongji/certs, on the machine of {silent}",
            consequence,
            silent
        )
    } else if !unreachable.is_empty() {
        tr!("{what}; next: systemctl restart gongji, on the machine of {silent}", consequence, unreachable)
    } else if !unfit.is_empty() {
        tr!("{what}; next: read the note on {unfit}", consequence, unfit)
    } else {
        tr!("{what}; next: gongji cluster promote NODE, so that more nodes vote", consequence)
    })
}
/// The lead of ledger time over the time of day in milliseconds: the smallest one that any node
/// reports. None if ledger time is behind.
fn ledger_ahead_ms(status: &v1::StatusResponse) -> Option<i64> {
    let up = status.nodes.iter().filter(|node| is_reachable(node) && !is_starting(node));
    up.map(|node| node.ledger_ahead_ms).min().filter(|ahead_ms| *ahead_ms > 0)
}

fn headline(status: &v1::StatusResponse) -> String {
    if !status.nodes.is_empty() && status.nodes.iter().all(is_starting) {
        return tr!("only nodes that are starting have answered");
    }
    if status.cluster.is_empty() {
        return tr!(
            "no cluster is formed yet with this node; to join one: gongji cluster replace or add-learner, at a member; only for a new ledger: gongji cluster init --voter NODE=PEER_ADDR,API_ADDR …"
        );
    }
    let short = status.cluster.split('-').next().unwrap_or_default();
    let leader = match status.leader {
        0 => tr!("no leader"),
        leader => {
            let is_unreachable_leader = |node: &v1::NodeStatus| node.node == leader && !is_reachable(node);
            let leader = node_label(leader);
            if status.nodes.iter().any(is_unreachable_leader) {
                tr!("leader {leader} (does not answer)", leader)
            } else {
                tr!("leader {leader}", leader)
            }
        }
    };
    let margin = status.margin.as_ref().map(describe_margin).unwrap_or_default();
    format!("{}  {margin}", tr!("cluster {short}…  {leader}  term {}", short, leader, status.term))
}

/// Formats the margin for failures: `need 2 of 3, 1 may fail`.
pub fn describe_margin(margin: &v1::Margin) -> String {
    let v1::Margin { voters, needed, reachable, spare, unfit } = margin;
    match spare {
        _ if *unfit > 0 && reachable >= needed => {
            let count = tr!(
                "need {needed} of {voters}, {reachable} up, {unfit} of them unfit",
                needed,
                voters,
                reachable,
                unfit
            );
            match spare {
                1.. => tr!("{count}, {spare} more may fail", count, spare),
                0 => tr!("{count}, none may fail", count),
                _ => tr!("PAYMENTS HAVE STOPPED: {count}", count),
            }
        }
        _ if *spare < 0 => {
            tr!("QUORUM LOST: need {needed} of {voters}, {reachable} up", needed, voters, reachable)
        }
        0 => tr!("need {needed} of {voters}, {reachable} up, none may fail", needed, voters, reachable),
        _ if reachable == voters => tr!("need {needed} of {voters}, {spare} may fail", needed, voters, spare),
        _ => tr!(
            "need {needed} of {voters}, {reachable} up, {spare} more may fail",
            needed,
            voters,
            reachable,
            spare
        ),
    }
}

/// Formats the table of nodes.
pub fn nodes(status: &v1::StatusResponse) -> String {
    let mut table = show::table(&[
        "node", "province", "role", "term", "index", "applied", "lag", "digest", "version", "note",
    ]);
    let mut footnotes = String::new();
    for node in &status.nodes {
        let label = if is_starting(node) { tr!("starting") } else { role_label(node.role()) };
        let up = is_reachable(node) && !is_starting(node);
        let number = |value: u64| if up { show::number(value) } else { show::number("–") };
        let area =
            province(node.node / proto::provinces::NODE_IDS_PER_PROVINCE).map_or("", |province| province.zh);
        let note = node.trouble_notes().iter().map(translate).collect::<Vec<_>>().join(&tr!("; "));
        let mut note = note.split_whitespace().collect::<Vec<_>>().join(" ");
        if note.is_empty() && up && node.digest_index != 0 && node.digest_index != node.applied_index {
            note = tr!("digest at {}", node.digest_index);
        }
        table.add_row(vec![
            Cell::new(node.node),
            Cell::new(area),
            Cell::new(label),
            number(node.term),
            number(node.last_log_index),
            number(node.applied_index),
            number(node.lag),
            Cell::new(if up { node.digest.get(..8).unwrap_or("–") } else { "–" }),
            Cell::new(if node.version.is_empty() { "–" } else { &node.version }),
            Cell::new(if display_width(&note) > MAX_NOTE_WIDTH { tr!("see below") } else { note.clone() }),
        ]);
        if display_width(&note) > MAX_NOTE_WIDTH {
            footnotes += &format!("\n {}: {note}", node_label(node.node));
        }
    }
    show::render(&table) + &footnotes
}

fn is_reachable(node: &v1::NodeStatus) -> bool {
    node.role() != v1::Role::Unreachable
}

fn is_starting(node: &v1::NodeStatus) -> bool {
    node.fitness() == v1::Fitness::Starting
}

fn role_label(role: v1::Role) -> String {
    match role {
        v1::Role::Unspecified => "?".to_owned(),
        v1::Role::Leader => tr!("leader"),
        v1::Role::Follower => tr!("follower"),
        v1::Role::Candidate => tr!("candidate"),
        v1::Role::Learner => tr!("learner"),
        v1::Role::Down => tr!("down"),
        v1::Role::Unreachable => tr!("unreachable"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status() -> v1::StatusResponse {
        let node = |node: u64, role: v1::Role| v1::NodeStatus {
            node,
            role: role.into(),
            voter: true,
            term: 3,
            applied_index: 1204,
            digest: "9af3c01e77".into(),
            digest_index: 1204,
            version: "0.1.0".into(),
            ..Default::default()
        };
        v1::StatusResponse {
            cluster: "7c1e0000-0000".into(),
            leader: 32_000_001,
            term: 3,
            margin: Some(v1::Margin { voters: 3, needed: 2, reachable: 2, spare: 0, unfit: 0 }),
            nodes: vec![
                node(32_000_001, v1::Role::Leader),
                node(11_000_001, v1::Role::Follower),
                v1::NodeStatus {
                    trouble: "connection refused".into(),
                    ..node(41_000_001, v1::Role::Unreachable)
                },
            ],
            compared_index: 1204,
            digests_equal: true,
            ..Default::default()
        }
    }

    #[test]
    fn the_page_shows_margin_digests_and_unreachable_nodes() {
        let shown = render(&status());
        let head = "cluster 7c1e0000…  leader 32000001 江苏  term 3  need 2 of 3, 2 up, none may fail";
        assert!(shown.starts_with(head), "{shown}");
        let rows: Vec<&str> = shown.lines().collect();
        assert!(rows[2].contains("江苏") && rows[2].contains("9af3c01e"), "{shown}");
        assert!(rows[4].contains("unreachable") && rows[4].contains("connection refused"), "{shown}");
        assert!(!rows[4].contains("9af3c01e"), "{shown}");
        let next = "if another voter fails; next: systemctl restart gongji, on the machine of 41000001 河南";
        assert!(shown.contains(next), "{shown}");
        assert_eq!(exit(&status()), Exit::Done);
    }

    #[test]
    fn a_voter_whose_certificate_is_refused_is_not_to_be_started() {
        let mut status = status();
        status.nodes[2].push_warnings(v1::Warning::Certificate);
        assert!(render(&status).contains("next: gongji cert show"), "{}", render(&status));
    }

    #[test]
    fn a_voter_that_runs_is_named_and_not_to_be_started() {
        let mut status = status();
        let next = "if another voter fails; next: read the note on 41000001 河南";
        status.nodes[2].set_fitness(v1::Fitness::Uncalled);
        assert!(
            render(&status).contains(next) && !render(&status).contains("systemctl"),
            "{}",
            render(&status)
        );

        status.nodes[2].set_role(v1::Role::Follower);
        status.nodes[2].set_fitness(v1::Fitness::Installing);
        status.margin = Some(v1::Margin { voters: 3, needed: 2, reachable: 3, spare: 0, unfit: 1 });
        let shown = render(&status);
        assert!(
            shown.contains("need 2 of 3, 3 up, 1 of them unfit, none may fail") && shown.contains(next),
            "{shown}"
        );
        assert_eq!(exit(&status), Exit::Done);
        let alone = |node: usize| v1::StatusResponse {
            margin: None,
            nodes: vec![status.nodes[node].clone()],
            ..status.clone()
        };
        assert_eq!((exit(&alone(0)), exit(&alone(2))), (Exit::Done, Exit::Unreachable));
    }

    #[test]
    fn the_page_names_version_commit_and_rule_level() {
        let mut status = v1::StatusResponse { rule_level: 1, ..status() };
        status.nodes.iter_mut().for_each(|node| node.known_rule_level = 1);
        let old = "gongji 0.1.0, knows rule level 1";
        assert!(
            render(&status).contains(&format!("{old}\nrules of level 1 are in force")),
            "{}",
            render(&status)
        );
        let node = &mut status.nodes[0];
        node.version = "0.3.0".into();
        node.commit = "5f1c09ab".into();
        node.known_rule_level = 4;
        let both = format!(
            "{old}: on 11000001, 41000001\ngongji 0.3.0, commit 5f1c09ab, knows rule level 4: on 32000001"
        );
        assert!(render(&status).contains(&both), "{}", render(&status));
    }

    #[test]
    fn each_note_of_a_node_is_translated_by_itself() {
        let mut status = status();
        let clock = proto::text!("clock is {}: set it (chronyc makestep)", clocks::describe_skew(-90_000));
        status.nodes[2].prepend_notes([clock]);
        let shown = program::i18n::in_chinese(|| nodes(&status));
        assert!(shown.contains("时钟慢 90 秒，请校准（chronyc makestep）；connection refused"), "{shown}");
    }

    #[test]
    fn ledger_time_that_is_ahead_is_shown() {
        let mut ahead = status();
        assert!(!render(&ahead).contains("ledger time"), "{}", render(&ahead));
        ahead.nodes.iter_mut().for_each(|node| node.ledger_ahead_ms = 3 * 86_400_000);
        assert!(
            render(&ahead).contains("ledger time is 3 days ahead of the time of day"),
            "{}",
            render(&ahead)
        );
    }

    #[test]
    fn differing_digests_and_a_lost_quorum_end_with_their_codes() {
        assert_eq!(exit(&v1::StatusResponse { digests_equal: false, ..status() }), Exit::Differs);
        let margin = Some(v1::Margin { voters: 3, needed: 2, reachable: 1, spare: -1, unfit: 1 });
        let lost = v1::StatusResponse { margin, ..status() };
        assert_eq!(exit(&lost), Exit::Unreachable);
        assert!(render(&lost).contains("QUORUM LOST: need 2 of 3, 1 up"));
    }
}
