//! Lists the areas that lack a premium tariff, after the scheme is started or new rules are activated.

use crate::cli_error::CliError;
use crate::show;
use client::Client;
use proto::v1;
use std::collections::BTreeMap;

/// Names the areas whose premiums nobody can pay.
pub async fn list_missing_tariffs(nation: &Client) -> Result<(), CliError> {
    let mut years: BTreeMap<u32, Vec<String>> = BTreeMap::new();
    for province in registered_provinces(nation).await? {
        for v1::MissingTariff { area, year } in province.missing_tariffs {
            years.entry(year).or_default().push(area);
        }
    }
    for (year, areas) in years {
        show::line(tr!(
            "no resident premium of {year} can be paid in these areas, until their provinces send set_tariff: {areas}",
            year,
            areas.join(" ")
        ));
    }
    Ok(())
}

pub async fn registered_provinces(nation: &Client) -> Result<Vec<v1::Province>, CliError> {
    let mut registered = Vec::new();
    for province in proto::provinces::PROVINCES {
        match nation.province(province.code.to_string()).await {
            Err(client::Error::Absent { .. }) => {}
            found => registered.push(found?.value),
        }
    }
    Ok(registered)
}
