//! The senders of transactions. A caller is the party for which a transaction is decided, such as a hospital.
//! Its sender is the holder of the certificate that has brought it, such as a gateway or a clerk. No rule
//! reads a sender.

use crate::id::Reference;
use alloc::vec::Vec;
use core::iter::repeat_n;
use serde::{Deserialize, Serialize};

/// The sender of a message, as the node that received it has authenticated it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sender {
    /// The first name in the certificate, such as `gateway/41`.
    pub name: Reference,
    /// The serial number of the certificate. None for a node itself, and where no certificates are used.
    pub serial: Option<Reference>,
    /// The member of staff for whom the holder of the certificate speaks.
    pub staff: Option<Reference>,
    /// The member of staff who has approved the message.
    pub approver: Option<Reference>,
}

impl Sender {
    /// A sender that has only a name.
    pub fn named(name: Reference) -> Sender {
        Sender { name, serial: None, staff: None, approver: None }
    }

    /// The keys of the fields, in their order.
    pub(crate) fn keys(&self) -> [Option<SenderKey>; 4] {
        [
            Some(SenderKey::Name(self.name)),
            self.serial.map(SenderKey::Serial),
            self.staff.map(SenderKey::Staff),
            self.approver.map(SenderKey::Staff),
        ]
    }
}

/// A field of a sender by which its decisions can be found.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum SenderKey {
    /// The name in a certificate.
    Name(Reference),
    /// The serial number of a certificate.
    Serial(Reference),
    /// A member of staff, who has sent or approved.
    Staff(Reference),
}

impl SenderKey {
    /// The value of the field.
    pub fn value(self) -> Reference {
        let (SenderKey::Name(value) | SenderKey::Serial(value) | SenderKey::Staff(value)) = self;
        value
    }
}

/// The senders of the transactions in a log entry, run-length encoded. Transactions behind the last run have
/// none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Senders(Vec<SenderRun>);

/// Consecutive transactions with the same sender.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct SenderRun {
    count: u32,
    sender: Option<Sender>,
}

impl Senders {
    /// True if there is no run.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds the sender of the next transactions.
    pub fn push(&mut self, count: usize, sender: Option<Sender>) {
        let count = u32::try_from(count).unwrap_or(u32::MAX);
        match self.0.last_mut() {
            _ if count == 0 => {}
            Some(last) if last.sender == sender => last.count = last.count.saturating_add(count),
            _ => self.0.push(SenderRun { count, sender }),
        }
    }

    /// The length and the sender of each run.
    pub fn runs(&self) -> impl ExactSizeIterator<Item = (usize, Option<&Sender>)> {
        self.0.iter().map(|run| (run.count as usize, run.sender.as_ref()))
    }

    /// The sender of each transaction. The iterator never ends.
    pub fn iter(&self) -> impl Iterator<Item = Option<&Sender>> {
        self.runs().flat_map(|(count, sender)| repeat_n(sender, count)).chain(core::iter::repeat(None))
    }

    /// The senders of `count` transactions, from the one at `first` on. The runs cover exactly these.
    pub fn slice(&self, first: usize, count: usize) -> Senders {
        let mut slice = Senders::default();
        let end = first + count;
        let mut start = 0;
        for (length, sender) in self.runs().chain([(end, None)]) {
            let overlap = end.min(start + length).saturating_sub(first.max(start));
            slice.push(overlap, sender.copied());
            start += length;
        }
        slice
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slice_has_the_senders_of_its_transactions() {
        let sender = |name| Reference::new(name).map(Sender::named);
        let mut senders = Senders::default();
        for (count, name) in [(2, "a"), (1, "a"), (0, "b"), (1, ""), (3, "c")] {
            senders.push(count, sender(name));
        }
        assert_eq!(senders.runs().map(|(count, _)| count).collect::<Vec<_>>(), [3, 1, 3]);
        for first in 0..9 {
            for count in 0..9 {
                let slice = senders.slice(first, count);
                assert!(slice.iter().take(count).eq(senders.iter().skip(first).take(count)));
                assert_eq!(slice.runs().map(|(count, _)| count).sum::<usize>(), count);
            }
        }
    }
}
