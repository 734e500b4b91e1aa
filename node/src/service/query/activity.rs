//! The query for recent payments and statistics.

use super::{Answered, QueryCall, invalid_field};
use crate::health::activity::ACTIVITY_SECONDS;
use crate::service::authorization::{Checked, Parties};
use crate::service::fault_status;
use crate::service::redaction::{BillParties, Disclosure};
use ::ledger::state::{InstitutionRecord, Payee, PaymentNo, PaymentRecord, Selection};
use ::ledger::{Day, Fen, Institution, PaymentId, Position, State};
use client::trust::Name;
use proto::v1 as pb;
use std::ops::Range;

/// The maximum number of payments in a response.
const MAX_LISTED_PAYMENTS: usize = 100;
/// The maximum number of payments that one call scans.
const MAX_SCANNED_PAYMENTS: usize = 10_000;
/// The payments that are scanned under one read lock. Entries are applied between two steps.
const PAYMENTS_PER_STEP: usize = 500;

struct Filter {
    institution: Option<Institution>,
    amount: Option<Fen>,
    day: Option<Day>,
    state: pb::PaymentState,
}

impl Filter {
    fn matches_institution_and_day(&self, payment: &PaymentRecord) -> bool {
        let is_payee =
            |code| matches!(payment.payee, Payee::Institution(institution, _) if institution == code);
        self.institution.is_none_or(is_payee) && self.day.is_none_or(|day| payment.at.day() == day)
    }

    fn matches_amount_and_state(&self, amount: Option<Fen>, state: pb::PaymentState) -> bool {
        self.amount.is_none_or(|wanted| amount == Some(wanted))
            && [pb::PaymentState::Unspecified, state].contains(&self.state)
    }

    /// Describes the filtered list for the audit log.
    fn description(&self) -> String {
        let institution = self.institution.map(|code| format!(" to {}", code.as_str()));
        let amount =
            self.amount.map(|amount| format!(" of {} yuan", wire::format_signed_yuan(amount.get().into())));
        let day = self.day.map(|day| format!(" on {}", wire::format_day(day)));
        format!("the latest payments{}", [institution, amount, day].into_iter().flatten().collect::<String>())
    }

    /// The positions before `before` on the filter's day.
    fn positions(&self, state: &State, before: PaymentId) -> Range<Position> {
        let first_from = |day: Day| state.days.range(day..).next().map_or(u64::MAX, |(_, index)| *index);
        let (from, until) = self.day.map_or((0, u64::MAX), |day| (first_from(day), first_from(day.next())));
        Position::first_of(from)..before.0.min(Position::first_of(until))
    }
}

fn institution_of(name: &Name) -> Option<Institution> {
    let Name::Institution(code) = name else { return None };
    wire::institution_from_proto("name", code).ok()
}

/// Reads a field that may be empty.
fn parse_optional<T>(text: &str, parse: impl Fn(&str) -> Result<T, wire::BadField>) -> Answered<Option<T>> {
    if text.is_empty() {
        return Ok(None);
    }
    parse(text).map(Some).map_err(invalid_field)
}

impl QueryCall<'_> {
    pub async fn get_activity(
        &self,
        request: pb::GetActivityRequest,
    ) -> Answered<Checked<pb::GetActivityResponse>> {
        let filter = Filter {
            institution: parse_optional(&request.institution, |code| {
                wire::institution_from_proto("institution", code)
            })?,
            amount: parse_optional(&request.amount, |amount| wire::amount_from_proto("amount", amount))?,
            day: parse_optional(&request.day, |day| wire::day_from_proto("day", day))?,
            state: request.state(),
        };
        let before = parse_optional(&request.before, |payment| wire::payment_from_proto("before", payment))?;
        let before = before.unwrap_or(PaymentId(Position { index: u64::MAX, offset: 0 }));
        let figures =
            if self.viewer.identity().may_monitor() { self.national_figures()? } else { Default::default() };
        let (latest, older) =
            self.latest_payments(&filter, before, MAX_LISTED_PAYMENTS.min(request.latest as usize)).await?;
        let latest: Checked<Vec<_>> = latest.into_iter().collect();
        if !latest.is_empty() {
            self.note_access(&filter.description());
        }
        let header = Some(self.shared.reply_header(&self.reader()?));
        Ok(latest.map(|latest| pb::GetActivityResponse { header, latest, older, ..figures }))
    }

    /// The latest payments that the viewer may see, and a cursor: the oldest payment searched, or empty at
    /// the end.
    async fn latest_payments(
        &self,
        filter: &Filter,
        mut before: PaymentId,
        limit: usize,
    ) -> Answered<(Vec<Checked<pb::Payment>>, String)> {
        let mut latest = Vec::new();
        let mut scanned = 0;
        let selection = self.shared.read(|state| self.payments_to_search(state, filter)).await?;
        while latest.len() < limit && scanned < MAX_SCANNED_PAYMENTS {
            // A retry after a read from disk resumes the step.
            let mut remaining = PAYMENTS_PER_STEP;
            let is_at_end = self.shared.read(|state| {
                let positions = filter.positions(state, before);
                for number in state.select_last_payments(&selection, positions, remaining + 1) {
                    if latest.len() == limit || remaining == 0 {
                        return false;
                    }
                    latest.extend(self.matching_payment(state, filter, number));
                    before = state.payments.key(number);
                    remaining -= 1;
                }
                true
            });
            if is_at_end.await? {
                return Ok((latest, String::new()));
            }
            scanned += PAYMENTS_PER_STEP;
        }
        Ok((latest, if scanned == 0 { String::new() } else { before.0.to_string() }))
    }

    /// Selects the viewer's own payments if they are indexed, or else all. The cursor reveals a payment, so
    /// only an institution's parties may search its index.
    fn payments_to_search(&self, state: &State, filter: &Filter) -> Selection {
        let is_party = |parties| self.viewer.is_party(state, &parties);
        let identity = self.viewer.identity();
        let names = identity.names().unwrap_or_default();
        if let Some(code) = filter.institution.filter(|code| is_party(Parties::institution(*code))) {
            Selection::Institutions(vec![code])
        } else if identity.may_read_all() {
            Selection::All
        } else if identity.is_institution() {
            let with_predecessors = |code| {
                let record = state.institutions.get(code);
                record.into_iter().flat_map(InstitutionRecord::predecessors).copied().chain([code])
            };
            Selection::Institutions(
                names.iter().filter_map(institution_of).flat_map(with_predecessors).collect(),
            )
        } else if names.iter().all(|name| name.office().is_some()) {
            state.select_areas(|area| is_party(Parties::area(area)))
        } else {
            Selection::All
        }
    }

    /// A payment, if the viewer may see it and it fits a filter. The filter compares only what the viewer
    /// sees, so that a donor cannot find the whole amount by trying.
    fn matching_payment(
        &self,
        state: &State,
        filter: &Filter,
        payment: PaymentNo,
    ) -> Option<Checked<pb::Payment>> {
        let record = &state.payments[payment];
        let whole_matches = filter.matches_amount_and_state(Some(record.amount), wire::payment_state(record));
        let may_be_partial = !record.legs.is_empty() && !self.viewer.identity().may_read_all();
        if !filter.matches_institution_and_day(record) || !(whole_matches || may_be_partial) {
            return None;
        }
        // The parties may have to be read from disk, so they come last.
        let checked = self.viewer.check(state, payment)?;
        let details = || checked.map(|payment| self.payment_details(state, payment));
        match BillParties::of_payment(state, payment).disclosure(state, self.viewer) {
            Disclosure::Whole => whole_matches.then(details),
            Disclosure::Parts(_) => Some(details()).filter(|part| {
                filter.matches_amount_and_state(
                    wire::amount_from_proto("amount", &part.amount).ok(),
                    part.state(),
                )
            }),
        }
    }

    /// The nationwide statistics.
    fn national_figures(&self) -> Answered<pb::GetActivityResponse> {
        let shared = &self.shared;
        let now = shared.consensus.time();
        let recent =
            shared.counters.activity.recent(&shared.state, self.attempt, now).map_err(fault_status)?;
        let refused = shared.state.decisions().refused_by_second;
        let until = now.0 / 1_000;
        let refusals = until.saturating_sub(ACTIVITY_SECONDS)..until;
        let sees_sums = self.viewer.authorize_area_sums().is_ok();
        let flows = recent.flows.into_iter().filter(|_| sees_sums);
        let reader = self.reader()?;
        let midnight = now.day().start();
        let before_today = reader.payments.partition_point(|payment| payment.at < midnight);
        Ok(pb::GetActivityResponse {
            payments: recent.by_second,
            refusals: refusals.map(|second| refused.get(&second).copied().unwrap_or(0)).collect(),
            commit_ms: shared.proposer.commit_times().median().map(|time| time.as_secs_f64() * 1_000.0),
            payments_today: (reader.payments.len() - before_today) as u64,
            provinces: recent.provinces.into_iter().map(wire::province_activity_to_proto).collect(),
            flows: flows.map(wire::flow_to_proto).collect(),
            ..Default::default()
        })
    }
}
