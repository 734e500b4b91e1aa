//! Fair-share budgets and rate limits, so that no client can overload a node for all others.

use super::ConnectionInfo;
use client::trust;
use parking_lot::Mutex;
use std::collections::{BTreeMap, HashMap};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tonic::codegen::http::Extensions;

/// One connection may use a budget divided by this number.
const CONNECTION_SHARE_DIVISOR: usize = 4;

/// Identifies a connection and its client.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Origin {
    pub(crate) address: IpAddr,
    certificate: Option<CertificateHashes>,
    connection: u64,
}

/// Identifies the certificate of a client.
#[derive(Clone, Copy, Debug)]
struct CertificateHashes {
    /// The key for budgets, which each certificate has for itself.
    names_and_serial: u64,
    /// The key for rate limits, which all certificates with the same names share.
    names: u64,
}

fn hash_of(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

impl Origin {
    /// Creates the origin of a connection with this number.
    pub(crate) fn new(address: IpAddr, connection: u64) -> Origin {
        Origin { address: address.to_canonical(), certificate: None, connection }
    }

    /// Adds the certificate of the connection.
    pub(crate) fn with_certificate(self, holder: &trust::Holder) -> Origin {
        let hashes = CertificateHashes {
            names_and_serial: hash_of((&holder.names, &holder.serial)),
            names: hash_of(&holder.names),
        };
        Origin { certificate: Some(hashes), ..self }
    }

    /// The owners that are charged for this origin's usage: its certificate or address, and its connection.
    ///
    /// If there is a certificate, the address does not count. All hospitals of a province may come
    /// through one gateway, and one hospital may use many addresses. IPv6 addresses of one network
    /// (/64) count as one, because most clients have a whole network.
    fn owners(self) -> [BudgetOwner; 2] {
        let owner = match (self.certificate, self.address) {
            (Some(hashes), _) => BudgetOwner::Certificate(hashes.names_and_serial),
            (None, IpAddr::V6(address)) => {
                let network = Ipv6Addr::from_bits(address.to_bits() & !u128::from(u64::MAX));
                BudgetOwner::Address(network.into())
            }
            (None, address) => BudgetOwner::Address(address),
        };
        [owner, BudgetOwner::Connection(self.connection)]
    }

    /// The origin of a request. All simulated requests have the same one.
    pub(crate) fn of(extensions: &Extensions) -> Origin {
        let unknown = Origin::new(Ipv4Addr::UNSPECIFIED.into(), 0);
        extensions.get::<ConnectionInfo>().map_or(unknown, |connection| connection.origin)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum BudgetOwner {
    Certificate(u64),
    Address(IpAddr),
    Connection(u64),
}

/// A limited resource: connections, calls, watches, or bytes of unfinished messages.
///
/// A client may use as much as is still left for all others. So a single client gets at most half,
/// and capacity always remains for new ones. One connection may use a quarter.
#[derive(Clone, Debug)]
pub(crate) struct Budget {
    capacity: usize,
    usage: Arc<Mutex<Usage>>,
}

#[derive(Debug, Default)]
struct Usage {
    total: usize,
    by_owner: BTreeMap<BudgetOwner, usize>,
}

impl Budget {
    /// Creates a budget of `capacity` units.
    pub(crate) fn new(capacity: usize) -> Budget {
        Budget { capacity, usage: Arc::default() }
    }

    /// The number of reserved units.
    pub(crate) fn used(&self) -> usize {
        self.usage.lock().total
    }

    /// Reserves units until the permit is dropped. Returns none if the client already uses too much.
    pub(crate) fn try_acquire(&self, origin: Origin, units: usize) -> Option<Permit> {
        let [client, connection] = origin.owners();
        let mut usage = self.usage.lock();
        let used_by = |owner| usage.by_owner.get(owner).copied().unwrap_or(0);
        let remaining = self.capacity.checked_sub(usage.total + units)?;
        if used_by(&client) + units > remaining
            || used_by(&connection) + units > self.capacity / CONNECTION_SHARE_DIVISOR
        {
            return None;
        }
        usage.total += units;
        for owner in [client, connection] {
            *usage.by_owner.entry(owner).or_default() += units;
        }
        drop(usage);
        Some(Permit { budget: self.clone(), origin, units })
    }
}

/// A reserved part of a budget. Dropping it returns the units.
#[derive(Debug)]
pub(crate) struct Permit {
    budget: Budget,
    origin: Origin,
    units: usize,
}

impl Drop for Permit {
    fn drop(&mut self) {
        let mut usage = self.budget.usage.lock();
        usage.total -= self.units;
        for owner in self.origin.owners() {
            if let Some(units) = usage.by_owner.get_mut(&owner) {
                *units -= self.units;
                if *units == 0 {
                    usage.by_owner.remove(&owner);
                }
            }
        }
    }
}

/// A client may use the units of this much time in one burst.
const MAX_BURST: Duration = Duration::from_secs(10);

/// A rate limit for each client, in units per second, with bursts up to [`MAX_BURST`].
#[derive(Debug)]
pub(crate) struct RateLimiter {
    per_second: u32,
    /// The time until which each client has used up its units.
    used_until: Mutex<HashMap<u64, Instant>>,
}

impl RateLimiter {
    pub(crate) fn new(per_second: u32) -> RateLimiter {
        RateLimiter { per_second, used_until: Mutex::default() }
    }

    /// Uses up units. Returns false if the client exceeds its rate limit. Clients without a certificate have
    /// none.
    pub(crate) fn try_acquire(&self, origin: Origin, units: usize, now: Instant) -> bool {
        let Some(CertificateHashes { names, .. }) = origin.certificate else { return true };
        let mut used = self.used_until.lock();
        let next = used.get(&names).copied().unwrap_or(now).max(now);
        if next - now > MAX_BURST {
            return false;
        }
        used.retain(|_, until| *until > now);
        used.insert(names, next + Duration::from_secs_f64(units as f64 / f64::from(self.per_second)));
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn origin(address: &str, connection: u64) -> Origin {
        Origin::new(address.parse().expect("an address"), connection)
    }

    #[test]
    fn an_address_gets_half_and_capacity_remains_for_the_next_ones() {
        let budget = Budget::new(64);
        let mut usage = Vec::new();
        for (address, capacity) in [("192.0.2.1", 32), ("192.0.2.2", 16), ("192.0.2.3", 8)] {
            let permits: Vec<Permit> =
                (0..).map_while(|connection| budget.try_acquire(origin(address, connection), 1)).collect();
            assert_eq!(permits.len(), capacity, "{address}");
            usage.push(permits);
        }
        usage.clear();
        let now = budget.usage.lock();
        assert!(now.total == 0 && now.by_owner.is_empty(), "{now:?}");
    }

    #[test]
    fn a_connection_gets_a_quarter() {
        let budget = Budget::new(32);
        let first = budget.try_acquire(origin("192.0.2.1", 1), 8).expect("a quarter");
        assert!(budget.try_acquire(origin("192.0.2.1", 1), 1).is_none());
        assert!(budget.try_acquire(origin("192.0.2.1", 2), 9).is_none());
        let _second = budget.try_acquire(origin("192.0.2.1", 2), 8).expect("another connection's quarter");
        drop(first);
        assert!(budget.try_acquire(origin("192.0.2.1", 1), 8).is_some(), "it was given back");
        assert!(budget.try_acquire(origin("192.0.2.1", 1), usize::MAX / 2).is_none(), "more than there is");
    }

    #[test]
    fn a_network_of_ipv6_counts_as_one_address() {
        let owners = |address: &str| origin(address, 1).owners();
        assert_eq!(owners("2001:db8::1"), owners("2001:db8::ffff:1"));
        assert_ne!(owners("2001:db8::1"), owners("2001:db8:0:1::1"));
        assert_eq!(owners("::ffff:192.0.2.1"), owners("192.0.2.1"));
    }

    fn named(names: &[trust::Name], address: &str, connection: u64) -> Origin {
        let names = names.to_vec();
        let until = std::time::SystemTime::UNIX_EPOCH;
        origin(address, connection).with_certificate(&trust::Holder { names, serial: String::new(), until })
    }

    #[test]
    fn certificates_count_where_there_are_any() {
        let budget = Budget::new(64);
        let hospital = [trust::Name::Platform];
        let pharmacy = [trust::Name::Auditor];
        let from = |connection: u64| named(&hospital, &format!("192.0.2.{}", connection % 8), connection);
        let permits: Vec<Permit> =
            (0..).map_while(|connection| budget.try_acquire(from(connection), 1)).collect();
        assert_eq!(permits.len(), 32, "one certificate at eight addresses");
        let other = named(&pharmacy, "192.0.2.1", 99);
        assert!(budget.try_acquire(other, 16).is_some(), "another one at the same address");
    }

    #[test]
    fn a_rate_limit_allows_a_burst() {
        let rate = RateLimiter::new(100);
        let started = Instant::now();
        let hospital = named(&[trust::Name::Platform], "192.0.2.1", 1);
        let take = |seconds: u64| rate.try_acquire(hospital, 100, started + Duration::from_secs(seconds));
        assert_eq!((0..20).filter(|_| take(0)).count(), 11);
        assert!(!take(0) && take(1) && !take(1), "a second later a second's units are refilled");
        let other = named(&[trust::Name::Auditor], "192.0.2.1", 2);
        assert!(rate.try_acquire(other, 100, started), "others have their own");
        let nobody = origin("192.0.2.1", 3);
        assert!(rate.try_acquire(nobody, usize::MAX, started), "without certificates there is no limit");
    }
}
