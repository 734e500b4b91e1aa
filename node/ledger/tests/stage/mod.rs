//! The stage on which test scripts are played: a ledger, names for ids, a clock, and commands.
//!
//! A command is a verb and `word=value` arguments. Persons can have any name, and amounts are in fen:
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
//! feed NAME                  the parties and postings of the transaction with this name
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
//! All other commands are requests to the ledger: `set-retired person=anna retired=yes`. `read.rs` reads them by the
//! names of their fields, and finds the usual caller. Each of them has these arguments, too:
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

mod list;
pub mod names;
mod print;
pub mod read;
mod show;
mod views;

use ledger::decision::Events;
use ledger::query::feed::Occasion;
use ledger::{Answer, At, Caller, Outcome, Position, RequestId, Stamp, State, Transaction, apply, audit};
use names::{Result, WORLD, area, institution, moment, person, position, span};
use std::collections::BTreeMap;
use std::fmt::Write;

/// A ledger with names for its records.
#[derive(Clone)]
pub struct Stage {
    pub state: State,
    pub now: Stamp,
    index: u64,
    requests: u64,
    ids: BTreeMap<String, RequestId>,
    pub sent: BTreeMap<RequestId, Transaction>,
    /// The positions by name. The id of a record is the position of its transaction.
    pub named: BTreeMap<String, Position>,
    /// The transactions with a name that were done.
    pub done: BTreeMap<Position, (Occasion, Events)>,
    /// True between the commands of `steps`. Only the last one is audited.
    silent: bool,
}

/// A transaction, and the name for the record that it creates.
struct Asked {
    transaction: Transaction,
    name: Option<String>,
}

impl Stage {
    pub fn new() -> Stage {
        Stage {
            state: State::new(),
            now: moment("2026-03-01", "08:00").expect("a date"),
            index: 0,
            requests: 0,
            ids: BTreeMap::new(),
            sent: BTreeMap::new(),
            named: BTreeMap::new(),
            done: BTreeMap::new(),
            silent: false,
        }
    }

    /// Runs the commands of a block, and returns their output.
    pub fn run(&mut self, block: &[&str]) -> Result<String> {
        let mut out = String::new();
        if block.first() == Some(&"together") {
            let asked = block[1..].iter().map(|line| self.ask(line)).collect::<Result<Vec<_>>>()?;
            self.entry(asked, &mut out);
            return Ok(out);
        }
        for line in block {
            self.command(line, &mut out).map_err(|why| format!("`{line}`: {why}"))?;
        }
        Ok(out)
    }

    fn command(&mut self, line: &str, out: &mut String) -> Result<()> {
        let words: Vec<&str> = line.split_whitespace().collect();
        match words.as_slice() {
            ["at", date, time] => self.now = moment(date, time)?,
            ["wait", duration] => self.now = self.now.plus_ms(span(duration)?),
            ["world"] => {
                let mut silent = String::new();
                let asked = WORLD.iter().map(|line| self.ask(line)).collect::<Result<Vec<_>>>()?;
                self.entry(asked, &mut silent);
                if silent.contains("refused") {
                    return Err(silent);
                }
            }
            ["insure", person, insurance, area, credit] => {
                self.step(&format!("enrol-person person={person} insurance={insurance} area={area}"), out)?;
                if *credit != "0" {
                    self.step(&format!("credit-account person={person} amount={credit}"), out)?;
                }
                self.step(&format!("activate-wallet person={person}"), out)?;
            }
            ["relate", name, donor, beneficiary, kinship, quota] => {
                let parties = format!("donor={donor} beneficiary={beneficiary} kinship={kinship}");
                self.step(&format!("propose-relation as={name} {parties}"), out)?;
                self.step(&format!("accept-relation relation={name}"), out)?;
                if *quota != "0" {
                    self.step(&format!("set-quota relation={name} amount={quota}"), out)?;
                }
            }
            ["steps", times, ..] => {
                let times: usize = times.parse().map_err(|_| "not a number")?;
                let verb = words[2..].join(" ");
                let outermost = !std::mem::replace(&mut self.silent, true);
                for number in 1..=times {
                    self.quietly(&numbered(&verb, number))?;
                }
                self.silent = !outermost;
                if outermost {
                    self.audit(out);
                }
                writeln!(out, "{times} times").expect("strings take text");
            }
            ["quietly", ..] => self.quietly(&words[1..].join(" "))?,
            ["again", name] => {
                let sent = self.ids.get(*name).and_then(|id| self.sent.get(id));
                let transaction = sent.ok_or("nothing was sent under this id")?.clone();
                self.entry(vec![Asked { transaction, name: None }], out);
            }
            ["show", name] => show::show(self, name, out)?,
            ["calendar", year] => show::calendar(self, year, out)?,
            [view, rest @ ..] if views::VIEWS.contains(&(*view, rest.len())) => {
                views::view(self, &words, out)?
            }
            [list] if list::LISTS.contains(list) => list::list(self, list, out),
            _ => self.step(line, out)?,
        }
        Ok(())
    }

    fn quietly(&mut self, line: &str) -> Result<()> {
        let mut said = String::new();
        self.command(line, &mut said)?;
        if said.contains("refused") { Err(said) } else { Ok(()) }
    }

    fn step(&mut self, line: &str, out: &mut String) -> Result<()> {
        let asked = self.ask(line)?;
        // A node keeps such a request out of the log.
        match asked.transaction.call.level() {
            level if level > self.state.rule_level().max(1) => {
                writeln!(out, "refused before level {level}").expect("strings take text");
            }
            _ => self.entry(vec![asked], out),
        }
        Ok(())
    }

    /// Applies an entry, names its records, audits the state, and describes the result.
    fn entry(&mut self, asked: Vec<Asked>, out: &mut String) {
        self.index += 1;
        let at = At { index: self.index, stamp: self.now };
        let (transactions, names): (Vec<_>, Vec<_>) =
            asked.into_iter().map(|asked| (asked.transaction, asked.name)).unzip();
        let answers = apply(&mut self.state, at, &transactions);
        for ((answer, name), asked) in answers.iter().zip(names).zip(&transactions) {
            if let (Some(name), Outcome::Done(events), false) = (name, &answer.outcome, answer.repeated) {
                self.named.insert(name, answer.position);
                let occasion =
                    Occasion { position: answer.position, at: self.state.time(), caller: asked.caller };
                self.done.insert(answer.position, (occasion, events.clone()));
            }
            self.say(answer, out);
        }
        if !self.silent {
            self.audit(out);
        }
    }

    fn audit(&self, out: &str) {
        let audit = audit(&self.state);
        assert!(audit.is_clean(), "{audit}\nafter\n{out}");
    }

    fn say(&self, answer: &Answer, out: &mut String) {
        if answer.repeated {
            write!(out, "again, from {}", answer.position).expect("strings take text");
            self.say_reversed(answer.reversed_by, out);
            out.push_str(": ");
        }
        self.say_outcome(&answer.outcome, out);
        if let Some(first) = &answer.first {
            write!(out, "  the first, at {}", first.position).expect("strings take text");
            self.say_reversed(first.reversed_by, out);
            out.push_str(": ");
            self.say_outcome(&first.outcome, out);
        }
    }

    fn say_reversed(&self, by: Option<Position>, out: &mut String) {
        if let Some(by) = by {
            write!(out, ", reversed at {by}").expect("strings take text");
        }
    }

    fn say_outcome(&self, outcome: &Outcome, out: &mut String) {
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

    fn ask(&mut self, line: &str) -> Result<Asked> {
        let mut words = line.split_whitespace();
        let verb = words.next().ok_or("an empty line")?;
        let mut args = BTreeMap::new();
        for word in words {
            let (name, value) = word.split_once('=').ok_or_else(|| format!("`{word}` is not word=value"))?;
            args.insert(name, value);
        }
        let time = match (args.remove("age"), args.remove("ahead")) {
            (Some(age), _) => self.now.0 - span(age)?,
            (None, Some(ahead)) => self.now.0 + span(ahead)?,
            (None, None) => self.now.0,
        };
        let request = self.request(args.remove("id"), time);
        let by = args.remove("by").map(|by| self.caller(by)).transpose()?;
        let not_after = args.remove("deadline").map(|deadline| self.stamp(deadline)).transpose()?;
        let name = args.remove("as").map(str::to_string);
        let (usual, call) = read::read(self, verb, &mut args)?;
        if let Some(left) = args.keys().next() {
            return Err(format!("{verb} takes no `{left}`"));
        }
        let caller = by.unwrap_or(usual);
        let transaction = Transaction { request, caller, not_after, signature: vec![], call };
        self.sent.entry(request).or_insert_with(|| transaction.clone());
        Ok(Asked { transaction, name })
    }

    pub fn request(&mut self, name: Option<&str>, time: u64) -> RequestId {
        if let Some(id) = name.and_then(|name| self.ids.get(name)) {
            return *id;
        }
        self.requests += 1;
        let mut id = RequestId::earliest_at(time);
        id.0[6] = 0x70; // a UUID of version 7
        id.0[8..].copy_from_slice(&self.requests.to_be_bytes());
        if let Some(name) = name {
            self.ids.insert(name.to_string(), id);
        }
        id
    }

    /// A caller: `national`, `node`, `auditor`, a province's code, an area, an institution, or
    /// else a person.
    fn caller(&self, name: &str) -> Result<Caller> {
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

    pub fn stamp(&self, text: &str) -> Result<Stamp> {
        Ok(match text.split_at_checked(1) {
            Some(("+", span_text)) => self.now.plus_ms(span(span_text)?),
            Some(("-", span_text)) => Stamp(self.now.0 - span(span_text)?),
            _ if text == "now" => self.now,
            _ if text.contains('T') => {
                let (date, time) = text.split_once('T').ok_or("just seen")?;
                moment(date, time)?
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
