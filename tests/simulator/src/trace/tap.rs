//! Observes the inputs and outputs of a node, without a hook in the server.

use mles_sansio::{Node, Now};
use mles_server::{Inbox, Message};

use super::Call;

pub(crate) struct Tap {
    pub(crate) actor: String,
    pub(crate) inbox: Inbox,
    pub(crate) calls: Vec<Call>,
}

impl Tap {
    /// Gives the waiting inputs to a copy of the node. The node itself will then have the same outputs (P8).
    pub(crate) fn observe(&mut self, node: &Node, now: Now) {
        let (mut messages, mut copy) = (Vec::new(), None);
        self.inbox.take(&mut messages);
        for message in &messages {
            let Message::Input(input) = message else {
                // A job can run only once, so the copy cannot follow the node any further.
                let input = format_args!("a job of another thread");
                self.calls.push(Call::new(
                    &self.actor,
                    input,
                    [format_args!("not recorded")],
                ));
                break;
            };
            let outputs = copy
                .get_or_insert_with(|| node.clone())
                .step(now, input.clone());
            self.calls.push(Call::new(&self.actor, input, outputs));
        }
        messages
            .into_iter()
            .for_each(|message| _ = self.inbox.send(message));
    }
}
