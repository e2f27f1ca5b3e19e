//! Clients without a session.

use mles_sansio::Frame;
use mles_sansio::publish::Caller;

use super::Net;

impl Net {
    /// A caller without a session sends a text.
    pub(crate) fn post(&mut self, host: usize, channel: &str, text: &str) {
        let (now, caller) = (self.now(host), Caller::new(channel.into()));
        let (_, actions) = self
            .host(host)
            .node
            .publish(now, &caller, Frame::text(text.to_owned()));
        let actions = actions.with_sent().collect();
        self.execute_all(host, actions);
    }
}
