//! `gongji config`: checks and shows settings.

use super::start;
use crate::cli_error::{CliError, Exit};
use crate::config::Config;
use crate::config::keys::{KEYS, ValueKind};
use anyhow::Result;
use std::path::PathBuf;

/// The commands of `gongji config`.
#[derive(Debug, clap::Subcommand)]
pub enum ConfigCommand {
    /// Checks a settings file without starting anything
    Check {
        /// The file (TOML)
        file: PathBuf,
    },
    /// Shows every setting as `start` would use it
    Show {
        /// Also show the origin of each value
        #[arg(long)]
        origin: bool,
        #[command(flatten)]
        start: start::StartArgs,
    },
}

pub fn run(command: ConfigCommand) -> Result<Exit> {
    match command {
        ConfigCommand::Check { file } => {
            let config = Config::gather(&[], |_| None, Some(&file))?;
            if ["node", "province"].iter().all(|name| config.given(name).is_none()) {
                let next = tr!("province = 32, or your own code, in {}", file.display());
                return Err(CliError::usage(tr!("the node has no id: give its province")).next(next).into());
            }
            start::settings(&config)?;
            println!("ok");
        }
        ConfigCommand::Show { origin, start } => print!("{}", shown(&start.gather()?, origin)),
    }
    Ok(Exit::Done)
}

/// Every setting that has a value, one on each line.
pub(super) fn shown(config: &Config, origin: bool) -> String {
    let mut text = String::new();
    let width = KEYS.iter().map(|key| key.name.len()).max().unwrap_or(0);
    for key in KEYS {
        let Some(given) = config.given(key.name) else { continue };
        let is_number = key.kind == ValueKind::Count;
        let value = if is_number { given.text.clone() } else { format!("{:?}", given.text) };
        text += &match origin {
            true => format!("{:width$} = {value:20} # {}\n", key.name, given.origin),
            false => format!("{:width$} = {value}\n", key.name),
        };
    }
    text
}
