//! Token buckets for send rates (spec: A8.1).
//!
//! A bucket stores the time at which it will be full again, so refilling needs no work. A message
//! may take more than the bucket holds, which moves that time further into the future.

use alloc::collections::BTreeMap;
use core::hash::{Hash, Hasher};
use core::net::Ipv6Addr;
use core::time::Duration;

use super::{Output, Quota, SendRate, SlowedSender};
use crate::types::{Instant, Key, Name, Source};

/// Limit on the buckets of addresses. Further addresses share one bucket.
const ADDRESSES_MAX: usize = 65_536;

/// Least time between two passes that remove full buckets.
const SWEEP_INTERVAL: Duration = Duration::from_secs(10);

/// Least time between two [`Output::Slowed`] for one bucket.
const REPORT_INTERVAL: Duration = Duration::from_secs(60);

/// A sender is no longer at its rate if it has not been limited for this long.
const RECOVERY: Duration = Duration::from_secs(10);

/// Identifies a pair of buckets. A new rate begins with full buckets.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Account {
    owner: Owner,
    rate: SendRate,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Owner {
    /// The digest of a personal key.
    Key([u8; 32]),
    /// An IPv4 address, or an IPv6 /64 network.
    Address(u128),
    /// All addresses that have found no room.
    OtherAddresses,
}

/// What the rules say about the limits of a client.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Terms {
    /// `None` selects the default rate.
    pub(crate) rate: Option<SendRate>,
    /// Whether the rate applies to the client's key, and not to its address.
    pub(crate) is_personal: bool,
    /// The limit on the channels that its key creates, if this channel counts (Y3.3).
    pub(crate) private_channels: Option<u32>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Buckets {
    default_rate: SendRate,
    pairs: BTreeMap<Account, Pair>,
    addresses: usize,
    next_sweep: Instant,
}

#[derive(Clone, Debug, Default)]
struct Pair {
    /// When the buckets for messages and for bytes are full, in nanoseconds on the monotonic clock.
    full_at: [u128; 2],
    streak: Option<Streak>,
    next_report: Instant,
}

/// A time in which a sender stays at its rate.
#[derive(Clone, Debug)]
struct Streak {
    start: Instant,
    end: Instant,
    who: Option<Name>,
    source: Source,
}

impl Buckets {
    pub(crate) fn new(default_rate: SendRate) -> Self {
        Self {
            default_rate,
            ..Self::default()
        }
    }

    /// The account of a client, if it has a rate.
    #[inline]
    pub(crate) fn account(
        &self,
        terms: &Terms,
        key: Option<&Key>,
        source: Source,
    ) -> Option<Account> {
        let rate = terms.rate.as_ref().unwrap_or(&self.default_rate); // A8.1
        if rate.is_unlimited() {
            return None;
        }
        let is_v4 = Ipv6Addr::from_bits(source.0).to_ipv4_mapped().is_some();
        let owner = match key.filter(|_| terms.is_personal) {
            Some(key) => Owner::Key(key.digest()),
            None if is_v4 => Owner::Address(source.0),
            None => Owner::Address(source.0 >> 64 << 64),
        };
        Some(Account { owner, rate: *rate })
    }

    /// When the account may send again, if it may not send now.
    pub(crate) fn ready_at(&self, now: Instant, account: &Account) -> Option<Instant> {
        self.ready_for(now, account, [account.rate.messages, account.rate.bytes])
    }

    /// The same for a message that has already taken its turn from the first bucket.
    pub(crate) fn bytes_ready_at(&self, now: Instant, account: &Account) -> Option<Instant> {
        self.ready_for(now, account, [None, account.rate.bytes])
    }

    fn ready_for(
        &self,
        now: Instant,
        account: &Account,
        quotas: [Option<Quota>; 2],
    ) -> Option<Instant> {
        let full_at = self.pairs.get(&self.resolve(account))?.full_at;
        let ready = quotas.into_iter().zip(full_at).filter_map(|(quota, full)| {
            let quota = quota?;
            let has_one = full.saturating_add(refill_time(quota, 1)); // A8.1
            Some(has_one.saturating_sub(quota.period.as_nanos()))
        });
        let micros = u64::try_from(ready.max()?.div_ceil(1000)).unwrap_or(u64::MAX);
        Some(Instant::from_micros(micros)).filter(|at| now < *at)
    }

    /// Takes messages and their bytes from the buckets.
    pub(crate) fn charge(&mut self, now: Instant, account: &Account, messages: u64, length: usize) {
        self.sweep(now);
        let account = self.resolve(account);
        let amounts = [
            (account.rate.messages, messages),
            (account.rate.bytes, length as u64),
        ];
        let is_address = matches!(account.owner, Owner::Address(_));
        let pair = self.pairs.entry(account).or_insert_with(|| {
            self.addresses += usize::from(is_address);
            Pair::default()
        });
        for (full_at, (quota, amount)) in pair.full_at.iter_mut().zip(amounts) {
            let time = quota.map_or(0, |quota| refill_time(quota, amount));
            *full_at = nanos(now).max(*full_at).saturating_add(time);
        }
    }

    /// Notes that a client has to wait. Returns a report if one is due.
    pub(crate) fn note_wait(
        &mut self,
        (now, until): (Instant, Instant),
        account: &Account,
        who: Option<&Name>,
        source: Source,
    ) -> Option<Output> {
        let account = self.resolve(account);
        let pair = self.pairs.get_mut(&account)?;
        let start = pair.current_streak(now).map_or(now, |it| it.start);
        let who = who.cloned();
        pair.streak = Some(Streak {
            start,
            end: until,
            who: who.clone(),
            source,
        });
        (pair.next_report <= now).then(|| {
            pair.next_report = now + REPORT_INTERVAL;
            Output::Slowed { who, source }
        })
    }

    pub(crate) fn slowed(&self, now: Instant) -> impl Iterator<Item = SlowedSender> {
        let pairs = self.pairs.values();
        let streaks = pairs.filter_map(move |pair| pair.current_streak(now));
        streaks.map(move |streak| SlowedSender {
            who: streak.who.clone(),
            source: streak.source,
            duration: now.since(streak.start),
        })
    }

    /// The account that is used in place of this one.
    fn resolve(&self, account: &Account) -> Account {
        let has_no_room = self.addresses >= ADDRESSES_MAX
            && matches!(account.owner, Owner::Address(_))
            && !self.pairs.contains_key(account);
        let owner = match has_no_room {
            true => Owner::OtherAddresses,
            false => account.owner.clone(),
        };
        Account { owner, ..*account }
    }

    /// Removes the buckets that a new one would replace exactly.
    fn sweep(&mut self, now: Instant) {
        if now < self.next_sweep {
            return;
        }
        self.next_sweep = now + SWEEP_INTERVAL;
        self.pairs.retain(|_, pair| {
            let is_full = pair.full_at.iter().all(|at| *at <= nanos(now));
            !is_full || now < pair.next_report || pair.current_streak(now).is_some()
        });
        let owners = self.pairs.keys().map(|account| &account.owner);
        self.addresses = owners.filter(|it| matches!(it, Owner::Address(_))).count();
    }

    pub(crate) fn hash<H: Hasher>(&self, now: Instant, state: &mut H) {
        for (account, pair) in &self.pairs {
            let missing = pair.full_at.map(|at| at.saturating_sub(nanos(now)));
            (account, missing, pair.next_report.since(now)).hash(state);
        }
    }
}

impl Pair {
    fn current_streak(&self, now: Instant) -> Option<&Streak> {
        self.streak.as_ref().filter(|it| now < it.end + RECOVERY)
    }
}

/// The nanoseconds in which a bucket gains this amount.
fn refill_time(quota: Quota, amount: u64) -> u128 {
    let period = quota.period.as_nanos();
    period.saturating_mul(amount.into()) / u128::from(quota.amount.get())
}

fn nanos(instant: Instant) -> u128 {
    u128::from(instant.as_micros()) * 1000
}
