//! Repair between archives on a link (spec: V9). Each end is both an asker and a supplier.

use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use core::hash::{Hash, Hasher};
use core::mem::discriminant;

use crate::context::Context;
use crate::ext::wire::repair_frame::{Answer, RepairFrame};
use crate::history::repair::Query;
use crate::history::{Fetch, FetchId, Fetched, Merge, Output, Purpose, RepairStatus, Retention};
use crate::peering::links::Links;
use crate::peering::links::channel_sync::{ChannelSync, SyncState};
use crate::peering::links::ext::{Effect, Source};
use crate::peering::links::outgoing::Batch;
use crate::peering::links::recheck::Recheck;
use crate::types::{ConnId, GroupId, Instant, Name, NodeId, Record, Violation};

mod asker;
mod changes;
mod findings;
mod replica;
mod rounds;
mod supplier;

use asker::Asker;
use changes::Changes;
use replica::Reports;
use rounds::Rounds;
use supplier::Supplier;

/// An archive may store a larger payload apart from its message, and lose only the payload.
const SMALL_PAYLOAD: usize = 16 << 10;

#[derive(Clone, Debug)]
pub(crate) struct Repair {
    asker: Asker,
    supplier: Supplier,
    reports: Reports,
    /// Whether the next batch may get a frame. An answer that waits for its channel follows that channel's frames.
    pub(crate) has_work: bool,
}

/// The rounds with the peers whose links have ended most recently.
#[derive(Clone, Debug, Default)]
pub(crate) struct FormerPeers(VecDeque<FormerPeer>);

#[derive(Clone, Debug)]
struct FormerPeer {
    rounds: Rounds,
    changes: Option<Changes>,
}

impl FormerPeers {
    fn changes(&mut self) -> impl Iterator<Item = &mut Changes> {
        self.0.iter_mut().flat_map(|peer| &mut peer.changes)
    }

    pub(crate) fn hash<H: Hasher>(&self, now: Instant, state: &mut H) {
        for peer in &self.0 {
            peer.rounds.hash(now, state);
            peer.changes.iter().for_each(|changes| changes.hash(state));
        }
    }
}

impl Repair {
    /// Whether the next message of the link is a copy.
    pub(crate) fn is_receiving(&self) -> bool {
        self.asker.is_receiving()
    }

    pub(crate) fn hash<H: Hasher>(&self, now: Instant, state: &mut H) {
        let Self {
            asker,
            supplier,
            reports,
            has_work,
        } = self;
        reports.hash(state);
        supplier
            .changes
            .iter()
            .for_each(|changes| changes.hash(state));
        asker.rounds.hash(now, state);
        (
            discriminant(&asker.state),
            asker.unsent.is_some(),
            asker.differs_until,
            has_work,
        )
            .hash(state);
        (
            discriminant(&supplier.state),
            &supplier.offered,
            &supplier.unsent_offers,
        )
            .hash(state);
    }
}

impl Links {
    pub(crate) fn repairs(&self) -> impl Iterator<Item = RepairStatus> {
        self.by_conn.iter().filter_map(|(conn, link)| {
            Some(RepairStatus {
                source: link.source,
                is_upstream: self.upstream == Some(*conn),
                ..link.ext.repair.as_ref()?.asker.rounds.status
            })
        })
    }

    /// For a new link. A peer that has not restarted continues its rounds (V9.10).
    /// `peer_is_replica` is `None` unless V10 applies.
    pub(crate) fn open_repair(
        &mut self,
        cx: &Context,
        node: NodeId,
        peer_is_replica: Option<bool>,
    ) -> Box<Repair> {
        let protects = peer_is_replica.is_some();
        let is_same = |peer: &FormerPeer| {
            peer.rounds.status.node == node && peer.changes.is_some() == protects
        };
        let known = self.ext.former_peers.0.iter().position(is_same);
        if protects && known.is_none() {
            // A peer has probably restarted, and its former id will never return.
            self.ext
                .former_peers
                .changes()
                .for_each(|changes| changes.forget(cx.now));
        }
        let FormerPeer {
            mut rounds,
            changes,
        } = known
            .and_then(|index| self.ext.former_peers.0.remove(index))
            .unwrap_or_else(|| FormerPeer {
                rounds: Rounds::new(node, cx.now.mono, protects),
                changes: protects.then(Changes::default),
            });
        rounds.resume(cx.now.mono);
        self.rechecks.add(cx.now.mono, Recheck::Ext);
        Box::new(Repair {
            asker: Asker::new(rounds),
            supplier: Supplier {
                changes,
                ..Supplier::default()
            },
            reports: Reports {
                peer_is_replica: peer_is_replica == Some(true),
                received: None,
                is_due: protects,
            },
            has_work: protects,
        })
    }

    pub(crate) fn close_repair(&mut self, cx: &Context, repair: Repair) {
        self.ext.former_peers.0.push_front(FormerPeer {
            rounds: repair.asker.rounds,
            changes: repair.supplier.changes,
        });
        self.ext.former_peers.0.truncate(cx.config.peering.links);
    }

    fn repair_mut(&mut self, conn: ConnId) -> Option<&mut Repair> {
        self.by_conn.get_mut(&conn)?.ext.repair.as_deref_mut()
    }

    /// Does what has become possible on a link.
    fn continue_repair(&mut self, cx: &mut Context, conn: ConnId) {
        let Some(repair) = self
            .by_conn
            .get_mut(&conn)
            .and_then(|link| link.ext.repair.as_mut())
        else {
            return;
        };
        if let Some(copies) = repair.asker.take_copies(cx) {
            self.effects
                .push_back(crate::peering::Effect::Ext(Effect::Copies(conn, copies)));
        }
        if let Some(due) = repair.asker.proceed(cx, conn) {
            self.rechecks.add(due, Recheck::Ext);
        }
        if let Some(findings) = &mut repair.asker.rounds.findings {
            repair.reports.is_due |= core::mem::take(&mut findings.has_news);
        }
        if repair.asker.unsent.is_some()
            || repair.reports.is_due
            || repair.supplier.answered_channel().is_some()
        {
            self.wake_repair(conn);
        }
    }

    pub(crate) fn ext_continue_repairs(&mut self, cx: &mut Context) {
        for conn in Vec::from_iter(self.by_conn.keys().copied()) {
            self.continue_repair(cx, conn);
        }
    }

    /// The own archive may lack something of a channel, or of all channels.
    pub(crate) fn schedule_repair(&mut self, cx: &Context, channel: Option<&Name>) {
        if channel.is_some_and(|name| kept(cx, name).is_none()) {
            return;
        }
        let linked = self
            .by_conn
            .values_mut()
            .filter_map(|link| Some(&mut link.ext.repair.as_mut()?.asker.rounds));
        let former = self
            .ext
            .former_peers
            .0
            .iter_mut()
            .map(|peer| &mut peer.rounds);
        for rounds in linked.chain(former) {
            match channel {
                Some(name) => rounds.add(name.clone(), cx.now.mono, cx.config.peering.channels),
                None => rounds.add_all_with_offers(cx.now.mono),
            }
            self.rechecks.add(cx.now.mono, Recheck::Ext);
        }
    }

    /// The archive has left out a payload, which may be one of the copies that it is storing.
    pub(crate) fn repeat_repairs(&mut self, cx: &Context) {
        for conn in Vec::from_iter(self.by_conn.keys().copied()) {
            self.repeat_repair(cx, conn);
            if let Some(repair) = self.repair_mut(conn)
                && repair.protects()
                && matches!(repair.asker.state, asker::State::Storing(..))
            {
                repair.asker.rounds.note_incomplete();
            }
        }
    }

    /// A turn drops the messages that are on their way, and changes which channels an end takes.
    pub(crate) fn repeat_repair(&mut self, cx: &Context, conn: ConnId) {
        if let Some(repair) = self.repair_mut(conn) {
            repair.asker.rounds.repeat(cx.now.mono);
            repair.supplier.offered.clear();
            self.rechecks.add(cx.now.mono, Recheck::Ext);
        }
    }

    /// Offers a kept channel on the links that `select` chooses by the channel's state there.
    pub(crate) fn offer(
        &mut self,
        cx: &Context,
        name: &Name,
        group: Option<GroupId>,
        select: impl Fn(ConnId, Option<&ChannelSync>) -> bool,
    ) {
        for (conn, link) in &mut self.by_conn {
            if let Some(repair) = &mut link.ext.repair
                && select(*conn, group.and_then(|group| link.channels.get(&group)))
                && kept(cx, name).is_some()
            {
                repair.supplier.offer(name, cx.config.peering.channels);
                if !repair.supplier.unsent_offers.is_empty() {
                    repair.has_work = true;
                    self.pending.insert(*conn);
                }
            }
        }
    }

    /// A channel has a new entry, which some links may not carry (V9.12).
    #[inline]
    pub(crate) fn offer_entry(
        &mut self,
        cx: &Context,
        (name, group): (&Name, GroupId),
        record: &Record,
        from: Option<ConnId>,
    ) {
        if self.by_conn.is_empty() && self.ext.former_peers.0.is_empty() {
            return;
        }
        self.record_entry(cx, name, record);
        self.offer(cx, name, Some(group), |conn, sync| match sync {
            None
            | Some(ChannelSync {
                state: SyncState::Refused { .. },
                ..
            }) => true,
            // V9.12: a join is served from the window, which can have a payload whose file is lost.
            Some(ChannelSync {
                state: SyncState::Joined { done: false, .. },
                ..
            }) if from == Some(conn) => record.frame.payload.len() > SMALL_PAYLOAD,
            // The other end may have passed the entry's number, with a hole.
            Some(sync) => {
                from.is_some_and(|from| from != conn)
                    && !(sync.accepts_messages() && sync.lacks(record.origin, record.seq))
            }
        });
    }

    /// The other end of a link may lack messages of a channel that the link will not carry.
    pub(crate) fn ext_offer_on(&mut self, cx: &Context, conn: ConnId, name: &Name) {
        self.offer(cx, name, None, |link, _| link == conn);
        // An answer may have waited for the channel.
        self.wake_repair(conn);
    }

    /// Repair over one link has changed a channel, which the other peers may want too.
    pub(crate) fn offer_repaired(&mut self, cx: &Context, from: ConnId, name: &Name) {
        self.offer(cx, name, None, |link, _| link != from);
    }

    /// A peer that joins a channel starts to archive it, so it no longer declines offers.
    pub(crate) fn ext_forget_offer(&mut self, conn: ConnId, name: &Name) {
        if let Some(repair) = self.repair_mut(conn) {
            repair.supplier.offered.remove(name);
        }
    }

    fn wake_repair(&mut self, conn: ConnId) {
        if let Some(repair) = self.repair_mut(conn) {
            repair.has_work = true;
            self.pending.insert(conn);
        }
    }

    pub(crate) fn handle_repair_frame(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        frame: RepairFrame,
    ) -> Result<(), Violation> {
        let link = self.by_conn.get_mut(&conn).ok_or(Violation::LinkFrame)?;
        let repair = link.ext.repair.as_deref_mut().ok_or(Violation::LinkFrame)?;
        let protects = repair.protects();
        let Repair {
            asker, supplier, ..
        } = repair;
        match frame {
            RepairFrame::Report(report) => {
                if report.profile.is_closed
                    && cx.ext.archive.is_replica
                    && self.upstream == Some(conn)
                {
                    self.effects
                        .push_back(crate::peering::Effect::Ext(Effect::UpstreamClosed));
                }
                repair.handle_report(cx, report)?;
            }
            RepairFrame::Part { size } if protects => link.ext.incoming_parts.announce(cx, size)?,
            RepairFrame::Assemble if protects => link.ext.incoming_parts.assemble()?,
            RepairFrame::Part { .. } | RepairFrame::Assemble => return Err(Violation::LinkFrame), // V10.1
            RepairFrame::Offer(names) => {
                for name in names.into_iter().filter(|name| kept(cx, name).is_some()) {
                    asker
                        .rounds
                        .add(name, cx.now.mono, cx.config.peering.channels);
                }
            }
            RepairFrame::Request(request) => {
                supplier.handle_request(cx, conn, request, link.max_payload)?
            }
            RepairFrame::Answer {
                answer,
                is_partial,
                keep,
            } => {
                if let (Answer::Differs, Some(name)) = (&answer, asker.rounds.channel_to_offer()) {
                    supplier.offer(name, cx.config.peering.channels); // V9.10
                }
                if is_partial {
                    asker.note_partial();
                }
                asker.note_retention(cx, keep);
                asker.handle_answer(answer, cx.now.mono)?;
            }
        }
        self.continue_repair(cx, conn);
        Ok(())
    }

    pub(crate) fn ext_handle_copy(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        channel: &Name,
        record: Record,
    ) -> Result<(), Violation> {
        self.repair_mut(conn)
            .ok_or(Violation::LinkFrame)?
            .asker
            .handle_message(channel, record)?;
        self.continue_repair(cx, conn);
        Ok(())
    }

    pub(crate) fn handle_repair_fetched(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        fetched: Fetched,
    ) {
        let takes_all = cx.ext.archive.is_replica || self.upstream != Some(conn); // V9.3
        let takes = |name: &str| {
            takes_all
                || cx
                    .channels
                    .by_name(name)
                    .is_some_and(|channel| channel.links.contains(&conn))
        };
        if let Some(repair) = self.repair_mut(conn)
            && let Some(fetched) = repair.supplier.handle_fetched(fetched)
        {
            repair.asker.handle_fetched(cx, fetched, takes);
        }
        self.continue_repair(cx, conn);
    }

    pub(crate) fn handle_copied(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        id: FetchId,
        merge: Option<&Merge>,
    ) {
        if let Some(repair) = self.repair_mut(conn) {
            repair.asker.handle_copied(id, merge);
        }
        self.continue_repair(cx, conn);
    }

    /// Adds the frames of repair, after all others.
    pub(super) fn write_repair(&mut self, cx: &Context, conn: ConnId, batch: &mut Batch) {
        let Some(link) = self.by_conn.get_mut(&conn) else {
            return;
        };
        let Some(repair) = link.ext.repair.as_deref_mut() else {
            return;
        };
        repair.write_report(cx, batch);
        let Repair {
            asker,
            supplier,
            has_work,
            ..
        } = repair;
        if let Some(request) = asker.unsent.take() {
            batch.put(RepairFrame::Request(request).compose(cx.node_id));
        }
        supplier.write_offer(cx, batch);
        *has_work = !supplier.unsent_offers.is_empty();
        if let Some(channel) = &supplier.answered_channel() {
            let sync = cx
                .channels
                .id(channel)
                .and_then(|group| link.channels.get(&group));
            let parts = &mut link.ext.outgoing_parts;
            let is_busy = link.scan.is_some()
                || parts.holds(cx, channel)
                || supplier
                    .copies()
                    .iter()
                    .any(|copy| parts.delays(&copy.record))
                || !link.ready_channels.is_empty()
                || link.ext.deletions.is_some_and(|sync| sync.is_due);
            // V9.13: a copy must not overtake the delivery of the same message.
            if !is_busy && sync.is_none_or(ChannelSync::is_up_to_date) {
                let start = batch.frames.len();
                supplier.write_answer(cx, batch);
                parts.divert(cx, channel, batch, start);
            }
        }
    }
}

impl ChannelSync {
    /// Whether a channel that is not queued on its link has nothing more to send.
    fn is_up_to_date(&self) -> bool {
        match self.state {
            SyncState::JoinPending
            | SyncState::AwaitJoinReply
            | SyncState::Serving { owed: 1.., .. } => false,
            SyncState::Joined { .. } | SyncState::Serving { .. } => {
                self.ext.source != Source::Archive
            }
            SyncState::Refused { .. } => true,
        }
    }
}

pub(crate) fn kept(cx: &Context, channel: &str) -> Option<Retention> {
    cx.config.retentions()?.kept(channel)
}

/// Passes a query to the own archive.
fn request(cx: &mut Context, conn: ConnId, channel: &Name, query: Query) -> FetchId {
    cx.ext.archive.repair_requests += 1;
    let mut fetch = Fetch::with_purpose(
        Purpose::Repair(conn, cx.ext.archive.repair_requests),
        channel.clone(),
    );
    fetch.expired_before = cx.expired_before(kept(cx, channel));
    fetch.repair = Some(Box::new(query));
    let id = fetch.id;
    cx.emit_history(Output::Fetch(Box::new(fetch)));
    id
}
