//! The accounts of an area or a province, and what a province's own book must show, as of one log index.

use super::{Detail, Read, querying};
use crate::connect::Client;
use crate::error::{Error, classify};
use crate::retry::{RetryError, describe};
use proto::v1::{self as pb, list_accounts_request};
use std::time::Duration;
use tokio::time::{Instant, timeout};
use tonic::{Request, Status, Streaming};

/// The timeout for the next message. A node writes a checkpoint before the first message, and then sends one
/// every few seconds.
const MESSAGE_TIMEOUT: Duration = Duration::from_secs(120);

/// The area or province whose accounts are listed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Keeper {
    /// An area, by its six digits.
    Area(String),
    /// All areas of a province, by its two digits.
    Province(String),
}

/// A list of accounts that is being read. All its rows and its totals are true at one log index.
#[derive(Debug)]
pub struct Accounts {
    header: Option<pb::ReplyHeader>,
    stream: Streaming<pb::ListAccountsResponse>,
    /// The rows that were not returned yet.
    rows: Vec<pb::AccountRow>,
    totals: Option<pb::AccountTotals>,
}

/// A stream of the amounts that a province's book must show for its accounts. All rows are as of one log
/// index.
#[derive(Debug)]
pub struct BookAccounts {
    /// The latest message, with the rows that were not returned yet.
    part: pb::ListBookAccountsResponse,
    stream: Streaming<pb::ListBookAccountsResponse>,
}

impl Client {
    /// Begins to list the accounts of an area or a province, in the order in which their owners were
    /// enrolled.
    pub async fn accounts(&self, keeper: Keeper) -> Result<Accounts, Error> {
        self.list_accounts(keeper, Detail::RowsAndTotals).await
    }

    /// Returns only the number and the sums of these accounts. The node still reads all of them, so this may
    /// take longer than the client's deadline.
    pub async fn account_totals(&self, keeper: Keeper) -> Result<Read<pb::AccountTotals>, Error> {
        let mut accounts = self.list_accounts(keeper, Detail::TotalsOnly).await?;
        while accounts.next().await?.is_some() {}
        Read::of(accounts.header, accounts.totals).found("totals")
    }

    async fn list_accounts(&self, keeper: Keeper, detail: Detail) -> Result<Accounts, Error> {
        let keeper = Some(match keeper {
            Keeper::Area(code) => list_accounts_request::Keeper::Area(code),
            Keeper::Province(code) => list_accounts_request::Keeper::Province(code),
        });
        let totals_only = detail == Detail::TotalsOnly;
        let request = pb::ListAccountsRequest { keeper, totals_only, consistency: self.consistency.into() };
        let attempts =
            self.call_with_retries(Instant::now() + self.settings.deadline, async |channel, timeout| {
                let request = self.list_request(request.clone(), timeout);
                Ok(querying(channel).list_accounts(request).await?.into_inner())
            });
        let stream = attempts.await.map_err(RetryError::into_error)?;
        let mut accounts = Accounts { header: None, stream, rows: Vec::new(), totals: None };
        accounts.receive().await?;
        Ok(accounts)
    }

    /// Begins to list what the own book of a province ("32") must show: every account that the province keeps
    /// or has kept.
    pub async fn book_accounts(&self, province: impl Into<String>) -> Result<BookAccounts, Error> {
        let request =
            pb::ListBookAccountsRequest { province: province.into(), consistency: self.consistency.into() };
        let attempts =
            self.call_with_retries(Instant::now() + self.settings.deadline, async |channel, timeout| {
                let request = self.list_request(request.clone(), timeout);
                Ok(querying(channel).list_book_accounts(request).await?.into_inner())
            });
        let mut stream = attempts.await.map_err(RetryError::into_error)?;
        Ok(BookAccounts { part: next_message(&mut stream).await?, stream })
    }

    /// The request for a list. Only the beginning of the list has a timeout.
    fn list_request<M>(&self, message: M, timeout: Duration) -> Request<M> {
        let mut request = self.request(message, timeout);
        request.metadata_mut().remove("grpc-timeout");
        request
    }
}

impl Accounts {
    /// The log index of the list. It has everything up to this index, and nothing after it.
    pub fn index(&self) -> u64 {
        super::reply_index(self.header.as_ref())
    }

    /// Returns the next rows, or none after the last ones. Call this at least every two minutes, or the node
    /// aborts the list.
    ///
    /// Fails with [`Error::NoAnswer`] if the list breaks off. No other node can continue it, because it has
    /// another index: discard the rows, and begin again.
    pub async fn next(&mut self) -> Result<Option<Vec<pb::AccountRow>>, Error> {
        while self.rows.is_empty() && self.totals.is_none() {
            self.receive().await?;
        }
        if self.rows.is_empty() {
            return Ok(None);
        }
        Ok(Some(std::mem::take(&mut self.rows)))
    }

    /// The number and the sums of all rows. They are known once [`next`](Accounts::next) has returned none.
    pub fn totals(&self) -> Option<&pb::AccountTotals> {
        self.totals.as_ref()
    }

    async fn receive(&mut self) -> Result<(), Error> {
        let message = next_message(&mut self.stream).await?;
        self.header = self.header.or(message.header);
        self.rows = message.rows;
        self.totals = message.totals;
        Ok(())
    }
}

impl BookAccounts {
    /// The log index of the list. It has everything up to this index, and nothing after it.
    pub fn index(&self) -> u64 {
        super::reply_index(self.part.header.as_ref())
    }

    /// True if the province's accounts are externally held at that index.
    pub fn is_outside(&self) -> bool {
        self.part.outside
    }

    /// Returns the next rows, or none after the last ones. It must be called as often as [`Accounts::next`],
    /// and fails in the same way.
    pub async fn next(&mut self) -> Result<Option<Vec<pb::BookAccount>>, Error> {
        while self.part.rows.is_empty() && !self.part.last {
            self.part = next_message(&mut self.stream).await?;
        }
        let rows = std::mem::take(&mut self.part.rows);
        Ok(if rows.is_empty() { None } else { Some(rows) })
    }
}

/// Waits for the next message of a list that is not complete.
async fn next_message<M>(stream: &mut Streaming<M>) -> Result<M, Error> {
    let status = match timeout(MESSAGE_TIMEOUT, stream.message()).await {
        Ok(Ok(Some(message))) => return Ok(message),
        Ok(Ok(None)) => Status::unavailable("the list ended without totals"),
        Ok(Err(status)) => status,
        Err(_) => Status::unavailable("the list does not go on"),
    };
    if classify(&status).is_retryable {
        return Err(Error::NoAnswer { cause: describe(&status) });
    }
    Err(Error::of(&status))
}
