//! Maps the person ids in events, so that an event names each person by the current id.

use super::Event;
use crate::command::Party;
use crate::id::Person;

impl Event {
    /// Replaces the id of each person that the event names, except a former one.
    pub(crate) fn map_persons(&mut self, current_id: impl Fn(Person) -> Person) {
        match self {
            Event::PersonEnrolled { person, .. }
            | Event::AccountCredited { person, .. }
            | Event::WalletActivated { person }
            | Event::WalletDeactivated { person }
            | Event::PrioritySet { beneficiary: person }
            | Event::ReleasesUnderWay { person }
            | Event::InsuranceStatusSet { person, .. }
            | Event::RetiredSet { person, .. }
            | Event::InsuranceTerminated { person }
            | Event::DeathRegistered { person }
            | Event::DeathDated { person, .. }
            | Event::DeathRevoked { person, .. }
            | Event::PaidOut { person, .. }
            | Event::PayoutReturned { person, .. }
            | Event::PersonMoved { person, .. }
            | Event::TransferApplied { person, .. }
            | Event::Suspended { party: Party::Person(person), .. }
            | Event::SuspensionLifted { party: Party::Person(person), .. }
            | Event::QuotaReturned { donor: person, .. }
            | Event::CreditBooked { person, .. }
            | Event::CoverageSet { person, .. }
            | Event::EnrolledProvisionally { person }
            | Event::RetentionEnded { person, .. }
            | Event::AccountDebited { person, .. }
            | Event::ApplicationMade { donor: person, .. }
            | Event::QuotaFunded { donor: person, .. } => *person = current_id(*person),
            Event::RelationProposed { donor, beneficiary, .. } => {
                *donor = current_id(*donor);
                *beneficiary = current_id(*beneficiary);
            }
            _ => {}
        }
    }
}
