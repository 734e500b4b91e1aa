//! The items of an office as a file for auditors, with a row for each transaction.

use crate::catalogue::field_name;
use crate::download::unwritten;
use crate::error::{Error, Result};
use crate::item::{Item, Outdated, Signer, State, Step};
use crate::results::is_refusal;
use crate::store::Search;
use crate::versions::{Replacement, SETTING_KEY_FIELDS};
use crate::workflow::Workflow;
use client::trust::Office;
use ledger::Stamp;
use program::i18n::{chinese, chinese_value, in_chinese};
use program::tr;
use prost_types::Timestamp;
use serde::Deserialize;
use serde_json::Value;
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
use wire::transaction_types::{Field, Form, TRANSACTION_TYPES};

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
    column("复核时间", "approved or rejected at", Id, 21),
    column("未办理原因", "reason of the failure", Typed, 40),
    column("办理内容", "details", Typed, 60),
    column("业务原文", "transaction", Typed, 60),
];

/// The fields of transactions that have a column of their own. All others are in the details.
const FIELDS_IN_COLUMNS: &[&str] = &[
    "amount",
    "file",
    "person",
    "beneficiary",
    "id",
    "donor",
    "relation",
    "payment",
    "institution",
    "month",
    "payer",
    "payee",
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
            items.iter().flat_map(|item| (0..item.steps.len()).map(move |place| row(item, place))).collect();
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

fn row(item: &Item, place: usize) -> Vec<Cell> {
    let step = &item.steps[place];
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
    // A recovery names only its payment, whose donors are in the basis.
    let donors = item.basis.get(place).and_then(|payment| payment["donors"].as_array());
    let donors: Vec<&str> = donors.into_iter().flatten().filter_map(Value::as_str).collect();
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
        if donors.is_empty() { field(&["donor"]) } else { text(donors.join(" ")) },
        cell(Some(&item.masks.values().cloned().collect::<Vec<_>>().join(" "))),
        field(&["relation"]),
        field(&["payment"]),
        field(&["institution"]),
        field(&["month"]),
        field(&["payer"]),
        field(&["payee"]),
        cell(item.note.as_ref().filter(|note| Some(*note) != reference).map(String::as_str)),
        cell(check.and_then(|check| check.note.as_deref())),
        check.map_or(Cell::Blank, |check| text(local_time(check.at).to_string())),
        cell(failure_reason(item, step)),
        cell(Some(in_chinese(|| details(item, step)).as_str())),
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

fn failure_reason<'a>(item: &'a Item, step: &'a Step) -> Option<&'a str> {
    let outdated_by = if item.is_too_old() { Some(Outdated::Age) } else { item.outdated_by };
    match (item.state, outdated_by) {
        (_, Some(Outdated::Age)) => Some("等待时间过长"),
        (_, Some(Outdated::Records)) => Some("有关记录在经办之后有变化"),
        (_, Some(Outdated::Maker)) => Some("经办人已调离该岗位"),
        (State::Rejected, None) => item.check.as_ref()?.note.as_deref(),
        (State::Declined, None) => {
            let application = item.application.as_ref()?;
            if application["state"] == "APPLICATION_STATE_LAPSED" {
                return Some("共济申请已逾期");
            }
            let reason = application["reason"].as_str()?;
            in_chinese(|| chinese_value(reason))
        }
        (_, None) => step.result.as_ref()?["reason_text"]["zh"].as_str(),
    }
}

/// The fields without a column, each with its name. Of a setting, they are its keys, its date and the values
/// that change.
fn details(item: &Item, step: &Step) -> String {
    let (transaction_type, fields) = step.call();
    let versions = item.basis.first().and_then(Value::as_array);
    let replacement =
        item.setting().zip(versions).and_then(|(setting, all)| setting.replacement(fields, all));
    let describe = |field: &Field| -> Option<String> {
        let name = field.path.last()?.as_str();
        if FIELDS_IN_COLUMNS.contains(&name) {
            return None;
        }
        let names_version = SETTING_KEY_FIELDS.contains(&name) || matches!(name, "effective" | "from");
        let words = match &replacement {
            Some(replacement) if !names_version => change_words(field, replacement)?,
            _ => field_words(field, fields)?,
        };
        Some(format!("{}：{words}", field_name(name)))
    };
    let described = TRANSACTION_TYPES.iter().filter(|known| known.name == transaction_type);
    described.flat_map(|known| &known.fields).filter_map(describe).collect::<Vec<_>>().join("；")
}

/// The old and the new value of a field. None if they are the same, or if it only groups other fields.
fn change_words(field: &Field, replacement: &Replacement) -> Option<String> {
    let is_group = matches!(field.form, Form::Presence) && field.oneof.is_none();
    let [old, new] = [&replacement.before, &replacement.after]
        .map(|version| field_words(field, version).unwrap_or_else(|| "无".to_owned()));
    (!is_group && old != new).then(|| format!("{old} → {new}"))
}

/// The value of a field in a message. None if it is absent, or has fields that speak for it.
fn field_words(field: &Field, message: &Value) -> Option<String> {
    let mut value = message;
    for name in &field.path {
        value = &value[name.as_str()];
    }
    let words = match (&field.form, value) {
        (Form::Time, Value::String(time)) => {
            local_time(SystemTime::try_from(time.parse::<Timestamp>().ok()?).ok()?).to_string()
        }
        (Form::Enum(_), Value::String(name)) => {
            chinese_value(name).map_or_else(|| name.clone(), str::to_owned)
        }
        (_, Value::String(words)) => words.clone(),
        (_, Value::Number(number)) => number.to_string(),
        (_, Value::Array(list)) => list.iter().filter_map(Value::as_str).collect::<Vec<_>>().join("、"),
        (_, Value::Bool(false)) => "否".to_owned(),
        (_, Value::Bool(true)) => "是".to_owned(),
        (_, Value::Object(inner)) if inner.is_empty() => "是".to_owned(),
        (_, Value::Object(_) | Value::Null) => return None,
    };
    (!words.is_empty()).then_some(words)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::examples::{clerk, death};
    use crate::item::Check;
    use crate::results;
    use serde_json::json;
    use std::time::Duration;

    fn item_with(transaction: Value) -> Item {
        let mut item = death(&clerk("li"), Duration::ZERO);
        item.steps[0].transaction = transaction;
        item
    }

    /// The cell of an item's first row under an English heading.
    fn cell_under(heading: &str, item: &Item) -> Cell {
        let place = COLUMNS.iter().position(|known| known.en == heading).expect("a column");
        let mut cells = row(item, 0);
        assert_eq!(cells.len(), COLUMNS.len());
        cells.remove(place)
    }

    #[test]
    fn a_recovery_has_its_donors_the_time_of_its_approval_and_the_reason_of_its_failure() {
        let mut item = item_with(json!({"recover": {"payment": "14-0", "file": "JC-1"}}));
        item.basis = vec![json!({"donors": ["first", "second"]})];
        assert_eq!(cell_under("donor", &item), text("first second"));
        assert_eq!(cell_under("reason of the failure", &item), Cell::Blank);

        let at = UNIX_EPOCH + Duration::from_secs(1_800_000_000);
        item.check = Some(Check { checker: item.maker.clone(), at, note: None });
        item.state = State::Refused;
        item.steps[0].result = Some(results::skipped("recover"));
        assert_eq!(cell_under("approved or rejected at", &item), text("2027-01-15 16:00:00"));
        let Cell::Text(reason) = cell_under("reason of the failure", &item) else { panic!("no reason") };
        assert!(reason.contains("退费"), "{reason}");

        item.outdate(Outdated::Maker);
        assert_eq!(cell_under("reason of the failure", &item), text("经办人已调离该岗位"));
    }

    #[test]
    fn the_details_have_the_reason_of_a_dispute_and_the_changes_of_a_setting() {
        let dispute = json!({"month": "2026-10", "reason": "DISPUTE_REASON_COUNTED_TWICE", "file": "YY-1"});
        let item = item_with(json!({"dispute_clearing": dispute}));
        assert_eq!(cell_under("details", &item), text("原因说明：重复计算"));

        let terms =
            json!({"area": "320500", "effective": "2099-03-31T16:00:00Z", "terms": {"floor": "2000.00"}});
        let mut item = item_with(json!({"set_area_terms": terms}));
        let unset = item.setting().and_then(|setting| setting.complete(&json!({}))).expect("a version");
        item.basis = vec![json!([unset])];
        let expected = "统筹区：320500；生效时间：2099-04-01 00:00:00；安全保障基线：0.00 → 2000.00";
        assert_eq!(cell_under("details", &item), text(expected));
    }
}
