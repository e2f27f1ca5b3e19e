//! Settings of a node, fixed when it is created.

use alloc::vec::Vec;
use core::time::Duration;

use crate::Arc;
use crate::control::SendRate;
use crate::history::{Archive, Retentions};
use crate::silence::Expectations;
use crate::types::{Key, Name};

/// Settings of a [`Node`](crate::Node). [`Config::default`] has the values of the specification
/// (section "Limits").
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Config {
    /// Shared key that clients prove in `auth`. Without a key, `auth` is optional. If it is present, it must
    /// match the empty key (A2.1, A2.3).
    pub key: Option<Key>,
    /// Whether the runtime decides who joins. The node emits
    /// [`control::Output::Decide`](crate::control::Output::Decide) for each valid header. Keys and
    /// rules still apply, and feeds are refused.
    pub host_admits: bool,
    /// Whether the node emits [`Output::Message`](crate::Output::Message).
    pub report_messages: bool,
    /// Messages kept per channel, and as many announcements; 0 keeps none (M3.3).
    pub history_limit: usize,
    /// Limit on the cost of one channel's history, in bytes; 0 keeps none (M3.6).
    pub history_channel_bytes: u64,
    /// Limit on the cost of all histories together, in bytes, including evicted entries that a
    /// replay still pins; 0 keeps none (M3.7, L3.9).
    pub history_bytes: u64,
    /// Lifetime of the history of a channel without members (L1.3).
    pub history_expiry: Duration,
    /// Time from the upgrade to a valid header (H3.1).
    pub header_timeout: Duration,
    /// Silence after which a session is pinged; also the interval between further pings (K1.1).
    pub ping_interval: Duration,
    /// Time an incumbent has to answer when a newcomer claims its uid (J1.3).
    pub probe_timeout: Duration,
    /// Time a joiner has to receive its replay (L3.7).
    pub replay_timeout: Duration,
    /// Whether each accepted message is also emitted as [`Output::Store`](crate::Output::Store).
    /// An [`archive`](Self::archive) that keeps channels implies this.
    pub store_history: bool,
    /// Turns on [deletion and the archive](crate::history). `Some(Archive::default())` turns on
    /// deletion, and archives no channel.
    pub archive: Option<Archive>,
    /// The rate of clients whose [rule](crate::access::Rule::rate) has none (A8.1).
    pub send_rate: SendRate,
    /// Turns on [silence alarms](crate::silence) for these channels.
    pub expectations: Option<Expectations>,
    /// Settings of peering.
    pub peering: PeeringConfig,
    /// Addresses of servers without peering. The node joins each channel in use here as a client of
    /// these servers; the address becomes the uid of the messages that it gets from there (B1.1,
    /// B1.5).
    pub bridges: Vec<Name>,
    /// Limit on bridged channels per such server (B1.2).
    pub bridge_channels: usize,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            key: None,
            host_admits: false,
            report_messages: false,
            history_limit: 200,
            history_channel_bytes: 8 << 20,
            history_bytes: 64 << 20,
            history_expiry: Duration::from_secs(30 * 24 * 60 * 60),
            header_timeout: Duration::from_secs(10),
            ping_interval: Duration::from_secs(24),
            probe_timeout: Duration::from_secs(5),
            replay_timeout: Duration::from_secs(60),
            store_history: false,
            archive: None,
            send_rate: SendRate::default(),
            expectations: None,
            peering: PeeringConfig::default(),
            bridges: Vec::new(),
            bridge_channels: 256,
        }
    }
}

impl Config {
    /// `None` unless [`history`](crate::history) is on.
    pub(crate) fn retentions(&self) -> Option<&Arc<Retentions>> {
        Some(&self.archive.as_ref()?.retentions)
    }

    /// Whether this server has an archive of its own that keeps any channel.
    pub(crate) fn keeps_channels(&self) -> bool {
        self.retentions()
            .is_some_and(|rules| !rules.keeps_nothing() && !rules.is_remote())
    }

    pub(crate) fn serves_feeds(&self) -> bool {
        self.archive
            .as_ref()
            .is_some_and(|archive| archive.serves_feeds)
    }
}

/// Settings of peering. By default a node accepts no peers, and dials none until it gets a list
/// with [`Event::Peers`](crate::Event::Peers).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PeeringConfig {
    /// Key that the nodes of a network prove to each other; not the key of the clients (O1.4).
    pub key: Option<Key>,
    /// Whether peers are accepted without a key (O1.5).
    pub open: bool,
    /// Largest payload accepted from a peer, in bytes (F1.5).
    pub max_payload: u64,
    /// Limit on links, upstream and downstream (O1.9).
    pub links: usize,
    /// Limit on channels that a lower end may join on one link (C1.8).
    pub channels: usize,
    /// Limit on evicted messages retained for one link, in bytes; a single message is always
    /// retained (S1.6).
    pub link_bytes: u64,
    /// Origins that a channel remembers besides this node (S2.2).
    pub origins: usize,
    /// Time for the handshake of a link (O1.8).
    pub handshake_timeout: Duration,
    /// Time a peer has to answer a turn (G1.7).
    pub turn_timeout: Duration,
    /// Interval between pings. A link is closed after four silent intervals (U1.6).
    pub ping_interval: Duration,
    /// Time an upstream that may be dead has to show a sign of life (R1.6).
    pub suspect_timeout: Duration,
    /// How long a channel stays joined upstream after the last interest in it (C1.2).
    pub linger: Duration,
    /// How long a joining client waits for the upstream's history (W1.1).
    pub history_wait: Duration,
    /// First delay between two passes over the list of peers (U1.3).
    pub backoff_min: Duration,
    /// Limit up to which that delay doubles (U1.3).
    pub backoff_max: Duration,
    /// Shortest delay between a change of the root and the next probe of another peer (G1.1).
    pub probe_after_min: Duration,
    /// Longest such delay (G1.1).
    pub probe_after_max: Duration,
    /// Longest pause before a peer found in the same tree is probed again (G1.10).
    pub probe_rest: Duration,
    /// Random deviation of the backoff in both directions, in percent (U1.3).
    pub jitter_percent: u32,
}

impl Default for PeeringConfig {
    fn default() -> Self {
        Self {
            key: None,
            open: false,
            max_payload: 16 << 20,
            links: 64,
            channels: 65_536,
            link_bytes: 4 << 20,
            origins: 256,
            handshake_timeout: Duration::from_secs(10),
            turn_timeout: Duration::from_secs(60),
            ping_interval: Duration::from_secs(5),
            suspect_timeout: Duration::from_secs(10),
            linger: Duration::from_secs(10 * 60),
            history_wait: Duration::from_secs(2),
            backoff_min: Duration::from_millis(250),
            backoff_max: Duration::from_secs(30),
            probe_after_min: Duration::from_millis(100),
            probe_after_max: Duration::from_secs(1),
            probe_rest: Duration::from_secs(5 * 60),
            jitter_percent: 25,
        }
    }
}

impl PeeringConfig {
    /// Whether the node answers handshakes (O1.5).
    pub(crate) fn takes_peers(&self) -> bool {
        self.key.is_some() || self.open
    }
}
