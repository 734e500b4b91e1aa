//! Certificate names for a *job*: a role, such as gateway or loader, with a subset of its agency's rights.

use super::segment::{is_valid_login, parse_digits};
use proto::v1::transaction::Call;
use proto::v1::{CreditKind, DebitReason, ExportTable};
use std::fmt;

/// The maximum length of a person's login in a job name.
const MAX_PERSON_CHARS: usize = 32;
/// The length of the shortest number of an identity card. The ledger records names, and no such number may
/// enter it.
const IDENTITY_CARD_DIGITS: usize = 15;

/// The agency for which the holder of a name works.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Office {
    /// The national agency.
    National,
    /// The agency of a province.
    Province(u8),
    /// The agency of an area.
    Area(u32),
}

/// A name of the form `kind/CODE[/person]`. Later versions may know more jobs.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Job {
    /// `gateway/32`: acts for the institutions of a province, submits its premiums, and reads those payments.
    Gateway(u8),
    /// `bridge/32`: keeps a province's own book in step with the ledger.
    Bridge(u8),
    /// `reader/32` or `reader/320500`: reads what the agency reads, and sends nothing. A person's name may
    /// follow. The national agency's reader is `auditor`.
    Reader {
        /// The agency.
        office: Office,
        /// The person's name.
        person: Option<String>,
    },
    /// `staff/national/li.na`, `staff/32/li.na` or `staff/320500/li.na`: a member of staff, who acts as the
    /// agency, but never as an institution.
    Staff {
        /// The agency.
        office: Office,
        /// The person's name.
        person: String,
    },
    /// `desk/32` or `desk/national`: the service for clerks in a browser. It makes each call
    /// [on behalf of](crate::Client::on_behalf_of) a member of staff, and has no rights of its own.
    Desk(Office),
    /// `loader/32` or `loader/320500`: loads the agency's exports, and compares its book with the ledger.
    Loader(Office),
}

impl Office {
    /// The province of the agency. None for the national one.
    pub fn province(self) -> Option<u8> {
        match self {
            Office::National => None,
            Office::Province(province) => Some(province),
            Office::Area(area) => u8::try_from(area / 10_000).ok(),
        }
    }

    /// True for this agency itself, and for the areas of a province. No province is a part of the national
    /// agency.
    pub fn contains(self, other: Office) -> bool {
        self == other || matches!(self, Office::Province(own) if other.province() == Some(own))
    }

    /// Reads `national`, or the code of a province or of an area.
    pub fn parse(code: &str) -> Option<Office> {
        match code.len() {
            2 => Some(Office::Province(u8::try_from(parse_digits(code, 2)?).ok()?)),
            6 => Some(Office::Area(u32::try_from(parse_digits(code, 6)?).ok()?)),
            _ => (code == "national").then_some(Office::National),
        }
    }
}

impl Job {
    /// The agency to which the job belongs.
    pub fn office(&self) -> Office {
        match self {
            Job::Gateway(province) | Job::Bridge(province) => Office::Province(*province),
            Job::Reader { office, .. }
            | Job::Staff { office, .. }
            | Job::Desk(office)
            | Job::Loader(office) => *office,
        }
    }

    /// True if this job may make this call. The caller is checked separately.
    pub fn includes(&self, call: &Call) -> bool {
        match (self, call) {
            (Job::Gateway(_) | Job::Staff { .. } | Job::Desk(_), _) => true,
            (Job::Bridge(_), Call::DebitAccount(debit)) => debit.reason() == DebitReason::Returned,
            (Job::Bridge(_), Call::ReportExport(report)) => report.table() == ExportTable::Book,
            (Job::Bridge(_), call) => matches!(
                call,
                Call::FundApplication(_)
                    | Call::DeclineApplication(_)
                    | Call::SetCoverage(_)
                    | Call::ReleaseRelation(_)
                    | Call::ReportCaughtUp(_)
                    | Call::ReportRepeated(_)
            ),
            (Job::Loader(_), Call::FundQuota(funding)) => funding.imported,
            (Job::Loader(_), Call::SetCoverage(coverage)) => !coverage.covered,
            (Job::Loader(_), Call::BookCredit(credit)) => credit.kind() == CreditKind::OpeningBalance,
            (Job::Loader(_), call) => matches!(
                call,
                Call::EnrolPerson(_)
                    | Call::SetInsuranceStatus(_)
                    | Call::SetRetired(_)
                    | Call::MoveWithinProvince(_)
                    | Call::TerminateInsurance(_)
                    | Call::RegisterDeath(_)
                    | Call::DateDeath(_)
                    | Call::ReplaceId(_)
                    | Call::ImportRelation(_)
                    | Call::ImportQuota(_)
                    | Call::RegisterInstitution(_)
                    | Call::NameInstitution(_)
                    | Call::ReportExport(_)
                    | Call::ReportRepeated(_)
            ),
            (Job::Reader { .. }, _) => false,
        }
    }

    /// Reads a name, which is split at its first slash.
    pub(super) fn parse(kind: &str, rest: &str) -> Option<Job> {
        let (code, person) = rest.split_once('/').map_or((rest, None), |(code, person)| (code, Some(person)));
        if person.is_some_and(|person| !is_login(person)) {
            return None;
        }
        match (kind, Office::parse(code)?, person.map(str::to_owned)) {
            ("gateway", Office::Province(province), None) => Some(Job::Gateway(province)),
            ("bridge", Office::Province(province), None) => Some(Job::Bridge(province)),
            ("loader", office, None) if office != Office::National => Some(Job::Loader(office)),
            ("reader", office, person) if office != Office::National => Some(Job::Reader { office, person }),
            ("staff", office, Some(person)) => Some(Job::Staff { office, person }),
            ("desk", office @ (Office::National | Office::Province(_)), None) => Some(Job::Desk(office)),
            _ => None,
        }
    }
}

/// True for a text that may stand for a member of staff: at most 32 letters, digits, dots, hyphens and
/// underscores, and no identity number.
pub fn is_login(person: &str) -> bool {
    let mut numbers = person.split(|character: char| !character.is_ascii_digit());
    is_valid_login(person)
        && person.len() <= MAX_PERSON_CHARS
        && numbers.all(|digits| digits.len() < IDENTITY_CARD_DIGITS)
}

impl fmt::Display for Office {
    /// Writes the code as it stands in the name of a job.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Office::National => f.write_str("national"),
            Office::Province(province) => write!(f, "{province}"),
            Office::Area(area) => write!(f, "{area}"),
        }
    }
}

impl fmt::Display for Job {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Job::Gateway(province) => write!(f, "gateway/{province}"),
            Job::Bridge(province) => write!(f, "bridge/{province}"),
            Job::Reader { office, person: None } => write!(f, "reader/{office}"),
            Job::Reader { office, person: Some(person) } => write!(f, "reader/{office}/{person}"),
            Job::Staff { office, person } => write!(f, "staff/{office}/{person}"),
            Job::Desk(office) => write!(f, "desk/{office}"),
            Job::Loader(office) => write!(f, "loader/{office}"),
        }
    }
}
