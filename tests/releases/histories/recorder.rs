//! Records every log entry that the contract applies. `scripts/record-history.sh` compiles this file into a
//! release, so it uses only names that all releases have. `node/ledger/tests/releases/record.rs` reads what
//! it writes.

extern crate std;

use crate::codec::encode;
use crate::{Answer, At, Call, Refusal, State, Transaction};
use std::io::Write;
use std::vec::Vec;

/// Applies an entry, and appends it to the file of the running test. `senders` is empty in a release without
/// senders.
pub(crate) fn record(
    state: &mut State,
    at: At,
    transactions: &[Transaction],
    senders: Vec<u8>,
    apply: impl FnOnce(&mut State) -> Vec<Answer>,
) -> Vec<Answer> {
    let before = state.digest;
    let answers = apply(state);
    let entry = (at.index, at.stamp, encode(&transactions), senders, encode(&answers));

    let folder = std::path::PathBuf::from(std::env::var_os("GONGJI_TEST_RECORDING").expect("a folder"));
    if before == State::new().digest {
        let catalogue = (crate::level::LATEST, Call::NAMES.len() as u32, Refusal::ALL);
        std::fs::write(folder.join("catalogue"), encode(&catalogue)).expect("written");
    }
    let path = folder.join(std::thread::current().name().expect("a test")).with_extension("entries");
    let mut file = std::fs::File::options().create(true).append(true).open(path).expect("a file");
    let record = encode(&(before, entry, state.digest));
    file.write_all(&[&(record.len() as u32).to_le_bytes()[..], &record].concat()).expect("written");
    answers
}
