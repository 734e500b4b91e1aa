//! Random calls of the nation and the provinces.

use super::world::{AREAS, amount, area, institution, institution_area, kind, province};
use super::{RequestPlan, Sender, TransactionType};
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
        let call = match plan.transaction_type {
            TransactionType::Genesis => {
                Call::Genesis(Genesis { cluster: [7; 16], policy: self.policy(plan.picks) })
            }
            TransactionType::RegisterProvince => {
                let [province_pick, kinship_pick, dated_pick, moment_pick, unknown_pick, ..] = plan.picks;
                let kinship =
                    if kinship_pick.is_multiple_of(2) { KinshipScope::Wide } else { KinshipScope::Narrow };
                let effective = (dated_pick > 128).then(|| self.pick_moment(moment_pick));
                let number = if unknown_pick > 250 { 9 } else { province_pick % 9 };
                Call::RegisterProvince(RegisterProvince { province: province(number), kinship, effective })
            }
            TransactionType::SetAreaOpen => {
                let [area_pick, from_pick, until_pick, empty_pick, ..] = plan.picks;
                let from = self.pick_moment(from_pick);
                let until = match until_pick % 12 {
                    0 => Some(from.plus_ms(HOUR_MS)),
                    1 if empty_pick < 60 => Some(from),
                    _ => None,
                };
                Call::SetAreaOpen(SetAreaOpen { area: area(area_pick), from, until })
            }
            TransactionType::SetPolicy => {
                let [_, _, days_pick, ..] = plan.picks;
                let days = [None, None, None, None, None, Some(0), Some(365), Some(366)]
                    [usize::from(days_pick / 32)];
                let policy = Policy {
                    last_bill_days: days.filter(|_| model.rule_level >= 5),
                    ..self.policy(plan.picks)
                };
                Call::SetPolicy(SetPolicy { effective: self.pick_moment(plan.picks[6]), policy })
            }
            TransactionType::RegisterInstitution => {
                let [institution_pick, flaw_pick, area_pick, wallet_pick, ..] = plan.picks;
                let institution = institution(institution_pick);
                let mut home_area = institution_area(institution_pick);
                let mut kind = kind(institution);
                match flaw_pick {
                    0..200 => {}
                    200..228 => home_area = area(area_pick),
                    228.. if kind == InstitutionKind::Hospital => kind = InstitutionKind::Pharmacy,
                    228.. => kind = InstitutionKind::Hospital,
                }
                let wallet_open = wallet_pick.is_multiple_of(4) || institution_pick % 7 != 3;
                let call = Call::RegisterInstitution(RegisterInstitution {
                    institution,
                    kind,
                    area: home_area,
                    wallet_open,
                });
                return (Caller::Province(home_area.province()), call);
            }
            TransactionType::Suspend | TransactionType::LiftSuspension => {
                return self.suspension_call(model, plan);
            }
            TransactionType::SetTariff => {
                let [area_pick, premium_pick, tariff_pick, price_pick, year_pick, ..] = plan.picks;
                let premium = if premium_pick.is_multiple_of(2) { Premium::Resident } else { Premium::Care };
                let tariff = match tariff_pick % 4 {
                    0 => Tariff::NotOffered,
                    1 => Tariff::Exactly(amount(price_pick)),
                    _ => Tariff::AnyAmount,
                };
                let year = 2026 + u16::from(year_pick % 3);
                let effective = self.pick_moment(plan.picks[5]);
                let area = area(area_pick);
                let by =
                    if plan.picks[6] < 80 { Caller::Province(area.province()) } else { Caller::National };
                return (by, Call::SetTariff(SetTariff { area, premium, year, effective, tariff }));
            }
            TransactionType::SetCalendar => self.calendar(model, plan),
            TransactionType::SetAreaTerms => {
                let [area_pick, moment_pick, floor_pick, flags_pick, variation, ..] = plan.picks;
                let area = area(area_pick);
                let effective = self.pick_moment(moment_pick);
                // Most flags are set, because few quotas can pay otherwise.
                let terms = AreaTerms {
                    floor: if floor_pick < 128 { Fen::ZERO } else { amount(floor_pick % 10) },
                    pays_here: flags_pick % 8 > 0,
                    pays_elsewhere: flags_pick / 8 % 4 > 0,
                    pays_premiums: flags_pick / 32 % 4 > 0,
                    returns_late: variation < 150,
                };
                let by = if variation.is_multiple_of(2) {
                    Caller::National
                } else {
                    Caller::Province(area.province())
                };
                return (by, Call::SetAreaTerms(SetAreaTerms { area, effective, terms }));
            }
            TransactionType::SetProvinceTerms => {
                let [province_pick, moment_pick, raises_pick, raise_max_pick, variation, ..] = plan.picks;
                let province = province(if province_pick > 250 { 9 } else { province_pick % 8 });
                let effective = self.pick_moment(moment_pick);
                let terms = ProvinceTerms {
                    raises_per_day: (raises_pick < 60).then_some(u16::from(raises_pick % 5)),
                    raise_max: (raise_max_pick < 50).then(|| amount(6 + raise_max_pick % 5)),
                    direct_aid: variation < 215,
                };
                let by =
                    if variation.is_multiple_of(2) { Caller::National } else { Caller::Province(province) };
                return (by, Call::SetProvinceTerms(SetProvinceTerms { province, effective, terms }));
            }
            other => panic!("{other:?} is no transaction type of the nation"),
        };
        (Caller::National, call)
    }

    fn suspension_call(&mut self, model: &Model, plan: &RequestPlan) -> (Caller, Call) {
        let [party_pick, party_kind_pick, variation, reason_pick, ..] = plan.picks;
        let lifts = plan.transaction_type == TransactionType::LiftSuspension;
        let suspended =
            self.pick_person_where(model, party_pick, |model, id| model.insured(id).suspended.is_some());
        let closed = model
            .institutions
            .iter()
            .find(|(_, institution)| institution.suspended.is_some())
            .map(|(id, _)| *id);
        let party = match (party_kind_pick, suspended) {
            (0..90, _) if lifts && closed.is_some() => Party::Institution(closed.expect("just seen")),
            (0..50, _) => Party::Institution(institution(party_pick)),
            (_, Some(person)) if lifts => Party::Person(person),
            _ => Party::Person(self.pick_person(model, party_pick)),
        };
        let home_area = match party {
            Party::Person(person) => model.persons.get(&person).map(|insured| insured.area),
            Party::Institution(institution) => {
                model.institutions.get(&institution).map(|institution| institution.area)
            }
        };
        let by = match home_area {
            Some(home_area) if variation < 100 => Caller::Province(home_area.province()),
            _ => Caller::National,
        };
        let number = if variation % 2 == 0 { "2026-17" } else { "郑医保处字〔2026〕第17号" };
        let file = FileNumber::new(number).expect("a number");
        let reasons =
            [SuspensionReason::Impersonation, SuspensionReason::FalseSettlement, SuspensionReason::Other];
        let reason = reasons[usize::from(reason_pick) % 3];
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
        let [day_pick, past_pick, next_year_pick, flaw_pick, ..] = plan.picks;
        let today = model.now.day();
        let year = today.civil().0 + u16::from(next_year_pick > 240);
        let mut record = model.calendars.get(&year).cloned().unwrap_or_default();
        // The day is usually in the near future, so that deadlines of transfers depend on it.
        let mut day = Day((today.0 + 1 + u32::from(day_pick) % 30).saturating_sub(if past_pick > 235 {
            31
        } else {
            0
        }));
        if next_year_pick > 240 {
            day = Day::new(year, 1 + day_pick % 12, 1 + past_pick % 28).expect("a date");
        }
        let weekend = matches!(day.0 % 7, 2 | 3);
        let list = if weekend != (flaw_pick > 240) { &mut record.workdays } else { &mut record.holidays };
        match list.iter().position(|listed| *listed == day) {
            Some(index) => _ = list.remove(index),
            None => list.push(day),
        }
        if flaw_pick < 225 {
            list.sort();
        }
        Call::SetCalendar(SetCalendar { year, holidays: record.holidays, workdays: record.workdays })
    }
}

const _: () =
    assert!(AREAS.len() == 10, "RegisterProvince picks the last for a province that is not yet known");
