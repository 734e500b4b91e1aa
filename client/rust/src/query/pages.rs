//! Lists that are read page by page.

mod lists;

use super::{Read, querying};
use crate::connect::Client;
use crate::error::Error;
use crate::retry::RetryError;
use proto::v1 as pb;
use std::time::Duration;
use tokio::time::Instant;
use tonic::transport::Channel;

/// A list that is read page by page. Each page may be read at a later log index, and may be empty although
/// more follow. A list of a month takes it as "2026-10".
#[derive(Clone, Debug)]
#[must_use = "pages are read by `next` or `all`"]
pub struct Pages<Q> {
    client: Client,
    question: Q,
    ended: bool,
}

/// A query for a list.
pub trait PagedQuestion: Clone + Send + Sync {
    /// The type of a row.
    type Row: Send;

    #[doc(hidden)]
    fn size(&mut self, rows: u32);
    #[doc(hidden)]
    fn turn(&mut self, token: String);
    #[doc(hidden)]
    fn ask(
        self,
        client: &Client,
        channel: Channel,
        limit: Duration,
    ) -> impl Future<Output = Result<Page<Self::Row>, tonic::Status>> + Send;
}

#[doc(hidden)]
pub type Page<R> = (Option<pb::ReplyHeader>, Vec<R>, String);

impl<Q: PagedQuestion> Pages<Q> {
    /// Sets the number of rows of a page. The default is 100.
    pub fn page_size(mut self, rows: u32) -> Pages<Q> {
        self.question.size(rows);
        self
    }

    /// Returns the next page, or none after the last one.
    pub async fn next(&mut self) -> Result<Option<Read<Vec<Q::Row>>>, Error> {
        if self.ended {
            return Ok(None);
        }
        let deadline = Instant::now() + self.client.settings.deadline;
        let client = &self.client;
        let question = &self.question;
        let attempts = client.call_with_retries(deadline, async |channel, timeout| {
            question.clone().ask(client, channel, timeout).await
        });
        let (header, rows, token) = attempts.await.map_err(RetryError::into_error)?;
        self.ended = token.is_empty();
        self.question.turn(token);
        Ok(Some(Read::of(header, rows)))
    }

    /// Returns the rows of all pages.
    pub async fn all(mut self) -> Result<Vec<Q::Row>, Error> {
        let mut rows = Vec::new();
        while let Some(page) = self.next().await? {
            rows.extend(page.value);
        }
        Ok(rows)
    }
}

/// Filters for lists that have a payer and a payee.
macro_rules! owed {
    ($question:ident) => {
        impl Pages<pb::$question> {
            /// Keeps only payers in this province.
            pub fn payer(mut self, province: impl Into<String>) -> Self {
                self.question.payer_province = province.into();
                self
            }

            /// Keeps only payees in this province.
            pub fn payee(mut self, province: impl Into<String>) -> Self {
                self.question.payee_province = province.into();
                self
            }

            /// Keeps only rows with this area as payer or payee. The agency of an area must name its own.
            pub fn area(mut self, area: impl Into<String>) -> Self {
                self.question.area = area.into();
                self
            }
        }
    };
}

owed!(ListObligationsRequest);
owed!(ListClearingRequest);

impl Pages<pb::ListClearingRequest> {
    /// Keeps only lines with a payer or a payee in this province.
    pub fn province(mut self, province: impl Into<String>) -> Self {
        self.question.province = province.into();
        self
    }
}

/// The filter for lists about what areas pay their institutions.
macro_rules! paid {
    ($($question:ident),*) => {$(
        impl Pages<pb::$question> {
            /// Names the province that pays by its two digits, or one area by its six. It is required.
            pub fn paid_by(mut self, office: impl Into<String>) -> Self {
                let office = office.into();
                if office.len() == 2 {
                    self.question.province = office;
                } else {
                    self.question.area = office;
                }
                self
            }
        }
    )*};
}

paid!(ListPaymentRunsRequest, ListPayeeAccountsRequest, ListDisbursementsRequest, ListReductionsRequest);

impl Pages<pb::ListRelationsRequest> {
    /// Lists the relations and proposals that have ended instead.
    pub fn ended(mut self) -> Self {
        self.question.ended = true;
        self
    }
}

impl Pages<pb::ListBillsRequest> {
    /// Keeps only bills with this present amount, aid or part of a relative, in yuan.
    pub fn amount(mut self, amount: impl Into<String>) -> Self {
        self.question.amount = amount.into();
        self
    }
}

impl Pages<pb::ListMovementsRequest> {
    /// Also lists the money that stays inside one area.
    pub fn with_local(mut self) -> Self {
        self.question.with_local = true;
        self
    }

    /// Keeps only the recoveries of the reader's own areas, and their reversals.
    pub fn recoveries(mut self) -> Self {
        self.question.recoveries = true;
        self
    }

    /// Keeps only movements with a payer or a payee in this province.
    pub fn province(mut self, province: impl Into<String>) -> Self {
        self.question.province = province.into();
        self
    }

    /// Keeps only movements with this area as payer or payee. The agency of an area must name its own.
    pub fn area(mut self, area: impl Into<String>) -> Self {
        self.question.area = area.into();
        self
    }
}
