//! The parts of `check` that both kinds of book share to test the calls on a test account.

use crate::error::{BridgeError, Exit, Result};
use client::Yuan;
use program::tr;
use proto::{Text, text};
use std::process::Stdio;

/// The least balance of a test account above its floor, in fen.
pub const MIN_BALANCE: i64 = 100;
/// The amount of most test calls, in fen. A book that converts 0.29 yuan through floating point loses a fen.
pub const TEST_AMOUNT_FEN: i64 = 29;

/// The account on which the calls are tried.
#[derive(Clone, Debug)]
pub struct TestAccount {
    pub person: String,
    /// A shell command by which the province's own program pays from the account.
    pub pay_command: Option<String>,
    pub floor: Option<Yuan>,
    pub area: Option<u32>,
    /// The owner of another test account, which is closed or blocked.
    pub closed_account: Option<String>,
}

pub fn unsuitable_account(what: Text) -> BridgeError {
    BridgeError::new(Exit::Usage, what)
        .next(text!("name an account of the book with at least 1.00 yuan, whose owner is not in the ledger"))
}

/// Runs `--pay-command`. Its exit code is ignored, because the command may report a refused payment as an
/// error.
pub async fn pay(command: &str) -> Result<()> {
    let mut shell = tokio::process::Command::new("sh");
    shell.args(["-c", command]).stdin(Stdio::null()).stdout(Stdio::null());
    shell.status().await.map(drop).map_err(|error| {
        BridgeError::new(Exit::InputOutput, text!("cannot run --pay-command")).because(error)
    })
}

/// The error for a `--pay-command` that fails even with nothing frozen, and so proves nothing.
pub fn ineffective_pay_command() -> BridgeError {
    let what = text!("--pay-command pays nothing from the test account, even while nothing is frozen");
    BridgeError::new(Exit::Usage, what)
}

/// Ends a check that has found no fault. Fails unless it has tried the province's own payment on frozen
/// money.
pub fn conclude(account: Option<&TestAccount>, print: &impl Fn(String)) -> Result<()> {
    if account.is_some_and(|account| account.pay_command.is_some()) {
        return Ok(());
    }
    if account.is_none() {
        print(tr!("calls: NOT EXAMINED; name a test account with --account"));
    }
    print(tr!("frozen money: your own payments are NOT EXAMINED; name one with --pay-command"));
    let what =
        text!("nothing shows that your own payments leave frozen money alone, so it could be spent twice");
    Err(BridgeError::new(Exit::Differs, what)
        .next("gongji-bridge check --account PERSON --pay-command COMMAND"))
}
