//! `gongji person`: the key for persons, and the ids that follow from it.

use crate::program::{CommandOutput, Secured, text};
use gateway::PersonKey;
use std::fs::{self, File, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;

/// The id of the identity card `TEST-ID-000X` under the key `made-up-key`.
const ID: &str = "5477aa43-fad6-86de-8078-92fa4f49a8eb";

/// Runs `gongji person` in a folder, with this standard input.
fn person(dir: &Path, arguments: &[&str], input: &str) -> CommandOutput {
    let file = dir.join("input");
    fs::write(&file, input).expect("a file");
    let mut command = Command::new(env!("CARGO_BIN_EXE_gongji"));
    command.arg("person").args(arguments).current_dir(dir).env("GONGJI_LANG", "en");
    let output = command.stdin(File::open(file).expect("a file")).output().expect("the program runs");
    let [out, err] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).expect("UTF-8"));
    CommandOutput { code: output.status.code().expect("no signal ended it"), out, err }
}

/// Writes a key that only its owner can read.
pub fn write_key(path: impl AsRef<Path>, key: &str) {
    fs::write(&path, key).expect("a file");
    fs::set_permissions(path, Permissions::from_mode(0o600)).expect("a mode");
}

impl Secured {
    /// Records the keys that are in use, as the national agency.
    pub async fn record_keys(&self, keys: &[&str]) {
        let fingerprints = keys.iter().map(|key| PersonKey::new(*key).fingerprint()).collect();
        self.cluster.done(self.cluster.national().set_person_keys(fingerprints)).await;
    }
}

/// A folder with the short key `weak`.
fn with_a_weak_key() -> tempfile::TempDir {
    let dir = tempfile::tempdir().expect("a folder");
    write_key(dir.path().join("weak"), "\u{feff}made-up-key\r\n");
    dir
}

#[test]
fn a_new_key_is_private_and_replaces_no_file() {
    let dir = tempfile::tempdir().expect("a folder");
    let dir = dir.path();
    let key = dir.join("key");
    let made = person(dir, &["new-key", "--out", text(&key)], "").done("");
    assert_eq!(fs::metadata(&key).expect("the key").permissions().mode() & 0o777, 0o600);
    assert_ne!(person(dir, &["new-key", "--out", "other"], "").done("").out, made.out);
    assert_ne!(person(dir, &["new-key", "--out", text(&key)], "").code, 0);

    let read = person(dir, &["fingerprint", "--person-key", text(&key)], "");
    assert_eq!((read.code, read.out, read.err), (0, made.out, String::new()));
}

#[test]
fn a_short_key_gives_its_ids_unless_other_users_can_read_it() {
    let dir = with_a_weak_key();
    let output = person(
        dir.path(),
        &["ids", "--person-key", "weak"],
        "TEST-ID-000X\r\n01, test-id-000x\n04,TEST-ID-000X\n",
    );
    let ids: Vec<&str> = output.out.lines().collect();
    assert!(matches!(ids[..], [ID, ID, other] if other != ID), "{output:?}");
    assert!(output.code == 0 && output.err.contains("short enough to be guessed"), "{output:?}");

    fs::set_permissions(dir.path().join("weak"), Permissions::from_mode(0o644)).expect("a mode");
    person(dir.path(), &["ids", "--person-key", "weak"], "TEST-ID-000X\n").failed(2, "chmod o= weak");
}

#[test]
fn a_bad_line_is_named_without_its_number() {
    let dir = with_a_weak_key();
    let output = person(dir.path(), &["ids", "--person-key", "weak"], "TEST-ID-000X\nTEST-ID-0002,01\n");
    assert!(!output.err.contains("TEST-ID"), "{output:?}");
    output.failed(2, "line 2");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_odd_number_gets_an_id_only_as_an_exception_and_keeps_it_under_a_new_key() {
    let dir = with_a_weak_key();
    let dir = dir.path();
    let odd = "110105194912310021\n";
    person(dir, &["ids", "--person-key", "weak"], odd)
        .failed(2, "line 1: the number has a wrong check digit");
    let admitted = person(dir, &["ids", "--person-key", "weak", "--allow-odd-numbers"], odd).done("-");
    assert_eq!(admitted.out.trim(), PersonKey::new("made-up-key").person("01", odd));

    let secured = Secured::new().await;
    person(dir, &["new-key", "--out", "new"], "").done("");
    secured.record_keys(&["made-up-key", fs::read_to_string(dir.join("new")).expect("a key").trim()]).await;
    let ledger = ["--certs", &secured.path("32"), "--addr", &secured.cluster.node.api_address().to_string()];
    let change = ["change-key", "--person-key", "weak", "--new-key", "new", "--case-number", "K-1"];
    let line = person(dir, &[&change[..], &ledger].concat(), odd).json(0);
    assert_eq!(line["replace_id"]["person"], admitted.out.trim());
    secured.cluster.node.shutdown().await;
}

#[test]
fn a_table_keeps_its_own_column_and_goes_on_after_a_bad_row() {
    let dir = with_a_weak_key();
    let arguments = ["ids", "--person-key", "weak", "--with-column", "账号"];
    let output = person(dir.path(), &arguments, "身份证号,账号\nTEST-ID-****,006\nTEST-ID-000X,007\n");
    assert_eq!(output.out, format!("账号,person\n007,{ID}\n"));
    assert!(
        output.code == 3 && output.err.contains("line 2, column \"身份证号\": the number is masked"),
        "{output:?}"
    );

    let rows = (0..40_u64).map(|row| format!("{},{row}\n", 110_101_190_001_190_016 + 16 * row));
    let rounded = format!("certno,账号\n{}", rows.collect::<String>());
    let output = person(dir.path(), &arguments, &rounded);
    assert_eq!(
        (output.code, output.out.as_str()),
        (3, "账号,person\n"),
        "not even those with a right check digit"
    );
}
