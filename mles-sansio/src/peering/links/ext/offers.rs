//! Which extensions a link carries: those that both handshakes announce (spec: V5.1, V9.1, V10.1, Z5.1).

use super::counter::SharedCounter;
use super::history::DeletionSync;
use super::parts::OutgoingParts;
use crate::context::Context;
use crate::ext::wire::history_frame::HistoryFrame;
use crate::ext::wire::prefix_frame::PrefixFrame;
use crate::ext::wire::repair_frame::RepairFrame;
use crate::peering::links::Links;
use crate::peering::links::link::Link;
use crate::types::{ConnId, Frame, Violation};
use crate::wire::ext::Offers;

impl Offers {
    pub(crate) fn of_node(cx: &Context) -> Self {
        let history = cx.config.archive.is_some() && !cx.config.peering.open; // V5.1
        let mut offers = Self {
            history,
            prefixes: history,
            counter: history.then(|| cx.ext.clock.counter()),
            ..Self::default()
        };
        if !history {
            return offers;
        }
        // V9.1
        if cx.ext.archive.repairs {
            offers.repair = true;
            offers.replica = cx
                .ext
                .archive
                .profile
                .as_ref()
                .map(|_| cx.ext.archive.is_replica);
        }
        offers
    }
}

impl Links {
    /// `peer` is what the other end has announced.
    pub(crate) fn ext_open(&mut self, cx: &mut Context, link: &mut Link, peer: Offers) {
        let own = Offers::of_node(cx);
        let counter = own.counter.and(peer.counter);
        let lead = counter
            .unwrap_or(link.peer_clock)
            .saturating_sub(cx.ext.clock.counter());
        cx.ext.archive.peer_lead = cx.ext.archive.peer_lead.max(lead);
        link.ext.counter = counter.map(|counter| SharedCounter::new(cx, counter));
        cx.ext_raise_counter(counter.unwrap_or(0)); // V8.5

        let shares_history = own.history && peer.history;
        *cx.ext.archive.links_report_losses.get_or_insert(true) &= shares_history;
        link.ext.deletions = shares_history.then(|| DeletionSync::new(cx));
        link.ext.names = (own.prefixes && peer.prefixes).then(Default::default);
        if shares_history && own.repair && peer.repair {
            // Both ends must know of replicas, and one must be a replica (V10.1).
            let peer_is_replica = peer
                .replica
                .filter(|peer| own.replica.is_some_and(|own| own || *peer));
            link.ext.repair = Some(self.open_repair(cx, link.node_id, peer_is_replica));
            link.ext.outgoing_parts = OutgoingParts::new(cx, peer_is_replica.is_some());
        }
    }

    /// Handles a frame that is valid only if both handshakes have announced its extension.
    ///
    /// Returns whether an extension knows the frame.
    pub(crate) fn ext_handle_unknown_frame(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        frame: &Frame,
    ) -> Result<bool, Violation> {
        let Some(link) = self.by_conn.get(&conn) else {
            return Ok(true);
        };
        let check = |sender| {
            (sender == link.node_id)
                .then_some(())
                .ok_or(Violation::LinkUid)
        };
        let history = HistoryFrame::parse(frame).filter(|_| link.ext.deletions.is_some()); // V5.1
        if let Some((sender, parsed)) = history {
            check(sender)?;
            self.handle_history_frame(cx, conn, parsed);
            return Ok(true);
        }
        if let Some((sender, parsed)) = link
            .ext
            .repair
            .as_ref()
            .and_then(|_| RepairFrame::parse(frame))
        {
            check(sender)?;
            return self.handle_repair_frame(cx, conn, parsed).map(|()| true);
        }
        let parsed = PrefixFrame::parse(frame).filter(|_| link.ext.names.is_some()); // Z5.1
        let Some((sender, parsed)) = parsed else {
            return Ok(false);
        };
        check(sender)?;
        self.handle_prefix_frame(cx, conn, parsed).map(|()| true)
    }
}
