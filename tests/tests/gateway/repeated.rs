//! The platform refuses a cancellation because it has cancelled the settlement before. The aid then goes
//! back.

use super::books::{Hospital, Row};
use super::hospital::{message, outstanding_aid};
use serde_json::json;
use tests::harness::run;

impl Hospital {
    /// Cancels a settlement that the platform refuses to cancel. Returns the aid that its donor still pays,
    /// and `err_msg`.
    async fn cancel_again(&self, row: &Row) -> (u64, String) {
        let answer = self.send("2208", &row.cancellation_data()).await;
        assert_eq!(answer["infcode"], -1, "{answer}");
        (outstanding_aid(&self.client, row.text("setl_id")).await, answer["err_msg"].to_string())
    }
}

#[test]
fn a_cancellation_at_the_platform_counts_when_the_till_repeats_it() {
    run(async |seed| {
        let hospital = Hospital::open(seed).await;
        let fee = json!({"psn_no": "PSNTEST-ID-1", "medfee_sumamt": 2_000});
        let row = Row::of(&hospital.send("2207", &fee).await);
        assert_eq!(row.aid(), 50_000, "the whole quota");
        hospital.platform.decide(message("2208", "1", &row.cancellation_data()).as_bytes()).await;

        hospital.platform.books.lock().spelling = Some(["该结算已撤销", "结算不存在或已撤销"]);
        assert_eq!(hospital.cancel_again(&row).await.0, 50_000);
        hospital.platform.books.lock().spelling = None;
        let (charged, text) = hospital.cancel_again(&row).await;
        assert!(charged == 0 && text.contains("500.00 元已退回共济人"), "{charged} {text}");
        assert_eq!(Row::of(&hospital.send("2207", &fee).await).aid(), 50_000);
    });
}

#[test]
fn the_reversal_of_the_first_cancellation_brings_the_aid_back() {
    run(async |seed| {
        let hospital = Hospital::open(seed).await;
        let row = hospital.settle("TEST-ID-1", "390", "11").await;
        let first = hospital.msgid();
        hospital.platform.books.lock().loses_next_answer = true;
        assert!(hospital.send_as("2208", &first, &row.cancellation_data()).await.is_null());
        assert_eq!(hospital.cancel_again(&row).await.0, 0);

        let reversal = json!({"psn_no": "PSNTEST-ID-1", "omsgid": first, "oinfno": "2208"});
        assert_eq!(hospital.send("2601", &reversal).await["infcode"], 0);
        assert_eq!(outstanding_aid(&hospital.client, row.text("setl_id")).await, 900);
    });
}
