//! Names in certificates.

use super::job::{Job, Office};
use super::segment::{is_valid_login, parse_digits};
use crate::caller::Caller;
use std::fmt;
use std::str::FromStr;

/// The prefix of every name.
const SCHEME: &str = "spiffe://";

/// The name of a certificate's holder. A certificate may have several names. Then its holder may do
/// everything that one of them allows.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Name {
    /// `national`: the national agency.
    National,
    /// `province/32`: a province's agency. It also speaks for the agencies and institutions of the province.
    Province(u8),
    /// `agency/320500`: the agency of an area. It also speaks for the institutions of the area.
    Agency(u32),
    /// `institution/H41010000001`: a designated hospital or pharmacy.
    Institution(String),
    /// `platform`: the app. It speaks for persons who have logged in.
    Platform,
    /// `auditor`: reads everything and writes nothing.
    Auditor,
    /// `operator` or `operator/32`: operates the cluster, or the nodes of one province. A person's name may
    /// follow, for the audit log.
    Operator {
        /// The province, for operators of one province's nodes.
        province: Option<u8>,
        /// The person's name.
        person: Option<String>,
    },
    /// `node/32000001`: a node of the cluster.
    Node(u64),
    /// `gateway/32`, `staff/320500/li.na` and others: one job within an agency.
    Job(Job),
}

impl Name {
    /// Writes the name as in certificates of this ledger.
    pub fn uri(&self, ledger: &str) -> String {
        format!("{SCHEME}{ledger}/{self}")
    }

    /// Reads the ledger and the name from a URI.
    pub fn of_uri(uri: &str) -> Option<(&str, Name)> {
        let (ledger, name) = uri.strip_prefix(SCHEME)?.split_once('/')?;
        Some((ledger, name.parse().ok()?))
    }

    /// The province whose own authority may issue certificates for this name.
    pub fn province(&self) -> Option<u8> {
        match self {
            Name::Operator { province, .. } => *province,
            Name::Institution(code) => code.get(1..3)?.parse().ok(),
            _ => self.office()?.province(),
        }
    }

    /// The agency that has this name, or to which this job belongs.
    pub fn office(&self) -> Option<Office> {
        match self {
            Name::National => Some(Office::National),
            Name::Province(province) => Some(Office::Province(*province)),
            Name::Agency(area) => Some(Office::Area(*area)),
            Name::Job(job) => Some(job.office()),
            _ => None,
        }
    }

    /// True if a caller is this name's agency, or lies within it, judged by the digits of the codes.
    pub(super) fn contains(&self, caller: &Caller) -> bool {
        let has_prefix = |code: &str| match self.office() {
            Some(Office::National) | None => false,
            Some(office) => code.starts_with(&office.to_string()),
        };
        match caller {
            Caller::National => self.office() == Some(Office::National),
            Caller::Province(code) | Caller::Agency(code) => has_prefix(code),
            Caller::Institution(code) => code.get(1..).is_some_and(has_prefix),
            Caller::Auditor | Caller::Person(_) | Caller::Node => false,
        }
    }

    /// True if the holder of this name may send transactions for a caller, judged by the digits of
    /// the codes. Nodes use their register of institutions instead.
    pub(crate) fn speaks_for(&self, caller: &Caller) -> bool {
        match (self, caller) {
            (Name::Auditor, Caller::Auditor)
            | (Name::Platform, Caller::Person(_))
            | (Name::Node(_), Caller::Node) => true,
            (Name::Institution(own), Caller::Institution(code)) => own == code,
            (Name::National | Name::Province(_) | Name::Agency(_), _)
            | (Name::Job(Job::Gateway(_)), Caller::Institution(_))
            | (Name::Job(Job::Bridge(_)), Caller::Province(_))
            | (Name::Job(Job::Loader(_)), Caller::Province(_) | Caller::Agency(_))
            | (
                Name::Job(Job::Staff { .. } | Job::Desk(_)),
                Caller::National | Caller::Province(_) | Caller::Agency(_),
            ) => self.contains(caller),
            _ => false,
        }
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Name::National => f.write_str("national"),
            Name::Province(code) => write!(f, "province/{code}"),
            Name::Agency(area) => write!(f, "agency/{area}"),
            Name::Institution(code) => write!(f, "institution/{code}"),
            Name::Platform => f.write_str("platform"),
            Name::Auditor => f.write_str("auditor"),
            Name::Operator { province, person } => {
                f.write_str("operator")?;
                province.map_or(Ok(()), |code| write!(f, "/{code}"))?;
                person.as_ref().map_or(Ok(()), |person| write!(f, "/{person}"))
            }
            Name::Node(id) => write!(f, "node/{id}"),
            Name::Job(job) => job.fmt(f),
        }
    }
}

impl FromStr for Name {
    type Err = String;

    fn from_str(text: &str) -> Result<Name, String> {
        parse(text).ok_or_else(|| {
            format!(
                "{text:?} is not a name; names are national, province/32, agency/320500, institution/H41010000001, platform, auditor, operator, operator/32, node/32000001, gateway/32, bridge/32, loader/32, desk/32, reader/320500, staff/320500/li.na (a person has at most 32 characters, and is no identity number)"
            )
        })
    }
}

fn parse(text: &str) -> Option<Name> {
    let (kind, rest) = text.split_once('/').map_or((text, None), |(kind, rest)| (kind, Some(rest)));
    Some(match (kind, rest) {
        ("national", None) => Name::National,
        ("platform", None) => Name::Platform,
        ("auditor", None) => Name::Auditor,
        ("province", Some(code)) => Name::Province(u8::try_from(parse_digits(code, 2)?).ok()?),
        ("agency", Some(code)) => Name::Agency(u32::try_from(parse_digits(code, 6)?).ok()?),
        ("institution", Some(code)) => {
            let number = code.strip_prefix(['H', 'P'])?;
            parse_digits(number, 11).map(|_| Name::Institution(code.to_owned()))?
        }
        ("node", Some(id)) => Name::Node(parse_digits(id, 8)?),
        ("operator", None) => Name::Operator { province: None, person: None },
        ("operator", Some(rest)) => {
            let (first, second) =
                rest.split_once('/').map_or((rest, None), |(first, rest)| (first, Some(rest)));
            let province = parse_digits(first, 2).and_then(|code| u8::try_from(code).ok());
            // "operator/320500" is a mistake, not a person's name.
            if province.is_none() && first.starts_with(|first: char| first.is_ascii_digit()) {
                return None;
            }
            let person = if province.is_some() { second } else { Some(rest) };
            if person.is_some_and(|person| !is_valid_login(person)) {
                return None;
            }
            Name::Operator { province, person: person.map(str::to_owned) }
        }
        (kind, rest) => Name::Job(Job::parse(kind, rest?)?),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_reads_as_it_is_written() {
        for text in [
            "national",
            "province/32",
            "agency/320500",
            "institution/H41010000001",
            "platform",
            "auditor",
            "operator",
            "operator/32",
            "operator/32/zhang.wei",
            "operator/zhang.wei",
            "node/32000001",
            "gateway/32",
            "bridge/32",
            "loader/32",
            "loader/320500",
            "desk/32",
            "desk/national",
            "reader/32",
            "reader/320500/li.na",
            "staff/national/li.na",
            "staff/32/00417",
            "staff/320500/a-name-with-thirty-two-letters.x",
        ] {
            let name: Name = text.parse().unwrap_or_else(|error| panic!("{error}"));
            assert_eq!(name.to_string(), text);
            assert_eq!(Name::of_uri(&name.uri("demo")), Some(("demo", name)));
        }
        for text in [
            "",
            "National",
            "national/",
            "province",
            "province/3",
            "province/032",
            "province/ab",
            "agency/32050",
            "institution/41010000001",
            "institution/X41010000001",
            "platform/32",
            "operator/",
            "operator/320500",
            "operator/032",
            "operator/32/",
            "operator/32/a/b",
            "operator/a b",
            "node/1",
            "node/+2000001",
            "gateway",
            "gateway/320500",
            "gateway/32/li.na",
            "bridge/national",
            "desk/320500",
            "desk/32/li.na",
            "reader/national",
            "reader/32/",
            "staff/32",
            "staff/li.na",
            "staff/3205/li.na",
            "staff/32/a/b",
            "staff/32/李娜",
            "staff/32/id000000000000000",
            "staff/320500/a-name-with-thirty-three-letters.",
        ] {
            assert!(text.parse::<Name>().is_err(), "{text:?}");
        }
        assert_eq!(Name::of_uri("https://demo/national"), None);
    }

    #[test]
    fn a_name_speaks_for_itself_and_for_whom_it_contains() {
        let speaks = |name: &str, caller: Caller| name.parse::<Name>().expect("a name").speaks_for(&caller);
        let hospital = || Caller::institution("H32050000001");
        assert!(
            speaks("province/32", Caller::province("32")) && speaks("province/32", Caller::agency("320500"))
        );
        assert!(speaks("province/32", hospital()) && speaks("agency/320500", hospital()));
        assert!(speaks("institution/H32050000001", hospital()) && speaks("platform", Caller::person("p")));
        assert!(speaks("national", Caller::National) && speaks("auditor", Caller::Auditor));
        assert!(!speaks("province/41", hospital()) && !speaks("agency/320100", hospital()));
        assert!(
            !speaks("agency/320500", Caller::province("32")) && !speaks("national", Caller::province("32"))
        );
        assert!(!speaks("province/32", Caller::person("32")) && !speaks("operator", Caller::National));
    }

    #[test]
    fn a_job_speaks_for_a_part_of_what_its_agency_does() {
        let callers = [
            Caller::National,
            Caller::province("32"),
            Caller::agency("320500"),
            Caller::institution("H32050000001"),
            Caller::institution("H41010000001"),
        ];
        for (text, speaks, province) in [
            ("gateway/32", [false, false, false, true, false], Some(32)),
            ("bridge/32", [false, true, false, false, false], Some(32)),
            ("reader/320500", [false; 5], Some(32)),
            ("staff/national/li.na", [true, false, false, false, false], None),
            ("staff/32/li.na", [false, true, true, false, false], Some(32)),
            ("staff/320500/li.na", [false, false, true, false, false], Some(32)),
            ("staff/410100/li.na", [false; 5], Some(41)),
        ] {
            let name: Name = text.parse().expect("a name");
            assert_eq!(callers.each_ref().map(|caller| name.speaks_for(caller)), speaks, "{text}");
            assert_eq!(name.province(), province, "{text}");
        }
    }
}
