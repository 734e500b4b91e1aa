//! Settlements and cancellations as rows of a book, which tills and platforms each keep for themselves.

use crate::deployment::ledger::Role;
use crate::money::{Fen, fen, text, yuan};
use serde_json::{Value, json};
use std::io::{Cursor, Read, Write};
use zip::write::SimpleFileOptions;
use zip::{ZipArchive, ZipWriter};

/// A settlement, or its cancellation with amounts below zero.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    pub setl_id: String,
    /// The settlement that this row cancels.
    pub cancels: Option<String>,
    /// The code of the institution that has sent the message.
    pub code: String,
    pub msgid: String,
    pub psn_no: String,
    pub mdtrt_id: String,
    pub insutype: String,
    pub clr_type: String,
    pub setl_time: String,
    pub total: Fen,
    pub fund: Fen,
    /// `acct_pay`, which contains both kinds of aid.
    pub account: Fen,
    /// The ledger's aid and the platform's own, which share `acct_mulaid_pay`.
    pub aid: Fen,
    pub family_aid: Fen,
    pub cash: Fen,
}

impl Row {
    /// The row as the answer to its message has it.
    pub fn setlinfo(&self) -> Value {
        json!({
            "setl_id": self.setl_id, "medins_setl_id": self.msgid, "psn_no": self.psn_no, "mdtrt_id": self.mdtrt_id,
            "insutype": self.insutype, "clr_type": self.clr_type, "clr_optins": self.code[1..7],
            "setl_time": self.setl_time, "medfee_sumamt": yuan(self.total), "fund_pay_sumamt": yuan(self.fund),
            "acct_pay": yuan(self.account), "acct_mulaid_pay": yuan(self.aid + self.family_aid),
            "family_aid_pay": yuan(self.family_aid), "psn_cash_pay": yuan(self.cash),
        })
    }

    pub fn from_setlinfo(info: &Value, code: &str, cancels: Option<String>) -> Row {
        let field = |name: &str| text(&info[name]).to_owned();
        Row {
            setl_id: field("setl_id"),
            cancels,
            code: code.to_owned(),
            msgid: field("medins_setl_id"),
            psn_no: field("psn_no"),
            mdtrt_id: field("mdtrt_id"),
            insutype: field("insutype"),
            clr_type: field("clr_type"),
            setl_time: field("setl_time"),
            total: fen(&info["medfee_sumamt"]),
            fund: fen(&info["fund_pay_sumamt"]),
            account: fen(&info["acct_pay"]),
            aid: fen(&info["acct_mulaid_pay"]) - fen(&info["family_aid_pay"]),
            family_aid: fen(&info["family_aid_pay"]),
            cash: fen(&info["psn_cash_pay"]),
        }
    }

    /// The number of its bill.
    pub fn bill(&self) -> &str {
        self.cancels.as_ref().unwrap_or(&self.setl_id)
    }

    /// The part from the patient's own account.
    pub fn own(&self) -> Fen {
        self.account - self.aid - self.family_aid
    }

    pub fn day(&self) -> &str {
        &self.setl_time[..10]
    }

    /// The row as a platform has it, which takes the aid for cash.
    pub fn without_aid(&self) -> Row {
        Row { account: self.account - self.aid, cash: self.cash + self.aid, aid: 0, ..self.clone() }
    }

    /// Its line in the file that a hospital sends (9101).
    pub fn upload_line(&self) -> String {
        let Row { setl_id, mdtrt_id, psn_no, .. } = self;
        format!("{setl_id}\t{mdtrt_id}\t{psn_no}\t{}\t{}\n", self.amounts(), u8::from(self.cancels.is_some()))
    }

    /// Its line in the file of differences (9102).
    pub fn difference_line(&self) -> String {
        let Row { setl_id, mdtrt_id, psn_no, msgid, .. } = self;
        let is_refund = u8::from(self.cancels.is_some());
        format!("{psn_no}\t{mdtrt_id}\t{setl_id}\t{msgid}\t1\t{is_refund}\tdiffers\t{}\n", self.amounts())
    }

    fn amounts(&self) -> String {
        [self.total, self.fund, self.account].map(yuan).join("\t")
    }
}

/// True if a row is a settlement that no row has cancelled.
pub fn stands(rows: &[Row], row: &Row) -> bool {
    row.cancels.is_none() && rows.iter().all(|other| other.cancels.as_ref() != Some(&row.setl_id))
}

/// The part that all codes of an institution have in common.
pub fn institution(code: &str) -> &str {
    &code[..11]
}

/// The rows of an institution that a comparison (3201, 3202) is about, under any of its codes. With
/// `REFD_SETL_FLAG` 0, it leaves out the cancellations, and the settlements that they have cancelled.
pub fn selected<'a>(rows: &'a [Row], code: &str, data: &Value) -> Vec<&'a Row> {
    let days = text(&data["stmt_begndate"])..=text(&data["stmt_enddate"]);
    let is_selected = |row: &&Row| {
        institution(&row.code) == institution(code)
            && days.contains(&row.day())
            && data["clr_type"] == row.clr_type
            && data["insutype"] == row.insutype
            && (data["REFD_SETL_FLAG"] != "0" || stands(rows, row))
    };
    rows.iter().filter(is_selected).collect()
}

/// The sums of rows, as 3201 has them.
pub fn sums(rows: &[&Row]) -> [(&'static str, String); 4] {
    let sum = |amount: fn(&Row) -> Fen| yuan(rows.iter().map(|row| amount(row)).sum());
    [
        ("medfee_sumamt", sum(|row| row.total)),
        ("fund_pay_sumamt", sum(|row| row.fund)),
        ("acct_pay", sum(|row| row.account)),
        ("fixmedins_setl_cnt", rows.len().to_string()),
    ]
}

pub fn pack(lines: &str) -> Vec<u8> {
    let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
    archive.start_file("rows.txt", SimpleFileOptions::default()).expect("a file");
    archive.write_all(lines.as_bytes()).expect("written");
    archive.finish().expect("an archive").into_inner()
}

pub fn unpack(archive: &[u8]) -> String {
    let mut archive = ZipArchive::new(Cursor::new(archive)).expect("an archive");
    let mut lines = String::new();
    archive.by_index(0).expect("a file").read_to_string(&mut lines).expect("a text");
    lines
}

/// A settlement or a premium, with the columns that the guide adds.
#[derive(Clone, Debug)]
pub struct AidRow {
    pub issuer: Role,
    pub person: usize,
    /// The kind of treatment, or the premium and its year.
    pub kind: Value,
    pub aid: Fen,
    pub revision: u32,
    pub is_unsent: bool,
    /// For the judge only: the payment that the last answer has named as new.
    pub new_payment: Option<String>,
}

impl AidRow {
    pub fn new(issuer: Role, person: usize, kind: Value) -> AidRow {
        AidRow { issuer, person, kind, aid: 0, revision: 0, is_unsent: false, new_payment: None }
    }
}
