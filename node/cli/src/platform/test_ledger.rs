//! The ledger of the check: one real node with a family for each case, and the actions of agencies and
//! operators that the cases need.

use super::call::Call as PlatformCall;
use super::cases::Case;
use super::keys::Keys;
use crate::bench;
use crate::cli_error::{CliError, Exit, from_fault, from_testbed};
use crate::demo::authority::LocalAuthority;
use crate::demo::local;
use client::trust::{Job, Name};
use client::v1::transaction::Call;
use client::{Caller, Client, Error, Keyring, Outcome, Prepared, RequestId, Success, v1};
use futures::future::try_join_all;
use node::host::clock::time_of_day;
use node::host::fault::Fault;
use spreadsheet::yuan;
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use testbed::cluster::{CONVERGE_TIMEOUT, Cluster};
use testbed::history::History;
use tonic::transport::Channel;
use workload::month_of;

/// The folder with the proxy's certificate, beside the node's data.
pub const PROXY_CERTS_DIR: &str = "line";
/// The ledger begins this long ago, because its settings must be announced before they apply.
const SETUP_LAG: Duration = Duration::from_secs(7_200);
/// The resident premium of the patients' area.
const TARIFF: &str = "400.00";
const DAY: Duration = Duration::from_secs(86_400);
/// The part of a bill that is recovered.
const RECOVERED_YUAN: &str = "100.00";
const PAID_ELSEWHERE_YUAN: &str = "50.00";
/// The number of revisions that a platform's database has lost.
const LOST_REVISIONS: u32 = 20;
const OFFICIAL_FILE_NUMBER: &str = "CHECK-1";

/// The hospital of the check, and the area that it and the patients belong to.
#[derive(Clone, Debug)]
pub struct TestHospital {
    pub institution: String,
    pub area: &'static str,
}

impl TestHospital {
    pub fn of(code: &str) -> Result<TestHospital, String> {
        let province = node::wire::institution_from_proto("", code).ok().and_then(|code| code.province());
        let province = province.and_then(|province| proto::provinces::province(province.code().into()));
        let province =
            province.ok_or_else(|| tr!("write {}", tr!("H or P and eleven digits, such as H41010000001")))?;
        Ok(TestHospital { institution: code.to_owned(), area: province.area })
    }

    fn province(&self) -> &'static str {
        &self.area[..2]
    }

    /// The donors' area, which is in another province.
    fn donors_area(&self) -> &'static str {
        if self.province() == "32" { "410100" } else { "320500" }
    }
}

pub struct TestLedger {
    cluster: Cluster,
    pub place: TestHospital,
    pub keys: Arc<Keys>,
    authority: LocalAuthority,
    /// The folder with the platform's certificate.
    pub platform_certs: PathBuf,
    /// The time by which the ledger's clock is ahead.
    pub ahead: Duration,
    began: SystemTime,
}

impl TestLedger {
    /// Starts the node in `scratch`, and writes what the platform needs into `folder`. The proxy listens at
    /// `hosts`.
    pub async fn start(
        folder: &Path,
        scratch: &Path,
        place: &TestHospital,
        hosts: impl Iterator<Item = IpAddr>,
    ) -> Result<TestLedger, CliError> {
        let code: u8 = place.province().parse().expect("an area begins with two digits");
        let province = proto::provinces::province(code.into()).expect("the area is a province's");
        let settings = bench::settings(scratch, &[province], 1);
        let mut settings = settings.map_err(|error| CliError::new(Exit::InputOutput, error.to_string()))?;
        settings.flags.extend(["--clock-ahead".to_owned(), scratch.join("clock").display().to_string()]);

        let authority = LocalAuthority::open(folder)?;
        let platform_certs = folder.join(format!("gateway-{code}"));
        if !platform_certs.exists() {
            authority.issue(&platform_certs, "client", &[Name::Job(Job::Gateway(code))], &[])?;
        }
        let keys = Arc::new(Keys::open(folder)?);

        let certs = scratch.join("certs");
        let others =
            [Name::National, Name::Platform, Name::Auditor, Name::Operator { province: None, person: None }];
        let everybody: Vec<Name> =
            others.into_iter().chain(ledger::Province::ALL.map(Name::Province)).collect();
        authority.issue(&certs, "client", &everybody, &[])?;
        let cluster = Cluster::create(settings).map_err(from_testbed)?;
        let hosts: BTreeSet<String> =
            hosts.map(|host| host.to_string()).chain(["localhost".into()]).collect();
        let hosts = Vec::from_iter(hosts);
        authority.issue(
            &scratch.join(PROXY_CERTS_DIR),
            "node",
            &[Name::Node(cluster.nodes[0].id)],
            &hosts,
        )?;

        let began = time_of_day() - SETUP_LAG;
        let mut ledger = TestLedger {
            cluster,
            place: place.clone(),
            keys,
            authority,
            platform_certs,
            ahead: Duration::ZERO,
            began,
        };
        ledger.issue_node_certificate()?;
        ledger.restart(-(SETUP_LAG.as_millis() as i64)).await?;
        ledger.announce().await.map_err(from_testbed)?;
        ledger.restart(0).await?;
        ledger.register().await?;
        try_join_all(Case::ALL.iter().map(|case| ledger.create_family(*case))).await?;
        ledger.suspend(Case::NoAid).await?;
        // Every restore keeps this payment, so that `lost_after` is a real time.
        ledger.pay_elsewhere(Case::ClosedMonth).await?;
        ledger.operate("backup save").await?;
        Ok(ledger)
    }

    fn issue_node_certificate(&self) -> Result<(), CliError> {
        let node = &self.cluster.nodes[0];
        let host = node.clients.split(':').next().unwrap_or_default();
        let folder = self.cluster.settings.folder.join(format!("certs/{}", node.id));
        self.authority.issue(&folder, "node", &[Name::Node(node.id)], &[host.into()])
    }

    /// Starts the node anew, with a clock that is ahead by some milliseconds.
    async fn restart(&mut self, ahead_ms: i64) -> Result<(), CliError> {
        self.cluster.kill_all();
        local::write(&self.cluster.settings.folder, "clock", &ahead_ms.to_string())?;
        self.cluster.start_all().await.map_err(from_testbed)?;
        if !self.cluster.id.is_empty() {
            self.cluster.leader().await;
        }
        Ok(())
    }

    /// Forms the ledger with two areas. An hour later, the rules of October 2026 apply, and accounts are
    /// externally held.
    async fn announce(&mut self) -> Result<(), testbed::Error> {
        self.cluster.form().await?;
        let (client, history) = (self.cluster.client(0), History::new().with_clock_lag(SETUP_LAG));
        let areas = [self.place.area, self.place.donors_area()];
        testbed::setup::register(&client, Some(&history), &areas).await?;
        let effective = Some((history.now() + SETUP_LAG / 2).into());
        let policy = Some(node::wire::policy_to_proto(&ledger::Policy::OCTOBER_2026));
        let mut requests = vec![(Caller::National, Call::SetPolicy(v1::SetPolicy { effective, policy }))];
        for province in areas.map(|area| &area[..2]) {
            let keeping = v1::SetAccountKeeping {
                province: province.into(),
                effective,
                outside: true,
                ..Default::default()
            };
            requests.push((Caller::province(province), Call::SetAccountKeeping(keeping)));
        }
        let year = u32::from(node::host::clock::now().month().year);
        requests.extend([year, year + 1].map(|year| {
            let tariff = v1::SetTariff {
                area: self.place.area.into(),
                premium: v1::Premium::Resident.into(),
                year,
                effective,
                tariff: Some(v1::set_tariff::Tariff::Exactly(TARIFF.into())),
            };
            (Caller::National, Call::SetTariff(tariff))
        }));
        testbed::setup::submit(&client, Some(&history), requests, &[]).await.map(drop)
    }

    async fn register(&self) -> Result<(), CliError> {
        let TestHospital { institution, area } = &self.place;
        let kind = if institution.starts_with('P') {
            v1::InstitutionKind::Pharmacy
        } else {
            v1::InstitutionKind::Hospital
        };
        let province = self.acting_as(Caller::province(self.place.province()));
        self.send(province.register_institution(institution, kind, *area, true).transaction()).await?;
        let keys = vec![self.keys.ledger.fingerprint()];
        self.send(self.acting_as(Caller::National).set_person_keys(keys).transaction()).await.map(drop)
    }

    async fn create_family(&self, case: Case) -> Result<(), CliError> {
        let patient = self.keys.patient(case);
        let donor = self.keys.donor(case);
        let enrol = |person: &str, insurance, area: &str| {
            self.acting_as(Caller::agency(area)).enrol_person(person, insurance, area).transaction()
        };
        self.send(enrol(&patient, v1::Insurance::Resident, self.place.area)).await?;
        let quota = case.plan().quota;
        if quota == 0 {
            return Ok(());
        }
        let area = self.place.donors_area();
        self.send(enrol(&donor, v1::Insurance::Employee, area)).await?;
        let binding =
            self.acting_as(Caller::person(&donor)).propose_relation(&donor, &patient, v1::Kinship::Parent);
        let bound = self.send(binding.transaction()).await?;
        let funding = v1::FundQuota {
            relation: bound.relation().unwrap_or_default().into(),
            amount: yuan::text(quota),
            reference: case.name().into(),
            ..Default::default()
        };
        self.send(self.acting_as(Caller::province(&area[..2])).call(funding).transaction()).await.map(drop)
    }

    fn acting_as(&self, caller: Caller) -> Client {
        self.cluster.client(0).acting_as(caller)
    }

    /// A connection to the node with the platform's certificate.
    pub fn channel(&self) -> Result<Channel, CliError> {
        Ok(Client::connect_lazy_with(&Keyring::open(&self.platform_certs)?, [self.cluster.address(0)])?
            .channel())
    }

    /// Submits a transaction with a new request id that carries the ledger's time.
    pub async fn decide(&self, mut transaction: v1::Transaction) -> Result<Outcome, CliError> {
        transaction.request_id = RequestId::at(time_of_day() + self.ahead).to_string();
        Ok(self.cluster.client(0).within(CONVERGE_TIMEOUT).submit(&Prepared::new(&transaction)?).await?)
    }

    /// Like `decide`, but fails unless the transaction succeeds.
    async fn send(&self, transaction: v1::Transaction) -> Result<Success, CliError> {
        let outcome = self.decide(transaction).await?;
        outcome.clone().done().map_err(|_| from_testbed(testbed::Error::NotDone(outcome)))
    }

    async fn bill(&self, case: Case, number: &str) -> Result<Option<v1::BillRecord>, CliError> {
        let issuer = if case.is_premium() { self.place.province() } else { &self.place.institution };
        match self.cluster.client(0).bill(issuer, number).await {
            Err(Error::Absent { .. } | Error::Malformed { .. }) => Ok(None),
            found => Ok(Some(found?.value)),
        }
    }

    /// The current aid on a bill, in fen. It is 0 for an unknown bill.
    pub async fn aid(&self, case: Case, number: &str) -> Result<i128, CliError> {
        Ok(self.bill(case, number).await?.and_then(|bill| yuan::parse(&bill.aid)).unwrap_or_default())
    }

    /// Stops all spending of a patient.
    pub async fn suspend(&self, case: Case) -> Result<(), CliError> {
        let province = self.acting_as(Caller::province(self.place.province()));
        let suspension = province.suspend_person(
            self.keys.patient(case),
            v1::SuspensionReason::Other,
            OFFICIAL_FILE_NUMBER,
        );
        self.send(suspension.transaction()).await.map(drop)
    }

    /// Spends part of a patient's quota at a pharmacy in another province, which the platform's
    /// reconciliation does not list.
    pub async fn pay_elsewhere(&self, case: Case) -> Result<(), CliError> {
        let pharmacy = self.acting_as(Caller::institution(workload::pharmacy(self.place.donors_area())));
        let bill = pharmacy.revise_bill(
            case.name(),
            1,
            self.keys.patient(case),
            PAID_ELSEWHERE_YUAN.parse().expect("an amount"),
        );
        self.send(bill.transaction()).await.map(drop)
    }

    /// Sends a higher revision of a bill, as if the platform's database had lost it.
    pub async fn send_higher_revision(&self, call: &PlatformCall, fen: i128) -> Result<(), CliError> {
        let revision = call.revision.revision.saturating_add(LOST_REVISIONS);
        let later = v1::ReviseBill { revision, amount: yuan::text(fen), ..call.revision.clone() };
        self.decide(v1::Transaction { call: Some(Call::ReviseBill(later)), ..call.transaction.clone() })
            .await
            .map(drop)
    }

    /// Recovers a part of a bill.
    pub async fn recover(&self, number: &str) -> Result<(), CliError> {
        let payments = self.bill(Case::Recovery, number).await?.unwrap_or_default().payments;
        let payment = payments.into_iter().next().unwrap_or_default().payment;
        let recovery =
            v1::Recover { payment, amount: Some(RECOVERED_YUAN.into()), file: OFFICIAL_FILE_NUMBER.into() };
        self.send(self.acting_as(Caller::agency(self.place.area)).call(recovery).transaction())
            .await
            .map(drop)
    }

    /// Replaces the ledger with a restored one that ends before a log index.
    pub async fn restore_before(&mut self, index: u64) -> Result<(), CliError> {
        self.operate("backup log").await?;
        self.cluster.kill_all();
        let backups = self.backup_folder_name();
        let node = &mut self.cluster.nodes[0];
        node.id += 1;
        let data = format!("restored-{}", node.id);
        node.data = self.cluster.settings.folder.join(&data);
        let member = format!("{}={},{}", node.id, node.peers, node.clients);
        self.run(&format!(
            "restore --from {backups} --until {} --data-dir {data} --node {member}",
            index - 1
        ))
        .await?;
        self.issue_node_certificate()?;
        self.restart(0).await?;
        self.operate("backup save").await
    }

    fn backup_folder_name(&self) -> String {
        format!("backups-{}", self.cluster.nodes[0].id)
    }

    /// Sets the clock to the next month, and closes those before it.
    pub async fn close_month(&mut self) -> Result<(), CliError> {
        let now = time_of_day();
        while month_of(now + self.ahead) == month_of(now) {
            self.ahead += DAY;
        }
        self.restart(self.ahead.as_millis() as i64).await?;
        let national = self.acting_as(Caller::National);
        for month in BTreeSet::from([month_of(self.began), month_of(now)]) {
            self.send(national.close_period(month).transaction()).await?;
        }
        Ok(())
    }

    /// Runs a command of the backups against the node.
    async fn operate(&self, command: &str) -> Result<(), CliError> {
        let backups = self.cluster.settings.folder.join(self.backup_folder_name());
        std::fs::create_dir_all(&backups)
            .map_err(|error| from_fault(Fault::io("write file", &backups, error)))?;
        self.run(&format!(
            "{command} --out {} --certs certs --addr {}",
            self.backup_folder_name(),
            self.cluster.address(0)
        ))
        .await
    }

    /// Runs this program in the node's folder.
    async fn run(&self, arguments: &str) -> Result<(), CliError> {
        let settings = &self.cluster.settings;
        let mut command = tokio::process::Command::from(testbed::server::command(&settings.program));
        let output = command
            .args(arguments.split(' '))
            .current_dir(&settings.folder)
            .kill_on_drop(true)
            .output()
            .await;
        let cause = match output {
            Ok(output) if output.status.success() => return Ok(()),
            Ok(output) => String::from_utf8_lossy(&output.stderr).into_owned(),
            Err(error) => error.to_string(),
        };
        Err(CliError::new(Exit::InputOutput, tr!("the test ledger has failed at: gongji {}", arguments))
            .because(cause))
    }
}
