//! The replay of the history to a joiner, and the wait for it (spec: J2, L3, W1).

use alloc::vec::Vec;
use core::mem::take;

use super::{Conn, DeliveryState, Session, Sessions, ext};
use crate::api::Output;
use crate::channel::Replay;
use crate::context::{Awaited, Context, Deadline, Work};
use crate::types::limits::REPLAY_BATCH;
use crate::types::{ConnId, GroupId, Record};

impl Sessions {
    /// Ends the wait of a session for the upstream's history, if it waits.
    pub(crate) fn end_wait(&mut self, cx: &mut Context, conn: ConnId) {
        if let Some(session) = self.session_mut(conn)
            && let DeliveryState::AwaitHistory(wait) = &mut session.delivery
        {
            cx.out
                .timers
                .disarm(wait.deadline, Deadline::History(conn, Awaited::Upstream));
            let seq_at_join = wait.seq_at_join;
            let ext = take(&mut wait.ext);
            self.start_replay(cx, conn, seq_at_join, ext);
        }
    }

    /// Sends a session its replay. From then on it also gets live messages (J2.3, W1.3). Its own
    /// entries have sequence numbers above `seq_at_join`.
    pub(super) fn start_replay(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        seq_at_join: u64,
        ext: ext::Extensions,
    ) {
        // Without extensions, this always returns `Some`. An extension may first send older messages.
        if let Some(ext) = self.ext_plan_replay(cx, conn, seq_at_join, ext) {
            self.replay_window(cx, conn, seq_at_join, ext);
        }
    }

    /// Sends the window (the history in memory), and makes the session receive live messages.
    pub(super) fn replay_window(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        seq_at_join: u64,
        mut ext: ext::Plan,
    ) {
        let Some(Conn::Joined(session)) = self.conns.get_mut(&conn) else {
            return;
        };
        let deadline = cx.now.mono + cx.config.replay_timeout;
        let replay = Replay {
            conn,
            deadline,
            limit: cx.config.history_limit,
        };

        let started = if ext.ext_shapes_replay(session) {
            ext.ext_start_replay(cx, session, replay)
        } else {
            // The joiner does not get its own announcement, or what it has sent while it waited (W1.4).
            let node = cx.node_id;
            let is_own = |entry: &Record| {
                entry.origin == node && entry.seq > seq_at_join && entry.uid == session.uid
            };
            let started = cx.channels.update(session.group, |channel| {
                channel.start_replay(replay, is_own)
            });
            started.flatten()
        };

        session.delivery = match started {
            Some((id, frames)) => {
                self.frames_replayed += frames.len();
                self.replays_begun.push(conn);
                cx.out.timers.arm(deadline, Deadline::Replay(conn)); // L3.7
                cx.out.emit(Output::Replay { conn, frames }); // J2.1
                DeliveryState::Replaying { id, deadline }
            }
            None => DeliveryState::Live,
        };
        self.ext.ext_after_replay(cx, conn, session, ext);

        // The membership follows the replay in the same step, so no message falls between them.
        let group = session.delivery_group();
        if session.ext_joins_later() {
            return self.ext_join_later(cx, conn);
        }
        cx.out.emit(Output::Join { conn, group }); // J2.3
    }

    /// Starts the replays of all members that wait for the history of these channels, within the
    /// limit on work per event.
    pub(crate) fn end_waiting(&mut self, cx: &mut Context, groups: &[GroupId]) {
        self.released_channels.extend(groups);
        self.start_released_replays(cx);
    }

    /// Starts replays of released members, within the limit on work per event.
    pub(crate) fn start_released_replays(&mut self, cx: &mut Context) {
        while let Some(group) = self.released_channels.first().copied() {
            let channel = cx.channels.get(group);
            let Some(conn) = channel.and_then(|channel| channel.waiting.first_member()) else {
                self.released_channels.pop_first();
                continue;
            };
            if self.has_replayed_enough() {
                return cx
                    .out
                    .timers
                    .arm(cx.now.mono, Deadline::Work(Work::Unfinished));
            }
            self.end_wait(cx, conn);
        }
    }

    /// Starts the replays of all members that wait, whatever that costs.
    pub(crate) fn end_all_waiting(&mut self, cx: &mut Context) {
        for conn in self.connections().collect::<Vec<_>>() {
            self.end_wait(cx, conn);
        }
    }

    /// Renews the limit on work.
    pub(crate) fn begin_event(&mut self) {
        self.frames_replayed = 0;
        self.replays_begun.clear();
        self.ext_begin_event();
    }

    /// Whether the current event has reached its limit on replayed frames.
    pub(crate) fn has_replayed_enough(&self) -> bool {
        self.frames_replayed >= REPLAY_BATCH
    }

    /// Whether the current event started the replay, so that the socket had no chance to accept it.
    pub(crate) fn is_replay_new(&self, conn: ConnId) -> bool {
        self.replays_begun.contains(&conn)
    }
}

impl Session {
    /// Ends the wait for history, without a replay.
    pub(super) fn stop_waiting(&mut self, cx: &mut Context, conn: ConnId) {
        if let DeliveryState::AwaitHistory(wait) = &self.delivery {
            cx.out
                .timers
                .disarm(wait.deadline, Deadline::History(conn, Awaited::Upstream));
            cx.channels.update(self.group, |it| it.waiting.stop(conn));
            self.delivery = DeliveryState::Live;
        }
    }

    /// Ends the replay, completed or not (L3.7).
    pub(super) fn end_replay(&mut self, cx: &mut Context, conn: ConnId) {
        if let DeliveryState::Replaying { id, deadline } = self.delivery {
            cx.out.timers.disarm(deadline, Deadline::Replay(conn));
            cx.channels
                .update(self.group, |it| it.history.end_replay(id));
            self.delivery = DeliveryState::Live;
        }
    }
}
