//! The folder of the backups loses its files. A restore then has every payment or fails, and the service's
//! next run repairs it.

use super::files::Files;
use super::node::operate;
use super::table::{self, Case, Outcome};
use super::work;
use crate::country::Country;
use crate::deployment::programs::Invocation;
use std::path::Path;
use tests::program;

pub async fn damage_backups(country: &mut Country, address: &str) -> Vec<String> {
    // A test restore needs a real disk.
    let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("a folder");
    let dir = folder.path();
    let out = format!("--out={}", dir.display());
    let run = ["backup", "run", &out];
    operate(country, address, &run).await;
    let mut older = Files::read(dir);
    for step in [&["backup", "save", "--changes", &out][..], &run, &run] {
        work(country).await;
        operate(country, address, step).await;
    }
    let last = restored_index(country, dir).await.expect("the intact folder restores");
    let intact = Files::read(dir);
    // An archive never changes, so an earlier one stands in for its older copy.
    let archives: Vec<_> = intact.0.iter().filter(|(name, _)| name.ends_with(".log")).collect();
    assert!(archives.len() > 1, "the work must have been archived");
    older.0.extend(archives.iter().map(|(name, _)| (name.to_string(), archives[0].1.clone())));

    let mut wrong = Vec::new();
    for case in Case::all(table::BACKUPS, &intact, &older) {
        case.apply(dir);
        let before = restored_index(country, dir).await;
        operate(country, address, &run).await;
        let after = restored_index(country, dir).await;
        let is_right = before.is_none_or(|index| index == last) && after >= Some(last);
        let outcome = is_right.then_some(Outcome::Complete);
        wrong.extend(
            case.judge(outcome.ok_or(format!("restores reach {before:?}, and then {after:?} of {last}"))),
        );
        intact.put_back(dir);
    }
    wrong
}

/// None if a restore refuses.
async fn restored_index(country: &Country, dir: &Path) -> Option<u64> {
    let output = Invocation::new(program::gongji(), &[&"backup", &"verify", &"--from", &dir])
        .finish(&country.clock)
        .await;
    assert!(matches!(output.code, Some(0 | 4 | 8)), "{output:?}");
    output.stdout.split_once("at index ")?.1.split_once(',')?.0.parse().ok()
}
