//! What the node lends to one of its parts for a call. Parts know nothing else of the node, and
//! nothing of each other.

use crate::api::Config;
use crate::channel::channels::Channels;
use crate::types::{Instant, NodeId, Now, Seed};

mod conn_event;
mod expiry;
mod ext;
mod sink;
#[cfg(test)]
mod testing;
mod timers;

pub(crate) use crate::api::{Awaited, Deadline, Work};
pub(crate) use conn_event::ConnEvent;
pub(crate) use sink::Sink;

/// A part changes `channels` and `out`, and reads the rest.
#[derive(Clone, Debug)]
pub(crate) struct Context {
    /// The time of the current event.
    pub(crate) now: Now,
    pub(crate) config: Config,
    pub(crate) seed: Seed,
    pub(crate) node_id: NodeId,
    pub(crate) shutting_down: bool,
    pub(crate) channels: Channels,
    /// When the expiry timer is due, if it is armed.
    pub(crate) expiry_at: Option<Instant>,
    pub(crate) out: Sink,
    pub(crate) ext: ext::State,
}

impl Context {
    pub(crate) fn new(mut config: Config, seed: &Seed) -> Self {
        let mut channels = Channels::new(config.history_bytes);
        let ext = ext::ext_state(&mut config, &mut channels);

        Self {
            now: Now::default(),
            config,
            seed: *seed,
            node_id: NodeId::of(seed),
            shutting_down: false,
            channels,
            expiry_at: None,
            out: Sink::default(),
            ext,
        }
    }

    /// Begins a step at this time. Only an extension can replace its wall clock.
    #[inline]
    pub(crate) fn set_time(&mut self, now: Now) {
        self.now = self.ext_observe(now);
    }
}
