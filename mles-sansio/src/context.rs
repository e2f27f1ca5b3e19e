//! What the node lends to one of its parts for a call. Parts know nothing else of the node, and
//! nothing of each other.

use crate::api::{Config, Instant, NodeId, Now, Seed};
use crate::channel::channels::Channels;
use crate::control::blocks::Blocks;
use crate::control::buckets::Buckets;
use crate::history::calendar::Calendar;
use crate::history::log::DeletionLog;
use crate::history::stamps::Stamps;

mod conn_event;
mod expiry;
mod ext;
mod sink;
#[cfg(test)]
mod testing;
mod timers;
mod wall_clock;

pub(crate) use crate::api::{Awaited, Deadline, Work};
pub(crate) use conn_event::ConnEvent;
pub(crate) use sink::Sink;
use wall_clock::WallClock;

/// A part changes `channels`, `buckets` and `out`, and reads the rest.
#[derive(Clone, Debug)]
pub(crate) struct Context {
    /// The time of the current event.
    pub(crate) now: Now,
    pub(crate) wall_clock: WallClock,
    pub(crate) config: Config,
    pub(crate) seed: Seed,
    pub(crate) node_id: NodeId,
    pub(crate) shutting_down: bool,
    pub(crate) channels: Channels,
    /// When the expiry timer is due, if it is armed.
    pub(crate) expiry_at: Option<Instant>,
    pub(crate) out: Sink,

    // Extensions
    pub(crate) archive: ext::ArchiveState,
    /// `None` without [`crate::history::StoredState::time`].
    pub(crate) calendar: Option<Calendar>,
    pub(crate) deletions: DeletionLog,
    pub(crate) stamps: Stamps,
    pub(crate) buckets: Buckets,
    pub(crate) blocks: Blocks,
}

impl Context {
    pub(crate) fn new(mut config: Config, seed: &Seed) -> Self {
        config.store_history |= config.keeps_channels();
        let mut channels = Channels::new(config.history_bytes);
        channels.forgotten.is_inherited = config.archive.is_some();
        Self {
            now: Now::default(),
            wall_clock: WallClock::default(),
            channels,
            archive: ext::ArchiveState::new(&config),
            buckets: Buckets::new(config.send_rate),
            config,
            seed: *seed,
            node_id: NodeId::of(seed),
            shutting_down: false,
            deletions: DeletionLog::default(),
            stamps: Stamps::default(),
            blocks: Blocks::default(),
            calendar: None,
            expiry_at: None,
            out: Sink::default(),
        }
    }
}
