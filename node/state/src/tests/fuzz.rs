//! Mutated bytes for everything that the state reads from disk. What lies in a file is written to one first.

use super::*;
use crate::files::container::{self, Layout};
use crate::journal;
use crate::store::manifest::Manifest;
use ::fuzz::{Decoded, Format, INPUTS};

fn format<'a>(name: &'static str, test: &'static str, samples: Vec<Vec<u8>>) -> Format<'a> {
    let words: &[&[u8]] = &[&[0xff; 4], &[1, 0, 0, 0], &[0x28, 0xb5, 0x2f, 0xfd]];
    Format { name, test, samples, dictionary: words, fix_checksums: None, inputs: INPUTS, memory_per_byte: 0 }
}

fn read<T>(result: Result<T, Fault>, again: impl FnOnce(T) -> Decoded) -> Decoded {
    match result {
        Ok(value) => again(value),
        Err(Fault::Corrupt { what, .. } | Fault::WrongDirectory { what, .. }) => {
            Decoded::Refused(what.into())
        }
        Err(fault) => panic!("damage is called something else: {fault}"),
    }
}

/// A checksum over everything before it, at the end.
fn fix_trailing_checksum(bytes: &mut [u8]) {
    if let Some(body) = bytes.len().checked_sub(4) {
        let crc = files::crc_of(&[&bytes[..body]]);
        bytes[body..].copy_from_slice(&crc);
    }
}

fn word(bytes: &[u8], at: usize) -> Option<usize> {
    Some(u32::from_le_bytes(bytes.get(at..at + 4)?.try_into().ok()?) as usize)
}

/// Makes every checksum and the hash of a container fit, as far as its lengths lead.
fn fix_container_checksums(bytes: &mut [u8]) {
    fn parts(bytes: &mut [u8]) -> Option<()> {
        let head = 16..16usize.checked_add(word(bytes, 8)?)?;
        let crc = files::crc_of(&[bytes.get(head.clone())?]);
        bytes[12..16].copy_from_slice(&crc);
        let mut at = head.end;
        while *bytes.get(at)? == 1 {
            let body = at + 13..(at + 13).checked_add(word(bytes, at + 1)?)?;
            let crc = files::crc_of(&[bytes.get(at + 1..at + 9)?, bytes.get(body.clone())?]);
            bytes[at + 9..at + 13].copy_from_slice(&crc);
            at = body.end;
        }
        if bytes.get(at..at + 45)?[9..41] != [0; 32] {
            let hash = blake3::hash(&bytes[..at]);
            bytes[at + 9..at + 41].copy_from_slice(hash.as_bytes());
        }
        fix_trailing_checksum(&mut bytes[at..at + 45]);
        Some(())
    }
    // If a length leads nowhere, the rest cannot be made to fit.
    let _ = parts(bytes);
}

/// Makes every checksum of a segment fit.
fn fix_segment_checksums(bytes: &mut [u8]) {
    fn parts(bytes: &mut [u8]) -> Option<()> {
        fix_trailing_checksum(bytes.get_mut(..segment::SEGMENT_HEAD_BYTES)?);
        let mut at = segment::SEGMENT_HEAD_BYTES;
        loop {
            let end = (at + 8).checked_add(word(bytes, at)?)?;
            let crc = files::crc_of(&[&bytes[at..at + 4], bytes.get(at + 8..end)?]);
            bytes[at + 4..at + 8].copy_from_slice(&crc);
            at = end;
        }
    }
    let _ = parts(bytes);
}

/// The directory of a small state.
fn written() -> tempfile::TempDir {
    let log = TestLog::random(41, Shape { entries: 12, persons: 8, steps: 4 });
    let root = temp_dir();
    let state = State::open(root.path(), small_settings()).expect("open");
    for upto in [4, 12] {
        log.replay(&state, upto).expect("apply");
        state.build_snapshot().and_then(|built| single_file(&built)).expect("snapshot");
    }
    root
}

/// The files in a folder with this end of their names.
fn all(folder: &Path, end: &str) -> Vec<Vec<u8>> {
    files_named(folder, end).iter().map(|(_, path)| std::fs::read(path).expect("a file")).collect()
}

fn assert_checksums_unchanged(seal: &dyn Fn(&mut [u8]), sample: &[u8]) {
    let mut signed = sample.to_vec();
    seal(&mut signed);
    assert!(signed == sample, "the seal is the format's");
}

#[test]
fn fuzz_snapshots_and_files_of_parts() {
    let root = written();
    let snapshots = all(&root.path().join("snap"), ".snap");
    let parts = all(&root.path().join("sm/gen-1/parts"), "");
    let dir = memory_dir();
    let path = dir.path().join("file");
    let test = "--lib fuzz_snapshots_and_files_of_parts";
    snapshots
        .iter()
        .chain(&parts)
        .for_each(|sample| assert_checksums_unchanged(&fix_container_checksums, sample));
    let snapshot_format =
        Format { fix_checksums: Some(&fix_container_checksums), ..format("snapshot", test, snapshots) };
    ::fuzz::run(&snapshot_format, |bytes| {
        std::fs::write(&path, bytes).expect("written");
        read(snapshot::verify(&path, None), |_| Decoded::Equivalent(bytes.to_vec()))
    });
    let parts_format =
        Format { fix_checksums: Some(&fix_container_checksums), ..format("parts", test, parts) };
    ::fuzz::run(&parts_format, |bytes| {
        std::fs::write(&path, bytes).expect("written");
        read(rewrite(&path, &dir.path().join("copy")), Decoded::Equivalent)
    });
}

#[test]
fn fuzz_lists_of_pages() {
    let root = written();
    let dir = memory_dir();
    let (_, snapshot) = files_named(&root.path().join("snap"), ".pages").pop().expect("a snapshot");
    copy_dir(&snapshot, dir.path());
    let lists = format("pages", "--lib fuzz_lists_of_pages", all(&snapshot, "LIST"));
    ::fuzz::run(&Format { fix_checksums: Some(&fix_container_checksums), ..lists }, |bytes| {
        std::fs::write(dir.path().join("LIST"), bytes).expect("written");
        read(snapshot::verify(dir.path(), None), |_| Decoded::Equivalent(bytes.to_vec()))
    });
}

/// Reads a file of parts, and writes another one of them.
fn rewrite(path: &Path, copy: &Path) -> Result<Vec<u8>, Fault> {
    let mut reader = container::BlockReader::open(path, b"GJPART01", Layout::Seekable, String::new())?;
    let mut writer =
        container::BlockWriter::create(copy, b"GJPART01", &reader.head, Layout::Seekable).expect("made");
    while let Some(block) = reader.next_block()? {
        block.records().iter().for_each(|(name, value)| writer.append(name, *value).expect("written"));
    }
    writer.finish().expect("finished");
    Ok(std::fs::read(copy).expect("read"))
}

#[test]
fn fuzz_marks() {
    let root = written();
    let dir = memory_dir();
    let marks = all(&root.path().join("journal"), "MARK");
    let currents = all(&root.path().join("sm"), "CURRENT");
    let test = "--lib fuzz_marks";
    let mark = Format { fix_checksums: Some(&fix_trailing_checksum), ..format("journal-mark", test, marks) };
    ::fuzz::run(&mark, |bytes| {
        std::fs::write(dir.path().join("MARK"), bytes).expect("written");
        read(segment::read_mark(dir.path()), |mark| {
            Decoded::Canonical(files::with_checksum(codec::encode(&mark)))
        })
    });
    std::fs::create_dir_all(dir.path().join("sm").join("gen-1")).expect("a generation");
    let current = format("current", test, currents.clone());
    ::fuzz::run(&current, |bytes| {
        std::fs::write(dir.path().join("sm").join("CURRENT"), bytes).expect("written");
        match recovery::read_current_file(dir.path()).expect("it can be read") {
            recovery::CurrentFile::Generation(1) => Decoded::Canonical(currents[0].clone()),
            recovery::CurrentFile::Generation(number) => panic!("generation {number} is not there"),
            recovery::CurrentFile::Damaged(what) => Decoded::Refused(what.into()),
            recovery::CurrentFile::None => panic!("it is there"),
        }
    });
}

#[test]
fn fuzz_manifests() {
    let log = TestLog::random(41, Shape { entries: 4, persons: 8, steps: 4 });
    let (_root, state) = replayed(&log, 4);
    state.checkpoint().expect("checkpoint");
    let manifests = [Manifest::default(), state.inner.writing.lock().manifest.clone()];
    let format = format("manifest", "--lib fuzz_manifests", manifests.iter().map(codec::encode).collect());
    ::fuzz::run(&format, |bytes| match codec::decode::<Manifest>(bytes) {
        Ok(manifest) => Decoded::Canonical(codec::encode(&manifest)),
        Err(error) => Decoded::Refused(error.to_string()),
    });
}

#[test]
fn fuzz_journals() {
    let segments = all(&written().path().join("journal"), ".seg");
    let test = "--lib fuzz_journals";
    let dir = memory_dir();
    let path = segment::segment_path(dir.path(), 1);
    let sample = segments[0].clone();
    assert_checksums_unchanged(&fix_segment_checksums, &sample);
    let segment =
        Format { fix_checksums: Some(&fix_segment_checksums), ..format("segment", test, vec![sample]) };
    ::fuzz::run(&segment, |bytes| {
        std::fs::write(&path, bytes).expect("written");
        let mut notes = Vec::new();
        read(segment::open_all(dir.path(), 0, &mut notes, &mut Vec::new()), |opened| match notes.pop() {
            // Nothing of it is synced, so whatever is wrong is a torn end.
            Some(note) => Decoded::Refused(note.replace(&*dir.path().to_string_lossy(), "")),
            None => Decoded::Equivalent(match opened.segments.is_empty() {
                true => Vec::new(),
                false => std::fs::read(&path).expect("read"),
            }),
        })
    });
    let bodies: Vec<Vec<u8>> = [10usize, 5_000]
        .map(|length| {
            let raw = vec![7; length];
            let compressed = zstd::bulk::compress(&raw, 1).expect("packed");
            let body = if compressed.len() < raw.len() { compressed } else { raw };
            [&(length as u32).to_le_bytes()[..], &body].concat()
        })
        .to_vec();
    ::fuzz::run(&format("journal-body", test, bodies), |bytes| {
        let Some((length, body)) = bytes.split_first_chunk::<4>() else {
            return Decoded::Refused("short".into());
        };
        let length = u32::from_le_bytes(*length) as usize;
        // `Records::next` refuses longer bodies before. A few hundred bytes can really stand for more than
        // a decoder may take here.
        if length > ::fuzz::MAX_ALLOCATED_BYTES as usize || body.len() > length {
            return Decoded::Refused("length".into());
        }
        match container::decompress_block(body.to_vec(), length) {
            Some(raw) => Decoded::Equivalent([&(raw.len() as u32).to_le_bytes()[..], &raw].concat()),
            None => Decoded::Refused("it does not decompress".into()),
        }
    });
    let log = TestLog::random(41, Shape { entries: 3, persons: 3, steps: 3 });
    let raw =
        vec![journal::encode_body(&[1, 2, 3], &log.records(1, 1)[0].answers), journal::encode_body(&[], &[])];
    ::fuzz::run(&format("journal-record", test, raw), |bytes| {
        let raw_record = segment::RawRecord { index: 1, stamp: 1, raw: bytes.to_vec() };
        read(journal::decode_record(dir.path(), raw_record), |record| {
            Decoded::Canonical(journal::encode_body(record.batch.bytes(), &record.answers))
        })
    });
}
