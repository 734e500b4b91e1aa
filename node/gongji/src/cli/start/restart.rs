//! Starts a node anew after damage, because a start mends it.
//!
//! The process replaces itself by the same program. So nothing of the damaged state stays in memory, and it keeps its id,
//! its output and its place in systemd.

use crate::log;
use node::offline::data_dir::Expected;
use node::platform::fault::Fault;
use node::{Node, Settings};
use std::env;
use std::net::SocketAddr;
use std::os::unix::process::CommandExt;
use std::process::Command;

/// The variables with which a process tells the next one the damage, and its three addresses.
const DAMAGE_VARIABLE: &str = "_GONGJI_DAMAGE";
const ADDRESSES_VARIABLE: &str = "_GONGJI_ADDRESSES";

/// The place and the kind of the damage after which this process was started, if it was.
pub(super) struct Restart(Option<String>);

impl Restart {
    /// Adapts the settings if this process follows another one.
    pub(super) fn of_this_process(settings: &mut Settings) -> Restart {
        let damage = env::var(DAMAGE_VARIABLE).ok();
        if damage.is_some() {
            settings.expected = Expected::Existing;
        }
        // With port 0, it would get other ports.
        let listens = [&mut settings.listen_peer, &mut settings.listen_api, &mut settings.console.listen];
        for (listen, address) in
            listens.into_iter().zip(env::var(ADDRESSES_VARIABLE).iter().flat_map(|all| all.split(' ')))
        {
            *listen = address.into();
        }
        Restart(damage)
    }

    /// Lets the status of the node tell of the damage.
    pub(super) fn report(&self, node: &Node) {
        if let Some((place, what)) = self.0.as_ref().and_then(|damage| damage.split_once('\n')) {
            node.state().record_repair(&Fault::corrupt(place, what, ""), "the node has started anew");
        }
    }

    /// Starts anew if the fault is damage. Returns the fault if it is another one, or if a start has not helped against it.
    /// `addresses` is none if the node did not get as far as listening.
    pub(super) fn restart(&self, fault: Fault, addresses: Option<[SocketAddr; 3]>) -> Fault {
        let Fault::Corrupt { place, what, .. } = &fault else { return fault };
        let damage = format!("{place}\n{what}");
        let may_help = addresses.is_some() || fault.is_repaired_by_restart();
        let Some(program) = env::current_exe().ok().filter(|_| may_help && self.0.as_ref() != Some(&damage))
        else {
            return fault;
        };
        tracing::error!("{}: the node starts anew to mend it", fault.without_hint());
        log::finish();
        let mut command = Command::new(program);
        command.args(env::args_os().skip(1)).env(DAMAGE_VARIABLE, damage);
        command.envs(
            addresses.map(|all| (ADDRESSES_VARIABLE, all.map(|address| address.to_string()).join(" "))),
        );
        tracing::error!(error = %command.exec(), "the program cannot be started anew");
        fault
    }
}
