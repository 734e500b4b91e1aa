//! Fair-share budgets and rate limits, so that no client and no group of clients can overload a node for all
//! others.

use super::{ConnectionInfo, Group};
use client::trust;
use parking_lot::Mutex;
use std::collections::{BTreeMap, HashMap};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::{Semaphore, SemaphorePermit};
use tonic::codegen::http::Extensions;

/// One connection may use a budget divided by this number.
const CONNECTION_SHARE_DIVISOR: usize = 4;
/// A budget is overdrawn by a group that holds more than this many times what is left.
const OVERDRAFT_FACTOR: usize = 3;

/// Identifies a connection and its client.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Origin {
    pub(crate) address: IpAddr,
    certificate: Option<CertificateHashes>,
    pub(super) group: Option<Group>,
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
        Origin { address: address.to_canonical(), certificate: None, group: None, connection }
    }

    /// Adds the certificate of the connection.
    pub(crate) fn with_certificate(self, holder: &trust::Holder) -> Origin {
        let hashes = CertificateHashes {
            names_and_serial: hash_of((&holder.names, &holder.serial)),
            names: hash_of(&holder.names),
        };
        Origin { certificate: Some(hashes), group: Group::of(&holder.names), ..self }
    }

    /// The same origin, for a budget that only one group uses.
    pub(crate) fn without_group(self) -> Origin {
        Origin { group: None, ..self }
    }

    /// The client: its certificate, or else its address.
    ///
    /// If there is a certificate, the address does not count. All hospitals of a province may come
    /// through one gateway, and one hospital may use many addresses. IPv6 addresses of one network
    /// (/64) count as one, because most clients have a whole network.
    fn client(self) -> BudgetOwner {
        match (self.certificate, self.address) {
            (Some(hashes), _) => BudgetOwner::Certificate(hashes.names_and_serial),
            (None, IpAddr::V6(address)) => {
                let network = Ipv6Addr::from_bits(address.to_bits() & !u128::from(u64::MAX));
                BudgetOwner::Address(network.into())
            }
            (None, address) => BudgetOwner::Address(address),
        }
    }

    /// The owners that are charged for this origin's usage.
    fn owners(self) -> impl Iterator<Item = BudgetOwner> {
        let group = self.group.map(BudgetOwner::Group);
        [self.client(), BudgetOwner::Connection(self.connection)].into_iter().chain(group)
    }

    /// The origin of a request. All simulated requests have the same one.
    pub(crate) fn of(extensions: &Extensions) -> Origin {
        let unknown = Origin::new(Ipv4Addr::UNSPECIFIED.into(), 0);
        extensions.get::<ConnectionInfo>().map_or(unknown, |connection| connection.origin)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum BudgetOwner {
    Group(Group),
    Certificate(u64),
    Address(IpAddr),
    Connection(u64),
}

/// A limited resource: connections, calls, undecided transactions, or bytes of messages and answers.
///
/// A client and its group together may use as much as is still left for all others. So a group gets at most
/// half, and one of its clients a third, and capacity always remains for the other groups. A client without a
/// group gets at most half. One connection may use a quarter.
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

impl Usage {
    fn of(&self, owner: BudgetOwner) -> usize {
        self.by_owner.get(&owner).copied().unwrap_or(0)
    }
}

impl Budget {
    /// Creates a budget of `capacity` units.
    pub(crate) fn new(capacity: usize) -> Budget {
        Budget { capacity, usage: Arc::default() }
    }

    /// The number of reserved units.
    #[cfg(test)]
    pub(crate) fn used(&self) -> usize {
        self.usage.lock().total
    }

    /// Reserves units until the permit is dropped. Returns none if the client already uses too much.
    pub(crate) fn try_acquire(&self, origin: Origin, units: usize) -> Option<Permit> {
        let mut usage = self.usage.lock();
        self.has_room_in(&usage, origin, units).then(|| self.add(&mut usage, origin, units))
    }

    /// Reserves any number of units, unless the client already uses too much without them.
    pub(crate) fn try_overdraw(&self, origin: Origin, units: usize) -> Option<Permit> {
        let mut usage = self.usage.lock();
        self.has_room_in(&usage, origin, 0).then(|| self.add(&mut usage, origin, units))
    }

    /// Counts units that are in use already, and so cannot be refused.
    pub(crate) fn charge(&self, origin: Origin, units: usize) -> Permit {
        self.add(&mut self.usage.lock(), origin, units)
    }

    /// True unless the client uses more than its share.
    pub(super) fn has_room(&self, origin: Origin) -> bool {
        self.has_room_in(&self.usage.lock(), origin, 0)
    }

    /// True if the client's group, or a client without one, was charged far more than its share.
    pub(super) fn is_overdrawn(&self, origin: Origin) -> bool {
        let usage = self.usage.lock();
        let owner = origin.group.map_or_else(|| origin.client(), BudgetOwner::Group);
        usage.of(owner) > self.capacity.saturating_sub(usage.total) * OVERDRAFT_FACTOR
    }

    fn has_room_in(&self, usage: &Usage, origin: Origin, units: usize) -> bool {
        let Some(remaining) = self.capacity.checked_sub(usage.total + units) else { return false };
        let of_group = origin.group.map_or(0, |group| usage.of(BudgetOwner::Group(group)));
        let of_connection = usage.of(BudgetOwner::Connection(origin.connection));
        of_group + usage.of(origin.client()) + units <= remaining
            && of_connection + units <= self.capacity / CONNECTION_SHARE_DIVISOR
    }

    fn add(&self, usage: &mut Usage, origin: Origin, units: usize) -> Permit {
        usage.total += units;
        for owner in origin.owners() {
            *usage.by_owner.entry(owner).or_default() += units;
        }
        Permit { budget: self.clone(), origin, units }
    }
}

/// A reserved part of a budget. Dropping it returns the units.
#[derive(Debug)]
pub(crate) struct Permit {
    budget: Budget,
    origin: Origin,
    units: usize,
}

impl Permit {
    /// The number of its units.
    pub(crate) fn units(&self) -> usize {
        self.units
    }

    /// Returns the units, and reserves them for another origin. Returns none if that one already uses too
    /// much.
    pub(super) fn transfer(self, origin: Origin) -> Option<Permit> {
        let budget = self.budget.clone();
        let units = self.units;
        drop(self);
        budget.try_acquire(origin, units)
    }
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

/// Limits the concurrency of some work. Each group has a queue of its own, and so never waits behind another.
#[derive(Debug)]
pub(crate) struct GroupQueues([Semaphore; Group::COUNT]);

impl GroupQueues {
    /// Creates queues that let this many clients of each group work at a time.
    pub(crate) fn new(concurrency: usize) -> GroupQueues {
        GroupQueues(std::array::from_fn(|_| Semaphore::new(concurrency)))
    }

    /// Waits for the client's turn, which lasts until the result is dropped.
    pub(crate) async fn turn(&self, origin: Origin) -> SemaphorePermit<'_> {
        // Without certificates, all clients share one queue.
        let queue = &self.0[origin.group.unwrap_or(Group::Operators) as usize];
        queue.acquire().await.expect("the semaphore is never closed")
    }
}

/// The burst size of a rate limit, as the time in which its units accrue.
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
        let owners = |address: &str| origin(address, 1).client();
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
        assert_eq!(permits.len(), 21, "one certificate at eight addresses");
        let other = named(&pharmacy, "192.0.2.1", 99);
        assert!(budget.try_acquire(other, 16).is_some(), "another one at the same address");
    }

    fn hospital(number: u64) -> Origin {
        named(&[trust::Name::Institution(format!("H4101{number:07}"))], "192.0.2.1", number)
    }

    #[test]
    fn a_group_gets_half_however_many_certificates_it_has() {
        let budget = Budget::new(1_024);
        let fill = |origin: &dyn Fn(u64) -> Origin| -> Vec<Permit> {
            (0..2_000).filter_map(|number| budget.try_acquire(origin(number), 1)).collect()
        };
        let hospitals = fill(&hospital);
        let desks = fill(&|number| named(&[trust::Name::Agency(number as u32)], "192.0.2.1", 2_000 + number));
        assert_eq!((hospitals.len(), desks.len()), (512, 256));
        let operator = trust::Name::Operator { province: None, person: None };
        let others = [trust::Name::Province(32), trust::Name::Platform, operator]
            .map(|name| fill(&|number| named(std::slice::from_ref(&name), "192.0.2.1", 4_000 + number)));
        assert_eq!(others.each_ref().map(Vec::len), [85, 57, 38], "each gets a third of what is left");
    }

    #[tokio::test]
    async fn a_group_does_not_wait_behind_another() {
        use futures::FutureExt;
        let queues = GroupQueues::new(1);
        let _turn = queues.turn(hospital(1)).await;
        assert!(queues.turn(hospital(2)).now_or_never().is_none());
        assert!(queues.turn(named(&[trust::Name::Province(32)], "192.0.2.1", 3)).now_or_never().is_some());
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
