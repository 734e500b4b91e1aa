//! The file with the items, and its tables. Every commit is synced before it returns.

use super::database::{self, FileResult};
use super::mark::Mark;
use super::revocations::Revocations;
use crate::item::{Item, ItemId, State};
use client::trust::Office;
use redb::{Database, ReadableDatabase, ReadableTable, TableDefinition, WriteTransaction};
use std::fs::{DirBuilder, File};
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};
use uuid::Uuid;

/// The name of the file in the data directory.
pub const FILE_NAME: &str = "items.redb";
/// The format of the tables and their values. Format 1 lacks the state `Applied`, and has other search terms
/// or none. Format 2 lacks the state `Lost`, and has fewer search terms.
const FORMAT: u32 = 3;
const MAX_LISTED_ITEMS: usize = 50;
/// The number of transactions after which a list ends early.
const MAX_LISTED_STEPS: usize = 5_000;
/// The number of transactions after which a search pauses, because nobody else can use the file meanwhile.
const MAX_SEARCHED_STEPS: usize = 5_000;
/// The most drafts, and the most other items, that one commit removes.
const PURGE_BATCH: usize = 200;

/// The format, and the office of the desk.
const FORMAT_AND_OFFICE: TableDefinition<(), (u32, &str)> = TableDefinition::new("owner");
const DESK_NAME: TableDefinition<(), &str> = TableDefinition::new("name");
/// The number of times that an item was stored.
const CHANGE_COUNT: TableDefinition<(), u64> = TableDefinition::new("changes");
const ITEMS: TableDefinition<u128, &[u8]> = TableDefinition::new("items");
const DRAFTS: TableDefinition<u128, ()> = TableDefinition::new("drafts");
const OPEN: TableDefinition<u128, ()> = TableDefinition::new("open");
/// The items that are no drafts, by the login of their maker.
const BY_MAKER: TableDefinition<(&str, u128), ()> = TableDefinition::new("by_maker");
/// The items that are not drafts, by their search terms. It is rebuilt when the format is raised.
const BY_TERM: TableDefinition<(&str, u128), ()> = TableDefinition::new("by_term");

/// A search for the items that were made in a time range, and have `term` if it is given.
#[derive(Clone, Default)]
pub struct Search {
    pub term: Option<String>,
    pub from: Option<SystemTime>,
    pub until: Option<SystemTime>,
    /// The `next` of the last page.
    pub before: Option<ItemId>,
}

/// One page of items, the newest first. More pages may follow even if it is empty.
pub struct Page {
    pub items: Vec<Item>,
    pub next: Option<ItemId>,
}

pub struct ItemFile {
    database: Database,
    mark: Mark,
}

impl ItemFile {
    /// Creates the file, unless the folder has had one.
    pub fn create(folder: &Path) -> FileResult<()> {
        DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
        let path = folder.join(FILE_NAME);
        if Mark::in_folder(folder).read()?.is_none() && !path.try_exists()? {
            database::create(&path)?;
            File::open(folder)?.sync_all()?;
        }
        Ok(())
    }

    /// Opens the file. It stays locked against other processes.
    pub fn open(folder: &Path, office: Office) -> FileResult<ItemFile> {
        let path = folder.join(FILE_NAME);
        let mark = Mark::in_folder(folder);
        let marked = mark.read()?;
        if marked.is_none() && !path.try_exists()? {
            return Err(database::NoStore.into());
        }
        let file = ItemFile { database: database::open(&path)?, mark };
        let changes = file.claim(&office.to_string())?;
        if let Some(lost_changes @ 1..) = marked.and_then(|marked| marked.checked_sub(changes)) {
            tracing::error!(path = %path.display(), lost_changes, "the store is an older copy: put back a newer one, or tell the approvers that later items are lost");
        }
        file.mark.write(changes)?;
        File::open(folder)?.sync_all()?;
        Ok(file)
    }

    /// Creates the tables of a new file, and refuses that of another desk. Returns the number of its changes.
    fn claim(&self, office: &str) -> FileResult<u64> {
        let transaction = self.database.begin_write()?;
        if let Some(owner) = transaction.open_table(FORMAT_AND_OFFICE)?.insert((), (FORMAT, office))? {
            let (format, owner) = owner.value();
            if format > FORMAT {
                return Err(program::tr!("a later version of the program has written it").into());
            }
            if owner != office {
                return Err(program::tr!("it has the items of the office {owner}", owner).into());
            }
            if format < FORMAT {
                transaction.delete_table(BY_TERM)?;
                for entry in transaction.open_table(ITEMS)?.iter()? {
                    add_to_lists(&transaction, &serde_json::from_slice(entry?.1.value())?)?;
                }
            }
        }
        transaction.open_table(ITEMS)?;
        transaction.open_table(DRAFTS)?;
        transaction.open_table(OPEN)?;
        transaction.open_table(BY_MAKER)?;
        transaction.open_table(BY_TERM)?;
        let changes = changes_in(&transaction)?;
        transaction.commit()?;
        Ok(changes)
    }

    /// The name by which the ledger tells this desk from others of its office. It is made at the first call.
    pub fn name(&self) -> FileResult<String> {
        let transaction = self.database.begin_write()?;
        let mut table = transaction.open_table(DESK_NAME)?;
        let stored = table.get(())?.map(|name| name.value().to_owned());
        let name = stored.unwrap_or_else(|| format!("desk-{:08x}", Uuid::now_v7().as_u128() as u32));
        table.insert((), name.as_str())?;
        drop(table);
        transaction.commit()?;
        Ok(name)
    }

    pub fn merge_revocations(&self, revoked: &mut Revocations) -> FileResult<()> {
        let transaction = self.database.begin_write()?;
        revoked.merge_with_stored(&transaction)?;
        Ok(transaction.commit()?)
    }

    pub fn get(&self, id: ItemId) -> FileResult<Option<Item>> {
        let items = self.database.begin_read()?.open_table(ITEMS)?;
        let stored = items.get(id.as_u128())?;
        let mut item: Option<Item> = stored.map(|json| serde_json::from_slice(json.value())).transpose()?;
        // Format 1 stores an application as done, whatever the book will answer.
        if let Some(item) = &mut item
            && item.state == State::Done
            && item.application.is_none()
            && item.application_id().is_some()
        {
            item.state = State::Applied;
        }
        Ok(item)
    }

    pub fn put(&self, item: &Item) -> FileResult<()> {
        let id = item.id.as_u128();
        let transaction = self.database.begin_write()?;
        transaction.open_table(ITEMS)?.insert(id, serde_json::to_vec(item)?.as_slice())?;
        for (index, is_member) in [(DRAFTS, item.state == State::Draft), (OPEN, item.is_open())] {
            let mut index = transaction.open_table(index)?;
            if is_member {
                index.insert(id, ())?;
            } else {
                index.remove(id)?;
            }
        }
        add_to_lists(&transaction, item)?;
        let changes = changes_in(&transaction)? + 1;
        transaction.open_table(CHANGE_COUNT)?.insert((), changes)?;
        transaction.commit()?;
        // An error is harmless, because the mark may lag behind the store.
        self.mark.write(changes).ok();
        Ok(())
    }

    pub fn open_items(&self) -> FileResult<Vec<Item>> {
        let mut items = Vec::new();
        for entry in self.database.begin_read()?.open_table(OPEN)?.iter()? {
            items.extend(self.get(Uuid::from_u128(entry?.0.value()))?);
        }
        Ok(items)
    }

    /// The latest items of a maker, the newest first.
    pub fn made_by(&self, login: &str) -> FileResult<Vec<Item>> {
        let index = self.database.begin_read()?.open_table(BY_MAKER)?;
        let mut items: Vec<Item> = Vec::new();
        for entry in index.range((login, 0)..=(login, u128::MAX))?.rev().take(MAX_LISTED_ITEMS) {
            let (_, id) = entry?.0.value();
            items.extend(self.get(Uuid::from_u128(id))?);
            if items.iter().map(|item| item.steps.len()).sum::<usize>() >= MAX_LISTED_STEPS {
                break;
            }
        }
        Ok(items)
    }

    pub fn search(&self, search: &Search, is_wanted: impl Fn(&Item) -> bool) -> FileResult<Page> {
        let end = search.before.map(|id| id.as_u128()).or(search.until.map(first_id_at)).unwrap_or(u128::MAX);
        let start = search.from.map_or(0, first_id_at).min(end);
        let snapshot = self.database.begin_read()?;
        let by_term = snapshot.open_table(BY_TERM)?;
        let all = snapshot.open_table(ITEMS)?;
        let ids: Box<dyn Iterator<Item = FileResult<u128>>> = match search.term.as_deref() {
            Some(term) => {
                Box::new(by_term.range((term, start)..(term, end))?.rev().map(|entry| Ok(entry?.0.value().1)))
            }
            None => Box::new(all.range(start..end)?.rev().map(|entry| Ok(entry?.0.value()))),
        };
        let mut items = Vec::new();
        let mut searched = 0;
        for id in ids {
            let id = Uuid::from_u128(id?);
            let Some(item) = self.get(id)? else { continue };
            searched += item.steps.len();
            items.extend(Some(item).filter(|item| item.state != State::Draft && is_wanted(item)));
            if items.len() == MAX_LISTED_ITEMS || searched >= MAX_SEARCHED_STEPS {
                return Ok(Page { items, next: Some(id) });
            }
        }
        Ok(Page { items, next: None })
    }

    /// Removes some drafts and some finished items from before these times. Returns their number.
    pub fn purge(&self, drafts_before: SystemTime, finished_before: SystemTime) -> FileResult<usize> {
        let transaction = self.database.begin_write()?;
        let mut old = Vec::new();
        {
            let mut items = transaction.open_table(ITEMS)?;
            let mut drafts = transaction.open_table(DRAFTS)?;
            let mut by_maker = transaction.open_table(BY_MAKER)?;
            let mut by_term = transaction.open_table(BY_TERM)?;
            let open = transaction.open_table(OPEN)?;
            for entry in drafts.range(..first_id_at(drafts_before))?.take(PURGE_BATCH) {
                old.push(entry?.0.value());
            }
            for entry in items.range(..first_id_at(finished_before))?.take(PURGE_BATCH) {
                let id = entry?.0.value();
                if open.get(id)?.is_none() && !old.contains(&id) {
                    old.push(id);
                }
            }
            for id in &old {
                drafts.remove(id)?;
                let Some(json) = items.remove(id)? else { continue };
                let item: Item = serde_json::from_slice(json.value())?;
                by_maker.remove((item.maker.login.as_str(), *id))?;
                for term in item.search_terms() {
                    by_term.remove((term.as_str(), *id))?;
                }
            }
        }
        transaction.commit()?;
        Ok(old.len())
    }
}

fn changes_in(transaction: &WriteTransaction) -> FileResult<u64> {
    Ok(transaction.open_table(CHANGE_COUNT)?.get(())?.map_or(0, |changes| changes.value()))
}

fn add_to_lists(transaction: &WriteTransaction, item: &Item) -> FileResult<()> {
    if item.state != State::Draft {
        let id = item.id.as_u128();
        transaction.open_table(BY_MAKER)?.insert((item.maker.login.as_str(), id), ())?;
        let mut by_term = transaction.open_table(BY_TERM)?;
        for term in item.search_terms() {
            by_term.insert((term.as_str(), id), ())?;
        }
    }
    Ok(())
}

/// The lowest id of a moment. A UUIDv7 begins with 48 bits of milliseconds.
fn first_id_at(time: SystemTime) -> u128 {
    time.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() << 80
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::examples::{clerk, death};
    use std::time::Duration;

    const DAY: Duration = Duration::from_secs(86_400);

    fn with_store() -> tempfile::TempDir {
        let folder = tempfile::tempdir().expect("a folder");
        ItemFile::create(folder.path()).expect("a file");
        folder
    }

    #[test]
    fn old_drafts_and_old_finished_items_go_and_open_ones_stay() {
        let folder = with_store();
        let file = ItemFile::open(folder.path(), Office::Province(32)).expect("a file");
        let put = |login: &str, state: State, days: u32| {
            let item = Item { state, ..death(&clerk(login), DAY * days) };
            file.put(&item).expect("stored");
            item.id
        };
        let gone = [put("li", State::Draft, 2), put("li", State::Draft, 50), put("li", State::Done, 40)];
        let listed = [put("li", State::Done, 20), put("li", State::Unknown, 45)];
        let others = [put("li", State::Draft, 0), put("lin", State::Done, 1)];

        let now = SystemTime::now();
        assert_eq!(file.purge(now - DAY, now - DAY * 30).expect("purged"), gone.len());
        let exists = |id: &ItemId| file.get(*id).expect("read").is_some();
        assert!(!gone.iter().any(exists) && others.iter().all(exists));
        let ids = |items: FileResult<Vec<Item>>| {
            items.expect("read").iter().map(|item| item.id).collect::<Vec<_>>()
        };
        assert_eq!(ids(file.made_by("li")), listed);
        assert_eq!(ids(file.open_items()), listed[1..]);
    }

    #[test]
    fn an_application_that_was_stored_as_done_waits_for_its_answer() {
        let folder = with_store();
        let file = ItemFile::open(folder.path(), Office::Province(32)).expect("a file");
        let mut item = Item { state: State::Done, ..death(&clerk("li"), DAY) };
        item.steps[0].result = Some(serde_json::json!({"index": "7", "events": [{"application_made": {}}]}));
        file.put(&item).expect("stored");
        let read = file.get(item.id).expect("read").expect("an item");
        assert_eq!((read.state, read.application_id()), (State::Applied, Some("7-0".into())));
    }

    #[test]
    fn an_earlier_format_is_raised_and_indexed_again_and_a_later_one_is_refused() {
        let folder = with_store();
        let open = || ItemFile::open(folder.path(), Office::Province(32));
        // Gives the file a format, and an index that finds nothing. Returns the format that it had.
        let mark = |file: ItemFile, format: u32| {
            let transaction = file.database.begin_write().expect("a transaction");
            transaction.delete_table(BY_TERM).expect("deleted");
            transaction.open_table(BY_TERM).expect("a table").insert(("stale", 0), ()).expect("stored");
            let office = Office::Province(32).to_string();
            let mut owner = transaction.open_table(FORMAT_AND_OFFICE).expect("a table");
            let former =
                owner.insert((), (format, office.as_str())).expect("stored").expect("a row").value().0;
            drop(owner);
            transaction.commit().expect("committed");
            former
        };
        let item = Item { state: State::Done, ..death(&clerk("li"), DAY) };
        let file = open().expect("a file");
        file.put(&item).expect("stored");
        mark(file, FORMAT - 1);

        let file = open().expect("a file");
        let search = Search { term: item.search_terms().into_iter().next(), ..Search::default() };
        assert!(search.term.is_some());
        assert_eq!(file.search(&search, |_| true).expect("a page").items.len(), 1);
        assert_eq!(mark(file, FORMAT + 1), FORMAT, "an earlier desk would open the file");
        assert!(open().is_err());
    }

    #[test]
    fn the_file_of_another_office_is_refused_and_left_as_it_is() {
        let folder = with_store();
        let opens = |office| ItemFile::open(folder.path(), office).is_ok();
        assert_eq!(
            [Office::National, Office::Province(32), Office::National].map(opens),
            [true, false, true]
        );
    }
}
