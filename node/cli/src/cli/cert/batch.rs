//! `gongji cert sign-batch`: issues all certificates of a deployment at once.
//!
//! Each line of `requests.txt` has the file of a request, the name for its certificate, and the file's
//! SHA-256. So one fingerprint, that of the list, covers all keys and names.

use super::{open_authority, rights_of};
use crate::cli_error::{CliError, Exit, from_issue_error};
use crate::show;
use client::proof::tree::sha256;
use client::trust::Name;
use node::trust::issue::{self, DAY, validity_from_now};
use program::files::io_error;
use std::path::{Path, PathBuf};

pub(super) fn sign(folder: &Path, ca: &Path, days: u32) -> Result<(), CliError> {
    let authority = open_authority(ca)?;
    let list = read(&folder.join("requests.txt"))?;
    let mut requests = Vec::new();
    for line in list.lines().filter(|line| !line.trim().is_empty()) {
        let (path, name) = check_line(folder, line)?;
        requests.push((issue::read_request_key(&path).map_err(from_issue_error)?, path, name));
    }

    let mut issued = Vec::new();
    for (key, path, name) in requests {
        let days = if is_short_lived(&name) { 1 } else { days };
        let certificate = authority.issue(std::slice::from_ref(&name), &[], &key, validity_from_now(days * DAY)).map_err(|error| {
            from_issue_error(error).because(tr!("the request is {file}; for a new key, delete the old one on its host, and run request.yml again", path.display()))
        })?;
        issued.push((certificate, path, name));
    }
    // This tells the playbooks that a cluster may already exist.
    let nodes = authority.certified_nodes().map_err(from_issue_error)?;
    program::files::write(
        &folder.join("nodes.txt"),
        &nodes.iter().map(u64::to_string).collect::<Vec<_>>().join("\n"),
    )?;
    for (certificate, path, name) in issued {
        let path = path.with_extension("crt");
        program::files::write(&path, &certificate)?;
        show::line(format!("{}  {name}: {}", path.display(), rights_of(&name)));
        if is_short_lived(&name) {
            show::line(tr!("  it only stands in for a first payment, so it lasts one day"));
        }
    }
    // Keep a ca.crt that has both the old and the new authority.
    let own = read(&ca.join("ca.crt"))?;
    let trusted = folder.join("ca.crt");
    if !trusted.exists() || !read(&trusted)?.contains(own.trim()) {
        program::files::write(&trusted, &own)?;
    }
    if ca.join("ca.crl").exists() {
        program::files::write(&folder.join("ca.crl"), &read(&ca.join("ca.crl"))?)?;
    }
    show::line(tr!("fingerprint: {}", &digest(&list)[..32]));
    show::next_step(tr!(
        "check the names, compare the fingerprint with the one that the sender tells you, then send the folder back"
    ));
    Ok(())
}

/// True for the app and institutions, which get one day only: they are not deployed, and can move others'
/// money.
fn is_short_lived(name: &Name) -> bool {
    matches!(name, Name::Platform | Name::Institution(_))
}

/// The request and the name in a line of the list.
fn check_line(folder: &Path, line: &str) -> Result<(PathBuf, Name), CliError> {
    let next = "ansible-playbook request.yml";
    let malformed = || {
        CliError::usage(tr!("a line of requests.txt is not FILE.csr NAME SHA256: {line}", line)).next(next)
    };
    let [file, name, hash] =
        line.split_whitespace().collect::<Vec<_>>().try_into().map_err(|_| malformed())?;
    if file.contains('/') || !file.ends_with(".csr") {
        return Err(malformed());
    }
    let path = folder.join(file);
    if digest(&read(&path)?) != hash {
        return Err(CliError::new(
            Exit::Differs,
            tr!("{file} is not the request that requests.txt names", file),
        )
        .next(next));
    }
    Ok((path, name.parse().map_err(|_| malformed())?))
}

/// Reads a text file, tolerating Windows encodings and line ends.
fn read(path: &Path) -> Result<String, CliError> {
    let text = program::text::read_unicode(path).map_err(|error| io_error("read", path, &error))?;
    Ok(text.replace("\r\n", "\n"))
}

fn digest(text: &str) -> String {
    hex::encode(sha256(text.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_batch_is_signed_whole_or_not_at_all() {
        let root = tempfile::tempdir().expect("a folder");
        let [ca, batch] = ["ca", "batch"].map(|name| root.path().join(name));
        super::super::ca(&ca, "gongji").expect("an authority");
        let lines = [("a", "gateway/32"), ("b", "desk/32")].map(|(file, name)| {
            issue::request(&batch, file, &name.parse().expect("a name")).expect("a request");
            format!(
                "{file}.csr {name} {}\r\n",
                digest(&read(&batch.join(format!("{file}.csr"))).expect("read"))
            )
        });
        let sign_with = |second: &str| {
            std::fs::write(batch.join("requests.txt"), lines[0].clone() + second).expect("written");
            sign(&batch, &ca, 1).map_err(|error| error.exit)
        };
        assert_eq!(sign_with(&lines[1].replace("b.csr", "a.csr")), Err(8), "another key");
        assert_eq!(sign_with(&lines[1].replace("b.csr", "../batch/b.csr")), Err(2));
        assert!(!batch.join("a.crt").exists());

        assert_eq!(sign_with(&lines[1]), Ok(()));
        let keys = client::Keyring::open(&batch).expect("certificates").keys();
        let names =
            keys.pairs().map(|pair| keys.authorities().own(pair).expect("valid").names[0].to_string());
        assert_eq!(names.collect::<Vec<_>>(), ["gateway/32", "desk/32"]);
    }

    #[test]
    fn a_stand_in_lasts_a_day() {
        let root = tempfile::tempdir().expect("a folder");
        let [ca, batch] = ["ca", "batch"].map(|name| root.path().join(name));
        super::super::ca(&ca, "gongji").expect("an authority");
        let lines =
            [("a", "platform"), ("b", "institution/H32050000001"), ("c", "operator")].map(|(file, name)| {
                issue::request(&batch, file, &name.parse().expect("a name")).expect("a request");
                format!(
                    "{file}.csr {name} {}\n",
                    digest(&read(&batch.join(format!("{file}.csr"))).expect("read"))
                )
            });
        std::fs::write(batch.join("requests.txt"), lines.concat()).expect("written");
        sign(&batch, &ca, 365).expect("signed");

        let keys = client::Keyring::open(&batch).expect("certificates").keys();
        let ends = keys.pairs().map(|pair| keys.authorities().own(pair).expect("valid").until);
        assert_eq!(
            ends.map(|end| end < validity_from_now(2 * DAY).end).collect::<Vec<_>>(),
            [true, true, false]
        );
    }
}
