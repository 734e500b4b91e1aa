//! Membership changes with the program's own commands, under load and while leaders die.

use super::fault::Fault;
use super::monitor::ActiveFault;
use super::nemesis::{FULL_JOURNAL_NODE, FaultResult, Nemesis, SERVE_TIMEOUT, VOTERS, start_behind_proxy};
use super::net::{between, from_to};
use super::proxy::Rule;
use crate::harness::wait_for;
use crate::program;
use crate::sim::coverage::Phase;
use client::v1::Role;
use rand::RngExt;
use rand::seq::IndexedRandom;
use std::time::{Duration, Instant};
use tokio::task::JoinHandle;
use tokio::time::sleep;

/// The delay of messages during a membership change. It leaves time to kill the leader in the middle.
pub const CHANGE_DELAY: Duration = Duration::from_millis(60);
/// The maximum number of attempts to kill a leader in the middle of a change.
const MAX_ATTEMPTS: u32 = 6;

/// A change between learner and voter.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RoleChange {
    Promote,
    Demote,
}

impl RoleChange {
    /// The subcommand of `gongji cluster`.
    fn command(self) -> &'static str {
        match self {
            RoleChange::Promote => "promote",
            RoleChange::Demote => "demote",
        }
    }

    fn reversed(self) -> RoleChange {
        match self {
            RoleChange::Promote => RoleChange::Demote,
            RoleChange::Demote => RoleChange::Promote,
        }
    }
}

impl Nemesis {
    /// Starts a `gongji cluster` command at a node, without the proxy.
    fn start_command(&self, node_index: usize, arguments: &[&str]) -> JoinHandle<program::CommandOutput> {
        let address = self.scenario.cluster.address(node_index);
        let mut command_line = vec!["cluster".to_owned()];
        command_line.extend(arguments.iter().map(|word| (*word).to_owned()));
        command_line.extend(["--addr".to_owned(), address]);
        tokio::task::spawn_blocking(move || program::run(command_line, b""))
    }

    async fn command(&self, node_index: usize, arguments: &[&str]) -> program::CommandOutput {
        self.start_command(node_index, arguments).await.expect("a command ends")
    }

    /// Promotes or demotes a node with a command at a follower, and kills the leader in the middle
    /// of the change. Links are slow meanwhile. A change that ends too early is undone and made
    /// again. Returns the node that got the command, and the active fault.
    async fn command_while_leader_dies(
        &mut self,
        fault: Fault,
        node_index: usize,
        change: RoleChange,
    ) -> (usize, ActiveFault) {
        let id = self.scenario.cluster.nodes[node_index].id.to_string();
        let command = change.command();
        for attempt in 1..=MAX_ATTEMPTS {
            self.wait_until_serving().await;
            let phases = self.monitor.phases();
            let (leader, others) = self.leader_and_others().await;
            let contact = others[0];
            let all = self.scenario.cluster.running();

            // Doubles the delay from the second attempt on, for changes that are too quick to be seen.
            self.proxy.set(&from_to(&all, &all), Rule::Delay(CHANGE_DELAY * attempt.min(2)));
            let running = self.start_command(contact, &[command, &id]);
            let half_done = wait_for(SERVE_TIMEOUT, format!("{command} {id} to begin"), async || {
                let half_done = self.scenario.cluster.status(leader).await.filter(|status| status.changing);
                (half_done.is_some() || running.is_finished()).then_some(half_done)
            })
            .await;

            let was_killed = half_done.is_some();
            if was_killed {
                self.scenario.cluster.kill(leader);
            }
            self.proxy.clear_rules();
            let output = running.await.expect("a command ends");

            // A command that succeeded had its answer before the leader died.
            let active = half_done.filter(|_| output.code != Some(0)).map(|status| {
                // A leader that is demoted transfers its leadership first.
                if status.role() == Role::Leader {
                    self.monitor.coverage().hit(Fault::KillLeader, Phase::Changing, 1);
                }
                self.monitor.coverage().hit(fault, Phase::Changing, 1);
                self.monitor.activate(fault, phases)
            });
            if was_killed {
                self.scenario.cluster.start_node(leader).await;
                self.scenario.cluster.leader().await;
            }
            if let Some(active) = active {
                return (contact, active);
            }
            eprintln!("{command} {id} was over before the leader could be killed: {}", output.stderr.trim());
            self.change_role(node_index, change.reversed(), contact).await;
        }
        panic!(
            "{command} {id}: no leader died in the middle of it in {MAX_ATTEMPTS} attempts, so the run proves nothing"
        );
    }

    /// The permanent learner, if it was already added.
    pub(super) fn permanent_learner(&self) -> Option<usize> {
        self.scenario.cluster.node_indexes().into_iter().find(|node_index| *node_index >= VOTERS)
    }

    /// Adds a machine as a learner, and waits until it has caught up. The leader may change meanwhile.
    pub(super) async fn join_learner(&mut self) -> usize {
        let node_index = self.scenario.cluster.add_node();
        let phases = self.monitor.phases();
        start_behind_proxy(&mut self.scenario.cluster, &self.proxy, &self.monitor, node_index).await;
        let member = self.scenario.cluster.member(node_index);
        let member_flag = format!("{}={},{}", member.node, member.peer_address, member.api_address);
        let others = self.scenario.cluster.others(node_index);
        let add: [&str; 3] = ["add-learner", &member_flag, "--wait"];
        let adding = self.start_command(others[0], &add);
        // The node knows a leader only after it was added.
        wait_for(SERVE_TIMEOUT, "a learner that knows a leader", async || {
            if self.scenario.cluster.status(node_index).await.is_some_and(|status| status.leader != 0) {
                return Some(());
            }
            if adding.is_finished() {
                self.command(others[0], &add).await;
            }
            None
        })
        .await;

        let _active = self.monitor.activate(Fault::LearnerAdded, phases);
        self.background_faults(Fault::LearnerAdded, &others).await;
        let mut output = adding.await.expect("a command ends");
        let started = Instant::now();
        while output.code != Some(0) {
            assert!(started.elapsed() < SERVE_TIMEOUT, "add-learner: {}", output.stderr);
            eprintln!("add-learner again: {}", output.stderr.trim());
            output = self.command(others[0], &add).await;
        }
        self.wait_until_caught_up(node_index).await;
        self.readers.add(&self.scenario.cluster, node_index);
        node_index
    }

    /// Deletes a voter's disk, or reverts it to an older copy. The voter must refuse to take part, and
    /// another machine replaces it.
    pub(super) async fn lose_data(&mut self, fault: Fault) -> FaultResult {
        let node_index = self.random_follower().await;
        let mut copy = None;
        if fault == Fault::OldCopy {
            self.scenario.cluster.terminate(node_index).await;
            copy = Some(self.scenario.cluster.copy_data(node_index, &format!("old-{node_index}")));
            self.restart_node(node_index).await;
            self.wait_for_answers(50, "since the copy").await;
        }
        self.wait_until_serving().await;
        let phases = self.monitor.phases();
        let cluster = &mut self.scenario.cluster;
        cluster.kill(node_index);
        let data = cluster.nodes[node_index].data.clone();
        std::fs::remove_dir_all(&data).expect("the disk is lost");
        if let Some(copy) = copy {
            std::fs::rename(copy, &data).expect("the copy is put back");
        }
        let exit = match cluster.try_start_node(node_index).await {
            Err(exit) => exit,
            Ok(()) => cluster.wait_for_exit(node_index).await,
        };
        assert_eq!(exit.code, Some(9), "a voter that has lost its data takes part:\n{}", exit.stderr);

        let active = self.monitor.activate(fault, phases);
        self.wait_for_answers(50, "without the voter that has lost its data").await;
        let others = self.scenario.cluster.running();
        self.background_faults(fault, &others).await;
        drop(active);

        self.readers.remove(node_index);
        let lost = self.scenario.cluster.nodes[node_index].id.to_string();
        self.scenario.cluster.replace_machine(node_index);
        self.scenario.cluster.start_node(node_index).await;
        let member = self.scenario.cluster.member(node_index);
        let member_flag = format!("{}={},{}", member.node, member.peer_address, member.api_address);
        wait_for(SERVE_TIMEOUT, "another machine in its place", async || {
            let output = self.command(others[0], &["replace", &lost, &member_flag]).await;
            (output.code == Some(0)).then_some(())
        })
        .await;
        self.wait_until_caught_up(node_index).await;
        self.readers.add(&self.scenario.cluster, node_index);
        Ok(())
    }

    /// Adds a learner. If there is one already, removes the new one again.
    pub(super) async fn add_learner(&mut self) -> FaultResult {
        let has_one = self.permanent_learner().is_some();
        let node_index = self.join_learner().await;
        if has_one {
            self.wait_until_removed(node_index, FULL_JOURNAL_NODE).await;
            self.retire(node_index);
        }
        Ok(())
    }

    /// Waits until a node is no longer a member.
    pub(super) async fn wait_until_removed(&self, node_index: usize, contact: usize) {
        let id = self.scenario.cluster.nodes[node_index].id;
        wait_for(SERVE_TIMEOUT, "a member to be removed", async || {
            let overview = self.scenario.cluster.overview(contact).await?;
            if overview.nodes.iter().all(|status| status.node != id) {
                return Some(());
            }
            self.command(contact, &["remove", &id.to_string()]).await;
            None
        })
        .await;
    }

    /// Switches off a removed node, and stops watching it.
    pub(super) fn retire(&mut self, node_index: usize) {
        self.monitor.remove(&self.scenario.cluster.nodes[node_index].clients);
        self.readers.remove(node_index);
        self.scenario.cluster.retire(node_index);
    }

    /// Repeats the command at `contact` until a node has its new role, and no change is running.
    pub(super) async fn change_role(&self, node_index: usize, change: RoleChange, contact: usize) {
        let command = change.command();
        let should_vote = change == RoleChange::Promote;
        let id = self.scenario.cluster.nodes[node_index].id;
        wait_for(SERVE_TIMEOUT, format!("{command} {id} to be done"), async || {
            let overview = self.scenario.cluster.overview(contact).await?.nodes;
            let voter = overview.iter().find(|status| status.node == id)?.voter;
            let changing = overview.iter().any(|status| status.changing);
            if voter == should_vote && !changing {
                return Some(());
            }
            self.command(contact, &[command, &id.to_string()]).await;
            None
        })
        .await;
    }

    /// Promotes the learner, and kills the leader in the middle.
    pub(super) async fn promote(&mut self) -> FaultResult {
        let node_index = match self.permanent_learner() {
            Some(node_index) => node_index,
            None => self.join_learner().await,
        };
        let (contact, active) =
            self.command_while_leader_dies(Fault::Promoted, node_index, RoleChange::Promote).await;
        self.change_role(node_index, RoleChange::Promote, contact).await;
        self.scenario.cluster.settings.voters = VOTERS + 1;
        self.background_faults(Fault::Promoted, &self.scenario.cluster.running()).await;
        drop(active);
        Ok(())
    }

    /// Demotes a voter, perhaps the leader, kills the leader in the middle, and promotes the voter again.
    pub(super) async fn demote(&mut self) -> FaultResult {
        let mut voters: Vec<usize> = (0..VOTERS).collect();
        voters.retain(|node_index| *node_index != FULL_JOURNAL_NODE);
        let node_index = *voters.choose(&mut self.rng).expect("voters");
        let (contact, active) =
            self.command_while_leader_dies(Fault::Demoted, node_index, RoleChange::Demote).await;
        self.change_role(node_index, RoleChange::Demote, contact).await;
        self.wait_for_answers(50, "with one voter less").await;
        let others = self.scenario.cluster.others(node_index);
        self.background_faults(Fault::Demoted, &others).await;
        drop(active);
        self.change_role(node_index, RoleChange::Promote, contact).await;
        Ok(())
    }

    /// Removes a voter that is cut off and never learns of it, and kills the leader at about the same time.
    /// Then reconnects the voter. The fault is active once the node is no longer a member.
    pub(super) async fn remove(&mut self) -> FaultResult {
        let node_index = self.join_learner().await;
        let id = self.scenario.cluster.nodes[node_index].id;
        let node = id.to_string();

        // A voter cannot be removed by mistake.
        self.change_role(node_index, RoleChange::Promote, FULL_JOURNAL_NODE).await;
        // Without a leader the command fails for another reason.
        wait_for(SERVE_TIMEOUT, "an error that a voter must be demoted first", async || {
            let refused = self.command(FULL_JOURNAL_NODE, &["remove", &node]).await;
            assert!(refused.code != Some(0), "a voter was removed: {}", refused.stderr);
            refused.stderr.contains("demote").then_some(())
        })
        .await;
        let others = self.scenario.cluster.others(node_index);
        self.proxy.set(&between(&[node_index], &others), Rule::Refuse);
        self.change_role(node_index, RoleChange::Demote, FULL_JOURNAL_NODE).await;

        // The removal is a single log entry, so no status shows it half done. The leader dies at a
        // random moment near it.
        let leader = self.scenario.cluster.leader().await;
        let contact = *others.iter().find(|other| **other != leader).expect("five nodes or more");
        self.proxy.set(&from_to(&others, &others), Rule::Delay(CHANGE_DELAY));
        let removing = self.start_command(contact, &["remove", &node]);
        sleep(CHANGE_DELAY.mul_f64(self.rng.random_range(0.0..6.0))).await;
        self.scenario.cluster.kill(leader);
        self.proxy.set(&from_to(&others, &others), Rule::Forward);
        removing.await.expect("a command ends");
        self.scenario.cluster.start_node(leader).await;
        self.scenario.cluster.leader().await;
        self.wait_until_removed(node_index, contact).await;

        // A removed node does not count for the phase of the cluster.
        self.monitor.remove(&self.scenario.cluster.nodes[node_index].clients);
        let active = self.monitor.activate(Fault::Removed, self.monitor.phases());
        // The node believes that it is a voter, and starts elections. The others must ignore it.
        self.proxy.clear_rules();
        self.wait_for_answers(500, "while a removed node starts elections").await;
        self.background_faults(Fault::Removed, &others).await;
        drop(active);
        self.retire(node_index);
        Ok(())
    }
}
