//! `gongji upgrade`: puts the rules of a new version into force once all nodes have it.

use crate::cli_error::{CliError, Exit};
use crate::connect::{Nodes, connect};
use crate::person_key::read_first_key;
use crate::scheme::key::{self, require_done};
use crate::scheme::start::has_money;
use crate::scheme::tariffs::{list_missing_tariffs, registered_provinces};
use crate::show;
use client::trust::Purpose;
use client::{Caller, Client, Prepared};
use ledger::level;
use proto::provinces::node_label;
use proto::v1::{self, Role};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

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
        /// The file with the pseudonymisation key; needed until the ledger has its fingerprint
        #[arg(long, value_name = "FILE")]
        person_key: Option<PathBuf>,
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
        UpgradeCommand::Finalize { nodes, without, person_key } => {
            finalize(&nodes, &without, person_key.as_deref()).await?
        }
    }
    Ok(Exit::Done)
}

/// Activates the newest rule level, and records the data that it requires. A second run completes an
/// interrupted one.
async fn finalize(nodes: &Nodes, without: &[u64], key: Option<&Path>) -> Result<(), CliError> {
    let status = fetch_status(nodes).await?;
    let newest = common_rule_level(&status, without)?;
    let is_newer = newest > status.rule_level;
    if !is_newer && key.is_none() && !status.scheme_not_started {
        show::line(tr!("nothing to do: {}", describe_rule_level(&status)));
        return Ok(());
    }
    let newest = u16::try_from(newest).map_err(|error| CliError::new(Exit::Bug, error.to_string()))?;
    let nation = nodes.client()?.acting_as(Caller::National);
    let lacks_key = newest >= level::PERSON_KEYS && nation.person_keys().await?.value.fingerprints.is_empty();
    let key = match key {
        Some(path) if lacks_key => Some(read_first_key(path, &nation).await?),
        None if lacks_key => {
            return Err(CliError::usage(tr!("the ledger does not know the pseudonymisation key yet"))
                .next("gongji upgrade finalize --person-key FILE"));
        }
        _ => None,
    };

    if is_newer {
        let mut transactions = vec![nation.activate_rules(newest).prepare()];
        if (status.rule_level + 1..=newest.into()).contains(&level::KEEPING_IS_CHOSEN.into()) {
            transactions.extend(prepare_account_keeping(&nation, status.rule_level).await?);
        }
        for outcome in nation.submit_batch(&transactions).await {
            require_done(outcome?)?;
        }
        show::line(tr!("rules of level {level} are in force", newest));
        if (status.rule_level + 1..=newest.into()).contains(&level::PREMIUMS_NEED_TARIFF.into()) {
            list_missing_tariffs(&nation).await?;
        }
    } else if key.is_none() {
        show::line(tr!("nothing to do: {}", describe_rule_level(&status)));
    }
    if let Some(key) = key {
        key::record(&nation, &[key]).await?;
    }
    Ok(())
}

/// Chooses ledger-held accounts for each undecided province with money in the ledger. Sent in the
/// activation's batch, so no credit is refused in between.
async fn prepare_account_keeping(nation: &Client, in_force: u32) -> Result<Vec<Prepared>, CliError> {
    let mut choices = Vec::new();
    for v1::Province { province, keeping_versions: versions, .. } in registered_provinces(nation).await? {
        let now = node::host::clock::time_of_day();
        let has_begun = |version: &v1::AccountKeepingVersion| {
            version
                .effective
                .and_then(|time| time.try_into().ok())
                .is_some_and(|time: std::time::SystemTime| time <= now)
        };
        if !versions.iter().any(has_begun) && has_money(nation, &province).await? {
            choices.push(nation.set_account_keeping(province, UNIX_EPOCH, false).prepare());
        }
    }
    if in_force < level::EXTERNAL_ACCOUNTS.into() {
        // Below this rule level, the nodes refuse `set_account_keeping`.
        require_done(nation.activate_rules(level::EXTERNAL_ACCOUNTS).send().await?)?;
    }
    Ok(choices)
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
    format!("{}\n{}", describe_rule_level(status), show::render(&table))
}

fn describe_rule_level(status: &v1::StatusResponse) -> String {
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
