//! Compares the summaries of two statements: the amounts between each two areas, in total and by use.

use super::{Copy, Diff, DiffLine, PageKind, area, begin, concerns, expected_area, open};
use crate::cli_error::CliError;
use crate::table::unread;
use ledger::Area;
use ledger::state::Use;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// The columns of the uses, in the order of the ledger's keys.
const BY_USE: [&str; Use::ALL.len()] =
    ["net institutions", "net pharmacies", "net resident premiums", "net care premiums", "net other"];

/// The amount that the area with the smaller code owes, the amount that the other one owes, and the
/// net amount of each use.
type Between = (i128, i128, [i128; BY_USE.len()]);
type Pairs = BTreeMap<(Area, Area), Between>;

pub fn diff(ours: &Path, theirs: &Path, most: usize) -> Result<Diff, CliError> {
    let (one, our_pairs) = read(ours)?;
    let (other, their_pairs) = read(theirs)?;
    let mut diff = begin(PageKind::Summary, one, other)?;
    let between = diff.between;
    let keep = |pairs: Pairs, copy: &mut Copy| -> Pairs {
        let (kept, passed): (Pairs, Pairs) =
            pairs.into_iter().partition(|((payer, payee), _)| concerns(between, *payer, *payee));
        copy.passed_over = passed.len() as u64;
        copy.rows = kept.len() as u64;
        copy.fen = kept.values().map(|(there, back, _)| there + back).sum();
        kept
    };
    let our_pairs = keep(our_pairs, &mut diff.ours);
    let their_pairs = keep(their_pairs, &mut diff.theirs);
    let names: BTreeSet<(Area, Area)> = our_pairs.keys().chain(their_pairs.keys()).copied().collect();
    for (payer, payee) in names {
        let pair = (our_pairs.get(&(payer, payee)), their_pairs.get(&(payer, payee)));
        let mut note = |payer, payee, usage, pick: &dyn Fn(&Between) -> i128| {
            let ours = pair.0.map(pick);
            let theirs = pair.1.map(pick);
            // A missing pair counts as zero.
            if ours.unwrap_or_default() != theirs.unwrap_or_default() {
                let row = String::new();
                let also = Vec::new();
                diff.note(DiffLine { row, payer, payee, usage, ours, theirs, also }, most);
            }
        };
        note(payer, payee, None, &|pair| pair.0);
        note(payee, payer, None, &|pair| pair.1);
        // Uses are compared only if their totals are equal.
        if pair.0.map(|pair| (pair.0, pair.1)) == pair.1.map(|pair| (pair.0, pair.1)) {
            for (place, usage) in Use::ALL.into_iter().enumerate() {
                note(payer, payee, Some(usage), &|pair| -pair.2[place]);
            }
        }
    }
    Ok(diff)
}

fn read(path: &Path) -> Result<(Copy, Pairs), CliError> {
    let mut copy = Copy::new(path);
    let mut pairs = Pairs::new();
    let mut records = open(path, PageKind::Summary)?;
    let mut read = || -> Result<(), String> {
        let mut first = true;
        while records.advance_to("our area")? {
            if std::mem::take(&mut first) {
                copy.identity.of_row(&records)?;
            }
            let ours = records.read("our area", &expected_area(), area)?;
            let theirs = records.read("their area", &expected_area(), area)?;
            let payable = records.fen("payable")?;
            let receivable = records.fen("receivable")?;
            let mut nets = [0; BY_USE.len()];
            for (net, column) in nets.iter_mut().zip(BY_USE) {
                *net = records.fen(column)?;
            }
            let (name, pair) = match theirs < ours {
                false => ((ours, theirs), (payable, receivable, nets)),
                true => ((theirs, ours), (receivable, payable, nets.map(|net| -net))),
            };
            if pairs.insert(name, pair).is_some() {
                let line = records.line();
                return Err(tr!("line {line}: {ours} and {theirs} appear twice", line, ours, theirs));
            }
        }
        Ok(())
    };
    read().map_err(|why| unread(path, why))?;
    Ok((copy, pairs))
}
