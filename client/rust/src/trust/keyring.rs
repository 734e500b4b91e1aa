//! A folder of certificates.
//!
//! | file | content |
//! |---|---|
//! | `ca.crt` | authorities for every name |
//! | `32.crt` | an authority for names in province 32, but not for nodes |
//! | `ca.crl`, any other `.crl` | revocation lists, in PEM or DER |
//! | `NAME.crt`, `NAME.key` | an own certificate with its intermediate certificates, and its key |
//!
//! The files are read again while connections are made and used, at most once a second. So new
//! certificates take effect without a restart. If a file is damaged, does not match its key, or
//! would lock its owner out, the previous one stays in force.

use super::authorities::{CertificateRefused, own_names};
use super::crypto::provider;
use super::lists::DAMAGED_MESSAGE;
use super::lists::{is_revocation_list, lists_in};
use super::problem::{FolderProblem, ProblemKind};
use super::{Authorities, Holder, Job, Name, Office};
use crate::caller::Caller;
use crate::error::Error;
use proto::{Text, text};
use rustls::SignatureScheme;
use rustls::pki_types::pem::{self, PemObject};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::sign::{CertifiedKey, SigningKey};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use std::{env, fmt, fs, io, thread};
use webpki::KeyUsage;

/// The minimum interval between two reloads of the files.
pub(super) const RELOAD_INTERVAL: Duration = Duration::from_secs(1);

/// A folder of certificates. Clones are cheap and share the files that were read.
#[derive(Clone)]
pub struct Keyring(Arc<Inner>);

struct Inner {
    folder: PathBuf,
    /// A folder with further revocation lists.
    lists: Option<PathBuf>,
    /// Revocation lists that stay in force whatever happens to the files. The mutex is held during a reload.
    pinned: Mutex<Files>,
    /// How often the pinned lists have been set.
    pin_count: AtomicU64,
    loaded: Mutex<LoadedFiles>,
}

/// The files as they were last read.
#[derive(Clone)]
struct LoadedFiles {
    checked_at: Instant,
    /// True while a thread reloads the files.
    is_reloading: bool,
    files: Files,
    keys: Arc<Keys>,
    /// The problem with a file that is ignored.
    problem: Option<FolderProblem>,
    /// The errors of the files that could not be read.
    read_errors: Vec<FolderProblem>,
}

/// The contents of certificate and key files, by file name.
type Files = BTreeMap<String, Vec<u8>>;

/// The certificates of a folder at one moment.
#[derive(Debug)]
pub struct Keys {
    authorities: Arc<Authorities>,
    pairs: Vec<Arc<CertificateKeyPair>>,
}

/// An own certificate with its key.
pub struct CertificateKeyPair {
    /// The name of the file, without its extension.
    pub file: String,
    /// The ledger of the certificate's names.
    pub ledger: String,
    /// The certificate's names.
    pub names: Vec<Name>,
    pub(super) chain: Vec<CertificateDer<'static>>,
    pub(super) key: PrivateKeyDer<'static>,
    /// The same key, ready to sign.
    signing_key: Arc<dyn SigningKey>,
}

impl fmt::Debug for Keyring {
    /// Never prints keys.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Keyring({})", self.0.folder.display())
    }
}

impl fmt::Debug for CertificateKeyPair {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.crt of {:?}", self.file, self.names)
    }
}

/// The purpose of a connection, which decides the certificate that is used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// Transactions and queries of this caller.
    Caller(Caller),
    /// Changes of the cluster.
    Operate,
    /// Queries about everything.
    Read,
    /// Messages from this node to other nodes.
    Node(u64),
}

impl Purpose {
    /// Ranks a certificate for this purpose. The lowest rank fits best: it is that of the name with the most
    /// rights.
    fn rank(&self, pair: &CertificateKeyPair) -> usize {
        // Staff and readers may read all that their agency may. The jobs of programs may not.
        let is_personal = |name: &Name| matches!(name, Name::Job(Job::Staff { .. } | Job::Reader { .. }));
        let rank = |order: &[&dyn Fn(&Name) -> bool]| {
            order.iter().position(|fits| pair.names.iter().any(*fits)).unwrap_or(order.len())
        };
        match self {
            Purpose::Caller(caller) => rank(&[
                &|name| name.speaks_for(caller) && !matches!(name, Name::Job(_)),
                &|name| name.speaks_for(caller) && is_personal(name),
                &|name| name.speaks_for(caller),
                // It can still read for the caller.
                &|name| name.contains(caller) && is_personal(name),
            ]),
            Purpose::Node(node) => rank(&[&|name| *name == Name::Node(*node)]),
            Purpose::Operate => rank(&[
                &|name| matches!(name, Name::Operator { province: None, .. }),
                &|name| matches!(name, Name::Operator { .. }),
                &|name| matches!(name, Name::National | Name::Auditor | Name::Province(_)),
                &|name| is_personal(name) && name.office() == Some(Office::National),
                &|name| is_personal(name) && matches!(name.office(), Some(Office::Province(_))),
                &|name| matches!(name, Name::Job(Job::Loader(_))),
            ]),
            Purpose::Read => rank(&[
                &|name| *name == Name::Auditor || name.office() == Some(Office::National),
                &|name| matches!(name, Name::Province(_)),
                &|name| is_personal(name) && matches!(name.office(), Some(Office::Province(_))),
                &|name| matches!(name, Name::Agency(_) | Name::Institution(_)),
                &is_personal,
                &|name| matches!(name, Name::Job(_)),
            ]),
        }
    }
}

impl Keyring {
    /// Reads a folder of certificates.
    ///
    /// # Errors
    /// The file that is missing or wrong.
    pub fn open(folder: impl Into<PathBuf>) -> Result<Keyring, Error> {
        let keyring = Keyring::open_despite_bad_lists(folder)?;
        match keyring.problems().into_iter().next() {
            Some(problem) => Err(Error::Certificates { folder: keyring.0.folder.clone(), problem }),
            None => Ok(keyring),
        }
    }

    /// Reads a folder like [`open`](Keyring::open), but reports a revocation list that cannot be used only by
    /// [`trouble`](Keyring::trouble). This is for a program that keeps earlier revocations itself.
    ///
    /// # Errors
    /// Another file that is missing or wrong.
    pub fn open_despite_bad_lists(folder: impl Into<PathBuf>) -> Result<Keyring, Error> {
        let folder = folder.into();
        let read = files_in(&folder).map_err(FolderProblem::from).and_then(|mut contents| {
            if let Some((name, error)) = contents.unreadable.iter().find(|(name, _)| !name.ends_with(".crl"))
            {
                return Err(error.clone().in_file(name));
            }
            contents.mark_bad_lists_unreadable(&Files::new());
            Ok(LoadedFiles {
                checked_at: Instant::now(),
                is_reloading: false,
                keys: Arc::new(Keys::of(&contents.files)?),
                problem: None,
                read_errors: contents.errors(),
                files: contents.files,
            })
        });
        match read {
            Ok(loaded) => Ok(Keyring::new(folder, None, loaded)),
            Err(problem) => Err(Error::Certificates { folder, problem }),
        }
    }

    fn new(folder: PathBuf, lists: Option<PathBuf>, loaded: LoadedFiles) -> Keyring {
        Keyring(Arc::new(Inner {
            folder,
            lists,
            pinned: Mutex::default(),
            pin_count: AtomicU64::new(0),
            loaded: Mutex::new(loaded),
        }))
    }

    /// Reads the folder in the environment variable `GONGJI_CERTS`, or `~/.config/gongji`.
    ///
    /// # Errors
    /// The file that is missing or wrong.
    pub fn usual() -> Result<Keyring, Error> {
        Keyring::open(Keyring::usual_folder())
    }

    /// The folder that [`usual`](Keyring::usual) reads.
    pub fn usual_folder() -> PathBuf {
        let home = || PathBuf::from(env::var_os("HOME").unwrap_or_default()).join(".config/gongji");
        env::var_os("GONGJI_CERTS").filter(|folder| !folder.is_empty()).map_or_else(home, PathBuf::from)
    }

    /// Adds the revocation lists (DER) in another folder, which may be created later. Damaged files
    /// there are ignored.
    pub fn with_lists(&self, lists: PathBuf) -> Keyring {
        let keyring = Keyring::new(self.0.folder.clone(), Some(lists), self.loaded().clone());
        keyring.reload();
        keyring
    }

    /// Keeps these revocation lists (DER) in force, whatever happens to the files. They replace those of the
    /// last call. This reads the folder, so it may block.
    pub fn pin_lists<'a>(&self, lists: impl IntoIterator<Item = &'a [u8]>) {
        // The slash keeps these names from colliding with real files.
        let named =
            lists.into_iter().enumerate().map(|(number, list)| (format!("/{number}.crl"), list.to_vec()));
        *self.0.pinned.lock().unwrap_or_else(PoisonError::into_inner) = named.collect();
        self.reload();
        self.0.pin_count.fetch_add(1, Ordering::Release);
    }

    /// A number that changes with each call of [`pin_lists`](Keyring::pin_lists).
    pub(super) fn pin_count(&self) -> u64 {
        self.0.pin_count.load(Ordering::Acquire)
    }

    /// The folder.
    pub fn folder(&self) -> &Path {
        &self.0.folder
    }

    fn loaded(&self) -> MutexGuard<'_, LoadedFiles> {
        self.0.loaded.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The current certificates. If a reload of the files is due, a thread does it, and this call
    /// does not wait.
    pub fn keys(&self) -> Arc<Keys> {
        let mut loaded = self.loaded();
        if !loaded.is_reloading && loaded.checked_at.elapsed() >= RELOAD_INTERVAL {
            let this = self.clone();
            loaded.is_reloading = thread::Builder::new().spawn(move || this.reload()).is_ok();
        }
        loaded.keys.clone()
    }

    /// Returns the current certificates. If a reload is due, it waits for that.
    pub(super) async fn reloaded_keys(&self) -> Arc<Keys> {
        let due = self.loaded().checked_at.elapsed() >= RELOAD_INTERVAL;
        if due {
            let this = self.clone();
            // This fails only while the runtime stops. Then no more connections are made.
            tokio::task::spawn_blocking(move || this.reload()).await.ok();
        }
        self.loaded().keys.clone()
    }

    /// Reads the files again, and replaces the certificates if the files have changed.
    fn reload(&self) {
        let pinned = self.0.pinned.lock().unwrap_or_else(PoisonError::into_inner);
        // The files are read and parsed without the lock of the keys, so that no caller has to wait.
        let LoadedFiles { files: previous, keys, .. } = self.loaded().clone();
        let mut contents = self.0.files().unwrap_or_else(|error| FolderContents {
            files: previous.clone(),
            unreadable: BTreeMap::from([(self.0.folder.display().to_string(), error.into())]),
        });
        contents.files.extend(pinned.clone());
        contents.mark_bad_lists_unreadable(&previous);

        // An unreadable file keeps its last content.
        for name in contents.unreadable.keys() {
            if let Some(bytes) = previous.get(name) {
                contents.files.insert(name.clone(), bytes.clone());
            }
        }
        let read_errors = contents.errors();
        if contents.files == previous {
            self.finish_reload().read_errors = read_errors;
            return;
        }

        let (keys, problem) = keys.renewed(&contents.files);
        let mut loaded = self.finish_reload();
        loaded.files = contents.files;
        loaded.keys = Arc::new(keys);
        loaded.problem = problem;
        loaded.read_errors = read_errors;
    }

    /// Marks a reload as finished, and returns the lock under which its result is stored.
    fn finish_reload(&self) -> MutexGuard<'_, LoadedFiles> {
        let mut loaded = self.loaded();
        loaded.checked_at = Instant::now();
        loaded.is_reloading = false;
        loaded
    }

    /// The problem with a file that is ignored, if there is one.
    pub fn trouble(&self) -> Option<Text> {
        self.troubles().into_iter().next()
    }

    /// The problems with all files that are ignored.
    pub fn troubles(&self) -> Vec<Text> {
        self.problems().into_iter().map(|problem| problem.text).collect()
    }

    fn problems(&self) -> Vec<FolderProblem> {
        let loaded = self.loaded();
        loaded.read_errors.iter().chain(&loaded.problem).cloned().collect()
    }
}

/// The certificates, keys and revocation lists in a folder.
#[derive(Default)]
struct FolderContents {
    files: Files,
    /// The errors of the files that cannot be read.
    unreadable: BTreeMap<String, FolderProblem>,
}

impl FolderContents {
    /// Counts a list that cannot be used as unreadable, so that it does not keep the other files from taking
    /// effect.
    fn mark_bad_lists_unreadable(&mut self, checked: &Files) {
        self.files.retain(|name, bytes| {
            let is_new_list = name.ends_with(".crl") && checked.get(name) != Some(bytes);
            let problem = if is_new_list { lists_in(bytes).err() } else { None };
            self.unreadable.extend(problem.map(|problem| (name.clone(), FolderProblem::of_list(problem))));
            problem.is_none()
        });
    }

    fn errors(&self) -> Vec<FolderProblem> {
        self.unreadable.iter().map(|(name, error)| error.clone().in_file(name)).collect()
    }
}

impl Inner {
    /// Reads the folder, and adds the revocation lists of the other one.
    fn files(&self) -> io::Result<FolderContents> {
        let mut contents = files_in(&self.folder)?;
        match self.lists.as_deref().map(files_in) {
            Some(Ok(lists)) => {
                contents.files.extend(lists.files.into_iter().filter(|(_, list)| is_revocation_list(list)));
                contents.unreadable.extend(lists.unreadable);
            }
            Some(Err(error)) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        Ok(contents)
    }
}

/// Reads the certificates, keys and revocation lists in a folder.
fn files_in(folder: &Path) -> io::Result<FolderContents> {
    let mut contents = FolderContents::default();
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if !matches!(path.extension().and_then(|extension| extension.to_str()), Some("crt" | "key" | "crl")) {
            continue;
        }
        let Some(name) = path.file_name().and_then(|name| name.to_str()) else { continue };
        match read_private(&path) {
            Ok(bytes) => _ = contents.files.insert(name.to_owned(), bytes),
            Err(error) => _ = contents.unreadable.insert(name.to_owned(), error),
        }
    }
    Ok(contents)
}

/// Reads a file. Refuses a private key that every user of this machine can read, as ssh does.
fn read_private(path: &Path) -> Result<Vec<u8>, FolderProblem> {
    #[cfg(unix)]
    if path.extension().is_some_and(|extension| extension == "key") {
        use std::os::unix::fs::PermissionsExt;
        if fs::metadata(path)?.permissions().mode() & 0o007 != 0 {
            let problem = text!("every user can read this private key: chmod 600 {}", path.display());
            return Err(FolderProblem::new(ProblemKind::ExposedKey(path.to_owned()), problem));
        }
    }
    Ok(strip_byte_order_mark(fs::read(path)?))
}

/// A file without the byte order mark of Notepad or PowerShell, in UTF-8. DER never begins with one.
fn strip_byte_order_mark(bytes: Vec<u8>) -> Vec<u8> {
    match encoding_rs::Encoding::for_bom(&bytes) {
        Some((encoding, _)) => encoding.decode(&bytes).0.into_owned().into_bytes(),
        None => bytes,
    }
}

impl CertificateKeyPair {
    fn of(file: &str, certificate: &[u8], key: &[u8]) -> Result<CertificateKeyPair, FolderProblem> {
        let in_certificate = |problem: Text| FolderProblem::from(problem).in_file(&format!("{file}.crt"));
        let in_key = |problem: &str| FolderProblem::from(Text::from(problem)).in_file(&format!("{file}.key"));
        let chain = CertificateDer::pem_slice_iter(certificate).collect::<Result<Vec<_>, _>>();
        let chain = chain.map_err(|_| in_certificate(DAMAGED_MESSAGE.into()))?;
        let first = chain.first().ok_or_else(|| in_certificate("it holds no certificate".into()))?;
        let (ledger, names) = own_names(first).map_err(in_certificate)?;
        let key = PrivateKeyDer::from_pem_slice(key).map_err(|error| match error {
            pem::Error::NoItemsFound => in_key("it holds no private key, or one with a password"),
            _ => in_key(DAMAGED_MESSAGE),
        })?;
        let certified = CertifiedKey::from_der(chain.clone(), key.clone_key(), provider());
        let certified = certified.map_err(|error| match error {
            rustls::Error::InconsistentKeys(_) => FolderProblem::new(
                ProblemKind::KeyMismatch,
                text!("{file}.key does not fit {file}.crt", file, file),
            ),
            _ => in_key("it is damaged, or not a key for ECDSA, Ed25519 or RSA"),
        })?;
        let signing_key = certified.key;
        Ok(CertificateKeyPair { file: file.to_owned(), ledger, names, chain, key, signing_key })
    }

    /// Signs a text. None if the key cannot sign.
    pub(crate) fn sign(&self, text: &[u8]) -> Option<Vec<u8>> {
        let schemes = [
            SignatureScheme::ECDSA_NISTP256_SHA256,
            SignatureScheme::ECDSA_NISTP384_SHA384,
            SignatureScheme::ED25519,
            SignatureScheme::RSA_PKCS1_SHA256,
        ];
        self.signing_key.choose_scheme(&schemes)?.sign(text).ok()
    }

    /// The certificate in DER, and the ones between it and its authority.
    pub(crate) fn certificates(&self) -> impl Iterator<Item = &[u8]> {
        self.chain.iter().map(|certificate| certificate.as_ref())
    }

    /// All pairs of certificate and key among the files, or the problem with one.
    fn all(files: &Files) -> impl Iterator<Item = Result<CertificateKeyPair, FolderProblem>> {
        files.iter().filter_map(|(name, certificate)| {
            let file = name.strip_suffix(".crt")?;
            let key = files.get(&format!("{file}.key"))?;
            Some(CertificateKeyPair::of(file, certificate, key))
        })
    }
}

impl Keys {
    fn of(files: &Files) -> Result<Keys, FolderProblem> {
        let authorities = Arc::new(Authorities::of(files)?);
        let pairs =
            CertificateKeyPair::all(files).map(|pair| pair.map(Arc::new)).collect::<Result<Vec<_>, _>>()?;
        if pairs.is_empty() {
            let text = "there is no certificate with its key: NAME.crt and NAME.key";
            return Err(FolderProblem::new(ProblemKind::NoCertificate, text));
        }
        Ok(Keys::new(authorities, pairs))
    }

    /// Sorts the certificates that the authorities accept to the front.
    fn new(authorities: Arc<Authorities>, mut pairs: Vec<Arc<CertificateKeyPair>>) -> Keys {
        pairs.sort_by_key(|pair| authorities.own(pair).is_err());
        Keys { authorities, pairs }
    }

    /// Combines these certificates with newer ones from the files, as far as those are valid. Also
    /// returns the problem with one that is not.
    fn renewed(&self, files: &Files) -> (Keys, Option<FolderProblem>) {
        let mut read = Vec::new();
        let mut problem = None;
        for pair in CertificateKeyPair::all(files) {
            match pair {
                Ok(pair) => read.push(Arc::new(pair)),
                Err(error) => problem = Some(error),
            }
        }
        match Authorities::of(files).map(Arc::new) {
            Ok(authorities) => {
                let (pairs, rejected) = self.merge_pairs(&read, &authorities);
                // New authorities must not lock out a certificate that works now.
                let was_accepted =
                    |file: &str| self.pair_in_file(file).is_some_and(|old| self.authorities.own(old).is_ok());
                let mut in_use = pairs.iter().filter(|pair| was_accepted(&pair.file));
                let locked_out =
                    in_use.find_map(|pair| authorities.own(pair).err().filter(|refused| !refused.was_good()));
                match locked_out {
                    None => return (Keys::new(authorities, pairs), problem.or(rejected)),
                    Some(refused) => {
                        problem = Some(
                            text!(
                                "the new authorities do not accept the certificate in use: {refused}",
                                refused.text()
                            )
                            .into(),
                        );
                    }
                }
            }
            Err(error) => problem = Some(error),
        }
        // The old authorities stay, but new revocations count.
        let lists = files.iter().filter(|(name, _)| name.ends_with(".crl"));
        let lists: Vec<_> = lists.filter_map(|(_, file)| lists_in(file).ok()).flatten().collect();
        let authorities = Arc::new(self.authorities.with_only_lists(lists.iter().map(|list| &list[..])));
        let (pairs, rejected) = self.merge_pairs(&read, &authorities);
        (Keys::new(authorities, pairs), problem.or(rejected))
    }

    /// Combines the own certificates with those that were read. An older one is kept if these
    /// authorities accept only that one.
    fn merge_pairs(
        &self,
        read: &[Arc<CertificateKeyPair>],
        authorities: &Authorities,
    ) -> (Vec<Arc<CertificateKeyPair>>, Option<FolderProblem>) {
        let mut pairs = self.pairs.clone();
        let mut problem = None;
        for new in read {
            let Some(old) = pairs.iter_mut().find(|old| old.file == new.file) else {
                pairs.push(new.clone());
                continue;
            };
            let file = &new.file;
            match authorities.own(new) {
                _ if (&old.ledger, &old.names) != (&new.ledger, &new.names) => {
                    problem = Some(text!("{file}.crt has other names than before", file).into());
                }
                Err(refused) if authorities.own(old).is_ok() => {
                    problem =
                        Some(FolderProblem::from(refused.text().clone()).in_file(&format!("{file}.crt")))
                }
                _ => *old = new.clone(),
            }
        }
        (pairs, problem)
    }

    /// Returns the own certificate that fits a purpose best.
    pub fn pair(&self, purpose: &Purpose) -> &CertificateKeyPair {
        let best = self.pairs.iter().min_by_key(|pair| purpose.rank(pair));
        best.expect("a keyring always holds at least one certificate")
    }

    /// Returns the own certificate in a file. A file that was once there counts for as long as the
    /// keyring lives.
    pub(crate) fn pair_in_file(&self, file: &str) -> Option<&CertificateKeyPair> {
        self.pairs.iter().find(|pair| pair.file == file).map(|pair| &**pair)
    }

    /// All own certificates.
    pub fn pairs(&self) -> impl Iterator<Item = &CertificateKeyPair> {
        self.pairs.iter().map(|pair| &**pair)
    }

    /// The trusted authorities.
    pub fn authorities(&self) -> &Authorities {
        &self.authorities
    }
}

impl Authorities {
    /// Reads the authorities and the revocation lists in a folder of certificates.
    ///
    /// # Errors
    /// The file that is missing or wrong.
    pub fn open(folder: impl Into<PathBuf>) -> Result<Authorities, Error> {
        let folder = folder.into();
        let read = files_in(&folder).map_err(FolderProblem::from);
        let authorities = read.and_then(|contents| Authorities::of(&contents.files));
        authorities.map_err(|problem| Error::Certificates { folder, problem })
    }

    /// Checks an own certificate in the same way as the other end will.
    ///
    /// # Errors
    /// The reason why the other end will refuse it.
    pub fn own(&self, pair: &CertificateKeyPair) -> Result<Holder, CertificateRefused> {
        self.check(&pair.ledger, &pair.chain, UnixTime::now(), KeyUsage::client_auth())
    }
}

#[cfg(test)]
mod tests {
    use super::strip_byte_order_mark;

    #[test]
    fn a_byte_order_mark_is_no_part_of_a_file() {
        let text = "-----BEGIN CERTIFICATE-----\r\n";
        let marked = format!("\u{feff}{text}");
        let utf16 = |bytes: fn(u16) -> [u8; 2]| marked.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
        for saved in [marked.as_bytes().to_vec(), utf16(u16::to_le_bytes), utf16(u16::to_be_bytes)] {
            assert_eq!(strip_byte_order_mark(saved), text.as_bytes());
        }
        assert_eq!(
            strip_byte_order_mark(vec![0x30, 0xff, 0xfe]),
            [0x30_u8, 0xff, 0xfe],
            "DER stays as it is"
        );
    }
}
