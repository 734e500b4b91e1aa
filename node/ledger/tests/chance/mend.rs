//! Random calls that put something right.

use super::insure::beside;
use super::world::{area, file, person, province, shop};
use super::{Ask, Sender, Verb};
use crate::model::{Model, Pocket};
use ledger::command::InsuranceStatus;
use ledger::rules::*;
use ledger::{Area, Call, Caller, Day, Fen, Person};

impl Sender {
    pub(super) fn mend(&mut self, model: &Model, ask: &Ask) -> (Caller, Call) {
        let [a, b, c, d, e, f, ..] = ask.pick;
        let file = file(f);
        let office =
            |place: Area| if e < 128 { Caller::Province(place.province()) } else { Caller::Agency(place) };
        let human = |id| model.people.get(&model.whole(id));
        let home = |id| human(id).map_or(area(0), |human| human.area);
        let keeper = |id| human(id).and_then(|human| human.account).unwrap_or(home(id));
        let usually = |holds: &dyn Fn(&Model, Person) -> bool| {
            self.someone_who(model, a, holds).filter(|_| d < 220).unwrap_or_else(|| self.someone(model, a))
        };
        let is_dead = |model: &Model, id| model.human(id).status == InsuranceStatus::Deceased;
        match ask.verb {
            Verb::ReplaceId => {
                let who = self.someone(model, a);
                let idle = self.someone_who(model, c, |model, id| model.whole(id) == id && model.is_idle(id));
                let other = match b {
                    0..70 => Person([0x70 | (c % 16); 16]),
                    70..170 => idle.map_or(person(c), |id| model.present_id(id)),
                    170..190 => who,
                    190.. => person(c),
                };
                let (person, new_id) = if d < 190 { (who, other) } else { (other, model.present_id(who)) };
                let by = if e.is_multiple_of(3) { office(home(person)) } else { Caller::National };
                (by, ReplaceId { person, new_id, file }.into())
            }
            Verb::DateDeath => {
                let person = usually(&is_dead);
                let day = Day(model.now.day().0 + 1 - [0, 1, 1, 2, 30, 31, 32][usize::from(b) % 7]);
                (office(home(person)), DateDeath { person, day, file }.into())
            }
            Verb::RevokeDeath => {
                let person = usually(&is_dead);
                (Caller::Province(home(person).province()), RevokeDeath { person, file }.into())
            }
            Verb::Recover => {
                let (_, refund) = self.spend(model, &Ask { verb: Verb::Refund, ..ask.clone() });
                let Call::Refund(Refund { payment, amount }) = refund else { panic!("a refund") };
                let paid = model.bills.get(&payment).map_or(area(0), |bill| bill.area);
                let by = office(if f < 200 { model.counts_as(paid) } else { paid });
                (by, Recover { payment, amount, file }.into())
            }
            Verb::MoveInstitution => {
                let institution = shop(a);
                let near = model.shops.get(&institution).map_or(area(0), |shop| shop.area);
                let area = beside(near, b);
                (Caller::Province(area.province()), MoveInstitution { institution, area, file }.into())
            }
            Verb::ReplaceInstitution => {
                // Only the first and the last institution are of one kind and province.
                let [institution, successor] = [[0, 6], [0, 6], [6, 0], [a, b]][usize::from(c) % 4].map(shop);
                let by = Caller::Province(institution.province().expect("a province"));
                (by, ReplaceInstitution { institution, successor, file }.into())
            }
            Verb::MergeArea => {
                let (area, pool) = (area(a), if b < 230 { beside(area(a), c) } else { area(c) });
                let month = if d < 230 { model.now.month().next() } else { model.now.month() };
                let by = if e < 128 { Caller::National } else { Caller::Province(area.province()) };
                (by, MergeArea { area, pool, month, file }.into())
            }
            Verb::ReturnPayout => {
                let person = usually(&|model, id| model.pocket(Pocket::PaidOut(id)) > 0);
                let amount = self.part(model.pocket(Pocket::PaidOut(person)), b);
                (office(keeper(person)), ReturnPayout { person, amount, file }.into())
            }
            Verb::RecallClearing => {
                let (month, payer, payee) = self.line(model, a, b, |line| d > 220 || line.paid.get() > 0);
                let paid = model.lines.get(&(month, payer, payee)).map_or(0, |line| line.paid.get());
                let amount = self.part(paid.min(Fen::MAX.get().into()) as u64, c);
                (
                    Caller::Province(payer.province()),
                    RecallClearing { month, payer, payee, amount, file }.into(),
                )
            }
            Verb::ConfirmRecall => {
                let (month, payer, payee) = self.line(model, a, b, |line| d > 220 || line.recall.is_some());
                let asked = model.lines.get(&(month, payer, payee)).and_then(|line| line.recall.as_ref());
                let amount =
                    self.part(asked.map_or(0, |asked| asked.amount.get()), if c < 180 { 0 } else { c });
                (Caller::Province(payee.province()), ConfirmRecall { month, payer, payee, amount }.into())
            }
            Verb::RecallPrepayment => {
                let province = province(if a > 250 { 9 } else { a % 8 });
                let amount = self.part(model.funds.get(&province).map_or(0, |fund| fund.balance.get()), b);
                (Caller::Province(province), RecallPrepayment { province, amount, file }.into())
            }
            Verb::RecallImport => {
                let imported =
                    model.bonds.iter().filter(|(_, bond)| bond.imported.is_some()).map(|(id, _)| *id);
                let imported: Vec<_> = imported.filter(|id| d < 200 && model.historic(*id) > 0).collect();
                let relation = imported.get(usize::from(a) % imported.len().max(1)).copied();
                let relation = relation.unwrap_or_else(|| self.relation(model, a));
                let amount = (b > 80).then(|| self.part(model.historic(relation), c));
                let donor = model.bonds.get(&relation).map_or(person(0), |bond| bond.donor);
                (office(keeper(donor)), RecallImport { relation, amount, file }.into())
            }
            other => panic!("{other:?} is no correction"),
        }
    }
}
