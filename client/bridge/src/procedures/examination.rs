//! `check`: examines the four procedures and the province's own payment on a test account.
//!
//! Procedures report no figures, so the free money is measured by freezing as much as they allow. Every call
//! is rolled back, except for the freeze that the province's own payment must see.

use super::account::Obstacle;
use super::calls::{self, Answer, OnRefusal};
use super::database::{Connection, Parameter};
use super::durability;
use crate::call::Action::{self, Freeze, GiveBack, Spend, Unfreeze};
use crate::error::{BridgeError, Exit, Result};
use crate::examination::{self, MIN_BALANCE, TEST_AMOUNT_FEN, TestAccount, unsuitable_account};
use client::RequestId;
use client::v1::DeclineReason;
use program::tr;
use proto::amount::format_signed;
use proto::{Text, text};

/// The number of binary digits of the largest amount that can be measured. That is more than a million yuan.
const AMOUNT_BITS: u32 = 27;
/// The reference prefixes of an ordinary call, and of an application, to which blocks and the floor apply.
const ORDINARY_PREFIX: &str = "gongji:K";
const APPLICATION_PREFIX: &str = "gongji:A:check";

fn fault(what: Text) -> BridgeError {
    BridgeError::new(Exit::Differs, what)
        .next(text!("docs/alternatives/bridge-procedures.md has the rules, under \"Procedures\""))
}

struct Examination<'a> {
    database: &'a mut Connection,
    person: &'a str,
}

/// Fails at the first fault, and otherwise prints a line for each rule. It leaves nothing frozen.
pub async fn examine(
    database: &mut Connection,
    account: &TestAccount,
    print: &impl Fn(String),
) -> Result<()> {
    let mut open = Examination::begin(database, &account.person).await?;
    // A check that was killed may have left its freeze.
    open.commit_max_amount(Unfreeze).await?;
    let balance = open.measure().await?;
    print(tr!(
        "test account: {} yuan; if it has 100 times as much, the book takes fen for yuan",
        format_signed(balance)
    ));
    let floor = account.floor.map_or(0, |floor| floor.fen().cast_signed());
    if balance < MIN_BALANCE + floor {
        return Err(unsuitable_account(text!("the test account has too little money")));
    }
    if open.measure().await? != balance {
        return Err(durability::not_durable_error(text!(
            "keep the book in tables with transactions: a rollback has not undone a freeze"
        )));
    }

    open.try_calls(balance).await?;
    print(tr!("calls: each moves the right amount, and takes no more than is there"));
    if floor > 0 {
        open.try_floor(balance, floor).await?;
        print(tr!("floors: an application must leave the floor, and other calls need not"));
    } else {
        print(tr!("floors: NOT EXAMINED; give the test account a floor, and name it with --floor"));
    }
    if let Some(command) = &account.pay_command {
        open.try_frozen_money(command, balance).await?;
        print(tr!("frozen money: the province's own payment does not take it"));
    }
    if let Some(person) = &account.closed_account {
        Examination::begin(database, person).await?.try_closed_account().await?;
        print(tr!("closed and blocked accounts: they decline applications, and book all other calls"));
    } else {
        print(tr!("closed and blocked accounts: NOT EXAMINED; name one with --closed-account"));
    }
    Ok(())
}

impl<'a> Examination<'a> {
    async fn begin(database: &'a mut Connection, person: &'a str) -> Result<Examination<'a>> {
        // The book may find an account by an id in capitals, too.
        let id = person.trim().to_ascii_lowercase();
        let sql = "SELECT amount FROM gongji_accounts WHERE person = ?";
        if !database.query(sql, &[Parameter::Text(&id)]).await?.is_empty() {
            return Err(unsuitable_account(text!("a bridge books this account")));
        }
        Ok(Examination { database, person })
    }

    /// Makes a call in the open transaction. Returns true if it was done, and false if it was refused.
    async fn call(&mut self, action: Action, amount: i64, prefix: &str) -> Result<bool> {
        let reference = format!("{prefix}:{}", RequestId::fresh());
        let row = calls::row(self.person, action, amount, &reference, OnRefusal::Continue);
        let words = match calls::send(self.database, &[row]).await?.pop() {
            Some(Answer::Done) => return Ok(true),
            Some(Answer::NotDone(Obstacle::Refused(DeclineReason::AccountUnknown), _)) => {
                return Err(unsuitable_account(text!("the book has no such account")));
            }
            Some(Answer::NotDone(Obstacle::Refused(_), _)) => return Ok(false),
            Some(Answer::NotDone(_, words)) => words,
            _ => return Err(fault(text!("gongji_{action} has ended the transaction", action.word()))),
        };
        Err(fault(text!("gongji_{action} has failed for {reference}: {words}", action.word(), prefix, words)))
    }

    /// Begins a transaction, and freezes or unfreezes as much as the book allows. Returns that amount.
    async fn move_max_amount(&mut self, action: Action) -> Result<i64> {
        self.database.begin().await?;
        let mut sum = 0;
        for amount in (0..AMOUNT_BITS).rev().map(|bit| 1 << bit) {
            if self.call(action, amount, ORDINARY_PREFIX).await? {
                sum += amount;
            }
        }
        if self.call(action, 1, ORDINARY_PREFIX).await? {
            self.database.roll_back().await?;
            return Err(fault(text!("gongji_{} takes more than the test account has", action.word())));
        }
        Ok(sum)
    }

    async fn commit_max_amount(&mut self, action: Action) -> Result<()> {
        self.move_max_amount(action).await?;
        self.database.commit().await
    }

    /// The money that is not frozen.
    async fn measure(&mut self) -> Result<i64> {
        let free = self.move_max_amount(Freeze).await?;
        self.database.roll_back().await?;
        Ok(free)
    }

    /// Makes calls in a transaction that is rolled back. Each must be done exactly if the account has the
    /// money for it.
    async fn try_calls(&mut self, balance: i64) -> Result<()> {
        let calls = [
            (Freeze, balance),
            (Spend, balance + 1),
            (Unfreeze, balance + 1),
            (Spend, TEST_AMOUNT_FEN),
            (Freeze, 1),
            (Unfreeze, balance - TEST_AMOUNT_FEN + 1),
            (GiveBack, TEST_AMOUNT_FEN),
            (Freeze, 1),
            (Unfreeze, balance),
            (Unfreeze, 1),
            (Spend, 1),
            (Freeze, balance + 1),
            (Freeze, balance),
        ];
        let mut free = balance;
        let mut frozen = 0;
        self.database.begin().await?;
        for (action, amount) in calls {
            let (next_free, next_frozen) = match action {
                Freeze => (free - amount, frozen + amount),
                Spend => (free, frozen - amount),
                GiveBack => (free, frozen + amount),
                Unfreeze => (free + amount, frozen - amount),
            };
            let is_done = self.call(action, amount, ORDINARY_PREFIX).await?;
            if is_done != (next_free >= 0 && next_frozen >= 0) {
                return Err(fault(text!(
                    "gongji_{action} gives the wrong answer for {amount} yuan, after calls that must have left {free} free and {frozen} frozen",
                    action.word(),
                    format_signed(amount),
                    format_signed(free),
                    format_signed(frozen)
                )));
            }
            if is_done {
                free = next_free;
                frozen = next_frozen;
            }
        }
        durability::check_transaction(self.database).await?;
        self.database.roll_back().await
    }

    /// An application can take everything above the floor, and no fen more.
    async fn try_floor(&mut self, balance: i64, floor: i64) -> Result<()> {
        self.database.begin().await?;
        if !self.call(Freeze, balance - floor, APPLICATION_PREFIX).await?
            || self.call(Freeze, 1, APPLICATION_PREFIX).await?
        {
            return Err(fault(text!("gongji_freeze does not stop an application exactly at the floor")));
        }
        self.database.roll_back().await
    }

    /// Checks that a closed account declines applications, and books everything else. It needs no money,
    /// because the test starts with a refund.
    async fn try_closed_account(&mut self) -> Result<()> {
        self.database.begin().await?;
        let calls = [
            (GiveBack, ORDINARY_PREFIX),
            (Unfreeze, ORDINARY_PREFIX),
            (Freeze, APPLICATION_PREFIX),
            (Freeze, ORDINARY_PREFIX),
            (Spend, ORDINARY_PREFIX),
        ];
        for (action, prefix) in calls {
            if self.call(action, TEST_AMOUNT_FEN, prefix).await? != (prefix == ORDINARY_PREFIX) {
                return Err(fault(text!(
                    "a closed account must decline applications, and book all other calls"
                )));
            }
        }
        self.database.roll_back().await
    }

    /// While everything is frozen, the province's own payment must fail. Afterwards it must work, or it
    /// proves nothing.
    async fn try_frozen_money(&mut self, command: &str, balance: i64) -> Result<()> {
        self.commit_max_amount(Freeze).await?;
        let paid = examination::pay(command).await;
        self.commit_max_amount(Unfreeze).await?;
        paid?;
        if self.measure().await? < balance {
            return Err(fault(text!("the province's own payment spends frozen money")));
        }
        examination::pay(command).await?;
        if self.measure().await? < balance { Ok(()) } else { Err(examination::ineffective_pay_command()) }
    }
}
