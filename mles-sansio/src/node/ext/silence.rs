//! What [silence alarms](crate::silence) mean for channels and links.

use alloc::vec::Vec;

use crate::alert::relation::Reference;
use crate::control::SERVER_UID;
use crate::node::Node;
use crate::silence::{Input, Watch};
use crate::types::GroupId;

mod text;
mod watches;

pub(super) use watches::Watches;

impl Node {
    /// A channel has a new or restored message of this time.
    pub(crate) fn note_message(&mut self, group: GroupId, time: (u64, u64)) {
        let channel = self.cx.channels.get(group);
        let watched =
            channel.filter(|it| it.ext.observers.iter().any(|it| it.id == GroupId::SILENCE));
        if let Some(name) = watched.map(|it| it.name.clone()) {
            self.ext.silence.note_message(&mut self.cx, &name, time);
            self.follow_watches();
        }
    }

    pub(crate) fn publish_due_alarm(&mut self) {
        if self.cx.shutting_down {
            return;
        }
        if let Some((channel, (watch, mut report))) = self.ext.silence.take_due(&mut self.cx) {
            report
                .alarm
                .take_if(|id| self.deletion_of(&channel, *id).is_some());
            let earlier = Vec::from_iter(self.history(&channel));
            let frame = report.frame(&channel, earlier.into_iter().rev());
            let update = Reference::of(SERVER_UID, &frame);
            let id = self.announce(&channel, frame);
            let alert = update.map_or(id, |update| update.target);
            self.ext.silence.note_report(&mut self.cx, watch, alert);
        }
        self.follow_watches();
    }

    pub(super) fn follow_watches(&mut self) {
        while let Some(group) = self.ext.silence.changed_channels.pop() {
            self.follow_use(group);
        }
    }

    /// The watches need the time, which the node learns in its first step.
    #[cold]
    pub(crate) fn start_watches(&mut self) {
        self.ext.silence.start(&mut self.cx);
        self.follow_watches();
        self.peering.links.ext_update_prefixes(&mut self.cx);
    }

    pub(super) fn restore_watches(&mut self, watches: Vec<Watch>) {
        for watch in watches {
            self.ext.silence.restore(&mut self.cx, watch);
        }
        self.follow_watches();
        self.peering.links.ext_update_prefixes(&mut self.cx);
    }

    pub(crate) fn handle_silence(&mut self, input: Input) {
        self.ext.silence.handle(&mut self.cx, input);
        self.follow_watches();
        self.peering.links.ext_update_prefixes(&mut self.cx);
    }
}
