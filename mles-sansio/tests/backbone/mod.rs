//! Hosts that share their channels through an engine (spec/backbones.md, G2).

use mles_sansio::Config;

use crate::engine::Limits;
use crate::net::Net;

mod faults;
mod interleavings;
mod late_messages;
mod peers;
mod random_runs;
mod sharing;

pub(crate) const LIMITS: Limits = Limits {
    entries: 200,
    bytes: 8 << 20,
    origins: 256,
    by_arrival: false,
};

/// Hosts that have one engine as their only peer.
fn hosts(count: usize, limits: Limits) -> Net {
    let config = Config {
        history_limit: limits.entries,
        ..Config::default()
    };
    let mut net = Net::of(vec![config; count]);
    let engine = net.add_engine(limits);
    for host in 0..count {
        net.peers(host, &[engine]);
    }
    net.settle(1);
    net
}
