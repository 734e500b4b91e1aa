//! Heads of the tree, and the signatures of the nodes that vouch for them.
//!
//! A head is a text of three lines: the ledger, the number of log entries, and the root of the tree over
//! them. Nodes add their signatures below it. The formats are C2SP's `tlog-checkpoint`, `signed-note` and
//! `tlog-cosignature` (v1, Ed25519), so that other programs can check them, too:
//!
//! ```text
//! gongji/01a2018f-7c1e-7000-8000-000000000001
//! 1311013
//! CsUYapGGPo4dkMgIAUqom/Xajj7h2fB2MPA3j2jxq2I=
//!
//! — gongji/01a2018f-7c1e-7000-8000-000000000001/11000001 jWbPPwAAAABkGF…
//! ```

use super::normalize_whitespace;
use super::tree::{TreeHash, sha256};
use base64::prelude::{BASE64_STANDARD, Engine};
use ring::signature::{ED25519, Ed25519KeyPair, KeyPair, UnparsedPublicKey};
use std::fmt;
use std::str::FromStr;

/// The type of timestamped Ed25519 signatures in C2SP's `signed-note`.
const COSIGNATURE_KEY_TYPE: u8 = 4;

/// The length of a key's id, with which each of its signatures begins.
const KEY_ID_BYTES: usize = 4;

/// The size and the root of a ledger's tree at some moment. C2SP calls it a checkpoint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TreeHead {
    /// The ledger, as in [`origin`].
    pub origin: String,
    /// The number of log entries in the tree.
    pub size: u64,
    /// The root of the tree over them.
    pub root: TreeHash,
}

/// The first line of a cluster's heads. `cluster` is its UUID.
pub fn origin(cluster: &str) -> String {
    format!("gongji/{cluster}")
}

impl fmt::Display for TreeHead {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}\n{}\n{}\n", self.origin, self.size, BASE64_STANDARD.encode(self.root))
    }
}

/// A witness's signature over a head.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HeadSignature {
    /// The name of the key.
    pub name: String,
    /// The id of the key, the time in seconds (eight bytes, big-endian), and the Ed25519 signature.
    bytes: Vec<u8>,
}

impl HeadSignature {
    /// Parses the line of a signature: a dash, the key's name, and the bytes in Base64.
    fn parse_line(line: &str) -> Option<HeadSignature> {
        let (name, bytes) = line.strip_prefix("— ")?.split_once(' ')?;
        Some(HeadSignature { name: name.to_owned(), bytes: BASE64_STANDARD.decode(bytes).ok()? })
    }
}

/// A head with its signatures.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SignedHead {
    /// The head.
    pub head: TreeHead,
    /// The signatures. Those of unknown keys are ignored.
    pub signatures: Vec<HeadSignature>,
}

impl SignedHead {
    /// Parses the fields of a signed head, without checking that the text is canonical.
    fn parse_lenient(text: &str) -> Option<SignedHead> {
        let (head, signatures) = text.split_once("\n\n")?;
        let mut lines = head.split('\n');
        let origin = lines.next()?.to_owned();
        let size = lines.next()?.parse().ok()?;
        let root = BASE64_STANDARD.decode(lines.next()?).ok()?.try_into().ok()?;
        let signatures = signatures.lines().map(HeadSignature::parse_line).collect::<Option<_>>()?;
        Some(SignedHead { head: TreeHead { origin, size, root }, signatures })
    }
}

impl fmt::Display for SignedHead {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.head)?;
        for HeadSignature { name, bytes } in &self.signatures {
            writeln!(f, "— {name} {}", BASE64_STANDARD.encode(bytes))?;
        }
        Ok(())
    }
}

/// The error for a text that is not in its format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Unreadable(pub(super) &'static str);

impl FromStr for SignedHead {
    type Err = Unreadable;

    /// Reads exactly what [`SignedHead`] writes. Only changes of whitespace by mail programs and editors are
    /// tolerated.
    fn from_str(text: &str) -> Result<SignedHead, Unreadable> {
        let text = &*normalize_whitespace(text);
        SignedHead::parse_lenient(text)
            .filter(|parsed| parsed.to_string() == text)
            .ok_or(Unreadable("this is not the signed head of a ledger"))
    }
}

/// The public key of a node that signs heads. Its text is a C2SP verifier key: NAME+ID+KEY.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WitnessKey {
    name: String,
    public: [u8; 32],
}

impl WitnessKey {
    /// The name of the key: the ledger and the node.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The node's id, if the key is that of a node.
    pub fn node(&self) -> Option<u64> {
        self.name.rsplit('/').next()?.parse().ok()
    }

    /// The key without its name.
    pub(super) fn public(&self) -> &[u8; 32] {
        &self.public
    }

    /// The public key after a byte with its type, as C2SP encodes it.
    fn typed_key(&self) -> Vec<u8> {
        [&[COSIGNATURE_KEY_TYPE][..], &self.public].concat()
    }

    /// The id of the key: the first bytes of a hash over its name and its typed key.
    fn id(&self) -> [u8; KEY_ID_BYTES] {
        let hash = sha256(&[self.name.as_bytes(), b"\n", &self.typed_key()].concat());
        *hash.first_chunk().expect("a SHA-256 hash is longer than a key id")
    }

    /// Checks a signature of this key. Returns its time in seconds since 1970, or none if another key has
    /// made it.
    ///
    /// # Errors
    /// The signature claims to be of this key, and is not.
    pub fn check(&self, head: &TreeHead, signature: &HeadSignature) -> Result<Option<u64>, Unreadable> {
        if signature.name != self.name || !signature.bytes.starts_with(&self.id()) {
            return Ok(None);
        }
        let time = self.verified_time(head, signature).ok_or(Unreadable("a signature is wrong"))?;
        Ok(Some(time))
    }

    /// The time of a signature that begins with this key's id. None if the signature is wrong.
    fn verified_time(&self, head: &TreeHead, signature: &HeadSignature) -> Option<u64> {
        let (time, signature) = signature.bytes[KEY_ID_BYTES..].split_first_chunk()?;
        let time = u64::from_be_bytes(*time);
        let key = UnparsedPublicKey::new(&ED25519, self.public);
        key.verify(signed_text(head, time).as_bytes(), signature).ok()?;
        Some(time)
    }

    /// Parses the fields of a key. It ignores the id, which follows from the others.
    fn parse_lenient(text: &str) -> Option<WitnessKey> {
        let mut parts = text.splitn(3, '+');
        let name = parts.next()?.to_owned();
        let _id = parts.next()?;
        let typed_key = BASE64_STANDARD.decode(parts.next()?).ok()?;
        let public = typed_key.strip_prefix(&[COSIGNATURE_KEY_TYPE])?.try_into().ok()?;
        Some(WitnessKey { name, public })
    }
}

/// The text that a cosignature signs.
fn signed_text(head: &TreeHead, time: u64) -> String {
    format!("cosignature/v1\ntime {time}\n{head}")
}

impl fmt::Display for WitnessKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let id = u32::from_be_bytes(self.id());
        write!(f, "{}+{id:08x}+{}", self.name, BASE64_STANDARD.encode(self.typed_key()))
    }
}

impl FromStr for WitnessKey {
    type Err = Unreadable;

    fn from_str(text: &str) -> Result<WitnessKey, Unreadable> {
        let key =
            WitnessKey::parse_lenient(text).filter(|key| key.to_string() == text && !key.name.is_empty());
        key.ok_or(Unreadable("this is not the key of a witness (NAME+ID+KEY, Ed25519 cosignatures)"))
    }
}

/// The secret key with which a node signs heads.
pub struct WitnessSecret {
    key: WitnessKey,
    pair: Ed25519KeyPair,
}

impl WitnessSecret {
    /// Makes the key of a node from 32 secret bytes. The same bytes make the same key.
    pub fn new(origin: &str, node: u64, secret: &[u8; 32]) -> WitnessSecret {
        let pair =
            Ed25519KeyPair::from_seed_unchecked(secret).expect("any 32 bytes are a valid Ed25519 seed");
        let public = pair.public_key().as_ref().try_into().expect("an Ed25519 key has 32 bytes");
        WitnessSecret { key: WitnessKey { name: format!("{origin}/{node}"), public }, pair }
    }

    /// The public key.
    pub fn key(&self) -> &WitnessKey {
        &self.key
    }

    /// Signs a head. `time` is in seconds since 1970.
    pub fn sign(&self, head: &TreeHead, time: u64) -> HeadSignature {
        let signature = self.pair.sign(signed_text(head, time).as_bytes());
        let bytes = [&self.key.id()[..], &time.to_be_bytes(), signature.as_ref()].concat();
        HeadSignature { name: self.key.name.clone(), bytes }
    }
}
