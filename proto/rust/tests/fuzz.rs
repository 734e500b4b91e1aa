//! Fuzzes the details in a gRPC status, which may come from any server.

use fuzz::{Decoded, Format, INPUTS};
use gongji_proto::status;
use gongji_proto::v1::Reason;
use tonic::{Code, Status};

#[test]
fn fuzz_statuses() {
    let sent = [
        status::bad_field("settle.amount", "is negative"),
        status::with_metadata(Reason::IndexCompacted, "", &[("oldest", "1311")]),
        status::status(Reason::NoLeader, ""),
    ];
    let samples = sent.iter().map(|status| status.details().to_vec()).collect();
    let words: &[&[u8]] =
        &[b"type.googleapis.com/google.rpc.ErrorInfo", b"gongji.v1", b"NO_LEADER", &[0xff; 10]];
    let test = "--test proto fuzz_statuses";
    let format = Format {
        name: "status",
        test,
        samples,
        dictionary: words,
        fix_checksums: None,
        inputs: INPUTS,
        memory_per_byte: 0,
    };
    fuzz::run(&format, |bytes| {
        let received = Status::with_details(Code::Unavailable, "", bytes.to_vec().into());
        let reason = status::reason_of(&received);
        let field = status::field_of(&received);
        let oldest = status::metadata_of(&received, "oldest");
        match (reason, field, oldest) {
            (None, None, None) => Decoded::Refused("it says nothing".into()),
            _ => Decoded::Canonical(bytes.to_vec()),
        }
    });
}
