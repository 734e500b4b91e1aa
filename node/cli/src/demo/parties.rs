//! Everything that runs beside the nodes, for the story in the terminal and for the one on the page.

use super::hospital::Hospital;
use super::jiangsu::Jiangsu;
use super::office::{HENAN_STAFF, JIANGSU_STAFF, NATIONAL_STAFF, Office};
use super::roles::{APP, AUDITOR, HENAN, JIANGSU, SUZHOU, SUZHOU_AGENCY, ZHENGZHOU, ZHENGZHOU_AGENCY};
use crate::cli_error::CliError;
use client::{Caller, Client, Error};
use spreadsheet::yuan;
use std::sync::atomic::AtomicU32;
use testbed::cluster::Cluster;

/// The parties, each with its own certificate.
pub struct Parties {
    pub app: Client,
    pub auditor: Client,
    pub suzhou: Client,
    pub zhengzhou: Client,
    pub jiangsu: Jiangsu,
    pub hospital: Hospital,
    pub national_office: Office,
    pub jiangsu_office: Office,
    pub henan_office: Office,
    /// The number of persons who have got a card.
    pub cards: AtomicU32,
}

impl Parties {
    /// Starts the bridge, the gateway and the desks. The nodes must have today's date.
    pub async fn start(cluster: &Cluster) -> Result<Parties, CliError> {
        Ok(Parties {
            app: APP.client(cluster)?,
            auditor: AUDITOR.client(cluster)?,
            suzhou: SUZHOU_AGENCY.client(cluster)?.acting_as(Caller::agency(SUZHOU)),
            zhengzhou: ZHENGZHOU_AGENCY.client(cluster)?.acting_as(Caller::agency(ZHENGZHOU)),
            jiangsu: Jiangsu::go_live(cluster).await?,
            hospital: Hospital::connect(cluster).await?,
            national_office: Office::open(cluster, NATIONAL_STAFF).await?,
            jiangsu_office: Office::open(cluster, JIANGSU_STAFF).await?,
            henan_office: Office::open(cluster, HENAN_STAFF).await?,
            cards: AtomicU32::new(0),
        })
    }

    /// What Suzhou owes Zhengzhou for a month, in fen.
    pub async fn owed_to_zhengzhou(&self, month: &str) -> Result<i128, Error> {
        let rows = self.auditor.obligations(month).payer(JIANGSU).payee(HENAN).all().await?;
        let between_areas = rows.iter().filter(|row| row.payer == SUZHOU && row.payee == ZHENGZHOU);
        Ok(between_areas.filter_map(|row| yuan::parse(&row.owed)).sum())
    }
}
