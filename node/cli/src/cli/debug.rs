//! `gongji debug bundle`: gathers the status, metrics, settings and logs of all nodes in one file.

mod mask;

use crate::cli_error::{CliError, Exit};
use crate::connect::{Connection, Nodes, connect, connect_to_node, host_and_port};
use crate::{json, show};
use client::trust::Purpose;
use mask::Mask;
use program::files::PartialFile;
use proto::v1;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, Cursor, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

/// The most bytes that are taken from the end of a log file.
const MAX_LOG_BYTES: u64 = 16 << 20;

/// The commands of `gongji debug`.
#[derive(Debug, clap::Subcommand)]
pub enum DebugCommand {
    /// Writes the status, metrics, settings and last log lines of every node that answers into one file,
    /// without ids of persons or keys
    Bundle {
        #[command(flatten)]
        nodes: Nodes,
        /// The zip file to write
        #[arg(long, value_name = "FILE", default_value = "gongji-debug.zip")]
        out: PathBuf,
        /// A log file to add, such as that of a node that has stopped; repeat it for each
        #[arg(long = "log", value_name = "FILE")]
        logs: Vec<PathBuf>,
    },
}

/// The texts of a bundle by their names, and the reasons for missing ones.
#[derive(Default)]
struct Bundle {
    texts: BTreeMap<String, String>,
    missing: Vec<CliError>,
}

pub async fn run(command: DebugCommand) -> Result<Exit, CliError> {
    let DebugCommand::Bundle { nodes, out, logs } = command;
    if out.exists() {
        return Err(program::files::already_exists(&out));
    }
    let mut file = PartialFile::create(program::files::with_suffix(&out, ".part"))?;
    let mut bundle = Bundle::default();
    for (number, path) in (1..).zip(&logs) {
        let tail = tail_of(path).map_err(|error| program::files::io_error("read", path, &error))?;
        let name = path.file_name().unwrap_or_default().display();
        bundle.texts.insert(format!("logs/{number}.txt"), format!("# {name}\n{tail}"));
    }
    let answered = match connect(&nodes, Purpose::Operate).await {
        Ok(first) => bundle.collect_all(&first, &nodes).await,
        Err(error) => {
            bundle.missing.push(error);
            0
        }
    };
    if answered == 0 && logs.is_empty() && !bundle.missing.is_empty() {
        return Err(bundle.missing.remove(0));
    }
    for error in &bundle.missing {
        show::warning(&error.what);
    }
    file.write(&bundle.zip().map_err(|error| program::files::write_error(&out, &error))?)?;
    file.sync()?;
    file.rename(&out)?;
    show::line(tr!("wrote {}; nodes that answered: {answered}", out.display(), answered));
    Ok(Exit::Done)
}

impl Bundle {
    /// Asks the given nodes, and all members that the first one knows. Returns the number of those that
    /// answered.
    async fn collect_all(&mut self, first: &Connection, nodes: &Nodes) -> usize {
        let mut addresses: BTreeSet<String> =
            nodes.addresses.iter().map(|given| host_and_port(given).into()).collect();
        match first.status().await {
            Ok(status) => {
                let members = status.nodes.iter().filter_map(|node| node.member.as_ref());
                addresses
                    .extend(members.map(|member| member.api_address.clone()).filter(|at| !at.is_empty()));
                self.texts
                    .insert("status.json".into(), format!("{:#}\n", json::to_json_with_defaults(&status)));
            }
            Err(error) => self.missing.push(error),
        }
        let mut answered = BTreeSet::new();
        for result in
            futures::future::join_all(addresses.iter().map(|address| collect_from_node(first, address))).await
        {
            match result {
                Ok(NodeTexts { node, texts }) => {
                    answered.insert(node);
                    self.texts.extend(texts.into_iter().map(|(name, text)| (format!("{node}/{name}"), text)));
                }
                Err(error) => self.missing.push(error),
            }
        }
        answered.len()
    }

    /// Builds the zip file, masking sensitive data in every text.
    fn zip(mut self) -> io::Result<Vec<u8>> {
        let missing: Vec<String> = self.missing.iter().map(ToString::to_string).collect();
        let about = format!("gongji {}\n\n{}\n", crate::version::TEXT.as_str(), missing.join("\n\n"));
        self.texts.insert("about.txt".into(), about);
        let mut mask = Mask::default();
        let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
        for (name, text) in &self.texts {
            zip.start_file(name.as_str(), zip::write::SimpleFileOptions::default())?;
            zip.write_all(mask.apply(text).as_bytes())?;
        }
        Ok(zip.finish()?.into_inner())
    }
}

struct NodeTexts {
    node: u64,
    /// Pairs of file name and content.
    texts: Vec<(&'static str, String)>,
}

/// Collects the texts of the node at an address.
async fn collect_from_node(first: &Connection, address: &str) -> Result<NodeTexts, CliError> {
    let node =
        connect_to_node(&first.with_same_scheme(address), first.keyring.as_ref(), &Purpose::Operate).await?;
    let own = node.cluster().status(v1::StatusRequest { local: true, ..Default::default() }).await;
    let own = own.map_err(node.call_error("status"))?.into_inner();
    let mut texts = vec![("status.json", format!("{:#}\n", json::to_json_with_defaults(&own)))];
    match node.cluster().diagnose(v1::DiagnoseRequest {}).await.map(tonic::Response::into_inner) {
        Ok(v1::DiagnoseResponse { metrics, settings, log }) => {
            texts.extend([("metrics.txt", metrics), ("settings.txt", settings), ("log.txt", log)]);
        }
        Err(status) => {
            let error = node.call_error("diagnose")(status);
            if error.exit == Exit::NotAllowed.code() {
                return Err(error.next(tr!("the same command with the certificate of an operator")));
            }
            show::warning(&error.what);
            texts.push(("missing.txt", error.to_string()));
        }
    }
    Ok(NodeTexts { node: own.nodes.first().map_or(0, |status| status.node), texts })
}

/// The last complete lines of a file. A truncated line could begin with part of an id, which the mask would
/// not recognize.
fn tail_of(path: &Path) -> io::Result<String> {
    let mut file = File::open(path)?;
    let skipped = file.metadata()?.len().saturating_sub(MAX_LOG_BYTES);
    if skipped > 0 {
        file.seek(SeekFrom::Start(skipped))?;
    }
    let mut bytes = Vec::new();
    file.take(MAX_LOG_BYTES).read_to_end(&mut bytes)?;
    let text = String::from_utf8_lossy(&bytes);
    if skipped == 0 {
        return Ok(text.into_owned());
    }
    let (_, whole_lines) = text.split_once('\n').unwrap_or_default();
    Ok(whole_lines.to_owned())
}
