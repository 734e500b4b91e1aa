//! The corpus: a folder of saved inputs for each format, which every run tries first.

use std::path::{Path, PathBuf};

/// The maximum number of bytes and files that a format keeps in the corpus.
const MAX_CORPUS_BYTES: usize = 9 << 10;
const MAX_CORPUS_FILES: usize = 24;
/// Longer inputs are not printed, because the replay command creates them again.
const MAX_PRINTED_BYTES: usize = 64 << 10;
/// The start value of a hash.
pub const FNV_OFFSET_BASIS: u64 = 0xcbf2_9ce4_8422_2325;

/// Continues an FNV-1a hash.
pub fn hash(start: u64, bytes: &[u8]) -> u64 {
    bytes.iter().fold(start, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3))
}

/// The corpus folder of a format.
pub fn folder(format: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).with_file_name("corpus").join(format)
}

/// The inputs in a corpus, sorted by file name.
pub fn load(corpus: &Path) -> Vec<Vec<u8>> {
    let Ok(entries) = std::fs::read_dir(corpus) else { return Vec::new() };
    let mut paths: Vec<PathBuf> = entries.map(|entry| entry.expect("a folder's entry").path()).collect();
    paths.sort();
    paths.iter().map(|path| std::fs::read(path).expect("a corpus file")).collect()
}

fn name(kind: &str, input: &[u8]) -> String {
    format!("{kind}-{:016x}", hash(FNV_OFFSET_BASIS, input))
}

/// Writes an input to the corpus, and returns its path.
pub fn save(corpus: &Path, kind: &str, input: &[u8]) -> PathBuf {
    let path = corpus.join(name(kind, input));
    std::fs::create_dir_all(corpus).expect("a folder for the corpus");
    std::fs::write(&path, input).expect("a corpus file");
    path
}

/// A command that adds an input to the corpus on another machine.
pub fn save_command(format: &str, input: &[u8]) -> String {
    if input.len() > MAX_PRINTED_BYTES {
        return format!("the input has {} bytes, which are too many to print", input.len());
    }
    let digits = hex::encode(input);
    format!("to keep the input: echo {digits} | xxd -r -p > tests/corpus/{format}/{}", name("broke", input))
}

/// Keeps a few samples, and the smallest interesting inputs up to the limits of the corpus.
pub fn save_some(corpus: &Path, samples: &[Vec<u8>], interesting: impl Iterator<Item = Vec<u8>>) {
    let mut found: Vec<(&str, Vec<u8>)> = interesting.map(|input| ("mutant", input)).collect();
    found.sort_by_key(|(_, input)| input.len());
    let samples = samples.iter().take(4).map(|sample| ("sample", sample.clone()));
    let mut free_bytes = MAX_CORPUS_BYTES;
    for (kind, input) in samples.chain(found).take(MAX_CORPUS_FILES) {
        if input.len() <= free_bytes {
            free_bytes -= input.len();
            save(corpus, kind, &input);
        }
    }
}
