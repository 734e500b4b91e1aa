//! Who gets in, and who does not.

use super::authority::Authority;
use super::browser::PAGE_HEADERS;
use super::ledger::Ledger;
use super::process::PROXY;
use serde_json::json;
use std::fs;
use std::sync::Arc;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::sign::{CertifiedKey, SingleCertAndKey};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn staff_sign_in_with_their_own_certificate_or_through_the_proxy() {
    let ledger = Ledger::new().await;
    let desk = ledger.desk("32").await;
    let proxy = desk.browser_with(Some(&desk.proxy_authority.issue(PROXY)));
    let li = json!({
        "login": "li", "name": "李娜", "office": "320500", "roles": ["counter"],
        "desk": "32", "has_person_key": true, "inbox": 0, "masks": {},
        "has_approver": true, "has_provincial_approver": true,
    });
    let claims_more =
        desk.browser("li").with("x-remote-user: chief").with("gongji-on-behalf-of: staff/32/chief");
    for browser in [desk.browser("li"), proxy.with("x-remote-user: li"), claims_more] {
        assert_eq!(browser.get("/desk/me").await.ok(), li);
        let server = browser.get("/v1/server").await;
        assert!(server.head.contains("cache-control: no-store"), "{server:?}");
        assert_eq!(server.ok()["names"], json!(["staff/320500/li"]));
    }
    assert_eq!(desk.browser("查询员 007").get("/desk/me").await.ok()["login"], "viewer");

    let nobody = desk.browser_with(None);
    let page = nobody.get("/").await;
    assert!(page.status == 200 && page.head.contains("content-security-policy"), "{page:?}");
    let of_proxy_authority = |name| desk.browser_with(Some(&desk.proxy_authority.issue(name)));
    let expired = desk.browser_with(Some(&desk.staff_authority.issue_until("wang", 2020)));
    for (browser, status, reason) in [
        (nobody.with("x-remote-user: li"), 401, "NOT_SIGNED_IN"),
        (proxy.clone(), 401, "NOT_SIGNED_IN"),
        (proxy.with("x-remote-user: chief").with("x-remote-user: li"), 401, "NOT_SIGNED_IN"),
        (proxy.with("x-remote-user: stranger"), 403, "UNKNOWN_LOGIN"),
        (of_proxy_authority("other.example").with("x-remote-user: li"), 401, "CERTIFICATE_REFUSED"),
        (of_proxy_authority("li"), 401, "CERTIFICATE_REFUSED"),
        (desk.browser(PROXY).with("x-remote-user: li"), 401, "CERTIFICATE_REFUSED"),
        (expired, 401, "CERTIFICATE_REFUSED"),
        (desk.browser("stranger"), 403, "UNKNOWN_LOGIN"),
        (desk.browser("viewer"), 403, "UNKNOWN_LOGIN"),
    ] {
        browser.get("/desk/me").await.refused(status, reason);
        browser.get("/v1/policy").await.refused(status, reason);
        browser.try_draft(ledger.raise("1.00")).await.refused(status, reason);
    }
    desk.wait_for_page("/metrics", "sign_in_failures_total{reason=\"certificate\"} 12\n").await;

    // A certificate is no secret. Without its key, the handshake fails.
    let chain =
        vec![CertificateDer::from_pem_file(desk.staff_authority.issue("chief")).expect("a certificate")];
    let other_key = PrivateKeyDer::from_pem_file(desk.folder.join("staff-li.key")).expect("a key");
    let other_key = program::tls::provider().key_provider.load_private_key(other_key).expect("a key");
    let mut copier = nobody;
    copier.tls.client_auth_cert_resolver =
        Arc::new(SingleCertAndKey::from(CertifiedKey::new(chain, other_key)));
    copier.tls.resumption = tokio_rustls::rustls::client::Resumption::disabled();
    assert!(copier.request("GET /desk/me", "", "").await.is_err());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn access_ends_on_an_open_connection() {
    let ledger = Ledger::new().await;
    let mut desk = ledger.desk("32").await;
    let mut li = desk.browser("li").connect().await.expect("connected");
    let mut wang = desk.browser("wang").connect().await.expect("connected");
    for connection in [&mut li, &mut wang] {
        connection.request("GET /desk/me", "", "").await.expect("an answer").ok();
    }

    // Settings with a mistake change nothing, but that a removed clerk is out.
    desk.edit("\nli =", "\n'li na' =");
    desk.reload().await;
    desk.wait_for_page("/metrics", "last_reload_successful 0").await;
    li.request("GET /desk/me", "", "").await.expect("an answer").refused(403, "UNKNOWN_LOGIN");
    wang.request("GET /desk/me", "", "").await.expect("an answer").ok();

    desk.edit("\n'li na' =", "\n# li =");
    desk.edit("info,desk=debug", "info");
    desk.staff_authority.revoke(&["wang"]);
    desk.reload().await;
    li.request("GET /desk/me", "", "").await.expect("an answer").refused(403, "UNKNOWN_LOGIN");
    wang.request("GET /desk/me", "", "").await.expect("an answer").refused(401, "CERTIFICATE_REFUSED");
    desk.browser("chief").get("/desk/me").await.ok();

    // A list that lacks the certificate does not make it valid again.
    desk.staff_authority.hold(2021, &[]);
    desk.start().await;
    desk.browser("wang").get("/desk/me").await.refused(401, "CERTIFICATE_REFUSED");
    desk.reload().await;
    desk.browser("wang").get("/desk/me").await.refused(401, "CERTIFICATE_REFUSED");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_later_list_lifts_a_hold_and_a_list_of_another_key_locks_nobody_out() {
    let ledger = Ledger::new().await;
    let mut desk = ledger.desk("32").await;
    desk.staff_authority.hold(2022, &["li"]);
    desk.reload().await;
    desk.staff_authority.hold(2021, &[]);
    desk.start().await;
    desk.browser("li").get("/desk/me").await.refused(401, "CERTIFICATE_REFUSED");
    desk.staff_authority.hold(2023, &[]);
    desk.reload().await;
    desk.browser("li").get("/desk/me").await.ok();

    let elsewhere = tempfile::tempdir().expect("a folder");
    Authority::new(elsewhere.path(), "staff").revoke(&["wang"]);
    fs::copy(elsewhere.path().join("staff.crl"), desk.folder.join("staff.crl")).expect("copied");
    desk.reload().await;
    assert!(desk.log().contains("has a wrong signature"), "{}", desk.log());
    desk.browser("wang").get("/desk/me").await.ok();
    desk.staff_authority.hold(2023, &[]);
    desk.start().await;
    for login in ["li", "wang"] {
        desk.browser(login).get("/desk/me").await.ok();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn other_sites_can_only_link_to_the_page() {
    let ledger = Ledger::new().await;
    let desk = ledger.desk("32").await;
    let li = desk.browser("li");
    let draft = li.draft(ledger.raise("1.00")).await;
    let send = format!("POST {}/send", super::browser::path_of(&draft));
    for headers in [
        "content-type: application/x-www-form-urlencoded\r\n",
        "content-type: application/json\r\n",
        "content-type: text/plain\r\ngongji-desk: 1\r\n",
        &format!("{PAGE_HEADERS}sec-fetch-site: cross-site\r\n"),
        &format!("{PAGE_HEADERS}sec-fetch-site: same-site\r\n"),
    ] {
        li.request(&send, headers, "").await.expect("an answer").refused(403, "CROSS_SITE");
    }
    let preflight = li.request("OPTIONS /desk/items", "origin: https://other.example\r\n", "").await;
    assert!(!preflight.expect("an answer").head.contains("access-control"));

    let link = li.with("sec-fetch-site: cross-site").with("sec-fetch-mode: navigate");
    link.get("/").await.ok();
    link.get("/v1/policy").await.refused(403, "CROSS_SITE");
    li.with("sec-fetch-site: cross-site").get("/desk/me").await.refused(403, "CROSS_SITE");

    // The way to the nodes takes neither transactions nor streams.
    assert_eq!(li.post("/v1/transactions", json!({})).await.status, 405);
    for path in ["feed", "events?from_index=1", "areas/320500/accounts", "months/2026-10/%61id"] {
        li.get(&format!("/v1/{path}")).await.refused(404, "NOT_FOUND");
    }
    assert_eq!(ledger.unused().await, "400.00");
    li.with("sec-fetch-site: same-origin").finish("send", &draft).await.in_state("done");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn both_keys_of_a_renewed_authority_sign_in_and_revoke() {
    let ledger = Ledger::new().await;
    let mut desk = ledger.desk_via("32", &ledger.address());
    let next = desk.folder.join("next");
    std::fs::create_dir(&next).expect("a folder");
    let renewed = super::authority::Authority::new(&next, "staff");
    renewed.revoke(&["both"]);
    for name in ["staff.crt", "staff.crl"] {
        let texts = [&desk.folder, &next].map(|folder| std::fs::read(folder.join(name)).expect("a file"));
        std::fs::write(desk.folder.join(name), texts.concat()).expect("written");
    }
    desk.start().await;

    desk.browser("li").get("/desk/me").await.ok();
    desk.browser_with(Some(&renewed.issue("wang"))).get("/desk/me").await.ok();
    let revoked = desk.browser_with(Some(&renewed.issue("both")));
    revoked.get("/desk/me").await.refused(401, "CERTIFICATE_REFUSED");
}
