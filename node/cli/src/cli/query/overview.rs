//! `gongji query overview`: one page for the questions that a person asks at a counter. All amounts are
//! answers of the ledger.

use super::records::Record;
use super::runner::{Listing, PAGE_ROWS, QueryResult, QueryRunner, ask, pages};
use super::tables::{GRANT_COLUMNS, columns, payments_table, rows, table};
use super::{QueryTarget, RelationSide, payment, person};
use crate::cli_error::CliError;
use crate::person_key::read_key;
use crate::show;
use gateway::PersonKey;
use program::i18n::translate;
use proto::v1;
use serde_json::{Map, Value, json};
use std::io::{self, IsTerminal};
use std::path::PathBuf;

#[derive(Debug, clap::Args)]
pub struct OverviewArgs {
    /// The person's UUID
    #[arg(required_unless_present = "person_key", conflicts_with = "person_key")]
    person: Option<String>,
    /// The file with the pseudonymisation key. The identity number is then read from the standard input, and
    /// stays on this machine
    #[arg(long, value_name = "FILE")]
    person_key: Option<PathBuf>,
    /// The institution that would send the bill [default: any in the person's area]
    #[arg(long, value_name = "CODE")]
    institution: Option<String>,
    /// The most rows of each list of the past
    #[arg(long, value_name = "NUMBER", default_value_t = 20, value_parser = clap::value_parser!(u32).range(1..=1000))]
    rows: u32,
}

const RELATION_COLUMNS: [&str; 9] =
    ["relation", "donor", "beneficiary", "kinship", "state", "limit", "used", "held", "unused"];
/// Columns that are shown only if they have a value.
const RARE_RELATION_COLUMNS: [&str; 4] = ["returned", "lapses_at", "applications", "offers"];
const ENDED_RELATION_COLUMNS: [&str; 9] = [
    "relation",
    "donor",
    "beneficiary",
    "kinship",
    "state",
    "release_cause",
    "finished_at",
    "used",
    "returned",
];
const SOURCE_COLUMNS: [&str; 5] = ["relation", "donor", "kinship", "amount", "obstacle"];
const STOPPED_RELATION_COLUMNS: [&str; 5] = ["relation", "beneficiary", "kinship", "unused", "obstacle"];
const PAYMENT_COLUMNS: [&str; 9] =
    ["payment", "at", "institution", "amount", "own", "aid", "cash", "state", "obstacles"];
pub(super) const AID_COLUMNS: [&str; 6] =
    ["payment", "at", "beneficiary", "institution", "amount", "refunded"];
const BOOKING_COLUMNS: [&str; 6] = ["at", "kind", "credit_kind", "debit_reason", "amount", "reference"];
const APPLICATION_COLUMNS: [&str; 6] = ["application", "made_at", "relation", "amount", "state", "reason"];

/// With `--person-key`, reads an identity number from the standard input and fills in its id. Refuses an
/// identity number in place of an id, so that it never reaches a node. Returns the key that it has used.
pub(super) fn resolve_person(what: &mut QueryTarget) -> Result<Option<PersonKey>, CliError> {
    let mut used_key = None;
    let person = match what {
        QueryTarget::Overview(OverviewArgs { person, person_key: Some(key), .. }) => {
            let key = read_key(key)?;
            if io::stdin().is_terminal() {
                eprint!("{}", tr!("identity number: "));
            }
            let unreadable = |cause: String| {
                CliError::usage(tr!("write NUMBER for an identity card, or TYPE,NUMBER")).because(cause)
            };
            let line =
                load::list::read_first_line(io::stdin()).map_err(|error| unreadable(error.to_string()))?;
            let document = line.map_err(|fault| unreadable(fault.to_string()))?;
            if let Some(fault) = document.oddity() {
                show::warning(fault);
            }
            person.insert(used_key.insert(key).id(&document).to_string())
        }
        QueryTarget::Overview(OverviewArgs { person: Some(person), .. })
        | QueryTarget::Record(Record::Person { person } | Record::Balances { person })
        | QueryTarget::Relations { person, .. }
        | QueryTarget::Bills { person, .. }
        | QueryTarget::History { person, .. }
        | QueryTarget::Grants { person } => person,
        _ => return Ok(None),
    };
    node::wire::person_from_proto("person", person).map(|_| used_key).map_err(|error| {
        CliError::usage(tr!("this is not the id of a person"))
            .because(translate(&error.problem))
            .next("gongji query overview --person-key FILE")
    })
}

/// One row for each part of a payment that `donor` paid. A payment may have other donors too.
pub(super) fn parts_of(donor: &str, payments: &[Value]) -> Vec<Value> {
    let is_own = |leg: &&Value| leg["donor"].as_str().is_some_and(|id| id.eq_ignore_ascii_case(donor));
    let parts = payments.iter().flat_map(|whole| {
        let mut noted = whole.clone();
        noted[tr!("remarks")] = payment::recoveries(whole).collect::<Vec<_>>().join(&tr!("; ")).into();
        rows(&whole["legs"]).iter().filter(is_own).map(move |leg| merge(noted.clone(), leg.clone()))
    });
    parts.collect()
}

/// The relations of a person, and then those that have ended.
pub(super) async fn relations(
    runner: &mut QueryRunner,
    person: &str,
    side: Option<RelationSide>,
) -> Result<QueryResult, CliError> {
    let mut header = Value::Null;
    let mut lists = [Vec::new(), Vec::new()];
    for side in side.map_or(vec![RelationSide::Donor, RelationSide::Beneficiary], |side| vec![side]) {
        for (ended, found) in [false, true].into_iter().zip(&mut lists) {
            let person = person.to_owned();
            let side = side.to_proto();
            let request = v1::ListRelationsRequest { person, side, ended, ..Default::default() };
            let listing = pages!(runner.list_relations(request) -> "relations");
            header = listing.header;
            found.extend(listing.records);
        }
    }
    let [present, ended] = lists;
    let mut rendered = table(&present, &columns(&present, &RELATION_COLUMNS, &RARE_RELATION_COLUMNS));
    rendered += &section(&tr!("Relations that have ended"), &ended, &ENDED_RELATION_COLUMNS);
    if ended.iter().any(|relation| relation["release_cause"] == "RELEASE_CAUSE_DEATH") {
        rendered += "\n";
        rendered += &tr!("a relation stays ended when the registration of a death is revoked");
    }
    Ok(QueryResult {
        response: json!({"header": header, "relations": present, "ended": ended}),
        text: rendered,
    })
}

/// The whole page, as JSON and as text.
pub(super) async fn ask(runner: &mut QueryRunner, args: OverviewArgs) -> Result<QueryResult, CliError> {
    let id = args.person.unwrap_or_default();
    let page_size = args.rows;
    let consistency = runner.consistency;
    let person = || id.clone();
    let institution = args.institution.unwrap_or_default();
    let person_page = ask!(runner.get_person(v1::GetPersonRequest { person: person(), consistency }));
    let spendable_page =
        ask!(runner.get_spendable(v1::GetSpendableRequest { person: person(), institution, consistency }));
    let relations = relations(runner, &id, None).await?;
    macro_rules! newest {
        ($method:ident($request:ident { $($field:ident: $value:expr)? })) => {{
            let person = person();
            let page_token = String::new();
            ask!(runner.$method(v1::$request { person, page_size, page_token, consistency, $($field: $value)? }))
        }};
    }
    let pages = [
        (
            "payments",
            "payments",
            newest!(list_payments(ListPaymentsRequest { side: v1::Side::Beneficiary.into() })),
        ),
        ("aid", "payments", newest!(list_payments(ListPaymentsRequest { side: v1::Side::Donor.into() }))),
        ("grants", "grants", newest!(list_grants(ListGrantsRequest {}))),
        ("applications", "applications", newest!(list_applications(ListApplicationsRequest {}))),
        ("bookings", "bookings", newest!(list_bookings(ListBookingsRequest {}))),
    ];
    let mut overview = json!({
        "header": spendable_page["header"], "person": person_page["person"], "spendable": spendable_page["spendable"],
        "relations": relations.response["relations"], "ended": relations.response["ended"],
    });
    overview["more"] = pages.iter().any(|(.., page)| page["next_page_token"] != "").into();
    for (name, field, page) in pages {
        overview[name] = page[field].clone();
    }
    let policy = if person::is_deceased(&overview["person"]) {
        ask!(runner.get_policy(v1::GetPolicyRequest { consistency }))["policy"].take()
    } else {
        Value::Null
    };
    let rendered = text(&overview, &relations.text, &policy);
    Ok(QueryResult { response: overview, text: rendered })
}

fn text(overview: &Value, relations: &str, policy: &Value) -> String {
    let owner = &overview["person"];
    let spendable = &overview["spendable"];
    let list = |name: &str| rows(&overview[name]);
    let sources = source_rows(owner, spendable);
    let stopped = rows(&spendable["given"]).iter().filter(|source| !source["obstacle"].is_null());
    let stopped: Vec<Value> = stopped.map(source_row).collect();
    let payments: Vec<Value> = list("payments").iter().map(payment::row).collect();
    let parts = parts_of(owner["person"].as_str().unwrap_or_default(), list("aid"));
    [
        person::headline(owner, spendable, policy),
        section(&tr!("Sources, in the order of deduction"), &sources, &SOURCE_COLUMNS),
        format!("\n\n{}", person::record(owner)),
        format!("\n\n{}\n{relations}", tr!("Relations")),
        section(&tr!("Aid for relatives that cannot pay now"), &stopped, &STOPPED_RELATION_COLUMNS),
        payments_section(&tr!("Payments for the person"), &payments, &PAYMENT_COLUMNS),
        payments_section(&tr!("Paid for relatives"), &parts, &AID_COLUMNS),
        section(&tr!("Added to quotas"), list("grants"), &GRANT_COLUMNS),
        section(&tr!("Applications for quota"), list("applications"), &APPLICATION_COLUMNS),
        section(&tr!("Credits with a reference, and debits"), list("bookings"), &BOOKING_COLUMNS),
        if overview["more"] == true {
            format!("\n\n{}", tr!("there are older rows: raise --rows"))
        } else {
            String::new()
        },
        "\n".to_owned(),
    ]
    .concat()
}

/// A list under its heading. An empty one is left out.
fn section(heading: &str, found: &[Value], fields: &[&str]) -> String {
    if found.is_empty() { String::new() } else { format!("\n\n{heading}\n{}", show::rows(found, fields)) }
}

/// A list of payments under its heading. An empty one is left out.
fn payments_section(heading: &str, found: &[Value], fields: &[&str]) -> String {
    if found.is_empty() { String::new() } else { format!("\n\n{heading}\n{}", payments_table(found, fields)) }
}

/// A record with these fields added or replaced.
fn merge(record: Value, more: Value) -> Value {
    let mut merged = Map::new();
    for value in [record, more] {
        if let Value::Object(fields) = value {
            merged.extend(fields);
        }
    }
    Value::Object(merged)
}

/// The sources that would pay a bill. Hides the misleading zeros of a refused bill or an externally held
/// account.
fn source_rows(owner: &Value, spendable: &Value) -> Vec<Value> {
    if !spendable["refusal"].is_null() {
        return Vec::new();
    }
    let row = |source: &Value| {
        let mut row = source_row(source);
        if source["relation"].is_null() && person::is_externally_held(owner) {
            row["amount"] = tr!("unknown").into();
        }
        row
    };
    rows(&spendable["sources"]).iter().map(row).collect()
}

fn source_row(source: &Value) -> Value {
    let relation = if source["relation"].is_null() {
        json!({"relation": tr!("own account")})
    } else {
        source["relation"].clone()
    };
    merge(
        relation,
        json!({"amount": source["amount"], "obstacle": payment::describe_obstacle(&source["obstacle"])}),
    )
}
