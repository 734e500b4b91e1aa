//! `gongji accounts compare`: sorts the rows of the book and of the ledger together, and goes through them by person.

use super::{AccountsArgs, fen, total};
use crate::book::cells::PERSON;
use crate::book::sorter::{ExternalSorter, SortRow};
use crate::book::{Book, BookRows, KeyArgs};
use crate::cli_error::{CliError, Exit};
use crate::remote::events::EventPages;
use crate::remote::scope::Scope;
use crate::show::{self, Output, RowProgress};
use crate::yuan;
use client::{Client, PostingKind};
use comfy_table::Cell;
use serde_json::json;
use std::path::PathBuf;
use uuid::Uuid;

/// The line of the ledger's rows. They come before those of the book.
const LEDGER_LINE: u64 = 0;
const LAYOUTS: &[&[&str]] = &[
    &["certno", "amount"],
    &["certno", "balance"],
    &["certno", "frozen"],
    &["person", "amount"],
    &["person", "balance"],
    &["person", "frozen"],
];

const COLUMNS_HELP: &str = "\
The file for --theirs has these columns, in any order, with these names or the usual Chinese ones.
  person  the id in the ledger; or, in its place, certno with the number of the certificate, and cert_type
  amount  the money in yuan that the ledger should have: available, reserved and held. It may be named balance or frozen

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

/// A kind of difference.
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
        ["not_in_ledger", "not_in_book", "other_amount", "twice", "unreadable"][self as usize]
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

/// One person, while the rows are read.
struct PersonRows {
    person: u128,
    /// The account's total.
    ledger: Option<i128>,
    /// The first line of the book.
    line: Option<u64>,
}

/// The counts and sums so far.
struct Comparison {
    output: Output,
    /// The rows of the book, and their sum.
    book: (u64, i128),
    /// The accounts of the ledger, and their sum.
    ledger: (u64, i128),
    equal: u64,
    differences: [u64; DifferenceKind::ALL.len()],
}

pub async fn run(target: &AccountsArgs, args: &CompareArgs) -> Result<Exit, CliError> {
    let book = Book::open(&args.theirs, args.key.read()?, LAYOUTS)?;
    let mut rows = book.rows()?;
    let (client, scope) = target.connect().await?;
    // A book may have both. Of an account that it keeps, the ledger has the frozen money only.
    let column = match client.province(scope.province()).await?.value.accounts_outside {
        true => rows.first_of(&["frozen", "amount", "balance"]),
        false => rows.first_of(&["amount", "balance", "frozen"]),
    };
    let column = column.expect("each table has one");
    eprintln!("{}", tr!("the column {:?} is compared", rows.heading(column)));

    let mut sorter = ExternalSorter::beside(&args.theirs);
    let index = add_ledger(&client, &scope, args.as_of, &mut sorter).await?;
    let mut comparison =
        Comparison { output: args.output, book: (0, 0), ledger: (0, 0), equal: 0, differences: [0; 5] };
    comparison.add_book(&mut rows, column, &mut sorter)?;
    book.check_unchanged()?;
    let mut last: Option<PersonRows> = None;
    sorter.for_each(|row| {
        if let Some(previous) = last.take_if(|rows| rows.person != row.key) {
            comparison.finish_person(&previous);
        }
        comparison.add_row(last.get_or_insert(PersonRows { person: row.key, ledger: None, line: None }), row);
        Ok(())
    })?;
    last.inspect(|rows| comparison.finish_person(rows));
    Ok(comparison.report(index))
}

/// Adds the totals of the accounts, and the opposite of their postings behind `as_of`. Returns the log index at which
/// these add up to the totals.
async fn add_ledger(
    client: &Client,
    scope: &Scope,
    as_of: Option<u64>,
    sorter: &mut ExternalSorter,
) -> Result<u64, CliError> {
    let mut add = |person: &str, fen: i128| {
        let read = person.parse::<Uuid>().ok().zip(i64::try_from(fen).ok());
        let (person, fen) = read.ok_or_else(super::not_understood)?;
        sorter.add(SortRow { key: person.as_u128(), line: LEDGER_LINE, fen })
    };
    let mut accounts = client.accounts(scope.keeper()).await?;
    let listed_index = accounts.index();
    let index = as_of.unwrap_or(listed_index);
    if index > listed_index {
        let what =
            tr!("index {index} is not decided yet: the ledger has up to {listed}", index, listed_index);
        return Err(CliError::usage(what).next("gongji status"));
    }
    let mut progress = RowProgress::new(tr!("reading the ledger"), None);
    let mut count = 0;
    while let Some(rows) = accounts.next().await? {
        count += rows.len() as u64;
        progress.set(count);
        rows.iter().try_for_each(|row| add(&row.person, total(row)?))?;
    }
    let mut events = EventPages::new(client, index + 1, Some(listed_index));
    while let Some(page) = events.next().await? {
        let postings = page.events.iter().flat_map(|event| &event.postings);
        for posting in postings.filter(|posting| scope.contains(&posting.area)) {
            use PostingKind::*;
            let sign = match posting.kind() {
                Credited | Funded | GivenBack | Received => -1,
                Spent | Debited | PaidOut | Sent => 1,
                Freed => continue,
                Unspecified => return Err(super::not_understood()),
            };
            add(&posting.person, sign * fen(&posting.amount)?)?;
        }
    }
    Ok(index)
}

impl Comparison {
    fn add_book(
        &mut self,
        rows: &mut BookRows,
        column: &str,
        sorter: &mut ExternalSorter,
    ) -> Result<(), CliError> {
        let mut progress = RowProgress::new(tr!("reading the book"), None);
        while rows.advance()? {
            let line = rows.line();
            let fen = rows.fen(column);
            self.book = (self.book.0 + 1, self.book.1 + fen.as_ref().map_or(0, |fen| i128::from(*fen)));
            progress.set(self.book.0);
            match rows.person(PERSON).and_then(|person| Ok((person.as_u128(), fen?))) {
                Ok((key, fen)) => sorter.add(SortRow { key, line, fen })?,
                Err(error) => {
                    self.differences[DifferenceKind::Unreadable as usize] += 1;
                    show::line(match self.output {
                        Output::Json => {
                            json!({ "difference": DifferenceKind::Unreadable.name(), "line": line, "problem": error })
                                .to_string()
                        }
                        Output::Table => {
                            tr!("line {line}: {}: {why}", line, DifferenceKind::Unreadable.label(), error)
                        }
                    });
                }
            }
        }
        Ok(())
    }

    /// Takes the next row of a person.
    fn add_row(&mut self, rows: &mut PersonRows, row: SortRow) {
        let fen = i128::from(row.fen);
        if row.line == LEDGER_LINE {
            *rows.ledger.get_or_insert(0) += fen;
            return;
        }
        let kind = match (rows.line, rows.ledger) {
            (Some(_), _) => Some(DifferenceKind::Twice),
            // The ledger need not know those who have nothing in it.
            (None, ledger) if ledger.unwrap_or(0) == fen => None,
            (None, None) => Some(DifferenceKind::NotInLedger),
            (None, Some(_)) => Some(DifferenceKind::Amount),
        };
        match kind {
            Some(kind) => self.report_difference(kind, rows, Some(row)),
            None => self.equal += 1,
        }
        rows.line.get_or_insert(row.line);
    }

    /// Ends the rows of a person.
    fn finish_person(&mut self, rows: &PersonRows) {
        let Some(fen) = rows.ledger else { return };
        self.ledger = (self.ledger.0 + 1, self.ledger.1 + fen);
        if rows.line.is_none() && fen != 0 {
            self.report_difference(DifferenceKind::NotInBook, rows, None);
        }
    }

    /// Prints a difference.
    fn report_difference(&mut self, kind: DifferenceKind, rows: &PersonRows, row: Option<SortRow>) {
        self.differences[kind as usize] += 1;
        let person = Uuid::from_u128(rows.person).to_string();
        let line = row.map(|row| row.line);
        let book = row.map(|row| yuan::text(row.fen.into()));
        let ledger = rows.ledger.map(yuan::text);
        if self.output == Output::Json {
            return show::line(json!({
                "difference": kind.name(), "line": line, "first_line": rows.line, "person": person,
                "book": book, "ledger": ledger,
            }));
        }
        let [book, ledger] = [book, ledger].map(|amount| amount.unwrap_or_else(|| "–".into()));
        let mut text = tr!("{}: {person}, book {book}, ledger {ledger}", kind.label(), person, book, ledger);
        text.extend(rows.line.map(|first| tr!(", first in line {first}", first)));
        show::line(line.map(|line| tr!("line {line}: {text}", line, text)).unwrap_or(text));
    }

    /// Prints the counts and the sums, and returns the exit code.
    fn report(&self, index: u64) -> Exit {
        let is_balanced = self.differences == [0; 5];
        let difference = self.book.1 - self.ledger.1;
        let counts = DifferenceKind::ALL.map(|kind| (kind, self.differences[kind as usize]));
        if self.output == Output::Json {
            let side = |(rows, fen): (u64, i128)| json!({ "rows": rows, "amount": yuan::text(fen) });
            let mut sums = json!({
                "balanced": is_balanced, "index": index.to_string(), "book": side(self.book),
                "ledger": side(self.ledger), "book_minus_ledger": yuan::text(difference), "equal": self.equal,
            });
            counts.into_iter().for_each(|(kind, count)| sums[kind.name()] = json!(count));
            show::line(json!({ "sums": sums }));
        } else {
            let mut table = show::bare_table();
            table.add_row([Cell::new(""), show::number(tr!("ROWS")), show::number(tr!("YUAN"))]);
            for (name, (rows, fen)) in [(tr!("your book"), self.book), (tr!("the ledger"), self.ledger)] {
                table.add_row([Cell::new(name), show::number(rows), show::number(yuan::format_grouped(fen))]);
            }
            table.add_row([
                Cell::new(tr!("book minus ledger")),
                Cell::new(""),
                show::number(yuan::format_grouped(difference)),
            ]);
            table.add_row([Cell::new(tr!("the same")), show::number(self.equal)]);
            for (kind, count) in counts.into_iter().filter(|(_, count)| *count > 0) {
                table.add_row([Cell::new(kind.label()), show::number(count)]);
            }
            show::line(show::render(&table));
            show::line(match is_balanced {
                true => tr!("the books agree, as of index {index}", index),
                false => tr!("the books differ, as of index {index}", index),
            });
        }
        if is_balanced { Exit::Done } else { Exit::Differs }
    }
}
