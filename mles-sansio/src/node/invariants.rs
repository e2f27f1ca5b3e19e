//! The invariants of a node, and a digest of its state.
//!
//! 1. The sessions of the node are its feeds and the members of its channels, each under its own uid.
//! 2. A newcomer waits for exactly one incumbent, which refers to it. A header that waits for its
//!    check is in the queue.
//! 3. A channel has members, history, links, bridges, subscriptions or holds.
//! 4. Each state has its timer, and each timer its state.
//! 5. The cost in the budget is the sum over the channels.
//! 6. The upstream is the link on which this node is the lower end.
//! 7. The bytes retained for a link are the sum over its channels. They are within the limit, or a
//!    single message.
//! 8. A link queues each channel that may have something to send once.
//! 9. A link remembers at most twice as many origins of a channel as the channel itself.
//! 10. The index of channels with members that wait for history is complete.
//! 11. Connections of bridges are counted correctly, and a dial that waits is in the queue.
//! 12. Entries are in history order.
//! 13. Between events, no effect of a part is pending.
//! 14. A subscribed device is present, due or idle, and its channel is marked.
//! 15. The index of sessions that wait for their send rate is complete, and the first has a timer.
//! 16. The index of resumed watchers contains only sessions.

use core::hash::Hash;

use siphasher::sip128::{Hasher128, SipHasher24};

use crate::node::Node;
use crate::types::Now;

#[cfg(debug_assertions)]
use crate::context::Deadline;

impl Node {
    /// A hash of the protocol state: nodes with the same digest react to the same events in the
    /// same way. Deadlines count relative to `now`. Statistics and settings are left out, and so is
    /// the state of bridges: the digest does not distinguish nodes with bridges. It also leaves out
    /// the order of arrival among different channels, which only the replay of a feed shows. Of the
    /// history extension, it leaves out the losses of forgotten channels, the content of a running
    /// repair, and what the node knows about clocks.
    #[must_use]
    pub fn digest(&self, now: Now) -> u128 {
        let mut hasher = SipHasher24::new();
        (self.cx.node_id, self.cx.shutting_down).hash(&mut hasher);
        self.sessions.hash(now.mono, &mut hasher);
        self.ext.bridges.hash(&mut hasher);
        self.ext.subscribers.hash(now.mono, &mut hasher);
        self.ext.silence.hash(now.mono, &mut hasher);
        self.cx.channels.hash(now.mono, &mut hasher);
        self.cx.ext.deletions.hash(&mut hasher);
        self.cx.ext.buckets.hash(now.mono, &mut hasher);
        self.cx.ext.blocks.hash(now.mono, &mut hasher);
        self.peering.hash(now.mono, &mut hasher);
        let expiry = self.cx.expiry_at.map(|at| at.micros_since(now.mono));
        expiry.hash(&mut hasher);
        let mut clock = self.cx.ext.clock.clone();
        clock.observe(now);
        clock.peek().wrapping_sub(now.unix).hash(&mut hasher);
        hasher.finish128().as_u128()
    }

    /// Panics if an invariant is violated. The check visits the whole state, so with debug
    /// assertions small nodes are checked after each event, and large ones occasionally.
    #[cfg(debug_assertions)]
    pub(crate) fn check(&self) {
        let size = self.sessions.connections().len()
            + self.peering.links.nodes().len()
            + self.ext.bridges.connections()
            + self.ext.subscribers.count()
            + self.cx.channels.len();
        // The interval is a power of two, because the size itself can keep pace with the events.
        if size > 64 && !self.events.is_multiple_of(1 << size.ilog2()) {
            return;
        }

        self.ext.subscribers.check(&self.cx);
        let (members, cost) = self.cx.channels.check();
        let members = members + self.sessions.feed_count();
        assert_eq!(members, self.cx.out.stats.sessions, "invariant 1: members");
        assert_eq!(cost, self.cx.channels.cost(), "invariant 5");
        let needed = self.sessions.check(&self.cx)
            + self.peering.check(&self.cx.config.peering)
            + self.ext.bridges.check()
            + usize::from(self.cx.expiry_at.is_some());
        let timers = self.cx.out.timers.iter();
        let armed = timers
            .filter(|(_, timer)| !matches!(timer, Deadline::Work(_)))
            .count();
        assert_eq!(armed, needed, "invariant 4");
    }
}
