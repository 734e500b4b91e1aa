//! The rule book prints the contract's table of who may replace an insurance.

use super::{in_workspace, read};
use ledger::rules::insurer::{EnrollerRole, Right, Standing, right};

const PAGES: [&str; 2] = ["docs/rules/persons.md", "docs/zh/rules/persons.md"];
const ROWS: [(Standing, [&str; 2]); 5] = [
    (Standing::Provisional, ["provisional", "临时登记"]),
    (Standing::InForce, ["normal, in arrears, frozen", "正常、欠费、冻结"]),
    (Standing::Stopped, ["stopped", "停保"]),
    (Standing::Terminated, ["terminated", "终止"]),
    (Standing::Deceased, ["deceased", "死亡"]),
];
const COLUMNS: [EnrollerRole; 4] =
    [EnrollerRole::Insurer, EnrollerRole::OtherAgency, EnrollerRole::Nation, EnrollerRole::App];

fn words(right: Right) -> [&'static str; 2] {
    match right {
        Right::Nothing => ["no", "不可"],
        Right::OtherKind => ["other kind, same area", "同统筹区换险种"],
        Right::OtherArea => ["other area", "换统筹区"],
        Right::AnyOther => ["other kind or area", "换险种或统筹区"],
        Right::Any => ["any", "均可"],
    }
}

#[test]
fn the_rule_book_has_the_table_of_insurers() {
    for (language, page) in PAGES.into_iter().enumerate() {
        let rows = ROWS.map(|(standing, names)| {
            let cells = COLUMNS.map(|claimant| words(right(standing, claimant))[language]);
            format!("| {} | {} |\n", names[language], cells.join(" | "))
        });
        let table = rows.concat();
        assert!(
            read(&in_workspace(page)).replace("\n  |", "\n|").contains(&table),
            "{page} must have these rows:\n{table}"
        );
    }
}
