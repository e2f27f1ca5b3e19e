//! The places at which links call more than one function of an extension, or read its state.

use alloc::vec::Vec;

use super::counter::PeerClock;
use super::incoming::note_upstream_numbers;
use super::{Effect, LinkState, Source, Start, State};
use crate::channel::Channel;
use crate::channel::ext::{Mark, Noticed, SurveyState};
use crate::context::Context;
use crate::peering::links::channel_sync::ChannelSync;
use crate::peering::links::link::Link;
use crate::peering::links::outgoing::Batch;
use crate::peering::links::recheck::Recheck;
use crate::peering::links::{self, Links};
use crate::types::{ConnId, Frame, GroupId, Instant, Name, NodeId, Record, Violation};
use crate::wire::ext::{Counter, Offers};

/// What this node's handshake announces.
pub(crate) fn ext_offers(cx: &Context, probe: bool) -> Offers {
    let offers = Offers::of_node(cx);
    match probe {
        true => Offers {
            counter: offers.counter,
            ..Offers::default()
        },
        false => offers,
    }
}

impl Offers {
    pub(crate) fn ext_shares_counter(self, cx: &Context) -> bool {
        self.counter.and(Self::of_node(cx).counter).is_some() // V8.5
    }
}

impl Links {
    pub(super) fn add_effect(&mut self, effect: Effect) {
        self.effects.push_back(links::Effect::Ext(effect));
    }

    pub(crate) fn ext_after_open(&mut self) {
        self.add_effect(Effect::LinkOpened);
    }

    pub(crate) fn ext_close(&mut self, cx: &Context, link: &mut Link) {
        if let Some(repair) = link.ext.repair.take() {
            self.close_repair(cx, *repair);
        }
    }

    pub(crate) fn ext_after_close(&mut self, cx: &mut Context) {
        self.ext_update_prefixes(cx);
        self.add_effect(Effect::LinkLost);
    }

    pub(crate) fn ext_handle_frame(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        frame: Counter,
    ) -> Result<(), Violation> {
        self.handle_counter(cx, conn, frame.counter, frame.ts)
    }

    #[inline]
    pub(crate) fn ext_note_use(&mut self, group: GroupId) {
        self.add_effect(Effect::UseChanged(group));
    }

    pub(crate) fn ext_is_wanted(&self, cx: &Context, group: GroupId, channel: &Channel) -> bool {
        self.ext_matched_until(cx, group, channel).is_some()
            || !channel.history.is_empty() && cx.local_retention(group).is_some() // V5.5
    }

    pub(crate) fn ext_due_times(
        &self,
        cx: &Context,
        group: GroupId,
        channel: &Channel,
    ) -> impl Iterator<Item = Instant> + use<> {
        let survey = if let SurveyState::Requested(deadline) = channel.ext.archive.survey {
            Some(deadline)
        } else {
            None
        };
        survey
            .into_iter()
            .chain(self.ext_matched_until(cx, group, channel))
    }

    pub(crate) fn ext_note_channels_removed(&mut self, cx: &Context, conn: ConnId) {
        if let Some(link) = self.by_conn.get_mut(&conn) {
            link.ext.catch_ups.clear();
            link.ext.names = link.ext.names.take().map(|_| Default::default());
        }
        self.repeat_repair(cx, conn);
    }

    /// V9.11: a hole may be filled now, and the sender's own archive may lack the message.
    #[inline]
    pub(crate) fn ext_after_accepting(
        &mut self,
        cx: &Context,
        conn: ConnId,
        channel: &Name,
        was_lost: bool,
    ) {
        if was_lost {
            self.compare_again(cx, conn, channel);
        }
    }

    /// A channel that is joined only because it has history is left when that history is evicted
    /// (V5.5, Z5.5).
    pub(crate) fn ext_follow_eviction(&mut self, cx: &Context, group: GroupId) {
        let channel = cx.channels.get(group);
        let is_empty = channel.is_some_and(|it| it.history.is_empty() && !it.links.is_empty());
        if is_empty && (!self.ext.prefixes.is_empty() || cx.local_retention(group).is_some()) {
            self.rechecks.add(cx.now.mono, Recheck::Channel(group));
        }
    }

    pub(crate) fn sources(&self) -> impl Iterator<Item = (NodeId, crate::Source)> {
        self.by_conn
            .values()
            .map(|link| (link.node_id, link.source))
    }

    pub(crate) fn peer_clocks<'a>(
        &'a self,
        cx: &'a Context,
    ) -> impl Iterator<Item = PeerClock> + 'a {
        self.by_conn.values().map(|link| link.peer_clock(cx))
    }

    pub(crate) fn nodes_without_deletions(&self) -> impl Iterator<Item = NodeId> {
        let links = self.by_conn.values();
        links.filter_map(|link| link.ext.deletions.is_none().then_some(link.node_id))
    }

    /// The node at the other end of a link.
    pub(crate) fn node(&self, conn: ConnId) -> Option<NodeId> {
        self.by_conn.get(&conn).map(|link| link.node_id)
    }
}

impl Link {
    #[inline]
    pub(crate) fn ext_shares_counter(&self) -> bool {
        self.ext.counter.is_some()
    }

    /// F1.6: a shared database passes on what any server gave it.
    #[inline]
    pub(crate) fn ext_has_foreign_dates(&self) -> bool {
        self.ext_shares_counter() || self.node_id.is_backbone()
    }

    #[inline]
    pub(crate) fn ext_reports_losses(&self) -> bool {
        self.ext.deletions.is_some()
    }

    pub(crate) fn ext_is_paused(&self) -> bool {
        self.ext.pause.is_active // V5.8
    }

    #[inline]
    pub(crate) fn ext_awaits_part(&self) -> bool {
        self.ext.incoming_parts.is_awaited
    }

    pub(crate) fn ext_add_part(&mut self, frame: &Frame) -> Result<(), Violation> {
        self.ext.incoming_parts.add(frame) // V10.6
    }

    #[inline]
    pub(crate) fn ext_complete_payload(&mut self, frame: &mut Frame) -> Result<(), Violation> {
        self.ext.incoming_parts.complete(frame)
    }

    pub(crate) fn ext_accept_start(&self, start: Start) -> Start {
        self.ext.deletions.and(start) // V5.6
    }

    /// Whether a channel has to wait behind the parts of a large payload (V10.6).
    #[inline]
    pub(crate) fn ext_holds_back(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        group: GroupId,
        channel: &Name,
    ) -> bool {
        let is_held = self.ext.outgoing_parts.holds(cx, channel);
        if is_held {
            self.await_transfer(cx, conn, group);
        }
        is_held
    }

    pub(crate) fn ext_note_removal(&mut self, group: GroupId, sync: &ChannelSync) {
        if sync.ext.source == Source::Archive {
            self.ext.catch_ups.remove(group);
        }
    }
}

impl LinkState {
    pub(crate) fn ext_note_reply(&self, cx: &mut Context, group: GroupId, have: &[(NodeId, u64)]) {
        if self.deletions.is_some() {
            note_upstream_numbers(cx, group, have);
        }
    }

    #[inline]
    pub(crate) fn ext_count_message(
        &mut self,
        cx: &mut Context,
        place: (ConnId, GroupId),
        sync: &ChannelSync,
        links: &State,
        record: &Record,
    ) {
        if sync.ext.peer_start.is_some() {
            self.pause.count(cx, place, links.backlog, record.cost());
        }
    }

    #[inline]
    pub(crate) fn ext_write_losses(
        &self,
        cx: &Context,
        group: GroupId,
        sync: &mut ChannelSync,
        batch: &mut Batch,
    ) {
        let losses = sync.take_losses();
        if self.deletions.is_some() {
            batch.put_losses(cx, group, losses); // V5.3
        }
    }

    pub(crate) fn ext_write_too_big(
        &self,
        cx: &Context,
        group: GroupId,
        entry: &Record,
        batch: &mut Batch,
    ) {
        if self.deletions.is_some() {
            batch.put_losses(cx, group, [Mark::of_entry(entry, Noticed::Earlier)].into()); // V5.3
        }
    }

    #[inline]
    pub(crate) fn ext_postpones(&mut self, group: GroupId, entry: &Record) -> bool {
        self.outgoing_parts.postpone(group, entry)
    }
}

impl ChannelSync {
    pub(crate) fn ext_note_start(&mut self, start: Start) {
        self.ext.peer_start = start;
    }

    /// Whether the archive can still supply a message that the link drops.
    pub(crate) fn ext_is_archived(&self, channel: &Channel) -> bool {
        self.ext.peer_start.is_some() && channel.ext.archive.survey.is_done()
    }
}

impl Batch {
    #[inline]
    pub(crate) fn ext_note_payload(&mut self, frame: &Frame) {
        let is_smaller = |index: usize| self.frames[index].payload.len() < frame.payload.len();
        if self.ext.is_none_or(is_smaller) {
            self.ext = Some(self.frames.len());
        }
    }

    pub(super) fn split_off(&mut self, start: usize) -> Vec<Frame> {
        let rest = self.frames.split_off(start);
        self.bytes -= rest.iter().map(|frame| frame.payload.len()).sum::<usize>();
        rest
    }
}
