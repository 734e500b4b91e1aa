//! A fuzzer for decoders that runs with `cargo test` on the stable toolchain.
//!
//! A [`Format`] has samples: those of its test, and the files in `tests/corpus/<format>/`. The
//! fuzzer mutates them and calls the decoder. Every input must follow these rules:
//!
//! * The decoder does not panic.
//! * It never holds more than [`ALLOCATED_MAX`] of new memory for an input below 1 MiB, and
//!   what [`Format::per_byte`] adds.
//! * An accepted value is encoded as the same bytes ([`Read::Same`]), or as bytes that decode and
//!   encode as themselves ([`Read::Alike`]).
//! * Every sample of the test is accepted.
//!
//! Slow calls are printed, but do not fail, because machines differ. Inputs that are accepted, or
//! refused for a new reason, are mutated further. A run depends only on the seed, the number of
//! inputs and the corpus, not on time.
//!
//! `FUZZ_SEED` and `FUZZ_INPUTS` replay a run. `FUZZ_TIMES` multiplies the number of inputs.
//! `FUZZ_KEEP=1` adds samples and a few interesting inputs to the corpus. An input that breaks a
//! rule is always printed and kept.

mod corpus;
mod mutate;

pub use mutate::Mutator;

use rand::RngExt;
use rand::SeedableRng;
use rand::rngs::SmallRng;
use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::time::{Duration, Instant, SystemTime};

/// The most new memory that a decoder may hold for an input below 1 MiB: the largest stored value,
/// and a little more.
pub const ALLOCATED_MAX: u64 = (16 << 20) + (64 << 10);
const SMALL: usize = 1 << 20;
/// Slower calls are printed.
const LONG: Duration = Duration::from_millis(100);
/// The cargo flag that builds this profile again.
const AS_BUILT: &str = if cfg!(debug_assertions) { "" } else { " --release" };
/// The default number of inputs of a format.
pub const INPUTS: u64 = 30_000;
/// The most inputs that are mutated further, and their largest size. Larger ones would only be
/// slower.
const POOL: usize = 512;
const POOLED_BYTES: usize = 8 << 10;

/// The result of decoding an input.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Read {
    /// It was refused for this reason.
    Refused(String),
    /// It was accepted. These are the bytes of its value, and no others may stand for it.
    Same(Vec<u8>),
    /// It was accepted. These are the bytes of its value, and others may stand for it too.
    Alike(Vec<u8>),
}

/// Corrects the checksums of an input.
pub type Seal<'a> = &'a dyn Fn(&mut [u8]);

/// A decoder under test.
pub struct Format<'a> {
    /// The name of the format, and of its corpus folder.
    pub name: &'static str,
    /// The arguments of `cargo test --workspace` that run its test: `--lib fuzz_entries`.
    pub test: &'static str,
    /// Valid inputs.
    pub samples: Vec<Vec<u8>>,
    /// Byte strings with a meaning in this format.
    pub words: &'a [&'a [u8]],
    /// Corrects checksums and lengths, for every second input.
    pub seal: Option<Seal<'a>>,
    /// The number of inputs: [`INPUTS`], or fewer if the decoder is slow.
    pub inputs: u64,
    /// The further memory that each byte of an input may take. It is 0, unless a library reads whole lists that come
    /// from a trusted source: a node's answer, or the operator's settings.
    pub per_byte: u64,
}

/// The result of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// The number of inputs.
    pub tried: u64,
    /// The number of accepted inputs.
    pub accepted: u64,
    /// The number of different reasons for refusals.
    pub reasons: usize,
    /// A hash of all inputs and results. It is the same in every run of a seed.
    pub trace: u64,
    /// The time of the slowest call.
    pub slowest: Duration,
    /// The most memory of a call.
    pub most_bytes: u64,
}

/// An input that broke a rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    pub input: Vec<u8>,
    /// The number of the input in its run, from 1.
    pub number: u64,
    /// A description of the violation.
    pub what: String,
}

/// Fuzzes a decoder and prints the result. Panics if a rule is broken, after printing the input and
/// adding it to the corpus.
pub fn run(format: &Format<'_>, decode: impl Fn(&[u8]) -> Read) -> Tally {
    assert!(!format.test.contains("--workspace"), "cargo refuses the replay command with this flag twice");
    let usual = format.inputs * number("FUZZ_TIMES").unwrap_or(1);
    let seed = seed();
    let inputs = number("FUZZ_INPUTS").unwrap_or(usual);
    let replay = |inputs| {
        format!(
            "replay: FUZZ_SEED={seed} FUZZ_INPUTS={inputs} cargo test{AS_BUILT} --workspace {}",
            format.test
        )
    };
    println!("fuzz {}: seed {seed}, {inputs} inputs; {}", format.name, replay(inputs));
    match explore(format, decode, seed, inputs, &corpus::folder(format.name)) {
        Ok(tally) => {
            let Tally { tried, accepted, reasons, trace, slowest, most_bytes } = tally;
            let ms = slowest.as_secs_f64() * 1e3;
            let kib = most_bytes >> 10;
            println!(
                "fuzz {}: {tried} inputs, {accepted} accepted, {reasons} reasons to refuse, trace {trace:016x}, at most {ms:.1} ms and {kib} KiB",
                format.name
            );
            tally
        }
        Err(Violation { input, number, what }) => {
            println!("{}", corpus::printed(format.name, &input));
            let kept = corpus::keep(&corpus::folder(format.name), "broke", &input);
            panic!(
                "{}: {what}; input {number} of seed {seed}, {} bytes, kept as {}; {}",
                format.name,
                input.len(),
                kept.display(),
                replay(number)
            )
        }
    }
}

/// Fuzzes a decoder with so many inputs from a seed. The samples and the corpus always come first.
///
/// # Errors
/// The first input that broke a rule.
pub fn explore(
    format: &Format<'_>,
    decode: impl Fn(&[u8]) -> Read,
    seed: u64,
    inputs: u64,
    corpus: &Path,
) -> Result<Tally, Violation> {
    let mut tally = Tally::default();
    let mut reasons = BTreeSet::new();
    let mut pool = format.samples.clone();
    for sample in &format.samples {
        if let Read::Refused(why) = check(format, sample, &decode, &mut tally)? {
            let what = format!("a good sample is refused: {why}");
            return Err(Violation { input: sample.clone(), number: tally.tried, what });
        }
    }
    for sample in corpus::kept(corpus) {
        check(format, &sample, &decode, &mut tally)?;
        pool.push(sample);
    }
    let mut interesting: BTreeMap<String, Vec<u8>> = BTreeMap::new();
    while tally.tried < inputs {
        // Each input has its own random numbers.
        let mut rng = SmallRng::seed_from_u64(seed ^ tally.tried.wrapping_mul(0x9E37_79B9_7F4A_7C15));
        let mut input = Mutator { pool: &pool, words: format.words }.make(&mut rng);
        if let Some(seal) = format.seal.filter(|_| rng.random()) {
            seal(&mut input);
        }
        let kind = match check(format, &input, &decode, &mut tally)? {
            Read::Refused(why) => plain(&why),
            Read::Same(_) | Read::Alike(_) => format!("accepted {}", input.len().ilog2_or_zero()),
        };
        tally.trace = corpus::hash(tally.trace, &input);
        tally.trace = corpus::hash(tally.trace, kind.as_bytes());
        if reasons.insert(kind.clone()) && pool.len() < POOL && input.len() <= POOLED_BYTES {
            pool.push(input.clone());
            interesting.insert(kind, input);
        }
    }
    tally.reasons = reasons.iter().filter(|kind| !kind.starts_with("accepted")).count();
    if std::env::var_os("FUZZ_KEEP").is_some() {
        corpus::keep_some(corpus, &format.samples, interesting.into_values());
    }
    Ok(tally)
}

/// Decodes an input and checks the rules.
fn check(
    format: &Format<'_>,
    input: &[u8],
    decode: &impl Fn(&[u8]) -> Read,
    tally: &mut Tally,
) -> Result<Read, Violation> {
    tally.tried += 1;
    let number = tally.tried;
    let violation = |what: String| Err(Violation { input: input.to_vec(), number, what });
    let caught = |bytes: &[u8]| catch_unwind(AssertUnwindSafe(|| decode(bytes)));
    let mut read = None;
    let started = Instant::now();
    let memory = allocation_counter::measure(|| read = Some(caught(input)));
    let took = started.elapsed();
    if took > LONG && took > tally.slowest {
        println!("{} bytes take {:.0} ms", input.len(), took.as_secs_f64() * 1e3);
    }
    tally.slowest = tally.slowest.max(took);
    tally.most_bytes = tally.most_bytes.max(memory.bytes_max);
    let Some(Ok(read)) = read else { return violation("the decoder panics".into()) };
    if input.len() < SMALL && memory.bytes_max > ALLOCATED_MAX + format.per_byte * input.len() as u64 {
        return violation(format!("the decoder takes {} bytes for {}", memory.bytes_max, input.len()));
    }
    match &read {
        Read::Refused(_) => return Ok(read),
        Read::Same(again) if again != input => {
            return violation(format!("accepted, but {} other bytes are written for it", again.len()));
        }
        Read::Alike(again) if !caught(again).is_ok_and(|twice| twice == Read::Alike(again.clone())) => {
            return violation("accepted, but what is written for it is not read as itself".into());
        }
        Read::Same(_) | Read::Alike(_) => {}
    }
    tally.accepted += 1;
    Ok(read)
}

/// Removes numbers and quotations from a reason, so that similar refusals are equal.
fn plain(why: &str) -> String {
    let unquoted = why.split(['"', '`']).step_by(2).flat_map(str::chars);
    unquoted.filter(|c| !c.is_ascii_digit()).take(60).collect()
}

trait Log2 {
    fn ilog2_or_zero(self) -> u32;
}

impl Log2 for usize {
    fn ilog2_or_zero(self) -> u32 {
        self.checked_ilog2().unwrap_or(0)
    }
}

fn seed() -> u64 {
    number("FUZZ_SEED").unwrap_or_else(fresh)
}

/// Returns the seed of all tests, `GONGJI_TEST_SEED`, or a new one.
pub fn fresh() -> u64 {
    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    number("GONGJI_TEST_SEED").unwrap_or(u64::from(now.subsec_nanos()) << 20 ^ now.as_secs())
}

fn number(name: &str) -> Option<u64> {
    let text = std::env::var(name).ok()?;
    Some(text.parse().unwrap_or_else(|_| panic!("{name}={text} is not a number")))
}

#[cfg(test)]
mod tests;
