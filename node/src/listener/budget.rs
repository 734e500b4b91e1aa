//! Shares limited resources between clients, so that none of them can use up everything.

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
const CONNECTION_PART: usize = 4;

/// Identifies a connection and its client.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Origin {
    pub(crate) address: IpAddr,
    /// Hashes of the certificate and of its names.
    certificate: Option<(u64, u64)>,
    connection: u64,
}

impl Origin {
    /// Creates the origin of a connection with this number.
    pub(crate) fn new(address: IpAddr, connection: u64) -> Origin {
        Origin { address: address.to_canonical(), certificate: None, connection }
    }

    /// Adds the certificate of the connection.
    pub(crate) fn of_holder(self, holder: &trust::Holder) -> Origin {
        let hash = |value: &dyn Fn(&mut DefaultHasher)| {
            let mut hasher = DefaultHasher::new();
            value(&mut hasher);
            hasher.finish()
        };
        let certificate = hash(&|hasher| (&holder.names, &holder.serial).hash(hasher));
        Origin { certificate: Some((certificate, hash(&|hasher| holder.names.hash(hasher)))), ..self }
    }

    /// The clients whose usage counts for this origin: the connection, and its certificate or address.
    ///
    /// If there is a certificate, the address does not count. All hospitals of a province may come
    /// through one gateway, and one hospital may use many addresses. IPv6 addresses of one network
    /// (/64) count as one, because most clients have a whole network.
    fn holders(self) -> [BudgetOwner; 2] {
        let owner = match (self.certificate, self.address) {
            (Some((certificate, _)), _) => BudgetOwner::Certificate(certificate),
            (None, IpAddr::V6(address)) => {
                BudgetOwner::Address(Ipv6Addr::from_bits(address.to_bits() & !u128::from(u64::MAX)).into())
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
/// and there is always room for new ones. One connection may use a quarter.
#[derive(Clone, Debug)]
pub(crate) struct Budget {
    most: usize,
    held: Arc<Mutex<Held>>,
}

#[derive(Debug, Default)]
struct Held {
    all: usize,
    by: BTreeMap<BudgetOwner, usize>,
}

impl Budget {
    /// Creates a budget of `most` units.
    pub(crate) fn new(most: usize) -> Budget {
        Budget { most, held: Arc::default() }
    }

    /// The number of reserved units.
    pub(crate) fn used(&self) -> usize {
        self.held.lock().all
    }

    /// Reserves units until the share is dropped. Returns none if the client already uses too much.
    pub(crate) fn take(&self, origin: Origin, units: usize) -> Option<Share> {
        let [address, connection] = origin.holders();
        let mut held = self.held.lock();
        let holds = |holder| held.by.get(holder).copied().unwrap_or(0);
        let left = self.most.checked_sub(held.all + units)?;
        if holds(&address) + units > left || holds(&connection) + units > self.most / CONNECTION_PART {
            return None;
        }
        held.all += units;
        for holder in [address, connection] {
            *held.by.entry(holder).or_default() += units;
        }
        drop(held);
        Some(Share { budget: self.clone(), origin, units })
    }
}

/// A reserved part of a budget. Dropping it returns the units.
#[derive(Debug)]
pub(crate) struct Share {
    budget: Budget,
    origin: Origin,
    units: usize,
}

impl Drop for Share {
    fn drop(&mut self) {
        let mut held = self.budget.held.lock();
        held.all -= self.units;
        for holder in self.origin.holders() {
            if let Some(units) = held.by.get_mut(&holder) {
                *units -= self.units;
                if *units == 0 {
                    held.by.remove(&holder);
                }
            }
        }
    }
}

/// The longest time that a client may be ahead of its rate.
const AHEAD_MAX: Duration = Duration::from_secs(10);

/// Limits the average number of units per second for each client.
#[derive(Debug)]
pub(crate) struct Rate {
    per_second: u32,
    /// The time until which each client has used up its units.
    used_until: Mutex<HashMap<u64, Instant>>,
}

impl Rate {
    pub(crate) fn new(per_second: u32) -> Rate {
        Rate { per_second, used_until: Mutex::default() }
    }

    /// Uses up units. Returns false if the client is too far ahead of its rate.
    pub(crate) fn take(&self, origin: Origin, units: usize, now: Instant) -> bool {
        let Some((_, names)) = origin.certificate else { return true };
        let mut used = self.used_until.lock();
        let next = used.get(&names).copied().unwrap_or(now).max(now);
        if next - now > AHEAD_MAX {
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
    fn an_address_gets_half_and_the_next_ones_always_find_room() {
        let budget = Budget::new(64);
        let mut held = Vec::new();
        for (address, most) in [("192.0.2.1", 32), ("192.0.2.2", 16), ("192.0.2.3", 8)] {
            let took: Vec<Share> =
                (0..).map_while(|connection| budget.take(origin(address, connection), 1)).collect();
            assert_eq!(took.len(), most, "{address}");
            held.push(took);
        }
        held.clear();
        let now = budget.held.lock();
        assert!(now.all == 0 && now.by.is_empty(), "{now:?}");
    }

    #[test]
    fn a_connection_gets_a_quarter() {
        let budget = Budget::new(32);
        let first = budget.take(origin("192.0.2.1", 1), 8).expect("a quarter");
        assert!(budget.take(origin("192.0.2.1", 1), 1).is_none());
        assert!(budget.take(origin("192.0.2.1", 2), 9).is_none());
        let _second = budget.take(origin("192.0.2.1", 2), 8).expect("another connection's quarter");
        drop(first);
        assert!(budget.take(origin("192.0.2.1", 1), 8).is_some(), "it was given back");
        assert!(budget.take(origin("192.0.2.1", 1), usize::MAX / 2).is_none(), "more than there is");
    }

    #[test]
    fn a_network_of_ipv6_counts_as_one_address() {
        let holders = |address: &str| origin(address, 1).holders();
        assert_eq!(holders("2001:db8::1"), holders("2001:db8::ffff:1"));
        assert_ne!(holders("2001:db8::1"), holders("2001:db8:0:1::1"));
        assert_eq!(holders("::ffff:192.0.2.1"), holders("192.0.2.1"));
    }

    fn named(names: &[trust::Name], address: &str, connection: u64) -> Origin {
        let names = names.to_vec();
        let until = std::time::SystemTime::UNIX_EPOCH;
        origin(address, connection).of_holder(&trust::Holder { names, serial: String::new(), until })
    }

    #[test]
    fn certificates_count_where_there_are_any() {
        let budget = Budget::new(64);
        let hospital = [trust::Name::Platform];
        let pharmacy = [trust::Name::Auditor];
        let from = |place: u64| named(&hospital, &format!("192.0.2.{}", place % 8), place);
        let took: Vec<Share> = (0..).map_while(|place| budget.take(from(place), 1)).collect();
        assert_eq!(took.len(), 32, "one certificate at eight addresses");
        let other = named(&pharmacy, "192.0.2.1", 99);
        assert!(budget.take(other, 16).is_some(), "another one at the same address");
    }

    #[test]
    fn a_rate_lets_somebody_be_ahead_for_a_while() {
        let rate = Rate::new(100);
        let began = Instant::now();
        let hospital = named(&[trust::Name::Platform], "192.0.2.1", 1);
        let take = |seconds: u64| rate.take(hospital, 100, began + Duration::from_secs(seconds));
        assert_eq!((0..20).filter(|_| take(0)).count(), 11);
        assert!(!take(0) && take(1) && !take(1), "a second later there is room for a second's units");
        let other = named(&[trust::Name::Auditor], "192.0.2.1", 2);
        assert!(rate.take(other, 100, began), "others have their own");
        let nobody = origin("192.0.2.1", 3);
        assert!(rate.take(nobody, usize::MAX, began), "without certificates there is no limit");
    }
}
