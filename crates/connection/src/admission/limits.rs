//! Connection limits before TLS, and the choice of the connection to evict. Pure: the caller passes the time.
//!
//! A connection is *pending* from its admission until its WebSocket upgrade, and a *session* from then on. After
//! the response to a poll, it is pending again. The runtime calls [`Limiter::admit`] after `accept`,
//! [`Limiter::start_session`] before it answers an upgrade with 101, and
//! [`Limiter::closed`] once for whatever it admitted.
//!
//! **Memory** is bounded by [`Limits::max_pending`] and [`Limits::max_sessions`]: one entry for each open connection, at
//! most one for each source; the rate table has a fixed size. **Time**: every call is O(log n) in the number of
//! connections.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fmt;
use std::hash::{BuildHasher, RandomState};
use std::net::{IpAddr, Ipv6Addr};
use std::num::NonZeroU32;
use std::time::Duration;

use mles_common::io::network::ipv6_bits;

#[cfg(feature = "programs")]
mod descriptors;
mod rate;

#[cfg(feature = "programs")]
pub use descriptors::{Descriptors, RESERVED, descriptors, raise_descriptors};
pub use rate::RATE_BUCKETS;

use rate::Rate;

/// One source of connections: an IPv4 address, or an IPv6 /64, which is what one customer gets. An IPv4-mapped address
/// counts as IPv4.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Source(IpAddr);

impl Source {
    /// The source of this address.
    pub fn of(address: IpAddr) -> Source {
        Source(match address.to_canonical() {
            // `::1` stands alone: the rest of its /64 is not loopback.
            single @ (IpAddr::V4(_) | IpAddr::V6(Ipv6Addr::LOCALHOST)) => single,
            IpAddr::V6(v6) => Ipv6Addr::from_bits(v6.to_bits() >> 64 << 64).into(),
        })
    }

    /// The source as an IPv6 number: a mapped IPv4 address, or the first address of the /64.
    pub fn key(self) -> u128 {
        ipv6_bits(self.0)
    }

    /// The inverse of [`Source::key`].
    pub fn of_key(key: u128) -> Source {
        Source::of(Ipv6Addr::from_bits(key).into())
    }

    /// Whether this is a loopback address.
    pub fn is_loopback(self) -> bool {
        self.0.is_loopback()
    }
}

/// As `192.0.2.1` or `2001:db8::/64`.
impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0.is_ipv6() && !self.is_loopback() {
            true => write!(f, "{}/64", self.0),
            false => self.0.fmt(f),
        }
    }
}

/// Upper bounds on connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Pending connections of all sources; 0 counts as 1.
    pub max_pending: u32,
    /// Sessions of all sources.
    pub max_sessions: u32,
    /// Pending connections and sessions of one source, loopback excepted; `None` is unlimited.
    pub per_ip_limit: Option<NonZeroU32>,
    /// New connections a minute of one source, also the burst size; `None` is unlimited. It applies to loopback, too,
    /// so it must stay off behind a proxy on the same machine.
    pub rate_limit: Option<NonZeroU32>,
}

/// The result of an admission.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use = "a connection may have to be closed for this one"]
pub struct Admitted {
    /// The pending connection to close now. It is no longer counted, and [`Limiter::start_session`] refuses it.
    pub evict: Option<u64>,
}

/// Why a connection is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refused {
    /// Its source opens connections too fast. Close it.
    Rate,
    /// Its source has too many connections. Close it.
    PerIp,
    /// The session limit is reached. Answer the upgrade with 503.
    Sessions,
    /// It is not pending: evicted or closed.
    NotPending,
}

impl fmt::Display for Refused {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Refused::Rate => "too many new connections from its source (--rate-limit)",
            Refused::PerIp => "too many connections from its source (--per-ip-limit)",
            Refused::Sessions => "too many sessions (--max-sessions)",
            Refused::NotPending => {
                "evicted for a newer connection (--max-pending-connections), or closed"
            }
        })
    }
}

/// Enforces [`Limits`]. The caller chooses the connection ids, and may reuse one after [`Limiter::closed`], also if the
/// connection was evicted.
///
/// At [`Limits::max_pending`], a new connection is still accepted. It evicts a pending connection of the source with most
/// of them, the new one counted: one that waits for its next request, or else any. So a source that floods the server
/// evicts its own connections and locks nobody out. Loopback is treated like any other source.
///
/// That it is any one, not the oldest, is for the clients that come back together after a failure: each would be evicted
/// shortly before its handshake is complete.
#[derive(Debug)]
pub struct Limiter {
    limits: Limits,
    rate: Option<Rate>,
    connections: HashMap<u64, Connection>,
    sources: HashMap<Source, SourceConnections>,
    /// Sources with pending connections. The last one is evicted from first.
    ranking: BTreeSet<Rank>,
    pending: u32,
    /// The pending connections that do not wait for their next request.
    active: u32,
    /// Next sequence number.
    next: u64,
    /// The state of a linear congruential generator.
    random: u64,
}

#[derive(Debug)]
struct Connection {
    source: Source,
    /// Its place while it is pending, `None` for a session.
    pending: Option<Place>,
}

/// Sorts the pending connections of a source. The first is evicted first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Place {
    /// Whether it does anything but wait for the next request.
    active: bool,
    /// Rises with each admission and each change of `active`.
    sequence: u64,
}

/// The connections of one source.
#[derive(Debug, Default)]
struct SourceConnections {
    sessions: u32,
    /// Connection ids.
    pending: BTreeMap<Place, u64>,
}

/// Sorted by pending connections, then by the place of the first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    pending: usize,
    first: std::cmp::Reverse<Place>,
    source: Source,
}

impl Limiter {
    /// Without connections. `hasher` places sources in the rate table; use a random one, so that clients cannot aim at
    /// a bucket.
    pub fn new(limits: Limits, hasher: RandomState) -> Limiter {
        Limiter {
            random: hasher.hash_one(0),
            limits,
            rate: limits
                .rate_limit
                .map(|per_minute| Rate::new(per_minute, hasher)),
            connections: HashMap::new(),
            sources: HashMap::new(),
            ranking: BTreeSet::new(),
            pending: 0,
            active: 0,
            next: 0,
        }
    }

    /// Accepts a connection from `source` as pending. `now` counts from any fixed moment.
    ///
    /// # Errors
    /// [`Refused::Rate`] or [`Refused::PerIp`]: close it; it is not counted. [`Refused::NotPending`]: the caller reused
    /// the id of an open connection.
    pub fn admit(
        &mut self,
        connection: u64,
        source: Source,
        now: Duration,
    ) -> Result<Admitted, Refused> {
        debug_assert!(
            !self.connections.contains_key(&connection),
            "connection {connection} is known"
        );
        if self.connections.contains_key(&connection) {
            return Err(Refused::NotPending);
        }
        self.check_source(source, now)?;
        Ok(self.insert(connection, source))
    }

    /// Accepts a connection from a trusted proxy, to which the limits of a source do not apply.
    pub fn admit_proxy(&mut self, connection: u64, source: Source) -> Admitted {
        self.insert(connection, source)
    }

    /// The proxy of a pending connection has reported its client.
    ///
    /// # Errors
    /// The limits do not allow it: close it; it is not counted any more. [`Refused::NotPending`]: it was evicted.
    pub fn identify(
        &mut self,
        connection: u64,
        client: Source,
        now: Duration,
    ) -> Result<(), Refused> {
        self.pending_source(connection).ok_or(Refused::NotPending)?;
        self.closed(connection);
        self.check_source(client, now)?;
        let Admitted { evict } = self.insert(connection, client);
        debug_assert_eq!(evict, None, "it has its own place again");
        Ok(())
    }

    /// Applies the limits for each source to a new connection.
    fn check_source(&mut self, source: Source, now: Duration) -> Result<(), Refused> {
        if let Some(rate) = &mut self.rate
            && !rate.take(source, now)
        {
            return Err(Refused::Rate);
        }
        if let Some(limit) = self.limits.per_ip_limit
            && !source.is_loopback()
            && let Some(open) = self.sources.get(&source)
            && open.sessions as usize + open.pending.len() >= limit.get() as usize
        {
            return Err(Refused::PerIp);
        }
        Ok(())
    }

    fn insert(&mut self, connection: u64, source: Source) -> Admitted {
        let full = self.pending >= self.limits.max_pending.max(1);
        let evict = full.then(|| self.choose_evicted(source)).flatten();
        if let Some(evicted) = evict {
            self.closed(evicted);
        }
        let place = self.place(true);
        self.set(connection, source, Some(place));
        Admitted { evict }
    }

    /// Adds a connection or changes it. `pending` is `None` for a session.
    fn set(&mut self, connection: u64, source: Source, pending: Option<Place>) {
        self.closed(connection);
        self.connections
            .insert(connection, Connection { source, pending });
        self.pending += u32::from(pending.is_some());
        self.active += u32::from(pending.is_some_and(|place| place.active));
        self.change(source, |connections| match pending {
            Some(place) => drop(connections.pending.insert(place, connection)),
            None => connections.sessions += 1,
        });
    }

    /// The source of a connection, if it is pending.
    fn pending_source(&self, connection: u64) -> Option<Source> {
        let known = self.connections.get(&connection)?;
        known.pending.map(|_| known.source)
    }

    /// The last place.
    fn place(&mut self, active: bool) -> Place {
        let sequence = self.next;
        self.next += 1;
        Place { active, sequence }
    }

    /// A pending connection waits for its next request, or has got it. Those that wait are evicted before the others of
    /// their source.
    pub fn set_idle(&mut self, connection: u64, idle: bool) {
        let place = self.place(!idle);
        if let Some(source) = self.pending_source(connection) {
            self.set(connection, source, Some(place));
        }
    }

    /// Turns a pending connection into a session. Call it before the upgrade is answered.
    ///
    /// # Errors
    /// [`Refused::Sessions`]: answer 503; it stays pending. [`Refused::NotPending`]: it was evicted; close it.
    pub fn start_session(&mut self, connection: u64) -> Result<(), Refused> {
        let source = self.pending_source(connection).ok_or(Refused::NotPending)?;
        if self.sessions() >= self.limits.max_sessions {
            return Err(Refused::Sessions);
        }
        self.set(connection, source, None);
        Ok(())
    }

    /// Turns a session back into a pending connection. Returns false if that would evict another one.
    pub fn end_session(&mut self, connection: u64) -> bool {
        let has_room = self.pending < self.limits.max_pending;
        let Some(known) = self.connections.get(&connection).filter(|_| has_room) else {
            return false;
        };
        let (source, place) = (known.source, self.place(true));
        self.set(connection, source, Some(place));
        true
    }

    /// Removes a connection. Does nothing if it was refused or evicted.
    pub fn closed(&mut self, connection: u64) {
        let Some(Connection { source, pending }) = self.connections.remove(&connection) else {
            return;
        };
        self.pending -= u32::from(pending.is_some());
        self.active -= u32::from(pending.is_some_and(|place| place.active));
        self.change(source, |connections| match pending {
            Some(place) => drop(connections.pending.remove(&place)),
            None => connections.sessions -= 1,
        });
    }

    /// Connections that are not sessions yet.
    pub fn pending(&self) -> u32 {
        self.pending
    }

    pub(super) fn active(&self) -> u32 {
        self.active
    }

    /// Number of sessions.
    pub fn sessions(&self) -> u32 {
        // Bounded by `max_pending` and `max_sessions`, both u32.
        u32::try_from(self.connections.len()).unwrap_or(u32::MAX) - self.pending
    }

    /// The connection to evict for a new one of this source.
    fn choose_evicted(&mut self, newcomer: Source) -> Option<u64> {
        let most = *self.ranking.last()?;
        let own = self.sources.get(&newcomer).map_or(0, |it| it.pending.len());
        // Then it has at least two with the new one, so there is another one to evict.
        let source = if own + 1 > most.pending {
            newcomer
        } else {
            let place = self.any_since(most.first.0);
            let rank = Rank {
                first: std::cmp::Reverse(place),
                ..most
            };
            self.ranking.range(rank..).next().unwrap_or(&most).source
        };
        let first = *self.sources.get(&source)?.pending.keys().next()?;
        let place = self.any_since(first);
        let pending = &self.sources.get(&source)?.pending;
        pending.range(..=place).next_back().map(|(_, id)| *id)
    }

    /// Any place from `first` on, or that one itself if it waits for its next request.
    fn any_since(&mut self, first: Place) -> Place {
        if !first.active {
            return first;
        }
        self.random = self
            .random
            .wrapping_mul(0x5851_f42d_4c95_7f2d)
            .wrapping_add(1);
        let places = self.next - first.sequence;
        let sequence = first.sequence + (self.random >> 32) % places;
        Place { sequence, ..first }
    }

    /// Changes the connections of a source and updates its rank. Removes a source without connections.
    fn change(&mut self, source: Source, change: impl FnOnce(&mut SourceConnections)) {
        let connections = self.sources.entry(source).or_default();
        if let Some(rank) = connections.rank(source) {
            self.ranking.remove(&rank);
        }
        change(connections);
        match connections.rank(source) {
            Some(rank) => drop(self.ranking.insert(rank)),
            None if connections.sessions == 0 => drop(self.sources.remove(&source)),
            None => {}
        }
    }
}

impl SourceConnections {
    /// `None` without pending connections.
    fn rank(&self, source: Source) -> Option<Rank> {
        let (first, _) = self.pending.first_key_value()?;
        Some(Rank {
            pending: self.pending.len(),
            first: std::cmp::Reverse(*first),
            source,
        })
    }
}

#[cfg(test)]
mod tests;
