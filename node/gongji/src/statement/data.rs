//! The data of a statement, before it is laid out.

use super::words::{self, Direction};
use crate::yuan;
use ledger::query::clearing::Obligation;
use ledger::{Area, Month, Province, Stamp, Sum};
use node::wire::{area_from_proto, format_day, format_month};
use proto::v1;
use std::collections::BTreeMap;
use std::fmt;

/// The province whose statement it is, or one of its areas.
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
        Some(Owner { province: node::wire::province_from_proto("", code.get(..2)?).ok()?, area })
    }

    /// True for the area itself, or for an area of the province.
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
        self.area.map_or_else(|| words::province(self.province).to_owned(), words::full_area)
    }
}

/// The data for all small pages of a statement.
#[derive(Clone, Debug)]
pub struct StatementData {
    pub month: Month,
    pub owner: Owner,
    /// The cluster's id.
    pub cluster: String,
    /// The first and the last log index at which data was read.
    pub read_indexes: (u64, u64),
    /// The digest of the whole state in hexadecimal, and its log index. An area is not shown it.
    pub state_digest: (String, u64),
    /// The closed month. None for an open month, whose statement is preliminary.
    pub closed: Option<ClosedMonth>,
    /// The obligations of the owner's areas, by payer, payee and use.
    pub obligations: Vec<Obligation>,
    /// True if all obligations were read at one index. Otherwise, they cannot be compared with the
    /// movements of an open month.
    pub is_consistent: bool,
    /// The payables and receivables of the province across its border, as the ledger reports them, in fen.
    pub position: (i128, i128),
}

/// A closed month.
#[derive(Clone, Debug)]
pub struct ClosedMonth {
    /// The time at which it was closed.
    pub at: Stamp,
    /// The digest of its obligations in hexadecimal, as stored at the close.
    pub digest: String,
    /// The digest of the obligations of all provinces, as they were read.
    pub recomputed_digest: String,
    /// The number of obligations at the close.
    pub obligations: u64,
    /// The number of obligations that were read, of all provinces.
    pub obligations_read: u64,
    /// The clearing lines of the province, by payer and payee.
    pub lines: Vec<ClearingLine>,
    /// The disputes in words, by payer and payee.
    pub disputes: BTreeMap<(Area, Area), String>,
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
    pub disputes: u64,
}

impl ClosedMonth {
    /// Adds a line from a node's answer. Returns none if it is invalid.
    pub fn add(&mut self, line: &v1::ClearingLine) -> Option<()> {
        let read = ClearingLine::from_proto(line)?;
        let descriptions = |dispute: &v1::Dispute| {
            let by = Owner::from_code(&dispute.province).map(Owner::name).unwrap_or_default();
            format!("{}，案号 {}（{by}提出）", words::dispute(dispute.reason()), dispute.file)
        };
        if read.disputes > 0 {
            let descriptions: Vec<String> = line.disputes.iter().map(descriptions).collect();
            self.disputes.insert((read.payer, read.payee), descriptions.join("；"));
        }
        self.lines.push(read);
        Some(())
    }
}

impl ClearingLine {
    pub fn outstanding(&self) -> i128 {
        self.amount - self.paid
    }

    /// The part of an advance that has not gone back to the fund. Payments go there first (rule 5b.16).
    pub fn unreturned_advance(advanced: i128, paid: i128) -> i128 {
        (advanced - paid).max(0)
    }

    /// The part of the outstanding amount that the payee has from the fund already.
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

    /// Reads a line from a node's answer. Returns none if it is invalid.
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
        self.closed.as_ref()?.disputes.get(&(line.payer, line.payee)).map(String::as_str)
    }
}

/// A sum in fen. No month comes near 2^127 fen.
pub fn fen(sum: Sum) -> i128 {
    sum.get() as i128
}

/// The day and the time in the scheme's time zone: `2026-10-03` and `23:59:58`.
pub fn day_and_time(at: Stamp) -> (String, String) {
    let second = at.0.saturating_sub(at.day().start().0) / 1_000;
    let hours = second / 3_600;
    let minutes = second / 60 % 60;
    let seconds = second % 60;
    (format_day(at.day()), format!("{hours:02}:{minutes:02}:{seconds:02}"))
}
