//! `gongji upgrade`: puts the rules of a new version into force once all nodes have it.

use crate::cli_error::{CliError, Exit};
use crate::language;
use crate::provinces::node_label;
use crate::remote::connect::{Nodes, reach};
use crate::show;
use client::trust::Purpose;
use client::{Caller, Outcome};
use proto::v1::{self, Role};
use std::collections::BTreeMap;

/// The commands of `gongji upgrade`.
#[derive(Debug, clap::Subcommand)]
pub enum UpgradeCommand {
    /// Shows the versions of all nodes, and the rules that they know
    Status {
        #[command(flatten)]
        nodes: Nodes,
    },
    /// Puts the newest rules that all nodes know into force. After that, no node can go back to a
    /// version without them. Needs the certificate of the national agency
    Finalize {
        #[command(flatten)]
        nodes: Nodes,
        /// Do not wait for a node that is down. It can start only after its own upgrade; repeat it
        #[arg(long = "without", value_name = "NODE")]
        without: Vec<u64>,
    },
}

pub async fn run(command: UpgradeCommand) -> Result<Exit, CliError> {
    match command {
        UpgradeCommand::Status { nodes } => {
            let status = ask(&nodes).await?;
            show::line(page(&status));
            match newest(&status, &[]) {
                Ok(level) if level > status.rule_level => show::next("gongji upgrade finalize"),
                Ok(_) => {}
                Err(problem) => show::next(problem.next),
            }
        }
        UpgradeCommand::Finalize { nodes, without } => {
            let status = ask(&nodes).await?;
            let level = newest(&status, &without)?;
            if level <= status.rule_level {
                show::line(tr!("nothing to do: {}", in_force(&status)));
                return Ok(Exit::Done);
            }
            let nation = nodes.client()?.acting_as(Caller::National);
            let level = u16::try_from(level).map_err(|why| CliError::new(Exit::Bug, why.to_string()))?;
            match nation.activate_rules(level).send().await? {
                Outcome::Done(_) => show::line(tr!("rules of level {level} are in force", level)),
                Outcome::Refused(no) => {
                    let reason = language::reason(no.reason);
                    return Err(CliError::new(Exit::Refused, reason).next(language::hint(no.reason)));
                }
                Outcome::Unknown(_) | Outcome::Reversed { .. } => {
                    let what = tr!("the outcome is unknown");
                    return Err(CliError::new(Exit::Unknown, what).next("gongji upgrade status"));
                }
            }
        }
    }
    Ok(Exit::Done)
}

async fn ask(nodes: &Nodes) -> Result<v1::StatusResponse, CliError> {
    let status = reach(nodes, Purpose::Operate).await?.status().await?;
    if status.rule_level == 0 {
        let what = tr!("the ledger has not begun");
        return Err(CliError::new(Exit::WrongCluster, what).next("gongji cluster init"));
    }
    Ok(status)
}

/// The newest level of the rules that all nodes know.
///
/// # Errors
/// A node does not answer and is not in `without`, or has an older program than the others.
fn newest(status: &v1::StatusResponse, without: &[u64]) -> Result<u32, CliError> {
    let silent = |node: &v1::NodeStatus| matches!(node.role(), Role::Unreachable | Role::Down);
    let nodes = || status.nodes.iter().filter(|node| !(silent(node) && without.contains(&node.node)));
    if let Some(node) = nodes().find(|node| silent(node)) {
        let what = tr!("{} does not answer, so its version is not known", node_label(node.node));
        let next =
            tr!("start it; or --without {}, after which it can start only with the new version", node.node);
        return Err(CliError::new(Exit::Unreachable, what).next(next));
    }
    let most = nodes().map(|node| node.known_rule_level).max().unwrap_or(0);
    match nodes().find(|node| node.known_rule_level < most) {
        Some(old) => {
            let what = tr!("{} still has version {}", node_label(old.node), old.version);
            let next = tr!("upgrade {} first", node_label(old.node));
            Err(CliError::new(Exit::WrongCluster, what).next(next))
        }
        None => Ok(most),
    }
}

/// Formats the versions, each with its nodes.
fn page(status: &v1::StatusResponse) -> String {
    let mut versions: BTreeMap<(&str, u32), Vec<u64>> = BTreeMap::new();
    for node in &status.nodes {
        versions.entry((&node.version, node.known_rule_level)).or_default().push(node.node);
    }
    let mut table = show::table(&["version", "knows rules", "nodes"]);
    for ((version, level), nodes) in versions {
        let known = match version {
            "" => [tr!("does not answer"), "–".to_owned()],
            _ => [version.to_owned(), level.to_string()],
        };
        let nodes: Vec<String> = nodes.into_iter().map(node_label).collect();
        table.add_row(known.into_iter().chain([nodes.join(", ")]));
    }
    format!("{}\n{}", in_force(status), show::text(&table))
}

fn in_force(status: &v1::StatusResponse) -> String {
    tr!("rules of level {} are in force", status.rule_level)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(node: u64, known_rule_level: u32) -> v1::NodeStatus {
        let (role, version) = match known_rule_level {
            0 => (Role::Unreachable, String::new()),
            level => (Role::Follower, format!("0.{level}.0")),
        };
        v1::NodeStatus { node, role: role.into(), version, known_rule_level, ..Default::default() }
    }

    #[test]
    fn every_node_must_know_the_rules() {
        let status = |nodes: &[v1::NodeStatus]| v1::StatusResponse {
            rule_level: 1,
            nodes: nodes.to_vec(),
            ..Default::default()
        };
        let new = node(32_000_001, 2);
        let old = node(41_000_001, 1);
        let silent = node(44_000_001, 0);
        assert_eq!(newest(&status(&[new.clone(), new.clone()]), &[]), Ok(2));
        let mixed = status(&[new.clone(), old.clone()]);
        let problem = newest(&mixed, &[41_000_001]).expect_err("one is old");
        assert!(
            problem.exit == 9 && problem.what.contains("41000001 河南 still has version 0.1.0"),
            "{problem}"
        );
        assert!(page(&mixed).contains("0.1.0    1            41000001 河南"), "{}", page(&mixed));
        let absent = status(&[new, silent]);
        let problem = newest(&absent, &[]).expect_err("one is down");
        assert!(problem.exit == 5 && problem.next.contains("--without 44000001"), "{problem}");
        assert_eq!(newest(&absent, &[44_000_001]), Ok(2));
    }
}
