//! A fuzzer for decoders that runs with `cargo test` on the stable toolchain.
//!
//! A [`Format`] has samples: those of its test, and the files in `tests/corpus/<format>/`. The
//! fuzzer mutates them and calls the decoder. Every input must follow these rules:
//!
//! * The decoder does not panic.
//! * It never holds more than [`MAX_ALLOCATED_BYTES`] of new memory for an input below 1 MiB, and
//!   what [`Format::memory_per_byte`] adds.
//! * An accepted value is encoded as the same bytes ([`Decoded::Canonical`]), or as bytes that decode and
//!   encode as themselves ([`Decoded::Equivalent`]).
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
use std::time::{Duration, Instant};

/// The maximum new memory that a decoder may hold for an input below 1 MiB: the largest stored value,
/// and a little more.
pub const MAX_ALLOCATED_BYTES: u64 = (16 << 20) + (64 << 10);
const SMALL_INPUT_BYTES: usize = 1 << 20;
/// Slower calls are printed.
const SLOW_CALL: Duration = Duration::from_millis(100);
/// The cargo flag that builds this profile again.
const PROFILE_FLAG: &str = if cfg!(debug_assertions) { "" } else { " --release" };
/// The default number of inputs of a format.
pub const INPUTS: u64 = 30_000;
/// The maximum number of inputs that are mutated further, and their largest size. Larger ones would only be
/// slower.
const MAX_POOL_INPUTS: usize = 512;
const MAX_POOLED_BYTES: usize = 8 << 10;

/// The result of decoding an input.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decoded {
    /// It was refused for this reason.
    Refused(String),
    /// It was accepted. These bytes encode its value, and no other input may decode to that value.
    Canonical(Vec<u8>),
    /// It was accepted. These bytes encode its value, and other inputs may decode to that value too.
    Equivalent(Vec<u8>),
}

/// Corrects the checksums of an input.
pub type FixChecksums<'a> = &'a dyn Fn(&mut [u8]);

/// A decoder under test.
pub struct Format<'a> {
    /// The name of the format, and of its corpus folder.
    pub name: &'static str,
    /// The arguments of `cargo test --workspace` that run its test: `--lib fuzz_entries`.
    pub test: &'static str,
    /// Valid inputs.
    pub samples: Vec<Vec<u8>>,
    /// Byte strings with a meaning in this format.
    pub dictionary: &'a [&'a [u8]],
    /// Corrects checksums and lengths, for every second input.
    pub fix_checksums: Option<FixChecksums<'a>>,
    /// The number of inputs: [`INPUTS`], or fewer if the decoder is slow.
    pub inputs: u64,
    /// The further memory that each byte of an input may take. It is 0, unless a library reads whole lists
    /// that come from a trusted source: a node's answer, or the operator's settings.
    pub memory_per_byte: u64,
}

/// The result of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FuzzStats {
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
    /// The maximum memory of a call.
    pub peak_bytes: u64,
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
pub fn run(format: &Format<'_>, decode: impl Fn(&[u8]) -> Decoded) -> FuzzStats {
    assert!(!format.test.contains("--workspace"), "cargo refuses the replay command with this flag twice");
    let default_inputs = format.inputs * number_from_env("FUZZ_TIMES").unwrap_or(1);
    let seed = seed();
    let inputs = number_from_env("FUZZ_INPUTS").unwrap_or(default_inputs);
    let replay = |inputs| {
        format!(
            "replay: FUZZ_SEED={seed} FUZZ_INPUTS={inputs} cargo test{PROFILE_FLAG} --workspace {}",
            format.test
        )
    };
    println!("fuzz {}: seed {seed}, {inputs} inputs; {}", format.name, replay(inputs));
    match explore(format, decode, seed, inputs, &corpus::folder(format.name)) {
        Ok(stats) => {
            let FuzzStats { tried, accepted, reasons, trace, slowest, peak_bytes } = stats;
            let ms = slowest.as_secs_f64() * 1e3;
            let kib = peak_bytes >> 10;
            println!(
                "fuzz {}: {tried} inputs, {accepted} accepted, {reasons} reasons to refuse, trace {trace:016x}, at most {ms:.1} ms and {kib} KiB",
                format.name
            );
            stats
        }
        Err(Violation { input, number, what }) => {
            println!("{}", corpus::save_command(format.name, &input));
            let saved = corpus::save(&corpus::folder(format.name), "broke", &input);
            panic!(
                "{}: {what}; input {number} of seed {seed}, {} bytes, kept as {}; {}",
                format.name,
                input.len(),
                saved.display(),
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
    decode: impl Fn(&[u8]) -> Decoded,
    seed: u64,
    inputs: u64,
    corpus: &Path,
) -> Result<FuzzStats, Violation> {
    let mut stats = FuzzStats::default();
    let mut reasons = BTreeSet::new();
    let mut pool = format.samples.clone();
    for sample in &format.samples {
        if let Decoded::Refused(reason) = check(format, sample, &decode, &mut stats)? {
            let what = format!("a good sample is refused: {reason}");
            return Err(Violation { input: sample.clone(), number: stats.tried, what });
        }
    }
    for sample in corpus::load(corpus) {
        check(format, &sample, &decode, &mut stats)?;
        pool.push(sample);
    }

    let mut interesting: BTreeMap<String, Vec<u8>> = BTreeMap::new();
    while stats.tried < inputs {
        // Each input has its own random numbers.
        let mut rng = SmallRng::seed_from_u64(seed ^ stats.tried.wrapping_mul(0x9E37_79B9_7F4A_7C15));
        let mut input = Mutator { pool: &pool, dictionary: format.dictionary }.mutate(&mut rng);
        if let Some(fix_checksums) = format.fix_checksums
            && rng.random()
        {
            fix_checksums(&mut input);
        }
        let kind = match check(format, &input, &decode, &mut stats)? {
            Decoded::Refused(reason) => normalise_reason(&reason),
            Decoded::Canonical(_) | Decoded::Equivalent(_) => {
                format!("accepted {}", input.len().checked_ilog2().unwrap_or(0))
            }
        };
        stats.trace = corpus::hash(stats.trace, &input);
        stats.trace = corpus::hash(stats.trace, kind.as_bytes());
        if reasons.insert(kind.clone()) && pool.len() < MAX_POOL_INPUTS && input.len() <= MAX_POOLED_BYTES {
            pool.push(input.clone());
            interesting.insert(kind, input);
        }
    }

    stats.reasons = reasons.iter().filter(|kind| !kind.starts_with("accepted")).count();
    if std::env::var_os("FUZZ_KEEP").is_some() {
        corpus::save_some(corpus, &format.samples, interesting.into_values());
    }
    Ok(stats)
}

/// Decodes an input and checks the rules.
fn check(
    format: &Format<'_>,
    input: &[u8],
    decode: &impl Fn(&[u8]) -> Decoded,
    stats: &mut FuzzStats,
) -> Result<Decoded, Violation> {
    stats.tried += 1;
    let number = stats.tried;
    let violation = |what: String| Err(Violation { input: input.to_vec(), number, what });
    let caught = |bytes: &[u8]| catch_unwind(AssertUnwindSafe(|| decode(bytes)));
    let mut decoded = None;
    let started = Instant::now();
    let memory = allocation_counter::measure(|| decoded = Some(caught(input)));
    let elapsed = started.elapsed();
    if elapsed > SLOW_CALL && elapsed > stats.slowest {
        println!("{} bytes take {:.0} ms", input.len(), elapsed.as_secs_f64() * 1e3);
    }
    stats.slowest = stats.slowest.max(elapsed);
    stats.peak_bytes = stats.peak_bytes.max(memory.bytes_max);

    let Some(Ok(decoded)) = decoded else { return violation("the decoder panics".into()) };
    if input.len() < SMALL_INPUT_BYTES
        && memory.bytes_max > MAX_ALLOCATED_BYTES + format.memory_per_byte * input.len() as u64
    {
        return violation(format!("the decoder takes {} bytes for {}", memory.bytes_max, input.len()));
    }
    match &decoded {
        Decoded::Refused(_) => return Ok(decoded),
        Decoded::Canonical(encoded) if encoded != input => {
            return violation(format!("accepted, but {} other bytes are written for it", encoded.len()));
        }
        Decoded::Equivalent(encoded)
            if !caught(encoded).is_ok_and(|twice| twice == Decoded::Equivalent(encoded.clone())) =>
        {
            return violation("accepted, but what is written for it is not read as itself".into());
        }
        Decoded::Canonical(_) | Decoded::Equivalent(_) => {}
    }
    stats.accepted += 1;
    Ok(decoded)
}

/// Removes numbers and quotations from a reason, so that similar refusals are equal.
fn normalise_reason(reason: &str) -> String {
    let unquoted = reason.split(['"', '`']).step_by(2).flat_map(str::chars);
    unquoted.filter(|c| !c.is_ascii_digit()).take(60).collect()
}

fn seed() -> u64 {
    number_from_env("FUZZ_SEED").unwrap_or_else(test_seed)
}

/// Returns the seed of all tests: `GONGJI_TEST_SEED`, or a fixed one.
pub fn test_seed() -> u64 {
    number_from_env("GONGJI_TEST_SEED").unwrap_or(1)
}

fn number_from_env(name: &str) -> Option<u64> {
    let text = std::env::var(name).ok()?;
    Some(text.parse().unwrap_or_else(|_| panic!("{name}={text} is not a number")))
}

#[cfg(test)]
mod tests;
