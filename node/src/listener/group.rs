//! The groups of clients. Each group gets a fair share of every budget, however many certificates it has.

use client::trust::{Job, Name};

/// Clients that do the same kind of work. A certificate with several names belongs to the matching group that
/// is listed last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Group {
    /// Hospitals and pharmacies.
    Institutions,
    /// The agencies of areas, members of staff and their desks, readers, loaders and auditors.
    Desks,
    /// The national agency and the provinces, with their gateways and bridges.
    Provinces,
    App,
    /// Operators, who also take the backups.
    Operators,
}

impl Group {
    /// The number of groups.
    pub(crate) const COUNT: usize = Group::Operators as usize + 1;

    /// The group of a certificate with these names. Nodes belong to none, because they have a port to
    /// themselves.
    pub(crate) fn of(names: &[Name]) -> Option<Group> {
        let group_of = |name: &Name| match name {
            Name::Institution(_) => Some(Group::Institutions),
            Name::National | Name::Province(_) | Name::Job(Job::Gateway(_) | Job::Bridge(_)) => {
                Some(Group::Provinces)
            }
            Name::Platform => Some(Group::App),
            Name::Operator { .. } => Some(Group::Operators),
            Name::Node(_) => None,
            _ => Some(Group::Desks),
        };
        names.iter().filter_map(group_of).max()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_of_certificate_has_its_group() {
        for (names, group) in [
            ("institution/H41010000001", Some(Group::Institutions)),
            ("agency/320500", Some(Group::Desks)),
            ("auditor", Some(Group::Desks)),
            ("staff/32/li.na", Some(Group::Desks)),
            ("reader/32", Some(Group::Desks)),
            ("loader/32", Some(Group::Desks)),
            ("gateway/32", Some(Group::Provinces)),
            ("bridge/32", Some(Group::Provinces)),
            ("national", Some(Group::Provinces)),
            ("province/32", Some(Group::Provinces)),
            ("platform", Some(Group::App)),
            ("operator/32/li.na", Some(Group::Operators)),
            ("province/32 institution/H41010000001", Some(Group::Provinces)),
            ("node/32000001", None),
        ] {
            let parsed: Vec<Name> = names.split(' ').map(|name| name.parse().expect("a name")).collect();
            assert_eq!(Group::of(&parsed), group, "{names}");
        }
    }
}
