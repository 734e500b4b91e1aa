//! `gongji scheme key`: records the fingerprints of the pseudonymisation keys in the ledger.

use crate::cli_error::{CliError, Exit};
use crate::connect::Nodes;
use crate::person_key::{read_first_key, read_key, read_new_key};
use crate::show;
use client::{Caller, Client, Outcome};
use gateway::PersonKey;
use std::path::PathBuf;

#[derive(Debug, clap::Args)]
pub struct KeyArgs {
    /// The file with the pseudonymisation key; while the key is changed, the files with both
    #[arg(value_name = "FILE", required = true, num_args = 1..=2)]
    keys: Vec<PathBuf>,
    #[command(flatten)]
    nodes: Nodes,
}

pub(super) async fn run(args: &KeyArgs) -> Result<Exit, CliError> {
    let client = args.nodes.client()?.acting_as(Caller::National);
    let recorded = client.person_keys().await?.value.fingerprints;
    let mut keys = Vec::new();
    for path in &args.keys {
        keys.push(if recorded.is_empty() && keys.is_empty() {
            read_first_key(path, &client).await?
        } else {
            read_key(path)?
        });
    }
    // A wrong key would stop all aid in the country, so one of the given keys must already be recorded.
    if !recorded.is_empty() && !keys.iter().any(|key| recorded.contains(&key.fingerprint())) {
        return Err(CliError::new(Exit::Refused, tr!("the ledger has another pseudonymisation key"))
            .next(tr!("to change the key, first name both files: gongji scheme key OLD NEW")));
    }
    // Check that each new key cannot be guessed. The very first key and recorded keys are exempt.
    for (path, key) in args.keys.iter().zip(&keys).skip(recorded.is_empty().into()) {
        if !recorded.contains(&key.fingerprint()) {
            read_new_key(path)?;
        }
    }
    record(&client, &keys).await?;
    Ok(Exit::Done)
}

/// Makes these the keys of the ledger.
pub async fn record(nation: &Client, keys: &[PersonKey]) -> Result<(), CliError> {
    let fingerprints: Vec<String> = keys.iter().map(PersonKey::fingerprint).collect();
    require_done(nation.set_person_keys(fingerprints.clone()).send().await?)?;
    let fingerprints = fingerprints.join(", ");
    show::line(tr!(
        "the ledger knows the pseudonymisation key by its fingerprint: {fingerprints}",
        fingerprints
    ));
    Ok(())
}

/// Fails unless the transaction is done. For commands that are safe to repeat.
pub fn require_done(outcome: Outcome) -> Result<(), CliError> {
    match outcome {
        Outcome::Done(_) => Ok(()),
        Outcome::Refused(refused) => Err(CliError::new(Exit::Refused, program::i18n::reason(refused.reason))
            .next(program::i18n::hint(refused.reason))),
        Outcome::Unknown(_) | Outcome::Reversed { .. } => Err(CliError::new(
            Exit::Unknown,
            tr!("the outcome is unknown: the transaction may have been done"),
        )
        .next(tr!("run the command again: it sends only what is missing"))),
    }
}
