//! The replay of the history to a joiner, and the wait for it (spec: J2, L3, W1).

use alloc::vec::Vec;

use super::{Conn, DeliveryState, EndMark, Session, Sessions};
use crate::api::limits::REPLAY_BATCH;
use crate::api::{Action, ConnId, Entry, Frames, GroupId, Timer};
use crate::context::Context;

impl Sessions {
    /// Sends a session its replay. From then on it also gets live messages (J2.3, W1.3).
    pub(crate) fn start_replay(&mut self, cx: &mut Context, conn: ConnId, mut mark: EndMark) {
        let deadline = cx.now.mono + cx.config.replay_timeout;
        let node = cx.node_id;
        let Some(Conn::Joined(session)) = self.conns.get_mut(&conn) else {
            return;
        };
        let (group, uid) = (session.group, &session.uid);
        let mut seq_at_join = u64::MAX;
        if let DeliveryState::AwaitHistory(wait) = &mut session.delivery {
            (seq_at_join, mark) = (wait.seq_at_join, wait.mark.take());
            cx.out.timers.disarm(wait.deadline, Timer::History(conn));
        }
        // W1.4: a joiner does not get its own announcement.
        let its_own = |it: &Entry| it.origin == node && it.seq > seq_at_join && it.uid == *uid;
        let limit = cx.config.history_limit;
        let replay = cx.channels.update(group, |channel| {
            channel.start_replay(conn, deadline, limit, its_own) // W1.4
        });
        session.delivery = match replay.flatten() {
            Some((id, frames)) => {
                self.frames_replayed += frames.len();
                self.replays_begun.push(conn);
                cx.out.timers.arm(deadline, Timer::Replay(conn)); // L3.7
                cx.out.emit(Action::Replay { conn, frames }); // J2.1
                DeliveryState::Replaying { id, deadline }
            }
            None => DeliveryState::Live,
        };
        if let Some(mark) = mark {
            let frames = Frames::One(*mark);
            cx.out.emit(Action::Send { conn, frames }); // J2.7
        }
        cx.out.emit(Action::Join { conn, group }); // J2.3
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
            let Some(conn) =
                channel.and_then(|channel| channel.awaiting_history.keys().next().copied())
            else {
                self.released_channels.pop_first();
                continue;
            };
            if self.has_replayed_enough() {
                return cx.out.timers.arm(cx.now.mono, Timer::Relief);
            }
            self.start_replay(cx, conn, None);
        }
    }

    /// Starts the replays of all members that wait, whatever that costs.
    pub(crate) fn end_all_waiting(&mut self, cx: &mut Context) {
        for conn in self.connections().collect::<Vec<_>>() {
            let delivery = self.session(conn).map(|it| &it.delivery);
            if let Some(DeliveryState::AwaitHistory(_)) = delivery {
                self.start_replay(cx, conn, None);
            }
        }
    }

    /// Renews the limit on work.
    pub(crate) fn begin_event(&mut self) {
        self.frames_replayed = 0;
        self.replays_begun.clear();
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
            cx.out.timers.disarm(wait.deadline, Timer::History(conn));
            cx.channels.update(self.group, |it| it.stop_waiting(conn));
            self.delivery = DeliveryState::Live;
        }
    }

    /// Ends the replay, completed or not (L3.7).
    pub(super) fn end_replay(&mut self, cx: &mut Context, conn: ConnId) {
        if let DeliveryState::Replaying { id, deadline } = self.delivery {
            cx.out.timers.disarm(deadline, Timer::Replay(conn));
            cx.channels
                .update(self.group, |it| it.history.end_replay(id));
            self.delivery = DeliveryState::Live;
        }
    }
}
