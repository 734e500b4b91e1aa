//! Reads the identity documents of one list, and notices if a program has rounded its numbers.
//!
//! One rounded number in eleven has the right check digit by chance, so only the list as a whole gives it away.

use identity::{DocumentFault, IdentityDocument, OddNumbers};
use std::cell::Cell;

/// The length of the number of an identity card.
const CARD_DIGITS: usize = 18;
/// The fewest wrong numbers that prove a double. About one real number in twenty is a value that a double can have.
const MIN_WRONG_DOUBLES: u64 = 3;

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
    fn explains(self, document: &IdentityDocument) -> bool {
        let number = document.number();
        if !document.is_identity_card() || number.len() != CARD_DIGITS {
            return false;
        }
        let Ok(value) = number.parse::<u64>() else { return false };
        if self == Rounding::Spreadsheet {
            return value.is_multiple_of(1_000);
        }
        // Programs print a double exactly, with the fewest digits that identify it, or with 17 or fewer digits.
        let double = value as f64; // the rounding in question
        let exact = double as u64; // it has 18 digits
        exact == value
            || value.is_multiple_of(100)
            || value.is_multiple_of(10) && (exact.abs_diff(value) <= 5 || double.to_string() == number)
    }

    /// The warning about a list that was rounded in this way.
    pub fn warning(self) -> String {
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
struct Suspects {
    /// The count of those with a wrong check digit.
    wrong: u64,
    right: u64,
}

/// The odd numbers that were admitted.
#[derive(Clone, Copy)]
struct Admitted {
    count: u64,
    first_line: u64,
    first_fault: DocumentFault,
}

/// Parses the documents of one pass over a list, and keeps count of their faults.
pub struct DocumentReader {
    odd: OddNumbers,
    /// The rounding that an earlier pass has found. No number that it explains is trusted.
    known_rounding: Option<Rounding>,
    zeros: Cell<Suspects>,
    doubles: Cell<Suspects>,
    /// The count of all wrong check digits.
    wrong: Cell<u64>,
    admitted: Cell<Option<Admitted>>,
}

impl DocumentReader {
    pub(crate) fn new(odd: OddNumbers, known_rounding: Option<Rounding>) -> DocumentReader {
        DocumentReader {
            odd,
            known_rounding,
            zeros: Cell::default(),
            doubles: Cell::default(),
            wrong: Cell::default(),
            admitted: Cell::default(),
        }
    }

    /// Parses the document in a line.
    pub(crate) fn read(
        &self,
        line: u64,
        kind: &str,
        number: &str,
    ) -> Result<IdentityDocument, DocumentFault> {
        let document = IdentityDocument::parse(kind, number, OddNumbers::Admit)?;
        let is_wrong = document.oddity() == Some(DocumentFault::CheckDigit);
        self.wrong.update(|count| count + u64::from(is_wrong));
        for (rounding, suspects) in [(Rounding::Spreadsheet, &self.zeros), (Rounding::Double, &self.doubles)]
        {
            if rounding.explains(&document) {
                suspects.update(|Suspects { wrong, right }| Suspects {
                    wrong: wrong + u64::from(is_wrong),
                    right: right + u64::from(document.oddity().is_none()),
                });
            }
        }

        let rounding = self.known_rounding.or(is_wrong.then_some(Rounding::Spreadsheet));
        if rounding.is_some_and(|rounding| rounding.explains(&document)) {
            return Err(DocumentFault::FloatingPoint);
        }
        if let Some(fault) = document.oddity() {
            if self.odd == OddNumbers::Refuse {
                return Err(fault);
            }
            let earlier =
                self.admitted.get().unwrap_or(Admitted { count: 0, first_line: line, first_fault: fault });
            self.admitted.set(Some(Admitted { count: earlier.count + 1, ..earlier }));
        }
        Ok(document)
    }

    /// The rounding that the numbers so far have suffered: most of those that it explains are wrong.
    pub fn rounding(&self) -> Option<Rounding> {
        let zeros = self.zeros.get();
        let doubles = self.doubles.get();
        // A list of known exceptions has wrong check digits, too, but a double explains few of them.
        let explains_most = doubles.wrong * 2 > self.wrong.get();
        if doubles.wrong > doubles.right && doubles.wrong - zeros.wrong >= MIN_WRONG_DOUBLES && explains_most
        {
            Some(Rounding::Double)
        } else {
            (zeros.wrong > zeros.right).then_some(Rounding::Spreadsheet)
        }
    }

    /// True if a first pass has let numbers through that the list as a whole shows to be rounded.
    pub fn has_passed_rounded(&self) -> bool {
        self.rounding().is_some_and(|rounding| rounding == Rounding::Double || self.zeros.get().right > 0)
    }

    /// The warning about the odd numbers that were admitted, if there are any.
    pub fn odd_warning(&self) -> Option<String> {
        let Admitted { count, first_line, first_fault } = self.admitted.get()?;
        Some(tr!(
            "odd identity numbers were taken as they are: {count}. The first is in line {line}: {why}",
            count,
            first_line,
            first_fault
        ))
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
        let pass = |reader: &DocumentReader| {
            numbers.iter().filter(|number| reader.read(1, "", number).is_ok()).cloned().collect::<Vec<_>>()
        };
        let first = DocumentReader::new(odd, None);
        pass(&first);
        pass(&DocumentReader::new(odd, first.rounding()))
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
    fn exceptions_do_not_make_a_list_rounded() {
        let good = cards();
        let mistype = |card: &String| format!("{}{}", &card[..17], if card.ends_with('2') { 4 } else { 2 });
        let exceptions: Vec<String> = good.iter().map(mistype).collect();
        assert_eq!(accepted(&[&good[..], &exceptions[..]].concat(), OddNumbers::Refuse), good);
        assert_eq!(accepted(&exceptions, OddNumbers::Admit), exceptions);
    }
}
