//! `gongji trail`: prints and verifies the audit log of a node.

use crate::cli_error::{CliError, Exit, from_fault};
use crate::show;
use client::proof::WitnessKey;
use node::health::audit_log::{self, SignedEnd};
use std::fs::File;
use std::path::{Path, PathBuf};

#[derive(Debug, clap::Args)]
pub struct AuditLogArgs {
    /// The node's data directory
    data_dir: PathBuf,
    /// A copy of trail-ends/latest.end that was kept elsewhere. The log must still have all that it has
    /// signed
    #[arg(long = "end", value_name = "FILE")]
    ends: Vec<PathBuf>,
    /// The published keys of the nodes [default: the key in the data directory]
    #[arg(long, value_name = "FILE")]
    witnesses: Option<PathBuf>,
}

pub fn run(args: &AuditLogArgs) -> Result<Exit, CliError> {
    let data_dir = &args.data_dir;
    let keys = args.witnesses.as_deref().map(read_keys).transpose()?;
    let (lines, broken) = audit_log::read(data_dir).map_err(from_fault)?;
    lines.iter().for_each(show::line);
    if let Some(place) = broken {
        return Err(mismatch_error(tr!("the audit log was changed before or at {place}", place)));
    }

    let stored = audit_log::end_files(data_dir).map_err(from_fault)?;
    for path in stored.iter().chain(&args.ends) {
        verify_signed_end(data_dir, path, keys.as_deref())?;
    }
    if !stored.contains(&audit_log::latest_end_file(data_dir)) {
        let message = tr!("the audit log has no signed end, so it may have been written anew or cut off");
        // Older versions did not sign their logs.
        if keys.is_some() || lines.iter().any(|line| audit_log::mentions_signature(line)) {
            return Err(mismatch_error(message));
        }
        show::warning(message);
    }
    Ok(Exit::Done)
}

/// Verifies the node's signature in a signed-end file, and that the audit log still has the signed line.
/// Without `published` keys, uses the key in the data directory.
fn verify_signed_end(data_dir: &Path, path: &Path, published: Option<&[WitnessKey]>) -> Result<(), CliError> {
    let file = path.display();
    let end = SignedEnd::parse(&read(path)?);
    let end = end.ok_or_else(|| mismatch_error(tr!("{file} is not the signed end of an audit log", file)))?;
    let SignedEnd { node, day, line, .. } = &end;
    if !end.is_in(data_dir).map_err(from_fault)? {
        return Err(mismatch_error(tr!(
            "the audit log was written anew or cut off: it lacks line {line} of {day}, which {file} has signed",
            line,
            day,
            file
        )));
    }

    let keys = match published {
        Some(keys) => keys.to_vec(),
        None => Vec::from_iter(end.read_public_key(data_dir).map_err(from_fault)?),
    };
    if keys.is_empty() {
        let message = tr!("the signature in {file} cannot be checked, because the folder has no key", file);
        return Err(CliError::new(Exit::Differs, message).next("--witnesses FILE"));
    }
    if !end.is_signed_by(&keys) {
        return Err(mismatch_error(tr!("{file} is not signed with the key of node {node}", file, node)));
    }
    eprintln!("{}", tr!("node {node} has signed the audit log up to line {line} of {day}", node, line, day));
    Ok(())
}

/// Reads the keys in the file of `gongji witnesses`.
fn read_keys(path: &Path) -> Result<Vec<WitnessKey>, CliError> {
    let text = read(path)?;
    let key_of =
        |line: &str| line.trim_start().strip_prefix("witness")?.split_whitespace().nth(1)?.parse().ok();
    let keys: Vec<WitnessKey> = text.lines().filter_map(key_of).collect();
    if keys.is_empty() {
        let message = tr!("{} does not name the witnesses", path.display());
        return Err(CliError::usage(message).next("gongji witnesses --out FILE"));
    }
    Ok(keys)
}

fn read(path: &Path) -> Result<String, CliError> {
    let text = File::open(path).and_then(program::text::read_to_string);
    text.map_err(|error| {
        CliError::new(Exit::InputOutput, tr!("cannot read {}", path.display())).because(error)
    })
}

fn mismatch_error(message: String) -> CliError {
    CliError::new(Exit::Differs, message).next(tr!("compare it with the node's log"))
}
