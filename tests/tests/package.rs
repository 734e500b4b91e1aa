//! The scripts of the packages. `scripts/package-test.sh` tests whole packages on a system of their own.

use std::os::unix::fs::PermissionsExt;
use std::process::Command;

/// The tools that `postinst` calls, for a system that knows the groups of an earlier install, and no user.
const TOOLS: [(&str, &str); 5] = [
    ("getent", r#"[ "$1" = group ]"#),
    ("groupadd", "exit 9"),
    (
        "useradd",
        r#"case " $* " in *" --gid "*) echo "$@" ;; *) echo "the group exists: $*" >&2; exit 9 ;; esac"#,
    ),
    ("install", ""),
    ("systemctl", ""),
];

#[test]
fn an_install_takes_over_the_groups_that_a_purge_has_left() {
    let folder = tempfile::tempdir().expect("a folder");
    for (name, script) in TOOLS {
        let path = folder.path().join(name);
        std::fs::write(&path, format!("#!/bin/sh\n{script}\n")).expect("written");
        std::fs::set_permissions(&path, PermissionsExt::from_mode(0o755)).expect("executable");
    }
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../scripts/package/DEBIAN/postinst");
    let output = Command::new("/bin/sh").args([script, "configure"]).env("PATH", folder.path()).output();
    let output = output.expect("a shell");
    assert!(output.status.success(), "{output:?}");
    assert!(String::from_utf8_lossy(&output.stdout).contains("--gid gongji "), "{output:?}");
}
