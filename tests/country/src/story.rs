//! What has happened: a line for each thing that a party did, and counts of their kinds.

use std::collections::BTreeMap;
use std::fmt;
use std::iter::Sum;
use time::Date;

/// The kind of a settlement at a platform for which relatives have paid.
pub const AIDED_SETTLEMENT: &str = "a settlement has aid";
/// The most lines in the report of a failure, apart from those of its bill.
const MAX_REPORT_LINES: usize = 20;

/// Those whom a line or a finding concerns. With none of them, it concerns the whole country.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Subject {
    pub family: Option<usize>,
    pub hospital: Option<usize>,
    pub bill: Option<String>,
}

impl Subject {
    pub fn family(family: usize) -> Subject {
        Subject { family: Some(family), ..Subject::default() }
    }

    pub fn hospital(hospital: usize) -> Subject {
        Subject { hospital: Some(hospital), ..Subject::default() }
    }

    /// True if a line about `other` may explain a finding about this subject.
    fn is_touched_by(&self, other: &Subject) -> bool {
        match (&self.bill, &other.bill) {
            (Some(ours), Some(theirs)) => ours == theirs,
            _ if self.family.is_some() && other.family.is_some() => self.family == other.family,
            _ if self.hospital.is_some() => self.hospital == other.hospital,
            _ => *self == Subject::default(),
        }
    }
}

struct Line {
    step: usize,
    day: Date,
    subject: Subject,
    text: String,
}

impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "  step {:3}, {}: {}", self.step, self.day, self.text)
    }
}

#[derive(Default)]
pub struct Story {
    pub counts: Counts,
    /// The subject of the lines that are told now.
    pub subject: Subject,
    step: usize,
    lines: Vec<Line>,
}

impl Story {
    pub fn begin_step(&mut self) {
        self.step += 1;
        self.subject = Subject::default();
    }

    pub fn tell(&mut self, day: Date, text: String) {
        self.lines.push(Line { step: self.step, day, subject: self.subject.clone(), text });
    }

    /// The last lines that concern a subject. For a bill, these are its own lines, and the last ones before
    /// their end.
    pub fn about(&self, subject: &Subject) -> String {
        let is_of_bill = |line: &Line| subject.bill.is_some() && line.subject.bill == subject.bill;
        let end = self.lines.iter().rposition(is_of_bill).map_or(self.lines.len(), |last| last + 1);
        let lines = self.lines[..end].iter().rev().filter(|line| subject.is_touched_by(&line.subject));
        let shown = lines.enumerate().filter(|(age, line)| *age < MAX_REPORT_LINES || is_of_bill(line));
        let shown: Vec<String> = shown.map(|(_, line)| line.to_string()).collect();
        shown.into_iter().rev().collect()
    }

    pub fn whole(&self) -> String {
        self.lines.iter().map(ToString::to_string).collect()
    }
}

/// How often each kind of step and of trouble has occurred.
#[derive(Clone, Debug, Default)]
pub struct Counts(BTreeMap<String, u64>);

impl Counts {
    pub fn add(&mut self, kind: impl Into<String>) {
        *self.0.entry(kind.into()).or_default() += 1;
    }

    pub fn has(&self, kind: &str) -> bool {
        self.0.contains_key(kind)
    }
}

impl<'a> Sum<&'a Counts> for Counts {
    fn sum<I: Iterator<Item = &'a Counts>>(all: I) -> Counts {
        let mut total = Counts::default();
        for (kind, count) in all.flat_map(|counts| &counts.0) {
            *total.0.entry(kind.clone()).or_default() += count;
        }
        total
    }
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|(kind, count)| writeln!(f, "occurred {count:6} times: {kind}"))
    }
}
