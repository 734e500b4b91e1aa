//! `gongji cert`: issues, revokes and shows certificates.

mod batch;

use crate::cli_error::{CliError, Exit, from_issue_error};
use crate::connect::certificates_error;
use crate::show;
use client::Keyring;
use client::trust::{Job, Name, Office};
use node::trust::issue::{self, Authority, DAY, validity_from_now};
use program::i18n::translate;
use program::require_owner;
use rustix::fs::Mode;
use rustix::process::umask;
use std::path::{Path, PathBuf};

/// The validity of an authority, in days.
const AUTHORITY_DAYS: u32 = 3_650;

/// The commands of `gongji cert`.
#[derive(Debug, clap::Subcommand)]
pub enum CertCommand {
    /// Creates a certificate authority. Its folder has the secret key, so keep it offline
    Ca {
        /// The authority's folder, which must not exist yet
        #[arg(long, value_name = "DIR", default_value = "ca")]
        out: PathBuf,
        /// The name of the ledger. Its certificates are not accepted by other ledgers
        #[arg(long, value_name = "NAME", default_value = "gongji")]
        ledger: String,
    },
    /// Creates a key and a request for its certificate. Run this on the machine that will use the key
    Request {
        /// The holder's name: node/32000001, gateway/32, bridge/32, loader/32, staff/320500/li.na, reader/32,
        /// institution/H41010000001, operator, …
        name: Name,
        /// The folder for the key and the request [default: ~/.config/gongji]
        #[arg(long, value_name = "DIR", env = "GONGJI_CERTS")]
        out: Option<PathBuf>,
    },
    /// Issues the certificate of a request
    Sign {
        /// The request
        request: PathBuf,
        /// The names in the certificate. Only the key is taken from the request
        #[arg(required = true)]
        names: Vec<Name>,
        /// The authority's folder
        #[arg(long, value_name = "DIR", default_value = "ca")]
        ca: PathBuf,
        /// The validity in days
        #[arg(long, default_value_t = 365, value_parser = clap::value_parser!(u32).range(1..=3_650))]
        days: u32,
        /// A host name or an address of the node, for programs that check those, such as grpcurl; repeat it
        #[arg(long = "host")]
        hosts: Vec<String>,
    },
    /// Issues the certificates of all requests that the file requests.txt in a folder lists
    SignBatch {
        /// The folder, which also gets the certificates, ca.crt and the revocation list
        folder: PathBuf,
        /// The authority's folder
        #[arg(long, value_name = "DIR", default_value = "ca")]
        ca: PathBuf,
        /// The validity in days
        #[arg(long, default_value_t = 365, value_parser = clap::value_parser!(u32).range(1..=3_650))]
        days: u32,
    },
    /// Revokes the certificates of a name
    Revoke {
        /// The name whose certificates are revoked
        name: Name,
        /// Revoke only the certificate with this serial number, as shown by `cert show`
        #[arg(long)]
        serial: Option<String>,
        /// The authority's folder
        #[arg(long, value_name = "DIR", default_value = "ca")]
        ca: PathBuf,
    },
    /// Shows the certificates in a folder, with their names and expiry dates
    Show {
        /// The folder [default: ~/.config/gongji]
        #[arg(env = "GONGJI_CERTS")]
        folder: Option<PathBuf>,
    },
    /// Creates all certificates for a cluster on this machine
    Local {
        /// The folder for the certificate of clients. Each node gets a folder inside, named by its id
        folder: PathBuf,
        /// The node ids
        #[arg(required = true)]
        nodes: Vec<u64>,
    },
}

pub fn run(command: CertCommand) -> Result<Exit, CliError> {
    match command {
        CertCommand::Ca { out, ledger } => ca(&out, &ledger)?,
        CertCommand::Request { name, out } => request(&name, &out.unwrap_or_else(Keyring::usual_folder))?,
        CertCommand::Sign { request, names, ca, days, hosts } => {
            let authority = open_authority(&ca)?;
            let key = issue::read_request_key(&request).map_err(from_issue_error)?;
            let certificate = authority
                .issue(&names, &hosts, &key, validity_from_now(days * DAY))
                .map_err(from_issue_error)?;
            let path = request.with_extension("crt");
            // A certificate is public, and its holder may be another user.
            umask(Mode::WGRP | Mode::WOTH);
            program::files::write(&path, &certificate)?;
            show::line(path.display());
            show::line(tr!("fingerprint: {}", issue::fingerprint(&key)));
            for name in &names {
                print_rights(name);
            }
            show::next_step(tr!(
                "compare the fingerprint with the one that the sender tells you, then send the file back"
            ));
        }
        CertCommand::SignBatch { folder, ca, days } => batch::sign(&folder, &ca, days)?,
        CertCommand::Revoke { name, serial, ca } => revoke(&name, serial.as_deref(), &ca)?,
        CertCommand::Show { folder } => return show_folder(&folder.unwrap_or_else(Keyring::usual_folder)),
        CertCommand::Local { folder, nodes } => {
            issue::for_this_machine(&folder, &nodes, &[]).map_err(from_issue_error)?
        }
    }
    Ok(Exit::Done)
}

fn ca(out: &Path, ledger: &str) -> Result<(), CliError> {
    let authority =
        Authority::create(out, ledger, validity_from_now(AUTHORITY_DAYS * DAY)).map_err(from_issue_error)?;
    let folder = out.display();
    show::line(tr!(
        "{folder}/ca.crt is the authority of the ledger {:?}: copy it to every node and client",
        folder,
        authority.ledger()
    ));
    show::line(tr!("{folder}/ca.key signs everything: keep it offline", folder));
    Ok(())
}

fn open_authority(folder: &Path) -> Result<Authority, CliError> {
    Authority::open(folder).map_err(|error| {
        let error = from_issue_error(error);
        if folder.join("ca.key").exists() {
            return error;
        }
        error.next(tr!("--ca DIR with the authority's folder, which has ca.key; gongji cert ca creates one"))
    })
}

/// Prints the rights of a name, and the names with fewer rights. Uses stderr, because scripts parse stdout.
fn print_rights(name: &Name) {
    eprintln!("{name}: {}", rights_of(name));
    let narrower = match name {
        Name::National => "staff/national/PERSON auditor".to_owned(),
        Name::Province(code) => {
            format!("gateway/{code} bridge/{code} loader/{code} staff/{code}/PERSON reader/{code}")
        }
        Name::Agency(area) => format!("loader/{area} staff/{area}/PERSON reader/{area}"),
        _ => return,
    };
    eprintln!("  {}", tr!("names for one job allow less: {narrower}", narrower));
}

fn rights_of(name: &Name) -> String {
    match name {
        Name::National => tr!("sends all transactions of the national agency, and reads everything"),
        Name::Province(_) => tr!(
            "sends all transactions of the province, of its agencies and of its institutions, and reads their records"
        ),
        Name::Agency(_) => {
            tr!("sends all transactions of the agency and of its institutions, and reads their records")
        }
        Name::Institution(_) => tr!("sends the transactions of the institution, and reads its payments"),
        Name::Platform => tr!("sends transactions as any person, and reads that person's records"),
        Name::Auditor => tr!("reads everything, and sends nothing"),
        Name::Operator { province: None, .. } => {
            tr!("changes the members of the cluster, and takes backups, which contain the whole ledger")
        }
        Name::Operator { .. } => {
            tr!("operates the nodes of the province, and takes backups, which contain the whole ledger")
        }
        Name::Node(_) => tr!("speaks with the other nodes, and holds the whole ledger"),
        Name::Job(Job::Gateway(_)) => {
            tr!("sends the transactions of the province's institutions, and reads their payments")
        }
        Name::Job(Job::Bridge(_)) => {
            tr!("keeps the province's book in step with the ledger, and reads the province's feed")
        }
        Name::Job(Job::Loader(_)) => tr!("loads the agency's exports, and compares its book with the ledger"),
        Name::Job(Job::Reader { .. }) => tr!("reads what the agency reads, and sends nothing"),
        Name::Job(Job::Staff { office: Office::National, .. }) => rights_of(&Name::National),
        Name::Job(Job::Staff { .. }) => {
            tr!(
                "sends the agency's own transactions, but none of an institution, and reads what the agency reads"
            )
        }
        Name::Job(Job::Desk(_)) => {
            tr!("acts on behalf of the agency's members of staff, and never for itself")
        }
        Name::Job(_) => "docs/reference/rights.md".to_owned(),
    }
}

/// The names of a certificate's files, without extension: `node`, `province-32`.
fn file_stem(name: &Name) -> String {
    match name {
        Name::Node(_) => "node".into(),
        other => other.to_string().replace('/', "-"),
    }
}

fn request(name: &Name, folder: &Path) -> Result<(), CliError> {
    require_owner(folder)?;
    let file = file_stem(name);
    let fingerprint = issue::request(folder, &file, name).map_err(|error| {
        let key = folder.join(format!("{file}.key"));
        let error = from_issue_error(error);
        let next =
            tr!("to renew, sign {file}.csr again; for a new key, move {} away first", file, key.display());
        if key.exists() { error.next(next) } else { error }
    })?;
    show::line(folder.join(format!("{file}.csr")).display());
    show::line(tr!("fingerprint: {fingerprint}", fingerprint));
    show::next_step(tr!("send the .csr file to the authority, and tell it the fingerprint by telephone"));
    show::next_step(tr!("put the {file}.crt that comes back, and ca.crt, into {}", file, folder.display()));
    Ok(())
}

fn revoke(name: &Name, serial: Option<&str>, ca: &Path) -> Result<(), CliError> {
    let count = open_authority(ca)?.revoke(name, serial).map_err(from_issue_error)?;
    let folder = ca.display();
    if count == 0 {
        let message = tr!("{} has issued no certificate for {} that is still valid", folder, name);
        return Err(CliError::new(Exit::NotFound, message).next(format!("cat {folder}/issued")));
    }
    show::line(tr!("{count} of {} revoked", count, name));
    show::next_step(tr!(
        "copy {}/ca.crl into the certificate folder of any node; the others get it from there",
        folder
    ));
    Ok(())
}

/// Shows the certificates in a folder. The exit code tells scripts if one is not valid.
fn show_folder(folder: &Path) -> Result<Exit, CliError> {
    let mut exit = Exit::Done;
    let keyring = Keyring::open(folder)
        .map_err(|error| CliError { exit: Exit::NotFound.code(), ..certificates_error(&error) })?;
    let keys = keyring.keys();
    for pair in keys.pairs() {
        let names: Vec<String> = pair.names.iter().map(Name::to_string).collect();
        let until = match keys.authorities().own(pair) {
            Ok(holder) => {
                tr!("valid for {} days  serial {}", holder.left().as_secs() / DAY.as_secs(), holder.serial)
            }
            Err(refused) => {
                exit = Exit::NotAllowed;
                tr!("NOT VALID: {}", translate(refused.text()))
            }
        };
        let ledger = tr!("ledger {}", pair.ledger);
        println!("{}.crt  {}  {ledger}  {until}", pair.file, names.join(" "));
    }
    Ok(exit)
}
