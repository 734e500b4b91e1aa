//! Checks the debts between areas. It adds up all payments and refunds, and compares the sums with
//! the obligations, clearing lines, funds and statistics.

use super::sums::{Cell, NetTally, ObligationSums, Tallies, TransferredRefundSums};
use super::{Auditor, Invariant, signed};
use crate::digest::Digest;
use crate::id::{Area, Province};
use crate::money::{Fen, Sum};
use crate::stamp::{Month, Stamp};
use crate::state::{
    CaseRecord, CaseState, ClearingRecord, Destination, ObligationRecord, PaymentRecord, PeriodRecord,
    RefundNo, RefundPart, Scope, State, Use,
};
use alloc::collections::BTreeMap;
use core::iter::successors;
use core::ops::Range;

/// The most sums of obligations that are buffered in memory before they are flushed to the worksheet.
const MAX_PENDING_OBLIGATIONS: usize = 200_000;

/// Adds an amount to an obligation.
type PostToObligation = fn(&mut ObligationSums, Month, Area, Area, Use, Fen);

fn charge(lines: &mut ObligationSums, month: Month, payer: Area, payee: Area, usage: Use, amount: Fen) {
    if payer != payee && !amount.is_zero() {
        lines.entry((month, payer, payee, usage)).or_default().charged += u128::from(amount.get());
    }
}

fn credit_back(lines: &mut ObligationSums, month: Month, payer: Area, payee: Area, usage: Use, amount: Fen) {
    if payer != payee && !amount.is_zero() {
        lines.entry((month, payer, payee, usage)).or_default().refunded += u128::from(amount.get());
    }
}

/// The moment at which a transfer ended after its balance was sent, and the area that has the balance.
fn transfer_end(record: &CaseRecord) -> Option<(Stamp, Area)> {
    match record {
        CaseRecord { state: CaseState::Completed, ended: Some(at), to, .. } => Some((*at, *to)),
        CaseRecord { state: CaseState::Failed, ended: Some(at), from, .. } => Some((*at, *from)),
        _ => None,
    }
}

/// True if a refund part that went to a transfer's balance was undone from there, so that it never reached an
/// area.
fn was_undone_in_transit(state: &State, refund: RefundNo, part: &RefundPart) -> bool {
    let last = state.payments[state.refunds[refund].payment].last_refund;
    let earlier = |later: &RefundNo| state.refunds[*later].previous.filter(|previous| previous < later);
    let mut refunds = successors(last, earlier).map(|other| &state.refunds[other]);
    let undoing = refunds.find(|other| other.undoes == Some(refund));
    undoing.is_some_and(|undoing| undoing.legs.iter().chain(&undoing.own).any(|taken| taken == part))
}

/// Adds one part of a refund, or of its undoing. The payee's area returns the money, and it goes on
/// to the area that keeps the account now.
fn add_refund_part(
    state: &State,
    lines: &mut ObligationSums,
    transferred: &mut TransferredRefundSums,
    refund: RefundNo,
    part: &RefundPart,
    paid_from: Area,
) {
    let record = &state.refunds[refund];
    let payment = &state.payments[record.payment];
    let month = record.at.month();
    let usage = payment.usage;
    let amount = part.amount;
    let onward = match part.to {
        Destination::Quota(area) | Destination::Account(area) => Some((month, area)),
        Destination::Transit(_) if record.undoes.is_some() || was_undone_in_transit(state, refund, part) => {
            None
        }
        // This part was posted when the transfer ended, to the area that then had the balance.
        Destination::Transit(case) => {
            let end = transfer_end(&state.cases[case]);
            if end.is_some_and(|(_, area)| area != paid_from) {
                *transferred.entry((case, paid_from, usage)).or_default() += u128::from(amount.get());
            }
            end.map(|(at, area)| (at.month(), area))
        }
    };

    // An undoing posts the opposite of its refund.
    let is_undoing = record.undoes.is_some();
    let post_to_payee: PostToObligation = if is_undoing { charge } else { credit_back };
    let post_onward: PostToObligation = if is_undoing { credit_back } else { charge };

    let payer = state.effective_area_in(paid_from, month);
    let payee = state.effective_area_in(payment.area, month);
    post_to_payee(lines, month, payer, payee, usage, amount);
    if let Some((month, area)) = onward {
        let payer = state.effective_area_in(paid_from, month);
        let keeper = state.effective_area_in(area, month);
        post_onward(lines, month, payer, keeper, usage, amount);
    }
}

/// Adds a payment, as it is now, to the statistics (rules `report-count` and `report-scope`).
fn add_to_tallies(tallies: &mut Tallies, record: &PaymentRecord) {
    let beneficiary_province = record.home.province();
    let mut largest: Option<(Fen, Province)> = None;
    let mut widest = Scope::SameArea;
    let mut has_unrefunded_aid = false;
    for leg in &record.legs {
        let donor_province = leg.area.province();
        let scope = Scope::between(leg.area, record.home);
        tallies.entry((donor_province, beneficiary_province, scope, record.usage)).or_default().fen +=
            signed(leg.amount) - signed(leg.refunded);
        has_unrefunded_aid |= leg.refunded < leg.amount;
        widest = widest.max(scope);
        if largest.is_none_or(|(amount, _)| leg.amount > amount) {
            largest = Some((leg.amount, donor_province));
        }
    }
    if has_unrefunded_aid && let Some((_, donor_province)) = largest {
        tallies.entry((donor_province, beneficiary_province, widest, record.usage)).or_default().count += 1;
    }
}

/// A province's debts to and from other provinces, in fen.
#[derive(Default, PartialEq)]
struct CrossProvinceDebts {
    payable: u128,
    receivable: u128,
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
        if self.totals.obligations.len() >= MAX_PENDING_OBLIGATIONS {
            self.flush_obligations();
        }
    }

    /// Adds a refund to the sums of obligations.
    pub(super) fn add_refund(&mut self, refund: RefundNo) {
        let state = self.state;
        let record = &state.refunds[refund];
        let lines = &mut self.totals.obligations;
        let transferred = &mut self.totals.transferred;
        let payment = &state.payments[record.payment];
        for part in &record.legs {
            if let Some(leg) = payment.legs.get(usize::from(part.place)) {
                add_refund_part(state, lines, transferred, refund, part, leg.area);
            }
        }
        if let Some(part) = &record.own {
            add_refund_part(state, lines, transferred, refund, part, payment.own.area);
        }
        if self.totals.obligations.len() >= MAX_PENDING_OBLIGATIONS {
            self.flush_obligations();
        }
    }

    /// Adds the gathered sums of obligations to those on the worksheet.
    pub(super) fn flush_obligations(&mut self) {
        for (key @ (month, payer, payee, usage), sum) in core::mem::take(&mut self.totals.obligations) {
            let found = self.state.obligations.find((month, payer, payee));
            let message = "there are payments, but no obligation";
            self.audit.expect(Invariant::Obligations, &key, found.is_some(), message);

            if let Some(debts) = found {
                self.sums.add(Cell::Charged(debts, usage), sum.charged as i128); // far below 2^127
                self.sums.add(Cell::Credited(debts, usage), sum.refunded as i128);
            }
        }
    }

    /// Checks invariant 13 for the debts that moved with transfers.
    pub(super) fn check_transferred_debts(&mut self) {
        let state = self.state;
        let mut transferred = core::mem::take(&mut self.totals.transferred);
        for (key, record) in state.portability.iter() {
            let end = transfer_end(&state.cases[record.case]);
            let mut holds = end == Some((record.at, record.to)) && !record.lines.is_empty();
            for (area, usage, amount) in &record.lines {
                holds &= transferred.remove(&(record.case, *area, *usage)) == Some(u128::from(amount.get()));
            }
            let message = "the transferred obligations are not those of the case";
            self.audit.check(Invariant::Obligations, key, holds, message);
        }
        for (case, ..) in transferred.into_keys() {
            let id = state.cases.key(case);
            let message = "the transferred obligations of the case are missing";
            self.audit.fail(Invariant::Obligations, &id, message);
        }
    }

    /// Subtracts a range of the statistics from the sums of the payments.
    pub(super) fn subtract_tallies(&mut self, range: Range<usize>) {
        for (_, (_, donor_province, beneficiary_province, scope, usage), record) in
            self.state.tallies.within(range)
        {
            let sum = self
                .totals
                .tallies
                .entry((*donor_province, *beneficiary_province, *scope, *usage))
                .or_default();
            sum.fen -= record.paid.get() as i128 - record.refunded.get() as i128;
            sum.count -= record.count as i64 - record.count_back as i64;
            self.audit.count(Invariant::Statistics);
        }
    }

    /// Checks invariant 16: `subtract_tallies` has left zero.
    pub(super) fn check_statistics(&mut self) {
        for (key, left) in core::mem::take(&mut self.totals.tallies) {
            let message = "the statistics are not the sums of the payments";
            self.audit.expect(Invariant::Statistics, &key, left == NetTally::default(), message);
        }
    }

    /// Checks invariant 13 for a range of obligations: they are the sums of their payments and refunds.
    pub(super) fn check_obligations(&mut self, range: Range<usize>) {
        for (number, pair, debts) in self.state.obligations.within(range) {
            let &(month, payer, payee) = pair;
            for (usage, record) in Use::ALL.into_iter().zip(debts) {
                let sums = [Cell::Charged(number, usage), Cell::Credited(number, usage)];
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
            let message = "the usage of the fund is not the sum of its obligations";
            self.audit.check(Invariant::Positions, key, holds, message);
        }
        for key in usage.into_keys() {
            let message = "there are obligations, but no usage of the fund";
            self.audit.fail(Invariant::Positions, &key, message);
        }
    }

    /// Checks invariants 14 and 15 for a month and its lines.
    pub(super) fn check_month(&mut self, month: Month) {
        let Some(period) = self.state.periods.get(month) else { return };
        let next = self.state.ledger.as_ref().map(|ledger| ledger.clearing);
        let closed = period.closed.is_some();
        let is_in_order = next.is_some_and(|next| if closed { month < next } else { month == next });
        self.audit.check(Invariant::Closed, &month, is_in_order, "the month was closed in the wrong order");

        if closed {
            self.check_clearing_lines(month, period);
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

    /// Checks that the lines of a closed month are equal to its obligations, and the provinces' totals to
    /// their lines.
    fn check_clearing_lines(&mut self, month: Month, period: &PeriodRecord) {
        let mut owed = self.net_obligations(month, period);
        let mut provinces: BTreeMap<Province, CrossProvinceDebts> = BTreeMap::new();
        let mut count = 0;
        let mut total = 0;
        for (key @ (_, payer, payee), record) in self.state.clearing_lines_of(month, None) {
            let due = owed.remove(&(payer, payee)).unwrap_or(0);
            self.check_clearing_line(key, &record, due);
            count += 1;
            total += record.amount.get();
            if payer.province() != payee.province() {
                provinces.entry(payer.province()).or_default().payable += record.amount.get();
                provinces.entry(payee.province()).or_default().receivable += record.amount.get();
            }
        }

        let is_complete = owed.values().all(|amount| *amount == 0);
        let message = "there are obligations without a clearing line";
        self.audit.check(Invariant::Closed, &month, is_complete, message);

        let is_counted = period.lines == count && period.total.get() == total;
        let message = "the number or the total of the clearing lines is wrong";
        self.audit.check(Invariant::Closed, &month, is_counted, message);
        self.check_positions(month, period, provinces);
    }

    /// Checks that the obligations of a closed month have not changed, and returns the net debt of each payer
    /// to each payee.
    fn net_obligations(&mut self, month: Month, period: &PeriodRecord) -> BTreeMap<(Area, Area), u128> {
        let state = self.state;
        let mut digest = Digest::default();
        let mut obligations = 0;
        let mut owed: BTreeMap<(Area, Area), u128> = BTreeMap::new();
        let of_month = (month, Area::MIN, Area::MIN)..(month.next(), Area::MIN, Area::MIN);
        for key @ (month, payer, payee) in state.obligations_by_pair.range(of_month) {
            // Another check compares the index with the obligations.
            let Some(debts) = state.obligations.get(key) else { continue };
            for (usage, record) in Use::ALL.into_iter().zip(debts) {
                if *record != ObligationRecord::default() {
                    digest = digest.plus(record.digest(month, payer, payee, usage));
                    obligations += 1;
                }
            }
            // A negative net amount is a debt in the opposite direction.
            let net: i128 = debts.iter().map(ObligationRecord::net).sum();
            let pair = if net < 0 { (payee, payer) } else { (payer, payee) };
            *owed.entry(pair).or_default() += net.unsigned_abs();
        }

        let is_unchanged = digest == period.digest && obligations == period.obligations;
        let message = "the obligations have changed since the month was closed";
        self.audit.check(Invariant::Closed, &month, is_unchanged, message);
        owed
    }

    /// Checks the amounts of a clearing line. `due` is the sum of its obligations.
    fn check_clearing_line(&mut self, key: (Month, Area, Area), record: &ClearingRecord, due: u128) {
        let message = "the clearing line is not the sum of its obligations";
        self.audit.check(Invariant::Closed, &key, record.amount.get() == due, message);

        let is_in_range = record.paid <= record.amount
            && record.advanced <= record.amount
            && record.refilled <= record.advanced.min(record.paid)
            && record.recall.as_ref().is_none_or(|recall| Sum::from(recall.amount) <= record.paid);
        let message = "more was paid, advanced or refilled than is owed";
        self.audit.check(Invariant::Closed, &key, is_in_range, message);

        let was_refilled_first = record.refilled == record.advanced || record.refilled == record.paid;
        let message = "the payee was paid before the fund was refilled";
        self.audit.expect(Invariant::Closed, &key, was_refilled_first, message);

        let (_, payer, payee) = key;
        if payer.province() == payee.province() {
            let message = "the fund has advanced money within a province";
            self.audit.expect(Invariant::Positions, &key, record.advanced == Sum::ZERO, message);
        }
    }

    /// Compares the recorded totals of the provinces with the sums of their clearing lines.
    fn check_positions(
        &mut self,
        month: Month,
        period: &PeriodRecord,
        mut summed: BTreeMap<Province, CrossProvinceDebts>,
    ) {
        let mut recorded = BTreeMap::new();
        for &(province, payable, receivable) in &period.provinces {
            let totals = CrossProvinceDebts { payable: payable.get(), receivable: receivable.get() };
            if totals != CrossProvinceDebts::default() {
                recorded.insert(province, totals);
            }
        }
        summed.retain(|_, totals| *totals != CrossProvinceDebts::default());
        let message = "the totals of the provinces are not the sums of their clearing lines";
        self.audit.check(Invariant::Positions, &month, recorded == summed, message);

        let payable: u128 = summed.values().map(|totals| totals.payable).sum();
        let receivable: u128 = summed.values().map(|totals| totals.receivable).sum();
        let message = "the positions of all provinces do not add up to zero";
        self.audit.check(Invariant::Positions, &month, payable == receivable, message);
    }

    /// Checks that the funds have the money that was paid in, less advances and returns.
    pub(super) fn check_funds(&mut self) {
        let state = self.state;
        let mut drawn = core::mem::take(&mut self.totals.drawn);
        for (province, fund) in state.funds.iter() {
            let is_valid = fund.drawn.get() as i128 == drawn.remove(province).unwrap_or(0);
            let message = "the drawn money is not the sum of open advances";
            self.audit.check(Invariant::Positions, province, is_valid, message);

            let is_balanced = fund.funded.get() as i128 - fund.returned.get() as i128
                == signed(fund.balance) + fund.drawn.get() as i128;
            let message = "the fund is not the money that was paid in and not returned";
            self.audit.check(Invariant::Positions, province, is_balanced, message);
        }
        for (province, _) in drawn.into_iter().filter(|(_, drawn)| *drawn != 0) {
            self.audit.fail(Invariant::Positions, &province, "there are advances, but no fund");
        }
    }
}
