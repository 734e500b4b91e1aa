//! `gongji scheme start`: gives a new ledger today's policy, open areas, and externally held accounts.

use super::Provinces;
use crate::cli_error::{CliError, Exit};
use crate::remote::connect::{Nodes, connect};
use crate::remote::effective::EffectiveTime;
use crate::show;
use client::trust::Purpose;
use client::{Caller, Client, Keeper, Outcome, Prepared};
use ledger::Policy;
use std::collections::BTreeSet;
use std::time::SystemTime;

#[derive(Debug, clap::Args)]
pub struct StartArgs {
    #[command(flatten)]
    only: Provinces,
    #[command(flatten)]
    nodes: Nodes,
}

/// The settings that a ledger has never had. Nothing that somebody has set is changed.
#[derive(Default)]
struct Missing {
    policy: bool,
    keeping: BTreeSet<&'static str>,
    areas: Vec<&'static str>,
    openings: Vec<&'static str>,
}

pub(super) async fn run(args: &StartArgs) -> Result<Exit, CliError> {
    let areas: Vec<&str> = args.only.areas()?.collect();
    let node = connect(&args.nodes, Purpose::Caller(Caller::National)).await?;
    let client = args.nodes.client()?.acting_as(Caller::National);
    let versions = node.bulk_queries().get_policy(proto::v1::GetPolicyRequest::default()).await;
    let policy = versions.map_err(node.call_error("scheme start"))?.get_ref().versions.len() <= 1;
    let missing = Missing { policy, ..Missing::of_areas(&client, &areas).await? };
    missing.check_unused(&client).await?;

    let now = EffectiveTime::now(&node).await?;
    let transactions = missing.transactions(&client, now.time());
    for outcome in client.submit_batch(&transactions).await {
        let (exit, cause) = match outcome? {
            Outcome::Done(_) => continue,
            Outcome::Refused(refused) => (Exit::Refused, i18n::reason(refused.reason).to_owned()),
            _ => (Exit::Unknown, tr!("the outcome is unknown: the transaction may have been done")),
        };
        return Err(CliError::new(exit, tr!("the scheme is not started yet"))
            .because(cause)
            .next(tr!("run the command again: it sends only what is missing")));
    }
    if transactions.is_empty() {
        show::line(tr!("everything has been set before, and stays as it is"));
        return Ok(Exit::Done);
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
    Ok(Exit::Done)
}

impl Missing {
    async fn of_areas(client: &Client, areas: &[&'static str]) -> Result<Missing, CliError> {
        let mut missing = Missing::default();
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

    /// Where the ledger has persons, each of these changes needs preparation.
    async fn check_unused(&self, client: &Client) -> Result<(), CliError> {
        for province in provinces::PROVINCES.iter().map(|province| province.code.to_string()) {
            if self.policy
                || self.keeping.iter().chain(&self.openings).any(|code| code.starts_with(&province))
            {
                let totals = client.account_totals(Keeper::Province(province.clone())).await?.value;
                if totals.count + totals.insured > 0 {
                    let message = tr!(
                        "the ledger already has persons of province {province}, so nothing was changed",
                        province
                    );
                    return Err(CliError::usage(message)
                        .next(tr!("take the steps one by one: gongji scheme --help, and docs/go-live.md")));
                }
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
