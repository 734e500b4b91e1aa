//! The signed end of the audit log: the node's signature over the position and the hash of a line.
//!
//! The hash covers all earlier lines. So they cannot be rewritten or truncated unnoticed without the key, and
//! not even with the key once a copy of the signed end has left the machine.
//!
//! The key is the one that signs the ledger's tree heads, and the text has their format. Its first line names
//! the node and a day, so that it is never mistaken for a tree head:
//!
//! ```text
//! gongji/01a2018f-7c1e-7000-8000-000000000001/32000001/trail/2026-12-21
//! 417
//! CsUYapGGPo4dkMgIAUqom/Xajj7h2fB2MPA3j2jxq2I=
//!
//! — gongji/01a2018f-7c1e-7000-8000-000000000001/32000001 jWbPPwAAAABkGF…
//! ```

use super::{FOLDER, day_file};
use client::proof::tree::{TreeHash, sha256};
use client::proof::{SignedHead, TreeHead, WitnessKey, WitnessSecret};
use host::fault::Fault;
use state::files;
use std::fmt;
use std::path::{Path, PathBuf};

/// The file in the data directory with the node's secret key, which is its identity as a witness.
pub(crate) const SECRET_FILE: &str = "witness.key";
/// The folder of signed ends in the data directory. It is separate, so that log collectors find only log
/// lines in the audit log's folder.
pub(super) const ENDS_FOLDER: &str = "trail-ends";
/// The extension of their files.
const EXTENSION: &str = "end";
/// The separator between the key's name and the day.
const KEY_DAY_SEPARATOR: &str = "/trail/";

/// A line of the audit log that a node has signed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SignedEnd {
    /// The name of the ledger, as in its tree heads.
    origin: String,
    /// The node whose audit log it is.
    pub node: u64,
    /// The day of the line's file.
    pub day: String,
    /// The number of the line in that file, from 1.
    pub line: u64,
    signed: SignedHead,
}

impl SignedEnd {
    /// Signs a line. `time` is in seconds since 1970.
    pub(super) fn sign(secret: &WitnessSecret, day: &str, line: u64, hash: TreeHash, time: u64) -> String {
        let origin = format!("{}{KEY_DAY_SEPARATOR}{day}", secret.key().name());
        let head = TreeHead { origin, size: line, root: hash };
        SignedHead { signatures: vec![secret.sign(&head, time)], head }.to_string()
    }

    /// Reads the text of a signed end. It checks no signature.
    pub fn parse(text: &str) -> Option<SignedEnd> {
        let signed: SignedHead = text.parse().ok()?;
        let (name, day) = signed.head.origin.split_once(KEY_DAY_SEPARATOR)?;
        let (origin, node) = name.rsplit_once('/')?;
        // The day becomes a part of a path.
        if !day.bytes().all(|byte| byte.is_ascii_digit() || byte == b'-') {
            return None;
        }
        Some(SignedEnd {
            origin: origin.to_owned(),
            node: node.parse().ok()?,
            day: day.to_owned(),
            line: signed.head.size,
            signed,
        })
    }

    /// True if this end has a valid signature by its node, whose key must be among `keys`.
    pub fn is_signed_by(&self, keys: &[WitnessKey]) -> bool {
        let SignedHead { head, signatures } = &self.signed;
        let name = format!("{}/{}", self.origin, self.node);
        let has_signed = |key: &WitnessKey| {
            signatures.iter().any(|signature| matches!(key.check(head, signature), Ok(Some(_))))
        };
        keys.iter().filter(|key| key.name() == name).any(has_signed)
    }

    /// The public key of the node, from the secret in its data directory. None if it has none. Fails if the
    /// secret cannot be read.
    pub fn read_public_key(&self, data_dir: &Path) -> Result<Option<WitnessKey>, Fault> {
        Ok(read_secret(data_dir, &self.origin, self.node)?.map(|secret| secret.key().clone()))
    }

    /// True if the audit log in a data directory has the signed line at its position. Fails if it cannot be
    /// read.
    pub fn is_in(&self, data_dir: &Path) -> Result<bool, Fault> {
        let path = day_file(&data_dir.join(FOLDER), &self.day);
        let bytes = match files::salvage(&path) {
            Ok(salvaged) => salvaged.bytes,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(false),
            Err(error) => return Err(Fault::io("read file", &path, error)),
        };
        let mut lines = (1..).zip(bytes.split(|byte| *byte == b'\n'));
        Ok(lines.any(|(number, line)| number == self.line && sha256(line) == self.signed.head.root))
    }
}

impl fmt::Display for SignedEnd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.signed.fmt(f)
    }
}

/// The node's secret key. None before the notary has made it, or if it is damaged, which the notary reports.
pub(super) fn read_secret(data_dir: &Path, origin: &str, node: u64) -> Result<Option<WitnessSecret>, Fault> {
    let seed = files::read(&data_dir.join(SECRET_FILE))?.and_then(|seed| <[u8; 32]>::try_from(seed).ok());
    Ok(seed.map(|seed| WitnessSecret::new(origin, node, &seed)))
}

/// The file with the latest signed end.
pub fn latest_end_file(data_dir: &Path) -> PathBuf {
    data_dir.join(ENDS_FOLDER).join(format!("latest.{EXTENSION}"))
}

/// The files of all signed ends in a data directory: the latest one, and those that the node has set aside.
/// Fails if the folder cannot be read.
pub fn end_files(data_dir: &Path) -> Result<Vec<PathBuf>, Fault> {
    let paths = files::list(&data_dir.join(ENDS_FOLDER))?.into_iter().map(|(_, path)| path);
    Ok(paths.filter(|path| path.extension().is_some_and(|extension| extension == EXTENSION)).collect())
}

/// What a node has found of the end that it signed before its start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EarlierEndCheck {
    Fits,
    Missing,
    Contradicts,
}

/// Checks the end that was signed before the node's start. If it does not match, it is kept in a separate
/// file, because the next signature would otherwise vouch for a changed audit log and leave no trace.
pub(super) fn check_earlier_end(data_dir: &Path, time: u64) -> Result<EarlierEndCheck, Fault> {
    let path = latest_end_file(data_dir);
    let Some(text) = files::read(&path)? else { return Ok(EarlierEndCheck::Missing) };
    if let Some(end) = SignedEnd::parse(&String::from_utf8_lossy(&text))
        && end.is_signed_by(end.read_public_key(data_dir)?.as_slice())
        && end.is_in(data_dir)?
    {
        return Ok(EarlierEndCheck::Fits);
    }
    let aside = path.with_file_name(format!("contradicted-{time}.{EXTENSION}"));
    files::replace(&aside, &text)?;
    tracing::error!(file = %aside.display(), "the admin log does not have the end that was signed");
    Ok(EarlierEndCheck::Contradicts)
}
