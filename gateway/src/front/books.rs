//! The books of hospitals contain the aid, and those of the platform do not. So the aid leaves the sums and files
//! that hospitals send, and comes back into what the platform shows.

use super::pay::show_aid;
use super::{Front, Passage, sums};
use crate::archive::ArchivedText;
use crate::book::{self, LOOK_UPS};
use crate::counter::{Counter, Parts, is_standing};
use crate::failure::Failure;
use crate::fields::{Fields, fen_of, yuan};
use crate::ids;
use crate::incidents::{Incident, note};
use crate::upstream::Answer;
use client::v1::Payment;
use futures::{StreamExt, TryStreamExt, stream};
use std::collections::HashMap;

/// The places of columns in a file.
struct Columns {
    setl_id: usize,
    /// `mdtrt_id` and `psn_no`.
    visit: [usize; 2],
    total: usize,
    account: usize,
    is_refund: usize,
    /// 1 if the aid is added, and -1 if it is taken away.
    sign: i64,
}

/// The file that hospitals send (9101).
const SENT: Columns = Columns { setl_id: 0, visit: [1, 2], total: 3, account: 5, is_refund: 6, sign: -1 };
/// The file with the platform's amounts where they differ (9102).
const DIFFERING: Columns = Columns { setl_id: 2, visit: [1, 0], total: 7, account: 9, is_refund: 5, sign: 1 };

impl Front {
    /// Passes the sums of a period (3201, 3202, 3203) without the aid.
    pub(super) async fn sums(&self, passage: &Passage<'_>) -> Result<Answer, Failure> {
        let days = match passage.request.infno.as_str() {
            "3203" => ["begndate", "enddate"],
            _ => ["stmt_begndate", "stmt_enddate"],
        };
        let sum = sums::of(&passage.counter, &passage.data, days).await;
        let sums::Sum { aid, assumed, unanswered } = sum.clone().unwrap_or_default();
        let without_aid = |data: &mut Fields| {
            data.add_fen("acct_pay", -passage.habits().account(0, aid))?;
            data.add_fen("acct_mulaid_pay", -aid)?;
            data.add_fen("cash_payamt", aid)
        };
        let mut answer = self.compare(passage, sum.map(|sum| sum.aid), "data", without_aid).await?;
        if assumed > 0 {
            let text =
                format!("{assumed} 笔共济支付没有平台的险种、清算类别、经办机构或日期，按共济账本的记录计算");
            doubt(passage, &mut answer, "some aid is summed by the ledger's classes and days", &text);
        }
        if unanswered > 0 {
            let text = format!("{unanswered} 笔共济支付的撤销结果未知，未计入：请冲正（2601）该撤销");
            doubt(passage, &mut answer, "the sums leave out cancellations without an answer", &text);
        }
        Ok(answer)
    }

    /// Passes the rows of a period (9101) without the aid. Other files pass as they are.
    pub(super) async fn upload(&self, passage: &Passage<'_>) -> Result<Answer, Failure> {
        let file = passage.request.input(&["fsUploadIn"]).ok().and_then(|sent| sent.bytes("in"));
        let file = file.and_then(|file| ArchivedText::unpack(&file).ok());
        let Some(file) = file.filter(|_| !passage.habits().aid_beside_account) else {
            return self.forward(passage).await;
        };
        let shifted = shift(&passage.counter, &file.text, &SENT).await;
        let aid = shifted.as_ref().map(|shifted| shifted.aid).map_err(Clone::clone);
        let Shifted { text, unclear, .. } = shifted.unwrap_or_default();
        let packed = ArchivedText { text, ..file }.pack()?;
        let without_aid = |sent: &mut Fields| {
            sent.set_bytes("in", &packed);
            Ok(())
        };
        let mut answer = self.compare(passage, aid, "fsUploadIn", without_aid).await?;
        if unclear > 0 {
            doubt(
                passage,
                &mut answer,
                UNCLEAR,
                &format!("{unclear} 行的金额或共济支付无法确定，未扣除共济支付"),
            );
        }
        Ok(answer)
    }

    /// Sends a request without the aid to the platform, or says why the aid is still in it.
    async fn compare(
        &self,
        passage: &Passage<'_>,
        aid: Result<i64, Failure>,
        name: &str,
        change: impl FnOnce(&mut Fields) -> Result<(), Failure>,
    ) -> Result<Answer, Failure> {
        let problem = match aid {
            Ok(0) => return self.forward(passage).await,
            Ok(_) => match passage.rewritten(name, change) {
                Ok(Some((head, body))) => {
                    let sent = self.upstream.forward(&head, body, passage.charset()).await;
                    return sent.map_err(super::not_done);
                }
                Ok(None) => "本网关没有该机构的签名密钥".to_owned(),
                Err(_) => "金额无法读取".to_owned(),
            },
            Err(Failure::Refused { text, .. }) => text,
            Err(Failure::NotSent | Failure::Unknown) => "共济账本暂时无法连接".to_owned(),
        };
        let mut answer = self.forward(passage).await?;
        doubt(
            passage,
            &mut answer,
            "sums or rows pass with the aid in them",
            &format!("对账金额未扣除共济支付：{problem}"),
        );
        Ok(answer)
    }

    /// Shows the platform's amounts with the aid in a file of differing rows (9102).
    pub(super) async fn download(&self, passage: &Passage<'_>, answer: &mut Answer) -> Result<(), Failure> {
        let file = answer.file().and_then(|file| ArchivedText::unpack(file).ok());
        let Some(file) = file.filter(|_| !passage.habits().aid_beside_account) else { return Ok(()) };
        // Without the ledger, the rows show what the platform has paid.
        match shift(&passage.counter, &file.text, &DIFFERING).await {
            Ok(Shifted { text, aid, unclear }) => {
                if aid > 0 {
                    answer.set_file(ArchivedText { text, ..file }.pack()?);
                }
                if unclear > 0 {
                    note(Incident::BooksUncertain, passage.request, UNCLEAR, None);
                }
            }
            Err(failure) => note(
                Incident::BooksUncertain,
                passage.request,
                "rows are shown without their aid",
                Some(&failure),
            ),
        }
        Ok(())
    }

    /// Shows the aid of a settlement or a cancellation (5203).
    pub(super) async fn show(&self, passage: &Passage<'_>, answer: &mut Answer) {
        let Some(info) = answer.output("setlinfo") else { return };
        let Some(setl_id) = info.text("setl_id") else { return };
        // The aid of a settlement that was cancelled has gone back, but was paid at that time.
        let is_cancelled = info.text("refd_setl_flag").is_some_and(|flag| book::is_set(&flag));
        match named(&passage.counter, &setl_id).await {
            Ok(Some(payment)) => {
                if is_standing(&payment)
                    || is_cancelled
                    || payment.cancellations.iter().any(|one| one.confirmed)
                {
                    show_aid(passage, answer, &payment, payment.bill != ids::bill(&setl_id));
                }
            }
            Ok(None) => {}
            Err(_) => doubt(
                passage,
                answer,
                "a settlement is shown without its aid",
                "共济账本暂时无法连接，未显示共济支付",
            ),
        }
    }
}

/// The line in the log for [`Shifted::unclear`].
const UNCLEAR: &str = "some rows pass as they are, because their amounts or their aid cannot be told";

/// Tells the operator and the hospital that the aid in an answer may be wrong.
fn doubt(passage: &Passage<'_>, answer: &mut Answer, what: &'static str, text: &str) {
    note(Incident::BooksUncertain, passage.request, what, None);
    answer.say("warn_msg", text);
}

/// The payment of a settlement or a cancellation with this id of the platform.
async fn named(counter: &Counter, setl_id: &str) -> Result<Option<Payment>, Failure> {
    let id = ids::bill(setl_id);
    let is_it =
        |payment: &Payment| payment.bill == id || payment.cancellations.iter().any(|one| one.number == id);
    // The hospital took cash for a payment that was reversed. Below rule level 5, it may have been cancelled instead.
    let is_known = |payment: &Payment| !payment.reversed || payment.booked_as.is_empty();
    Ok(counter.find(&id).await?.into_iter().find(is_it).filter(is_known))
}

/// A file whose accounts were changed by the aid of each row.
#[derive(Default)]
struct Shifted {
    text: String,
    /// The sum of all changes, without their signs.
    aid: i64,
    /// The number of rows that have aid or may have, and were not changed.
    unclear: usize,
}

/// Changes the accounts in a file by the aid of each row. A row is known by the platform's id.
async fn shift(counter: &Counter, text: &str, columns: &Columns) -> Result<Shifted, Failure> {
    let mut rows: Vec<Vec<String>> =
        text.lines().map(|line| line.split('\t').map(str::to_owned).collect()).collect();
    let amount = |row: &[String], column: usize| match row.get(column)?.trim() {
        "" | "null" => Some(0),
        text => fen_of(text),
    };
    // Rows that the hospital sends without a part of the account have no aid.
    let may_have_aid = |row: &[String]| {
        row.len() > columns.account && (columns.sign > 0 || amount(row, columns.account) != Some(0))
    };
    let asked = rows.iter().enumerate().filter(|(_, row)| may_have_aid(row));
    let asked: Vec<_> = asked.map(|(place, row)| (place, row[columns.setl_id].trim().to_owned())).collect();
    let found = stream::iter(asked).map(async |(place, setl_id)| {
        let payment = named(counter, &setl_id).await?;
        // A refund below rule level 5 has left no id of the platform.
        let is_unnamed = |payment: &Payment| {
            !is_standing(payment) && payment.cancellations.iter().all(|one| one.number.is_empty())
        };
        Ok::<_, Failure>((place, payment.map(|payment| (Parts::from(&payment).aid, is_unnamed(&payment)))))
    });
    let found: Vec<(usize, Option<(i64, bool)>)> = found.buffered(LOOK_UPS).try_collect().await?;
    let is_refund = |row: &[String]| row.get(columns.is_refund).is_some_and(|flag| book::is_set(flag));
    let visit = |row: &[String]| {
        (columns.visit.map(|column| row[column].clone()), amount(row, columns.total).map(i64::abs))
    };
    // The settlements of each visit and fee, with their aid if such a refund has returned it.
    let mut settled: HashMap<_, Vec<Option<i64>>> = HashMap::new();
    for (place, paid) in found.iter().filter(|(place, _)| !is_refund(&rows[*place])) {
        let returned = paid.filter(|(_, is_unnamed)| *is_unnamed).map(|(aid, _)| aid);
        settled.entry(visit(&rows[*place])).or_default().push(returned);
    }
    let mut shifted = Shifted::default();
    for (place, paid) in found {
        let row = &mut rows[place];
        let same = settled.get(&visit(row)).filter(|_| is_refund(row)).map_or(&[][..], Vec::as_slice);
        let aid = match (paid, same) {
            (Some((aid, _)), _) => Some(aid),
            (None, [first, others @ ..]) if others.iter().any(|other| other != first) => None,
            (None, same) => Some(same.first().copied().flatten().unwrap_or(0)),
        };
        match (aid, amount(row, columns.total), amount(row, columns.account)) {
            (Some(0), ..) => {}
            (Some(aid), Some(total), Some(account)) if total != 0 => {
                row[columns.account] = yuan(account + columns.sign * total.signum() * aid);
                shifted.aid += aid;
            }
            _ => shifted.unclear += 1,
        }
    }
    shifted.text = rows.iter().map(|row| row.join("\t") + "\n").collect();
    Ok(shifted)
}
