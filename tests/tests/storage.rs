//! Crash images and flipped bits of the real log and state.

use node::raft::log::{LogSettings, LogStore};
use openraft::RaftLogReader;
use openraft::storage::{IOFlushed, RaftLogStorage};
use rand::RngExt;
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Instant;
use tests::corruption::{copy_folder, files, memory_folder as memory};
use tests::harness::{lock_shared, number_from_env, replay_command, seed};
use tests::sim::random::rng;
use tests::storage::check::{CheckError, CheckedStorage, check};
use tests::storage::crash_host::{CrashHost, CrashImage, Promises, SavedVote};
use tests::storage::driver::{NODE, StorageDriver, entry, log_id};
use tests::storage::flips::{FlipCounts, empty_files, file_kind, flip_bits};
use tests::storage::script::Script;

/// With more images than this, every place and every kind of operation must occur. Such a run has
/// at least three scripts, and one of three installs a snapshot.
const MANY_IMAGES: u64 = 2_000;

/// Places that crashes must hit. Each is synced or written to in every script, or in every installation.
const PLACES: [&str; 16] = [
    "VERSION",
    "VOTE",
    "log",
    "journal",
    "sm/parts",
    "sm/pages",
    "sm/index",
    "sm/CURRENT",
    "snap",
    "snap/part",
    "snap, installing",
    "sm/parts, installing",
    "sm/pages, installing",
    "sm/index, installing",
    "sm/CURRENT, installing",
    "journal, installing",
];

/// Counts of crash images.
#[derive(Clone, Debug, Default)]
struct ImageCounts {
    /// Images at syncs.
    images: u64,
    /// Images between two syncs, by the kind of the last file operation.
    between: BTreeMap<&'static str, u64>,
    /// Images between two syncs during a purge.
    in_purges: u64,
    /// All images by the synced or changed place, and whether a snapshot was being installed.
    places: BTreeMap<String, u64>,
    with_loss: u64,
    with_repair: u64,
    damaged: u64,
    rebuilt: u64,
}

impl ImageCounts {
    fn add(&mut self, other: ImageCounts) {
        self.images += other.images;
        for (kind, images) in other.between {
            *self.between.entry(kind).or_default() += images;
        }
        for (place, images) in other.places {
            *self.places.entry(place).or_default() += images;
        }
        self.in_purges += other.in_purges;
        self.with_loss += other.with_loss;
        self.with_repair += other.with_repair;
        self.damaged += other.damaged;
        self.rebuilt += other.rebuilt;
    }
}

/// Deletes or truncates a file in each generation of the state.
fn damage_state(image: &Path, rng: &mut SmallRng) {
    for (name, path) in tests::sim::disk::list(&image.join("sm")).unwrap_or_default() {
        if !name.starts_with("gen-") {
            continue;
        }
        let files = files(&path);
        let Some((file, length)) = files.choose(rng) else { continue };
        match rng.random_range(0..3) {
            0 => std::fs::remove_file(file).expect("removed"),
            1 => std::fs::remove_dir_all(&path).expect("removed"),
            _ => {
                let bytes = std::fs::read(file).expect("read");
                std::fs::write(file, &bytes[..rng.random_range(0..*length as usize)]).expect("cut");
            }
        }
    }
}

/// Checks a storage with a damaged state. Parts are read on demand, so the damage may be found after the
/// start. Then the node starts once more, as the fault advises.
fn check_damaged(script: &Script, path: &Path, promises: &Promises) -> Result<CheckedStorage, CheckError> {
    match check(script, path, promises, false) {
        Err(CheckError::Reported { message, .. }) if message.contains("next: start the node again") => {
            // The first check may have applied the whole log.
            let applied = promises.applied.max(promises.written);
            check(script, path, &Promises { applied, ..promises.clone() }, false)
        }
        checked => checked,
    }
}

/// Creates a host that checks every image. A violation panics with the seed and the crash point.
fn checking_host(
    script: &Arc<Script>,
    root: &Path,
    image_folder: &Path,
    seed: u64,
) -> (Arc<CrashHost>, Arc<parking_lot::Mutex<ImageCounts>>) {
    let counted = Arc::new(parking_lot::Mutex::new(ImageCounts::default()));
    let count = counted.clone();
    let script = script.clone();
    let scratch = image_folder.join("damaged");
    let mut random = rng(seed, 3);
    // The replay begins with this script.
    let replay_line = replay_command(seed);
    let on_image = move |image: &CrashImage<'_>| {
        let mut count = count.lock();
        match image.operation {
            Some(kind) => {
                *count.between.entry(kind).or_default() += 1;
                count.in_purges += u64::from(image.promises.is_purging);
            }
            None => count.images += 1,
        }
        // From the start of an installation until the state reports that it is done.
        let installing = image.promises.installed > image.promises.checkpoint;
        let place = file_kind(image.place) + if installing { ", installing" } else { "" };
        *count.places.entry(place).or_default() += 1;
        count.with_loss += u64::from(image.loss != Default::default());
        if image.operation.is_none() && count.images.is_multiple_of(4) {
            copy_folder(image.path, &scratch);
            damage_state(&scratch, &mut random);
            match check_damaged(&script, &scratch, &image.promises) {
                Ok(CheckedStorage { notes, .. }) => count.rebuilt += u64::from(!notes.is_empty()),
                Err(error) => {
                    panic!(
                        "{}, state lost or torn: {error:?}; {:?}; {replay_line}",
                        image.point, image.promises
                    )
                }
            }
            count.damaged += 1;
            std::fs::remove_dir_all(&scratch).expect("removed");
        }
        match check(&script, image.path, &image.promises, true) {
            Ok(CheckedStorage { notes, .. }) => count.with_repair += u64::from(!notes.is_empty()),
            Err(error) => panic!("{}: {error:?}; {:?}; {replay_line}", image.point, image.promises),
        }
    };
    let crash_host =
        CrashHost::new(root, image_folder, 2, rng(seed, 2), Box::new(on_image)).expect("a crash host");
    (crash_host, counted)
}

fn run_script(seed: u64, entries: u64) -> (ImageCounts, u64) {
    let mut random = rng(seed, 1);
    let script = Arc::new(Script::random(entries, &mut random));
    let root = memory();
    let image_folder = memory();
    let (crash_host, counted) = checking_host(&script, root.path(), image_folder.path(), seed);
    StorageDriver::begin(&script, crash_host.clone(), root.path()).run(&mut random);
    let count = counted.lock().clone();
    (count, crash_host.points())
}

fn run_installation(seed: u64) -> (ImageCounts, u64) {
    let mut random = rng(seed, 4);
    let script = Arc::new(Script::random(40, &mut random));
    // The sender of the snapshot is not checked.
    let sender = memory();
    let root = memory();
    let image_folder = memory();
    let quiet = CrashHost::new(sender.path(), image_folder.path(), 0, rng(seed, 5), Box::new(|_| {}))
        .expect("a crash host");
    let mut source = StorageDriver::begin(&script, quiet, sender.path());
    source.vote(SavedVote::committed(1, 1));
    source.append(30);
    source.apply();
    source.snapshot(0);
    let sent = source.state().current_snapshot().expect("read").expect("a snapshot");
    let sent_file = sent.path.with_extension("snap");
    sent.write_single_file(&sent_file).expect("written");
    let (crash_host, counted) = checking_host(&script, root.path(), image_folder.path(), seed);
    let mut driver = StorageDriver::begin(&script, crash_host.clone(), root.path());
    driver.vote(SavedVote::committed(1, 1));
    for _ in 0..random.random_range(0..4) {
        driver.append(3);
        driver.apply();
        if random.random() {
            driver.checkpoint();
        }
    }
    driver.install(&sent_file, sent.applied.index());
    if random.random() {
        driver.restart();
    }
    driver.append(4);
    driver.apply();
    driver.checkpoint();
    driver.append(4);
    crash_host.take_images("the end");
    let count = counted.lock().clone();
    (count, crash_host.points())
}

#[test]
#[ignore = "slow"]
fn a_crash_at_any_moment_leaves_what_was_promised() {
    let _lock = lock_shared();
    let seed = seed();
    let wanted = number_from_env("GONGJI_TEST_IMAGES", 400);
    eprintln!("seed {seed}; {}", replay_command(seed));
    let started = Instant::now();
    let mut all = ImageCounts::default();
    let mut points = 0;
    let mut runs = 0;
    while all.images < wanted || (wanted > MANY_IMAGES && runs < 3) {
        // Each script depends on its own seed only.
        let (counts, passed) = match (seed + runs) % 3 {
            2 => run_installation(seed + runs),
            _ => run_script(seed + runs, 40),
        };
        all.add(counts);
        points += passed;
        runs += 1;
    }
    let took = started.elapsed().as_secs_f64();
    eprintln!(
        "{} crash images at {points} points of {runs} scripts in {took:.1} s: {} had lost data, {} reported a repair; in {} more the state was lost or torn, {} were rebuilt; between syncs {:?}, {} in purges",
        all.images, all.with_loss, all.with_repair, all.damaged, all.rebuilt, all.between, all.in_purges
    );
    eprintln!("crash images by place: {:?}", all.places);
    assert!(all.with_loss * 4 > all.images && all.rebuilt > 0, "{all:?}: the crashes lose nothing");
    let between = ["write", "rename"].iter().all(|kind| all.between.contains_key(kind));
    assert!(between, "{all:?}: no image lies between two syncs");
    if wanted > MANY_IMAGES {
        assert!(all.between.len() == 4 && all.in_purges > 0, "{all:?}: a kind of operation has no image");
        for place in PLACES {
            assert!(all.places.contains_key(place), "{all:?}: no image hits {place}");
        }
    }
}

/// The state may be ahead of a log that was cut short by a power cut. Then the log must not contain
/// entries that were overruled.
#[test]
fn overruled_entries_do_not_come_back() {
    let script = Arc::new(Script::random(10, &mut rng(1, 1)));
    let root = memory();
    let image_folder = memory();
    let (crash_host, counted) = checking_host(&script, root.path(), image_folder.path(), 1);
    let mut driver = StorageDriver::begin(&script, crash_host.clone(), root.path());
    // These entries are those of the leader that has the vote, so the log notes them as synced.
    driver.vote(SavedVote::committed(1, NODE));
    driver.append(3);
    driver.apply();
    driver.append_and_truncate(2);
    driver.append(1);
    driver.apply();
    driver.checkpoint();
    crash_host.take_images("the end");
    assert!(counted.lock().with_loss > 0, "nothing was lost");
}

/// After kill -9 the log contains records that were never synced. They must be durable before a
/// vote is copied from them, or before a leader learns of them.
#[test]
fn unsynced_log_data_is_synced_at_the_next_start() {
    let script = Arc::new(Script::random(10, &mut rng(1, 1)));
    let root = memory();
    let scratch = memory();
    let crash_host =
        CrashHost::new(root.path(), scratch.path(), 0, rng(1, 2), Box::new(|_| {})).expect("a crash host");
    let mut driver = StorageDriver::begin(&script, crash_host, root.path());
    driver.vote(SavedVote::committed(1, 1));
    driver.append(5);
    drop(driver);
    std::fs::remove_file(root.path().join("VOTE")).expect("removed");
    let synced = tests::storage::driver::paths_synced_by_log_open(root.path());
    let position = |name: &str| synced.iter().position(|path| path.to_string_lossy().contains(name));
    let log = position(".wal");
    let vote = position("VOTE");
    assert!(log.is_some() && vote.is_some() && log < vote, "{synced:?}");
    assert!(synced.iter().any(|path| path.ends_with("log")), "its names: {synced:?}");
}

/// A follower truncates entries of a newer term, and receives older ones instead. Their ids are
/// lower than the last id of a closed log file, so raft-log takes them for entries of that file.
#[tokio::test]
async fn entries_of_an_older_term_are_read_after_a_truncation() {
    let script = Script::random(40, &mut rng(1, 1));
    // The smallest one, because a file must have room for several.
    let size = |index: &u64| script.step(*index).batch.as_ref().map(|batch| batch.bytes().len());
    let filled = (1..=script.last()).filter(|index| size(index).is_some()).min_by_key(size).expect("a batch");
    let of_term = |term: u64, index: u64| {
        let payload = entry(&script, 1, filled).payload;
        openraft::Entry { log_id: log_id(term, index), payload }
    };
    let root = memory();
    let folder = root.path().join("log");
    let files = || std::fs::read_dir(&folder).expect("a folder").count();
    let settings = LogSettings { cache_bytes: 1 << 10, chunk_bytes: 8 << 10 };
    let mut log = LogStore::open(&folder, NODE, settings).expect("the log opens");
    for index in 0..3 {
        log.append([of_term(1, index)], IOFlushed::noop()).await.expect("appended");
    }
    let mut next = 3;
    let first = files();
    while files() == first {
        log.append([of_term(2, next)], IOFlushed::noop()).await.expect("appended");
        next += 1;
    }
    log.truncate_after(Some(log_id(1, 2))).await.expect("cut");
    let mut next = 3;
    let second = files();
    while files() == second {
        log.append([of_term(1, next)], IOFlushed::noop()).await.expect("appended");
        next += 1;
        let read = log.try_get_log_entries(0..next).await.expect("read");
        assert_eq!(read.len() as u64, next);
    }
    assert!(next > 6, "too few for a file");
    log.append([of_term(3, next)], IOFlushed::noop()).await.expect("appended");
    drop(log);
    let mut log = LogStore::open(&folder, NODE, settings).expect("the log opens again");
    let read = log.try_get_log_entries(0..next + 1).await.expect("read");
    assert!(read.iter().map(|entry| entry.log_id.index).eq(0..=next));
}

/// The same, in a file that was begun before its node got less memory, and so smaller files.
#[tokio::test]
async fn entries_of_an_older_term_are_read_after_the_files_have_become_smaller() {
    let script = Script::random(40, &mut rng(1, 1));
    let size = |index: &u64| script.step(*index).batch.as_ref().map(|batch| batch.bytes().len());
    let filled = (1..=script.last()).filter(|index| size(index).is_some()).min_by_key(size).expect("a batch");
    let of_term = |term, index| openraft::Entry {
        log_id: log_id(term, index),
        payload: entry(&script, 1, filled).payload,
    };
    let root = memory();
    let folder = root.path().join("log");
    let files = || std::fs::read_dir(&folder).expect("a folder").count();
    let large = LogSettings { cache_bytes: 1 << 10, chunk_bytes: 256 << 10 };
    let mut log = LogStore::open(&folder, NODE, large).expect("the log opens");
    log.append([of_term(1, 0)], IOFlushed::noop()).await.expect("appended");
    let mut next = 1;
    let first = files();
    while files() == first {
        log.append([of_term(2, next)], IOFlushed::noop()).await.expect("appended");
        next += 1;
    }
    log.truncate_after(Some(log_id(1, 0))).await.expect("cut");
    let end = next / 2;
    let entries: Vec<_> = (1..end).map(|index| of_term(1, index)).collect();
    log.append(entries, IOFlushed::noop()).await.expect("appended");
    drop(log);

    let small = LogSettings { chunk_bytes: 8 << 10, ..large };
    let mut log = LogStore::open(&folder, NODE, small).expect("the log opens again");
    let read = log.try_get_log_entries(0..end).await.expect("read");
    assert!(read.iter().map(|entry| entry.log_id.index).eq(0..end));
}

/// Runs a script without images. Returns the storage's promises.
fn run_without_images(script: &Arc<Script>, root: &Path, seed: u64) -> Promises {
    let scratch = memory();
    let crash_host =
        CrashHost::new(root, scratch.path(), 0, rng(seed, 2), Box::new(|_| {})).expect("a crash host");
    let mut random = rng(seed, 1);
    let mut driver = StorageDriver::begin(script, crash_host.clone(), root);
    driver.run_briefly(&mut random);
    crash_host.promises()
}

#[test]
fn a_flipped_bit_of_any_file_is_reported_repaired_or_harmless() {
    let _lock = lock_shared();
    let seed = seed();
    let wanted = number_from_env("GONGJI_TEST_FLIPS", 600);
    let replay = replay_command(seed);
    eprintln!("seed {seed}; {replay}");
    let started = Instant::now();
    let mut all: BTreeMap<String, FlipCounts> = BTreeMap::new();
    let runs = 6;
    for run in 0..runs {
        let script = Arc::new(Script::random(40, &mut rng(seed + run, 1)));
        let root = memory();
        let image_folder = memory();
        let promises = run_without_images(&script, root.path(), seed + run);
        check(&script, root.path(), &promises, true).unwrap_or_else(|error| panic!("undamaged: {error:?}"));
        let intact: PathBuf = image_folder.path().join("whole");
        copy_folder(root.path(), &intact);
        empty_files(&script, &intact, image_folder.path(), &promises)
            .unwrap_or_else(|files| panic!("{files:#?}; {replay}"));
        let flipped = flip_bits(
            &script,
            &intact,
            image_folder.path(),
            &promises,
            wanted / runs,
            &mut rng(seed, 9 + run),
        );
        for (kind, counts) in flipped.unwrap_or_else(|what| panic!("{what}; {promises:?}; {replay}")) {
            let sum = all.entry(kind).or_default();
            sum.reported += counts.reported;
            sum.repaired += counts.repaired;
            sum.harmless += counts.harmless;
        }
    }
    eprintln!("{wanted} flipped bits in {:.1} s:", started.elapsed().as_secs_f64());
    for (kind, counts) in &all {
        eprintln!(
            "  {kind}: {} told, {} repaired, {} harmless",
            counts.reported, counts.repaired, counts.harmless
        );
    }
    for kind in
        ["log", "journal", "snap", "sm/parts", "sm/pages", "sm/index", "sm/CURRENT", "VERSION", "VOTE"]
    {
        let counts = all.get(kind).copied().unwrap_or_default();
        assert!(counts.reported + counts.repaired > 0, "no flip in {kind} was noticed: {counts:?}");
    }
}

/// One flipped bit can make the last record, a vote, look like a record that was cut short. The
/// second copy of the vote reveals it.
#[test]
fn a_vote_lost_by_a_flipped_bit_is_noticed_by_its_copy() {
    let script = Arc::new(Script::random(10, &mut rng(1, 1)));
    let root = memory();
    let image_folder = memory();
    let scratch = memory();
    let crash_host =
        CrashHost::new(root.path(), scratch.path(), 0, rng(1, 2), Box::new(|_| {})).expect("a crash host");
    let mut driver = StorageDriver::begin(&script, crash_host.clone(), root.path());
    driver.vote(SavedVote::committed(1, 1));
    driver.append(5);
    driver.apply();
    driver.vote(SavedVote::uncommitted(9, 1));
    drop(driver);
    let promises = crash_host.promises();
    let damaged = |name: &str| {
        let damaged = image_folder.path().join(name);
        copy_folder(root.path(), &damaged);
        let logs = tests::sim::disk::list(&damaged.join("log")).expect("a log");
        let (_, newest) = logs.iter().rfind(|(name, _)| name.ends_with(".wal")).expect("a file of the log");
        let mut bytes = std::fs::read(newest).expect("read");
        // Type 4 bytes, vote 17, checksum 8. The flip turns the vote into an entry.
        let offset = bytes.len() - 26;
        assert_eq!(bytes[offset - 3..=offset], [0; 4], "the type of a vote");
        bytes[offset] ^= 1;
        std::fs::write(newest, bytes).expect("written");
        damaged
    };
    let reported = check(&script, &damaged("with"), &promises, true).expect_err("it is damaged");
    assert!(
        matches!(&reported, CheckError::Reported { message, .. } if message.contains("VOTE")),
        "{reported:?}"
    );
    let alone = damaged("without");
    std::fs::remove_file(alone.join("VOTE")).expect("removed");
    let served = check(&script, &alone, &promises, true).expect_err("it is damaged");
    assert!(matches!(&served, CheckError::Silent(what) if what.contains("the vote is")), "{served:?}");
}
