//! The institutions that may send, and the check of their signatures.

use crate::message::Request;
use crate::refusal::Refusal;
use crate::settings::{ListedInstitution, Settings, Signing};
use crate::signature::{FAMILIES, Family};
use axum::http::HeaderMap;
use program::CliError;
use std::collections::BTreeMap;
use std::time::SystemTime;

/// The secrets with which requests to a sandbox may be signed.
const SANDBOX_SECRETS: [(&str, &str); 3] =
    [("tif", "made-up-token"), ("csb", "made-up-sk"), ("x-ca", "made-up-secret")];

/// The sender of a request that is admitted.
pub enum Sender<'a> {
    /// An institution of the settings, with the secret that it has used.
    Listed(&'a ListedInstitution),
    /// Anybody, because the settings list nobody.
    Anybody,
    /// Another institution. Only the platform can check it, so the ledger must not act for it.
    Unlisted,
}

/// The institutions of the settings.
pub struct ListedInstitutions {
    /// Each institution, once for each of its secrets.
    pub listed: BTreeMap<String, Vec<ListedInstitution>>,
    pass_unlisted: bool,
    is_sandbox: bool,
}

impl ListedInstitutions {
    /// Reads the secrets.
    pub fn read(settings: &Settings) -> Result<ListedInstitutions, CliError> {
        let pass_unlisted = settings.pass_unlisted;
        let is_sandbox = settings.upstream.is_none();
        Ok(ListedInstitutions { listed: settings.members()?, pass_unlisted, is_sandbox })
    }

    /// True if a request may be forwarded that is not a message of the national interface, and so names no
    /// institution.
    pub fn admits_non_national(&self, headers: &HeaderMap, body: &[u8], now: SystemTime) -> bool {
        let may_be_sender = |member: &ListedInstitution| {
            member.signing.as_ref().is_none_or(|Signing { family, key }| {
                family.key(headers) == Some(key.id.as_str()) && family.check(&key.secret, headers, body, now)
            })
        };
        self.pass_unlisted || self.listed.is_empty() || self.listed.values().flatten().any(may_be_sender)
    }

    /// Checks the signature of a request. If the request names no institution, and only one has its key, that
    /// one is filled in.
    pub fn admit(
        &self,
        request: &mut Request,
        headers: &HeaderMap,
        body: &[u8],
        now: SystemTime,
    ) -> Result<Sender<'_>, Refusal> {
        let has_key = |member: &ListedInstitution| {
            member
                .signing
                .as_ref()
                .is_some_and(|Signing { family, key }| family.key(headers) == Some(key.id.as_str()))
        };
        if request.institution.is_empty() {
            let mut key_holders = self.listed.iter().filter(|(_, members)| members.iter().any(has_key));
            if let (Some((code, _)), None) = (key_holders.next(), key_holders.next()) {
                request.institution.clone_from(code);
            }
        }

        let check = |family: &dyn Family, secret: &str| {
            if family.check(secret, headers, body, now) {
                Ok(())
            } else if family.is_signed(secret, headers, body) {
                Err(Refusal::SignatureTime)
            } else {
                Err(Refusal::Signature)
            }
        };
        let Some(members) = self.listed.get(&request.institution) else {
            if !self.listed.is_empty() {
                // A message without a code may be that of a listed institution.
                let passes = self.pass_unlisted && !request.institution.is_empty();
                return if passes { Ok(Sender::Unlisted) } else { Err(Refusal::Unlisted) };
            }
            let family = FAMILIES.into_iter().find(|family| self.is_sandbox && family.key(headers).is_some());
            if let Some(family) = family {
                let (_, secret) = SANDBOX_SECRETS
                    .iter()
                    .find(|(name, _)| *name == family.name())
                    .ok_or(Refusal::Signature)?;
                check(family, secret)?;
            }
            return Ok(Sender::Anybody);
        };

        // Any of the institution's secrets will do. A wrong time is the more helpful reason.
        let mut refusal = Refusal::Signature;
        for member in members {
            let checked = match &member.signing {
                Some(Signing { family, key }) if has_key(member) => check(*family, &key.secret),
                Some(_) => Err(Refusal::Signature),
                None => Ok(()),
            };
            match checked {
                Ok(()) => return Ok(Sender::Listed(member)),
                Err(Refusal::SignatureTime) => refusal = Refusal::SignatureTime,
                Err(_) => {}
            }
        }
        Err(refusal)
    }
}
