//! Records the losses that a store or a repair reports, and tells readers and peers (spec: V2.5).

use alloc::vec::Vec;

use crate::channel::ext::{Mark, Noticed};
use crate::history::{GeneralLoss, Loss};
use crate::node::Node;
use crate::session::ext::report_gap_to_feeds;
use crate::types::{ConnId, GroupId, Name};

impl Node {
    /// `from` is a link whose other end has the message.
    pub(super) fn restore_loss(&mut self, loss: &Loss, from: Option<ConnId>) {
        let mark = Mark::of(loss, Noticed::Earlier);
        let noticed = self.noticed_in_store(&loss.channel);
        let reaches = |known: &Mark| known.origin == mark.origin && known.seq >= mark.seq;
        self.cx.ext_raise_counter(loss.ts);
        self.cx.ext.stamps.raise(mark.stamp);
        let Some(group) = self.cx.channels.id(&loss.channel) else {
            if !self
                .cx
                .channels
                .ext
                .forgotten
                .inheritance(&loss.channel)
                .iter()
                .any(reaches)
            {
                self.note_change(&loss.channel, loss.ts);
                report_gap_to_feeds(&mut self.cx, &loss.channel, loss.ts);
            }
            return self
                .cx
                .channels
                .ext
                .forgotten
                .add(&loss.channel, mark, true);
        };
        let is_new = self.cx.channels.update(group, |channel| {
            let losses = &mut channel.history.ext.losses;
            let is_known = losses.iter().any(reaches);
            if !is_known {
                losses.record_new(Mark { noticed, ..mark });
            }
            losses.record(mark);
            !is_known
        });
        if is_new == Some(true) {
            self.note_change(&loss.channel, loss.ts);
            self.report_restored_loss(group, mark, from);
        }
    }

    /// The store supplies news of a channel. Before the start, no reader can have passed their place (Z3.6).
    fn note_change(&mut self, channel: &Name, ts: u64) {
        if self.has_started() {
            self.cx
                .ext
                .stamps
                .doubt(channel, ts, self.cx.ext.clock.counter());
        }
    }

    fn has_started(&self) -> bool {
        self.cx.ext.archive.has_accepted_any || self.cx.ext.stamps.are_stored()
    }

    /// V2.5
    pub(super) fn record_general_loss(&mut self, loss: GeneralLoss) {
        self.cx.ext_raise_counter(loss.ts);
        let (mark, channels) = (Mark::from(loss), &mut self.cx.channels);
        let former = channels.ext.forgotten.of_all_channels;
        // The same loss gets a later date each time that the store finds the same damage again.
        let same = former.filter(|former| former.origin == mark.origin && former.seq >= mark.seq);
        if same.is_some_and(|same| same.ts >= mark.ts) {
            return;
        }
        channels.ext.forgotten.of_all_channels = Some(mark);
        let groups = Vec::from_iter(channels.iter_from(GroupId(0)).map(|(group, _)| group));
        self.cx.ext.stamps.raise(mark.stamp);
        self.cx.ext.stamps.doubted = self
            .cx
            .ext
            .stamps
            .doubted
            .max(mark.stamp.min(self.cx.ext.stamps.head()));
        if self.has_started() {
            self.cx.ext.stamps.doubt_all();
        }
        for group in groups {
            self.cx.channels.update(group, |channel| {
                let inherited = &mut channel.history.ext.losses.inherited;
                inherited.retain(|known| Some(*known) != former);
                inherited.push(mark);
            });
            if same.is_none() {
                self.report_restored_loss(group, mark, None);
            }
        }
    }

    fn report_restored_loss(&mut self, group: GroupId, mark: Mark, from: Option<ConnId>) {
        self.sessions
            .report_restored_gap(&mut self.cx, group, mark.ts); // V2.4
        self.peering.links.report_loss(&self.cx, group, from, mark);
    }

    /// What a store supplies after the first entry of this run is news to the clients of this run.
    fn noticed_in_store(&self, name: &str) -> Noticed {
        match self.cx.ext.archive.has_accepted_any {
            true => Noticed::After(
                self.cx
                    .channels
                    .by_name(name)
                    .map_or(0, |channel| channel.seq),
            ),
            false => Noticed::Earlier,
        }
    }
}
