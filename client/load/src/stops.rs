//! Asks for a confirmation before one file takes the aid from many persons or institutions. A wrong column
//! looks like that.

use crate::table::Table;
use program::{CliError, Exit};

/// Any file may stop this many without confirmation.
const MIN_STOP_LIMIT: u64 = 10;

/// The persons or institutions that a file would stop.
pub(crate) struct StopLimitCheck {
    pub count: u64,
    /// By default, a file may stop one in so many.
    pub one_in: u64,
    /// The number that the user has confirmed, with `--max-ended`.
    pub confirmed: Option<u64>,
}

impl StopLimitCheck {
    /// Fails if `count` exceeds the confirmed or default limit. `all` yields the ledger's total, and
    /// `explain` gets the limit.
    pub async fn check(
        self,
        file: &Table,
        all: impl Future<Output = Result<u64, CliError>>,
        explain: impl FnOnce(u64) -> String,
    ) -> Result<(), CliError> {
        let limit = match self.confirmed {
            Some(limit) => limit,
            None if self.count <= MIN_STOP_LIMIT => MIN_STOP_LIMIT,
            None => MIN_STOP_LIMIT.max(all.await? / self.one_in),
        };
        if self.count <= limit {
            return Ok(());
        }
        Err(CliError::new(
            Exit::Differs,
            tr!("{} would stop or end too many at once; nothing was sent", file.path.display()),
        )
        .because(explain(limit))
        .next(tr!("check these rows. If they are right, give --max-ended {ended}", self.count)))
    }
}
