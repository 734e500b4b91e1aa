//! The procedures of the operator's table that need no new cluster: a failed backup, a full disk, a dead host
//! and a stolen key.

use super::{Machines, OFFICE, TIMEOUT, VOTERS, line, wait_for_leader};
use std::fs;
use tests::harness::{run, wait_for};
use tests::program;

/// Certificates of an authority that is kept, so that it can revoke.
const CERTIFY: &str = "set -e; rm -r certs; gongji cert ca
    certify() { to=$1; shift; gongji cert request $1 --out $to; gongji cert sign $to/*.csr $@; cp ca/ca.crt $to; }
    certify certs operator national province/32
    for id in 11000001 32000001 32000002 41000001; do certify certs/$id node/$id; done";

#[test]
fn each_procedure_keeps_all_acknowledged_payments() {
    run(async |_| {
        let mut machines = Machines::new(2);
        let certified = program::finish(machines.shell(OFFICE, CERTIFY), b"");
        assert_eq!(certified.code, Some(0), "{certified:?}");
        machines.form().await;
        let [nation, jiangsu, henan] = VOTERS;
        let enrolment = [
            line(r#"{"caller":{"national":{}},"register_area":{"area":"320500"}}"#),
            line(
                r#"{"caller":{"agency":"320500"},"enrol_person":{"person":"PERSON","insurance":"INSURANCE_EMPLOYEE","area":"320500"}}"#,
            ),
        ];
        let mut acknowledged = machines.submit(nation, &enrolment);

        machines.run_block_ok("Every day", 0).await;
        for file in fs::read_dir(machines.path(OFFICE, "/srv/backup")).expect("a folder") {
            fs::write(file.expect("a file").path(), "").expect("emptied");
        }
        assert_eq!(machines.gongji("backup verify --from /srv/backup", "").code, Some(4));
        machines.run_block_ok("When the service fails", 0).await;

        machines.kill(&[henan]);
        acknowledged.extend(machines.credit(nation, 1));
        machines.run_block_ok("A full disk", 0).await;
        acknowledged.extend(machines.credit(henan, 1));

        machines.kill(&[jiangsu]);
        let heading = "Put it in the place of the lost node";
        machines.run_block_ok(heading, 0).await;
        wait_for_leader(&machines, nation).await;
        let replaced = machines.run_block(heading, 1).await.remove(0);
        assert!(replaced.code == Some(0) && replaced.stdout.contains("votes"), "{replaced:?}");
        acknowledged.extend(machines.credit(jiangsu, 1));

        machines.kill(&[henan]);
        machines.run_block_ok("A stolen key", 0).await;
        let as_thief = format!("status --addr {jiangsu}:7701 --certs certs/41000001");
        let is_refused = async || machines.gongji(&as_thief, "").stderr.contains("evoked").then_some(());
        wait_for(TIMEOUT, "the other node refuses the key", is_refused).await;
        assert!(!machines.gongji(&format!("status --addr {nation}:7701"), "").stdout.contains("41000001"));
        machines.assert_decided(jiangsu, &acknowledged);
    });
}
