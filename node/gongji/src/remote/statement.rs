//! Reads the data of a statement from a node.

use super::connect::{Connection, Nodes, connect};
use crate::cli_error::{CliError, Exit};
use client::trust::Purpose;
use ledger::digest::Digest;
use ledger::query::clearing::Obligation;
use ledger::{Area, Month, Stamp};
use node::wire;
use proto::v1::query_client::QueryClient;
use proto::v1::{self, Reason};
use spreadsheet::yuan;
use statement::data::{ClosedMonth, CrossBorder, Owner, Span, StateDigest, StatementData};
use statement::{Report, StatementWriter};
use std::collections::BTreeMap;
use std::path::Path;
use tonic::transport::Channel;
use tonic::{Code, Status};

/// The number of rows of one page.
const PAGE_ROWS: u32 = 1_000;
/// The name of all requests in errors.
const STEP: &str = "statement";

/// Reads all pages of a list: the method, its request, and a block for each answer.
macro_rules! pages {
    ($fetch:ident, $method:ident($request:expr), $reply:ident => $take:block) => {{
        let mut request = $request;
        loop {
            let answer = $fetch.query.$method(request.clone()).await;
            let $reply = answer.map_err($fetch.node.call_error(STEP))?.into_inner();
            request.page_token.clone_from(&$reply.next_page_token);
            $take
            if request.page_token.is_empty() {
                break;
            }
        }
    }};
}

/// What to do if the month is not closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpenMonth {
    /// Write a preliminary statement.
    Allow,
    Refuse,
}

/// Writes the statement of a province or of an area for a month to a folder.
pub async fn build(
    nodes: &Nodes,
    month: Month,
    owner: impl Into<Owner>,
    open_month: OpenMonth,
    out: &Path,
) -> Result<(StatementData, Report), CliError> {
    let node = connect(nodes, Purpose::Read).await?;
    StatementFetcher::new(node, month, owner.into()).build(open_month, out).await
}

/// Reads one month of a province or of an area.
struct StatementFetcher {
    node: Connection,
    query: QueryClient<Channel>,
    month: Month,
    owner: Owner,
    /// The first and the last log index of the answers.
    read_indexes: Option<Span<u64>>,
}

/// The obligations of a month.
#[derive(Default)]
struct MonthObligations {
    /// Those of the owner.
    own: Vec<Obligation>,
    /// The number of all that were read.
    count: u64,
    /// The digest of all that were read.
    digest: Digest,
}

/// The identity of the ledger from which a statement is read.
struct Origin {
    cluster: String,
    state_digest: StateDigest,
}

/// Returns the period if it is closed. Otherwise, returns none or fails, as `open_month` says.
fn closed_period(
    month: &str,
    period: Option<v1::Period>,
    open_month: OpenMonth,
) -> Result<Option<v1::Period>, CliError> {
    match period {
        Some(period) if period.closed_at.is_some() => Ok(Some(period)),
        _ if open_month == OpenMonth::Allow => Ok(None),
        Some(_) => Err(CliError::new(Exit::Refused, tr!("{month} is being closed", month))
            .because(tr!("a large month takes some seconds"))
            .next(tr!("repeat the command in a moment"))),
        None => Err(CliError::new(Exit::Refused, tr!("{month} is not closed", month))
            .because(tr!("a statement of an open month changes with every payment"))
            .next({
                let close = format!(r#"{{"caller":{{"national":{{}}}},"close_period":{{"month":"{month}"}}}}"#);
                tr!("gongji submit with {close} once the month is over, or --open for a preliminary statement", close)
            })),
    }
}

impl StatementFetcher {
    fn new(node: Connection, month: Month, owner: Owner) -> StatementFetcher {
        let query = node.bulk_queries();
        StatementFetcher { node, query, month, owner, read_indexes: None }
    }

    /// Reads the month and writes its statement.
    ///
    /// # Errors
    /// The month is not closed, the node does not answer, or a file cannot be written.
    async fn build(mut self, open_month: OpenMonth, dir: &Path) -> Result<(StatementData, Report), CliError> {
        let data = self.fetch_data(open_month).await?;
        let mut statement = StatementWriter::create(data.clone(), dir)?;
        let request = v1::ListMovementsRequest {
            month: wire::format_month(self.month),
            province: self.owner.province.to_string(),
            area: self.area(),
            page_size: PAGE_ROWS,
            ..Default::default()
        };
        pages!(self, list_movements(request), reply => {
            for message in &reply.movements {
                let movement = wire::movement_from_proto(message).map_err(|error| self.node.invalid_response(error))?;
                // Movements after the sums of an open month were read belong to the next statement.
                let is_read = data.closed.is_some() || movement.position.index <= data.read_indexes.last;
                if is_read && self.concerns(movement.payer, movement.payee) {
                    statement.write_movement(&movement)?;
                }
            }
        });
        Ok((data, statement.finish()?))
    }

    async fn fetch_data(&mut self, open_month: OpenMonth) -> Result<StatementData, CliError> {
        let period = closed_period(&wire::format_month(self.month), self.period().await?, open_month)?;
        self.read_indexes = None;
        let obligations = self.obligations().await?;
        let mut closed = None;
        if let Some(period) = period {
            let month = closed.insert(ClosedMonth {
                at: self.stamp(period.closed_at)?,
                digest: period.digest,
                recomputed_digest: wire::format_digest(obligations.digest),
                obligations: period.obligations.into(),
                obligations_read: obligations.count,
                lines: Vec::new(),
                disputes: BTreeMap::new(),
            });
            self.lines(month).await?;
        }
        let position = self.position().await?;
        let is_consistent = self.read_indexes.is_none_or(Span::is_single);
        let Origin { cluster, state_digest } = self.origin().await?;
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

    /// The filter by area. Empty for a province.
    fn area(&self) -> String {
        self.owner.area.map(|area| area.to_string()).unwrap_or_default()
    }

    /// True for a row of the statement. A node of an earlier version does not filter by area.
    fn concerns(&self, payer: Area, payee: Area) -> bool {
        self.owner.contains(payer) || self.owner.contains(payee)
    }

    /// The state of the month. None if it is open.
    async fn period(&mut self) -> Result<Option<v1::Period>, CliError> {
        let request = v1::GetPeriodRequest { month: wire::format_month(self.month), consistency: None };
        match self.query.get_period(request).await {
            Ok(reply) => Ok(reply.into_inner().period),
            Err(status) if is_absent(&status) => Ok(None),
            Err(status) => Err(self.node.call_error(STEP)(status)),
        }
    }

    /// Reads all obligations of the month. An area reads only its own.
    async fn obligations(&mut self) -> Result<MonthObligations, CliError> {
        let mut found = MonthObligations::default();
        let request = v1::ListObligationsRequest {
            month: wire::format_month(self.month),
            area: self.area(),
            page_size: PAGE_ROWS,
            ..Default::default()
        };
        pages!(self, list_obligations(request), reply => {
            self.note_read_index(reply.header);
            for message in &reply.obligations {
                let parsed = wire::obligation_from_proto(message);
                let (month, obligation) = parsed.map_err(|error| self.node.invalid_response(error))?;
                let Obligation { payer, payee, usage, record } = obligation;
                found.digest = found.digest.plus(record.digest(month, payer, payee, usage));
                found.count += 1;
                if self.concerns(payer, payee) {
                    found.own.push(obligation);
                }
            }
        });
        Ok(found)
    }

    async fn lines(&mut self, closed: &mut ClosedMonth) -> Result<(), CliError> {
        let request = v1::ListClearingRequest {
            month: wire::format_month(self.month),
            province: self.owner.province.to_string(),
            area: self.area(),
            page_size: PAGE_ROWS,
            ..Default::default()
        };
        pages!(self, list_clearing(request), reply => {
            self.note_read_index(reply.header);
            for line in &reply.lines {
                closed.add(line).ok_or_else(|| self.node.invalid_response("an invalid clearing line"))?;
            }
        });
        closed.lines.retain(|line| self.concerns(line.payer, line.payee));
        Ok(())
    }

    /// The payables and receivables of the province across its border.
    async fn position(&mut self) -> Result<CrossBorder, CliError> {
        let request = v1::ListPositionsRequest { month: wire::format_month(self.month), consistency: None };
        let reply =
            self.query.list_positions(request).await.map_err(self.node.call_error(STEP))?.into_inner();
        self.note_read_index(reply.header);
        let code = self.owner.province.to_string();
        let Some(position) = reply.positions.iter().find(|position| position.province == code) else {
            return Ok(CrossBorder::default());
        };
        let fen = |amount| yuan::parse(amount).ok_or_else(|| self.node.invalid_response("an invalid amount"));
        Ok(CrossBorder { payable: fen(&position.owes)?, receivable: fen(&position.is_owed)? })
    }

    /// The cluster's id, and a digest of the state. It is the digest at the last read index if the node still has it, or
    /// else the newest one. An area gets none.
    async fn origin(&mut self) -> Result<Origin, CliError> {
        if self.owner.area.is_some() {
            let cluster = self.node.server_info(STEP).await?.cluster;
            return Ok(Origin { cluster, state_digest: StateDigest::default() });
        }

        // The index 0 asks for the newest digest.
        let mut status = v1::StatusResponse::default();
        for digest_index in [self.read_indexes.unwrap_or_default().last, 0] {
            let request = v1::StatusRequest { local: true, digest_index };
            status =
                self.node.cluster().status(request).await.map_err(self.node.call_error(STEP))?.into_inner();
            if status.nodes.first().is_some_and(|node| !node.digest.is_empty()) {
                break;
            }
        }
        let node = status.nodes.into_iter().next().unwrap_or_default();
        Ok(Origin {
            cluster: status.cluster,
            state_digest: StateDigest { hex: node.digest, index: node.digest_index },
        })
    }

    fn note_read_index(&mut self, header: Option<v1::ReplyHeader>) {
        let index = header.map_or(0, |header| header.index);
        self.read_indexes = Some(self.read_indexes.map_or(Span::of(index), |span| span.including(index)));
    }

    fn stamp(&self, at: Option<prost_types::Timestamp>) -> Result<Stamp, CliError> {
        let at =
            at.ok_or_else(|| self.node.invalid_response("a closed month without the time of its closing"))?;
        wire::stamp_from_proto("closed_at", &at).map_err(|error| self.node.invalid_response(error))
    }
}

fn is_absent(status: &Status) -> bool {
    status.code() == Code::NotFound && proto::status::reason_of(status) == Some(Reason::RecordUnknown)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_month_that_is_being_closed_is_not_closed_again() {
        let begun = Some(v1::Period::default());
        let error = closed_period("2026-10", begun, OpenMonth::Refuse).expect_err("it is not closed yet");
        assert!(error.what.contains("is being closed"), "{error}");
        assert!(!error.next.contains("close_period"), "{error}");
        let error = closed_period("2026-10", None, OpenMonth::Refuse).expect_err("it is open");
        assert!(error.next.contains("close_period"), "{error}");
        assert_eq!(closed_period("2026-10", None, OpenMonth::Allow).expect("a preliminary statement"), None);
    }
}
