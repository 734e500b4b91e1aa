//! Tells a ledger for tests from a real one, in which nobody may invent persons, money or answers of a
//! platform.

use client::Client;

/// True if the national agency has started the scheme in a ledger, which records its pseudonymisation key.
///
/// # Errors
/// No node answers this certificate.
pub async fn has_scheme_started(client: &Client) -> Result<bool, client::Error> {
    Ok(!client.person_keys().await?.value.fingerprints.is_empty())
}
