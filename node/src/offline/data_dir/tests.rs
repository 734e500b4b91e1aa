use super::*;

const A: [u8; 16] = [0xa1; 16];
const B: [u8; 16] = [0xb2; 16];

fn new(path: &Path, node: u64) -> DataDir {
    DataDir::open_for_node(path, node, ExpectedDirState::New).expect("made or opened")
}

fn refused(path: &Path, node: u64, expected: ExpectedDirState) -> String {
    let fault = DataDir::open_for_node(path, node, expected).expect_err("it must be refused");
    let text = fault.to_string();
    assert!(text.contains(&*path.to_string_lossy()), "no place in: {text}");
    assert!(text.contains("next: "), "no next command in: {text}");
    text
}

#[test]
fn a_closed_directory_is_free_although_a_child_process_shares_its_lock_file() {
    let temporary = tempfile::tempdir().expect("a temporary folder");
    let dir = new(temporary.path(), 11_000_001);
    let _inherited = dir._lock.0.try_clone().expect("a second descriptor");
    refused(temporary.path(), 11_000_001, ExpectedDirState::Existing);
    drop(dir);
    DataDir::open_for_node(temporary.path(), 11_000_001, ExpectedDirState::Existing).expect("it is free");
}

#[test]
fn a_directory_opens_again_as_what_it_was_and_as_nothing_else() {
    let temporary = tempfile::tempdir().expect("a temporary folder");
    let path = temporary.path().join("deep").join("node");
    let made = new(&path, 11_000_001);
    let instance = made.instance;
    assert_eq!(made.cluster(), None);
    drop(made);
    let dir = DataDir::open_for_node(&path, 11_000_001, ExpectedDirState::Existing).expect("opened");
    assert_eq!((dir.cluster(), dir.instance), (None, instance));
    dir.set_cluster(A).expect("bound");
    dir.set_cluster(A).expect("bound to the same");
    assert!(dir.set_cluster(B).is_err());
    drop(dir);
    let dir = new(&path, 11_000_001);
    assert_eq!((dir.cluster(), dir.instance), (Some(A), instance), "nothing is made anew");
    drop(dir);
    assert!(refused(&path, 31_000_001, ExpectedDirState::Existing).contains("node 11000001"));
    let version = path.join(VERSION);
    let text = fs::read_to_string(&version).expect("VERSION");
    let lines: Vec<&str> = text.lines().map(|line| line.split(' ').next().unwrap_or_default()).collect();
    assert_eq!(lines, ["format", "node", "instance", "file", "cluster", "check"], "{text}");
    fs::write(&version, text.replace("cluster a1", "cluster b1")).expect("written");
    assert!(refused(&path, 11_000_001, ExpectedDirState::Existing).contains("checksum"));
    fs::write(&version, "format 6\nnode 11000001\nshape round\n").expect("written");
    assert!(
        refused(&path, 11_000_001, ExpectedDirState::Existing)
            .contains("its format is 6, this binary reads 5")
    );
    fs::write(&version, "format 3\nnode 11000001\n").expect("written");
    let old = refused(&path, 11_000_001, ExpectedDirState::Existing);
    assert!(old.contains("its format is 3, this binary reads 5") && old.contains("older gongji"), "{old}");
    for damage in [
        "",
        "format 5\n",
        "format 5\nnode x\n",
        "format 5\nnode 1\nhello\n",
        "format 5\nnode 1\ncluster 12\n",
        "format 5\nnode 1\n",
    ] {
        fs::write(&version, damage).expect("written");
        assert!(refused(&path, 11_000_001, ExpectedDirState::New).contains("damaged data in"), "{damage:?}");
    }
}

#[test]
fn a_directory_is_made_for_a_new_node_only() {
    let temporary = tempfile::tempdir().expect("a temporary folder");
    let path = temporary.path().join("node");
    for expected in [ExpectedDirState::Existing, ExpectedDirState::Copied] {
        let text = refused(&path, 32_000_001, expected);
        assert!(text.contains("mounted") && text.contains("--new") && text.contains("32000002"), "{text}");
        assert!(!path.exists(), "nothing was made");
    }
    new(&path, 32_000_001);
}

#[test]
fn a_copy_is_refused_unless_it_is_said_to_be_the_newest() {
    let temporary = tempfile::tempdir().expect("a temporary folder");
    let path = temporary.path().join("node");
    let copy = temporary.path().join("copy");
    let instance = new(&path, 32_000_001).instance;
    fs::create_dir(&copy).expect("a folder");
    for name in [VERSION, LOCK] {
        fs::copy(path.join(name), copy.join(name)).expect("copied");
    }
    for expected in [ExpectedDirState::Existing, ExpectedDirState::New] {
        let text = refused(&copy, 32_000_001, expected);
        assert!(text.contains("it is a copy") && text.contains("gongji cluster replace 32000001"), "{text}");
    }
    let open = |expected| DataDir::open_for_node(&copy, 32_000_001, expected).expect("opened").instance;
    assert_eq!(open(ExpectedDirState::Copied), instance);
    assert_eq!(open(ExpectedDirState::Existing), instance, "from then on it is the node's own");
}

#[test]
fn a_backup_is_known_for_one_when_it_is_put_back_into_its_own_directory() {
    let temporary = tempfile::tempdir().expect("a temporary folder");
    let path = temporary.path().join("node");
    let backup = temporary.path().join("backup");
    let dir = new(&path, 32_000_001);
    fs::copy(path.join(VERSION), &backup).expect("copied");
    let put_back = || {
        fs::copy(&backup, path.join(VERSION)).expect("written into the file that is there");
        assert!(refused(&path, 32_000_001, ExpectedDirState::Existing).contains("it is a copy"));
        DataDir::open_for_node(&path, 32_000_001, ExpectedDirState::Copied)
            .expect("the newest, as the operator says");
    };
    dir.rewrite_version().expect("as a running node does");
    drop(dir);
    put_back();
    drop(DataDir::open_for_node(&path, 32_000_001, ExpectedDirState::Existing).expect("opened"));
    put_back();
}

#[test]
fn fuzz_version() {
    let head = format!("format 5\nnode 11000001\ninstance {}\nfile 12-34\n", "0a".repeat(16));
    let text = format!("{head}cluster a1a1a1a1-a1a1-a1a1-a1a1-a1a1a1a1a1a1\n");
    let samples = vec![text.into(), head.into()];
    let words: &[&[u8]] =
        &[b"format ", b"node ", b"instance ", b"file ", b"cluster ", b"\n", b"+", b"18446744073709551615"];
    let test = "--lib fuzz_version";
    let format = fuzz::Format {
        name: "version",
        test,
        samples,
        dictionary: words,
        fix_checksums: None,
        inputs: fuzz::INPUTS,
        memory_per_byte: 0,
    };
    let folder = tempfile::tempdir().expect("a temporary folder");
    let path = folder.path().join(VERSION);
    fuzz::run(&format, |bytes| {
        fs::write(&path, bytes).expect("written");
        match read_version(&path) {
            Ok(Some(VersionFile { format, .. })) if format != FORMAT => {
                fuzz::Decoded::Refused(format!("format {format}"))
            }
            Ok(Some(VersionFile {
                format,
                node,
                instance,
                recorded_file_id: file,
                actual_file_id: _,
                cluster,
            })) => {
                let cluster =
                    cluster.map(|id| format!("cluster {}\n", Uuid::from_bytes(id))).unwrap_or_default();
                let own = format!("instance {}\nfile {file}\n", Uuid::from_bytes(instance).simple());
                fuzz::Decoded::Equivalent(format!("format {format}\nnode {node}\n{own}{cluster}").into())
            }
            Ok(None) => panic!("it is there"),
            Err(Fault::Corrupt { what, .. }) => fuzz::Decoded::Refused(what.into()),
            Err(other) => panic!("damage is called something else: {other}"),
        }
    });
}

#[test]
fn a_stopped_nodes_directory_is_opened_as_whosever_it_is_and_never_made() {
    let temporary = tempfile::tempdir().expect("a temporary folder");
    let path = temporary.path().join("node");
    let unopened = |path: &Path| DataDir::open(path).expect_err("it must be refused").to_string();
    assert!(unopened(&path).contains("open data directory"), "{}", unopened(&path));
    assert!(!path.exists(), "nothing was made");
    assert!(unopened(temporary.path()).contains("no VERSION file"));
    let made = new(&path, 11_000_001);
    made.set_cluster(A).expect("bound");
    assert!(unopened(&path).contains("in use"));
    assert!(refused(&path, 11_000_001, ExpectedDirState::Existing).contains("in use"));
    drop(made);
    let opened = DataDir::open(&path).expect("opened");
    assert_eq!((opened.node, opened.cluster()), (11_000_001, Some(A)));
}

#[test]
fn something_elses_directory_is_left_alone() {
    let temporary = tempfile::tempdir().expect("a temporary folder");
    fs::write(temporary.path().join("photos.zip"), "x").expect("written");
    assert!(refused(temporary.path(), 1, ExpectedDirState::New).contains("photos.zip"));
    let names: Vec<_> =
        fs::read_dir(temporary.path()).expect("listed").flatten().map(|e| e.file_name()).collect();
    assert_eq!(names, ["photos.zip"], "nothing was added");
    let file = temporary.path().join("photos.zip");
    assert!(refused(&file, 1, ExpectedDirState::New).contains("read VERSION"));
    // Nobody can create a file here, not even root.
    assert!(refused(Path::new("/proc/self"), 1, ExpectedDirState::New).contains("VERSION file"));
    assert!(refused(Path::new("/proc/none"), 1, ExpectedDirState::New).contains("create data directory"));
}

#[test]
fn only_the_nodes_user_reads_a_directory_an_old_one_too() {
    let temporary = tempfile::tempdir().expect("a temporary folder");
    let path = temporary.path().join("node");
    drop(new(&path, 1));
    let folder = path.join("journal");
    let file = path.join("journal").join("1.seg");
    fs::create_dir(&folder).expect("a folder");
    fs::write(&file, "accounts").expect("written");
    let version = path.join(VERSION);
    for (path, mode) in [(&path, 0o755), (&folder, 0o775), (&file, 0o644), (&version, 0o666)] {
        fs::set_permissions(path, fs::Permissions::from_mode(mode)).expect("opened to others");
    }
    drop(DataDir::open_for_node(&path, 1, ExpectedDirState::Existing).expect("opened"));
    for (path, mode) in [(&path, 0o700), (&folder, 0o700), (&file, 0o600), (&version, 0o600)] {
        let found = fs::metadata(path).expect("it is there").mode() & 0o777;
        assert_eq!(found, mode, "{found:o} {}", path.display());
    }
}

#[test]
fn what_an_interrupted_command_has_written_makes_room_for_the_next() {
    let temporary = tempfile::tempdir().expect("a temporary folder");
    let path = temporary.path().join("node");
    drop(DataDir::reserve(&path, 1).expect("an empty one"));
    fs::create_dir(path.join("sm")).expect("a folder");
    fs::write(path.join("sm/part"), "half").expect("written");
    let dir = DataDir::reserve(&path, 1).expect("the rest of the first try is removed");
    assert!(!path.join("sm").exists());
    fs::create_dir(path.join("sm")).expect("a folder");
    dir.set_cluster(A).expect("finished");
    drop(dir);
    let refusal = DataDir::reserve(&path, 1).expect_err("it is finished").to_string();
    assert!(refusal.contains("already has the data of a node") && path.join("sm").exists(), "{refusal}");
}

#[test]
fn a_copy_is_one_until_the_node_has_caught_up() {
    let temporary = tempfile::tempdir().expect("a temporary folder");
    let [path, copy] = ["node", "copy"].map(|name| temporary.path().join(name));
    drop(new(&path, 1));
    fs::create_dir(&copy).expect("a folder");
    fs::copy(path.join(VERSION), copy.join(VERSION)).expect("copied");
    assert!(refused(&copy, 1, ExpectedDirState::Existing).contains("--copied"));
    assert!(DataDir::open_for_node(&copy, 1, ExpectedDirState::Copied).expect("accepted").is_copy());
    let later = DataDir::open_for_node(&copy, 1, ExpectedDirState::Existing).expect("it is in its place");
    assert!(later.is_copy(), "nobody has caught up");
    later.set_caught_up().expect("written");
    drop(later);
    assert!(
        !DataDir::open_for_node(&copy, 1, ExpectedDirState::Existing).expect("opened").is_copy(),
        "it is no copy any more"
    );
    // A disk that was reverted as a whole has the same inodes.
    assert!(
        DataDir::open_for_node(&copy, 1, ExpectedDirState::Copied).expect("opened").is_copy(),
        "the operator knows better"
    );
}

#[test]
fn a_new_node_does_not_start_empty_in_place_of_an_interrupted_restore() {
    let [restoring, starting] = [(); 2].map(|()| tempfile::tempdir().expect("a temporary folder"));
    for dir in [&restoring, &starting] {
        DataDir::reserve(dir.path(), 11_000_002).expect("an empty folder");
    }
    fs::create_dir(restoring.path().join("sm")).expect("a folder");
    assert!(
        refused(restoring.path(), 11_000_002, ExpectedDirState::New)
            .contains("repeat the interrupted command")
    );
    assert!(restoring.path().join("sm").exists());
    new(starting.path(), 11_000_002);
}
