//! Queries the ledger for what is needed to plan the changes for one person's rows.

use super::change::{Change, ChangeKind};
use super::former::{self, FormerDocument, FormerDocumentOwners};
use super::order::ParsedRow;
use super::plan::{Plan, Planner, death_registered_message, insured_elsewhere_message};
use super::row::InsuranceFacts;
use super::waiting::{self, WaitingRow};
use super::{UnknownPersonPolicy, Update};
use crate::agency::{EnrolmentState, describe_refusal};
use client::v1::event::Kind;
use client::{Insurance, InsuranceStatus as Status, Outcome, Reason, v1};
use ledger::command::InsuranceStatus;
use ledger::level;
use program::CliError;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// A row whose person can be read. Such rows are ordered by person, then by line.
#[derive(PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
pub(super) struct PersonLine {
    pub person: uuid::Bytes,
    pub line: u64,
    /// The error is the reason why the other cells cannot be read.
    pub facts: Result<InsuranceFacts, String>,
    pub former: Option<FormerDocument>,
    /// True if the row has a former document that cannot be read. The ledger may know the person under that
    /// document.
    pub is_former_unread: bool,
    /// True if the ledger has replaced the row's document by another one.
    pub is_replaced: bool,
}

/// The two rounds of lookups. A file may have a person under several ids, whose rows must be judged together.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Round {
    /// The first round, by the ids in the file. It defers the persons who have several ids, or would get a
    /// new one.
    FileIds,
    /// The second round: the deferred persons, by their current ids.
    CurrentIds,
}

/// The result of looking a person up.
pub(super) enum LookupResult {
    PutOff {
        current_id: Uuid,
    },
    /// The rows only end the record of a document that another row replaces.
    Superseded,
    Judged {
        ends_relations: bool,
        plan: Result<Plan, String>,
        waiting: Vec<WaitingRow>,
    },
}

impl From<Result<Plan, String>> for LookupResult {
    fn from(plan: Result<Plan, String>) -> LookupResult {
        LookupResult::Judged { ends_relations: false, plan, waiting: Vec::new() }
    }
}

/// The rows of one person, with what is needed to judge them.
pub(super) struct PersonLookup<'a> {
    pub update: &'a Update<'a>,
    pub planner: &'a Planner<'a>,
    pub claims: &'a FormerDocumentOwners,
    pub rows: &'a [PersonLine],
    pub round: Round,
}

impl PersonLookup<'_> {
    fn id(&self) -> Uuid {
        Uuid::from_bytes(self.rows[0].person)
    }

    /// `formers` are those of the person's former documents that are enrolled.
    pub async fn run(
        &self,
        presence: EnrolmentState,
        formers: &[(FormerDocument, EnrolmentState)],
    ) -> Result<LookupResult, CliError> {
        if self.round == Round::FileIds
            && self.claims.contains(self.rows[0].person)
            && self.all_rows_end_insurance()
        {
            return Ok(LookupResult::Superseded);
        }
        let person = match presence {
            EnrolmentState::NotEnrolled if !formers.is_empty() => {
                return self.plan_id_replacement(formers).await;
            }
            EnrolmentState::NotEnrolled => None,
            _ => self.update.agency.person(self.id()).await?,
        };
        if let Some(v1::Person { person, former_ids, .. }) = &person
            && self.round == Round::FileIds
            && !former_ids.is_empty()
            && let Ok(current_id) = person.parse()
        {
            return Ok(LookupResult::PutOff { current_id });
        }
        let is_unknown = person.is_none() && presence == EnrolmentState::NotEnrolled;
        let may_be_known = self.rows.iter().any(|row| row.is_former_unread);
        if is_unknown && !may_be_known && self.update.unknown == UnknownPersonPolicy::LeaveOut {
            return Ok(Ok(Plan::LeftOut).into());
        }

        let finding = self.plan_rows(person.as_ref(), presence).await?;
        let is_other_record = |person: &v1::Person, former: FormerDocument| {
            let id = Uuid::from_bytes(former.id).to_string();
            person.person != id && !person.former_ids.contains(&id)
        };
        // A province may end the record of a former document, while the person stays insured under the new
        // one.
        let can_be_renamed =
            |person: &v1::Person| person.account.is_none() && self.update.agency.scope.insures(person);
        let has_only_former_rows = self.rows.iter().all(|row| row.is_replaced);
        if has_only_former_rows
            && person.as_ref().is_some_and(can_be_renamed)
            && self.all_rows_end_insurance()
        {
            return Ok(Err(former::replaced_document_message()).into());
        }
        // A death or a termination is applied even if the documents need a clerk's review.
        let may_wait = matches!(finding, LookupResult::Judged { ends_relations: false, plan: Ok(_), .. });
        let Some(person) = person.filter(|_| may_wait) else { return Ok(finding) };
        if formers.iter().any(|(former, _)| is_other_record(&person, *former)) {
            return Ok(Err(former::both_enrolled_message()).into());
        }
        // An earlier export with a mistyped former document may have given this record to somebody else.
        if has_only_former_rows && can_be_renamed(&person) {
            return Ok(Err(former::replaced_document_message()).into());
        }
        Ok(finding)
    }

    /// True if all rows stop or terminate an insurance, without a death.
    fn all_rows_end_insurance(&self) -> bool {
        let has_ended = |facts: &InsuranceFacts| {
            matches!(facts.status, Status::Stopped | Status::Terminated) && facts.died_on.is_none()
        };
        self.rows.iter().all(|row| row.facts.as_ref().is_ok_and(has_ended))
    }

    /// Plans the changes against the former document's record, starting with the replacement of its id.
    async fn plan_id_replacement(
        &self,
        formers: &[(FormerDocument, EnrolmentState)],
    ) -> Result<LookupResult, CliError> {
        if self.round == Round::FileIds {
            // Only after the first round is it known whether the file also uses the former document as a
            // current one.
            return Ok(LookupResult::PutOff { current_id: self.id() });
        }
        let record = match former::record_for_id_replacement(self.update.agency, self.claims, formers).await?
        {
            Ok(record) => record,
            Err(reason) => return Ok(Err(reason).into()),
        };
        let (former, presence) = formers[0];
        let mut finding = self.plan_rows(Some(&record), presence).await?;
        if let LookupResult::Judged { plan: Ok(plan), ends_relations, .. } = &mut finding {
            if *ends_relations {
                return Ok(Err(former::would_end_relations_message()).into());
            }
            let replacement = Change::ReplaceId { former: former.id };
            match plan {
                Plan::Changes { changes, .. } => changes.insert(0, replacement),
                _ => *plan = Plan::Changes { line: self.rows[0].line, changes: vec![replacement] },
            }
        }
        Ok(finding)
    }

    async fn plan_rows(
        &self,
        person: Option<&v1::Person>,
        presence: EnrolmentState,
    ) -> Result<LookupResult, CliError> {
        // An unreadable row may be the one that takes precedence, so the person's other rows are rejected
        // too.
        let statements = self.rows.iter().map(|row| match &row.facts {
            Ok(facts) => Ok(ParsedRow { line: row.line, facts: facts.clone() }),
            Err(_) => Err(tr!("line {} has the same person, and cannot be read", row.line)),
        });
        let plan =
            statements.collect::<Result<_, _>>().and_then(|rows| self.planner.plan(rows, person, presence));
        let Ok(plan) = plan else { return Ok(plan.into()) };
        let waiting = self.waiting_rows(presence, &plan).await?;
        let Plan::Changes { changes, line } = &plan else {
            return Ok(LookupResult::Judged { ends_relations: false, plan: Ok(plan), waiting });
        };
        let row = self.rows.iter().find(|row| row.line == *line).and_then(|row| row.facts.as_ref().ok());
        let row = row.expect("the plan has one of the rows");

        let mut ends_relations = changes.iter().any(|change| change.kind().ends_insurance());
        match changes.first() {
            Some(Change::Enrol { kind: ChangeKind::Confirmed, insurance, .. }) => {
                ends_relations |= person.is_some_and(|person| person.insurance() != *insurance);
            }
            // The record belongs to another agency, so only a dry run shows what the enrolment would do.
            Some(enrolment @ Change::Enrol { kind: ChangeKind::Arrived | ChangeKind::Enrolled, .. })
                if presence != EnrolmentState::NotEnrolled =>
            {
                let continuation = self.check_continuation(row, presence).await?;
                if let InsuranceContinuation::Moves(changes) = continuation {
                    return Ok(changes.map(|changes| Plan::Changes { line: *line, changes }).into());
                }
                match self.update.agency.forecast(enrolment.call(self.id())).await? {
                    Outcome::Done(success) => {
                        let mut events = success.events.iter();
                        ends_relations |=
                            events.any(|event| matches!(event.kind, Some(Kind::RelationReleased(_))));
                    }
                    outcome => return Ok(plan_after_refusal(&outcome, row, &continuation).into()),
                }
            }
            _ => {}
        }
        // Expired gaps do not count toward the limit: those open at the rule level's activation all end on
        // one day.
        let gap_is_over = self.update.agency.has_rule_level(level::GAPS_KEEP_RELATIONS)
            && waiting::is_resident(row)
            && presence.insurance().is_some_and(|present| present.is_in_job_gap() && !present.bridges_gap);
        Ok(LookupResult::Judged { ends_relations: ends_relations && !gap_is_over, plan: Ok(plan), waiting })
    }

    async fn waiting_rows(&self, presence: EnrolmentState, plan: &Plan) -> Result<Vec<WaitingRow>, CliError> {
        let residents = self.rows.iter().filter(|row| row.facts.as_ref().is_ok_and(waiting::is_resident));
        let mut residents = residents.peekable();
        if residents.peek().is_none()
            || !presence.insurance().is_some_and(|present| waiting::is_between_jobs(present, plan))
        {
            return Ok(Vec::new());
        }
        let person = self.id();
        let found = self.update.agency.reader().find_enrolled(vec![person.to_string()]).await?.value;
        let until = found.first().and_then(|found| found.kept_until?.try_into().ok());
        Ok(residents.map(|row| WaitingRow { line: row.line, person, until }).collect())
    }

    /// Asks if an area's row continues an insurance that another area of the province has stopped (rule
    /// `move-new-job`).
    async fn check_continuation(
        &self,
        row: &InsuranceFacts,
        presence: EnrolmentState,
    ) -> Result<InsuranceContinuation, CliError> {
        let agency = self.update.agency;
        let present = presence.insurance().map(|present| (present.insurance, present.status));
        let (insurance, level) = match row.insurance {
            Insurance::Employee => (ledger::command::Insurance::Employee, level::NEW_JOB_IS_A_MOVE),
            _ => (ledger::command::Insurance::Resident, level::RESIDENTS_MOVE),
        };
        if present != Some((insurance, InsuranceStatus::Stopped))
            || agency.scope.is_province()
            || row.status != Status::Normal
            || !agency.has_rule_level(level)
        {
            return Ok(InsuranceContinuation::No);
        }
        let change = Change::Move { to: agency.scope.code.clone() };
        if !agency.may_send(change.call(self.id())).await? {
            return Ok(InsuranceContinuation::NotForStaff);
        }
        Ok(match agency.forecast(change.call(self.id())).await? {
            Outcome::Refused(refused) if refused.reason == Reason::NotPermitted => InsuranceContinuation::No,
            Outcome::Refused(refused) => InsuranceContinuation::Moves(Err(describe_refusal(&refused))),
            _ => {
                let changes = [change, Change::SetStatus(Status::Normal)].into_iter();
                InsuranceContinuation::Moves(Ok(changes.chain(row.retired.map(Change::SetRetired)).collect()))
            }
        })
    }
}

/// The answer to whether a row continues a stopped insurance in the same province.
enum InsuranceContinuation {
    No,
    /// It may, but a staff certificate cannot report a move.
    NotForStaff,
    /// It does. The error is the reason why the move must wait.
    Moves(Result<Vec<Change>, String>),
}

/// The plan for a person whose enrolment was refused in the dry run.
fn plan_after_refusal(
    outcome: &Outcome,
    row: &InsuranceFacts,
    continuation: &InsuranceContinuation,
) -> Result<Plan, String> {
    let Outcome::Refused(refused) = outcome else { return Err(insured_elsewhere_message()) };
    match refused.reason {
        Reason::PersonDeceased if row.status == Status::Deceased => Ok(Plan::LeftOut),
        Reason::PersonDeceased => Err(death_registered_message()),
        Reason::PersonEnrolled if matches!(continuation, InsuranceContinuation::NotForStaff) => Err(tr!(
            "an insurance that continues in the same province is a move, which staff cannot report: load the row with the certificate of \
             the area's system"
        )),
        Reason::PersonEnrolled => Ok(Plan::Conflict(row.clone())),
        _ => Err(describe_refusal(refused)),
    }
}
