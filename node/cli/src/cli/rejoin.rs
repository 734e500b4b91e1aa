//! `gongji rejoin`: lets a stopped node join the cluster that a restore has made, with the id and the
//! certificate that it has.

use super::start::Flags;
use crate::cli_error::{CliError, Exit, from_fault};
use crate::config::Config;
use crate::connect::{Connection, Nodes, connect, connect_to_node};
use crate::show;
use client::trust::Purpose;
use futures::future::join_all;
use node::offline::backup::Restore;
use node::offline::rejoin::{FormerDirectory, create_member_dir};
use node::raft::Member;
use rustix::fs::Mode;
use std::path::{Path, PathBuf};

#[derive(Debug, clap::Args)]
pub struct RejoinArgs {
    /// The client address of a node of the restored cluster
    #[arg(long, value_name = "HOST:PORT")]
    addr: String,
    /// The settings file (TOML); see node.example.toml
    #[arg(long, value_name = "FILE", env = "GONGJI_CONFIG")]
    config: Option<PathBuf>,
    #[command(flatten)]
    flags: Flags,
}

pub async fn run(args: RejoinArgs) -> Result<Exit, CliError> {
    rustix::process::umask(Mode::RWXG | Mode::RWXO);
    let config = Config::gather(&args.flags.0, |name| std::env::var(name).ok(), args.config.as_deref())?;
    let node = config.node()?;
    let path = Path::new(config.required("data_dir")?);
    program::require_own_disk(path)?;
    let nodes = Nodes { addresses: vec![args.addr], certs: Some(config.text("certs").into()) };
    let founder = connect(&nodes, Purpose::Operate).await?;
    let info = founder.server_info("rejoin").await?;
    let wrong_cluster = |what| {
        CliError::new(Exit::WrongCluster, what)
            .next(tr!("give --addr the address of a node of the restored cluster"))
    };
    if Restore::of(&info.cluster).is_none() {
        return Err(wrong_cluster(tr!(
            "no restore has made the cluster at {}; nothing was changed",
            founder.address
        )));
    }

    let mut aside = None;
    if let Some(former) = FormerDirectory::open(path, node).map_err(from_fault)? {
        let cluster = former.cluster().unwrap_or_default();
        if cluster == info.cluster {
            show::line(tr!("node {node} belongs to cluster {cluster} already", node, cluster));
            return Ok(Exit::Done);
        }
        // The ids of restored clusters begin with a timestamp, so they sort by age.
        let is_later = Restore::of(&cluster).is_some() && cluster < info.cluster;
        if !cluster.is_empty() && cluster != info.ledger && !is_later {
            return Err(wrong_cluster(tr!(
                "the cluster at {} does not follow this node's cluster {}; nothing was changed",
                founder.address,
                cluster
            )));
        }
        check_old_cluster_stopped(&former, &cluster, &founder).await?;
        aside = Some(former.set_aside().map_err(from_fault)?);
    }
    let cluster = node::wire::cluster_from_proto("cluster", &info.cluster);
    let cluster = cluster.map_err(|_| founder.invalid_response("cluster"))?;
    create_member_dir(path, node, cluster, aside.as_deref()).map_err(from_fault)?;

    show::line(tr!("node {node} now belongs to cluster {cluster}", node, info.cluster));
    if let Some(aside) = aside {
        show::line(tr!(
            "  its former data are in {}: keep them until your province has caught up",
            aside.display()
        ));
    }
    show::next_step(tr!(
        "systemctl enable --now gongji; the national operator then adds the node with gongji cluster init"
    ));
    Ok(Exit::Done)
}

/// Fails while most other members of the node's cluster still run. The restored cluster may then be a
/// rehearsal.
async fn check_old_cluster_stopped(
    former: &FormerDirectory,
    cluster: &str,
    like: &Connection,
) -> Result<(), CliError> {
    let members = former.members().ok_or_else(|| {
        CliError::new(
            Exit::WrongCluster,
            tr!("this node does not know the other members, and cannot ask if they still run"),
        )
        .next(tr!(
            "make sure that the old cluster has stopped, rename the data directory, and run this again"
        ))
    })?;
    let runs = async |member: &Member| {
        let address = like.with_same_scheme(&member.api);
        let node = connect_to_node(&address, like.keyring.as_ref(), &Purpose::Operate).await.ok()?;
        (node.server_info("rejoin").await.ok()?.cluster == cluster).then_some(address)
    };
    let running: Vec<String> = join_all(members.values().map(runs)).await.into_iter().flatten().collect();
    if running.len() * 2 <= members.len() {
        return Ok(());
    }
    Err(CliError::new(Exit::WrongCluster, tr!("the old cluster still runs; nothing was changed"))
        .because(running.join(", "))
        .next(tr!("have these nodes stopped, unless the restore is only a rehearsal")))
}
