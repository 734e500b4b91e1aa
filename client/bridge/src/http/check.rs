//! `check`: examines a province's implementation of the four calls, on a test account.

mod applications;

use super::book::{Answer, Book, Call, Decision, Figures, MAX_REFERENCE_LENGTH, MAX_VERSION_LENGTH};
use super::bridge::Bridge;
use super::version::Version;
use crate::call::{Action, UNKNOWN_PERSON, reason_name};
use crate::error::{BridgeError, Exit, Result};
use crate::examination::{self, MIN_BALANCE, TEST_AMOUNT_FEN, TestAccount, unsuitable_account};
use crate::ledger::{check_ledger, ledger_error};
use crate::settings::{BookSettings, Settings};
use client::RequestId;
use client::v1::DeclineReason;
use futures::future::join_all;
use program::i18n::translate;
use program::tr;
use proto::amount::format_signed;
use proto::{Text, text};

/// The amount that stays frozen during most calls. Like `TEST_AMOUNT_FEN`, it exposes rounding through
/// floating point.
const TEST_FROZEN_FEN: i64 = 2 * TEST_AMOUNT_FEN;
const CONCURRENT_CALLS: usize = 8;
const BALANCE_EXCEEDED: Decision = Decision::Refused(DeclineReason::BalanceExceeded);

/// Tries everything that the bridge needs, and prints a line for each thing that works or is wrong.
pub async fn check(
    settings: &Settings,
    book: &BookSettings,
    account: Option<TestAccount>,
    print: impl Fn(String),
) -> Result<()> {
    print(tr!("settings: province {}", settings.province));
    let bridge = Bridge::new(settings, book)?;
    let mut faults = check_connection(&bridge, &print).await?;
    if let Some(account) = &account {
        faults.extend(Examination::run(&bridge.book, account, &print).await?);
    }
    if !faults.is_empty() {
        for fault in &faults {
            print(tr!("WRONG: {}", translate(fault)));
        }
        let what = text!("the book has {} faults", faults.len());
        return Err(
            BridgeError::new(Exit::Differs, what).next(text!("docs/province/bridge-calls.md has the rules"))
        );
    }

    check_ledger(settings, &bridge.ledger, &print).await?;
    bridge.ledger.client.feed(None).next().await.map_err(ledger_error)?;
    print(tr!("feed: open"));
    examination::conclude(account.as_ref(), &print)?;
    if account.is_some_and(|account| account.area.is_none()) {
        let what =
            text!("nothing shows that the book checks areas, so a wrong area could owe a quota's payments");
        return Err(
            BridgeError::new(Exit::Differs, what).next(text!("add --area with that of the test account"))
        );
    }
    Ok(())
}

/// Makes each call for a person without an account, and one without a certificate. Returns the faults.
async fn check_connection(bridge: &Bridge, print: &impl Fn(String)) -> Result<Vec<Text>> {
    let mut faults = Vec::new();
    for &action in Action::ALL {
        let answer = bridge.book.call(&Call { action, ..Call::read(UNKNOWN_PERSON) }).await?;
        if answer.account.is_some() {
            faults.push(text!(
                "/{} does not answer ACCOUNT_UNKNOWN for a person who has no account",
                action.word()
            ));
        }
    }

    let settings = &bridge.settings;
    if settings.plain {
        print(tr!("book: {}, WITHOUT TLS", settings.url));
        return Ok(faults);
    }
    let anonymous = BookSettings { cert_file: None, key_file: None, ..BookSettings::clone(settings) };
    if Book::open(&anonymous)?.read(UNKNOWN_PERSON).await.is_ok() {
        faults.push(text!("the book answers a caller without a certificate"));
    } else {
        print(tr!("book: {}, with mutual TLS", settings.url));
    }
    Ok(faults)
}

fn result_word(decision: Decision) -> &'static str {
    match decision {
        Decision::Done => "OK",
        Decision::VersionDiffers => "VERSION_DIFFERS",
        Decision::Refused(reason) => reason_name(Some(reason)),
    }
}

struct Examination<'a> {
    book: &'a Book,
    person: &'a str,
    /// The account as it was last read.
    figures: Figures,
    faults: Vec<Text>,
    /// A line for each rule that has held, or could not be examined.
    findings: Vec<String>,
}

impl<'a> Examination<'a> {
    async fn begin(book: &'a Book, person: &'a str) -> Result<Option<Examination<'a>>> {
        let Some(figures) = book.read(person).await? else { return Ok(None) };
        if Version::parse(&figures.version).is_some() {
            return Err(unsuitable_account(text!("a bridge books this account")));
        }
        Ok(Some(Examination { book, person, figures, faults: Vec::new(), findings: Vec::new() }))
    }

    /// Examines the calls, and leaves the account with nothing frozen. Returns the faults.
    async fn run(book: &Book, account: &TestAccount, print: &impl Fn(String)) -> Result<Vec<Text>> {
        let examination = Examination::begin(book, &account.person).await?;
        let mut examination =
            examination.ok_or_else(|| unsuitable_account(text!("the book has no such account")))?;
        let Figures { balance, spent, .. } = examination.figures;
        print(tr!(
            "test account: {} yuan; if it has 100 times as much, the book takes fen for yuan",
            format_signed(balance)
        ));
        if balance < MIN_BALANCE + account.floor.map_or(0, |floor| floor.fen().cast_signed()) {
            return Err(unsuitable_account(text!("the test account has too little money")));
        }

        let result = examination.examine(account, spent).await;
        let restored = examination.set_figures(0, spent).await;
        // A fault may be the reason why later calls have failed.
        if examination.faults.is_empty() {
            result.and(restored)?;
            print(tr!("calls: each is booked once, in order, and a refusal changes nothing"));
            examination.findings.into_iter().for_each(print);
            if account.pay_command.is_some() {
                print(tr!("frozen money: the province's own payment does not take it"));
            }
            print(tr!(
                "no check can show: that confirmed calls survive a crash, and that a person's next account keeps `spent`"
            ));
        }
        Ok(examination.faults)
    }

    async fn examine(&mut self, account: &TestAccount, spent: i64) -> Result<()> {
        for &action in Action::ALL {
            self.set_figures(TEST_FROZEN_FEN, spent).await?;
            self.try_call(action).await?;
            self.set_figures(TEST_FROZEN_FEN, spent).await?;
            self.try_refusals(action).await?;
            self.try_excess_amount(action, spent).await?;
            self.set_figures(TEST_FROZEN_FEN, spent).await?;
            self.try_races(action).await?;
        }
        self.try_long_version().await?;
        self.try_long_references().await?;
        self.try_applications(account, spent).await?;
        self.set_figures(self.figures.balance + self.figures.spent - spent, spent).await?;
        self.try_frozen_money(account.pay_command.as_deref(), spent).await
    }

    fn fault(&mut self, fault: Text) {
        if !self.faults.contains(&fault) {
            self.faults.push(fault);
        }
    }

    /// A new call for the account as it is.
    fn call(&self, action: Action, amount: i64) -> Call {
        let reference = format!("gongji:K:{}", RequestId::fresh());
        Call {
            action,
            person: self.person.into(),
            amount,
            is_application: false,
            area: None,
            expected_version: self.figures.version.clone(),
            version: reference.clone(),
            reference,
        }
    }

    async fn read(&mut self) -> Result<()> {
        let figures = self.book.read(self.person).await?;
        self.figures =
            figures.ok_or_else(|| BridgeError::new(Exit::Differs, text!("the book has no such account")))?;
        Ok(())
    }

    /// Makes a call, and reads the account afterwards.
    async fn send(&mut self, call: &Call) -> Result<Decision> {
        let Answer { decision, account } = self.book.call(call).await?;
        self.read().await?;
        if account.as_ref().is_some_and(|account| account.account_id != self.figures.account_id) {
            self.fault(text!("`account_id` is not the same in all answers about one account"));
        } else if account.as_ref() != Some(&self.figures) {
            self.fault(text!(
                "/{} answers with other figures than the account has afterwards",
                call.action.word()
            ));
        }
        Ok(decision)
    }

    async fn expect_success(&mut self, call: &Call) -> Result<()> {
        let path = call.action.word();
        let wanted = self.figures.after(call.action, call.amount, &call.version);
        let decision = self.send(call).await?;
        if decision != Decision::Done {
            self.fault(text!(
                "/{path} answers {result} to a call that it must do",
                path,
                result_word(decision)
            ));
        } else if self.figures.version != wanted.version {
            self.fault(text!("/{} does not store the version as it is", path));
        } else if self.figures != wanted {
            self.fault(text!("/{} changes balance, frozen or spent by the wrong amount", path));
        }
        Ok(())
    }

    /// Makes a call that must be answered with `wanted` and change nothing. Reports `fault` if the book
    /// executes it.
    async fn expect_no_change(&mut self, call: &Call, wanted: Decision, fault: Text) -> Result<()> {
        let path = call.action.word();
        let before = self.figures.clone();
        let decision = self.send(call).await?;
        if self.figures != before && decision == Decision::Done {
            self.fault(fault);
        } else if self.figures != before {
            self.fault(text!("/{} refuses a call, and changes the account all the same", path));
        } else if decision != wanted {
            self.fault(text!(
                "/{path} answers {result} where it must answer {wanted}",
                path,
                result_word(decision),
                result_word(wanted)
            ));
        }
        Ok(())
    }

    /// Gives the account these figures, by as few calls as possible.
    async fn set_figures(&mut self, frozen: i64, spent: i64) -> Result<()> {
        let unbooked = spent - self.figures.spent;
        if unbooked > self.figures.frozen {
            self.expect_success(&self.call(Action::Freeze, unbooked - self.figures.frozen)).await?;
        }
        if unbooked != 0 {
            let action = if unbooked > 0 { Action::Spend } else { Action::GiveBack };
            self.expect_success(&self.call(action, unbooked.abs())).await?;
        }
        let missing = frozen - self.figures.frozen;
        if missing != 0 {
            let action = if missing > 0 { Action::Freeze } else { Action::Unfreeze };
            self.expect_success(&self.call(action, missing.abs())).await?;
        }
        Ok(())
    }

    /// Checks that a call is executed once, and that a repeat has no effect, with either the old or the
    /// current version.
    async fn try_call(&mut self, action: Action) -> Result<()> {
        let twice = || text!("/{} books a repeated reference twice", action.word());
        let call = self.call(action, TEST_AMOUNT_FEN);
        self.expect_success(&call).await?;
        self.expect_no_change(&call, Decision::Done, twice()).await?;
        self.expect_success(&self.call(Action::Freeze, 0)).await?;
        let late = Call { reference: call.reference, ..self.call(action, TEST_AMOUNT_FEN) };
        self.expect_no_change(&late, Decision::Done, twice()).await
    }

    /// Checks that a call with a wrong expected version changes nothing, and does not use up its reference.
    async fn try_refusals(&mut self, action: Action) -> Result<()> {
        let path = action.word();
        let call = self.call(action, TEST_AMOUNT_FEN);
        for expected_version in [String::new(), self.figures.version.to_uppercase()] {
            if expected_version != self.figures.version {
                let stale = Call { expected_version, ..call.clone() };
                let fault = text!("/{} books a call whose expected version the account does not have", path);
                self.expect_no_change(&stale, Decision::VersionDiffers, fault).await?;
            }
        }

        self.repeat_refused(&call).await
    }

    /// Checks that a call for too much money changes nothing, and succeeds with the same reference once the
    /// money is there.
    async fn try_excess_amount(&mut self, action: Action, spent: i64) -> Result<()> {
        self.set_figures(TEST_FROZEN_FEN, spent).await?;
        let (amount, sufficient, fault) = match action {
            Action::Freeze => (
                self.figures.balance - self.figures.frozen + 1,
                0,
                text!("/freeze freezes more than the balance"),
            ),
            Action::Spend | Action::Unfreeze => (
                TEST_FROZEN_FEN + 1,
                TEST_FROZEN_FEN + 1,
                text!("/{} takes more than is frozen", action.word()),
            ),
            Action::GiveBack => return Ok(()),
        };
        let refused = self.call(action, amount);
        self.expect_no_change(&refused, BALANCE_EXCEEDED, fault).await?;
        if self.figures.version != refused.expected_version {
            return Ok(());
        }
        self.set_figures(sufficient, spent).await?;
        self.repeat_refused(&Call { reference: refused.reference, ..self.call(action, amount) }).await
    }

    async fn repeat_refused(&mut self, call: &Call) -> Result<()> {
        if self.figures.version == call.expected_version {
            let before = self.figures.clone();
            self.send(call).await?;
            if self.figures == before {
                self.fault(text!("/{} does not do a call that it has refused before", call.action.word()));
            }
        }
        Ok(())
    }

    /// Checks that at most one of several concurrent calls for one version is executed. Half of them share a
    /// reference.
    async fn try_races(&mut self, action: Action) -> Result<()> {
        let before = self.figures.clone();
        let repeated = self.call(action, 1);
        let calls: Vec<Call> = (0..CONCURRENT_CALLS)
            .map(|number| if number % 2 == 0 { repeated.clone() } else { self.call(action, 1) })
            .collect();
        // A book may answer with an error instead of waiting for the lock, so only the account counts.
        join_all(calls.iter().map(|call| self.book.call(call))).await;
        self.read().await?;
        if self.figures != before && self.figures != before.after(action, 1, &self.figures.version) {
            self.fault(text!(
                "/{} books several calls for one version if they come at the same time",
                action.word()
            ));
        }
        Ok(())
    }

    async fn try_long_version(&mut self) -> Result<()> {
        let call = self.call(Action::Freeze, 0);
        let version = format!("{:x<MAX_VERSION_LENGTH$}", call.version);
        self.expect_success(&Call { version, ..call }).await
    }

    /// Checks that the book distinguishes two references of maximum length that differ only in the last
    /// character.
    async fn try_long_references(&mut self) -> Result<()> {
        let stem =
            format!("{:0<width$}", self.call(Action::Freeze, 0).reference, width = MAX_REFERENCE_LENGTH - 1);
        self.expect_success(&Call { reference: format!("{stem}1"), ..self.call(Action::Freeze, 0) }).await?;
        let before = self.figures.clone();
        self.send(&Call { reference: format!("{stem}2"), ..self.call(Action::Freeze, 0) }).await?;
        if self.figures == before {
            self.fault(text!("the book does not keep all 64 characters of a reference"));
        }
        Ok(())
    }

    /// While everything is frozen, the province's own payment must fail. Afterwards it must work, or it
    /// proves nothing.
    async fn try_frozen_money(&mut self, pay_command: Option<&str>, spent: i64) -> Result<()> {
        let Some(command) = pay_command else { return Ok(()) };
        let before = self.figures.clone();
        self.pay(command).await?;
        if self.figures.balance < before.balance || self.figures.frozen < before.frozen {
            self.fault(text!("the province's own payment spends frozen money"));
            return Ok(());
        }

        self.set_figures(0, spent).await?;
        let before = self.figures.clone();
        self.pay(command).await?;
        if self.figures.balance >= before.balance {
            return Err(examination::ineffective_pay_command());
        }
        if self.figures != (Figures { balance: self.figures.balance, ..before }) {
            self.fault(text!("the province's own payment changes frozen, spent or the version"));
        }
        Ok(())
    }

    async fn pay(&mut self, command: &str) -> Result<()> {
        examination::pay(command).await?;
        self.read().await
    }
}
