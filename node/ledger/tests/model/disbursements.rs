//! Payment runs. The model has only the list of disbursements, and adds up everything else.

use super::{Model, Reasons, RuleResult, level};
use ledger::query::disbursements::DisbursementKey;
use ledger::rules::{AdjustDisbursement, NameInstitution, OrderDisbursement, ReportDisbursement};
use ledger::state::{DisbursementRecord, DisbursementState, RunProgress};
use ledger::{Area, Institution, Month, PaymentId, Position, Refusal, Stamp};
use std::collections::BTreeSet;

#[derive(Clone)]
pub struct Disbursement {
    pub key: DisbursementKey,
    pub record: DisbursementRecord,
    /// The area whose account has it now.
    kept_by: Area,
    /// None for an adjustment.
    order: Option<OrderDisbursement>,
}

#[derive(Clone, Copy)]
pub struct Waiver {
    pub payment: PaymentId,
    pub at: Stamp,
    pub from: u64,
    pub to: u64,
}

impl Model {
    fn pool_in(&self, area: Area, month: Month) -> Area {
        match self.mergers.get(&area) {
            Some((pool, from)) if *from <= month => self.pool_in(*pool, month),
            _ => area,
        }
    }

    fn rows_of(&self, area: Area, institution: Institution) -> impl Iterator<Item = &Disbursement> {
        self.disbursements.iter().filter(move |row| (row.key.0, row.key.2) == (area, institution))
    }

    pub(super) fn payment_run(&self, area: Area) -> Option<RunProgress> {
        let orders =
            || self.disbursements.iter().filter_map(|row| row.order.as_ref()).filter(|it| it.area == area);
        let &OrderDisbursement { month, payees, .. } = orders().next_back()?;
        let mut seen = BTreeSet::new();
        let first_rows = orders().filter(|it| it.month == month && seen.insert(it.institution));
        let recorded = first_rows.filter(|it| it.charged.get() + it.refunded.get() > 0).count() as u32;
        Some(RunProgress { month, payees, recorded })
    }

    pub(super) fn order_disbursement(&mut self, at: Position, params: &OrderDisbursement) -> RuleResult {
        let &OrderDisbursement { institution, area, month, ordinal, charged, refunded, amount, .. } = params;
        let mut reasons = Reasons::new();
        reasons.add_if(!self.areas.contains_key(&area), Refusal::AreaUnknown);
        reasons.add_if(self.pool_in(area, month) != area, Refusal::AreaMerged);
        reasons.add_if(institution.province() != Some(area.province()), Refusal::InstitutionDiffers);
        reasons.add_if(!self.institutions.contains_key(&institution), Refusal::InstitutionUnknown);
        let period = self.periods.get(&month).filter(|period| period.closed.is_some());
        reasons.add_if(period.is_none(), Refusal::PeriodOpen);
        let activation = self.activations.range(level::PAYMENT_RUNS..).next();
        let is_early = period.zip(activation).is_some_and(|(period, (_, it))| period.begun.index < it.index);
        let is_in_the_way = |other: &Area| {
            self.payment_run(*other).is_some_and(|run| {
                run.month > month && self.pool_in(area, run.month) == *other
                    || run.month < month && run.recorded < run.payees && self.pool_in(*other, month) == area
            })
        };
        reasons.add_if(is_early || self.areas.keys().any(is_in_the_way), Refusal::RunOutOfOrder);
        let count = self.rows_of(area, institution).count() as u32;
        reasons.add_if(ordinal != count + 1, Refusal::DisbursementOutdated);

        let booked: i128 =
            self.rows_of(area, institution).filter(|row| row.key.1 == month).map(|row| row.record.due).sum();
        let due = i128::from(charged.get()) - i128::from(refunded.get()) - booked;
        let is_taken_over: Vec<bool> = self
            .disbursements
            .iter()
            .map(|row| row.key.2 == institution && self.pool_in(row.kept_by, month) == area)
            .collect();
        let mut unpaid = due;
        for (row, _) in self.disbursements.iter().zip(&is_taken_over).filter(|(_, is_taken)| **is_taken) {
            let sign = match row.record.state {
                DisbursementState::Failed => 0,
                DisbursementState::Repaid => -1,
                _ => 1,
            };
            unpaid += row.record.due - sign * i128::from(row.record.amount.get());
        }
        reasons.add_if(!amount.is_zero() && i128::from(amount.get()) > unpaid, Refusal::DisbursementExceeded);
        let is_known = self.institutions.contains_key(&institution);
        let is_barred = is_known && self.is_barred_from_payment(institution);
        reasons.add_if(!amount.is_zero() && is_barred, Refusal::InstitutionSuspended);
        reasons.check()?;

        for (row, _) in self.disbursements.iter_mut().zip(is_taken_over).filter(|(_, is_taken)| *is_taken) {
            row.kept_by = area;
        }
        let state = if amount.is_zero() { DisbursementState::Empty } else { DisbursementState::Ordered };
        self.disbursements.push(Disbursement {
            key: (area, month, institution, ordinal),
            record: DisbursementRecord { position: at, at: self.now, due, amount, state, file: None },
            kept_by: area,
            order: Some(params.clone()),
        });
        Ok(vec![])
    }

    pub(super) fn report_disbursement(&mut self, params: &ReportDisbursement) -> RuleResult {
        let key = (params.area, params.month, params.institution, params.ordinal);
        let row =
            self.disbursements.iter_mut().find(|row| row.key == key).ok_or(Refusal::DisbursementUnknown)?;
        if row.record.state != DisbursementState::Ordered {
            return Err(Refusal::DisbursementRecorded);
        }
        row.record.state = if params.failed { DisbursementState::Failed } else { DisbursementState::Paid };
        Ok(vec![])
    }

    pub(super) fn adjust_disbursement(&mut self, at: Position, params: &AdjustDisbursement) -> RuleResult {
        let &AdjustDisbursement { institution, area, amount, repaid, file } = params;
        let (_, month, _, ordinal) =
            self.rows_of(area, institution).last().ok_or(Refusal::DisbursementUnknown)?.key;
        let mut reasons = Reasons::new();
        let last_file = self.rows_of(area, institution).filter_map(|row| row.record.file).last();
        reasons.add_if(last_file == Some(file), Refusal::DisbursementRecorded);
        reasons.add_if(amount.is_zero(), Refusal::AmountZero);
        reasons.check()?;

        let state = if repaid { DisbursementState::Repaid } else { DisbursementState::Paid };
        self.disbursements.push(Disbursement {
            key: (area, month, institution, ordinal + 1),
            record: DisbursementRecord {
                position: at,
                at: self.now,
                due: 0,
                amount,
                state,
                file: Some(file),
            },
            kept_by: area,
            order: None,
        });
        Ok(vec![])
    }

    pub(super) fn name_institution(&mut self, params: NameInstitution) -> RuleResult {
        if !self.institutions.contains_key(&params.institution) {
            return Err(Refusal::InstitutionUnknown);
        }
        self.institution_names.insert(params.institution, params.name);
        Ok(vec![])
    }
}
