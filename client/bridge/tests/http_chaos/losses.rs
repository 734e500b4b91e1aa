//! Restores of the books and of the ledger from earlier copies, while the network is bad.

use super::World;
use super::judge::{self, Account};
use super::proxy::Mishap;
use super::site::{Bridge, Site};
use super::traffic::Traffic;
use crate::nation::prepare;
use crate::until;
use client::Prepared;
use client::v1::Reason;
use futures::future::join_all;
use rand::RngExt;

const MISHAP_RATIO: f64 = 0.1;
/// The witness gets a contribution and a quota before the copies are made, and another quota afterwards.
const CONTRIBUTION_FEN: u64 = 50_000;
const QUOTA_FEN: u64 = 10_000;
/// The payments of the witness after the copies are made. The hospital sends only the first one again.
const RESENT_FEN: u64 = 3_000;
const FORGOTTEN_FEN: u64 = 2_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Loss {
    Book,
    Ledger,
    /// The first bridge loses its store, and there is no second one.
    Store,
}

pub async fn inject(world: &mut World, losses: &[Loss], traffic: &Traffic) {
    let before = join_all(world.sites.iter_mut().map(|site| begin(site, losses))).await;
    traffic.take_payments();
    let backup = losses.contains(&Loss::Ledger).then(|| world.nation.save_backup());
    let payments = join_all(world.sites.iter_mut().map(|site| spend_after_copy(site, losses))).await;

    if losses.contains(&Loss::Store) {
        for site in &mut world.sites {
            site.first = None;
            site.delete_store();
        }
    }
    if losses.contains(&Loss::Book) {
        join_all(world.sites.iter_mut().zip(&before).map(|(site, before)| restore_book(site, before))).await;
    }
    if let Some(backup) = backup {
        let mut resent = traffic.take_payments();
        resent.retain(|_| world.rng.random_bool(0.5));
        world.nation.restore(&backup).await;
        for (site, before) in world.sites.iter_mut().zip(&before) {
            let restored = site.books.ledger().await[&site.witness.donor];
            assert_eq!(restored.spent(), before.ledger.spent(), "the ledger has lost the payments");
        }
        // Some of the families' payments are refused now.
        join_all(resent.into_iter().map(|payment| world.nation.everybody.send(payment))).await;
    }
    let stories = world.sites.iter_mut().zip(before).zip(payments);
    join_all(stories.map(|((site, before), payment)| recover(site, losses, before, payment))).await;
}

/// Returns the account of the witness as the copies will have it.
async fn begin(site: &mut Site, losses: &[Loss]) -> Account {
    site.second = None;
    if !losses.contains(&Loss::Store) && site.rng.random_bool(0.3) {
        site.second = Some(site.run(Bridge::Second).await);
    }
    site.contribute(&site.witness.donor, CONTRIBUTION_FEN).await;
    site.fund_witness(QUOTA_FEN).await;
    judge::await_witness(site).await
}

/// Dumps the book, and lets both books take payments that their copies lack. Returns the one that is sent
/// again.
async fn spend_after_copy(site: &mut Site, losses: &[Loss]) -> Prepared {
    if losses.contains(&Loss::Book) {
        site.book.database.dump(&site.book.folder.join("dump.sql"));
    }
    site.fund_witness(QUOTA_FEN).await;
    site.proxy.disturb(&Mishap::ALL, MISHAP_RATIO);
    let hospital = workload::hospital(site.witness.area);
    let payment = prepare(workload::settle(&site.witness.beneficiary, &hospital, RESENT_FEN));
    site.everybody.send(payment.clone()).await.expect("a payment");
    site.everybody.pay(&site.witness, FORGOTTEN_FEN).await;
    judge::await_witness(site).await;
    payment
}

/// Restores the dump. Before the bridge can reach the book again, the witness spends all that is not frozen
/// there.
async fn restore_book(site: &mut Site, before: &Account) {
    let mut counter = site.counter.lock().await;
    site.book.kill();
    site.book.database.connect().await.script("DROP TABLE accounts, entries").await.expect("dropped");
    site.book.database.restore(&site.book.folder.join("dump.sql"));
    let donor = &site.witness.donor;
    let restored = site.books.book().await[donor];
    assert_eq!(restored.spent, before.book.spent, "the book has lost the payments");
    let free = (restored.balance - restored.frozen).cast_unsigned();
    until("the payment at home", async || counter.order("pay", donor, free).await).await;
    drop(counter);
    site.book.restart().await;
}

async fn recover(site: &mut Site, losses: &[Loss], before: Account, payment: Prepared) {
    // The bridge hears of the repeated payment while it runs, or finds it at its start.
    let receipt = site.everybody.send(payment).await.expect("the payment is done, once");
    // Until the bridge notices the restore of the ledger, a restored book lacks the lost quota, and the
    // others are stopped.
    let skipped = &receipt.settled().expect("a payment").skipped;
    let was_stopped = skipped.iter().any(|skipped| skipped.reason() == Reason::QuotaUncovered);
    assert!(!was_stopped || losses == [Loss::Book, Loss::Ledger], "{receipt:?}");
    if site.first.is_none() {
        site.first = Some(site.run(Bridge::First).await);
    }
    let is_ledger_lost = losses.contains(&Loss::Ledger);
    let resent = if was_stopped { 0 } else { RESENT_FEN };
    let paid = if is_ledger_lost { resent } else { resent + FORGOTTEN_FEN };
    let spent = before.ledger.spent() + paid.cast_signed();
    let after = judge::await_witness(site).await;
    assert_eq!(after.ledger.spent(), spent, "{after:?}");
    assert_eq!(after.is_uncovered, !is_ledger_lost, "{after:?}");
    if after.is_uncovered {
        let hospital = workload::hospital(site.witness.area);
        let outcome = site.everybody.ask(workload::settle(&site.witness.beneficiary, &hospital, 100)).await;
        let account = site.books.ledger().await[&site.witness.donor];
        assert_eq!(account.spent(), spent, "an uncovered quota has paid: {outcome:?}");
        site.contribute(&site.witness.donor, CONTRIBUTION_FEN).await;
        assert!(!judge::await_witness(site).await.is_uncovered);
    }
    site.everybody.pay(&site.witness, 100).await;
    assert_eq!(
        judge::await_witness(site).await.book.spent,
        spent + 100,
        "the quota pays, and the book follows"
    );
    site.proxy.calm();
}
