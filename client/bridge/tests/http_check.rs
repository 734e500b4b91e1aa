//! `check` names each defect of a book, and passes a book without one.

use crate::memory_book::{Defect, MemoryBook, MemoryProvince};
use crate::nation::Nation;
use std::time::Duration;

const PERSON: &str = "00000000-0000-4000-8000-000000000001";
const CLOSED: &str = "00000000-0000-4000-8000-000000000002";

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
            (Defect::RemembersExcesses, "/spend does not do a call that it has refused before"),
            (Defect::CutsReferences, "all 64 characters"),
            (Defect::CountsInFloats, "by the wrong amount"),
            (Defect::IgnoresApplications, "go below the floor"),
            (Defect::IgnoresApplications, "in the closed account: /freeze accepts"),
            (Defect::IgnoresAreas, "names another area"),
            (Defect::BlocksAllCalls, "in the closed account: /give_back answers ACCOUNT_BLOCKED"),
            (Defect::ReadsFromAStaleCopy, "does not store the version as it is"),
        ];
        let whole =
            [&check[..], &["--floor", "10.00", "--area", "320500", "--closed-account", CLOSED]].concat();
        let install = |defect| {
            let mut book = MemoryBook::default();
            book.defect = defect;
            book.floor = 1_000;
            book.area = Some("320500".into());
            book.open(PERSON, 10_000);
            book.open(CLOSED, 0);
            book.closed.insert(CLOSED.into());
            *province.book.lock() = book;
        };
        for (defect, words) in defects {
            install(Some(defect));
            province.expect(&whole, 8, words).await;
        }
        install(None);
        let output = province.expect(&whole, 0, "they decline applications").await;
        assert!(!output.stdout.contains("NOT EXAMINED"), "{output:?}");
        province.await_balance(CLOSED, 0, 0).await;

        *province.book.lock() = MemoryBook::default();
        province.expect(&check, 2, "the book has no such account").await;
        province.book.lock().open(PERSON, 10_000);
        province.expect(&["check"], 8, "calls: NOT EXAMINED").await;
        province.expect(&["check", "--account", PERSON], 8, "your own payments are NOT EXAMINED").await;
        province.expect(&["check", "--account", PERSON, "--pay-command", "true"], 2, "pays nothing").await;
        province.expect(&check, 8, "add --area").await;
        province.await_balance(PERSON, 9_999, 0).await;
        province.book.lock().area = Some("320500".into());
        province.expect(&[&check[..], &["--area", "320500"]].concat(), 0, "floors: NOT EXAMINED").await;
    });
}
