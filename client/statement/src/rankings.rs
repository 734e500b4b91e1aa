//! The risk report: ranks a month's aid for outpatients and at pharmacies, beside that of the month before.

use crate::PAGE_ROWS;
use client::{Client, Error};
use ledger::Month;
use proto::v1::AidPart;
use serde_json::{Value, json};
use spreadsheet::yuan;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap, HashMap, HashSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

/// What the rows of a ranking are.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RankingKind {
    /// Institutions, by their growth.
    Growth,
    /// Institutions, by their amount.
    Institution,
    /// Patients.
    Beneficiary,
    /// Donors.
    Donor,
    /// The clerks who created the relations.
    Clerk,
    /// Patients, by their bills after the day of their death.
    Deceased,
}

impl RankingKind {
    /// All, in the order of the report.
    pub const ALL: [RankingKind; 6] = [
        RankingKind::Growth,
        RankingKind::Institution,
        RankingKind::Beneficiary,
        RankingKind::Donor,
        RankingKind::Clerk,
        RankingKind::Deceased,
    ];

    /// Its name for programs.
    pub fn name(self) -> String {
        format!("{self:?}").to_lowercase()
    }

    /// The row that `part` counts towards, if any.
    pub fn row_of(self, part: &AidPart) -> Option<&str> {
        let name = match self {
            RankingKind::Growth | RankingKind::Institution => &part.institution,
            RankingKind::Deceased if !part.after_death => return None,
            RankingKind::Beneficiary | RankingKind::Deceased => &part.beneficiary,
            RankingKind::Donor => &part.donor,
            RankingKind::Clerk => &part.staff,
        };
        (!name.is_empty()).then_some(name)
    }

    /// The score of a row. Growth is weighted by its share of the amount, to damp a large hospital's
    /// fluctuations.
    fn weight(self, Amounts { fen, previous_fen }: Amounts) -> i128 {
        let growth = (fen - previous_fen).max(0);
        if self == RankingKind::Growth { growth.saturating_mul(growth) / fen.max(1) } else { fen }
    }
}

/// Aid in two months.
#[derive(Clone, Copy, Debug, Default)]
pub struct Amounts {
    /// In the month of the report.
    pub fen: i128,
    /// In the month before.
    pub previous_fen: i128,
}

/// An institution, a person or a clerk in a ranking.
#[derive(Debug, Default)]
pub struct Row {
    /// The code, the id, or a name such as `staff/320500/li.na`.
    pub name: String,
    /// Its aid.
    pub amounts: Amounts,
    /// The id hashes that [`Row::counts`] counts.
    distinct: [HashSet<u64>; 4],
}

impl Row {
    /// The numbers of its payments, institutions, beneficiaries and donors.
    pub fn counts(&self) -> [usize; 4] {
        self.distinct.each_ref().map(HashSet::len)
    }

    fn to_json(&self) -> Value {
        let [payments, institutions, beneficiaries, donors] = self.counts();
        json!({
            "name": self.name,
            "amount": yuan::text(self.amounts.fen),
            "previous": yuan::text(self.amounts.previous_fen),
            "payments": payments,
            "institutions": institutions,
            "beneficiaries": beneficiaries,
            "donors": donors,
        })
    }
}

/// The report of a month.
#[derive(Debug, Default)]
pub struct Rankings {
    /// All aid that the reader may see.
    pub total: Amounts,
    /// The first rows of each ranking.
    pub rows: BTreeMap<RankingKind, Vec<Row>>,
    fen_by_day: BTreeMap<String, i128>,
}

/// Passes each part of a month's aid to `visit`, with its amount in fen.
///
/// # Errors
/// The nodes do not answer, or refuse the reader.
pub async fn read_aid(
    client: &Client,
    month: Month,
    mut visit: impl FnMut(&AidPart, i128),
) -> Result<(), Error> {
    let mut pages = client.aid(wire::format_month(month)).page_size(PAGE_ROWS);
    while let Some(page) = pages.next().await? {
        for part in &page.value {
            let malformed =
                || Error::Malformed { field: "amount".into(), problem: wire::NOT_AN_AMOUNT.into() };
            visit(part, yuan::parse(&part.amount).ok_or_else(malformed)?);
        }
    }
    Ok(())
}

impl Rankings {
    /// Reads the top `count` rows of each ranking. To save memory, a first pass sums the amounts by the hash
    /// of each name, and a second pass fills in only the top rows.
    ///
    /// # Errors
    /// The nodes do not answer, or refuse the reader.
    pub async fn read(client: &Client, month: Month, count: usize) -> Result<Rankings, Error> {
        let hasher = BuildHasherDefault::<DefaultHasher>::default();
        let keys = |part: &AidPart| {
            RankingKind::ALL.map(|ranking| ranking.row_of(part).map(|name| hasher.hash_one(name)))
        };
        let mut report = Rankings::default();
        let mut sums = RankingKind::ALL.map(|_| HashMap::<u64, Amounts>::new());
        let add_present = |part: &AidPart, fen| {
            for (sums, key) in sums.iter_mut().zip(keys(part)) {
                key.into_iter().for_each(|key| sums.entry(key).or_default().fen += fen);
            }
        };
        read_aid(client, month, add_present).await?;
        let add_previous = |part: &AidPart, fen| {
            report.total.previous_fen += fen;
            let known = sums.iter_mut().zip(keys(part)).filter_map(|(sums, key)| sums.get_mut(&key?));
            known.for_each(|amounts| amounts.previous_fen += fen);
        };
        read_aid(client, month.previous(), add_previous).await?;

        let mut leaders: Vec<_> = RankingKind::ALL
            .into_iter()
            .zip(sums)
            .map(|(ranking, sums)| leaders(ranking, &sums, count))
            .collect();
        let describe = |part: &AidPart, fen| {
            report.total.fen += fen;
            *report.fen_by_day.entry(part.day.clone()).or_default() += fen;
            for (ranking, rows) in RankingKind::ALL.into_iter().zip(&mut leaders) {
                let Some(name) = ranking.row_of(part) else { continue };
                let Some(row) = rows.get_mut(&hasher.hash_one(name)) else { continue };
                name.clone_into(&mut row.name);
                row.amounts.fen += fen;
                for (seen, id) in row.distinct.iter_mut().zip([
                    &part.payment,
                    &part.institution,
                    &part.beneficiary,
                    &part.donor,
                ]) {
                    seen.insert(hasher.hash_one(id));
                }
            }
        };
        read_aid(client, month, describe).await?;
        for (ranking, rows) in RankingKind::ALL.into_iter().zip(leaders) {
            let mut rows: Vec<Row> =
                rows.into_values().filter(|row| ranking.weight(row.amounts) > 0).collect();
            rows.sort_by_cached_key(|row| (Reverse(ranking.weight(row.amounts)), row.name.clone()));
            report.rows.insert(ranking, rows);
        }
        Ok(report)
    }

    /// The report for programs and pages.
    pub fn to_json(&self) -> Value {
        let rankings = self
            .rows
            .iter()
            .map(|(ranking, rows)| (ranking.name(), rows.iter().map(Row::to_json).collect::<Value>()));
        json!({
            "amount": yuan::text(self.total.fen),
            "previous": yuan::text(self.total.previous_fen),
            "days": self.fen_by_day.iter().map(|(day, fen)| (day, yuan::text(*fen))).collect::<Value>(),
            "rankings": rankings.collect::<Value>(),
        })
    }
}

/// The `count` rows with the greatest weights, with only their previous amounts filled in.
fn leaders(ranking: RankingKind, sums: &HashMap<u64, Amounts>, count: usize) -> HashMap<u64, Row> {
    let mut greatest = BinaryHeap::new();
    for (key, amounts) in sums {
        greatest.push(Reverse((ranking.weight(*amounts), *key)));
        if greatest.len() > count {
            greatest.pop();
        }
    }
    let row = |key| Row { amounts: Amounts { fen: 0, ..sums[&key] }, ..Row::default() };
    greatest.into_iter().map(|Reverse((_, key))| (key, row(key))).collect()
}
