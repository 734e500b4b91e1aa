//! The arguments for the province, the area or the caller for which a command works, and the current index of
//! the ledger.

use crate::cli_error::CliError;
use crate::connect::Nodes;
use client::Client;
use client::trust::{Name, Office};
use load::Scope;
use proto::provinces::{PROVINCES, Province};
use proto::v1;
use std::collections::BTreeSet;

#[derive(Debug, clap::Args)]
pub struct ScopeArgs {
    /// The province, by its two digits [default: that of your certificate]
    #[arg(long, value_name = "NN", conflicts_with = "area", value_parser = province)]
    province: Option<String>,
    /// The pooling area, by its six digits [default: that of your certificate]
    #[arg(long, value_name = "AREA", value_parser = area)]
    area: Option<String>,
}

/// Reads a province by its two digits, or by its name.
pub fn province(text: &str) -> Result<String, String> {
    let is_named = |known: &&Province| {
        let kind = text.strip_prefix(known.zh);
        known.name.eq_ignore_ascii_case(text)
            || kind.is_some_and(|kind| matches!(kind, "" | "省" | "市") || kind.ends_with("自治区"))
    };
    if let Some(known) = PROVINCES.iter().find(is_named) {
        return Ok(known.code.to_string());
    }
    let parsed = node::wire::province_from_proto("", text);
    parsed.map(|_| text.to_owned()).map_err(|_| tr!("write {}", tr!("province such as 44")))
}

pub fn area(text: &str) -> Result<String, String> {
    let parsed = node::wire::area_from_proto("", text);
    parsed.map(|_| text.to_owned()).map_err(|_| tr!("write {}", tr!("area such as 320500")))
}

/// Reads a caller such as `institution:H41010000001`.
pub fn caller(text: &str) -> Result<v1::Caller, String> {
    use v1::caller::Who;
    let (kind, id) = text.split_once(':').unwrap_or((text, ""));
    let who = match (kind, id) {
        ("national", "") => Who::National(v1::National {}),
        ("node", "") => Who::Node(v1::Node {}),
        ("province", id) if !id.is_empty() => Who::Province(id.into()),
        ("agency", id) if !id.is_empty() => Who::Agency(id.into()),
        ("institution", id) if !id.is_empty() => Who::Institution(id.into()),
        ("person", id) if !id.is_empty() => Who::Person(id.into()),
        _ => {
            return Err(tr!(
                "write national, province:32, agency:320500, institution:H41010000001, or person:UUID"
            ));
        }
    };
    Ok(v1::Caller { who: Some(who) })
}

impl ScopeArgs {
    /// The scope that was given, or else the one that contains all provinces and areas of the certificates.
    pub fn scope(&self, nodes: &Nodes) -> Result<Scope, CliError> {
        if let Some(given) = self.province.as_ref().or(self.area.as_ref()) {
            return Ok(Scope { code: given.clone() });
        }
        let keys = nodes.keyring()?.map(|keyring| keyring.keys());
        let names = keys.iter().flat_map(|keys| keys.pairs()).flat_map(|pair| &pair.names);
        let office = |name: &Name| name.office().filter(|office| *office != Office::National);
        let codes: BTreeSet<String> = names.filter_map(office).map(|office| office.to_string()).collect();
        // A province's code comes before those of its areas.
        let widest = codes.first().filter(|first| codes.iter().all(|code| code.starts_with(*first)));
        widest.cloned().map(|code| Scope { code }).ok_or_else(|| {
            CliError::usage(tr!("your certificates do not name one province or one area"))
                .next(tr!("--province 32, or --area 320500"))
        })
    }
}

/// A log index that covers everything that was acknowledged before this call. It comes from a linearizable
/// read, so a node that is cut off cannot answer.
pub async fn current_index(client: &Client) -> Result<u64, CliError> {
    Ok(client.reading(client::Consistency::Linearizable).policy().await?.index)
}
