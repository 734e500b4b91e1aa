//! Lists the files of the console, so that the program contains them.

use std::path::{Path, PathBuf};
use std::{env, fs, io};

fn main() -> io::Result<()> {
    println!("cargo:rerun-if-changed=../web");
    let root = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").expect("cargo sets it")).join("../web");
    let mut paths = Vec::new();
    add_files(&root, &mut paths)?;
    paths.sort();
    let rows = paths.iter().map(|path| {
        let name = path.strip_prefix(&root).expect("it lies below").display().to_string();
        format!("({name:?}, include_bytes!({path:?})),\n")
    });
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets it"));
    fs::write(out.join("console.rs"), format!("&[\n{}]", rows.collect::<String>()))
}

fn add_files(folder: &Path, paths: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() { add_files(&path, paths)? } else { paths.push(path) }
    }
    Ok(())
}
