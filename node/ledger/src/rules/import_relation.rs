//! A relation that exists in the books of a province is imported.

use super::candidate::CandidateParty;
use super::propose_relation::{Parties, activate, check_kinship, open_wallet};
use super::{
    ProposeRelation, RuleResult, TransactionType, ensure, ensure_no_refusal, is_agency, is_insurer_of,
    why_suspended,
};
use crate::command::{Caller, DirectLimits, Kinship};
use crate::decision::{Event, Events, Refusal};
use crate::id::Person;
use crate::level;
use crate::stamp::Day;
use crate::state::State;
use serde::{Deserialize, Serialize};

/// The donor's agency imports a relation with its date. Both parties agreed to it then, so it is active at
/// once, even if the donor could not begin one today. Wallets open, unless their owners have closed them
/// (rule `relation-import`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportRelation {
    /// The donor.
    pub donor: Person,
    /// The beneficiary.
    pub beneficiary: Person,
    /// Kinship of the beneficiary to the donor.
    pub kinship: Kinship,
    /// The day on which the relation began.
    pub since: Day,
    /// Set for direct aid, as in a proposal.
    pub direct: Option<DirectLimits>,
}

impl TransactionType for ImportRelation {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        is_insurer_of(state, caller, self.donor)
    }

    fn level(&self) -> u16 {
        level::AGENCY_COUNTERS
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let &ImportRelation { donor, beneficiary, kinship, since, direct } = self;
        let proposal = ProposeRelation {
            donor,
            beneficiary,
            kinship,
            direct,
            donor_enrolment: None,
            beneficiary_enrolment: None,
        };
        ensure(since <= state.now.day(), Refusal::DateInFuture)?;
        let donor = state.require_person(donor)?;
        let beneficiary = state.require_person(beneficiary)?;
        ensure_no_refusal(&[
            state.persons[donor].why_not_insured(),
            state.as_beneficiary(&state.persons[beneficiary]).why_not_insured(),
        ])?;
        let is_own = state.suspensions(&state.persons[beneficiary]).person.is_some();
        ensure_no_refusal(&[
            why_suspended(state, donor),
            why_suspended(state, beneficiary).filter(|_| is_own),
        ])?;
        let candidate = |person| CandidateParty::from_enrolled(state, person);
        check_kinship(state, &candidate(donor), &candidate(beneficiary), kinship)?;
        proposal.check_can_add(state, &candidate(donor), &candidate(beneficiary))?;

        // From here on the import must succeed.
        let mut events = Events::new();
        let relation = proposal.add(state, caller, Parties { donor, beneficiary }, &mut events);
        state.relations[relation].counter.get_or_insert_default().since = Some(since);
        for party in [donor, beneficiary] {
            let record = &state.persons[party];
            if !record.wallet_closed && !record.wallet_active {
                open_wallet(state, party, &mut events);
            }
        }
        events.push(activate(state, relation));
        events.push(Event::RelationImported { relation: state.relations.key(relation), since });
        Ok(events)
    }
}
