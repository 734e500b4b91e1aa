//! Decides which gifts at a counter need two-person approval. The setting `approve_gifts_above` is the
//! threshold.
//!
//! The desk's items of the last 30 days are added up for the donor and for the beneficiary. So splitting a
//! gift across days, clerks, relatives or donors does not evade the threshold.

use crate::error::Result;
use crate::item::{ApprovalReason, Item, State};
use crate::store::Store;
use crate::{funding, history};
use client::{Client, Yuan};
use proto::v1::transaction::Call;
use proto::v1::{Kinship, Side};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

const GIFT_LOOK_BACK: Duration = Duration::from_secs(30 * 86_400);

#[derive(PartialEq)]
enum Gift {
    /// So many fen of quota.
    Quota(u64),
    /// Direct aid, which opens the whole account without a quota.
    Account,
    /// The binding of a spouse.
    Marriage,
}

fn gift_of(item: &Item) -> Option<Gift> {
    let (is_direct, kinship) = match item.steps[0].message().call? {
        Call::SetQuota(payload) => return Some(Gift::Quota(payload.amount.parse::<Yuan>().ok()?.fen())),
        Call::ProposeRelation(payload) => (payload.direct.is_some(), payload.kinship()),
        Call::EnrolAndPropose(payload) => (payload.direct.is_some(), payload.kinship()),
        _ => return None,
    };
    if is_direct { Some(Gift::Account) } else { (kinship == Kinship::Spouse).then_some(Gift::Marriage) }
}

/// Finds a large gift, direct aid, or a second spouse. Before a release, the caller holds the locks of the
/// item's persons.
pub async fn concern(
    client: &Client,
    store: &Arc<Store>,
    item: &Item,
    threshold: Yuan,
) -> Result<Option<ApprovalReason>> {
    let maker = client.on_behalf_of(&item.maker_name());
    if let Some(Call::AcceptRelation(payload)) = item.steps[0].message().call {
        return Ok(maker.relation(payload.relation).await?.value.direct.map(|_| ApprovalReason::DirectAid));
    }
    let Some(gift) = gift_of(item) else { return Ok(None) };
    let parties = item.persons();
    for person in &parties {
        let earlier = recent_items(client, &maker, store, person).await?;
        let concern = match gift {
            Gift::Account => Some(ApprovalReason::DirectAid),
            Gift::Quota(fen) => {
                let given = |item| if let Some(Gift::Quota(fen)) = gift_of(item) { fen } else { 0 };
                let sum = earlier.iter().map(given).fold(fen, u64::saturating_add);
                (sum > threshold.fen()).then(|| ApprovalReason::LargeGift {
                    person: person.clone(),
                    sum: wire::format_signed_yuan(sum.into()),
                    threshold: threshold.to_string(),
                })
            }
            // The ledger hides the relations of another office's person, so the desk's own items are
            // searched, too.
            Gift::Marriage => {
                let married = earlier.iter().filter(|other| gift_of(other) == Some(Gift::Marriage));
                let mut spouses: Vec<String> = married.flat_map(Item::persons).collect();
                spouses.extend(married_couples(&maker, person).await?);
                spouses.iter().any(|spouse| !parties.contains(spouse)).then_some(ApprovalReason::SecondSpouse)
            }
        };
        if concern.is_some() {
            return Ok(concern);
        }
    }
    Ok(None)
}

/// The items about a person that were done, or may still be.
async fn recent_items(
    client: &Client,
    maker: &Client,
    store: &Arc<Store>,
    person: &str,
) -> Result<Vec<Item>> {
    let items = history::items_about(maker, store, person, Some(SystemTime::now() - GIFT_LOOK_BACK)).await?;
    let mut items = funding::with_answers(client, store, items).await?;
    items.retain(|item| {
        matches!(item.state, State::Waiting | State::Unknown | State::Applied | State::Done | State::Lost)
    });
    Ok(items)
}

/// Both parties of each relation that a person has with a spouse.
async fn married_couples(client: &Client, person: &str) -> Result<Vec<String>> {
    let mut parties = Vec::new();
    for side in [Side::Donor, Side::Beneficiary] {
        let relations = match client.relations(person, side).all().await {
            Err(client::Error::Absent { .. }) => Vec::new(),
            relations => relations?,
        };
        let marriages = relations.into_iter().filter(|relation| relation.kinship() == Kinship::Spouse);
        parties.extend(marriages.flat_map(|relation| [relation.donor, relation.beneficiary]));
    }
    Ok(parties)
}
