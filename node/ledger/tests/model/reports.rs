//! Facts that the ledger keeps for programs, and that no other rule reads.

use super::{Model, RuleResult};
use ledger::command::ExportTable;
use ledger::id::FileDigest;
use ledger::rules::{
    ReportCaughtUp, ReportExport, ReportLostBill, ReportRepeated, ReportSums, SetPersonKeys,
};
use ledger::state::{CatchUp, ExportRecord, Moment, ProgramReport, SumsReport};
use ledger::{Caller, Position, Refusal, Stamp};

impl Model {
    pub(super) fn report_export(&mut self, caller: &Caller, params: &ReportExport) -> RuleResult {
        let &ReportExport { written_at, digest, table, failed } = params;
        let table = table.unwrap_or(ExportTable::Persons);
        let record =
            |office: &Caller| match (self.export_reports.get(&(*office, table)), self.exports.get(office)) {
                (Some(record), _) => *record,
                (None, Some(&time)) if table == ExportTable::Persons => {
                    ExportRecord { written_at: Some(time), succeeded_at: Some(time), failed_at: None }
                }
                _ => ExportRecord::default(),
            };
        let last = |office: &Caller| record(office).written_at.map_or(0, |last| last.0.min(self.now.0));
        let wider = match caller {
            Caller::Agency(area) if !self.areas.contains_key(area) => return Err(Refusal::AreaUnknown),
            Caller::Province(code) if !self.provinces.contains_key(code) => {
                return Err(Refusal::ProvinceUnknown);
            }
            Caller::Agency(area) => last(&Caller::Province(area.province())),
            _ => 0,
        };
        if failed == Some(true) {
            let record = ExportRecord { failed_at: Some(self.now), ..record(caller) };
            self.export_reports.insert((*caller, table), record);
            return Ok(Vec::new());
        }
        let known = last(caller);
        if known.max(wider).saturating_sub(written_at.0) > 20 * 3_600_000 {
            return Err(Refusal::EffectiveInPast);
        }
        let own = written_at.0.clamp(known, self.now.0);
        if let Some(FileDigest(digest)) = digest {
            let mut bytes = digest.to_be_bytes();
            bytes[0] ^= table as u8;
            let digest = FileDigest(u128::from_be_bytes(bytes));
            let is_repeated = |then: &Stamp| then.0 < known.max(wider) || written_at.day() <= then.day();
            if self.export_files.get(&(*caller, digest)).is_some_and(is_repeated) {
                return Err(Refusal::ExportReplaced);
            }
            self.export_files.insert((*caller, digest), Stamp(own.max(wider)));
        }
        if self.rule_level >= 10 {
            let record =
                ExportRecord { written_at: Some(Stamp(own)), succeeded_at: Some(self.now), failed_at: None };
            self.export_reports.insert((*caller, table), record);
        } else {
            self.exports.insert(*caller, Stamp(own));
        }
        Ok(Vec::new())
    }

    pub(super) fn set_person_keys(&mut self, params: &SetPersonKeys) -> RuleResult {
        if params.fingerprints.is_empty() || params.fingerprints.len() > 2 {
            return Err(Refusal::PolicyOutOfRange);
        }
        self.person_keys = Some(params.fingerprints.clone());
        Ok(Vec::new())
    }

    pub(super) fn report_caught_up(
        &mut self,
        at: Position,
        caller: &Caller,
        params: &ReportCaughtUp,
    ) -> RuleResult {
        if !self.provinces.contains_key(&params.province) {
            return Err(Refusal::ProvinceUnknown);
        }
        let now = Some(Moment { position: at, at: self.now });
        if let Caller::Institution(code) = caller {
            self.institutions.get_mut(code).expect("it belongs to the province").caught_up = now;
        } else if params.withdrawn {
            self.catch_up.insert(params.province, CatchUp { reported: None, withdrawn: now });
        } else {
            self.catch_up.entry(params.province).or_default().reported = now;
        }
        Ok(Vec::new())
    }

    pub(super) fn report_repeated(&mut self, caller: &Caller, params: &ReportRepeated) -> RuleResult {
        match caller {
            Caller::Agency(area) if !self.areas.contains_key(area) => Err(Refusal::AreaUnknown),
            Caller::Province(code) if !self.provinces.contains_key(code) => Err(Refusal::ProvinceUnknown),
            _ => {
                let report = ProgramReport { restored_at: params.restored_at, at: self.now };
                self.program_reports.insert((*caller, params.program), report);
                Ok(Vec::new())
            }
        }
    }

    pub(super) fn report_sums(&mut self, at: Position, caller: &Caller, params: &ReportSums) -> RuleResult {
        let &ReportSums { day, classes, agree } = params;
        match caller {
            Caller::Institution(code) if self.institutions.contains_key(code) => {
                let reports = self.sums_reports.entry(*code).or_default();
                reports.retain(|old| {
                    !(old.day == day && [old.classes.as_str(), "//"].contains(&classes.as_str()))
                });
                reports.push(SumsReport {
                    day,
                    classes,
                    agree,
                    moment: Moment { position: at, at: self.now },
                });
                Ok(Vec::new())
            }
            _ => Err(Refusal::InstitutionUnknown),
        }
    }

    pub(super) fn report_lost_bill(&mut self, caller: &Caller, params: &ReportLostBill) -> RuleResult {
        match caller {
            Caller::Institution(code) if self.institutions.contains_key(code) => {
                self.lost_bills.insert((*code, params.bill), self.now);
                Ok(Vec::new())
            }
            _ => Err(Refusal::InstitutionUnknown),
        }
    }
}
