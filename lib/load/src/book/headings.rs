//! Finds a column that is not read, although its heading suggests an optional one. Without that column, the file would
//! say something else: nobody has died, everybody is insured, or aid has no limit.

use super::BookRows;
use encoding_rs::GB18030;
use spreadsheet::naming::book_column;

/// An optional column whose absence does harm.
struct Optional {
    name: &'static str,
    /// A column that the layouts of its kind of file have.
    beside: &'static str,
    /// The words that give away a heading for it.
    words: &'static [&'static str],
}

const OPTIONAL: &[Optional] = &[
    Optional { name: "died_on", beside: "insurance", words: &["死亡", "death", "died", "deceased"] },
    Optional { name: "status", beside: "insurance", words: &["状态", "status", "stas"] },
    Optional {
        name: "vali_flag", beside: "insurance", words: &["有效标", "是否有效", "作废", "vali_"]
    },
    Optional {
        name: "former_certno", beside: "insurance", words: &["原证件号", "旧证件号", "old_certno"]
    },
    Optional { name: "status", beside: "institution", words: &["状态", "status", "stas"] },
    Optional {
        name: "vali_flag", beside: "institution", words: &["有效标", "是否有效", "作废", "vali_"]
    },
    Optional { name: "quota", beside: "kinship", words: &["额度", "quota"] },
    Optional { name: "payment_max", beside: "kinship", words: &["每笔", "单笔", "单次", "payment"] },
    Optional {
        name: "month_max", beside: "kinship", words: &["每月", "月度", "月限", "月上限", "month"]
    },
];

impl BookRows {
    /// Fails if the file lacks such a column, and has an unknown heading that may stand for it.
    pub(crate) fn check_unread_headings(&self) -> Result<(), String> {
        // A file with hardly any Chinese is valid in both encodings, and may have been read in the wrong one.
        for heading in self.unknown_headings() {
            let readings = [
                GB18030.decode(heading.as_bytes()).0.as_bytes().to_vec(),
                GB18030.encode(&heading).0.to_vec(),
            ];
            if let Some(name) =
                readings.iter().find_map(|reading| book_column(reading)).filter(|name| !self.has(name))
            {
                return Err(tr!(
                    "the heading {heading:?} is in another encoding. Name it {name}, or save the file as UTF-8",
                    heading,
                    name
                ));
            }
        }

        let is_lacking = |column: &&Optional| {
            !self.has(column.name) && self.book.layouts.iter().any(|layout| layout.contains(&column.beside))
        };
        for Optional { name, words, .. } in OPTIONAL.iter().filter(is_lacking) {
            let is_similar =
                |heading: &String| words.iter().any(|word| heading.to_lowercase().contains(word));
            if let Some(heading) = self.unknown_headings().into_iter().find(is_similar) {
                return Err(tr!(
                    "the column {heading:?} is not known. Name it {name} if it means that, and remove it otherwise",
                    heading,
                    name
                ));
            }
        }
        Ok(())
    }
}
