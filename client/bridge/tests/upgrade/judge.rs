//! Compares the tills, the platforms, the books and the ledger to the fen.

use super::family::{Family, OPENING_BALANCE_FEN};
use super::site::{Release, Site};
use super::till::{Bill, Till};
use crate::nation::Nation;
use crate::province::{accounts, in_fen};
use bridge::procedures::database::Parameter;
use client::Client;
use testbed::checker;
use tests::harness::assert_clean;

/// The aid that the hospital is owed for a bill.
fn owed(bill: &Bill) -> i64 {
    if bill.stands { bill.aid } else { 0 }
}

/// The platform and the ledger have each bill as the till has it.
async fn assert_bills_agree(client: &Client, till: &Till) {
    for bill in &till.bills {
        assert_eq!(till.platform.stands(&bill.setl_id), bill.stands, "the platform and the till: {bill:?}");
        let payments = client.find_payment(&till.hospital, &bill.msgid).await.expect("an answer").value;
        let legs = payments.iter().flat_map(|payment| &payment.legs);
        let paid: i64 = legs.map(|leg| in_fen(&leg.amount) - in_fen(&leg.refunded)).sum();
        assert_eq!(paid, owed(bill), "the ledger and the till: {bill:?} {payments:?}");
    }
}

/// The donor has paid what the till was told. Her book has frozen what the ledger holds, which is only
/// refunds that can still be undone.
async fn assert_donor_agrees(client: &Client, site: &Site, family: &Family) {
    let bills = &family.till.bills;
    let aid: i64 = bills.iter().map(owed).sum();
    let sql = "SELECT balance, frozen FROM book_accounts WHERE person = ?";
    let mut database = site.province.database.connect().await;
    let book = database.row(sql, &[Parameter::Text(&family.donor)]).await.expect("her account");
    assert_eq!(book.number(0), Ok(OPENING_BALANCE_FEN - aid), "the book of {} and the till", site.area);

    let account = &accounts(client, site.province.code).await[&family.donor];
    let retained = in_fen(&account.available);
    assert_eq!(book.number(1), Ok(retained), "the frozen money in the book, and {account:?}");
    assert_eq!(in_fen(&account.credited) - in_fen(&account.debited) - retained, aid, "{account:?}");
    let cancelled = bills.iter().filter(|bill| bill.cancellations > 0 && !bill.stands);
    let refunded: i64 = cancelled.map(|bill| bill.aid).sum();
    assert!(retained <= refunded, "{refunded} fen were refunded, and more stay frozen: {account:?}");
    eprintln!(
        "a donor of {} has paid {aid} fen; {} bills, {} of them without aid; {} messages had no answer",
        site.area,
        bills.len(),
        bills.iter().filter(|bill| bill.aid == 0).count(),
        family.till.unanswered,
    );
}

/// Ends all relations, and compares everything.
pub async fn assert_books_agree(nation: &Nation, sites: &[Site], families: &[Family], release: &Release) {
    let client = &nation.everybody.client;
    for family in families {
        nation.everybody.done(workload::release(&family.donor, &family.relation)).await;
        assert_bills_agree(client, &family.till).await;
    }
    for site in sites {
        site.province.await_idle(client).await;
        for family in families.iter().filter(|family| family.donor_area == site.area) {
            assert_donor_agrees(client, site, family).await;
        }
        site.compare(release).await;
    }
    release.operate(nation, &["audit"]).await;
    assert_clean(&checker::check_digests_equal(
        &nation.cluster.converged().await.expect("all nodes catch up"),
    ));
}
