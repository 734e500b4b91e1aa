//! Builds the binary under test once, and runs it.

use std::ffi::OsStr;
use std::io::{PipeReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::OnceLock;
use std::time::Duration;

/// The time limit of a command that is not a server.
const RUN_TIMEOUT: Duration = Duration::from_secs(60);

/// The program `gongji`, built with the same profile as the tests. `GONGJI_TEST_BIN` names another binary.
pub fn gongji() -> &'static Path {
    static BUILT: OnceLock<PathBuf> = OnceLock::new();
    BUILT.get_or_init(|| match std::env::var_os("GONGJI_TEST_BIN") {
        Some(path) => PathBuf::from(path),
        None => build("gongji", "gongji", "commands"),
    })
}

/// The same for `gongji-bridge`, and `GONGJI_TEST_BRIDGE_BIN`.
pub fn gongji_bridge() -> &'static Path {
    static BUILT: OnceLock<PathBuf> = OnceLock::new();
    BUILT.get_or_init(|| match std::env::var_os("GONGJI_TEST_BRIDGE_BIN") {
        Some(path) => PathBuf::from(path),
        None => build("gongji-bridge", "bridge", "bridge"),
    })
}

/// The folder of the programs that belong to this test: `TARGET/PROFILE`. Where below it cargo puts a test,
/// depends on cargo's version. A test that was copied elsewhere has its own folder.
pub fn profile_folder() -> PathBuf {
    let test_binary = std::env::current_exe().expect("a test knows its own path");
    let folder = test_binary.ancestors().find(|folder| folder.join(".cargo-lock").exists());
    folder.or(test_binary.parent()).expect("a file lies in a folder").to_owned()
}

/// Builds a program in that folder. `test` is an integration test of its package.
fn build(program: &str, package: &str, test: &str) -> PathBuf {
    let folder = profile_folder();
    let target = folder.parent().expect("a profile lies in a target folder");
    let workspace = Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the tests lie in the workspace");
    let mut build = published::cargo();
    if !folder.ends_with("debug") {
        let profile = folder.file_name().expect("it is named after the profile");
        build.args(["build", "--package", package, "--profile"]).arg(profile);
    } else {
        // Uses the features of `cargo test --workspace`, because with others all libraries are built again.
        build.args(["test", "--no-run", "--workspace", "--test", test]);
    }
    build.arg("--target-dir").arg(target).current_dir(workspace);
    let built = build.stdin(Stdio::null()).output().expect("cargo runs");
    assert!(built.status.success(), "{program} does not build:\n{}", String::from_utf8_lossy(&built.stderr));
    folder.join(program)
}

/// The program with these arguments. Settings from the environment are removed.
pub fn command<S: AsRef<OsStr>>(arguments: impl IntoIterator<Item = S>) -> Command {
    let mut command = testbed::server::command(gongji());
    command.args(arguments);
    command
}

/// Runs a node under strace, which lets its syncs succeed without making them.
pub fn without_syncs() -> Vec<String> {
    let quiet = ["strace", "-D", "-f", "-qq", "-o", "/dev/null", "-e", "trace=fsync,fdatasync"];
    quiet.into_iter().chain(["-e", "inject=fsync,fdatasync:retval=0", "--"]).map(str::to_owned).collect()
}

/// Builds a library from C in a folder, and runs a node with its functions in place of the system's.
///
/// # Errors
/// There is no C compiler.
pub fn with_library(folder: &Path, name: &str, source: &str) -> Result<Vec<String>, String> {
    let source_file = folder.join(format!("{name}.c")).display().to_string();
    let library = folder.join(format!("{name}.so")).display().to_string();
    if !Path::new(&library).exists() {
        std::fs::write(&source_file, source).expect("written");
        tool("cc", &["-shared", "-fPIC", "-o", &library, &source_file])?;
    }
    Ok(vec!["env".into(), format!("LD_PRELOAD={library}")])
}

/// Runs a node with this hard limit of open files, and a lower soft one, as for most services.
pub fn with_file_limit(files: u64) -> Vec<String> {
    let limited = format!("ulimit -Sn 256 && ulimit -Hn {files} && exec \"$0\" \"$@\"");
    vec!["sh".into(), "-c".into(), limited]
}

/// Returns true if a pipe that nobody reads is full.
pub fn is_full(pipe: &PipeReader) -> bool {
    // The pipe holds 64 KiB in pages. A line that does not fit into a page begins another, so up to
    // half may stay empty.
    rustix::io::ioctl_fionread(pipe).is_ok_and(|bytes| bytes > 32 << 10)
}

/// The result of a command that has ended.
#[derive(Clone, Debug)]
pub struct CommandOutput {
    /// The exit code, or none if a signal ended it.
    pub code: Option<i32>,
    pub stdout: String,
    pub stderr: String,
}

/// Runs the program to its end with this input.
pub fn run<S: AsRef<OsStr>>(arguments: impl IntoIterator<Item = S>, input: &[u8]) -> CommandOutput {
    finish(command(arguments), input)
}

/// Runs a prepared command to its end with this input.
pub fn finish(mut command: Command, input: &[u8]) -> CommandOutput {
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().unwrap_or_else(|error| panic!("start {command:?}: {error}"));
    let mut stdin = child.stdin.take().expect("it is piped");
    let input = input.to_vec();
    // The command may end without reading its input. Its exit code tells whether that is right.
    let writer = std::thread::spawn(move || stdin.write_all(&input).ok());
    let (sender, receiver) = std::sync::mpsc::channel();
    let pid = child.id();
    std::thread::spawn(move || sender.send(child.wait_with_output()));
    let output = match receiver.recv_timeout(RUN_TIMEOUT) {
        Ok(output) => output.unwrap_or_else(|error| panic!("wait for {command:?}: {error}")),
        Err(_) => {
            testbed::server::send_signal(pid, rustix::process::Signal::KILL);
            panic!("{command:?} did not end within {} s", RUN_TIMEOUT.as_secs());
        }
    };
    writer.join().expect("the writer only writes");
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    CommandOutput { code: output.status.code(), stdout: text(&output.stdout), stderr: text(&output.stderr) }
}

/// Runs a tool of the system, which must succeed.
pub fn tool(program: &str, arguments: &[&str]) -> Result<(), String> {
    let output =
        Command::new(program).args(arguments).output().map_err(|error| format!("{program}: {error}"))?;
    let message =
        || format!("{program} {}: {}", arguments.join(" "), String::from_utf8_lossy(&output.stderr).trim());
    if output.status.success() { Ok(()) } else { Err(message()) }
}

/// The commands of a page below `docs/`.
pub fn page_commands(page: &str) -> String {
    let docs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs");
    let text = std::fs::read_to_string(docs.join(page).with_extension("md")).expect("a page");
    let blocks: Vec<&str> =
        text.split("```sh\n").skip(1).filter_map(|block| block.split("```").next()).collect();
    assert!(!blocks.is_empty(), "{page} has no commands");
    blocks.concat()
}

/// Creates a pseudonymisation key in a folder, unless it has one. Returns its file.
pub fn new_key(folder: &std::path::Path) -> String {
    let file = folder.join("person.key");
    let name = file.display().to_string();
    if !file.exists() {
        assert_eq!(run(["person", "new-key", "--out", &name], b"").code, Some(0));
    }
    name
}
