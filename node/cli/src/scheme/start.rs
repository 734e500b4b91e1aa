//! `gongji scheme start`: gives a new ledger the key's fingerprint, open areas, and externally held accounts.

use super::Provinces;
use super::key::{self, require_done};
use crate::cli_error::{CliError, Exit};
use crate::connect::{Nodes, connect};
use crate::person_key::{read_first_key, read_key};
use crate::remote::effective::EffectiveTime;
use crate::show;
use client::trust::Purpose;
use client::{Caller, Client, Keeper, Prepared};
use gateway::PersonKey;
use ledger::Policy;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

#[derive(Debug, clap::Args)]
pub struct StartArgs {
    #[command(flatten)]
    only: Provinces,
    /// The file with the pseudonymisation key; needed until the ledger has its fingerprint
    #[arg(long, value_name = "FILE")]
    person_key: Option<PathBuf>,
    #[command(flatten)]
    nodes: Nodes,
}

/// The settings that a ledger has never had. Nothing that somebody has set is changed.
#[derive(Default)]
struct MissingSettings {
    policy: bool,
    keeping: BTreeSet<&'static str>,
    areas: Vec<&'static str>,
    openings: Vec<&'static str>,
}

pub(super) async fn run(args: &StartArgs) -> Result<Exit, CliError> {
    let areas: Vec<&str> = args.only.areas()?.collect();
    let node = connect(&args.nodes, Purpose::Caller(Caller::National)).await?;
    let client = args.nodes.client()?.acting_as(Caller::National);
    let policies = node.bulk_query_client().get_policy(proto::v1::GetPolicyRequest::default()).await;
    let policies = policies.map_err(node.call_error("scheme start"))?.into_inner();
    let policy =
        policies.versions.len() <= 1 && !policies.policy.is_some_and(|policy| policy.donor_binds_alone);
    let missing = MissingSettings { policy, ..MissingSettings::of_areas(&client, &areas).await? };
    missing.check_unused(&client).await?;
    let key = missing_key(&client, args.person_key.as_deref()).await?;

    if let Some(key) = &key {
        key::record(&client, std::slice::from_ref(key)).await?;
    }
    let now = EffectiveTime::now(&node).await?;
    let transactions = missing.transactions(&client, now.time());
    if transactions.is_empty() {
        if key.is_none() {
            show::line(tr!("everything has been set before, and stays as it is"));
        }
        return Ok(Exit::Done);
    }
    for outcome in client.submit_batch(&transactions).await {
        require_done(outcome?)
            .map_err(|error| error.next(tr!("run the command again: it sends only what is missing")))?;
    }
    now.wait().await;
    if policy {
        show::line(tr!("the policy of October 2026 is in force"));
    }
    show::line(tr!(
        "{areas} areas were opened, and {provinces} provinces have changed to externally held accounts",
        missing.openings.len(),
        missing.keeping.len()
    ));
    super::tariffs::list_missing_tariffs(&client).await?;
    Ok(Exit::Done)
}

/// The key to record, if the ledger has no fingerprint yet. None if it has one, or if its rule level records
/// none.
async fn missing_key(client: &Client, path: Option<&Path>) -> Result<Option<PersonKey>, CliError> {
    let recorded = client.person_keys().await?.value;
    let is_missing = recorded.is_required && recorded.fingerprints.is_empty();
    match path {
        Some(path) if is_missing => read_first_key(path, client).await.map(Some),
        None if is_missing => {
            Err(CliError::usage(tr!("the ledger does not know the pseudonymisation key yet"))
                .next(tr!("add --person-key FILE; gongji person new-key creates a key")))
        }
        Some(path)
            if !recorded.fingerprints.contains(&read_key(path)?.fingerprint()) && recorded.is_required =>
        {
            Err(CliError::new(Exit::Refused, tr!("the ledger has another pseudonymisation key"))
                .next(tr!("to change the key, first name both files: gongji scheme key OLD NEW")))
        }
        _ => Ok(None),
    }
}

/// True if the ledger has, or has had, money in the accounts of a province.
pub async fn has_money(client: &Client, province: &str) -> Result<bool, CliError> {
    let totals = client.account_totals(Keeper::Province(province.to_owned())).await?.value;
    Ok([totals.credited, totals.available, totals.reserved, totals.held].iter().any(|sum| sum != "0.00"))
}

impl MissingSettings {
    async fn of_areas(client: &Client, areas: &[&'static str]) -> Result<MissingSettings, CliError> {
        let mut missing = MissingSettings::default();
        for province in areas.iter().map(|area| &area[..2]).collect::<BTreeSet<_>>() {
            if client.province(province).await?.value.keeping_versions.is_empty() {
                missing.keeping.insert(province);
            }
        }
        for &area in areas {
            match client.area(area).await {
                Ok(found) if !found.value.openings.is_empty() || found.value.pool.is_some() => continue,
                Ok(_) => {}
                Err(client::Error::Absent { .. }) => missing.areas.push(area),
                Err(error) => return Err(error.into()),
            }
            missing.openings.push(area);
        }
        Ok(missing)
    }

    /// Fails if an affected province has had money in the ledger.
    async fn check_unused(&self, client: &Client) -> Result<(), CliError> {
        for province in proto::provinces::PROVINCES.iter().map(|province| province.code.to_string()) {
            let is_changed = self.policy
                || self.keeping.iter().chain(&self.openings).any(|code| code.starts_with(&province));
            if is_changed && has_money(client, &province).await? {
                let message = tr!(
                    "the ledger already has money of province {province}, so nothing was changed",
                    province
                );
                return Err(CliError::usage(message).next(tr!(
                    "take the steps one by one: gongji scheme --help, and docs/province/go-live.md"
                )));
            }
        }
        Ok(())
    }

    fn transactions(&self, client: &Client, from: SystemTime) -> Vec<Prepared> {
        let policy = node::wire::policy_to_proto(&Policy::OCTOBER_2026);
        let mut all = Vec::new();
        all.extend(
            self.keeping.iter().map(|province| client.set_account_keeping(*province, from, true).prepare()),
        );
        all.extend(self.areas.iter().map(|area| client.register_area(*area).prepare()));
        all.extend(self.openings.iter().map(|area| client.set_area_open(*area, from).prepare()));
        all.extend(self.policy.then(|| client.set_policy(from, policy).prepare()));
        all
    }
}
