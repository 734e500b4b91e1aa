//! `gongji query`: reads the ledger.

mod answers;
mod clearing;
mod overview;
mod payment;
mod person;
mod records;
mod runner;
mod tables;

use crate::cli_error::{CliError, Exit};
use crate::connect::{Nodes, connect};
use crate::remote::scope;
use crate::show::{self, Output};
use anyhow::Result;
use clearing::month;
use client::trust::Purpose;
use proto::v1;
use proto::v1::query_client::QueryClient;
use records::Record;
use runner::{QueryResult, QueryRunner, u64_field};
use serde_json::Value;
use std::str::FromStr;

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
    /// What a province or an area has paid its institutions in the payment runs of a month
    #[command(group = clap::ArgGroup::new("office").required(true))]
    Disbursements {
        /// The month, such as 2026-10
        #[arg(value_parser = month)]
        month: String,
        /// The province: 32
        #[arg(long, group = "office", value_parser = scope::province)]
        province: Option<String>,
        /// The area: 320500
        #[arg(long, group = "office", value_parser = scope::area)]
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

/// The origin of an answer: `as of index 1311, from 32000001 江苏`.
fn origin(header: &Value) -> String {
    let age = match u64_field(header, "age_ms") {
        0 => String::new(),
        age => tr!(", {age} ms since it heard from the leader", age),
    };
    show::origin(u64_field(header, "index"), u64_field(header, "node")) + &age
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
