//! Reads and writes transactions. Each transaction type has its own message, with the same fields.
//!
//! Most types are converted by the names of their fields. Only types whose messages differ have hand-written
//! conversions. The tests check that random transactions survive a round trip.

mod transaction_types;

#[cfg(test)]
pub use transaction_types::random_calls;
pub use transaction_types::{call_from_proto, call_to_proto};

use super::convert::{Read, Write, conversions, list, optional_conversions};
use super::enums::read_insurance_status;
use super::invoice::HasInvoice;
use super::text;
use super::{BadField, required_field};
use ledger::command::{
    Credential, CredentialKind, CreditKind, DirectLimits, Enrolment, Expiry, ExportTable, InsuranceStatus,
    Party, Spend, Tariff,
};
use ledger::id::KeyFingerprint;
use ledger::rules::*;
use ledger::{Call, Day, Institution, MedType, Person, RelationId};
use proto::v1::{self as pb, fund_quota, party::Who, set_quota, set_tariff, transaction::Call as PbCall};

/// The maximum number of relations in a beneficiary's priority order of donors.
pub const MAX_PRIORITY_ORDER_LEN: usize = 256;
/// The most days in each list of a calendar.
pub const MAX_CALENDAR_DAYS: usize = 366;
/// The maximum number of key fingerprints in a request. The ledger's rule has a lower limit.
const MAX_FINGERPRINTS: usize = 16;

// `transaction_types` converts the types whose messages have the same fields. The remaining types follow
// here.
conversions! {
    SetCalendar { year by read_year, holidays, workdays }
    SetInsuranceStatus { person, status by read_settable_status }
    ActivateRules { level by read_rule_level }
    SetDirectLimits { relation, limits by limits_or_none }
    BookCredit { person, amount, kind by credit_kind_or_default, reference, period }
    Credential { kind, holder }
    Enrolment { insurance, area }
}

optional_conversions! { Credential: pb::Credential; Enrolment: pb::Enrolment; }

fn read_year(number: &u32) -> Result<u16, BadField> {
    Ok(text::parse_year(*number)?)
}

fn read_rule_level(number: &u32) -> Result<u16, BadField> {
    Ok(text::parse_rule_level(*number)?)
}

/// Reads a status that an agency may set. The other statuses have their own transaction types.
fn read_settable_status(number: &i32) -> Result<InsuranceStatus, BadField> {
    match read_insurance_status("", *number)? {
        InsuranceStatus::Terminated => Err("is set by terminate_insurance")?,
        InsuranceStatus::Deceased => Err("is set by register_death")?,
        status => Ok(status),
    }
}

fn credit_kind_or_default(number: &i32) -> Result<CreditKind, BadField> {
    if *number == 0 { Ok(CreditKind::Contribution) } else { CreditKind::read(number) }
}

fn limits_or_none(limits: &Option<pb::DirectLimits>) -> Result<DirectLimits, BadField> {
    Ok(Option::read(limits)?.unwrap_or_default())
}

impl Read<pb::ProposeRelation> for ProposeRelation {
    fn read(message: &pb::ProposeRelation) -> Result<ProposeRelation, BadField> {
        Ok(ProposeRelation {
            donor: read_field("donor", &message.donor)?,
            beneficiary: read_field("beneficiary", &message.beneficiary)?,
            kinship: read_field("kinship", &message.kinship)?,
            direct: read_field("direct", &message.direct)?,
            donor_enrolment: None,
            beneficiary_enrolment: None,
        })
    }
}

impl Read<pb::EnrolAndPropose> for ProposeRelation {
    fn read(message: &pb::EnrolAndPropose) -> Result<ProposeRelation, BadField> {
        // Without an enrolment, this would convert back to `ProposeRelation`, which is not the message that
        // the sender signed.
        if message.donor_enrolment.is_none() && message.beneficiary_enrolment.is_none() {
            return Err(BadField::new("beneficiary_enrolment", "is missing"));
        }
        Ok(ProposeRelation {
            donor: read_field("donor", &message.donor)?,
            beneficiary: read_field("beneficiary", &message.beneficiary)?,
            kinship: read_field("kinship", &message.kinship)?,
            direct: read_field("direct", &message.direct)?,
            donor_enrolment: read_field("donor_enrolment", &message.donor_enrolment)?,
            beneficiary_enrolment: read_field("beneficiary_enrolment", &message.beneficiary_enrolment)?,
        })
    }
}

/// Writes a proposal: as `EnrolAndPropose` if it has an enrolment, and otherwise as `ProposeRelation`.
fn write_proposal(payload: &ProposeRelation) -> PbCall {
    let donor = payload.donor.write();
    let beneficiary = payload.beneficiary.write();
    let kinship = payload.kinship.write();
    let direct = payload.direct.write();
    if payload.donor_enrolment.is_none() && payload.beneficiary_enrolment.is_none() {
        return PbCall::ProposeRelation(pb::ProposeRelation { donor, beneficiary, kinship, direct });
    }
    PbCall::EnrolAndPropose(pb::EnrolAndPropose {
        donor,
        beneficiary,
        kinship,
        direct,
        donor_enrolment: payload.donor_enrolment.write(),
        beneficiary_enrolment: payload.beneficiary_enrolment.write(),
    })
}

#[cfg(test)]
crate::tests::values::random_structs! {
    ProposeRelation { donor, beneficiary, kinship, direct, donor_enrolment, beneficiary_enrolment }
}

impl Read<Vec<String>> for Vec<RelationId> {
    fn read(order: &Vec<String>) -> Result<Vec<RelationId>, BadField> {
        list(order, MAX_PRIORITY_ORDER_LEN, "relations")
    }
}

impl Read<Vec<String>> for Vec<KeyFingerprint> {
    fn read(fingerprints: &Vec<String>) -> Result<Vec<KeyFingerprint>, BadField> {
        list(fingerprints, MAX_FINGERPRINTS, "keys")
    }
}

impl Read<Vec<String>> for Vec<Day> {
    fn read(days: &Vec<String>) -> Result<Vec<Day>, BadField> {
        list(days, MAX_CALENDAR_DAYS, "days")
    }
}

impl Read<Option<pb::Party>> for Party {
    fn read(party: &Option<pb::Party>) -> Result<Party, BadField> {
        match required_field("", &required_field("", party)?.who)? {
            Who::Person(id) => Person::read(id).map(Party::Person).map_err(|error| error.within("person")),
            Who::Institution(code) => {
                Institution::read(code).map(Party::Institution).map_err(|error| error.within("institution"))
            }
        }
    }
}

impl Write<Option<pb::Party>> for Party {
    fn write(&self) -> Option<pb::Party> {
        let who = match self {
            Party::Person(person) => Who::Person(person.write()),
            Party::Institution(institution) => Who::Institution(institution.write()),
        };
        Some(pb::Party { who: Some(who) })
    }
}

impl Read<pb::SetQuota> for SetQuota {
    fn read(message: &pb::SetQuota) -> Result<SetQuota, BadField> {
        Ok(SetQuota {
            relation: read_field("relation", &message.relation)?,
            amount: read_field("amount", &message.amount)?,
            expiry: match &message.expiry {
                None => Expiry::Keep,
                Some(set_quota::Expiry::Never(_)) => Expiry::Never,
                Some(set_quota::Expiry::ExpiresAt(moment)) => Expiry::At(read_field("expires_at", moment)?),
            },
        })
    }
}

impl Write<pb::SetQuota> for SetQuota {
    fn write(&self) -> pb::SetQuota {
        let expiry = match &self.expiry {
            Expiry::Keep => None,
            Expiry::Never => Some(set_quota::Expiry::Never(pb::Never {})),
            Expiry::At(moment) => Some(set_quota::Expiry::ExpiresAt(moment.write())),
        };
        pb::SetQuota { relation: self.relation.write(), amount: self.amount.write(), expiry }
    }
}

impl Read<pb::FundQuota> for FundQuota {
    fn read(message: &pb::FundQuota) -> Result<FundQuota, BadField> {
        if message.imported && message.expiry.is_some() {
            return Err(BadField::new("imported", "changes no expiry"));
        }
        Ok(FundQuota {
            relation: read_field("relation", &message.relation)?,
            amount: read_field("amount", &message.amount)?,
            reference: read_field("reference", &message.reference)?,
            expiry: match &message.expiry {
                None => Expiry::Keep,
                Some(fund_quota::Expiry::Never(_)) => Expiry::Never,
                Some(fund_quota::Expiry::ExpiresAt(moment)) => Expiry::At(read_field("expires_at", moment)?),
            },
            imported: message.imported,
        })
    }
}

impl Write<pb::FundQuota> for FundQuota {
    fn write(&self) -> pb::FundQuota {
        pb::FundQuota {
            relation: self.relation.write(),
            amount: self.amount.write(),
            reference: self.reference.write(),
            expiry: match &self.expiry {
                Expiry::Keep => None,
                Expiry::Never => Some(fund_quota::Expiry::Never(pb::Never {})),
                Expiry::At(moment) => Some(fund_quota::Expiry::ExpiresAt(moment.write())),
            },
            imported: self.imported,
        }
    }
}

impl Read<pb::ReportExport> for ReportExport {
    fn read(message: &pb::ReportExport) -> Result<ReportExport, BadField> {
        let table = (message.table != 0).then(|| read_field("table", &message.table)).transpose()?;
        // Default values are stored as `None`, so that they do not require a later rule level.
        Ok(ReportExport {
            written_at: read_field("written_at", &message.written_at)?,
            digest: read_field("digest", &message.digest)?,
            table: table.filter(|table| *table != ExportTable::Persons),
            failed: message.failed.then_some(true),
        })
    }
}

impl Write<pb::ReportExport> for ReportExport {
    fn write(&self) -> pb::ReportExport {
        pb::ReportExport {
            written_at: self.written_at.write(),
            digest: self.digest.write(),
            table: self.table.map_or(0, |table| table.write()),
            failed: self.failed == Some(true),
        }
    }
}

impl Read<pb::SetTariff> for SetTariff {
    fn read(message: &pb::SetTariff) -> Result<SetTariff, BadField> {
        Ok(SetTariff {
            area: read_field("area", &message.area)?,
            premium: read_field("premium", &message.premium)?,
            year: read_year(&message.year).map_err(|error| error.within("year"))?,
            effective: read_field("effective", &message.effective)?,
            tariff: match required_field("tariff", &message.tariff)? {
                set_tariff::Tariff::NotOffered(_) => Tariff::NotOffered,
                set_tariff::Tariff::AnyAmount(_) => Tariff::AnyAmount,
                set_tariff::Tariff::Exactly(amount) => Tariff::Exactly(read_field("exactly", amount)?),
            },
        })
    }
}

impl Write<pb::SetTariff> for SetTariff {
    fn write(&self) -> pb::SetTariff {
        let tariff = match &self.tariff {
            Tariff::NotOffered => set_tariff::Tariff::NotOffered(pb::NotOffered {}),
            Tariff::AnyAmount => set_tariff::Tariff::AnyAmount(pb::AnyAmount {}),
            Tariff::Exactly(amount) => set_tariff::Tariff::Exactly(amount.write()),
        };
        pb::SetTariff {
            area: self.area.write(),
            premium: self.premium.write(),
            year: self.year.write(),
            effective: self.effective.write(),
            tariff: Some(tariff),
        }
    }
}

/// Reads a field, and names it in errors.
fn read_field<T: Read<M>, M>(name: &str, message: &M) -> Result<T, BadField> {
    T::read(message).map_err(|error| error.within(name))
}

/// Reads the kind of treatment. The default is the most common one for the institution.
fn med_type_or_default(kind: &String, institution: Institution) -> Result<MedType, BadField> {
    match (kind.as_str(), institution.bytes()[0]) {
        ("", b'P') => Ok(MedType::PHARMACY),
        ("", _) => Ok(MedType::OUTPATIENT),
        _ => read_field("med_type", kind),
    }
}

/// Generates the conversions of `Settle` and `AuthoriseSpend`, which have the same fields.
macro_rules! spend_conversions {
    ($name:ident) => {
        impl Read<pb::$name> for $name {
            fn read(message: &pb::$name) -> Result<$name, BadField> {
                let institution = read_field("institution", &message.institution)?;
                let beneficiary = read_field("beneficiary", &message.beneficiary)?;
                // The default credential is the patient's own electronic code.
                let own = Credential { kind: CredentialKind::ElectronicCode, holder: beneficiary };
                Ok($name(Spend {
                    beneficiary,
                    credential: read_field::<Option<_>, _>("credential", &message.credential)?.unwrap_or(own),
                    institution,
                    med_type: med_type_or_default(&message.med_type, institution)?,
                    amount: read_field("amount", &message.amount)?,
                    use_own_account: message.use_own_account.unwrap_or(true),
                    all_or_nothing: message.all_or_nothing,
                    quota_first: message.quota_first,
                    invoice: message.invoice()?,
                }))
            }
        }

        impl Write<pb::$name> for $name {
            fn write(&self) -> pb::$name {
                let $name(spend) = self;
                pb::$name {
                    beneficiary: spend.beneficiary.write(),
                    institution: spend.institution.write(),
                    amount: spend.amount.write(),
                    use_own_account: Some(spend.use_own_account),
                    all_or_nothing: spend.all_or_nothing,
                    credential: spend.credential.write(),
                    med_type: spend.med_type.write(),
                    quota_first: spend.quota_first,
                    ..Default::default()
                }
                .with_invoice(spend.invoice.as_deref())
            }
        }
    };
}

spend_conversions!(Settle);
spend_conversions!(AuthoriseSpend);

impl Read<pb::PayPremium> for PayPremium {
    fn read(message: &pb::PayPremium) -> Result<PayPremium, BadField> {
        Ok(PayPremium {
            beneficiary: read_field("beneficiary", &message.beneficiary)?,
            premium: read_field("premium", &message.premium)?,
            year: read_year(&message.year).map_err(|error| error.within("year"))?,
            amount: read_field("amount", &message.amount)?,
            use_own_account: message.use_own_account.unwrap_or(true),
            all_or_nothing: message.all_or_nothing,
            quota_first: message.quota_first,
            invoice: message.invoice()?,
        })
    }
}

impl Write<pb::PayPremium> for PayPremium {
    fn write(&self) -> pb::PayPremium {
        pb::PayPremium {
            beneficiary: self.beneficiary.write(),
            premium: self.premium.write(),
            year: self.year.write(),
            amount: self.amount.write(),
            use_own_account: Some(self.use_own_account),
            all_or_nothing: self.all_or_nothing,
            quota_first: self.quota_first,
            ..Default::default()
        }
        .with_invoice(self.invoice.as_deref())
    }
}

impl Read<pb::ReviseBill> for ReviseBill {
    fn read(message: &pb::ReviseBill) -> Result<ReviseBill, BadField> {
        if message.revision == 0 {
            return Err(BadField::new("revision", "is missing"));
        }
        let is_premium = message.premium != 0 || message.year != 0;
        let has_med_type = !message.med_type.is_empty();
        Ok(ReviseBill {
            bill: read_field("bill", &message.bill)?,
            revision: message.revision,
            beneficiary: read_field("beneficiary", &message.beneficiary)?,
            amount: read_field("amount", &message.amount)?,
            exact: message.exact,
            premium: is_premium.then(|| read_field("premium", &message.premium)).transpose()?,
            year: if is_premium {
                read_year(&message.year).map_err(|error| error.within("year"))?
            } else {
                0
            },
            med_type: has_med_type.then(|| read_field("med_type", &message.med_type)).transpose()?,
            reference: read_field("reference", &message.reference)?,
            total: read_field("total", &message.total)?,
            fund: read_field("fund", &message.fund)?,
        })
    }
}

impl Write<pb::ReviseBill> for ReviseBill {
    fn write(&self) -> pb::ReviseBill {
        pb::ReviseBill {
            bill: self.bill.write(),
            revision: self.revision,
            beneficiary: self.beneficiary.write(),
            amount: self.amount.write(),
            exact: self.exact,
            premium: self.premium.map_or(0, |premium| premium.write()),
            year: self.year.write(),
            med_type: self.med_type.map_or_else(String::new, |med_type| med_type.write()),
            reference: self.reference.write(),
            total: self.total.write(),
            fund: self.fund.write(),
        }
    }
}
