//! Random corrections.

use super::insurance::area_in_same_province;
use super::world::{area, file, institution, person, province};
use super::{RequestPlan, Sender, Verb};
use crate::model::{Model, Pocket};
use ledger::command::InsuranceStatus;
use ledger::rules::*;
use ledger::{Area, Call, Caller, Day, Fen, Person};

impl Sender {
    pub(super) fn correction_call(&mut self, model: &Model, plan: &RequestPlan) -> (Caller, Call) {
        let [a, b, c, d, e, f, ..] = plan.picks;
        let file = file(f);
        let agency_of = |home_area: Area| {
            if e < 128 { Caller::Province(home_area.province()) } else { Caller::Agency(home_area) }
        };
        let insured = |id| model.persons.get(&model.first_id(id));
        let home = |id| insured(id).map_or(area(0), |insured| insured.area);
        let keeper = |id| insured(id).and_then(|insured| insured.account).unwrap_or(home(id));
        let usually = |condition: &dyn Fn(&Model, Person) -> bool| {
            self.pick_person_where(model, a, condition)
                .filter(|_| d < 220)
                .unwrap_or_else(|| self.pick_person(model, a))
        };
        let is_dead = |model: &Model, id| model.insured(id).status == InsuranceStatus::Deceased;
        match plan.verb {
            Verb::ReplaceId => {
                let who = self.pick_person(model, a);
                let idle = self
                    .pick_person_where(model, c, |model, id| model.first_id(id) == id && model.is_idle(id));
                let other = match b {
                    0..70 => Person([0x70 | (c % 16); 16]),
                    70..170 => idle.map_or(person(c), |id| model.current_id(id)),
                    170..190 => who,
                    190.. => person(c),
                };
                let (person, new_id) = if d < 190 { (who, other) } else { (other, model.current_id(who)) };
                let by = if e.is_multiple_of(3) { agency_of(home(person)) } else { Caller::National };
                (by, ReplaceId { person, new_id, file }.into())
            }
            Verb::DateDeath => {
                let person = usually(&is_dead);
                let day = Day(model.now.day().0 + 1 - [0, 1, 1, 2, 30, 31, 32][usize::from(b) % 7]);
                (agency_of(home(person)), DateDeath { person, day, file }.into())
            }
            Verb::RevokeDeath => {
                let person = usually(&is_dead);
                (Caller::Province(home(person).province()), RevokeDeath { person, file }.into())
            }
            Verb::Recover => {
                let (_, refund) =
                    self.spending_call(model, &RequestPlan { verb: Verb::Refund, ..plan.clone() });
                let Call::Refund(Refund { payment, amount }) = refund else { panic!("a refund") };
                let paid = model.payments.get(&payment).map_or(area(0), |record| record.area);
                let by = agency_of(if f < 200 { model.counts_as(paid) } else { paid });
                (by, Recover { payment, amount, file }.into())
            }
            Verb::MoveInstitution => {
                let institution = institution(a);
                let near = model.institutions.get(&institution).map_or(area(0), |code| code.area);
                let area = area_in_same_province(near, b);
                (Caller::Province(area.province()), MoveInstitution { institution, area, file }.into())
            }
            Verb::ReplaceInstitution => {
                // Only the first and the last institution are of one kind and province.
                let [institution, successor] =
                    [[0, 6], [0, 6], [6, 0], [a, b]][usize::from(c) % 4].map(institution);
                let by = Caller::Province(institution.province().expect("a province"));
                (by, ReplaceInstitution { institution, successor, file }.into())
            }
            Verb::MergeArea => {
                let pool = if b < 230 { area_in_same_province(area(a), c) } else { area(c) };
                let area = area(a);
                let month = if d < 230 { model.now.month().next() } else { model.now.month() };
                let by = if e < 128 { Caller::National } else { Caller::Province(area.province()) };
                (by, MergeArea { area, pool, month, file }.into())
            }
            Verb::ReturnPayout => {
                let person = usually(&|model, id| model.pocket(Pocket::PaidOut(id)) > 0);
                let amount = self.pick_part(model.pocket(Pocket::PaidOut(person)), b);
                (agency_of(keeper(person)), ReturnPayout { person, amount, file }.into())
            }
            Verb::RecallClearing => {
                let (month, payer, payee) = self.line(model, a, b, |line| d > 220 || line.paid.get() > 0);
                let paid = model.lines.get(&(month, payer, payee)).map_or(0, |line| line.paid.get());
                let amount = self.pick_part(paid.min(Fen::MAX.get().into()) as u64, c);
                (
                    Caller::Province(payer.province()),
                    RecallClearing { month, payer, payee, amount, file }.into(),
                )
            }
            Verb::ConfirmRecall => {
                let (month, payer, payee) = self.line(model, a, b, |line| d > 220 || line.recall.is_some());
                let recall = model.lines.get(&(month, payer, payee)).and_then(|line| line.recall.as_ref());
                let amount = self
                    .pick_part(recall.map_or(0, |recall| recall.amount.get()), if c < 180 { 0 } else { c });
                (Caller::Province(payee.province()), ConfirmRecall { month, payer, payee, amount }.into())
            }
            Verb::RecallPrepayment => {
                let province = province(if a > 250 { 9 } else { a % 8 });
                let amount =
                    self.pick_part(model.funds.get(&province).map_or(0, |fund| fund.balance.get()), b);
                (Caller::Province(province), RecallPrepayment { province, amount, file }.into())
            }
            Verb::RecallImport => {
                let imported = model
                    .relations
                    .iter()
                    .filter(|(_, relation)| relation.imported.is_some())
                    .map(|(id, _)| *id);
                let imported: Vec<_> =
                    imported.filter(|id| d < 200 && model.unused_imported_quota(*id) > 0).collect();
                let relation = imported.get(usize::from(a) % imported.len().max(1)).copied();
                let relation = relation.unwrap_or_else(|| self.pick_relation(model, a));
                let amount = (b > 80).then(|| self.pick_part(model.unused_imported_quota(relation), c));
                let donor = model.relations.get(&relation).map_or(person(0), |record| record.donor);
                (agency_of(keeper(donor)), RecallImport { relation, amount, file }.into())
            }
            other => panic!("{other:?} is no correction"),
        }
    }
}
