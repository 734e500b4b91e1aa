//! Random messages with few patients, few ids and odd amounts, as no hospital would send them. Whatever the
//! gateway answers, its sums hold, nobody gets back cash, and nobody hears of another patient's aid.

use super::hospital::{HOSPITAL, enrol, gateway_for, message};
use super::national::{National, fen};
use super::{message_time, send, start_ledger};
use client::Yuan;
use gateway::PersonKey;
use rand::RngExt;
use rand::seq::IndexedRandom;
use serde_json::{Value, json};
use std::collections::HashSet;
use tests::harness::{number_from_env, rng, run};

/// The last one has nobody who helps.
const PATIENTS: [&str; 4] = ["TEST-ID-1", "TEST-ID-2", "TEST-EMP-3", "TEST-CASH-4"];
const TRANSACTIONS: [&str; 10] =
    ["2207", "2207", "2207", "2304", "2102", "2206", "2303", "2208", "2305", "2601"];
/// Cash that a platform might write. The gateway can read the first ones.
const CASH: [&str; 10] =
    [r#""1E+1""#, "0", "1.5e1", "7.300000000000001", "null", "-3", r#""1,000.00""#, "0.001", r#""x""#, "[1]"];
const READABLE: usize = 4;

#[test]
fn no_answer_has_wrong_sums_or_the_aid_of_another_patient() {
    run(async |seed| {
        let (_cluster, client) = start_ledger().await;
        for certificate in PATIENTS {
            enrol(&client, certificate).await;
        }
        let platform = National::new(rng(seed, 1), 0.0);
        let gateway = gateway_for(&client, &platform.serve().await);
        let mut rng = rng(seed, 2);
        let time = message_time();
        let mut settled = vec![String::new()];
        let mut aided = 0;
        let mut odd = 0;
        // Aid for settlements whose cash was replaced.
        let mut replaced = HashSet::new();
        for _ in 0..number_from_env("GONGJI_TEST_MESSAGES", 400) {
            let certificate = *PATIENTS.choose(&mut rng).expect("a patient");
            let infno = *TRANSACTIONS.choose(&mut rng).expect("a transaction");
            let cash = rng.random_bool(0.3).then(|| rng.random_range(0..CASH.len()));
            platform.books.lock().cash = cash.map(|index| CASH[index]);
            let msgid = |number: u32| format!("{HOSPITAL}{time}{number:04}");
            let data = json!({
                "psn_no": format!("PSN{certificate}"),
                "mdtrt_id": "V1",
                "medfee_sumamt": rng.random_range(1..3_000) as f64 * 0.01,
                "setl_id": settled.choose(&mut rng),
                "omsgid": msgid(rng.random_range(0..40)),
                "oinfno": (["2207", "2304", "2208"].choose(&mut rng)),
            });
            let sent = message(infno, &msgid(rng.random_range(0..40)), &data);
            let answer = send(&gateway, &sent).await;
            let answer: Value = serde_json::from_str(&answer).unwrap_or_default();
            let info = &answer["output"]["setlinfo"];
            let Some(setl_id) = info["setl_id"].as_str() else { continue };
            settled.push(setl_id.to_owned());
            let aid = fen(&info["acct_mulaid_pay"]);
            if cash.is_some_and(|index| index >= READABLE) {
                odd += 1;
                assert_eq!(aid.max(0), 0, "aid for cash that cannot be read: {sent} {answer}");
                continue;
            }
            let [total, fund, account, paid] =
                ["medfee_sumamt", "fund_pay_sumamt", "acct_pay", "psn_cash_pay"].map(|name| fen(&info[name]));
            if cash.is_some() {
                replaced.insert(aid);
            }
            // Then the sums of the platform's refund are wrong, too.
            let is_wrong = total < 0 && (cash.is_some() || replaced.contains(&-aid));
            assert!(paid * total.signum() >= 0 || is_wrong, "{sent} {answer}");
            // The platform's own sums are wrong if its cash is.
            assert!(cash.is_some() || total == fund + account + paid, "{sent} {answer}");
            let person = PersonKey::new("sandbox").person("01", certificate);
            if total > 0 && aid > 0 && setl_id.is_empty() {
                let left = client.balances(&person).await.expect("a patient").value.received_unused;
                assert!(aid <= fen(&json!(left)), "{sent} {answer} {left}");
            } else if total > 0 && aid > 0 {
                aided += 1;
                let paid = client.find_payment(HOSPITAL, setl_id).await.map(|read| read.value);
                let paid = paid.unwrap_or_default();
                let legs = paid
                    .iter()
                    .filter(|payment| payment.beneficiary == person)
                    .flat_map(|payment| &payment.legs);
                let legs = legs.map(|leg| leg.amount.parse::<Yuan>().expect("an amount").fen());
                assert_eq!(legs.sum::<u64>().cast_signed(), aid, "{sent} {answer} {paid:?}");
            }
        }
        eprintln!("{} settlements and refunds, {aided} with aid, {odd} with odd cash", settled.len());
        assert!(aided > 20 && odd > 20);
    });
}
