//! `gongji debug bundle`: gathers the status, metrics, settings and logs of all nodes in one file.

mod mask;

use crate::cli_error::{CliError, Exit};
use crate::files::{self, Part};
use crate::remote::connect::{Nodes, Reached, plain, reach, reach_one};
use crate::{json, show};
use client::trust::Purpose;
use mask::Mask;
use proto::v1;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, Cursor, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

/// The most bytes that are taken from the end of a log file.
const LOG_MAX: u64 = 16 << 20;

/// The commands of `gongji debug`.
#[derive(Debug, clap::Subcommand)]
pub enum DebugCommand {
    /// Writes the status, metrics, settings and last log lines of every node that answers into one file, without ids
    /// of persons or keys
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
        return Err(files::exists(&out));
    }
    let mut file = Part::begin(files::with_ending(&out, ".part"))?;
    let mut bundle = Bundle::default();
    for (number, path) in (1..).zip(&logs) {
        let end = end_of(path).map_err(|why| files::failed("read", path, &why))?;
        let name = path.file_name().unwrap_or_default().display();
        bundle.texts.insert(format!("logs/{number}.txt"), format!("# {name}\n{end}"));
    }
    let answered = match reach(&nodes, Purpose::Operate).await {
        Ok(first) => bundle.ask_all(&first, &nodes).await,
        Err(problem) => {
            bundle.missing.push(problem);
            0
        }
    };
    if answered == 0 && logs.is_empty() && !bundle.missing.is_empty() {
        return Err(bundle.missing.remove(0));
    }
    for problem in &bundle.missing {
        show::warning(&problem.what);
    }
    file.write(&bundle.zip().map_err(|why| files::unwritten(&out, &why))?)?;
    file.sync()?;
    file.rename(&out)?;
    show::line(tr!("wrote {}; nodes that answered: {answered}", out.display(), answered));
    Ok(Exit::Done)
}

impl Bundle {
    /// Asks the given nodes, and all members that the first one knows. Returns the number of those that answered.
    async fn ask_all(&mut self, first: &Reached, nodes: &Nodes) -> usize {
        let mut addresses: BTreeSet<String> =
            nodes.addresses.iter().map(|given| plain(given).into()).collect();
        match first.status().await {
            Ok(status) => {
                let members = status.nodes.iter().filter_map(|node| node.member.as_ref());
                addresses
                    .extend(members.map(|member| member.api_address.clone()).filter(|at| !at.is_empty()));
                self.texts.insert("status.json".into(), format!("{:#}\n", json::whole(&status)));
            }
            Err(problem) => self.missing.push(problem),
        }
        let mut answered = BTreeSet::new();
        for asked in futures::future::join_all(addresses.iter().map(|address| ask(first, address))).await {
            match asked {
                Ok((node, texts)) => {
                    answered.insert(node);
                    self.texts.extend(texts.into_iter().map(|(name, text)| (format!("{node}/{name}"), text)));
                }
                Err(problem) => self.missing.push(problem),
            }
        }
        answered.len()
    }

    /// The file. Every text in it has passed the mask.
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

/// The id of the node at an address, and its texts. A node of an earlier version has only its status.
async fn ask(first: &Reached, address: &str) -> Result<(u64, Vec<(&'static str, String)>), CliError> {
    let node = reach_one(&first.other(address), first.keyring.as_ref(), &Purpose::Operate).await?;
    let own = node.cluster().status(v1::StatusRequest { local: true, ..Default::default() }).await;
    let own = own.map_err(node.refused("status"))?.into_inner();
    let mut texts = vec![("status.json", format!("{:#}\n", json::whole(&own)))];
    match node.cluster().diagnose(v1::DiagnoseRequest {}).await.map(tonic::Response::into_inner) {
        Ok(v1::DiagnoseResponse { metrics, settings, log }) => {
            texts.extend([("metrics.txt", metrics), ("settings.txt", settings), ("log.txt", log)]);
        }
        Err(status) => {
            let problem = node.refused("diagnose")(status);
            if problem.exit == Exit::NotAllowed.code() {
                return Err(problem.next(tr!("the same command with the certificate of an operator")));
            }
            show::warning(&problem.what);
            texts.push(("missing.txt", problem.to_string()));
        }
    }
    Ok((own.nodes.first().map_or(0, |status| status.node), texts))
}

/// The last whole lines of a file. A line that is cut could begin with a part of an id, which the mask would not know.
fn end_of(path: &Path) -> io::Result<String> {
    let mut file = File::open(path)?;
    let skipped = file.metadata()?.len().saturating_sub(LOG_MAX);
    if skipped > 0 {
        file.seek(SeekFrom::Start(skipped))?;
    }
    let mut bytes = Vec::new();
    file.take(LOG_MAX).read_to_end(&mut bytes)?;
    let text = String::from_utf8_lossy(&bytes);
    Ok(if skipped > 0 { text.split_once('\n').unwrap_or_default().1 } else { &text }.to_owned())
}
