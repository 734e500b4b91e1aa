//! Reads the lines of the input as transactions.

use super::keys::{LineKey, LineKeys};
use crate::json;
use client::v1::Transaction;
use client::v1::transaction::Call;
use client::{Prepared, RequestId};
use encoding_rs::UTF_8;
use node::wire::json::Malformed;
use proto::text;
use spreadsheet::text::{TextReader, is_blank};
use std::io::{self, BufRead, BufReader, Read};
use tokio::sync::mpsc;

/// The longest valid line. A transaction has a few hundred bytes.
const MAX_LINE_BYTES: usize = 64 << 10;

const READ_BUFFER_BYTES: usize = 1 << 20;

/// A line of the input.
#[derive(Debug)]
pub struct InputLine {
    /// Its line number, from 1.
    pub number: usize,
    /// Its length. The encoded transaction is shorter.
    pub bytes: usize,
    /// Its transaction, or the reason why it is malformed.
    pub request: Result<LineRequest, Malformed>,
}

/// A transaction to submit.
#[derive(Debug)]
pub struct LineRequest {
    /// The transaction as in the line.
    pub transaction: Transaction,
    /// Identifies the transaction within the file. None if the line has a request id.
    pub key: Option<LineKey>,
}

impl LineRequest {
    /// Encodes the transaction with this request id, or with its own.
    pub fn prepare(&self, request: Option<RequestId>) -> Result<Prepared, Malformed> {
        let mut transaction = self.transaction.clone();
        if let Some(request) = request {
            transaction.request_id = request.to_string();
        }
        Prepared::new(&transaction).map_err(|error| match error {
            client::Error::Malformed { field, problem } => Malformed { field, problem },
            other => Malformed { field: String::new(), problem: other.text() },
        })
    }
}

/// The rule for lines without a request id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MissingIdPolicy {
    /// The id of each line is derived from its key, so that the file can be sent again.
    Derive,
    /// Each line gets a new id: for a dry run, or if no ids can be stored beside the input.
    Fresh,
}

/// Reads all lines. Ends early if the receiver is gone.
pub fn read(
    input: impl Read,
    missing_ids: MissingIdPolicy,
    sender: &mpsc::Sender<InputLine>,
) -> io::Result<()> {
    let mut keys = LineKeys::default();
    let mut input = BufReader::with_capacity(READ_BUFFER_BYTES, TextReader::new(input, UTF_8));
    let mut bytes = Vec::new();
    for number in 1.. {
        bytes.clear();
        let limit = MAX_LINE_BYTES as u64 + 1;
        if (&mut input).take(limit).read_until(b'\n', &mut bytes)? == 0 {
            break;
        }
        let is_complete = bytes.ends_with(b"\n");
        let malformed = |problem| Err(Malformed { field: String::new(), problem });
        let request = if bytes.len() > MAX_LINE_BYTES {
            if !is_complete {
                input.skip_until(b'\n')?;
            }
            malformed(text!("the line is longer than {most} bytes", MAX_LINE_BYTES))
        } else {
            match String::from_utf8_lossy(&bytes).trim_matches(is_blank) {
                // Empty lines are skipped, but they count for the line numbers.
                "" => continue,
                text if text.contains(char::REPLACEMENT_CHARACTER) => {
                    malformed("the line is not UTF-8".into())
                }
                text => parse_line(text, missing_ids, &mut keys),
            }
        };
        if sender.blocking_send(InputLine { number, bytes: bytes.len(), request }).is_err() {
            break;
        }
    }
    Ok(())
}

fn parse_line(
    text: &str,
    missing_ids: MissingIdPolicy,
    keys: &mut LineKeys,
) -> Result<LineRequest, Malformed> {
    let mut transaction: Transaction = json::read(text)?;
    let key = keys.next(&transaction);
    if !transaction.request_id.is_empty() {
        let request = LineRequest { transaction, key: None };
        return request.prepare(None).map(|_| request);
    }
    if needs_request_id(&transaction) {
        let problem = "is missing, so a copy of these lines would book the amount again. Give the line a request_id (a \
                       UUIDv7), or send a bill as revise_bill";
        return Err(Malformed { field: "request_id".into(), problem: problem.into() });
    }
    if missing_ids == MissingIdPolicy::Derive {
        return Ok(LineRequest { transaction, key: Some(key) });
    }
    transaction.request_id = RequestId::fresh().to_string();
    Ok(LineRequest { transaction, key: None })
}

/// True if the ledger would book the amount twice under a new id, for lack of a revision or a booking
/// reference. A payment's reference need not be unique, and its bill can be paid again after a refund.
pub fn needs_request_id(transaction: &Transaction) -> bool {
    let is_numbered = matches!(
        transaction.call,
        Some(Call::ReviseBill(_) | Call::BookCredit(_) | Call::DebitAccount(_) | Call::FundQuota(_))
    );
    let has_amount = |call: &serde_json::Value| call.get("amount").is_some();
    let fields = json::to_json_without_defaults(transaction);
    !is_numbered && fields.as_object().is_some_and(|fields| fields.values().any(has_amount))
}

#[cfg(test)]
mod tests {
    use super::*;
    use spreadsheet::testing::check_text;

    const CREDIT: &str = r#"{"book_credit":{"amount":"1.00","reference":"A"}}"#;

    fn lines(text: &[u8], missing_ids: MissingIdPolicy) -> Vec<InputLine> {
        let (sender, mut lines) = mpsc::channel(100);
        read(text, missing_ids, &sender).expect("a text can be read");
        drop(sender);
        std::iter::from_fn(|| lines.try_recv().ok()).collect()
    }

    fn numbers(text: &[u8]) -> Vec<(usize, bool)> {
        let lines = lines(text, MissingIdPolicy::Derive);
        lines.iter().map(|line| (line.number, line.request.is_ok())).collect()
    }

    #[test]
    fn a_bad_line_does_not_stop_the_others_and_keeps_its_number() {
        let mut text = b"{\"tick\":{}}\n\nnonsense\n\xff\xff\n".to_vec();
        text.extend(vec![b'x'; 3 * MAX_LINE_BYTES]);
        text.extend(b"\n{\"request_id\":\"7\",\"tick\":{}}\n{\"tick\":{}}");
        assert_eq!(numbers(&text), [(1, true), (3, false), (4, false), (5, false), (6, false), (7, true)]);
        assert_eq!(
            lines(&text, MissingIdPolicy::Derive)[4].request.as_ref().unwrap_err().field,
            "request_id"
        );
    }

    #[test]
    fn lines_are_read_as_windows_writes_them() {
        let text = "{\"tick\":{}}\r\n\r\n{\"tick\":{}}\r\n\u{1a}";
        let all = [(1, true), (3, true)];
        assert_eq!(numbers(text.as_bytes()), all);
        let marked = format!("\u{feff}{text}");
        assert_eq!(numbers(marked.as_bytes()), all);
        let utf16 = |bytes: fn(u16) -> [u8; 2]| marked.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
        assert_eq!(numbers(&utf16(u16::to_le_bytes)), all);
        assert_eq!(numbers(&utf16(u16::to_be_bytes)), all);
        assert_eq!(numbers(text.replace("\r\n", "\r").as_bytes()), all, "as an old Mac writes them");
    }

    #[test]
    fn transactions_are_the_same_however_they_were_saved() {
        let text = "{\"book_credit\":{\"amount\":\"1.00\"}}\n{\"tick\":{}}\n{\"register_institution\":{\"code\":\"x\"}}\n";
        check_text("submit", text, &|bytes| {
            let read = lines(bytes, MissingIdPolicy::Derive)
                .into_iter()
                .map(|line| line.request.map(|line| line.transaction));
            let read: Vec<_> = read.collect();
            if let Some(Err(error)) = read.first() {
                return Err(error.problem.to_string());
            }
            if read.is_empty() { Err("there is no line".into()) } else { Ok(format!("{read:?}")) }
        });
    }

    #[test]
    fn an_amount_needs_a_number_that_the_ledger_takes_once() {
        for (text, is_taken) in [
            (r#"{"settle":{"amount":"1.00","reference":"T-1"}}"#, false),
            (r#"{"credit_account":{"amount":"1.00"}}"#, false),
            (r#"{"refund":{"amount":"1.00"}}"#, false),
            (r#"{"request_id":"019b2a3c-4d5e-7f60-8123-456789abcdef","refund":{"amount":"1.00"}}"#, true),
            (r#"{"settle":{"amount":"1.00","bill":"B-1"}}"#, false),
            (r#"{"revise_bill":{"amount":"1.00","bill":"B-1","revision":1}}"#, true),
            (CREDIT, true),
            (r#"{"tick":{}}"#, true),
        ] {
            for missing_ids in [MissingIdPolicy::Derive, MissingIdPolicy::Fresh] {
                let request = &lines(text.as_bytes(), missing_ids)[0].request;
                let field = request.as_ref().err().map(|error| error.field.as_str());
                assert_eq!(field, (!is_taken).then_some("request_id"), "{text}");
            }
        }
    }

    #[test]
    fn each_line_of_standard_input_gets_another_id() {
        let lines = lines(format!("{CREDIT}\n{CREDIT}").as_bytes(), MissingIdPolicy::Fresh);
        let id = |line: &InputLine| {
            line.request.as_ref().expect("good").prepare(None).expect("an id").request_id()
        };
        assert_ne!(id(&lines[0]), id(&lines[1]));
    }

    #[test]
    fn equal_lines_are_as_many_transactions() {
        let text = format!("{CREDIT}\n{CREDIT}\n");
        let keys = |text: &str| -> Vec<Option<LineKey>> {
            let lines = lines(text.as_bytes(), MissingIdPolicy::Derive);
            lines.into_iter().map(|line| line.request.expect("good").key).collect()
        };
        let found = keys(&text);
        assert!(found[0].is_some() && found[0] != found[1]);
        assert_eq!(keys(&text.replace(':', " : ")), found, "spaces do not matter");
        assert_eq!(keys(&format!("\n{text}")), found, "nor does the line's number");
    }
}
