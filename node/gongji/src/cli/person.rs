//! `gongji person`: the national key, and the ids that follow from it. No node is asked.

use crate::cli_error::{CliError, Exit};
use crate::person_key;
use crate::person_key::read_key;
use anyhow::Result;
use serde_json::json;
use std::io::{self, BufRead, BufWriter, Write};
use std::path::PathBuf;

/// The type of a resident's identity card (`psn_cert_type`).
const IDENTITY_CARD: &str = "01";

#[derive(Debug, clap::Subcommand)]
pub enum PersonCommand {
    /// Makes a new key for persons, and prints its fingerprint
    NewKey {
        /// The file for the key, which must not exist
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
    },
    /// Prints the fingerprint of a key, which is the same at all agencies and gateways
    Fingerprint(PersonKeyArgs),
    /// Prints the id for each line of the standard input: NUMBER for an identity card, or TYPE,NUMBER
    Ids(PersonKeyArgs),
    /// Prints the transactions that give the persons of the standard input their ids under a new key
    ChangeKey {
        #[command(flatten)]
        old: PersonKeyArgs,
        /// The file with the new key
        #[arg(long, value_name = "FILE")]
        new_key: PathBuf,
        /// The province that insures these persons. Without it, the nation sends the transactions
        #[arg(long, value_name = "CODE")]
        province: Option<String>,
        /// The case number of the decision
        #[arg(long, value_name = "NUMBER")]
        case_number: String,
    },
}

#[derive(Debug, clap::Args)]
pub struct PersonKeyArgs {
    /// The file with the national key for persons
    #[arg(long, value_name = "FILE")]
    person_key: PathBuf,
}

pub fn run(command: PersonCommand) -> Result<Exit> {
    match command {
        PersonCommand::NewKey { out } => {
            let write_error = |cause| {
                CliError::new(Exit::InputOutput, tr!("cannot write {}", out.display())).because(cause)
            };
            println!("{}", person_key::create(&out).map_err(write_error)?.fingerprint());
        }
        PersonCommand::Fingerprint(args) => println!("{}", read_key(&args.person_key)?.fingerprint()),
        PersonCommand::Ids(args) => {
            let key = read_key(&args.person_key)?;
            for_each_identity(|kind, number| key.person(kind, number))?;
        }
        PersonCommand::ChangeKey { old, new_key, province, case_number } => {
            let old = read_key(&old.person_key)?;
            let new = read_key(&new_key)?;
            let caller = province.map_or_else(|| json!({"national": {}}), |code| json!({"province": code}));
            for_each_identity(|kind, number| {
                let [person, new_id] = [&old, &new].map(|key| key.person(kind, number));
                json!({"caller": caller, "replace_id": {"person": person, "new_id": new_id, "file": case_number}}).to_string()
            })?;
        }
    }
    Ok(Exit::Done)
}

/// Prints one line for each line of the standard input. Numbers are no arguments, because other users can see those.
fn for_each_identity(format_line: impl Fn(&str, &str) -> String) -> Result<()> {
    let mut out = BufWriter::new(io::stdout().lock());
    for (line, text) in (1_u64..).zip(io::stdin().lock().lines()) {
        let text = text?;
        let (kind, number) = parse_identity(&text).ok_or_else(|| {
            CliError::usage(tr!(
                "line {line} is neither NUMBER nor TYPE,NUMBER with a type of two digits",
                line
            ))
        })?;
        writeln!(out, "{}", format_line(kind, number))?;
    }
    Ok(out.flush()?)
}

/// Reads the type and the number of a certificate from a line: NUMBER, or TYPE,NUMBER.
pub fn parse_identity(line: &str) -> Option<(&str, &str)> {
    let text = line.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']);
    let (kind, number) =
        text.split_once([',', '，']).map_or((IDENTITY_CARD, text), |(kind, number)| (kind.trim(), number));
    let is_type = kind.len() == 2 && kind.bytes().all(|byte| byte.is_ascii_digit());
    (is_type && !number.trim().is_empty() && !number.contains([',', '，', '"'])).then_some((kind, number))
}
