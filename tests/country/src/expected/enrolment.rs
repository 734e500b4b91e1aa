//! What a binding and the rows of an export must make of a person in the ledger.

use crate::calendar;
use crate::country::Country;
use crate::parties::people::{Insurance, Person, Status};
use crate::parties::register::Entry;

/// The months for which an employee keeps her relations without a job.
pub const GAP_MONTHS: u8 = 3;

/// The words for the rows of a person who has moved, and lost her job, between two exports.
pub const NEEDS_MOVE: &str = "stopped in another area";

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

/// The place of an insurance in the order of the rule book.
pub fn rank(insurance: Insurance, status: Status) -> u8 {
    match status {
        Status::Normal | Status::Provisional => 2 + u8::from(insurance == Insurance::Employee),
        Status::Arrears => 1,
        _ => 0,
    }
}

pub fn is_out_of_work(insurance: Insurance, status: Status) -> bool {
    insurance == Insurance::Employee && matches!(status, Status::Stopped | Status::Arrears)
}

/// True if a row has an insurance as stopped in another area. A late file cannot say whether the person has
/// moved there.
fn is_stopped_elsewhere(row: &Entry, insurance: &Entry) -> bool {
    row.status == Status::Stopped && row.insurance == insurance.insurance && row.area != insurance.area
}

/// Judges the rows of a person whom the ledger knows.
pub fn verdict(country: &Country, index: usize, province: &str, rows: &[Entry]) -> Verdict {
    use Status::{Deceased, Normal, NotEnrolled, Provisional, Stopped, Terminated};
    let person = &country.people[index];
    let gives = country.gives(index);
    let rank = |entry: &Entry| rank(entry.insurance, entry.status);
    let in_ledger = Entry { insurance: person.insurance, area: person.area, status: person.status };
    let own = rows.iter().copied().find(|row| (row.insurance, row.area) == (person.insurance, person.area));
    let present = own.unwrap_or(in_ledger);
    let waits_for_job = country.bridges_gap(index) && is_out_of_work(present.insurance, present.status);
    let least = if waits_for_job { 3 } else { rank(&present) + u8::from(rank(&present) < 2) };
    let is_elsewhere = !person.area.starts_with(province);
    let death = rows.iter().copied().find(|row| row.status == Deceased);

    let is_weak = own.is_none() && !is_elsewhere && matches!(person.status, Provisional | Terminated);
    let is_move = |row: &Entry| !is_elsewhere && own.is_none() && !gives && row.insurance == person.insurance;
    let counts =
        |row: &&Entry| is_weak || Some(**row) == own || rank(row) >= if is_move(row) { 1 } else { least };
    let best = rows
        .iter()
        .rev()
        .filter(counts)
        .max_by_key(|row| (rank(row), Some(**row) == own, row.status == Stopped));
    let row = match (death, best.copied(), person.status) {
        (None, Some(Entry { status: Normal, .. }), Deceased) => return Verdict::Rejected("death"),
        (.., NotEnrolled | Deceased) | (None, None, _) => return Verdict::Nothing,
        (Some(death), ..) if is_elsewhere => {
            let is_disputed = rank(&present) > 0 || waits_for_job && death.insurance == Insurance::Resident;
            return if is_disputed { Verdict::Rejected("conflict") } else { Verdict::Arrives(death) };
        }
        (Some(_), ..) => Entry { status: Deceased, ..in_ledger },
        (_, Some(row), _) if is_elsewhere => {
            return if rank(&row) > rank(&present) {
                Verdict::Arrives(row)
            } else {
                Verdict::Rejected("conflict")
            };
        }
        (_, Some(row), Provisional) if is_weak && rank(&row) == 0 => {
            return Verdict::Rejected("another insurance");
        }
        (_, Some(Entry { status: Terminated, .. }), Terminated) => in_ledger,
        (_, Some(row @ Entry { status: Terminated, .. }), _)
            if country.has_relation(index) && rows.iter().any(|other| is_stopped_elsewhere(other, &row)) =>
        {
            return Verdict::Rejected(NEEDS_MOVE);
        }
        (_, Some(row), _) => row,
    };
    if row == in_ledger { Verdict::Nothing } else { Verdict::Changes(row) }
}

impl Country {
    /// The insurance that a person really has. None after a death.
    pub fn insurance_of(&self, person: usize) -> Option<Entry> {
        self.provinces.iter().find_map(|province| province.register.in_force(person))
    }

    /// The resident insurance that an employee has kept at home.
    pub fn home_of(&self, person: usize) -> Option<Entry> {
        self.provinces.iter().find_map(|province| province.register.at_home.get(&person).copied())
    }

    pub fn gives(&self, person: usize) -> bool {
        self.relations.iter().any(|relation| relation.is_active && relation.donor == person)
    }

    pub fn has_relation(&self, person: usize) -> bool {
        let mut active = self.relations.iter().filter(|relation| relation.is_active);
        active.any(|relation| [relation.donor, relation.beneficiary].contains(&person))
    }

    /// True if a stop or arrears must not end a person's insurance now: she has a relation, and three months
    /// have not passed.
    pub fn bridges_gap(&self, person: usize) -> bool {
        self.has_relation(person)
            && self.people[person]
                .gap_since
                .is_none_or(|since| self.clock.today() < calendar::add_months(since, GAP_MONTHS))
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
        self.people[person].gap_since = None;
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
        let gives = self.gives(person);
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
        let today = self.clock.today();
        let person = &mut self.people[person];
        person.gap_since =
            is_out_of_work(entry.insurance, entry.status).then(|| person.gap_since.unwrap_or(today));
        person.insurance = entry.insurance;
        person.area = entry.area;
        person.status = entry.status;
        if takes_account {
            person.account_area = Some(entry.area);
        }
    }
}
