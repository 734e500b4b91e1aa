//! Random revisions, often of bills that other transaction types have paid.

use super::spending::bill_number;
use super::withdrawals::contested;
use super::{RequestPlan, Sender};
use crate::model::Model;
use ledger::command::Premium;
use ledger::rules::ReviseBill;
use ledger::state::{Issuer, Payee};
use ledger::{Call, Caller, Fen};

impl Sender {
    pub(super) fn revision(&self, model: &Model, plan: &RequestPlan) -> (Caller, Call) {
        let [subject_pick, area_pick, amount_pick, flags_pick, _, kind_pick, step_pick, bill_pick] =
            plan.picks;
        let spend = self.pick_spend(model, plan);
        let mut caller = Caller::Institution(spend.institution);
        let mut params = ReviseBill {
            bill: bill_number(bill_pick),
            revision: 1,
            beneficiary: spend.beneficiary,
            amount: if flags_pick > 240 { Fen::ZERO } else { spend.amount },
            exact: flags_pick.is_multiple_of(3),
            premium: None,
            year: 0,
            med_type: flags_pick.is_multiple_of(2).then_some(spend.med_type),
            reference: spend.invoice.and_then(|invoice| invoice.reference),
            total: None,
            fund: None,
        };

        let billed = model.payments.iter().rev().filter(|(_, paid)| kind_pick < 30 || !paid.legs.is_empty());
        let contested = contested(model, subject_pick).filter(|_| area_pick.is_multiple_of(3));
        let billed = billed.filter(|(id, _)| contested.is_none_or(|contested| contested == **id));
        let recent: Vec<_> =
            billed.filter_map(|(id, paid)| Some((*id, paid, paid.invoice.as_ref()?.bill?))).take(5).collect();
        if kind_pick < 150 && !recent.is_empty() {
            let (id, paid, bill) = recent[usize::from(subject_pick) % recent.len()];
            let first: u64 = paid.legs.iter().map(|leg| leg.amount.get()).sum();
            let standing = model.aid(Some(id));
            let amounts =
                [0, first, first, first / 2, standing, standing / 2, standing + 1, paid.amount.get()];
            params.amount = Fen::new(amounts[usize::from(amount_pick) % amounts.len()]).unwrap_or_default();
            params.bill = bill;
            params.beneficiary = paid.beneficiary;
            (caller, params.premium, params.year) = match paid.payee {
                Payee::Institution(institution, _) => (Caller::Institution(institution), None, 0),
                Payee::Premium(premium, year) => (Caller::Agency(paid.area), Some(premium), year),
            };
        } else if let Some(insured) = model.persons.get(&params.beneficiary).filter(|_| kind_pick > 220) {
            let own_share = if insured.life.provisional.is_some() { 30 } else { 200 };
            caller = Caller::Agency(if area_pick < own_share {
                insured.area
            } else {
                super::world::area(area_pick)
            });
            params.premium = Some(if bill_pick < 128 { Premium::Resident } else { Premium::Care });
            params.year = model.now.month().year + u16::from(step_pick % 2);
        }

        let issuer = match caller {
            Caller::Agency(area) => Issuer::Insurers(area.province()),
            Caller::Institution(institution) => Issuer::Institution(institution),
            _ => unreachable!("nobody else was chosen"),
        };
        let known = model.revisions.get(&(issuer, params.bill)).map_or(0, |(last, _)| last.revision);
        params.revision =
            known.saturating_add_signed([1, 1, 1, 1, 1, 3, 0, -1][usize::from(step_pick) % 8]).max(1);
        (caller, params.into())
    }
}
