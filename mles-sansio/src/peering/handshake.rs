//! Handshake of links. Both ends prove the peer key over the nonces of the connection (spec: O1).

use alloc::format;
use alloc::vec::Vec;

use super::links::ext;
use super::links::link::{CLOCK_SKEW_MAX, Link};
use super::{Dialed, PATH_MAX, Peering};
use crate::api::{CloseReason, Notice, Output, Trouble};
use crate::context::{Context, Deadline};
use crate::types::{ConnId, Frame, Nonces, PeerId, Source, Violation};
use crate::wire::auth;
use crate::wire::link_frame::{self, Handshake, LinkFrame};

/// The channel name in this node's handshakes. It joins nothing (O1.2).
const CHANNEL: &str = "mles";

impl Peering {
    /// Handles the handshake of a peer that dialed this node (O1.3).
    pub(crate) fn accept_handshake(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        peer_upgrade: Option<(Nonces, Source)>,
        frame: &Frame,
    ) {
        let (handshake, nonces, source) = match self.check_opening(cx, peer_upgrade, frame) {
            Ok(good) => good,
            Err(violation) => return cx.out.close_for_violation(conn, violation),
        };

        self.send_handshake(cx, conn, nonces, false);
        if handshake.probe {
            return cx.out.close(conn, CloseReason::Unneeded); // O1.10
        }

        // A node that dials again has lost its earlier link, even if this end has not noticed that.
        let upstream = self.links.upstream;
        let links = self.links.by_conn.iter();
        let stale: Vec<ConnId> = links
            .filter(|(id, link)| link.node_id == handshake.uid && upstream != Some(**id))
            .map(|(id, _)| *id)
            .collect();
        for stale in stale {
            self.close_for_violation(cx, stale, Violation::LinkReplaced); // O1.6
        }

        self.open_link(cx, conn, &handshake, None, source);
    }

    fn check_opening(
        &mut self,
        cx: &mut Context,
        peer_upgrade: Option<(Nonces, Source)>,
        frame: &Frame,
    ) -> Result<(Handshake, Nonces, Source), Violation> {
        if !cx.config.peering.takes_peers() {
            return Err(Violation::PeerRefused); // H4.3
        }
        let (nonces, source) = peer_upgrade.ok_or(Violation::PeerWithoutNonce)?; // O1.1
        let handshake = self.check_handshake(cx, nonces, frame)?;
        // R1.1: a link from a node above this one would close a ring.
        if self.path.contains(&handshake.uid) {
            // R1.6: a probe does not imply that the path is outdated.
            if !handshake.probe {
                self.suspect_upstream(cx); // R1.6
            }
            return Err(Violation::PeerLoop); // R1.1
        }
        let replaces = |link: &&Link| link.node_id == handshake.uid;
        let replaced = self.links.by_conn.values().filter(replaces).count();
        if !handshake.probe && self.links.by_conn.len() - replaced >= cx.config.peering.links {
            return Err(Violation::TooManyLinks); // O1.9
        }
        Ok((handshake, nonces, source))
    }

    /// The checks of both ends (O1.4, O1.7, R1.1, R1.7), in the order of O1.11.
    fn check_handshake(
        &self,
        cx: &Context,
        nonces: Nonces,
        frame: &Frame,
    ) -> Result<Handshake, Violation> {
        let Some(LinkFrame::Handshake(handshake)) = link_frame::parse(frame) else {
            return Err(Violation::LinkFrame);
        };
        let (uid, channel) = (format!("{}", handshake.uid), &handshake.channel);
        let key = cx.config.peering.key.as_ref();
        auth::check_link(&uid, channel, handshake.auth.as_ref(), key, nonces)?; // O1.4
        if handshake.uid == cx.node_id {
            return Err(Violation::PeerLoop);
        }
        let compares_clocks = !handshake.ext.ext_shares_counter(cx);
        if compares_clocks && handshake.ts.saturating_add(CLOCK_SKEW_MAX) < cx.now.unix {
            return Err(Violation::PeerClockBehind);
        }
        if compares_clocks && handshake.ts > cx.now.unix.saturating_add(CLOCK_SKEW_MAX) {
            return Err(Violation::PeerClockAhead);
        }
        if handshake.path.len() > PATH_MAX {
            return Err(Violation::PathTooLong);
        }
        Ok(handshake)
    }

    fn send_handshake(&self, cx: &mut Context, conn: ConnId, nonces: Nonces, probe: bool) {
        let uid = format!("{}", cx.node_id);
        let key = cx.config.peering.key.as_ref();
        let handshake = Handshake {
            uid: cx.node_id,
            channel: CHANNEL.into(),
            auth: Some(auth::link_auth(&uid, CHANNEL, key, nonces)),
            path: self.path.clone(),
            ts: cx.now.unix,
            max: cx.config.peering.max_payload,
            probe,
            ext: ext::ext_offers(cx, probe),
        };
        let frames = LinkFrame::Handshake(handshake).compose().into();
        cx.out.emit(Output::Send { conn, frames });
    }

    /// A dial succeeded: sends the handshake.
    pub(crate) fn start_handshake(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        peer: PeerId,
        nonces: Nonces,
        source: Source,
    ) {
        let Some(probe) = self.dialer.dial_opened(peer) else {
            return cx.out.close(conn, CloseReason::Unneeded);
        };
        let deadline = cx.now.mono + cx.config.peering.handshake_timeout;
        cx.out.timers.arm(deadline, Deadline::Header(conn)); // O1.8
        let probe = probe && self.links.has_upstream();
        self.dialed = Some(Dialed {
            conn,
            peer,
            nonces,
            source,
            probe,
            deadline,
        });
        self.send_handshake(cx, conn, nonces, probe);
    }

    /// Decides whether a dialed connection becomes the link to a new upstream (U1, G1).
    pub(super) fn handle_handshake_reply(
        &mut self,
        cx: &mut Context,
        dialed: Dialed,
        frame: &Frame,
    ) {
        let Dialed {
            conn, peer, probe, ..
        } = dialed;
        let handshake = match self.check_handshake(cx, dialed.nonces, frame) {
            Ok(handshake) => handshake,
            Err(violation) => {
                self.dialer
                    .report(&mut cx.out, peer, Trouble::Violated(violation));
                return self.close_for_violation(cx, conn, violation);
            }
        };

        // The peer may be the current upstream, under another address.
        let above = self.links.upstream_link().map(|link| link.node_id);
        if above == Some(handshake.uid) {
            if probe {
                // It has the same root, or will have it as soon as its path arrives.
                self.dialer.mark_same_tree(&mut self.situation(cx), peer);
                return self.close(cx, conn, CloseReason::Unneeded);
            }
            // The upstream has replaced the former link with this one (O1.6).
            if let Some(former) = self.links.upstream {
                self.close_for_violation(cx, former, Violation::LinkReplaced);
            }
        }

        // A link to a node below, or to another node of the own tree, would close a ring.
        let root = handshake.path.first().copied().unwrap_or(handshake.uid);
        let is_below = handshake.path.contains(&cx.node_id);
        let is_needed = self.needs_link(cx, handshake.uid, root);
        let is_wanted = is_needed && !is_below && self.dialer.is_listed(peer);
        if is_below || !is_needed && self.needs_no_merge(cx, root) {
            self.dialer.mark_same_tree(&mut self.situation(cx), peer);
        }

        // A probe only asks for the root. If it finds another tree, the node dials again for a link.
        if probe || !is_wanted {
            self.close(cx, conn, CloseReason::Unneeded);
            if is_wanted {
                self.dialer.dial_other_tree(&mut self.situation(cx), peer); // G1.2
            }
            return;
        }

        self.end_handshake(cx, conn);
        self.dialer.dial_succeeded(&mut self.situation(cx), peer);
        self.open_link(cx, conn, &handshake, Some(peer), dialed.source);
        if self.ext_turns_new_link(cx, handshake.uid) {
            self.turn_link(cx, conn);
            return self.dialer.schedule_probe(&mut self.situation(cx)); // G1.6
        }
        self.set_upstream(cx, conn);
    }

    /// Turns the connection into a link. The end that dialed is the lower one at first.
    fn open_link(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        handshake: &Handshake,
        peer: Option<PeerId>,
        source: Source,
    ) {
        let upstream = peer.is_some();
        let wake = cx.now.mono + cx.config.peering.ping_interval;
        cx.out.timers.arm(wake, Deadline::KeepAlive(conn));
        let mut link = Link {
            node_id: handshake.uid,
            dialed_peer: peer,
            peer_in_notices: peer,
            source,
            received: 0,
            sent: 0,
            max_payload: handshake.max,
            peer_clock: handshake.ts,
            own_clock: cx.now.unix,
            clocks_read_at: cx.now.mono,
            path: match upstream {
                true => handshake.path.clone(), // R1.5
                false => Vec::new(),
            },
            opened_at: cx.now.mono,
            last_heard: cx.now.mono,
            suspected_at: None,
            keep_alive_at: wake,
            turn_deadline: None,
            awaited_payload: None,
            channels: Default::default(),
            ready_channels: Default::default(),
            control_queue: Default::default(),
            control_bytes: 0,
            scan: None,
            writing: false,
            retained_bytes: 0,
            ext: Default::default(),
        };

        self.links.ext_open(cx, &mut link, handshake.ext);
        if link.has_work() {
            self.links.pending.insert(conn);
        }
        self.links.by_conn.insert(conn, link);
        self.links.ext_after_open();

        cx.out.stats.links_opened += 1;
        cx.out.emit(Output::Resume { conn, link: true });
        cx.out.notice(Notice::Linked {
            conn,
            node: handshake.uid,
            upstream,
            peer,
            source,
        });
    }
}
