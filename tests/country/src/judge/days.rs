//! Every hospital's days balance with its platform: by their sums (3201), and row by row (9101, 3202, 9102).

use super::Finding;
use crate::calendar::add_days;
use crate::country::Country;
use crate::parties::hospital::Hospital;
use crate::parties::rows::{self, Row};
use crate::story::Subject;
use bytes::Bytes;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use time::Date;

pub async fn compare(country: &Country, first: Date) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (index, hospital) in country.hospitals.iter().enumerate() {
        let classes: BTreeSet<_> = hospital.rows.iter().map(|row| (&row.insutype, &row.clr_type)).collect();
        let code = hospital.code();
        for (insutype, clr_type) in classes {
            let mut data = json!({
                "insutype": insutype, "clr_type": clr_type, "setl_optins": code[1..7],
                "stmt_begndate": first.to_string(), "stmt_enddate": country.clock.today().to_string(),
            });
            if let Some(flag) = hospital.refund_flag {
                data["REFD_SETL_FLAG"] = flag.into();
            }
            let comparison = Comparison { country, hospital, first, data };
            if let Err(difference) = comparison.run().await {
                let text = format!("{code} compares {}: {difference}", comparison.data);
                findings.push(Finding { subject: Subject::hospital(index), text });
            }
        }
    }
    findings
}

/// The comparison of one class of rows.
struct Comparison<'a> {
    country: &'a Country,
    hospital: &'a Hospital,
    first: Date,
    data: Value,
}

impl Comparison<'_> {
    async fn run(&self) -> Result<(), String> {
        let rows = rows::selected(&self.hospital.rows, self.hospital.code(), &self.data);
        self.compare_sums(&rows).await?;
        match rows.split_first() {
            Some((left_out, others)) => self.compare_rows(left_out, others).await,
            None => Ok(()),
        }
    }

    /// A row as the gateway counts it in sums. It finds no refund from before the day that precedes the
    /// period.
    fn as_summed(&self, row: &Row) -> Row {
        // Midnight in China, at the beginning of that day.
        let earliest = format!("{}T16:00:00", add_days(self.first, -2));
        match self.hospital.earlier_refunds.get(&row.setl_id) {
            Some(at) if *at < earliest => row.without_aid(),
            _ => row.clone(),
        }
    }

    async fn compare_sums(&self, rows: &[&Row]) -> Result<(), String> {
        let rows: Vec<Row> = rows.iter().map(|row| self.as_summed(row)).collect();
        let mut data = self.data.clone();
        for (name, sum) in rows::sums(&Vec::from_iter(&rows)) {
            data[name] = sum.into();
        }
        let output = self.ask("3201", json!({"data": data})).await?;
        let result = &output["stmtinfo"];
        if result["stmt_rslt"] == "000000" { Ok(()) } else { Err(result["stmt_rslt_dscr"].to_string()) }
    }

    /// Sends all rows but one. The platform must miss just that one, and show it as the till has it.
    async fn compare_rows(&self, left_out: &Row, others: &[&Row]) -> Result<(), String> {
        let file = rows::pack(&others.iter().map(|row| row.upload_line()).collect::<String>());
        let stored = self.ask("9101", json!({"fsUploadIn": {"filename": "rows.zip", "in": file}})).await?;
        let mut data = self.data.clone();
        data["file_qury_no"] = stored["file_qury_no"].clone();
        let compared = self.ask("3202", json!({"data": data})).await?;
        let differences =
            rows::unpack(&self.send("9102", json!({"fsDownloadIn": compared["fileinfo"]})).await?);
        let expected = left_out.difference_line();
        if differences == expected {
            Ok(())
        } else {
            Err(format!("{differences:?} differ, instead of {expected:?}"))
        }
    }

    async fn send(&self, infno: &'static str, input: Value) -> Result<Bytes, String> {
        let message = self.country.message(self.hospital.code(), infno, input);
        self.country.post(self.hospital, &message).await.ok_or(format!("{infno} has no answer"))
    }

    /// The day of the restore, if a gateway sums up a period with it.
    fn restore_in_sums(&self) -> Option<Date> {
        let has_gateway = !self.country.province(self.hospital.area).calls_ledger();
        self.country.restored_on.filter(|day| has_gateway && *day >= self.first)
    }

    /// Returns the output of a message that must be done, with no other warning than that of the restore.
    async fn ask(&self, infno: &'static str, input: Value) -> Result<Value, String> {
        let mut answer: Value = serde_json::from_slice(&self.send(infno, input).await?).expect("JSON");
        let is_warning_right = match self.restore_in_sums().filter(|_| infno != "9101") {
            Some(day) => answer["warn_msg"].as_str().is_some_and(|text| {
                text.starts_with(&format!("共济账本于 {day} 从备份恢复")) && text.ends_with("（3202）")
            }),
            None => answer["warn_msg"].is_null(),
        };
        if answer["infcode"] == 0 && is_warning_right {
            Ok(answer["output"].take())
        } else {
            Err(format!("{infno} is answered with {answer}"))
        }
    }
}
