//! Frames that are sent on links. Old, new and delayed messages follow the same rule (spec: C1, S1,
//! S3).

use alloc::vec::Vec;

use super::Links;
use super::channel_sync::SyncState;
use super::ext::history::lost_frame;
use super::link::{Control, JoinScan};
use super::recheck::Recheck;
use crate::api::limits::AHEAD_MAX;
use crate::api::{ConnId, Frame, GroupId, Name, NodeId, Output, Record};
use crate::channel::{Channel, DateCorrection, Mark, Noticed};
use crate::context::{Context, Deadline};
use crate::history::wire::with_start;
use crate::wire::link_frame::{Label, LinkFrame};

/// Limits on a batch: frames, and bytes besides the last message.
const BATCH_FRAMES: usize = 256;
const BATCH_BYTES: usize = 256 * 1024;

/// Limit on the channels that are checked for a batch. Most have nothing to send.
const BATCH_CHANNELS: usize = 1024;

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
        let uid = cx.node_id;
        let path_frame = |turn| LinkFrame::Path {
            uid,
            path: path.to_vec(),
            turn,
        };
        let mut batch = Batch::default();
        while !batch.is_full()
            && let Some(link) = self.by_conn.get_mut(&conn)
            && let Some(control) = link.next_control()
        {
            let frame = match control {
                Control::Path => path_frame(false),
                Control::Turn | Control::ConfirmTurn => {
                    link.write_all_parts(cx, &mut batch);
                    path_frame(true)
                }
                Control::Refuse(channel) => LinkFrame::Leave { uid, channel },
            };
            batch.put(frame.compose());
        }
        let link = self.by_conn.get_mut(&conn);
        if let Some(sync) = link.and_then(|link| link.deletions.as_mut()) {
            // V5.2: no frame of a channel overtakes these, because they fill the batch.
            while sync.is_due
                && !batch.is_full()
                && let Some(frame) = sync.next_frame(cx, conn)
            {
                batch.put(frame);
            }
        }
        if !batch.is_full() {
            self.write_names(cx, conn, &mut batch);
        }
        for _ in 0..BATCH_FRAMES {
            if batch.is_full() || !self.scan_channels(cx, conn) {
                break;
            }
        }
        let mut channels = 0;
        while !batch.is_full()
            && channels < BATCH_CHANNELS
            && let Some(link) = self.by_conn.get_mut(&conn)
            && let Some(group) = link.next_ready_channel()
        {
            channels += 1;
            self.write_or_hold_channel(cx, conn, group, &mut batch);
        }
        self.write_repair(cx, conn, &mut batch);
        if let Some(link) = self.by_conn.get_mut(&conn) {
            link.write_part(cx, &mut batch);
        }
        batch.frames
    }

    /// Adds the frames of a channel, unless they have to follow the parts of a large payload (V10.6).
    fn write_or_hold_channel(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        group: GroupId,
        batch: &mut Batch,
    ) -> Option<()> {
        let name = cx.channels.get(group)?.name.clone();
        let link = self.by_conn.get_mut(&conn)?;
        if link.outgoing_parts.holds(cx, &name) {
            return link.await_transfer(cx, conn, group);
        }
        let start = batch.frames.len();
        self.write_channel(cx, conn, group, batch);
        self.by_conn
            .get_mut(&conn)?
            .outgoing_parts
            .divert(cx, &name, batch, start);
        Some(())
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

    /// Adds the join of a channel, or the replies to joins. `None` if no messages may follow yet.
    fn write_joins(
        &mut self,
        cx: &mut Context,
        (conn, group): (ConnId, GroupId),
        batch: &mut Batch,
    ) -> Option<()> {
        let is_upper_end = match self.channel_mut(conn, group)?.state {
            SyncState::AwaitJoinReply | SyncState::Refused { .. } => return None,
            SyncState::Joined { .. } | SyncState::Serving { owed: 0, .. } => return Some(()),
            SyncState::JoinPending => false,
            SyncState::Serving { .. } => true,
        };
        let start = self.prepare_start(cx, (conn, group), is_upper_end).ok()?;
        let (link, channel) = (self.by_conn.get_mut(&conn)?, cx.channels.get(group)?);
        let join = LinkFrame::Join {
            uid: cx.node_id,
            channel: channel.name.clone(),
            have: have(channel, cx.node_id),
        };
        let join = join.compose();
        let join = start.map_or(join.clone(), |start| with_start(&join, start));
        let state = &mut link.channels.get_mut(&group)?.state;
        let SyncState::Serving { owed, .. } = state else {
            *state = SyncState::AwaitJoinReply;
            batch.put(join);
            return None;
        };
        while *owed > 0 {
            if batch.is_full() {
                link.queue_channel(group);
                return None;
            }
            *owed -= 1;
            batch.put(join.clone());
        }
        Some(())
    }

    /// Adds the frames of one channel to the batch. Those of the window fill at most half of it, so
    /// that other channels get their share.
    fn write_channel(&mut self, cx: &mut Context, conn: ConnId, group: GroupId, batch: &mut Batch) {
        let is_joined = self.write_joins(cx, (conn, group), batch).is_some();
        if !is_joined || self.write_archived(cx, (conn, group), batch).is_none() {
            return;
        }
        let uid = cx.node_id;
        let synchronised = self.is_synced(group);
        let Some(link) = self.by_conn.get_mut(&conn) else {
            return;
        };
        let (Some(sync), Some(channel)) = (link.channels.get_mut(&group), cx.channels.get(group))
        else {
            return;
        };
        let name = || channel.name.clone();
        let losses = sync.take_losses();
        let reports_losses = link.deletions.is_some();
        if reports_losses && let Some(frame) = lost_frame(cx, group, losses) {
            batch.put(frame); // V5.3
        }
        let share = batch.frames.len() + BATCH_FRAMES / 2;
        let before = sync.retained();
        let (mut more, mut ahead) = (false, false);
        while let Some(entry) = sync.next_entry(&channel.history) {
            more = batch.is_full() || batch.frames.len() >= share;
            if link.outgoing_parts.delays(&entry) {
                link.outgoing_parts.wait(group);
                more = true;
            }
            if more {
                break;
            }
            if entry.ts > cx.now.unix.saturating_add(AHEAD_MAX) {
                ahead = true; // F1.6: the wall clock was set back. Later entries are even further ahead.
                break;
            }
            let fits = entry.frame.payload.len() as u64 <= link.max_payload; // F1.5
            sync.mark_handled(&entry, fits);
            if !fits {
                cx.out.stats.link_too_big += 1; // F1.5
                let lost = [Mark::of_entry(&entry, Noticed::Earlier)].into();
                if reports_losses && let Some(frame) = lost_frame(cx, group, lost) {
                    batch.put(frame); // V5.3
                }
                continue;
            }
            batch.put_message(name(), entry);
            cx.out.stats.link_sent += 1;
            link.sent += 1;
        }
        link.retained_bytes = link.retained_bytes - before + sync.retained();
        sync.trim_peer_versions(&channel.versions, &channel.history, uid);
        // C1.7: pending messages precede a leave.
        if more {
            return link.queue_channel(group);
        }
        if ahead && cx.wall_clock.trusted_in(cx.now) == 0 {
            let correction = channel.date_correction(cx.now);
            self.correct_dates(cx, group, &correction); // S2.5
            cx.trust_clock(); // V8.4
            if cx.config.store_history || cx.out.has_restored || cx.archive.retentions.is_some() {
                cx.out.emit(Output::CorrectDates(correction));
            }
            return;
        }
        if ahead {
            let later = cx.now.mono + cx.config.peering.backoff_max;
            self.rechecks.add(later, Recheck::Channel(group));
        }
        match &mut sync.state {
            SyncState::Serving { done, due, .. } => {
                // S3.2: after this node's own upstream, or at the deadline.
                if !*done && (synchronised || *due <= cx.now.mono) {
                    *done = true; // S3.1, S3.2
                    let channel = name();
                    batch.put(LinkFrame::Done { uid, channel }.compose());
                }
            }
            SyncState::Joined { leaving: true, .. } if !ahead => {
                let channel = name();
                batch.put(LinkFrame::Leave { uid, channel }.compose()); // C1.7
                self.leave_link(cx, conn, group);
            }
            SyncState::Joined { .. }
            | SyncState::JoinPending
            | SyncState::AwaitJoinReply
            | SyncState::Refused { .. } => {}
        }
    }

    /// Corrects the dates of messages that wait because they are ahead of the clock, and sends them
    /// (S2.5).
    pub(crate) fn correct_dates(
        &mut self,
        cx: &mut Context,
        group: GroupId,
        correction: &DateCorrection,
    ) {
        cx.channels.correct_dates(group, correction);
        self.queue_on_links(cx, group, None, |sync| sync.correct_dates(correction));
    }
}

#[derive(Default)]
pub(crate) struct Batch {
    pub(super) frames: Vec<Frame>,
    bytes: usize,
    /// The index of the current channel's largest payload.
    pub(super) largest_payload: Option<usize>,
}

impl Batch {
    pub(super) fn put(&mut self, frame: Frame) {
        self.bytes += frame.payload.len();
        self.frames.push(frame);
    }

    pub(super) fn put_message(&mut self, channel: Name, Record { entry, sent }: Record) {
        let label = Label {
            uid: entry.uid,
            channel,
            origin: entry.origin,
            seq: entry.seq,
            ts: entry.ts,
        };
        self.put(label.compose(sent));
        let is_smaller =
            |index: usize| self.frames[index].payload.len() < entry.frame.payload.len();
        if self.largest_payload.is_none_or(is_smaller) {
            self.largest_payload = Some(self.frames.len());
        }
        self.put(entry.frame);
    }

    pub(super) fn split_off(&mut self, start: usize) -> Vec<Frame> {
        let rest = self.frames.split_off(start);
        self.bytes -= rest.iter().map(|frame| frame.payload.len()).sum::<usize>();
        rest
    }

    fn is_full(&self) -> bool {
        self.frames.len() >= BATCH_FRAMES || self.bytes >= BATCH_BYTES
    }
}

/// The version vector for a join: this node's own messages, and those it accepted from others.
fn have(channel: &Channel, own: NodeId) -> Vec<(NodeId, u64)> {
    let own = Some((own, channel.seq)).filter(|(_, seq)| *seq > 0);
    own.into_iter().chain(channel.versions.iter()).collect()
}
