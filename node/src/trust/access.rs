//! Who may call each method. The `rpc` declares that in the API, and nobody may call a method that declares
//! nothing.

mod methods;

use client::trust::{Job, Name, Office};

/// The services of gRPC itself, which every name may call.
const STANDARD_SERVICES: [&str; 3] = [
    "/grpc.health.v1.Health/",
    "/grpc.reflection.v1.ServerReflection/",
    "/grpc.reflection.v1alpha.ServerReflection/",
];

/// A group of names in certificates. The option `callers` lists them in snake case.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    /// Every name, at every node.
    Anyone,
    /// An agency of any level, or its staff.
    Agency,
    /// An agency, its staff, an institution or the app. These both send and read.
    Party,
    /// The national agency, with its staff and readers.
    National,
    /// A province's agency, with its staff and readers.
    Province,
    Reader,
    Auditor,
    Gateway,
    Bridge,
    Loader,
    /// The operator of all nodes, or of a province's node.
    Operator,
    /// The operator of all nodes.
    NationalOperator,
}

impl Role {
    pub(super) fn includes(self, name: &Name) -> bool {
        let is_office = || Role::Agency.includes(name) || Role::Reader.includes(name);
        match self {
            Role::Anyone => true,
            Role::Agency => {
                matches!(
                    name,
                    Name::National | Name::Province(_) | Name::Agency(_) | Name::Job(Job::Staff { .. })
                )
            }
            Role::Party => {
                Role::Agency.includes(name) || matches!(name, Name::Institution(_) | Name::Platform)
            }
            Role::National => is_office() && name.office() == Some(Office::National),
            Role::Province => is_office() && matches!(name.office(), Some(Office::Province(_))),
            Role::Reader => matches!(name, Name::Job(Job::Reader { .. })),
            Role::Auditor => *name == Name::Auditor,
            Role::Gateway => matches!(name, Name::Job(Job::Gateway(_))),
            Role::Bridge => matches!(name, Name::Job(Job::Bridge(_))),
            Role::Loader => matches!(name, Name::Job(Job::Loader(_))),
            Role::Operator => matches!(name, Name::Operator { .. }),
            Role::NationalOperator => matches!(name, Name::Operator { province: None, .. }),
        }
    }
}

/// What a method declares.
pub(crate) struct Access {
    pub(super) callers: &'static [Role],
    /// True for a query for the records of persons. It finds nothing for the app unless that names a person.
    pub(crate) is_personal: bool,
}

impl Access {
    fn personal(callers: &'static [Role]) -> Access {
        Access { callers, is_personal: true }
    }

    fn general(callers: &'static [Role]) -> Access {
        Access { callers, is_personal: false }
    }

    /// The access to the method with this gRPC path.
    pub(crate) fn of(path: &str) -> Access {
        let is_standard = || STANDARD_SERVICES.iter().any(|service| path.starts_with(service));
        methods::declared(path)
            .unwrap_or_else(|| Access::general(if is_standard() { &[Role::Anyone] } else { &[] }))
    }
}
