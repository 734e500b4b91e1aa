//! Checks the debts between areas. It adds up all payments and refunds, and compares the sums with
//! the obligations, clearing lines, funds and statistics.

use super::sums::{Carried, Cell, Lines, Tallies};
use super::{Auditor, Invariant, wide};
use crate::digest::Digest;
use crate::id::{Area, Province};
use crate::money::{Fen, Sum};
use crate::stamp::{Month, Stamp};
use crate::state::{
    CaseRecord, CaseState, ClearingRecord, Destination, ObligationRecord, PaymentRecord, PeriodRecord,
    RefundPart, RefundRecord, Scope, State, Use,
};
use alloc::collections::BTreeMap;
use core::ops::Range;

/// Sums of obligations that are gathered before they go to the sheet.
const LINES_GATHERED: usize = 200_000;

/// Adds an amount to an obligation.
type Post = fn(&mut Lines, Month, Area, Area, Use, Fen);

fn charge(lines: &mut Lines, month: Month, payer: Area, payee: Area, usage: Use, amount: Fen) {
    if payer != payee && !amount.is_zero() {
        lines.entry((month, payer, payee, usage)).or_default().0 += u128::from(amount.get());
    }
}

fn take_back(lines: &mut Lines, month: Month, payer: Area, payee: Area, usage: Use, amount: Fen) {
    if payer != payee && !amount.is_zero() {
        lines.entry((month, payer, payee, usage)).or_default().1 += u128::from(amount.get());
    }
}

/// The moment at which a transfer ended after its balance was sent, and the area that has the
/// balance.
fn ending(record: &CaseRecord) -> Option<(Stamp, Area)> {
    match record {
        CaseRecord { state: CaseState::Completed, ended: Some(at), to, .. } => Some((*at, *to)),
        CaseRecord { state: CaseState::Failed, ended: Some(at), from, .. } => Some((*at, *from)),
        _ => None,
    }
}

/// Adds one part of a refund, or of its undoing. The payee's area returns the money, and it goes on
/// to the area that keeps the account now.
fn refund(
    state: &State,
    lines: &mut Lines,
    carried: &mut Carried,
    record: &RefundRecord,
    part: &RefundPart,
    paid_from: Area,
) {
    let payment = &state.payments[record.payment];
    let month = record.at.month();
    let usage = payment.usage;
    let amount = part.amount;
    let onward = match part.to {
        Destination::Quota(area) | Destination::Account(area) => Some((month, area)),
        // This part was posted when the transfer ended, to the area that then had the balance.
        Destination::Transit(case) => {
            let end = ending(&state.cases[case]);
            if end.is_some_and(|(_, area)| area != paid_from) {
                *carried.entry((case, paid_from, usage)).or_default() += u128::from(amount.get());
            }
            end.map(|(at, area)| (at.month(), area))
        }
    };
    let (back, on): (Post, Post) =
        if record.undoes.is_none() { (take_back, charge) } else { (charge, take_back) };
    back(lines, month, state.area_in(paid_from, month), state.area_in(payment.area, month), usage, amount);
    if let Some((month, area)) = onward {
        on(lines, month, state.area_in(paid_from, month), state.area_in(area, month), usage, amount);
    }
}

/// Adds a payment, as it is now, to the statistics (rule 5b.15).
fn tally(tallies: &mut Tallies, record: &PaymentRecord) {
    let using = record.home.province();
    let mut most: Option<(Fen, Province)> = None;
    let mut widest = Scope::SameArea;
    let mut live = false;
    for leg in &record.legs {
        let giving = leg.area.province();
        let scope = Scope::between(leg.area, record.home);
        tallies.entry((giving, using, scope, record.usage)).or_default().0 +=
            wide(leg.amount) - wide(leg.refunded);
        live |= leg.refunded < leg.amount;
        widest = widest.max(scope);
        if most.is_none_or(|(amount, _)| leg.amount > amount) {
            most = Some((leg.amount, giving));
        }
    }
    if let Some((_, giving)) = most.filter(|_| live) {
        tallies.entry((giving, using, widest, record.usage)).or_default().1 += 1;
    }
}

impl Auditor<'_, '_> {
    /// Adds a payment to the sums of obligations and statistics.
    pub(super) fn add_payment(&mut self, record: &PaymentRecord) {
        let lines = &mut self.totals.lines;
        let month = record.at.month();
        for leg in &record.legs {
            charge(lines, month, leg.area, record.area, record.usage, leg.amount);
        }
        charge(lines, month, record.own.area, record.area, record.usage, record.own.amount);
        tally(&mut self.totals.tallies, record);
        if self.totals.lines.len() >= LINES_GATHERED {
            self.write_down();
        }
    }

    /// Adds a refund to the sums of obligations.
    pub(super) fn add_refund(&mut self, record: &RefundRecord) {
        let state = self.state;
        let lines = &mut self.totals.lines;
        let carried = &mut self.totals.carried;
        let payment = &state.payments[record.payment];
        for part in &record.legs {
            if let Some(leg) = payment.legs.get(usize::from(part.place)) {
                refund(state, lines, carried, record, part, leg.area);
            }
        }
        if let Some(part) = &record.own {
            refund(state, lines, carried, record, part, payment.own.area);
        }
        if self.totals.lines.len() >= LINES_GATHERED {
            self.write_down();
        }
    }

    /// Adds the gathered sums of obligations to those on the sheet.
    pub(super) fn write_down(&mut self) {
        for (place @ (month, payer, payee, usage), (paid, back)) in core::mem::take(&mut self.totals.lines) {
            let found = self.state.obligations.find((month, payer, payee));
            let what = "there are payments, but no obligation";
            self.audit.expect(Invariant::Obligations, &place, found.is_some(), what);
            if let Some(debts) = found {
                self.sums.add(Cell::Charged(debts, usage), paid as i128); // far below 2^127
                self.sums.add(Cell::TakenBack(debts, usage), back as i128);
            }
        }
    }

    /// Checks invariant 13 for the debts that moved with transfers.
    pub(super) fn transferred(&mut self) {
        let state = self.state;
        let mut carried = core::mem::take(&mut self.totals.carried);
        for (place, record) in state.portability.iter() {
            let end = ending(&state.cases[record.case]);
            let mut holds = end == Some((record.at, record.to)) && !record.lines.is_empty();
            for (area, usage, amount) in &record.lines {
                holds &= carried.remove(&(record.case, *area, *usage)) == Some(u128::from(amount.get()));
            }
            self.audit.check(
                Invariant::Obligations,
                place,
                holds,
                "the transferred obligations are not those of the case",
            );
        }
        for (case, ..) in carried.into_keys() {
            let id = state.cases.key(case);
            self.audit.expect(
                Invariant::Obligations,
                &id,
                false,
                "the transferred obligations of the case are missing",
            );
        }
    }

    /// Takes some statistics off the sums of the payments.
    pub(super) fn tallies(&mut self, places: Range<usize>) {
        for (_, (_, giving, using, scope, usage), record) in self.state.tallies.within(places) {
            let sum = self.totals.tallies.entry((*giving, *using, *scope, *usage)).or_default();
            sum.0 -= record.paid.get() as i128 - record.refunded.get() as i128;
            sum.1 -= record.count as i64 - record.count_back as i64;
            self.audit.count(Invariant::Statistics);
        }
    }

    /// Checks invariant 16: nothing is left of these sums.
    pub(super) fn statistics(&mut self) {
        for (place, left) in core::mem::take(&mut self.totals.tallies) {
            self.audit.expect(
                Invariant::Statistics,
                &place,
                left == (0, 0),
                "the statistics are not the sums of the payments",
            );
        }
    }

    /// Checks invariant 13 for some obligations: they are the sums of their payments and refunds.
    pub(super) fn obligations(&mut self, places: Range<usize>) {
        for (number, pair, debts) in self.state.obligations.within(places) {
            let &(month, payer, payee) = pair;
            for (used, record) in Use::ALL.into_iter().zip(debts) {
                let sums = [Cell::Charged(number, used), Cell::TakenBack(number, used)];
                let holds = sums.map(|sum| self.sums.get(sum) as u128)
                    == [record.charged.get(), record.refunded.get()];
                let what = "the obligation is not the sum of its payments and refunds";
                self.audit.check(Invariant::Obligations, pair, holds, what);
            }
            self.audit.expect(Invariant::Obligations, pair, payer != payee, "the area owes money to itself");
            let net: i128 = debts.iter().map(ObligationRecord::net).sum();
            if payer.province() != payee.province() && net != 0 {
                let owing = if net > 0 { payer } else { payee };
                *self.totals.usages.entry((month, owing.province())).or_default() += net.unsigned_abs();
            }
        }
    }

    /// Checks invariant 15 for the usage of funds.
    pub(super) fn usages(&mut self) {
        let mut usage = core::mem::take(&mut self.totals.usages);
        for (place, owed) in self.state.usages.iter() {
            let holds = usage.remove(place) == Some(owed.get());
            self.audit.check(
                Invariant::Positions,
                place,
                holds,
                "the usage of the fund is not the sum of its obligations",
            );
        }
        for place in usage.into_keys() {
            self.audit.expect(
                Invariant::Positions,
                &place,
                false,
                "there are obligations, but no usage of the fund",
            );
        }
    }

    /// Checks invariants 14 and 15 for a month and its lines.
    pub(super) fn month(&mut self, month: Month) {
        let Some(period) = self.state.periods.get(month) else { return };
        let next = self.state.ledger.as_ref().map(|ledger| ledger.clearing);
        let closed = period.closed.is_some();
        let in_turn = next.is_some_and(|next| if closed { month < next } else { month == next });
        self.audit.check(Invariant::Closed, &month, in_turn, "the month was closed in the wrong order");
        if closed {
            self.lines(month, period);
        }
    }

    /// Checks that some lines have their month, and adds up their advances.
    pub(super) fn advances(&mut self, lines: &[((Month, Area, Area), ClearingRecord)]) {
        for (place @ (month, payer, payee), line) in lines {
            let known = self.state.periods.get(*month).is_some();
            let what = "there is a clearing line, but the month is not closed";
            self.audit.expect(Invariant::Closed, place, known, what);
            if payer.province() != payee.province() {
                *self.totals.drawn.entry(payer.province()).or_default() +=
                    line.advanced.get() as i128 - line.refilled.get() as i128;
            }
        }
    }

    /// Checks that the lines of a closed month are equal to its obligations, and the provinces'
    /// totals to their lines.
    fn lines(&mut self, month: Month, period: &PeriodRecord) {
        let state = self.state;
        let mut digest = Digest::default();
        let mut obligations = 0;
        // A negative net amount is a debt in the opposite direction.
        let mut owed: BTreeMap<(Area, Area), u128> = BTreeMap::new();
        let pairs = state
            .obligations_by_pair
            .range((month, Area::MIN, Area::MIN)..(month.next(), Area::MIN, Area::MIN));
        // The index is compared with the obligations elsewhere.
        for ((of, payer, payee), debts) in pairs.filter_map(|pair| Some((pair, state.obligations.get(pair)?)))
        {
            for (usage, record) in Use::ALL.into_iter().zip(debts) {
                if *record != ObligationRecord::default() {
                    digest = digest.plus(record.digest(of, payer, payee, usage));
                    obligations += 1;
                }
            }
            let net: i128 = debts.iter().map(ObligationRecord::net).sum();
            let line = if net < 0 { (payee, payer) } else { (payer, payee) };
            *owed.entry(line).or_default() += net.unsigned_abs();
        }
        let same = digest == period.digest && obligations == period.obligations;
        self.audit.check(
            Invariant::Closed,
            &month,
            same,
            "the obligations have changed since the month was closed",
        );
        let mut provinces: BTreeMap<Province, (u128, u128)> = BTreeMap::new();
        let mut count = 0;
        let mut total = 0;
        for (ref place, record) in state.lines_of(month, None) {
            let (_, payer, payee) = *place;
            let due = owed.remove(&(payer, payee)).unwrap_or(0);
            let audit = &mut self.audit;
            audit.check(
                Invariant::Closed,
                place,
                record.amount.get() == due,
                "the clearing line is not the sum of its obligations",
            );
            let within = record.paid <= record.amount
                && record.advanced <= record.amount
                && record.refilled <= record.advanced.min(record.paid)
                && record.recall.as_ref().is_none_or(|recall| Sum::ZERO.plus(recall.amount) <= record.paid);
            audit.check(Invariant::Closed, place, within, "more was paid, advanced or refilled than is owed");
            let refill_first = record.refilled == record.advanced || record.refilled == record.paid;
            audit.expect(
                Invariant::Closed,
                place,
                refill_first,
                "the payee was paid before the fund was refilled",
            );
            count = count + 1;
            total = total + record.amount.get();
            if payer.province() == payee.province() {
                let none = record.advanced.get() == 0;
                audit.expect(
                    Invariant::Positions,
                    place,
                    none,
                    "the fund has advanced money within a province",
                );
            } else {
                provinces.entry(payer.province()).or_default().0 += record.amount.get();
                provinces.entry(payee.province()).or_default().1 += record.amount.get();
            }
        }
        owed.retain(|_, amount| *amount > 0);
        let audit = &mut self.audit;
        audit.check(
            Invariant::Closed,
            &month,
            owed.is_empty(),
            "there are obligations without a clearing line",
        );
        let counted = (period.lines, period.total.get()) == (count, total);
        audit.check(
            Invariant::Closed,
            &month,
            counted,
            "the number or the total of the clearing lines is wrong",
        );
        let kept = period.provinces.iter().map(|(province, owes, due)| (*province, (owes.get(), due.get())));
        let kept: BTreeMap<Province, (u128, u128)> = kept.filter(|(_, sums)| *sums != (0, 0)).collect();
        provinces.retain(|_, sums| *sums != (0, 0));
        audit.check(
            Invariant::Positions,
            &month,
            kept == provinces,
            "the totals of the provinces are not the sums of their clearing lines",
        );
        let (owes, due) = provinces.values().fold((0, 0), |(owes, due), sums| (owes + sums.0, due + sums.1));
        audit.check(
            Invariant::Positions,
            &month,
            owes == due,
            "the positions of all provinces do not add up to zero",
        );
    }

    /// Checks that the funds have the money that was paid in, less advances and returns.
    pub(super) fn funds(&mut self) {
        let state = self.state;
        let mut drawn = core::mem::take(&mut self.totals.drawn);
        for (province, fund) in state.funds.iter() {
            let fits = fund.drawn.get() as i128 == drawn.remove(province).unwrap_or(0);
            self.audit.check(
                Invariant::Positions,
                province,
                fits,
                "the drawn money is not the sum of open advances",
            );
            let whole = fund.funded.get() as i128 - fund.returned.get() as i128
                == wide(fund.balance) + fund.drawn.get() as i128;
            self.audit.check(
                Invariant::Positions,
                province,
                whole,
                "the fund is not the money that was paid in and not returned",
            );
        }
        for (province, _) in drawn.into_iter().filter(|(_, out)| *out != 0) {
            self.audit.expect(Invariant::Positions, &province, false, "there are advances, but no fund");
        }
    }
}
