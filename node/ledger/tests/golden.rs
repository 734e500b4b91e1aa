//! Compares the bytes of every record, call and event with `golden/bytes.txt`.
//!
//! If they change, nodes cannot read old files or talk to older nodes, so a new format version is
//! needed. `UPDATE_GOLDENFILES=1` rewrites the file after something was added.

pub mod names;
pub mod samples;
pub mod state;

use crate::variants::{name_of, variant_names};
use ledger::codec::{DecodeError, EXTENDED_VERSION, VERSION, decode, encode};
use ledger::command::{
    Credential, CredentialKind, InstitutionKind, Insurance, InsuranceStatus, Keeping, KinshipScope, Spend,
    Termination,
};
use ledger::decision::{Skipped, UnknownParty};
use ledger::rules::*;
use ledger::stamp::{Day, Month};
use ledger::state::{
    Account, AliasRecord, ClearingRecord, Counter, Death, DirectAidSweep, End, GrantRecord, HoldRecord,
    IdHistory, Lineage, LostId, OptionalDetails, PaymentRecord, PersonRecord, ProvinceRecord, Recall,
    Recovery, RefundRecord, RelationRecord, Retention, UndoneJoin,
};
use ledger::{
    Area, At, Call, Caller, Event, Fen, FileNumber, Hint, Institution, MedType, Outcome, PaymentId, Policy,
    Position, Province, Refusal, RequestId, State, Transaction, apply,
};
use names::{AT, BENEFICIARY, RELATION, REQUEST, area, fen, hospital, invoice, province};
use samples::{calls, events, full, golden};
use serde::Serialize;
use state::state;
use std::fmt::Write;
use std::path::Path;

const OFFICIAL_FILE_NUMBER: &str = "豫医保异〔2026〕3号";

fn spend() -> Spend {
    Spend {
        beneficiary: BENEFICIARY,
        credential: Credential { kind: CredentialKind::IdentityCard, holder: BENEFICIARY },
        institution: hospital(),
        med_type: MedType::OUTPATIENT,
        amount: fen(12_000),
        use_own_account: true,
        all_or_nothing: false,
        quota_first: true,
        invoice: Some(Box::new(invoice())),
    }
}

fn transaction(call: Call) -> Transaction {
    let caller = Caller::Institution(hospital());
    Transaction { request: REQUEST, caller, not_after: Some(AT), signature: vec![0xaa, 0xbb], call }
}

/// The names and the stored bytes of all parts.
fn parts(state: &State) -> Vec<(Vec<u8>, Vec<u8>)> {
    let written =
        |part: &ledger::state::Part| (part.name().to_vec(), part.bytes().expect("a part that is there"));
    state.parts().iter().map(written).collect()
}

fn all_bytes() -> String {
    let mut out = format!("version {VERSION}\n");
    let mut line = |words: String| writeln!(out, "{words}").expect("strings take text");
    for (name, part) in parts(&state()) {
        line(format!("part {} {}", hex::encode(&name), hex::encode(&part)));
    }
    for call in calls() {
        line(format!("call {} {}", name_of(&call), hex::encode(encode(&call))));
    }
    for event in events() {
        line(format!("event {} {}", name_of(&event), hex::encode(encode(&event))));
    }
    let hints = [
        Hint::AtMost(fen(1)),
        Hint::Exactly(fen(2)),
        Hint::Missing(fen(3), vec![]),
        Hint::From(AT),
        Hint::Earlier(vec![RELATION.0]),
        Hint::Frozen(fen(4), vec![RELATION]),
        Hint::Unknown(UnknownParty::Beneficiary),
    ];
    for hint in hints {
        let refused = Outcome::Refused(Refusal::NotCovered, Some(hint.clone()));
        line(format!("refused {} {}", name_of(&hint), hex::encode(encode(&refused))));
    }
    line(format!("transaction {}", hex::encode(encode(&transaction(Call::Settle(Settle(spend())))))));
    line(format!("root {}", hex::encode(state_after_a_refund().digest)));
    let grown = |value: &dyn Fn(usize) -> (String, Vec<u8>), count| {
        (0..count).map(value).filter(|(_, bytes)| bytes[0] == EXTENDED_VERSION).collect::<Vec<_>>()
    };
    let calls = grown(&|number| named(&full::<Call>(number)), Call::NAMES.len());
    let events = grown(&|number| named(&full::<Event>(number)), variant_names::<Event>().len());
    for (name, bytes) in calls.into_iter().chain(events).chain(later_fields()) {
        line(format!("later {name} {}", hex::encode(&bytes)));
    }
    line(format!(
        "official FileNumber {}",
        hex::encode(encode(&FileNumber::new(OFFICIAL_FILE_NUMBER).expect("a number")))
    ));
    out
}

fn named(value: &(impl std::fmt::Debug + Serialize)) -> (String, Vec<u8>) {
    (name_of(value), encode(value))
}

/// Encoded records with the fields that were added after a release, each named after its field. The other
/// samples have none of these fields. Such fields of transaction types and events need no entry here, because
/// `full` sets them.
fn later_fields() -> Vec<(String, Vec<u8>)> {
    let skipped = Some([Skipped { relation: RELATION, reason: Refusal::BelowFloor }].into());
    let state = state();
    let (_, payment) = state.payments.iter().next().expect("a payment");
    let (_, hold) = state.holds.iter().next().expect("a hold");
    let (_, person) = state.persons.iter().next().expect("a person");
    let (_, relation) = state.relations.iter().next().expect("a relation");
    let (_, grant) = state.grants.iter().next().expect("a grant");
    let own_skipped = Some(Refusal::AccountOutside);
    let agency = Some(Caller::Agency(area(320_500)));
    let account = person.account.map(|account| Account { debited: Some(fen(8)), ..account });
    let ended = Some(Caller::Province(province(41)));
    let counter = Some(Box::new(Counter { since: Some(Day(9)), proposed: agency, accepted: None, ended }));
    let keeping = Some(vec![(AT, Keeping { outside: true, application_seconds: 600, set: RELATION.0 })]);
    let cancellation = ledger::state::Cancellation {
        reference: ledger::Reference::new("C-1").expect("a reference"),
        number: ledger::Reference::new("R-1"),
        booked_on: Some(Day(9)),
        unanswered: 2,
        possible: 3,
        confirmed: true,
        reversed: false,
    };
    let refund = state.refunds.numbers().next();
    let all = [cancellation].into_iter().collect();
    let cancellations = Some(Box::new(ledger::state::Cancellations { refund, all }));
    vec![
        ("payment.cancellations".into(), encode(&PaymentRecord { cancellations, ..payment.clone() })),
        ("payment".into(), encode(&PaymentRecord { skipped: skipped.clone(), ..payment.clone() })),
        ("hold".into(), encode(&HoldRecord { skipped, ..hold.clone() })),
        ("payment.own_skipped".into(), encode(&PaymentRecord { own_skipped, ..payment.clone() })),
        ("hold.own_skipped".into(), encode(&HoldRecord { own_skipped, ..hold.clone() })),
        ("person.debited".into(), encode(&PersonRecord { account, ..person.clone() })),
        (
            "person.moved".into(),
            encode(&PersonRecord { moved: state.moves.numbers().next(), ..person.clone() }),
        ),
        ("relation.counter".into(), encode(&RelationRecord { counter, ..relation.clone() })),
        ("grant.agency".into(), encode(&GrantRecord { agency, ..*grant })),
        ("province.keeping".into(), encode(&ProvinceRecord { keeping, ..ProvinceRecord::default() })),
    ]
    .into_iter()
    .chain(correction_fields(&state))
    .chain(history_fields(&state))
    .chain(agency_fields(&state))
    .chain(book_fields(&state))
    .collect()
}

/// Encoded records with the later fields for provinces' own books, and for persons whom a binding has
/// enrolled.
fn book_fields(state: &State) -> Vec<(String, Vec<u8>)> {
    let (_, person) = state.persons.iter().next().expect("a person");
    let with = |life| encode(&PersonRecord { life: Some(Box::new(life)), ..person.clone() });
    let retention = Retention {
        refund: state.refunds.numbers().next().expect("a refund"),
        relation: state.relations.find(RELATION),
        in_quota: fen(1),
        in_account: fen(2),
        until: AT,
        unanswered: true,
    };
    let number = state.persons.numbers().next().expect("a person");
    let history = IdHistory {
        first_id: Some(BENEFICIARY),
        is_key_freed: true,
        lost: vec![LostId { position: RELATION.0, id: BENEFICIARY, join_undone: true }],
        separations: vec![UndoneJoin {
            absorbed: number,
            survivor: number,
            joined: RELATION.0,
            undone: names::CASE.0,
        }],
    };
    let holders = Some(vec![(RELATION.0, Some(number)), (names::CASE.0, None)]);
    let moment = Some(ledger::state::Moment { position: RELATION.0, at: AT });
    let catch_up = Some(ledger::state::CatchUp { reported: moment, withdrawn: moment });
    let mut institution = state.institutions.iter().map(|(_, record)| record.clone()).next().expect("a code");
    institution.caught_up = moment;
    let account_stop = state.persons.iter().find_map(|(_, person)| person.suspended.clone());
    let (_, relation) = state.relations.iter().next().expect("a relation");
    let reclaimable = Some(Box::new(fen(3).into()));
    let direct = relation.direct.clone().expect("direct aid");
    let bounds =
        Some(vec![ledger::state::MonthlyLimitUsage { month: direct.month, highest: fen(8), spent: fen(7) }]);
    let replaced = Some(ledger::state::Recoveries { sum: fen(1), ceiling: fen(2) });
    let direct_sweep = Some(DirectAidSweep::Examined(1_000));
    let export =
        ReportExport { written_at: AT, digest: Some(ledger::id::FileDigest(1)), table: None, failed: None };
    vec![
        (
            "person.uncovered".into(),
            with(OptionalDetails { uncovered: Some(RELATION.0), ..OptionalDetails::default() }),
        ),
        (
            "person.provisional".into(),
            with(OptionalDetails { provisional: Some(RELATION.0), ..OptionalDetails::default() }),
        ),
        (
            "person.retentions".into(),
            with(OptionalDetails { retentions: Some(vec![retention]), ..OptionalDetails::default() }),
        ),
        (
            "person.id_history".into(),
            with(OptionalDetails { id_history: Some(Box::new(history)), ..OptionalDetails::default() }),
        ),
        ("alias.holders".into(), encode(&AliasRecord { person: number, holders })),
        (
            "province.direct_sweep".into(),
            encode(&ProvinceRecord { direct_sweep, ..ProvinceRecord::default() }),
        ),
        ("province.catch_up".into(), encode(&ProvinceRecord { catch_up, ..ProvinceRecord::default() })),
        (
            "person.gap_since".into(),
            with(OptionalDetails { gap_since: Some(AT), ..OptionalDetails::default() }),
        ),
        ("person.account_stop".into(), with(OptionalDetails { account_stop, ..OptionalDetails::default() })),
        (
            "relation.reclaimable".into(),
            encode(&ledger::state::RelationRecord { reclaimable, ..relation.clone() }),
        ),
        (
            "revision.replaced".into(),
            encode(&ledger::state::RevisionRecord { replaced, ..Default::default() }),
        ),
        ("institution.caught_up".into(), encode(&institution)),
        ("ReportExport.digest".into(), encode(&Call::from(export))),
        ("direct.bounds".into(), encode(&ledger::state::Direct { bounds, ..*direct })),
        ("end.delayed".into(), encode(&End { position: RELATION.0, at: AT, delayed: Some(fen(9)) })),
    ]
}

/// Encoded records with the later fields of closed months, transfers and institutions.
fn agency_fields(state: &State) -> Vec<(String, Vec<u8>)> {
    let mut period = state.periods.iter().map(|(_, period)| period.clone()).next().expect("a period");
    period.fund_balances = Some(vec![(province(32), fen(8))]);
    let mut case = state.cases.iter().map(|(_, case)| case.clone()).next().expect("a case");
    case.kept_status = Some(ledger::command::InsuranceStatus::Arrears);
    let mut institution = state.institutions.iter().map(|(_, record)| record.clone()).next().expect("a code");
    institution.lineage.get_or_insert_default().former_kind =
        Some(ledger::command::InstitutionKind::Pharmacy);
    vec![
        ("period.fund_balances".into(), encode(&period)),
        ("case.kept_status".into(), encode(&case)),
        ("institution.former_kind".into(), encode(&institution)),
    ]
}

/// Encoded records with the later fields that link a person's history.
fn history_fields(state: &State) -> Vec<(String, Vec<u8>)> {
    let (_, relation) = state.relations.iter().next().expect("a relation");
    let (_, payment) = state.payments.iter().next().expect("a payment");
    let (_, refund) = state.refunds.iter().next().expect("a refund");
    let end = Some(Box::new(End { position: RELATION.0, at: AT, delayed: None }));
    let number = state.refunds.numbers().next();
    vec![
        ("relation.end".into(), encode(&RelationRecord { end, ..relation.clone() })),
        ("payment.last_refund".into(), encode(&PaymentRecord { last_refund: number, ..payment.clone() })),
        ("refund.whole".into(), encode(&RefundRecord { whole: Some(()), ..refund.clone() })),
        ("refund.previous".into(), encode(&RefundRecord { previous: number, ..refund.clone() })),
    ]
}

/// Encoded records with the later fields of corrections.
fn correction_fields(state: &State) -> Vec<(String, Vec<u8>)> {
    let number = state.persons.numbers().next().expect("a person");
    let month = Month { year: 2026, month: 2 };
    let by = Caller::Province(province(41));
    let file = names::file();
    let mut person = state.persons[number].clone();
    person.suspended.as_mut().expect("a suspension").by = Some(by);
    person.life = Some(Box::new(OptionalDetails {
        ids: vec![(RELATION.0, BENEFICIARY)],
        joined: vec![number],
        raises: vec![(Day(2), 3)],
        joined_to: Some((names::CASE.0, number)),
        termination: Some(Termination::Other),
        death: Some(Death { day: Day(4), before: InsuranceStatus::Terminated }),
        ..OptionalDetails::default()
    }));
    let mut institution = state.institutions.get(hospital()).expect("an institution").clone();
    institution.lineage = Some(Box::new(Lineage {
        former_kind: None,
        left: vec![area(410_300)],
        predecessors: vec![hospital()],
        successor: Some(hospital()),
    }));
    let mut relation = state.relations.get(RELATION).expect("a relation").clone();
    relation.direct.as_mut().expect("direct aid").others = Some(vec![(month, fen(5))]);
    let mut refund = state.refunds.get(names::REFUND).expect("a refund").clone();
    let recovery = Recovery { by, file, withdrawn: None };
    refund.recovery = Some(Box::new(recovery));
    let line = ClearingRecord {
        recall: Some(Box::new(Recall { amount: fen(6), file })),
        ..ClearingRecord::default()
    };
    vec![
        ("person.life".into(), encode(&person)),
        ("institution.lineage".into(), encode(&institution)),
        ("relation.others".into(), encode(&relation)),
        ("refund.recovery".into(), encode(&refund)),
        ("line.recall".into(), encode(&line)),
        ("recovery.withdrawn".into(), encode(&Recovery { withdrawn: Some(file), ..recovery })),
    ]
}

/// A state after a payment to another province and its refund. Records were added, changed and
/// removed, and the root covers all of that.
fn state_after_a_refund() -> State {
    let home = area(320_500);
    let payee_area = area(410_100);
    let [insurer, hospital_caller, beneficiary] =
        [Caller::Agency(home), Caller::Institution(hospital()), Caller::Person(BENEFICIARY)];
    let henan = Caller::Province(province(41));
    let month = Month { year: 2026, month: 3 };
    let open = |area| SetAreaOpen { area, from: AT, until: None }.into();
    let join = |code| {
        let join =
            RegisterProvince { province: province(code), kinship: KinshipScope::Wide, effective: None };
        (Caller::National, Call::from(join))
    };
    let hospital = RegisterInstitution {
        institution: hospital(),
        kind: InstitutionKind::Hospital,
        area: payee_area,
        wallet_open: true,
    };
    let person =
        EnrolPerson { person: BENEFICIARY, insurance: Insurance::Employee, area: home, retired: false };
    let payment = PaymentId(Position { index: 2, offset: 0 });
    let entries: [Vec<(Caller, Call)>; 3] = [
        vec![
            (Caller::National, Genesis { cluster: [7; 16], policy: Policy::PILOT_2024 }.into()),
            join(32),
            join(41),
            (Caller::National, RegisterArea { area: home }.into()),
            (Caller::National, RegisterArea { area: payee_area }.into()),
            (Caller::National, open(home)),
            (Caller::National, open(payee_area)),
            (henan, hospital.into()),
            (insurer, person.into()),
            (insurer, CreditAccount { person: BENEFICIARY, amount: fen(50_000), period: month }.into()),
            (beneficiary, ActivateWallet { person: BENEFICIARY }.into()),
        ],
        vec![(hospital_caller, Settle(spend()).into())],
        vec![(hospital_caller, Refund { payment, amount: None }.into())],
    ];
    let mut state = State::new();
    for (index, entry) in (1..).zip(entries) {
        let transaction_at = |(offset, (caller, call))| Transaction {
            request: RequestId::earliest_at(AT.0 + 100 * index + offset),
            caller,
            not_after: None,
            signature: vec![],
            call,
        };
        let transactions: Vec<Transaction> = (0..).zip(entry).map(transaction_at).collect();
        let answers = apply(&mut state, At { index, stamp: AT }, &transactions);
        assert!(answers.iter().all(|answer| matches!(answer.outcome, Outcome::Done(_))), "{answers:?}");
        assert_eq!(state.usages.len(), usize::from(index == 2), "a debt that comes and goes");
    }
    state
}

#[test]
fn everything_has_these_bytes() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/bytes.txt");
    let now = all_bytes();
    if std::env::var_os("UPDATE_GOLDENFILES").is_some() {
        std::fs::write(&path, &now).expect("the file can be written");
    }
    let golden = std::fs::read_to_string(&path).expect("the file is there");
    for (actual, expected) in now.lines().zip(golden.lines()) {
        assert_eq!(
            actual, expected,
            "scripts/golden.sh adds transaction types; for other bytes, see \"Add a field\" in CONTRIBUTING.md"
        );
    }
    assert_eq!(now.lines().count(), golden.lines().count());
}

#[test]
fn what_was_stored_is_read() {
    let mut again = State::new();
    for (name, part) in golden("part") {
        let byte = |at| u8::from_str_radix(&name[at..at + 2], 16).expect("two digits");
        let key: Vec<u8> = (0..name.len()).step_by(2).map(byte).collect();
        assert_eq!(again.load_part(&key, &part).map(|records| records > 0), Ok(true), "{name}");
    }
    again.finish_loading();
    assert_eq!(parts(&again), parts(&state()));
}

#[test]
fn there_is_a_record_in_every_table() {
    let mut tables: Vec<u8> = parts(&state()).iter().map(|(name, _)| name[0]).collect();
    tables.dedup();
    assert_eq!(tables, State::TABLES, "a record in every table");
}

/// The bytes alone do not show if two fields with the same type have changed their places.
#[test]
fn stored_bytes_mean_what_they_meant() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/values.txt");
    let calls = calls().into_iter().map(|call| format!("{call:?}\n"));
    let now: String = calls.chain(events().iter().map(|event| format!("{event:?}\n"))).collect();
    if std::env::var_os("UPDATE_GOLDENFILES").is_some() {
        std::fs::write(&path, &now).expect("the file can be written");
    }
    let golden_values = std::fs::read_to_string(&path).expect("the file is there");
    for (actual, expected) in now.lines().zip(golden_values.lines()) {
        assert_eq!(actual, expected);
    }
    assert_eq!(now.lines().count(), golden_values.lines().count());
}

#[test]
fn what_is_encoded_decodes() {
    for call in calls() {
        let sent = transaction(call);
        assert_eq!(decode(&encode(&sent)), Ok(sent));
    }
    for event in events() {
        assert_eq!(decode(&encode(&event)), Ok(event));
    }
}

#[test]
fn every_kind_of_caller_has_its_number() {
    let callers = [
        (Caller::National, "00000000"),
        (Caller::Province(province(41)), "0100000029"),
        (Caller::Agency(area(410_100)), "02000000f4410600"),
        (Caller::Institution(hospital()), "03000000483431303130303030303031"),
        (Caller::Person(BENEFICIARY), "04000000b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0"),
        (Caller::Auditor, "05000000"),
        (Caller::Node, "06000000"),
    ];
    for (caller, bytes) in callers {
        assert_eq!(hex::encode(&encode(&caller)[1..]), bytes);
        assert_eq!(decode(&encode(&caller)), Ok(caller));
    }
}

#[test]
fn a_refusal_is_stored_as_its_number() {
    assert_eq!(hex::encode(encode(&Refusal::RefundExceedsPayment)), "045f02"); // 607
    for refusal in Refusal::ALL {
        assert_eq!(decode(&encode(refusal)), Ok(*refusal));
    }
    let mut numbers: Vec<u16> = Refusal::ALL.iter().map(|refusal| refusal.number()).collect();
    numbers.sort();
    assert!(numbers.windows(2).all(|pair| pair[0] != pair[1]), "a number is used twice");
    assert_eq!(decode::<Refusal>(&[VERSION, 0xff, 0xff]), Err(DecodeError::Layout));
}

#[test]
fn bytes_that_are_no_value_do_not_decode() {
    let whole = encode(&transaction(Call::Settle(Settle(spend()))));
    assert_eq!(decode::<Transaction>(&[]), Err(DecodeError::Version(None)));
    assert_eq!(decode::<Transaction>(&[&[9], &whole[1..]].concat()), Err(DecodeError::Version(Some(9))));
    assert_eq!(decode::<Transaction>(&[&whole[..], &[0]].concat()), Err(DecodeError::Trailing(1)));
    for call in calls() {
        let whole = encode(&transaction(call));
        for cut in 1..whole.len() {
            assert_eq!(decode::<Transaction>(&whole[..cut]), Err(DecodeError::Layout), "cut at {cut}");
        }
    }
    // The length is right, but the value is not.
    assert_eq!(decode::<Fen>(&encode(&(Fen::MAX.get() + 1))), Err(DecodeError::Layout));
    assert_eq!(decode::<Province>(&encode(&71_u8)), Err(DecodeError::Layout));
    assert_eq!(decode::<Area>(&encode(&710_000_u32)), Err(DecodeError::Layout));
    assert_eq!(decode::<Institution>(&encode(b"X41010000001")), Err(DecodeError::Layout));
    assert_eq!(decode::<Month>(&encode(&(2026_u16, 13_u8))), Err(DecodeError::Layout));
    assert_eq!(decode::<ledger::MedType>(&encode(b"1\0\0\0\0\0\0\0")), Err(DecodeError::Layout));
    assert_eq!(decode::<FileNumber>(&encode(&[b'.'; 24])), Err(DecodeError::Layout));
}

#[test]
fn case_numbers_of_both_forms_are_read_again() {
    let longest = format!("{}〔2026〕第123456号", "医".repeat(12));
    for (text, stored) in [("A", 24), (&"9".repeat(24), 24), (OFFICIAL_FILE_NUMBER, 64), (&longest, 64)] {
        let file = FileNumber::new(text).expect(text);
        assert_eq!((file.as_str(), encode(&file).len()), (text, 1 + stored));
        assert_eq!(decode(&encode(&(file, 7_u8))), Ok((file, 7_u8)));
        // The other form of stored values.
        let (_, payment) =
            state().payments.iter().map(|(id, record)| (id, record.clone())).next().expect("one");
        let both = (file, PaymentRecord { skipped: Some([].into()), ..payment });
        assert_eq!((encode(&both)[0], decode(&encode(&both))), (EXTENDED_VERSION, Ok(both)));
    }
    let long = "9".repeat(25);
    let longer = format!("医{longest}");
    for text in [
        "",
        &long,
        &longer,
        "张三",
        "〔2026〕3号",
        "豫〔26〕3号",
        "豫〔2026〕号",
        "A〔2026〕3号",
        "豫〔2026〕3",
    ] {
        assert_eq!(FileNumber::new(text), None, "{text}");
    }
    let mut bytes = encode(&FileNumber::new(OFFICIAL_FILE_NUMBER).expect("a number"));
    assert_eq!(decode::<FileNumber>(&bytes[..25]), Err(DecodeError::Layout));
    bytes[64] = b'1';
    assert_eq!(decode::<FileNumber>(&bytes), Err(DecodeError::Layout));
}
