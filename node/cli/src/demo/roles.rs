//! The certificates of the demo's parties. Each party has its own folder, with a certificate for its name
//! alone.

use super::authority::LocalAuthority;
use crate::cli_error::{CliError, from_testbed};
use client::trust::Name;
use client::{Client, Keyring};
use std::path::PathBuf;
use testbed::cluster::{Cluster, Settings};

/// The area of the daughter, in Jiangsu, and that of her father, in Henan.
pub const SUZHOU: &str = "320500";
pub const ZHENGZHOU: &str = "410100";
/// The codes of their provinces.
pub const JIANGSU: &str = "32";
pub const HENAN: &str = "41";

/// A party that calls the nodes.
#[derive(Clone, Copy, Debug)]
pub struct Role {
    folder: &'static str,
    pub name: &'static str,
}

pub const APP: Role = Role { folder: "app", name: "platform" };
pub const AUDITOR: Role = Role { folder: "auditor", name: "auditor" };
pub const BRIDGE: Role = Role { folder: "bridge", name: "bridge/32" };
pub const GATEWAY: Role = Role { folder: "gateway", name: "gateway/41" };
pub const HOSPITAL: Role = Role { folder: "hospital", name: "institution/H41010000001" };
pub const SUZHOU_AGENCY: Role = Role { folder: "suzhou", name: "agency/320500" };
pub const ZHENGZHOU_AGENCY: Role = Role { folder: "zhengzhou", name: "agency/410100" };
pub const NATIONAL_DESK: Role = Role { folder: "desk-national", name: "desk/national" };
pub const JIANGSU_DESK: Role = Role { folder: "desk-32", name: "desk/32" };
pub const HENAN_DESK: Role = Role { folder: "desk-41", name: "desk/41" };

const ALL: [Role; 10] = [
    APP,
    AUDITOR,
    BRIDGE,
    GATEWAY,
    HOSPITAL,
    SUZHOU_AGENCY,
    ZHENGZHOU_AGENCY,
    NATIONAL_DESK,
    JIANGSU_DESK,
    HENAN_DESK,
];

/// Creates nodes without starting them, and issues all certificates of the ledger.
pub fn create_cluster(settings: Settings) -> Result<Cluster, CliError> {
    let certs = settings.folder.join("certs");
    let authority = LocalAuthority::open(&settings.folder)?;
    // The default certificate has all rights. The load and visitors' own programs use it.
    let operator = Name::Operator { province: None, person: None };
    let provinces = ledger::Province::ALL.into_iter().map(Name::Province);
    let everybody: Vec<Name> =
        [Name::National, Name::Platform, Name::Auditor, operator].into_iter().chain(provinces).collect();
    authority.issue(&certs, "client", &everybody, &[])?;
    for role in ALL {
        authority.issue(
            &certs.join(role.folder),
            "client",
            &[role.name.parse().expect("a well-formed name")],
            &[],
        )?;
    }

    let cluster = Cluster::create(settings).map_err(from_testbed)?;
    for node in &cluster.nodes {
        let host = node.clients.split(':').next().unwrap_or_default();
        authority.issue(&certs.join(node.id.to_string()), "node", &[Name::Node(node.id)], &[host.into()])?;
    }
    Ok(cluster)
}

/// The addresses of all nodes.
pub fn addresses(cluster: &Cluster) -> Vec<String> {
    (0..cluster.nodes.len()).map(|node_index| cluster.address(node_index)).collect()
}

impl Role {
    /// The folder with its certificate.
    pub fn certs(self, cluster: &Cluster) -> PathBuf {
        cluster.keyring().expect("the demo has certificates").folder().join(self.folder)
    }

    /// A client of all nodes with its certificate.
    pub fn client(self, cluster: &Cluster) -> Result<Client, CliError> {
        Ok(Client::connect_lazy_with(&Keyring::open(self.certs(cluster))?, addresses(cluster))?)
    }
}
