//! The manual's advice for rare troubles of a book by HTTP leads to the right figures.

use crate::http::{gone_outside, taken_over};
use crate::memory_book::Defect;
use crate::nation::Nation;
use crate::run;
use client::v1::ApplicationState;
use std::fs;
use std::time::SystemTime;
use workload::Family;

const TESTER: &str = "00000000-0000-4000-8000-000000000001";

#[test]
fn check_names_the_defect_behind_no_effect() {
    run(async |seed| {
        let (_nation, province, _) = gone_outside(seed, 1).await;
        province.book.lock().defect = Some(Defect::ReadsFromAStaleCopy);
        province.book.lock().open(TESTER, 10_000);
        province.expect(&["take-over", "--adjust-balances"], 8, "NO_EFFECT").await;
        let check = ["check", "--account", TESTER, "--pay-command", "true"];
        province.expect(&check, 8, "does not store the version as it is").await;
    });
}

/// Enrols a donor, who gives a quota of 400.00 to the beneficiary of another family.
async fn bind(nation: &Nation, donor: &str, other: &Family) -> Family {
    let everybody = &nation.everybody;
    let insurance = client::v1::Insurance::Employee;
    // The third request would be a credit.
    for request in workload::enrol(donor, insurance, other.donor_area, 0, SystemTime::now()).drain(..2) {
        everybody.done(request).await;
    }
    let mut family = other.clone();
    family.donor = donor.into();
    family.relation = everybody.done(family.propose()).await.relation().expect("a relation").into();
    everybody.done(workload::accept(&family.beneficiary, &family.relation)).await;
    let application = everybody.await_application(&everybody.apply(&family, 40_000).await).await;
    assert_eq!(application.state(), ApplicationState::Funded);
    family
}

#[test]
fn a_donor_whom_the_backup_lacks_gets_her_money_back() {
    for loses_store in [false, true] {
        run(async |seed| {
            let (mut nation, province, families) = taken_over(seed, 1).await;
            let backup = nation.save_backup();
            let donor = workload::person(&mut tests::harness::rng(seed, 77));
            province.book.lock().open(&donor, 100_000);
            let bridge = province.run().await;
            let family = bind(&nation, &donor, &families[0]).await;
            // The first donor's quota pays 400.00 of this bill.
            nation.everybody.pay(&family, 50_000).await;
            province.await_balance(&donor, 90_000, 30_000).await;

            let _bridge = if loses_store {
                drop(bridge);
                nation.restore(&backup).await;
                fs::remove_dir_all(&province.store).expect("removed");
                let bridge = province.run().await;
                province.await_balance(&families[0].donor, 100_000, 40_000).await;
                // Neither the ledger nor the store knows her, so the province resets her account.
                let book = &mut *province.book.lock();
                let account = book.account(&donor);
                account.balance += std::mem::take(&mut account.spent);
                account.frozen = 0;
                account.version.clear();
                bridge
            } else {
                nation.restore(&backup).await;
                bridge
            };
            province.await_balance(&donor, 100_000, 0).await;

            bind(&nation, &donor, &families[0]).await;
            province.await_balance(&donor, 100_000, 40_000).await;
            province.expect(&["compare"], 0, "the books agree").await;
        });
    }
}
