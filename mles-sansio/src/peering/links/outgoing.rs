//! Frames that are sent on links. Old, new and delayed messages follow the same rule (spec: C1, S1,
//! S3).

use alloc::vec::Vec;

use super::channel_sync::SyncState;
use super::link::{Control, JoinScan, Link};
use super::recheck::Recheck;
use super::{Links, ext};
use crate::channel::Channel;
use crate::context::{Context, Deadline};
use crate::types::{ConnId, Entry, Frame, GroupId, Name, NodeId, Record};
use crate::wire::link_frame::{Label, LinkFrame};

/// Limits on a batch: frames, and bytes besides the last message.
const BATCH_FRAMES: usize = 256;
const BATCH_BYTES: usize = 256 * 1024;

/// Limit on the channels that are checked for a batch. Most have nothing to send.
const BATCH_CHANNELS: usize = 1024;

pub(super) const EXISTS: &str = "a link and its channel exist while their frames are written";

impl Links {
    pub(crate) fn arm_recheck(&mut self, cx: &mut Context) {
        let first = self.rechecks.first();
        if first != self.recheck_armed {
            let timers = &mut cx.out.timers;
            timers.reset(&mut self.recheck_armed, first, Deadline::Recheck);
        }
    }

    /// Composes the next batch for a link. `path` has the nodes above this one.
    pub(crate) fn next_batch(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        path: &[NodeId],
    ) -> Vec<Frame> {
        let mut batch = Batch::default();
        self.write_control(cx, conn, path, &mut batch);
        self.ext_write_deletions_and_names(cx, conn, &mut batch);

        // On a new upstream link, find the next channels to join.
        for _ in 0..BATCH_FRAMES {
            if batch.is_full() || !self.scan_channels(cx, conn) {
                break;
            }
        }

        // Serve the queued channels in rotation.
        let mut channels = 0;
        while !batch.is_full()
            && channels < BATCH_CHANNELS
            && let Some(link) = self.by_conn.get_mut(&conn)
            && let Some(group) = link.next_ready_channel()
        {
            channels += 1;
            let name = cx.channels.get(group).map(|channel| channel.name.clone());
            if let Some(name) = name.filter(|name| !link.ext_holds_back(cx, conn, group, name)) {
                let start = batch.frames.len();
                self.write_channel(cx, conn, group, &mut batch);
                self.ext_hold_large_payload(cx, conn, &name, &mut batch, start);
            }
        }

        self.ext_write_repair_and_part(cx, conn, &mut batch);
        batch.frames
    }

    /// Adds the frames that belong to no channel, such as the path.
    fn write_control(&mut self, cx: &Context, conn: ConnId, path: &[NodeId], batch: &mut Batch) {
        let uid = cx.node_id;
        let path_frame = |turn| LinkFrame::Path {
            uid,
            path: path.to_vec(),
            turn,
        };

        while !batch.is_full()
            && let Some(link) = self.by_conn.get_mut(&conn)
            && let Some(control) = link.next_control()
        {
            let frame = match control {
                Control::Path => path_frame(false),
                Control::Turn | Control::ConfirmTurn => {
                    link.ext_write_all_parts(cx, batch);
                    path_frame(true)
                }
                Control::Refuse(channel) => LinkFrame::Leave { uid, channel },
                Control::Ext => ext::ext_control_frame(cx, link),
            };
            batch.put(frame.compose());
        }
    }

    /// Checks the next channel in the scan for channels to join on a new upstream link. Returns
    /// whether the scan continues (C1.3).
    fn scan_channels(&mut self, cx: &mut Context, conn: ConnId) -> bool {
        let Some(link) = self.by_conn.get_mut(&conn) else {
            return false;
        };
        let Some((pass, from)) = link.scan else {
            return false;
        };
        let next = cx.channels.iter_from(from).next();
        let next = next.map(|(group, channel)| (group, !channel.history.is_empty()));
        let scan = match (next, pass) {
            (Some((group, _)), _) => Some((pass, GroupId(group.0 + 1))),
            (None, JoinScan::Wanted) => Some((JoinScan::HistoryOnly, GroupId(0))),
            (None, JoinScan::HistoryOnly) => None,
        };
        let joined = next.is_some_and(|(group, _)| link.channels.contains_key(&group));
        link.scan = scan;
        if let Some((group, has_history)) = next {
            let due = match pass {
                JoinScan::Wanted => self.is_wanted(cx, group),
                JoinScan::HistoryOnly => has_history,
            };
            // Channels in use come first, then those that only have history.
            if due && !joined {
                self.join_upstream(cx, group); // C1.3
            }
        }
        scan.is_some()
    }

    /// Adds the join of a channel, or the replies to joins. A join and its reply use the same frame.
    fn write_joins(
        &mut self,
        cx: &mut Context,
        (conn, group): (ConnId, GroupId),
        batch: &mut Batch,
    ) -> Messages {
        let is_upper_end = match self.channel_mut(conn, group).map(|sync| &sync.state) {
            Some(SyncState::JoinPending) => false,
            Some(SyncState::Serving { owed: 1.., .. }) => true,
            Some(SyncState::Serving { .. } | SyncState::Joined { .. }) => {
                return Messages::MayFollow;
            }
            Some(SyncState::AwaitJoinReply | SyncState::Refused { .. }) | None => {
                return Messages::MustWait;
            }
        };

        let Ok(ext) = self.ext_prepare_start(cx, (conn, group), is_upper_end) else {
            return Messages::MustWait; // An extension asks the archive first.
        };
        let link = self.by_conn.get_mut(&conn).expect(EXISTS);
        let channel = cx.channels.get(group).expect(EXISTS);
        let join = LinkFrame::Join {
            uid: cx.node_id,
            channel: channel.name.clone(),
            have: have(channel, cx.node_id),
            ext,
        }
        .compose();

        // The lower end sends one join, and waits for the reply.
        let state = &mut link.channels.get_mut(&group).expect(EXISTS).state;
        let SyncState::Serving { owed, .. } = state else {
            *state = SyncState::AwaitJoinReply;
            batch.put(join);
            return Messages::MustWait;
        };

        // The upper end answers each join, and continues with its messages.
        while *owed > 0 {
            if batch.is_full() {
                link.queue_channel(group);
                return Messages::MustWait;
            }
            *owed -= 1;
            batch.put(join.clone());
        }
        Messages::MayFollow
    }

    /// Adds the frames of one channel: joins, the messages that the other end lacks, and then `done` or a leave.
    fn write_channel(&mut self, cx: &mut Context, conn: ConnId, group: GroupId, batch: &mut Batch) {
        if self.write_joins(cx, (conn, group), batch) == Messages::MustWait {
            return;
        }
        // Without extensions, this returns `MayFollow`. An extension may first send older messages.
        if self.ext_write_archived(cx, (conn, group), batch) == Messages::MustWait {
            return;
        }

        let link = self.by_conn.get_mut(&conn).expect(EXISTS);
        let rest = link.write_messages(cx, group, batch);
        // C1.7: pending messages precede a leave.
        if rest == Rest::NextBatch {
            link.queue_channel(group);
            return;
        }
        if rest == Rest::AheadOfClock {
            let later = cx.now.mono + cx.config.peering.backoff_max;
            self.rechecks.add(later, Recheck::Channel(group));
        }

        // The other end now has everything that can be sent.
        let uid = cx.node_id;
        match link.channels.get(&group).expect(EXISTS).state {
            SyncState::Serving { done: false, .. } => self.write_done(cx, conn, group, batch),
            SyncState::Joined { leaving: true, .. } if rest == Rest::Nothing => {
                let channel = cx.channels.get(group).expect(EXISTS).name.clone();
                batch.put(LinkFrame::Leave { uid, channel }.compose()); // C1.7
                self.leave_link(cx, conn, group);
            }
            SyncState::Serving { .. }
            | SyncState::Joined { .. }
            | SyncState::JoinPending
            | SyncState::AwaitJoinReply
            | SyncState::Refused { .. } => {}
        }
    }

    /// Tells the lower end that it has everything, as soon as this node can know that.
    fn write_done(&mut self, cx: &Context, conn: ConnId, group: GroupId, batch: &mut Batch) {
        let synchronised = self.is_synced(group);
        let sync = self.channel_mut(conn, group).expect(EXISTS);
        let SyncState::Serving { done, due, .. } = &mut sync.state else {
            return;
        };
        // S3.2: after this node's own upstream, or at the deadline.
        if synchronised || *due <= cx.now.mono {
            *done = true; // S3.1, S3.2
            let uid = cx.node_id;
            let channel = cx.channels.get(group).expect(EXISTS).name.clone();
            batch.put(LinkFrame::Done { uid, channel }.compose());
        }
    }
}

/// Whether a channel's messages may follow the frames that are already in the batch.
#[derive(Clone, Copy, PartialEq)]
#[must_use]
pub(crate) enum Messages {
    MayFollow,
    MustWait,
}

/// What is left to send of a channel.
#[derive(Clone, Copy, PartialEq)]
enum Rest {
    Nothing,
    NextBatch,
    /// The next message is so far ahead of the clock that the other end would reject it (F1.6).
    AheadOfClock,
}

impl Link {
    /// Adds the messages of a channel that the other end lacks, oldest first (S1.5). They use at
    /// most half of `BATCH_FRAMES`, so that other channels get their share.
    #[inline]
    fn write_messages(&mut self, cx: &mut Context, group: GroupId, batch: &mut Batch) -> Rest {
        let latest = self.ts_max(cx);
        let sync = self.channels.get_mut(&group).expect(EXISTS);
        let channel = cx.channels.get(group).expect(EXISTS);
        self.ext.ext_write_losses(cx, group, sync, batch);

        let share = batch.frames.len() + BATCH_FRAMES / 2;
        let before = sync.retained_cost();
        let mut rest = Rest::Nothing;
        while let Some(entry) = sync.next_entry(&channel.history) {
            if self.ext.ext_postpones(group, &entry)
                || batch.is_full()
                || batch.frames.len() >= share
            {
                rest = Rest::NextBatch;
                break;
            }
            if entry.ts > latest {
                rest = Rest::AheadOfClock; // F1.6: later entries are even further ahead.
                break;
            }

            // A message above the other end's limit is skipped.
            let fits = entry.frame.payload.len() as u64 <= self.max_payload; // F1.5
            sync.mark_handled(&entry, fits);
            if !fits {
                cx.out.stats.link_too_big += 1; // F1.5
                self.ext.ext_write_too_big(cx, group, &entry, batch);
                continue;
            }

            batch.put_message(channel.name.clone(), entry);
            cx.out.stats.link_sent += 1;
            self.sent += 1;
        }

        self.retained_bytes = self.retained_bytes - before + sync.retained_cost();
        sync.trim_peer_versions(&channel.versions, &channel.history, cx.node_id);
        rest
    }
}

#[derive(Default)]
pub(crate) struct Batch {
    pub(super) frames: Vec<Frame>,
    pub(super) bytes: usize,
    pub(super) ext: ext::LargestPayload,
}

impl Batch {
    pub(super) fn put(&mut self, frame: Frame) {
        self.bytes += frame.payload.len();
        self.frames.push(frame);
    }

    /// Adds the two frames of a message: its label and its payload (F1.3).
    pub(super) fn put_message(&mut self, channel: Name, record: Record) {
        let ext = record.ext_label_fields();
        let Entry {
            origin,
            seq,
            ts,
            uid,
            frame,
        } = record.entry;
        self.put(
            Label {
                uid,
                channel,
                origin,
                seq,
                ts,
                ext,
            }
            .compose(),
        );

        self.ext_note_payload(&frame);
        self.put(frame);
    }

    pub(super) fn is_full(&self) -> bool {
        self.frames.len() >= BATCH_FRAMES || self.bytes >= BATCH_BYTES
    }
}

/// The version vector for a join: this node's own messages, and those it accepted from others.
fn have(channel: &Channel, own: NodeId) -> Vec<(NodeId, u64)> {
    let own = Some((own, channel.seq)).filter(|(_, seq)| *seq > 0);
    own.into_iter().chain(channel.versions.iter()).collect()
}
