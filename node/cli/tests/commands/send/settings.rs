//! A command changes only the fields of a setting that it names.

use super::send;
use crate::family::{DAUGHTER, FATHER, HOSPITAL, populate, yuan};
use crate::program::Secured;
use serde_json::{Value, json};

async fn populated() -> Secured {
    let secured = Secured::new().await;
    populate(&secured.cluster, yuan("500.00")).await;
    secured
}

/// A part of the answer to a query.
async fn read(secured: &Secured, path: &str, pointer: &str) -> Value {
    let answer = secured.cluster.client.get_json(&format!("/v1/{path}")).await.expect("an answer");
    let answer: Value = serde_json::from_slice(answer.body()).expect("JSON");
    answer.pointer(pointer).unwrap_or_else(|| panic!("{pointer}: {answer}")).clone()
}

/// The last one of a setting's versions.
async fn last(secured: &Secured, path: &str, pointer: &str) -> Value {
    read(secured, path, pointer)
        .await
        .as_array()
        .and_then(|versions| versions.last())
        .expect("a version")
        .clone()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dated_settings_keep_what_is_not_named() {
    let secured = populated().await;
    let done = async |who: &str, line: &str| send(&secured, who, line).await.done("done at");

    done("41", "set-area-terms --area 410100 --effective 2098-01-01 --terms-pays-premiums false").await;
    let floor = done("41", "set-area-terms --area 410100 --effective 2099-01-01 --terms-floor 1000").await;
    assert_eq!(floor.err, "--terms-floor: 0.00 → 1000.00\n");
    let terms = last(&secured, "areas/410100", "/area/terms_versions").await["terms"].take();
    assert_eq!([&terms["floor"], &terms["pays_premiums"]], [&json!("1000.00"), &json!(false)]);

    let keeping = "set-account-keeping --province 32 --effective 2099-01-01";
    for (flags, expected) in
        [("--outside", true), ("--application-seconds 3600", true), ("--outside false", false)]
    {
        done("32", &format!("{keeping} {flags}")).await;
        assert_eq!(last(&secured, "provinces/32", "/province/keeping_versions").await["outside"], expected);
    }
    assert_eq!(
        last(&secured, "provinces/32", "/province/keeping_versions").await["application_seconds"],
        3600
    );

    let mut policy = last(&secured, "policy", "/versions").await["policy"].take();
    done("certs", "set-policy --effective 2099-01-01 --policy-refund-days 90").await;
    policy["refund_days"] = 90.into();
    assert_eq!(last(&secured, "policy", "/versions").await["policy"], policy);

    let terms = "set-province-terms --province 32 --effective 2099-01-01";
    done("32", &format!("{terms} --terms-raises-per-day 3 --terms-raise-max 2000 --terms-direct-aid")).await;
    done("32", &format!("{terms} --clear terms-raise-max")).await;
    let terms = last(&secured, "provinces/32", "/province/terms_versions").await["terms"].take();
    assert_eq!(
        [&terms["raises_per_day"], &terms["raise_max"], &terms["direct_aid"]],
        [&json!(3), &Value::Null, &json!(true)]
    );

    done("certs", "set-calendar --year 2099 --holidays 2099-01-01").await;
    done("certs", "set-calendar --year 2099 --workdays 2099-01-03").await;
    assert_eq!(read(&secured, "calendars/2099", "/calendar/holidays").await, json!(["2099-01-01"]));

    // The end of an opening stays, unless it has passed when the next one begins.
    done("certs", "set-area-open --area 410100 --from 2097-01-01 --until 2099-01-01").await;
    for (from, has_end) in [("2098-01-01", true), ("2099-06-01", false)] {
        done("certs", &format!("set-area-open --area 410100 --from {from}")).await;
        assert_eq!(last(&secured, "areas/410100", "/area/openings").await["until"].is_string(), has_end);
    }
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_later_version_does_not_undo_a_change() {
    let secured = populated().await;
    let terms =
        async |flags: &str| send(&secured, "41", &format!("set-area-terms --area 410100 {flags}")).await;
    terms("--effective 2099-01-01 --terms-floor 1000").await.done("");

    let ban = "--effective 2098-01-01 --terms-pays-premiums false";
    terms(ban).await.failed(8, "would set --terms-pays-premiums back to true");
    terms("--effective 2099-01-01 --terms-pays-premiums false").await.done("");
    terms(ban).await.done("");
    terms("--effective 2098-01-01 --terms-floor 500").await.done("");
    let terms = last(&secured, "areas/410100", "/area/terms_versions").await["terms"].take();
    assert_eq!([&terms["floor"], &terms["pays_premiums"]], [&json!("1000.00"), &json!(false)]);
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn records_keep_what_is_not_named_and_silence_decides_nothing() {
    let secured = populated().await;
    let register = format!("register-institution --institution {HOSPITAL} --kind hospital --area 410100");
    for (flags, is_open) in [("", true), (" --wallet-open false", false)] {
        send(&secured, "41", &format!("{register}{flags}")).await.done("");
        assert_eq!(
            secured.cluster.client.institution(HOSPITAL).await.expect("read").value.wallet_open,
            is_open
        );
    }

    send(&secured, "32", "set-province-terms --province 32 --effective soon --terms-direct-aid")
        .await
        .done("");
    secured.cluster.later(std::time::Duration::from_secs(120));
    let child = FATHER.replace("6f96", "7f96");
    send(&secured, "32", &format!("enrol-person --person {child} --insurance resident --area 320500"))
        .await
        .done("");
    send(&secured, "32", &format!("set-retired --person {child} --retired true")).await.done("");
    send(&secured, "32", &format!("enrol-person --person {child} --insurance employee --area 320500"))
        .await
        .done("");
    assert_eq!(read(&secured, &format!("persons/{child}"), "/person/retired").await, true);
    let import = format!(
        "import-relation --donor {DAUGHTER} --beneficiary {child} --kinship child --since 2025-03-01 --direct-month-max 1000 -o json"
    );
    let imported = send(&secured, "32", &import).await.json(0);
    let mut events = imported["events"].as_array().into_iter().flatten();
    let relation =
        events.find_map(|event| event["relation_imported"]["relation"].as_str()).expect("a relation");
    send(&secured, "32", &format!("set-direct-limits --relation {relation} --limits-payment-max 200"))
        .await
        .done("");
    let limits = read(&secured, &format!("relations/{relation}"), "/relation/direct/limits").await;
    assert_eq!(limits, json!({"payment_max": "200.00", "month_max": "1000.00"}));
    // Henan cannot read these limits.
    let unread =
        send(&secured, "41", &format!("set-direct-limits --relation {relation} --limits-month-max 1")).await;
    unread.failed(4, "the present setting cannot be read");

    send(&secured, "certs", "register-area --area 440100").await.done("");
    let unchosen =
        "set-account-keeping --province 44 --effective 2099-01-01 --application-seconds 60 --caller national";
    send(&secured, "certs", unchosen).await.failed(2, "--outside is missing");
    send(&secured, "32", &format!("set-retired --person {DAUGHTER}")).await.failed(2, "--retired is missing");
    secured.cluster.node.shutdown().await;
}
