//! Reads a month from the nodes, and writes its statement. The command and the desk share this.

use crate::data::{ClosedMonth, CrossBorder, Owner, Span, StateDigest, StatementData};
use crate::error::{BuildError, invalid};
use crate::payees::{MonthTotals, Standing};
use crate::{PAGE_ROWS, Report, StatementWriter};
use client::{Client, PagedQuestion, Pages};
use ledger::digest::Digest;
use ledger::query::clearing::Obligation;
use ledger::{Area, Month};
use proto::v1::{self, Reason};
use serde_json::Value;
use spreadsheet::yuan;
use std::collections::BTreeMap;
use std::iter::successors;
use std::path::Path;
use std::time::Duration;
use tonic::Code;

/// The timeout for reading one page.
const PAGE_TIMEOUT: Duration = Duration::from_secs(30);

/// What to do if the month is not closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpenMonthPolicy {
    /// Write a preliminary statement.
    Allow,
    Refuse,
}

/// Writes the statement of a province or of an area for a month to a folder. It blocks its thread while it
/// writes.
pub async fn build(
    client: &Client,
    month: Month,
    owner: Owner,
    open_month: OpenMonthPolicy,
    dir: &Path,
) -> Result<(StatementData, Report), BuildError> {
    let client = client.within(PAGE_TIMEOUT).attempting(PAGE_TIMEOUT);
    let mut reader = MonthReader { client, month, owner, read_indexes: None };
    let data = reader.data(open_month).await?;
    let mut statement = StatementWriter::create(data.clone(), dir)?;
    reader.copy_movements(&data, &mut statement).await?;
    statement.standing = Standing::read(&reader.client, month, owner).await?;
    Ok((data, statement.finish()?))
}

/// Reads one month of a province or of an area.
struct MonthReader {
    client: Client,
    month: Month,
    owner: Owner,
    /// The first and the last log index of the answers.
    read_indexes: Option<Span<u64>>,
}

#[derive(Default)]
struct MonthObligations {
    /// The obligations of the statement's owner.
    own: Vec<Obligation>,
    /// The number of obligations read.
    count: u64,
    /// The digest of all obligations read.
    digest: Digest,
}

/// The identity of the ledger from which a statement is read.
struct LedgerIdentity {
    cluster: String,
    state_digest: StateDigest,
}

/// Returns the period if it is closed. Otherwise, returns none or fails, as `open_month` says.
fn closed_period(
    period: Option<v1::Period>,
    open_month: OpenMonthPolicy,
) -> Result<Option<v1::Period>, BuildError> {
    match period {
        Some(period) if period.closed_at.is_some() => Ok(Some(period)),
        _ if open_month == OpenMonthPolicy::Allow => Ok(None),
        Some(_) => Err(BuildError::Closing),
        None => Err(BuildError::Open),
    }
}

/// Adds up the movements of a month for the payees of the owner's areas.
///
/// # Errors
/// The nodes do not answer, or refuse the reader.
pub async fn month_totals(client: &Client, month: Month, owner: Owner) -> Result<MonthTotals, BuildError> {
    let area = owner.area.map(|area| area.to_string()).unwrap_or_default();
    let movements = client.movements(wire::format_month(month)).province(owner.province.to_string());
    let mut pages = movements.area(area).with_local().page_size(PAGE_ROWS);
    let mut totals = MonthTotals::default();
    while let Some(page) = pages.next().await? {
        for message in &page.value {
            let movement = wire::movement_from_proto(message).map_err(invalid)?;
            if owner.contains(movement.payee) {
                totals.add(&movement);
            }
        }
    }
    Ok(totals)
}

/// The days of a month, such as `2026-10-03`.
pub fn days_of(month: Month) -> Vec<String> {
    let days = successors(Some(month.start().day()), |day| Some(day.next()));
    days.take_while(|day| day.month() == month).map(wire::format_day).collect()
}

impl MonthReader {
    async fn data(&mut self, open_month: OpenMonthPolicy) -> Result<StatementData, BuildError> {
        let period = closed_period(self.period().await?, open_month)?;
        let obligations = self.obligations().await?;
        let closed = match period {
            Some(period) => Some(self.closed_month(period, &obligations).await?),
            None => None,
        };
        let position = self.cross_border_totals().await?;
        let is_consistent = self.read_indexes.is_none_or(Span::is_single);
        let LedgerIdentity { cluster, state_digest } = self.ledger_identity().await?;
        Ok(StatementData {
            month: self.month,
            owner: self.owner,
            cluster,
            read_indexes: self.read_indexes.unwrap_or_default(),
            state_digest,
            closed,
            obligations: obligations.own,
            is_consistent,
            position,
        })
    }

    fn movements(&self) -> client::Pages<v1::ListMovementsRequest> {
        self.client.movements(self.month()).province(self.province()).area(self.area())
    }

    async fn copy_movements(
        &self,
        data: &StatementData,
        statement: &mut StatementWriter,
    ) -> Result<(), BuildError> {
        let mut pages = self.movements().with_local().page_size(PAGE_ROWS);
        while let Some(page) = pages.next().await? {
            for message in &page.value {
                let movement = wire::movement_from_proto(message).map_err(invalid)?;
                // In an open month, skip movements that came after the sums were read. The next statement has
                // them.
                let is_read = data.closed.is_some() || movement.position.index <= data.read_indexes.last;
                if is_read && self.involves_owner(movement.payer, movement.payee) {
                    statement.write_movement(&movement)?;
                }
            }
        }
        Ok(())
    }

    fn month(&self) -> String {
        wire::format_month(self.month)
    }

    fn province(&self) -> String {
        self.owner.province.to_string()
    }

    /// The filter by area. Empty for a province.
    fn area(&self) -> String {
        self.owner.area.map(|area| area.to_string()).unwrap_or_default()
    }

    /// True if the payer or the payee belongs to the owner. Older nodes do not filter by area themselves.
    fn involves_owner(&self, payer: Area, payee: Area) -> bool {
        self.owner.contains(payer) || self.owner.contains(payee)
    }

    /// The state of the month. None if it is open.
    async fn period(&self) -> Result<Option<v1::Period>, BuildError> {
        match self.client.period(self.month()).await {
            Ok(period) => Ok(Some(period.value)),
            Err(client::Error::Absent { .. }) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// Reads all obligations of the month. An area reads only its own.
    async fn obligations(&mut self) -> Result<MonthObligations, BuildError> {
        let mut found = MonthObligations::default();
        let mut pages = self.client.obligations(self.month()).area(self.area()).page_size(PAGE_ROWS);
        while let Some(messages) = self.next_page(&mut pages).await? {
            for message in &messages {
                let (month, obligation) = wire::obligation_from_proto(message).map_err(invalid)?;
                let Obligation { payer, payee, usage, record } = obligation;
                found.digest = found.digest.plus(record.digest(month, payer, payee, usage));
                found.count += 1;
                if self.involves_owner(payer, payee) {
                    found.own.push(obligation);
                }
            }
        }
        Ok(found)
    }

    /// Reads the lines of a closed month.
    async fn closed_month(
        &mut self,
        period: v1::Period,
        obligations: &MonthObligations,
    ) -> Result<ClosedMonth, BuildError> {
        let at = period.closed_at.ok_or_else(|| invalid("a closed month without the time of its closing"))?;
        let mut closed = ClosedMonth {
            at: wire::stamp_from_proto("closed_at", &at).map_err(invalid)?,
            digest: period.digest,
            recomputed_digest: wire::format_digest(obligations.digest),
            obligations: period.obligations.into(),
            obligations_read: obligations.count,
            lines: Vec::new(),
            disputes: BTreeMap::new(),
        };
        let lines = self.client.clearing(self.month()).province(self.province()).area(self.area());
        let mut pages = lines.page_size(PAGE_ROWS);
        while let Some(lines) = self.next_page(&mut pages).await? {
            for line in &lines {
                closed.add(line).ok_or_else(|| invalid("an invalid clearing line"))?;
            }
        }
        closed.lines.retain(|line| self.involves_owner(line.payer, line.payee));
        Ok(closed)
    }

    /// The payables and receivables of the province across its border.
    async fn cross_border_totals(&mut self) -> Result<CrossBorder, BuildError> {
        let positions = self.client.positions(self.month()).await?;
        self.note_read_index(positions.index);
        let code = self.province();
        let Some(position) = positions.value.iter().find(|position| position.province == code) else {
            return Ok(CrossBorder::default());
        };
        let fen = |amount| yuan::parse(amount).ok_or_else(|| invalid("an invalid amount"));
        Ok(CrossBorder { payable: fen(&position.owes)?, receivable: fen(&position.is_owed)? })
    }

    /// The cluster's id, and a digest of the state. It is the digest at the last read index if the node still
    /// has it, or else the newest one. An area gets none.
    async fn ledger_identity(&self) -> Result<LedgerIdentity, BuildError> {
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        if self.owner.area.is_some() {
            let server = self.json("/v1/server").await?;
            return Ok(LedgerIdentity {
                cluster: text(&server["cluster"]),
                state_digest: StateDigest::default(),
            });
        }

        // The index 0 asks for the newest digest.
        let mut status = Value::Null;
        for index in [self.read_indexes.unwrap_or_default().last, 0] {
            status = self.json(&format!("/v1/cluster?local=true&digest_index={index}")).await?;
            if !text(&status["nodes"][0]["digest"]).is_empty() {
                break;
            }
        }
        let node = &status["nodes"][0];
        let index = text(&node["digest_index"]).parse().unwrap_or_default();
        let state_digest = StateDigest { hex: text(&node["digest"]), index };
        Ok(LedgerIdentity { cluster: text(&status["cluster"]), state_digest })
    }

    /// Sends a GET to the HTTP API. Unlike a generated client on the bare channel, this tells the node which
    /// staff member is asking.
    async fn json(&self, path: &str) -> Result<Value, BuildError> {
        let response = self.client.get_json(path).await?;
        let body: Value = serde_json::from_slice(response.body()).map_err(invalid)?;
        if response.status().is_success() {
            return Ok(body);
        }
        let is_denied = matches!(response.status().as_u16(), 401 | 403);
        Err(BuildError::Node(client::Error::Rejected {
            code: if is_denied { Code::PermissionDenied } else { Code::Unknown },
            reason: body["error"]["reason"].as_str().and_then(Reason::from_str_name),
            message: body["error"]["message"].as_str().unwrap_or_default().into(),
        }))
    }

    /// Reads the next page of a list, and notes its log index.
    async fn next_page<Q: PagedQuestion>(
        &mut self,
        pages: &mut Pages<Q>,
    ) -> Result<Option<Vec<Q::Row>>, BuildError> {
        let Some(page) = pages.next().await? else { return Ok(None) };
        self.note_read_index(page.index);
        Ok(Some(page.value))
    }

    fn note_read_index(&mut self, index: u64) {
        self.read_indexes = Some(self.read_indexes.map_or(Span::of(index), |span| span.including(index)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_month_that_is_being_closed_is_told_from_an_open_one() {
        let begun = Some(v1::Period::default());
        assert!(matches!(closed_period(begun, OpenMonthPolicy::Refuse), Err(BuildError::Closing)));
        assert!(matches!(closed_period(None, OpenMonthPolicy::Refuse), Err(BuildError::Open)));
        assert!(matches!(closed_period(None, OpenMonthPolicy::Allow), Ok(None)));
    }
}
