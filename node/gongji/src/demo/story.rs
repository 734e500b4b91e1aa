//! A daughter insured in Suzhou lets her father in Henan use a part of her account.

use super::narrator::Narrator;
use crate::cli_error::{CliError, Exit};
use crate::language::reason;
use client::{Call, Caller, Client, Insurance, Kinship, NotDone, Outcome, Receipt, Verb};
use country::{area_of, hospital, month_of, person, pharmacy, yuan};
use rand::SeedableRng;
use rand::rngs::SmallRng;

pub const SUZHOU: &str = "320500";
pub const ZHENGZHOU: &str = "410100";

/// Amounts of the story, in fen.
const CREDIT: u64 = 5_000 * 100;
const QUOTA: u64 = 2_000 * 100;
const HOSPITAL_BILL: u64 = 650 * 100;
const PHARMACY_BILL: u64 = 180 * 100;
const REFUND: u64 = 150 * 100;
const LAST_BILL: u64 = 50 * 100;

/// The two people of the story, and the number of its current step.
struct Family {
    client: Client,
    daughter: String,
    father: String,
    step: usize,
}

/// The ids that the demo shows in the console afterwards.
pub struct StoryIds {
    /// The father's payment at the hospital.
    pub payment: String,
    pub daughter: String,
}

/// The ids of the father's two payments.
struct Payments {
    stay: String,
    medicine: String,
}

/// The expected state of the father's quota, in fen.
struct Quota<'a> {
    relation: &'a str,
    unused: u64,
    used: u64,
}

/// Tells the story and checks every balance on the way.
pub async fn tell(client: &Client, seed: u64, narrator: &mut Narrator) -> Result<StoryIds, CliError> {
    let mut rng = SmallRng::seed_from_u64(seed ^ 0xFA41);
    let daughter = person(&mut rng);
    let father = person(&mut rng);
    let mut family = Family { client: client.clone(), daughter, father, step: 0 };
    let relation = family.bind(narrator).await?;
    let Payments { stay, medicine } = family.spend(narrator, &relation).await?;
    family.refund(narrator, &relation, &stay).await?;
    family.release(narrator, &relation, &medicine).await?;
    family.check_obligations(narrator).await?;
    Ok(StoryIds { payment: stay, daughter: family.daughter })
}

/// Sends a call that is expected to be done.
pub async fn done<V: Verb>(call: Call<V>) -> Result<Receipt, CliError> {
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

impl Family {
    fn as_daughter(&self) -> Client {
        self.client.acting_as(Caller::person(&self.daughter))
    }

    fn as_institution(&self, institution: &str) -> Client {
        self.client.acting_as(Caller::institution(institution))
    }

    fn step(&mut self, narrator: &Narrator, text: impl AsRef<str>) {
        self.step += 1;
        narrator.line(format!("{:2}. {}", self.step, text.as_ref()));
    }

    /// They are insured, and she gives him a quota.
    async fn bind(&mut self, narrator: &mut Narrator) -> Result<String, CliError> {
        let daughter = self.daughter.clone();
        let father = self.father.clone();
        let suzhou = self.client.acting_as(Caller::agency(SUZHOU));
        let henan = self.client.acting_as(Caller::agency(ZHENGZHOU));
        done(suzhou.enrol_person(&daughter, Insurance::Employee, SUZHOU)).await?;
        done(henan.enrol_person(&father, Insurance::Resident, ZHENGZHOU)).await?;
        self.step(narrator, tr!("Enrolment: the daughter as an employee in Suzhou (310), her father as a resident in Zhengzhou, Henan (390)."));
        done(suzhou.credit_account(&daughter, yuan(CREDIT), month_of(node::platform::clock::time_of_day())))
            .await?;
        self.step(narrator, tr!("Suzhou credits {} to her personal account. He has none.", yuan(CREDIT)));
        self.check_balances(narrator, CREDIT, 0, None).await?;
        let proposed = done(self.as_daughter().propose_relation(&daughter, &father, Kinship::Parent)).await?;
        let relation = proposed.relation().unwrap_or_default().to_owned();
        self.step(
            narrator,
            tr!(
                "She binds her father alone, as since October 2026, and both wallets open: relation {relation}.",
                relation
            ),
        );
        done(self.as_daughter().set_quota(&relation, yuan(QUOTA))).await?;
        self.step(
            narrator,
            tr!("She sets a quota of {}: frozen in her account, for him alone.", yuan(QUOTA)),
        );
        self.check_balances(
            narrator,
            CREDIT - QUOTA,
            QUOTA,
            Some(Quota { relation: &relation, unused: QUOTA, used: 0 }),
        )
        .await?;
        Ok(relation)
    }

    /// He pays at a hospital and at a pharmacy. Returns both settlements.
    async fn spend(&mut self, narrator: &mut Narrator, relation: &str) -> Result<Payments, CliError> {
        let institution = hospital(ZHENGZHOU);
        let paid =
            done(self.as_institution(&institution).settle(&self.father, &institution, yuan(HOSPITAL_BILL)))
                .await?;
        let settled = paid.settled().cloned().unwrap_or_default();
        let stay = settled.payment.clone();
        self.step(
            narrator,
            tr!(
                "He pays {} at the hospital {place}: {}.",
                yuan(HOSPITAL_BILL),
                institution,
                describe_parts(&settled)
            ),
        );
        let sender = self.client.decision_record(&stay).await?.value.sender.unwrap_or_default().name;
        let what = tr!("the ledger names the certificate that has sent it: {sender}", sender);
        narrator.check(&what, sender == "gateway/41", &sender);
        let mut unused = QUOTA - HOSPITAL_BILL;
        self.check_balances(
            narrator,
            CREDIT - QUOTA,
            unused,
            Some(Quota { relation, unused, used: HOSPITAL_BILL }),
        )
        .await?;

        let institution = pharmacy(ZHENGZHOU);
        let call = self.as_institution(&institution).settle(&self.father, &institution, yuan(PHARMACY_BILL));
        let paid = done(call.clone()).await?;
        let again = done(call).await?;
        let settled = paid.settled().cloned().unwrap_or_default();
        let medicine = settled.payment.clone();
        self.step(
            narrator,
            tr!(
                "He pays {} at the pharmacy {place}: {}.",
                yuan(PHARMACY_BILL),
                institution,
                describe_parts(&settled)
            ),
        );
        self.step(
            narrator,
            tr!("The pharmacy's line drops, so it sends the same request again (same request id)."),
        );
        let is_same = again.repeated && (again.index, again.place) == (paid.index, paid.place);
        narrator.check(
            &tr!("the answer is the first one, remembered; nothing is paid twice"),
            is_same,
            format!("{again:?}"),
        );
        unused -= PHARMACY_BILL;
        self.check_balances(
            narrator,
            CREDIT - QUOTA,
            unused,
            Some(Quota { relation, unused, used: HOSPITAL_BILL + PHARMACY_BILL }),
        )
        .await?;
        Ok(Payments { stay, medicine })
    }

    /// The hospital refunds a part.
    async fn refund(&mut self, narrator: &mut Narrator, relation: &str, stay: &str) -> Result<(), CliError> {
        let refunded =
            done(self.as_institution(&hospital(ZHENGZHOU)).refund(stay).only(yuan(REFUND))).await?;
        let to_quota =
            refunded.refunded().is_some_and(|refunded| refunded.legs.iter().all(|leg| leg.to_quota));
        self.step(narrator, tr!("The hospital refunds {}: a test was not done.", yuan(REFUND)));
        narrator.check(
            &tr!("the relation lives, so it goes back to the quota"),
            to_quota,
            format!("{refunded:?}"),
        );
        let unused = QUOTA - HOSPITAL_BILL - PHARMACY_BILL + REFUND;
        self.check_balances(
            narrator,
            CREDIT - QUOTA,
            unused,
            Some(Quota { relation, unused, used: QUOTA - unused }),
        )
        .await
    }

    /// She releases the relation. A later refund goes to her account.
    async fn release(
        &mut self,
        narrator: &mut Narrator,
        relation: &str,
        medicine: &str,
    ) -> Result<(), CliError> {
        let unused = QUOTA - HOSPITAL_BILL - PHARMACY_BILL + REFUND;
        done(self.as_daughter().release_relation(relation)).await?;
        self.step(
            narrator,
            tr!("She releases the relation: the {} that he did not use are hers again.", yuan(unused)),
        );
        let mut available = CREDIT - QUOTA + unused;
        self.check_balances(
            narrator,
            available,
            0,
            Some(Quota { relation, unused: 0, used: QUOTA - unused }),
        )
        .await?;

        let institution = hospital(ZHENGZHOU);
        let call = self
            .as_institution(&institution)
            .settle(&self.father, &institution, yuan(LAST_BILL))
            .all_or_nothing();
        let outcome = call.send().await?;
        self.step(narrator, tr!("He tries to pay {} more, all or nothing.", yuan(LAST_BILL)));
        match &outcome {
            Outcome::Refused(refused) => {
                narrator.check(&tr!("refused: {}", reason(refused.reason)), true, "");
            }
            Outcome::Done(_) | Outcome::Reversed { .. } | Outcome::Unknown(_) => {
                narrator.check(&tr!("refused"), false, format!("{outcome:?}"))
            }
        }

        let institution = pharmacy(ZHENGZHOU);
        let refunded = done(self.as_institution(&institution).refund(medicine)).await?;
        let to_account =
            refunded.refunded().is_some_and(|refunded| refunded.legs.iter().all(|leg| !leg.to_quota));
        self.step(narrator, tr!("The pharmacy takes the medicine back: {}.", yuan(PHARMACY_BILL)));
        narrator.check(
            &tr!("the relation is over, so the money goes to her account"),
            to_account,
            format!("{refunded:?}"),
        );
        available += PHARMACY_BILL;
        self.check_balances(narrator, available, 0, None).await
    }

    /// Prints the debt that is left between the two areas.
    async fn check_obligations(&mut self, narrator: &mut Narrator) -> Result<(), CliError> {
        let month = month_of(node::platform::clock::time_of_day());
        let pages = self.client.obligations(&month).payer("32").payee("41");
        let rows = pages.all().await?;
        let between_areas =
            rows.iter().filter(|row| row.payer == SUZHOU && row.payee == area_of(&hospital(ZHENGZHOU)));
        let owed: Vec<String> =
            between_areas.map(|row| format!("{} − {} = {}", row.charged, row.refunded, row.owed)).collect();
        let expected = [
            format!("{} − {} = {}", yuan(HOSPITAL_BILL), yuan(REFUND), yuan(HOSPITAL_BILL - REFUND)),
            format!("{} − {} = 0.00", yuan(PHARMACY_BILL), yuan(PHARMACY_BILL)),
        ];
        self.step(
            narrator,
            tr!(
                "For {month} Suzhou owes Zhengzhou: hospital {}; pharmacy {}.",
                month,
                expected[0],
                expected[1]
            ),
        );
        narrator.check(&tr!("the obligations say the same"), owed == expected, format!("{owed:?}"));
        Ok(())
    }

    /// Prints her account and his quota, and checks them.
    async fn check_balances(
        &self,
        narrator: &mut Narrator,
        available: u64,
        frozen: u64,
        quota: Option<Quota<'_>>,
    ) -> Result<(), CliError> {
        let person = self.client.person(&self.daughter).await?.value;
        let account = person.account.unwrap_or_default();
        let mut observed = tr!("her account: available {}, frozen {}", account.available, account.reserved);
        let mut expected = tr!("her account: available {}, frozen {}", yuan(available), yuan(frozen));
        if let Some(Quota { relation, unused, used }) = quota {
            let relation = self.client.relation(relation).await?.value;
            observed += &tr!(" · his quota: {} left, {} used", relation.unused, relation.used);
            expected += &tr!(" · his quota: {} left, {} used", yuan(unused), yuan(used));
        }
        narrator.check(&expected, observed == expected, &observed);
        Ok(())
    }
}

/// Describes the parts of a settlement.
fn describe_parts(settled: &client::v1::Settled) -> String {
    let legs: Vec<&str> = settled.legs.iter().map(|leg| leg.amount.as_str()).collect();
    tr!("own account {}, her quota {}, cash {}", settled.own, legs.join(" + "), settled.cash)
}
