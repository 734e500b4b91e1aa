//! `gongji backup save --changes`.

use crate::family::{furnish, yuan};
use crate::one::sent;
use crate::program::{gongji, one, text};
use std::fs::File;
use std::time::{Duration, SystemTime};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn changes_are_restored_with_their_backup_and_keep_it_from_growing_old() {
    let (dir, one) = one().await;
    let folder = dir.path().join("backups");
    std::fs::create_dir(&folder).expect("a folder");
    let save = async || one.gongji(["backup", "save", "--changes", "--out", text(&folder)]).await;
    // The first one is whole.
    save().await.done(".backup\n");
    let whole =
        std::fs::read_dir(&folder).expect("a folder").next().expect("a backup").expect("a file").path();
    let (base, month_ago) = (one.index(), SystemTime::now() - Duration::from_secs(30 * 86_400));
    File::open(&whole).and_then(|file| file.set_modified(month_ago)).expect("made old");
    furnish(&one, yuan("500.00")).await;
    save().await.done(".changes\n");
    sent(one.national().register_area("320600")).await.done().expect("done");
    save().await.done(&format!("only the changes since the backup of log index {base}\n"));
    assert!(whole.metadata().and_then(|about| about.modified()).expect("its time") > month_ago);

    let verified = gongji(["backup", "verify", "--from", text(&folder)]).await.done("all 19 invariants hold");
    let digest = &blake3::Hash::from(one.node.state().applied().digest).to_hex()[..8];
    assert!(verified.out.contains(&format!("at index {}, digest {digest}", one.index())), "{verified:?}");

    let file = dir.path().join("a.backup");
    let ran = one.gongji(["backup", "save", "--changes", "--out", text(&file)]).await;
    ran.failed(2, "--changes needs the folder of the backups");
    std::fs::remove_file(&whole).expect("removed");
    let ran = gongji(["backup", "verify", "--from", text(&folder)]).await;
    assert!(
        ran.code != 0 && ran.err.contains(&format!("backup of log index {base}, which is not in")),
        "{ran:?}"
    );
    one.node.shutdown().await;
}
