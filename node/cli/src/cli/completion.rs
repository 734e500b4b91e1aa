//! `gongji completion` and `gongji man`: the commands and options, for shells and for `man`.

use crate::cli_error::{CliError, Exit};
use anyhow::Result;
use clap::Command;
use clap_complete::Shell;
use std::io::{self, Write};
use std::path::Path;

/// Prints the completions of a shell.
pub fn completion(shell: Shell, mut program: Command) -> Result<Exit> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut program, "gongji", &mut script);
    io::stdout().write_all(&script)?;
    Ok(Exit::Done)
}

/// Writes a manual page for each command.
pub fn write_man_pages(folder: &Path, program: Command) -> Result<Exit, CliError> {
    clap_mangen::generate_to(program, folder).map_err(|error| {
        CliError::new(Exit::InputOutput, tr!("cannot write to {}", folder.display())).because(error)
    })?;
    Ok(Exit::Done)
}
