//! Random calls of the nation and the provinces.

use super::world::{AREAS, amount, area, institution, institution_area, kind, province};
use super::{RequestPlan, Sender, Verb};
use crate::model::Model;
use ledger::command::{
    AreaTerms, InstitutionKind, KinshipScope, Party, Policy, Premium, ProvinceTerms, SuspensionReason, Tariff,
};
use ledger::rules::{
    Genesis, LiftSuspension, RegisterInstitution, RegisterProvince, SetAreaOpen, SetAreaTerms, SetCalendar,
    SetPolicy, SetProvinceTerms, SetTariff, Suspend,
};
use ledger::stamp::{Day, HOUR_MS};
use ledger::{Call, Caller, Fen, FileNumber};

impl Sender {
    pub(super) fn settings_call(&mut self, model: &Model, plan: &RequestPlan) -> (Caller, Call) {
        let [a, b, c, d, e, ..] = plan.picks;
        let call = match plan.verb {
            Verb::Genesis => Call::Genesis(Genesis { cluster: [7; 16], policy: self.policy(plan.picks) }),
            Verb::RegisterProvince => {
                let kinship = if b.is_multiple_of(2) { KinshipScope::Wide } else { KinshipScope::Narrow };
                let effective = (c > 128).then(|| self.pick_moment(d));
                let number = if e > 250 { 9 } else { a % 9 };
                Call::RegisterProvince(RegisterProvince { province: province(number), kinship, effective })
            }
            Verb::SetAreaOpen => {
                let from = self.pick_moment(b);
                let until = match c % 12 {
                    0 => Some(from.plus_ms(HOUR_MS)),
                    1 if d < 60 => Some(from),
                    _ => None,
                };
                Call::SetAreaOpen(SetAreaOpen { area: area(a), from, until })
            }
            Verb::SetPolicy => {
                let days = [None, None, None, None, None, Some(0), Some(365), Some(366)][usize::from(c / 32)];
                let policy = Policy {
                    last_bill_days: days.filter(|_| model.rule_level >= 5),
                    ..self.policy(plan.picks)
                };
                Call::SetPolicy(SetPolicy { effective: self.pick_moment(plan.picks[6]), policy })
            }
            Verb::RegisterInstitution => {
                let institution = institution(a);
                let mut home_area = institution_area(a);
                let mut kind = kind(institution);
                match b {
                    0..200 => {}
                    200..228 => home_area = area(c),
                    228.. if kind == InstitutionKind::Hospital => kind = InstitutionKind::Pharmacy,
                    228.. => kind = InstitutionKind::Hospital,
                }
                let wallet_open = d.is_multiple_of(4) || a % 7 != 3;
                let call = Call::RegisterInstitution(RegisterInstitution {
                    institution,
                    kind,
                    area: home_area,
                    wallet_open,
                });
                return (Caller::Province(home_area.province()), call);
            }
            Verb::Suspend | Verb::LiftSuspension => return self.suspension_call(model, plan),
            Verb::SetTariff => {
                let premium = if b.is_multiple_of(2) { Premium::Resident } else { Premium::Care };
                let tariff = match c % 4 {
                    0 => Tariff::NotOffered,
                    1 => Tariff::Exactly(amount(d)),
                    _ => Tariff::AnyAmount,
                };
                let year = 2026 + u16::from(e % 3);
                let effective = self.pick_moment(plan.picks[5]);
                Call::SetTariff(SetTariff { area: area(a), premium, year, effective, tariff })
            }
            Verb::SetCalendar => self.calendar(model, plan),
            Verb::SetAreaTerms => {
                let area = area(a);
                let effective = self.pick_moment(b);
                // Most flags are set, because few quotas can pay otherwise.
                let terms = AreaTerms {
                    floor: if c < 128 { Fen::ZERO } else { amount(c % 10) },
                    pays_here: d % 8 > 0,
                    pays_elsewhere: d / 8 % 4 > 0,
                    pays_premiums: d / 32 % 4 > 0,
                    returns_late: e < 150,
                };
                let by =
                    if e.is_multiple_of(2) { Caller::National } else { Caller::Province(area.province()) };
                return (by, Call::SetAreaTerms(SetAreaTerms { area, effective, terms }));
            }
            Verb::SetProvinceTerms => {
                let province = province(if a > 250 { 9 } else { a % 8 });
                let effective = self.pick_moment(b);
                let terms = ProvinceTerms {
                    raises_per_day: (c < 60).then_some(u16::from(c % 5)),
                    raise_max: (d < 50).then(|| amount(6 + d % 5)),
                    direct_aid: e < 215,
                };
                let by = if e.is_multiple_of(2) { Caller::National } else { Caller::Province(province) };
                return (by, Call::SetProvinceTerms(SetProvinceTerms { province, effective, terms }));
            }
            other => panic!("{other:?} is no verb of the nation"),
        };
        (Caller::National, call)
    }

    fn suspension_call(&mut self, model: &Model, plan: &RequestPlan) -> (Caller, Call) {
        let [a, b, c, d, ..] = plan.picks;
        let lifts = plan.verb == Verb::LiftSuspension;
        let suspended = self.pick_person_where(model, a, |model, id| model.insured(id).suspended.is_some());
        let closed = model
            .institutions
            .iter()
            .find(|(_, institution)| institution.suspended.is_some())
            .map(|(id, _)| *id);
        let party = match (b, suspended) {
            (0..90, _) if lifts && closed.is_some() => Party::Institution(closed.expect("just seen")),
            (0..50, _) => Party::Institution(institution(a)),
            (_, Some(person)) if lifts => Party::Person(person),
            _ => Party::Person(self.pick_person(model, a)),
        };
        let home_area = match party {
            Party::Person(person) => model.persons.get(&person).map(|insured| insured.area),
            Party::Institution(institution) => {
                model.institutions.get(&institution).map(|institution| institution.area)
            }
        };
        let by = match home_area {
            Some(home_area) if c < 100 => Caller::Province(home_area.province()),
            _ => Caller::National,
        };
        let number = if c % 2 == 0 { "2026-17" } else { "郑医保处字〔2026〕第17号" };
        let file = FileNumber::new(number).expect("a number");
        let reasons =
            [SuspensionReason::Impersonation, SuspensionReason::FalseSettlement, SuspensionReason::Other];
        let reason = reasons[usize::from(d) % 3];
        (
            by,
            if lifts {
                Call::LiftSuspension(LiftSuspension { party, file })
            } else {
                Call::Suspend(Suspend { party, reason, file })
            },
        )
    }

    /// Usually the present calendar with one more day, and sometimes a wrong one.
    fn calendar(&mut self, model: &Model, plan: &RequestPlan) -> Call {
        let [a, b, c, d, ..] = plan.picks;
        let today = model.now.day();
        let year = today.civil().0 + u16::from(c > 240);
        let mut record = model.calendars.get(&year).cloned().unwrap_or_default();
        // The day is usually in the near future, so that deadlines of transfers depend on
        // it.
        let mut day = Day((today.0 + 1 + u32::from(a) % 30).saturating_sub(if b > 235 { 31 } else { 0 }));
        if c > 240 {
            day = Day::new(year, 1 + a % 12, 1 + b % 28).expect("a date");
        }
        let weekend = matches!(day.0 % 7, 2 | 3);
        let list = if weekend != (d > 240) { &mut record.workdays } else { &mut record.holidays };
        match list.iter().position(|one| *one == day) {
            Some(home_area) => _ = list.remove(home_area),
            None => list.push(day),
        }
        if d < 225 {
            list.sort();
        }
        Call::SetCalendar(SetCalendar { year, holidays: record.holidays, workdays: record.workdays })
    }
}

const _: () =
    assert!(AREAS.len() == 10, "RegisterProvince picks the last for a province that is not yet known");
