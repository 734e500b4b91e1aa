//! The details that a printed slip shows besides transactions and results: the parties of relations and of
//! payments.
//!
//! They are read with the draft and kept with the item, so that a reprint equals the original.

use crate::basis::{PARALLEL_QUERIES, found};
use crate::error::Result;
use crate::item::{Item, Step};
use client::Client;
use futures::{StreamExt, TryStreamExt, stream};
use serde_json::{Value, json};
use spreadsheet::yuan;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Record {
    Relation(String),
    Payment(String),
    Recovery(String),
}

/// Reads the records that the steps of an item name, by their ids. Those that the client may not see are left
/// out.
pub async fn read(client: &Client, item: &Item) -> Result<BTreeMap<String, Value>> {
    let mut records = BTreeSet::new();
    for step in &item.steps {
        let fields = step.call().1;
        let legs = step.events("settled").filter_map(|paid| paid["legs"].as_array()).flatten();
        let named = [fields].into_iter().chain(step.events("offer_accepted")).chain(legs);
        records.extend(named.filter_map(|part| Some(Record::Relation(part["relation"].as_str()?.into()))));
        records.extend(fields["payment"].as_str().map(|id| Record::Payment(id.into())));
        records.extend(fields["recovery"].as_str().map(|id| Record::Recovery(id.into())));
    }
    let reads = stream::iter(records).map(|record| read_record(client, record, &item.steps[0]));
    let read: Vec<_> = reads.buffered(PARALLEL_QUERIES).try_collect().await?;
    Ok(read.into_iter().flatten().collect())
}

async fn read_record(client: &Client, record: Record, first: &Step) -> Result<Option<(String, Value)>> {
    Ok(match record {
        Record::Relation(id) => {
            let Some(relation) = found(client.relation(&id).await)? else { return Ok(None) };
            let mut particulars = json!({
                "donor": relation.donor,
                "beneficiary": relation.beneficiary,
                "donor_area": relation.donor_area,
                "beneficiary_area": relation.beneficiary_area,
                "kinship": relation.kinship().as_str_name(),
                "unused": relation.unused,
            });
            // An application does not change the quota until the book funds it, so compute the quota that
            // would result.
            if let Some(made) = first.events("application_made").next() {
                let mut waiting = 0;
                for application in &relation.applications {
                    waiting += fen(&client.application(application).await?.value.amount);
                }
                let if_funded =
                    fen(&relation.unused) + waiting + fen(made["amount"].as_str().unwrap_or_default());
                particulars["waiting"] = wire::format_signed_yuan(waiting).into();
                particulars["unused_if_funded"] = wire::format_signed_yuan(if_funded).into();
            }
            Some((id, particulars))
        }
        Record::Payment(id) => read_payment(client, &id).await?.map(|payment| (id, payment)),
        Record::Recovery(id) => {
            let Some(recovery) = found(client.refund_record(&id).await)? else { return Ok(None) };
            let Some(mut particulars) = read_payment(client, &recovery.payment).await? else {
                return Ok(None);
            };
            particulars["payment"] = recovery.payment.into();
            particulars["amount"] = recovery.amount.into();
            particulars["file"] = recovery.file.into();
            Some((id, particulars))
        }
    })
}

async fn read_payment(client: &Client, id: &str) -> Result<Option<Value>> {
    Ok(found(client.payment(id).await)?.map(|payment| {
        let at = payment.at.map(|time| time.to_string());
        json!({"beneficiary": payment.beneficiary, "institution": payment.institution, "at": at})
    }))
}

fn fen(amount: &str) -> i128 {
    yuan::parse(amount).expect("the ledger has written this amount")
}
