//! Reads the tables of mistakes in `docs/staff/corrections.md`, and the table of rights in
//! `docs/rules/rights.md`.
//!
//! A row has five cells: the mistakes, the way back, its senders, its conditions, and what stays. Transaction
//! types stand in backticks. A condition and a remainder are links of the form `[any words][label]`, whose
//! labels are the same in both languages. A label that is a transaction type adds all that the row of this
//! transaction type says. A label in the first line of an item of a list holds for all rows.

use ledger::{Call, Caller};
use std::collections::BTreeSet;
use std::path::Path;

/// The kinds of senders, in English and in Chinese.
const SENDERS: [[&str; 2]; 4] =
    [["national", "国家"], ["province", "省"], ["agency", "统筹区"], ["insured", "参保人"]];

/// One thing that a row says.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Claim {
    /// The way back may need this transaction type.
    TransactionType(String),
    /// It may need this kind of sender.
    Sender(&'static str),
    /// It works only under the condition with this label.
    Condition(String),
    /// The aspect with this label may stay changed.
    Stays(String),
}

#[derive(Debug, PartialEq, Eq)]
pub struct Row {
    pub mistakes: Vec<String>,
    pub claims: BTreeSet<Claim>,
    /// The transaction types whose rows apply, too.
    inherits: BTreeSet<String>,
}

pub struct Page {
    pub rows: Vec<Row>,
    /// The labels of the conditions and remainders that hold for all rows.
    pub general: BTreeSet<String>,
    /// The blocks of code.
    pub commands: Vec<String>,
}

impl Page {
    pub fn english() -> Page {
        Page::read("staff/corrections.md")
    }

    pub fn chinese() -> Page {
        Page::read("zh/staff/corrections.md")
    }

    fn read(name: &str) -> Page {
        let text = read_page(name);
        let rows = table_rows(&text).filter_map(|cells| cells.try_into().ok()).map(Row::parse);
        let rows = rows.filter(|row| !row.mistakes.is_empty()).collect();
        let commands = text.split("```").skip(1).step_by(2).map(str::to_owned).collect();
        let general = text.lines().filter(|line| line.starts_with("* ")).flat_map(labels).collect();
        let page = Page { rows, general, commands };
        let count: usize = page.rows.iter().map(|row| row.mistakes.len()).sum();
        assert_eq!(page.transaction_types().len(), count, "{name} has two rows for one transaction type");
        for label in labels(&text) {
            assert!(text.contains(&format!("\n[{label}]: ")), "{name} does not define the link {label}");
        }
        page
    }

    /// The transaction types that have a row.
    pub fn transaction_types(&self) -> BTreeSet<String> {
        self.rows.iter().flat_map(|row| row.mistakes.clone()).collect()
    }

    /// True for a condition or a remainder of all rows.
    pub fn is_general(&self, claim: &Claim) -> bool {
        matches!(claim, Claim::Condition(label) | Claim::Stays(label) if self.general.contains(label))
    }

    /// All that the rows say about a mistake.
    pub fn claims_with_inherited(&self, transaction_type: &str) -> BTreeSet<Claim> {
        let row = self.rows.iter().find(|row| row.mistakes.iter().any(|mistake| mistake == transaction_type));
        let row = row.unwrap_or_else(|| panic!("the page has no row for {transaction_type}"));
        let inherited = row.inherits.iter().flat_map(|other| self.claims_with_inherited(other));
        inherited.chain(row.claims.iter().cloned()).collect()
    }
}

impl Row {
    fn parse([mistakes, way, senders, conditions, stays]: [&str; 5]) -> Row {
        let senders = SENDERS.into_iter().filter(|words| words.iter().any(|word| senders.contains(word)));
        let mut claims: BTreeSet<Claim> = transaction_types(way).map(Claim::TransactionType).collect();
        claims.extend(senders.map(|[english, _]| Claim::Sender(english)));
        claims.extend(labels(conditions).map(Claim::Condition));
        claims.extend(labels(stays).map(Claim::Stays));
        Row { mistakes: transaction_types(mistakes).collect(), claims, inherits: labels(way).collect() }
    }
}

pub fn has_way_back(claims: &BTreeSet<Claim>) -> bool {
    claims.iter().any(|claim| matches!(claim, Claim::TransactionType(_)))
}

/// The word of the page for a sender.
pub fn kind_of(caller: &Caller) -> &'static str {
    match caller {
        Caller::National => "national",
        Caller::Province(_) => "province",
        Caller::Agency(_) => "agency",
        Caller::Person(_) => "insured",
        Caller::Institution(_) | Caller::Auditor | Caller::Node => panic!("{caller:?} corrects nothing"),
    }
}

/// The transaction types that the nation, a province or an agency may send, by the table of rights.
pub fn transaction_types_of_agencies() -> BTreeSet<String> {
    let text = read_page("rules/rights.md");
    let (_, table) =
        text.split_once("| transaction | national | province | agency |").expect("the table of rights");
    let rows = table_rows(table).filter(|cells| cells.iter().skip(1).take(3).any(|cell| !cell.is_empty()));
    // Programs send these, and the next one replaces a wrong one.
    let is_replaced = |name: &str| {
        name.starts_with("report_") || ["revise_bill", "set_person_keys", "name_institution"].contains(&name)
    };
    // Disbursements record what a bank has done. The scripts play their adjustments.
    rows.flat_map(|cells| transaction_types(cells[0]))
        .filter(|name| !is_replaced(name) && !name.ends_with("_disbursement"))
        .collect()
}

/// The name of a transaction type in the API.
pub fn snake_case(name: &str) -> String {
    let mut snake = String::new();
    for letter in name.chars() {
        if letter.is_ascii_uppercase() && !snake.is_empty() {
            snake.push('_');
        }
        snake.push(letter.to_ascii_lowercase());
    }
    snake
}

fn read_page(name: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs").join(name);
    std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

fn table_rows(text: &str) -> impl Iterator<Item = Vec<&str>> {
    let rows = text.lines().filter_map(|line| line.strip_prefix('|')?.strip_suffix('|'));
    rows.map(|row| row.split('|').map(str::trim).collect())
}

/// The transaction types in a cell. Other words in backticks are fields and values.
fn transaction_types(cell: &str) -> impl Iterator<Item = String> + use<'_> {
    let words = cell.split('`').skip(1).step_by(2);
    words.filter(|word| Call::NAMES.iter().any(|name| snake_case(name) == *word)).map(str::to_owned)
}

fn labels(text: &str) -> impl Iterator<Item = String> {
    text.split("][").skip(1).filter_map(|rest| rest.split_once(']')).map(|(label, _)| label.to_owned())
}
