//! Closing, clearing and paying a month. The lines must be equal to a simple sum over the same obligations.
//!
//! The tests write obligations directly into the state. Other tests check how payments create them.

mod setup;

use ledger::command::{DisputeReason, Policy};
use ledger::limits::{MAX_DISPUTES, OBLIGATIONS_PER_STEP};
use ledger::query::clearing::{self, ProvincePosition};
use ledger::rules::{
    AdjustPrepayment, ClosePeriod, ConfirmClearing, DisputeClearing, FundPrepayment, PayClearing, Tick,
};
use ledger::state::Use;
use ledger::{Area, Call, Caller, Event, Fen, FileNumber, FundLevel, Month, Refusal, Stamp, Sum, tick_due};
use setup::{ClearingTest, area, fen, hefei, lianyungang, province, suzhou, zhengzhou};
use std::collections::BTreeMap;

const MARCH: Month = Month { year: 2026, month: 3 };
const APRIL: Month = Month { year: 2026, month: 4 };
const MAY: Month = Month { year: 2026, month: 5 };

#[test]
fn uses_are_summed_and_what_is_below_zero_turns_round() {
    let mut test = ClearingTest::new(Policy::default());
    test.owe(MARCH, suzhou(), zhengzhou(), Use::Institution, 1_000, 100);
    test.owe(MARCH, suzhou(), zhengzhou(), Use::CarePremium, 50, 0);
    test.owe(MARCH, zhengzhou(), suzhou(), Use::Pharmacy, 0, 30); // below zero: Suzhou owes it
    test.owe(MARCH, hefei(), suzhou(), Use::Pharmacy, 500, 500); // nothing
    test.owe(MARCH, hefei(), zhengzhou(), Use::Institution, 10, 40); // Zhengzhou owes 30, and nothing else
    test.owe(MARCH, lianyungang(), suzhou(), Use::Institution, 7, 0); // inside a province
    test.owe(APRIL, suzhou(), zhengzhou(), Use::Institution, 9, 0); // another month
    let open = test.positions(MARCH);
    let digest = test.digest(MARCH);
    test.now = APRIL.start();
    let closed = Event::PeriodClosed { month: MARCH, lines: 3, total: Sum::new(1_017), digest };
    assert_eq!(test.close(MARCH), [closed]);

    let lines: Vec<_> = test.lines(MARCH).into_iter().map(|(pair, line)| (pair, line.amount.get())).collect();
    let expected =
        [((suzhou(), zhengzhou()), 980), ((lianyungang(), suzhou()), 7), ((zhengzhou(), hefei()), 30)];
    assert_eq!(lines, expected);
    let expected = [(32, 980, 0), (34, 0, 30), (41, 30, 980)];
    let expected = expected.map(|(code, owes, owed)| ProvincePosition {
        province: province(code),
        owes: Sum::new(owes),
        owed: Sum::new(owed),
    });
    assert_eq!(test.positions(MARCH), expected);
    assert_eq!(open, expected, "the open month stood as it was closed");
    let period = test.state.periods.get(MARCH).expect("the month");
    assert_eq!((period.obligations, period.closed, period.reached), (6, Some(APRIL.start()), None));
    let obligations = clearing::obligations(&test.state, MARCH, None, 4);
    let last = obligations[3];
    let next_page = clearing::obligations(&test.state, MARCH, Some((last.payer, last.payee, last.usage)), 4);
    assert_eq!((obligations.len(), next_page.len()), (4, 2));
    assert_eq!(next_page[1].record.net(), -30);
}

#[test]
fn months_are_closed_in_turn_and_once() {
    let mut test = ClearingTest::new(Policy::default());
    let close = |month| Call::ClosePeriod(ClosePeriod { month });
    test.expect_refused(Caller::National, close(MARCH), Refusal::PeriodNotOver);
    test.now = Stamp(APRIL.start().0 - 1);
    test.expect_refused(Caller::National, close(MARCH), Refusal::PeriodNotOver);
    test.now = MAY.start();
    test.expect_refused(Caller::National, close(APRIL), Refusal::PeriodOutOfOrder);
    test.expect_refused(Caller::National, close(MARCH.previous()), Refusal::PeriodOutOfOrder);
    test.expect_refused(Caller::Province(province(32)), close(MARCH), Refusal::NotPermitted);
    test.close(MARCH);
    test.expect_refused(Caller::National, close(MARCH), Refusal::PeriodClosed);
    test.close(APRIL);
    test.expect_refused(Caller::National, close(MAY), Refusal::PeriodNotOver);
}

/// A small random generator with a fixed seed.
fn next_random(seed: &mut u64, sides: u64) -> u64 {
    *seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
    (*seed >> 33) % sides
}

#[test]
fn a_large_month_is_closed_in_steps_to_the_same_lines() {
    let mut test = ClearingTest::new(Policy::default());
    test.fund(32, 300_000, 300_000);
    test.fund(41, 9_000_000_000, 9_000_000_000);
    test.fund(51, 800_000, 0);
    let areas: Vec<Area> = [320_000, 340_000, 410_000, 510_000]
        .iter()
        .flat_map(|base| (1..=18).map(move |n| area(base + n * 100)))
        .collect();
    // The simple calculation of the lines.
    let mut debts = Vec::new();
    let mut seed = 1;
    let mut nets: BTreeMap<(Area, Area), i128> = BTreeMap::new();
    for payer in &areas {
        for payee in areas.iter().filter(|payee| *payee != payer) {
            for usage in Use::ALL {
                if next_random(&mut seed, 10) < 6 {
                    let charged = next_random(&mut seed, 1_000);
                    let refunded = next_random(&mut seed, 700);
                    let charged = u128::from(charged);
                    let refunded = u128::from(refunded);
                    debts.push((*payer, *payee, usage, charged, refunded));
                    *nets.entry((*payer, *payee)).or_default() += charged as i128 - refunded as i128;
                }
            }
        }
    }
    let count = debts.len();
    assert!(count > 3 * OBLIGATIONS_PER_STEP, "{count} obligations");
    test.owe_all(MARCH, debts);
    let mut expected: BTreeMap<(Area, Area), u128> = BTreeMap::new();
    for ((payer, payee), net) in nets {
        let pair = if net < 0 { (payee, payer) } else { (payer, payee) };
        *expected.entry(pair).or_default() += net.unsigned_abs();
    }
    expected.retain(|_, amount| *amount > 0);
    let open = test.positions(MARCH);

    test.now = APRIL.start();
    assert_eq!(test.close(MARCH), [Event::PeriodClosing { month: MARCH }]);
    let mut steps = Vec::new();
    loop {
        test.expect_refused(
            Caller::National,
            Call::ClosePeriod(ClosePeriod { month: MARCH }),
            Refusal::PeriodOutOfOrder,
        );
        assert!(test.lines(MARCH).is_empty(), "lines are shown before the month is closed");
        assert_eq!(test.positions(MARCH), open);
        assert!(tick_due(&test.state, test.now), "a tick goes on");
        let events = test.expect_done(Caller::Node, Call::Tick(Tick));
        let closed = events.iter().any(|event| matches!(event, Event::PeriodClosed { .. }));
        steps.push(events);
        if closed {
            break;
        }
    }
    assert!(steps.len() >= 3, "{} steps", steps.len());
    assert!(!tick_due(&test.state, test.now), "nothing is left for a tick");

    let lines = test.lines(MARCH);
    let amounts: BTreeMap<_, _> = lines.iter().map(|(pair, line)| (*pair, line.amount.get())).collect();
    assert!(amounts == expected, "the lines differ");
    assert_eq!(test.positions(MARCH), open);
    let period = test.state.periods.get(MARCH).expect("the month");
    assert_eq!(period.obligations as usize, count);
    assert_eq!(period.digest, test.digest(MARCH));
    assert_eq!((period.lines as usize, period.total.get()), (expected.len(), expected.values().sum()));

    // The fund of province 32 covers only a part, that of 41 covers all, that of 51 is empty,
    // and 34 has none.
    let mut left: BTreeMap<u8, u128> = BTreeMap::from([(32, 300_000), (41, 9_000_000_000)]);
    for ((payer, payee), line) in &lines {
        let across = payer.province() != payee.province();
        let left = left.entry(payer.province().code()).or_default();
        let part = if across { line.amount.get().min(*left) } else { 0 };
        *left -= part;
        assert_eq!(line.advanced.get(), part, "{payer} to {payee}");
    }
    assert_eq!(left[&32], 0);
    let fund = test.prepayment(41);
    let owes = open.iter().find(|position| position.province.code() == 41).expect("owes").owes;
    assert_eq!((u128::from(fund.balance.get()), fund.drawn), (left[&41], owes));
    let advanced: u64 = steps
        .iter()
        .flatten()
        .filter_map(|event| match event {
            Event::PrepaymentAdvanced { amount, .. } => Some(amount.get()),
            _ => None,
        })
        .sum();
    let given: u128 = lines.values().map(|line| line.advanced.get()).sum();
    assert_eq!(u128::from(advanced), given);
    let alarms: Vec<_> = steps
        .iter()
        .flatten()
        .filter_map(|event| match event {
            Event::PrepaymentAlarm { province, red, .. } => Some((province.code(), *red)),
            _ => None,
        })
        .collect();
    assert_eq!(alarms, [(32, true), (51, false)]);
}

#[test]
fn lines_are_confirmed_by_both_sides_disputed_and_paid() {
    let mut test = ClearingTest::new(Policy::default());
    test.fund(32, 1_000, 600);
    test.owe(MARCH, suzhou(), zhengzhou(), Use::Institution, 700, 0);
    test.owe(MARCH, lianyungang(), zhengzhou(), Use::Institution, 100, 0);
    test.owe(MARCH, lianyungang(), suzhou(), Use::Institution, 5, 0);
    let month = MARCH;
    let payer = suzhou();
    let payee = zhengzhou();
    let confirm =
        |amount| Call::ConfirmClearing(ConfirmClearing { month, payer, payee, amount: Sum::new(amount) });
    let pay = |amount| Call::PayClearing(PayClearing { month, payer, payee, amount: fen(amount) });
    let jiangsu = Caller::Province(province(32));
    let henan = Caller::Province(province(41));
    test.expect_refused(jiangsu, confirm(700), Refusal::PeriodOpen);
    test.expect_refused(jiangsu, pay(1), Refusal::PeriodOpen);

    test.now = APRIL.start();
    let events = test.close(MARCH);
    let province_32 = province(32);
    let balance = Fen::ZERO;
    let advanced = Event::PrepaymentAdvanced { month, province: province_32, amount: fen(600), balance };
    let alarm = Event::PrepaymentAlarm { month, province: province_32, percent: 80, red: false };
    assert_eq!((&events[0], &events[2], events.len()), (&advanced, &alarm, 3));
    assert_eq!(test.line(month, payer, payee).advanced.get(), 600);
    assert_eq!(test.line(month, lianyungang(), payee).advanced.get(), 0);

    test.expect_refused(jiangsu, pay(1), Refusal::LineUnconfirmed);
    test.expect_refused(jiangsu, confirm(699), Refusal::LineDiffers);
    let unknown =
        Call::ConfirmClearing(ConfirmClearing { month, payer: payee, payee: payer, amount: Sum::new(700) });
    test.expect_refused(jiangsu, unknown, Refusal::LineUnknown);
    test.expect_refused(Caller::Province(province(34)), confirm(700), Refusal::NotPermitted);
    let confirmed =
        |by_payer| Event::ClearingConfirmed { month, payer, payee, by_payer, by_payee: !by_payer };
    assert_eq!(test.expect_done(jiangsu, confirm(700)), [confirmed(true)]);
    test.expect_refused(jiangsu, confirm(700), Refusal::LineConfirmed);
    test.expect_refused(jiangsu, pay(1), Refusal::LineUnconfirmed);
    assert_eq!(test.expect_done(henan, confirm(700)), [confirmed(false)]);
    test.expect_refused(henan, pay(1), Refusal::NotPermitted);
    test.expect_refused(jiangsu, pay(701), Refusal::LineExceeded);
    test.expect_refused(jiangsu, pay(0), Refusal::AmountZero);

    // The payment refills the fund first.
    let paid = |amount, refilled, outstanding| {
        let amount = fen(amount);
        let refilled = fen(refilled);
        let outstanding = Sum::new(outstanding);
        [Event::ClearingPaid { month, payer, payee, amount, refilled, outstanding }]
    };
    assert_eq!(test.expect_done(jiangsu, pay(400)), paid(400, 400, 300));
    assert_eq!((test.prepayment(32).balance, test.prepayment(32).drawn), (fen(400), Sum::new(200)));
    assert_eq!(test.expect_done(jiangsu, pay(300)), paid(300, 200, 0));
    assert_eq!((test.prepayment(32).balance, test.prepayment(32).drawn), (fen(600), Sum::ZERO));
    test.expect_refused(jiangsu, pay(1), Refusal::LineExceeded);

    // One province on both sides confirms both at once.
    let inside = |amount| {
        Call::ConfirmClearing(ConfirmClearing { month, payer: lianyungang(), payee: suzhou(), amount })
    };
    test.expect_done(jiangsu, inside(Sum::new(5)));
    test.expect_refused(jiangsu, inside(Sum::new(5)), Refusal::LineConfirmed);
    let line = test.line(month, lianyungang(), suzhou());
    assert!(line.payer_confirmed && line.payee_confirmed);

    let file = FileNumber::new("D-2026-17").expect("a number");
    let dispute = Call::DisputeClearing(DisputeClearing {
        month,
        payer,
        payee,
        reason: DisputeReason::CountedTwice,
        file,
    });
    for _ in 0..MAX_DISPUTES {
        test.expect_done(henan, dispute.clone());
    }
    test.expect_refused(jiangsu, dispute, Refusal::DisputesFull);
    let line = test.line(month, payer, payee);
    assert_eq!(line.disputes[0], (test.now, province(41), DisputeReason::CountedTwice, file));
}

#[test]
fn payment_may_come_before_confirmation_where_the_policy_says_so() {
    let mut test = ClearingTest::new(Policy { confirm_before_payment: false, ..Policy::default() });
    test.owe(MARCH, suzhou(), zhengzhou(), Use::Institution, 70, 0);
    test.now = APRIL.start();
    test.close(MARCH);
    let pay =
        Call::PayClearing(PayClearing { month: MARCH, payer: suzhou(), payee: zhengzhou(), amount: fen(70) });
    test.expect_done(Caller::Province(province(32)), pay);
}

#[test]
fn a_fund_is_paid_in_up_to_its_size_and_what_is_above_goes_back() {
    let mut test = ClearingTest::new(Policy::default());
    let henan = Caller::Province(province(41));
    let fund = |amount| Call::FundPrepayment(FundPrepayment { province: province(41), amount: fen(amount) });
    let adjust = |size| Call::AdjustPrepayment(AdjustPrepayment { province: province(41), size: fen(size) });
    test.expect_refused(henan, fund(1), Refusal::FundExceeded);
    test.expect_refused(henan, adjust(1), Refusal::NotPermitted);
    test.expect_done(Caller::National, adjust(1_000));
    test.expect_refused(henan, fund(1_001), Refusal::FundExceeded);
    test.expect_refused(henan, fund(0), Refusal::AmountZero);
    let elsewhere = Call::AdjustPrepayment(AdjustPrepayment { province: province(66), size: fen(1) });
    test.expect_refused(Caller::National, elsewhere, Refusal::ProvinceUnknown);
    test.expect_done(henan, fund(900));
    test.owe(MARCH, zhengzhou(), suzhou(), Use::Institution, 700, 0);
    test.now = APRIL.start();
    test.close(MARCH);
    test.expect_refused(henan, fund(101), Refusal::FundExceeded); // what is drawn comes back to it

    // The new size is below the advances, so all money in the fund goes back.
    let adjusted = |size, returned| {
        let province = province(41);
        [Event::PrepaymentAdjusted { province, size: fen(size), returned: fen(returned) }]
    };
    assert_eq!(test.expect_done(Caller::National, adjust(850)), adjusted(850, 50));
    assert_eq!(test.expect_done(Caller::National, adjust(500)), adjusted(500, 150));
    for caller in [henan, Caller::Province(province(32))] {
        let amount = Sum::new(700);
        let confirm = Call::ConfirmClearing(ConfirmClearing {
            month: MARCH,
            payer: zhengzhou(),
            payee: suzhou(),
            amount,
        });
        test.expect_done(caller, confirm);
    }
    let pay = Call::PayClearing(PayClearing {
        month: MARCH,
        payer: zhengzhou(),
        payee: suzhou(),
        amount: fen(700),
    });
    test.expect_done(henan, pay);
    let record = test.prepayment(41);
    assert_eq!((record.balance, record.drawn), (fen(700), Sum::ZERO), "paid back whole");
    assert_eq!(test.expect_done(Caller::National, adjust(500)), adjusted(500, 200));
    let record = test.prepayment(41);
    assert_eq!((record.balance, record.funded, record.returned), (fen(500), Sum::new(900), Sum::new(400)));
}

#[test]
fn a_fund_is_recommended_by_the_months_cleared() {
    let policy = Policy { prepayment_percent: 150, prepayment_months: 3, ..Policy::default() };
    let mut test = ClearingTest::new(policy);
    let recommended = |test: &ClearingTest| {
        let recommended = clearing::recommended_fund(&test.state, province(32));
        (recommended.months, recommended.cleared.get(), recommended.size.get())
    };
    assert_eq!(recommended(&test), (0, 0, 0));
    let mut month = MARCH;
    let mut close = |test: &mut ClearingTest, owed| {
        test.owe(month, suzhou(), zhengzhou(), Use::Institution, owed, 0);
        test.owe(month, suzhou(), lianyungang(), Use::Institution, 1_000, 0);
        test.now = month.next().start();
        test.close(month);
        month = month.next();
    };
    close(&mut test, 101);
    assert_eq!(recommended(&test), (1, 101, 152)); // 151.5
    close(&mut test, 200);
    assert_eq!(recommended(&test), (2, 301, 226)); // 225.75
    close(&mut test, 400);
    assert_eq!(recommended(&test), (3, 701, 351)); // 350.5
    close(&mut test, 0);
    assert_eq!(recommended(&test), (3, 600, 300), "the oldest month is out");
}

#[test]
fn the_use_of_a_fund_is_reported_for_a_running_and_a_closed_month() {
    let mut test = ClearingTest::new(Policy::default());
    test.fund(32, 1_000, 1_000);
    let usage = |test: &ClearingTest, code| {
        let usage = clearing::fund_usage(&test.state, MARCH, province(code));
        (usage.used.get(), usage.percent, usage.level)
    };
    let used = |test: &mut ClearingTest, owed| {
        test.state.usages.set((MARCH, province(32)), Sum::new(owed));
        usage(test, 32)
    };
    assert_eq!(usage(&test, 32), (0, Some(0), FundLevel::Normal));
    assert_eq!(used(&mut test, 699), (699, Some(69), FundLevel::Normal));
    assert_eq!(used(&mut test, 700), (700, Some(70), FundLevel::Yellow));
    assert_eq!(used(&mut test, 899), (899, Some(89), FundLevel::Yellow));
    assert_eq!(used(&mut test, 900), (900, Some(90), FundLevel::Red));
    assert_eq!(usage(&test, 34), (0, None, FundLevel::Normal));
    test.owe(MARCH, suzhou(), zhengzhou(), Use::Institution, 2_500, 0);
    test.now = APRIL.start();
    test.close(MARCH);
    assert_eq!(usage(&test, 32), (2_500, Some(250), FundLevel::Red));
}
