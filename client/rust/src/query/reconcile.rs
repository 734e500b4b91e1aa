//! The reconciliation of a day (对账).

use super::{Detail, Read, querying};
use crate::connect::{Client, ConnectSettings};
use crate::error::Error;
use crate::retry::RetryError;

use proto::v1::{self as pb, reconcile_request};
use tokio::time::Instant;
use tonic::Status;

/// The payee whose payments are reconciled.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Payee {
    /// An institution, by its code.
    Institution(String),
    /// An area, by its six digits: all its institutions, and the premiums paid to the area.
    Area(String),
}

/// The payments and refunds of a day.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Reconciliation {
    /// Payments, refunds and reversed refunds, in the order of the log.
    pub rows: Vec<pb::ReconcileRow>,
    /// Their totals, by insurance, clearing type and flag.
    pub totals: Vec<pb::ReconcileTotal>,
    /// False if the day is not over and more may follow.
    pub day_over: bool,
}

impl Client {
    /// Returns the payments and refunds of a day ("2026-10-03") with their totals (对明细账). Large
    /// days need a longer deadline: see [`Client::within`].
    pub async fn reconcile(
        &self,
        payee: Payee,
        day: impl Into<String>,
    ) -> Result<Read<Reconciliation>, Error> {
        self.reconciliation(payee, day.into(), Detail::RowsAndTotals).await
    }

    /// Returns only the totals of a day ("2026-10-03") (对总账).
    pub async fn reconcile_totals(
        &self,
        payee: Payee,
        day: impl Into<String>,
    ) -> Result<Read<Vec<pb::ReconcileTotal>>, Error> {
        let Read { value, index, age, node } =
            self.reconciliation(payee, day.into(), Detail::TotalsOnly).await?;
        Ok(Read { value: value.totals, index, age, node })
    }

    async fn reconciliation(
        &self,
        payee: Payee,
        day: String,
        detail: Detail,
    ) -> Result<Read<Reconciliation>, Error> {
        let who = match payee {
            Payee::Institution(code) => reconcile_request::Who::Institution(code),
            Payee::Area(area) => reconcile_request::Who::Area(area),
        };
        let totals_only = detail == Detail::TotalsOnly;
        let request =
            pb::ReconcileRequest { who: Some(who), day, totals_only, consistency: self.consistency.into() };
        let deadline = Instant::now() + self.settings.deadline;
        // A day is read as a whole, so one attempt may use all the time until the deadline.
        let client = Client {
            settings: ConnectSettings { attempt_timeout: self.settings.deadline, ..self.settings },
            ..self.clone()
        };
        let attempts = client.call_with_retries(deadline, async |channel, timeout| {
            let mut stream =
                querying(channel).reconcile(self.request(request.clone(), timeout)).await?.into_inner();
            let mut reconciliation = Reconciliation::default();
            while let Some(part) = stream.message().await? {
                reconciliation.rows.extend(part.rows);
                if part.last {
                    reconciliation.totals = part.totals;
                    reconciliation.day_over = part.day_over;
                    return Ok(Read::of(part.header, reconciliation));
                }
            }
            Err(Status::unavailable("the day ended without totals"))
        });
        attempts.await.map_err(RetryError::into_error)
    }
}
