//! The items of an office as a file for auditors, with a row for each transaction.

use crate::download::unwritten;
use crate::error::{Error, Result};
use crate::item::{Item, Signer, State, Step};
use crate::results::is_refusal;
use crate::store::Search;
use crate::workflow::Workflow;
use client::trust::Office;
use ledger::Stamp;
use program::i18n::{chinese, in_chinese};
use program::tr;
use serde::Deserialize;
use spreadsheet::sheet::ColumnType::{Id, Money, Typed, Words};
use spreadsheet::sheet::{Cell, Column, column, text};
use spreadsheet::yuan;
use statement::data::{LocalTime, Owner};
use statement::list::{List, MAX_ROWS};
use std::iter::from_fn;
use std::path::Path;
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};
use tokio::runtime::Handle;

const COLUMNS: &[Column] = &[
    column("经办时间", "made at", Id, 21),
    column("业务", "transaction type", Words, 18),
    column("办理结果", "outcome", Words, 14),
    column("金额", "amount", Money, 16),
    column("银行流水号", "bank reference", Typed, 24),
    column("案号", "case number", Typed, 24),
    column("经办人", "maker", Typed, 20),
    column("复核人", "approver", Typed, 20),
    column("交易位置", "decision", Id, 12),
    column("业务单号", "item", Id, 38),
    column("经办机构", "office", Id, 9),
    column("参保人", "person", Id, 38),
    column("共济人", "donor", Id, 38),
    column("证件号码", "cards", Typed, 22),
    column("共济关系", "relation", Id, 12),
    column("结算号", "payment", Id, 12),
    column("机构编码", "institution", Id, 15),
    column("月份", "month", Id, 9),
    column("付方", "payer", Id, 9),
    column("收方", "payee", Id, 9),
    column("备注", "note", Typed, 30),
    column("复核意见", "note of the approver", Typed, 30),
    column("业务原文", "transaction", Typed, 60),
];

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Format {
    Csv,
    Xlsx,
}

/// A request for an export.
pub struct Export<Test> {
    pub workflow: Arc<Workflow>,
    pub search: Search,
    pub is_wanted: Test,
    pub office: Office,
    pub format: Format,
}

impl<Test: Fn(&Item) -> bool + Clone + Send + 'static> Export<Test> {
    /// Blocks until the file is written, and returns its name.
    pub fn write(self, dir: &Path) -> Result<String> {
        let mut search = Some(self.search.clone());
        let mut count = 0;
        let mut failure = None;
        let pages = from_fn(|| {
            let page = Handle::current().block_on(self.next_rows(&mut search, &mut count));
            page.unwrap_or_else(|error| {
                failure = Some(error);
                None
            })
        });

        let now = local_time(SystemTime::now());
        let office = Owner::from_code(&self.office.to_string()).map_or("国家".into(), Owner::name);
        let list =
            List { title: "业务台账", subject: format!("{office}　导出于 {now}"), columns: COLUMNS };
        let name = |extension| format!("gongji-items-{}-{}.{extension}", self.office, now.day);
        let (name, written) = match self.format {
            Format::Csv => (name("csv"), list.write_csv(&dir.join(name("csv")), pages.flatten())),
            Format::Xlsx => (name("xlsx"), list.write_workbook(&dir.join(name("xlsx")), pages.flatten())),
        };
        written.map_err(|error| unwritten(error.summary()))?;
        failure.map_or(Ok(name), Err)
    }

    /// The rows of the next page, or none after the last one.
    async fn next_rows(
        &self,
        search: &mut Option<Search>,
        count: &mut u64,
    ) -> Result<Option<Vec<Vec<Cell>>>> {
        let Some(asked) = search.take() else { return Ok(None) };
        let page = self.workflow.store.search(asked.clone(), self.is_wanted.clone()).await?;
        let items = self.workflow.with_answers(page.items).await?;
        let rows: Vec<_> =
            items.iter().flat_map(|item| item.steps.iter().map(|step| row(item, step))).collect();
        *count += rows.len() as u64;
        if *count > MAX_ROWS {
            let text = || tr!("an export has at most {} rows. Choose fewer days", MAX_ROWS);
            return Err(Error::bad_request("EXPORT_TOO_LARGE", text));
        }
        *search = page.next.map(|next| Search { before: Some(next), ..asked });
        Ok(Some(rows))
    }
}

fn local_time(time: SystemTime) -> LocalTime {
    LocalTime::of(Stamp(time.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() as u64))
}

fn row(item: &Item, step: &Step) -> Vec<Cell> {
    let (transaction_type, fields) = step.call();
    let cell = |value: Option<&str>| {
        value.filter(|value| !value.is_empty()).map_or(Cell::Blank, |value| text(value.to_owned()))
    };
    let record = ["relation", "payment", "recovery"].into_iter().find_map(|name| fields[name].as_str());
    let particulars = record.and_then(|id| item.particulars.as_ref()?.get(id));
    // The first of the named fields that is found in the transaction, its party, or the particulars of its
    // record.
    let field = |names: &[&str]| {
        let sources = [fields, &fields["party"]].into_iter().chain(particulars);
        cell(sources.flat_map(|source| names.iter().filter_map(|name| source[name].as_str())).next())
    };
    let signer = |Signer { login, name }: &Signer| text(format!("{name} {login}").trim().to_owned());
    let withdrawn = particulars.and_then(|recovery| recovery["amount"].as_str());
    let amount = step.recovered().or(fields["amount"].as_str()).or(withdrawn).and_then(yuan::parse);
    let reference = item.reference_of(step);
    let check = item.check.as_ref();
    vec![
        text(local_time(item.made_at).to_string()),
        text(format!("{} {transaction_type}", in_chinese(|| chinese(transaction_type)).unwrap_or_default())),
        text(outcome(item, step)),
        amount.map_or(Cell::Blank, Cell::Money),
        cell(reference.map(String::as_str)),
        field(&["file"]),
        signer(&item.maker),
        check.map_or(Cell::Blank, |check| signer(&check.checker)),
        cell(step.decision().as_deref()),
        text(item.id.to_string()),
        text(item.office.to_string()),
        field(&["person", "beneficiary", "id"]),
        field(&["donor"]),
        cell(Some(&item.masks.values().cloned().collect::<Vec<_>>().join(" "))),
        field(&["relation"]),
        field(&["payment"]),
        field(&["institution"]),
        field(&["month"]),
        field(&["payer"]),
        field(&["payee"]),
        cell(item.note.as_ref().filter(|note| Some(*note) != reference).map(String::as_str)),
        cell(check.and_then(|check| check.note.as_deref())),
        text(step.transaction.to_string()),
    ]
}

fn outcome(item: &Item, step: &Step) -> &'static str {
    match (item.state, &step.result) {
        _ if item.is_too_old() => "已失效 outdated",
        (State::Applied, _) => "待本省账簿落实 applied",
        (State::Declined, _) => "本省账簿未落实 declined",
        (_, Some(result)) if is_refusal(result) => "未能办理 refused",
        (_, Some(_)) => "已办理 done",
        (State::Done | State::PartlyDone | State::Refused, None) => "未能办理 refused",
        (State::Draft | State::Waiting, None) => "待复核 waiting",
        (State::Lost, None) => "账本恢复后待重发 lost",
        (State::Unknown, None) => "结果未知 unknown",
        (State::Rejected, None) => "已退回 rejected",
        (State::Withdrawn, None) => "已撤回 withdrawn",
        (State::Outdated, None) => "已失效 outdated",
    }
}
