//! Submits a client's transactions: decoding, admission control, authorization, and the proposal.
//!
//! Each transaction of a message gets its own result, so a malformed or unauthorized one does not affect the
//! others. Overload is refused in two places: `submit_batch` sheds a message before it is decoded if the
//! proposer's queue is full, and `admit` applies the client's rate limit and its budget.

use super::activation::{ActivationRefusal, check_rule_level, is_level_active, screen_activations};
use super::authorization::{authorize_transactions, unauthorized_transaction};
use super::parse_client_transaction;
use super::sender::sender_of;
use crate::listener::{Origin, Permit};
use crate::propose::screening::WOULD_PANIC_MESSAGE;
use crate::propose::{AdmissionPermit, RETRY_AFTER};
use crate::service::shared::NodeContext;
use crate::trust::identity::Identity;
use crate::trust::sender_signature::{MessageSignature, check_canonical_form};
use ::ledger::{Answer, Call, Caller, Province, RequestId, Sender, Transaction};
use bytes::{Bytes, BytesMut};
use prost::Message;
use proto::status;
use proto::text;
use proto::v1::{self as pb, Reason};
use state::batch::Answers;
use state::batch::SignedTransactions;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant, UNIX_EPOCH};
use tonic::{Request, Status};

/// The approximate size of an encoded result, for sizing buffers.
const ESTIMATED_RESULT_BYTES: usize = 128;
/// A long message yields to other tasks after this many transactions.
const TRANSACTIONS_PER_YIELD: usize = 256;

/// A client that sends transactions.
#[derive(Clone)]
pub(super) struct Submitter {
    shared: Arc<NodeContext>,
    origin: Origin,
    identity: Identity,
    sender: Sender,
    /// True if a desk sends for a member of staff.
    is_at_desk: bool,
}

/// The reason why a transaction has no answer from the ledger.
enum SubmitError {
    /// A field is invalid, so a retry cannot succeed.
    Malformed(Box<wire::BadField>),
    /// The sender is not authorized to act for the transaction's caller.
    Unauthorized(Identity),
    /// It was not decided, or its outcome is unknown.
    Undecided(RequestId, Reason),
    /// The rules refuse it, and it must not enter the log.
    Refused(RequestId, Box<Answer>),
}

impl SubmitError {
    /// Converts the error to a result within a batch.
    fn into_result(self, transaction: &[u8]) -> pb::Result {
        let request_id = || pb::Transaction::decode(transaction).unwrap_or_default().request_id;
        match self {
            SubmitError::Malformed(error) => wire::malformed_to_proto(request_id(), *error),
            SubmitError::Unauthorized(identity) => {
                let message = if identity.has_job() {
                    text!(
                        "is not yours: {identity} may not send this transaction as this caller",
                        identity.text()
                    )
                } else {
                    text!("is not yours: {identity} may not send for this caller", identity.text())
                };
                wire::malformed_to_proto(request_id(), wire::BadField::new("caller", message))
            }
            SubmitError::Undecided(request, reason) => pb::Result {
                retry_after_ms: retry_after_ms(reason),
                ..wire::unknown_outcome_to_proto(request, reason)
            },
            SubmitError::Refused(request, answer) => wire::answer_to_proto(request, &answer),
        }
    }

    /// Converts the error to the response to a single transaction.
    fn into_reply(self) -> Result<pb::Result, Status> {
        match self {
            // The sender signature is a field of the request, not of the transaction.
            SubmitError::Malformed(error) if error.field == "seal" => Err((*error).into()),
            SubmitError::Malformed(error) => {
                Err(status::bad_field(&format!("transaction.{}", error.field), error.problem))
            }
            SubmitError::Unauthorized(identity) => Err(unauthorized_transaction(&identity)),
            SubmitError::Undecided(_, Reason::Overloaded) => Err(status::overloaded(RETRY_AFTER)),
            SubmitError::Undecided(_, reason) => Err(status::status(reason, "")),
            SubmitError::Refused(request, answer) => Ok(wire::answer_to_proto(request, &answer)),
        }
    }
}

/// The time after which a client should retry. Only a refusal for overload has one.
fn retry_after_ms(reason: Reason) -> Option<u32> {
    (reason == Reason::Overloaded).then_some(RETRY_AFTER.as_millis() as u32)
}

/// A transaction of which only the request id is decoded.
#[derive(Message)]
struct RequestIdOnly {
    #[prost(bytes = "bytes", tag = "1")]
    request_id: Bytes,
}

/// Sheds a message under overload, and returns its encoded results. This must be cheap, so only the request
/// ids are decoded.
fn shed_overload(messages: Vec<Bytes>) -> Result<Vec<Bytes>, Status> {
    let suffix = pb::Result {
        outcome: pb::Outcome::Unknown.into(),
        reason: Reason::Overloaded.into(),
        retry_after_ms: retry_after_ms(Reason::Overloaded),
        ..Default::default()
    };
    let suffix = suffix.encode_to_vec();
    let mut buffer = BytesMut::with_capacity(messages.len() * ESTIMATED_RESULT_BYTES / 2);
    let encode_result = |message: Bytes| {
        // A result has its request id under the same tag as a transaction, so the id is encoded as it is.
        let mut id = RequestIdOnly::decode(message).map_err(|error| Status::internal(error.to_string()))?;
        std::str::from_utf8(&id.request_id).map_err(|error| Status::internal(error.to_string()))?;
        if id.request_id.iter().any(u8::is_ascii_uppercase) {
            id.request_id = id.request_id.to_ascii_lowercase().into();
        }
        id.encode(&mut buffer).expect("encoding into a growable buffer cannot fail");
        buffer.extend_from_slice(&suffix);
        Ok(buffer.split().freeze())
    };
    messages.into_iter().map(encode_result).collect()
}

/// Yields to other tasks now and then, so that no payment waits until a long message is converted.
async fn yield_periodically(count: usize) {
    if count % TRANSACTIONS_PER_YIELD == TRANSACTIONS_PER_YIELD - 1 {
        tokio::task::yield_now().await;
    }
}

impl From<wire::BadField> for SubmitError {
    fn from(error: wire::BadField) -> SubmitError {
        SubmitError::Malformed(Box::new(error))
    }
}

/// The transactions of a client's message.
struct Submission {
    /// The request id or the error of each transaction, in the order of the message.
    requests: Vec<Result<RequestId, SubmitError>>,
    /// The transactions that have passed all checks so far.
    transactions: Vec<Transaction>,
    /// Present if the sender has signed the message.
    sealed: Option<SignedMessage>,
}

/// A sender signature that is not verified yet, with all transactions in the form in which they were signed.
struct SignedMessage {
    seal: pb::Seal,
    transactions: Vec<pb::Transaction>,
}

impl Submission {
    fn new(count: usize, seal: Option<pb::Seal>) -> Submission {
        let requests = Vec::with_capacity(count);
        let transactions = Vec::with_capacity(count);
        let sealed = seal.map(|seal| SignedMessage { seal, transactions: Vec::with_capacity(count) });
        Submission { requests, transactions, sealed }
    }

    fn add(&mut self, message: pb::Transaction) {
        match parse_client_transaction(&message) {
            Ok(transaction) => {
                self.requests.push(Ok(transaction.request));
                self.transactions.push(transaction);
            }
            Err(error) => self.requests.push(Err(error.into())),
        }
        if let Some(sealed) = &mut self.sealed {
            sealed.transactions.push(message);
        }
    }

    /// Removes the transactions that fail a check, and records their errors. In a signed message, the check
    /// also gets each transaction as it was signed.
    fn retain(
        &mut self,
        mut check: impl FnMut(&Transaction, Option<&pb::Transaction>) -> Result<(), SubmitError>,
    ) {
        let mut requests = self.requests.iter_mut().enumerate().filter(|(_, request)| request.is_ok());
        self.transactions.retain(|transaction| {
            let (position, request) = requests.next().expect("each transaction has its request");
            let signed = self.sealed.as_ref().map(|sealed| &sealed.transactions[position]);
            match check(transaction, signed) {
                Ok(()) => true,
                Err(error) => {
                    *request = Err(error);
                    false
                }
            }
        });
    }
}

/// The transactions of a message, after they were proposed.
struct Outcomes {
    requests: Vec<Result<RequestId, SubmitError>>,
    /// The answers to the transactions that were proposed, or the reason why there are none.
    answers: Result<Answers, Reason>,
}

impl Outcomes {
    /// The answer to each transaction, in the order of the message.
    fn drain(&mut self) -> impl Iterator<Item = Result<(RequestId, &Answer), SubmitError>> {
        let mut answers = self.answers.as_ref().map(|answers| answers.iter());
        self.requests.drain(..).map(move |request| match (request?, &mut answers) {
            (request, Ok(answers)) => Ok((request, answers.next().expect("one answer per transaction"))),
            (request, Err(reason)) => Err(SubmitError::Undecided(request, **reason)),
        })
    }
}

impl Submitter {
    pub(super) fn of<T>(shared: &Arc<NodeContext>, request: &Request<T>) -> Result<Submitter, Status> {
        let origin = Origin::of(request.extensions());
        let identity = Identity::of(request.extensions())?.narrowed_to_message(request.metadata());
        let sender = sender_of(&identity, request.metadata())?;
        let is_at_desk = request.metadata().contains_key(proto::ON_BEHALF_OF);
        Ok(Submitter { shared: shared.clone(), origin, identity, sender, is_at_desk })
    }

    /// Returns the encoded result of a message with one transaction.
    pub(super) async fn submit_one(
        &self,
        message: pb::Transaction,
        seal: Option<pb::Seal>,
    ) -> Result<Vec<u8>, Status> {
        let mut submission = Submission::new(1, seal);
        submission.add(message);
        let mut outcomes = self.check_and_propose(submission, None).await;
        let mut result = Vec::with_capacity(ESTIMATED_RESULT_BYTES);
        match outcomes.drain().next().expect("the submission has exactly one transaction") {
            Ok((request, answer)) => wire::append_result(request, answer, &mut result),
            Err(error) => {
                error.into_reply()?.encode(&mut result).expect("encoding into a growable buffer cannot fail")
            }
        }
        Ok(result)
    }

    /// Returns the encoded results of encoded transactions, in their order. Fails, and proposes nothing, if
    /// one of them is not protobuf.
    pub(super) async fn submit_batch(
        &self,
        messages: Vec<Bytes>,
        seal: Option<pb::Seal>,
    ) -> Result<Vec<Bytes>, Status> {
        let Ok(admission) = self.shared.proposer.admit_early(messages.len()) else {
            return shed_overload(messages);
        };

        let mut submission = Submission::new(messages.len(), seal);
        for (position, message) in messages.iter().enumerate() {
            yield_periodically(position).await;
            let transaction =
                pb::Transaction::decode(&message[..]).map_err(|error| Status::internal(error.to_string()))?;
            submission.add(transaction);
        }
        let mut outcomes = self.check_and_propose(submission, admission).await;

        // All results share one allocation.
        let mut buffer = Vec::with_capacity(messages.len() * ESTIMATED_RESULT_BYTES);
        let mut lengths = Vec::with_capacity(messages.len());
        for (outcome, message) in outcomes.drain().zip(&messages) {
            yield_periodically(lengths.len()).await;
            let start = buffer.len();
            match outcome {
                Ok((request, answer)) => wire::append_result(request, answer, &mut buffer),
                Err(error) => error
                    .into_result(message)
                    .encode(&mut buffer)
                    .expect("encoding into a growable buffer cannot fail"),
            }
            lengths.push(buffer.len() - start);
        }
        let mut buffer = Bytes::from(buffer);
        Ok(lengths.into_iter().map(|length| buffer.split_to(length)).collect())
    }

    /// Proposes the transactions that pass admission, and waits for their answers.
    async fn check_and_propose(
        &self,
        mut submission: Submission,
        admission: Option<AdmissionPermit>,
    ) -> Outcomes {
        let checked = self.admit(&mut submission).await;
        let Submission { requests, transactions, .. } = submission;
        let answers = match checked {
            Ok((_permit, seal)) => {
                let malformed = (0..requests.len()).filter(|position| requests[*position].is_err());
                let content = match seal {
                    Some(seal) => seal.attach_to(transactions, &malformed.collect::<Vec<_>>()),
                    None => strip_signatures(&self.shared, transactions).await,
                };
                let content = content.sent_by(self.sender);
                self.shared.proposer.submit_admitted(content, admission).await.map_err(|error| error.reason())
            }
            Err(reason) => Err(reason),
        };
        Outcomes { requests, answers }
    }

    /// Admits a message, and removes the transactions that must not be proposed. Fails if none of them can be
    /// proposed now. The permit must be held until they are decided.
    async fn admit(&self, submission: &mut Submission) -> Result<(Permit, Option<MessageSignature>), Reason> {
        let Submitter { shared, origin, identity, .. } = self;

        // A joining node refuses at once, because it may not know yet that the sender's certificate is
        // revoked.
        if shared.is_joining() {
            return Err(Reason::NoLeader);
        }

        // Admission control: the rate limit of institutions, then the client's budget of undecided
        // transactions.
        let count = submission.requests.len();
        if identity.is_institution()
            && !shared.limits.institution_rate.try_acquire(*origin, count, Instant::now())
        {
            return Err(Reason::Overloaded);
        }
        let permit = shared.limits.undecided.try_acquire(*origin, count).ok_or(Reason::Overloaded)?;

        // Authorization may wait for the leader: an agency acts for the institutions in its area, and so
        // needs their newest records.
        let authorized =
            authorize_transactions(shared, identity, &submission.transactions, self.is_at_desk).await;
        let authorized =
            authorized.map_err(|status| status::reason_of(&status).unwrap_or(Reason::NoLeader))?;
        // A refusal for the rule level is final, so it must not come from a node that only lags.
        if !submission
            .transactions
            .iter()
            .all(|transaction| is_level_active(&shared.state, transaction.call.level()))
        {
            let fresh = shared.wait_until_fresh(None).await;
            fresh.map_err(|status| status::reason_of(&status).unwrap_or(Reason::NoLeader))?;
        }
        let seal = self.verify_signature(submission);

        let mut authorized = authorized.into_iter();
        submission.retain(|transaction, signed| {
            if authorized.next() != Some(true) {
                if identity.is_staff() && !self.is_at_desk && transaction.call.gives_donor_money() {
                    let problem = "is a member of staff, who sends a gift through the desk, where a large one gets an approver";
                    return Err(wire::BadField::new("caller", problem).into());
                }
                return Err(SubmitError::Unauthorized(identity.clone()));
            }
            check_rule_level(&shared.state, &transaction.call)?;
            if let Err(error) = &seal {
                return Err(error.clone().into());
            }
            if let Some(signed) = signed {
                check_canonical_form(signed, transaction)?;
            }
            Ok(())
        });
        if submission.sealed.is_none() && shared.verifier_if_required().is_some() {
            return Err(Reason::SealMissing);
        }

        let refusals = screen_activations(shared, &submission.transactions).await?;
        if !refusals.is_empty() {
            let mut refusals = refusals.into_iter();
            submission.retain(|transaction, _| match refusals.next().flatten() {
                Some(ActivationRefusal::Refused(answer)) => {
                    Err(SubmitError::Refused(transaction.request, answer))
                }
                Some(ActivationRefusal::MemberTooOld(error)) => Err(error.into()),
                None => Ok(()),
            });
        }
        self.screen_catch_up_reports(submission).await?;
        self.screen_for_panics(submission).await?;
        Ok((permit, seal.unwrap_or_default()))
    }

    /// Refuses a province's catch-up report unless its checklist is done. The contract cannot, as it knows
    /// nothing of restores.
    async fn screen_catch_up_reports(&self, submission: &mut Submission) -> Result<(), Reason> {
        let reporter = |transaction: &Transaction| match (transaction.caller, &transaction.call) {
            (Caller::Province(province), Call::ReportCaughtUp(report)) if !report.withdrawn => Some(province),
            _ => None,
        };
        let provinces: BTreeSet<_> = submission.transactions.iter().filter_map(reporter).collect();
        if provinces.is_empty() {
            return Ok(());
        }
        let shared = &self.shared;
        let reason = |status| status::reason_of(&status).unwrap_or(Reason::NoLeader);
        shared.wait_until_fresh(None).await.map_err(reason)?;
        let early = shared.read(|state| {
            let Some(restore) = shared.restore.get(state) else { return BTreeSet::new() };
            let is_early = |province: &Province| {
                restore.is_catching_up(state, *province)
                    && restore.checklist(state, *province).is_some_and(|checklist| !checklist.is_done())
            };
            provinces.iter().copied().filter(is_early).collect()
        });
        let early = early.await.map_err(reason)?;
        submission.retain(|transaction, _| match reporter(transaction) {
            Some(province) if early.contains(&province) => Err(wire::BadField::new(
                "report_caught_up",
                "is too early: gongji catch-up shows what is left",
            )
            .into()),
            _ => Ok(()),
        });
        Ok(())
    }

    /// Removes the transactions whose rules would panic, if this version is known to have such a bug.
    async fn screen_for_panics(&self, submission: &mut Submission) -> Result<(), Reason> {
        let Some(screening) = self.shared.proposer.screening() else { return Ok(()) };
        let fresh = self.shared.wait_until_fresh(None).await;
        fresh.map_err(|status| status::reason_of(&status).unwrap_or(Reason::NoLeader))?;
        let panics = screening.find_panics(self.shared.consensus.time(), &submission.transactions).await;
        let panics = panics.map_err(|_| Reason::NodeUnwell)?;
        let mut positions = 0..;
        submission.retain(|_, _| match positions.next() {
            Some(position) if panics.contains(&position) => {
                Err(wire::BadField::new("call", WOULD_PANIC_MESSAGE).into())
            }
            _ => Ok(()),
        });
        Ok(())
    }

    /// Verifies the sender signature of a message, if it has one.
    fn verify_signature(&self, submission: &Submission) -> Result<Option<MessageSignature>, wire::BadField> {
        let Some(sealed) = &submission.sealed else { return Ok(None) };
        let Some(seals) = &self.shared.seals else {
            return Err(wire::BadField::new("seal", "cannot be checked here: the node has no certificates"));
        };
        let now = UNIX_EPOCH + Duration::from_millis(self.shared.clock.now().0);
        seals.check_message(&sealed.transactions, &sealed.seal, now).map(Some)
    }
}

/// Prepares the transactions of an unsigned message for the log. Their `signature` field is cleared, because
/// nobody checks it and the log would keep it for ever. The field stays in a repeated request whose original
/// was recorded with it.
async fn strip_signatures(shared: &NodeContext, mut transactions: Vec<Transaction>) -> SignedTransactions {
    if transactions.iter().any(|transaction| !transaction.signature.is_empty())
        && is_level_active(&shared.state, ::ledger::level::IGNORED_SIGNATURES)
    {
        let stripped = shared.read(|state| {
            for transaction in &mut transactions {
                if !::ledger::needs_signature(state, transaction) {
                    transaction.signature.clear();
                }
            }
        });
        // If the state is gone, the node stops and reports the reason elsewhere.
        stripped.await.ok();
    }
    transactions.into()
}
