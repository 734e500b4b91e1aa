//! What a binding and the rows of an export must make of a person in the ledger.

use crate::country::Country;
use crate::parties::people::{Insurance, Person, Status};
use crate::parties::register::Entry;

/// The consequence of a person's rows in an export.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    Nothing,
    /// They are rejected with these words.
    Rejected(&'static str),
    /// The province's own insured has this insurance now.
    Changes(Entry),
    /// The person comes from another province, or is new.
    Arrives(Entry),
}

/// Judges the rows of a person whom the ledger knows.
pub fn verdict(person: &Person, province: &str, rows: &[Entry]) -> Verdict {
    use Status::{Deceased, Normal, NotEnrolled, Provisional, Terminated};
    let present = Entry { insurance: person.insurance, area: person.area, status: person.status };
    let latest = *rows.last().expect("a row");
    let is_elsewhere = !person.area.starts_with(province);
    let row = match (latest.status, person.status) {
        (Normal, Deceased) => return Verdict::Rejected("death"),
        (_, NotEnrolled | Deceased) => return Verdict::Nothing,
        (Normal | Deceased, Provisional | Normal) if is_elsewhere => return Verdict::Rejected("conflict"),
        (Normal | Deceased, _) if is_elsewhere => return Verdict::Arrives(latest),
        _ if is_elsewhere => return Verdict::Nothing,
        (Deceased, _) => Entry { status: Deceased, ..present },
        (Normal, _) => latest,
        _ => match rows.iter().find(|row| (row.insurance, row.area) == (person.insurance, person.area)) {
            Some(row) => *row,
            None if person.status != Terminated => return Verdict::Rejected("another insurance"),
            None if latest.status == Terminated => present,
            None => latest,
        },
    };
    if row == present { Verdict::Nothing } else { Verdict::Changes(row) }
}

impl Country {
    /// The insurance that a person really has. None after a death.
    pub fn insurance_of(&self, person: usize) -> Option<Entry> {
        self.provinces.iter().find_map(|province| province.register.in_force(person))
    }

    /// True if the ledger must have a person as the insuring province has.
    pub fn is_current(&self, person: usize) -> bool {
        let Person { insurance, area, status, .. } = self.people[person];
        self.insurance_of(person) == Some(Entry { insurance, area, status })
    }

    /// True if a retained refund may keep a person's account from leaving its book.
    pub fn may_be_held_back(&self, person: usize) -> bool {
        self.may_retain(person) && !self.is_inside(person)
    }

    /// Notes a first insurance, or one that replaces that of another area.
    pub fn note_arrival(&mut self, person: usize, entry: Entry) {
        self.end_relations(person);
        let takes_account = entry.insurance == Insurance::Employee && self.balance_inside(person) == 0;
        self.set_insurance(person, entry, takes_account);
    }

    /// Notes what a province has said about one of its own.
    pub fn note_change(&mut self, person: usize, entry: Entry) {
        let Person { insurance, area, account_area, status, .. } = self.people[person];
        if matches!(entry.status, Status::Terminated | Status::Deceased) {
            self.end_relations(person);
            return self.set_insurance(person, entry, false);
        }

        let is_provisional = status == Status::Provisional;
        let changes_kind = entry.insurance != insurance;
        let moves = entry.area != area;
        let wants_account = entry.insurance == Insurance::Employee
            && (changes_kind || status == Status::Terminated || is_provisional && moves);
        let is_stranded = self.balance_inside(person) > 0 && self.province(area).systems.is_some();
        let gives = self.relations.iter().any(|relation| relation.is_active && relation.donor == person);
        let ends_relations =
            if is_provisional { changes_kind && gives || wants_account && is_stranded } else { changes_kind };
        if ends_relations {
            self.end_relations(person);
        } else if moves && !is_provisional {
            self.return_early(person);
        }
        self.set_insurance(person, entry, account_area == Some(area) || wants_account && !is_stranded);
    }

    pub fn set_insurance(&mut self, person: usize, entry: Entry, takes_account: bool) {
        let person = &mut self.people[person];
        person.insurance = entry.insurance;
        person.area = entry.area;
        person.status = entry.status;
        if takes_account {
            person.account_area = Some(entry.area);
        }
    }
}
