//! `gongji upgrade`: puts the rules of a new version into force once all nodes have it.

use crate::cli_error::{CliError, Exit};
use crate::remote::connect::{Nodes, connect};
use crate::show;
use client::trust::Purpose;
use client::{Caller, Outcome};
use proto::v1::{self, Role};
use provinces::node_label;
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
            let status = fetch_status(&nodes).await?;
            show::line(render(&status));
            match common_rule_level(&status, &[]) {
                Ok(level) if level > status.rule_level => show::next_step("gongji upgrade finalize"),
                Ok(_) => {}
                Err(error) => show::next_step(error.next),
            }
        }
        UpgradeCommand::Finalize { nodes, without } => {
            let status = fetch_status(&nodes).await?;
            let level = common_rule_level(&status, &without)?;
            if level <= status.rule_level {
                show::line(tr!("nothing to do: {}", in_force(&status)));
                return Ok(Exit::Done);
            }
            let nation = nodes.client()?.acting_as(Caller::National);
            let level = u16::try_from(level).map_err(|error| CliError::new(Exit::Bug, error.to_string()))?;
            match nation.activate_rules(level).send().await? {
                Outcome::Done(_) => show::line(tr!("rules of level {level} are in force", level)),
                Outcome::Refused(refusal) => {
                    let reason = i18n::reason(refusal.reason);
                    return Err(CliError::new(Exit::Refused, reason).next(i18n::hint(refusal.reason)));
                }
                Outcome::Unknown(_) | Outcome::Reversed { .. } => {
                    let message = tr!("the outcome is unknown");
                    return Err(CliError::new(Exit::Unknown, message).next("gongji upgrade status"));
                }
            }
        }
    }
    Ok(Exit::Done)
}

async fn fetch_status(nodes: &Nodes) -> Result<v1::StatusResponse, CliError> {
    let status = connect(nodes, Purpose::Operate).await?.status().await?;
    if status.rule_level == u32::from(ledger::level::BEFORE_GENESIS) {
        let message = tr!("the ledger has not begun");
        return Err(CliError::new(Exit::WrongCluster, message).next("gongji cluster init"));
    }
    Ok(status)
}

/// The newest level of the rules that all nodes know.
///
/// # Errors
/// A node does not answer and is not in `without`, or has an older program than the others.
fn common_rule_level(status: &v1::StatusResponse, without: &[u64]) -> Result<u32, CliError> {
    let is_down = |node: &v1::NodeStatus| matches!(node.role(), Role::Unreachable | Role::Down);
    let nodes = || status.nodes.iter().filter(|node| !(is_down(node) && without.contains(&node.node)));
    if let Some(node) = nodes().find(|node| is_down(node)) {
        let message = tr!("{} does not answer, so its version is not known", node_label(node.node));
        let next =
            tr!("start it; or --without {}, after which it can start only with the new version", node.node);
        return Err(CliError::new(Exit::Unreachable, message).next(next));
    }
    let max_level = nodes().map(|node| node.known_rule_level).max().unwrap_or(0);
    match nodes().find(|node| node.known_rule_level < max_level) {
        Some(old) => {
            let message = tr!("{} still has version {}", node_label(old.node), old.version);
            let next = tr!("upgrade {} first", node_label(old.node));
            Err(CliError::new(Exit::WrongCluster, message).next(next))
        }
        None => Ok(max_level),
    }
}

/// Formats the versions, each with its nodes.
fn render(status: &v1::StatusResponse) -> String {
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
    format!("{}\n{}", in_force(status), show::render(&table))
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
        let is_down = node(44_000_001, 0);
        assert_eq!(common_rule_level(&status(&[new.clone(), new.clone()]), &[]), Ok(2));
        let mixed = status(&[new.clone(), old.clone()]);
        let error = common_rule_level(&mixed, &[41_000_001]).expect_err("one is old");
        assert!(error.exit == 9 && error.what.contains("41000001 河南 still has version 0.1.0"), "{error}");
        assert!(render(&mixed).contains("0.1.0    1            41000001 河南"), "{}", render(&mixed));
        let absent = status(&[new, is_down]);
        let error = common_rule_level(&absent, &[]).expect_err("one is down");
        assert!(error.exit == 5 && error.next.contains("--without 44000001"), "{error}");
        assert_eq!(common_rule_level(&absent, &[44_000_001]), Ok(2));
    }
}
