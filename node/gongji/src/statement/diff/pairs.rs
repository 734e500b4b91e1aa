//! Compares the summaries of two statements: the amounts between each two areas, in total and by use.

use super::{ComparedPage, Diff, Difference, PageKind, concerns, expected_area, new_diff, open, parse_area};
use crate::cli_error::CliError;
use crate::table::read_error;
use ledger::Area;
use ledger::state::Use;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// The columns of the uses, in the order of the ledger's keys.
const USE_COLUMNS: [&str; Use::ALL.len()] =
    ["net institutions", "net pharmacies", "net resident premiums", "net care premiums", "net other"];

/// The amount that the area with the smaller code owes, the amount that the other one owes, and the
/// net amount of each use.
type Between = (i128, i128, [i128; USE_COLUMNS.len()]);
type Pairs = BTreeMap<(Area, Area), Between>;

pub fn diff(ours: &Path, theirs: &Path, max_listed: usize) -> Result<Diff, CliError> {
    let (our_page, our_pairs) = read(ours)?;
    let (their_page, their_pairs) = read(theirs)?;
    let mut diff = new_diff(PageKind::Summary, our_page, their_page)?;
    let between = diff.between;
    let keep = |pairs: Pairs, page: &mut ComparedPage| -> Pairs {
        let (kept, skipped): (Pairs, Pairs) =
            pairs.into_iter().partition(|((payer, payee), _)| concerns(between, *payer, *payee));
        page.skipped = skipped.len() as u64;
        page.rows = kept.len() as u64;
        page.fen = kept.values().map(|(there, back, _)| there + back).sum();
        kept
    };
    let our_pairs = keep(our_pairs, &mut diff.ours);
    let their_pairs = keep(their_pairs, &mut diff.theirs);
    let names: BTreeSet<(Area, Area)> = our_pairs.keys().chain(their_pairs.keys()).copied().collect();
    for (payer, payee) in names {
        let pair = (our_pairs.get(&(payer, payee)), their_pairs.get(&(payer, payee)));
        let mut compare = |payer, payee, usage, pick: &dyn Fn(&Between) -> i128| {
            let ours = pair.0.map(pick);
            let theirs = pair.1.map(pick);
            // A missing pair counts as zero.
            if ours.unwrap_or_default() != theirs.unwrap_or_default() {
                let row = String::new();
                let also = Vec::new();
                diff.record(
                    Difference { row, payer, payee, usage, ours, theirs, other_columns: also },
                    max_listed,
                );
            }
        };
        compare(payer, payee, None, &|pair| pair.0);
        compare(payee, payer, None, &|pair| pair.1);
        // Uses are compared only if their totals are equal.
        if pair.0.map(|pair| (pair.0, pair.1)) == pair.1.map(|pair| (pair.0, pair.1)) {
            for (index, usage) in Use::ALL.into_iter().enumerate() {
                compare(payer, payee, Some(usage), &|pair| -pair.2[index]);
            }
        }
    }
    Ok(diff)
}

fn read(path: &Path) -> Result<(ComparedPage, Pairs), CliError> {
    let mut page = ComparedPage::new(path);
    let mut pairs = Pairs::new();
    let mut reader = open(path, PageKind::Summary)?;
    let mut read = || -> Result<(), String> {
        let mut first = true;
        while reader.advance_past_totals("our area")? {
            if std::mem::take(&mut first) {
                page.identity.read_from_row(&reader)?;
            }
            let ours = reader.read("our area", &expected_area(), parse_area)?;
            let theirs = reader.read("their area", &expected_area(), parse_area)?;
            let payable = reader.fen("payable")?;
            let receivable = reader.fen("receivable")?;
            let mut nets = [0; USE_COLUMNS.len()];
            for (net, column) in nets.iter_mut().zip(USE_COLUMNS) {
                *net = reader.fen(column)?;
            }
            let (name, pair) = match theirs < ours {
                false => ((ours, theirs), (payable, receivable, nets)),
                true => ((theirs, ours), (receivable, payable, nets.map(|net| -net))),
            };
            if pairs.insert(name, pair).is_some() {
                let line = reader.line();
                return Err(tr!("line {line}: {ours} and {theirs} appear twice", line, ours, theirs));
            }
        }
        Ok(())
    };
    read().map_err(|error| read_error(path, error))?;
    Ok((page, pairs))
}
