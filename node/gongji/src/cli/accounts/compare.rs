//! `gongji accounts compare`: sorts the rows of the book and of the ledger together, and goes through them by person.

use super::{Whose, fen, total};
use crate::book::cells::PERSON;
use crate::book::sorter::{Keyed, Sorter};
use crate::book::{Book, BookRows, KeyArgs};
use crate::cli_error::{CliError, Exit};
use crate::remote::events::Events;
use crate::remote::scope::Scope;
use crate::show::{self, Output, RowMeter};
use crate::yuan;
use client::{Client, PostingKind};
use comfy_table::Cell;
use serde_json::json;
use std::path::PathBuf;
use uuid::Uuid;

/// The line of the ledger's rows. They come before those of the book.
const LEDGER: u64 = 0;
const TABLES: &[&[&str]] = &[
    &["certno", "amount"],
    &["certno", "balance"],
    &["certno", "frozen"],
    &["person", "amount"],
    &["person", "balance"],
    &["person", "frozen"],
];

const COLUMNS: &str = "\
The file for --theirs has these columns, in any order, with these names or the usual Chinese ones.
  person  the id in the ledger; or, in its place, certno with the number of the certificate, and cert_type
  amount  the money in yuan that the ledger should have: available, reserved and held. It may be named balance or frozen

The exit code is 8 if anything differs.";

#[derive(Debug, clap::Args)]
#[command(after_help = COLUMNS)]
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
enum Differs {
    NotInLedger,
    NotInBook,
    Amount,
    Twice,
    Unreadable,
}

impl Differs {
    const ALL: [Differs; 5] =
        [Differs::NotInLedger, Differs::NotInBook, Differs::Amount, Differs::Twice, Differs::Unreadable];

    /// The name for programs.
    fn name(self) -> &'static str {
        ["not_in_ledger", "not_in_book", "other_amount", "twice", "unreadable"][self as usize]
    }

    fn words(self) -> String {
        match self {
            Differs::NotInLedger => tr!("missing in the ledger"),
            Differs::NotInBook => tr!("missing in the book"),
            Differs::Amount => tr!("other amount"),
            Differs::Twice => tr!("twice in the book"),
            Differs::Unreadable => tr!("cannot be read"),
        }
    }
}

/// One person, while the rows are read.
struct Pair {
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
    differences: [u64; Differs::ALL.len()],
}

pub async fn run(whose: &Whose, args: &CompareArgs) -> Result<Exit, CliError> {
    let book = Book::open(&args.theirs, args.key.read()?, TABLES)?;
    let mut rows = book.rows()?;
    let (client, scope) = whose.connect().await?;
    // A book may have both. Of an account that it keeps, the ledger has the frozen money only.
    let column = match client.province(scope.province()).await?.value.accounts_outside {
        true => rows.first_of(&["frozen", "amount", "balance"]),
        false => rows.first_of(&["amount", "balance", "frozen"]),
    };
    let column = column.expect("each table has one");
    eprintln!("{}", tr!("the column {:?} is compared", rows.heading(column)));

    let mut sorter = Sorter::beside(&args.theirs);
    let index = add_ledger(&client, &scope, args.as_of, &mut sorter).await?;
    let mut found =
        Comparison { output: args.output, book: (0, 0), ledger: (0, 0), equal: 0, differences: [0; 5] };
    found.add_book(&mut rows, column, &mut sorter)?;
    book.check_unchanged()?;
    let mut last: Option<Pair> = None;
    sorter.each(|row| {
        if let Some(ended) = last.take_if(|pair| pair.person != row.key) {
            found.end(&ended);
        }
        found.take(last.get_or_insert(Pair { person: row.key, ledger: None, line: None }), row);
        Ok(())
    })?;
    last.inspect(|pair| found.end(pair));
    Ok(found.report(index))
}

/// Adds the totals of the accounts, and the opposite of their postings behind `as_of`. Returns the log index at which
/// these add up to the totals.
async fn add_ledger(
    client: &Client,
    scope: &Scope,
    as_of: Option<u64>,
    sorter: &mut Sorter,
) -> Result<u64, CliError> {
    let mut add = |person: &str, fen: i128| {
        let read = person.parse::<Uuid>().ok().zip(i64::try_from(fen).ok());
        let (person, fen) = read.ok_or_else(super::not_understood)?;
        sorter.add(Keyed { key: person.as_u128(), line: LEDGER, fen })
    };
    let mut accounts = client.accounts(scope.keeper()).await?;
    let listed = accounts.index();
    let index = as_of.unwrap_or(listed);
    if index > listed {
        let what = tr!("index {index} is not decided yet: the ledger has up to {listed}", index, listed);
        return Err(CliError::usage(what).next("gongji status"));
    }
    let mut meter = RowMeter::new(tr!("reading the ledger"), None);
    let mut count = 0;
    while let Some(rows) = accounts.next().await? {
        count += rows.len() as u64;
        meter.set(count);
        rows.iter().try_for_each(|row| add(&row.person, total(row)?))?;
    }
    let mut events = Events::new(client, index + 1, Some(listed));
    while let Some(page) = events.next().await? {
        let postings = page.events.iter().flat_map(|event| &event.postings);
        for posting in postings.filter(|posting| scope.has(&posting.area)) {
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
    fn add_book(&mut self, rows: &mut BookRows, column: &str, sorter: &mut Sorter) -> Result<(), CliError> {
        let mut meter = RowMeter::new(tr!("reading the book"), None);
        while rows.advance()? {
            let line = rows.line();
            let fen = rows.fen(column);
            self.book = (self.book.0 + 1, self.book.1 + fen.as_ref().map_or(0, |fen| i128::from(*fen)));
            meter.set(self.book.0);
            match rows.person(PERSON).and_then(|person| Ok((person.as_u128(), fen?))) {
                Ok((key, fen)) => sorter.add(Keyed { key, line, fen })?,
                Err(why) => {
                    self.differences[Differs::Unreadable as usize] += 1;
                    show::line(match self.output {
                        Output::Json => {
                            json!({ "difference": Differs::Unreadable.name(), "line": line, "problem": why })
                                .to_string()
                        }
                        Output::Table => {
                            tr!("line {line}: {}: {why}", line, Differs::Unreadable.words(), why)
                        }
                    });
                }
            }
        }
        Ok(())
    }

    /// Takes the next row of a person.
    fn take(&mut self, pair: &mut Pair, row: Keyed) {
        let fen = i128::from(row.fen);
        if row.line == LEDGER {
            *pair.ledger.get_or_insert(0) += fen;
            return;
        }
        let differs = match (pair.line, pair.ledger) {
            (Some(_), _) => Some(Differs::Twice),
            // The ledger need not know those who have nothing in it.
            (None, ledger) if ledger.unwrap_or(0) == fen => None,
            (None, None) => Some(Differs::NotInLedger),
            (None, Some(_)) => Some(Differs::Amount),
        };
        match differs {
            Some(differs) => self.name(differs, pair, Some(row)),
            None => self.equal += 1,
        }
        pair.line.get_or_insert(row.line);
    }

    /// Ends the rows of a person.
    fn end(&mut self, pair: &Pair) {
        let Some(fen) = pair.ledger else { return };
        self.ledger = (self.ledger.0 + 1, self.ledger.1 + fen);
        if pair.line.is_none() && fen != 0 {
            self.name(Differs::NotInBook, pair, None);
        }
    }

    /// Prints a difference.
    fn name(&mut self, differs: Differs, pair: &Pair, row: Option<Keyed>) {
        self.differences[differs as usize] += 1;
        let person = Uuid::from_u128(pair.person).to_string();
        let line = row.map(|row| row.line);
        let book = row.map(|row| yuan::text(row.fen.into()));
        let ledger = pair.ledger.map(yuan::text);
        if self.output == Output::Json {
            return show::line(json!({
                "difference": differs.name(), "line": line, "first_line": pair.line, "person": person,
                "book": book, "ledger": ledger,
            }));
        }
        let [book, ledger] = [book, ledger].map(|amount| amount.unwrap_or_else(|| "–".into()));
        let mut text =
            tr!("{}: {person}, book {book}, ledger {ledger}", differs.words(), person, book, ledger);
        text.extend(pair.line.map(|first| tr!(", first in line {first}", first)));
        show::line(line.map(|line| tr!("line {line}: {text}", line, text)).unwrap_or(text));
    }

    /// Prints the counts and the sums, and returns the exit code.
    fn report(&self, index: u64) -> Exit {
        let is_balanced = self.differences == [0; 5];
        let more = self.book.1 - self.ledger.1;
        let counts = Differs::ALL.map(|differs| (differs, self.differences[differs as usize]));
        if self.output == Output::Json {
            let side = |(rows, fen): (u64, i128)| json!({ "rows": rows, "amount": yuan::text(fen) });
            let mut sums = json!({
                "balanced": is_balanced, "index": index.to_string(), "book": side(self.book),
                "ledger": side(self.ledger), "book_minus_ledger": yuan::text(more), "equal": self.equal,
            });
            counts.into_iter().for_each(|(differs, count)| sums[differs.name()] = json!(count));
            show::line(json!({ "sums": sums }));
        } else {
            let mut table = show::bare_table();
            table.add_row([Cell::new(""), show::number(tr!("ROWS")), show::number(tr!("YUAN"))]);
            for (name, (rows, fen)) in [(tr!("your book"), self.book), (tr!("the ledger"), self.ledger)] {
                table.add_row([Cell::new(name), show::number(rows), show::number(yuan::grouped(fen))]);
            }
            table.add_row([
                Cell::new(tr!("book minus ledger")),
                Cell::new(""),
                show::number(yuan::grouped(more)),
            ]);
            table.add_row([Cell::new(tr!("the same")), show::number(self.equal)]);
            for (differs, count) in counts.into_iter().filter(|(_, count)| *count > 0) {
                table.add_row([Cell::new(differs.words()), show::number(count)]);
            }
            show::line(show::text(&table));
            show::line(match is_balanced {
                true => tr!("the books agree, as of index {index}", index),
                false => tr!("the books differ, as of index {index}", index),
            });
        }
        if is_balanced { Exit::Done } else { Exit::Differs }
    }
}
