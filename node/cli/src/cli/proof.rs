//! `gongji receipt`, `head`, `verify` and `witnesses`: proofs that need no trust in a node.

use crate::cli_error::{CliError, Exit};
use crate::connect::Nodes;
use crate::json;
use crate::remote::witnesses::policy;
use crate::show;
use crate::show::format_stamp;
use client::proof::{Continuation, Proof, ProofRefused, Proved, Quorum, TreeHead, WitnessPolicy};
use ledger::Stamp;
use program::files::write;
use proto::provinces::province;
use std::fs::File;
use std::path::{Path, PathBuf};

/// The commands whose results prove something.
#[derive(Debug, clap::Subcommand)]
pub enum ProofCommand {
    /// Writes the receipt of a decision, which anybody can check without trusting a node
    Receipt {
        /// The decision: INDEX-PLACE, such as 1311-0. This is also the id of a payment
        decision: String,
        /// Write the receipt to this file
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
        #[command(flatten)]
        nodes: Nodes,
    },
    /// Writes the signed head of the ledger's history, which proves that nobody has changed it
    Head {
        /// Write the head to this file
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
        /// An earlier head, such as last month's. The new one then proves that the ledger still has that
        /// history
        #[arg(long, value_name = "FILE")]
        since: Option<PathBuf>,
        #[command(flatten)]
        nodes: Nodes,
    },
    /// Checks a receipt or a head, without any network
    Verify {
        /// The receipt or the head
        #[arg(required_unless_present = "page")]
        file: Option<PathBuf>,
        /// The public keys of the provinces, from `gongji witnesses` or published by the national agency
        #[arg(long, value_name = "FILE")]
        witnesses: PathBuf,
        /// The earlier head that this head continues
        #[arg(long, value_name = "FILE")]
        since: Option<PathBuf>,
        /// Write a page that checks receipts in a browser, without any network
        #[arg(long, value_name = "FILE", conflicts_with_all = ["file", "since"])]
        page: Option<PathBuf>,
    },
    /// Writes the public keys with which receipts are checked
    Witnesses {
        /// Write the public keys to this file
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
        #[command(flatten)]
        nodes: Nodes,
    },
}

pub async fn run(command: ProofCommand) -> Result<Exit, CliError> {
    match command {
        ProofCommand::Receipt { decision, out, nodes } => {
            let parts = decision.split_once('-');
            let position = parts.and_then(|(index, place)| Some((index.parse().ok()?, place.parse().ok()?)));
            let (index, place) = position.ok_or_else(|| {
                CliError::usage(tr!("{:?} is not a decision", decision))
                    .next("gongji receipt 1311-0 --out FILE")
            })?;
            write_output(&out, &nodes.client()?.prove(index, place).await?.to_string())
        }
        ProofCommand::Head { out, since, nodes } => {
            let since = since.as_deref().map(read_earlier_head).transpose()?.map_or(0, |head| head.size);
            write_output(&out, &nodes.client()?.head(since).await?.to_string())
        }
        ProofCommand::Verify { file, witnesses, since, page } => match (file, page) {
            (Some(file), _) => verify(&file, since.as_deref(), &witnesses),
            (None, page) => {
                let page = page.expect("clap requires either a file or a page");
                let (keys, _) = read_policy(&witnesses)?;
                write_output(&page, &node::console::verify_page(&keys))
            }
        },
        ProofCommand::Witnesses { out, nodes } => write_output(&out, &policy(&nodes).await?),
    }
}

/// Reads a text file, detecting its encoding.
fn read(path: &Path) -> Result<String, CliError> {
    let text = File::open(path).and_then(program::text::read_to_string);
    text.map_err(|error| {
        CliError::new(Exit::InputOutput, tr!("cannot read {}", path.display())).because(error)
    })
}

/// Writes the file for `--out`, and prints its name.
fn write_output(path: &Path, text: &str) -> Result<Exit, CliError> {
    write(path, text)?;
    show::line(path.display());
    Ok(Exit::Done)
}

/// The reason why a text is refused. An empty file gets its own message, as it suggests a failed download
/// rather than tampering.
fn refusal_cause(text: &str, error: impl ToString) -> String {
    if text.trim().is_empty() { tr!("it is empty") } else { error.to_string() }
}

fn read_earlier_head(path: &Path) -> Result<TreeHead, CliError> {
    let text = read(path)?;
    let head = text.parse::<Continuation>().map_err(|error| {
        CliError::usage(tr!("{} is not a head", path.display()))
            .because(refusal_cause(&text, error))
            .next("gongji head --out FILE")
    });
    Ok(head?.head().clone())
}

/// Reads the public keys of the witnesses, as text and as a policy.
fn read_policy(path: &Path) -> Result<(String, WitnessPolicy), CliError> {
    let keys = read(path)?;
    let policy = keys.parse().map_err(|error| {
        let message = tr!("{} does not name the witnesses", path.display());
        CliError::usage(message).because(refusal_cause(&keys, error)).next("gongji witnesses --out FILE")
    })?;
    Ok((keys, policy))
}

fn verify(path: &Path, since: Option<&Path>, witnesses: &Path) -> Result<Exit, CliError> {
    let (_, witnesses) = read_policy(witnesses)?;
    let text = read(path)?;
    let since = since.map(read_earlier_head).transpose()?;
    let description = check_proof(&text, since.as_ref(), &witnesses).map_err(|refused| {
        let message = tr!("{} proves nothing", path.display());
        CliError::new(Exit::Differs, message).because(refusal_cause(&text, explain(refused)))
    })?;
    show::line(description);
    Ok(Exit::Done)
}

/// Checks the text of a head or of a receipt, and describes what it proves.
fn check_proof(
    text: &str,
    since: Option<&TreeHead>,
    witnesses: &WitnessPolicy,
) -> Result<String, ProofRefused> {
    // A head begins with the size of the history that it continues.
    if text.starts_with("old ") {
        let head: Continuation = text.parse()?;
        let quorum = head.verify(since, witnesses)?;
        return Ok(describe_head(&head, since, &quorum));
    }
    let proof: Proof = text.parse()?;
    Ok(describe_decision(&proof.verify(witnesses)?))
}

fn explain(refused: ProofRefused) -> String {
    match refused {
        ProofRefused::TooFewWitnesses(Quorum { signed, members, needed, .. }) => {
            tr!("{} of {} witnesses have signed, and {} must", signed.len(), members, needed)
        }
        ProofRefused::AnotherHead { since } => {
            tr!("it continues another head, with {since} log entries", since)
        }
        other => other.to_string(),
    }
}

fn describe_head(head: &Continuation, since: Option<&TreeHead>, quorum: &Quorum) -> String {
    let size = head.head().size;
    let history = match since {
        Some(since) => tr!("it continues the earlier one, which has {}", since.size),
        None => tr!("to compare it with an earlier head: --since FILE"),
    };
    format!("{}\n{}", tr!("the ledger has {size} log entries; {history}", size, history), signers(quorum))
}

/// Names the provinces that have signed.
fn signers(quorum: &Quorum) -> String {
    let name = |code: &String| {
        let found = code.parse().ok().and_then(province);
        found.map_or_else(|| code.clone(), |province| format!("{code} {}", province.zh))
    };
    let signed: Vec<String> = quorum.signed.iter().map(name).collect();
    let Quorum { members, needed, .. } = quorum;
    let names = signed.join(&tr!(", "));
    tr!("signed by {} of {members} provinces ({needed} must): {names}", signed.len(), members, needed, names)
}

/// Describes a proved decision.
pub fn describe_decision(proved: &Proved) -> String {
    let decision = show::record(&json::to_json_without_defaults(&proved.decision));
    let summary =
        tr!("proved: decided at {}, log index {}", format_stamp(Stamp(proved.time_ms)), proved.index);
    format!("{decision}\n{summary}\n{}", signers(&proved.quorum))
}
