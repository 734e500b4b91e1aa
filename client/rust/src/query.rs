//! Queries with three levels of consistency.
//!
//! The API describes the queries for one record, and for lists that come in pages. Their methods are
//! generated from it: see `records` and `pages/lists`. The others are written here.

mod accounts;
mod pages;
mod reconcile;
mod records;

pub use accounts::{Accounts, BookAccounts, Keeper};
pub use pages::{PagedQuestion, Pages};
pub use reconcile::{Payee, Reconciliation};

use crate::connect::Client;
use crate::error::Error;
use crate::outcome::{self, ItemResult, Outcome};
use crate::request::Prepared;
use crate::retry::RetryError;
use crate::unary::MAX_RESPONSE_BYTES;

use proto::v1::query_client::QueryClient;
use proto::v1::{self as pb, Premium};
use std::time::Duration;
use tokio::time::Instant;
use tonic::Status;
use tonic::transport::Channel;

/// An answer with its origin.
#[derive(Clone, Debug, PartialEq)]
pub struct Read<T> {
    /// The answer.
    pub value: T,
    /// The log index at which the answer was true.
    pub index: u64,
    /// The time since the node last heard from the leader.
    pub age: Duration,
    /// The node that answered.
    pub node: u64,
}

/// How much of a list a query returns.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Detail {
    RowsAndTotals,
    TotalsOnly,
}

/// The index in a header, or 0 without a header.
pub(crate) fn reply_index(header: Option<&pb::ReplyHeader>) -> u64 {
    header.map_or(0, |header| header.index)
}

impl<T> Read<T> {
    fn of(header: Option<pb::ReplyHeader>, value: T) -> Read<T> {
        let header = header.unwrap_or_default();
        Read { value, index: header.index, age: Duration::from_millis(header.age_ms), node: header.node }
    }
}

impl<T> Read<Option<T>> {
    /// Returns the record of a response. A node reports a missing record as an error, so an empty response is
    /// unexpected.
    fn found(self, name: &str) -> Result<Read<T>, Error> {
        let message = match name {
            "person" | "balances" => "no such person".to_owned(),
            "relation" => "no such relation".to_owned(),
            "payment" => "no such settlement".to_owned(),
            name => format!("no such {name}"),
        };
        let value = self.value.ok_or(Error::Absent { message: message.into() })?;
        Ok(Read { value, index: self.index, age: self.age, node: self.node })
    }
}

/// Sends a query: its method, and the part of the answer that is returned.
macro_rules! ask {
    ($client:ident.$method:ident($request:expr) -> $part:ident) => {{
        let deadline = Instant::now() + $client.settings.deadline;
        let request = $request;
        let attempts = $client.call_with_retries(deadline, async |channel, timeout| {
            Ok(querying(channel).$method($client.request(request.clone(), timeout)).await?.into_inner())
        });
        let response = attempts.await.map_err(RetryError::into_error)?;
        Read::of(response.header, response.$part)
    }};
}
use ask;

/// Creates the generated client for queries to one node.
fn querying(channel: Channel) -> QueryClient<Channel> {
    QueryClient::new(channel).max_decoding_message_size(MAX_RESPONSE_BYTES)
}

impl Client {
    /// An institution's payments with a reference, the newest first. At most 16 are found.
    pub async fn find_payment(
        &self,
        institution: impl Into<String>,
        reference: impl Into<String>,
    ) -> Result<Read<Vec<pb::Payment>>, Error> {
        let institution = institution.into();
        let reference = reference.into();
        let request = pb::FindPaymentRequest { institution, reference, consistency: self.consistency.into() };
        Ok(ask!(self.find_payment(request) -> payments))
    }

    /// What happened to a bill. The issuer is an institution's code, or for a premium the two digits of the
    /// province.
    pub async fn bill(
        &self,
        issuer: impl Into<String>,
        bill: impl Into<String>,
    ) -> Result<Read<pb::BillRecord>, Error> {
        let request = pb::GetBillRequest {
            issuer: issuer.into(),
            bill: bill.into(),
            consistency: self.consistency.into(),
        };
        ask!(self.get_bill(request) -> bill).found("bill")
    }

    /// True if a bill of an institution has revisions.
    pub async fn is_revised(
        &self,
        institution: impl Into<String>,
        bill: impl Into<String>,
    ) -> Result<Read<bool>, Error> {
        let request = pb::FindPaymentRequest {
            institution: institution.into(),
            reference: bill.into(),
            consistency: self.consistency.into(),
        };
        Ok(ask!(self.find_payment(request) -> is_revised))
    }

    /// The last restore, with the provinces that are still catching up. None if the ledger was never
    /// restored.
    pub async fn restore(&self) -> Result<Read<Option<pb::Restore>>, Error> {
        self.restore_for("").await
    }

    /// The same, with the bills that an institution has reported as lost.
    pub async fn restore_for(
        &self,
        institution: impl Into<String>,
    ) -> Result<Read<Option<pb::Restore>>, Error> {
        let request = pb::GetRestoreRequest {
            institution: institution.into(),
            consistency: self.consistency.into(),
            ..Default::default()
        };
        Ok(ask!(self.get_restore(request) -> restore))
    }

    /// The same, with the checklist of a province.
    pub async fn restore_in(&self, province: impl Into<String>) -> Result<Read<Option<pb::Restore>>, Error> {
        let request = pb::GetRestoreRequest {
            province: province.into(),
            consistency: self.consistency.into(),
            ..Default::default()
        };
        Ok(ask!(self.get_restore(request) -> restore))
    }

    /// The provinces whose lost bills are not back yet. A patient may have paid in any of them.
    pub async fn provinces_without_bills(&self) -> Result<Vec<String>, Error> {
        let mut provinces = Vec::new();
        for province in self.restore().await?.value.unwrap_or_default().catching_up {
            let checklist = self.restore_in(&province).await?.value.and_then(|restore| restore.checklist);
            if checklist.is_some_and(|checklist| !checklist.has_bills) {
                provinces.push(province);
            }
        }
        Ok(provinces)
    }

    /// The fingerprints of the pseudonymisation keys that are in use.
    pub async fn person_keys(&self) -> Result<Read<pb::PersonKeys>, Error> {
        let request = pb::GetPersonKeysRequest { consistency: self.consistency.into() };
        ask!(self.get_person_keys(request) -> keys).found("keys")
    }

    /// The whole answer of [`find_payment`](Client::find_payment), which also says if the bill may be lost.
    pub async fn find_bill(
        &self,
        institution: impl Into<String>,
        bill: impl Into<String>,
    ) -> Result<pb::FindPaymentResponse, Error> {
        let request = pb::FindPaymentRequest {
            institution: institution.into(),
            reference: bill.into(),
            consistency: self.consistency.into(),
        };
        let deadline = Instant::now() + self.settings.deadline;
        let attempts = self.call_with_retries(deadline, async |channel, timeout| {
            Ok(querying(channel).find_payment(self.request(request.clone(), timeout)).await?.into_inner())
        });
        attempts.await.map_err(RetryError::into_error)
    }

    /// If the ledger was restored, the time after which it may have lost payments. The institution must be
    /// registered.
    pub async fn lost_after(
        &self,
        institution: impl Into<String>,
    ) -> Result<Read<Option<std::time::SystemTime>>, Error> {
        let institution = institution.into();
        let request = pb::FindPaymentRequest {
            institution,
            reference: "-".into(),
            consistency: self.consistency.into(),
        };
        let Read { value, index, age, node } = ask!(self.find_payment(request) -> lost_after);
        Ok(Read { value: value.and_then(|time| time.try_into().ok()), index, age, node })
    }

    /// The money that would pay a person's bill now, and the obstacles of the sources that would pay nothing.
    /// Without an institution, the bill is one of the person's own area.
    pub async fn spendable(
        &self,
        person: impl Into<String>,
        institution: Option<&str>,
    ) -> Result<Read<pb::Spendable>, Error> {
        let person = person.into();
        let institution = institution.unwrap_or_default().to_owned();
        let request = pb::GetSpendableRequest { person, institution, consistency: self.consistency.into() };
        ask!(self.get_spendable(request) -> spendable).found("spendable")
    }

    /// The credit, funding or debit that has used a reference in an area. Fails with [`Error::Absent`] if
    /// none has.
    pub async fn booking(
        &self,
        area: impl Into<String>,
        reference: impl Into<String>,
    ) -> Result<Read<pb::Booking>, Error> {
        let area = area.into();
        let reference = reference.into();
        let request = pb::GetBookingRequest { area, reference, consistency: self.consistency.into() };
        ask!(self.get_booking(request) -> booking).found("booking")
    }

    /// The current policy. A policy is always set as a whole, so change this one and
    /// [`set_policy`](Client::set_policy) it.
    pub async fn policy(&self) -> Result<Read<pb::Policy>, Error> {
        let request = pb::GetPolicyRequest { consistency: self.consistency.into() };
        ask!(self.get_policy(request) -> policy).found("policy")
    }

    /// An area's tariffs for a premium of a year. None before the first tariff. Then no premium can be paid.
    pub async fn tariff(
        &self,
        area: impl Into<String>,
        premium: Premium,
        year: u16,
    ) -> Result<Read<Option<pb::TariffVersion>>, Error> {
        let area = area.into();
        let premium = premium.into();
        let year = year.into();
        let request = pb::GetTariffRequest { area, premium, year, consistency: self.consistency.into() };
        Ok(ask!(self.get_tariff(request) -> current))
    }

    /// The holidays and extra working days of a year.
    pub async fn calendar(&self, year: u16) -> Result<Read<pb::Calendar>, Error> {
        let request = pb::GetCalendarRequest { year: year.into(), consistency: self.consistency.into() };
        ask!(self.get_calendar(request) -> calendar).found("calendar")
    }

    /// The cross-province obligations and claims of all provinces for a month. The answer says if
    /// the month is closed.
    pub async fn positions(
        &self,
        month: impl Into<String>,
    ) -> Result<Read<Vec<pb::ProvincePosition>>, Error> {
        let request = pb::ListPositionsRequest { month: month.into(), consistency: self.consistency.into() };
        Ok(ask!(self.list_positions(request) -> positions))
    }

    /// A province's prepayment fund, with the part that the current month uses.
    pub async fn fund(&self, province: impl Into<String>) -> Result<Read<pb::Fund>, Error> {
        self.fund_in(province, "").await
    }

    /// A province's prepayment fund, with the part that a month ("2026-10") uses.
    pub async fn fund_in(
        &self,
        province: impl Into<String>,
        month: impl Into<String>,
    ) -> Result<Read<pb::Fund>, Error> {
        let province = province.into();
        let month = month.into();
        let request = pb::GetFundRequest { province, month, consistency: self.consistency.into() };
        ask!(self.get_fund(request) -> fund).found("fund")
    }

    /// The published report from January to a month ("2024-10").
    pub async fn statistics(&self, until: impl Into<String>) -> Result<Read<pb::Statistics>, Error> {
        let request = pb::GetStatisticsRequest { until: until.into(), consistency: self.consistency.into() };
        ask!(self.get_statistics(request) -> statistics).found("report")
    }

    /// Returns those of at most 1,000 persons whom any agency has enrolled. Only agencies and their staff may
    /// ask.
    pub async fn find_enrolled(&self, persons: Vec<String>) -> Result<Read<Vec<pb::Enrolled>>, Error> {
        let request = pb::FindEnrolledRequest { persons, consistency: self.consistency.into() };
        let deadline = Instant::now() + self.settings.deadline;
        let attempts = self.call_with_retries(deadline, async |channel, timeout| {
            let response =
                querying(channel).find_enrolled(self.request(request.clone(), timeout)).await?.into_inner();
            Ok(Read::of(response.header, response.enrolled))
        });
        attempts.await.map_err(RetryError::into_error)
    }

    /// Tells whether relatives may pay a patient's bill. The node answers without the leader, whatever the
    /// consistency. If `age_ms` in the header is above [`proto::MAX_DONOR_CHECK_AGE_MS`], ask another node.
    pub async fn check_donors(&self, person: impl Into<String>) -> Result<pb::CheckDonorsResponse, Error> {
        let request = pb::CheckDonorsRequest { person: person.into() };
        let deadline = Instant::now() + self.settings.deadline;
        let attempts = self.call_with_retries(deadline, async |channel, timeout| {
            Ok(querying(channel).check_donors(self.request(request.clone(), timeout)).await?.into_inner())
        });
        attempts.await.map_err(RetryError::into_error)
    }

    /// Returns the outcome that a transaction would have now (预结算), without changing anything. See
    /// [`Call::forecast`](crate::Call::forecast).
    pub async fn forecast(&self, prepared: &Prepared) -> Result<Read<Outcome>, Error> {
        prepared.check_size()?;
        let transaction = prost::Message::decode(prepared.bytes.clone()).map_err(|error| {
            Error::Malformed { field: "transaction".into(), problem: error.to_string().into() }
        })?;
        let request =
            pb::ForecastRequest { transaction: Some(transaction), consistency: self.consistency.into() };
        let deadline = Instant::now() + self.settings.deadline;
        let attempts = self.call_with_retries(deadline, async |channel, timeout| {
            let response =
                querying(channel).forecast(self.request(request.clone(), timeout)).await?.into_inner();
            match response.result.and_then(|result| outcome::from_proto(prepared.request, result)) {
                Some(ItemResult::Final(outcome)) => Ok(Read::of(response.header, outcome)),
                _ => Err(Status::unknown("the answer is not about this transaction")),
            }
        });
        attempts.await.map_err(RetryError::into_error)
    }
}
