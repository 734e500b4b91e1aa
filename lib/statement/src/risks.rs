//! The patterns of kinship in a month, which programs have had since 0.5.0. People read the [rankings](crate::rankings).

use client::Client;
use proto::v1 as pb;
use serde_json::{Value, json};
use spreadsheet::yuan;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use wire::json::JsonCodec;

/// Only cases with so many points count for a cluster. Every large hospital has many with fewer.
const MIN_CLUSTER_POINTS: u32 = 4;
const MIN_CLUSTER_CASES: usize = 2;
/// The most persons that a cluster names.
const MAX_NAMED_PERSONS: usize = 20;

/// The cases of a month, the gravest first.
#[derive(Debug, Default)]
pub struct RiskReport {
    /// The number of all cases, also of those beyond the last row.
    pub total: usize,
    /// The first rows.
    pub risks: Vec<pb::Risk>,
    /// The institutions and clerks that several grave cases have in common.
    pub clusters: Vec<Cluster>,
}

/// An institution or a clerk in the evidence of several cases.
#[derive(Debug, Default)]
pub struct Cluster {
    /// The institution's code, or a name such as `staff/320500/li.na`.
    pub name: String,
    /// The number of cases.
    pub cases: usize,
    /// The persons of some of them.
    pub persons: Vec<String>,
}

impl RiskReport {
    /// Reads a month. It keeps so many rows, and a counter for each institution and clerk.
    ///
    /// # Errors
    /// The nodes do not answer, or refuse the reader.
    pub async fn read(client: &Client, month: &str, rows: usize) -> Result<RiskReport, client::Error> {
        let mut report = RiskReport::default();
        let mut clusters: BTreeMap<String, Cluster> = BTreeMap::new();
        let mut pages = client.risks(month);
        while let Some(page) = pages.next().await? {
            for risk in page.value.iter().filter(|risk| risk.points >= MIN_CLUSTER_POINTS) {
                for name in involved(risk) {
                    let cluster = clusters.entry(name.clone()).or_default();
                    cluster.cases += 1;
                    cluster.persons.extend((cluster.cases <= MAX_NAMED_PERSONS).then(|| risk.person.clone()));
                }
            }
            report.total += page.value.len();
            report.risks.extend(page.value);
            report.risks.sort_by_cached_key(|risk| Reverse((risk.points, yuan::parse(&risk.amount))));
            report.risks.truncate(rows);
        }
        clusters.retain(|_, cluster| cluster.cases >= MIN_CLUSTER_CASES);
        report.clusters = clusters.into_iter().map(|(name, cluster)| Cluster { name, ..cluster }).collect();
        report.clusters.sort_by_key(|cluster| Reverse(cluster.cases));
        report.clusters.truncate(rows);
        Ok(report)
    }

    /// The report for programs and pages.
    pub fn to_json(&self) -> Value {
        let codec = JsonCodec::of("Risk");
        let cluster = |Cluster { name, cases, persons }: &Cluster| json!({"name": name, "cases": cases, "persons": persons});
        json!({
            "total": self.total,
            "risks": self.risks.iter().map(|risk| codec.write(risk)).collect::<Value>(),
            "clusters": self.clusters.iter().map(cluster).collect::<Value>(),
        })
    }
}

/// The institutions and clerks in the evidence of a case.
fn involved(risk: &pb::Risk) -> BTreeSet<&String> {
    let institutions = risk.payments.iter().map(|payment| &payment.institution);
    let clerks = risk.relations.iter().map(|relation| &relation.staff);
    institutions.chain(clerks).filter(|name| !name.is_empty()).collect()
}
