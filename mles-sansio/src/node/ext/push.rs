//! What subscriptions to [notifications](crate::push) mean for sessions and links.

use crate::node::Node;

impl Node {
    /// Sessions end here, late in the event: a device that replaces its own session stays present.
    pub(crate) fn finish_push(&mut self) {
        let cx = &mut self.cx;
        for &conn in self.sessions.ended() {
            self.subscribers.leave(cx, conn);
        }
        self.subscribers.run(cx);
        for group in core::mem::take(&mut self.subscribers.changed_channels) {
            self.follow_use(group);
        }
    }
}
