//! The parts of a simulation that can be left out.

use crate::sim::actions::FaultAction;
use crate::sim::config::SimConfig;
use crate::sim::machine::DiskFaults;
use crate::sim::net::NetworkConfig;
use clap::Args;
use std::fmt;
use std::time::Duration;

/// The parts of a seed's settings that are left out.
#[derive(Args, Clone, Debug, Default, PartialEq, Eq)]
pub struct Reduction {
    /// Faults that never occur, such as Kill,PowerCut
    #[arg(long, value_delimiter = ',')]
    pub without: Vec<FaultAction>,
    /// Longest duration of the fault phase, in milliseconds
    #[arg(long)]
    pub storm_ms: Option<u64>,
    /// Largest number of clients
    #[arg(long)]
    pub clients: Option<usize>,
    /// Lose, delay and repeat no messages
    #[arg(long)]
    pub calm: bool,
    /// Have no slow syncs, no passing errors, and no power cuts during writes
    #[arg(long)]
    pub good_disk: bool,
    /// Have no hanging disks, barred calls and overload in the fault phase
    #[arg(long)]
    pub no_lasting: bool,
    /// Leave the autopilot off
    #[arg(long)]
    pub no_autopilot: bool,
    /// Pay with `settle` from accounts in the ledger
    #[arg(long)]
    pub no_revisions: bool,
}

impl Reduction {
    /// Applies the reduction to the settings.
    pub fn apply(&self, config: &mut SimConfig) {
        config.weights.retain(|(fault, _)| !self.without.contains(fault));
        if let Some(limit) = self.storm_ms {
            config.fault_duration = config.fault_duration.min(Duration::from_millis(limit));
        }
        if let Some(limit) = self.clients {
            config.clients = config.clients.min(limit);
        }
        config.has_lasting_faults &= !self.no_lasting;
        config.autopilot = config.autopilot.filter(|_| !self.no_autopilot);
        config.has_revisions &= !self.no_revisions;
        if self.calm {
            config.network = NetworkConfig { delay: config.network.delay, ..NetworkConfig::default() };
        }
        if self.good_disk {
            config.has_blinks = false;
            config.disk = DiskFaults { sync_time: config.disk.sync_time, ..DiskFaults::default() };
        }
    }

    /// All reductions that leave out one thing more.
    pub fn steps(&self, config: &SimConfig) -> Vec<Reduction> {
        let mut steps = Vec::new();
        for (fault, _) in config.weights.iter().filter(|(_, weight)| *weight > 0) {
            let without = [&self.without[..], &[*fault]].concat();
            steps.push(Reduction { without, ..self.clone() });
        }
        let fault_ms = config.fault_duration.as_millis() as u64;
        if fault_ms > 1_000 {
            steps.push(Reduction { storm_ms: Some(fault_ms / 2), ..self.clone() });
            steps.push(Reduction { storm_ms: Some(fault_ms * 3 / 4), ..self.clone() });
        }
        if config.clients > 1 {
            steps.push(Reduction { clients: Some(1), ..self.clone() });
            steps.push(Reduction { clients: Some(config.clients - 1), ..self.clone() });
        }
        if !self.calm {
            steps.push(Reduction { calm: true, ..self.clone() });
        }
        if !self.good_disk {
            steps.push(Reduction { good_disk: true, ..self.clone() });
        }
        if config.has_lasting_faults {
            steps.push(Reduction { no_lasting: true, ..self.clone() });
        }
        if config.autopilot.is_some() {
            steps.push(Reduction { no_autopilot: true, ..self.clone() });
        }
        if config.has_revisions {
            steps.push(Reduction { no_revisions: true, ..self.clone() });
        }
        steps
    }
}

impl fmt::Display for Reduction {
    /// Formats the reduction as command line flags, with a leading space.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.without.is_empty() {
            let names: Vec<String> = self.without.iter().map(|fault| format!("{fault:?}")).collect();
            write!(f, " --without {}", names.join(","))?;
        }
        if let Some(limit) = self.storm_ms {
            write!(f, " --storm-ms {limit}")?;
        }
        if let Some(limit) = self.clients {
            write!(f, " --clients {limit}")?;
        }
        if self.calm {
            f.write_str(" --calm")?;
        }
        if self.good_disk {
            f.write_str(" --good-disk")?;
        }
        if self.no_lasting {
            f.write_str(" --no-lasting")?;
        }
        if self.no_autopilot {
            f.write_str(" --no-autopilot")?;
        }
        if self.no_revisions {
            f.write_str(" --no-revisions")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reduction_prints_its_own_flags() {
        let reduction = Reduction {
            without: vec![FaultAction::Kill, FaultAction::Flip],
            storm_ms: Some(900),
            calm: true,
            ..Reduction::default()
        };
        assert_eq!(reduction.to_string(), " --without Kill,Flip --storm-ms 900 --calm");
        let mut config = SimConfig::from_seed(5);
        let before = config.weights.len();
        reduction.apply(&mut config);
        assert_eq!(config.weights.len(), before - 2);
        assert_eq!((config.fault_duration, config.network.loss_per_mille), (Duration::from_millis(900), 0));
    }
}
