//! A book whose procedures are slow.

use crate::databases::Database;
use crate::nation::Nation;
use crate::province::Province;
use crate::run;
use bridge::settings::Dialect;

#[test]
#[ignore = "needs database servers"]
fn a_backlog_that_exceeds_the_timeout_is_booked_in_smaller_parts() {
    run(async |seed| {
        let (nation, database) = tokio::join!(Nation::start(1), Database::start(Dialect::Postgresql));
        let province = Province::new(&nation, "32", database);
        let everybody = &nation.everybody;
        province.succeeds("init --example-book").await;
        let families = nation.families(seed, 2, 10_000, 5_000).await;
        let family =
            families.iter().find(|family| family.donor_area.starts_with("32")).expect("one of each province");
        province.open([&family.donor], 10_000).await;
        everybody.set_account_keeping("32", true, 600).await;
        province.succeeds("take-over").await;

        // Each call takes a fifth of a second, and all of them together twice the limit.
        let slow = "CREATE FUNCTION slowly() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_sleep(0.2); RETURN NEW; END $$; \
             CREATE TRIGGER slowly BEFORE INSERT ON book_entries FOR EACH ROW EXECUTE FUNCTION slowly()";
        province.database.connect().await.script(slow).await.expect("a trigger");
        province.set("[database]\n", "[database]\ntimeout = '2s'\n");
        for _ in 0..20 {
            everybody.pay(family, 10).await;
        }
        let _bridge = province.run().await;
        province.await_balance(&family.donor, 9_800, 4_800).await;
    });
}
