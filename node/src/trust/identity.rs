//! Authentication and authorization: the identity at the other end of a connection, and the methods that it
//! may call.
//!
//! An identity comes from a certificate, which names its holder. `access` has the roles that may call each
//! method. Further checks follow later: for whom a client may send transactions (`Identity::may_send`), and
//! which records it may read (`service::authorization`). `docs/reference/rights.md` shows the result.

use super::access::{Access, Role};
use client::trust::Name::{Agency, Auditor, Institution, National, Operator, Platform, Province};
use client::trust::{Holder, Job, Name, Office};
use host::NodeId;
use host::clock;
use ledger::query::feed::Provinces;
use ledger::{Caller, Transaction};
use proto::provinces::NODE_IDS_PER_PROVINCE;
use proto::status;
use proto::v1::Reason;
use proto::{Text, text};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use tonic::Status;
use tonic::codegen::http::{Extensions, HeaderMap, HeaderValue};
use tonic::metadata::MetadataMap;

const CENTURY: Duration = Duration::from_secs(100 * 365 * 86_400);

/// The code of the province to which a node belongs.
pub(crate) fn province_code(node: NodeId) -> u64 {
    node / NODE_IDS_PER_PROVINCE
}

/// The identity of the other end of a connection.
#[derive(Clone, Debug)]
pub enum Identity {
    /// Any program on this machine. The node was started without certificates.
    Anyone,
    /// A browser without a certificate, which has not signed in.
    Nobody,
    /// The holder of a certificate.
    Named(Arc<Holder>),
}

/// True for the broad name of an agency, which has the rights of all its jobs.
fn is_agency_itself(name: &Name) -> bool {
    matches!(name, National | Province(_) | Agency(_))
}

/// True if a name may call a method of a node. Operators of a province ask other nodes only for the status.
fn may_call(name: &Name, path: &str, node: NodeId) -> bool {
    let is_own_node = match name {
        Operator { province: Some(province), .. } => u64::from(*province) == province_code(node),
        _ => true,
    };
    // A province whose node is lost must still see the members.
    let is_right_node = is_own_node || path.ends_with(".Cluster/Status");
    Access::of(path).callers.iter().any(|role| *role == Role::Anyone || is_right_node && role.includes(name))
}

/// True if a name may read a caller's data. `area` returns an institution's local office and pooling area.
fn represents_caller(name: &Name, caller: &Caller, area: impl Fn() -> Option<[ledger::Area; 2]>) -> bool {
    let province = match caller {
        Caller::Province(province) => Some(*province),
        Caller::Agency(area) => Some(area.province()),
        Caller::Institution(code) => code.province(),
        _ => None,
    };
    match (name, caller) {
        // The ledger itself refuses transactions of auditors.
        (Platform, Caller::Person(_)) | (Auditor, Caller::Auditor) => true,
        (Institution(own), Caller::Institution(code)) => own.as_bytes() == code.bytes(),
        _ if Role::Gateway.includes(name) && !matches!(caller, Caller::Institution(_)) => false,
        (Name::Job(Job::Loader(_)), Caller::Institution(_)) => false,
        _ => match (name.office(), caller) {
            (Some(Office::National), Caller::National) => true,
            (Some(Office::Province(own)), _) => province.is_some_and(|province| own == province.code()),
            (Some(Office::Area(own)), Caller::Agency(area)) => own == area.code(),
            (Some(Office::Area(own)), Caller::Institution(_)) => {
                area().into_iter().flatten().any(|area| own == area.code())
            }
            _ => false,
        },
    }
}

/// True for the two transactions that a province's platform may send as an agency: the bill of one of its
/// insurers, and the report that it has resent its bills.
fn is_platform_transaction(name: &Name, transaction: &Transaction) -> bool {
    let Name::Job(Job::Gateway(own)) = name else { return false };
    match (transaction.caller, &transaction.call) {
        (Caller::Agency(area), ledger::Call::ReviseBill(_)) => *own == area.province().code(),
        (Caller::Province(province), ledger::Call::ReportRepeated(report)) => {
            *own == province.code() && report.program.as_str() == ledger::query::catch_up::BILLS_PROGRAM_NAME
        }
        _ => false,
    }
}

/// True if a job may send this transaction. `needs_system` bars staff.
fn job_may_send(job: &Job, transaction: &Transaction, needs_system: bool) -> bool {
    match job {
        // Only the jobs of bridges and loaders depend on the call, so no payment is converted here.
        Job::Gateway(_) => true,
        Job::Staff { .. } => !matches!(transaction.caller, Caller::Institution(_)) && !needs_system,
        Job::Bridge(_) => {
            matches!(transaction.caller, Caller::Province(_))
                && job.includes(&wire::call_to_proto(&transaction.call))
        }
        Job::Loader(_) => job.includes(&wire::call_to_proto(&transaction.call)),
        _ => false,
    }
}

/// True for methods that change the cluster or export the ledger.
pub(crate) fn is_admin_method(path: &str) -> bool {
    let method = path.strip_prefix("/gongji.v1.Cluster/").filter(|_| !Access::of(path).callers.is_empty());
    method.is_some_and(|method| !["Status", "ServerInfo"].contains(&method))
}

impl Identity {
    pub(crate) fn is_national_operator(&self) -> bool {
        self.names().is_none_or(|names| names.iter().any(|name| Role::NationalOperator.includes(name)))
    }

    /// The sender of a request. Fails if the request did not come through a port.
    pub fn of(extensions: &Extensions) -> Result<Identity, Status> {
        extensions.get().cloned().ok_or_else(|| Status::unauthenticated("nobody is known to ask"))
    }

    /// The identity of a node, for simulated messages.
    pub fn node(node: NodeId) -> Identity {
        Identity::Named(Arc::new(Holder {
            names: vec![Name::Node(node)],
            serial: String::new(),
            until: clock::time_of_day(),
        }))
    }

    /// True if all names are those of institutions, which act only for themselves.
    pub(crate) fn is_institution(&self) -> bool {
        self.names().is_some_and(|names| names.iter().all(|name| matches!(name, Name::Institution(_))))
    }

    /// True if one of the names is that of a member of staff.
    pub(crate) fn is_staff(&self) -> bool {
        self.names().unwrap_or_default().iter().any(|name| matches!(name, Name::Job(Job::Staff { .. })))
    }

    /// True for a loader, unless another of its names may read all data of the loader's office.
    pub(crate) fn is_loader(&self) -> bool {
        let names = self.names().unwrap_or_default();
        let offices = || names.iter().filter(|name| !Role::Loader.includes(name)).filter_map(Name::office);
        let mut loaded = names.iter().filter(|name| Role::Loader.includes(name)).filter_map(Name::office);
        loaded.any(|office| !offices().any(|other| other.contains(office))) && !self.may_read_all()
    }

    /// True for the app, if it has no other name.
    pub(crate) fn is_app(&self) -> bool {
        self.names() == Some(&[Platform][..])
    }

    /// True if the status of the nodes may be read.
    pub(crate) fn may_monitor(&self) -> bool {
        self.has_role(&[Role::National, Role::Province, Role::Auditor, Role::Operator])
    }

    /// True if the status may show the daily exports of an office.
    pub(crate) fn may_see_exports_of(&self, office: &Caller) -> bool {
        self.has_role(&[Role::National, Role::Auditor, Role::Operator]) || self.speaks_for(office, || None)
    }

    /// The name, and the serial number of the certificate. Several clerks may have the same name.
    pub(crate) fn name_and_serial(&self) -> String {
        match self {
            Identity::Named(holder) => format!("{self}, certificate {}", holder.serial),
            Identity::Anyone | Identity::Nobody => self.to_string(),
        }
    }

    /// The names in the certificate. None if no certificates are used.
    pub(crate) fn names(&self) -> Option<&[Name]> {
        match self {
            Identity::Anyone => None,
            Identity::Nobody => Some(&[]),
            Identity::Named(holder) => Some(&holder.names),
        }
    }

    /// True if one of the names satisfies the predicate. Without certificates, everything is allowed.
    fn has_name(&self, predicate: impl Fn(&Name) -> bool) -> bool {
        self.names().is_none_or(|names| names.iter().any(predicate))
    }

    /// The identity under which a desk calls: the member of staff or the reader whom the header names, with
    /// the desk's certificate. From here on, the call has exactly that person's rights, and is recorded with
    /// that name.
    pub(crate) fn on_behalf_of(self, header: Option<&HeaderValue>) -> Result<Identity, Status> {
        let Some(header) = header else { return Ok(self) };
        let job = match header.to_str().unwrap_or_default().parse() {
            Ok(Name::Job(job @ (Job::Staff { .. } | Job::Reader { person: Some(_), .. }))) => job,
            _ => {
                return Err(status::bad_field(
                    proto::ON_BEHALF_OF,
                    "must be a name such as staff/320500/li.na",
                ));
            }
        };
        if !self.has_name(|name| matches!(name, Name::Job(Job::Desk(own)) if own.contains(job.office()))) {
            return Err(status::status(Reason::CallerNotYours, format!("{self} is not the desk of {job}")));
        }
        let names = vec![Name::Job(job)];
        Ok(Identity::Named(Arc::new(match self {
            Identity::Named(desk) => Holder { names, ..Holder::clone(&desk) },
            // Without certificates, the identity never expires.
            _ => Holder { names, serial: String::new(), until: clock::time_of_day() + CENTURY },
        })))
    }

    /// Checks that this identity may call a method of a node.
    pub(crate) fn authorize_method(&self, path: &str, node: NodeId) -> Result<(), Status> {
        if matches!(self, Identity::Nobody) {
            return Err(Status::unauthenticated("use a client certificate, or the link of `gongji console`"));
        }
        if self.has_name(|name| may_call(name, path, node)) {
            return Ok(());
        }
        Err(status::status(
            Reason::MethodNotYours,
            text!("{identity} may not call {path} here", self.text(), path),
        ))
    }

    /// Refuses a query of the app that does not say for whom it asks. Every record would seem to be missing.
    pub(crate) fn require_person(&self, path: &str, headers: &HeaderMap) -> Result<(), Status> {
        if self.is_app() && Access::of(path).is_personal && !headers.contains_key(proto::PERSON) {
            let problem = "is missing: the app sends this header with the id of the person for whom it asks";
            return Err(status::bad_field(proto::PERSON, problem));
        }
        Ok(())
    }

    /// Restricts the identity to the names that may call this method. Otherwise, one name could give access
    /// to the method, and another to the records.
    pub(crate) fn narrowed_to_method(self, path: &str, node: NodeId) -> Identity {
        self.narrowed_to_names(|name| may_call(name, path, node))
    }

    /// Keeps only the names that satisfy `counts`, if there are any. A certificate without a job keeps all
    /// its names, for compatibility with versions that had no jobs.
    fn narrowed_to_names(self, counts: impl Fn(&Name) -> bool) -> Identity {
        match &self {
            Identity::Named(holder) if holder.names.len() > 1 && self.has_job() && self.has_name(&counts) => {
                let mut holder = Holder::clone(holder);
                holder.names.retain(counts);
                Identity::Named(Arc::new(holder))
            }
            _ => self,
        }
    }

    /// Checks that a message comes from the node that it names.
    pub(crate) fn authenticate_node(&self, from: NodeId) -> Result<(), Status> {
        if self.has_name(|name| *name == Name::Node(from)) {
            return Ok(());
        }
        Err(Status::unauthenticated(format!("{self} is not node/{from}")))
    }

    fn has_role(&self, roles: &[Role]) -> bool {
        self.has_name(|name| roles.iter().any(|role| role.includes(name)))
    }

    /// True if one of the names is that of a job.
    pub(crate) fn has_job(&self) -> bool {
        self.names().is_some_and(|names| names.iter().any(|name| matches!(name, Name::Job(_))))
    }

    /// The provinces whose gateway this is.
    pub(crate) fn gateway_provinces(&self) -> impl Iterator<Item = u8> {
        self.names()
            .unwrap_or_default()
            .iter()
            .filter(|name| Role::Gateway.includes(name))
            .filter_map(Name::province)
    }

    /// True for the agency of an area, its staff and its readers.
    pub(crate) fn is_agency(&self) -> bool {
        self.names()
            .is_some_and(|names| names.iter().any(|name| matches!(name.office(), Some(Office::Area(_)))))
    }

    /// True for the agency of a province, and for those who read as it: its staff, its readers and its
    /// bridge.
    pub(crate) fn is_province(&self) -> bool {
        self.has_name(|name| {
            matches!(name.office(), Some(Office::Province(_))) && !Role::Gateway.includes(name)
        })
    }

    /// True if the senders of decisions may be seen. Hospitals and the app do not learn who works at an
    /// agency.
    pub(crate) fn may_see_senders(&self) -> bool {
        self.has_name(|name| Role::Agency.includes(name) || Role::Reader.includes(name) || *name == Auditor)
    }

    /// True for the platform or the gateway of a province.
    pub(crate) fn is_gateway_of(&self, province: ledger::Province) -> bool {
        self.has_name(|name| *name == Name::Job(Job::Gateway(province.code())))
    }

    /// True for the platform or the gateway with this name, such as `gateway/41`.
    pub(crate) fn is_gateway_named(&self, name: &str) -> bool {
        self.names()
            .unwrap_or_default()
            .iter()
            .any(|own| Role::Gateway.includes(own) && own.to_string() == name)
    }

    /// True if a message may name the members of staff for whom it is sent.
    pub(crate) fn may_name_staff(&self) -> bool {
        self.has_name(is_agency_itself)
    }

    /// True if a message may name the member of staff who has approved it.
    pub(crate) fn may_name_approver(&self) -> bool {
        self.has_name(|name| Role::Agency.includes(name))
    }

    /// True if this is the certificate of a member of staff with this id.
    pub(crate) fn is_staff_member(&self, id: &str) -> bool {
        let is_same = |name: &Name| matches!(name, Name::Job(Job::Staff { person, .. }) if person == id);
        self.names().unwrap_or_default().iter().any(is_same)
    }

    /// Keeps only the names that may state the clerk or approver in the metadata.
    pub(crate) fn narrowed_to_message(self, metadata: &MetadataMap) -> Identity {
        if metadata.contains_key(proto::STAFF) {
            self.narrowed_to_names(is_agency_itself)
        } else if metadata.contains_key(proto::APPROVER) {
            self.narrowed_to_names(|name| Role::Agency.includes(name))
        } else {
            self
        }
    }

    /// The provinces to which all names belong. None if a name belongs to none, and so may read further.
    pub(crate) fn provinces(&self) -> Option<Provinces> {
        let add = |provinces: Provinces, name: &Name| {
            Some(provinces.union(ledger::Province::new(name.province()?)?.into()))
        };
        self.names()?.iter().try_fold(Provinces::default(), add)
    }

    /// True if all records may be read.
    pub(crate) fn may_read_all(&self) -> bool {
        self.has_name(|name| *name == Auditor || name.office() == Some(Office::National))
    }

    /// True if this identity represents a caller, and so may read its data. That does not allow it to send:
    /// see `may_send`. `area` returns an institution's local office and pooling area.
    pub(crate) fn speaks_for(&self, caller: &Caller, area: impl Fn() -> Option<[ledger::Area; 2]>) -> bool {
        self.has_name(|name| represents_caller(name, caller, &area))
    }

    /// True if one of the names may send a transaction. `needs_system` bars staff. `area` returns the
    /// institution's office and pooling area.
    pub(crate) fn may_send(
        &self,
        transaction: &Transaction,
        needs_system: bool,
        area: impl Fn() -> Option<[ledger::Area; 2]>,
    ) -> bool {
        self.has_name(|name| {
            is_platform_transaction(name, transaction)
                || represents_caller(name, &transaction.caller, &area)
                    && match name {
                        Name::Job(job) => job_may_send(job, transaction, needs_system),
                        _ => true,
                    }
        })
    }
}

impl Identity {
    /// The names of this identity, for messages.
    pub(crate) fn text(&self) -> Text {
        match self.names() {
            None => "anyone".into(),
            Some([only]) => only.to_string().into(),
            Some([first, others @ ..]) => text!("{first} (and {} other names)", first, others.len()),
            Some([]) => "nobody".into(),
        }
    }
}

impl fmt::Display for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text())
    }
}
