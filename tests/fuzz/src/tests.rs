//! Toy decoders that break each rule. The fuzzer must notice all of them.

use super::*;

/// The number of inputs that finds every planted bug.
const TRIES: u64 = 5_000;
const SEED: u64 = 7;

/// The format: a length, so many bytes, and their sum.
fn correct_decoder(bytes: &[u8]) -> Decoded {
    let refused = |reason: &str| Decoded::Refused(reason.into());
    let Some((&length, after_length)) = bytes.split_first() else { return refused("empty") };
    let Some((body, sum)) = after_length.split_at_checked(usize::from(length)) else {
        return refused("short");
    };
    if sum != [sum_of(body)] {
        return refused("sum");
    }
    Decoded::Canonical(bytes.to_vec())
}

fn sum_of(body: &[u8]) -> u8 {
    body.iter().fold(0, |sum: u8, byte| sum.wrapping_add(*byte))
}

fn fix_checksum(bytes: &mut [u8]) {
    if let Some(length) = bytes.first().map(|length| usize::from(*length))
        && bytes.len() == length + 2
    {
        bytes[length + 1] = sum_of(&bytes[1..=length]);
    }
}

fn explored(seed: u64, inputs: u64, decode: impl Fn(&[u8]) -> Decoded) -> Result<FuzzStats, Violation> {
    let samples = vec![vec![3, 1, 2, 3, 6], vec![0, 0]];
    let dictionary: &[&[u8]] = &[b"word"];
    let format = Format {
        name: "toy",
        test: "--lib tests::",
        samples,
        dictionary,
        fix_checksums: Some(&fix_checksum),
        inputs: TRIES,
        memory_per_byte: 0,
    };
    explore(&format, decode, seed, inputs, Path::new("nowhere"))
}

fn tried(decode: impl Fn(&[u8]) -> Decoded) -> Result<FuzzStats, String> {
    explored(SEED, TRIES, decode).map_err(|violation| violation.what)
}

#[test]
fn a_correct_decoder_passes() {
    let stats = tried(correct_decoder).expect("it keeps the rules");
    assert!(stats.tried == TRIES && stats.accepted > 100 && stats.reasons == 3, "{stats:?}");
}

#[test]
fn a_seed_and_a_number_are_the_same_run() {
    let trace = |seed| explored(seed, TRIES, correct_decoder).expect("it keeps the rules").trace;
    assert_eq!(trace(SEED), trace(SEED));
    assert_ne!(trace(SEED), trace(SEED + 1));
    let found = |inputs| {
        explored(SEED, inputs, |bytes| {
            assert!(bytes.last() != Some(&0xff), "planted");
            correct_decoder(bytes)
        })
    };
    let violation = found(TRIES).expect_err("it is planted");
    assert!(violation.number > 2, "no sample has it: {violation:?}");
    assert_eq!(found(violation.number), Err(violation.clone()), "the replay line's run");
    assert!(found(violation.number - 1).is_ok(), "one input less");
}

#[test]
fn quotations_do_not_make_new_reasons() {
    assert_eq!(
        normalise_reason("line 12: \"a1\" is no `word` of 3"),
        normalise_reason("line 7: \"b c\" is no `x` of 44")
    );
    assert_ne!(
        normalise_reason("line 12: \"a\" is no word"),
        normalise_reason("line 12: \"a\" is not a number")
    );
}

#[test]
fn a_printed_input_can_be_added_to_the_corpus() {
    let line = corpus::save_command("toy", &[0, 0xff, 0x1a]);
    assert!(line.contains("echo 00ff1a | xxd -r -p > tests/corpus/toy/broke-"), "{line}");
    let long = corpus::save_command("toy", &vec![1; 1 << 20]);
    assert!(long.len() < 100 && long.contains("1048576 bytes"), "{long}");
    let folder = std::env::temp_dir().join(format!("gongji-fuzz-{}", std::process::id()));
    let saved = corpus::save(&folder, "broke", &[0, 0xff, 0x1a]);
    assert!(line.ends_with(&*saved.file_name().expect("a name").to_string_lossy()), "{line}");
    assert_eq!(corpus::load(&folder), [[0, 0xff, 0x1a]]);
    std::fs::remove_dir_all(&folder).expect("removed");
}

#[test]
fn a_panic_is_found() {
    let what = tried(|bytes| {
        assert!(bytes.first() != Some(&0xff), "planted");
        correct_decoder(bytes)
    });
    assert_eq!(what, Err("the decoder panics".into()));
}

#[test]
fn a_trusted_length_is_found() {
    let what = tried(|bytes| {
        if let Some(word) = bytes.first_chunk::<4>() {
            let believed: Vec<u8> = Vec::with_capacity(u32::from_le_bytes(*word) as usize % (64 << 20));
            std::hint::black_box(&believed);
        }
        correct_decoder(bytes)
    });
    assert!(what.as_ref().is_err_and(|what| what.starts_with("the decoder takes")), "{what:?}");
}

#[test]
fn small_items_without_a_limit_are_found() {
    let what = tried(|bytes| {
        let items: Vec<[u8; 256]> = bytes.iter().map(|byte| [*byte; 256]).collect();
        std::hint::black_box(&items);
        correct_decoder(bytes)
    });
    assert!(what.as_ref().is_err_and(|what| what.starts_with("the decoder takes")), "{what:?}");
}

#[test]
fn two_encodings_of_one_value_are_found() {
    let what = tried(|bytes| match bytes {
        // Does not check the sum of an empty body.
        [0, _] => Decoded::Canonical(vec![0, 0]),
        _ => correct_decoder(bytes),
    });
    assert!(what.as_ref().is_err_and(|what| what.contains("other bytes are written")), "{what:?}");
}

#[test]
fn a_value_that_decodes_differently_is_found() {
    let what = tried(|bytes| match correct_decoder(bytes) {
        Decoded::Canonical(mut encoded) if encoded.len() > 4 => {
            encoded[1] ^= 1;
            Decoded::Equivalent(encoded)
        }
        Decoded::Canonical(encoded) => Decoded::Equivalent(encoded),
        refused => refused,
    });
    assert!(what.as_ref().is_err_and(|what| what.contains("not read as itself")), "{what:?}");
}

#[test]
fn a_decoder_that_refuses_its_samples_is_found() {
    let what = tried(|_| Decoded::Refused("everything".into()));
    assert_eq!(what, Err("a good sample is refused: everything".into()));
}
