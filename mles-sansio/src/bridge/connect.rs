//! Dials and connections of bridges (spec: B1.1, B1.2, B1.10).

use core::time::Duration;

use super::Bridges;
use crate::api::{
    Action, BridgeId, BridgeTrouble, BridgedChannelId, Closing, ConnId, DialFault, DialId, Notice,
    Timer,
};
use crate::client::{ClientEvent, Goodbye};
use crate::context::Context;

impl Bridges {
    pub(crate) fn handle_timer(&mut self, cx: &mut Context, key: BridgedChannelId) {
        let bridge = self.bridge_mut(key);
        let dials_exhausted = bridge.dialing >= DIALS_MAX;
        let Some(bridged) = bridge.channels.get_mut(&key.1) else {
            return;
        };
        bridged.timer_at = None;
        if bridged.close_at.is_some_and(|until| until <= cx.now.mono) {
            if bridged.is_idle() {
                return self.close_channel(cx, key);
            }
            bridged.close_at = Some(cx.now.mono + DRAIN_RETRY);
        }
        let dials = bridged.conn.is_none() && bridged.dialing.is_none();
        if dials && dials_exhausted && bridged.client_is_due(cx.now.mono) {
            if !bridged.is_dial_queued {
                bridged.is_dial_queued = true;
                bridge.dial_queue.push_back(key.1);
            }
            return self.arm_timer(cx, key);
        }
        bridged.is_dial_queued = false;
        self.drive_client(cx, key, ClientEvent::Timeout);
    }

    pub(super) fn arm_timer(&mut self, cx: &mut Context, key: BridgedChannelId) {
        let Some(bridged) = self.channel_mut(key) else {
            return;
        };
        let timer = Timer::Bridge(key.0, key.1);
        let due = bridged.next_timeout();
        // A timer that is due early does no harm: it is armed again.
        if !matches!((bridged.timer_at, due), (Some(armed), Some(due)) if armed <= due) {
            cx.out.timers.reset(&mut bridged.timer_at, due, timer);
        }
    }

    pub(super) fn dial(&mut self, cx: &mut Context, key: BridgedChannelId, conn: ConnId) {
        let dial = DialId(self.next_dial);
        self.next_dial += 1;
        let bridge = self.bridge_mut(key);
        if let Some(bridged) = bridge.channels.get_mut(&key.1) {
            bridged.dialing = Some(dial);
            bridge.dialing += 1;
            self.dials.insert(dial, (key, conn));
            let bridge = key.0;
            cx.out.emit(Action::DialBridge { bridge, dial });
        }
    }

    /// A dial ended, so the first channel in the queue may dial.
    pub(super) fn start_queued_dial(&mut self, cx: &mut Context, id: BridgeId) {
        while let Some(bridge) = self.bridges.get_mut(id.0 as usize)
            && let Some(group) = bridge.dial_queue.pop_front()
        {
            if let Some(bridged) = bridge.channels.get_mut(&group)
                && core::mem::take(&mut bridged.is_dial_queued)
            {
                return self.arm_timer(cx, (id, group));
            }
        }
    }

    pub(super) fn abandon_dial(&mut self, cx: &mut Context, key: BridgedChannelId) {
        let bridge = self.bridge_mut(key);
        if let Some(bridged) = bridge.channels.get_mut(&key.1)
            && bridged.dialing.take().is_some()
        {
            bridge.dialing -= 1;
            self.start_queued_dial(cx, key.0);
            self.report(cx, key, BridgeTrouble::Dial(DialFault::Unreachable));
        }
    }

    pub(crate) fn handle_opened(&mut self, cx: &mut Context, conn: ConnId, dial: DialId) {
        let Some((key, client_conn)) = self.take_answered_dial(cx, dial) else {
            return cx.out.close(conn, Closing::Unneeded);
        };
        let digest_key = self.digest_key;
        let Some(channel) = cx.channels.get(key.1) else {
            return;
        };
        let bridge = self.bridge_mut(key);
        let Some(bridged) = bridge.channels.get_mut(&key.1) else {
            return;
        };
        bridged.conn = Some((conn, client_conn));
        bridged.has_received = false;
        bridged.begin_catch_up(channel.history.iter(), &bridge.name, &digest_key);
        bridge.connections += 1;
        let first = bridge.connections == 1;
        // Only a message from the server will show whether it accepts this node.
        let refused_silently = bridge.reported_trouble == Some(CLOSED_WITHOUT_REASON);
        let recovered = !refused_silently && bridge.reported_trouble.take().is_some();
        self.conns.insert(conn, (key, client_conn));
        cx.out.emit(Action::Resume { conn, link: false });
        if !refused_silently && (first || recovered) {
            cx.out.notice(Notice::Bridged { bridge: key.0 });
        }
        self.drive_client(cx, key, ClientEvent::Opened { conn: client_conn });
    }

    pub(crate) fn handle_dial_failure(&mut self, cx: &mut Context, dial: DialId, why: DialFault) {
        let Some((key, conn)) = self.take_answered_dial(cx, dial) else {
            return;
        };
        self.report(cx, key, BridgeTrouble::Dial(why));
        let lasting = false;
        self.drive_client(cx, key, ClientEvent::Failed { conn, lasting });
    }

    /// Ends a dial. Returns the channel, and the client's id of the connection; `None` if the dial
    /// was abandoned.
    pub(super) fn take_answered_dial(
        &mut self,
        cx: &mut Context,
        dial: DialId,
    ) -> Option<(BridgedChannelId, ConnId)> {
        let (key, conn) = self.dials.remove(&dial)?;
        let bridge = self.bridge_mut(key);
        let bridged = bridge.channels.get_mut(&key.1)?;
        if bridged.dialing != Some(dial) {
            return None;
        }
        bridged.dialing = None;
        bridge.dialing -= 1;
        self.start_queued_dial(cx, key.0);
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
        self.drive_client(cx, key, ClientEvent::Closed { conn, how });
    }

    /// A sign of life arrived. The server's pings show how often to expect them. A pong shows that
    /// it answers pings, so the client starts to send some (B1.3).
    pub(super) fn handle_sign_of_life(
        &mut self,
        cx: &mut Context,
        key: BridgedChannelId,
        pong: bool,
    ) {
        let Some(bridged) = self.channel_mut(key) else {
            return;
        };
        if pong {
            let actions = bridged.handle_pong(cx.now);
            self.execute_client_actions(cx, key, actions, false);
        } else {
            bridged.client.seems_pinged(cx.now);
            self.arm_timer(cx, key);
        }
    }

    pub(super) fn record_message(&mut self, cx: &mut Context, key: BridgedChannelId) {
        let bridge = self.bridge_mut(key);
        let bridged = bridge.channels.get_mut(&key.1);
        let first = bridged.is_some_and(|it| it.record_received(cx.now));
        if first && bridge.reported_trouble == Some(CLOSED_WITHOUT_REASON) {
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
