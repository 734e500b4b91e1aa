//! Test persons. Any identity number that begins with `TEST-` names one, who is enrolled on first use. So a
//! test can have as many new patients as it wants.

use super::{AREA, Fault};
use crate::clock;
use crate::error::{GatewayError, into_success};
use crate::fields::Fields;
use crate::payment::fen;
use client::v1::{ApplicationState, Relation};
use client::{Caller, Client, Error, Insurance, Kinship, Outcome, Reason, Side, Yuan};
use identity::PersonKey;
use std::collections::HashSet;
use std::time::{Duration, Instant};
use tokio::sync::Mutex;
use tokio::time::sleep;

/// The required prefix of identity numbers. Real numbers are refused.
const TEST_PREFIX: &str = "TEST-";
/// The longest identity number, so that `psn_no` has at most 30 characters.
const MAX_NUMBER_LENGTH: usize = 24;
/// The area of the relatives who give quotas: Suzhou.
const DONOR_AREA: &str = "320500";
/// The money of an employee, of a relative, and of the quota, in fen.
const OWN_BALANCE_FEN: u64 = 200 * 100;
const DONOR_BALANCE_FEN: u64 = 5_000 * 100;
const QUOTA_FEN: u64 = 500 * 100;
/// The longest wait for a province to fund the quota, if the relative's account is externally held.
const FUNDING_TIMEOUT: Duration = Duration::from_secs(20);
const FUNDING_POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The last characters of names, by the last digit of the number.
const NAME_ENDINGS: [&str; 10] = ["癸", "甲", "乙", "丙", "丁", "戊", "己", "庚", "辛", "壬"];

/// A made-up person.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Patient {
    /// The identity number.
    pub number: String,
    /// The number of the person in the area, as the request had it.
    pub psn_no: String,
}

impl Patient {
    /// The person of a request: that of `psn_no`, or else that of the identity document.
    pub fn of(data: &Fields) -> Result<Patient, GatewayError> {
        let psn_no = data.text("psn_no");
        let by_psn_no = psn_no.as_deref().and_then(|psn_no| psn_no.strip_prefix(AREA)).map(str::to_owned);
        let numbers = [
            ("psn_no", by_psn_no),
            ("certno", data.text("certno")),
            ("mdtrt_cert_no", data.text("mdtrt_cert_no")),
        ];
        let mut numbers = numbers.into_iter().filter_map(|(name, number)| Some((name, number?)));
        let Some((name, number)) = numbers.find(|(_, number)| number.starts_with(TEST_PREFIX)) else {
            return Err(GatewayError::refused(
                "测试环境只接受虚构人员：证件号码以 TEST- 开头，如 TEST-ID-0001。请勿使用真实证件号码",
            ));
        };
        let is_plain = |letter: u8| letter.is_ascii_uppercase() || letter.is_ascii_digit() || letter == b'-';
        if number.len() > MAX_NUMBER_LENGTH || !number.bytes().all(is_plain) {
            return Err(GatewayError::invalid_field(
                name,
                "中以 TEST- 开头的号码最多 24 个大写字母、数字或连字符",
            ));
        }
        let psn_no = psn_no.unwrap_or_else(|| format!("{AREA}{number}"));
        Ok(Patient { number, psn_no })
    }

    /// The id in the ledger.
    pub fn id(&self) -> String {
        PersonKey::new("sandbox").person("01", &self.number)
    }

    /// The name, which follows from the number.
    pub fn name(&self) -> String {
        let last = self.number.bytes().last().filter(u8::is_ascii_digit).map_or(0, |digit| digit - b'0');
        format!("测试{}", NAME_ENDINGS[usize::from(last)])
    }

    fn is(&self, kind: &str) -> bool {
        self.number[TEST_PREFIX.len()..].starts_with(kind)
    }

    /// The insurance. `TEST-EMP-…` are employees with an account of their own.
    pub fn insurance(&self) -> Insurance {
        if self.is("EMP") { Insurance::Employee } else { Insurance::Resident }
    }

    /// The fault that this person triggers after a payment.
    pub fn fault(&self) -> Option<Fault> {
        let faults = [("SLOW", Fault::Slow), ("HTTP500", Fault::Http500), ("BADJSON", Fault::BrokenJson)];
        faults.into_iter().find(|(kind, _)| self.is(kind)).map(|(_, fault)| fault)
    }

    /// True if this person needs a fresh sign-in.
    pub fn needs_sign_in(&self) -> bool {
        self.is("SIGN-EXPIRE")
    }
}

/// Enrols persons, one after the other, and remembers those that are enrolled.
#[derive(Debug, Default)]
pub(super) struct PatientEnroller(Mutex<HashSet<String>>);

impl PatientEnroller {
    /// Enrols a person with a relative who gives a quota, unless this was done before. `TEST-CASH-…` have
    /// no relative.
    pub async fn enrol(&self, client: &Client, patient: &Patient) -> Result<(), GatewayError> {
        let mut enrolled = self.0.lock().await;
        let person = patient.id();
        if enrolled.contains(&person) {
            return Ok(());
        }
        let existing_relation = match client.person(&person).await {
            Ok(_) => relation(client, &person).await?,
            Err(Error::Absent { .. }) => None,
            Err(error) => return Err(error.into()),
        };
        // The quota is the last step, so a relation without one shows an unfinished enrolment.
        if existing_relation.as_ref().is_none_or(|relation| fen(&relation.limit) == 0) {
            enrol_with_relative(client, patient, &person, existing_relation).await?;
        }
        enrolled.insert(person);
        Ok(())
    }
}

/// The relation with the relative.
async fn relation(client: &Client, person: &str) -> Result<Option<Relation>, GatewayError> {
    let relations = client.relations(person, Side::Beneficiary).next().await?;
    Ok(relations.and_then(|page| page.value.into_iter().next()))
}

/// Enrols a person and the relative. Another gateway, or one that was killed, may have done a part of it.
async fn enrol_with_relative(
    client: &Client,
    patient: &Patient,
    person: &str,
    existing_relation: Option<Relation>,
) -> Result<(), GatewayError> {
    let agency = client.acting_as(Caller::agency(AREA));
    let as_patient = client.acting_as(Caller::person(person));
    let insurance = patient.insurance();
    ignore_refusal(agency.enrol_person(person, insurance, AREA).send().await)?;
    ignore_refusal(as_patient.activate_wallet(person).send().await)?;
    if insurance == Insurance::Employee {
        credit_if_new(client, &agency, person, OWN_BALANCE_FEN).await?;
    }
    if patient.is("CASH") {
        return Ok(());
    }

    let donor = PersonKey::new("sandbox").person("relative", &patient.number);
    let donor_agency = client.acting_as(Caller::agency(DONOR_AREA));
    let as_donor = client.acting_as(Caller::person(&donor));
    ignore_refusal(donor_agency.enrol_person(&donor, Insurance::Employee, DONOR_AREA).send().await)?;
    match credit_if_new(client, &donor_agency, &donor, DONOR_BALANCE_FEN).await {
        // The money is in the book of the relative's province, as in `gongji demo`.
        Err(refusal) if refusal.is(Reason::AccountOutside) => {}
        credited => credited?,
    }
    ignore_refusal(as_donor.activate_wallet(&donor).send().await)?;
    let relation = match existing_relation {
        Some(relation) => relation.relation,
        None => {
            let proposed =
                into_success(as_donor.propose_relation(&donor, person, Kinship::Parent).send().await)?;
            proposed.relation().unwrap_or_default().to_owned()
        }
    };
    ignore_refusal(as_patient.accept_relation(&relation).send().await)?;
    let success = into_success(as_donor.set_quota(relation, amount(QUOTA_FEN)).send().await)?;
    match success.application() {
        Some(application) => wait_for_funding(client, application).await,
        None => Ok(()),
    }
}

/// Waits until the relative's province has funded an application for quota.
async fn wait_for_funding(client: &Client, application: &str) -> Result<(), GatewayError> {
    let deadline = Instant::now() + FUNDING_TIMEOUT;
    loop {
        match client.application(application).await?.value.state() {
            ApplicationState::Funded => return Ok(()),
            ApplicationState::Open if Instant::now() < deadline => sleep(FUNDING_POLL_INTERVAL).await,
            _ => {
                return Err(GatewayError::refused(
                    "测试人员亲属的参保省份未落实共济申请，请检查该省的桥接程序",
                ));
            }
        }
    }
}

fn amount(fen: u64) -> Yuan {
    Yuan::from_fen(fen).expect("the sandbox's amounts are within the range of Yuan")
}

/// Credits an account that has never had any money.
async fn credit_if_new(client: &Client, agency: &Client, person: &str, fen: u64) -> Result<(), GatewayError> {
    let is_empty = client.balances(person).await?.value.total.parse() == Ok(Yuan::ZERO);
    if is_empty
        && client.payments(person, Side::Beneficiary).next().await?.is_none_or(|page| page.value.is_empty())
    {
        let month = &clock::date(clock::now())[..7];
        into_success(agency.credit_account(person, amount(fen), month).send().await)?;
    }
    Ok(())
}

/// Ignores refusals, because another gateway may have done the same step first.
fn ignore_refusal(result: Result<Outcome, Error>) -> Result<(), GatewayError> {
    if matches!(result, Err(Error::Rejected { reason: Some(Reason::CallerNotYours), .. })) {
        return Err(GatewayError::refused(
            "测试环境的网关证书须同时具有 platform、province/32 和 province/41 三种身份",
        ));
    }
    match into_success(result) {
        Ok(_) | Err(GatewayError::Refused { .. }) => Ok(()),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_certificate_without_the_right_to_enrol_is_named_as_the_cause() {
        let code = tonic::Code::PermissionDenied;
        let reason = Some(Reason::CallerNotYours);
        let error = ignore_refusal(Err(Error::Rejected { code, reason, message: "".into() }));
        assert!(matches!(error, Err(GatewayError::Refused { text, .. }) if text.contains("platform")));
    }

    #[test]
    fn only_made_up_persons_are_patients() {
        let of = |text: &str| Patient::of(&Fields::parse(text).expect("an object"));
        let patient = of(r#"{"certno":"TEST-ID-0001"}"#).expect("a person");
        assert_eq!((patient.psn_no.as_str(), patient.name().as_str()), ("410100TEST-ID-0001", "测试甲"));
        assert!(of(r#"{"psn_no":"410100TEST-ID-0001","mdtrt_cert_no":"X"}"#) == Ok(patient));
        for wrong in [r#"{"certno":"41010119700101001X"}"#, r#"{"certno":"TEST-测试"}"#, "{}"] {
            assert!(of(wrong).is_err(), "{wrong}");
        }
    }
}
