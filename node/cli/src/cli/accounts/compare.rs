//! `gongji accounts compare`: sorts the rows of the book and of the ledger together, and goes through them by
//! person.

mod later;
mod spent;

use super::{AccountsArgs, fen, total};
use crate::cli_error::{CliError, Exit};
use crate::person_key::{self, KeyArgs};
use crate::progress::{RowProgress, TerminalObserver};
use crate::show::{self, Output};
use client::{Client, PostingKind};
use comfy_table::Cell;
use load::kinds::{self, PERSON};
use load::sorter::ExternalSorter;
use load::{PassProgress, RowSum, Rows, Scope, Table, TableOptions};
use serde::{Deserialize, Serialize};
use serde_json::json;
use spent::{SpentRows, SpentSums};
use spreadsheet::yuan;
use std::path::PathBuf;
use uuid::Uuid;

/// The line number for rows from the ledger. It sorts them before the rows of the book about the same person.
const LEDGER_ROW_LINE_NUMBER: u64 = 0;

const COLUMNS_HELP: &str = "\
The file for --theirs has these columns, in any order, with these names or the usual Chinese ones.
  person  the id in the ledger; or, in its place, certno with the number of the certificate, and cert_type
  amount  the money in yuan that the ledger should have: available, reserved and held. It may be named balance or frozen
  spent   for a province that keeps its own book: the yuan that it has spent for the ledger, less what came back

The exit code is 8 if anything differs.";

#[derive(Debug, clap::Args)]
#[command(after_help = COLUMNS_HELP)]
pub struct CompareArgs {
    /// Your own book: a csv file or a workbook
    #[arg(long, value_name = "FILE")]
    theirs: PathBuf,
    #[command(flatten)]
    key: KeyArgs,
    /// The last log index that your book has; later changes in the ledger are left out [default: the present]
    #[arg(long, value_name = "INDEX")]
    as_of: Option<u64>,
    /// The format: table for people, json for programs
    #[arg(short, long, value_enum, default_value = "table")]
    output: Output,
}

#[derive(Clone, Copy)]
enum DifferenceKind {
    NotInLedger,
    NotInBook,
    Amount,
    Twice,
    Unreadable,
}

impl DifferenceKind {
    const ALL: [DifferenceKind; 5] = [
        DifferenceKind::NotInLedger,
        DifferenceKind::NotInBook,
        DifferenceKind::Amount,
        DifferenceKind::Twice,
        DifferenceKind::Unreadable,
    ];

    /// The name for programs.
    fn name(self) -> &'static str {
        match self {
            DifferenceKind::NotInLedger => "not_in_ledger",
            DifferenceKind::NotInBook => "not_in_book",
            DifferenceKind::Amount => "other_amount",
            DifferenceKind::Twice => "twice",
            DifferenceKind::Unreadable => "unreadable",
        }
    }

    fn label(self) -> String {
        match self {
            DifferenceKind::NotInLedger => tr!("missing in the ledger"),
            DifferenceKind::NotInBook => tr!("missing in the book"),
            DifferenceKind::Amount => tr!("other amount"),
            DifferenceKind::Twice => tr!("twice in the book"),
            DifferenceKind::Unreadable => tr!("cannot be read"),
        }
    }
}

/// An amount of a person in the ledger or in a line of the book.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
struct SortRow {
    person: uuid::Bytes,
    line: u64,
    fen: i64,
}

/// Splits a person's sorted rows into the sum of the ledger rows, if any, and the book rows.
fn split_sides(rows: &[SortRow]) -> (Option<i128>, &[SortRow]) {
    let (ledger, book) = rows.split_at(rows.partition_point(|row| row.line == LEDGER_ROW_LINE_NUMBER));
    (sum(ledger), book)
}

fn sum(rows: &[SortRow]) -> Option<i128> {
    rows.iter().map(|row| i128::from(row.fen)).reduce(|sum, fen| sum + fen)
}

/// The counts and sums so far.
struct Comparison {
    output: Output,
    /// The rows of the book, and their sum.
    book: RowSum,
    /// The accounts of the ledger, and their sum.
    ledger: RowSum,
    equal: u64,
    differences: [u64; DifferenceKind::ALL.len()],
    /// The result for the column `spent`, if it was compared.
    spent: Option<SpentSums>,
}

pub async fn run(target: &AccountsArgs, args: &CompareArgs) -> Result<Exit, CliError> {
    let key = args.key.read()?;
    let (client, scope) = target.connect().await?;
    if let Some(key) = &key {
        person_key::check(key, &client).await?;
    }
    let book = Table::open(&args.theirs, &kinds::BOOK, TableOptions::for_lookups(key), &TerminalObserver)?;
    let mut rows = book.rows()?;
    let is_externally_held = client.province(scope.province()).await?.value.accounts_outside;
    spent::require_column(&rows, &scope, is_externally_held)?;
    // A book may list both balances and frozen money. For an externally held account, the ledger has only the
    // frozen money.
    let column = if is_externally_held {
        rows.first_of(&["frozen", "amount", "balance"])
    } else {
        rows.first_of(&["amount", "balance", "frozen"])
    };
    let column = column.expect("a table is only opened if it has a column of amounts");
    eprintln!("{}", tr!("the column {:?} is compared", rows.heading(column)));
    let compares_spent = rows.has(spent::COLUMN) && scope.is_province();
    if compares_spent {
        eprintln!("{}", tr!("the column {:?} is compared", rows.heading(spent::COLUMN)));
    }

    let mut sorter = ExternalSorter::beside(&args.theirs);
    let index = add_ledger(&client, &scope, args.as_of, &mut sorter).await?;
    let spent_rows =
        if compares_spent { Some(SpentRows::of_ledger(&client, &scope, index, &book).await?) } else { None };
    let mut comparison = Comparison {
        output: args.output,
        book: RowSum::default(),
        ledger: RowSum::default(),
        equal: 0,
        differences: Default::default(),
        spent: None,
    };
    comparison.add_book_rows(&mut rows, column, &mut sorter)?;
    let mut sorted = sorter.into_sorted()?;
    while let Some(rows) = sorted.next_group(|row| row.person)? {
        comparison.add_person(&rows);
    }
    comparison.spent = spent_rows.map(|rows| rows.compare(&book, &mut comparison)).transpose()?;
    let exit = comparison.report(index);
    if !compares_spent && (is_externally_held || rows.has(spent::COLUMN)) {
        eprintln!(
            "{}",
            tr!(
                "only frozen money was compared: to check what the book has spent, too, compare the whole province with a column spent"
            )
        );
    }
    Ok(exit)
}

/// Adds the total of each account to the sorter. With `as_of`, it also adds the opposite of each later
/// posting, so that a person's rows add up to the total at that index. Returns the index of the comparison.
async fn add_ledger(
    client: &Client,
    scope: &Scope,
    as_of: Option<u64>,
    sorter: &mut ExternalSorter<SortRow>,
) -> Result<u64, CliError> {
    let mut add = |person: &str, fen: i128| {
        let read = person.parse::<Uuid>().ok().zip(i64::try_from(fen).ok());
        let (person, fen) = read.ok_or_else(super::not_understood)?;
        sorter.add(SortRow { person: person.into_bytes(), line: LEDGER_ROW_LINE_NUMBER, fen })
    };
    let mut accounts = client.accounts(scope.keeper()).await?;
    let listed_index = accounts.index();
    let index = as_of.unwrap_or(listed_index);
    later::check_index_reached(index, listed_index)?;
    let mut progress = RowProgress::new(tr!("reading the ledger"), None);
    let mut count = 0;
    while let Some(rows) = accounts.next().await? {
        count += rows.len() as u64;
        progress.set(count);
        rows.iter().try_for_each(|row| add(&row.person, total(row)?))?;
    }
    later::for_each_event(client, index, listed_index, |event| {
        for posting in event.postings.iter().filter(|posting| scope.contains(&posting.area)) {
            use PostingKind::*;
            let sign = match posting.kind() {
                Credited | Funded | GivenBack | Received => -1,
                Spent | Debited | PaidOut | Sent => 1,
                Freed => continue,
                Unspecified => return Err(super::not_understood()),
            };
            add(&posting.person, sign * fen(&posting.amount)?)?;
        }
        Ok(())
    })
    .await
}

impl Comparison {
    fn add_book_rows(
        &mut self,
        rows: &mut Rows,
        column: &str,
        sorter: &mut ExternalSorter<SortRow>,
    ) -> Result<(), CliError> {
        let mut progress = RowProgress::new(tr!("reading the book"), None);
        while rows.advance()? {
            let line = rows.line();
            let Some(row) =
                rows.parse(|rows| Ok((rows.person(PERSON)?, rows.ledger_fen(column)?))).transpose()
            else {
                continue;
            };
            self.book.add(RowSum { rows: 1, fen: rows.ledger_fen(column).map_or(0, i128::from) });
            progress.set(self.book.rows);
            match row {
                Ok((person, fen)) => sorter.add(SortRow { person: person.into_bytes(), line, fen })?,
                Err(cause) => self.report_unreadable(line, &cause),
            }
        }
        Ok(())
    }

    /// Compares the rows of one person.
    fn add_person(&mut self, rows: &[SortRow]) {
        let (ledger, book) = split_sides(rows);
        let person = Uuid::from_bytes(rows[0].person);
        if let Some(fen) = ledger {
            self.ledger.add(RowSum { rows: 1, fen });
        }
        // A person who is missing on one side counts as zero there.
        let first = book.first();
        if ledger.unwrap_or(0) == first.map_or(0, |row| row.fen.into()) {
            self.equal += u64::from(first.is_some());
        } else {
            let kind = match (ledger, first) {
                (None, _) => DifferenceKind::NotInLedger,
                (_, None) => DifferenceKind::NotInBook,
                _ => DifferenceKind::Amount,
            };
            self.report_difference(kind, person, ledger, first, None);
        }
        for row in book.iter().skip(1) {
            self.report_difference(
                DifferenceKind::Twice,
                person,
                ledger,
                Some(row),
                first.map(|row| row.line),
            );
        }
    }

    fn report_unreadable(&mut self, line: u64, cause: &str) {
        let kind = DifferenceKind::Unreadable;
        self.differences[kind as usize] += 1;
        match self.output {
            Output::Json => show::line(json!({ "difference": kind.name(), "line": line, "problem": cause })),
            Output::Table => show::line(tr!("{}: {}", kind.label(), cause)),
        }
    }

    fn report_difference(
        &mut self,
        kind: DifferenceKind,
        person: Uuid,
        ledger: Option<i128>,
        row: Option<&SortRow>,
        first_line: Option<u64>,
    ) {
        self.differences[kind as usize] += 1;
        let person = person.to_string();
        let line = row.map(|row| row.line);
        let book = row.map(|row| yuan::text(row.fen.into()));
        let ledger = ledger.map(yuan::text);
        if self.output == Output::Json {
            return show::line(json!({
                "difference": kind.name(), "line": line, "first_line": first_line, "person": person,
                "book": book, "ledger": ledger,
            }));
        }
        let [book, ledger] = [book, ledger].map(|amount| amount.unwrap_or_else(|| "–".into()));
        let mut text = tr!("{}: {person}, book {book}, ledger {ledger}", kind.label(), person, book, ledger);
        if let Some(first) = first_line {
            text += &tr!(", first in line {first}", first);
        }
        if let Some(line) = line {
            text = tr!("line {line}: {text}", line, text);
        }
        show::line(text);
    }

    fn is_balanced(&self) -> bool {
        self.differences.iter().all(|count| *count == 0)
            && self.spent.as_ref().is_none_or(|sums| sums.differences == 0)
    }

    /// Prints the counts and the sums, and returns the exit code.
    fn report(&self, index: u64) -> Exit {
        match self.output {
            Output::Json => self.print_json(index),
            Output::Table => self.print_table(index),
        }
        if self.is_balanced() { Exit::Done } else { Exit::Differs }
    }

    fn print_json(&self, index: u64) {
        let side = |sum: RowSum| json!({ "rows": sum.rows, "amount": yuan::text(sum.fen) });
        let mut sums = json!({
            "balanced": self.is_balanced(),
            "index": index.to_string(),
            "book": side(self.book),
            "ledger": side(self.ledger),
            "book_minus_ledger": yuan::text(self.book.fen - self.ledger.fen),
            "equal": self.equal,
        });
        for (kind, count) in DifferenceKind::ALL.into_iter().zip(self.differences) {
            sums[kind.name()] = json!(count);
        }
        if let Some(SpentSums { spent, differences }) = &self.spent {
            sums["spent"] = json!({ "book": yuan::text(spent.book), "ledger": yuan::text(spent.ledger) });
            sums[spent::DIFFERENCE_NAME] = json!(differences);
        }
        show::line(json!({ "sums": sums }));
    }

    fn print_table(&self, index: u64) {
        let amount = |fen| show::number(yuan::format_grouped(fen));
        let mut table = show::bare_table();
        table.add_row([Cell::new(""), show::number(tr!("ROWS")), show::number(tr!("YUAN"))]);
        table.add_row([Cell::new(tr!("your book")), show::number(self.book.rows), amount(self.book.fen)]);
        table.add_row([
            Cell::new(tr!("the ledger")),
            show::number(self.ledger.rows),
            amount(self.ledger.fen),
        ]);
        table.add_row([
            Cell::new(tr!("book minus ledger")),
            Cell::new(""),
            amount(self.book.fen - self.ledger.fen),
        ]);
        table.add_row([Cell::new(tr!("the same")), show::number(self.equal)]);
        for (kind, count) in DifferenceKind::ALL.into_iter().zip(self.differences) {
            if count > 0 {
                table.add_row([Cell::new(kind.label()), show::number(count)]);
            }
        }
        if let Some(SpentSums { spent, differences }) = &self.spent {
            table.add_row([Cell::new(tr!("spent, by your book")), Cell::new(""), amount(spent.book)]);
            table.add_row([Cell::new(tr!("spent, by the ledger")), Cell::new(""), amount(spent.ledger)]);
            if *differences > 0 {
                table.add_row([Cell::new(spent::label()), show::number(differences)]);
            }
        }
        show::line(show::render(&table));

        if self.is_balanced() {
            show::line(tr!("the books agree, as of index {index}", index));
        } else {
            show::line(tr!("the books differ, as of index {index}", index));
        }
    }
}
