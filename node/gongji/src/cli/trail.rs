//! `gongji trail`: prints and checks the administration log of a node.

use crate::cli_error::{CliError, Exit, from_fault};
use crate::show;
use std::path::Path;

pub fn run(data_dir: &Path) -> Result<Exit, CliError> {
    let (lines, broken) = node::health::admin_log::read(data_dir).map_err(from_fault)?;
    lines.iter().for_each(show::line);
    match broken {
        None => Ok(Exit::Done),
        Some(place) => {
            let message = tr!("the admin log was changed before or at {place}", place);
            Err(CliError::new(Exit::Differs, message).next(tr!("compare it with the node's log")))
        }
    }
}
