//! The finance staff of two provinces, a city and a hospital, each with its own certificate. They know
//! nothing but what their sheets say.

use crate::family::{FATHER, HOSPITAL, SUZHOU, ZHENGZHOU, bind, month, populate, today, yuan};
use crate::program::{Secured, gongji};
use crate::single_node::set;
use calamine::{Data, Range, Reader, Xlsx, open_workbook};
use client::v1::{ConfirmRecall, RecallClearing};
use client::{Caller, InstitutionKind};
use rust_xlsxwriter::Workbook;
use serde_json::Value;
use std::collections::BTreeMap;
use std::fs;
use std::time::Duration;

const LUOYANG: &str = "410300";
const CLINIC: &str = "H41030000002";
/// The row of the headings, from 0.
const HEADINGS: usize = 2;

/// Moves to the second day of the next month.
fn next_month(secured: &Secured) {
    set(&secured.cluster.clock, secured.cluster.clock.now().month().next().start().0 + 86_400_000);
}

/// The result of [`spend`].
struct Spending {
    month: String,
    /// The id of the first payment.
    payment: String,
}

/// A month in which Suzhou pays 650.00 in Zhengzhou, and 300.00 in Luoyang. Jiangsu's fund has 400.00.
async fn spend(secured: &Secured) -> Spending {
    close(secured, &month(&secured.cluster)).await;
    let cluster = &secured.cluster;
    let national = secured.cluster.national();
    cluster.done(national.register_area(LUOYANG)).await;
    cluster.done(national.set_area_open(LUOYANG, cluster.now() + Duration::from_secs(60))).await;
    cluster.later(Duration::from_secs(120));
    populate(cluster, yuan("5000.00")).await;
    bind(cluster, yuan("2000.00")).await;
    let henan = cluster.acting_as(Caller::province("41"));
    cluster.done(henan.register_institution(CLINIC, InstitutionKind::Hospital, LUOYANG, true)).await;
    cluster.done(national.adjust_prepayment("32", yuan("400.00"))).await;
    cluster.done(cluster.acting_as(Caller::province("32")).fund_prepayment("32", yuan("400.00"))).await;
    let pay = async |at: &str, amount: &str| {
        let paid =
            cluster.done(cluster.acting_as(Caller::institution(at)).settle(FATHER, at, yuan(amount))).await;
        paid.settled().expect("a payment").payment.clone()
    };
    let first = pay(HOSPITAL, "650.00").await;
    pay(CLINIC, "300.00").await;
    Spending { month: month(cluster), payment: first }
}

async fn close(secured: &Secured, month: &str) {
    next_month(secured);
    secured.cluster.done(secured.cluster.national().close_period(month)).await;
}

/// A workbook that a clerk has built and opened.
struct OpenWorkbook<'a> {
    secured: &'a Secured,
    who: &'static str,
    path: String,
    built: Value,
    sheets: Vec<(String, Range<Data>)>,
}

async fn build<'a>(secured: &'a Secured, who: &'static str, month: &str) -> OpenWorkbook<'a> {
    let out = secured.path(&format!("out-{who}"));
    let built = secured.run(who, &["statement", "build", month, "--out", &out, "-o", "json"]).await.json(0);
    let path = format!("{out}/gongji-{month}-{who}.xlsx");
    let sheets = open_workbook::<Xlsx<_>, _>(&path).expect("a workbook").worksheets();
    OpenWorkbook { secured, who, path, built, sheets }
}

impl OpenWorkbook<'_> {
    /// Finds the cell below a heading, in the first row that has this name. Returns the index of the
    /// sheet, and the row and column.
    fn find_cell(&self, sheet: &str, name: &str, heading: &str) -> (usize, (u32, u32)) {
        let number = self.sheets.iter().position(|(known, _)| known == sheet).expect(sheet);
        let rows: Vec<&[Data]> = self.sheets[number].1.rows().collect();
        let row = rows.iter().position(|row| row[..3].iter().any(|cell| cell == name)).expect(name);
        let column = rows[HEADINGS].iter().position(|cell| cell == heading).expect(heading);
        (number, (row as u32, column as u32))
    }

    fn text(&self, sheet: &str, name: &str, heading: &str) -> String {
        let (number, cell) = self.find_cell(sheet, name, heading);
        self.sheets[number].1.get_value(cell).expect("a cell").to_string()
    }

    /// Amounts in whole yuan.
    fn yuan<const N: usize>(&self, sheet: &str, name: &str, headings: [&str; N]) -> [i64; N] {
        headings.map(|heading| format!("0{}", self.text(sheet, name, heading)).parse().expect("yuan"))
    }

    fn write(mut self, sheet: &str, name: &str, cells: &[(&str, &str)]) -> Self {
        for (heading, text) in cells {
            let (number, cell) = self.find_cell(sheet, name, heading);
            self.sheets[number].1.set_value(cell, Data::String((*text).into()));
        }
        self
    }

    /// Saves the workbook, and has it approved twice. Returns the totals that the second person sees.
    async fn approve(&self) -> Vec<String> {
        let mut book = Workbook::new();
        for (name, cells) in &self.sheets {
            let sheet = book.add_worksheet().set_name(name).expect("a name");
            for (row, column, cell) in cells.used_cells() {
                let written = match cell {
                    Data::Float(number) => sheet.write(row as u32, column as u16, *number),
                    other => sheet.write(row as u32, column as u16, other.to_string()),
                };
                written.expect("written");
            }
        }
        book.save(&self.path).expect("saved");
        let submit = ["statement", "submit", &self.path, "-o", "json"];
        let shown = self.secured.run(self.who, &submit).await.json(0);
        let approve = [&submit[..], &["--approve", shown["code"].as_str().expect("a code")]].concat();
        for result in ["done", "done before"] {
            let sent = self.secured.run(self.who, &approve).await.json(0);
            let mut lines = sent["lines"].as_array().expect("lines").iter();
            assert!(
                lines.all(|line| line["result"] == result) && sent["totals"] == shown["totals"],
                "{sent}"
            );
        }
        let totals =
            shown["totals"].as_array().expect("totals").iter().filter(|total| !total["province"].is_null());
        let fields = ["mark", "direction", "province", "amount", "to_payee", "to_fund"];
        totals.map(|total| fields.map(|field| total[field].as_str().expect("a text")).join(" ")).collect()
    }
}

/// The money that has reached each area and the fund, less what has left it, in yuan.
#[derive(Default)]
struct Bank(BTreeMap<&'static str, i64>);

impl Bank {
    fn wire(&mut self, from: &'static str, to: &'static str, yuan: i64) {
        *self.0.entry(from).or_default() -= yuan;
        *self.0.entry(to).or_default() += yuan;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_month_is_paid_from_the_sheets_alone() {
    const CONFIRM: &[(&str, &str)] = &[("处理", "确认")];
    const ORDERED: [&str; 3] = ["付给收方", "归还预付金", "待双方确认"];
    let secured = Secured::new().await;
    let cluster = &secured.cluster;
    let mut bank = Bank::default();
    let Spending { month: first, payment } = spend(&secured).await;
    close(&secured, &first).await;
    let second = month(cluster);
    cluster
        .done(cluster.acting_as(Caller::institution(HOSPITAL)).refund(&payment).only(yuan("250.00")))
        .await;

    // Henan has the advance, and confirms everything. Jiangsu disputes one line.
    let henan = build(&secured, "41", &first).await;
    for (area, name) in [(ZHENGZHOU, "郑州"), (LUOYANG, "洛阳")] {
        bank.wire("fund", area, henan.yuan("清算", name, ["预付金垫付"])[0]);
    }
    let cover: Vec<String> =
        henan.sheets[0].1.rows().nth(4).expect("Jiangsu").iter().map(Data::to_string).collect();
    assert_eq!(cover[5..9], ["950", "400", "", "550"], "the advance is not outstanding");
    assert_eq!(
        henan.write("付款单", "江苏省", CONFIRM).approve().await,
        ["确认 receivable 32 950.00 0.00 0.00"]
    );
    let dispute = [("处理", "有异议：重复计算"), ("异议案号或银行流水号", "苏医保异[2026]3号")];
    let jiangsu = build(&secured, "32", &first).await;
    assert_eq!(jiangsu.yuan("付款单", "河南省", ORDERED), [0, 0, 950]);
    let jiangsu = jiangsu.write("付款单", "河南省", CONFIRM).write("清算", "河南洛阳", &dispute);
    let totals = ["确认 payable 41 650.00 0.00 0.00", "有异议：重复计算 payable 41 300.00 0.00 0.00"];
    assert_eq!(jiangsu.approve().await, totals);
    let marked = fs::read(&jiangsu.path).expect("a workbook");
    let dispute_text = build(&secured, "41", &first).await.text("清算", "洛阳", "异议内容");
    assert_eq!(dispute_text, "重复计算，案号 苏医保异〔2026〕3号（江苏提出）");
    secured.run("41", &["query", "clearing", &first, "--province", "河南"]).await.done("苏医保异〔2026〕3号");

    // Suzhou pays two equal parts, each from a new workbook with the same name. The fund gets its money
    // first.
    for (reference, to_payee, to_fund) in [("GH-1", 0, 300), ("GH-2", 200, 100)] {
        let sheet = build(&secured, "32", &first).await;
        assert_eq!(sheet.built["kept"].as_array().map(Vec::len), Some(1));
        let fund = sheet.yuan("清算", "河南郑州", ["尚需归还预付金"])[0].min(300);
        bank.wire(SUZHOU, "fund", fund);
        bank.wire(SUZHOU, ZHENGZHOU, 300 - fund);
        let part = [("处理", "部分付款"), ("部分付款金额", "300"), ("异议案号或银行流水号", reference)];
        let totals = sheet.write("清算", "河南郑州", &part).approve().await;
        assert_eq!(totals, [format!("部分付款 payable 41 300.00 {to_payee}.00 {to_fund}.00")]);
    }
    assert_eq!(fs::read(jiangsu.path.replace(".xlsx", "-kept-1.xlsx")).ok(), Some(marked));

    // The dispute is ended, and the rest goes to Henan in one sum. Henan divides it by its own sheet.
    let sheet = build(&secured, "32", &first).await;
    assert_eq!(sheet.yuan("付款单", "河南省", ORDERED), [50, 0, 300]);
    sheet.write("清算", "河南洛阳", CONFIRM).approve().await;
    let sheet = build(&secured, "32", &first).await;
    let henan = build(&secured, "41", &first).await;
    let [to_payee, to_fund, _] = sheet.yuan("付款单", "河南省", ORDERED);
    bank.wire(SUZHOU, "Henan", to_payee);
    bank.wire(SUZHOU, "fund", to_fund);
    for (area, name) in [(ZHENGZHOU, "郑州"), (LUOYANG, "洛阳")] {
        bank.wire("Henan", area, henan.yuan("清算", name, ["尚需付给收方"])[0]);
    }
    let paid = [("处理", "已付款"), ("银行流水号", "GH-3")];
    assert_eq!(
        sheet.write("付款单", "河南省", &paid).approve().await,
        ["已付款 payable 41 350.00 350.00 0.00"]
    );
    assert_eq!(bank.0, [(SUZHOU, -950), (ZHENGZHOU, 650), (LUOYANG, 300), ("Henan", 0), ("fund", 0)].into());

    // The late refund is a debt of the next month, in the other direction.
    close(&secured, &second).await;
    build(&secured, "32", &second).await.write("付款单", "河南省", CONFIRM).approve().await;
    build(&secured, "41", &second).await.write("付款单", "江苏省", CONFIRM).approve().await;
    let sheet = build(&secured, "41", &second).await;
    bank.wire(ZHENGZHOU, SUZHOU, sheet.yuan("付款单", "江苏省", ORDERED)[0]);
    sheet.write("付款单", "江苏省", &paid).approve().await;

    assert_eq!(bank.0, [(SUZHOU, -700), (ZHENGZHOU, 400), (LUOYANG, 300), ("Henan", 0), ("fund", 0)].into());
    for month in [&first, &second] {
        let lines = cluster.client.clearing(month).all().await.expect("lines");
        assert!(!lines.is_empty() && lines.iter().all(|line| line.outstanding == "0.00"), "{lines:?}");
    }
    let fund = secured.run("32", &["query", "fund", "32", "-o", "json"]).await.json(0);
    assert_eq!(fund["fund"]["balance"], "400.00");
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_recalled_payment_is_booked_again_with_the_same_reference() {
    let secured = Secured::new().await;
    let cluster = &secured.cluster;
    let Spending { month, .. } = spend(&secured).await;
    close(&secured, &month).await;
    let [jiangsu, henan] = ["32", "41"].map(|province| cluster.acting_as(Caller::province(province)));
    let amount = "300.00";
    for province in [&jiangsu, &henan] {
        cluster.done(province.confirm_clearing(&month, SUZHOU, LUOYANG, amount)).await;
    }
    let recall = async || {
        let [month, payer, payee, amount] = [&month, SUZHOU, LUOYANG, amount].map(str::to_owned);
        let confirmation = ConfirmRecall { month, payer, payee, amount };
        let ConfirmRecall { month, payer, payee, amount } = confirmation.clone();
        cluster.done(jiangsu.call(RecallClearing { month, payer, payee, amount, file: "YB-9".into() })).await;
        let query = ["query", "clearing", &confirmation.month, "--province", "41"];
        secured.run("41", &query).await.done("Recalls that wait for the payee's confirmation");
        cluster.done(henan.call(confirmation)).await;
    };
    let paid = [("处理", "已付款"), ("异议案号或银行流水号", "GH-1")];
    build(&secured, "32", &month).await.write("清算", "河南洛阳", &paid).approve().await;

    // Each approval must book the payment once: from a new workbook, and then from that same one.
    recall().await;
    let sheet = build(&secured, "32", &month).await.write("清算", "河南洛阳", &paid);
    sheet.approve().await;
    recall().await;
    sheet.approve().await;

    let lines = cluster.client.clearing(&month).all().await.expect("lines");
    let line = lines.iter().find(|line| line.payee == LUOYANG).expect("the line");
    assert_eq!(line.outstanding, "0.00");
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_city_has_its_statement_and_a_hospital_its_month() {
    let secured = Secured::new().await;
    let cluster = &secured.cluster;
    let Spending { month, payment } = spend(&secured).await;
    // Nanjing owes Zhengzhou, too, and Suzhou must not see it.
    let nanjing = "320100";
    let other = "6f9619ff-8b86-4011-b42d-00c04fc96401";
    cluster.done(cluster.national().register_area(nanjing)).await;
    cluster.done(cluster.national().set_area_open(nanjing, cluster.now() + Duration::from_secs(60))).await;
    cluster.later(Duration::from_secs(86_400));
    let agency = cluster.acting_as(Caller::agency(nanjing));
    cluster.done(agency.enrol_person(other, client::Insurance::Employee, nanjing)).await;
    cluster.done(agency.credit_account(other, yuan("90.00"), &month)).await;
    cluster.done(cluster.acting_as(Caller::person(other)).activate_wallet(other)).await;
    let hospital = cluster.acting_as(Caller::institution(HOSPITAL));
    let own = cluster.done(hospital.settle(other, HOSPITAL, yuan("7.00"))).await;
    cluster.done(hospital.refund(&payment).only(yuan("50.00"))).await;

    let file = secured.path("theirs.csv");
    let own = &own.settled().expect("a payment").payment;
    let head = "结算ID,个人负担总金额,个人账户支出,共济支付,现金支付,退费结算标志";
    fs::write(&file, format!("{head}\n{payment},650,0,650,0,0\n{own},7,7,0,0,0\n{payment},50,0,50,0,1\n"))
        .expect("written");
    let reconcile = ["reconcile", "--institution", HOSPITAL, "--month", &month, "--theirs", &file];
    let running = secured.run(HOSPITAL, &[&reconcile[..], &["-o", "json"]].concat()).await.json(0);
    assert!(running["month_over"] == false && running["compared"]["centre"]["rows"] == "3", "{running}");
    assert!(
        running["days"][1]["day"] == today(cluster)
            && running["days"][1]["amounts"]["psn_part_amt"] == "-43.00",
        "{running}"
    );
    close(&secured, &month).await;
    let over = secured.run(HOSPITAL, &reconcile).await.done("607.00").done("balanced");
    assert!(!over.out.contains("not over"), "{over:?}");

    let suzhou = build(&secured, SUZHOU, &month).await;
    let built = &suzhou.built;
    assert!(built["agrees"] == true && built["payable"] == "900.00" && built["movements"] == "3", "{built}");
    assert_eq!(
        suzhou.yuan("清算", "河南郑州", ["清算金额", "尚需付给收方", "尚需归还预付金"]),
        [600, 207, 393]
    );
    assert_eq!(build(&secured, "32", &month).await.built["payable"], "907.00");
    gongji(["statement", "diff", &secured.path("out-320500"), &secured.path("out-32")]).await.done("equal");
    let lines = secured.run(SUZHOU, &["query", "clearing", &month, "--area", SUZHOU]).await.done("207.00");
    assert!(!lines.out.contains(nanjing), "{lines:?}");
    let out = secured.path("refused");
    for (who, scope) in [
        (SUZHOU, ["--area", nanjing]),
        (SUZHOU, ["--province", "32"]),
        ("41", ["--area", SUZHOU]),
        (HOSPITAL, ["--area", ZHENGZHOU]),
    ] {
        let output =
            secured.run(who, &[&["statement", "build", &month, "--out", &out], &scope[..]].concat()).await;
        assert_eq!(output.code, 7, "{who}: {output:?}");
    }
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn recoveries_keep_their_case_numbers_and_lower_nobody_elses_pay() {
    let secured = Secured::new().await;
    let cluster = &secured.cluster;
    let Spending { month: first, payment } = spend(&secured).await;
    close(&secured, &first).await;
    let second = month(cluster);
    for (amount, file) in [("100.00", "YB-2"), ("50.00", "YB-3")] {
        let recovery =
            client::v1::Recover { payment: payment.clone(), amount: Some(amount.into()), file: file.into() };
        cluster.done(cluster.acting_as(Caller::agency(ZHENGZHOU)).call(recovery)).await;
    }
    cluster.done(cluster.acting_as(Caller::institution(CLINIC)).settle(FATHER, CLINIC, yuan("30.00"))).await;
    close(&secured, &second).await;

    let henan = build(&secured, "41", &second).await;
    assert_eq!(henan.text("拨付", HOSPITAL, "追回文号"), "YB-2；YB-3");
    let (_, sheet) = henan.sheets.iter().find(|(name, _)| name == "拨付").expect("the sheet");
    let says_both = |cell: &Data| cell.to_string().contains("叁拾元整；另有机构欠款 150.00 元");
    assert!(sheet.used_cells().any(|(.., cell)| says_both(cell)), "{sheet:?}");
}
