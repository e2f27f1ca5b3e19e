//! The places at which the node calls its extensions.

use core::mem::take;
use core::time::Duration;

use super::Sender as Other;
use super::bridge::Demand;
use super::deletion::Cause;
use super::push::PushRequest;
use crate::api::{DialFault, Input, Output};
use crate::channel::accept::NewMessage;
use crate::channel::ext::{Author, Delivery};
use crate::context::{ConnEvent, Deadline, Work};
use crate::feed::NamesState;
use crate::history::{self, Deletion};
use crate::node::Node;
use crate::node::deliver::Sender;
use crate::peering::links::ext::Effect;
use crate::session::{self, Joiner};
use crate::types::{ConnId, DialId, GroupId, Instant, Name, Record};
use crate::wire::header::announces;

/// Time between two reports that the budget has evicted a message.
const REPORT_INTERVAL: Duration = Duration::from_secs(60 * 60);

/// What the extensions carry from the beginning of a join to its end.
pub(crate) struct Join {
    who: Option<Name>,
    push: Option<PushRequest>,
    is_refilling: bool,
}

impl Join {
    pub(crate) fn ext_waits(&self) -> bool {
        self.is_refilling
    }
}

// A step
impl Node {
    #[inline]
    pub(crate) fn ext_begin_step(&mut self) {
        if self.ext.silence.awaits_start(&self.cx) {
            self.start_watches();
        }
    }

    pub(crate) fn ext_handle_input(&mut self, input: Input) {
        match input {
            Input::Event(event) => self.handle_event(event),
            Input::Restore { channel, record } => self.restore_entry(&channel, record),
            Input::SetRules(rules) => self.set_access_rules(rules),
            Input::Identify { caller, needs } => {
                let result = self.admit(&caller, needs);
                self.cx.out.emit(Output::Identified(result));
            }
            Input::Publish { caller, frame } => {
                let result = self.handle_publish(&caller, frame);
                self.cx.out.emit(Output::Published(result));
            }
            Input::Push(input) => self.ext.subscribers.handle(&mut self.cx, input),
            Input::History(input) => self.handle_history(input),
            Input::Control(input) => self.handle_control(input),
            Input::Silence(input) => self.handle_silence(input),
        }
    }

    #[inline]
    pub(crate) fn ext_after_input(&mut self) {
        self.check_waiting_headers();
        if !self.ext.subscribers.is_empty() {
            self.finish_push();
        }
    }

    #[inline]
    pub(crate) fn ext_after_eviction(&mut self) {
        let links = &self.peering.links;
        if self.ext.bridges.has_rechecks() {
            self.ext
                .bridges
                .recheck_channels(&mut self.cx, |group, channel| Demand {
                    below: channel.is_some_and(|channel| links.is_wanted_below(group, channel)),
                    synced: links.is_synced(group),
                });
        }
    }

    #[inline]
    pub(crate) fn ext_before_writing(&mut self) {
        let cx = &mut self.cx;
        self.sessions.start_fetches(cx);
        self.sessions.request_commits(cx);
        if take(&mut cx.ext.was_set_back) {
            self.peering.links.schedule_repair(cx, None); // V8.6
        }
        if take(&mut cx.ext.has_jumped) {
            self.peering.links.share_counter(cx);
        }
    }

    #[inline]
    pub(crate) fn ext_end_step(&mut self) {
        if !self.ext.subscribers.outputs.is_empty() {
            let outputs = self.ext.subscribers.outputs.drain(..);
            self.cx.out.queue.extend(outputs.map(Output::Push));
        }
    }

    #[inline]
    pub(crate) fn ext_next_timeout(
        &self,
        timer: Option<(Instant, Deadline)>,
    ) -> Option<(Instant, Deadline)> {
        if self.ext.silence.awaits_start(&self.cx) {
            return Some((Instant::default(), Deadline::Work(Work::Unfinished)));
        }
        match self.ext.subscribers.next_due() {
            Some(at) if timer.is_none_or(|(other, _)| at < other) => {
                Some((at, Deadline::Work(Work::Notification)))
            }
            Some(_) | None => timer,
        }
    }

    pub(crate) fn ext_handle_timer(&mut self, timer: Deadline) {
        let cx = &mut self.cx;
        if let Deadline::Bridge(bridge, group) = timer {
            self.ext.bridges.handle_timer(cx, (bridge, group));
        } else if let Deadline::History(conn, _) = timer {
            self.sessions.abandon_fetches(cx, conn); // V4.3
        } else {
            self.sessions.end_due_holds(cx);
            self.sessions.advance_overdue_lines(cx);
            self.publish_due_alarm();
        }
    }

    pub(crate) fn ext_report_eviction(&mut self, channel: Name, dropped: &Record) {
        let now = self.cx.now.mono;
        if self.ext.quiet_until <= now && !announces(&dropped.frame, &dropped.uid, &channel) {
            self.ext.quiet_until = now + REPORT_INTERVAL;
            self.cx.emit_history(history::Output::Evicted(channel));
        }
    }

    /// If one channel fills the budget, the client's next replay would fail in the same way.
    pub(crate) fn ext_needs_room_for_replay(&self) -> bool {
        self.cx.config.archive.is_some() && self.cx.channels.is_full(&self.cx.config)
    }
}

// The connections of bridges
impl Node {
    #[inline]
    pub(crate) fn ext_owns(&self, conn: ConnId) -> bool {
        self.ext.bridges.owns(conn)
    }

    pub(crate) fn ext_connections(&self) -> u64 {
        self.ext.bridges.connections() as u64
    }

    pub(crate) fn ext_handle_opened(&mut self, conn: ConnId, dial: DialId, marks_live: bool) {
        self.ext
            .bridges
            .handle_opened(&mut self.cx, conn, dial, marks_live);
    }

    pub(crate) fn ext_handle_dial_failure(&mut self, dial: DialId, why: DialFault) {
        self.ext
            .bridges
            .handle_dial_failure(&mut self.cx, dial, why);
    }

    pub(crate) fn ext_handle_event(&mut self, conn: ConnId, input: ConnEvent) {
        self.ext.bridges.handle(&mut self.cx, conn, input);
    }

    pub(crate) fn ext_shutdown(&mut self) {
        self.ext.bridges.close_all(&mut self.cx);
    }

    #[inline]
    pub(crate) fn ext_has_messages(&self) -> bool {
        self.ext.bridges.has_messages()
    }

    pub(crate) fn ext_accept_messages(&mut self) {
        while let Some(message) = self.ext.bridges.next_message(&mut self.cx) {
            let (bridge, group) = message.from;
            let message = NewMessage {
                uid: message.uid,
                frame: message.frame,
                ext: Author::default(),
            };
            self.accept(group, message, Sender::Ext(Other::Bridge(bridge)));
        }
    }
}

// Joins, messages and effects
impl Node {
    #[inline]
    pub(crate) fn ext_before_event(&mut self, conn: ConnId, input: &ConnEvent) {
        if !self.ext.subscribers.is_empty() && input.is_sign_of_life() {
            self.ext.subscribers.heard(conn);
        }
    }

    #[inline]
    pub(crate) fn ext_before_join(&mut self, group: GroupId, joiner: &mut Joiner) -> Join {
        Join {
            who: joiner.who(),
            push: self.prepare_push(group, joiner),
            is_refilling: joiner.wants_history() && self.needs_refill(group), // V4.4
        }
    }

    #[inline]
    pub(crate) fn ext_after_join(
        &mut self,
        conn: ConnId,
        uid: &Name,
        group: GroupId,
        join: Join,
    ) -> Author {
        if join.is_refilling {
            self.refill(group);
        }
        let sent = join
            .push
            .and_then(|request| self.subscribe(conn, uid, group, request));
        Author {
            sent,
            who: join.who,
        }
    }

    #[inline]
    pub(crate) fn ext_note_accepted(&mut self, group: GroupId) {
        self.cx.ext.archive.has_accepted_any = true;
        if self.peering.links.ext.is_asked_for_names {
            self.peering.links.note_entry(&self.cx, group);
        }
    }

    /// Gives a message to bridges, devices, feeds and the store. Returns the deletion that it needs.
    #[inline]
    pub(crate) fn ext_pass_on(
        &mut self,
        group: GroupId,
        record: Option<Record>,
        sender: Sender,
        delivery: Delivery,
    ) -> Option<Deletion> {
        let mut late_edit = None;
        if let Some(record) = record {
            late_edit = self.late_edit(group, &record);
            if delivery.repeat.is_none() {
                let bridge = if let Sender::Ext(Other::Bridge(bridge)) = sender {
                    Some(bridge)
                } else {
                    None
                };
                self.ext.bridges.send(&mut self.cx, group, &record, bridge);
                self.ext
                    .subscribers
                    .accept(&mut self.cx, group, &record, sender.link().is_some());
                self.send_to_observers(group, &record, delivery.readers);
                if self.cx.config.report_messages && !matches!(sender, Sender::Ext(Other::Caller)) {
                    self.report_message(group, &record);
                }
            }
            self.emit_store(group, record, delivery.stored, sender.link());
        }
        self.release_stubs(group, delivery.readers);
        late_edit
    }

    #[inline]
    pub(crate) fn ext_after_delivery(&mut self, late_edit: Option<Deletion>) {
        if let Some(deletion) = late_edit {
            self.delete(deletion, Cause::Local); // V11.2
        }
    }

    pub(crate) fn ext_apply_of_session(&mut self, released: session::ext::Released) {
        self.peering.links.ext_update_prefixes(&mut self.cx);
        released
            .into_iter()
            .for_each(|group| self.follow_use(group));
    }

    pub(crate) fn ext_note_synced(&mut self, group: GroupId) {
        self.count_copies(group);
        self.ext.bridges.recheck(group);
        self.release_feeds(self.peering.links.names_state());
    }

    pub(crate) fn ext_note_upstream_lost(&mut self) {
        self.ext.bridges.recheck_all();
        self.release_feeds(NamesState::Incomplete);
    }

    pub(crate) fn ext_apply_of_link(&mut self, effect: Effect) {
        match effect {
            Effect::UseChanged(group) => self.ext.bridges.recheck(group),
            Effect::NamesSettled => self.release_feeds(self.peering.links.names_state()),
            Effect::UpstreamClosed => self.close_to_strangers(),
            Effect::LinkOpened => self.ext.silence.note_link_change(&self.cx, false),
            Effect::LinkLost => self.ext.silence.note_link_change(&self.cx, true),
            Effect::Deletion(conn, deletion) => self.delete(*deletion, Cause::Link(conn)), // V5.2
            Effect::Hole(conn, group, loss) => self.record_hole(conn, group, *loss),
            Effect::Copies(conn, copies) => self.store_copies(conn, copies),
        }
    }

    /// Tells links and bridges that something other than a member has begun or ceased to use a channel.
    pub(super) fn follow_use(&mut self, group: GroupId) {
        let (cx, links) = (&mut self.cx, &mut self.peering.links);
        if cx.channels.get(group).is_some_and(|it| it.is_used_here()) {
            links.join_upstream(cx, group); // N4.1
        } else {
            links.check_interest(cx, group);
            cx.arm_expiry();
        }
    }
}
