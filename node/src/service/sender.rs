//! Identifies the sender of a message, for the log and for watches.

use crate::trust::identity::Identity;
use ::ledger::{Reference, Sender, Senders};
use client::trust::is_login;
use proto::{status, v1 as pb};
use tonic::Status;
use tonic::metadata::MetadataMap;

/// Longer names and serial numbers are truncated to this length.
const MAX_RECORDED_NAME_BYTES: usize = 64;

/// The sender of a call: the holder of the certificate, and the members of staff that the metadata name.
pub(super) fn sender_of(identity: &Identity, metadata: &MetadataMap) -> Result<Sender, Status> {
    let (name, serial) = match identity {
        Identity::Named(holder) => (holder.names.first().map(ToString::to_string), shortened(&holder.serial)),
        Identity::Anyone | Identity::Nobody => (Some(identity.to_string()), None),
    };
    let name = name.as_deref().and_then(shortened);
    let name = name.ok_or_else(|| Status::unauthenticated("the certificate has no name"))?;
    let staff = staff_from_metadata(identity, metadata, proto::STAFF)?;
    let approver = staff_from_metadata(identity, metadata, proto::APPROVER)?;
    if approver.is_some_and(|approver| Some(approver) == staff || identity.is_staff_member(approver.as_str()))
    {
        return Err(status::bad_field(proto::APPROVER, "must be somebody else than the sender"));
    }
    Ok(Sender { name, serial, staff, approver })
}

/// The senders of the decisions in a watch, run-length encoded. Skips redacted decisions, which have the
/// caller `node` and no transaction.
pub(super) fn sender_runs(senders: &Senders, decisions: &[pb::Decision]) -> Vec<pb::SenderRun> {
    let is_hidden = |decision: &&pb::Decision| {
        let caller = decision.caller.as_ref().and_then(|caller| caller.who.as_ref());
        decision.transaction.is_none() && matches!(caller, Some(pb::caller::Who::Node(_)))
    };
    let shown = decisions.iter().filter(|decision| !is_hidden(decision));
    let mut places = shown.filter_map(|decision| Some(decision.result.as_ref()?.place)).peekable();
    let mut runs = Vec::new();
    let mut end = 0;
    for (count, sender) in senders.runs() {
        end += count;
        while let Some(place) = places.next_if(|place| (*place as usize) < end) {
            let mut count = 1;
            while places.next_if(|next| *next == place + count && (*next as usize) < end).is_some() {
                count += 1;
            }
            runs.extend(sender.map(|sender| pb::SenderRun {
                place,
                count,
                sender: Some(wire::sender_to_proto(sender)),
            }));
        }
    }
    runs
}

fn shortened(text: &str) -> Option<Reference> {
    Reference::new(text.get(..MAX_RECORDED_NAME_BYTES).unwrap_or(text))
}

fn staff_from_metadata(
    identity: &Identity,
    metadata: &MetadataMap,
    key: &str,
) -> Result<Option<Reference>, Status> {
    let Some(value) = metadata.get(key) else { return Ok(None) };
    let is_allowed =
        if key == proto::APPROVER { identity.may_name_approver() } else { identity.may_name_staff() };
    if !is_allowed {
        return Err(status::bad_field(key, "is only for the certificates of agencies"));
    }
    let staff = value.to_str().ok().filter(|id| is_login(id)).and_then(Reference::new);
    let problem = "must be a login of at most 32 letters, digits, dots, hyphens and underscores, and no identity number";
    staff.map(Some).ok_or_else(|| status::bad_field(key, problem))
}
