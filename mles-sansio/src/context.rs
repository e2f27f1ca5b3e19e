//! What the node lends to one of its parts for a call. Parts know nothing else of the node, and
//! nothing of each other.

use crate::api::limits::AHEAD_MAX;
use crate::api::{Config, Instant, NodeId, Now, Seed};
use crate::channel::channels::Channels;
use crate::control::blocks::Blocks;
use crate::control::buckets::Buckets;
use crate::history::log::DeletionLog;
use crate::history::stamps::{SKEW_MAX, Stamps};

pub(crate) mod clock;
mod conn_event;
mod expiry;
mod ext;
mod sink;
#[cfg(test)]
mod testing;
mod timers;

pub(crate) use crate::api::{Awaited, Deadline, Work};
use clock::Clock;
pub(crate) use conn_event::ConnEvent;
pub(crate) use sink::Sink;

/// A part changes `channels`, `buckets` and `out`, and reads the rest.
#[derive(Clone, Debug)]
pub(crate) struct Context {
    /// The time of the current event. The counter replaces a clock that is unset.
    pub(crate) now: Now,
    pub(crate) clock: Clock,
    /// Whether the counter has jumped in this step.
    pub(crate) has_jumped: bool,
    /// Whether the clock was set back in this step, so that expired messages may have returned.
    pub(crate) was_set_back: bool,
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
    pub(crate) upgrade: crate::access::Upgrade,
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
            clock: Clock::default(),
            has_jumped: false,
            was_set_back: false,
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
            upgrade: Default::default(),
            expiry_at: None,
            out: Sink::default(),
        }
    }

    /// Begins a step at this time.
    #[inline]
    pub(crate) fn set_time(&mut self, now: Now) {
        let jump = self.clock.observe(now);
        self.note_jump(jump);
        let now = self.dated(now);
        self.was_set_back |= now.unix < self.now.unix.saturating_sub(SKEW_MAX);
        self.now = now;
    }

    /// The time with the date that keys and labels use (V8.3).
    #[inline]
    pub(crate) fn dated(&self, now: Now) -> Now {
        match self.config.archive {
            Some(_) => Now {
                unix: self.clock.date_at(now),
                ..now
            },
            None => now,
        }
    }

    /// Call it for each position that comes from outside (V8.1).
    #[inline]
    pub(crate) fn raise_counter(&mut self, position: u64) {
        let jump = self.clock.raise(position);
        self.note_jump(jump);
    }

    #[inline]
    fn note_jump(&mut self, jump: u64) {
        self.has_jumped |= jump > clock::TOLERANCE;
        self.stamps.has_jumped |= jump >= AHEAD_MAX;
    }
}
