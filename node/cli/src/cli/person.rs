//! `gongji person`: manages the pseudonymisation key, and derives person ids from it. Only `change-key`
//! contacts a node.

use crate::cli_error::{CliError, Exit};
use crate::connect::{Nodes, connect};
use crate::person_key::{self, InvalidNumberArgs, read_key, read_new_key};
use crate::progress::TerminalObserver;
use crate::show;
use anyhow::Result;
use client::trust::Purpose;
use gateway::{OddNumbers, PersonKey};
use load::list::{self, ListEntry};
use serde_json::json;
use spreadsheet::sheet::PlainCsvWriter;
use spreadsheet::{Input, read_error};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

#[derive(Debug, clap::Subcommand)]
pub enum PersonCommand {
    /// Makes a new pseudonymisation key, and prints its fingerprint
    NewKey {
        /// The file for the key, which must not exist
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
    },
    /// Prints the fingerprint by which the ledger knows a key
    Fingerprint(PersonKeyArgs),
    /// Prints the id for each row of the standard input: NUMBER, TYPE,NUMBER, or a table with the column
    /// certno
    Ids {
        #[command(flatten)]
        key: PersonKeyArgs,
        /// Print csv with this column of the table before each id, and go on after rows that get none; may be
        /// repeated
        #[arg(long, value_name = "HEADING")]
        with_column: Vec<String>,
        #[command(flatten)]
        odd_numbers: InvalidNumberArgs,
    },
    /// Prints the transactions that give the persons of the standard input their ids under a new key
    ChangeKey {
        #[command(flatten)]
        old: PersonKeyArgs,
        /// The file with the new key
        #[arg(long, value_name = "FILE")]
        new_key: PathBuf,
        /// The province that insures these persons. Without it, the national agency sends the transactions
        #[arg(long, value_name = "CODE")]
        province: Option<String>,
        /// The case number of the decision
        #[arg(long, value_name = "NUMBER")]
        case_number: String,
        #[command(flatten)]
        nodes: Nodes,
    },
}

#[derive(Debug, clap::Args)]
pub struct PersonKeyArgs {
    /// The file with the pseudonymisation key
    #[arg(long, value_name = "FILE")]
    person_key: PathBuf,
}

pub fn run(command: PersonCommand) -> Result<Exit> {
    match command {
        PersonCommand::NewKey { out } => {
            program::require_owner(&out)?;
            let write_error = |cause| {
                CliError::new(Exit::InputOutput, tr!("cannot write {}", out.display())).because(cause)
            };
            println!("{}", person_key::create(&out).map_err(write_error)?.fingerprint());
        }
        PersonCommand::Fingerprint(args) => println!("{}", read_key(&args.person_key)?.fingerprint()),
        PersonCommand::Ids { key, with_column, odd_numbers } => {
            let key = read_key(&key.person_key)?;
            if !with_column.is_empty() {
                return print_table(odd_numbers.choice(), &with_column, &key);
            }
            print_lines(odd_numbers.choice(), |entry| key.id(&entry.document).to_string())?;
        }
        PersonCommand::ChangeKey { old, new_key, province, case_number, nodes } => {
            let old = read_key(&old.person_key)?;
            let new = read_new_key(&new_key)?;
            super::block_on(check_key_change(&nodes, &old, &new))?;
            let caller = province.map_or_else(|| json!({"national": {}}), |code| json!({"province": code}));
            // Persons enrolled under an invalid identity number need a new id too. The ledger refuses those
            // it does not know.
            print_lines(OddNumbers::Admit, |entry| {
                let [person, new_id] = [&old, &new].map(|key| key.id(&entry.document).to_string());
                json!({"caller": caller, "replace_id": {"person": person, "new_id": new_id, "file": case_number}}).to_string()
            })?;
        }
    }
    Ok(Exit::Done)
}

/// Fails unless the ledger has recorded both keys. Other parties could not compute ids derived from an
/// unrecorded key.
async fn check_key_change(nodes: &Nodes, old: &PersonKey, new: &PersonKey) -> Result<(), CliError> {
    connect(nodes, Purpose::Read).await?;
    let client = nodes.client()?;
    person_key::check(old, &client).await?;
    person_key::check(new, &client).await.map_err(|error| {
        error.because(tr!(
            "this is about --new-key, which the national agency records first: gongji scheme key OLD NEW"
        ))
    })
}

const STDIN_NAME: &str = "stdin";

/// Reads identity numbers from stdin. They are not taken as arguments, which other users could see.
fn read_identity_numbers(
    carried: &[String],
    odd: OddNumbers,
    visit: impl FnMut(Result<ListEntry, String>) -> Result<()>,
) -> Result<()> {
    let input = Input::copy_of(io::stdin()).map_err(|cause| read_error(Path::new(STDIN_NAME), cause))?;
    list::for_each(Path::new(STDIN_NAME), input, carried, odd, &TerminalObserver, visit)
}

/// Prints one line per input row. Lines match rows only by position, so the first invalid row ends the
/// command.
fn print_lines(odd: OddNumbers, format_line: impl Fn(&ListEntry) -> String) -> Result<()> {
    let mut out = BufWriter::new(io::stdout().lock());
    read_identity_numbers(&[], odd, |entry| {
        let entry = entry.map_err(|cause| {
            read_error(Path::new(STDIN_NAME), cause)
                .next(tr!("write NUMBER or TYPE,NUMBER in each line, or a table with the column certno"))
        })?;
        Ok(writeln!(out, "{}", format_line(&entry))?)
    })?;
    Ok(out.flush()?)
}

/// Prints the carried columns and the id of each row as csv, and names the rows without an id on stderr.
fn print_table(odd: OddNumbers, headings: &[String], key: &PersonKey) -> Result<Exit> {
    let mut out = PlainCsvWriter::new(io::stdout().lock());
    let mut write_row = |cells: &[String], last: &str| {
        out.write_row(&cells.iter().map(String::as_str).chain([last]).collect::<Vec<_>>())
    };
    write_row(headings, "person")?;
    let mut rejected = 0_u64;
    read_identity_numbers(headings, odd, |entry| {
        match entry {
            Ok(ListEntry { document, carried }) => write_row(&carried, &key.id(&document).to_string())?,
            Err(cause) => {
                rejected += 1;
                eprintln!("{cause}");
            }
        }
        Ok(())
    })?;
    out.finish()?.flush()?;
    if rejected == 0 {
        return Ok(Exit::Done);
    }
    show::warning(&tr!("rows without an id: {}", rejected));
    Ok(Exit::Refused)
}
