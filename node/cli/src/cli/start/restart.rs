//! Restarts a node after it has found damaged data, because the recovery at a start repairs it.
//!
//! The process replaces itself by the same program (`exec`). Nothing of the damaged state stays in memory,
//! and the process keeps its id, its output and its place in systemd.

use node::host::fault::Fault;
use node::offline::data_dir::ExpectedDirState;
use node::{Node, Settings};
use program::log;
use std::env;
use std::net::SocketAddr;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::Command;

/// Passes the place and the kind of the damage to the next process, in two lines.
const DAMAGE_VARIABLE: &str = "_GONGJI_DAMAGE";
/// Passes the addresses for nodes, clients and browsers to the next process, with spaces between them.
const ADDRESSES_VARIABLE: &str = "_GONGJI_ADDRESSES";

/// What this process knows about the process that it has replaced.
pub(super) struct Restart {
    /// The damage that has caused the restart. None after an ordinary start.
    previous_damage: Option<String>,
}

impl Restart {
    /// Adapts the settings if this process follows another one.
    pub(super) fn of_this_process(settings: &mut Settings) -> Restart {
        let damage = env::var(DAMAGE_VARIABLE).ok();
        if damage.is_some() {
            settings.expected = ExpectedDirState::Existing;
        }
        // The node keeps its addresses, even if the settings have port 0.
        if let Ok(addresses) = env::var(ADDRESSES_VARIABLE) {
            let targets = [&mut settings.listen_peer, &mut settings.listen_api, &mut settings.console.listen];
            for (target, address) in targets.into_iter().zip(addresses.split(' ')) {
                *target = address.into();
            }
        }
        Restart { previous_damage: damage }
    }

    /// Records the repair in the status of the node.
    pub(super) fn report(&self, node: &Node) {
        if let Some((place, what)) = self.previous_damage.as_ref().and_then(|damage| damage.split_once('\n'))
        {
            node.state().record_repair(&Fault::corrupt(place, what, ""), "the node has started anew");
        }
    }

    /// Restarts if the fault is damage. Returns the fault if it is another one, or if the last restart has
    /// not repaired it. `addresses` is none if the node did not get as far as listening.
    pub(super) fn restart_if_corrupt(&self, fault: Fault, addresses: Option<[SocketAddr; 3]>) -> Fault {
        let Fault::Corrupt { place, what, .. } = &fault else { return fault };
        let damage = format!("{place}\n{what}");
        let may_help = addresses.is_some() || fault.is_repaired_by_restart();
        if !may_help || self.previous_damage.as_ref() == Some(&damage) {
            return fault;
        }

        tracing::error!("{}: the node starts anew to mend it", fault.without_hint());
        log::flush();
        let mut arguments = env::args_os();
        let mut command = Command::new(running_program());
        command.arg0(arguments.next().unwrap_or_default()).args(arguments).env(DAMAGE_VARIABLE, damage);
        if let Some(addresses) = addresses {
            command.env(ADDRESSES_VARIABLE, addresses.map(|address| address.to_string()).join(" "));
        }
        tracing::error!(error = %command.exec(), "the program cannot be started anew");
        fault
    }
}

/// The path of the program that runs. A package may have replaced or removed its file, and a repair must not
/// upgrade the node. The ordinary path is preferred, because the process is named after it.
fn running_program() -> PathBuf {
    env::current_exe().ok().filter(|path| path.exists()).unwrap_or_else(|| "/proc/self/exe".into())
}
