//! The monthly statement of a province or of an area: its payables and receivables, as an Excel workbook and as csv files.
//!
//! [`Statement`] writes it. The data comes from two sources: [`facts`] has everything of limited
//! size, and the movements are written one by one as they are read. [`summary`] and [`check`] build
//! the small pages, and [`details`] builds the page of movements. [`forms`] builds the
//! sheets of the workbook that people print. [`crate::files`] makes sure that no incomplete file appears.
//! [`diff`] compares two statements, and [`marks`] reads what people have marked in a workbook.

pub mod check;
pub mod details;
pub mod diff;
pub mod facts;
pub mod marks;
pub mod summary;

mod book;
mod forms;
pub mod words;

#[cfg(test)]
mod tests;

use crate::cli_error::CliError;
use crate::files::{self, Draft, Written, failed};
use crate::table::Records;
use crate::table::columns::DETAILS;
use crate::table::sheet::{Csv, Sheet};
use check::Item;
use details::MovementTotals;
use facts::Facts;
use ledger::query::movements::Movement;
use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

/// A statement that is being written. If it is dropped before its end, no file appears.
pub struct Statement {
    dir: PathBuf,
    details_max: u64,
    details: Csv<Draft>,
    facts: Facts,
    tally: MovementTotals,
}

/// The result of writing a statement.
#[derive(Clone, Debug)]
pub struct Report {
    pub files: Vec<Written>,
    /// The old and the new path of each file that somebody had changed, and that was therefore not replaced.
    pub kept: Vec<(PathBuf, PathBuf)>,
    /// The values and comparisons of the check page.
    pub items: Vec<Item>,
    /// The payables and receivables across the border in fen, according to the pages.
    pub across: (i128, i128),
    /// The amounts between areas of the province itself, in fen.
    pub inside: i128,
    /// The number of areas in other provinces with anything to settle.
    pub counterparties: usize,
    pub tally: MovementTotals,
}

impl Report {
    /// True if all compared values are equal.
    pub fn agrees(&self) -> bool {
        self.items.iter().all(|item| item.agrees() != Some(false))
    }
}

impl Statement {
    /// Creates the files in a folder. The folder is created if it does not exist.
    pub fn begin(facts: Facts, dir: &Path) -> Result<Statement, CliError> {
        std::fs::create_dir_all(dir).map_err(|why| failed("make", dir, &why))?;
        let draft = Draft::begin(dir, format!("{}-details.csv", facts.name()))?;
        let details = Csv::begin(draft, DETAILS).map_err(|why| failed("write", dir, &why))?;
        Ok(Statement {
            dir: dir.to_owned(),
            details_max: book::DETAILS_MAX,
            details,
            facts,
            tally: MovementTotals::default(),
        })
    }

    /// Writes a movement. Movements must come in the order of the log.
    pub fn movement(&mut self, movement: &Movement) -> Result<(), CliError> {
        self.tally.add(movement);
        let row = details::row(&self.facts, movement);
        self.details.row(&row).map_err(|why| failed("write", &self.dir, &why))
    }

    /// Writes the other pages, and gives the files their final names.
    ///
    /// # Errors
    /// A page cannot be written. Then no file has changed, except that some may already have their
    /// final names.
    pub fn end(self) -> Result<Report, CliError> {
        let Statement { dir, details_max, details, facts, tally } = self;
        let mut details = details.end().map_err(|why| failed("write", &dir, &why))?;
        let pairs = summary::pairs(&facts);
        let summary = summary::summary(&facts, &pairs);
        let provinces = summary::provinces(&facts, &pairs);

        let mut written = Vec::new();
        let mut drafts = Vec::new();
        for sheet in [&summary, &provinces] {
            let mut draft = csv(&dir, &facts, sheet)?;
            written.push(draft.finish()?);
            drafts.push(draft);
        }
        written.push(details.finish()?);
        let items = check::items(&facts, &pairs, &tally, &written);
        let check = check::sheet(&items);
        let mut draft = csv(&dir, &facts, &check)?;
        written.push(draft.finish()?);
        drafts.push(draft);

        let mut draft = Draft::begin(&dir, format!("{}.xlsx", facts.name()))?;
        let rows = match tally.rows > details_max {
            true => book::Details::Elsewhere(details.name.clone()),
            false => book::Details::Rows(Box::new(reopen(&details)?)),
        };
        let mut forms = vec![forms::cover(&facts, &pairs), forms::pairs(&facts, &pairs)];
        // Sheets keep their places, because programs count them.
        let mut further = vec![forms::check(check)];
        if facts.closed.is_some() {
            forms.push(forms::lines(&facts, &pairs));
            further.push(forms::order(&facts, &pairs));
        }
        files::spooling(&dir.join(&draft.name), || {
            book::write(&mut draft, &dir, &facts, &forms, rows, &further)
        })?;
        written.push(draft.finish()?);
        drafts.extend([details, draft]);
        let kept = files::publish(&dir, &format!(".{}.sha256", facts.name()), drafts)?;

        let sum = |inside: bool, amount: fn(&summary::Pair) -> i128| -> i128 {
            pairs.iter().filter(|pair| pair.is_inside() == inside).map(amount).sum()
        };
        let across = (sum(false, |pair| pair.payable.amount), sum(false, |pair| pair.receivable.amount));
        let inside = sum(true, |pair| pair.payable.amount + pair.receivable.amount);
        let others = pairs.iter().filter(|pair| !pair.is_inside()).map(|pair| pair.theirs);
        let others: BTreeSet<_> = others.collect();
        Ok(Report { files: written, kept, items, across, inside, counterparties: others.len(), tally })
    }
}

/// Writes a small page as a csv file.
fn csv(dir: &Path, facts: &Facts, sheet: &Sheet) -> Result<Draft, CliError> {
    let mut draft = Draft::begin(dir, format!("{}-{}.csv", facts.name(), sheet.name))?;
    sheet.write_csv(&mut draft).map_err(|why| draft.failed(&why))?;
    Ok(draft)
}

/// Opens the details that were just written.
fn reopen(details: &Draft) -> Result<Records<File>, CliError> {
    let file = File::open(&details.part.path).map_err(|why| details.failed(&why))?;
    Records::begin(file, &[&["row", "amount"]]).map_err(|why| details.failed(&io::Error::other(why)))
}
