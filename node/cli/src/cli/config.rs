//! `gongji config`: checks and shows settings.

use super::start;
use crate::cli_error::{CliError, Exit};
use crate::config::{Config, OriginDisplay, render};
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
            if !config.has_id() {
                let next = tr!("province = 32, or your own code, in {}", file.display());
                return Err(CliError::usage(tr!("the node has no id: give its province")).next(next).into());
            }
            start::settings(&config)?;
            println!("ok");
        }
        ConfigCommand::Show { origin, start } => {
            let origins = if origin { OriginDisplay::Shown } else { OriginDisplay::Hidden };
            print!("{}", render(&start.gather()?, origins));
        }
    }
    Ok(Exit::Done)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_check_refuses_the_log_levels_that_a_start_refuses() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        for (level, is_valid) in
            [("warn", true), ("info,node=debug", true), ("warning", false), ("node=loud", false)]
        {
            std::fs::write(&file, format!("province = 32\ndata_dir = '/d'\nlog.level = '{level}'"))
                .expect("written");
            assert_eq!(run(ConfigCommand::Check { file: file.path().into() }).is_ok(), is_valid, "{level}");
            assert_eq!(crate::log_filter::parse(level).is_ok(), is_valid, "{level}");
        }
    }
}
