//! The way of a client's transactions: they are read, checked and proposed, and each gets its own result.

use super::activation::KeptOut;
use super::from_client;
use super::visibility::{check_callers, not_yours};
use crate::listener::{Origin, Share};
use crate::propose::{Admission, PAUSE};
use crate::shared::Shared;
use crate::trust::identity::Identity;
use crate::trust::seal::{MessageSeal, check_form};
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
const TURN: usize = 256;

/// A client that sends transactions.
#[derive(Clone)]
pub(super) struct Sender {
    shared: Arc<Shared>,
    origin: Origin,
    identity: Identity,
}

/// The reason why a transaction has no answer from the ledger.
enum Unanswered {
    /// It can never succeed.
    Malformed(Box<wire::BadField>),
    /// This sender does not speak for its caller.
    NotYours(Identity),
    /// It was not decided, or its outcome is unknown.
    Undecided(RequestId, Reason),
    /// The rules refuse it, and it must not enter the log.
    Refused(RequestId, Box<Answer>),
}

impl Unanswered {
    /// The result of the transaction in a message with several ones.
    fn into_result(self, transaction: &[u8]) -> pb::Result {
        let request_id = || pb::Transaction::decode(transaction).unwrap_or_default().request_id;
        match self {
            Unanswered::Malformed(bad) => wire::malformed_to_proto(request_id(), *bad),
            Unanswered::NotYours(identity) => {
                let problem = format!("is not yours: {identity} may not send for this caller");
                wire::malformed_to_proto(request_id(), wire::BadField::new("caller", problem))
            }
            Unanswered::Undecided(request, reason) => {
                pb::Result { retry_after_ms: pause_ms(reason), ..wire::unknown_to_proto(request, reason) }
            }
            Unanswered::Refused(request, answer) => wire::answer_to_proto(request, &answer),
        }
    }

    /// The answer to a message with only this transaction.
    fn into_reply(self) -> Result<pb::Result, Status> {
        match self {
            // The seal stands beside the transaction.
            Unanswered::Malformed(bad) if bad.field == "seal" => Err((*bad).into()),
            Unanswered::Malformed(bad) => {
                Err(status::bad_field(&format!("transaction.{}", bad.field), &bad.problem))
            }
            Unanswered::NotYours(identity) => Err(not_yours(&identity)),
            Unanswered::Undecided(_, Reason::Overloaded) => Err(status::overloaded(PAUSE)),
            Unanswered::Undecided(_, reason) => Err(status::status(reason, "")),
            Unanswered::Refused(request, answer) => Ok(wire::answer_to_proto(request, &answer)),
        }
    }
}

/// The pause before a transaction is sent again that was not decided for this reason.
fn pause_ms(reason: Reason) -> Option<u32> {
    (reason == Reason::Overloaded).then_some(PAUSE.as_millis() as u32)
}

/// The only field of a transaction that its refusal needs.
#[derive(Message)]
struct OnlyId {
    #[prost(bytes = "bytes", tag = "1")]
    request_id: Bytes,
}

/// The encoded results of a message for which there is no room. Nothing but the request ids is decoded.
fn turned_away(messages: Vec<Bytes>) -> Result<Vec<Bytes>, Status> {
    let rest = pb::Result {
        outcome: pb::Outcome::Unknown.into(),
        reason: Reason::Overloaded.into(),
        retry_after_ms: pause_ms(Reason::Overloaded),
        ..Default::default()
    };
    let rest = rest.encode_to_vec();
    let mut all = BytesMut::with_capacity(messages.len() * RESULT_BYTES / 2);
    let one = |message: Bytes| {
        // A result has the request id in the same field.
        let mut id = OnlyId::decode(message).map_err(|error| Status::internal(error.to_string()))?;
        std::str::from_utf8(&id.request_id).map_err(|error| Status::internal(error.to_string()))?;
        if id.request_id.iter().any(u8::is_ascii_uppercase) {
            id.request_id = id.request_id.to_ascii_lowercase().into();
        }
        id.encode(&mut all).expect("the buffer grows");
        all.extend_from_slice(&rest);
        Ok(all.split().freeze())
    };
    messages.into_iter().map(one).collect()
}

/// Lets other calls run now and then, so that no payment waits until a long message is converted.
async fn take_turns(done: usize) {
    if done % TURN == TURN - 1 {
        tokio::task::yield_now().await;
    }
}

impl From<wire::BadField> for Unanswered {
    fn from(bad: wire::BadField) -> Unanswered {
        Unanswered::Malformed(Box::new(bad))
    }
}

/// The transactions of a client's message.
struct Submitted {
    /// For each transaction in the message, its id or its problem.
    requests: Vec<Result<RequestId, Unanswered>>,
    /// The transactions without a problem.
    transactions: Vec<Transaction>,
    /// The seal, with all transactions as they were signed.
    sealed: Option<(pb::Seal, Vec<pb::Transaction>)>,
}

impl Submitted {
    fn new(count: usize, seal: Option<pb::Seal>) -> Submitted {
        let requests = Vec::with_capacity(count);
        let transactions = Vec::with_capacity(count);
        Submitted { requests, transactions, sealed: seal.map(|seal| (seal, Vec::with_capacity(count))) }
    }

    fn add(&mut self, message: pb::Transaction) {
        match from_client(&message) {
            Ok(transaction) => {
                self.requests.push(Ok(transaction.request));
                self.transactions.push(transaction);
            }
            Err(bad) => self.requests.push(Err(bad.into())),
        }
        if let Some((_, messages)) = &mut self.sealed {
            messages.push(message);
        }
    }

    /// Leaves out the transactions that fail a check. It also gets the form in which they were signed, if they were.
    fn keep(
        &mut self,
        mut check: impl FnMut(&Transaction, Option<&pb::Transaction>) -> Result<(), Unanswered>,
    ) {
        let mut requests = self.requests.iter_mut().enumerate().filter(|(_, request)| request.is_ok());
        self.transactions.retain(|transaction| {
            let (place, request) = requests.next().expect("each transaction has its request");
            let signed = self.sealed.as_ref().map(|(_, messages)| &messages[place]);
            check(transaction, signed).map_err(|why| *request = Err(why)).is_ok()
        });
    }
}

/// The transactions of a message, after they were proposed.
struct Decided {
    requests: Vec<Result<RequestId, Unanswered>>,
    /// The answers to those without a problem.
    answers: Result<Answers, Reason>,
}

impl Decided {
    /// The answer to each transaction, in the order of the message.
    fn each(&mut self) -> impl Iterator<Item = Result<(RequestId, &Answer), Unanswered>> {
        let mut answers = self.answers.as_ref().map(|answers| answers.iter());
        self.requests.drain(..).map(move |request| match (request?, &mut answers) {
            (request, Ok(answers)) => Ok((request, answers.next().expect("one answer per transaction"))),
            (request, Err(reason)) => Err(Unanswered::Undecided(request, **reason)),
        })
    }
}

impl Sender {
    pub(super) fn of<T>(shared: &Arc<Shared>, request: &Request<T>) -> Result<Sender, Status> {
        let origin = Origin::of(request.extensions());
        let identity = Identity::of(request.extensions())?;
        Ok(Sender { shared: shared.clone(), origin, identity })
    }

    /// Returns the encoded result of a message with one transaction.
    pub(super) async fn result(
        &self,
        message: pb::Transaction,
        seal: Option<pb::Seal>,
    ) -> Result<Vec<u8>, Status> {
        let mut submitted = Submitted::new(1, seal);
        submitted.add(message);
        let mut decided = self.decide(submitted, None).await;
        let mut result = Vec::with_capacity(RESULT_BYTES);
        match decided.each().next().expect("one transaction") {
            Ok((request, answer)) => wire::append_result(request, answer, &mut result),
            Err(why) => why.into_reply()?.encode(&mut result).expect("a vector grows"),
        }
        Ok(result)
    }

    /// Returns the encoded results of encoded transactions, in their order. Fails, and proposes nothing, if one of them is
    /// not protobuf.
    pub(super) async fn results(
        &self,
        messages: Vec<Bytes>,
        seal: Option<pb::Seal>,
    ) -> Result<Vec<Bytes>, Status> {
        let Ok(admission) = self.shared.proposer.admit_early(messages.len()) else {
            return turned_away(messages);
        };
        let mut submitted = Submitted::new(messages.len(), seal);
        for (place, message) in messages.iter().enumerate() {
            take_turns(place).await;
            submitted.add(
                pb::Transaction::decode(&message[..]).map_err(|error| Status::internal(error.to_string()))?,
            );
        }
        let mut decided = self.decide(submitted, admission).await;
        let mut all = Vec::with_capacity(messages.len() * RESULT_BYTES);
        let mut lengths = Vec::with_capacity(messages.len());
        for (decided, message) in decided.each().zip(&messages) {
            take_turns(lengths.len()).await;
            let start = all.len();
            match decided {
                Ok((request, answer)) => wire::append_result(request, answer, &mut all),
                Err(why) => why.into_result(message).encode(&mut all).expect("a vector grows"),
            }
            lengths.push(all.len() - start);
        }
        let mut all = Bytes::from(all);
        Ok(lengths.into_iter().map(|length| all.split_to(length)).collect())
    }

    /// Decides the transactions of a message. Each has its own result, whatever becomes of the others.
    async fn decide(&self, mut submitted: Submitted, admission: Option<Admission>) -> Decided {
        let checked = self.check(&mut submitted).await;
        let Submitted { requests, transactions, .. } = submitted;
        let answers = match checked {
            Ok((_share, seal)) => {
                let malformed = (0..requests.len()).filter(|place| requests[*place].is_err());
                let content = match seal {
                    Some(seal) => seal.with(transactions, &malformed.collect::<Vec<_>>()),
                    None => self.shared.unsealed(transactions),
                };
                self.shared.proposer.submit_admitted(content, admission).await.map_err(|why| why.reason())
            }
            Err(reason) => Err(reason),
        };
        Decided { requests, answers }
    }

    /// Checks a message before it is proposed, and leaves out the transactions with problems. Fails if this node can
    /// propose none of the others now.
    async fn check(&self, submitted: &mut Submitted) -> Result<(Share, Option<MessageSeal>), Reason> {
        let Sender { shared, origin, identity } = self;
        let count = submitted.requests.len();
        // No institution needs to send so much.
        if identity.is_institution() && !shared.institution_rate.take(*origin, count, Instant::now()) {
            return Err(Reason::Overloaded);
        }
        let share = shared.undecided.take(*origin, count).ok_or(Reason::Overloaded)?;
        // An agency speaks for the institutions in its area, so the newest register is needed.
        let callers = submitted.transactions.iter().map(|transaction| &transaction.caller);
        let spoken_for = check_callers(shared, identity, callers).await;
        let spoken_for =
            spoken_for.map_err(|status| status::reason_of(&status).unwrap_or(Reason::NoLeader))?;
        let sealed = match (&submitted.sealed, &shared.seals) {
            (None, _) => Ok(None),
            (Some((seal, messages)), Some(seals)) => {
                let now = UNIX_EPOCH + Duration::from_millis(shared.clock.now().0);
                seals.check_message(messages, seal, now).map(Some)
            }
            (Some(_), None) => {
                Err(wire::BadField::new("seal", "cannot be checked here: the node has no certificates"))
            }
        };
        let mut spoken_for = spoken_for.into_iter();
        submitted.keep(|transaction, signed| {
            if spoken_for.next() != Some(true) {
                return Err(Unanswered::NotYours(identity.clone()));
            }
            shared.check_level(&transaction.call)?;
            sealed.as_ref().map_err(Clone::clone)?;
            Ok(signed.map_or(Ok(()), |message| check_form(message, transaction))?)
        });
        if submitted.sealed.is_none() && shared.seals_needed().is_some() {
            return Err(Reason::SealMissing);
        }
        let mut kept_out = shared.kept_out(&submitted.transactions).await?.into_iter();
        if kept_out.len() > 0 {
            submitted.keep(|transaction, _| match kept_out.next().flatten() {
                Some(KeptOut::Refused(answer)) => Err(Unanswered::Refused(transaction.request, answer)),
                Some(KeptOut::TooEarly(bad)) => Err(bad.into()),
                None => Ok(()),
            });
        }
        Ok((share, sealed.unwrap_or_default()))
    }
}
