//! One channel at a server without peering.

use alloc::vec::Vec;
use core::time::Duration;

use super::catch_up::{CatchingUp, QUEUE_BYTES, QUEUE_MESSAGES};
use super::loop_guard::LoopGuard;
use crate::client::{Client, ClientConfig};
use crate::context::{Context, Deadline};
use crate::ext::ids::BridgedChannelId;
use crate::types::{ConnId, Entry, Frame, Instant, Name, Seed, Violation};

#[derive(Clone, Debug)]
pub(super) struct BridgedChannel {
    pub(super) client: Client,
    /// The connection's ids at the node and at the client.
    pub(super) conn: Option<(ConnId, ConnId)>,
    /// Whether anything has arrived on the connection.
    pub(super) has_received: bool,
    sync: CatchUpStage,
    pub(super) loop_guard: LoopGuard,
    /// The channel is unused. It is closed at this time (B1.2).
    pub(super) close_at: Option<Instant>,
    /// Whether it waits for other dials of the same bridge to end.
    pub(super) is_dial_queued: bool,
    pub(super) timer_at: Option<Instant>,
    /// The client gets no timeout before this time.
    postponed_to: Option<Instant>,
}

/// Progress of the comparison of the two histories (B1.6, B1.7).
#[derive(Clone, Debug)]
enum CatchUpStage {
    /// No connection yet. Accepted messages are in the local history.
    NeverConnected,
    /// The first replay is arriving.
    CatchingUp(CatchingUp),
    /// Messages are sent as soon as they are accepted.
    Synced,
}

/// What happens to a message for the other server.
pub(super) enum Deferral {
    SendNow,
    Deferred,
    /// There is no room for it.
    Dropped,
}

impl BridgedChannel {
    pub(super) fn new(cx: &Context, channel: &Name, seed: &Seed) -> Result<Self, Violation> {
        let uid: Name = alloc::format!("{}", cx.node_id).into();
        let config = ClientConfig {
            key: cx.config.key.clone(),
            patient: true,
            keep_alive: true,
            skip_rejected: true,
            queue_messages: QUEUE_MESSAGES,
            queue_bytes: QUEUE_BYTES,
            remember: REMEMBERED_FRAMES,
            ..ClientConfig::new(uid, channel.clone())
        };
        let mut client = Client::new(config, seed)?;
        client.is_bridge = true;
        Ok(Self {
            client,
            conn: None,
            has_received: false,
            sync: CatchUpStage::NeverConnected,
            loop_guard: LoopGuard::default(),
            close_at: None,
            is_dial_queued: false,
            timer_at: None,
            postponed_to: None,
        })
    }

    /// Says whether the server marks the end of the next replay.
    pub(super) fn expect_marker(&mut self, is_marked: bool) {
        let limit = if is_marked { MARKER_WAIT } else { REPLAY_MAX };
        self.client.expect_marker(is_marked, limit);
    }

    pub(super) fn arm_timer(&mut self, cx: &mut Context, (bridge, group): BridgedChannelId) {
        let client = self.client.next_timeout().filter(|_| !self.is_dial_queued);
        let client = client.map(|due| self.postponed_to.map_or(due, |later| due.max(later)));
        let due = [client, self.close_at].into_iter().flatten().min();
        // A timer that is due early does no harm: it is armed again.
        if !matches!((self.timer_at, due), (Some(armed), Some(due)) if armed <= due) {
            let timer = Deadline::Bridge(bridge, group);
            cx.out.timers.reset(&mut self.timer_at, due, timer);
        }
    }

    /// Postpones a timer that fires long after it was `due`, but only once.
    ///
    /// The process was probably suspended, and the server's replay may be waiting in the socket. The
    /// client would take the silence for the end of the replay, and all of it for new messages.
    pub(super) fn postpone_if_late(&mut self, due: Option<Instant>, now: Instant) -> bool {
        let is_late = due.is_some_and(|due| due + LATE <= now) && due != self.postponed_to;
        let postpones = is_late && self.conn.is_some();
        self.postponed_to = postpones.then(|| now + LATE);
        postpones
    }

    pub(super) fn client_is_due(&self, now: Instant) -> bool {
        self.client.next_timeout().is_some_and(|at| at <= now)
    }

    /// Whether a connection has nothing left to send, or there is no connection.
    pub(super) fn is_idle(&self) -> bool {
        let catching_up = matches!(self.sync, CatchUpStage::CatchingUp(_));
        self.conn.is_none() || !catching_up && self.client.unconfirmed() == 0
    }

    /// Starts the comparison with the local history when the first connection opens.
    pub(super) fn begin_catch_up<'a>(
        &mut self,
        history: impl Iterator<Item = &'a Entry>,
        bridge: &Name,
        digest_key: &[u8; 16],
    ) {
        if let CatchUpStage::NeverConnected = self.sync {
            let channel = &self.client.config().channel;
            let comparison = CatchingUp::new(history, channel, bridge, digest_key);
            self.sync = CatchUpStage::CatchingUp(comparison);
        }
    }

    /// Whether this is the uid of the node's own session there.
    pub(super) fn is_own(&self, uid: &Name) -> bool {
        self.client.config().uid == *uid
    }

    /// Whether a replayed message is also in the local history.
    pub(super) fn is_in_both_histories(&mut self, digest: u64) -> bool {
        match &mut self.sync {
            CatchUpStage::CatchingUp(comparison) => comparison.match_local(digest),
            CatchUpStage::NeverConnected | CatchUpStage::Synced => false,
        }
    }

    /// Whether to send a newly accepted message now, or after the comparison of the histories.
    pub(super) fn defer(&mut self, frame: &Frame) -> Deferral {
        match &mut self.sync {
            CatchUpStage::NeverConnected => Deferral::Deferred, // It is in the history.
            CatchUpStage::CatchingUp(comparison) => match comparison.defer(frame) {
                true => Deferral::Deferred,
                false => Deferral::Dropped,
            },
            CatchUpStage::Synced => Deferral::SendNow,
        }
    }

    /// Ends the comparison after the first replay. Returns the messages to send.
    pub(super) fn end_catch_up(&mut self) -> Vec<Frame> {
        match core::mem::replace(&mut self.sync, CatchUpStage::Synced) {
            CatchUpStage::CatchingUp(comparison) => comparison.missing(),
            CatchUpStage::NeverConnected | CatchUpStage::Synced => Vec::new(),
        }
    }
}

/// An unmarked replay that never pauses ends after this time.
const REPLAY_MAX: Duration = Duration::from_secs(60);

/// Limit on the wait for a marker. Pings detect a server that has stopped much earlier, so only a
/// server that omits its marker reaches the limit.
const MARKER_WAIT: Duration = Duration::from_secs(10 * 60);

/// A timer is late after this time, and is then postponed by the same time.
const LATE: Duration = Duration::from_secs(1);

/// Number of the server's messages that are recognised in a replay. It exceeds the history limit of
/// most servers.
const REMEMBERED_FRAMES: usize = 4096;
