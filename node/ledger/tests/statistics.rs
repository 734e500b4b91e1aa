//! Payments, refunds and undone refunds change the tallies, and the report adds them up and rounds them.

use crate::stage::Stage;
use ledger::query::statistics::{Figure, Hundredths, ReportLine, report};
use ledger::state::{Scope, TallyRecord, Use};
use ledger::{Fen, Month, Province, State, Sum};

/// A beneficiary B with donors from three areas: in another province, in the same province, and in
/// B's own area. Then runs the commands.
fn play(commands: &str) -> Stage {
    let mut stage = Stage::new();
    let beginning = "world
        insure B resident zhengzhou 0
        insure FAR employee suzhou 100000
        insure NEAR employee luoyang 100000
        insure HOME employee zhengzhou 100000
        relate R1 FAR B parent 100
        relate R2 NEAR B parent 150
        relate R3 HOME B parent 5000";
    run(&mut stage, beginning);
    run(&mut stage, commands);
    stage
}

fn run(stage: &mut Stage, commands: &str) -> String {
    let lines: Vec<&str> = commands.lines().map(str::trim).collect();
    let out = stage.run(&lines).expect("valid commands");
    assert!(!out.contains("refused"), "{out}");
    out
}

/// The provinces and the scope of a row of the statistics.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Group {
    donor_province: u8,
    beneficiary_province: u8,
    scope: Scope,
}

const FAR: Group = Group { donor_province: 32, beneficiary_province: 41, scope: Scope::CrossProvince };
const NEAR: Group = Group { donor_province: 41, beneficiary_province: 41, scope: Scope::InProvince };
const HOME: Group = Group { donor_province: 41, beneficiary_province: 41, scope: Scope::SameArea };
/// The group that counts a payment with legs from all three. It has the largest leg's province and
/// the widest scope.
const WIDEST: Group = Group { donor_province: 41, beneficiary_province: 41, scope: Scope::CrossProvince };

/// A row of the statistics.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Tally {
    month: u8,
    group: Group,
    usage: Use,
    paid: u128,
    refunded: u128,
    count: u64,
    count_back: u64,
}

fn tallies(state: &State) -> Vec<Tally> {
    let mut all = Vec::new();
    for (&(month, donor, beneficiary, scope, usage), record) in state.tallies.iter() {
        all.push(Tally {
            month: month.month,
            group: Group { donor_province: donor.code(), beneficiary_province: beneficiary.code(), scope },
            usage,
            paid: record.paid.get(),
            refunded: record.refunded.get(),
            count: record.count,
            count_back: record.count_back,
        });
    }
    all.sort();
    all
}

/// An expected row for payments at pharmacies.
fn row(month: u8, group: Group, paid: u128, refunded: u128, count: u64, count_back: u64) -> Tally {
    Tally { month, group, usage: Use::Pharmacy, paid, refunded, count, count_back }
}

#[test]
fn money_is_tallied_by_its_leg_and_the_count_by_the_largest() {
    let stage = play("settle as=P beneficiary=B institution=pharmacy amount=300");
    let expected = [
        row(3, FAR, 100, 0, 0, 0),
        row(3, HOME, 50, 0, 0, 0),
        row(3, NEAR, 150, 0, 0, 0),
        row(3, WIDEST, 0, 0, 1, 0),
    ];
    assert_eq!(tallies(&stage.state), expected);

    // FAR and NEAR pay 100 each, so the first one counts.
    let stage = play("settle as=P beneficiary=B institution=pharmacy amount=200");
    assert_eq!(tallies(&stage.state), [row(3, FAR, 100, 0, 1, 0), row(3, NEAR, 100, 0, 0, 0)]);

    // NEAR pays from the own account and in cash. Without a leg, there is no count.
    let stage = play("settle as=P beneficiary=NEAR institution=pharmacy amount=200 use-own-account=no");
    assert_eq!(tallies(&stage.state), []);
}

#[test]
fn the_count_is_taken_back_when_all_aid_is_and_again_when_that_is_undone() {
    let mut stage = play("settle as=P beneficiary=B institution=pharmacy amount=300 \n at 2026-04-02 09:00");
    let march = [
        row(3, FAR, 100, 0, 0, 0),
        row(3, HOME, 50, 0, 0, 0),
        row(3, NEAR, 150, 0, 0, 0),
        row(3, WIDEST, 0, 0, 1, 0),
    ];
    run(&mut stage, "refund as=F1 payment=P amount=200");
    let april = [row(4, HOME, 0, 50, 0, 0), row(4, NEAR, 0, 150, 0, 0)];
    assert_eq!(tallies(&stage.state), [&march[..], &april].concat());
    run(&mut stage, "refund as=F2 id=last payment=P");
    let april = [
        row(4, FAR, 0, 100, 0, 0),
        row(4, HOME, 0, 50, 0, 0),
        row(4, NEAR, 0, 150, 0, 0),
        row(4, WIDEST, 0, 0, 0, 1),
    ];
    assert_eq!(tallies(&stage.state), [&march[..], &april].concat());
    run(&mut stage, "reverse original=last");
    let paid: i128 = [FAR, NEAR, HOME, WIDEST].iter().map(|key| net(&stage.state, 4, *key).fen).sum();
    assert_eq!(paid, -200, "the undoing counts against April's refunds");
    assert_eq!(net(&stage.state, 4, WIDEST).count, 0, "counted again");
    run(&mut stage, "refund payment=P");
    assert_eq!(net(&stage.state, 4, WIDEST).count, -1);
    let report = report(&stage.state, month(4));
    assert_eq!(report.total.sum, Figure { count: 0, fen: 0 });
    assert_eq!(report.total.growth, Figure { count: -1, fen: -300 });
}

#[test]
fn cash_alone_takes_no_count_back() {
    let mut stage = play("settle as=P beneficiary=B institution=pharmacy amount=6000");
    run(&mut stage, "refund payment=P amount=750");
    assert_eq!(net(&stage.state, 3, WIDEST).count, 1);
    run(&mut stage, "refund payment=P");
    assert_eq!(net(&stage.state, 3, WIDEST).count, 0);
}

/// The count and the amount of a group in a month, net of refunds.
fn net(state: &State, month: u8, group: Group) -> Figure {
    let mut sum = Figure::default();
    for row in tallies(state).into_iter().filter(|row| row.month == month && row.group == group) {
        sum.count += i128::from(row.count) - i128::from(row.count_back);
        sum.fen += row.paid as i128 - row.refunded as i128;
    }
    sum
}

fn month(month: u8) -> Month {
    Month::new(2026, month).expect("a month")
}

fn tally(
    state: &mut State,
    month: Month,
    donor_province: u8,
    scope: Scope,
    usage: Use,
    paid: u128,
    count: u64,
) {
    let province = |code| Province::new(code).expect("a province");
    *state.tallies.get_or_default((month, province(donor_province), province(11), scope, usage)) =
        TallyRecord { paid: Sum::new(paid + 5), refunded: Sum::new(5), count: count + 1, count_back: 1 };
}

#[test]
fn a_report_is_cumulative_from_january() {
    let mut state = State::new();
    let before = Month::new(2025, 12).expect("a month");
    tally(&mut state, before, 32, Scope::SameArea, Use::Other, 1_000_000, 1_000);
    tally(&mut state, month(1), 32, Scope::SameArea, Use::Institution, 100, 1);
    tally(&mut state, month(1), 32, Scope::InProvince, Use::ResidentPremium, 20, 2);
    tally(&mut state, month(2), 32, Scope::SameArea, Use::Institution, 3, 4);
    tally(&mut state, month(2), 44, Scope::CrossProvince, Use::CarePremium, 7, 8);
    tally(&mut state, month(2), 33, Scope::CrossProvince, Use::Other, 9, 6);
    tally(&mut state, month(2), 11, Scope::CrossProvince, Use::Pharmacy, 11, 6);
    tally(&mut state, month(3), 11, Scope::CrossProvince, Use::Pharmacy, 500, 50);
    let january = report(&state, month(1));
    let february = report(&state, month(2));
    let line = |count, fen, more, growth| ReportLine {
        sum: Figure { count, fen },
        growth: Figure { count: more, fen: growth },
    };
    assert_eq!(january.total, line(3, 120, 3, 120), "January's has none before it");
    assert_eq!(february.total, line(27, 150, 24, 30));
    assert_eq!(february.same_area, line(5, 103, 4, 3));
    assert_eq!(february.in_province, line(2, 20, 0, 0));
    assert_eq!(february.cross_province, line(20, 27, 20, 27));
    assert_eq!(february.institution, line(5, 103, 4, 3));
    assert_eq!(february.pharmacy, line(6, 11, 6, 11));
    assert_eq!(february.premium, line(10, 27, 8, 7));
    assert_eq!(february.other, line(6, 9, 6, 9));
    assert_eq!(february.residual, ReportLine::default());
    assert_eq!(february.total.sum - january.total.sum, february.total.growth);
    let codes = |provinces: &[Province]| provinces.iter().map(|province| province.code()).collect::<Vec<_>>();
    assert_eq!(codes(&february.top_by_count), [44, 32, 11, 33], "of equal ones the smaller code first");
    assert_eq!(codes(&february.top_by_amount), [32, 11, 33, 44]);
    let provinces: Vec<_> =
        february.provinces.iter().map(|(province, line)| (province.code(), line.sum.fen)).collect();
    assert_eq!(provinces, [(11, 11), (32, 123), (33, 9), (44, 7)]);
    let scaled = february.scaled(10_000);
    assert_eq!(scaled.total, line(270_000, 1_500_000, 240_000, 300_000));
    assert_eq!(scaled.premium, line(100_000, 270_000, 80_000, 70_000));
    assert_eq!(scaled.top_by_count, february.top_by_count);
    for month in 1..=12 {
        for donor_province in Province::ALL {
            for usage in Use::ALL {
                let year = Month::new(2027, month).expect("a month");
                tally(&mut state, year, donor_province, Scope::SameArea, usage, 10, 1);
            }
        }
    }
    let whole = report(&state, Month::new(2027, 12).expect("a month"));
    assert_eq!(whole.total, line(1_920, 19_200, 160, 1_600));
    assert_eq!(codes(&whole.top_by_count), [11, 12, 13, 14, 15]);
}

/// Only printed figures are rounded (rule `report-lines`).
#[test]
fn figures_are_rounded_half_up_to_two_decimals() {
    let figure = |count, fen| Figure { count, fen };
    assert_eq!(figure(282_762_900, 0).count_in_yi(), Hundredths(283));
    assert_eq!(figure(282_499_999, 0).count_in_yi(), Hundredths(282));
    assert_eq!(figure(282_500_000, 0).count_in_yi(), Hundredths(283));
    assert_eq!(figure(19_762_949, 0).count_in_wan(), Hundredths(197_629));
    assert_eq!(figure(19_762_950, 0).count_in_wan(), Hundredths(197_630));
    assert_eq!(figure(0, 3_690_800_000_000).amount_in_yi(), Hundredths(36_908));
    assert_eq!(figure(0, 3_690_849_999_999).amount_in_yi(), Hundredths(36_908));
    assert_eq!(figure(0, 39_900_000).amount_in_wan(), Hundredths(3_990));
    let text: Vec<String> = [36_908, 5, 0, -5, -123].map(|value| Hundredths(value).to_string()).to_vec();
    assert_eq!(text, ["369.08", "0.05", "0.00", "-0.05", "-1.23"]);
    let max_fen = Fen::MAX.get().into();
    assert_eq!(figure(0, max_fen).amount_in_yi(), Hundredths(100_000_000));
    assert_eq!(figure(-500_000, 0).count_in_yi(), Hundredths(0), "half up is towards the larger number");
}
