//! Compares two statements: two copies of one province's statement, or the statements of two
//! provinces, where one's payable is the other's receivable.
//!
//! The summaries are compared first, in memory. Then the details are compared row by row. Both
//! files are read twice and merged, so that millions of rows need no memory. Only a file whose rows
//! are not in order is sorted in memory, with some 100 bytes per row.

mod details;
mod pairs;

use crate::columns::{DETAIL_COLUMNS, SUMMARY_COLUMNS};
use crate::data::{Owner, Parties};
use ledger::state::Use;
use ledger::{Area, Province};
use program::files::io_error;
use program::{CliError, Exit};
use spreadsheet::{Input, Kind, TableReader, has_header, yuan};
use std::fs::{self, DirEntry, File};
use std::path::{Path, PathBuf};

/// The result of comparing two pages.
#[derive(Clone, Debug)]
pub struct Diff {
    pub page: PageKind,
    pub ours: ComparedPage,
    pub theirs: ComparedPage,
    /// The two owners, if the statements belong to different ones. Then only rows that concern
    /// both are compared.
    pub between: Option<Owners>,
    /// Rows that only we have.
    pub only_ours: RowSum,
    /// Rows that only they have.
    pub only_theirs: RowSum,
    /// Rows that differ. The amount is ours minus theirs.
    pub different: RowSum,
    /// The first differences, in the order of the rows.
    pub differences: Vec<Difference>,
}

/// The owners of two statements that are compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Owners {
    pub ours: Owner,
    pub theirs: Owner,
}

/// The kind of a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PageKind {
    /// Pairs of areas.
    Summary,
    /// Movements.
    Details,
}

/// One of two pages.
#[derive(Clone, Debug)]
pub struct ComparedPage {
    pub path: PathBuf,
    /// Its month and province, if known.
    pub identity: StatementId,
    /// The number of compared rows.
    pub rows: u64,
    /// Their sum in fen.
    pub fen: i128,
    /// The number of rows that do not concern the other province.
    pub skipped: u64,
}

/// The month and the province of a statement.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StatementId {
    /// The month: `2026-10`.
    pub month: Option<String>,
    pub province: Option<Province>,
    /// The area, if it is the statement of one. Only the name of the file says so.
    pub area: Option<Area>,
    /// True if the month was still open.
    pub is_preliminary: bool,
}

/// A number of rows, and their sum in fen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RowSum {
    /// The number of rows.
    pub rows: u64,
    /// Their sum.
    pub fen: i128,
}

/// One difference.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference {
    /// The id of the movement. Empty in a summary.
    pub row: String,
    /// The payer, according to our statement.
    pub payer: Area,
    pub payee: Area,
    /// The use. None if the row has all uses.
    pub usage: Option<Use>,
    /// Our amount in fen. None if only they have the row.
    pub ours: Option<i128>,
    /// Their amount in fen. None if only we have the row.
    pub theirs: Option<i128>,
    /// The columns beside the amount that differ.
    pub other_columns: Vec<ColumnDifference>,
}

/// A column of a row that has different values in two statements.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ColumnDifference {
    pub column: &'static str,
    pub ours: String,
    pub theirs: String,
}

impl PageKind {
    /// Both pages, in the order in which they are compared.
    const ALL: [PageKind; 2] = [PageKind::Summary, PageKind::Details];

    /// The name of the page in its csv file.
    pub fn name(self) -> &'static str {
        match self {
            PageKind::Summary => "summary",
            PageKind::Details => "details",
        }
    }

    fn kind(self) -> Kind<'static> {
        match self {
            PageKind::Summary => Kind {
                columns: SUMMARY_COLUMNS,
                key: &[&["our area"]],
                required: &[&["their area"], &["payable"], &["receivable"]],
                ..Kind::PLAIN
            },
            PageKind::Details => Kind {
                columns: DETAIL_COLUMNS,
                key: &[&["row"]],
                required: &[&["payer"], &["payee"], &["use"], &["amount"]],
                ..Kind::PLAIN
            },
        }
    }
}

impl RowSum {
    fn add(&mut self, fen: i128) {
        self.rows += 1;
        self.fen += fen;
    }
}

impl Diff {
    /// True if nothing differs.
    pub fn is_equal(&self) -> bool {
        [self.only_ours, self.only_theirs, self.different].iter().all(|count| count.rows == 0)
    }

    /// Counts a difference, and lists it unless there are `max_listed` already.
    fn record(&mut self, difference: Difference, max_listed: usize) {
        match (difference.ours, difference.theirs) {
            (Some(ours), None) => self.only_ours.add(ours),
            (None, theirs) => self.only_theirs.add(theirs.unwrap_or_default()),
            (Some(ours), Some(theirs)) => self.different.add(ours - theirs),
        }
        if self.differences.len() < max_listed {
            self.differences.push(difference);
        }
    }
}

/// Compares two files, or the pages in two folders. Lists at most `max_listed` differences per page.
///
/// # Errors
/// A file is missing, is not a page of a statement, or belongs to another month.
pub fn diff(ours: &Path, theirs: &Path, max_listed: usize) -> Result<Vec<Diff>, CliError> {
    if ours.is_dir() != theirs.is_dir() {
        let folder = if ours.is_dir() { ours } else { theirs };
        let error = CliError::usage(tr!("{} is a folder, and the other is a file", folder.display()));
        return Err(error.next(tr!("give two files, or two folders with a statement each")));
    }

    let mut pages = Vec::new();
    if ours.is_dir() {
        for kind in PageKind::ALL {
            let suffix = format!("-{}.csv", kind.name());
            pages.push(PageFiles {
                kind,
                ours: find_page(ours, &suffix)?,
                theirs: find_page(theirs, &suffix)?,
            });
        }
    } else {
        for kind in common_pages(ours, theirs)? {
            pages.push(PageFiles { kind, ours: ours.to_owned(), theirs: theirs.to_owned() });
        }
    }

    let compare = |page: &PageFiles| match page.kind {
        PageKind::Summary => pairs::diff(&page.ours, &page.theirs, max_listed),
        PageKind::Details => details::diff(&page.ours, &page.theirs, max_listed),
    };
    pages.iter().map(compare).collect()
}

/// The two files that have one page.
struct PageFiles {
    kind: PageKind,
    ours: PathBuf,
    theirs: PathBuf,
}

/// Finds the only file in a folder whose name has this suffix. Preliminary statements count only if
/// there is no other.
fn find_page(folder: &Path, suffix: &str) -> Result<PathBuf, CliError> {
    let listed = fs::read_dir(folder).map_err(|error| io_error("read", folder, &error))?;
    let is_page = |entry: &DirEntry| {
        let name = entry.file_name().to_string_lossy().into_owned();
        name.starts_with("gongji-") && name.ends_with(suffix)
    };
    let mut found: Vec<PathBuf> = listed.flatten().filter(is_page).map(|entry| entry.path()).collect();
    found.sort();
    let is_final = |path: &PathBuf| !path.to_string_lossy().ends_with(&format!("-open{suffix}"));
    if found.iter().any(is_final) {
        found.retain(is_final);
    }
    match (found.pop(), found.is_empty()) {
        (Some(path), true) => Ok(path),
        (Some(_), false) => Err(CliError::usage(tr!("{} holds several statements", folder.display()))
            .next(tr!("name the two files"))),
        (None, _) => {
            Err(CliError::new(Exit::NotFound, tr!("{} holds no gongji-*{ending}", folder.display(), suffix))
                .next("gongji statement build MONTH --province NN --out DIR"))
        }
    }
}

/// The pages that both files have. A workbook has all of them.
fn common_pages(ours: &Path, theirs: &Path) -> Result<Vec<PageKind>, CliError> {
    let first = pages_in(ours)?;
    let second = pages_in(theirs)?;
    let both: Vec<PageKind> = first.into_iter().filter(|page| second.contains(page)).collect();
    if both.is_empty() {
        let ours = ours.display();
        let theirs = theirs.display();
        let error =
            CliError::usage(tr!("{ours} and {theirs} are different pages of a statement", ours, theirs));
        return Err(error.next(tr!("compare details with details, or a summary with a summary")));
    }
    Ok(both)
}

/// Finds the pages in a file by their headings. Fails if there is none.
fn pages_in(path: &Path) -> Result<Vec<PageKind>, CliError> {
    let mut found = Vec::new();
    let mut first_error = None;
    for kind in PageKind::ALL {
        match open(path, kind) {
            Ok(_) => found.push(kind),
            // A page that exists but cannot be read, such as one split over two sheets, must not be skipped
            // silently.
            Err(error) if has_page(path, kind) => return Err(error),
            Err(error) => first_error = first_error.or(Some(error)),
        }
    }
    match first_error {
        Some(error) if found.is_empty() => Err(error),
        _ => Ok(found),
    }
}

fn has_page(path: &Path, page: PageKind) -> bool {
    Input::open(path).and_then(|input| has_header(&input, &page.kind())) == Ok(true)
}

fn open(path: &Path, page: PageKind) -> Result<TableReader, CliError> {
    let file = File::open(path).map_err(|error| io_error("read", path, &error))?;
    TableReader::open(&Input::from(file), &page.kind()).map_err(|error| {
        let [details, summary] = [PageKind::Details, PageKind::Summary]
            .map(|page| [page.kind().key, page.kind().required].concat().concat().join(", "));
        let next = tr!(
            "give a csv with the columns of details ({details}) or of a summary ({summary}), or a workbook",
            details,
            summary
        );
        CliError::usage(tr!("{} is not a page of a statement", path.display())).because(error).next(next)
    })
}

impl ComparedPage {
    fn new(path: &Path) -> ComparedPage {
        let identity = StatementId::from_file_name(path);
        ComparedPage { path: path.to_owned(), identity, rows: 0, fen: 0, skipped: 0 }
    }
}

impl StatementId {
    /// Reads the month and the province from a file name such as `gongji-2026-10-44-details.csv`.
    /// An empty page has no other source for them.
    fn from_file_name(path: &Path) -> StatementId {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let Some(after_prefix) = name.strip_prefix("gongji-") else { return StatementId::default() };
        let (month, after_month) = after_prefix.split_at_checked(7).unwrap_or_default();
        let province = after_month.strip_prefix('-').and_then(|code| code.get(..2)).and_then(parse_province);
        let month = province.map(|_| month.to_owned());
        let area = after_month.get(1..7).and_then(parse_area);
        StatementId { month, province, area, is_preliminary: after_month.contains("-open") }
    }

    pub fn owner(&self) -> Option<Owner> {
        self.province.map(|province| Owner { province, area: self.area })
    }

    /// Reads the month and the province from a row.
    pub fn read_from_row(&mut self, reader: &TableReader) -> Result<(), String> {
        if reader.has("month") {
            // Any text after the month marks the statement as preliminary.
            self.is_preliminary = reader.cell("month")?.len() > MONTH_EXAMPLE.len();
            self.month = Some(reader.read("month", || tr!("a month such as 2026-10"), parse_month)?);
        }
        if reader.has("province") {
            self.province = Some(reader.read("province", || tr!("a province such as 44"), parse_province)?);
        }
        Ok(())
    }
}

/// The expected form of an area, for errors.
pub fn expected_area() -> String {
    tr!("an area such as 320500")
}

const MONTH_EXAMPLE: &str = "2026-10";

/// Reads the month from the beginning of `2026-10 未关账 PRELIMINARY`.
fn parse_month(text: &str) -> Option<String> {
    let month = text.get(..MONTH_EXAMPLE.len())?;
    wire::month_from_proto("month", month).ok()?;
    Some(month.to_owned())
}

pub fn parse_province(code: &str) -> Option<Province> {
    code.parse().ok().and_then(Province::new)
}

pub fn parse_area(code: &str) -> Option<Area> {
    code.parse().ok().and_then(Area::new)
}

/// Starts the comparison of two pages. Refuses pages of different months.
fn new_diff(page: PageKind, ours: ComparedPage, theirs: ComparedPage) -> Result<Diff, CliError> {
    if let (Some(one), Some(other)) = (&ours.identity.month, &theirs.identity.month)
        && one != other
    {
        return Err(CliError::usage(tr!("one statement is of {one}, the other of {other}", one, other)));
    }
    let between = match (ours.identity.owner(), theirs.identity.owner()) {
        (Some(ours), Some(theirs)) if ours != theirs => Some(Owners { ours, theirs }),
        _ => None,
    };
    Ok(Diff {
        page,
        ours,
        theirs,
        between,
        only_ours: RowSum::default(),
        only_theirs: RowSum::default(),
        different: RowSum::default(),
        differences: Vec::new(),
    })
}

/// True if a row must be compared, because both statements should have it.
fn concerns_both_owners(between: Option<Owners>, Parties { payer, payee }: Parties) -> bool {
    let is_party = |owner: Owner| owner.contains(payer) || owner.contains(payee);
    between.is_none_or(|owners| is_party(owners.ours) && is_party(owners.theirs))
}

/// Formats an amount of a difference.
pub fn format_amount(fen: Option<i128>) -> String {
    fen.map_or_else(String::new, yuan::format_grouped)
}
