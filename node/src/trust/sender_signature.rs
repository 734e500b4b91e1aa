//! Sender signatures: the signatures of clients over their messages.
//!
//! A compromised node can neither forge nor change a transaction, because it has no sender's key. Each
//! signature is checked three times:
//!
//! 1. by the node that gets the message from the client,
//! 2. by the leader, if another node has forwarded the message,
//! 3. by every node, from the log, before it signs the history of the ledger. If a transaction has no valid
//!    signature there, the leader has forged it.
//!
//! [`client::proof::check_seal`] describes the signed text.

use super::revocation_set::split_lists;
use client::proof::tree::TreeHash;
use client::proof::{check_seal, may_sign, may_sign_call, transaction_hash};
use client::trust::{Authorities, Holder, Keyring, Name, Purpose};
use ledger::state::RestrictionsRecord;
use ledger::{Answer, Call, Caller, Outcome, Stamp, Transaction};
use parking_lot::Mutex;
use prost::Message;
use proto::v1 as pb;
use proto::{Text, text};
use state::batch::{SenderSignature, SignedTransactions};
use std::time::{Duration, SystemTime};
use wire::BadField;

/// The maximum size of a signature with its certificates.
const MAX_SIGNATURE_BYTES: usize = 16 << 10;
/// The grace period after a revocation is logged. Messages that were accepted before the revocation may still
/// reach the log during it.
const REVOCATION_GRACE_MS: u64 = 60_000;

/// The hashes of all transactions of a signed message, in message order. None if the signature covers
/// transactions that `entry` lacks.
fn message_hashes(seal: &SenderSignature, entry: &[Transaction]) -> Option<Vec<TreeHash>> {
    let mut own = seal.covered(entry)?.iter();
    let mut malformed = seal.malformed.iter().peekable();
    let count = seal.count as usize + seal.malformed.len();
    let hashes = (0..count as u32).map(|position| match malformed.next_if(|(at, _)| *at == position) {
        Some((_, hash)) => Some(*hash),
        None => own.next().map(|own| transaction_hash(&wire::transaction_to_proto(own))),
    });
    hashes.collect()
}

/// Converts a signature, with all its hashes, for clients. None if `is_visible` is false for all of its
/// transactions.
pub(crate) fn signature_to_proto(
    seal: &SenderSignature,
    entry: &[Transaction],
    is_visible: impl Fn(&Caller) -> bool,
) -> Option<pb::Seal> {
    if !seal.covered(entry)?.iter().any(|transaction| is_visible(&transaction.caller)) {
        return None;
    }
    Some(pb::Seal {
        hashes: message_hashes(seal, entry)?.concat().into(),
        ..pb::Seal::decode(&*seal.seal).ok()?
    })
}

/// The verified sender signature of a client's message.
pub(crate) struct MessageSignature {
    hashes: Vec<TreeHash>,
    seal: Vec<u8>,
}

impl MessageSignature {
    /// Attaches the signature to the message's well-formed transactions. `malformed` holds the positions of
    /// the other transactions in the message.
    pub(crate) fn attach_to(self, transactions: Vec<Transaction>, malformed: &[usize]) -> SignedTransactions {
        let malformed = malformed.iter().map(|position| (*position as u32, self.hashes[*position])).collect();
        let count = transactions.len() as u32;
        let seals = vec![SenderSignature { first: 0, count, malformed, seal: self.seal }];
        SignedTransactions { seals, ..transactions.into() }
    }
}

/// Checks that a transaction was sent in the canonical form, in which the log keeps it. Otherwise, nobody
/// could verify its signature later.
pub(crate) fn check_canonical_form(
    message: &pb::Transaction,
    transaction: &Transaction,
) -> Result<(), BadField> {
    if wire::transaction_to_proto(transaction) == *message {
        return Ok(());
    }
    let message = "is not in the form for signing: all defaults filled in, ids in small letters, times in whole milliseconds";
    Err(BadField::new("call", message))
}

/// Verifies sender signatures against the authorities that this node trusts.
#[derive(Debug)]
pub(crate) struct SignatureVerifier {
    keyring: Keyring,
    /// The name of the ledger in all certificates.
    ledger: String,
    /// The log index from which on every transaction must be signed.
    required_from: Option<u64>,
    /// The value of `required_from` in the cluster from which this one was restored.
    inherited_from: Mutex<Option<u64>>,
    /// The restrictions recorded in the ledger. None if the rule level is too low for them.
    recorded: Mutex<Option<RestrictionsRecord>>,
}

impl SignatureVerifier {
    pub(crate) fn new(keyring: &Keyring, node: u64, required_from: Option<u64>) -> SignatureVerifier {
        let ledger = keyring.keys().pair(&Purpose::Node(node)).ledger.clone();
        SignatureVerifier {
            keyring: keyring.clone(),
            ledger,
            required_from,
            inherited_from: Mutex::default(),
            recorded: Mutex::default(),
        }
    }

    /// Updates the restrictions from the ledger. `first_index` is where this cluster's log begins: a signing
    /// requirement set before it is inherited.
    pub(crate) fn follow(&self, record: &RestrictionsRecord, first_index: u64) {
        *self.inherited_from.lock() = record.seals_from.filter(|_| record.seals_set_in < first_index);
        *self.recorded.lock() = Some(record.clone());
    }

    /// The log index from which this node refuses unsigned messages.
    pub(crate) fn enforced_from_index(&self) -> Option<u64> {
        self.required_from.or(*self.inherited_from.lock())
    }

    fn verify_signer(
        &self,
        seal: &pb::Seal,
        hashes: &[TreeHash],
        authorities: &Authorities,
        time: SystemTime,
    ) -> Result<Holder, String> {
        check_seal(seal, hashes, authorities, &self.ledger, time).map_err(|error| error.to_string())
    }

    /// Verifies the signature of a client's message. Fails with the reason why it is refused.
    pub(crate) fn check_message(
        &self,
        transactions: &[pb::Transaction],
        seal: &pb::Seal,
        time: SystemTime,
    ) -> Result<MessageSignature, BadField> {
        let bad = |message: Text| BadField::new("seal", message);
        let seal = pb::Seal { hashes: Vec::new().into(), ..seal.clone() };
        let bytes = seal.encode_to_vec();
        if bytes.len() > MAX_SIGNATURE_BYTES {
            return Err(bad(text!("is longer than {most} bytes", MAX_SIGNATURE_BYTES)));
        }
        let hashes: Vec<TreeHash> = transactions.iter().map(transaction_hash).collect();
        let signer = self
            .verify_signer(&seal, &hashes, self.keyring.keys().authorities(), time)
            .map_err(|error| bad(format!("is refused: {error}").into()))?;
        // A transaction without a caller or a call is refused individually, so it does not fail the whole
        // message.
        let is_foreign = |transaction: &pb::Transaction| {
            client::Caller::from_proto(transaction.caller.clone()).is_some_and(|caller| {
                match &transaction.call {
                    Some(call) => !may_sign_call(&signer.names, &caller, call),
                    None => !may_sign(&signer.names, &caller),
                }
            })
        };
        if transactions.iter().any(is_foreign) {
            return Err(bad(
                format!("is by {}, who may not sign for all these callers", signer.names[0]).into()
            ));
        }
        Ok(MessageSignature { hashes, seal: bytes })
    }

    /// Verifies the signatures of an applied log entry, if they are required at this index. The error names
    /// the transaction without a valid signature.
    pub(crate) fn check_applied_entry(
        &self,
        index: u64,
        (stamp, entry): &(Stamp, SignedTransactions),
        answers: &[Answer],
    ) -> Result<(), String> {
        if self.required_from.is_none_or(|from| index < from) {
            return Ok(());
        }
        // The genesis transaction comes from the nodes and is unsigned. It can succeed only once.
        let is_genesis =
            entry.transactions.first().is_some_and(|first| matches!(first.call, Call::Genesis(_)));
        let is_done = answers.first().is_some_and(|first| matches!(first.outcome, Outcome::Done(_)));
        if is_genesis && is_done {
            return Ok(());
        }
        let keys = self.keyring.keys();
        self.check_entry(*stamp, entry, keys.authorities()).or_else(|problem| {
            // This node may have known a revocation before the leader did. Retry with only the lists that the
            // ledger had recorded by then.
            let record = self.recorded.lock().clone().ok_or(problem)?;
            let counts = stamp.0 > record.lists_set_at.0.saturating_add(REVOCATION_GRACE_MS);
            let lists = split_lists(&record.revocation_lists).filter(|_| counts);
            self.check_entry(*stamp, entry, &keys.authorities().with_only_lists(lists))
        })
    }

    /// Checks the transactions that another node has forwarded.
    pub(crate) fn check_forwarded(&self, time: Stamp, entry: &SignedTransactions) -> Result<(), String> {
        self.check_entry(time, entry, self.keyring.keys().authorities())
    }

    /// Checks that every transaction of a log entry was signed by its sender. Only the nodes' own
    /// transactions may be unsigned. The error names the transaction without a valid signature.
    fn check_entry(
        &self,
        time: Stamp,
        entry: &SignedTransactions,
        authorities: &Authorities,
    ) -> Result<(), String> {
        let time = SystemTime::UNIX_EPOCH + Duration::from_millis(time.0);
        let mut signed = vec![false; entry.transactions.len()];
        for seal in &entry.seals {
            let Some(hashes) = message_hashes(seal, &entry.transactions) else {
                return Err("a seal covers transactions that are not there".into());
            };
            let message = pb::Seal::decode(&*seal.seal).map_err(|error| error.to_string())?;
            let signer = self.verify_signer(&message, &hashes, authorities, time);
            let signer = signer
                .map_err(|error| format!("the seal of transaction {} is refused: {error}", seal.first))?;

            let covered = seal.covered(&entry.transactions).unwrap_or_default();
            let has_job = signer.names.iter().any(|name| matches!(name, Name::Job(_)));
            let mut last = None;
            for (position, Transaction { caller, call, .. }) in (seal.first as usize..).zip(covered) {
                // Check once for consecutive transactions of one caller, unless the signer has a job name,
                // whose rights depend on the call.
                if last.replace(caller) != Some(caller) || has_job {
                    let caller = client::Caller::from_proto(Some(wire::caller_to_proto(*caller)));
                    let call = wire::call_to_proto(call);
                    if !caller.is_some_and(|caller| may_sign_call(&signer.names, &caller, &call)) {
                        return Err(format!("{} may not sign transaction {position}", signer.names[0]));
                    }
                }
                signed[position] = true;
            }
        }

        let callers = entry.transactions.iter().map(|transaction| transaction.caller);
        match callers.zip(signed).position(|(caller, signed)| !signed && caller != Caller::Node) {
            Some(position) => Err(format!("transaction {position} was not signed by its sender")),
            None => Ok(()),
        }
    }
}
