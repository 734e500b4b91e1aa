//! What a slip names beyond the transactions and their results: the parties of relations and of payments.
//!
//! They are read with the draft and kept with the item, so that a reprint equals the original.

use crate::basis::found;
use crate::error::Result;
use crate::item::{Item, Step};
use client::Client;
use futures::{StreamExt, TryStreamExt, stream};
use serde_json::{Value, json};
use spreadsheet::yuan;
use std::collections::{BTreeMap, BTreeSet};

/// The number of records that one item asks for at a time.
const PARALLEL_READS: usize = 16;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Record {
    Relation(String),
    Payment(String),
}

/// Reads the records that the steps of an item name, by their ids. Those that the client may not see are left out.
pub async fn read(client: &Client, item: &Item) -> Result<BTreeMap<String, Value>> {
    let mut records = BTreeSet::new();
    for step in &item.steps {
        let fields = step.call().1;
        let legs = step.events("settled").filter_map(|paid| paid["legs"].as_array()).flatten();
        let named = [fields].into_iter().chain(step.events("offer_accepted")).chain(legs);
        records.extend(named.filter_map(|part| Some(Record::Relation(part["relation"].as_str()?.into()))));
        records.extend(fields["payment"].as_str().map(|id| Record::Payment(id.into())));
    }
    let reads = stream::iter(records).map(|record| read_record(client, record, &item.steps[0]));
    let read: Vec<_> = reads.buffered(PARALLEL_READS).try_collect().await?;
    Ok(read.into_iter().flatten().collect())
}

async fn read_record(client: &Client, record: Record, first: &Step) -> Result<Option<(String, Value)>> {
    Ok(match record {
        Record::Relation(id) => found(client.relation(&id).await)?.map(|relation| {
            // The ledger says nothing about the quota after an application, because the book has yet to agree.
            let applied =
                first.events("application_made").find_map(|made| yuan::parse(made["amount"].as_str()?));
            let if_funded =
                applied.zip(yuan::parse(&relation.unused)).map(|(applied, unused)| applied + unused);
            let particulars = json!({
                "donor": relation.donor,
                "beneficiary": relation.beneficiary,
                "kinship": relation.kinship().as_str_name(),
                "unused": relation.unused,
                "unused_if_funded": if_funded.map(wire::format_fen),
            });
            (id, particulars)
        }),
        Record::Payment(id) => found(client.payment(&id).await)?.map(|payment| {
            let at = payment.at.map(|time| time.to_string());
            (id, json!({"beneficiary": payment.beneficiary, "institution": payment.institution, "at": at}))
        }),
    })
}
