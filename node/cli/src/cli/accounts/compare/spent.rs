//! Compares the column `spent`: the money that a province's book has spent for the ledger.
//!
//! A book may have booked a payment twice, or kept one that a restore rolled back, and still have the right
//! frozen amount. Only `spent` reveals such errors.

use super::{Comparison, LEDGER_ROW_LINE_NUMBER, SortRow, later, split_sides, sum};
use crate::cli::accounts::{fen, not_understood};
use crate::cli_error::CliError;
use crate::progress::RowProgress;
use crate::show::{self, Output};
use client::v1::event::Kind;
use client::{Client, PostingKind, v1};
use load::kinds::PERSON;
use load::sorter::ExternalSorter;
use load::{PassProgress, Rows, Scope, Table};
use serde_json::json;
use spreadsheet::yuan;
use std::collections::HashMap;
use uuid::Uuid;

pub const COLUMN: &str = "spent";
/// The name of the difference for programs.
pub const DIFFERENCE_NAME: &str = "other_spent";
/// The prefix of a bridge's booking references. A bridge's debits count even while the ledger holds the
/// accounts.
const BRIDGE_REFERENCE_PREFIX: &str = "gongji:";

/// The fen that both sides have spent, for one person or for all.
#[derive(Clone, Copy, Default)]
pub struct Spent {
    pub book: i128,
    pub ledger: i128,
}

/// The result of the comparison.
#[derive(Default)]
pub struct SpentSums {
    pub spent: Spent,
    /// The number of persons whose figures differ.
    pub differences: u64,
}

/// The rows of both sides, under each person's current id.
pub struct SpentRows {
    sorter: ExternalSorter<SortRow>,
    /// Maps former person ids to current ones. Few persons have a former id.
    current_ids: HashMap<Uuid, Uuid>,
}

impl SpentRows {
    /// Reads what the book of a province must have spent at an index.
    pub async fn of_ledger(
        client: &Client,
        scope: &Scope,
        index: u64,
        book: &Table,
    ) -> Result<SpentRows, CliError> {
        let mut rows = SpentRows { sorter: ExternalSorter::beside(&book.path), current_ids: HashMap::new() };
        let mut accounts = client.book_accounts(scope.province()).await?;
        later::check_index_reached(index, accounts.index())?;
        let mut progress = RowProgress::new(tr!("reading the ledger"), None);
        let mut count = 0;
        while let Some(page) = accounts.next().await? {
            count += page.len() as u64;
            progress.set(count);
            for account in &page {
                for former in &account.former_ids {
                    rows.current_ids.insert(parse_id(former)?, parse_id(&account.person)?);
                }
                rows.add_ledger(&account.person, fen(&account.spent)?)?;
            }
        }
        let is_externally_held = accounts.is_outside();
        later::for_each_event(client, index, accounts.index(), |event| {
            for posting in event.postings.iter().filter(|posting| scope.contains(&posting.area)) {
                if posting.outside != is_externally_held {
                    return Err(changeover_error(index));
                }
                rows.add_ledger(&posting.person, -spent_by(event, posting)?)?;
            }
            Ok(())
        })
        .await?;
        Ok(rows)
    }

    fn current_id(&self, person: Uuid) -> Uuid {
        self.current_ids.get(&person).copied().unwrap_or(person)
    }

    fn add_ledger(&mut self, person: &str, fen: i128) -> Result<(), CliError> {
        let fen = i64::try_from(fen).map_err(|_| not_understood())?;
        self.add(parse_id(person)?, LEDGER_ROW_LINE_NUMBER, fen)
    }

    fn add(&mut self, person: Uuid, line: u64, fen: i64) -> Result<(), CliError> {
        self.sorter.add(SortRow { person: self.current_id(person).into_bytes(), line, fen })
    }

    /// Reads the book, and prints each person whose figures differ. The rows of a person's ids are added up.
    pub fn compare(mut self, book: &Table, comparison: &mut Comparison) -> Result<SpentSums, CliError> {
        let mut rows = book.rows()?;
        while rows.advance()? {
            // Skip unreadable persons, which the comparison of amounts has already reported.
            let Ok(Some(person)) = rows.parse(|rows| rows.person(PERSON)) else { continue };
            match rows.ledger_fen(COLUMN) {
                Ok(fen) => self.add(person, rows.line(), fen)?,
                Err(cause) => comparison.report_unreadable(rows.line(), &cause),
            }
        }

        let mut sums = SpentSums::default();
        let mut sorted = self.sorter.into_sorted()?;
        while let Some(rows) = sorted.next_group(|row| row.person)? {
            let (ledger, book) = split_sides(&rows);
            let spent = Spent { book: sum(book).unwrap_or(0), ledger: ledger.unwrap_or(0) };
            sums.spent.book += spent.book;
            sums.spent.ledger += spent.ledger;
            if spent.book != spent.ledger {
                sums.differences += 1;
                print_difference(
                    Uuid::from_bytes(rows[0].person),
                    book.first().map(|row| row.line),
                    spent,
                    comparison.output,
                );
            }
        }
        Ok(sums)
    }
}

/// `line` is the person's first line in the book.
fn print_difference(person: Uuid, line: Option<u64>, spent: Spent, output: Output) {
    let person = person.to_string();
    let book = line.map(|_| yuan::text(spent.book));
    let ledger = yuan::text(spent.ledger);
    if output == Output::Json {
        return show::line(
            json!({ "difference": DIFFERENCE_NAME, "line": line, "person": person, "book": book, "ledger": ledger }),
        );
    }
    let book = book.unwrap_or_else(|| "–".into());
    let text = tr!("{}: {person}, book {book}, ledger {ledger}", label(), person, book, ledger);
    show::line(match line {
        Some(line) => tr!("line {line}: {text}", line, text),
        None => text,
    });
}

/// Requires the column `spent` for a whole province with externally held accounts.
pub fn require_column(rows: &Rows, scope: &Scope, is_externally_held: bool) -> Result<(), CliError> {
    if is_externally_held && scope.is_province() && !rows.has(COLUMN) {
        let what = tr!("the file has no column spent, so a payment that was booked twice would go unnoticed");
        return Err(CliError::usage(what).next(tr!("export what each account has spent for the ledger, too")));
    }
    Ok(())
}

/// The name of the difference for people.
pub fn label() -> String {
    tr!("other amount spent")
}

fn parse_id(person: &str) -> Result<Uuid, CliError> {
    person.parse().map_err(|_| not_understood())
}

fn kind_of(event: &v1::FeedEvent) -> Option<&Kind> {
    event.event.as_ref()?.kind.as_ref()
}

/// The fen by which a posting raises what the book must have spent (rule `outside-book`).
fn spent_by(event: &v1::FeedEvent, posting: &v1::Posting) -> Result<i128, CliError> {
    use PostingKind::*;
    let is_debit_of_bridge = matches!(kind_of(event), Some(Kind::AccountDebited(debit)) if debit.reference.starts_with(BRIDGE_REFERENCE_PREFIX));
    let sign = match (posting.kind(), posting.outside) {
        (Unspecified, _) => return Err(not_understood()),
        (Spent | PaidOut | Sent, true) => 1,
        (GivenBack | Received | Credited, true) => -1,
        (Debited, false) if is_debit_of_bridge => -1,
        _ => 0,
    };
    Ok(sign * fen(&posting.amount)?)
}

fn changeover_error(index: u64) -> CliError {
    CliError::usage(tr!("the keeper of the accounts has changed since index {index}", index))
        .next(tr!("export the book again"))
}
