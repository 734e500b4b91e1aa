//! A daughter who is insured in Suzhou, and her father in Zhengzhou.

use super::hospital::PERSON_KEY;
use super::parties::Parties;
use super::platform::IDENTITY_CARD;
use super::roles::{SUZHOU, ZHENGZHOU};
use crate::cli_error::{CliError, Exit};
use client::v1::{Application, ApplicationState};
use client::{Call, Caller, Client, Insurance, Kinship, NotDone, Success, TransactionType, Yuan};
use gateway::PersonKey;
use std::sync::atomic::Ordering;
use testbed::cluster::CONVERGE_TIMEOUT;

pub struct Family {
    pub daughter: String,
    pub father: String,
    /// The number of his identity document. Only the hospital, the gateway and the platform see it.
    pub card: String,
    /// The app on her phone.
    pub phone: Client,
}

impl Family {
    /// Enrols two new persons. Her money is in Jiangsu's book, so the ledger gets none.
    pub async fn enrol(parties: &Parties) -> Result<Family, CliError> {
        let new_card = || format!("TEST-DEMO-{:04}", parties.cards.fetch_add(1, Ordering::Relaxed) + 1);
        let key = PersonKey::new(PERSON_KEY);
        let daughter = key.person(IDENTITY_CARD, &new_card());
        let card = new_card();
        let father = key.person(IDENTITY_CARD, &card);
        done(parties.suzhou.enrol_person(&daughter, Insurance::Employee, SUZHOU)).await?;
        done(parties.zhengzhou.enrol_person(&father, Insurance::Resident, ZHENGZHOU)).await?;
        Ok(Family { phone: parties.app.acting_as(Caller::person(&daughter)), daughter, father, card })
    }

    /// Creates their relation, and returns its id.
    pub async fn bind(&self) -> Result<String, CliError> {
        let proposed =
            done(self.phone.propose_relation(&self.daughter, &self.father, Kinship::Parent)).await?;
        Ok(proposed.relation().unwrap_or_default().to_owned())
    }

    /// Applies for quota as the daughter, and waits for Jiangsu's answer.
    pub async fn apply(&self, relation: &str, amount: Yuan) -> Result<Application, CliError> {
        let applied = done(self.phone.set_quota(relation, amount)).await?;
        wait_for_decision(&self.phone, applied.application().unwrap_or_default()).await
    }
}

/// Waits until the province has answered an application for quota.
pub async fn wait_for_decision(client: &Client, application: &str) -> Result<Application, CliError> {
    let answered = async || {
        let read = client.application(application).await.ok()?.value;
        (read.state() != ApplicationState::Open).then_some(read)
    };
    testbed::poll(CONVERGE_TIMEOUT, answered).await.ok_or_else(|| {
        CliError::new(Exit::Unreachable, tr!("Jiangsu's bridge does not answer an application"))
            .next(tr!("the same command on a quieter machine"))
    })
}

/// Sends a call that is expected to be done.
pub async fn done<V: TransactionType>(call: Call<V>) -> Result<Success, CliError> {
    call.send().await?.done().map_err(|not_done| match not_done {
        NotDone::Refused(refused) => {
            CliError::new(Exit::Refused, tr!("a step of the story was refused")).because(refused)
        }
        NotDone::Reversed { by, .. } => {
            CliError::new(Exit::Refused, tr!("a step of the story was reversed at {by}", by))
        }
        NotDone::Unknown(request) => {
            CliError::new(Exit::Unknown, tr!("how request {request} ended is unknown", request))
        }
    })
}
