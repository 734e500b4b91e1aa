//! The story in the terminal. Each step is checked in Jiangsu's book and in the ledger.

use super::book::OPENING_BALANCE_FEN;
use super::family::{Family, done};
use super::hospital::TillAnswer;
use super::narrator::Narrator;
use super::parties::Parties;
use super::roles::GATEWAY;
use crate::cli_error::{CliError, Exit};
use client::Side;
use client::v1::{ApplicationState, DeclineReason};
use node::host::clock::time_of_day;
use testbed::cluster::CONVERGE_TIMEOUT;
use workload::{month_of, yuan};

/// Amounts of the story, in fen. The fund pays as much as the father's share, so a fee is twice that.
const QUOTA_FEN: u64 = 2_000 * 100;
const UNAFFORDABLE_QUOTA_FEN: u64 = 9_000 * 100;
const PATIENT_SHARE_FEN: u64 = 650 * 100;
const CANCELLED_SHARE_FEN: u64 = 180 * 100;

/// The daughter's account in Jiangsu's book, and the rest of her father's quota in the ledger, in fen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct FamilyBalances {
    balance: i64,
    frozen: i64,
    unused: i64,
}

impl FamilyBalances {
    fn expected(spent: u64, frozen: u64, unused: u64) -> FamilyBalances {
        FamilyBalances {
            balance: OPENING_BALANCE_FEN - spent.cast_signed(),
            frozen: frozen.cast_signed(),
            unused: unused.cast_signed(),
        }
    }
}

struct Story<'a> {
    parties: &'a Parties,
    narrator: &'a mut Narrator,
    family: Family,
    relation: String,
}

/// Tells the story. Returns the id of the father's payment.
pub async fn tell(parties: &Parties, narrator: &mut Narrator) -> Result<String, CliError> {
    let family = Family::enrol(parties).await?;
    let relation = family.bind().await?;
    let mut story = Story { parties, narrator, family, relation };
    story.apply().await?;
    let payment = story.pay().await?;
    story.cancel().await?;
    story.release().await?;

    let month = month_of(time_of_day());
    let owed = parties.owed_to_zhengzhou(&month).await?;
    let what = tr!("Suzhou owes Zhengzhou {} for {month}", yuan(PATIENT_SHARE_FEN), month);
    narrator.check(&what, owed == i128::from(PATIENT_SHARE_FEN), spreadsheet::yuan::format_grouped(owed));
    Ok(payment)
}

/// Enrols a family with a funded, unused quota, for the visitor's own payments.
pub async fn family_with_quota(parties: &Parties) -> Result<Family, CliError> {
    let family = Family::enrol(parties).await?;
    family.apply(&family.bind().await?, yuan(QUOTA_FEN)).await?;
    Ok(family)
}

impl Story<'_> {
    async fn apply(&mut self) -> Result<(), CliError> {
        let answer = self.family.apply(&self.relation, yuan(UNAFFORDABLE_QUOTA_FEN)).await?;
        let what = tr!(
            "she applies for a quota of {} yuan, and Jiangsu's book declines: she has only {}",
            yuan(UNAFFORDABLE_QUOTA_FEN),
            yuan(OPENING_BALANCE_FEN.cast_unsigned())
        );
        self.check(
            &what,
            answer.reason() == DeclineReason::BalanceExceeded,
            FamilyBalances::expected(0, 0, 0),
        )
        .await?;

        let answer = self.family.apply(&self.relation, yuan(QUOTA_FEN)).await?;
        let what =
            tr!("she applies for {}: the book freezes it, and the bridge funds his quota", yuan(QUOTA_FEN));
        self.check(
            &what,
            answer.state() == ApplicationState::Funded,
            FamilyBalances::expected(0, QUOTA_FEN, QUOTA_FEN),
        )
        .await
    }

    /// Returns the id of the payment.
    async fn pay(&mut self) -> Result<String, CliError> {
        let Parties { auditor, hospital, .. } = self.parties;
        let (msgid, bill) = self.settle(PATIENT_SHARE_FEN).await?;
        let payments = auditor.payments(&self.family.father, Side::Beneficiary).all().await?;
        let payment =
            payments.into_iter().find(|payment| payment.bill == bill.setl_id).unwrap_or_default().payment;
        let sender = auditor.decision_record(&payment).await?.value.sender.unwrap_or_default().name;
        let is_right = bill.aid == i128::from(PATIENT_SHARE_FEN) && bill.cash == 0 && sender == GATEWAY.name;
        let after = FamilyBalances::expected(
            PATIENT_SHARE_FEN,
            QUOTA_FEN - PATIENT_SHARE_FEN,
            QUOTA_FEN - PATIENT_SHARE_FEN,
        );
        let what = tr!(
            "he pays {} at a hospital through Henan's gateway, and her book spends it",
            yuan(PATIENT_SHARE_FEN)
        );
        self.check(&what, is_right, after).await?;

        let again = hospital.settle(&msgid, &self.family.card, yuan(2 * PATIENT_SHARE_FEN)).await?;
        let what =
            tr!("the hospital sends the same message again: the same answer, and nothing is paid twice");
        self.check(&what, again == Some(bill), after).await?;
        Ok(payment)
    }

    async fn cancel(&mut self) -> Result<(), CliError> {
        let (_, bill) = self.settle(CANCELLED_SHARE_FEN).await?;
        // Wait until the book has the payment. After the refund, its figures would not show whether it has
        // booked both or neither.
        let spent = PATIENT_SHARE_FEN + CANCELLED_SHARE_FEN;
        let paid = FamilyBalances::expected(spent, QUOTA_FEN - spent, QUOTA_FEN - spent);
        let was_booked = self.wait_for_balances(paid).await? == paid;
        let cancel =
            async || self.parties.hospital.cancel(&self.family.card, &bill.setl_id).await.transpose();
        let cancelled = testbed::poll(CONVERGE_TIMEOUT, cancel).await.transpose()?;
        let is_right = was_booked && cancelled.is_some_and(|cancelled| cancelled.aid == -bill.aid);
        let what = tr!(
            "the hospital cancels another payment of {}, and her book gets it back",
            yuan(CANCELLED_SHARE_FEN)
        );
        self.check(
            &what,
            is_right,
            FamilyBalances::expected(
                PATIENT_SHARE_FEN,
                QUOTA_FEN - PATIENT_SHARE_FEN,
                QUOTA_FEN - PATIENT_SHARE_FEN,
            ),
        )
        .await
    }

    async fn release(&mut self) -> Result<(), CliError> {
        done(self.family.phone.release_relation(&self.relation)).await?;
        let what = tr!(
            "she ends the relation: the book unfreezes {}, and the refund of {} stays frozen for a week",
            yuan(QUOTA_FEN - PATIENT_SHARE_FEN - CANCELLED_SHARE_FEN),
            yuan(CANCELLED_SHARE_FEN)
        );
        self.check(&what, true, FamilyBalances::expected(PATIENT_SHARE_FEN, CANCELLED_SHARE_FEN, 0)).await
    }

    /// Settles a fee with aid, and returns the message id and the bill. On a busy machine, the gateway may
    /// time out and settle the share in cash. In that case, this tries again with a new bill.
    async fn settle(&self, share: u64) -> Result<(String, TillAnswer), CliError> {
        let hospital = &self.parties.hospital;
        let attempt = async || {
            let msgid = hospital.new_msgid();
            let bill = hospital.settle(&msgid, &self.family.card, yuan(2 * share)).await;
            bill.map(|bill| bill.filter(|bill| bill.aid > 0).map(|bill| (msgid, bill))).transpose()
        };
        let settled = testbed::poll(CONVERGE_TIMEOUT, attempt).await;
        settled.unwrap_or_else(|| Err(CliError::new(Exit::Refused, tr!("a step of the story was refused"))))
    }

    /// Checks that a step had the right answer, and that the money is where it belongs once the bridge has
    /// booked it.
    async fn check(
        &mut self,
        what: &str,
        is_answer_right: bool,
        expected: FamilyBalances,
    ) -> Result<(), CliError> {
        let observed = self.wait_for_balances(expected).await?;
        self.narrator.check(what, is_answer_right && observed == expected, format!("{observed:?}"));
        Ok(())
    }

    /// Waits for the expected figures. If they do not come, returns the present ones.
    async fn wait_for_balances(&self, expected: FamilyBalances) -> Result<FamilyBalances, CliError> {
        let is_booked = async || self.read_balances().await.ok().filter(|money| *money == expected);
        match testbed::poll(CONVERGE_TIMEOUT, is_booked).await {
            Some(money) => Ok(money),
            None => self.read_balances().await,
        }
    }

    async fn read_balances(&self) -> Result<FamilyBalances, CliError> {
        let balances = self.parties.auditor.balances(&self.family.father).await?.value;
        let unused = spreadsheet::yuan::parse(&balances.received_unused).unwrap_or(0) as i64;
        let account = self.parties.jiangsu.book.account(&self.family.daughter);
        Ok(FamilyBalances { balance: account.balance, frozen: account.frozen, unused })
    }
}
