//! The provinces' platforms, which make the calls of `docs/province/platform.md` to their own nodes with the
//! Rust SDK.
//!
//! They have no database. And they wait for a late answer where the guide takes cash, so that its time is
//! measured.

use super::load::{Answer, Visit};
use super::network;
use super::population::{Population, person};
use crate::deployment::ledger::{ANSWER_TIMEOUT, Ledger, Role};
use crate::money::{self, Fen, yuan};
use crate::parties::people::Insurance;
use crate::parties::platform::OUTPATIENT;
use client::v1::ReviseBill;
use client::{Caller, Client, Consistency, Keyring, Outcome};

pub struct Platforms<'a> {
    population: &'a Population,
    /// A client for each hospital. Those of a province share one connection.
    clients: Vec<Client>,
}

impl<'a> Platforms<'a> {
    pub fn new(population: &'a Population, ledger: &Ledger) -> Platforms<'a> {
        let by_province = population.provinces.each_ref().map(|province| {
            let certs = ledger.certificates.folder_of(&Role::Insurer(province.areas[0]).name());
            let keyring = Keyring::open(&certs).expect("a certificate");
            let own_node = &ledger.addresses[network::node_of(province.code)];
            let client = Client::connect_lazy_with(&keyring, [own_node]).expect("an address");
            (province, client.within(ANSWER_TIMEOUT))
        });
        let clients = population.hospitals.iter().map(|hospital| {
            let own = by_province.iter().find(|(province, _)| province.areas.contains(&hospital.area));
            own.expect("a province").1.acting_as(Caller::institution(hospital.code()))
        });
        Platforms { population, clients: clients.collect() }
    }

    pub async fn settle(&self, visit: Visit) -> Answer {
        let client = &self.clients[visit.hospital];
        let area = self.population.hospitals[visit.hospital].area;
        let patient = person(visit.patient, Insurance::Resident, area).id;
        let revision = |bill: &str| ReviseBill {
            bill: bill.to_owned(),
            revision: 1,
            beneficiary: patient.clone(),
            amount: yuan(visit.share),
            med_type: OUTPATIENT.class.to_owned(),
            ..ReviseBill::default()
        };
        let forecasts_aid = async |consistency| {
            let dry_run = client.call(revision("dry-run")).prepare();
            aid_in(client.reading(consistency).forecast(&dry_run).await.expect("a forecast").value) > 0
        };

        let bill = format!("S{}", visit.number);
        let donors = client.check_donors(&patient).await.expect("a donor check");
        let is_current = donors.header.is_some_and(|header| header.age_ms <= proto::MAX_DONOR_CHECK_AGE_MS);
        let has_aid = !donors.has_no_donors
            && (is_current && forecasts_aid(Consistency::Local).await
                || forecasts_aid(Consistency::Linearizable).await);
        if !has_aid {
            return Answer { bill, aid: 0 };
        }
        let outcome = client.call(revision(&bill)).send().await.expect("the revision is sent");
        Answer { bill, aid: aid_in(outcome) }
    }
}

fn aid_in(outcome: Outcome) -> Fen {
    let success = outcome.done().expect("nothing is refused in this run");
    money::parse(&success.bill_revised().expect("the event of a revision").aid)
}
