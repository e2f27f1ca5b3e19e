//! The settings and the ids of the nodes.

use std::time::Duration;

use mles_sansio::access::Channels;
use mles_sansio::history::{Archive, RepairRole, Retention, Retentions};
use mles_sansio::{Config, Key, NodeId, Seed};

use crate::bounds::Restart;
use crate::bounds::{Bounds, Timeout};
use crate::network::NODES_MAX;
use crate::store::ROOM;

const NEVER: Duration = Duration::from_secs(100 * 24 * 60 * 60);

/// A dial is due at once, so that the search can try it at any point.
pub(crate) fn config(bounds: &Bounds) -> Config {
    let limit = |timeout: Timeout| match bounds.events.timeout {
        Some(_) => timeout.length(),
        None => NEVER,
    };
    let mut config = Config {
        history_limit: bounds.window,
        store_history: true,
        header_timeout: limit(Timeout::Answer),
        ping_interval: NEVER,
        ..Config::default()
    };
    config.peering = mles_sansio::peering::Config {
        key: Key::new(b"peers"),
        backoff_min: Duration::ZERO,
        backoff_max: Duration::ZERO,
        probe_after_min: Duration::ZERO,
        probe_after_max: Duration::ZERO,
        probe_rest: Duration::ZERO,
        handshake_timeout: limit(Timeout::Answer),
        turn_timeout: limit(Timeout::Answer),
        ping_interval: limit(Timeout::Silence) / 4,
        history_wait: limit(Timeout::History),
        ..config.peering
    };
    config
}

/// The node ids rise with the index.
pub(crate) fn seed(index: usize) -> Seed {
    let mut seeds = Vec::from_iter((0..=NODES_MAX as u8).map(|byte| Seed([byte; 32])));
    seeds.sort_by_key(NodeId::of);
    seeds[index]
}

/// The same with the archive that these bounds need.
pub(crate) fn with_archive(bounds: &Bounds) -> Config {
    let kept = bounds
        .has_archives
        .then(|| (Channels::One(ROOM.into()), Retention::Forever));
    // Only a replica compares a channel of which it has no message left (V9.3).
    let role = match bounds.events.restart == Some(Restart::Damage) {
        true => RepairRole::Replica,
        false => RepairRole::Server,
    };
    let archive = Archive {
        retentions: Retentions::new(Vec::from_iter(kept)).into(),
        repair: Some(role),
        ..Archive::default()
    };
    Config {
        archive: bounds.has_members().then_some(archive),
        ..config(bounds)
    }
}
