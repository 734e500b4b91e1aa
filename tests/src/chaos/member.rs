//! Membership changes with the program's own commands, under load and while leaders die.

use super::fault::Fault;
use super::monitor::ActiveFault;
use super::net::{between, from_to};
use super::pass::{FULL_JOURNAL, FaultResult, Pass, SERVE_MAX, VOTERS, start_behind_proxy};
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

/// The delay of messages during a membership change. It leaves time to kill the leader in the
/// middle.
pub const CHANGE_DELAY: Duration = Duration::from_millis(60);
/// The most attempts to kill a leader in the middle of a change.
const TRIES: u32 = 6;

impl Pass {
    /// Starts a `gongji cluster` command at a node, without the proxy.
    fn start_command(&self, place: usize, words: &[&str]) -> JoinHandle<program::CommandOutput> {
        let address = self.scenario.cluster.address(place);
        let mut arguments = vec!["cluster".to_owned()];
        arguments.extend(words.iter().map(|word| (*word).to_owned()));
        arguments.extend(["--addr".to_owned(), address]);
        tokio::task::spawn_blocking(move || program::run(arguments, b""))
    }

    async fn command(&self, place: usize, words: &[&str]) -> program::CommandOutput {
        self.start_command(place, words).await.expect("a command ends")
    }

    /// Promotes or demotes a node with a command at a follower, and kills the leader in the middle
    /// of the change. Links are slow meanwhile. A change that ends too early is undone and made
    /// again. Returns the asked node and the active fault.
    async fn command_while_leader_dies(
        &mut self,
        fault: Fault,
        place: usize,
        wanted: bool,
    ) -> (usize, ActiveFault) {
        let id = self.scenario.cluster.nodes[place].id.to_string();
        let (command, undo) = if wanted { ("promote", "demote") } else { ("demote", "promote") };
        for time in 1..=TRIES {
            self.wait_until_serving().await;
            let activity = self.monitor.activity();
            let (leader, others) = self.leader_and_others().await;
            let asked = others[0];
            let all = self.scenario.cluster.running();
            // Doubles the delay from the second attempt on, for changes that are too quick to be
            // seen.
            self.proxy.set(&from_to(&all, &all), Rule::Late(CHANGE_DELAY * time.min(2)));
            let running = self.start_command(asked, &[command, &id]);
            let half_done = wait_for(SERVE_MAX, format!("{command} {id} to begin"), async || {
                let half_done = self.scenario.cluster.status(leader).await.filter(|status| status.changing);
                (half_done.is_some() || running.is_finished()).then_some(half_done)
            })
            .await;
            let died = half_done.is_some();
            if died {
                self.scenario.cluster.kill(leader);
            }
            self.proxy.clear_rules();
            let ran = running.await.expect("a command ends");
            // A command that succeeded had its answer before the leader died.
            let active = half_done.filter(|_| ran.code != Some(0)).map(|status| {
                // A leader that is demoted hands over first.
                if status.role() == Role::Leader {
                    self.monitor.table().hit(Fault::KillLeader, Phase::Changing, 1);
                }
                self.monitor.table().hit(fault, Phase::Changing, 1);
                self.monitor.activate(fault, activity)
            });
            if died {
                self.scenario.cluster.start_node(leader).await;
                self.scenario.cluster.leader().await;
            }
            if let Some(active) = active {
                return (asked, active);
            }
            eprintln!("{command} {id} was over before the leader could be killed: {}", ran.stderr.trim());
            self.wait_until_voter(place, !wanted, asked, undo).await;
        }
        panic!(
            "{command} {id}: no leader died in the middle of it in {TRIES} attempts, so the run proves nothing"
        );
    }

    /// The permanent learner, if it was already added.
    fn permanent_learner(&self) -> Option<usize> {
        self.scenario.cluster.places().into_iter().find(|place| *place >= VOTERS)
    }

    /// Adds a machine as a learner, and waits until it has caught up. The leader may change
    /// meanwhile.
    async fn join_learner(&mut self) -> usize {
        let place = self.scenario.cluster.add_node();
        let activity = self.monitor.activity();
        start_behind_proxy(&mut self.scenario.cluster, &self.proxy, &self.monitor, place).await;
        let member = self.scenario.cluster.member(place);
        let words = format!("{}={},{}", member.node, member.peer_address, member.api_address);
        let others = self.scenario.cluster.others(place);
        let add: [&str; 3] = ["add-learner", &words, "--wait"];
        let adding = self.start_command(others[0], &add);
        // The node knows a leader only after it was added.
        wait_for(SERVE_MAX, "a learner that knows a leader", async || {
            if self.scenario.cluster.status(place).await.is_some_and(|status| status.leader != 0) {
                return Some(());
            }
            if adding.is_finished() {
                self.command(others[0], &add).await;
            }
            None
        })
        .await;
        let _active = self.monitor.activate(Fault::LearnerAdded, activity);
        self.background_faults(Fault::LearnerAdded, &others).await;
        let mut ran = adding.await.expect("a command ends");
        let begun = Instant::now();
        while ran.code != Some(0) {
            assert!(begun.elapsed() < SERVE_MAX, "add-learner: {}", ran.stderr);
            eprintln!("add-learner again: {}", ran.stderr.trim());
            ran = self.command(others[0], &add).await;
        }
        self.wait_until_caught_up(place).await;
        self.readers.add(&self.scenario.cluster, place);
        place
    }

    /// Makes a voter forget all that it acknowledged, or the latest. It must take no part, and
    /// another machine replaces it.
    pub(super) async fn lose_data(&mut self, fault: Fault) -> FaultResult {
        let place = self.random_follower().await;
        let mut copy = None;
        if fault == Fault::OldCopy {
            self.scenario.cluster.terminate(place).await;
            copy = Some(self.scenario.cluster.copy_data(place, &format!("old-{place}")));
            self.restart_node(place).await;
            self.wait_for_answers(50, "since the copy").await;
        }
        self.wait_until_serving().await;
        let activity = self.monitor.activity();
        let cluster = &mut self.scenario.cluster;
        cluster.kill(place);
        let data = cluster.nodes[place].data.clone();
        std::fs::remove_dir_all(&data).expect("the disk is lost");
        if let Some(copy) = copy {
            std::fs::rename(copy, &data).expect("the copy is put back");
        }
        let ended = match cluster.try_start_node(place).await {
            Err(ended) => ended,
            Ok(()) => cluster.ended(place).await,
        };
        assert_eq!(ended.code, Some(9), "a voter that has lost its data takes part:\n{}", ended.stderr);
        let active = self.monitor.activate(fault, activity);
        self.wait_for_answers(50, "without the voter that has lost its data").await;
        let others = self.scenario.cluster.running();
        self.background_faults(fault, &others).await;
        drop(active);
        self.readers.forget(place);
        let lost = self.scenario.cluster.nodes[place].id.to_string();
        self.scenario.cluster.replace_machine(place);
        self.scenario.cluster.start_node(place).await;
        let member = self.scenario.cluster.member(place);
        let words = format!("{}={},{}", member.node, member.peer_address, member.api_address);
        wait_for(SERVE_MAX, "another machine in its place", async || {
            let ran = self.command(others[0], &["replace", &lost, &words]).await;
            (ran.code == Some(0)).then_some(())
        })
        .await;
        self.wait_until_caught_up(place).await;
        self.readers.add(&self.scenario.cluster, place);
        Ok(())
    }

    /// Adds a learner. If there is one already, removes the new one again.
    pub(super) async fn add_learner(&mut self) -> FaultResult {
        let has_one = self.permanent_learner().is_some();
        let place = self.join_learner().await;
        if has_one {
            self.wait_until_removed(place, FULL_JOURNAL).await;
            self.switch_off(place);
        }
        Ok(())
    }

    /// Waits until a node is no longer a member.
    async fn wait_until_removed(&self, place: usize, asked: usize) {
        let id = self.scenario.cluster.nodes[place].id;
        wait_for(SERVE_MAX, "a member to be removed", async || {
            let known = self.scenario.cluster.overview(asked).await?;
            if known.nodes.iter().all(|status| status.node != id) {
                return Some(());
            }
            self.command(asked, &["remove", &id.to_string()]).await;
            None
        })
        .await;
    }

    /// Switches off a removed node.
    fn switch_off(&mut self, place: usize) {
        self.monitor.forget(&self.scenario.cluster.nodes[place].clients);
        self.readers.forget(place);
        self.scenario.cluster.retire(place);
    }

    /// Waits until a node votes or no longer votes, and no change is running.
    async fn wait_until_voter(&self, place: usize, wanted: bool, asked: usize, command: &str) {
        let id = self.scenario.cluster.nodes[place].id;
        wait_for(SERVE_MAX, format!("{command} {id} to be done"), async || {
            let known = self.scenario.cluster.overview(asked).await?.nodes;
            let voter = known.iter().find(|status| status.node == id)?.voter;
            let changing = known.iter().any(|status| status.changing);
            if voter == wanted && !changing {
                return Some(());
            }
            self.command(asked, &[command, &id.to_string()]).await;
            None
        })
        .await;
    }

    /// Promotes the learner, and kills the leader in the middle.
    pub(super) async fn promote(&mut self) -> FaultResult {
        let place = match self.permanent_learner() {
            Some(place) => place,
            None => self.join_learner().await,
        };
        let (asked, active) = self.command_while_leader_dies(Fault::Promoted, place, true).await;
        self.wait_until_voter(place, true, asked, "promote").await;
        self.scenario.cluster.settings.voters = VOTERS + 1;
        self.background_faults(Fault::Promoted, &self.scenario.cluster.running()).await;
        drop(active);
        Ok(())
    }

    /// Demotes a voter, perhaps the leader, kills the leader in the middle, and promotes the voter
    /// again.
    pub(super) async fn demote(&mut self) -> FaultResult {
        let mut voters: Vec<usize> = (0..VOTERS).collect();
        voters.retain(|place| *place != FULL_JOURNAL);
        let place = *voters.choose(&mut self.rng).expect("voters");
        let (asked, active) = self.command_while_leader_dies(Fault::Demoted, place, false).await;
        self.wait_until_voter(place, false, asked, "demote").await;
        self.wait_for_answers(50, "with one voter less").await;
        let others = self.scenario.cluster.others(place);
        self.background_faults(Fault::Demoted, &others).await;
        drop(active);
        self.wait_until_voter(place, true, asked, "promote").await;
        Ok(())
    }

    /// Removes a voter that is cut off and never learns of it, and kills the leader at about the
    /// same time. Then reconnects the voter. The fault is active once the node is no longer a
    /// member.
    pub(super) async fn remove(&mut self) -> FaultResult {
        let place = self.join_learner().await;
        let id = self.scenario.cluster.nodes[place].id;
        let node = id.to_string();
        // A voter cannot be removed by mistake.
        self.wait_until_voter(place, true, FULL_JOURNAL, "promote").await;
        // Without a leader the command fails for another reason.
        wait_for(SERVE_MAX, "an error that a voter must be demoted first", async || {
            let refused = self.command(FULL_JOURNAL, &["remove", &node]).await;
            assert!(refused.code != Some(0), "a voter was removed: {}", refused.stderr);
            refused.stderr.contains("demote").then_some(())
        })
        .await;
        let others = self.scenario.cluster.others(place);
        self.proxy.set(&between(&[place], &others), Rule::Refuse);
        self.wait_until_voter(place, false, FULL_JOURNAL, "demote").await;
        // The removal is a single log entry, so no status shows it half done. The leader dies at a
        // random moment near it.
        let leader = self.scenario.cluster.leader().await;
        let asked = *others.iter().find(|other| **other != leader).expect("five nodes or more");
        self.proxy.set(&from_to(&others, &others), Rule::Late(CHANGE_DELAY));
        let removing = self.start_command(asked, &["remove", &node]);
        sleep(CHANGE_DELAY.mul_f64(self.rng.random_range(0.0..6.0))).await;
        self.scenario.cluster.kill(leader);
        self.proxy.set(&from_to(&others, &others), Rule::Pass);
        removing.await.expect("a command ends");
        self.scenario.cluster.start_node(leader).await;
        self.scenario.cluster.leader().await;
        self.wait_until_removed(place, asked).await;
        // A removed node does not count for the phase of the cluster.
        self.monitor.forget(&self.scenario.cluster.nodes[place].clients);
        let active = self.monitor.activate(Fault::Removed, self.monitor.activity());
        // The node believes that it is a voter, and starts elections. The others must ignore it.
        self.proxy.clear_rules();
        self.wait_for_answers(500, "while a removed node starts elections").await;
        self.background_faults(Fault::Removed, &others).await;
        drop(active);
        self.switch_off(place);
        Ok(())
    }
}
