//! Clients without a session.

use mles_sansio::publish::Caller;
use mles_sansio::{Frame, Input};

use super::Net;

impl Net {
    /// A caller without a session sends a text.
    pub(crate) fn post(&mut self, host: usize, channel: &str, text: &str) {
        let caller = Caller::new(channel.into());
        let frame = Frame::text(text.to_owned());
        self.step(host, Input::Publish { caller, frame });
    }
}
