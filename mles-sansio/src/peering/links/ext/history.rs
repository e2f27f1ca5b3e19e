//! Deletions and losses on links (spec: V5).

use alloc::boxed::Box;
use alloc::vec::Vec;

use crate::channel::ext::{Mark, Noticed};
use crate::context::Context;
use crate::ext::wire::history_frame::HistoryFrame;
use crate::history::{IdRange, Loss, Output};
use crate::peering::links::Links;
use crate::peering::links::channel_sync::ChannelSync;
use crate::peering::links::ext::Effect;
use crate::peering::links::link::Link;
use crate::types::{ConnId, Entry, EntryId, Frame, GroupId, NodeId};

/// The progress of the deletion log on a link whose ends both have `"history":1`.
#[derive(Clone, Copy, Debug, Hash)]
pub(crate) struct DeletionSync {
    /// The digest of this node's log when the link opened.
    digest: u64,
    is_digest_sent: bool,
    /// The number of the next record to send.
    next: u64,
    /// Whether anything may be left to send.
    pub(super) is_due: bool,
}

impl DeletionSync {
    pub(crate) fn new(cx: &Context) -> Self {
        Self {
            digest: cx.ext.deletions.digest(),
            is_digest_sent: false,
            next: cx.ext.deletions.next_number(),
            is_due: true,
        }
    }

    /// The next frame for this link.
    pub(super) fn next_frame(&mut self, cx: &Context, conn: ConnId) -> Option<Frame> {
        if !core::mem::replace(&mut self.is_digest_sent, true) {
            return Some(HistoryFrame::Digest(self.digest).compose(cx.node_id));
        }
        let mut records = cx.ext.deletions.since(self.next);
        let Some((number, deletion, _)) = records.find(|(.., from)| *from != Some(conn)) else {
            (self.next, self.is_due) = (cx.ext.deletions.next_number(), false);
            return None;
        };
        self.next = number + 1;
        Some(HistoryFrame::Deletion(deletion.clone()).compose(cx.node_id))
    }
}

impl Link {
    /// Prepares a new channel's list of what this node cannot supply.
    pub(crate) fn ext_note_losses(&mut self, cx: &Context, group: GroupId) {
        if self.ext.deletions.is_some()
            && let Some((sync, channel)) = self.channels.get_mut(&group).zip(cx.channels.get(group))
        {
            let losses = channel.losses_for_link(cx.node_id, cx.ext.clock.counter());
            losses.for_each(|(mark, is_guess)| sync.add_loss(mark, is_guess));
        }
    }
}

impl Links {
    pub(crate) fn handle_history_frame(&mut self, cx: &Context, conn: ConnId, frame: HistoryFrame) {
        let Some(link) = self.by_conn.get_mut(&conn) else {
            return;
        };
        match frame {
            HistoryFrame::Digest(digest) => {
                let sync = link.ext.deletions.as_mut();
                // V5.2
                if let Some(sync) = sync.filter(|sync| sync.digest != digest) {
                    (sync.next, sync.is_due) = (0, true);
                    self.pending.insert(conn);
                }
            }
            HistoryFrame::Deletion(deletion) => {
                self.add_effect(Effect::Deletion(conn, Box::new(deletion)));
            }
            HistoryFrame::Lost(_) if link.is_turning() => {}
            HistoryFrame::Lost(losses) => {
                for loss in losses {
                    self.handle_loss(cx, conn, loss);
                }
            }
        }
    }

    /// Records a peer's loss, unless the node has the message. If it or a later loss is known, only passes it on.
    pub(super) fn handle_loss(&mut self, cx: &Context, conn: ConnId, mut loss: Loss) -> Option<()> {
        let group = cx.channels.id(&loss.channel)?;
        self.channel_mut(conn, group)
            .filter(|sync| sync.accepts_messages())?;
        let channel = cx.channels.get(group)?;
        let is_counted = channel.versions.contains(loss.origin, loss.seq, loss.ts);
        let is_accepted = loss.origin == cx.node_id || is_counted; // V5.3
        // This is decided before the next message is accepted, which may become a newer loss itself.
        let mut known = channel.history.ext.losses.own();
        let known = known.find(|it| it.origin == loss.origin).map(|it| it.seq);
        if is_accepted {
            return None;
        }
        // V5.3: F1.6 holds back only the messages that are far ahead, and not their losses.
        if loss.ts > self.by_conn.get(&conn)?.ts_max(cx) {
            loss.ts = loss.ts.min(cx.ext.clock.counter());
        }
        let previous = channel.versions.latest_ts(loss.origin);
        loss.ts = loss.ts.max(previous.unwrap_or(0));
        if known >= Some(loss.seq) {
            // The peer that has reported the known loss drops it if that message arrives after all.
            let mark = Mark::of(&loss, Noticed::Earlier);
            self.report_loss(cx, group, Some(conn), mark);
        } else {
            self.add_effect(Effect::Hole(conn, group, Box::new(loss)));
        }
        Some(())
    }

    /// Without `"history":1`, only a skipped number shows that messages may be missing (V5.4).
    pub(super) fn check_skip(
        &mut self,
        cx: &Context,
        (conn, group): (ConnId, GroupId),
        (ts, origin, seq): (u64, NodeId, u64),
    ) -> Option<()> {
        let channel = cx.channels.get(group)?;
        let next = channel.versions.highest(origin)? + 1;
        let deletion = || {
            cx.ext
                .deletions
                .find(&channel.name, EntryId::new(origin, next))
        };
        if seq <= next || deletion().is_some_and(|it| it.range.high + 1 >= seq) {
            return None;
        }
        let loss = Loss::new(channel.name.clone(), origin, seq - 1, (ts - 1).max(1));
        self.handle_loss(cx, conn, loss)
    }

    /// Passes a hole on to the other links of its channel.
    pub(crate) fn report_loss(
        &mut self,
        cx: &Context,
        group: GroupId,
        from: Option<ConnId>,
        mark: Mark,
    ) {
        let add = |sync: &mut ChannelSync| sync.add_loss(mark, false);
        self.queue_on_links(cx, group, from, add);
    }

    /// The log has a new record.
    pub(crate) fn queue_deletions(&mut self) {
        for (conn, link) in &mut self.by_conn {
            if let Some(sync) = &mut link.ext.deletions {
                sync.is_due = true;
                self.pending.insert(*conn);
            }
        }
    }

    /// Drops deleted messages that links were still to send.
    pub(crate) fn drop_retained(&mut self, cx: &Context, group: GroupId, range: IdRange) {
        for conn in cx.channels.get(group).map_or(&[][..], |it| &it.links) {
            if let Some(link) = self.by_conn.get_mut(conn)
                && let Some(sync) = link.channels.get_mut(&group)
            {
                link.retained_bytes -= sync.drop_retained(range);
            }
        }
    }
}

/// The frame that reports losses, if there are any and the link carries them.
pub(crate) fn lost_frame(cx: &Context, group: GroupId, marks: Vec<Mark>) -> Option<Frame> {
    let channel = &cx.channels.get(group).filter(|_| !marks.is_empty())?.name;
    let frame = HistoryFrame::Lost(marks.into_iter().map(|it| it.to_loss(channel)).collect());
    Some(frame.compose(cx.node_id))
}

/// A peer reports only the end of a loss, and may then send some entries from before that end. The numbers that these
/// entries skip show where the archive's holes are (V4.6).
#[inline]
pub(crate) fn locate_hole(cx: &mut Context, group: GroupId, entry: &Entry) {
    if let Some(channel) = cx.channels.get(group)
        && channel.history.ext.losses.reach(entry)
        && entry.origin != cx.node_id
        && entry.seq > channel.versions.highest(entry.origin).unwrap_or(0) + 1
    {
        let loss = Box::new(Loss::new(
            channel.name.clone(),
            entry.origin,
            entry.seq - 1,
            (entry.ts - 1).max(1),
        ));
        cx.emit_history(Output::Hole {
            loss,
            was_followed: false,
        });
    }
}
