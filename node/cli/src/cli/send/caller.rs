//! Finds the caller of a transaction from the certificates and the fields.
//!
//! The choice does not depend on the ledger's state. The ledger remembers a request id for each caller, so
//! the same command must have the same caller when it is run again.

use crate::cli_error::CliError;
use client::trust::{Job, Name, Office};
use client::{Caller, Keyring};
use ledger::{At, Outcome, Refusal, Stamp, State, Transaction};
use serde_json::Value;

/// The most callers that an error names.
const MAX_NAMED_CALLERS: usize = 4;

/// The callers for which the user can send.
#[derive(Debug, Default)]
pub struct Roles {
    /// The agencies and institutions that the certificates name.
    own: Vec<Caller>,
    /// True if a certificate speaks for any person.
    is_platform: bool,
    /// True for nodes without certificates, which accept every caller.
    is_anybody: bool,
}

impl Roles {
    /// The roles of a folder of certificates, or of a user who needs none.
    pub fn of(keyring: Option<&Keyring>) -> Roles {
        match keyring {
            Some(keyring) => Roles::of_names(keyring.keys().pairs().flat_map(|pair| &pair.names)),
            None => Roles { own: vec![Caller::National], is_platform: true, is_anybody: true },
        }
    }

    pub fn of_names<'a>(names: impl IntoIterator<Item = &'a Name>) -> Roles {
        let mut roles = Roles::default();
        for name in names {
            roles.is_platform |= *name == Name::Platform;
            if let Some(caller) = own_caller(name).filter(|caller| !roles.own.contains(caller)) {
                roles.own.push(caller);
            }
        }
        roles
    }

    /// The caller of a user who has only one role.
    pub fn only_caller(&self) -> Option<&Caller> {
        match &self.own[..] {
            [only] if !self.is_platform => Some(only),
            _ => None,
        }
    }

    /// Infers the caller of a transaction. It prefers a permitted caller of the user's certificates, then a
    /// permitted one named in the fields. Failing both, a user with a single role is the caller, acting on
    /// somebody's behalf as an agency does at its counter.
    ///
    /// # Errors
    /// Several callers fit, or none.
    pub fn caller_of(&self, fields: &Value, transaction: &Transaction) -> Result<Caller, CliError> {
        let permitted = |mut callers: Vec<Caller>| {
            callers.retain(|caller| is_permitted(caller, transaction));
            callers
        };
        let mut callers = permitted(self.own.clone());
        if callers.is_empty() {
            callers = permitted(self.callers_named_in(fields));
        }
        if callers.is_empty() {
            callers.extend(self.only_caller().cloned());
        }
        if let [only] = &callers[..] {
            return Ok(only.clone());
        }

        let error = CliError::usage(tr!("the caller does not follow from your certificates and the fields"));
        let flags =
            callers.iter().take(MAX_NAMED_CALLERS).map(|caller| format!("--caller {}", format(caller)));
        let mut flags: Vec<String> = flags.collect();
        if callers.len() > MAX_NAMED_CALLERS {
            flags.push("…".into());
        }
        if flags.is_empty() {
            flags
                .push("--caller person:UUID | institution:H41010000001 | agency:320500 | province:32".into());
        }
        Err(error.next(flags.join(" | ")))
    }

    /// The callers that the fields name. Institutions always count: the node checks who may act for them.
    fn callers_named_in(&self, fields: &Value) -> Vec<Caller> {
        let fields = fields.as_object().into_iter().flatten();
        let callers = fields.filter_map(|(name, value)| match name.as_str() {
            "institution" => value.as_str().map(Caller::institution),
            "person" | "donor" | "beneficiary" if self.is_platform => value.as_str().map(Caller::person),
            "area" if self.is_anybody => value.as_str().map(Caller::agency),
            "province" if self.is_anybody => value.as_str().map(Caller::province),
            _ => None,
        });
        callers.collect()
    }
}

/// The caller that a certificate name stands for, if any.
fn own_caller(name: &Name) -> Option<Caller> {
    match name {
        Name::Institution(code) => Some(Caller::institution(code)),
        Name::Job(Job::Gateway(_) | Job::Reader { .. } | Job::Desk(_)) => None,
        _ => name.office().map(|office| match office {
            Office::National => Caller::National,
            Office::Province(_) => Caller::province(office.to_string()),
            Office::Area(_) => Caller::agency(office.to_string()),
        }),
    }
}

/// True if the rules let a caller send a transaction, judging by the transaction alone. A dry run on an empty
/// state checks exactly that, before it refuses with `NotBegun`.
fn is_permitted(caller: &Caller, transaction: &Transaction) -> bool {
    let Ok(caller) = node::wire::caller_from_proto(Some(&caller.into())) else { return false };
    let transaction = Transaction { caller, ..transaction.clone() };
    let outcome = ledger::dry_run(&mut State::default(), At { index: 1, stamp: Stamp(0) }, &transaction);
    !matches!(outcome, Outcome::Refused(Refusal::NotPermitted, _))
}

/// A caller as `--caller` takes it.
pub fn format(caller: &Caller) -> String {
    match caller {
        Caller::National => "national".into(),
        Caller::Province(code) => format!("province:{code}"),
        Caller::Agency(area) => format!("agency:{area}"),
        Caller::Institution(code) => format!("institution:{code}"),
        Caller::Person(id) => format!("person:{id}"),
        Caller::Auditor => "auditor".into(),
        Caller::Node => "node".into(),
    }
}
