//! Records who has sent which decisions (rule `request-sender`).
//!
//! The journal has the senders, too, but a backup does not contain the journal. So the state keeps one record
//! for consecutive decisions with the same sender. The submissions with the same name, serial number or
//! member of staff form a linked list, which costs a few bytes and no index.

use super::{SenderKeyNo, State, SubmissionNo};
use crate::decision::Answer;
use crate::id::Position;
use crate::sender::{Sender, SenderKey, Senders};
use crate::stamp::Stamp;
use serde::{Deserialize, Serialize};

/// Consecutive decisions of a log entry that have the same sender. Its key is the position of the first one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SubmissionRecord {
    /// The offset of the last decision in the log entry.
    pub last: u16,
    /// Ledger time.
    pub at: Stamp,
    /// The fields of the sender, in their order.
    pub links: [Option<SenderLink>; 4],
}

/// A field of a submission's sender.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SenderLink {
    /// The value of the field.
    pub key: SenderKeyNo,
    /// The submission before this one that has the same key.
    pub previous: Option<SubmissionNo>,
}

/// The head of the list of submissions with one key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SenderKeyRecord {
    /// The newest submission.
    pub latest: Option<SubmissionNo>,
}

impl State {
    /// Records the senders of the current entry. A repeated request is no decision, and keeps its first
    /// sender.
    pub(crate) fn record_senders(&mut self, senders: &Senders, mut answers: &[Answer]) {
        for (count, sender) in senders.runs() {
            let run;
            (run, answers) = answers.split_at(count.min(answers.len()));
            let Some(sender) = sender else { continue };
            for decisions in run.split(|answer| answer.repeated) {
                if let (Some(first), Some(last)) = (decisions.first(), decisions.last()) {
                    self.add_submission(sender, first.position, last.position.offset);
                }
            }
        }
    }

    fn add_submission(&mut self, sender: &Sender, first: Position, last: u16) {
        let submission = self.submissions.next_number();
        let links = sender.keys().map(|key| {
            let key = key?;
            let known = self.sender_keys.find_and_index(key);
            let key = known.unwrap_or_else(|| self.sender_keys.add(key, SenderKeyRecord::default()));
            Some(SenderLink { key, previous: self.sender_keys[key].latest.replace(submission) })
        });
        self.submissions.add(first, SubmissionRecord { last, at: self.now, links });
    }

    /// The submission that contains a decision. None if the decision does not exist, or its sender was not
    /// recorded.
    pub fn find_submission(&self, decision: Position) -> Option<SubmissionNo> {
        let earlier = || self.submissions.numbers_before(decision).next_back();
        let submission = self.submissions.find(decision).or_else(earlier)?;
        let is_in_entry = self.submissions.key(submission).index == decision.index;
        (is_in_entry && decision.offset <= self.submissions[submission].last).then_some(submission)
    }

    /// The sender of a submission.
    pub fn sender(&self, submission: SubmissionNo) -> Sender {
        let value = |link: Option<SenderLink>| Some(self.sender_keys.key(link?.key).value());
        let [name, serial, staff, approver] = self.submissions[submission].links.map(value);
        Sender { name: name.expect("every sender has a name"), serial, staff, approver }
    }

    /// The submissions with a key, the newest first. They begin with `from`, or with the newest of all. There
    /// are none if `from` does not have this key.
    pub fn submissions_with_key(
        &self,
        key: SenderKey,
        from: Option<SubmissionNo>,
    ) -> impl Iterator<Item = SubmissionNo> {
        let key = self.sender_keys.find(key);
        let mut next = from.or_else(|| self.sender_keys[key?].latest);
        core::iter::from_fn(move || {
            let submission = next?;
            let mut links = self.submissions[submission].links.iter().flatten();
            next = links.find(|link| Some(link.key) == key)?.previous;
            Some(submission)
        })
    }
}
