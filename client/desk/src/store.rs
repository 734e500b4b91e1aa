//! Keeps the items. A change is on disk before anybody learns of it. The open items are in memory, too.

mod database;
mod file;
mod mark;
mod revocations;

pub use file::{Page, Search};
pub use revocations::Revocations;

use crate::error::{Error, Result};
use crate::item::{Item, ItemId};
use axum::http::StatusCode;
use client::trust::Office;
use database::FileResult;
use file::{FILE_NAME, ItemFile};
use parking_lot::Mutex;
use program::tr;
use program::{CliError, Exit};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::SystemTime;
use tokio::sync::watch;

type OpenItems = BTreeMap<ItemId, Arc<Item>>;

pub struct Store {
    folder: PathBuf,
    office: Office,
    name: String,
    /// None after an error. The database refuses all work after one, such as a full disk, until it is opened
    /// again.
    file: Mutex<Option<ItemFile>>,
    open: watch::Sender<OpenItems>,
    is_up: AtomicBool,
    errors: AtomicU64,
}

/// An item after an attempt to change it.
pub struct UpdateOutcome {
    pub item: Item,
    pub has_changed: bool,
}

impl Store {
    /// Makes an empty store, unless the folder has had one.
    pub fn create(folder: &Path) -> std::result::Result<(), CliError> {
        ItemFile::create(folder).map_err(|error| unusable(folder, error))
    }

    pub fn open(folder: &Path, office: Office) -> std::result::Result<Arc<Store>, CliError> {
        let mut store = Store {
            folder: folder.to_owned(),
            office,
            name: String::new(),
            file: Mutex::default(),
            open: watch::Sender::default(),
            is_up: AtomicBool::new(true),
            errors: AtomicU64::new(0),
        };
        let file = store.open_file().map_err(|error| unusable(folder, error))?;
        store.name = file.name().map_err(|error| unusable(folder, error))?;
        *store.file.lock() = Some(file);
        Ok(Arc::new(store))
    }

    /// The name by which the ledger tells this desk from others of its office.
    pub fn name(&self) -> String {
        self.name.clone()
    }

    /// Stores revoked certificates, and adds those that were stored before. It blocks.
    pub fn merge_revocations(&self, revoked: &mut Revocations) -> std::result::Result<(), CliError> {
        let mut slot = self.file.lock();
        let merged = slot
            .take()
            .map_or_else(|| self.open_file(), Ok)
            .and_then(|file| file.merge_revocations(revoked).map(|()| file));
        *slot = Some(merged.map_err(|error| unusable(&self.folder, error))?);
        Ok(())
    }

    /// Opens the file, and reloads the open items, because a commit that has reported an error may still have
    /// been written.
    fn open_file(&self) -> FileResult<ItemFile> {
        let file = ItemFile::open(&self.folder, self.office)?;
        let items = file.open_items()?.into_iter().map(|item| (item.id, Arc::new(item)));
        self.open.send_replace(items.collect());
        Ok(file)
    }

    /// Runs `work` on a blocking thread, with exclusive access to the file.
    async fn with_file<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&Store, &ItemFile) -> FileResult<T> + Send + 'static,
    ) -> Result<T> {
        let store = self.clone();
        let task = tokio::task::spawn_blocking(move || {
            let mut slot = store.file.lock();
            let file = slot.take().map_or_else(|| program::i18n::in_english(|| store.open_file()), Ok)?;
            let value = work(&store, &file)?;
            *slot = Some(file);
            FileResult::Ok(value)
        });
        task.await.map_err(|_| Error::bug())?.map_err(|why| {
            tracing::error!(%why, "the store has failed");
            self.errors.fetch_add(1, Ordering::Relaxed);
            self.is_up.store(false, Ordering::Relaxed);
            let text = || tr!("the desk cannot read or save items. Tell the operators of the system");
            Error::new(StatusCode::SERVICE_UNAVAILABLE, "STORE_FAILED", text)
        })
    }

    fn save(&self, file: &ItemFile, item: &Item) -> FileResult<()> {
        file.put(item)?;
        self.is_up.store(true, Ordering::Relaxed);
        self.open.send_if_modified(|open| {
            let was_open = open.remove(&item.id).is_some();
            if item.is_open() {
                open.insert(item.id, Arc::new(item.clone()));
            }
            was_open || item.is_open()
        });
        Ok(())
    }

    pub async fn insert(self: &Arc<Self>, item: Item) -> Result<Item> {
        self.with_file(move |store, file| store.save(file, &item).map(|()| item)).await
    }

    pub async fn get(self: &Arc<Self>, id: ItemId) -> Result<Item> {
        self.with_file(move |_, file| file.get(id)).await?.ok_or_else(Error::not_found)
    }

    /// Atomically changes an item if `applies` is true for it. So of two requests that race, one finds
    /// nothing to do.
    pub async fn update(
        self: &Arc<Self>,
        id: ItemId,
        applies: impl FnOnce(&Item) -> bool + Send + 'static,
        change: impl FnOnce(&mut Item) + Send + 'static,
    ) -> Result<UpdateOutcome> {
        let updated = self.with_file(move |store, file| {
            let Some(mut item) = file.get(id)? else { return Ok(None) };
            let has_changed = applies(&item);
            if has_changed {
                change(&mut item);
                store.save(file, &item)?;
            }
            Ok(Some(UpdateOutcome { item, has_changed }))
        });
        updated.await?.ok_or_else(Error::not_found)
    }

    /// The latest items of a maker, without drafts, the newest first.
    pub async fn made_by(self: &Arc<Self>, login: String) -> Result<Vec<Item>> {
        self.with_file(move |_, file| file.made_by(&login)).await
    }

    /// The next items of a search that pass a test, without drafts, the newest first.
    pub async fn search(
        self: &Arc<Self>,
        search: Search,
        is_wanted: impl Fn(&Item) -> bool + Send + 'static,
    ) -> Result<Page> {
        self.with_file(move |_, file| file.search(&search, is_wanted)).await
    }

    /// All items of a search. Use it only for searches with few results.
    pub async fn search_all(self: &Arc<Self>, search: Search) -> Result<Vec<Item>> {
        self.find_all(search, |_| true).await
    }

    /// All items of a search for which `is_wanted` is true. Use it only if few are.
    pub async fn find_all(
        self: &Arc<Self>,
        mut search: Search,
        is_wanted: impl Fn(&Item) -> bool + Clone + Send + 'static,
    ) -> Result<Vec<Item>> {
        let mut items = Vec::new();
        loop {
            let page = self.search(search.clone(), is_wanted.clone()).await?;
            items.extend(page.items);
            search.before = page.next;
            if page.next.is_none() {
                return Ok(items);
            }
        }
    }

    /// Removes the drafts and the finished items from before these times. Requests go on in between.
    pub async fn purge(
        self: &Arc<Self>,
        drafts_before: SystemTime,
        finished_before: SystemTime,
    ) -> Result<()> {
        while self.with_file(move |_, file| file.purge(drafts_before, finished_before)).await? > 0 {}
        self.is_up.store(true, Ordering::Relaxed);
        Ok(())
    }

    /// The items that wait or are being sent, the newest first.
    pub fn open_items(&self) -> Vec<Arc<Item>> {
        self.open.borrow().values().rev().cloned().collect()
    }

    /// Waits until an item is not being sent.
    pub async fn wait_for_outcome(&self, id: ItemId) {
        let has_outcome = |open: &OpenItems| !open.get(&id).is_some_and(|item| item.is_being_sent());
        // The sender lives as long as the store.
        _ = self.open.subscribe().wait_for(has_outcome).await;
    }

    /// False from an error until the next commit.
    pub fn is_up(&self) -> bool {
        self.is_up.load(Ordering::Relaxed)
    }

    pub fn error_count(&self) -> u64 {
        self.errors.load(Ordering::Relaxed)
    }
}

fn unusable(folder: &Path, cause: Box<dyn std::error::Error + Send + Sync>) -> CliError {
    let (exit, next) = if cause.is::<database::NoStore>() {
        (
            Exit::WrongCluster,
            tr!("mount its disk, or put back its backup; if this desk was never started before, add --new"),
        )
    } else if cause.is::<database::Lost>() {
        (
            Exit::InputOutput,
            tr!(
                "put back its backup; if there is none, move the whole folder away, and add --new to begin without items"
            ),
        )
    } else {
        (Exit::InputOutput, tr!("give each desk a data_dir of its own, in which its user may write"))
    };
    CliError::new(exit, tr!("cannot use {}", folder.join(FILE_NAME).display())).because(cause).next(next)
}
