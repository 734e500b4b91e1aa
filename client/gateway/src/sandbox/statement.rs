//! 3201, 3202, 9101 and 9102: a hospital compares its payments with those of the ledger (对总账、对明细账、 文件上传下载).
//!
//! A cancelled payment has two rows. A reversed one has none, because the hospital does not know that it
//! was done.

use super::{AREA, Context};
use crate::archive::{self, Archive, Packer};
use crate::book::{self, BookRow};
use crate::budget::Reservation;
use crate::clock;
use crate::error::GatewayError;
use crate::fields::{Fields, yuan};
use crate::ids;
use crate::message::{Charset, Output, Quirks};
use crate::payment::fen;
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::{BTreeMap, VecDeque};

/// The number of files that are kept. The oldest one is evicted first.
const MAX_FILES: usize = 20;
/// The maximum total size of the stored files.
const MAX_STORED_BYTES: usize = 128 << 20;
/// The memory of a row that was read, apart from its text.
const ROW_BYTES: usize = 512;

/// A payment or a refund as the hospital knows it. Amounts of refunds are above zero.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Row {
    setl_id: String,
    mdtrt_id: String,
    psn_no: String,
    msgid: String,
    is_refund: bool,
    total: i64,
    fund: i64,
    /// `acct_pay`.
    account: i64,
}

impl Row {
    /// Converts a row of the ledger. A refund has no fee of its own, because it returns that of its payment.
    fn of(BookRow { row, refunded, own, aid }: &BookRow, quirks: Quirks) -> Row {
        let amount = row.parts.as_ref().map_or("", |parts| &parts.amount);
        let fen = |amount: &str| fen(amount.trim_start_matches('-'));
        let position = if row.is_refund { &row.refund } else { &row.payment };
        let (total, fund) = match refunded {
            Some(payment) => (&payment.total, &payment.fund),
            None => (&row.total, &row.fund),
        };
        Row {
            setl_id: ids::settlement(AREA, position).unwrap_or_default(),
            mdtrt_id: row.bill.split('/').next().unwrap_or_default().to_owned(),
            psn_no: String::new(),
            msgid: row.reference.clone(),
            is_refund: row.is_refund,
            total: fen(total.as_deref().unwrap_or(amount)),
            fund: fund.as_deref().map_or(0, fen),
            account: quirks.account(*own, *aid),
        }
    }

    /// Parses a line of the hospital's file: seven or eight tab-separated columns.
    fn read(line: &str) -> Result<Row, GatewayError> {
        let columns: Vec<&str> = line.split('\t').map(str::trim).collect();
        let [setl_id, mdtrt_id, psn_no, total, fund, account, refunded, ..] = columns[..] else {
            return Err(GatewayError::refused(format!(
                "明细文件每行应有 7 或 8 列，以制表符分隔，本行有 {} 列",
                columns.len()
            )));
        };
        let amount = |name: &str, text: &str| {
            let text = if text == "null" { "" } else { text };
            Fields::default().with(name, text).fen(name).map(i64::abs)
        };
        Ok(Row {
            setl_id: setl_id.to_owned(),
            mdtrt_id: mdtrt_id.to_owned(),
            psn_no: psn_no.to_owned(),
            msgid: String::new(),
            is_refund: book::is_set(refunded),
            total: amount("medfee_sumamt", total)?,
            fund: amount("fund_pay_sumamt", fund)?,
            account: amount("acct_pay", account)?,
        })
    }

    fn agrees(&self, theirs: &Row) -> bool {
        let parts = |row: &Row| (row.total, row.fund, row.account, row.is_refund);
        parts(self) == parts(theirs)
    }

    /// The line of the answer.
    fn line(&self, result: &str, memo: &str) -> String {
        let text = |text: &str| if text.is_empty() { "null".to_owned() } else { text.to_owned() };
        let columns = [
            text(&self.psn_no),
            text(&self.mdtrt_id),
            text(&self.setl_id),
            text(&self.msgid),
            result.to_owned(),
            if self.is_refund { "1" } else { "0" }.to_owned(),
            text(memo),
            yuan(self.total),
            yuan(self.fund),
            yuan(self.account),
        ];
        columns.join("\t") + "\n"
    }
}

/// The rows of the ledger for the days and kinds of a request.
async fn ours(context: &Context<'_>, data: &Fields) -> Result<Vec<Row>, GatewayError> {
    // One agency clears all settlements here.
    if data.text("setl_optins").is_some_and(|agency| agency != AREA) {
        return Ok(Vec::new());
    }
    let rows = book::rows(&context.ledger, data, ["stmt_begndate", "stmt_enddate"]).await?;
    Ok(rows.iter().map(|row| Row::of(row, context.quirks)).collect())
}

/// Sums an amount of rows. Refunds reduce the sum.
fn net_sum(rows: &[Row], amount: fn(&Row) -> i64) -> i64 {
    rows.iter().map(|row| if row.is_refund { -amount(row) } else { amount(row) }).sum()
}

#[derive(Clone, Copy)]
enum Comparison {
    Balanced,
    CentreMore,
    InstitutionMore,
    Differs,
}

impl Comparison {
    fn code(self, quirks: Quirks) -> String {
        let digit = self as u8;
        match (self, quirks.stmt_rslt_as_digit) {
            (_, true) => digit.to_string(),
            (Comparison::Balanced, false) => "000000".into(),
            (_, false) => format!("00010{digit}"),
        }
    }
}

/// Compares the sums. Refunds reduce them, and count as rows.
pub(super) async fn totals(context: &Context<'_>) -> Result<Output, GatewayError> {
    let data = context.request.input(&["data"])?;
    let rows = ours(context, &data).await?;
    let total = net_sum(&rows, |row| row.total);
    let fund = net_sum(&rows, |row| row.fund);
    let account = net_sum(&rows, |row| row.account);
    let theirs = |name: &str| data.fen(name).map(i64::abs);
    let is_balanced = theirs("medfee_sumamt")? == total.abs()
        && theirs("fund_pay_sumamt")? == fund.abs()
        && theirs("acct_pay")? == account.abs()
        && data.required("fixmedins_setl_cnt")?.parse() == Ok(rows.len());
    let (result, text) = match (is_balanced, context.quirks.stmt_rslt_as_digit) {
        // Some hospital programs treat any description text as a failure.
        (true, true) => (Comparison::Balanced, String::new()),
        (true, false) => (Comparison::Balanced, "对总账成功".to_owned()),
        (false, _) => {
            let text = format!(
                "对总账不平：中心端 {} 笔，医疗费总额 {}，基金支付 {}，个人账户支付 {}",
                rows.len(),
                yuan(total),
                yuan(fund),
                yuan(account)
            );
            (Comparison::Differs, text)
        }
    };
    let info = Fields::default()
        .with("setl_optins", data.text("setl_optins"))
        .with("stmt_rslt", result.code(context.quirks))
        .with("stmt_rslt_dscr", text);
    Ok(Output::with("stmtinfo", info))
}

fn read_rows(file: Bytes, reservation: &mut Reservation) -> Result<Vec<Row>, GatewayError> {
    let mut archive = Archive::open(file)?;
    archive.check_size()?;
    let mut lines = archive.lines()?;
    let mut rows = Vec::new();
    let mut memory = 0;
    while let Some(line) = lines.next_line()? {
        let text = Charset::read(line.bytes);
        if !text.trim().is_empty() {
            memory += ROW_BYTES + text.len();
            reservation.grow_to(memory)?;
            rows.push(Row::read(&text)?);
        }
    }
    Ok(rows)
}

/// Compares an uploaded file row by row. The answer names a file with the rows that differ.
pub(super) async fn rows(context: &Context<'_>) -> Result<Output, GatewayError> {
    let data = context.request.input(&["data"])?;
    let file = context.files.get(&context.request.institution, &data.required("file_qury_no")?)?;
    let mut reservation = context.budget.reservation();
    let (rows, _reservation) =
        archive::blocking(move || Ok((read_rows(file, &mut reservation)?, reservation))).await?;
    let mut ours: BTreeMap<String, Row> =
        ours(context, &data).await?.into_iter().map(|row| (row.setl_id.clone(), row)).collect();
    let mut answer = Packer::new("result.txt")?;
    let mut differs = |row: &Row, result: Comparison, memo: &str| {
        answer.write(row.line(&result.code(context.quirks), memo).as_bytes())
    };
    for theirs in rows {
        match ours.remove(&theirs.setl_id) {
            Some(row) if row.agrees(&theirs) => {}
            Some(row) => {
                let row = Row { psn_no: theirs.psn_no, ..row };
                differs(&row, Comparison::Differs, "金额不一致，本行为中心端金额")?;
            }
            None => {
                differs(
                    &theirs,
                    Comparison::InstitutionMore,
                    missing_row_memo(context, &theirs.setl_id).await?,
                )?;
            }
        }
    }
    for row in ours.values() {
        let memo = if row.is_refund {
            "中心端多，医药机构无此撤销：请补记。本行的 msgid 是原结算的"
        } else {
            "中心端多，医药机构无此结算：请用 msgid 冲正（2601）或补记"
        };
        differs(row, Comparison::CentreMore, memo)?;
    }
    let packed = answer.finish()?;
    let until = clock::date_time(context.now + std::time::Duration::from_secs(24 * 60 * 60));
    let info = Fields::default()
        .with("file_qury_no", context.files.add(&context.request.institution, packed))
        .with("filename", "result.zip")
        .with("dld_endtime", until);
    Ok(Output::with("fileinfo", info))
}

/// Explains why a settlement of the hospital is not among the rows.
async fn missing_row_memo(context: &Context<'_>, setl_id: &str) -> Result<&'static str, GatewayError> {
    let payment = match ids::position(setl_id) {
        Some(payment) => context.ledger.payment(&payment).await?,
        None => None,
    };
    Ok(match payment {
        Some(payment) if !payment.reversed => "该结算有效，但不属于本次对账的险种、清算类别或日期",
        _ => "医药机构多，中心端无此结算：请撤销本地记录",
    })
}

/// Accepts a hospital's claim for a period if its totals are right (清算申请).
pub(super) async fn apply(context: &Context<'_>) -> Result<Output, GatewayError> {
    let data = context.request.input(&["data"])?;
    let rows = book::rows(&context.ledger, &data, ["begndate", "enddate"]).await?;
    let rows: Vec<Row> = rows.iter().map(|row| Row::of(row, context.quirks)).collect();
    let sums =
        [("medfee_sumamt", net_sum(&rows, |row| row.total)), ("acct_pay", net_sum(&rows, |row| row.account))];
    for (name, ours) in sums {
        if data.fen(name)? != ours {
            return Err(GatewayError::refused(format!(
                "清算申请失败：{name} 与中心端的 {} 不一致",
                yuan(ours)
            )));
        }
    }
    let id = new_id();
    Ok(Output::with("result", Fields::default().with("clr_appy_evt_id", id)))
}

/// Keeps a file.
pub(super) fn upload(context: &Context<'_>) -> Result<Output, GatewayError> {
    let data = context.request.input(&["fsUploadIn", "data"])?;
    let file =
        data.bytes("in").ok_or_else(|| GatewayError::invalid_field("in", "应为字节数组或 Base64 文本"))?;
    let output = Fields::default()
        .with("file_qury_no", context.files.add(&context.request.institution, file))
        .with("filename", data.text("filename"))
        .with("fixmedins_code", &context.request.institution);
    Ok(Output { output: Some(output), ..Output::default() })
}

/// Returns a file.
pub(super) fn download(context: &Context<'_>) -> Result<Bytes, GatewayError> {
    let data = context.request.input(&["fsDownloadIn", "data"])?;
    context.files.get(&context.request.institution, &data.required("file_qury_no")?)
}

/// A new id of the longest length that the interface allows.
fn new_id() -> String {
    uuid::Uuid::now_v7().simple().to_string()[..30].to_owned()
}

#[derive(Debug)]
struct StoredFile {
    number: String,
    institution: String,
    bytes: Bytes,
}

/// The latest files of all institutions.
#[derive(Debug, Default)]
pub(super) struct StoredFiles(Mutex<VecDeque<StoredFile>>);

impl StoredFiles {
    fn add(&self, institution: &str, file: Vec<u8>) -> String {
        let number = new_id();
        let mut files = self.0.lock();
        files.push_back(StoredFile {
            number: number.clone(),
            institution: institution.to_owned(),
            bytes: file.into(),
        });
        let size = |files: &VecDeque<StoredFile>| files.iter().map(|file| file.bytes.len()).sum::<usize>();
        while files.len() > MAX_FILES || (files.len() > 1 && size(&files) > MAX_STORED_BYTES) {
            files.pop_front();
        }
        number
    }

    fn get(&self, institution: &str, number: &str) -> Result<Bytes, GatewayError> {
        let files = self.0.lock();
        let found = files.iter().find(|file| file.number == number && file.institution == institution);
        found
            .map(|file| file.bytes.clone())
            .ok_or_else(|| GatewayError::refused("未找到该文件：file_qury_no 不正确或已过期"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use fuzz::{Decoded, Format, INPUTS};

    #[test]
    fn fuzz_rows() {
        let line = "410100G00000000013110000\tM1\tP1\t-100.5\t50\t0\t1\tnull\n";
        let format = Format {
            name: "gateway-rows",
            test: "--lib fuzz_rows",
            samples: vec![archive::packed(line.as_bytes()).to_vec(), line.into()],
            dictionary: &[b"PK", b"\t", b"null", b"-0.01"],
            fix_checksums: None,
            inputs: INPUTS,
            memory_per_byte: 0,
        };
        fuzz::run(&format, |bytes| {
            let text = archive::unpacked(bytes.to_vec()).unwrap_or_else(|_| bytes.to_vec());
            let rows = Charset::read(&text).lines().map(Row::read).collect::<Result<Vec<_>, _>>();
            match rows {
                // The columns of an answer have another order, so they are only written.
                Ok(rows) => {
                    rows.iter().for_each(|row| assert!(row.line("000102", "").ends_with('\n')));
                    Decoded::Equivalent(bytes.to_vec())
                }
                Err(error) => Decoded::Refused(format!("{error:?}")),
            }
        });
    }

    #[test]
    fn a_line_is_read_and_compared() {
        let theirs = Row::read("410100G00000000013110000\tM1\tP1\t-100.5\t50\t0\t1\tnull").expect("a row");
        let ours = Row { msgid: "x".into(), ..theirs.clone() };
        assert!(ours.agrees(&theirs) && !ours.agrees(&Row { account: 5050, ..theirs.clone() }));
        assert!(!ours.agrees(&Row { total: 1, ..theirs.clone() }));
        assert_eq!(
            theirs.line("000102", ""),
            "P1\tM1\t410100G00000000013110000\tnull\t000102\t1\tnull\t100.50\t50.00\t0.00\n"
        );
        assert!(Row::read("a\tb").is_err());
    }
}
