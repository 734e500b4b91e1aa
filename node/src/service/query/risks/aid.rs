//! The risk report's rows for one payment, as far as the viewer may see them.

use crate::service::authorization::Viewer;
use crate::service::redaction::{BillParties, Disclosure};
use ::ledger::state::{Payee, PaymentNo, RelationNo, State, Use};
use proto::v1 as pb;

/// One row for each donor's unrefunded share of a payment. Premiums and hospital stays have none: they are
/// large, and hard to turn into cash.
pub fn parts(state: &State, viewer: &Viewer, payment: PaymentNo) -> Vec<pb::AidPart> {
    let record = &state.payments[payment];
    let Payee::Institution(institution, med_type) = record.payee else { return Vec::new() };
    // A pharmacy must not escape the report by declaring an inpatient treatment type.
    let is_pharmacy = record.usage == Use::Pharmacy || institution.bytes().starts_with(b"P");
    if !is_pharmacy && matches!(med_type.class(), 21..=29 | 52) || !viewer.may_see(state, payment) {
        return Vec::new();
    }
    let disclosure = BillParties::of_payment(state, payment).disclosure(state, viewer);
    let is_shown = |relation| match &disclosure {
        Disclosure::Whole => true,
        // A hospital's row would tell the donor's office that this was an outpatient.
        Disclosure::Parts(parts) => is_pharmacy && parts.has(state, relation),
    };

    let patient = state.owner(record.beneficiary);
    let has_died = state.persons[patient].life().death.is_some_and(|death| death.day < record.at.day());
    let mut parts = Vec::new();
    for leg in record.legs.iter().filter(|leg| leg.amount > leg.refunded && is_shown(leg.relation)) {
        let mut part = pb::AidPart {
            payment: state.payments.key(payment).0.to_string(),
            day: wire::format_day(record.at.day()),
            institution: wire::format_institution(institution),
            area: record.area.to_string(),
            beneficiary: wire::format_person(state.current_id(patient)),
            donor: wire::format_person(state.current_id(state.owner(state.relations[leg.relation].donor))),
            amount: wire::format_signed_yuan((leg.amount.get() - leg.refunded.get()).into()),
            after_death: has_died && viewer.may_see(state, patient),
            ..Default::default()
        };
        if viewer.may_see(state, leg.relation) {
            part.kinship = wire::relation_to_proto(state, leg.relation).kinship;
            part.staff = binding_clerk(state, leg.relation);
        }
        parts.push(part);
    }
    parts
}

/// The clerk who has bound a relation. Empty if there is none.
fn binding_clerk(state: &State, relation: RelationNo) -> String {
    let sender =
        state.find_submission(state.relations.key(relation).0).map(|submission| state.sender(submission));
    let staff = sender.and_then(|sender| {
        let name = sender.name.as_str();
        let office = name.split('/').nth(1).unwrap_or(name);
        let named = sender.staff.map(|login| format!("staff/{office}/{}", login.as_str()));
        named.or_else(|| name.starts_with("staff/").then(|| name.to_owned()))
    });
    staff.unwrap_or_default()
}
