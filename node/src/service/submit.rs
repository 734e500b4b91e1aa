//! The way of a client's transactions: they are read, checked and proposed, and each gets its own result.

use super::activation::ActivationRefusal;
use super::authorization::{authorize_callers, unauthorized_caller};
use super::parse_client_transaction;
use crate::listener::{Origin, Permit};
use crate::propose::{Admission, RETRY_AFTER};
use crate::shared::Shared;
use crate::trust::identity::Identity;
use crate::trust::seal::{MessageSeal, check_canonical_form};
use ::ledger::{Answer, RequestId, Transaction};
use bytes::{Bytes, BytesMut};
use prost::Message;
use proto::status;
use proto::v1::{self as pb, Reason};
use state::batch::Answers;
use std::sync::Arc;
use std::time::{Duration, Instant, UNIX_EPOCH};
use tonic::{Request, Status};

/// The size of an encoded result, roughly.
const RESULT_BYTES: usize = 128;
/// The number of transactions of a long message after which other calls get the thread.
const TRANSACTIONS_PER_YIELD: usize = 256;

/// A client that sends transactions.
#[derive(Clone)]
pub(super) struct Submitter {
    shared: Arc<Shared>,
    origin: Origin,
    identity: Identity,
}

/// The reason why a transaction has no answer from the ledger.
enum SubmitError {
    /// It can never succeed.
    Malformed(Box<wire::BadField>),
    /// This sender does not speak for its caller.
    Unauthorized(Identity),
    /// It was not decided, or its outcome is unknown.
    Undecided(RequestId, Reason),
    /// The rules refuse it, and it must not enter the log.
    Refused(RequestId, Box<Answer>),
}

impl SubmitError {
    /// The result of the transaction in a message with several ones.
    fn into_result(self, transaction: &[u8]) -> pb::Result {
        let request_id = || pb::Transaction::decode(transaction).unwrap_or_default().request_id;
        match self {
            SubmitError::Malformed(error) => wire::malformed_to_proto(request_id(), *error),
            SubmitError::Unauthorized(identity) => {
                let message = format!("is not yours: {identity} may not send for this caller");
                wire::malformed_to_proto(request_id(), wire::BadField::new("caller", message))
            }
            SubmitError::Undecided(request, reason) => pb::Result {
                retry_after_ms: retry_after_ms(reason),
                ..wire::unknown_to_proto(request, reason)
            },
            SubmitError::Refused(request, answer) => wire::answer_to_proto(request, &answer),
        }
    }

    /// The answer to a message with only this transaction.
    fn into_reply(self) -> Result<pb::Result, Status> {
        match self {
            // The seal stands beside the transaction.
            SubmitError::Malformed(error) if error.field == "seal" => Err((*error).into()),
            SubmitError::Malformed(error) => {
                Err(status::bad_field(&format!("transaction.{}", error.field), &error.problem))
            }
            SubmitError::Unauthorized(identity) => Err(unauthorized_caller(&identity)),
            SubmitError::Undecided(_, Reason::Overloaded) => Err(status::overloaded(RETRY_AFTER)),
            SubmitError::Undecided(_, reason) => Err(status::status(reason, "")),
            SubmitError::Refused(request, answer) => Ok(wire::answer_to_proto(request, &answer)),
        }
    }
}

/// The pause before a transaction is sent again that was not decided for this reason.
fn retry_after_ms(reason: Reason) -> Option<u32> {
    (reason == Reason::Overloaded).then_some(RETRY_AFTER.as_millis() as u32)
}

/// The only field of a transaction that its refusal needs.
#[derive(Message)]
struct RequestIdOnly {
    #[prost(bytes = "bytes", tag = "1")]
    request_id: Bytes,
}

/// The encoded results of a message for which there is no room. Nothing but the request ids is decoded.
fn shed_overload(messages: Vec<Bytes>) -> Result<Vec<Bytes>, Status> {
    let suffix = pb::Result {
        outcome: pb::Outcome::Unknown.into(),
        reason: Reason::Overloaded.into(),
        retry_after_ms: retry_after_ms(Reason::Overloaded),
        ..Default::default()
    };
    let suffix = suffix.encode_to_vec();
    let mut buffer = BytesMut::with_capacity(messages.len() * RESULT_BYTES / 2);
    let encode_result = |message: Bytes| {
        // A result has the request id in the same field.
        let mut id = RequestIdOnly::decode(message).map_err(|error| Status::internal(error.to_string()))?;
        std::str::from_utf8(&id.request_id).map_err(|error| Status::internal(error.to_string()))?;
        if id.request_id.iter().any(u8::is_ascii_uppercase) {
            id.request_id = id.request_id.to_ascii_lowercase().into();
        }
        id.encode(&mut buffer).expect("the buffer grows");
        buffer.extend_from_slice(&suffix);
        Ok(buffer.split().freeze())
    };
    messages.into_iter().map(encode_result).collect()
}

/// Lets other calls run now and then, so that no payment waits until a long message is converted.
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
    /// For each transaction in the message, its id or its problem.
    requests: Vec<Result<RequestId, SubmitError>>,
    /// The transactions without a problem.
    transactions: Vec<Transaction>,
    /// The seal, with all transactions as they were signed.
    sealed: Option<(pb::Seal, Vec<pb::Transaction>)>,
}

impl Submission {
    fn new(count: usize, seal: Option<pb::Seal>) -> Submission {
        let requests = Vec::with_capacity(count);
        let transactions = Vec::with_capacity(count);
        Submission { requests, transactions, sealed: seal.map(|seal| (seal, Vec::with_capacity(count))) }
    }

    fn add(&mut self, message: pb::Transaction) {
        match parse_client_transaction(&message) {
            Ok(transaction) => {
                self.requests.push(Ok(transaction.request));
                self.transactions.push(transaction);
            }
            Err(error) => self.requests.push(Err(error.into())),
        }
        if let Some((_, messages)) = &mut self.sealed {
            messages.push(message);
        }
    }

    /// Leaves out the transactions that fail a check. It also gets the form in which they were signed, if they were.
    fn retain(
        &mut self,
        mut check: impl FnMut(&Transaction, Option<&pb::Transaction>) -> Result<(), SubmitError>,
    ) {
        let mut requests = self.requests.iter_mut().enumerate().filter(|(_, request)| request.is_ok());
        self.transactions.retain(|transaction| {
            let (position, request) = requests.next().expect("each transaction has its request");
            let signed = self.sealed.as_ref().map(|(_, messages)| &messages[position]);
            check(transaction, signed).map_err(|error| *request = Err(error)).is_ok()
        });
    }
}

/// The transactions of a message, after they were proposed.
struct Outcomes {
    requests: Vec<Result<RequestId, SubmitError>>,
    /// The answers to those without a problem.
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
    pub(super) fn of<T>(shared: &Arc<Shared>, request: &Request<T>) -> Result<Submitter, Status> {
        let origin = Origin::of(request.extensions());
        let identity = Identity::of(request.extensions())?;
        Ok(Submitter { shared: shared.clone(), origin, identity })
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
        let mut result = Vec::with_capacity(RESULT_BYTES);
        match outcomes.drain().next().expect("one transaction") {
            Ok((request, answer)) => wire::append_result(request, answer, &mut result),
            Err(error) => error.into_reply()?.encode(&mut result).expect("a vector grows"),
        }
        Ok(result)
    }

    /// Returns the encoded results of encoded transactions, in their order. Fails, and proposes nothing, if one of them is
    /// not protobuf.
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
            submission.add(
                pb::Transaction::decode(&message[..]).map_err(|error| Status::internal(error.to_string()))?,
            );
        }
        let mut outcomes = self.check_and_propose(submission, admission).await;
        let mut buffer = Vec::with_capacity(messages.len() * RESULT_BYTES);
        let mut lengths = Vec::with_capacity(messages.len());
        for (outcomes, message) in outcomes.drain().zip(&messages) {
            yield_periodically(lengths.len()).await;
            let start = buffer.len();
            match outcomes {
                Ok((request, answer)) => wire::append_result(request, answer, &mut buffer),
                Err(error) => error.into_result(message).encode(&mut buffer).expect("a vector grows"),
            }
            lengths.push(buffer.len() - start);
        }
        let mut buffer = Bytes::from(buffer);
        Ok(lengths.into_iter().map(|length| buffer.split_to(length)).collect())
    }

    /// Decides the transactions of a message. Each has its own result, whatever becomes of the others.
    async fn check_and_propose(&self, mut submission: Submission, admission: Option<Admission>) -> Outcomes {
        let checked = self.admit(&mut submission).await;
        let Submission { requests, transactions, .. } = submission;
        let answers = match checked {
            Ok((_permit, seal)) => {
                let malformed = (0..requests.len()).filter(|position| requests[*position].is_err());
                let content = match seal {
                    Some(seal) => seal.attach_to(transactions, &malformed.collect::<Vec<_>>()),
                    None => self.shared.strip_signatures(transactions),
                };
                self.shared.proposer.submit_admitted(content, admission).await.map_err(|error| error.reason())
            }
            Err(reason) => Err(reason),
        };
        Outcomes { requests, answers }
    }

    /// Checks a message before it is proposed, and leaves out the transactions with problems. Fails if this node can
    /// propose none of the others now.
    async fn admit(&self, submission: &mut Submission) -> Result<(Permit, Option<MessageSeal>), Reason> {
        let Submitter { shared, origin, identity } = self;
        let count = submission.requests.len();
        // No institution needs to send so much.
        if identity.is_institution() && !shared.institution_rate.try_acquire(*origin, count, Instant::now()) {
            return Err(Reason::Overloaded);
        }
        let permit = shared.undecided.try_acquire(*origin, count).ok_or(Reason::Overloaded)?;
        // An agency speaks for the institutions in its area, so the newest register is needed.
        let callers = submission.transactions.iter().map(|transaction| &transaction.caller);
        let authorized = authorize_callers(shared, identity, callers).await;
        let authorized =
            authorized.map_err(|status| status::reason_of(&status).unwrap_or(Reason::NoLeader))?;
        let sealed = match (&submission.sealed, &shared.seals) {
            (None, _) => Ok(None),
            (Some((seal, messages)), Some(seals)) => {
                let now = UNIX_EPOCH + Duration::from_millis(shared.clock.now().0);
                seals.check_message(messages, seal, now).map(Some)
            }
            (Some(_), None) => {
                Err(wire::BadField::new("seal", "cannot be checked here: the node has no certificates"))
            }
        };
        let mut authorized = authorized.into_iter();
        submission.retain(|transaction, signed| {
            if authorized.next() != Some(true) {
                return Err(SubmitError::Unauthorized(identity.clone()));
            }
            shared.check_rule_level(&transaction.call)?;
            sealed.as_ref().map_err(Clone::clone)?;
            Ok(signed.map_or(Ok(()), |message| check_canonical_form(message, transaction))?)
        });
        if submission.sealed.is_none() && shared.required_seal_check().is_some() {
            return Err(Reason::SealMissing);
        }
        let mut refusals = shared.screen_activations(&submission.transactions).await?.into_iter();
        if refusals.len() > 0 {
            submission.retain(|transaction, _| match refusals.next().flatten() {
                Some(ActivationRefusal::Refused(answer)) => {
                    Err(SubmitError::Refused(transaction.request, answer))
                }
                Some(ActivationRefusal::MemberTooOld(error)) => Err(error.into()),
                None => Ok(()),
            });
        }
        Ok((permit, sealed.unwrap_or_default()))
    }
}
