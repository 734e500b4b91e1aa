//! The data of a statement, before it is laid out.

use crate::words::{self, Direction};
use ledger::query::clearing::Obligation;
use ledger::{Area, Month, Province, Stamp, Sum};
use proto::v1;
use spreadsheet::yuan;
use std::collections::BTreeMap;
use std::fmt;
use wire::{area_from_proto, format_day, format_month};

/// The province or area that a statement is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Owner {
    pub province: Province,
    pub area: Option<Area>,
}

impl From<Province> for Owner {
    fn from(province: Province) -> Owner {
        Owner { province, area: None }
    }
}

impl fmt::Display for Owner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.area {
            Some(area) => write!(f, "{area}"),
            None => write!(f, "{}", self.province),
        }
    }
}

impl Owner {
    /// Reads the two digits of a province, or the six of an area.
    pub fn from_code(code: &str) -> Option<Owner> {
        let area = area_from_proto("", code).ok();
        Some(Owner { province: wire::province_from_proto("", code.get(..2)?).ok()?, area })
    }

    /// True if `area` is the owner, or lies in the province that is the owner.
    pub fn contains(self, area: Area) -> bool {
        self.area.map_or(area.province() == self.province, |own| own == area)
    }

    pub fn direction(self, payer: Area, payee: Area) -> Direction {
        match (self.contains(payer), self.contains(payee)) {
            (true, true) => Direction::Inside,
            (true, false) => Direction::Payable,
            (false, _) => Direction::Receivable,
        }
    }

    /// Its name: `江苏`, or `江苏苏州`.
    pub fn name(self) -> String {
        self.area.map_or_else(|| words::province(self.province).to_owned(), words::full_area_name)
    }
}

/// The data for all pages of a statement but the details.
#[derive(Clone, Debug)]
pub struct StatementData {
    pub month: Month,
    pub owner: Owner,
    /// The cluster's id.
    pub cluster: String,
    /// The first and the last log index at which data was read.
    pub read_indexes: Span<u64>,
    /// The digest of the whole state. It is empty in the statement of an area, which may not see it.
    pub state_digest: StateDigest,
    /// The closed month. None for an open month, whose statement is preliminary.
    pub closed: Option<ClosedMonth>,
    /// The obligations of the owner's areas, by payer, payee and use.
    pub obligations: Vec<Obligation>,
    /// True if everything was read at one log index. Otherwise, the sums of an open month cannot be compared
    /// with its movements.
    pub is_consistent: bool,
    /// The province's total payable and receivable, as the ledger reports them.
    pub position: CrossBorder,
}

/// An inclusive range of log indexes or transactions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Span<T> {
    pub first: T,
    pub last: T,
}

impl<T: Copy + Ord> Span<T> {
    /// The span of one value.
    pub fn of(value: T) -> Span<T> {
        Span { first: value, last: value }
    }

    /// This span, extended to include `value`.
    pub fn including(self, value: T) -> Span<T> {
        Span { first: self.first.min(value), last: self.last.max(value) }
    }

    pub fn is_single(self) -> bool {
        self.first == self.last
    }
}

/// The digest of the ledger's state at a log index.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StateDigest {
    pub hex: String,
    pub index: u64,
}

/// The owner's total payable to and receivable from all areas outside it, in fen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CrossBorder {
    pub payable: i128,
    pub receivable: i128,
}

impl CrossBorder {
    /// The receivable minus the payable.
    pub fn net(self) -> i128 {
        self.receivable - self.payable
    }
}

/// The charged and the refunded amount of an obligation or of several, in fen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Turnover {
    pub charged: i128,
    pub refunded: i128,
}

impl Turnover {
    pub fn of(obligation: &Obligation) -> Turnover {
        Turnover {
            charged: sum_to_fen(obligation.record.charged),
            refunded: sum_to_fen(obligation.record.refunded),
        }
    }

    pub fn plus(self, other: Turnover) -> Turnover {
        Turnover { charged: self.charged + other.charged, refunded: self.refunded + other.refunded }
    }

    /// The charged minus the refunded amount.
    pub fn net(self) -> i128 {
        self.charged - self.refunded
    }
}

/// The two areas of a clearing line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Parties {
    pub payer: Area,
    pub payee: Area,
}

impl Parties {
    /// The same areas, with the money going the other way.
    pub fn reversed(self) -> Parties {
        Parties { payer: self.payee, payee: self.payer }
    }
}

/// A closed month.
#[derive(Clone, Debug)]
pub struct ClosedMonth {
    /// The time at which it was closed.
    pub at: Stamp,
    /// The digest of its obligations in hexadecimal, as stored at the close.
    pub digest: String,
    /// The digest of the obligations of all provinces, computed again from those that were read.
    pub recomputed_digest: String,
    /// The number of obligations at the close.
    pub obligations: u64,
    /// The number of obligations that were read, of all provinces.
    pub obligations_read: u64,
    /// The clearing lines of the province, by payer and payee.
    pub lines: Vec<ClearingLine>,
    /// The disputes of each line, in words.
    pub disputes: BTreeMap<Parties, String>,
}

/// A clearing line of a closed month, in fen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClearingLine {
    pub payer: Area,
    pub payee: Area,
    pub amount: i128,
    /// True if the payer's province has confirmed the line.
    pub payer_confirmed: bool,
    /// True if the payee's province has confirmed the line.
    pub payee_confirmed: bool,
    /// The amount advanced to the payee from the fund of the payer's province.
    pub advanced: i128,
    /// The amount that the payer has paid.
    pub paid: i128,
    /// The part of `paid` that the payer's province has asked to take back. It counts as paid until the
    /// payee's province confirms.
    pub recall: i128,
    pub disputes: u64,
}

impl ClosedMonth {
    /// Adds a line from a node's response. Returns none if it is invalid.
    pub fn add(&mut self, message: &v1::ClearingLine) -> Option<()> {
        let line = ClearingLine::from_proto(message)?;
        if line.disputes > 0 {
            let descriptions: Vec<String> = message.disputes.iter().map(describe_dispute).collect();
            self.disputes.insert(line.parties(), descriptions.join("；"));
        }
        self.lines.push(line);
        Some(())
    }
}

fn describe_dispute(dispute: &v1::Dispute) -> String {
    let author = Owner::from_code(&dispute.province).map(Owner::name).unwrap_or_default();
    format!("{}，案号 {}（{author}提出）", words::dispute_reason_label(dispute.reason()), dispute.file)
}

impl ClearingLine {
    pub fn parties(&self) -> Parties {
        Parties { payer: self.payer, payee: self.payee }
    }

    pub fn outstanding(&self) -> i128 {
        self.amount - self.paid
    }

    /// The part of an advance that has not gone back to the fund. Payments go there first (rule
    /// `fund-advance`).
    pub fn unreturned_advance(advanced: i128, paid: i128) -> i128 {
        (advanced - paid).max(0)
    }

    /// The outstanding amount that the fund has advanced, and must get back.
    pub fn due_to_fund(&self) -> i128 {
        ClearingLine::unreturned_advance(self.advanced, self.paid)
    }

    /// The part of the outstanding amount for which the payee still waits.
    pub fn due_to_payee(&self) -> i128 {
        self.outstanding() - self.due_to_fund()
    }

    pub fn is_confirmed(&self) -> bool {
        self.payer_confirmed && self.payee_confirmed
    }

    /// Reads a line from a node's response. Returns none if it is invalid.
    pub fn from_proto(line: &v1::ClearingLine) -> Option<ClearingLine> {
        let area = |code: &str| area_from_proto("area", code).ok();
        Some(ClearingLine {
            payer: area(&line.payer)?,
            payee: area(&line.payee)?,
            amount: yuan::parse(&line.amount)?,
            payer_confirmed: line.payer_confirmed,
            payee_confirmed: line.payee_confirmed,
            advanced: yuan::parse(&line.advanced)?,
            paid: yuan::parse(&line.paid)?,
            recall: line.recall.as_deref().map_or(Some(0), yuan::parse)?,
            disputes: line.disputes.len() as u64,
        })
    }
}

impl StatementData {
    /// The month as text: `2026-10`.
    pub fn month(&self) -> String {
        format_month(self.month)
    }

    /// The month as shown in every row. An open month is marked as preliminary.
    pub fn month_label(&self) -> String {
        match self.closed {
            Some(_) => self.month(),
            None => format!("{} 未关账 PRELIMINARY", self.month()),
        }
    }

    /// The beginning of the file names.
    pub fn file_stem(&self) -> String {
        let open = if self.closed.is_none() { "-open" } else { "" };
        format!("gongji-{}-{}{open}", self.month(), self.owner)
    }

    /// The disputes of a line in words.
    pub fn disputes(&self, line: &ClearingLine) -> Option<&str> {
        self.closed.as_ref()?.disputes.get(&line.parties()).map(String::as_str)
    }
}

/// A sum in fen. No month comes near 2^127 fen.
pub fn sum_to_fen(sum: Sum) -> i128 {
    sum.get() as i128
}

/// A moment in the scheme's time zone, +08:00. It is displayed as `2026-10-03 23:59:58`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LocalTime {
    /// The day: `2026-10-03`.
    pub day: String,
    /// The time of day: `23:59:58`.
    pub time: String,
}

impl LocalTime {
    pub fn of(at: Stamp) -> LocalTime {
        let seconds_of_day = at.0.saturating_sub(at.day().start().0) / 1_000;
        let hours = seconds_of_day / 3_600;
        let minutes = seconds_of_day / 60 % 60;
        let seconds = seconds_of_day % 60;
        LocalTime { day: format_day(at.day()), time: format!("{hours:02}:{minutes:02}:{seconds:02}") }
    }
}

impl fmt::Display for LocalTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.day, self.time)
    }
}
