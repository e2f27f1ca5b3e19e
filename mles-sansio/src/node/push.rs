//! What subscriptions to [notifications](crate::push) mean for sessions and links.

use super::Node;

impl Node {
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
