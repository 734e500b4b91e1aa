//! Tells the program the commit from which it is built. Without git, the variable `GONGJI_COMMIT` may name
//! it.

use std::env;
use std::path::Path;
use std::process::Command;

fn main() {
    println!("cargo:rerun-if-env-changed=GONGJI_COMMIT");
    let commit = env::var("GONGJI_COMMIT").ok().or_else(commit).unwrap_or_else(|| "unknown".into());
    println!("cargo:rustc-env=BUILT_FROM={commit}");
}

fn commit() -> Option<String> {
    // A source tree without its own `.git` may lie inside an unrelated repository.
    Path::new("../../.git").exists().then_some(())?;
    // Each commit and each checkout changes one of these. A file that does not exist would count as changed
    // every time.
    let branch = git(&["symbolic-ref", "--quiet", "HEAD"]);
    for name in ["HEAD", "logs/HEAD"].into_iter().chain(branch.as_deref()) {
        let path = git(&["rev-parse", "--git-path", name])?;
        if Path::new(&path).exists() {
            println!("cargo:rerun-if-changed={path}");
        }
    }
    git(&["rev-parse", "--short=8", "HEAD"])
}

fn git(arguments: &[&str]) -> Option<String> {
    let ran = Command::new("git").args(arguments).output().ok().filter(|ran| ran.status.success())?;
    Some(String::from_utf8(ran.stdout).ok()?.trim().to_owned())
}
