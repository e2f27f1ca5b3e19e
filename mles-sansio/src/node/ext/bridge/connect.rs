//! Dials and connections of bridges (spec: B1.1, B1.2, B1.10, B1.11).

use alloc::vec::Vec;
use core::time::Duration;

use super::Bridges;
use crate::api::{BridgeTrouble, CloseReason, DialFault, Notice, Output};
use crate::client::{ClientInput, ClientOutput, Goodbye};
use crate::context::Context;
use crate::ext::ids::BridgedChannelId;
use crate::types::{ConnId, DialId};

impl Bridges {
    pub(crate) fn handle_timer(&mut self, cx: &mut Context, key: BridgedChannelId) {
        let has_to_queue = self.has_to_queue_dial(key);
        let bridge = self.bridge_mut(key);
        let Some(bridged) = bridge.channels.get_mut(&key.1) else {
            return;
        };
        let due = bridged.timer_at.take();
        if bridged.postpone_if_late(due, cx.now.mono) {
            return bridged.arm_timer(cx, key);
        }
        if bridged.close_at.is_some_and(|until| until <= cx.now.mono) {
            if bridged.is_idle() {
                return self.close_channel(cx, key);
            }
            bridged.close_at = Some(cx.now.mono + DRAIN_RETRY);
        }
        if bridged.conn.is_none() && has_to_queue && bridged.client_is_due(cx.now.mono) {
            if !bridged.is_dial_queued {
                bridged.is_dial_queued = true;
                bridge.dial_queue.push_back(key.1);
            }
            return bridged.arm_timer(cx, key);
        }
        bridged.is_dial_queued = false;
        self.drive_client(cx, key, ClientInput::Timeout);
    }

    /// Whether other channels use all the dials that the bridge may have at a time.
    fn has_to_queue_dial(&self, key: BridgedChannelId) -> bool {
        let mut dialing = self.dials.values().map(|(key, _)| *key);
        let of_bridge = dialing.clone().filter(|(bridge, _)| *bridge == key.0);
        of_bridge.count() >= DIALS_MAX && !dialing.any(|other| other == key)
    }

    pub(super) fn dial(&mut self, cx: &mut Context, key: BridgedChannelId, conn: ConnId) {
        let (bridge, dial) = (key.0, DialId(self.next_dial));
        self.next_dial += 1;
        self.dials.insert(dial, (key, conn));
        cx.out.emit(Output::DialBridge { bridge, dial });
    }

    /// A dial of this channel ended, so the first channel in the queue of its bridge may dial.
    pub(super) fn start_queued_dial(&mut self, cx: &mut Context, key: BridgedChannelId) {
        let bridge = self.bridge_mut(key);
        while let Some(group) = bridge.dial_queue.pop_front() {
            if let Some(bridged) = bridge.channels.get_mut(&group)
                && core::mem::take(&mut bridged.is_dial_queued)
            {
                return bridged.arm_timer(cx, (key.0, group));
            }
        }
    }

    pub(super) fn abandon_dial(&mut self, cx: &mut Context, key: BridgedChannelId) {
        if let Some((&dial, _)) = self.dials.iter().find(|(_, (it, _))| *it == key) {
            self.end_dial(cx, dial);
            self.report(cx, key, BridgeTrouble::Dial(DialFault::Unreachable));
        }
    }

    pub(crate) fn handle_opened(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        dial: DialId,
        marks_live: bool,
    ) {
        let Some((key, client_conn)) = self.end_dial(cx, dial) else {
            return cx.out.close(conn, CloseReason::Unneeded);
        };
        let bridge = &mut self.bridges[key.0.0 as usize];
        let bridged = bridge.channels.get_mut(&key.1);
        let (Some(bridged), Some(channel)) = (bridged, cx.channels.get(key.1)) else {
            return;
        };
        bridged.conn = Some((conn, client_conn));
        bridged.has_received = false;
        bridged.expect_marker(marks_live); // B1.11
        let history = channel.history.iter().map(|record| &record.entry);
        bridged.begin_catch_up(history, &bridge.name, &self.digest_key);
        bridge.connections += 1;
        let first = bridge.connections == 1;
        // Only a message from the server will show whether it accepts this node.
        let refused_silently = bridge.reported_trouble == Some(CLOSED_WITHOUT_REASON);
        let recovered = !refused_silently && bridge.reported_trouble.take().is_some();
        self.conns.insert(conn, (key, client_conn));
        cx.out.emit(Output::Resume { conn, link: false });
        if !refused_silently && (first || recovered) {
            cx.out.notice(Notice::Bridged { bridge: key.0 });
        }
        let opened = ClientInput::Opened {
            conn: client_conn,
            features: None,
        };
        let mut outputs = Vec::from_iter(bridged.client.step(cx.now, opened)).into_iter();
        // The first output sends the header. All other frames are queued after it.
        if let Some(ClientOutput::Send { frame, .. }) = outputs.next() {
            let frames = frame.into();
            cx.out.emit(Output::Send { conn, frames });
        }
        self.execute_client_outputs(cx, key, outputs);
    }

    pub(crate) fn handle_dial_failure(&mut self, cx: &mut Context, dial: DialId, why: DialFault) {
        let Some((key, conn)) = self.end_dial(cx, dial) else {
            return;
        };
        self.report(cx, key, BridgeTrouble::Dial(why));
        let failed = ClientInput::Failed {
            conn,
            lasting: false,
            retry_after: None,
        };
        self.drive_client(cx, key, failed);
    }

    /// Ends a dial. Returns the channel, and the client's id of the connection; `None` if the dial
    /// was abandoned.
    fn end_dial(&mut self, cx: &mut Context, dial: DialId) -> Option<(BridgedChannelId, ConnId)> {
        let (key, conn) = self.dials.remove(&dial)?;
        self.start_queued_dial(cx, key);
        Some((key, conn))
    }

    /// A connection ended, closed by either end.
    pub(super) fn handle_closed(&mut self, cx: &mut Context, conn: ConnId, how: Goodbye) {
        let Some((key, conn)) = self.conns.remove(&conn) else {
            return;
        };
        let bridge = self.bridge_mut(key);
        let Some(bridged) = bridge.channels.get_mut(&key.1) else {
            return;
        };
        bridged.conn = None;
        let refused = how == Goodbye::Close(1005) && !bridged.has_received;
        bridge.connections -= 1;
        if bridge.connections == 0 && bridge.reported_trouble != Some(CLOSED_WITHOUT_REASON) {
            cx.out.notice(Notice::Unbridged { bridge: key.0 });
        }
        if refused {
            self.report(cx, key, CLOSED_WITHOUT_REASON);
        }
        self.drive_client(cx, key, ClientInput::Closed { conn, how });
    }

    /// The first message on a connection shows that the server accepts this node.
    pub(super) fn handle_first_message(&mut self, cx: &mut Context, key: BridgedChannelId) {
        let bridge = self.bridge_mut(key);
        if bridge.reported_trouble == Some(CLOSED_WITHOUT_REASON) {
            bridge.reported_trouble = None;
            cx.out.notice(Notice::Bridged { bridge: key.0 });
        }
    }
}

/// The server closed a connection without a reason before anything arrived. Some servers refuse
/// clients that way, after a while.
const CLOSED_WITHOUT_REASON: BridgeTrouble = BridgeTrouble::Refused(1005);

/// Limit on simultaneous dials per bridge.
const DIALS_MAX: usize = 4;

/// An unused channel with unconfirmed messages is checked again after this time.
const DRAIN_RETRY: Duration = Duration::from_secs(1);
