//! The movements of a month: every change of a debt between two areas. They explain the month's obligations
//! row by row. Positive rows add up to the charged sum, and negative ones to the refunded sum.
//!
//! The ledger does not store movements. It derives them from payments, refunds and ended transfers, and finds
//! those of a month by the table of days. A row never changes, and new rows only come at the end.

use crate::command::Invoice;
use crate::decision::Skipped;
use crate::id::{Area, CaseId, FileNumber, Institution, PaymentId, Position, Province, RefundId, RelationId};
use crate::money::Fen;
use crate::stamp::{Day, Month, Stamp};
use crate::state::{
    DebtChange, Payee, PaymentNo, PaymentRecord, PortabilityRecord, RefundNo, RefundRecord, Selection, State,
    Use,
};
use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;

/// The reason for a movement.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum MovementKind {
    /// A part of a payment was paid.
    Payment,
    /// A part was refunded.
    Refund,
    /// A refund was undone.
    Undoing,
    /// The account has moved to another area since the payment, so refunded money belongs to that one. The
    /// area that had paid owes it (rule `refund-after-move`). If such a refund is undone, it owes less again.
    Portability,
    /// The area's debt to an institution for withdrawn recoveries has changed. The row is local, and no
    /// account pays it.
    Debt,
}

/// A change of one area's debt to another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Movement {
    /// The transaction.
    pub position: Position,
    /// The row's index among the movements of its transaction, from 0. It is the same for every province.
    pub line: u16,
    /// Ledger time of the transaction.
    pub at: Stamp,
    /// The reason.
    pub kind: MovementKind,
    /// The payment. There is none at the end of a transfer, which may combine several.
    pub payment: Option<PaymentId>,
    /// The transfer that ended, if this row belongs to one.
    pub case: Option<CaseId>,
    /// The area that owes.
    pub payer: Area,
    /// The area that is owed.
    pub payee: Area,
    /// The purpose of the money.
    pub usage: Use,
    /// The amount in fen, negative if the debt became smaller. All values of [`Fen`] fit.
    pub fen: i64,
    /// The relation whose quota paid. There is none for an own account, and none at the end of a transfer.
    pub relation: Option<RelationId>,
    /// The institution that was paid. There is none for a premium, and none at the end of a transfer.
    pub institution: Option<Institution>,
    /// The invoice, for the institution's own bookkeeping. A refund has no sums.
    pub invoice: Option<Invoice>,
    /// Relations that were skipped in this payment while something was left to pay.
    pub skipped: Option<Box<[Skipped]>>,
    /// The case number, if this row is a recovery by the payee's agency, or undoes one.
    pub file: Option<FileNumber>,
}

impl Movement {
    /// True if the money stays inside one area, so that no debt changes.
    pub fn is_local(&self) -> bool {
        self.payer == self.payee
    }

    /// True if one of the two areas lies in the province.
    pub fn concerns(&self, province: Province) -> bool {
        self.payer.province() == province || self.payee.province() == province
    }
}

/// The limits of one page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PageLimits {
    /// Transactions of each kind that are examined.
    pub transactions: usize,
    /// Rows after which no other transaction begins. One transaction has some thousands at most.
    pub rows: usize,
}

/// A page of a month's movements.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MovementPage {
    /// The rows, in the order of the log. The rows of one transaction stay together. A page may
    /// be empty although more follow.
    pub rows: Vec<Movement>,
    /// The position to continue after, or none at the end of the month.
    pub next: Option<Position>,
}

/// The records whose movements a page has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sources {
    /// Payments, refunds and the ends of transfers.
    All,
    /// Refunds, their undoings, and the debts for withdrawn recoveries.
    Refunds,
}

/// A record that has caused movements.
enum Source<'a> {
    Payment(&'a PaymentRecord),
    Refund(&'a RefundRecord),
    Portability(&'a PortabilityRecord),
    Debt(&'a DebtChange),
}

/// The movements of a month after the cursor `after`, for one province or for all.
pub fn page(
    state: &State,
    month: Month,
    province: Option<Province>,
    after: Option<Position>,
    limits: PageLimits,
) -> MovementPage {
    let of_province = |own| state.select_areas(|area| area.province() == own);
    page_of(
        state,
        month,
        &province.map_or(Selection::All, of_province),
        Sources::All,
        |row| !row.is_local() && province.is_none_or(|province| row.concerns(province)),
        after,
        limits,
    )
}

/// Like `page`, for the rows of the selected records that `is_wanted` accepts. They may include movements
/// within one area.
pub fn page_of(
    state: &State,
    month: Month,
    selection: &Selection,
    sources: Sources,
    is_wanted: impl Fn(&Movement) -> bool,
    after: Option<Position>,
    limits: PageLimits,
) -> MovementPage {
    let Some((begin, end)) = position_range(state, month) else {
        return MovementPage { rows: Vec::new(), next: None };
    };
    let from = after.map_or(begin, |after| after.next().max(begin));
    let limit = limits.transactions.max(1);

    let limit_of_others = if sources == Sources::All { limit } else { 0 };
    let payments = state.select_payments(selection, from..end, limit_of_others);
    let refunds = state.select_refunds(selection, from..end, limit);
    // Rows name their relations, which may lie anywhere on disk.
    let refunded = state.refunds.fetch(refunds.iter().copied()).into_iter().map(|refund| refund.payment);
    let paid = state.payments.fetch(refunded.chain(payments.iter().copied()));
    state.relations.fetch(paid.iter().flat_map(|payment| &payment.legs).map(|leg| leg.relation));

    let payment = |number| (state.payments.key(number).0, Source::Payment(&state.payments[number]));
    let refund = |number| (state.refunds.key(number).0, Source::Refund(&state.refunds[number]));
    let payments: Vec<_> = payments.into_iter().map(payment).collect();
    let refunds: Vec<_> = refunds.into_iter().map(refund).collect();
    let ends = state.portability.range(from..end).take(limit_of_others);
    let ends: Vec<_> = ends.map(|(position, record)| (*position, Source::Portability(record))).collect();
    let debts = state.debt_changes.range(from..end).take(limit);
    let debts: Vec<_> = debts.map(|(position, change)| (*position, Source::Debt(change))).collect();

    // If one kind reached its limit, the page ends there for all kinds. So the rows stay in order.
    let kinds = [refunds, payments, ends, debts];
    let last_positions = kinds.iter().filter(|kind| kind.len() == limit).filter_map(|kind| kind.last());
    let page_end = last_positions.map(|(position, _)| *position).min();
    // A revision may refund one payment and then make another.
    let mut transactions: BTreeMap<Position, Vec<Source<'_>>> = BTreeMap::new();
    for (position, source) in kinds.into_iter().flatten() {
        transactions.entry(position).or_default().push(source);
    }

    let mut rows = Vec::new();
    let mut last = None;
    for (position, sources) in transactions {
        if page_end.is_some_and(|page_end| position > page_end) {
            break;
        }
        if rows.len() >= limits.rows.max(1) {
            return MovementPage { rows, next: last };
        }
        let mut collector = MovementCollector { state, position, at: Stamp(0), rows: Vec::new() };
        // Add a revision's refund even if only its new payment was selected, so that line numbers do not
        // vary.
        if let ([Source::Payment(record), ..], Selection::Areas(_)) = (&sources[..], selection)
            && record.bill().is_some()
            && let Some(refund) = state.refunds.get(RefundId(position))
        {
            collector.add_refund(refund);
        }
        for source in sources {
            match source {
                Source::Payment(record) => collector.add_payment(record),
                Source::Refund(record) => collector.add_refund(record),
                Source::Portability(record) => collector.add_transfer(record),
                Source::Debt(change) => collector.add_debt(change),
            }
        }
        if collector.at.month() == month {
            rows.extend(collector.numbered().filter(&is_wanted));
        }
        last = Some(position);
    }
    MovementPage { rows, next: page_end }
}

/// The amounts in fen by which a payment and these refunds of it have changed debts, by month, payer and
/// payee. Sums of zero are left out.
pub fn shares(
    state: &State,
    payment: PaymentNo,
    refunds: &[RefundNo],
) -> BTreeMap<(Month, Area, Area), i128> {
    let mut shares = BTreeMap::new();
    let mut count = |position, source: &dyn Fn(&mut MovementCollector<'_>)| {
        let mut collector = MovementCollector { state, position, at: Stamp(0), rows: Vec::new() };
        source(&mut collector);
        for row in collector.rows.iter().filter(|row| !row.is_local()) {
            *shares.entry((row.at.month(), row.payer, row.payee)).or_insert(0) += i128::from(row.fen);
        }
    };
    count(state.payments.key(payment).0, &|collector| collector.add_payment(&state.payments[payment]));
    for refund in refunds {
        count(state.refunds.key(*refund).0, &|collector| collector.add_refund(&state.refunds[*refund]));
    }
    shares.retain(|_, fen| *fen != 0);
    shares
}

/// The row of a change of a debt.
pub(super) fn debt_change_movements(state: &State, position: Position, change: &DebtChange) -> Vec<Movement> {
    let mut collector = MovementCollector { state, position, at: change.at, rows: Vec::new() };
    collector.add_debt(change);
    collector.rows
}

/// The first position of a month, and the first one after it. None if nothing was decided in the month.
pub fn position_range(state: &State, month: Month) -> Option<(Position, Position)> {
    let first = |from: Day| {
        let found = state.days.range(from..).next();
        found.map(|(day, index)| (*day, Position::first_of(*index)))
    };
    let begin =
        first(month.start().day()).filter(|(day, _)| day.month() == month).map(|(_, position)| position);

    let end = first(month.next().start().day()).map_or(Position::MAX, |(_, position)| position);
    // While ledger time was ahead, decisions were booked to the month that it showed. They may precede
    // `begin`.
    let was_set_back = state.past.latest != Stamp(0) && month <= state.past.latest.month();
    let begin = begin.into_iter().chain(was_set_back.then(|| Position::first_of(state.past.since))).min()?;
    (begin <= end).then_some((begin, end))
}

/// Collects the movements of one transaction.
struct MovementCollector<'a> {
    state: &'a State,
    position: Position,
    at: Stamp,
    rows: Vec<Movement>,
}

impl MovementCollector<'_> {
    /// Numbers the rows. Local rows come last, so that leaving them out does not change the others' numbers.
    fn numbered(mut self) -> impl Iterator<Item = Movement> {
        self.rows.sort_by_key(Movement::is_local);
        // The numbers fit: there are at most three rows for each leg, or one for each area and use.
        self.rows.into_iter().zip(0..).map(|(row, line)| Movement { line, ..row })
    }

    fn add_payment(&mut self, record: &PaymentRecord) {
        self.at = record.at;
        let payment = PaymentId(self.position);
        let own = (record.own.area, record.own.amount, None);
        let legs = record.legs.iter().map(|leg| (leg.area, leg.amount, Some(leg.relation)));
        for (payer, amount, relation) in core::iter::once(own).chain(legs) {
            self.add(Movement {
                payment: Some(payment),
                institution: payee(record),
                invoice: record.invoice.as_deref().copied(),
                skipped: record.skipped.clone(),
                relation: relation.map(|relation| self.state.relations.key(relation)),
                ..self.row(MovementKind::Payment, payer, record.area, record.usage, signed(amount))
            });
        }
    }

    /// Adds the rows of a refund, or of its undoing, which goes in the opposite direction.
    fn add_refund(&mut self, record: &RefundRecord) {
        self.at = record.at;
        let payment = &self.state.payments[record.payment];
        let original = record.undoes.map_or(record, |undone| &self.state.refunds[undone]);
        let (kind, sign) = match record.undoes {
            None => (MovementKind::Refund, -1),
            Some(_) => (MovementKind::Undoing, 1),
        };
        let legs = record.legs.iter().map(|part| {
            let leg = &payment.legs[usize::from(part.place)];
            (leg.area, part, Some(leg.relation))
        });
        let own = record.own.iter().map(|part| (payment.own.area, part, None));
        for (payer, part, relation) in legs.chain(own) {
            let fen = sign * signed(part.amount);
            let row = Movement {
                payment: Some(self.state.payments.key(record.payment)),
                institution: payee(payment),
                file: original.recovery.as_ref().map(|recovery| recovery.file),
                invoice: payment.invoice.as_deref().map(Invoice::without_sums),
                relation: relation.map(|relation| self.state.relations.key(relation)),
                ..self.row(kind, payer, payment.area, payment.usage, fen)
            };
            self.add(row.clone());
            if let Some(keeper) = part.to.keeper() {
                self.add(Movement { kind: MovementKind::Portability, payee: keeper, fen: -fen, ..row });
            }
        }
    }

    fn add_transfer(&mut self, record: &PortabilityRecord) {
        self.at = record.at;
        for (payer, usage, amount) in &record.lines {
            let row = self.row(MovementKind::Portability, *payer, record.to, *usage, signed(*amount));
            self.add(Movement { case: Some(self.state.cases.key(record.case)), ..row });
        }
    }

    fn add_debt(&mut self, change: &DebtChange) {
        self.at = change.at;
        let payment = &self.state.payments[change.payment];
        let fen = signed(change.to) - signed(change.from);
        self.add(Movement {
            payment: Some(self.state.payments.key(change.payment)),
            institution: payee(payment),
            file: Some(change.file),
            invoice: payment.invoice.as_deref().map(Invoice::without_sums),
            ..self.row(MovementKind::Debt, payment.area, payment.area, payment.usage, fen)
        });
    }

    fn row(&self, kind: MovementKind, payer: Area, payee: Area, usage: Use, fen: i64) -> Movement {
        let &MovementCollector { position, at, .. } = self;
        Movement {
            position,
            line: 0,
            at,
            kind,
            payment: None,
            case: None,
            payer,
            payee,
            usage,
            fen,
            relation: None,
            institution: None,
            invoice: None,
            skipped: None,
            file: None,
        }
    }

    /// Adds a row, unless it would move nothing. Areas count as in the month of the row.
    fn add(&mut self, row: Movement) {
        let [payer, payee] =
            [row.payer, row.payee].map(|area| self.state.effective_area_in(area, row.at.month()));
        if row.fen != 0 && (payer != payee || row.kind != MovementKind::Portability) {
            self.rows.push(Movement { payer, payee, ..row });
        }
    }
}

fn payee(payment: &PaymentRecord) -> Option<Institution> {
    match payment.payee {
        Payee::Institution(institution, _) => Some(institution),
        Payee::Premium(..) => None,
    }
}

fn signed(amount: Fen) -> i64 {
    amount.get() as i64 // below 2^63
}
