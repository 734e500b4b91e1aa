//! Reproduces the published report of January to October 2024. About 28,000 payments go through the
//! ledger. The report over them, scaled up, must round to every published figure.
//!
//! The published figures do not show how uses, scopes, months and provinces are combined. The tables below
//! are one possible way. They contain only the provinces that are named in the rankings.

use ledger::command::{
    Credential, CredentialKind, Expiry, InstitutionKind, Insurance, Kinship, KinshipScope, Premium, Spend,
};
use ledger::query::statistics::{Figure, Report, report};
use ledger::rules::*;
use ledger::{
    Area, At, Call, Caller, Fen, Institution, MedType, Month, Outcome, Person, Policy, Position, Province,
    RelationId, RequestId, State, Transaction, apply, audit,
};
use serde_json::Value;

/// Amounts by use (institution, pharmacy, premium, other), inside the own area and elsewhere in the
/// province. The unit is 0.01 亿元.
type Amounts = [[u64; 2]; 4];

const UNTIL_SEPTEMBER: Amounts = [[24_321, 2_943], [1_100, 66], [1_503, 200], [260, 64]];
const OCTOBER: Amounts = [[3_000, 400], [200, 50], [2_551, 200], [40, 10]];
/// The number of fen in 0.01 亿元.
const FEN_PER_UNIT: u64 = 100_000_000;

/// A province with its shares of the counts and of the amounts.
struct ProvinceShare {
    code: u8,
    count_percent: u64,
    amount_percent: u64,
}

const PROVINCES: [ProvinceShare; 7] = [
    ProvinceShare { code: 33, count_percent: 25, amount_percent: 25 },
    ProvinceShare { code: 32, count_percent: 20, amount_percent: 20 },
    ProvinceShare { code: 44, count_percent: 16, amount_percent: 16 },
    ProvinceShare { code: 11, count_percent: 12, amount_percent: 12 },
    ProvinceShare { code: 31, count_percent: 10, amount_percent: 9 },
    ProvinceShare { code: 51, count_percent: 9, amount_percent: 10 },
    ProvinceShare { code: 37, count_percent: 8, amount_percent: 8 },
];

/// The published 人次 by scope, and the growth in October.
const SAME_AREA: u64 = 263_000_000;
const IN_PROVINCE: u64 = 19_762_900;
const GROWTH: u64 = 37_000_000;

/// The scale of the test, close to 10,000. A multiple of it must round to 1976.29 万, which is the
/// most precise of the published counts.
fn factor() -> u64 {
    let rounds = |factor: &u64| {
        let count = (IN_PROVINCE + factor / 2) / factor;
        (count * factor).abs_diff(IN_PROVINCE) < 50
    };
    (0..5_000).flat_map(|step| [10_000 - step, 10_000 + step]).find(rounds).expect("a factor")
}

/// Divides a whole by percentages. The remainder goes to the first part.
fn shares(total: u64, percents: impl Iterator<Item = u64>) -> Vec<u64> {
    let mut parts: Vec<u64> = percents.map(|percent| total * percent / 100).collect();
    parts[0] += total - parts.iter().sum::<u64>();
    parts
}

struct Ledger {
    state: State,
    index: u64,
    requests: u64,
}

impl Ledger {
    /// Applies one entry in the middle of a month. Nothing may be refused.
    fn entry(&mut self, month: Month, calls: Vec<(Caller, Call)>) -> Vec<Position> {
        self.index += 1;
        let stamp = month.start().plus_ms(15 * ledger::stamp::DAY_MS + self.index);
        let transactions: Vec<Transaction> = calls
            .into_iter()
            .map(|(caller, call)| {
                self.requests += 1;
                let mut request = RequestId::earliest_at(stamp.0);
                request.0[8..].copy_from_slice(&self.requests.to_be_bytes());
                Transaction { request, caller, not_after: None, signature: vec![], call }
            })
            .collect();
        let answers = apply(&mut self.state, At { index: self.index, stamp }, &transactions);
        for (answer, transaction) in answers.iter().zip(&transactions) {
            assert!(matches!(answer.outcome, Outcome::Done(_)), "{transaction:?}: {:?}", answer.outcome);
        }
        answers.into_iter().map(|answer| answer.position).collect()
    }
}

fn month(month: u8) -> Month {
    Month::new(2024, month).expect("a month")
}

/// The area of a province in which donors live, or another one of it.
fn area(province: u8, elsewhere: bool) -> Area {
    Area::new(u32::from(province) * 10_000 + if elsewhere { 200 } else { 100 }).expect("an area")
}

fn institution_code(province: u8, letter: char) -> Institution {
    Institution::new(&format!("{letter}{province}010000001")).expect("a code")
}

/// The donor of a province, or the beneficiary in the donor's area or elsewhere in the province.
fn person(province: u8, role: u8) -> Person {
    let mut id = [0; 16];
    id[0] = province;
    id[15] = role;
    Person(id)
}

const DONOR: u8 = 9;

/// A ledger with a donor in each province and two relatives: one in the same area, one in another.
fn begin() -> Ledger {
    let mut ledger = Ledger { state: State::new(), index: 0, requests: 0 };
    let national = |call| (Caller::National, call);
    let january = month(1);
    ledger.entry(
        january,
        vec![national(Call::Genesis(Genesis { cluster: [1; 16], policy: Policy::default() }))],
    );
    let plenty = Fen::new(1_000_000_000_000).expect("an amount");
    for ProvinceShare { code, .. } in PROVINCES {
        let province = Province::new(code).expect("a province");
        let donor = person(code, DONOR);
        let mut calls = vec![national(Call::RegisterProvince(RegisterProvince {
            province,
            kinship: KinshipScope::Wide,
            effective: None,
        }))];
        calls.extend(
            [false, true]
                .map(|elsewhere| national(Call::RegisterArea(RegisterArea { area: area(code, elsewhere) }))),
        );
        for (kind, letter) in [(InstitutionKind::Hospital, 'H'), (InstitutionKind::Pharmacy, 'P')] {
            let institution = institution_code(code, letter);
            let area = area(code, false);
            let call =
                Call::RegisterInstitution(RegisterInstitution { institution, kind, area, wallet_open: true });
            calls.push((Caller::Province(province), call));
        }
        let people = [(DONOR, Insurance::Employee), (0, Insurance::Resident), (1, Insurance::Resident)];
        for (role, insurance) in people {
            let person = person(code, role);
            let area = area(code, role == 1);
            calls.push((
                Caller::Agency(area),
                Call::EnrolPerson(EnrolPerson { person, insurance, area, retired: false }),
            ));
            calls.push((Caller::Person(person), Call::ActivateWallet(ActivateWallet { person })));
        }
        let credit = Call::CreditAccount(CreditAccount { person: donor, amount: plenty, period: january });
        calls.push((Caller::Agency(area(code, false)), credit));
        ledger.entry(january, calls);
        for role in [0, 1] {
            let beneficiary = person(code, role);
            let propose = Call::ProposeRelation(ProposeRelation {
                donor,
                beneficiary,
                kinship: Kinship::Parent,
                direct: None,
                donor_enrolment: None,
                beneficiary_enrolment: None,
            });
            let relation = RelationId(ledger.entry(january, vec![(Caller::Person(donor), propose)])[0]);
            let amount = Fen::new(plenty.get() / 2).expect("an amount");
            let quota = Call::SetQuota(SetQuota { relation, amount, expiry: Expiry::Keep });
            let accept = (Caller::Person(beneficiary), Call::AcceptRelation(AcceptRelation { relation }));
            ledger.entry(january, vec![accept, (Caller::Person(donor), quota)]);
        }
    }
    ledger
}

/// The payment of a relative: a personal share, or the premium of a year that fits the month.
fn payment(province: u8, role: u8, usage: usize, amount: u64, october: bool) -> (Caller, Call) {
    let beneficiary = person(province, role);
    let amount = Fen::new(amount).expect("an amount");
    let (letter, med_type) = match usage {
        0 => ('H', MedType::OUTPATIENT),
        1 => ('P', MedType::PHARMACY),
        2 => {
            let call = Call::PayPremium(PayPremium {
                beneficiary,
                premium: Premium::Resident,
                year: if october { 2025 } else { 2024 },
                amount,
                use_own_account: true,
                all_or_nothing: true,
                quota_first: false,
                invoice: None,
            });
            return (Caller::Person(beneficiary), call);
        }
        _ => ('H', MedType::new("9903").expect("a kind")),
    };
    let institution = institution_code(province, letter);
    let credential = Credential { kind: CredentialKind::ElectronicCode, holder: beneficiary };
    let spend = Spend {
        beneficiary,
        credential,
        institution,
        med_type,
        amount,
        use_own_account: true,
        all_or_nothing: true,
        quota_first: false,
        invoice: None,
    };
    (Caller::Institution(institution), Call::Settle(Settle(spend)))
}

/// The payments of some months, with these totals by scope and use, spread over provinces and months.
fn payments(counts: [u64; 2], amounts: Amounts, factor: u64, october: bool) -> Vec<(Caller, Call)> {
    let mut calls = Vec::new();
    for role in [0, 1] {
        let by_count = shares(counts[role], PROVINCES.iter().map(|share| share.count_percent));
        for (usage, by_scope) in amounts.iter().enumerate() {
            let amount = (by_scope[role] * FEN_PER_UNIT + factor / 2) / factor;
            let by_amount = shares(amount, PROVINCES.iter().map(|share| share.amount_percent));
            for (index, ProvinceShare { code, .. }) in PROVINCES.iter().enumerate() {
                // One payment is a premium. Of the rest, a tenth are at pharmacies,
                // and a hundredth are for other services.
                let count = by_count[index] - 1;
                let amount = by_amount[index];
                let pharmacy = count / 10;
                let other = (count / 100).max(1);
                let count = [count - pharmacy - other, pharmacy, 1, other][usage];
                for number in 0..count {
                    let part = amount / count + u64::from(number < amount % count);
                    calls.push(payment(*code, role as u8, usage, part, october));
                }
            }
        }
    }
    calls
}

/// Applies payments, each month its share, and closes the months before.
fn pay(ledger: &mut Ledger, months: std::ops::RangeInclusive<u8>, calls: Vec<(Caller, Call)>) {
    let each = calls.len().div_ceil(months.clone().count());
    let mut calls = calls.into_iter().peekable();
    for number in months {
        let close = Call::ClosePeriod(ClosePeriod { month: month(number).previous() });
        if number > 1 {
            ledger.entry(month(number), vec![(Caller::National, close)]);
        }
        let mut due: Vec<_> = calls.by_ref().take(each).collect();
        while !due.is_empty() {
            let postponed = due.split_off(due.len().min(1_000));
            ledger.entry(month(number), std::mem::replace(&mut due, postponed));
        }
    }
    assert!(calls.peek().is_none(), "all are paid");
}

fn published() -> Value {
    serde_json::from_str(include_str!("data/statistics-2024-01-10.json")).expect("JSON")
}

fn number(value: &Value) -> i128 {
    value.as_i64().expect("a whole number").into()
}

#[test]
fn the_published_report_comes_out_to_the_last_digit() {
    let factor = factor();
    let scaled_down = |count: u64| (count + factor / 2) / factor;
    let same = scaled_down(SAME_AREA);
    let across = scaled_down(IN_PROVINCE);
    let growth = scaled_down(GROWTH);
    let october_across = across / 8;
    let october = [growth - october_across, october_across];
    let before = [same - october[0], across - october[1]];

    let mut ledger = begin();
    pay(&mut ledger, 1..=9, payments(before, UNTIL_SEPTEMBER, factor, false));
    pay(&mut ledger, 10..=10, payments(october, OCTOBER, factor, true));
    let checked = audit(&ledger.state);
    assert!(checked.is_clean(), "{checked}");

    let actual = report(&ledger.state, month(10));
    let scaled = actual.scaled(factor.try_into().expect("small"));
    assert_as_printed(&scaled);
    assert_as_in_the_fixture(&scaled);
    let september = report(&ledger.state, month(9));
    assert_eq!(
        actual.total.sum,
        september.total.sum + actual.total.growth,
        "cumulative is what was, and the month"
    );
    let september = september.scaled(factor.try_into().expect("small")).total.sum;
    assert_eq!(
        (september.count_in_yi().to_string(), september.amount_in_yi().to_string()),
        ("2.46".into(), "304.57".into())
    );
}

/// Compares every figure with the text of the published report.
fn assert_as_printed(report: &Report) {
    let yi = |figure: Figure| (figure.count_in_yi().to_string(), figure.amount_in_yi().to_string());
    let printed = |count: &str, amount: &str| (count.to_string(), amount.to_string());
    let amount = |figure: Figure| figure.amount_in_yi().to_string();
    assert_eq!(yi(report.total.sum), printed("2.83", "369.08"));
    assert_eq!(yi(report.total.growth), printed("0.37", "64.51"));
    assert_eq!(yi(report.same_area.sum), printed("2.63", "329.75"));
    assert_eq!(report.in_province.sum.count_in_wan().to_string(), "1976.29");
    assert_eq!(amount(report.in_province.sum), "39.33");
    assert_eq!(report.cross_province.sum, Figure::default());
    assert_eq!(amount(report.institution.sum), "306.64");
    assert_eq!(amount(report.pharmacy.sum), "14.16");
    assert_eq!(amount(report.premium.sum), "44.54");
    assert_eq!(amount(report.premium.growth), "27.51");
    // The published report does not explain 3.74. Here, these are unknown kinds of service, so
    // that no residual is left.
    assert_eq!(amount(report.other.sum), "3.74");
    assert_eq!(report.residual.sum, Figure::default());
}

/// Compares every figure and the rankings with the published data.
fn assert_as_in_the_fixture(report: &Report) {
    let fixture = published();
    let figure = |value: &Value| Figure { count: number(&value["count"]), fen: number(&value["fen"]) };
    let total = &fixture["total"];
    let scope = &fixture["scope"];
    let usage = &fixture["use"];
    let growth = figure(&fixture["growth_vs_prev"]);
    let same = figure(&scope["same_area"]);
    let across = figure(&scope["province_cross_area"]);
    for count in ["count_published", "count_sum_of_scopes"] {
        let total = Figure { count: number(&total[count]), fen: number(&total["fen"]) };
        assert_eq!(report.total.sum.count_in_yi(), total.count_in_yi());
        assert_eq!(report.total.sum.amount_in_yi(), total.amount_in_yi());
    }
    assert_eq!(report.total.growth.count_in_yi(), growth.count_in_yi());
    assert_eq!(report.total.growth.amount_in_yi(), growth.amount_in_yi());
    assert_eq!(report.same_area.sum.count_in_yi(), same.count_in_yi());
    assert_eq!(report.same_area.sum.amount_in_yi(), same.amount_in_yi());
    assert_eq!(report.in_province.sum.count_in_wan(), across.count_in_wan());
    assert_eq!(report.in_province.sum.amount_in_yi(), across.amount_in_yi());
    let uses = [
        ("institution", report.institution),
        ("pharmacy", report.pharmacy),
        ("premium", report.premium),
        ("other_residual", report.other + report.residual),
    ];
    for (name, line) in uses {
        let published = Figure { count: 0, fen: number(&usage[name]) };
        assert_eq!(line.sum.amount_in_yi(), published.amount_in_yi(), "{name}");
    }
    let codes = |provinces: &[Province]| provinces.iter().map(Province::to_string).collect::<Vec<_>>();
    let names = |list: &Value| {
        let list = list.as_array().expect("a list").iter();
        list.map(|code| code.as_str().expect("a code").to_string()).collect::<Vec<_>>()
    };
    assert_eq!(codes(&report.top_by_count), names(&fixture["top_count"]));
    assert_eq!(codes(&report.top_by_amount), names(&fixture["top_amount"]));
}
