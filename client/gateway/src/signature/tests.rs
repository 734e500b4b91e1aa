//! Each family is checked with a signature that another program has made.

use super::*;
use axum::http::{HeaderName, HeaderValue};

const BODY: &[u8] = br#"{"infno":"9001","msgid":"H41010000001202611231015300001"}"#;
const AT: Duration = Duration::from_secs(1_795_400_130);

fn headers(of: &Headers) -> HeaderMap {
    let header = |(name, value): &(&'static str, String)| {
        (HeaderName::from_static(name), HeaderValue::from_str(value).expect("a value"))
    };
    of.iter().map(header).collect()
}

fn key(id: &str, secret: &str) -> Key {
    Key { id: id.into(), secret: secret.into() }
}

#[test]
fn signatures_are_those_of_other_programs() {
    let vectors: [(&dyn Family, Key, &str); 3] = [
        (
            &Tif,
            key("made-up-id", "made-up-token"),
            "77b4d68945dddc958ee51054e0d695905ac06cfccfcd6c5ed72e2b7c9731acd8",
        ),
        (&Csb, key("made-up-ak", "made-up-sk"), "EA5J+/AtEXFE6IUXconGew23brQ="),
        (
            &XCa,
            key("H41010000001", "made-up-secret"),
            "1795400130:A863A1A408F55664A202409E610C8D128572C366A277734AF62147C8A3293AA5",
        ),
    ];
    for (family, key, signature) in vectors {
        let now = UNIX_EPOCH + AT;
        let signed = family.sign(&key, BODY, now, "n-0001");
        let (_, last) = signed.last().expect("a signature");
        assert_eq!(last, signature, "{}", family.name());
        let signed = headers(&signed);
        assert_eq!(family.key(&signed), Some(key.id.as_str()));
        assert!(family.check(&key.secret, &signed, BODY, now));
        assert!(!family.check("another", &signed, BODY, now));
        assert!(!family.check(&key.secret, &signed, BODY, now + 2 * MAX_CLOCK_SKEW));
        assert!(!family.check(&key.secret, &signed, BODY, now - 2 * MAX_CLOCK_SKEW));
        assert!(!family.check(&key.secret, &HeaderMap::new(), BODY, now));
        let others = FAMILIES.iter().filter(|other| other.key(&signed).is_some());
        assert_eq!(others.count(), 1);
    }
}

#[test]
fn x_ca_covers_the_bytes_of_the_body() {
    let now = UNIX_EPOCH + AT;
    let key = key("H41010000001", "made-up-secret");
    let signed = headers(&XCa.sign(&key, BODY, now, ""));
    assert!(!XCa.check(&key.secret, &signed, &BODY[1..], now));
}

#[test]
fn tif_may_be_written_in_capital_letters() {
    let now = UNIX_EPOCH + AT;
    let key = key("a", "made-up-token");
    let mut signed = Tif.sign(&key, BODY, now, "n");
    signed.last_mut().expect("a signature").1.make_ascii_uppercase();
    assert!(Tif.check(&key.secret, &headers(&signed), BODY, now));
}
