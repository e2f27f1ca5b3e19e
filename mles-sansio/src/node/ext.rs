//! What the extensions add to the node.

use crate::api::Config;
use crate::types::{BridgeId, ConnId, Instant, Seed};

mod access;
pub(super) mod archive;
pub(crate) mod bridge;
pub(super) mod control;
pub(super) mod deletion;
mod entries;
pub(super) mod feed;
mod hooks;
mod internals;
pub(super) mod losses;
pub(crate) mod publish;
pub(super) mod push;
pub(crate) mod repair;
mod restore;
pub(super) mod silence;
pub(crate) mod stored;
pub mod unstable;

#[derive(Clone, Debug)]
pub(super) struct State {
    pub(super) bridges: bridge::Bridges,
    pub(super) subscribers: push::Subscribers,
    pub(super) silence: silence::Watches,
    deletion_rates: deletion::DeletionRates,
    /// The node reports no eviction before this time.
    quiet_until: Instant,
}

pub(super) fn ext_state(config: &Config, seed: &Seed) -> State {
    State {
        bridges: bridge::Bridges::new(seed, &config.bridges),
        subscribers: Default::default(),
        silence: Default::default(),
        deletion_rates: Default::default(),
        quiet_until: Instant::default(),
    }
}

/// Where a message came from.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Sender {
    Bridge(BridgeId),
    /// A client without a session.
    Caller,
    /// The message is an upload of this session's client.
    Uploader(ConnId),
}

impl Sender {
    pub(super) fn ext_member(self) -> Option<ConnId> {
        let Self::Uploader(conn) = self else {
            return None;
        };
        Some(conn)
    }
}
