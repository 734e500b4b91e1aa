//! The rights that the manual lists for MariaDB and MySQL are enough. The other tests use a user who has all
//! rights.

use crate::databases::Database;
use crate::nation::Nation;
use crate::province::Province;
use crate::run;
use bridge::settings::Dialect;

/// The rights in a row of the manual's table, as a list for `GRANT`.
fn documented_rights(purpose: &str) -> String {
    let page = include_str!("../../../docs/alternatives/bridge-procedures.md");
    let row = page.lines().find_map(|line| line.strip_prefix(&format!("| {purpose} |"))).expect("a row");
    let quoted = row.split('`').skip(1).step_by(2);
    quoted.filter(|word| !word.contains(char::is_lowercase)).collect::<Vec<_>>().join(", ")
}

async fn assert_documented_rights_suffice(seed: u64, mut database: Database) {
    let installer = ("installer", documented_rights("`init` in MySQL and MariaDB"));
    let service = ("service", documented_rights("the other commands"));
    database.add_users(&[installer, service]).await;
    let nation = Nation::start(1).await;
    let province = Province::new(&nation, "32", database);
    let change_user =
        |old: &str, new: &str| province.set(&format!("user = {old:?}"), &format!("user = {new:?}"));

    change_user("bridge", "installer");
    province.succeeds("init").await;
    change_user("installer", "bridge");
    province.succeeds("init --example-book").await;

    change_user("bridge", "service");
    let families = nation.families(seed, 2, 10_000, 5_000).await;
    let family = families.iter().find(|family| family.donor_area.starts_with("32")).expect("a donor of 32");
    province.open([&family.donor], 10_000).await;
    nation.everybody.set_account_keeping("32", true, 600).await;
    province.check_setup().await;
    province.succeeds("take-over").await;
    let _bridge = province.run().await;
    nation.everybody.pay(family, 700).await;
    province.await_balance(&family.donor, 9_300, 4_300).await;
    province.await_idle(&nation.everybody.client).await;
    assert_eq!(province.assert_reconciled(&nation).await, 4_300);
}

#[test]
#[ignore = "needs database servers"]
fn the_documented_rights_suffice_in_mariadb() {
    run(async |seed| assert_documented_rights_suffice(seed, Database::start(Dialect::Mysql).await).await);
}

#[test]
#[ignore = "needs MySQL 8"]
fn the_documented_rights_suffice_in_mysql() {
    run(async |seed| assert_documented_rights_suffice(seed, Database::start_mysql8().await).await);
}
