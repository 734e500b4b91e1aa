//! Checks the debts between areas. It adds up all payments and refunds, and compares the sums with
//! the obligations, clearing lines, funds and statistics.

use super::sums::{Cell, ObligationSums, Tallies, TransferredSums};
use super::{Auditor, Invariant, signed};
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
const PENDING_OBLIGATIONS_MAX: usize = 200_000;

/// Adds an amount to an obligation.
type Post = fn(&mut ObligationSums, Month, Area, Area, Use, Fen);

fn charge(lines: &mut ObligationSums, month: Month, payer: Area, payee: Area, usage: Use, amount: Fen) {
    if payer != payee && !amount.is_zero() {
        lines.entry((month, payer, payee, usage)).or_default().0 += u128::from(amount.get());
    }
}

fn credit_back(lines: &mut ObligationSums, month: Month, payer: Area, payee: Area, usage: Use, amount: Fen) {
    if payer != payee && !amount.is_zero() {
        lines.entry((month, payer, payee, usage)).or_default().1 += u128::from(amount.get());
    }
}

/// The moment at which a transfer ended after its balance was sent, and the area that has the
/// balance.
fn transfer_end(record: &CaseRecord) -> Option<(Stamp, Area)> {
    match record {
        CaseRecord { state: CaseState::Completed, ended: Some(at), to, .. } => Some((*at, *to)),
        CaseRecord { state: CaseState::Failed, ended: Some(at), from, .. } => Some((*at, *from)),
        _ => None,
    }
}

/// Adds one part of a refund, or of its undoing. The payee's area returns the money, and it goes on
/// to the area that keeps the account now.
fn add_refund_part(
    state: &State,
    lines: &mut ObligationSums,
    carried: &mut TransferredSums,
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
            let end = transfer_end(&state.cases[case]);
            if end.is_some_and(|(_, area)| area != paid_from) {
                *carried.entry((case, paid_from, usage)).or_default() += u128::from(amount.get());
            }
            end.map(|(at, area)| (at.month(), area))
        }
    };
    let (back, on): (Post, Post) =
        if record.undoes.is_none() { (credit_back, charge) } else { (charge, credit_back) };
    back(
        lines,
        month,
        state.effective_area_in(paid_from, month),
        state.effective_area_in(payment.area, month),
        usage,
        amount,
    );
    if let Some((month, area)) = onward {
        on(
            lines,
            month,
            state.effective_area_in(paid_from, month),
            state.effective_area_in(area, month),
            usage,
            amount,
        );
    }
}

/// Adds a payment, as it is now, to the statistics (rule 5b.15).
fn add_to_tallies(tallies: &mut Tallies, record: &PaymentRecord) {
    let beneficiary_province = record.home.province();
    let mut largest: Option<(Fen, Province)> = None;
    let mut widest = Scope::SameArea;
    let mut live = false;
    for leg in &record.legs {
        let donor_province = leg.area.province();
        let scope = Scope::between(leg.area, record.home);
        tallies.entry((donor_province, beneficiary_province, scope, record.usage)).or_default().0 +=
            signed(leg.amount) - signed(leg.refunded);
        live |= leg.refunded < leg.amount;
        widest = widest.max(scope);
        if largest.is_none_or(|(amount, _)| leg.amount > amount) {
            largest = Some((leg.amount, donor_province));
        }
    }
    if let Some((_, donor_province)) = largest.filter(|_| live) {
        tallies.entry((donor_province, beneficiary_province, widest, record.usage)).or_default().1 += 1;
    }
}

impl Auditor<'_, '_> {
    /// Adds a payment to the sums of obligations and statistics.
    pub(super) fn add_payment(&mut self, record: &PaymentRecord) {
        let lines = &mut self.totals.obligations;
        let month = record.at.month();
        for leg in &record.legs {
            charge(lines, month, leg.area, record.area, record.usage, leg.amount);
        }
        charge(lines, month, record.own.area, record.area, record.usage, record.own.amount);
        add_to_tallies(&mut self.totals.tallies, record);
        if self.totals.obligations.len() >= PENDING_OBLIGATIONS_MAX {
            self.flush_obligations();
        }
    }

    /// Adds a refund to the sums of obligations.
    pub(super) fn add_refund(&mut self, record: &RefundRecord) {
        let state = self.state;
        let lines = &mut self.totals.obligations;
        let carried = &mut self.totals.transferred;
        let payment = &state.payments[record.payment];
        for part in &record.legs {
            if let Some(leg) = payment.legs.get(usize::from(part.place)) {
                add_refund_part(state, lines, carried, record, part, leg.area);
            }
        }
        if let Some(part) = &record.own {
            add_refund_part(state, lines, carried, record, part, payment.own.area);
        }
        if self.totals.obligations.len() >= PENDING_OBLIGATIONS_MAX {
            self.flush_obligations();
        }
    }

    /// Adds the gathered sums of obligations to those on the sheet.
    pub(super) fn flush_obligations(&mut self) {
        for (key @ (month, payer, payee, usage), (paid, back)) in
            core::mem::take(&mut self.totals.obligations)
        {
            let found = self.state.obligations.find((month, payer, payee));
            let message = "there are payments, but no obligation";
            self.audit.expect(Invariant::Obligations, &key, found.is_some(), message);
            if let Some(debts) = found {
                self.sums.add(Cell::Charged(debts, usage), paid as i128); // far below 2^127
                self.sums.add(Cell::Credited(debts, usage), back as i128);
            }
        }
    }

    /// Checks invariant 13 for the debts that moved with transfers.
    pub(super) fn check_transferred_debts(&mut self) {
        let state = self.state;
        let mut carried = core::mem::take(&mut self.totals.transferred);
        for (key, record) in state.portability.iter() {
            let end = transfer_end(&state.cases[record.case]);
            let mut holds = end == Some((record.at, record.to)) && !record.lines.is_empty();
            for (area, usage, amount) in &record.lines {
                holds &= carried.remove(&(record.case, *area, *usage)) == Some(u128::from(amount.get()));
            }
            self.audit.check(
                Invariant::Obligations,
                key,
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
    pub(super) fn subtract_tallies(&mut self, range: Range<usize>) {
        for (_, (_, donor_province, beneficiary_province, scope, usage), record) in
            self.state.tallies.within(range)
        {
            let sum = self
                .totals
                .tallies
                .entry((*donor_province, *beneficiary_province, *scope, *usage))
                .or_default();
            sum.0 -= record.paid.get() as i128 - record.refunded.get() as i128;
            sum.1 -= record.count as i64 - record.count_back as i64;
            self.audit.count(Invariant::Statistics);
        }
    }

    /// Checks invariant 16: nothing is left of these sums.
    pub(super) fn check_statistics(&mut self) {
        for (key, left) in core::mem::take(&mut self.totals.tallies) {
            self.audit.expect(
                Invariant::Statistics,
                &key,
                left == (0, 0),
                "the statistics are not the sums of the payments",
            );
        }
    }

    /// Checks invariant 13 for some obligations: they are the sums of their payments and refunds.
    pub(super) fn check_obligations(&mut self, range: Range<usize>) {
        for (number, pair, debts) in self.state.obligations.within(range) {
            let &(month, payer, payee) = pair;
            for (used, record) in Use::ALL.into_iter().zip(debts) {
                let sums = [Cell::Charged(number, used), Cell::Credited(number, used)];
                let holds = sums.map(|sum| self.sums.get(sum) as u128)
                    == [record.charged.get(), record.refunded.get()];
                let message = "the obligation is not the sum of its payments and refunds";
                self.audit.check(Invariant::Obligations, pair, holds, message);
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
    pub(super) fn check_fund_usages(&mut self) {
        let mut usage = core::mem::take(&mut self.totals.usages);
        for (key, owed) in self.state.usages.iter() {
            let holds = usage.remove(key) == Some(owed.get());
            self.audit.check(
                Invariant::Positions,
                key,
                holds,
                "the usage of the fund is not the sum of its obligations",
            );
        }
        for key in usage.into_keys() {
            self.audit.expect(
                Invariant::Positions,
                &key,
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
            self.check_lines(month, period);
        }
    }

    /// Checks that some lines have their month, and adds up their advances.
    pub(super) fn check_advances(&mut self, lines: &[((Month, Area, Area), ClearingRecord)]) {
        for (key @ (month, payer, payee), line) in lines {
            let known = self.state.periods.get(*month).is_some();
            let message = "there is a clearing line, but the month is not closed";
            self.audit.expect(Invariant::Closed, key, known, message);
            if payer.province() != payee.province() {
                *self.totals.drawn.entry(payer.province()).or_default() +=
                    line.advanced.get() as i128 - line.refilled.get() as i128;
            }
        }
    }

    /// Checks that the lines of a closed month are equal to its obligations, and the provinces'
    /// totals to their lines.
    fn check_lines(&mut self, month: Month, period: &PeriodRecord) {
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
        for (ref key, record) in state.lines_of(month, None) {
            let (_, payer, payee) = *key;
            let due = owed.remove(&(payer, payee)).unwrap_or(0);
            let audit = &mut self.audit;
            audit.check(
                Invariant::Closed,
                key,
                record.amount.get() == due,
                "the clearing line is not the sum of its obligations",
            );
            let within = record.paid <= record.amount
                && record.advanced <= record.amount
                && record.refilled <= record.advanced.min(record.paid)
                && record.recall.as_ref().is_none_or(|recall| Sum::ZERO.plus(recall.amount) <= record.paid);
            audit.check(Invariant::Closed, key, within, "more was paid, advanced or refilled than is owed");
            let refill_first = record.refilled == record.advanced || record.refilled == record.paid;
            audit.expect(
                Invariant::Closed,
                key,
                refill_first,
                "the payee was paid before the fund was refilled",
            );
            count = count + 1;
            total = total + record.amount.get();
            if payer.province() == payee.province() {
                let none = record.advanced.get() == 0;
                audit.expect(
                    Invariant::Positions,
                    key,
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
        let recorded =
            period.provinces.iter().map(|(province, owes, due)| (*province, (owes.get(), due.get())));
        let recorded: BTreeMap<Province, (u128, u128)> =
            recorded.filter(|(_, sums)| *sums != (0, 0)).collect();
        provinces.retain(|_, sums| *sums != (0, 0));
        audit.check(
            Invariant::Positions,
            &month,
            recorded == provinces,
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
    pub(super) fn check_funds(&mut self) {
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
                == signed(fund.balance) + fund.drawn.get() as i128;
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
