//! Refuses a column that is not read, although it may change what the rows mean: that a binding has ended,
//! that somebody has died, or that a part of the quota is used.

use encoding_rs::GB18030;
use spreadsheet::sheet::{Column, ColumnType};
use spreadsheet::{TableReader, is_remark_heading};

/// Chinese and English words that suggest a column about status, validity or ending. An underscore marks a
/// word boundary.
const STATUS_HEADING_WORDS: [&str; 6] = [
    "状态 绑定情况 审核结果 审批结果 通过 启用",
    "有效 无效 失效 作废 删除 撤销 取消 冲正",
    "停用 暂停 停保 停止 中止 终止 解除 解绑 注销 吊销 结束 截止 到期 死亡",
    "status stas _state_ approved active enabled disabled",
    "valid vali_ void delet _del_ delflag cancel revok revers",
    "closed stop suspen terminat releas expir _end_ _ended enddate endtime until death died deceased",
];

/// Fails if an unread column may matter. `columns` are all that the kind reads.
pub(super) fn check_unread_columns(header: &TableReader, columns: &[Column]) -> Result<(), String> {
    let lacking = || columns.iter().filter(|column| !header.has(column.en));
    for heading in header.unread_headings() {
        // A file with hardly any Chinese is valid in both encodings.
        let as_gbk = GB18030.decode(heading.as_bytes()).0;
        let as_utf8 = String::from_utf8_lossy(&GB18030.encode(heading).0).into_owned();
        if let Some(column) =
            lacking().find(|column| column.has_heading(&as_gbk) || column.has_heading(&as_utf8))
        {
            return Err(tr!(
                "the heading {heading:?} is in another encoding. Name it {name}, or save the file as UTF-8",
                heading,
                column.en
            ));
        }

        let words = format!("_{}_", heading.to_lowercase().replace([' ', '-', '.'], "_"));
        let has_any = |clues: &[&str]| {
            clues.iter().any(|clue| words.contains(clue) || heading.replace(' ', "").contains(clue))
        };
        // Allow a column that only has the display name for a code column.
        let code = heading.strip_suffix("名称").or_else(|| words.strip_suffix("_name_"));
        if is_remark_heading(heading)
            || code.is_some_and(|code| header.columns().any(|column| column.has_heading(code)))
        {
            continue;
        }
        if let Some(column) = lacking().find(|column| has_any(column.clues)) {
            return Err(tr!(
                "the column {heading:?} is not known. Name it {name} if it means that, and remove it otherwise",
                heading,
                column.en
            ));
        }
        if let Some(column) =
            header.columns().find(|column| column.kind == ColumnType::Money && has_any(column.clues))
        {
            return Err(tr!(
                "the column {heading:?} is not read, and may have another amount than {other:?}. Export only the amount that \
                 counts",
                heading,
                header.heading(column.en)
            ));
        }
        if STATUS_HEADING_WORDS.iter().any(|words| has_any(&words.split(' ').collect::<Vec<_>>())) {
            return Err(tr!(
                "the column {heading:?} is not read, and may say that rows have ended. Export the file without it, and let \
                 the query leave such rows out, or give them their status",
                heading
            ));
        }
    }
    Ok(())
}
