//! The replay of the history to a joiner, and the wait for it (spec: J2, L3, W1, E2).

use alloc::vec::Vec;
use core::mem::take;

use super::{Conn, DeliveryState, Session, Sessions, watch};
use crate::api::limits::REPLAY_BATCH;
use crate::api::{ConnId, Frame, GroupId, Output, Record, Timer};
use crate::channel::Form;
use crate::context::Context;
use crate::wire::envelope;
use crate::wire::header::{Extensions, announces};

impl Sessions {
    /// Ends the wait of a session for the upstream's history, if it waits.
    pub(crate) fn end_wait(&mut self, cx: &mut Context, conn: ConnId) {
        if let Some(session) = self.session_mut(conn)
            && let DeliveryState::AwaitHistory(wait) = &mut session.delivery
        {
            cx.out.timers.disarm(wait.deadline, Timer::History(conn));
            let (seq_at_join, extensions) = (wait.seq_at_join, take(&mut wait.extensions));
            self.start_replay(cx, conn, seq_at_join, extensions);
        }
    }

    /// Sends a session its replay. From then on it also gets live messages (J2.3, W1.3). Its own
    /// entries have sequence numbers above `seq_at_join`.
    pub(super) fn start_replay(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        seq_at_join: u64,
        extensions: Extensions,
    ) {
        let deadline = cx.now.mono + cx.config.replay_timeout;
        let (node, limit) = (cx.node_id, cx.config.history_limit);
        let Some(Conn::Joined(session)) = self.conns.get_mut(&conn) else {
            return;
        };
        let (group, uid, rights) = (session.group, &session.uid, session.rights());
        // W1.4: a joiner does not get its own announcement.
        let its_own = |it: &Record| it.origin == node && it.seq > seq_at_join && it.uid == *uid;
        let mut since = None;
        if let (Some(request), Some(numbering)) = (extensions.entries, &mut session.numbering) {
            since = request.since;
            let mut send = |frame: Frame| {
                cx.out.emit(Output::Send {
                    conn,
                    frames: frame.into(),
                })
            };
            send(Frame::text(request.token)); // E1.1
            if request.sent.is_some()
                && let Some(channel) = cx.channels.get(group)
            {
                let has_gap = since
                    .as_ref()
                    .filter(|_| rights.may_read())
                    .is_some_and(|since| {
                        let mut earlier = channel.known_entries().filter(|it| !its_own(it));
                        let was_member = earlier
                            .any(|it| it.uid == *uid && announces(&it.frame, uid, &channel.name));
                        !channel.history.reaches_back(since, limit, was_member)
                    });
                let accepted = numbering.base(&cx.seed, channel, &self.ended_senders);
                send(envelope::answer(accepted, has_gap, rights)); // E3.2
            }
        }
        let numbering = session.numbering.as_deref();
        let watched = extensions.watch.zip(cx.channels.get(group));
        let start = watched.and_then(|(last, it)| watch::replay_start(it, last, since.as_ref()));
        let form = |it: &Record| {
            if start.is_some_and(|start| it.order() <= start) {
                return Form::Omitted;
            }
            // E2.1
            if since.as_ref().is_some_and(|since| since.covers(it.id())) {
                return Form::Omitted;
            }
            match numbering.and_then(|numbering| numbering.number_of(it, node)) {
                Some(number) => Form::Receipt(number),       // E3.4
                None if !rights.may_read() => Form::Omitted, // A5.2
                None if its_own(it) => Form::Omitted,
                None => Form::Entry,
            }
        };
        let replay = cx.channels.update(group, |channel| {
            channel.start_replay(conn, deadline, limit, numbering.is_some(), form)
        });
        if let Some(numbering) = &mut session.numbering {
            numbering.during_wait = Vec::new();
        }
        session.delivery = match replay.flatten() {
            Some((id, frames)) => {
                self.frames_replayed += frames.len();
                self.replays_begun.push(conn);
                cx.out.timers.arm(deadline, Timer::Replay(conn)); // L3.7
                cx.out.emit(Output::Replay { conn, frames }); // J2.1
                DeliveryState::Replaying { id, deadline }
            }
            None => DeliveryState::Live,
        };
        if let Some(mark) = extensions.mark {
            let frames = mark.into();
            cx.out.emit(Output::Send { conn, frames }); // J2.7
        }
        let group = session.delivery_group();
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
            let Some(conn) =
                channel.and_then(|channel| channel.awaiting_history.keys().next().copied())
            else {
                self.released_channels.pop_first();
                continue;
            };
            if self.has_replayed_enough() {
                return cx.out.timers.arm(cx.now.mono, Timer::Relief);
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
        self.access.checks = 0;
        self.replays_begun.clear();
        self.ended.clear();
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
