//! Detects that a program has rounded the long numbers of a list. One rounded identity number in eleven still
//! has a valid check digit by chance, and other ids have no check digit, so detection needs statistics over
//! the whole list.

use identity::{DocumentFault, IdentityDocument, OddNumbers};
use spreadsheet::RawCell;

/// The accepted rate of false positives: the share of files whose ids look rounded by chance alone.
const MAX_FALSE_POSITIVE_RATE: f64 = 0.002;
const CARD_DIGITS: usize = 18;
/// The fewest wrong check digits that prove rounding to a double. About one real number in twenty looks like
/// a double by chance.
const MIN_DOUBLE_ROUNDING_FAULTS: u64 = 3;

/// A way in which programs lose the last digits of a number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rounding {
    /// A spreadsheet keeps 15 digits, and writes zeros for the others.
    Spreadsheet,
    /// A double keeps 53 bits.
    Double,
}

impl Rounding {
    /// True if this rounding can result in the number of a document.
    fn could_produce(self, document: &IdentityDocument) -> bool {
        let number = document.number();
        if !document.is_identity_card() || number.len() != CARD_DIGITS {
            return false;
        }
        let Ok(value) = number.parse::<u64>() else { return false };
        if self == Rounding::Spreadsheet {
            return value.is_multiple_of(1_000);
        }
        // Programs print a double exactly, with the fewest digits that identify it, or with 17 or fewer
        // digits.
        let double = value as f64; // the rounding in question
        let exact = double as u64; // it has 18 digits
        exact == value
            || value.is_multiple_of(100)
            || value.is_multiple_of(10) && (exact.abs_diff(value) <= 5 || double.to_string() == number)
    }

    fn warning(self) -> String {
        match self {
            Rounding::Spreadsheet => {
                tr!("a spreadsheet has rounded numbers in this file, so all that end with 000 are rejected")
            }
            Rounding::Double => tr!(
                "numbers in this file have passed through floating point, so all that may be rounded are rejected"
            ),
        }
    }
}

/// The counts of the numbers that a rounding explains.
#[derive(Clone, Copy, Default)]
struct SuspectCounts {
    /// The count of those with a wrong check digit.
    wrong: u64,
    right: u64,
}

/// Parses a document from a list in which `rounding` was detected. Any number that could result from that
/// rounding is rejected.
pub fn parse_document(
    kind: &str,
    number: &str,
    odd: OddNumbers,
    rounding: Option<Rounding>,
) -> Result<IdentityDocument, DocumentFault> {
    let document = IdentityDocument::parse(kind, number, OddNumbers::Admit)?;
    let is_wrong = document.oddity() == Some(DocumentFault::CheckDigit);
    if rounding
        .or(is_wrong.then_some(Rounding::Spreadsheet))
        .is_some_and(|rounding| rounding.could_produce(&document))
    {
        return Err(DocumentFault::FloatingPoint);
    }
    match document.oddity() {
        Some(fault) if odd == OddNumbers::Refuse => Err(fault),
        _ => Ok(document),
    }
}

/// Counts the faults of the documents in a list.
#[derive(Default)]
pub struct DocumentTally {
    zeros: SuspectCounts,
    doubles: SuspectCounts,
    /// The count of all wrong check digits.
    wrong: u64,
    /// The count of the odd numbers, and the line and the fault of the first.
    odd: Option<(u64, u64, DocumentFault)>,
}

impl DocumentTally {
    pub fn add(&mut self, line: u64, document: &IdentityDocument) {
        let is_wrong = document.oddity() == Some(DocumentFault::CheckDigit);
        self.wrong += u64::from(is_wrong);
        for (rounding, suspects) in
            [(Rounding::Spreadsheet, &mut self.zeros), (Rounding::Double, &mut self.doubles)]
        {
            if rounding.could_produce(document) {
                suspects.wrong += u64::from(is_wrong);
                suspects.right += u64::from(document.oddity().is_none());
            }
        }
        if let Some(fault) = document.oddity() {
            self.odd.get_or_insert((0, line, fault)).0 += 1;
        }
    }

    /// The detected rounding, if most of the numbers that it could have produced have a wrong check digit.
    pub fn rounding(&self) -> Option<Rounding> {
        let DocumentTally { zeros, doubles, wrong, .. } = *self;
        // A list of known exceptions also has wrong check digits, but few of its numbers look like doubles.
        let explains_most = doubles.wrong * 2 > wrong;
        if doubles.wrong > doubles.right
            && doubles.wrong - zeros.wrong >= MIN_DOUBLE_ROUNDING_FAULTS
            && explains_most
        {
            Some(Rounding::Double)
        } else {
            (zeros.wrong > zeros.right).then_some(Rounding::Spreadsheet)
        }
    }

    /// The warning about a rounding, or else about the odd numbers that are admitted.
    pub fn warning(&self, odd: OddNumbers) -> Option<String> {
        self.rounding().map(Rounding::warning).or_else(|| {
            let (count, line, fault) = self.odd.filter(|_| odd == OddNumbers::Admit)?;
            Some(tr!(
                "odd identity numbers were taken as they are: {count}. The first is in line {line}: {why}",
                count,
                line,
                fault
            ))
        })
    }
}

/// Counts the long numbers of a column that have only zeros after the digits that a spreadsheet keeps.
#[derive(Default)]
pub struct TrailingZeroTally {
    suspects: u32,
    /// The number of suspects expected by chance.
    expected: f64,
}

impl TrailingZeroTally {
    pub fn is_suspect(cell: RawCell<'_>) -> bool {
        cell.roundable_digits().is_some_and(|digits| digits.bytes().all(|digit| digit == b'0'))
    }

    pub fn add(&mut self, cell: RawCell<'_>) {
        self.suspects += u32::from(TrailingZeroTally::is_suspect(cell));
        self.expected += cell.roundable_digits().map_or(0.0, |digits| 0.1_f64.powf(digits.len() as f64));
    }

    /// True if there are too many suspects for chance, which gives `k` or more with a probability of at most
    /// `expected^k / k!`.
    pub fn is_rounded(&self) -> bool {
        (1..=self.suspects).map(|k| (self.expected / f64::from(k)).ln()).sum::<f64>()
            < MAX_FALSE_POSITIVE_RATE.ln()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Made-up numbers with right check digits, none of which is X.
    fn cards() -> Vec<String> {
        let is_good = |number: &String| IdentityDocument::parse("", number, OddNumbers::Refuse).is_ok();
        let born = |serial: u64| {
            let place = [110_101, 230_102, 320_505, 650_102][serial as usize % 4];
            (0..10).map(move |last| {
                format!("{place}1900{:02}15{:03}{last}", serial % 12 + 1, serial * 37 % 1_000)
            })
        };
        (1..400).flat_map(born).filter(is_good).collect()
    }

    /// The numbers that get an id in the second pass over a list.
    fn accepted(numbers: &[String], odd: OddNumbers) -> Vec<String> {
        let mut tally = DocumentTally::default();
        let documents =
            numbers.iter().filter_map(|number| IdentityDocument::parse("", number, OddNumbers::Admit).ok());
        documents.for_each(|document| tally.add(1, &document));
        numbers
            .iter()
            .filter(|number| parse_document("", number, odd, tally.rounding()).is_ok())
            .cloned()
            .collect()
    }

    #[test]
    fn no_rounded_number_gets_an_id_however_it_was_printed() {
        let prints: [fn(f64) -> String; 5] = [
            |double| format!("{double:.0}"),
            |double| double.to_string(),
            |double| format!("{double:.16e}").replace('.', "").replace("e17", "0"),
            |double| format!("{double:.15e}").replace('.', "").replace("e17", "00"),
            |double| format!("{double:.14e}").replace('.', "").replace("e17", "000"),
        ];
        for print in prints {
            let rounded: Vec<String> =
                cards().iter().map(|card| print(card.parse().expect("digits"))).collect();
            for odd in [OddNumbers::Refuse, OddNumbers::Admit] {
                assert_eq!(accepted(&rounded, odd), Vec::<String>::new());
            }
        }
    }

    #[test]
    fn ids_pass_for_rounded_only_if_too_many_end_with_zeros() {
        let is_rounded = |serials: &[u64]| {
            let mut tally = TrailingZeroTally::default();
            serials.iter().for_each(|serial| tally.add(RawCell::new(&format!("410100270109{serial:06}"))));
            tally.is_rounded()
        };
        assert!(is_rounded(&[1_000]) && is_rounded(&[1_000, 2_000, 2_001, 2_002]));
        for count in [1, 10, 1_000, 100_000] {
            assert!(!is_rounded(&(995..995 + count).collect::<Vec<_>>()), "{count} in a row");
        }
    }

    #[test]
    fn exceptions_do_not_make_a_list_rounded() {
        let good = cards();
        let mistype = |card: &String| format!("{}{}", &card[..17], if card.ends_with('2') { 4 } else { 2 });
        let exceptions: Vec<String> = good.iter().map(mistype).collect();
        assert_eq!(accepted(&[&good[..], &exceptions[..]].concat(), OddNumbers::Refuse), good);
        assert_eq!(accepted(&exceptions, OddNumbers::Admit), exceptions);
    }
}
