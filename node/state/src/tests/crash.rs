//! Crashes at every step of writing. The directory of that moment must open, be at a position that the log
//! once had, and replay the log to its end.

use super::*;
use std::sync::atomic::AtomicBool;

/// Copies the directory at each step, as a crash would leave it. The number of copies for each step is
/// limited.
pub(super) struct CrashRecorder {
    dir: PathBuf,
    images_dir: tempfile::TempDir,
    counts: Mutex<BTreeMap<&'static str, usize>>,
    max_per_step: usize,
    /// Nothing is copied before the first step of this name.
    from: &'static str,
    is_recording: AtomicBool,
}

impl CrashRecorder {
    pub(super) fn new(dir: &Path, max_per_step: usize, from: &'static str) -> Arc<CrashRecorder> {
        let dir = dir.to_path_buf();
        let counts = Mutex::default();
        let is_recording = AtomicBool::new(false);
        Arc::new(CrashRecorder { dir, images_dir: memory_dir(), counts, max_per_step, from, is_recording })
    }

    /// Settings with a hook that calls this recorder.
    pub(super) fn settings(self: &Arc<Self>) -> StateSettings {
        let this = self.clone();
        StateSettings { steps: Steps::new(move |step| this.record(step)), ..small_settings() }
    }

    fn record(&self, step: &'static str) {
        // The journal's thread runs while others write, so a copy at its steps would not show one moment.
        if step == "journal order" || !(self.is_recording.load(Ordering::Relaxed) || step == self.from) {
            return;
        }
        self.is_recording.store(true, Ordering::Relaxed);
        let mut counts = self.counts.lock();
        let count = counts.entry(step).or_default();
        if *count < self.max_per_step {
            *count += 1;
            copy_dir(&self.dir, &self.images_dir.path().join(format!("{}-{count}", step.replace(' ', "-"))));
        }
    }

    /// Returns all copies, and asserts that there are some of each of these steps.
    pub(super) fn images(&self, steps: &[&str]) -> Vec<(String, PathBuf)> {
        let counts = self.counts.lock();
        let missing: Vec<&&str> = steps.iter().filter(|step| !counts.contains_key(**step)).collect();
        assert!(missing.is_empty(), "no crash at {missing:?}, but at {counts:?}");
        files::list(self.images_dir.path()).expect("an album")
    }
}

/// Opens what an ordinary crash has left: nothing is rebuilt, and nothing is lost.
fn assert_all_recover(log: &TestLog, images: Vec<(String, PathBuf)>) {
    for (name, image) in images {
        let state = State::open(&image, small_settings()).unwrap_or_else(|fault| panic!("{name}: {fault}"));
        assert_eq!(state.recovery_notes(), Vec::<String>::new(), "{name}: a crash needs no rebuilding");
        log.assert_replays_to_end(&state, &name);
        log.assert_journal_matches(&state, &name).unwrap_or_else(|fault| panic!("{name}: {fault}"));
    }
}

const SHAPE: Shape = Shape { entries: 120, persons: 100, steps: 6 };
/// The steps by which a file of parts becomes the newest.
const COMMIT_STEPS: [&str; 4] =
    ["checkpoint written", "checkpoint renamed", "index synced", "manifest synced"];

#[test]
fn a_crash_at_any_step_of_checkpoint_and_snapshot_loses_nothing() {
    let log = TestLog::random(21, SHAPE);
    let root = temp_dir();
    let recorder = CrashRecorder::new(root.path(), 3, "image begun");
    let state = State::open(root.path(), recorder.settings()).expect("open");
    for (round, upto) in [40, 70, 95, 110].into_iter().enumerate() {
        log.replay(&state, upto).expect("apply");
        match round % 2 {
            0 => state.checkpoint().expect("checkpoint"),
            _ => drop(state.build_snapshot().expect("snapshot")),
        }
    }
    let snapshot = ["keys written", "keys listed", "snapshot part", "snapshot written", "snapshot renamed"];
    let steps = [&["image begun", "journal synced", "part written"], &COMMIT_STEPS[..], &snapshot].concat();
    assert_all_recover(&log, recorder.images(&steps));
}

#[test]
fn a_crash_while_files_are_compacted_loses_nothing() {
    let mut log = TestLog::at_level(26, Shape { entries: 20, ..SHAPE }, 1);
    log.register_areas(321_000..325_200);
    (326_000..326_070).for_each(|code| log.register_areas(code..code + 1));
    let root = temp_dir();
    let compact = CrashRecorder::new(root.path(), 1, "compacting");
    let state = State::open(root.path(), compact.settings()).expect("open");
    for upto in 20..=log.entries.len() as u64 {
        log.replay(&state, upto).expect("apply");
        state.checkpoint().expect("checkpoint");
    }
    log.assert_consistent(&state, "after files were compacted");
    assert_all_recover(&log, compact.images(&COMMIT_STEPS));
    let left = files::list(&root.path().join("sm/gen-1/parts")).expect("parts").len();
    assert!(left < 64, "{left} files");
}

#[test]
fn a_crash_while_a_crash_is_repaired_loses_nothing() {
    // Before and after the rule level that compresses the parts.
    for first in [20, 70] {
        crash_twice(&TestLog::random(22, SHAPE), first);
    }
}

fn crash_twice(log: &TestLog, first: u64) {
    let root = temp_dir();
    let recorder = CrashRecorder::new(root.path(), 2, "image begun");
    let state = State::open(root.path(), recorder.settings()).expect("open");
    for upto in [first, first + 30] {
        log.replay(&state, upto).expect("apply");
        state.checkpoint().expect("checkpoint");
    }
    let image = recorder.images_dir.path().join("checkpoint-renamed-2");
    let again = CrashRecorder::new(&image, 2, "index synced");
    drop(State::open(&image, again.settings()).expect("open"));
    let images = again.images(&["index synced", "manifest synced"]);
    for (name, image) in &images {
        let state = State::open(image, small_settings()).unwrap_or_else(|fault| panic!("{name}: {fault}"));
        assert_eq!(state.applied().index(), first + 30, "{name}: the file of parts was complete");
    }
    assert_all_recover(log, images);
}

#[test]
fn a_crash_while_a_state_is_rebuilt_loses_nothing() {
    // The parts of a single file are copied, and those of a folder are linked.
    let log = TestLog::random(27, SHAPE);
    crash_while_rebuilt(&log, true, &COMMIT_STEPS);
    crash_while_rebuilt(&log, false, &COMMIT_STEPS[2..]);
}

fn crash_while_rebuilt(log: &TestLog, is_single_file: bool, steps: &[&'static str]) {
    let (root, state) = replayed(log, 60);
    let snapshot = state.build_snapshot().expect("snapshot");
    if is_single_file {
        single_file(&snapshot).expect("written");
        std::fs::remove_dir_all(&snapshot.path).expect("removed");
    }
    state.close();
    drop(state);
    std::fs::remove_dir_all(root.path().join("sm")).expect("removed");
    let recorder = CrashRecorder::new(root.path(), 1, steps[0]);
    let state = State::open(root.path(), recorder.settings()).expect("open");
    assert!(state.recovery_notes().concat().contains("sm/ is gone"), "{:?}", state.recovery_notes());
    for (name, image) in recorder.images(&[steps, &["generation built", "generation current"]].concat()) {
        let state = State::open(&image, small_settings()).unwrap_or_else(|fault| panic!("{name}: {fault}"));
        assert_eq!(state.applied().index(), 60, "{name}");
        log.assert_replays_to_end(&state, &name);
    }
}

/// Crashes meanwhile are those of the storage tests (`tests/tests/storage.rs`).
#[test]
fn an_installed_snapshot_replaces_the_state_and_names_the_gap() {
    let log = TestLog::random(23, SHAPE);
    let (_leader, source) = replayed(&log, 100);
    let (follower_dir, state) = replayed(&log, 30);
    let sent = source.build_snapshot().expect("snapshot");
    state.checkpoint().expect("checkpoint");
    log.replay(&state, 35).expect("apply");
    let part = state.receive_path(&sent.id);
    std::fs::copy(single_file(&sent).expect("a file"), &part).expect("received");
    let installed = state.install_snapshot(&part).expect("install");
    assert_eq!((&installed.applied, &state.applied()), (&sent.applied, &sent.applied));
    assert!(!part.exists() && installed.path.exists());
    assert_eq!(state.current_snapshot().expect("snapshot").map(|s| s.id), Some(sent.id));
    assert_eq!(state.digest_at(100), Some(log.at(100).digest));
    let page = state.journal_read(30, 1 << 20).expect("journal");
    assert_eq!(page.entries, log.records(30, 35));
    let page = state.journal_read(36, 1 << 20).expect("journal");
    assert_eq!((page.missing, page.next), (Some((36, 100)), 101));
    log.assert_replays_to_end(&state, "the installed state");
    assert_eq!(
        files::list(&follower_dir.path().join("sm")).expect("sm").len(),
        2,
        "the old generation is gone"
    );
}
