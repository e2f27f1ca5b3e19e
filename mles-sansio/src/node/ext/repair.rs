//! What copies from a peer's archive mean for the rest of the node (spec: V9.7, V9.8).

use alloc::boxed::Box;

use super::deletion::Cause;
use crate::channel::ext::{Mark, Noticed, Refill};
use crate::history::protection::Protection;
use crate::history::{Copies, Deletion, FetchId, Loss, Merge, Output, Position, Purpose};
use crate::node::Node;
use crate::types::{ConnId, GroupId, Record};

/// The sender of an older copy is not expected to send it again. In microseconds.
const RESEND_AGE_MAX: u64 = 24 * 60 * 60 * 1_000_000;

/// The state of each link between a server and a replica whose other end has reported, as of the node's last step.
pub fn protections(node: &Node) -> impl Iterator<Item = Protection> {
    node.peering.links.protections(&node.cx)
}

impl Node {
    /// A replica without keys admits nobody once it copies a server with keys.
    pub(crate) fn close_to_strangers(&mut self) {
        if self.cx.config.key.is_none() && self.sessions.rules().is_none() {
            self.set_access_rules(crate::Arc::default());
            self.cx.emit_history(Output::Closed);
        }
    }

    pub(crate) fn store_copies(&mut self, link: ConnId, copies: Box<Copies>) {
        for tombstone in &copies.supply.deleted {
            let mut deletion =
                Deletion::new(copies.channel.clone(), tombstone.range, tombstone.newest);
            // Old tombstones must not displace recent deletions from the log.
            deletion.ts = tombstone.newest.min(self.cx.now.unix);
            self.delete(deletion, Cause::Tombstone(link)); // V9.7
        }
        if !copies.supply.deleted.is_empty() {
            self.peering
                .links
                .offer_repaired(&self.cx, link, &copies.channel);
        }
        // The node may end before it learns what the archive has stored.
        let records = copies.supply.messages.iter().map(|message| &message.record);
        let lacking = records.filter(|record| !self.internals().holds(&copies.channel, record));
        if let Some(ts) = lacking.map(|record| record.ts).max() {
            self.cx
                .ext
                .stamps
                .reserve(copies.supply.messages.len() as u64);
            self.cx
                .ext
                .stamps
                .doubt(&copies.channel, ts, self.cx.ext.clock.counter());
        }
        self.cx.emit_history(Output::Copy(copies));
    }

    pub(super) fn finish_copies(&mut self, id: FetchId, merge: Option<&Merge>) {
        let Purpose::Repair(link, _) = id.0 else {
            return;
        };
        if let Some(merge @ Merge { channel, .. }) = merge.filter(|merge| !merge.is_empty()) {
            let copies = merge.messages.iter().map(|message| &message.record);
            for record in copies.chain(&merge.payloads) {
                self.peering
                    .links
                    .record_change(&self.cx, channel, Some(record.id().into()));
            }
            for (_, end) in &merge.holes {
                self.cx
                    .ext
                    .stamps
                    .doubt(channel, end.ts, self.cx.ext.clock.counter());
            }
            for of_origin in merge
                .messages
                .chunk_by(|one, other| one.record.origin == other.record.origin)
            {
                let mut records = of_origin.iter().map(|message| &message.record);
                let is_lacking = |record: &&Record| {
                    !self.internals().holds(channel, record)
                        && self.deletion_of(channel, record.id()).is_none()
                };
                if let Some(newest) = records.rfind(is_lacking) {
                    self.note_copy(link, merge, newest);
                }
            }
            let sender = |record: &Record| record.sent.map(|sent| sent.sender);
            let runs = merge
                .messages
                .chunk_by(|one, other| sender(&one.record) == sender(&other.record));
            for record in runs.filter_map(|run| Some(&run.last()?.record)) {
                if let Some(sent) = record
                    .sent
                    .filter(|_| record.ts + RESEND_AGE_MAX > self.cx.ext.clock.counter())
                {
                    self.sessions.remember_sent(&self.cx, channel, sent); // V7.4
                }
            }
            self.peering.links.offer_repaired(&self.cx, link, channel);
            // A filled hole starts no comparison, because another peer could only bring it back.
            let ends = merge.holes.iter().map(|(_, end)| end.id);
            let has_copies = merge.messages.len() + merge.payloads.len() > 0;
            let has_other_peer = self.internals().repairs().nth(1).is_some();
            let (now, holes) = (self.cx.now.mono, &mut self.cx.ext.archive.recent_holes);
            if has_other_peer && (has_copies || holes.admit(now, channel, ends)) {
                self.peering.links.schedule_repair(&self.cx, Some(channel)); // V9.11: another peer may have more.
            }
        }
        self.peering
            .links
            .handle_copied(&mut self.cx, link, id, merge);
    }

    /// For the window, a message that only the archive has got is a loss (V9.8).
    fn note_copy(&mut self, link: ConnId, merge: &Merge, record: &Record) {
        let (name, copy) = (&merge.channel, Position::of(record));
        self.cx
            .ext
            .stamps
            .doubt(name, copy.ts, self.cx.ext.clock.counter()); // Z3.6
        // The copies that are still to come belong to the same loss, so that members get one notice.
        let holes = merge
            .holes
            .iter()
            .map(|(_, end)| *end)
            .filter(|end| end.id.server == copy.id.server && end.id > copy.id);
        let end = holes.max_by_key(|end| end.id).unwrap_or(copy);
        self.restore_loss(
            &Loss::new(name.clone(), record.origin, end.id.number, end.ts),
            Some(link),
        );
        let Some(group) = self.cx.channels.id(name) else {
            return;
        };
        let own = self.cx.node_id;
        self.cx.channels.update(group, |channel| {
            if record.origin != own && !channel.has_accepted(own, record) {
                let mark = Mark::of_entry(record, Noticed::Earlier);
                channel.ext.archive.early_copies.record(mark);
            }
            if channel.ext.archive.refill == Refill::Done {
                channel.ext.archive.refill = Refill::Due; // V4.4
            }
        });
        // A join that is under way may still deliver the message.
        if self.peering.links.is_synced(group) {
            self.count_copies(group);
        }
    }

    /// Counts the copies of a channel as accepted, so that no link delivers them as new messages (V9.8).
    pub(crate) fn count_copies(&mut self, group: GroupId) {
        let origins = self.cx.channels.origin_limit(group, &self.cx.config);
        self.cx.channels.update(group, |channel| {
            for copy in core::mem::take(&mut channel.ext.archive.early_copies).own() {
                channel
                    .versions
                    .record(copy.origin, copy.seq, copy.ts, origins); // V5.6
            }
        });
    }
}
