//! The queries "who did this?" and "what has this certificate or clerk done?".
//!
//! The state has the senders, so they are known on every node and after a restore. The journal adds what was
//! asked and answered, as far as this node has it.

use super::pagination::{make_token, page_rows, read_token};
use super::{Answered, QueryCall, invalid_field, not_found};
use crate::service::authorization::{AccessControlled, Checked, Viewer};
use crate::service::feed::{map_decisions, visible_events};
use crate::service::{fault_status, task_status};
use ::ledger::state::SubmissionNo;
use ::ledger::{
    ApplicationId, Caller, CaseId, HoldId, OfferId, PaymentId, Position, Reference, RefundId, RelationId,
    SenderKey, State,
};
use client::trust::{Job, Name, Office};
use heck::ToSnakeCase;
use proto::status;
use proto::v1::{self as pb, Reason};
use state::Decision;
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of submissions that one call scans. The state is locked meanwhile.
const MAX_SCANNED_SUBMISSIONS: usize = 1_000;
const NOT_SHOWN_MESSAGE: &str = "no sender of this decision is recorded, or you may not see it";

/// The next position in each of two merged lists. None if that list has ended.
type Cursors = [Option<Position>; 2];

/// A decision whose sender is recorded in the state.
struct FoundDecision {
    record: pb::DecisionRecord,
    /// True if the viewer is the agency of the sender or of a party, or reads everything.
    is_visible: bool,
}

impl FoundDecision {
    fn new(state: &State, submission: SubmissionNo, position: Position, is_visible: bool) -> FoundDecision {
        let record = pb::DecisionRecord {
            decision: position.to_string(),
            at: Some(wire::stamp_to_proto(state.submissions[submission].at)),
            sender: Some(wire::sender_to_proto(&state.sender(submission))),
            ..Default::default()
        };
        FoundDecision { record, is_visible }
    }

    /// Adds the journal's details. Only the sender and those who may watch the caller get the whole
    /// transaction.
    fn complete(&mut self, state: &State, viewer: &Viewer, decision: &Decision<'_>) -> Answered<()> {
        let Decision { transaction, answer, .. } = *decision;
        let is_own = self
            .record
            .sender
            .as_ref()
            .is_some_and(|sender| viewer.identity().is_gateway_named(&sender.name));
        let may_watch = is_own || viewer.may_watch(state, &transaction.caller, answer.position);
        let shows_cause = may_watch || visible_events(decision, state, viewer)?.shows_cause;
        self.is_visible |= shows_cause;
        let result = wire::answer_to_proto(transaction.request, answer);
        self.record.caller = Some(wire::caller_to_proto(transaction.caller));
        self.record.verb = transaction.call.name().to_snake_case();
        self.record.outcome = result.outcome;
        self.record.reason = result.reason;
        self.record.transaction = may_watch.then(|| wire::transaction_to_proto(transaction));
        Ok(())
    }
}

impl QueryCall<'_> {
    pub async fn get_decision(
        &self,
        request: pb::GetDecisionRequest,
    ) -> Answered<Checked<pb::GetDecisionResponse>> {
        let position = wire::position_from_proto("decision", &request.decision).map_err(invalid_field)?;
        let checked = self.authorize_senders("")?;
        let (found, header) = {
            let (state, header) = self.read_state(request.consistency).await?;
            let submission = state.find_submission(position).ok_or_else(|| not_found(NOT_SHOWN_MESSAGE))?;
            let is_visible = self.may_see_sender(&state, submission) || self.sees_record_at(&state, position);
            (FoundDecision::new(&state, submission, position, is_visible), header)
        };
        let decision = self.complete(BTreeMap::from([(position, found)])).await?.pop();
        let decision = decision.ok_or_else(|| not_found(NOT_SHOWN_MESSAGE))?;
        self.note_access(&format!("the sender of {position}"));
        Ok(checked.with_covered_answer(pb::GetDecisionResponse { header, decision: Some(decision) }))
    }

    pub async fn list_decisions(
        &self,
        request: pb::ListDecisionsRequest,
    ) -> Answered<Checked<pb::ListDecisionsResponse>> {
        let key = sender_key(&request)?;
        let filter = format!("decisions {key:?}");
        let token = &request.page_token;
        let limit = page_rows(request.page_size);
        let checked = self.authorize_senders(&request.name)?;
        let (found, next_page_token, header) = {
            let (state, header) = self.read_state(request.consistency).await?;
            let (found, next) = if let Ok(Name::Job(Job::Staff { office, person })) = request.name.parse() {
                let filter = format!("{filter} with approvals");
                let login = wire::reference_from_proto("name", &person).map_err(invalid_field)?;
                let keys = [key, SenderKey::Staff(login)];
                let (found, next) =
                    self.scan_clerk_decisions(&state, office, keys, read_token(&filter, token)?, limit)?;
                (found, (next != [None, None]).then(|| make_token(&filter, &next)))
            } else {
                let (found, next) = self.scan_decisions(&state, key, read_token(&filter, token)?, limit)?;
                (found, next.map(|next| make_token(&filter, &next)))
            };
            (found, next.unwrap_or_default(), header)
        };
        self.note_access(&format!("the decisions of {}", key.value().as_str()));
        let mut decisions = self.complete(found).await?;
        if request.refused {
            decisions.retain(|decision| {
                matches!(decision.outcome(), pb::Outcome::Refused | pb::Outcome::Unspecified)
            });
        }
        Ok(checked.with_covered_answer(pb::ListDecisionsResponse { header, decisions, next_page_token }))
    }

    fn authorize_senders(&self, of_name: &str) -> Answered<Checked> {
        self.viewer.check_supervisor(of_name).ok_or_else(|| {
            status::status(
                Reason::CallerNotYours,
                "senders are shown to agencies and auditors, and a platform lists only its own name",
            )
        })
    }

    /// Merges the decisions of a clerk's certificate with those the office sent under that login.
    fn scan_clerk_decisions(
        &self,
        state: &State,
        office: Office,
        keys: [SenderKey; 2],
        from: Option<Cursors>,
        limit: usize,
    ) -> Answered<(BTreeMap<Position, FoundDecision>, Cursors)> {
        let scan = |list: usize| match from.map(|from| from[list]) {
            Some(None) => Ok(Default::default()),
            from => self.scan_decisions(state, keys[list], from.flatten(), limit),
        };
        let lists = [scan(0)?, scan(1)?];
        // The page ends at the row limit, or earlier where one of the two scans has stopped.
        let positions: BTreeSet<Position> =
            lists.iter().flat_map(|(found, _)| found.keys().copied()).collect();
        let end = positions.into_iter().nth_back(limit).max(lists[0].1).max(lists[1].1);
        let mut page = BTreeMap::new();
        let next = lists.map(|(found, next)| {
            let (shown, later): (BTreeMap<_, _>, _) =
                found.into_iter().partition(|(position, _)| Some(*position) > end);
            page.extend(shown);
            later.into_keys().next_back().or(next)
        });
        // Another office may have the same login.
        let office_of =
            |found: &FoundDecision| found.record.sender.as_ref()?.name.parse::<Name>().ok()?.office();
        page.retain(|_, found| office_of(found).is_some_and(|sender| office.contains(sender)));
        Ok((page, next))
    }

    /// Finds a page of decisions from a position backwards, and the position at which the next page begins.
    fn scan_decisions(
        &self,
        state: &State,
        key: SenderKey,
        from: Option<Position>,
        limit: usize,
    ) -> Answered<(BTreeMap<Position, FoundDecision>, Option<Position>)> {
        let invalid_token = || status::status(Reason::PageTokenInvalid, "");
        let first = from.map(|from| state.find_submission(from).ok_or_else(invalid_token)).transpose()?;
        let mut found = BTreeMap::new();
        for (scanned, submission) in state.submissions_with_key(key, first).enumerate() {
            let Position { index, offset: first } = state.submissions.key(submission);
            let last = Position { index, offset: state.submissions[submission].last };
            let last = from.map_or(last, |from| from.min(last));
            if scanned == MAX_SCANNED_SUBMISSIONS {
                return Ok((found, Some(last)));
            }
            if !self.may_see_sender(state, submission) {
                continue;
            }
            for position in (first..=last.offset).rev().map(|offset| Position { index, offset }) {
                if found.len() == limit {
                    return Ok((found, Some(position)));
                }
                found.insert(position, FoundDecision::new(state, submission, position, true));
            }
        }
        Ok((found, None))
    }

    /// True if the sender is the viewer or belongs to its province or area, or the viewer reads everything.
    fn may_see_sender(&self, state: &State, submission: SubmissionNo) -> bool {
        let name = state.sender(submission).name;
        self.viewer.identity().may_read_all()
            || self.viewer.identity().is_gateway_named(name.as_str())
            || certificate_owner(name).is_some_and(|owner| self.viewer.reads_for(state, &owner))
    }

    /// True if a decision has created a record that the viewer may see. This needs no journal.
    fn sees_record_at(&self, state: &State, position: Position) -> bool {
        self.may_see_record(state, state.payments.find(PaymentId(position)))
            || self.may_see_record(state, state.refunds.find(RefundId(position)))
            || self.may_see_record(state, state.holds.find(HoldId(position)))
            || self.may_see_record(state, state.relations.find(RelationId(position)))
            || self.may_see_record(state, state.offers.find(OfferId(position)))
            || self.may_see_record(state, state.applications.find(ApplicationId(position)))
            || self.may_see_record(state, state.cases.find(CaseId(position)))
    }

    fn may_see_record(&self, state: &State, record: Option<impl AccessControlled>) -> bool {
        record.is_some_and(|record| self.viewer.may_see(state, record))
    }

    /// Adds what the journal has about some decisions. Returns the visible ones, the newest first.
    async fn complete(
        &self,
        mut found: BTreeMap<Position, FoundDecision>,
    ) -> Answered<Vec<pb::DecisionRecord>> {
        let mut indexes: Vec<u64> = found.keys().map(|position| position.index).collect();
        indexes.dedup();
        for index in indexes {
            let _turn = self.shared.limits.scans.turn(self.viewer.origin).await;
            let state = self.shared.state.clone();
            let viewer = self.viewer.clone();
            let read = host::blocking(move || -> Answered<_> {
                let page = state.journal_read(index, 1).map_err(fault_status)?;
                for entry in page.entries.iter().filter(|entry| entry.index == index) {
                    map_decisions(&state, entry, None, |ledger, decision| {
                        match found.get_mut(&decision.answer.position) {
                            Some(found) => found.complete(ledger, &viewer, decision),
                            None => Ok(()),
                        }
                    })?;
                }
                Ok(found)
            });
            found = read.await.map_err(task_status)??;
        }
        Ok(found.into_values().rev().filter(|found| found.is_visible).map(|found| found.record).collect())
    }
}

/// The one field of a request that selects the decisions.
fn sender_key(request: &pb::ListDecisionsRequest) -> Answered<SenderKey> {
    let read = |field, value: &str| wire::reference_from_proto(field, value).map_err(invalid_field);
    match (request.name.as_str(), request.serial.as_str(), request.staff.as_str()) {
        (name, "", "") if !name.is_empty() => read("name", name).map(SenderKey::Name),
        ("", serial, "") if !serial.is_empty() => {
            read("serial", &serial.to_ascii_lowercase()).map(SenderKey::Serial)
        }
        ("", "", staff) if !staff.is_empty() => read("staff", staff).map(SenderKey::Staff),
        _ => Err(status::bad_field("name", "or serial or staff must be given, and only one of them")),
    }
}

/// The province, area or institution to which a certificate's name belongs. The code is the name's second
/// part: `gateway/41`.
fn certificate_owner(name: Reference) -> Option<Caller> {
    let code = name.as_str().split('/').nth(1)?;
    let province = wire::province_from_proto("name", code).map(Caller::Province);
    let area = || wire::area_from_proto("name", code).map(Caller::Agency);
    let institution = || wire::institution_from_proto("name", code).map(Caller::Institution);
    province.or_else(|_| area()).or_else(|_| institution()).ok()
}
