//! `gongji gateway --check`: finds what would stop a gateway, or keep it from giving aid.

use crate::budget::MemoryBudget;
use crate::error::GatewayError;
use crate::front::is_kept_by_ledger;
use crate::front::rule_check::{MIN_RULE_LEVEL, has_old_rules};
use crate::handler::{Credentials, Gateway};
use crate::ids;
use crate::ledger::LedgerClient;
use crate::monitor::Monitor;
use crate::settings::Settings;
use crate::upstream::{Handshake, Upstream};
use client::{Client, KeyStatus, Reason};
use program::i18n::translate;
use program::tr;
use program::{CliError, Exit};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

const QUERY_TIMEOUT: Duration = Duration::from_secs(5);

impl Gateway {
    /// Checks settings and their files, and tries TLS with the platform. Returns warnings. An unreachable
    /// platform is only a warning, because the service runs this check before each reload.
    ///
    /// # Errors
    /// Those of [`Gateway::new`], and a failure of TLS.
    pub async fn check(settings: &Settings) -> Result<Vec<String>, CliError> {
        let credentials = Credentials::read(settings)?;
        settings.upstream.iter().try_for_each(|_| settings.person_key().map(drop))?;
        let mut warnings = Vec::new();
        if credentials.certificate.is_some_and(|certificate| certificate.is_rsa) {
            warnings.push(tr!(
                "tls_cert_file has an RSA key: programs that use the TLS of Windows 7, 8 or Server 2012 R2 can connect only if it has an ECDSA key"
            ));
        }
        let Some((address, authorities)) = settings.upstream.as_ref().zip(credentials.authorities) else {
            return Ok(warnings);
        };
        let budget = MemoryBudget::new(settings.max_request_bytes());
        match Upstream::new(address, Some(authorities), budget, Arc::new(Monitor::new()))
            .try_handshake()
            .await
        {
            Handshake::Works => {}
            Handshake::NoAnswer(why) => {
                warnings.push(tr!(
                    "TLS with the platform is not checked, because it does not answer: {why}",
                    why
                ));
            }
            Handshake::Fails(why) => {
                let error =
                    CliError::new(Exit::Differs, tr!("TLS with the platform fails")).because(translate(&why));
                return Err(error.next(tr!(
                    "the CA file is upstream_ca_file; see \"TLS\" in docs/alternatives/gateway-operation.md"
                )));
            }
        }
        Ok(warnings)
    }

    /// Checks that the ledger has the gateway's key, that `client` may act for the institutions, and that
    /// their provinces' accounts are externally held. Returns warnings, which name what could not be checked.
    ///
    /// # Errors
    /// One of these checks fails. The exit code is that of an unreachable node if the ledger has not
    /// answered.
    pub async fn check_ledger(client: &Client, settings: &Settings) -> Result<Vec<String>, CliError> {
        let client = client.within(QUERY_TIMEOUT);
        let unanswered = || CliError::new(Exit::Unreachable, tr!("the ledger has not answered"));
        let by_province: BTreeMap<_, _> =
            settings.institution.keys().filter_map(|code| Some((ids::province(code)?, code))).collect();
        for institution in by_province.values() {
            match LedgerClient::new(&client, institution).probe_permission().await {
                Err(error) if error.is(Reason::CallerNotYours) => return Err(not_served(institution)),
                Err(GatewayError::Refused { text, .. }) => return Err(not_served(institution).because(text)),
                result => result.map_err(|_| unanswered())?,
            }
        }

        if has_old_rules(&client).await.map_err(|_| unanswered())? {
            let what = tr!("a gateway needs rule level {level} or later", MIN_RULE_LEVEL);
            return Err(CliError::new(Exit::Differs, what)
                .next(tr!("the national operator runs: gongji upgrade finalize")));
        }

        let mut warnings = Vec::new();
        match client.key_status(&settings.person_key()?.fingerprint()).await.map_err(|_| unanswered())? {
            KeyStatus::Recorded => {}
            KeyStatus::Foreign => return Err(unknown_person_key_error()),
            KeyStatus::NoneRecorded | KeyStatus::NotRequired => warnings.push(tr!(
                "person_key_file is not checked, because the ledger has no fingerprint of a key yet"
            )),
        }

        for province in by_province.into_keys() {
            if is_kept_by_ledger(&client, province).await.map_err(|_| unanswered())? {
                let what = tr!(
                    "money can be spent twice: the ledger keeps the accounts of province {province}, and its platform pays from them, too",
                    province
                );
                return Err(CliError::new(Exit::Differs, what)
                    .next(tr!("let the province's book hold its accounts; see docs/province/go-live.md")));
            }
        }
        Ok(warnings)
    }
}

/// The error for a pseudonymisation key that the ledger does not have.
pub fn unknown_person_key_error() -> CliError {
    CliError::new(Exit::Differs, tr!("this pseudonymisation key is another one than the ledger's"))
        .next(tr!("get the key that is in force from the national agency"))
}

/// The error for a certificate that does not act for an institution.
pub fn not_served(institution: &str) -> CliError {
    let province = ids::province(institution).unwrap_or_default();
    CliError::new(Exit::NotAllowed, tr!("the certificate does not act for {institution}", institution))
        .next(tr!("give --certs the folder with the certificate gateway/{province}", province))
}
