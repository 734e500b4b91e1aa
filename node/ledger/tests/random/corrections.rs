//! Random corrections.

use super::insurance::area_in_same_province;
use super::world::{area, file, institution, person, province};
use super::{RequestPlan, Sender, TransactionType};
use crate::model::{Model, Pocket};
use ledger::command::InsuranceStatus;
use ledger::rules::*;
use ledger::{Area, Call, Caller, Day, Fen, Person};

/// The nation, or sometimes the agency that insures a person.
fn corrector(model: &Model, id: Person, pick: u8) -> Caller {
    let home = model.persons.get(&model.leads_to(id)).map_or(area(0), |insured| insured.area);
    match (pick.is_multiple_of(3), pick < 128) {
        (true, true) => Caller::Province(home.province()),
        (true, false) => Caller::Agency(home),
        (false, _) => Caller::National,
    }
}

impl Sender {
    /// A change of id: to a new one, to that of an idle person, or to any.
    fn replacement(&self, model: &Model, plan: &RequestPlan) -> (Caller, ReplaceId) {
        let [subject_pick, other_kind_pick, other_pick, variation, caller_pick, file_pick, ..] = plan.picks;
        let who = self.pick_person(model, subject_pick);
        let idle = self
            .pick_person_where(model, other_pick, |model, id| model.first_id(id) == id && model.is_idle(id));
        let other = match other_kind_pick {
            0..70 => Person([0x70 | (other_pick % 16); 16]),
            70..170 => idle.map_or(person(other_pick), |id| model.current_id(id)),
            170..190 => who,
            190.. => person(other_pick),
        };
        let (person, new_id) = if variation < 190 { (who, other) } else { (other, model.current_id(who)) };

        (corrector(model, person, caller_pick), ReplaceId { person, new_id, file: file(file_pick) })
    }

    pub(super) fn correction_call(&mut self, model: &Model, plan: &RequestPlan) -> (Caller, Call) {
        let [subject_pick, _, _, variation, caller_pick, file_pick, ..] = plan.picks;
        let file = file(file_pick);
        let agency_of = |home_area: Area| {
            if caller_pick < 128 { Caller::Province(home_area.province()) } else { Caller::Agency(home_area) }
        };
        let insured = |id| model.persons.get(&model.leads_to(id));
        let home = |id| insured(id).map_or(area(0), |insured| insured.area);
        let keeper = |id| insured(id).and_then(|insured| insured.account).unwrap_or(home(id));
        let usually = |condition: &dyn Fn(&Model, Person) -> bool| {
            self.pick_person_where(model, subject_pick, condition)
                .filter(|_| variation < 220)
                .unwrap_or_else(|| self.pick_person(model, subject_pick))
        };
        let is_dead = |model: &Model, id| model.insured(id).status == InsuranceStatus::Deceased;
        match plan.transaction_type {
            TransactionType::ReplaceId => {
                let (by, replacement) = self.replacement(model, plan);
                (by, replacement.into())
            }
            TransactionType::FreeId => {
                let [_, kind_pick, ..] = plan.picks;
                let (by, ReplaceId { person, new_id, .. }) = self.replacement(model, plan);
                let renamed = usually(&|model, id| model.current_id(id) != id);
                let (id, new_id) = match kind_pick % 8 {
                    0..3 => (renamed, None),
                    3 => (model.current_id(renamed), Some(renamed)),
                    4 => (person, None),
                    _ => (person, Some(new_id)),
                };
                (by, FreeId { id, new_id, file }.into())
            }
            TransactionType::UndoJoin => {
                let person = model.current_id(usually(&|model, id| model.last_joined(id).is_some()));
                (corrector(model, person, caller_pick), UndoJoin { person, file }.into())
            }
            TransactionType::DateDeath => {
                let [_, day_pick, ..] = plan.picks;
                let person = usually(&is_dead);
                let day = Day(model.now.day().0 + 1 - [0, 1, 1, 2, 30, 31, 32][usize::from(day_pick) % 7]);
                (agency_of(home(person)), DateDeath { person, day, file }.into())
            }
            TransactionType::RevokeDeath => {
                let person = usually(&is_dead);
                (Caller::Province(home(person).province()), RevokeDeath { person, file }.into())
            }
            TransactionType::Recover => {
                let (_, refund) = self.spending_call(
                    model,
                    &RequestPlan { transaction_type: TransactionType::Refund, ..plan.clone() },
                );
                let Call::Refund(Refund { payment, amount }) = refund else { panic!("a refund") };
                let paid = model.payments.get(&payment).map_or(area(0), |record| record.area);
                let by = agency_of(if file_pick < 200 { model.counts_as(paid) } else { paid });
                (by, Recover { payment, amount, file }.into())
            }
            TransactionType::MoveInstitution => {
                let [_, area_pick, ..] = plan.picks;
                let institution = institution(subject_pick);
                let near = model.institutions.get(&institution).map_or(area(0), |code| code.area);
                let area = area_in_same_province(near, area_pick);
                (Caller::Province(area.province()), MoveInstitution { institution, area, file }.into())
            }
            TransactionType::ReplaceInstitution => {
                let [_, successor_pick, pair_pick, ..] = plan.picks;
                // Only the first and the last institution are of one kind and province.
                let [institution, successor] =
                    [[0, 6], [0, 6], [6, 0], [0, 0], [6, 6], [subject_pick, successor_pick]]
                        [usize::from(pair_pick) % 6]
                        .map(institution);
                let by = Caller::Province(institution.province().expect("a province"));
                (by, ReplaceInstitution { institution, successor, file }.into())
            }
            TransactionType::MergeArea => {
                let [_, pool_kind_pick, pool_pick, ..] = plan.picks;
                let pool = if pool_kind_pick < 230 {
                    area_in_same_province(area(subject_pick), pool_pick)
                } else {
                    area(pool_pick)
                };
                let area = area(subject_pick);
                let month = if variation < 230 { model.now.month().next() } else { model.now.month() };
                let by = if caller_pick < 128 { Caller::National } else { Caller::Province(area.province()) };
                (by, MergeArea { area, pool, month, file }.into())
            }
            TransactionType::ReturnPayout => {
                let [_, amount_pick, ..] = plan.picks;
                let person = usually(&|model, id| model.pocket(Pocket::PaidOut(id)) > 0);
                let amount = self.pick_part(model.pocket(Pocket::PaidOut(person)), amount_pick);
                (agency_of(keeper(person)), ReturnPayout { person, amount, file }.into())
            }
            TransactionType::RecallClearing => {
                let [_, line_kind_pick, amount_pick, ..] = plan.picks;
                let (month, payer, payee) = self
                    .line(model, subject_pick, line_kind_pick, |line| variation > 220 || line.paid.get() > 0);
                let paid = model.lines.get(&(month, payer, payee)).map_or(0, |line| line.paid.get());
                let amount = self.pick_part(paid.min(Fen::MAX.get().into()) as u64, amount_pick);
                (
                    Caller::Province(payer.province()),
                    RecallClearing { month, payer, payee, amount, file }.into(),
                )
            }
            TransactionType::ConfirmRecall => {
                let [_, line_kind_pick, amount_pick, ..] = plan.picks;
                let (month, payer, payee) = self.line(model, subject_pick, line_kind_pick, |line| {
                    variation > 220 || line.recall.is_some()
                });
                let recall = model.lines.get(&(month, payer, payee)).and_then(|line| line.recall.as_ref());
                let amount = self.pick_part(
                    recall.map_or(0, |recall| recall.amount.get()),
                    if amount_pick < 180 { 0 } else { amount_pick },
                );
                (Caller::Province(payee.province()), ConfirmRecall { month, payer, payee, amount }.into())
            }
            TransactionType::RecallPrepayment => {
                let [_, amount_pick, ..] = plan.picks;
                let province = province(if subject_pick > 250 { 9 } else { subject_pick % 8 });
                let balance = model.funds.get(&province).map_or(0, |fund| fund.balance.get());
                let free =
                    model.max_correction(&RecallPrepayment { province, amount: Fen::ZERO, file }.into());
                let amount = self.pick_part(if variation < 128 { free } else { balance }, amount_pick);
                (Caller::Province(province), RecallPrepayment { province, amount, file }.into())
            }
            TransactionType::RecallImport => {
                let [_, partial_pick, amount_pick, ..] = plan.picks;
                let imported = model
                    .relations
                    .iter()
                    .filter(|(_, relation)| relation.imported.is_some())
                    .map(|(id, _)| *id);
                let imported: Vec<_> =
                    imported.filter(|id| variation < 200 && model.unused_imported_quota(*id) > 0).collect();
                let relation = imported.get(usize::from(subject_pick) % imported.len().max(1)).copied();
                // Without this preference, retained money would seldom leave a quota that goes on.
                let retaining = model.relations.keys().copied().find(|id| model.retained_in_quota(*id) > 0);
                let relation = retaining.filter(|_| partial_pick > 80).or(relation);
                let relation = relation.unwrap_or_else(|| self.pick_relation(model, subject_pick));
                let imported = model.unused_imported_quota(relation);
                let total =
                    if imported == 0 || partial_pick > 200 { model.unused(relation) } else { imported };
                let amount = (partial_pick > 80).then(|| self.pick_part(total, amount_pick));
                let donor = model.relations.get(&relation).map_or(person(0), |record| record.donor);
                (agency_of(keeper(donor)), RecallImport { relation, amount, file }.into())
            }
            other => panic!("{other:?} is no correction"),
        }
    }
}
