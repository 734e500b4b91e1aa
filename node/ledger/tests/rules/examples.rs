//! Plays the examples of the rule book against the contract, and compares the tables in both languages.
//!
//! A table after the line `<!-- example: NAME -->` belongs to the file `node/ledger/tests/examples/NAME.txt`.
//! That has commands of the stage, and two more:
//!
//! ```text
//! columns unused:R aid:P     what the table has after its first column
//! row                        the next row of the table shows the ledger as it is now
//! ```
//!
//! A command must succeed, unless it begins with `refused REASON`. [`figure`] lists the kinds of columns. A
//! record that does not exist yet is shown as a dash.

use super::{in_workspace, pages, read};
use crate::stage::Stage;
use crate::stage::names::{area, institution, month, person};
use ledger::query::{bills, relations};
use ledger::{PaymentId, Province, RelationId};
use std::collections::BTreeSet;

/// The figure of a column, in fen. None if its record does not exist.
fn figure(stage: &Stage, column: &str) -> Option<i128> {
    let state = &stage.state;
    let money =
        |name| Some(relations::money(state, state.relations.find(RelationId(stage.position(name).ok()?))?));
    let bill = |name| {
        let payment = state.payments.find(PaymentId(stage.position(name).ok()?))?;
        Some(bills::row(state, bills::last_payment(state, payment)))
    };
    let account = |name| state.persons[state.find_person(person(name))?].account;
    let area = |name| area(name).expect("an area");
    let pair = |of, payer, payee| (month(of).expect("a month"), area(payer), area(payee));
    let fen: u128 = match column.split(':').collect::<Vec<_>>()[..] {
        // The money of a relation.
        ["granted", relation] => money(relation)?.granted.get(),
        ["paid", relation] => money(relation)?.paid.get(),
        ["unused", relation] => money(relation)?.unused.get().into(),
        ["held", relation] => money(relation)?.held.get().into(),
        ["frozen", relation] => money(relation)?.frozen.get(),
        ["returned", relation] => money(relation)?.returned.get(),
        // A bill, by any of its payments.
        ["aid", payment] => bill(payment)?.aid.get().into(),
        ["recovered", payment] => bill(payment)?.recovered.get().into(),
        ["debt", payment] => bill(payment)?.debt.get().into(),
        // An account that the ledger keeps.
        ["available", name] => account(name)?.available.get().into(),
        ["reserved", name] => account(name)?.reserved.get().into(),
        // A month's debt between two areas, its clearing line, and a prepayment fund.
        ["owes", of, payer, payee] => {
            let uses = state.obligations.get(pair(of, payer, payee));
            return Some(uses.into_iter().flatten().map(|obligation| obligation.net()).sum());
        }
        ["advanced", of, payer, payee] => state.lines.get(pair(of, payer, payee))?.advanced.get(),
        ["outstanding", of, payer, payee] => state.lines.get(pair(of, payer, payee))?.outstanding().get(),
        ["fund", province] => state.funds.get(Province::new(province.parse().ok()?)?)?.balance.get().into(),
        // The account of an institution with an area.
        ["unpaid", payer, payee] => {
            return Some(
                state.payee_accounts.get((area(payer), institution(payee).expect("a code")))?.unpaid,
            );
        }
        _ => panic!("there is no column {column}"),
    };
    i128::try_from(fen).ok()
}

/// Whole yuan stand without decimals.
fn yuan(fen: i128) -> String {
    let sign = if fen < 0 { "−" } else { "" };
    let decimals = if fen % 100 == 0 { String::new() } else { format!(".{:02}", fen.abs() % 100) };
    format!("{sign}{}{decimals}", fen.abs() / 100)
}

/// The figures of each row of an example.
fn play(name: &str) -> Vec<Vec<String>> {
    let text = read(&in_workspace(&format!("node/ledger/tests/examples/{name}.txt")));
    let (mut stage, mut columns, mut rows) = (Stage::new(), Vec::new(), Vec::new());
    for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let mut run = |command: &str| stage.run(&[command]).unwrap_or_else(|error| panic!("{name}: {error}"));
        match line.split_once(' ').unwrap_or((line, "")) {
            ("columns", names) => columns = names.split_whitespace().collect(),
            ("row", _) => rows
                .push(columns.iter().map(|column| figure(&stage, column).map_or("–".into(), yuan)).collect()),
            ("refused", rest) => {
                let (reason, command) = rest.split_once(' ').expect("a reason and a command");
                let answer = run(command);
                assert!(answer.starts_with(&format!("refused {reason}")), "{name}: {command}: {answer}");
            }
            _ => {
                let answer = run(line);
                assert!(!answer.contains("refused"), "{name}: {line}: {answer}");
            }
        }
    }
    rows
}

/// The figures of the table with which a text begins.
fn table(text: &str) -> Vec<Vec<String>> {
    let rows = text.trim_start().lines().take_while(|line| line.starts_with('|')).skip(2);
    let figures = |row: &str| {
        row.trim_matches('|').split('|').skip(1).map(|cell| cell.trim().replace(',', "")).collect()
    };
    rows.map(figures).collect()
}

#[test]
fn the_examples_show_what_the_contract_does() {
    let files = std::fs::read_dir(in_workspace("node/ledger/tests/examples")).expect("the examples");
    let files =
        files.map(|file| file.expect("a file").path().file_stem().expect("a name").display().to_string());
    let files: BTreeSet<String> = files.collect();
    let mut wrong = Vec::new();
    for folder in ["docs", "docs/zh"] {
        let mut shown = BTreeSet::new();
        for (page, text) in pages(folder) {
            for example in text.split("<!-- example: ").skip(1) {
                let (name, rest) = example.split_once(" -->").expect("the end of the marker");
                shown.insert(name.to_owned());
                let played = play(name);
                if played.is_empty() || table(rest) != played {
                    wrong.push(format!("{folder}/rules/{page}: {name} must show {played:?}"));
                }
            }
        }
        wrong.extend(files.difference(&shown).map(|name| format!("{folder} lacks the example {name}")));
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
