//! Files of the other side, compared with rows of the ledger.

use super::*;
use crate::golden::{fuzz_reader, with_file};
use spreadsheet::testing::check_table;

fn row(id: &str) -> RowIdentity {
    RowIdentity { id: id.into(), ..RowIdentity::default() }
}

fn read(file: &[u8]) -> Result<TheirRows, String> {
    read_with(file, usize::MAX, false)
}

fn read_with(bytes: &[u8], max_rows: usize, aid_only: bool) -> Result<TheirRows, String> {
    with_file(bytes, |path| TheirRows::read(path, max_rows, aid_only))
}

#[test]
fn no_more_rows_are_held_than_the_limit() {
    let file = format!("setl_id,{}\n1-0,1,1,0,0\n2-0,1,1,0,0\n合计,2,2,0,0\n", AMOUNT_COLUMNS.join(","));
    assert_eq!(read_with(file.as_bytes(), 2, false).expect("rows").0.len(), 2);
    let error = read_with(file.as_bytes(), 1, false).expect_err("too many");
    assert!(error.contains("more than 1 rows") && error.contains("--max-rows"), "{error}");
}

#[test]
fn a_chinese_heading_counts_among_english_ones() {
    let file = format!(
        "setl_id,{},定点医药机构编号,退费标志\n1-0,1,0,1,0,H41010000001,1\n",
        AMOUNT_COLUMNS.join(",")
    );
    let rows = read(file.as_bytes()).expect("rows").0;
    assert_eq!((rows[0].institution, rows[0].parts[0]), (Institution::new("H41010000001"), -100));
}

#[test]
fn fuzz_theirs() {
    let list = "setl_id,psn_part_amt,acct_pay,acct_mulaid_pay,psn_cash_pay\n\
                24-0,1000.00,0.00,1000.00,0.00\n27-0,\"1,045.10\",45.10,0.00,0.00\n";
    let label: &[&[u8]] = &[b"\"", b",", b"\n", b"-", b"24-0", b"9999999999999999999999999999999999999.99"];
    fuzz_reader("theirs", "--lib fuzz_theirs", &[list], label, 10_000, 0, |bytes| {
        read(bytes).map(|theirs| drop(theirs.compare(5)))
    });
}

#[test]
fn each_row_comes_to_one_of_four() {
    let file = "\u{feff}结算号 setl_id,acct_pay,acct_mulaid_pay,psn_cash_pay,个人负担 psn_part_amt\r\n\
                \"1-0\t\",1.00,2.00,3.00,6.00\r\n\"9-0\t\",0,0,1,1\r\n2-0,0,1,0,1\r\n10-0,0,0,1,1\r\n";
    let mut comparison = read(file.as_bytes()).expect("rows").compare(3);
    comparison.add_row(row("1-0"), Parts::from_array([600, 100, 200, 300]));
    comparison.add_row(row("2-0"), Parts::from_array([100, 100, 0, 0]));
    comparison.add_row(row("3-0"), Parts::from_array([5, 0, 5, 0]));
    let compared = comparison.finish();
    let results = compared
        .differences
        .iter()
        .map(|difference| (difference.row.id.as_str(), difference.result().code()));
    assert_eq!(results.collect::<Vec<_>>(), [("2-0", 3), ("3-0", 1), ("9-0", 2)]);
    assert_eq!(compared.counts, [1, 1, 2, 1]);
    assert_eq!((compared.differing(), compared.is_balanced()), (4, false));
    assert_eq!((compared.centre.parts.amount, compared.theirs.parts.amount), (705, 900));
}

#[test]
fn the_account_may_contain_the_aid() {
    let file = "setl_id,psn_part_amt,acct_pay,acct_mulaid_pay,psn_cash_pay\n\
                1-0,6,3,2,3\n2-0,6,1,2,3\n3-0,-6,-3,-2,-3\n4-0,2,0,2,2\n";
    let mut comparison = read(file.as_bytes()).expect("rows").compare(9);
    comparison.add_row(row("1-0"), Parts::from_array([600, 100, 200, 300]));
    comparison.add_row(row("2-0"), Parts::from_array([600, 100, 200, 300]));
    comparison.add_row(row("3-0"), Parts::from_array([-600, -100, -200, -300]));
    // The aid was charged again in cash.
    comparison.add_row(row("4-0"), Parts::from_array([200, 0, 200, 0]));
    let compared = comparison.finish();
    let differing: Vec<&str> =
        compared.differences.iter().map(|difference| difference.row.id.as_str()).collect();
    assert_eq!(differing, ["4-0"]);
}

/// The rows that differ. Each row of the ledger has an id, its payment and its aid in fen.
fn differing(rows: &str, ledger: &[(&str, &str, i128)]) -> Vec<String> {
    let headings = "setl_id,psn_part_amt,acct_pay,acct_mulaid_pay,psn_cash_pay,refd_setl_flag,family_aid_pay";
    let mut comparison = read(format!("{headings}\n{rows}").as_bytes()).expect("rows").compare(9);
    for &(id, payment, aid) in ledger {
        comparison
            .add_row(RowIdentity { payment: payment.into(), ..row(id) }, Parts::from_array([aid, 0, aid, 0]));
    }
    let compared = comparison.finish();
    assert_eq!(compared.is_balanced(), compared.differences.is_empty());
    compared.differences.into_iter().map(|difference| difference.row.id).collect()
}

#[test]
fn a_cancelled_settlement_may_have_the_refund_flag() {
    let ledger = [("1-0", "1-0", 200), ("2-0", "1-0", -200)];
    assert!(differing("1-0,2,0,2,0,1,0\n2-0,-2,0,-2,0,1,0\n", &ledger).is_empty());
    assert!(differing("1-0,2,0,2,0,0,0\n2-0,2,0,2,0,1,0\n", &ledger).is_empty());
}

#[test]
fn a_refund_with_a_number_of_its_own_is_found_by_its_settlement() {
    let file = "bill,init_setl_id,psn_part_amt,acct_pay,acct_mulaid_pay,psn_cash_pay\nB-1,\\N,9,0,9,0\nB-2,B-1,-2,0,-2,0\n(2 rows)\n";
    let mut comparison = read(file.as_bytes()).expect("rows").compare(9);
    for fen in [900, -200] {
        let row = RowIdentity { own_ids: [String::new(), "B-1".into()], ..row("1-0") };
        comparison.add_row(row, Parts::from_array([fen, 0, fen, 0]));
    }
    assert!(comparison.finish().is_balanced());
}

#[test]
fn a_bill_is_found_in_its_own_institution() {
    let [first, second] = ["H41020000001", "H41020000002"];
    let differing = |file: [(&str, i32); 2]| {
        let rows = file.map(|(code, yuan)| format!("{code},7001,{yuan},0,{yuan},0\n")).concat();
        let file = format!("fixmedins_code,bill,{}\n{rows}", AMOUNT_COLUMNS.join(","));
        let mut comparison = read(file.as_bytes()).expect("rows").compare(9);
        for (id, code, fen) in [("1-0", first, 100), ("2-0", second, 200)] {
            let paid = RowIdentity {
                payment: id.into(),
                institution: Institution::new(code),
                own_ids: [String::new(), "7001".into()],
                ..row(id)
            };
            comparison.add_row(paid, Parts::from_array([fen, 0, fen, 0]));
        }
        comparison.finish().differing()
    };
    assert_eq!(differing([(second, 2), (first, 1)]), 0);
    assert_eq!(differing([(second, 1), (first, 2)]), 2);
    assert_eq!(differing([(first, 1), (first, 2)]), 2);
}

#[test]
fn a_reversed_bill_is_no_difference() {
    let with = |refund| differing("1-0,1,0,1,0,0,0\n", &[("1-0", "1-0", 100), ("2-0", "2-0", 200), refund]);
    assert!(with(("3-0", "2-0", -200)).is_empty());
    assert_eq!(with(("3-0", "2-0", -150)), ["2-0", "3-0"]);
    assert_eq!(with(("3-0", "0-1", -200)), ["2-0", "3-0"]);
}

#[test]
fn family_aid_is_not_the_aid_of_the_ledger() {
    assert!(differing("1-0,5,NULL,5,0,0,3\n", &[("1-0", "1-0", 200)]).is_empty());
    assert_eq!(differing("1-0,5,0,5,0,0,0\n", &[("1-0", "1-0", 200)]), ["1-0"]);
}

#[test]
fn a_file_that_is_not_understood_says_where() {
    let error = |file: &str| read(file.as_bytes()).expect_err("no");
    assert!(error("setl_id,acct_pay\n1-0,1").contains("no column psn_part_amt"));
    let head = "setl_id,psn_part_amt,acct_pay,acct_mulaid_pay,psn_cash_pay\n";
    assert!(error(&format!("{head}1-0,1,1,0,0\n1-0,1,1,0,0")).contains("line 3: 1-0 appears twice"));
    assert!(error(&format!("{head}1-0,1.001,1,0,0")).contains("column \"psn_part_amt\": write an amount"));
    for lost in ["", "1月22日", "2026-10-01", "2026/10/1", "Jan-22", "4.1E+10", "01-0", "-1-0", "1-0-0"] {
        let error = error(&format!("{head}1-0,1,1,0,0\n{lost},1,1,0,0"));
        assert!(error.starts_with("line 3, column \"setl_id\""), "{error}");
        assert!(error.contains("as text"), "{error}");
    }
}

#[test]
fn only_the_compared_columns_are_needed_and_a_day_may_be_empty() {
    let head = "setl_id,medfee_sumamt,acct_pay,cash_payamt,acct_mulaid_pay,refd_setl_flag\n";
    let aid = |rows: &str| {
        let read = read_with(format!("{head}{rows}").as_bytes(), usize::MAX, true).expect("rows");
        read.compare_aid(10).rows.iter().map(|row| row.parts().aid).collect::<Vec<_>>()
    };
    assert!(aid("").is_empty());
    assert_eq!(aid("1-0,72,36,0,36,0\n2-0,72,36,0,5,1\n"), [3_600, -500]);
    assert_eq!(aid("1-0,-72,0,-72,0,1\n2-0,72,36,0,5,1\n"), [500], "this file has its refunds below zero");
    let error = read(head.as_bytes()).expect_err("the shares are compared");
    assert_eq!(error, "line 1 has no column psn_part_amt, psn_cash_pay");
}

#[test]
fn rows_are_found_by_the_ids_of_the_institution() {
    let paid = |id: &str, own: [&str; 2], fen| {
        let row = RowIdentity { own_ids: own.map(str::to_owned), is_refund: fen < 0, ..row(id) };
        (row, Parts::from_array([fen, 0, fen, 0]))
    };
    let bill = "410000202610030007";
    let message = "H41010000001202610030915000007";
    for (heading, id) in [
        ("结算ID", bill),
        ("msgid", message),
        ("医药机构结算 ID", message),
        ("单据号", bill),
        ("setl_id", "14-7"),
    ] {
        let file = format!(
            "{heading},个人负担总金额,个人账户支出,账户共济支付金额,现金支付金额（元）\n\
             {id},34.74,0.00,34.74,0.00\n"
        );
        let refunded = format!("{file}{id},-34.74,0.00,-34.74,0.00\n");
        let refund_id = if id == "14-7" { "14-9" } else { id };
        let refunded = refunded.replace(&format!("{id},-"), &format!("{refund_id},-"));
        let mut comparison = read(refunded.as_bytes()).expect("rows").compare(9);
        for (row, parts) in [paid("14-7", [message, bill], 3_474), paid("14-9", [message, bill], -3_474)] {
            comparison.add_row(row, parts);
        }
        let compared = comparison.finish();
        assert!(compared.is_balanced(), "{heading}: {compared:?}");
    }
}

#[test]
fn rows_are_the_same_however_they_were_saved() {
    let file = "日期,msgid,psn_part_amt,acct_pay,acct_mulaid_pay,psn_cash_pay\n\
                2026-10-03,H41010000001-0007,1034.74,1000.00,34.74,0.00\n\
                2026-10-03,H41010000001-0008,98.60,8.60,80.00,10.00\n\
                2026-10-04,H41010000001-0009,-8.60,0.00,-8.60,0.00\n";
    check_table("reconcile --theirs", file, &|bytes| {
        let rows = Some(read(bytes)?.0).filter(|rows| !rows.is_empty()).ok_or("the day has no rows")?;
        Ok(format!("{:?}", rows.iter().map(|row| (&row.id, row.parts)).collect::<Vec<_>>()))
    });
}

#[test]
fn a_flag_makes_a_refund_of_an_amount_above_zero() {
    let head = "单据号,个人负担总金额,个人账户支出,共济支付,现金支付,退费结算标志\n";
    let file = format!("{head}B-1,9,0,9,0,0\nB-1,2,0,2,0,1\nB-1,-1,0,-1,0,1\n");
    let mut comparison = read(file.as_bytes()).expect("rows").compare(9);
    for fen in [900, -200, -100] {
        comparison.add_row(
            RowIdentity { own_ids: [String::new(), "B-1".into()], ..row("1-0") },
            Parts::from_array([fen, 0, fen, 0]),
        );
    }
    assert!(comparison.finish().is_balanced());
    let error = read(format!("{head}B-1,9,0,9,0,2\n").as_bytes()).expect_err("no flag");
    assert!(error.starts_with("line 2, column \"退费结算标志\""), "{error}");
}

#[test]
fn refunds_in_parts_may_have_the_id_of_their_payment() {
    for id in ["14-7", "B-2026-17"] {
        let rows = [9, -2, -1, -1].map(|yuan| format!("{id},{yuan},0,0,{yuan}\n")).concat();
        let file = format!("setl_id,{}\n{rows}", AMOUNT_COLUMNS.join(","));
        let mut comparison = read(file.as_bytes()).expect("rows").compare(9);
        for (id, fen) in [("14-7", 900), ("15-0", -100), ("16-0", -200)] {
            let own_ids = [String::new(), "B-2026-17".to_owned()];
            comparison.add_row(
                RowIdentity { payment: "14-7".into(), own_ids, ..row(id) },
                Parts::from_array([fen, 0, 0, fen]),
            );
        }
        let compared = comparison.finish();
        assert_eq!(compared.counts, [3, 0, 1, 0], "{id}: one row is too many");
        assert_eq!(compared.theirs.rows, 4);
    }
}
