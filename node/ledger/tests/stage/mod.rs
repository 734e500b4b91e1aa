//! The stage on which test scripts are played: a ledger, names for ids, a clock, and commands.
//!
//! A command is a transaction type and `word=value` arguments. Persons can have any name, and amounts are in
//! fen:
//!
//! ```text
//! insure anna employee suzhou 50000
//! relate r anna bert parent 10000
//! ```
//!
//! These commands prepare a scene or show the state:
//!
//! ```text
//! at 2026-03-01 08:00        sets the clock, in +08:00
//! wait 25h                   moves the clock by ms, s, m, h or d
//! together                   first in a block: all its transactions are one entry
//! world                      genesis, four provinces, six areas (all but jinan open), six institutions
//! insure NAME employee AREA FEN  enrols a person, credits the account and activates the wallet
//! relate R DONOR BENEFICIARY KINSHIP FEN    proposes and accepts a relation, and sets a quota
//! show NAME                  a person, or the record with this name, such as an offer or a payment
//! owed                       all obligations
//! lines, funds, periods, tallies, usages    all clearing lines, prepayment funds, closed months,
//!                            rows of the statistics, and usages of the funds
//! waiting                    all proposals, quotas, offers, holds, releases and transfers with a deadline
//! premiums                   all premiums that were paid
//! calendar YEAR              the holidays and extra working days
//! history NAME               the grants and payments of a person, the newest first
//! bills NAME                 the bills of a person as they stand, as patient and as donor
//! money RELATION             where the money of a relation is
//! lowered RECOVERY           the bill of a recovery if it was lowered since, and the patient's later bills there
//! debts MONTH                the changes of the areas' debts for withdrawn recoveries
//! payees AREA MONTH          the accounts of the institutions, and the bills that were lowered
//! feed NAME                  the parties and postings of the transaction with this name
//! book PROVINCE              what the own book of a province must show
//! movements MONTH            the changes of debts between areas
//! areas NAME RECORD          the areas of a person before the transaction with this name
//! report MONTH, positions MONTH, usage PROVINCE MONTH, reconcile AREA|INSTITUTION DATE    the queries
//! again ID                   sends the transaction with this `id=` again
//! remembered                 the number of remembered answers
//! steps N COMMAND ...        the command N times, without refusal; `{}` in it is the number from 1 to N,
//!                            and `{03}` the same with three digits (`[]` and `[03]` in steps of steps)
//! quietly COMMAND ...        the command, without refusal and without output
//! ```
//!
//! All other commands are requests to the ledger: `set-retired person=anna retired=yes`. `read.rs` reads them
//! by the names of their fields, and finds the usual caller. Each of them has these arguments, too:
//!
//! ```text
//! by=NAME                    the caller, if not the usual one
//! as=NAME                    a name for the record that the request creates
//! id=NAME                    a name for the request id; the same name is the same id
//! age=25h, ahead=2h          the distance of the id's time from now
//! deadline=MOMENT            the last moment for the decision: `now`, `+1d`, `-1s`, `2026-03-01T08:00`
//! ```

#[path = "../fields/mod.rs"]
pub mod fields;

mod bills;
mod list;
pub mod names;
mod print;
pub mod read;
mod show;
mod views;

use ledger::decision::Events;
use ledger::query::feed::EventContext;
use ledger::{
    Answer, At, Caller, Outcome, Position, RequestId, Sender, Senders, Stamp, State, Transaction,
    apply_with_senders, audit,
};
use names::{Result, WORLD, area, duration_ms, institution, parse_moment, person, position};
use std::collections::BTreeMap;
use std::fmt::Write;

/// A ledger with names for its records.
#[derive(Clone)]
pub struct Stage {
    pub state: State,
    /// The sender that is recorded for each decision.
    pub sender: Option<Sender>,
    pub now: Stamp,
    pub index: u64,
    request_count: u64,
    request_ids: BTreeMap<String, RequestId>,
    pub sent: BTreeMap<RequestId, Transaction>,
    /// The positions by name. The id of a record is the position of its transaction.
    pub named: BTreeMap<String, Position>,
    /// The transactions with a name that were done.
    pub done: BTreeMap<Position, (EventContext, Events)>,
    /// All entries so far.
    pub log: Vec<(At, Vec<Transaction>)>,
    /// True between the commands of `steps`. Only the last one is audited.
    skip_audit: bool,
}

/// A transaction, and the name for the record that it creates.
struct NamedTransaction {
    transaction: Transaction,
    name: Option<String>,
}

impl Stage {
    pub fn new() -> Stage {
        Stage {
            state: State::new(),
            sender: None,
            now: parse_moment("2026-03-01", "08:00").expect("a date"),
            index: 0,
            request_count: 0,
            request_ids: BTreeMap::new(),
            sent: BTreeMap::new(),
            named: BTreeMap::new(),
            done: BTreeMap::new(),
            log: Vec::new(),
            skip_audit: false,
        }
    }

    /// Runs the commands of a block, and returns their output.
    pub fn run(&mut self, block: &[&str]) -> Result<String> {
        let mut out = String::new();
        if block.first() == Some(&"together") {
            let pending =
                block[1..].iter().map(|line| self.parse_transaction(line)).collect::<Result<Vec<_>>>()?;
            self.apply_entry(pending, &mut out);
            return Ok(out);
        }
        for line in block {
            self.run_command(line, &mut out).map_err(|error| format!("`{line}`: {error}"))?;
        }
        Ok(out)
    }

    fn run_command(&mut self, line: &str, out: &mut String) -> Result<()> {
        let words: Vec<&str> = line.split_whitespace().collect();
        match words.as_slice() {
            ["at", date, time] => self.now = parse_moment(date, time)?,
            ["wait", duration] => self.now = self.now.plus_ms(duration_ms(duration)?),
            ["world"] => {
                let mut output = String::new();
                let pending =
                    WORLD.iter().map(|line| self.parse_transaction(line)).collect::<Result<Vec<_>>>()?;
                self.apply_entry(pending, &mut output);
                if output.contains("refused") {
                    return Err(output);
                }
            }
            ["insure", person, insurance, area, credit] => {
                self.submit(&format!("enrol-person person={person} insurance={insurance} area={area}"), out)?;
                if *credit != "0" {
                    self.submit(&format!("credit-account person={person} amount={credit}"), out)?;
                }
                self.submit(&format!("activate-wallet person={person}"), out)?;
            }
            ["relate", name, donor, beneficiary, kinship, quota] => {
                let parties = format!("donor={donor} beneficiary={beneficiary} kinship={kinship}");
                self.submit(&format!("propose-relation as={name} {parties}"), out)?;
                self.submit(&format!("accept-relation relation={name}"), out)?;
                if *quota != "0" {
                    self.submit(&format!("set-quota relation={name} amount={quota}"), out)?;
                }
            }
            ["steps", times, ..] => {
                let times: usize = times.parse().map_err(|_| "not a number")?;
                let transaction_type = words[2..].join(" ");
                let outermost = !std::mem::replace(&mut self.skip_audit, true);
                for number in 1..=times {
                    self.run_quietly(&numbered(&transaction_type, number))?;
                }
                self.skip_audit = !outermost;
                if outermost {
                    self.audit(out);
                }
                writeln!(out, "{times} times").expect("strings take text");
            }
            ["quietly", ..] => self.run_quietly(&words[1..].join(" "))?,
            ["again", name] => {
                let sent = self.request_ids.get(*name).and_then(|id| self.sent.get(id));
                let transaction = sent.ok_or("nothing was sent under this id")?.clone();
                self.apply_entry(vec![NamedTransaction { transaction, name: None }], out);
            }
            ["show", name] => show::show(self, name, out)?,
            ["calendar", year] => show::calendar(self, year, out)?,
            [view, rest @ ..] if views::VIEWS.contains(&(*view, rest.len())) => {
                views::view(self, &words, out)?
            }
            [list] if list::LISTS.contains(list) => list::list(self, list, out),
            _ => self.submit(line, out)?,
        }
        Ok(())
    }

    fn run_quietly(&mut self, line: &str) -> Result<()> {
        let mut output = String::new();
        self.run_command(line, &mut output)?;
        if output.contains("refused") { Err(output) } else { Ok(()) }
    }

    fn submit(&mut self, line: &str, out: &mut String) -> Result<()> {
        let pending = self.parse_transaction(line)?;
        // A node keeps a request of a later level out of the log. Before genesis, the level is 0.
        let level = pending.transaction.call.level();
        if level > self.state.rule_level().max(1) {
            writeln!(out, "refused before level {level}").expect("strings take text");
        } else {
            self.apply_entry(vec![pending], out);
        }
        Ok(())
    }

    /// Applies an entry, names its records, audits the state, and describes the result.
    fn apply_entry(&mut self, pending: Vec<NamedTransaction>, out: &mut String) {
        self.index += 1;
        let at = At { index: self.index, stamp: self.now };
        let (transactions, names): (Vec<_>, Vec<_>) =
            pending.into_iter().map(|pending| (pending.transaction, pending.name)).unzip();
        let mut senders = Senders::default();
        senders.push(transactions.len(), self.sender);
        let answers = apply_with_senders(&mut self.state, at, &transactions, &senders);
        for ((answer, name), transaction) in answers.iter().zip(names).zip(&transactions) {
            if let Some(name) = name
                && let Outcome::Done(events) = &answer.outcome
                && !answer.repeated
            {
                self.named.insert(name, answer.position);
                let context = EventContext {
                    position: answer.position,
                    at: self.state.time(),
                    caller: transaction.caller,
                };
                self.done.insert(answer.position, (context, events.clone()));
            }
            self.write_answer(answer, out);
        }
        self.log.push((at, transactions));
        if !self.skip_audit {
            self.audit(out);
        }
    }

    fn audit(&self, out: &str) {
        let audit = audit(&self.state);
        assert!(audit.is_clean(), "{audit}\nafter\n{out}");
    }

    fn write_answer(&self, answer: &Answer, out: &mut String) {
        if answer.repeated {
            write!(out, "again, from {}", answer.position).expect("strings take text");
            self.write_reversed_by(answer.reversed_by, out);
            out.push_str(": ");
        }
        self.write_outcome(&answer.outcome, out);
        if let Some(first) = &answer.first {
            write!(out, "  the first, at {}", first.position).expect("strings take text");
            self.write_reversed_by(first.reversed_by, out);
            out.push_str(": ");
            self.write_outcome(&first.outcome, out);
        }
    }

    fn write_reversed_by(&self, by: Option<Position>, out: &mut String) {
        if let Some(by) = by {
            write!(out, ", reversed at {by}").expect("strings take text");
        }
    }

    fn write_outcome(&self, outcome: &Outcome, out: &mut String) {
        match outcome {
            Outcome::Done(events) => {
                for event in events {
                    writeln!(out, "{}", print::event(self, event)).expect("strings take text");
                }
            }
            Outcome::Refused(refusal, hint) => {
                let refusal = print::refusal(self, *refusal, hint.as_ref());
                writeln!(out, "{refusal}").expect("strings take text")
            }
        }
    }

    fn parse_transaction(&mut self, line: &str) -> Result<NamedTransaction> {
        let mut words = line.split_whitespace();
        let transaction_type = words.next().ok_or("an empty line")?;
        let mut args = BTreeMap::new();
        for word in words {
            let (name, value) = word.split_once('=').ok_or_else(|| format!("`{word}` is not word=value"))?;
            args.insert(name, value);
        }
        let time = match (args.remove("age"), args.remove("ahead")) {
            (Some(age), _) => self.now.0 - duration_ms(age)?,
            (None, Some(ahead)) => self.now.0 + duration_ms(ahead)?,
            (None, None) => self.now.0,
        };
        let request = self.request_id(args.remove("id"), time);
        let by = args.remove("by").map(|by| self.parse_caller(by)).transpose()?;
        let not_after = args.remove("deadline").map(|deadline| self.parse_stamp(deadline)).transpose()?;
        let name = args.remove("as").map(str::to_string);
        let (default_caller, call) = read::read(self, transaction_type, &mut args)?;
        if let Some(unknown) = args.keys().next() {
            return Err(format!("{transaction_type} takes no `{unknown}`"));
        }
        let caller = by.unwrap_or(default_caller);
        let transaction = Transaction { request, caller, not_after, signature: vec![], call };
        self.sent.entry(request).or_insert_with(|| transaction.clone());
        Ok(NamedTransaction { transaction, name })
    }

    pub fn request_id(&mut self, name: Option<&str>, time: u64) -> RequestId {
        if let Some(id) = name.and_then(|name| self.request_ids.get(name)) {
            return *id;
        }
        self.request_count += 1;
        let mut id = RequestId::earliest_at(time);
        id.0[6] = 0x70; // a UUID of version 7
        id.0[8..].copy_from_slice(&self.request_count.to_be_bytes());
        if let Some(name) = name {
            self.request_ids.insert(name.to_string(), id);
        }
        id
    }

    /// A caller: `national`, `node`, `auditor`, a province's code, an area, an institution, or else a person.
    fn parse_caller(&self, name: &str) -> Result<Caller> {
        if let Ok(code) = name.parse() {
            return Ok(Caller::Province(ledger::Province::new(code).ok_or("no such province")?));
        }
        Ok(match name {
            "national" => Caller::National,
            "node" => Caller::Node,
            "auditor" => Caller::Auditor,
            _ => match (area(name), institution(name)) {
                (Ok(area), _) => Caller::Agency(area),
                (_, Ok(institution)) => Caller::Institution(institution),
                (Err(_), Err(_)) => Caller::Person(person(name)),
            },
        })
    }

    pub fn parse_stamp(&self, text: &str) -> Result<Stamp> {
        Ok(match text.split_at_checked(1) {
            Some(("+", duration)) => self.now.plus_ms(duration_ms(duration)?),
            Some(("-", duration)) => Stamp(self.now.0 - duration_ms(duration)?),
            _ if text == "now" => self.now,
            _ if text.contains('T') => {
                let (date, time) = text.split_once('T').ok_or("just seen")?;
                parse_moment(date, time)?
            }
            _ => return Err(format!("`{text}` is not a moment: now, +1d, -1s, 2026-03-01T08:00")),
        })
    }

    /// The position with this name, or one like `7-0`.
    pub fn position(&self, name: &str) -> Result<Position> {
        self.named.get(name).copied().map_or_else(|| position(name), Ok)
    }
}

/// Replaces `{}` in a command by its number, and `[]` by `{}` for the inner steps.
fn numbered(command: &str, number: usize) -> String {
    let command = command.replace("{}", &number.to_string());
    let command = command.replace("{03}", &format!("{number:03}"));
    command.replace('[', "{").replace(']', "}")
}
