//! The sandbox shows vendors what holds at a platform, too.

use super::hospital::HOSPITAL;
use super::{message_time, sandbox, send, start_ledger};
use client::{Caller, Client, Insurance, Side};
use gateway::{Gateway, PersonKey};
use serde_json::{Value, json};
use tests::cluster::Cluster;
use tests::harness::run;

const PHARMACY: &str = "P41010000001";

/// A program that is tested against a sandbox.
struct Vendor {
    _cluster: Cluster,
    client: Client,
    gateway: Gateway,
    /// The time in the ids of all messages. So a repeated message has the same id, however long it takes.
    time: String,
}

impl Vendor {
    async fn new() -> Vendor {
        let (cluster, client) = start_ledger().await;
        let gateway = sandbox(&client);
        Vendor { _cluster: cluster, client, gateway, time: message_time() }
    }

    fn msgid(&self, number: u32) -> String {
        format!("{HOSPITAL}{}{number:04}", self.time)
    }

    async fn send(&self, institution: &str, infno: &str, number: u32, input: Value) -> Value {
        let msgid = self.msgid(number).replace(HOSPITAL, institution);
        let message = json!({"infno": infno, "msgid": msgid, "fixmedins_code": institution, "input": input});
        serde_json::from_str(&send(&self.gateway, &message.to_string()).await).expect("a message")
    }

    /// The money that relatives still give to a patient.
    async fn unused_quota(&self, patient: &str) -> String {
        let person = PersonKey::new("sandbox").person("01", patient);
        self.client.balances(&person).await.expect("a person").value.received_unused
    }
}

/// Returns the refusal's text.
fn refused(answer: &Value) -> &str {
    assert_eq!(answer["infcode"], -1, "{answer}");
    answer["err_msg"].as_str().expect("a text")
}

#[test]
fn a_pharmacy_hears_the_price_first_and_sells_once() {
    run(async |_| {
        let vendor = Vendor::new().await;
        let sale = json!({
            "druginfo": {"psn_no": "410100TEST-ID-1", "medfee_sumamt": 34.8, "invono": "I-1", "med_type": "41"},
            "drugdetail": [{"feedetl_sn": "1", "det_item_fee_sumamt": 34.8}],
        });
        let price = vendor.send(PHARMACY, "2101", 1, sale.clone()).await;
        assert_eq!(price["output"]["setlinfo"]["psn_cash_pay"], 0.0, "{price}");
        assert_eq!(vendor.unused_quota("TEST-ID-1").await, "500.00", "nothing is paid yet");
        let sold = vendor.send(PHARMACY, "2102", 2, sale.clone()).await;
        let info = &sold["output"]["setlinfo"];
        assert_eq!((&info["acct_pay"], &info["acct_mulaid_pay"]), (&json!(34.8), &json!(34.8)), "{sold}");
        assert!(info["mdtrt_id"].is_string(), "{sold}");
        assert!(refused(&vendor.send(PHARMACY, "2102", 3, sale).await).contains("重复结算"));
        let back =
            json!({"psn_no": "410100TEST-ID-1", "setl_id": info["setl_id"], "mdtrt_id": info["mdtrt_id"]});
        let cancelled = vendor.send(PHARMACY, "2103", 4, json!({"data": back})).await;
        assert_eq!(cancelled["infcode"], 0, "{cancelled}");
        assert_eq!(vendor.unused_quota("TEST-ID-1").await, "500.00");
    });
}

#[test]
fn a_stay_in_hospital_is_paid_at_its_end() {
    run(async |_| {
        let vendor = Vendor::new().await;
        let patient = "410100TEST-EMP-2";
        let stay = json!({"psn_no": patient, "ipt_no": "住院-17", "med_type": "21"});
        let stay = vendor.send(HOSPITAL, "2401", 1, json!({"mdtrtinfo": stay})).await;
        let mdtrt_id = &stay["output"]["result"]["mdtrt_id"];
        assert!(mdtrt_id.is_string(), "{stay}");
        let fee =
            json!([{"feedetl_sn": "1", "det_item_fee_sumamt": 600, "mdtrt_id": mdtrt_id, "psn_no": patient}]);
        assert_eq!(vendor.send(HOSPITAL, "2301", 2, json!({"feedetail": fee})).await["infcode"], 0);
        let bill = json!({"data": {"psn_no": patient, "mdtrt_id": mdtrt_id, "medfee_sumamt": 600,
            "acct_used_flag": "1", "mid_setl_flag": "0"}});
        for (infno, number) in [("2303", 3), ("2304", 4)] {
            let answer = vendor.send(HOSPITAL, infno, number, bill.clone()).await;
            let amounts = ["fund_pay_sumamt", "acct_pay", "acct_mulaid_pay", "psn_cash_pay"];
            let amounts = amounts.map(|name| answer["output"]["setlinfo"][name].as_f64());
            assert_eq!(amounts, [300.0, 300.0, 100.0, 0.0].map(Some), "{answer}");
        }
        assert!(refused(&vendor.send(HOSPITAL, "2304", 5, bill).await).contains("重复结算"));
    });
}

#[test]
fn another_patient_needs_another_id() {
    run(async |_| {
        let vendor = Vendor::new().await;
        let fee = |patient: &str, visit: &str| json!({"data": {"psn_no": patient, "mdtrt_id": visit, "medfee_sumamt": 80}});
        let first = fee("410100TEST-ID-1", "V1");
        let paid = vendor.send(HOSPITAL, "2207", 1, first.clone()).await;
        let again = vendor.send(HOSPITAL, "2207", 1, first).await;
        assert_eq!(paid["output"]["setlinfo"]["setl_id"], again["output"]["setlinfo"]["setl_id"]);
        let mut dearer = fee("410100TEST-ID-1", "V1");
        dearer["data"]["medfee_sumamt"] = json!(90);
        for other in [fee("410100TEST-ID-2", "V2"), fee("410100TEST-ID-1", "V3"), dearer] {
            assert!(refused(&vendor.send(HOSPITAL, "2207", 1, other).await).contains("msgid 重复"));
        }
        let mut wrong =
            json!({"data": {"psn_no": "410100TEST-ID-1", "omsgid": vendor.msgid(1), "oinfno": "2304"}});
        assert!(refused(&vendor.send(HOSPITAL, "2601", 2, wrong.clone()).await).contains("oinfno"));
        wrong["data"]["omsgid"] = json!("");
        assert!(refused(&vendor.send(HOSPITAL, "2601", 2, wrong).await).contains("omsgid"));
        let reversal =
            |patient: &str| json!({"data": {"psn_no": patient, "omsgid": vendor.msgid(1), "oinfno": "2207"}});
        vendor.send(HOSPITAL, "2601", 2, reversal("410100TEST-ID-2")).await;
        assert_eq!(vendor.unused_quota("TEST-ID-1").await, "460.00", "it belongs to another patient");
        vendor.send(HOSPITAL, "2601", 3, reversal("410100TEST-ID-1")).await;
        assert_eq!(vendor.unused_quota("TEST-ID-1").await, "500.00");
    });
}

#[test]
fn mistakes_are_named_at_once() {
    run(async |_| {
        let vendor = Vendor::new().await;
        let fee = json!({"data": {"psn_no": "410100TEST-ID-1", "mdtrt_id": "V1", "medfee_sumamt": 80}});
        let foreign = vendor.send("H41010099999", "2207", 1, fee.clone()).await;
        assert!(refused(&foreign).contains("H41010000001"));
        let nothing = json!({"data": {"psn_no": "410100TEST-ID-1", "setl_id": "410100G00000009999990000"}});
        for infno in ["5203", "2208"] {
            assert!(
                refused(&vendor.send(HOSPITAL, infno, 2, nothing.clone()).await).contains("未找到该结算信息")
            );
        }
        let mut employee = fee.clone();
        employee["data"]["insutype"] = json!("310");
        assert!(refused(&vendor.send(HOSPITAL, "2207", 6, employee).await).contains("insutype"));
        assert_eq!(vendor.send(HOSPITAL, "2207", 3, fee).await["infcode"], 0);
        let today = vendor.msgid(4)[12..20].to_owned();
        let today = format!("{}-{}-{}", &today[..4], &today[4..6], &today[6..]);
        let apply = |account: u32| json!({"data": {"begndate": today, "enddate": today, "medfee_sumamt": 80, "acct_pay": account}});
        let applied = vendor.send(HOSPITAL, "3203", 4, apply(40)).await;
        assert!(applied["output"]["result"]["clr_appy_evt_id"].is_string(), "{applied}");
        assert!(refused(&vendor.send(HOSPITAL, "3203", 5, apply(0)).await).contains("acct_pay"));
    });
}

/// A sandbox may have been killed while it enrolled a person.
#[test]
fn a_half_enrolled_person_is_completed() {
    run(async |_| {
        let vendor = Vendor::new().await;
        let person = PersonKey::new("sandbox").person("01", "TEST-ID-9");
        let agency = vendor.client.acting_as(Caller::agency("410100"));
        let enrolled = agency.enrol_person(&person, Insurance::Resident, "410100").send().await;
        enrolled.expect("an answer").done().expect("enrolled");
        let seen = vendor.send(HOSPITAL, "1101", 1, json!({"data": {"certno": "TEST-ID-9"}})).await;
        assert_eq!(seen["output"]["baseinfo"]["exp_content"], r#"{"mulaid_balc":"500.00"}"#, "{seen}");
        let relations = vendor.client.relations(&person, Side::Beneficiary).next().await.expect("an answer");
        assert_eq!(relations.expect("a page").value.len(), 1);
    });
}
