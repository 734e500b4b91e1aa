//! Signatures of senders that other programs have made.

use base64::prelude::{BASE64_STANDARD, Engine};
use gongji_client::proof::tree::leaf_hash;
use gongji_client::proof::{check_seal, may_sign};
use gongji_client::trust::Authorities;
use gongji_client::{Caller, v1};
use std::path::Path;
use std::time::{Duration, SystemTime};

/// OpenSSL 3 has made the keys, the certificates and the signature:
///
/// ```text
/// openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:SM2 -out sender.key
/// openssl x509 -req … -sm3 -sigopt distid:1234567812345678
/// openssl pkeyutl -sign -rawin -digest sm3 -pkeyopt distid:1234567812345678 -inkey sender.key -in text
/// ```
#[test]
fn a_message_signed_with_sm2_is_accepted() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/sm2");
    let read = |name: &str| std::fs::read_to_string(folder.join(name)).expect("a file");
    let decoded = |text: &str| BASE64_STANDARD.decode(text).expect("base64");
    let certificate: String = read("sender.crt").lines().filter(|line| !line.starts_with('-')).collect();
    let mut seal = v1::Seal {
        signature: decoded(read("signature").trim()).into(),
        certificates: vec![decoded(&certificate).into()],
        hashes: Vec::new().into(),
    };
    let authorities = Authorities::open(&folder).expect("an authority");
    let time = SystemTime::UNIX_EPOCH + Duration::from_secs(1_800_000_000);
    let check =
        |seal: &v1::Seal, text: &[u8]| check_seal(seal, &[leaf_hash(text)], &authorities, "gongji", time);
    let signer = check(&seal, b"a transaction").expect("it is right");
    assert!(may_sign(&signer.names, &Caller::province("32")) && !may_sign(&signer.names, &Caller::National));
    check(&seal, b"another transaction").expect_err("it was not signed");
    let mut signature = seal.signature.to_vec();
    *signature.last_mut().expect("bytes") ^= 1;
    seal.signature = signature.into();
    check(&seal, b"a transaction").expect_err("the signature was changed");
}
