//! The node's calls for [notifications](crate::push), and what subscriptions mean for links.

use alloc::sync::Arc;
use alloc::vec::Vec;

use super::Node;
use crate::api::{Actions, Name, Now};
use crate::push::{Effect, Services, Subscription};

impl Node {
    /// Accepts subscriptions from now on, and restores the `stored` ones. Call it once, before the
    /// first session and after [`set_rules`](Self::set_rules). Without it, the node ignores the
    /// header's member `push`.
    pub fn enable_push(
        &mut self,
        now: Now,
        services: Services,
        stored: Vec<Arc<Subscription>>,
    ) -> Actions<'_> {
        self.begin_event(now);
        self.subscribers.enable(&mut self.cx, services, stored);
        self.finish_event(now)
    }

    /// Ends all subscriptions of a device that its push service does not know any more (N3.3).
    pub fn forget_device(&mut self, now: Now, endpoint: &Name) -> Actions<'_> {
        self.begin_event(now);
        self.subscribers.forget(&mut self.cx, endpoint);
        self.finish_event(now)
    }

    /// What the last call means for devices, in order. Mostly nothing.
    #[must_use]
    pub fn push_effects(&self) -> &[Effect] {
        &self.subscribers.effects
    }

    /// Sessions end here, late in the event: a device that replaces its own session stays present.
    pub(super) fn finish_push(&mut self) {
        let (cx, links) = (&mut self.cx, &mut self.peering.links);
        for &conn in self.sessions.ended() {
            self.subscribers.leave(cx, conn);
        }
        self.subscribers.run(cx);
        for group in self.subscribers.changed_channels.drain(..) {
            if cx.channels.get(group).is_some_and(|it| it.is_used_here()) {
                links.join_upstream(cx, group); // N4.1
            } else {
                links.check_interest(cx, group);
                cx.arm_expiry();
            }
        }
    }
}
