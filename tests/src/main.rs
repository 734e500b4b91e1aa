//! The command line of the long tests: the simulation, chaos and power cuts.

use clap::{Parser, Subcommand};
use std::process::ExitCode;
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;

/// Tests of the whole system: simulation, chaos, power cuts
#[derive(Parser)]
struct Command {
    #[command(subcommand)]
    action: Action,
}

#[derive(Subcommand)]
enum Action {
    Sim(tests::sim::command::Sim),
    Chaos(tests::chaos::command::Chaos),
    Power(tests::power::Power),
}

fn main() -> ExitCode {
    // Nodes log only if RUST_LOG asks for it.
    if let Ok(filter) = std::env::var("RUST_LOG") {
        let filter: Targets = filter.parse().expect("RUST_LOG has levels, as in info,node=debug");
        let lines = tracing_subscriber::fmt().with_max_level(LevelFilter::TRACE).without_time();
        lines.with_ansi(false).with_writer(std::io::stderr).finish().with(filter).init();
    }
    match Command::parse().action {
        Action::Sim(sim) => sim.run(),
        Action::Chaos(chaos) => chaos.run(),
        Action::Power(power) => power.run(),
    }
}
