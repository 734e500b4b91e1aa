//! `check` names each defect of a book, and passes a book without one.

use crate::memory_book::{Defect, MemoryBook, MemoryProvince};
use crate::nation::Nation;
use std::time::Duration;

const PERSON: &str = "00000000-0000-4000-8000-000000000001";

#[test]
#[ignore = "needs curl"]
fn the_check_names_what_is_wrong() {
    crate::run(async |_| {
        let nation = Nation::start(1).await;
        let province = MemoryProvince::start(&nation, Duration::ZERO).await;
        let pay =
            format!(r#"curl --silent --noproxy '*' --data '{{"person":"{PERSON}"}}' {}/pay"#, province.url);
        let check = ["check", "--account", PERSON, "--pay-command", &pay];
        let defects = [
            (Defect::ForgetsReferences, "/spend books a repeated reference twice"),
            (Defect::IgnoresVersions, "books a call whose expected version the account does not have"),
            (Defect::CutsVersions, "does not store the version as it is"),
            (Defect::ChangesBeforeRefusing, "/freeze refuses a call, and changes the account all the same"),
            (Defect::RemembersRefusals, "does not do a call that it has refused before"),
            (Defect::FreezesTooMuch, "/freeze freezes more than the balance"),
            (Defect::DoublesAmounts, "by the wrong amount"),
            (Defect::PaysFrozenMoney, "the province's own payment spends frozen money"),
            (Defect::ReadsFromAStaleCopy, "does not store the version as it is"),
        ];
        for (defect, words) in defects {
            let mut book = MemoryBook::default();
            book.defect = Some(defect);
            book.open(PERSON, 10_000);
            *province.book.lock() = book;
            province.expect(&check, 8, words).await;
        }

        *province.book.lock() = MemoryBook::default();
        province.expect(&check, 2, "the book has no such account").await;
        province.book.lock().open(PERSON, 10_000);
        province.expect(&["check"], 0, "calls: NOT EXAMINED").await;
        province.expect(&["check", "--account", PERSON, "--pay-command", "true"], 2, "pays nothing").await;
        province.expect(&check, 0, "the province's own payment does not take it").await;
        province.await_balance(PERSON, 9_999, 0).await;
    });
}
