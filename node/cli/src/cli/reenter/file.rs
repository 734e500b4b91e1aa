//! Parses a till export into the rows to re-enter.

use crate::cli::till_rows::{self, FAMILY_AID_COLUMN};
use crate::cli_error::CliError;
use crate::progress::TerminalObserver;
use client::Yuan;
use gateway::PersonKey;
use gateway::reentry::TillRow;
use ledger::Stamp;
use load::kinds::{self, PERSON};
use load::{Rows, Table, TableOptions};
use spreadsheet::text::{self, BEIJING, parse_day};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::path::Path;
use std::time::UNIX_EPOCH;

/// The rows with aid, in the order of time.
#[derive(Debug)]
pub(super) struct TillFile {
    pub rows: Vec<TillRow>,
    /// The hospitals in the file, each with its earliest export time. A hospital without aid is listed
    /// through a row of zeros.
    pub institutions: BTreeMap<String, Stamp>,
}

impl TillFile {
    pub fn read(path: &Path, key: &PersonKey, no_family_aid: bool) -> Result<TillFile, CliError> {
        let table = Table::open(
            path,
            &kinds::TILL_ROWS,
            TableOptions::for_lookups(Some(key.clone())),
            &TerminalObserver,
        )?;
        table.check_not_truncated()?;
        let refuse = |cause| Err(table.read_error(cause));
        if !no_family_aid && !table.header().has(FAMILY_AID_COLUMN) {
            return refuse(tr!(
                "the platform may have paid some of this aid itself; add the column family_aid_pay, or --no-family-aid"
            ));
        }
        let mut rows = Vec::new();
        let mut institutions = BTreeMap::new();
        let mut cancelled_without_aid = HashSet::new();
        let mut flagged = Vec::new();
        let mut has_settlements = false;
        let mut has_decimals = false;
        table.for_each(|row| {
            if row.text("acct_mulaid_pay").is_empty() {
                return Err(row.cell_error(
                    "acct_mulaid_pay",
                    &tr!("it is empty; export the row again, with 0 if it has no aid"),
                ));
            }
            has_settlements |= !row.text("setl_id").is_empty();
            let aid = till_rows::ledger_aid_fen(row)?;
            if aid != 0 {
                has_decimals |= row.text("acct_mulaid_pay").contains('.');
                let read = read_row(row, aid)?;
                if till_rows::has_refund_flag(row)? && read.cancels.is_none() && !read.is_void {
                    flagged.push((row.line(), read.setl_id.clone()));
                }
                rows.push(read);
            } else if row.text("vali_flag") == "1" && row.text("init_setl_id") != row.text("setl_id") {
                // Nothing is entered from a row without aid, so it may be incomplete.
                cancelled_without_aid.insert(row.text("init_setl_id").into_owned());
            }
            if let Some(time) = row.exported_at()?.filter(|_| !row.text("fixmedins_code").is_empty()) {
                let time = Stamp(time.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() as u64);
                let oldest = institutions.entry(row.text("fixmedins_code").into_owned()).or_insert(time);
                *oldest = time.min(*oldest);
            }
            Ok(())
        })?;

        if institutions.is_empty() {
            return refuse(tr!(
                "it names no hospital; one without aid sends a row with fixmedins_code, exported_at, and amounts of 0"
            ));
        }
        if rows.is_empty() && has_settlements {
            return refuse(tr!(
                "none of its settlements has aid, as in the platform's own rows; export those of the till. A hospital without aid sends one row with amounts of 0, and no setl_id"
            ));
        }
        if !rows.is_empty() && !has_decimals {
            return refuse(tr!(
                "all its aid is in whole numbers, which may be fen; write it in yuan with two decimals, as 150.00, and in a workbook as text"
            ));
        }
        let cancelled: HashSet<&String> =
            rows.iter().filter_map(|row| row.cancels.as_ref()).chain(&cancelled_without_aid).collect();
        if let Some((line, _)) = flagged.iter().find(|(_, bill)| !cancelled.contains(bill)) {
            return refuse(tr!(
                "line {line} has the flag of a refund, but names no settlement in init_setl_id, and no other row cancels it",
                line
            ));
        }
        for row in rows.iter_mut().filter(|row| row.cancels.is_none() && !row.is_void) {
            row.is_paid_out = cancelled_without_aid.contains(&row.setl_id);
        }
        sort_by_time(&mut rows);
        Ok(TillFile { rows, institutions })
    }
}

/// Sorts the rows by time. Ties keep the file's order, except that a cancellation never precedes its
/// settlement.
fn sort_by_time(rows: &mut [TillRow]) {
    rows.sort_by_cached_key(|row| (row.day.clone(), row.time.clone()));
    let mut cancellations = HashMap::new();
    for index in 0..rows.len() {
        if let Some(bill) = &rows[index].cancels {
            cancellations.entry(bill.clone()).or_insert(index);
        } else if let Some(earlier) = cancellations.remove(&rows[index].setl_id) {
            rows.swap(earlier, index);
        }
    }
}

/// Reads a row that has this much `aid` from the ledger, in fen.
fn read_row(row: &Rows, aid: i128) -> Result<TillRow, String> {
    let required = |name| row.filled(name).map(|name| row.text(name).into_owned());
    let setl_id = required("setl_id")?;
    let original = if aid < 0 { required("init_setl_id")? } else { row.text("init_setl_id").into_owned() };
    let cancels = Some(original).filter(|original| aid < 0 || !original.is_empty() && *original != setl_id);
    row.filled("vali_flag")?;
    row.filled("exported_at")?;
    let is_void = row.is_void()?;
    let mut person = String::new();
    if cancels.is_none() && !is_void {
        row.filled(PERSON.kind)?;
        person = row.person(PERSON)?.to_string();
    }
    let (day, time) = row.read("setl_time", || tr!("a time such as 2027-01-05 02:00:00"), parse_time)?;
    let aid = u64::try_from(aid.abs()).ok().and_then(Yuan::from_fen);
    Ok(TillRow {
        institution: required("fixmedins_code")?,
        msgid: required("medins_setl_id")?,
        psn_no: required("psn_no")?,
        aid: aid.ok_or_else(|| {
            row.invalid_cell_error("acct_mulaid_pay", &tr!("an amount in yuan, such as 1234.50"))
        })?,
        classes: ["insutype", "clr_type", "clr_optins"].map(|name| row.text(name).into_owned()),
        setl_id,
        cancels,
        is_void,
        is_paid_out: false,
        person,
        day,
        time,
    })
}

/// Reads a day and a time, and returns those of Beijing. The time has only the parts that are certain.
fn parse_time(text: &str) -> Option<(String, String)> {
    let Some(time) = text::parse_time(text) else {
        // With a word such as PM in it, only the day is certain.
        return Some((parse_day(text.split([' ', 'T']).next()?)?, String::new()));
    };
    let time = BEIJING.to_datetime(time);
    // A spreadsheet leaves out the seconds.
    let format = if time.second() == 0 { "%H:%M" } else { "%H:%M:%S" };
    Some((time.date().to_string(), time.strftime(format).to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A row that ends with `|` has the flag of a refund.
    fn read(rows: &str) -> Result<Vec<TillRow>, String> {
        let headings = "fixmedins_code,setl_id,init_setl_id,vali_flag,medins_setl_id,psn_no,psn_cert_type,certno,\
            acct_mulaid_pay,insutype,clr_type,clr_optins,setl_time,exported_at,refd_setl_flag";
        let table = format!(
            "{headings}\n{}",
            rows.replace('\n', ",2026/10/4 8:00\n").replace("|,2026/10/4 8:00", ",2026/10/4 8:00,1")
        );
        let key = PersonKey::new("made-up-key");
        crate::golden::with_file(table.as_bytes(), |path| TillFile::read(path, &key, true))
            .map(|file| file.rows)
    }

    #[test]
    fn rows_with_aid_come_in_the_order_of_time() {
        let rows = read(
            "H1,C1,S1,1,M3,N1,,,-5.00,390,11,410100,2026-10-03 10:00:00\n\
             H1,S1,,1,M2,N1,01,TEST-ID-1,5.00,390,11,410100,2026-10-03 10:00:00\n\
             H1,S9,,1,M9,N2,01,****,0.00,390,11,410100,\n\
             H1,S0,S0,0,M1,N1,,,7,390,11,410100,2026/10/3 9:59\n",
        );
        let rows = rows.expect("rows");
        let rows: Vec<_> =
            rows.iter().map(|row| (&*row.setl_id, row.cancels.as_deref(), row.is_void)).collect();
        assert_eq!(rows, [("S0", None, true), ("S1", None, false), ("C1", Some("S1"), false)]);
    }

    #[test]
    fn a_file_in_fen_or_from_the_platform_is_refused() {
        let with_aid = |setl_id, aid| {
            read(&format!("H1,{setl_id},,1,M,N,01,TEST-ID-1,{aid},390,11,410100,2026-10-03\n"))
        };
        assert!(with_aid("S1", "450").expect_err("it may be 4.50").contains("may be fen"));
        assert!(with_aid("S1", "0.00").expect_err("the till may have aid").contains("platform's own rows"));
        assert!(with_aid("S1", "450.00").is_ok() && with_aid("", "0").is_ok());
    }

    #[test]
    fn a_flagged_row_is_a_settlement_only_if_the_file_cancels_it() {
        let flagged = "H1,S1,,1,M1,N1,01,TEST-ID-1,5.00,390,11,410100,2026-10-03 10:00:00|\n";
        assert!(read(flagged).expect_err("it may be a refund").contains("init_setl_id"));
        let cancellation = "H1,C1,S1,1,M2,N1,,,5.00,390,11,410100,2026-10-03 10:01:00|\n";
        let rows = read(&[flagged, cancellation].concat()).expect("rows");
        assert_eq!(rows.iter().map(|row| row.cancels.as_deref()).collect::<Vec<_>>(), [None, Some("S1")]);
    }

    #[test]
    fn an_unclear_row_is_named_without_its_number() {
        for (row, column) in [
            ("S1,,1,M,N,01,4101**1234,5", "certno"),
            ("7001.0,,1,M,N,01,TEST-ID-1,5", "setl_id"),
            ("410100270109121000,,1,M,N,01,TEST-ID-1,5", "setl_id"),
            ("C1,,1,M,N,,,-5", "init_setl_id"),
            ("S1,,,M,N,,,5", "vali_flag"),
            ("S1,,1,M,N,01,TEST-ID-1,", "acct_mulaid_pay"),
        ] {
            let error = read(&format!("H1,{row},390,11,410100,2026-10-03\n")).expect_err(row);
            assert!(
                error.starts_with("line 2") && error.contains(column) && !error.contains("1234"),
                "{error}"
            );
        }
    }
}
