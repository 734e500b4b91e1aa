//! The table of permissions. It is found by sending every call as every kind of caller, in a ledger
//! in which all records exist.

use crate::stage::{Stage, read::kebab_case};
use ledger::Call;
use std::collections::BTreeMap;
use std::fmt::Write;

/// The son is a donor in Suzhou (32). The mother and the father are beneficiaries in Zhengzhou
/// (41). The mover goes from Suzhou to Jinan (37).
const STAGE: &[&str] = &[
    "world",
    "insure son employee suzhou 50000",
    "insure mover employee suzhou 50000",
    "insure mother resident zhengzhou 0",
    "insure father resident zhengzhou 0",
    "insure stranger resident hefei 0",
    "relate R son mother parent 1000",
    "propose-relation as=Q donor=son beneficiary=father kinship=parent",
    "settle as=P beneficiary=mother institution=hospital amount=10",
    "authorise-spend as=H beneficiary=mother institution=hospital amount=10",
    "pay-premium as=M beneficiary=mother premium=resident amount=10",
    "set-policy effective=now offers=yes",
    "set-quota as=O relation=R amount=10",
    "set-insurance-status person=mover status=stopped",
    "apply-transfer as=C person=mover to=jinan",
    "activate-rules level=5",
    "set-account-keeping province=32 outside=yes",
    "set-quota as=A relation=R amount=10",
];

/// All callers, by kind.
const CALLERS: &[(&str, &[&str])] = &[
    ("nation", &["national"]),
    ("province", &["32", "41", "37", "34"]),
    ("agency", &["suzhou", "lianyungang", "zhengzhou", "jinan", "hefei"]),
    ("institution", &["hospital", "pharmacy"]),
    ("person", &["son", "mother", "father", "mover", "stranger"]),
    ("auditor", &["auditor"]),
    ("node", &["node"]),
];

/// The roles of callers in a call.
type Roles = &'static [(&'static str, &'static str)];

const INSURED: Roles = &[("32", "of the insured"), ("suzhou", "of the insured")];
const OWNER: Roles = &[("32", "of the insured"), ("suzhou", "of the insured"), ("son", "the insured")];
const KEEPER: Roles = &[("32", "of the donor"), ("suzhou", "of the donor")];
const DONOR: Roles = &[("32", "of the donor"), ("suzhou", "of the donor"), ("son", "donor")];
const BENEFICIARY: Roles =
    &[("41", "of the beneficiary"), ("zhengzhou", "of the beneficiary"), ("mother", "beneficiary")];
const PARTY: Roles = &[
    ("32", "of the donor"),
    ("suzhou", "of the donor"),
    ("son", "donor"),
    ("41", "of the beneficiary"),
    ("zhengzhou", "of the beneficiary"),
    ("mother", "beneficiary"),
    ("father", "beneficiary"),
];
const LINE: &str = "month=2026-03 payer=suzhou payee=zhengzhou";

/// The commands to send, with the roles of callers that may send them. Other callers have no role.
fn rows() -> Vec<(String, Roles)> {
    let line = |verb: &str, rest: &str| format!("{verb} {LINE} {rest}");
    let case = |verb: &str| format!("{verb} case=C");
    let of = |verb: &str, rest: &str| format!("{verb} person=son {rest}");
    vec![
        ("register-province province=12 kinship=wide".into(), &[]),
        ("set-area-open area=jinan from=now".into(), &[]),
        ("set-policy effective=now".into(), &[]),
        ("set-tariff area=suzhou premium=resident year=2026 tariff=any-amount".into(), &[]),
        ("set-calendar year=2027".into(), &[]),
        (
            "register-institution institution=H32050000009 kind=hospital area=suzhou wallet-open=yes".into(),
            &[("32", "its own")],
        ),
        (
            "enrol-person person=new insurance=resident area=suzhou".into(),
            &[("32", "into its own"), ("suzhou", "into its own")],
        ),
        (of("credit-account", "amount=1"), INSURED),
        (of("set-insurance-status", "status=stopped"), INSURED),
        (of("set-retired", "retired=yes"), INSURED),
        (of("terminate-insurance", ""), INSURED),
        (of("register-death", ""), INSURED),
        (of("payout", "reason=estate"), INSURED),
        (of("move-within-province", "to=lianyungang"), INSURED),
        (of("apply-transfer", "to=jinan"), OWNER),
        (case("accept-transfer"), &[("37", "new"), ("jinan", "new")]),
        (case("send-transfer"), &[("32", "old"), ("suzhou", "old")]),
        (case("receive-transfer"), &[("37", "new"), ("jinan", "new")]),
        (case("complete-transfer"), &[("37", "new"), ("jinan", "new")]),
        (
            case("abandon-transfer"),
            &[("32", "old"), ("suzhou", "old"), ("37", "new"), ("jinan", "new"), ("mover", "the insured")],
        ),
        (case("fail-transfer"), &[("32", "old"), ("suzhou", "old"), ("37", "new"), ("jinan", "new")]),
        ("suspend party=son reason=impersonation".into(), &[("32", "of the party")]),
        ("suspend party=hospital reason=impersonation".into(), &[("41", "of the party")]),
        ("lift-suspension party=son".into(), &[("32", "of the party")]),
        ("lift-suspension party=hospital".into(), &[("41", "of the party")]),
        ("activate-wallet person=son".into(), OWNER),
        ("deactivate-wallet person=son".into(), OWNER),
        ("propose-relation donor=son beneficiary=mother kinship=parent".into(), PARTY),
        (
            "accept-relation relation=Q".into(),
            &[
                ("41", "of who did not propose"),
                ("zhengzhou", "of who did not propose"),
                ("father", "who did not propose"),
            ],
        ),
        ("decline-relation relation=Q".into(), PARTY),
        ("set-quota relation=R amount=1".into(), DONOR),
        ("accept-offer offer=O".into(), BENEFICIARY),
        ("decline-offer offer=O".into(), PARTY),
        ("reduce-quota relation=R amount=1".into(), DONOR),
        ("set-priority beneficiary=mother order=R".into(), BENEFICIARY),
        ("release-relation relation=R".into(), PARTY),
        ("settle beneficiary=mother institution=hospital amount=1".into(), &[("hospital", "payee")]),
        ("authorise-spend beneficiary=mother institution=hospital amount=1".into(), &[("hospital", "payee")]),
        ("confirm-spend hold=H".into(), &[("hospital", "payee")]),
        ("void-spend hold=H".into(), &[("hospital", "payee")]),
        (
            "pay-premium beneficiary=mother premium=resident year=2027 amount=1".into(),
            &[("mother", "beneficiary")],
        ),
        ("refund payment=P".into(), &[("hospital", "payee")]),
        ("refund payment=M".into(), &[("mother", "beneficiary of a premium")]),
        (line("confirm-clearing", "amount=1"), &[("32", "payer"), ("41", "payee")]),
        (line("dispute-clearing", "reason=other"), &[("32", "payer"), ("41", "payee")]),
        (line("pay-clearing", "amount=1"), &[("32", "payer")]),
        ("fund-prepayment province=32 amount=1".into(), &[("32", "its own")]),
        ("set-area-terms area=suzhou".into(), &[("32", "its own")]),
        ("set-province-terms province=32".into(), &[("32", "its own")]),
        ("import-quota relation=R amount=1".into(), KEEPER),
        ("set-direct-limits relation=R".into(), DONOR),
        (of("book-credit", "amount=1 kind=interest reference=F"), INSURED),
        (of("debit-account", "reason=correction reference=F"), INSURED),
        ("set-account-keeping province=32".into(), &[("32", "its own")]),
        ("fund-application application=A reference=F".into(), KEEPER),
        ("decline-application application=A".into(), KEEPER),
        ("fund-quota relation=R amount=1 reference=F".into(), KEEPER),
        (of("replace-id", "new-id=new"), INSURED),
        (of("date-death", "day=2026-03-01"), INSURED),
        (of("revoke-death", ""), INSURED),
        ("track-cancellation payment=P reference=C1 step=sent".into(), &[("hospital", "payee")]),
        ("recover payment=P".into(), &[("41", "of the payee"), ("zhengzhou", "of the payee")]),
        ("move-institution institution=hospital area=luoyang".into(), &[("41", "its own")]),
        ("replace-institution institution=pharmacy successor=kiosk".into(), &[("41", "its own")]),
        ("merge-area area=suzhou pool=lianyungang month=2026-04".into(), &[("32", "its own")]),
        (of("return-payout", "amount=1"), INSURED),
        (line("recall-clearing", "amount=1"), &[("32", "payer")]),
        (line("confirm-recall", "amount=1"), &[("41", "payee")]),
        ("recall-prepayment province=32 amount=1".into(), &[("32", "its own")]),
        ("recall-import relation=R".into(), KEEPER),
        ("import-relation donor=son beneficiary=father kinship=parent since=2025-01-01".into(), KEEPER),
    ]
}

/// The role of a caller whom the command names, from the name of the field.
fn named<'a>(line: &'a str, asker: &'a str) -> &'a str {
    let field = line.split(' ').find_map(|word| word.strip_suffix(asker)?.strip_suffix('='));
    match field {
        Some("person") => "the insured",
        field => field.unwrap_or(asker),
    }
}

/// A command for a verb without a line above, with the records of the stage.
fn usual(stage: &Stage, verb: &str) -> String {
    const WORDS: &[(&str, &str)] = &[
        ("person", "son"),
        ("donor", "son"),
        ("beneficiary", "mother"),
        ("party", "son"),
        ("relation", "R"),
        ("offer", "O"),
        ("hold", "H"),
        ("payment", "P"),
        ("case", "C"),
        ("province", "32"),
        ("area", "suzhou"),
        ("to", "jinan"),
        ("institution", "hospital"),
        ("month", "2026-03"),
    ];
    let mut line = kebab_case(verb);
    // The stage says which field is missing.
    while let Err(why) = stage.clone().run(&[&line]) {
        let missing = why.rsplit_once("=` is missing").and_then(|(before, _)| before.rsplit_once('`'));
        let (_, field) = missing.unwrap_or_else(|| panic!("{why}"));
        let word = WORDS.iter().find(|(name, _)| *name == field).map_or("1", |(_, word)| word);
        line += &format!(" {field}={word}");
    }
    line
}

/// The table in Markdown. Commands of the same call share a row.
pub fn table() -> String {
    let mut stage = Stage::new();
    for line in STAGE {
        let said = stage.run(&[line]).expect("the stage is set");
        assert!(!said.contains("refused"), "`{line}`: {said}");
    }
    let mut cells: BTreeMap<(&str, &str), Vec<String>> = BTreeMap::new();
    let mut rows = rows();
    let known: Vec<&str> = rows.iter().map(|(line, _)| line.split(' ').next().expect("a word")).collect();
    let others = Call::NAMES.iter().filter(|verb| !known.contains(&kebab_case(verb).as_str()));
    let others: Vec<_> = others.map(|verb| (usual(&stage, verb), &[][..])).collect();
    rows.extend(others);
    for (line, roles) in rows {
        for (kind, askers) in CALLERS {
            let answers: Vec<(&str, bool)> = askers.iter().map(|asker| ask(&stage, &line, asker)).collect();
            let (call, _) = answers[0];
            let cell = cells.entry((call, *kind)).or_default();
            let all = answers.iter().all(|(_, may)| *may);
            for (asker, _) in askers.iter().zip(&answers).filter(|(_, (_, may))| *may) {
                let role = roles.iter().find(|(known, _)| known == asker).map(|(_, role)| *role);
                let role = role.or_else(|| all.then_some("yes")).unwrap_or_else(|| named(&line, asker));
                if !cell.iter().any(|known| known == role) {
                    cell.push(role.to_owned());
                }
            }
        }
    }
    let kinds: Vec<&str> = CALLERS.iter().map(|(kind, _)| *kind).collect();
    let mut out = format!("| Call | {} |\n|---|{}\n", kinds.join(" | "), "---|".repeat(kinds.len()));
    for call in Call::NAMES {
        let row =
            kinds.iter().map(|kind| cells.get(&(*call, *kind)).expect("every call has a line").join(", "));
        writeln!(out, "| {call} | {} |", row.collect::<Vec<_>>().join(" | ")).expect("strings take text");
    }
    out
}

/// The call of a command, and true if this caller may send it.
fn ask(stage: &Stage, line: &str, asker: &str) -> (&'static str, bool) {
    let mut trial = stage.clone();
    let said = trial.run(&[&format!("{line} by={asker}")]).unwrap_or_else(|why| panic!("`{line}`: {why}"));
    let asked = trial.sent.iter().find(|(id, _)| !stage.sent.contains_key(*id));
    let (_, transaction) = asked.expect("something was asked");
    (transaction.call.name(), said != "refused NotPermitted\n")
}
