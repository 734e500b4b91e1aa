//! Compares the summaries of two statements: the amounts between each two areas, in total and by use.

use super::{
    ComparedPage, Diff, Difference, Owners, PageKind, concerns_both_owners, expected_area, new_diff, open,
    parse_area,
};
use crate::data::Parties;
use ledger::state::Use;
use program::CliError;
use spreadsheet::{TableReader, read_error};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// The columns of the uses, in the order of [`Use::ALL`].
const USE_COLUMNS: [&str; Use::ALL.len()] =
    ["net institutions", "net pharmacies", "net resident premiums", "net care premiums", "net other"];

/// The amounts between two areas in fen, as one of them sees them.
#[derive(Clone, Copy)]
struct PairAmounts {
    payable: i128,
    receivable: i128,
    /// The receivable minus the payable, for each use.
    net_by_use: [i128; USE_COLUMNS.len()],
}

impl PairAmounts {
    /// The same amounts, as the other area sees them.
    fn reversed(self) -> PairAmounts {
        PairAmounts {
            payable: self.receivable,
            receivable: self.payable,
            net_by_use: self.net_by_use.map(|net| -net),
        }
    }

    fn totals(&self) -> [i128; 2] {
        [self.payable, self.receivable]
    }
}

/// The rows of a summary. Each is normalized to the view of the area with the smaller code, which the key has
/// as `payer`.
type Pairs = BTreeMap<Parties, PairAmounts>;

pub fn diff(ours: &Path, theirs: &Path, max_listed: usize) -> Result<Diff, CliError> {
    let (our_page, mut our_pairs) = read(ours)?;
    let (their_page, mut their_pairs) = read(theirs)?;
    let mut diff = new_diff(PageKind::Summary, our_page, their_page)?;
    retain_shared(&mut our_pairs, diff.between, &mut diff.ours);
    retain_shared(&mut their_pairs, diff.between, &mut diff.theirs);

    let keys: BTreeSet<Parties> = our_pairs.keys().chain(their_pairs.keys()).copied().collect();
    for parties in keys {
        let our_pair = our_pairs.get(&parties);
        let their_pair = their_pairs.get(&parties);
        let mut compare = |Parties { payer, payee }, usage, amount: &dyn Fn(&PairAmounts) -> i128| {
            let ours = our_pair.map(amount);
            let theirs = their_pair.map(amount);
            // A missing pair counts as zero.
            if ours.unwrap_or_default() != theirs.unwrap_or_default() {
                let difference = Difference {
                    row: String::new(),
                    payer,
                    payee,
                    usage,
                    ours,
                    theirs,
                    other_columns: Vec::new(),
                };
                diff.record(difference, max_listed);
            }
        };

        compare(parties, None, &|pair| pair.payable);
        compare(parties.reversed(), None, &|pair| pair.receivable);
        // Uses are compared only if their totals are equal.
        if our_pair.map(PairAmounts::totals) == their_pair.map(PairAmounts::totals) {
            for (index, usage) in Use::ALL.into_iter().enumerate() {
                compare(parties, Some(usage), &|pair| -pair.net_by_use[index]);
            }
        }
    }
    Ok(diff)
}

/// Keeps the pairs that both statements should have, and counts them in their page.
fn retain_shared(pairs: &mut Pairs, between: Option<Owners>, page: &mut ComparedPage) {
    let all = pairs.len();
    pairs.retain(|parties, _| concerns_both_owners(between, *parties));
    page.skipped = (all - pairs.len()) as u64;
    page.rows = pairs.len() as u64;
    page.fen = pairs.values().map(|pair| pair.payable + pair.receivable).sum();
}

fn read(path: &Path) -> Result<(ComparedPage, Pairs), CliError> {
    let mut page = ComparedPage::new(path);
    let reader = open(path, PageKind::Summary)?;
    let pairs = read_rows(reader, &mut page).map_err(|cause| read_error(path, cause))?;
    Ok((page, pairs))
}

fn read_rows(mut reader: TableReader, page: &mut ComparedPage) -> Result<Pairs, String> {
    let mut pairs = Pairs::new();
    while reader.advance()? {
        if pairs.is_empty() {
            page.identity.read_from_row(&reader)?;
        }

        let ours = reader.read("our area", expected_area, parse_area)?;
        let theirs = reader.read("their area", expected_area, parse_area)?;
        let mut amounts = PairAmounts {
            payable: reader.fen("payable")?,
            receivable: reader.fen("receivable")?,
            net_by_use: [0; USE_COLUMNS.len()],
        };
        for (net, column) in amounts.net_by_use.iter_mut().zip(USE_COLUMNS) {
            *net = reader.fen(column)?;
        }

        let mut parties = Parties { payer: ours, payee: theirs };
        if theirs < ours {
            parties = parties.reversed();
            amounts = amounts.reversed();
        }
        if pairs.insert(parties, amounts).is_some() {
            let line = reader.line();
            return Err(tr!("line {line}: {ours} and {theirs} appear twice", line, ours, theirs));
        }
    }
    Ok(pairs)
}
