//! The data of a statement, before it is laid out.

use crate::yuan;
use ledger::query::clearing::Obligation;
use ledger::{Area, Month, Province, Stamp, Sum};
use node::wire::{area_from_proto, of_day, of_month};
use proto::v1;

/// The data for all small pages of a statement.
#[derive(Clone, Debug)]
pub struct Facts {
    pub month: Month,
    /// The province of the statement.
    pub province: Province,
    /// The cluster's id.
    pub cluster: String,
    /// The first and the last log index at which data was read.
    pub read: (u64, u64),
    /// The digest of the whole state in hexadecimal, and its log index.
    pub state: (String, u64),
    /// The closed month. None for an open month, whose statement is preliminary.
    pub closed: Option<Closed>,
    /// The obligations of the province's areas, by payer, payee and use.
    pub obligations: Vec<Obligation>,
    /// True if all obligations were read at one index. Otherwise, they cannot be compared with the
    /// movements of an open month.
    pub still: bool,
    /// The payables and receivables of the province across its border, as the ledger reports them, in fen.
    pub position: (i128, i128),
}

/// A closed month.
#[derive(Clone, Debug)]
pub struct Closed {
    /// The time at which it was closed.
    pub at: Stamp,
    /// The digest of its obligations in hexadecimal, as stored at the close.
    pub digest: String,
    /// The digest of the obligations of all provinces, as they were read.
    pub digest_read: String,
    /// The number of obligations at the close.
    pub obligations: u64,
    /// The number of obligations that were read, of all provinces.
    pub obligations_read: u64,
    /// The clearing lines of the province, by payer and payee.
    pub lines: Vec<ClearingLine>,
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

impl ClearingLine {
    /// Reads a line from a node's answer. Returns none if it is invalid.
    pub fn read(line: &v1::ClearingLine) -> Option<ClearingLine> {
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

impl Facts {
    /// The month as text: `2026-10`.
    pub fn month(&self) -> String {
        of_month(self.month)
    }

    /// The month as shown in every row. An open month is marked as preliminary.
    pub fn mark(&self) -> String {
        match self.closed {
            Some(_) => self.month(),
            None => format!("{} 未关账 PRELIMINARY", self.month()),
        }
    }

    /// The beginning of the file names.
    pub fn name(&self) -> String {
        let open = if self.closed.is_none() { "-open" } else { "" };
        format!("gongji-{}-{}{open}", self.month(), self.province)
    }
}

/// A sum in fen. No month comes near 2^127 fen.
pub fn fen(sum: Sum) -> i128 {
    sum.get() as i128
}

/// The day and the time in the scheme's time zone: `2026-10-03` and `23:59:58`.
pub fn clock(at: Stamp) -> (String, String) {
    let second = at.0.saturating_sub(at.day().start().0) / 1_000;
    let (hours, minutes, seconds) = (second / 3_600, second / 60 % 60, second % 60);
    (of_day(at.day()), format!("{hours:02}:{minutes:02}:{seconds:02}"))
}
