//! Examines the rules that only applications have: floors, areas and blocks.

use super::{Examination, TEST_AMOUNT_FEN, TestAccount};
use crate::call::Action;
use crate::error::Result;
use crate::http::book::{Call, Decision};
use client::v1::DeclineReason;
use program::tr;
use proto::text;

const BELOW_FLOOR: Decision = Decision::Refused(DeclineReason::BelowFloor);

impl Examination<'_> {
    fn application(&self, amount: i64, area: Option<u32>) -> Call {
        let area = area.map(|area| area.to_string());
        Call { is_application: true, area, ..self.call(Action::Freeze, amount) }
    }

    pub(super) async fn try_applications(&mut self, account: &TestAccount, spent: i64) -> Result<()> {
        self.set_figures(0, spent).await?;
        self.try_area(account.area).await?;
        self.try_floor(account).await?;
        self.try_closed_account(account).await
    }

    /// An application that names another area of the province is declined.
    async fn try_area(&mut self, area: Option<u32>) -> Result<()> {
        let Some(area) = area else {
            self.findings.push(tr!("areas: NOT EXAMINED; name that of the test account with --area"));
            return Ok(());
        };
        let province = area / 10_000 * 10_000;
        let other = if area / 100 % 100 == 1 { province + 200 } else { province + 100 };
        let fault = text!("/freeze accepts an application that names another area than that of the account");
        let declined = Decision::Refused(DeclineReason::Other);
        self.expect_no_change(&self.application(TEST_AMOUNT_FEN, Some(other)), declined, fault).await?;
        self.findings.push(tr!("areas: an application for another area is declined"));
        Ok(())
    }

    /// An application can take everything above the floor, and no fen more.
    async fn try_floor(&mut self, account: &TestAccount) -> Result<()> {
        let free = self.figures.balance - self.figures.frozen;
        let has_floor = match account.floor.map(|floor| floor.fen().cast_signed()) {
            Some(floor @ 1..) => {
                let fault = text!(
                    "/freeze lets an application go below the floor: does the book read `is_application`?"
                );
                self.expect_success(&self.application(free - floor, account.area)).await?;
                self.expect_no_change(&self.application(1, account.area), BELOW_FLOOR, fault).await?;
                true
            }
            _ => match self.send(&self.application(free, account.area)).await? {
                BELOW_FLOOR => true,
                Decision::Done if self.figures.frozen == self.figures.balance => false,
                _ => {
                    self.fault(text!("/freeze does not freeze the amount of an application"));
                    false
                }
            },
        };
        self.findings.push(if has_floor {
            tr!("floors: an application must leave the floor, and other calls need not")
        } else {
            tr!("floors: NOT EXAMINED; give the test account a floor, and name it with --floor")
        });
        Ok(())
    }

    /// Checks that a closed account declines applications, and books everything else. It needs no money,
    /// because the test starts with a refund.
    async fn try_closed_account(&mut self, account: &TestAccount) -> Result<()> {
        let Some(person) = &account.closed_account else {
            self.findings
                .push(tr!("closed and blocked accounts: NOT EXAMINED; name one with --closed-account"));
            return Ok(());
        };
        let Some(mut closed) = Examination::begin(self.book, person).await? else {
            self.fault(text!("the book does not find the closed account"));
            return Ok(());
        };
        match &self.figures.account_id {
            None => self
                .findings
                .push(tr!("account_id: the book gives none, so accounts are told apart by their balances")),
            name if *name == closed.figures.account_id => {
                self.fault(text!("two accounts have the same `account_id`"))
            }
            Some(_) => {
                self.findings.push(tr!("account_id: it stays the same, and differs between two accounts"))
            }
        }
        let spent = closed.figures.spent;
        closed.set_figures(0, spent - TEST_AMOUNT_FEN).await?;
        let blocked = Decision::Refused(DeclineReason::AccountBlocked);
        let fault = text!("/freeze accepts an application: does the book read `is_application`?");
        closed.expect_no_change(&closed.application(TEST_AMOUNT_FEN, account.area), blocked, fault).await?;
        closed.set_figures(0, spent).await?;
        self.faults.extend(closed.faults.into_iter().map(|fault| text!("in the closed account: {}", fault)));
        self.findings
            .push(tr!("closed and blocked accounts: they decline applications, and book all other calls"));
        Ok(())
    }
}
