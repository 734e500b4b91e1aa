//! Browsers that have signed in without a certificate.
//!
//! `gongji console` asks the node for a link, with the certificate of its user. The browser that opens the
//! link first gets a cookie, and may then see what this certificate allows. Links and sessions are kept
//! in memory only. All of them end when the node reads other certificates or revocation lists, because
//! the certificate that they stand for may have been revoked.

use crate::listener::{Budget, Origin, Permit};
use client::trust::{Holder, Keys, random_secret};
use host::clock;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

/// The time in which a link must be opened.
const LINK_LIFETIME: Duration = Duration::from_secs(5 * 60);
/// The time for which a browser stays signed in.
pub(crate) const SESSION_LIFETIME: Duration = Duration::from_secs(8 * 3_600);
/// The maximum number of links and sessions. One certificate gets at most half.
const MAX_SESSIONS: usize = 1_024;

/// The links and sessions of a node, by their secrets.
pub(crate) struct Sessions {
    budget: Budget,
    open: Mutex<HashMap<String, Session>>,
}

struct Session {
    /// True for a link that nobody has opened yet.
    is_link: bool,
    holder: Arc<Holder>,
    expires_at: SystemTime,
    /// The certificates and revocation lists at the time of the link.
    keys: Arc<Keys>,
    _permit: Permit,
}

impl Session {
    fn is_valid(&self, keys: &Arc<Keys>) -> bool {
        let now = clock::time_of_day();
        now < self.expires_at && now < self.holder.until && Arc::ptr_eq(&self.keys, keys)
    }
}

impl Default for Sessions {
    fn default() -> Sessions {
        Sessions { budget: Budget::new(MAX_SESSIONS), open: Mutex::default() }
    }
}

impl Sessions {
    /// Creates a link for the holder of a certificate, and returns its secret. None if there are too many.
    pub(crate) fn create_link(&self, origin: Origin, holder: Arc<Holder>, keys: Arc<Keys>) -> Option<String> {
        let mut open = self.open.lock();
        // Expired sessions release their permits first.
        open.retain(|_, session| session.is_valid(&keys));
        let permit = self.budget.try_acquire(origin, 1)?;
        let expires_at = clock::time_of_day() + LINK_LIFETIME;
        let secret = hex::encode(random_secret());
        open.insert(secret.clone(), Session { is_link: true, holder, expires_at, keys, _permit: permit });
        Some(secret)
    }

    /// Opens a link, and returns the secret of the new session. None if the link is not valid any more.
    pub(crate) fn sign_in(&self, link: &str, keys: &Arc<Keys>) -> Option<String> {
        let mut open = self.open.lock();
        if !open.get(link).is_some_and(|session| session.is_link && session.is_valid(keys)) {
            return None;
        }
        let secret = hex::encode(random_secret());
        let mut session = open.remove(link)?;
        session.is_link = false;
        session.expires_at = clock::time_of_day() + SESSION_LIFETIME;
        open.insert(secret.clone(), session);
        Some(secret)
    }

    /// The holder of the certificate that a session stands for.
    pub(crate) fn holder(&self, secret: &str, keys: &Arc<Keys>) -> Option<Arc<Holder>> {
        let open = self.open.lock();
        let session = open.get(secret).filter(|session| !session.is_link && session.is_valid(keys))?;
        Some(session.holder.clone())
    }
}
