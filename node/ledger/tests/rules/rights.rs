//! The table of rights in the rule book. It is found by sending every transaction type as every kind of
//! caller, to a ledger in which all records exist.

use super::{in_workspace, read};
use crate::stage::{Stage, read::kebab_case};
use ledger::Call;
use std::collections::BTreeMap;

/// The son is a donor in Suzhou (32). The mother and the father are beneficiaries in Zhengzhou
/// (41). The mover goes from Suzhou to Jinan (37). The leaver is there, and has left an account in Suzhou.
const SETUP: &[&str] = &[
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
    "insure leaver employee suzhou 100",
    "terminate-insurance person=leaver",
    "enrol-person person=leaver insurance=resident area=jinan",
    "activate-rules level=10",
    "set-account-keeping province=32 outside=yes",
    "set-quota as=A relation=R amount=10",
];

/// A text of the table in both languages.
#[derive(Clone, Copy, PartialEq)]
struct Label {
    english: &'static str,
    chinese: &'static str,
}

const fn label(english: &'static str, chinese: &'static str) -> Label {
    Label { english, chinese }
}

/// A column of the table.
struct CallerKind {
    heading: Label,
    /// The names of such callers on the stage.
    callers: &'static [&'static str],
}

const KINDS: [CallerKind; 7] = [
    CallerKind { heading: label("national", "国家"), callers: &["national"] },
    CallerKind { heading: label("province", "省"), callers: &["32", "41", "37", "34"] },
    CallerKind {
        heading: label("agency", "统筹区"),
        callers: &["suzhou", "lianyungang", "zhengzhou", "jinan", "hefei"],
    },
    CallerKind { heading: label("institution", "机构"), callers: &["hospital", "pharmacy"] },
    CallerKind {
        heading: label("person", "参保人"),
        callers: &["son", "mother", "father", "mover", "stranger"],
    },
    CallerKind { heading: label("auditor", "审计"), callers: &["auditor"] },
    CallerKind { heading: label("node", "节点"), callers: &["node"] },
];

// The roles in the cells. Each says which callers of its kind are permitted.
const ANY: Label = label("yes", "可以");
const ITS_OWN: Label = label("for its own", "限本辖区");
const THE_INSURED: Label = label("the insured", "本人");
const OF_THE_INSURED: Label = label("of the insured", "参保地");
const OF_THE_ACCOUNT: Label = label("of the account", "账户所在地");
const THE_DONOR: Label = label("donor", "共济人");
const OF_THE_DONOR: Label = label("of the donor", "共济人所在地");
const THE_BENEFICIARY: Label = label("beneficiary", "被共济人");
const OF_THE_BENEFICIARY: Label = label("of the beneficiary", "被共济人所在地");
const THE_OTHER_PARTY: Label = label("the party that did not propose", "被申请人");
const OF_THE_OTHER_PARTY: Label = label("of the party that did not propose", "被申请人所在地");
const OF_THE_PARTY: Label = label("of the person or institution", "人员或机构所在地");
const OF_OLD_AREA: Label = label("old area", "转出地");
const OF_NEW_AREA: Label = label("new area", "转入地");
const THE_PAYER: Label = label("payer", "付款方");
const THE_PAYEE: Label = label("payee", "收款方");
const OF_THE_PAYEE: Label = label("of the payee", "收款方所在地");
const PAYER_OF_A_PREMIUM: Label = label("the insured, for a premium", "本人（限保费）");

/// Callers by name, with the roles that they have in a command.
type Roles = &'static [(&'static str, Label)];

const INSURER: Roles = &[("32", OF_THE_INSURED), ("suzhou", OF_THE_INSURED)];
const KEEPER: Roles = &[("32", OF_THE_ACCOUNT), ("suzhou", OF_THE_ACCOUNT)];
const STOPPERS: Roles = &[("37", OF_THE_PARTY), ("32", OF_THE_ACCOUNT), ("suzhou", OF_THE_ACCOUNT)];
const INSURED_OR_INSURER: Roles = &[("32", OF_THE_INSURED), ("suzhou", OF_THE_INSURED), ("son", THE_INSURED)];
const DONORS_AGENCY: Roles = &[("32", OF_THE_DONOR), ("suzhou", OF_THE_DONOR)];
const DONORS_SIDE: Roles = &[("32", OF_THE_DONOR), ("suzhou", OF_THE_DONOR), ("son", THE_DONOR)];
const BENEFICIARYS_SIDE: Roles =
    &[("41", OF_THE_BENEFICIARY), ("zhengzhou", OF_THE_BENEFICIARY), ("mother", THE_BENEFICIARY)];
const EITHER_SIDE: Roles = &[
    ("32", OF_THE_DONOR),
    ("suzhou", OF_THE_DONOR),
    ("son", THE_DONOR),
    ("41", OF_THE_BENEFICIARY),
    ("zhengzhou", OF_THE_BENEFICIARY),
    ("mother", THE_BENEFICIARY),
    ("father", THE_BENEFICIARY),
];

const CLEARING_LINE: &str = "month=2026-03 payer=suzhou payee=zhengzhou";

/// The commands to send, each with the roles of its permitted callers. A transaction type needs a command
/// here only if [`default_command`] cannot build one, or if [`default_roles`] gives it the wrong roles.
fn commands() -> Vec<(String, Roles)> {
    let line =
        |transaction_type: &str, arguments: &str| format!("{transaction_type} {CLEARING_LINE} {arguments}");
    let case = |transaction_type: &str| format!("{transaction_type} case=C");
    let of = |transaction_type: &str, arguments: &str| format!("{transaction_type} person=son {arguments}");
    vec![
        ("register-province province=12 kinship=wide".into(), &[]),
        ("set-area-open area=jinan from=now".into(), &[]),
        ("set-policy effective=now".into(), &[]),
        ("set-tariff area=suzhou premium=resident year=2026 tariff=any-amount".into(), &[("32", ITS_OWN)]),
        ("set-calendar year=2027".into(), &[]),
        (
            "register-institution institution=H32050000009 kind=hospital area=suzhou wallet-open=yes".into(),
            &[("32", ITS_OWN)],
        ),
        (
            "enrol-person person=new insurance=resident area=suzhou".into(),
            &[("32", ITS_OWN), ("suzhou", ITS_OWN)],
        ),
        (of("credit-account", "amount=1"), KEEPER),
        (of("set-insurance-status", "status=stopped"), INSURER),
        (of("set-retired", "retired=yes"), INSURER),
        (of("terminate-insurance", ""), INSURER),
        (of("register-death", ""), INSURER),
        (of("payout", "reason=estate"), KEEPER),
        (of("move-within-province", "to=lianyungang"), INSURER),
        (of("apply-transfer", "to=jinan"), INSURED_OR_INSURER),
        (
            "apply-transfer person=leaver to=jinan".into(),
            &[
                ("32", OF_THE_ACCOUNT),
                ("suzhou", OF_THE_ACCOUNT),
                ("37", OF_THE_INSURED),
                ("jinan", OF_THE_INSURED),
            ],
        ),
        (case("accept-transfer"), &[("37", OF_NEW_AREA), ("jinan", OF_NEW_AREA)]),
        (case("send-transfer"), &[("32", OF_OLD_AREA), ("suzhou", OF_OLD_AREA)]),
        (case("receive-transfer"), &[("37", OF_NEW_AREA), ("jinan", OF_NEW_AREA)]),
        (case("complete-transfer"), &[("37", OF_NEW_AREA), ("jinan", OF_NEW_AREA)]),
        (
            case("abandon-transfer"),
            &[
                ("32", OF_OLD_AREA),
                ("suzhou", OF_OLD_AREA),
                ("37", OF_NEW_AREA),
                ("jinan", OF_NEW_AREA),
                ("mover", THE_INSURED),
            ],
        ),
        (
            case("fail-transfer"),
            &[("32", OF_OLD_AREA), ("suzhou", OF_OLD_AREA), ("37", OF_NEW_AREA), ("jinan", OF_NEW_AREA)],
        ),
        ("suspend party=son reason=impersonation".into(), &[("32", OF_THE_PARTY)]),
        ("suspend party=hospital reason=impersonation".into(), &[("41", OF_THE_PARTY)]),
        ("suspend party=leaver reason=other".into(), STOPPERS),
        ("lift-suspension party=leaver".into(), STOPPERS),
        ("report-export written-at=now".into(), &[]),
        ("revise-bill bill=B9 revision=1 beneficiary=nobody amount=0 premium=resident year=2026".into(), &[]),
        ("lift-suspension party=son".into(), &[("32", OF_THE_PARTY)]),
        ("lift-suspension party=hospital".into(), &[("41", OF_THE_PARTY)]),
        ("activate-wallet person=son".into(), INSURED_OR_INSURER),
        ("deactivate-wallet person=son".into(), INSURED_OR_INSURER),
        ("propose-relation donor=son beneficiary=mother kinship=parent".into(), EITHER_SIDE),
        (
            "accept-relation relation=Q".into(),
            &[("41", OF_THE_OTHER_PARTY), ("zhengzhou", OF_THE_OTHER_PARTY), ("father", THE_OTHER_PARTY)],
        ),
        ("decline-relation relation=Q".into(), EITHER_SIDE),
        ("set-quota relation=R amount=1".into(), DONORS_SIDE),
        ("accept-offer offer=O".into(), BENEFICIARYS_SIDE),
        ("decline-offer offer=O".into(), EITHER_SIDE),
        ("reduce-quota relation=R amount=1".into(), DONORS_SIDE),
        ("set-priority beneficiary=mother order=R".into(), BENEFICIARYS_SIDE),
        ("release-relation relation=R".into(), EITHER_SIDE),
        ("settle beneficiary=mother institution=hospital amount=1".into(), &[("hospital", THE_PAYEE)]),
        (
            "authorise-spend beneficiary=mother institution=hospital amount=1".into(),
            &[("hospital", THE_PAYEE)],
        ),
        ("confirm-spend hold=H".into(), &[("hospital", THE_PAYEE)]),
        ("void-spend hold=H".into(), &[("hospital", THE_PAYEE)]),
        (
            "pay-premium beneficiary=mother premium=resident year=2027 amount=1".into(),
            &[
                ("41", OF_THE_INSURED),
                ("zhengzhou", OF_THE_INSURED),
                ("mother", THE_INSURED),
                ("son", THE_DONOR),
            ],
        ),
        ("refund payment=P".into(), &[("hospital", THE_PAYEE)]),
        ("refund payment=M".into(), &[("mother", PAYER_OF_A_PREMIUM)]),
        (line("confirm-clearing", "amount=1"), &[("32", THE_PAYER), ("41", THE_PAYEE)]),
        (line("dispute-clearing", "reason=other"), &[("32", THE_PAYER), ("41", THE_PAYEE)]),
        (line("pay-clearing", "amount=1"), &[("32", THE_PAYER)]),
        ("fund-prepayment province=32 amount=1".into(), &[("32", ITS_OWN)]),
        ("set-area-terms area=suzhou".into(), &[("32", ITS_OWN)]),
        ("set-province-terms province=32".into(), &[("32", ITS_OWN)]),
        ("import-quota relation=R amount=1".into(), DONORS_AGENCY),
        ("set-direct-limits relation=R".into(), DONORS_SIDE),
        (of("book-credit", "amount=1 kind=interest reference=F"), KEEPER),
        (of("debit-account", "reason=correction reference=F"), KEEPER),
        (of("set-coverage", ""), KEEPER),
        ("set-account-keeping province=32".into(), &[("32", ITS_OWN)]),
        (
            "report-caught-up province=41".into(),
            &[("41", ITS_OWN), ("hospital", ITS_OWN), ("pharmacy", ITS_OWN)],
        ),
        ("fund-application application=A reference=F".into(), DONORS_AGENCY),
        ("decline-application application=A".into(), DONORS_AGENCY),
        ("fund-quota relation=R amount=1 reference=F".into(), DONORS_AGENCY),
        (of("replace-id", "new-id=new"), INSURER),
        ("free-id wrong-id=son".into(), INSURER),
        (of("date-death", "day=2026-03-01"), INSURER),
        (of("revoke-death", ""), INSURER),
        (
            "revise-bill bill=B9 revision=1 beneficiary=nobody amount=0".into(),
            &[("hospital", ANY), ("pharmacy", ANY)],
        ),
        ("track-cancellation payment=P reference=C1 step=sent".into(), &[("hospital", THE_PAYEE)]),
        ("recover payment=P".into(), &[("41", OF_THE_PAYEE), ("zhengzhou", OF_THE_PAYEE)]),
        ("withdraw-recovery recovery=P".into(), &[("41", OF_THE_PAYEE), ("zhengzhou", OF_THE_PAYEE)]),
        ("name-institution institution=hospital name=A".into(), &[("41", ITS_OWN)]),
        ("move-institution institution=hospital area=luoyang".into(), &[("41", ITS_OWN)]),
        ("replace-institution institution=pharmacy successor=kiosk".into(), &[("41", ITS_OWN)]),
        ("merge-area area=suzhou pool=lianyungang month=2026-04".into(), &[("32", ITS_OWN)]),
        (of("return-payout", "amount=1"), KEEPER),
        (line("recall-clearing", "amount=1"), &[("32", THE_PAYER)]),
        (line("confirm-recall", "amount=1"), &[("41", THE_PAYEE)]),
        ("recall-prepayment province=32 amount=1".into(), &[("32", ITS_OWN)]),
        ("recall-import relation=R".into(), DONORS_AGENCY),
        (
            "import-relation donor=son beneficiary=father kinship=parent since=2025-01-01".into(),
            DONORS_AGENCY,
        ),
    ]
}

/// The roles in a command that names none. They follow from its fields.
fn default_roles(command: &str) -> Roles {
    let has = |field: &str| command.contains(&format!(" {field}="));
    if ["relation", "offer", "donor", "beneficiary"].into_iter().any(has) {
        EITHER_SIDE
    } else if has("person") {
        INSURED_OR_INSURER
    } else {
        &[("32", ITS_OWN), ("suzhou", ITS_OWN), ("hospital", THE_PAYEE)]
    }
}

/// Builds a command for a transaction type that [`commands`] does not list, from the records of the stage.
fn default_command(stage: &Stage, transaction_type: &str) -> String {
    const VALUES: &[(&str, &str)] = &[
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
        ("day", "2026-03-01"),
    ];
    let mut command = kebab_case(transaction_type);
    // Each error of the stage names the next field that is missing.
    while let Err(error) = stage.clone().run(&[&command]) {
        let missing = error.rsplit_once("=` is missing").and_then(|(before, _)| before.rsplit_once('`'));
        let (_, field) = missing.unwrap_or_else(|| panic!("{error}"));
        let value = VALUES.iter().find(|(name, _)| *name == field).map_or("1", |(_, value)| value);
        command += &format!(" {field}={value}");
    }
    command
}

/// True if this caller may send the command. It may still be refused for another reason.
fn is_permitted(stage: &Stage, command: &str, caller: &str) -> bool {
    let output = stage.clone().run(&[&format!("{command} by={caller}")]);
    output.unwrap_or_else(|error| panic!("`{command}`: {error}")) != "refused NotPermitted\n"
}

/// The roles of the callers of one kind who may send a command.
fn permitted_roles(stage: &Stage, command: &str, roles: Roles, kind: &CallerKind) -> Vec<Label> {
    let mut permitted = kind.callers.to_vec();
    permitted.retain(|caller| is_permitted(stage, command, caller));
    if permitted.len() == kind.callers.len() {
        return vec![ANY];
    }
    let role_of = |caller: &str| match roles.iter().find(|(name, _)| *name == caller) {
        Some((_, role)) => *role,
        None => panic!("{caller} may send `{command}`: add that role to `commands` in rules/rights.rs"),
    };
    permitted.into_iter().map(role_of).collect()
}

/// The roles that may send each transaction type.
pub struct Rights {
    /// The cells of each transaction type, in the order of [`KINDS`].
    rows: BTreeMap<&'static str, [Vec<Label>; KINDS.len()]>,
}

impl Rights {
    /// Sends every transaction type as every caller. Commands of the same transaction type share a row.
    pub fn find() -> Rights {
        let mut stage = Stage::new();
        for command in SETUP {
            let output = stage.run(&[command]).expect("a valid command");
            assert!(!output.contains("refused"), "`{command}`: {output}");
        }

        let mut rows = BTreeMap::new();
        for transaction_type in Call::NAMES {
            let mut commands = commands();
            commands.retain(|(command, _)| command.split(' ').next() == Some(&kebab_case(transaction_type)));
            if commands.is_empty() {
                let command = default_command(&stage, transaction_type);
                let roles = default_roles(&command);
                commands.push((command, roles));
            }
            let cells = KINDS.map(|kind| {
                let mut cell = Vec::new();
                for (command, roles) in &commands {
                    for role in permitted_roles(&stage, command, roles, &kind) {
                        if !cell.contains(&role) {
                            cell.push(role);
                        }
                    }
                }
                cell
            });
            rows.insert(*transaction_type, cells);
        }
        Rights { rows }
    }

    /// The table in English Markdown.
    pub fn in_english(&self) -> String {
        self.markdown(
            "transaction",
            |transaction_type| format!("`{}`", api_name(transaction_type)),
            |label| label.english,
            ", ",
        )
    }

    /// The table in Chinese Markdown. The names of the transaction types are those of the API.
    pub fn in_chinese(&self) -> String {
        let api = read(&in_workspace("proto/gongji/v1/transaction.proto"));
        let name = |transaction_type: &str| {
            format!("{} `{}`", chinese_name(&api, transaction_type), api_name(transaction_type))
        };
        self.markdown("交易", name, |label| label.chinese, "、")
    }

    fn markdown(
        &self,
        first_heading: &str,
        name: impl Fn(&str) -> String,
        text: fn(&Label) -> &'static str,
        comma: &str,
    ) -> String {
        let headings = KINDS.map(|kind| text(&kind.heading));
        let mut table = format!("| {first_heading} | {} |\n", headings.join(" | "));
        table += &format!("|---|{}\n", "---|".repeat(KINDS.len()));
        for (transaction_type, cells) in &self.rows {
            let cells = cells.each_ref().map(|roles| roles.iter().map(text).collect::<Vec<_>>().join(comma));
            table += &format!("| {} | {} |\n", name(transaction_type), cells.join(" | "));
        }
        table
    }
}

/// The name of a transaction type in JSON: `set_quota` for `SetQuota`.
fn api_name(transaction_type: &str) -> String {
    kebab_case(transaction_type).replace('-', "_")
}

/// The Chinese name that the list of calls in the API gives a transaction type.
fn chinese_name<'a>(api: &'a str, transaction_type: &str) -> &'a str {
    // The API has no name for this one.
    if transaction_type == "Refund" {
        return "退费";
    }
    let field = format!("{transaction_type} {} = ", api_name(transaction_type));
    let line = api.lines().find(|line| line.trim_start().starts_with(&field));
    let name = line.and_then(|line| line.split('"').nth(1));
    name.unwrap_or_else(|| panic!("{transaction_type} needs the option `zh` in transaction.proto"))
}
