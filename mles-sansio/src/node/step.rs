//! The three methods that every runtime calls.

use super::{Node, ext};
use crate::api::{Config, Input, Outputs};
use crate::context::{Context, Deadline};
use crate::peering::Peering;
use crate::session::Sessions;
use crate::types::{Instant, Now, Seed};

impl Node {
    /// A node without connections and channels.
    #[must_use]
    pub fn new(config: Config, seed: &Seed) -> Self {
        Self {
            sessions: Sessions::new(&config),
            peering: Peering::default(),
            ext: ext::ext_state(&config, seed),
            cx: Context::new(config, seed),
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
        self.ext_next_timeout(self.cx.out.timers.next())
    }
}
