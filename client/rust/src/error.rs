//! Errors: a call that has no outcome. The ledger has not changed, unless an error says otherwise.

use crate::trust::FolderProblem;
use proto::status::{self, never_connected};
use proto::v1::Reason;
use proto::{Text, text};
use tonic::{Code, Status};

/// The reason why a call has no outcome.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{}", self.text())]
#[non_exhaustive]
pub enum Error {
    /// The request is malformed and never entered the log. Correct the field, because sending it
    /// again cannot succeed.
    Malformed {
        /// The name of the field: "settle.amount".
        field: String,
        /// The problem, as the end of a sentence that begins with the field.
        problem: Text,
    },
    /// No server could be reached before the deadline. The request was certainly not done, and may
    /// be sent again.
    NotSent {
        /// The error of the last attempt.
        cause: Text,
    },
    /// The record does not exist, at the index of the answer.
    Absent {
        /// The server's explanation.
        message: Text,
    },
    /// The server no longer keeps the log from the wanted index on.
    Compacted {
        /// The index that was wanted.
        wanted: u64,
        /// The oldest index that the server keeps, or 0 if it does not say.
        oldest: u64,
    },
    /// A query was not answered before the deadline.
    NoAnswer {
        /// The error of the last attempt.
        cause: Text,
    },
    /// The server refused the request, and would refuse it again.
    Rejected {
        /// The gRPC code.
        code: Code,
        /// The reason in the catalogue, if the server gave one.
        reason: Option<Reason>,
        /// The server's explanation.
        message: Text,
    },
    /// A folder of certificates cannot be used.
    Certificates {
        /// The folder.
        folder: std::path::PathBuf,
        /// The file that is missing or wrong.
        problem: FolderProblem,
    },
    /// An address cannot be used.
    Address {
        /// The address.
        address: String,
        /// The problem with it.
        cause: Text,
    },
}

impl Error {
    /// The description of the error, with its template.
    pub fn text(&self) -> Text {
        match self {
            Error::Malformed { field, problem } => text!("{field} {problem}", field, problem),
            Error::NotSent { cause } => text!("not sent: {cause}", cause),
            Error::Absent { message } | Error::Rejected { message, .. } => message.clone(),
            Error::Compacted { wanted, oldest } => text!(
                "the node no longer has index {wanted}; the oldest index that can be watched is {oldest}",
                wanted,
                oldest
            ),
            Error::NoAnswer { cause } => text!("no answer in time: {cause}", cause),
            Error::Certificates { folder, problem } => {
                text!("the certificates in {} cannot be used: {problem}", folder.display(), problem.text)
            }
            Error::Address { address, cause } => {
                text!("the address {address:?} cannot be used: {cause}", address, cause)
            }
        }
    }

    /// Converts a status that another attempt would get again.
    pub(crate) fn of(status: &Status) -> Error {
        if let Some((field, problem)) = status::field_of(status) {
            // Batches report fields without this prefix, so strip it to name the field the same way in both
            // cases.
            let field = field.strip_prefix("transaction.").map(str::to_owned).unwrap_or(field);
            return Error::Malformed { field, problem };
        }
        match status.code() {
            Code::NotFound => Error::Absent { message: status::message_of(status) },
            code => Error::Rejected {
                code,
                reason: status::reason_of(status),
                message: status::message_of(status),
            },
        }
    }
}

/// The meaning of a failed status for further attempts.
pub(crate) struct StatusClass {
    /// True if another attempt may have another result.
    pub is_retryable: bool,
    /// True if a server may have begun to work on the request.
    pub may_have_reached: bool,
}

/// Classifies a status by the reason that it carries, or else by its gRPC code.
pub(crate) fn classify(status: &Status) -> StatusClass {
    if let Some(reason) = status::reason_of(status) {
        return StatusClass {
            is_retryable: proto::catalogue::text(reason).retryable,
            may_have_reached: reason == Reason::OutcomeUnknown,
        };
    }
    let is_retryable = match status.code() {
        Code::Ok
        | Code::Cancelled
        | Code::Unknown
        | Code::DeadlineExceeded
        | Code::ResourceExhausted
        | Code::Aborted
        | Code::Internal
        | Code::Unavailable
        | Code::DataLoss => true,
        Code::InvalidArgument
        | Code::NotFound
        | Code::AlreadyExists
        | Code::PermissionDenied
        | Code::FailedPrecondition
        | Code::OutOfRange
        | Code::Unimplemented
        | Code::Unauthenticated => false,
    };
    // OUT_OF_RANGE also comes from this end, when an answer is too large. Then the request may have
    // been done.
    let may_have_reached = (is_retryable || status.code() == Code::OutOfRange) && !never_connected(status);
    StatusClass { is_retryable, may_have_reached }
}

/// True if a transaction may still be decided after it was answered with this reason instead of an outcome.
pub(crate) fn may_be_decided(reason: Reason) -> bool {
    let never_proposed = [
        Reason::NoLeader,
        Reason::Overloaded,
        Reason::NodeStopping,
        Reason::NodeRemoved,
        Reason::SealMissing,
    ];
    !never_proposed.contains(&reason)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statuses_are_judged_by_their_reason_first() {
        let classified =
            |status: Status| (classify(&status).is_retryable, classify(&status).may_have_reached);
        assert_eq!(classified(status::status(Reason::NoLeader, "")), (true, false));
        assert_eq!(classified(status::status(Reason::OutcomeUnknown, "")), (true, true));
        assert_eq!(classified(status::status(Reason::Overloaded, "")), (true, false));
        assert_eq!(classified(status::status(Reason::MessageTooLarge, "")), (false, false));
        assert_eq!(classified(status::bad_field("settle.amount", "is negative")), (false, false));
        assert_eq!(classified(Status::unavailable("broken pipe")), (true, true));
        assert_eq!(classified(Status::permission_denied("no")), (false, false));
        assert_eq!(classified(Status::out_of_range("the answer is too large")), (false, true));
    }

    #[test]
    fn a_malformed_field_is_named() {
        let error = Error::of(&status::bad_field("settle.amount", "is negative"));
        assert_eq!(error.to_string(), "settle.amount is negative");
        assert!(matches!(error, Error::Malformed { field, .. } if field == "settle.amount"));
        let error = Error::of(&status::bad_field("transaction.settle.amount", "is negative"));
        assert!(matches!(error, Error::Malformed { field, .. } if field == "settle.amount"));
    }
}
