//! `gongji query`: reads the ledger.

mod clearing;
mod payment;
mod person;
mod records;

use crate::cli_error::{CliError, Exit};
use crate::connect::{Connection, Nodes, connect, status_error};
use crate::remote::scope;
use crate::show::{self, Output};
use anyhow::Result;
use clearing::month;
use client::trust::Purpose;
use node::wire::json::JsonCodec;
use prost::{Message, Name};
use proto::v1;
use proto::v1::ledger_client::LedgerClient;
use proto::v1::query_client::QueryClient;
use records::Record;
use serde_json::{Value, json};
use std::str::FromStr;
use tonic::transport::Channel;
use tonic::{Response, Status};

const PAGE_ROWS: u32 = 1_000;

/// Arguments of `query`.
#[derive(Debug, clap::Args)]
#[command(mut_subcommands(order_by_examples))]
pub struct QueryArgs {
    #[command(subcommand)]
    what: QueryTarget,
    #[command(flatten)]
    nodes: Nodes,
    /// The consistency of the answer: linearizable, local, or at-least=INDEX (with the index of a result)
    #[arg(long, value_name = "LEVEL", default_value = "linearizable", global = true)]
    consistency: ConsistencyArg,
    /// The format: table for people, json for programs
    #[arg(short, long, value_enum, default_value = "table", global = true)]
    output: Output,
}

/// Orders a subcommand in the help by the position of its first example in `examples.txt`.
fn order_by_examples(command: clap::Command) -> clap::Command {
    let is_example = |line: &str| line.split(' ').skip(1).take(2).eq(["query", command.get_name()]);
    let position = include_str!("examples.txt").lines().position(is_example);
    command.display_order(position.unwrap_or(usize::MAX))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct ConsistencyArg(v1::consistency::Level);

impl FromStr for ConsistencyArg {
    type Err = String;

    fn from_str(text: &str) -> Result<ConsistencyArg, String> {
        use v1::consistency::Level;
        match text.split_once('=') {
            None if text == "linearizable" => Ok(ConsistencyArg(Level::Linearizable(v1::Linearizable {}))),
            None if text == "local" => Ok(ConsistencyArg(Level::Local(v1::Local {}))),
            Some(("at-least", index)) => {
                let index = index.parse().map_err(|_| tr!("{index:?} is not a log index", index))?;
                Ok(ConsistencyArg(Level::AtLeast(index)))
            }
            _ => Err(tr!("write linearizable, local, or at-least=1311")),
        }
    }
}

/// The records and lists that can be read.
#[derive(Debug, clap::Subcommand)]
enum QueryTarget {
    #[command(flatten)]
    Record(Record),
    /// A person's whole page: what would pay a bill, the relations, the payments with the reasons for cash,
    /// and the entries of the account
    Overview(overview::OverviewArgs),
    /// The relations of a person
    Relations {
        /// The person's UUID
        person: String,
        /// Only those in which the person is on this side
        #[arg(long, value_enum)]
        side: Option<RelationSide>,
    },
    /// The payments of an institution with a reference or for a bill, the newest first
    Payments {
        /// The institution's code: H41010000001
        institution: String,
        /// The institution's own reference for the payment, or the number of the bill
        reference: String,
    },
    /// What happened to a bill: its revision, its aid, and the payments behind it
    Bill {
        /// The institution's code, or for a premium the two digits of the province
        issuer: String,
        /// The number of the bill
        bill: String,
    },
    /// The bills of a person as they stand, the newest first
    Bills {
        /// The person's UUID
        person: String,
        /// As a donor: the bills of others with the person's money
        #[arg(long, value_enum, default_value = "beneficiary")]
        side: RelationSide,
        /// Only bills with this present amount or aid, in yuan
        #[arg(long)]
        amount: Option<String>,
    },
    /// The designated institutions of a province
    Institutions {
        /// The province: 32
        #[arg(value_parser = scope::province)]
        province: String,
    },
    /// The payments of a person, the newest first
    History {
        /// The person's UUID
        person: String,
        /// As a donor: the payments of others with the person's money
        #[arg(long, value_enum, default_value = "beneficiary")]
        side: RelationSide,
    },
    /// The money that a donor added to quotas, the newest first
    Grants {
        /// The donor's UUID
        person: String,
    },
    /// The credit, funding or debit that has used a reference in an area
    Booking {
        /// The area: 320500
        area: String,
        /// The agency's reference for the entry
        reference: String,
    },
    /// The obligations between areas for a month
    Obligations {
        /// The month, such as 2026-10
        #[arg(value_parser = month)]
        month: String,
        /// Only payers of this province
        #[arg(long, value_name = "PROVINCE", value_parser = scope::province)]
        payer: Option<String>,
        /// Only payees of this province
        #[arg(long, value_name = "PROVINCE", value_parser = scope::province)]
        payee: Option<String>,
        /// Only those with this area as payer or payee; an area must name itself
        #[arg(long, value_name = "AREA", value_parser = scope::area)]
        area: Option<String>,
    },
    /// The policy: current, past and future versions
    Policy,
    /// The last restore, and the provinces that are still catching up
    Restore {
        /// Also list the lost bills of this institution that the ledger still lacks
        #[arg(long, value_name = "CODE")]
        institution: Option<String>,
    },
    /// An area's tariff for a premium of a year
    Tariff {
        /// The area: 320500
        area: String,
        /// The premium
        #[arg(value_enum)]
        premium: Premium,
        /// The year
        year: u16,
    },
    /// The holidays and extra working days of a year
    Calendar {
        /// The year
        year: u16,
    },
    /// The clearing lines of a closed month, with their confirmations and payments
    Clearing {
        /// The month, such as 2026-10
        #[arg(value_parser = month)]
        month: String,
        /// Only payers of this province
        #[arg(long, value_name = "PROVINCE", value_parser = scope::province)]
        payer: Option<String>,
        /// Only payees of this province
        #[arg(long, value_name = "PROVINCE", value_parser = scope::province)]
        payee: Option<String>,
        /// Only lines with a payer or a payee in this province
        #[arg(long, value_name = "PROVINCE", value_parser = scope::province)]
        province: Option<String>,
        /// Only those with this area as payer or payee; an area must name itself
        #[arg(long, value_name = "AREA", value_parser = scope::area)]
        area: Option<String>,
    },
    /// The payables and receivables of all provinces for a month
    Positions {
        /// The month, such as 2026-10
        #[arg(value_parser = month)]
        month: String,
    },
    /// A province's prepayment fund (预付金), and the part of it that a month uses
    Fund {
        /// The province: 32
        #[arg(value_parser = scope::province)]
        province: String,
        /// The month whose use is shown [default: the current month]
        #[arg(long, value_parser = month)]
        month: Option<String>,
    },
    /// What has this certificate or clerk done? Its decisions, the newest first
    #[command(group = clap::ArgGroup::new("sender").required(true))]
    Decisions {
        /// The name of the certificates: staff/320500/li.na
        #[arg(long, group = "sender")]
        name: Option<String>,
        /// The whole serial number of one certificate
        #[arg(long, group = "sender")]
        serial: Option<String>,
        /// A member of staff whom an agency's program has named as sender or approver
        #[arg(long, group = "sender")]
        staff: Option<String>,
        /// Only those that were refused
        #[arg(long)]
        refused: bool,
        /// The most rows
        #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..))]
        rows: u32,
    },
    /// The outcome of a request
    Receipt {
        /// The request id: a UUIDv7
        request_id: String,
        /// The caller of the request: national, province:32, agency:320500,
        /// institution:H41010000001, person:UUID
        #[arg(long, value_parser = scope::caller)]
        caller: v1::Caller,
    },
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum RelationSide {
    /// The donor (共济人)
    Donor,
    /// The beneficiary (被共济人)
    Beneficiary,
}

impl RelationSide {
    fn to_proto(self) -> i32 {
        match self {
            RelationSide::Donor => v1::Side::Donor.into(),
            RelationSide::Beneficiary => v1::Side::Beneficiary.into(),
        }
    }
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Premium {
    /// 390 居民医保
    Resident,
    /// 410 长期护理保险
    Care,
}

/// Runs the command.
pub async fn run(mut args: QueryArgs) -> Result<Exit> {
    let key = overview::resolve_person(&mut args.what)?;
    let node = connect(&args.nodes, Purpose::Read).await?;
    if let Some(key) = key {
        // Read locally, as the query may need no leader.
        crate::person_key::check(&key, &args.nodes.client()?.reading(client::Consistency::Local)).await?;
    }
    let consistency = Some(v1::Consistency { level: Some(args.consistency.0) });
    let mut runner = QueryRunner { client: QueryClient::new(node.channel.clone()), node, consistency };
    let QueryResult { response, text } = runner.ask(args.what).await?;
    match args.output {
        Output::Json => println!("{response}"),
        Output::Table => println!("{text}\n{}", origin(&response["header"])),
    }
    Ok(Exit::Done)
}

/// The result of a query, in both formats.
struct QueryResult {
    /// The response as JSON.
    response: Value,
    /// The response as text for people.
    text: String,
}

/// All pages of a list.
struct Listing {
    /// The header of the first page.
    header: Value,
    records: Vec<Value>,
}

impl Listing {
    /// The result that has the records in the field `name`.
    fn with_text(self, name: &str, text: String) -> QueryResult {
        QueryResult { response: json!({"header": self.header, name: self.records}), text }
    }

    /// The result whose text is a table with these fields.
    fn with_table(self, name: &str, fields: &[&str]) -> QueryResult {
        let text = table(&self.records, fields);
        self.with_text(name, text)
    }
}

struct QueryRunner {
    client: QueryClient<Channel>,
    node: Connection,
    consistency: Option<v1::Consistency>,
}

/// Makes one call, and returns its response as JSON.
macro_rules! ask {
    ($runner:ident.$method:ident($request:expr)) => {{
        let response = $runner.client.$method($request).await;
        $runner.read(response)?
    }};
}

/// Reads all pages of a list whose records are in the field `$rows`. Returns a [`Listing`].
macro_rules! pages {
    ($runner:ident.$method:ident($request:expr) -> $rows:literal) => {{
        let mut request = $request;
        request.page_size = PAGE_ROWS;
        request.consistency = $runner.consistency;
        let mut listing = Listing { header: Value::Null, records: Vec::new() };
        loop {
            let mut page = ask!($runner.$method(request.clone()));
            if listing.header.is_null() {
                listing.header = page["header"].take();
            }
            listing.records.extend_from_slice(rows(&page[$rows]));
            request.page_token = page["next_page_token"].as_str().unwrap_or_default().to_owned();
            if request.page_token.is_empty() {
                break listing;
            }
        }
    }};
}

// This module comes after the macros, because it uses them.
mod overview;

impl QueryRunner {
    /// Returns an answer as JSON.
    fn read<A: Message + Name>(&self, answer: Result<Response<A>, Status>) -> Result<Value, CliError> {
        let answer = answer.map_err(|status| status_error(&status, &self.node.address, "query"))?;
        Ok(JsonCodec::of(A::NAME).write(answer.get_ref()))
    }

    async fn ask(&mut self, what: QueryTarget) -> Result<QueryResult, CliError> {
        let consistency = self.consistency;
        Ok(match what {
            QueryTarget::Record(Record::Balances { person }) => self.balances(person).await?,
            QueryTarget::Record(wanted) => {
                let (response, name) = wanted.ask(self).await?;
                record(response, name)
            }
            QueryTarget::Overview(args) => overview::ask(self, args).await?,
            QueryTarget::Relations { person, side } => overview::relations(self, &person, side).await?,
            QueryTarget::Decisions { name, serial, staff, refused, rows } => {
                let request = v1::ListDecisionsRequest {
                    name: name.unwrap_or_default(),
                    serial: serial.unwrap_or_default(),
                    staff: staff.unwrap_or_default(),
                    refused,
                    consistency,
                    ..Default::default()
                };
                self.decisions(request, rows).await?
            }
            QueryTarget::Policy => self.policy().await?,
            QueryTarget::Restore { institution } => {
                self.last_restore(institution.unwrap_or_default()).await?
            }
            QueryTarget::Tariff { area, premium, year } => self.tariff(area, premium, year).await?,
            QueryTarget::Receipt { request_id, caller } => self.result_of_request(request_id, caller).await?,
            QueryTarget::Payments { institution, reference } => self.payments(institution, reference).await?,
            QueryTarget::Bill { issuer, bill } => self.bill(issuer, &bill).await?,
            QueryTarget::Bills { person, side, amount } => {
                let request = v1::ListBillsRequest {
                    person,
                    side: side.to_proto(),
                    amount: amount.unwrap_or_default(),
                    ..Default::default()
                };
                pages!(self.list_bills(request) -> "bills").with_table("bills", &BILL_COLUMNS)
            }
            QueryTarget::Institutions { province } => {
                let request = v1::ListInstitutionsRequest { province, ..Default::default() };
                pages!(self.list_institutions(request) -> "institutions")
                    .with_table("institutions", &["institution", "kind", "area", "wallet_open", "successor"])
            }
            QueryTarget::Positions { month } => self.positions(month).await?,
            QueryTarget::History { person, side } => self.payment_history(&person, side).await?,
            QueryTarget::Calendar { year } => {
                let request = v1::GetCalendarRequest { year: year.into(), consistency };
                record(ask!(self.get_calendar(request)), "calendar")
            }
            QueryTarget::Booking { area, reference } => {
                let request = v1::GetBookingRequest { area, reference, consistency };
                record(ask!(self.get_booking(request)), "booking")
            }
            QueryTarget::Fund { province, month } => {
                let request = v1::GetFundRequest { province, month: month.unwrap_or_default(), consistency };
                record(ask!(self.get_fund(request)), "fund")
            }
            QueryTarget::Grants { person } => {
                let request = v1::ListGrantsRequest { person, ..Default::default() };
                pages!(self.list_grants(request) -> "grants").with_table("grants", &GRANT_COLUMNS)
            }
            QueryTarget::Obligations { month, payer, payee, area } => {
                let request = v1::ListObligationsRequest {
                    month,
                    payer_province: payer.unwrap_or_default(),
                    payee_province: payee.unwrap_or_default(),
                    area: area.unwrap_or_default(),
                    ..Default::default()
                };
                let listing = pages!(self.list_obligations(request) -> "obligations");
                listing.with_table("obligations", &OBLIGATION_COLUMNS)
            }
            QueryTarget::Clearing { month, payer, payee, province, area } => {
                let request = v1::ListClearingRequest {
                    month,
                    payer_province: payer.unwrap_or_default(),
                    payee_province: payee.unwrap_or_default(),
                    province: province.unwrap_or_default(),
                    area: area.unwrap_or_default(),
                    ..Default::default()
                };
                let listing = pages!(self.list_clearing(request) -> "lines");
                let text = clearing::table(&listing.records);
                listing.with_text("lines", text)
            }
        })
    }

    /// The balances of a person. The person's record is read too, because it tells whether the account is
    /// externally held.
    async fn balances(&mut self, person: String) -> Result<QueryResult, CliError> {
        let (response, name) = Record::Balances { person: person.clone() }.ask(self).await?;
        let owner = ask!(self.get_person(v1::GetPersonRequest { person, consistency: self.consistency }));
        let text = person::balances(&response[name], &owner["person"]);
        Ok(QueryResult { response, text })
    }

    /// The current policy, with the dates of all versions.
    async fn policy(&mut self) -> Result<QueryResult, CliError> {
        let response = ask!(self.get_policy(v1::GetPolicyRequest { consistency: self.consistency }));
        let versions = show::rows(rows(&response["versions"]), &["effective"]);
        let text = format!("{}\n\n{versions}", show::record(&response["policy"]));
        Ok(QueryResult { response, text })
    }

    async fn last_restore(&mut self, institution: String) -> Result<QueryResult, CliError> {
        let request =
            v1::GetRestoreRequest { institution, consistency: self.consistency, ..Default::default() };
        let response = ask!(self.get_restore(request));
        let restore = &response["restore"];
        let text =
            if restore.is_null() { tr!("this ledger was never restored") } else { show::record(restore) };
        Ok(QueryResult { response, text })
    }

    async fn tariff(&mut self, area: String, premium: Premium, year: u16) -> Result<QueryResult, CliError> {
        let kind = match premium {
            Premium::Resident => v1::Premium::Resident,
            Premium::Care => v1::Premium::Care,
        };
        let request = v1::GetTariffRequest {
            area,
            premium: kind.into(),
            year: year.into(),
            consistency: self.consistency,
        };
        let response = ask!(self.get_tariff(request));
        if !response["current"].is_null() {
            return Ok(record(response, "current"));
        }

        let text = match premium {
            Premium::Resident => tr!("none set"),
            Premium::Care => tr!("none set: not offered"),
        };
        Ok(QueryResult { response, text })
    }

    async fn result_of_request(
        &mut self,
        request_id: String,
        caller: v1::Caller,
    ) -> Result<QueryResult, CliError> {
        let request =
            v1::GetReceiptRequest { request_id, caller: Some(caller), consistency: self.consistency };
        let response = LedgerClient::new(self.node.channel.clone()).get_receipt(request).await;
        let response = self.read(response)?;
        if response["result"].is_null() {
            let index = u64_field(&response["header"], "index");
            let message = tr!("nothing is remembered under this request id at index {index}", index);
            let cause = tr!("it was not decided by then, it has expired, or it was from another caller");
            let next = tr!(
                "check --caller; to be certain, send the same transaction again with the same request id"
            );
            return Err(CliError::new(Exit::NotFound, message).because(cause).next(next));
        }
        Ok(record(response, "result"))
    }

    async fn payments(&mut self, institution: String, reference: String) -> Result<QueryResult, CliError> {
        let request = v1::FindPaymentRequest { institution, reference, consistency: self.consistency };
        let response = ask!(self.find_payment(request));
        let text = match rows(&response["payments"]) {
            [] => tr!("none"),
            payments => payments.iter().map(payment::record).collect::<Vec<_>>().join("\n\n"),
        };
        Ok(QueryResult { response, text: text + "\n" })
    }

    async fn bill(&mut self, issuer: String, own_number: &str) -> Result<QueryResult, CliError> {
        let bill = gateway::bill_in_ledger(own_number);
        let response =
            ask!(self.get_bill(v1::GetBillRequest { issuer, bill, consistency: self.consistency }));
        let mut bill = response["bill"].clone();
        let payments: Vec<Value> = rows(&bill["payments"].take()).iter().map(payment::row).collect();
        let text = format!("{}\n\n{}", show::record(&bill), payments_table(&payments, &PAYMENT));
        Ok(QueryResult { response, text })
    }

    /// The newest decisions of a sender. A gateway has millions, so not all pages are read.
    async fn decisions(
        &mut self,
        mut request: v1::ListDecisionsRequest,
        limit: u32,
    ) -> Result<QueryResult, CliError> {
        let mut listing = Listing { header: Value::Null, records: Vec::new() };
        loop {
            request.page_size =
                if request.refused { PAGE_ROWS } else { limit - listing.records.len() as u32 };
            let mut page = ask!(self.list_decisions(request.clone()));
            listing.header = page["header"].take();
            listing.records.extend_from_slice(rows(&page["decisions"]));
            request.page_token = page["next_page_token"].as_str().unwrap_or_default().to_owned();
            if request.page_token.is_empty() || listing.records.len() >= limit as usize {
                break;
            }
        }
        if !request.page_token.is_empty() || listing.records.len() > limit as usize {
            listing.records.truncate(limit as usize);
            show::warning(tr!("there are older rows: raise --rows"));
        } else if listing.records.is_empty() && !request.refused {
            show::warning(tr!(
                "a name, a serial number or a login must be given whole, and an agency finds only its own senders"
            ));
        }
        let with_sender = |decision: &Value| {
            let fields = [decision, &decision["sender"]].into_iter().filter_map(Value::as_object).flatten();
            let mut row = Value::Object(fields.map(|(name, value)| (name.clone(), value.clone())).collect());
            row["bill"] = decision["transaction"]["revise_bill"]["bill"].clone();
            if let Some(transaction_type) = decision["verb"].as_str().and_then(program::i18n::chinese) {
                row["verb"] = transaction_type.into();
            }
            row
        };
        let flat: Vec<Value> = listing.records.iter().map(with_sender).collect();
        let text = match request.refused {
            true => table(&flat, &["decision", "at", "name", "verb", "bill", "outcome", "reason"]),
            false => {
                table(&flat, &["decision", "at", "name", "serial", "staff", "approver", "verb", "outcome"])
            }
        };
        Ok(listing.with_text("decisions", text))
    }

    async fn positions(&mut self, month: String) -> Result<QueryResult, CliError> {
        let request = v1::ListPositionsRequest { month, consistency: self.consistency };
        let response = ask!(self.list_positions(request));
        let status = match response["closed_at"].as_str() {
            Some(time) => tr!("closed at {}", time),
            None => tr!("not closed: the figures so far"),
        };
        let table = table(rows(&response["positions"]), &["province", "owes", "is_owed", "net"]);
        Ok(QueryResult { response, text: format!("{table}\n{status}") })
    }

    async fn payment_history(&mut self, person: &str, side: RelationSide) -> Result<QueryResult, CliError> {
        let request = v1::ListPaymentsRequest {
            person: person.to_owned(),
            side: side.to_proto(),
            ..Default::default()
        };
        let listing = pages!(self.list_payments(request) -> "payments");
        let text = match side {
            RelationSide::Donor => {
                payments_table(&overview::parts_of(person, &listing.records), &overview::AID_COLUMNS)
            }
            RelationSide::Beneficiary => {
                payments_table(&listing.records.iter().map(payment::row).collect::<Vec<_>>(), &PAYMENT)
            }
        };
        Ok(listing.with_text("payments", text))
    }
}

const BILL_COLUMNS: [&str; 9] =
    ["payment", "at", "institution", "bill", "amount", "aid", "recovered", "debt", "state"];
const GRANT_COLUMNS: [&str; 6] = ["at", "relation", "beneficiary", "kinship", "amount", "state"];
const OBLIGATION_COLUMNS: [&str; 7] = ["month", "payer", "payee", "usage", "charged", "refunded", "owed"];
const PAYMENT: [&str; 10] =
    ["payment", "at", "beneficiary", "institution", "amount", "own", "aid", "cash", "refunded", "reference"];

fn rows(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

fn table(records: &[Value], fields: &[&str]) -> String {
    if records.is_empty() { tr!("none") } else { show::rows(records, fields) }
}

/// The columns of a table: `fields`, and those of `rare` that have a value in some record.
fn columns<'a>(records: &[Value], fields: &[&'a str], rare: &[&'a str]) -> Vec<&'a str> {
    let has_value = |record: &Value, field: &str| {
        !matches!(show::format_value(field, &record[field]).as_str(), "" | "0.00")
    };
    let filled = rare.iter().filter(|field| records.iter().any(|record| has_value(record, field)));
    fields.iter().chain(filled).copied().collect()
}

/// A table of payments, with their remarks if they have any.
fn payments_table(payments: &[Value], fields: &[&str]) -> String {
    table(payments, &columns(payments, fields, &[&tr!("remarks")]))
}

/// The result for a response with one record, in the field `name`.
fn record(response: Value, name: &str) -> QueryResult {
    let found = &response[name];
    let text = match name {
        "person" => person::record(found),
        "payment" => payment::record(found),
        "relation" => {
            let mut relation = found.clone();
            relation["money"] = response["money"].clone();
            show::record(&relation)
        }
        _ => show::record(&payment::without_redacted_fields(found.clone())),
    };
    QueryResult { response, text }
}

/// The origin of an answer: `as of index 1311, from 32000001 江苏`.
fn origin(header: &Value) -> String {
    let age = match u64_field(header, "age_ms") {
        0 => String::new(),
        age => tr!(", {age} ms since it heard from the leader", age),
    };
    show::origin(u64_field(header, "index"), u64_field(header, "node")) + &age
}

/// A number of 64 bits, which JSON has as a string.
fn u64_field(header: &Value, field: &str) -> u64 {
    header[field].as_str().and_then(|text| text.parse().ok()).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn levels_and_callers_are_read() {
        use scope::caller;
        use v1::consistency::Level;
        assert_eq!("local".parse(), Ok(ConsistencyArg(Level::Local(v1::Local {}))));
        assert_eq!("at-least=1311".parse(), Ok(ConsistencyArg(Level::AtLeast(1311))));
        for bad in ["", "fresh", "at-least", "at-least=x", "at-least=-1"] {
            assert!(bad.parse::<ConsistencyArg>().is_err(), "{bad}");
        }
        assert_eq!(caller("province:32").map(|c| c.who), Ok(Some(v1::caller::Who::Province("32".into()))));
        for bad in ["", "person", "person:", "king:1", "national:1"] {
            assert!(caller(bad).is_err(), "{bad}");
        }
    }
}
