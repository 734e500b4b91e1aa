//! The published report: cumulative figures of a year, from the tallies of its months. Figures are
//! rounded only when they are printed.

use crate::id::Province;
use crate::stamp::Month;
use crate::state::{Scope, State, TallyRecord, Use};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::fmt;
use core::ops::{Add, AddAssign, Sub};

/// The report from January until this month.
pub fn report(state: &State, until: Month) -> Report {
    let tallies = state.tallies.iter().filter(|((month, ..), _)| month.year == until.year && *month <= until);
    let tallies = tallies.map(|((month, donor_province, _, scope, usage), record)| {
        (*month, *donor_province, *scope, *usage, record)
    });
    Report { lacks_direct_aid_of: provinces_with_book(state, until), ..Report::of(until, tallies) }
}

/// The provinces whose accounts were externally held at any time from January until this month.
fn provinces_with_book(state: &State, until: Month) -> Vec<Province> {
    let start = Month { month: 1, ..until }.start();
    let period = start..until.next().start().min(state.time().plus_ms(1));
    let outside = state.provinces.iter().filter(|(_, record)| {
        let mut moments = record.changeovers().chain([start]).filter(|moment| period.contains(moment));
        moments.any(|moment| record.account_keeping_at(moment).outside)
    });
    outside.map(|(province, _)| *province).collect()
}

const RANKING_LENGTH: usize = 5;

/// 万, ten thousand.
const WAN: i128 = 10_000;

/// 亿, a hundred million.
const YI: i128 = 100_000_000;

const FEN_PER_YUAN: i128 = 100;

/// A count and an amount, net of refunds. Both may be negative.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Figure {
    /// The number of payments (人次).
    pub count: i128,
    /// The amount, in fen.
    pub fen: i128,
}

/// A line of the report.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReportLine {
    /// The figure from January until this month.
    pub sum: Figure,
    /// The figure of this month alone. For January it is the same as `sum`.
    pub growth: Figure,
}

/// The report of a year until a month. The three scopes add up to the total, and so do the uses and
/// the residual.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    /// The last month.
    pub until: Month,
    /// The total (总计).
    pub total: ReportLine,
    /// Within one area (同一统筹区内).
    pub same_area: ReportLine,
    /// Across areas of a province (省内跨统筹区).
    pub in_province: ReportLine,
    /// Between provinces (跨省).
    pub cross_province: ReportLine,
    /// Medical institutions (定点医疗机构).
    pub institution: ReportLine,
    /// Pharmacies (定点零售药店).
    pub pharmacy: ReportLine,
    /// Premiums 390 and 410 (居民医保等个人缴费, rule `report-lines`).
    pub premium: ReportLine,
    /// Unknown kinds of service.
    pub other: ReportLine,
    /// The total less all uses. It is always zero here, but the published layout contains it.
    pub residual: ReportLine,
    /// The lines of the donors' provinces, in the order of codes.
    pub provinces: Vec<(Province, ReportLine)>,
    /// The five provinces with the highest counts. Of equal ones, the smaller code comes first.
    pub top_by_count: Vec<Province>,
    /// The five provinces with the largest amounts.
    pub top_by_amount: Vec<Province>,
    /// The provinces whose accounts were externally held during these months. The report lacks their direct
    /// aid of that time (rule `outside-direct-aid`).
    pub lacks_direct_aid_of: Vec<Province>,
}

impl Report {
    /// The report from tallies by month, donor's province, scope and use.
    pub(crate) fn of<'a>(
        until: Month,
        tallies: impl Iterator<Item = (Month, Province, Scope, Use, &'a TallyRecord)>,
    ) -> Report {
        let mut uses: BTreeMap<Use, ReportLine> = BTreeMap::new();
        let mut scopes: BTreeMap<Scope, ReportLine> = BTreeMap::new();
        let mut provinces: BTreeMap<Province, ReportLine> = BTreeMap::new();
        let mut total = ReportLine::default();
        for (month, donor_province, scope, usage, record) in tallies {
            let figure = record.net();
            let growth = if month == until { figure } else { Figure::default() };
            let line = ReportLine { sum: figure, growth };
            total += line;
            *uses.entry(usage).or_default() += line;
            *scopes.entry(scope).or_default() += line;
            *provinces.entry(donor_province).or_default() += line;
        }

        let by_use = |usage| uses.get(&usage).copied().unwrap_or_default();
        let by_scope = |scope| scopes.get(&scope).copied().unwrap_or_default();
        let provinces: Vec<(Province, ReportLine)> = provinces.into_iter().collect();
        let institution = by_use(Use::Institution);
        let pharmacy = by_use(Use::Pharmacy);
        let premium = by_use(Use::ResidentPremium) + by_use(Use::CarePremium);
        let other = by_use(Use::Other);
        Report {
            until,
            total,
            same_area: by_scope(Scope::SameArea),
            in_province: by_scope(Scope::InProvince),
            cross_province: by_scope(Scope::CrossProvince),
            institution,
            pharmacy,
            premium,
            other,
            residual: total - (institution + pharmacy + premium + other),
            top_by_count: top_provinces(&provinces, |figure| figure.count),
            top_by_amount: top_provinces(&provinces, |figure| figure.fen),
            provinces,
            lacks_direct_aid_of: Vec::new(),
        }
    }
}

/// The provinces with the highest values above zero.
fn top_provinces(provinces: &[(Province, ReportLine)], by: impl Fn(Figure) -> i128) -> Vec<Province> {
    let mut ranked: Vec<(i128, Province)> =
        provinces.iter().map(|(province, line)| (by(line.sum), *province)).collect();
    ranked.retain(|(value, _)| *value > 0);
    ranked.sort_by_key(|(value, province)| (core::cmp::Reverse(*value), *province));
    ranked.into_iter().take(RANKING_LENGTH).map(|(_, province)| province).collect()
}

impl TallyRecord {
    /// The count and the amount, net of refunds.
    pub fn net(&self) -> Figure {
        Figure {
            count: i128::from(self.count) - i128::from(self.count_back),
            fen: self.paid.get() as i128 - self.refunded.get() as i128,
        }
    }
}

impl Report {
    /// The report of a ledger that is `factor` times as large, for demonstrations.
    pub fn scaled(&self, factor: u32) -> Report {
        let scale = |line: &ReportLine| line.scaled(factor);
        Report {
            until: self.until,
            total: scale(&self.total),
            same_area: scale(&self.same_area),
            in_province: scale(&self.in_province),
            cross_province: scale(&self.cross_province),
            institution: scale(&self.institution),
            pharmacy: scale(&self.pharmacy),
            premium: scale(&self.premium),
            other: scale(&self.other),
            residual: scale(&self.residual),
            provinces: self.provinces.iter().map(|(province, line)| (*province, scale(line))).collect(),
            top_by_count: self.top_by_count.clone(),
            top_by_amount: self.top_by_amount.clone(),
            lacks_direct_aid_of: self.lacks_direct_aid_of.clone(),
        }
    }
}

impl Figure {
    /// The count in 100 millions (亿).
    pub fn count_in_yi(&self) -> Hundredths {
        Hundredths::of(self.count, YI)
    }

    /// The count in 10,000s (万).
    pub fn count_in_wan(&self) -> Hundredths {
        Hundredths::of(self.count, WAN)
    }

    /// The amount in 100 million yuan (亿元).
    pub fn amount_in_yi(&self) -> Hundredths {
        Hundredths::of(self.fen, YI * FEN_PER_YUAN)
    }

    /// The amount in 10,000 yuan (万元).
    pub fn amount_in_wan(&self) -> Hundredths {
        Hundredths::of(self.fen, WAN * FEN_PER_YUAN)
    }
}

/// A number with two decimals, as it is published.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Hundredths(
    /// The number times 100.
    pub i128,
);

impl Hundredths {
    /// The value in this unit, rounded half up (rule `report-lines`).
    fn of(value: i128, unit: i128) -> Hundredths {
        let grain = unit / 100; // both units can be divided by 100
        Hundredths((value + grain / 2).div_euclid(grain))
    }
}

impl fmt::Display for Hundredths {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sign = if self.0 < 0 { "-" } else { "" };
        let magnitude = self.0.unsigned_abs();
        write!(f, "{sign}{}.{:02}", magnitude / 100, magnitude % 100)
    }
}

impl ReportLine {
    fn scaled(&self, factor: u32) -> ReportLine {
        ReportLine { sum: self.sum.scaled(factor), growth: self.growth.scaled(factor) }
    }
}

impl Figure {
    fn scaled(self, factor: u32) -> Figure {
        let factor = i128::from(factor);
        Figure { count: self.count * factor, fen: self.fen * factor }
    }
}

impl Add for Figure {
    type Output = Figure;

    fn add(self, other: Figure) -> Figure {
        Figure { count: self.count + other.count, fen: self.fen + other.fen }
    }
}

impl Sub for Figure {
    type Output = Figure;

    fn sub(self, other: Figure) -> Figure {
        Figure { count: self.count - other.count, fen: self.fen - other.fen }
    }
}

impl Add for ReportLine {
    type Output = ReportLine;

    fn add(self, other: ReportLine) -> ReportLine {
        ReportLine { sum: self.sum + other.sum, growth: self.growth + other.growth }
    }
}

impl Sub for ReportLine {
    type Output = ReportLine;

    fn sub(self, other: ReportLine) -> ReportLine {
        ReportLine { sum: self.sum - other.sum, growth: self.growth - other.growth }
    }
}

impl AddAssign for ReportLine {
    fn add_assign(&mut self, other: ReportLine) {
        *self = *self + other;
    }
}
