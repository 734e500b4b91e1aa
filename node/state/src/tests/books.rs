//! The tables and indexes of level 5 on disk: bookings, applications and moves.

use super::*;
use ledger::command::{DebitReason, Expiry, Insurance, Kinship};
use ledger::rules::{
    ActivateRules, DebitAccount, EnrolPerson, FundApplication, ImportRelation, MoveWithinProvince,
    RegisterArea, ReleaseRelation, SetAccountKeeping, SetQuota, Tick,
};
use ledger::stamp::MINUTE_MS;
use ledger::state::ApplicationState;
use ledger::{ApplicationId, Area, Call, Caller, Fen, Person, Position, Reference, RelationId};

/// Donors, whose records fill several parts of each table.
const DONORS: u8 = 150;

/// Appends an entry with one request for each donor. Returns its index.
fn for_all(log: &mut TestLog, author: &mut EntryBuilder, by: Caller, call: impl Fn(u8) -> Call) -> u64 {
    (0..DONORS).for_each(|donor| author.push(by, call(donor)));
    log.push(Some((author.now, author.finish())));
    log.entries.len() as u64
}

/// Each donor applies three times. One application is funded, and the others lapse with their time or their
/// relation.
pub(super) fn log() -> TestLog {
    let mut log = TestLog { entries: Vec::new(), ledger: ledger::State::new() };
    let mut author = EntryBuilder::new(0);
    let [area, to] = [320_500, 320_700].map(|code| Area::new(code).expect("an area"));
    let province = area.province();
    let effective = author.now;
    author.begin();
    author.push(Caller::National, RegisterArea { area: to });
    author.push(Caller::National, ActivateRules { level: 5 });
    author.push(
        Caller::National,
        SetAccountKeeping { province, effective, outside: true, application_seconds: None },
    );
    let mut all = |minutes: u64, call: &dyn Fn(u8) -> Call| {
        author.now = author.now.plus_ms(minutes * MINUTE_MS);
        for_all(&mut log, &mut author, Caller::Province(province), call)
    };
    let person = |donor: u8| Person([donor % DONORS; 16]);
    let at = |index, donor: u8| Position { index, offset: donor.into() };
    let reference = |kind: &str, donor: u8| Reference::new(&format!("{kind}-{donor}")).expect("a reference");
    let insurance = Insurance::Employee;
    let kinship = Kinship::Spouse;
    let since = effective.day();
    all(0, &|nth| EnrolPerson { person: person(nth), insurance, area, retired: false }.into());
    let bound = all(0, &|nth| {
        ImportRelation { donor: person(nth), beneficiary: person(nth + 1), kinship, since, direct: None }
            .into()
    });
    let relation = |nth| RelationId(at(bound, nth));
    let amount = Fen::new(100).expect("an amount");
    let apply = |nth: u8| Call::from(SetQuota { relation: relation(nth), amount, expiry: Expiry::Keep });
    let applied = all(0, &apply);
    let fund = |nth: u8| {
        let application = ApplicationId(at(applied, nth));
        Call::from(FundApplication { application, reference: reference("F", nth) })
    };
    all(0, &apply);
    all(5, &apply);
    all(0, &fund);
    all(0, &|nth| MoveWithinProvince { person: person(nth), to }.into());
    // The refusals name the first fundings, which were booked in the old area.
    all(0, &fund);
    author.now = author.now.plus_ms(5 * MINUTE_MS);
    author.push(Caller::Node, Tick);
    for_all(&mut log, &mut author, Caller::Province(province), |nth| {
        ReleaseRelation { relation: relation(nth) }.into()
    });
    for_all(&mut log, &mut author, Caller::Agency(to), |nth| {
        let reason = DebitReason::Returned;
        let reference = reference("D", nth);
        DebitAccount { person: person(nth), amount: None, reason, reference }.into()
    });
    log
}

#[test]
fn bookings_applications_and_moves_are_found_after_a_restart_at_every_entry() {
    let log = log();
    let donors = usize::from(DONORS);
    let lapsed = log.ledger.applications.iter().filter(|(_, nth)| nth.state == ApplicationState::Lapsed);
    assert_eq!(
        (log.ledger.bookings.len(), log.ledger.moves.len(), lapsed.count()),
        (2 * donors, donors, 2 * donors)
    );
    let mut root = memory_dir();
    for index in 1..=log.entries.len() as u64 {
        let state = State::open(root.path(), small_settings()).expect("open");
        log.replay(&state, index).expect("apply");
        state.checkpoint().expect("checkpoint");
        log.assert_consistent(&state, &format!("index {index}"));
        state.close();
        drop(state);
        let next = memory_dir();
        copy_dir(root.path(), next.path());
        root = next;
    }
}
