//! Running bridges follow a restore of the ledger, and take back what it has lost.

use crate::nation::{Nation, refund};
use crate::province::Province;
use crate::run;
use client::v1::transaction::Call;
use client::v1::{self, ApplicationState};
use client::{Caller, Success};
use std::path::Path;
use tests::program;
use workload::Family;

/// The families of a province. Each donor has 1000.00, and a quota of 400.00.
struct Story<'a> {
    province: &'a Province,
    paying: &'a Family,
    releasing: &'a Family,
    renamed: &'a Family,
}

/// What has happened before the backup.
struct Kept {
    payment: Success,
    /// It is open in the backup.
    application: String,
}

impl Story<'_> {
    async fn before_the_backup(&self, nation: &Nation) -> Kept {
        let Story { province, paying, releasing, renamed } = *self;
        province.open([paying, releasing, renamed].map(|family| &family.donor), 100_000).await;
        nation.everybody.set_account_keeping(province.code, true, 600).await;
        province.succeeds("take-over").await;
        let payment = nation.everybody.pay(paying, 7_000).await;
        Kept { payment, application: nation.everybody.apply(paying, 5_000).await }
    }

    /// The restore loses a funding, an application, a refund, a payment, a debit and a new id.
    async fn after_the_backup(&self, nation: &Nation, kept: &Kept) {
        let Story { province, paying, releasing, renamed } = *self;
        let everybody = &nation.everybody;
        everybody.await_application(&everybody.apply(paying, 1_000).await).await;
        everybody.done(refund(paying, &kept.payment, 2_000)).await;
        everybody.pay(paying, 30_000).await;
        everybody.done(workload::release(&releasing.donor, &releasing.relation)).await;
        // The book knows the account by its old id only, so any call with the new one would wait for ever.
        let new_id = format!("00000000-0000-4000-8000-0000000000{}", province.code);
        let replace = v1::ReplaceId { person: renamed.donor.clone(), new_id, file: "case-1".into() };
        everybody.done((Caller::province(province.code), Call::ReplaceId(replace))).await;
        province.await_idle(&everybody.client).await;
        province.await_balance(&paying.donor, 65_000, 11_000).await;
        province.await_balance(&releasing.donor, 100_000, 0).await;
    }

    async fn after_the_restore(&self, nation: &Nation, kept: &Kept) {
        let Story { province, paying, releasing, .. } = *self;
        let everybody = &nation.everybody;
        // The hospital sends its payment again.
        everybody.pay(paying, 30_000).await;
        assert_eq!(everybody.await_application(&kept.application).await.state(), ApplicationState::Funded);
        province.await_idle(&everybody.client).await;
        province.await_balance(&paying.donor, 63_000, 8_000).await;
        province.await_balance(&releasing.donor, 100_000, 40_000).await;
        assert_eq!(province.assert_reconciled(nation).await, 88_000);
        for (table, fen) in [("gongji_postings", "37000"), ("gongji_lost_postings", "30000")] {
            province
                .await_row(&format!("SELECT CONCAT(SUM(amount)) FROM {table} WHERE kind = 'SPENT'"), &[fen])
                .await;
        }
    }
}

/// Starts the only node again with another data directory.
async fn restart_with(nation: &mut Nation, data: &Path) {
    nation.cluster.kill(0);
    nation.cluster.nodes[0].data = data.into();
    nation.cluster.restart(0).await.expect("the node starts");
    nation.cluster.leader().await.expect("it leads");
}

fn restore(nation: &Nation, backup: &str, data: &Path) {
    let node = &nation.cluster.nodes[0];
    let member = format!("{}={},{}", node.id, node.peers, node.clients);
    let arguments =
        ["restore", "--from", backup, "--data-dir", data.to_str().expect("UTF-8"), "--node", &member];
    let output = program::finish(program::command(arguments), b"");
    assert_eq!(output.code, Some(0), "{output:?}");
}

#[test]
#[ignore = "needs database servers"]
fn bridges_take_back_what_a_restore_has_lost() {
    run(async |seed| {
        let (mut nation, provinces) = Province::start_both(1).await;
        let families = nation.families(seed, 6, 100_000, 40_000).await;
        let stories = [0, 1].map(|index| {
            let [paying, releasing, renamed] = [0, 2, 4].map(|number| &families[number + index]);
            Story { province: &provinces[index], paying, releasing, renamed }
        });
        let [one, other] = &stories;
        let kept = tokio::join!(one.before_the_backup(&nation), other.before_the_backup(&nation));
        let backup = nation.path().join("backup").display().to_string();
        std::fs::create_dir(&backup).expect("a folder");
        nation.gongji(&nation.path().join("certs"), &["backup", "save", "--out", &backup]);

        let mut bridges = Vec::new();
        for province in provinces.iter().chain(&provinces) {
            bridges.push(province.run().await);
        }
        tokio::join!(one.after_the_backup(&nation, &kept.0), other.after_the_backup(&nation, &kept.1));
        let original = nation.cluster.nodes[0].data.clone();
        let restored = nation.path().join("restored");
        restore(&nation, &backup, &restored);
        restart_with(&mut nation, &restored).await;
        tokio::join!(one.after_the_restore(&nation, &kept.0), other.after_the_restore(&nation, &kept.1));
        for bridge in &mut bridges {
            assert!(bridge.server.try_wait().is_none(), "{}", bridge.server.stderr());
        }

        drop(bridges);
        restart_with(&mut nation, &original).await;
        provinces[0].fails("run", 9, "another cluster").await;
    });
}
