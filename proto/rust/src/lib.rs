//! The API `gongji.v1` as Rust types.
//!
//! The `.proto` files under `gongji/v1` are the reference of the API, and [`v1`] is generated from
//! them. [`catalogue`] explains every reason for which a request can fail, and [`status`] puts such
//! a reason into a gRPC status. A [`Text`] is a message for people that can be translated.
#![deny(missing_docs)]

pub mod amount;
pub mod catalogue;
pub mod checked;
pub mod counted;
pub mod defaults;
pub mod encoded;
pub mod provinces;
pub mod reference;
pub mod status;
pub mod template;

pub use template::Text;

use std::fmt;
use v1::hint;

/// The metadata key for the person on whose behalf the platform asks.
pub const PERSON: &str = "gongji-person";
/// The metadata key for the fingerprint of the pseudonymisation key with which the caller computes ids.
pub const KEY_FINGERPRINT: &str = "gongji-key-fingerprint";
/// The metadata key for the member of staff for whom an agency's program sends transactions.
pub const STAFF: &str = "gongji-staff";
/// The metadata key for the member of staff who has approved them.
pub const APPROVER: &str = "gongji-approver";
/// The metadata key for the name under which a desk calls, such as `staff/320500/li.na`.
pub const ON_BEHALF_OF: &str = "gongji-on-behalf-of";
/// The metadata key for the filter of a watch, in its request and in its response.
pub const FILTER: &str = "gongji-filter";
/// The filter that selects decisions by their parties, too. The default selects them by their callers only.
pub const BY_PARTY: &str = "party";

/// Messages, services and enums of package `gongji.v1`.
#[allow(missing_docs, clippy::all)]
pub mod v1 {
    include!("../generated/v1.rs");
}

/// The Chinese names of fields and of values of enumerations. Reasons have theirs in the [`catalogue`].
pub const CHINESE: &[(&str, &str)] = include!("../generated/chinese.rs");

impl v1::Settled {
    /// True if accounts and quotas have paid everything. Otherwise, the patient must pay `cash` at
    /// the counter. It may be the whole amount.
    pub fn covered(&self) -> bool {
        self.cash.bytes().all(|digit| matches!(digit, b'0' | b'.'))
    }
}

impl fmt::Display for v1::Hint {
    /// Writes the hint as a part of a sentence: "at most 300.00 yuan". Empty if this version does not
    /// know its kind.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.kind {
            Some(hint::Kind::AtMost(amount)) => write!(f, "at most {amount} yuan"),
            Some(hint::Kind::Exactly(amount)) => write!(f, "exactly {amount} yuan"),
            Some(hint::Kind::Missing(amount)) => {
                write!(f, "{amount} yuan are missing")?;
                for (index, skipped) in self.skipped.iter().enumerate() {
                    let reason = skipped.reason().as_str_name().trim_start_matches("REASON_");
                    let separator = if index == 0 { "; skipped" } else { "," };
                    write!(f, "{separator} {} ({reason})", skipped.relation)?;
                }
                Ok(())
            }
            Some(hint::Kind::From(moment)) => {
                const ZONE_OFFSET_SECONDS: i64 = 8 * 3_600;
                let seconds = moment.seconds.saturating_add(ZONE_OFFSET_SECONDS);
                let text = prost_types::Timestamp { seconds, nanos: 0 }.to_string();
                write!(f, "possible from {} +08:00", text.replace('T', " ").trim_end_matches('Z'))
            }
            Some(hint::Kind::Earlier(records)) => write!(f, "see {}", records.ids.join(" and ")),
            Some(hint::Kind::UnknownParty(party)) => f.write_str(match v1::UnknownParty::try_from(*party) {
                Ok(v1::UnknownParty::Donor) => "it is the donor",
                Ok(v1::UnknownParty::Beneficiary) => "it is the beneficiary",
                Ok(v1::UnknownParty::Both) => "neither the donor nor the beneficiary is",
                Ok(v1::UnknownParty::Unspecified) | Err(_) => "it is one of the parties",
            }),
            None => Ok(()),
        }
    }
}

/// The encoded descriptors of the API, with comments and custom options. They are used for
/// reflection, for JSON and for documentation.
pub const DESCRIPTORS: &[u8] = include_bytes!("../generated/descriptors.bin");

/// The largest `age_ms` of a current answer to `CheckDonors`. After an older one, a caller asks other nodes.
pub const MAX_DONOR_CHECK_AGE_MS: u64 = 2_000;
