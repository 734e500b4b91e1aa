//! Writes the parties and the postings of events, for the feed.

use super::text::{
    format_area, format_institution, format_person, format_position, format_relation, format_yuan,
};
use super::{event_to_proto, stamp_to_proto};
use ledger::Event;
use ledger::query::feed::{EventAudience, EventContext, FeedParty, PartyRole, Posting, PostingKind};
use proto::v1 as pb;

/// Writes the event with this number among those of its transaction. The caller, the parties and the postings
/// depend on the reader, and are left out.
pub fn feed_event_to_proto(
    context: &EventContext,
    number: usize,
    event: &Event,
    concerned: &EventAudience,
) -> pb::FeedEvent {
    pb::FeedEvent {
        id: format!("{}-{number}", format_position(context.position)),
        index: context.position.index,
        at: Some(stamp_to_proto(context.at)),
        caller: None,
        event: Some(event_to_proto(event)),
        parties: Vec::new(),
        institution: concerned.institution.map(format_institution).unwrap_or_default(),
        postings: Vec::new(),
    }
}

/// Writes a party, with or without its areas.
pub fn party_to_proto(party: &FeedParty, with_areas: bool) -> pb::FeedParty {
    let role = match party.role {
        PartyRole::Owner => pb::PartyRole::Owner,
        PartyRole::Donor => pb::PartyRole::Donor,
        PartyRole::Beneficiary => pb::PartyRole::Beneficiary,
    };
    let area = |area| if with_areas { format_area(area) } else { String::new() };
    pb::FeedParty {
        person: format_person(party.person),
        role: role as i32,
        insurance_area: area(party.areas.insurance),
        account_area: area(party.areas.account),
        account_office: if party.offices.account == party.areas.account {
            String::new()
        } else {
            area(party.offices.account)
        },
        relation: party.relation.map(format_relation).unwrap_or_default(),
    }
}

/// Writes a posting.
pub fn posting_to_proto(posting: &Posting) -> pb::Posting {
    let kind = match posting.kind {
        PostingKind::Credited => pb::PostingKind::Credited,
        PostingKind::Funded => pb::PostingKind::Funded,
        PostingKind::GivenBack => pb::PostingKind::GivenBack,
        PostingKind::Received => pb::PostingKind::Received,
        PostingKind::Spent => pb::PostingKind::Spent,
        PostingKind::Debited => pb::PostingKind::Debited,
        PostingKind::PaidOut => pb::PostingKind::PaidOut,
        PostingKind::Sent => pb::PostingKind::Sent,
        PostingKind::Freed => pb::PostingKind::Freed,
    };
    pb::Posting {
        person: format_person(posting.person),
        area: format_area(posting.area),
        kind: kind as i32,
        amount: format_yuan(posting.amount),
        relation: posting.relation.map(format_relation).unwrap_or_default(),
        outside: posting.outside,
    }
}
