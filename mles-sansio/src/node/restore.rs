//! Takes entries and losses from the store, even after clients and peers have joined (spec: V2.5, V2.6).

use alloc::vec::Vec;

use super::Node;
use crate::api::{ConnId, GroupId, Name, Record};
use crate::channel::{Channel, Mark, Noticed};
use crate::history::Loss;
use crate::wire::header::announces;

impl Node {
    /// `from` is a link whose other end has the message.
    pub(super) fn restore_loss(&mut self, loss: &Loss, from: Option<ConnId>) {
        let mark = Mark::of(loss, Noticed::Earlier);
        let noticed = self.noticed_in_store(&loss.channel);
        let Some(group) = self.cx.channels.id(&loss.channel) else {
            return self
                .cx
                .channels
                .restore_forgotten(&loss.channel, mark, noticed);
        };
        let is_new = self.cx.channels.update(group, |channel| {
            let is_known = channel
                .history
                .losses
                .iter()
                .any(|known| known.origin == mark.origin && known.seq >= mark.seq);
            if !is_known {
                channel.history.record_loss(Mark { noticed, ..mark });
            }
            channel.history.losses.record(mark);
            !is_known
        });
        if is_new == Some(true) {
            self.report_restored_loss(group, mark, from);
        }
    }

    /// V2.5
    pub(super) fn restore_loss_of_all(&mut self, loss: &Loss) {
        let (mark, channels) = (Mark::of(loss, Noticed::Earlier), &mut self.cx.channels);
        let former = channels.forgotten.of_all_channels;
        // The same loss gets a later date if its run may have ended only after the start of this one.
        let same = former.filter(|former| former.origin == mark.origin && former.seq >= mark.seq);
        if same.is_some_and(|same| same.ts >= mark.ts) {
            return;
        }
        channels.forgotten.of_all_channels = Some(mark);
        for group in Vec::from_iter(channels.iter_from(GroupId(0)).map(|(group, _)| group)) {
            self.cx.channels.update(group, |channel| {
                let inherited = &mut channel.history.losses.inherited;
                inherited.retain(|known| Some(*known) != former);
                inherited.push(mark);
            });
            if same.is_none() {
                self.report_restored_loss(group, mark, None);
            }
        }
    }

    /// A store may become readable only after clients and peers have joined.
    fn report_restored_loss(&mut self, group: GroupId, mark: Mark, from: Option<ConnId>) {
        self.sessions.report_gap(&mut self.cx, group, mark.ts); // V2.6
        self.peering.links.report_loss(&self.cx, group, from, mark);
    }

    /// Restores an entry. Readers that have had their replay without it get it now (V2.6).
    pub(super) fn restore_record(&mut self, name: &Name, record: Record) {
        let cx = &self.cx;
        let is_read =
            |channel: &Channel| channel.members_with_token > 0 || !channel.observers.is_empty();
        let is_news = cx
            .channels
            .by_name(name)
            .map_or(cx.out.stats.sessions > 0, |channel| {
                is_read(channel) && !channel.has_accepted(cx.node_id, &record)
            });
        let is_news = is_news
            && cx.retentions.is_some()
            && cx.deletions.find(name, record.id()).is_none()
            && !announces(&record.frame, &record.uid, name);
        let late = is_news.then(|| record.clone());
        let is_known = cx
            .channels
            .by_name(name)
            .is_some_and(|channel| channel.has_accepted(cx.node_id, &record));
        let is_foreign = cx.retentions.is_some() && record.origin != cx.node_id;
        let noticed = match is_foreign && !is_known {
            true => self.noticed_in_store(name),
            false => Noticed::Earlier,
        };
        self.restore_entry(name, record, noticed);
        // The entry may have come from a peer first, while the other server was serving feeds.
        if is_foreign && self.cx.has_accepted_any {
            self.sessions.doubt_order_of_arrival(&self.cx);
        }
        if let Some((record, group)) = late.zip(self.cx.channels.id(name)) {
            self.sessions.send_restored(&mut self.cx, group, &record);
        }
    }

    /// What a store supplies after the first entry of this run is news to the clients of this run.
    fn noticed_in_store(&self, name: &str) -> Noticed {
        match self.cx.has_accepted_any {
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
