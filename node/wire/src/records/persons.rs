//! Writes persons, institutions, relations, offers and transfer cases.

use crate::convert::Write;
use crate::enums::*;
use crate::text::*;
use crate::{caller_to_proto, stamp_to_proto};
use ledger::command::Expiry;
use ledger::decision::CaseStep;
use ledger::state::{
    Account, ApplicationNo, ApplicationState, CaseNo, Direct, GrantNo, InstitutionRecord, OfferNo, PersonNo,
    PersonRecord, RecordNo, RelationNo, RelationRecord, RelationState, Suspension,
};
use ledger::{Day, Fen, Month, Stamp, State, Sum};
use proto::v1::{self as pb, offer};
use std::collections::BTreeMap;

/// An insured person.
pub fn person_to_proto(state: &State, person: PersonNo) -> pb::Person {
    let record = &state.persons[person];
    let suspensions = state.suspensions(record);
    let case = |case: Option<CaseNo>| case.map(|case| format_case(state.cases.key(case))).unwrap_or_default();
    pb::Person {
        person: format_person(state.current_id(person)),
        insurance: write_insurance(record.insurance),
        area: format_area(state.home_area(person)),
        office: crate::text::format_office(state.offices(person).insurance, state.home_area(person)),
        wallet_active: record.wallet_active,
        account: record.account.as_ref().map(|account| account_to_proto(state, record, account)),
        donors: record
            .donors
            .iter()
            .map(|relation| format_relation(state.relations.key(*relation)))
            .collect(),
        status: write_insurance_status(record.status),
        retired: record.retired,
        suspension: suspensions.person.map(suspension_to_proto),
        account_stop: suspensions.account.map(suspension_to_proto),
        transfer: case(record.transfer),
        failed_transfer: case(record.failed_transfer),
        releasing: record.releasing.map(write_release_cause).unwrap_or_default(),
        holds: record.holds,
        returning: returning_money_to_proto(state, person),
        died_on: record.life().death.map(|death| death.day).write(),
        former_ids: state.former_ids(person).into_iter().map(format_person).collect(),
        provisional: record.is_provisional(),
        moved_at: state.moved_at(person).map(crate::stamp_to_proto),
        retained: retained_money_to_proto(state, record),
    }
}

/// A person's retained refunds. Later bills may have spent a refund that went to a quota, so that part is
/// capped at the unused quota.
fn retained_money_to_proto(state: &State, record: &PersonRecord) -> Vec<pb::RetainedMoney> {
    let mut unused = BTreeMap::new();
    let mut retained = Vec::new();
    for retention in record.retentions(state.now) {
        let mut fen = i128::from(retention.in_account.get());
        if let Some(relation) = retention.relation {
            let left = unused.entry(relation).or_insert(state.relations[relation].unused.get());
            let in_quota = retention.in_quota.get().min(*left);
            *left -= in_quota;
            fen += i128::from(in_quota);
        }
        let relation = retention.relation.map(|relation| format_relation(state.relations.key(relation)));
        retained.extend((fen > 0).then(|| pb::RetainedMoney {
            relation: relation.unwrap_or_default(),
            amount: crate::format_signed_yuan(fen),
            returns_at: Some(stamp_to_proto(retention.until)),
        }));
    }
    retained
}

/// The money that is scheduled to return to a donor, by time of return.
fn returning_money_to_proto(state: &State, donor: PersonNo) -> Vec<pb::ReturningMoney> {
    // `returns` is sorted by time and has few distinct times, so look up the donor at each of them.
    let mut found = Vec::new();
    let mut from = Stamp(0);
    while let Some(((returns, _), _)) = state.returns.range((from, donor)..).next() {
        if let Some(amount) = state.returns.get((*returns, donor)) {
            let returns_at = Some(stamp_to_proto(*returns));
            found.push(pb::ReturningMoney { returns_at, amount: format_yuan(*amount) });
        }
        from = returns.plus_ms(1);
    }
    found
}

fn account_to_proto(state: &State, owner: &PersonRecord, account: &Account) -> pb::Account {
    let raised_on = Some(account.raised_on).filter(|day| *day != Day(0)); // day 0 stands for none
    pb::Account {
        available: format_yuan(account.available),
        reserved: format_yuan(account.reserved),
        credited: format_yuan(account.credited),
        area: format_area(state.effective_area(account.area)),
        office: crate::text::format_office(state.office(account.area), state.effective_area(account.area)),
        held: format_yuan(account.held),
        paid_out: format_yuan(account.paid_out),
        raised_on: raised_on.map(format_day).unwrap_or_default(),
        raises: account.raises.into(),
        offers: account.offers.into(),
        debited: format_yuan(account.debited.unwrap_or_default()),
        outside: state.is_area_externally_held(account.area, state.time()),
        uncovered: state.is_uncovered(owner),
    }
}

fn suspension_to_proto(suspension: Suspension) -> pb::Suspension {
    pb::Suspension {
        reason: write_suspension_reason(suspension.reason),
        file: format_file_number(suspension.file),
        since: Some(stamp_to_proto(suspension.since)),
        imposed_by: suspension.by.map(caller_to_proto),
    }
}

/// A designated institution.
pub fn institution_to_proto(state: &State, institution: RecordNo<InstitutionRecord>) -> pb::Institution {
    let record = &state.institutions[institution];
    pb::Institution {
        institution: format_institution(state.institutions.key(institution)),
        kind: write_institution_kind(record.kind),
        area: format_area(state.effective_area(record.area)),
        successor: record.successor().write(),
        predecessors: record.predecessors().iter().copied().map(format_institution).collect(),
        name: state.institution_names.get(state.institutions.key(institution)).map(|name| name.write()),
        wallet_open: record.wallet_open,
        suspension: record.suspended.map(suspension_to_proto),
    }
}

/// The current sums of a person: the account, the active relations as donor and as beneficiary, and
/// the balance of an open transfer.
pub fn balances_to_proto<'a>(
    state: &State,
    person: PersonNo,
    given: impl Iterator<Item = &'a RelationRecord>,
    received: impl Iterator<Item = &'a RelationRecord>,
    in_transit: Fen,
) -> pb::Balances {
    let record = &state.persons[person];
    let amount = |part: fn(&Account) -> Fen| record.account.as_ref().map_or(Fen::ZERO, part);
    let available = amount(|account| account.available);
    let reserved = amount(|account| account.reserved);
    let held = amount(|account| account.held);
    let mut received_unused = Sum::ZERO;
    let mut received_relations = 0;
    for relation in received {
        if !relation.is_expired(state.time()) {
            received_unused = received_unused.plus(relation.unused);
        }
        received_relations += 1;
    }
    pb::Balances {
        person: format_person(state.current_id(person)),
        available: format_yuan(available),
        reserved: format_yuan(reserved),
        total: format_sum([available, reserved, held, in_transit].into_iter().fold(Sum::ZERO, Sum::plus)),
        given_relations: given.count() as u32,
        received_unused: format_sum(received_unused),
        received_relations,
        held: format_yuan(held),
        in_transit: format_yuan(in_transit),
    }
}

/// A relation with its quota.
pub fn relation_to_proto(state: &State, relation: RelationNo) -> pb::Relation {
    let record = &state.relations[relation];
    let (relation_state, proposed, cause) = match record.state {
        RelationState::Proposed { by_donor, lapses } => {
            let by = if by_donor { record.donor } else { record.beneficiary };
            (pb::RelationState::Proposed, Some((by, lapses)), None)
        }
        RelationState::Active => (pb::RelationState::Active, None, None),
        RelationState::Closed => (pb::RelationState::Closed, None, None),
        RelationState::Released { cause } => (pb::RelationState::Released, None, Some(cause)),
    };
    let counter = record.counter.as_deref().copied().unwrap_or_default();
    let applications =
        state.applications_of(relation).map(|open| format_application(state.applications.key(open)));
    let area_of = |party| format_area(state.home_area(state.owner(party)));
    pb::Relation {
        relation: format_relation(state.relations.key(relation)),
        donor: format_person(state.current_id(record.donor)),
        beneficiary: format_person(state.current_id(record.beneficiary)),
        kinship: write_kinship(record.kinship),
        state: relation_state as i32,
        proposed_by: proposed.map(|(by, _)| format_person(state.current_id(by))).unwrap_or_default(),
        lapses_at: proposed.map(|(_, lapses)| stamp_to_proto(lapses)),
        sequence: record.sequence,
        limit: format_yuan(record.limit),
        used: format_yuan(record.used),
        unused: format_yuan(record.unused),
        raised_at: record.raised.map(stamp_to_proto),
        held: format_yuan(record.held),
        expires_at: record.expires.map(stamp_to_proto),
        offers: record.offers.iter().map(|offer| format_offer(state.offers.key(*offer))).collect(),
        release_cause: cause.map(write_release_cause).unwrap_or_default(),
        historic: format_yuan(record.historic()),
        returned: format_sum(record.returned),
        direct: record.direct.as_deref().map(|direct| direct_aid_to_proto(direct, state.time().month())),
        applications: applications.collect(),
        since: counter.since.map(format_day).unwrap_or_default(),
        proposed_at_counter: counter.proposed.map(caller_to_proto),
        accepted_at_counter: counter.accepted.map(caller_to_proto),
        ended_at_counter: counter.ended.map(caller_to_proto),
        finished_at: record.end.as_ref().map(|end| stamp_to_proto(end.at)),
        donor_area: area_of(record.donor),
        beneficiary_area: area_of(record.beneficiary),
    }
}

/// Direct aid, with the amount that was spent in the current month.
fn direct_aid_to_proto(direct: &Direct, month: Month) -> pb::DirectAid {
    let spent = direct.spent_in(month);
    pb::DirectAid { limits: direct.limits.write(), spent_this_month: format_yuan(spent) }
}

/// Money that a donor added to a quota.
pub fn grant_to_proto(state: &State, grant: GrantNo) -> pb::Grant {
    let record = &state.grants[grant];
    let relation = relation_to_proto(state, record.relation);
    pb::Grant {
        relation: relation.relation,
        beneficiary: relation.beneficiary,
        kinship: relation.kinship,
        amount: format_yuan(record.amount),
        at: Some(stamp_to_proto(record.at)),
        state: relation.state,
        agency: record.agency.map(caller_to_proto),
        decision: state.grants.key(grant).to_string(),
    }
}

/// An application for quota.
pub fn application_to_proto(state: &State, application: ApplicationNo) -> pb::Application {
    let record = &state.applications[application];
    let (application_state, reason) = match record.state {
        ApplicationState::Open => (pb::ApplicationState::Open, None),
        ApplicationState::Funded => (pb::ApplicationState::Funded, None),
        ApplicationState::Declined(reason) => (pb::ApplicationState::Declined, Some(reason)),
        ApplicationState::Lapsed => (pb::ApplicationState::Lapsed, None),
    };
    pb::Application {
        application: format_application(state.applications.key(application)),
        relation: format_relation(state.relations.key(record.relation)),
        amount: format_yuan(record.amount),
        made_at: Some(stamp_to_proto(record.made)),
        lapses_at: Some(stamp_to_proto(record.lapses)),
        state: application_state as i32,
        reason: reason.map(write_decline_reason).unwrap_or_default(),
        agency: record.agency.map(caller_to_proto),
    }
}

/// An offer of a quota.
pub fn offer_to_proto(state: &State, offer: OfferNo) -> pb::Offer {
    let record = &state.offers[offer];
    pb::Offer {
        offer: format_offer(state.offers.key(offer)),
        relation: format_relation(state.relations.key(record.relation)),
        amount: format_yuan(record.amount),
        made_at: Some(stamp_to_proto(record.made)),
        returns_at: Some(stamp_to_proto(record.returns)),
        state: write_offer_state(record.state),
        expiry: match record.expiry {
            Expiry::Keep => None,
            Expiry::Never => Some(offer::Expiry::Never(pb::Never {})),
            Expiry::At(moment) => Some(offer::Expiry::ExpiresAt(stamp_to_proto(moment))),
        },
    }
}

/// A transfer of insurance to another province.
pub fn transfer_case_to_proto(state: &State, case: CaseNo) -> pb::Case {
    let record = &state.cases[case];
    let steps = [CaseStep::Send, CaseStep::Complete].into_iter().zip(record.overdue);
    let overdue = steps.filter(|(_, overdue)| *overdue).map(|(step, _)| write_case_step(step));
    let waiting = record.waiting.iter().map(|(area, usage, amount)| pb::WaitingLine {
        area: format_area(*area),
        usage: write_use(*usage),
        amount: format_yuan(*amount),
    });
    pb::Case {
        case: format_case(state.cases.key(case)),
        person: format_person(state.current_id(record.person)),
        from: format_area(record.from),
        to: format_area(record.to),
        state: write_case_state(record.state),
        balance: format_yuan(record.balance),
        applied_at: Some(stamp_to_proto(record.applied)),
        accepted_at: record.accepted.map(stamp_to_proto),
        source_due: record.source_due.map(format_day).unwrap_or_default(),
        due: record.due.map(format_day).unwrap_or_default(),
        ended_at: record.ended.map(stamp_to_proto),
        overdue: overdue.collect(),
        waiting: waiting.collect(),
    }
}
