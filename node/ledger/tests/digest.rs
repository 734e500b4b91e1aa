//! The digest of a month is the same in every province and in every version.

use ledger::codec::encode;
use ledger::digest::Digest;
use ledger::state::{ObligationRecord, Use};
use ledger::{Area, Month, Sum};

#[test]
fn a_pair_is_hashed_behind_the_length_of_its_key() {
    let bytes: Vec<u8> = (0..2_000u32).map(|n| n as u8).collect();
    for key in [0, 1, 11, 30, 255, 256] {
        for value in [0, 1, 64, 200, 240, 241, 242, 251, 252, 253, 300, 1_700] {
            let key = &bytes[..key];
            let value = &bytes[..value];
            let mut hasher = blake3::Hasher::new();
            hasher.update(&(key.len() as u32).to_le_bytes()).update(key).update(value);
            let digest = Digest::of(key, value);
            assert_eq!(digest.bytes(), *hasher.finalize().as_bytes(), "{} and {}", key.len(), value.len());
            assert_eq!(encode(&digest)[1..], digest.bytes());
        }
    }
}

#[test]
fn an_obligation_has_these_bytes_in_the_digest_of_its_month() {
    let month = Month { year: 2026, month: 3 };
    let payer = Area::new(320_500);
    let payee = Area::new(410_100);
    let record = ObligationRecord { charged: Sum::new(10_000), refunded: Sum::new(1_000) };
    let digest = record.digest(month, payer.expect("Suzhou"), payee.expect("Zhengzhou"), Use::Institution);
    let key = b"\x0c\x07\xea\x03\x00\x04\xe3\xf4\x00\x06\x41\xf4\x01";
    let mut value = [0; 33];
    value[0] = 3;
    value[1] = 0x10;
    value[2] = 0x27;
    value[17] = 0xe8;
    value[18] = 0x03;
    assert_eq!(digest, Digest::of(key, &value));
}
