//! Reconciliation of a day (对账, interfaces 3201 and 3202): its payments and refunds, as totals and
//! row by row.
//!
//! A refund has negative amounts, and counts on the day of the refund. An undone refund counts as
//! paid again. All rows stay in the list, so the net amount is their sum.

use super::movements::{self, Movement};
use crate::command::{Insurance, Invoice, Premium};
use crate::decision::Skipped;
use crate::id::{Area, FileNumber, Institution, MedType, PaymentId, Person, Position, Province, RefundId};
use crate::money::{Fen, Sum};
use crate::stamp::{Day, Stamp};
use crate::state::{Payee, PaymentNo, PaymentRecord, RefundRecord, Selection, State};
use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;

/// The party that reconciles its payments.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reconciler {
    /// An institution, with the payments to it.
    Institution(Institution),
    /// An area, with the payments to its institutions and the premiums to itself.
    Area(Area),
    /// All areas of a province.
    Province(Province),
}

/// The clearing type of a payment (`clr_type`). Premiums have numbers of their own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u16)]
pub enum ClearingType {
    /// 11: outpatient care.
    Outpatient = 11,
    /// 21: inpatient care.
    Inpatient = 21,
    /// 41: pharmacy.
    Pharmacy = 41,
    /// 51: deferred payments, and all other services.
    Deferred = 51,
    /// A resident-insurance premium.
    ResidentPremium = 390,
    /// A long-term-care premium.
    CarePremium = 410,
}

impl ClearingType {
    /// The clearing type of a payment to this payee.
    pub fn of(payee: &Payee) -> ClearingType {
        match payee {
            Payee::Institution(_, med_type) => ClearingType::of_service(*med_type),
            Payee::Premium(Premium::Resident, _) => ClearingType::ResidentPremium,
            Payee::Premium(Premium::Care, _) => ClearingType::CarePremium,
        }
    }

    fn of_service(med_type: MedType) -> ClearingType {
        match med_type.class() {
            11..=19 => ClearingType::Outpatient,
            21..=29 => ClearingType::Inpatient,
            41 => ClearingType::Pharmacy,
            _ => ClearingType::Deferred,
        }
    }
}

/// A group of the totals.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Group {
    /// The beneficiary's insurance (`insutype`).
    pub insurance: Insurance,
    /// The clearing type (`clr_type`).
    pub clearing: ClearingType,
    /// True for refunds (`refd_setl_flag` = 1).
    pub refund: bool,
}

/// The parts of a personal share in fen, negative for a refund.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Parts {
    /// The personal share.
    pub amount: i128,
    /// The part from the own account (`acct_pay`).
    pub own: i128,
    /// The part from donors (`acct_mulaid_pay`).
    pub aid: i128,
    /// The part in cash (`psn_cash_pay`).
    pub cash: i128,
}

impl Parts {
    fn add(&mut self, other: Parts) {
        self.amount += other.amount;
        self.own += other.own;
        self.aid += other.aid;
        self.cash += other.cash;
    }
}

/// The total of a group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Total {
    /// The number of rows.
    pub count: u64,
    /// Their sums.
    pub parts: Parts,
}

impl Total {
    /// Adds a row.
    pub fn add(&mut self, row: &ReconcileRow) {
        self.count += 1;
        self.parts.add(row.parts);
    }
}

/// Totals by group.
pub type Totals = BTreeMap<Group, Total>;

/// A row: a payment, a refund, or an undone refund.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReconcileRow {
    /// The position of the decision. Rows are in this order.
    pub position: Position,
    /// The payment.
    pub payment: PaymentId,
    /// The refund, if this row is a refund or undoes one.
    pub refund: Option<RefundId>,
    /// Ledger time of the decision.
    pub at: Stamp,
    /// The payee.
    pub payee: Payee,
    /// The payee's area, as the clearing of the row's month has it.
    pub area: Area,
    /// The group of the row. An undone refund counts as a payment.
    pub group: Group,
    /// The amounts.
    pub parts: Parts,
    /// The invoice, for the institution's own bookkeeping.
    pub invoice: Option<Invoice>,
    /// Relations that were skipped in this payment while something was left to pay.
    pub skipped: Option<Box<[Skipped]>>,
    /// The case number, if this row is a recovery by the payee's agency, or undoes one.
    pub file: Option<FileNumber>,
    /// The insured person of a premium.
    pub insured: Option<Person>,
    /// The bill's current aid, after all refunds.
    pub standing_aid: Fen,
}

/// A page of a day's rows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DayPage {
    /// The rows, in the order of the log. A page may be empty although more follow.
    pub rows: Vec<ReconcileRow>,
    /// The position to continue after, or none at the end of the day.
    pub next: Option<Position>,
}

/// Returns the totals of a day, and passes each row to `on_row`. It reads the day in pages of `limit`
/// payments and refunds.
pub fn reconcile(
    state: &State,
    reconciler: Reconciler,
    day: Day,
    limit: usize,
    mut on_row: impl FnMut(&ReconcileRow),
) -> Totals {
    let mut totals = Totals::new();
    let mut after = None;
    loop {
        let DayPage { rows, next } = page(state, reconciler, day, after, limit);
        for row in &rows {
            totals.entry(row.group).or_default().add(row);
            on_row(row);
        }
        if next.is_none() {
            return totals;
        }
        after = next;
    }
}

/// The rows of a day after the cursor `after`. It examines the next `limit` payments and refunds that concern
/// the party.
pub fn page(
    state: &State,
    reconciler: Reconciler,
    day: Day,
    after: Option<Position>,
    limit: usize,
) -> DayPage {
    let Some((begin, end)) = position_range(state, day) else {
        return DayPage { rows: Vec::new(), next: None };
    };
    let from = after.map_or(begin, |after| after.next().max(begin));
    let limit = limit.max(1);

    let selection = match reconciler {
        Reconciler::Institution(institution) => Selection::Institutions(alloc::vec![institution]),
        Reconciler::Area(own) => state.select_areas(|area| area == own),
        Reconciler::Province(own) => state.select_areas(|area| area.province() == own),
    };

    // A revision may refund one payment and then make another, so the key says which kind a row is.
    let mut rows = BTreeMap::new();
    let mut last_positions = Vec::new();
    let payments = state.select_payments(&selection, from..end, limit);
    state.payments.prefetch_numbers(&payments);
    for (examined, payment) in (1..=limit).zip(payments) {
        let (PaymentId(position), record) = (state.payments.key(payment), &state.payments[payment]);
        let is_wanted = is_payee(state, reconciler, record, record.at);
        rows.insert((position, 1), is_wanted.then(|| payment_row(state, position, payment)));
        if examined == limit {
            last_positions.push(position);
        }
    }
    let refunds = state.select_refunds(&selection, from..end, limit);
    state
        .payments
        .fetch(state.refunds.fetch(refunds.iter().copied()).into_iter().map(|refund| refund.payment));
    for (examined, refund) in (1..=limit).zip(refunds) {
        let (RefundId(position), record) = (state.refunds.key(refund), &state.refunds[refund]);
        let is_wanted = is_payee(state, reconciler, &state.payments[record.payment], record.at);
        rows.insert((position, 0), is_wanted.then(|| refund_row(state, position, record)));
        if examined == limit {
            last_positions.push(position);
        }
    }

    // If one kind reached its limit, the page ends there for both kinds. So the rows stay in order.
    let next = last_positions.into_iter().min();
    let rows = rows.into_iter().filter(|((position, _), _)| next.is_none_or(|next| *position <= next));
    DayPage { rows: rows.filter_map(|(_, row)| row).collect(), next }
}

/// The changes of the debts for withdrawn recoveries on a day (rule `correction-withdrawal`).
pub fn debts(state: &State, reconciler: Reconciler, day: Day) -> Vec<Movement> {
    let Some((begin, end)) = position_range(state, day) else { return Vec::new() };
    let changes = state.debt_changes.range(begin..end);
    let own =
        changes.filter(|(_, change)| is_payee(state, reconciler, &state.payments[change.payment], change.at));
    own.flat_map(|(position, change)| movements::debt_change_movements(state, *position, change)).collect()
}

/// The first position of a day, and the first one after it. None if nothing was decided on it.
fn position_range(state: &State, day: Day) -> Option<(Position, Position)> {
    let begin = Position::first_of(*state.days.get(day)?);
    let next_day = state.days.range(day.next()..).next();
    Some((begin, next_day.map_or(Position::MAX, |(_, index)| Position::first_of(*index))))
}

/// True if the party is the payee of a payment, for a row at this time.
fn is_payee(state: &State, reconciler: Reconciler, record: &PaymentRecord, at: Stamp) -> bool {
    match reconciler {
        Reconciler::Institution(reconciler) => {
            matches!(record.payee, Payee::Institution(institution, _) if institution == reconciler)
        }
        Reconciler::Area(area) => state.effective_area_in(record.area, at.month()) == area,
        Reconciler::Province(province) => {
            state.effective_area_in(record.area, at.month()).province() == province
        }
    }
}

fn payment_row(state: &State, position: Position, payment: PaymentNo) -> ReconcileRow {
    let record = &state.payments[payment];
    let parts = Parts {
        amount: signed(record.amount),
        own: signed(record.own.amount),
        aid: sum(record.legs.iter().map(|leg| leg.amount)),
        cash: signed(record.cash),
    };
    let clearing = ClearingType::of(&record.payee);
    ReconcileRow {
        position,
        payment: PaymentId(position),
        refund: None,
        at: record.at,
        payee: record.payee,
        area: state.effective_area_in(record.area, record.at.month()),
        group: Group { insurance: record.insurance, clearing, refund: false },
        parts,
        invoice: record.invoice.as_deref().copied(),
        skipped: record.skipped.clone(),
        file: None,
        insured: premium_beneficiary(state, record),
        standing_aid: standing_aid(state, payment),
    }
}

/// The row of a refund, or of an undone refund.
fn refund_row(state: &State, position: Position, record: &RefundRecord) -> ReconcileRow {
    let payment = &state.payments[record.payment];
    let refund = record.undoes.is_none();
    let sign = if refund { -1 } else { 1 };
    let parts = Parts {
        amount: sign * signed(record.amount),
        own: sign * sum(record.own.iter().map(|own| own.amount)),
        aid: sign * sum(record.legs.iter().map(|leg| leg.amount)),
        cash: sign * signed(record.cash),
    };
    let clearing = ClearingType::of(&payment.payee);
    // An undoing has the case number of the refund that it undoes.
    let original = record.undoes.map_or(record, |undone| &state.refunds[undone]);
    ReconcileRow {
        position,
        payment: state.payments.key(record.payment),
        refund: Some(RefundId(position)),
        at: record.at,
        payee: payment.payee,
        area: state.effective_area_in(payment.area, record.at.month()),
        group: Group { insurance: payment.insurance, clearing, refund },
        parts,
        invoice: payment.invoice.as_deref().map(Invoice::without_sums),
        skipped: None,
        file: original.recovery.as_ref().map(|recovery| recovery.file),
        insured: premium_beneficiary(state, payment),
        standing_aid: standing_aid(state, record.payment),
    }
}

fn premium_beneficiary(state: &State, payment: &PaymentRecord) -> Option<Person> {
    matches!(payment.payee, Payee::Premium(..)).then(|| state.current_id(payment.beneficiary))
}

fn standing_aid(state: &State, payment: PaymentNo) -> Fen {
    state.payments[state.last_of_same_bill(payment).unwrap_or(payment)].standing_aid()
}

fn signed(amount: Fen) -> i128 {
    i128::from(amount.get())
}

fn sum(amounts: impl Iterator<Item = Fen>) -> i128 {
    amounts.fold(Sum::ZERO, Sum::plus).get() as i128 // far below 2^127
}
