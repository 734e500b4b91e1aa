//! A rule has a bug. Reads survive it, a payment stops all nodes, and the page's procedure brings payments
//! back.

use super::{Acknowledged, Machines, PERSON, TIMEOUT, VOTERS, index_of, line, wait_for_leader};
use client::v1::{FindPaymentRequest, query_client::QueryClient};
use ledger::planted_panic::{BILL, IS_PLANTED};
use serde_json::{Value, json};
use tests::harness::{run, wait_for};

const HOSPITAL: &str = "H32050000001";

fn payment(bill: &str) -> Value {
    let settle = json!({"beneficiary": PERSON, "institution": HOSPITAL, "amount": "1.00", "bill": bill});
    json!({"request_id": uuid::Uuid::now_v7().to_string(), "caller": {"institution": HOSPITAL}, "settle": settle})
}

fn open_account(machines: &Machines) -> Vec<Acknowledged> {
    let lines = [
        r#"{"caller":{"national":{}},"register_area":{"area":"320500"}}"#,
        r#"{"caller":{"province":"32"},"register_institution":{"institution":"H32050000001","kind":"INSTITUTION_KIND_HOSPITAL","area":"320500","wallet_open":true}}"#,
        r#"{"caller":{"agency":"320500"},"enrol_person":{"person":"PERSON","insurance":"INSURANCE_EMPLOYEE","area":"320500"}}"#,
        r#"{"caller":{"agency":"320500"},"credit_account":{"person":"PERSON","amount":"100.00","period":"2026-12"}}"#,
        r#"{"caller":{"person":"PERSON"},"activate_wallet":{"person":"PERSON"}}"#,
    ];
    let mut lines = lines.map(line);
    lines[3]["request_id"] = uuid::Uuid::now_v7().to_string().into();
    machines.submit(VOTERS[0], &lines)
}

fn assert_balance(machines: &Machines, machine: &str, yuan: &str) {
    let balances = machines.gongji(&format!("query balances {PERSON} -o json --addr {machine}:7701"), "");
    assert!(balances.stdout.contains(&format!("\"{yuan}\"")), "{balances:?}");
    let audit = machines.gongji(&format!("audit --addr {machine}:7701"), "");
    assert_eq!(audit.code, Some(0), "{audit:?}");
}

async fn panic_in_reads(machines: &Machines, machine: &str) {
    let settle = format!("--beneficiary {PERSON} --institution {HOSPITAL} --amount 1.00 --bill {BILL}");
    let dry_run = machines.gongji(&format!("send settle {settle} --dry-run --addr {machine}:7701"), "");
    assert!(dry_run.code != Some(0) && dry_run.stderr.contains("meets a bug"), "{dry_run:?}");

    let keyring = client::Keyring::open(machines.folder.path().join("certs")).expect("certificates");
    let address = machines.localise(machine, &format!("{machine}:7701"));
    let client = client::Client::connect_lazy_with(&keyring, [address]).expect("an address");
    let request =
        FindPaymentRequest { institution: HOSPITAL.into(), reference: BILL.into(), ..Default::default() };
    QueryClient::new(client.channel()).find_payment(request).await.expect_err("the query panics");
    let has_panicked = || machines.nodes[machine].stderr().contains("a planted bug").then_some(());
    wait_for(TIMEOUT, "the panic in the log", async || has_panicked()).await;
    // The rule had taken the money when it panicked.
    assert_balance(machines, machine, "100.00");
}

/// Waits until a node has stopped at an entry, and returns the index that it names.
async fn stopped_at(machines: &mut Machines) -> u64 {
    let mut find = || machines.nodes.values_mut().find_map(|node| node.try_wait());
    let exit = wait_for(TIMEOUT, "a node stops", || std::future::ready(find())).await;
    assert_eq!(exit.code, Some(1), "{exit}");
    let hint = exit.stderr.rsplit_once("--before-entry ").unwrap_or_else(|| panic!("{exit}")).1;
    hint.split(' ').next().and_then(|index| index.parse().ok()).expect("an index")
}

/// The recovered cluster loses a log, whose indexes are very high. Those that follow it still know of the
/// bug.
async fn survive_further_faults(machines: &mut Machines) {
    machines.kill(&[VOTERS[2]]);
    for (file, _) in tests::corruption::files(&machines.path(VOTERS[2], "/var/lib/gongji/1/log")) {
        std::fs::write(file, "").expect("emptied");
    }
    machines.start(VOTERS[2], "gongji start --node 41000001 --data-dir /var/lib/gongji/1").await;
    wait_for_leader(machines, VOTERS[2]).await;
    assert_balance(machines, VOTERS[2], "97.00");
    machines.kill(&VOTERS[1..]);

    for (number, command) in [
        (3, "restore --from /srv/backup"),
        (4, "recover --from /var/lib/gongji/1 --no-backups --accept-loss"),
    ] {
        machines.kill(&[VOTERS[0]]);
        let node = format!("--data-dir /var/lib/gongji/{number} --node 1100000{number}");
        let line = format!("gongji {command} {node}=10.0.11.1:7700,10.0.11.1:7701");
        assert_eq!(tests::program::finish(machines.shell(VOTERS[0], &line), b"").code, Some(0));
        machines.start(VOTERS[0], &format!("gongji start {node}")).await;
        wait_for_leader(machines, VOTERS[0]).await;
        let sent = machines.gongji(&format!("submit --addr {}:7701", VOTERS[0]), &payment(BILL).to_string());
        assert!(sent.stdout.contains("meets a bug"), "{sent:?}");
    }
}

#[test]
fn a_bug_in_a_rule_stops_payments_only_until_the_procedure_is_done() {
    if !IS_PLANTED {
        return eprintln!("skipped: only the profile `test` has the planted panic");
    }
    run(async |_| {
        let mut machines = Machines::new(1);
        machines.form().await;
        let mut acknowledged = open_account(&machines);
        for machine in VOTERS {
            panic_in_reads(&machines, machine).await;
        }
        let paid = machines.submit(VOTERS[1], &[payment("before")]);
        let last = index_of(&paid);
        acknowledged.extend(paid);

        let message = [payment("first"), payment(BILL), payment("last")];
        let input: String = message.iter().map(|line| format!("{line}\n")).collect();
        let unknown = machines.gongji(&format!("submit --deadline 3s --addr {}:7701", VOTERS[0]), &input);
        assert_ne!(unknown.code, Some(0), "{unknown:?}");
        machines.entry = stopped_at(&mut machines).await;
        machines.kill(&VOTERS);

        let recover = |flags: &str| {
            let line = "gongji recover --from /var/lib/gongji/1 --data-dir /var/lib/gongji/2 --accept-loss";
            let line = format!("{line} --node 11000002=10.0.11.1:7700,10.0.11.1:7701 {flags}");
            tests::program::finish(machines.shell(VOTERS[0], &line), b"")
        };
        let plain = recover("--no-backups");
        let advice = format!("--before-entry {}", machines.entry);
        assert!(plain.code == Some(1) && plain.stderr.contains(&advice), "{plain:?}");
        let too_early = recover(&format!("--before-entry {last}"));
        assert!(
            too_early.code == Some(2) && too_early.stderr.contains("may have been acknowledged"),
            "{too_early:?}"
        );

        let line = format!(
            "gongji recover --from /var/lib/gongji/1 --data-dir /var/lib/gongji/2 --before-entry {last}"
        );
        let line = format!("{line} --node 11000002=10.0.11.1:7700,10.0.11.1:7701");
        let preview = tests::program::finish(machines.shell(VOTERS[0], &line), b"");
        assert!(
            preview.stdout.contains("NOT CHECKED YET") && !preview.stdout.contains("LEFT OUT"),
            "{preview:?}"
        );

        machines.run_block_ok("Prepare", 0).await;
        machines.run_block_ok("All nodes stop at one entry", 0).await;
        machines.start_first_node().await;
        machines.add_other_nodes().await;
        machines.assert_decided(VOTERS[2], &acknowledged);

        // The client retries at both nodes, and sends the bill under a new request id, too.
        for machine in [VOTERS[2], VOTERS[0]] {
            let input = format!("{input}{}\n", payment(BILL));
            let retried = machines.gongji(&format!("submit --addr {machine}:7701"), &input);
            assert_eq!(retried.stdout.matches("OUTCOME_DONE").count(), 2, "{retried:?}");
            assert_eq!(
                retried.stdout.lines().filter(|line| line.contains("meets a bug")).count(),
                2,
                "{retried:?}"
            );
            assert_balance(&machines, machine, "97.00");
        }
        survive_further_faults(&mut machines).await;
    });
}
