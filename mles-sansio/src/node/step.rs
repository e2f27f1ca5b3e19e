//! The three methods that every runtime calls.

use super::{Node, ext};
use crate::api::{Config, Input, Instant, Now, Outputs, Seed};
use crate::bridge::Bridges;
use crate::context::{Context, Deadline, Work};
use crate::peering::Peering;
use crate::push::Subscribers;
use crate::session::Sessions;
use crate::silence::Watches;

impl Node {
    /// A node without connections and channels.
    #[must_use]
    pub fn new(config: Config, seed: &Seed) -> Self {
        let mut sessions = Sessions::default();
        if let Some(archive) = &config.archive {
            sessions.limit_catch_ups(archive.catch_up_bytes);
        }

        Self {
            sessions,
            peering: Peering::default(),
            bridges: Bridges::new(seed, &config.bridges),
            subscribers: Subscribers::default(),
            silence: Watches::default(),
            cx: Context::new(config, seed),
            deletion_rates: ext::deletion::DeletionRates::default(),
            quiet_until: Instant::default(),
            node_id_changes: 0,
            #[cfg(debug_assertions)]
            events: 0,
        }
    }

    /// Handles one input, and returns the resulting outputs.
    ///
    /// A step never fails: a client's errors are not the caller's. A caller that breaks the contract
    /// gets a [`Breach`](crate::Notice::Breach), and a panic if debug assertions are on.
    ///
    /// The work of a step is bounded: one pass over the history of a channel, and [`BATCH`](crate::BATCH) each of
    /// timers, evictions and headers that wait (A4.5). Remaining work is due at once, as a timeout.
    /// Only a shutdown, new rules, a kick, the expiry of a session's key (A6.1) and a change
    /// of the node id (S1.4) visit every connection.
    pub fn step(&mut self, now: Now, input: impl Into<Input>) -> Outputs<'_> {
        self.handle_input(now, input.into());
        Outputs(&mut self.cx.out.queue)
    }

    /// When the next [`Event::Timeout`](crate::Event::Timeout) is due, and its purpose. The instant may be in the past.
    #[must_use]
    pub fn next_timeout(&self) -> Option<(Instant, Deadline)> {
        if self.silence.awaits_start(&self.cx) {
            return Some((Instant::default(), Deadline::Work(Work::Unfinished)));
        }
        let timer = self.cx.out.timers.next();
        match self.subscribers.next_due() {
            Some(at) if timer.is_none_or(|(other, _)| at < other) => {
                Some((at, Deadline::Work(Work::Notification)))
            }
            Some(_) | None => timer,
        }
    }
}
