//! Bridges: a server without peering sees this node as one more client on each channel
//! (spec/bridges.md).
//!
//! | module | topic |
//! |---|---|
//! | `channel` | one channel at one such server: a [`Client`](crate::client::Client) and the state of the first replay |
//! | `interest` | which channels are bridged |
//! | `connect` | dials, connections and how they end |
//! | `messages` | messages in both directions |
//! | `catch_up` | the comparison of two histories |
//! | `loop_guard` | messages that come again and again |

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::vec::Vec;
use core::hash::{Hash, Hasher};

use crate::api::{BridgeTrouble, CloseReason, Ending, Notice};
use crate::client::{ClientInput, Goodbye};
use crate::context::{ConnEvent, Context};
use crate::ext::ids::BridgedChannelId;
use crate::types::{BridgeId, ConnId, DialId, Frame, GroupId, Name, Seed};

mod catch_up;
mod channel;
mod connect;
mod interest;
mod loop_guard;
mod messages;

use channel::BridgedChannel;

#[derive(Clone, Debug, Default)]
pub(crate) struct Bridges {
    /// Secret, so that nobody can construct two messages with the same digest.
    digest_key: [u8; 16],
    bridges: Vec<Bridge>,
    /// Open connections, with the id that the client has for each.
    conns: BTreeMap<ConnId, (BridgedChannelId, ConnId)>,
    /// Messages that the node has not taken yet.
    arrived: VecDeque<Message>,
    /// Dials that are neither answered nor abandoned, with the client's id of the connection.
    dials: BTreeMap<DialId, (BridgedChannelId, ConnId)>,
    next_dial: u64,
    /// Number of bridged channels created so far. It selects the seed of the next one.
    channels_created: u64,
    /// Channels whose use may have changed.
    rechecks: BTreeSet<GroupId>,
    /// Channels with a message of a caller, until they are bridged (Q3.4).
    wanted_once: BTreeSet<GroupId>,
    /// Position of a recheck of all channels.
    scan: Option<GroupId>,
}

/// A message from another server.
#[derive(Clone, Debug)]
pub(crate) struct Message {
    pub(crate) from: BridgedChannelId,
    pub(crate) uid: Name,
    pub(crate) frame: Frame,
    digest: u64,
    is_announcement: bool,
    /// Whether it came after the replay.
    is_live: bool,
}

/// All that bridges know of the links of a channel.
#[derive(Clone, Copy)]
pub(crate) struct Demand {
    /// Whether a node below has joined the channel.
    pub(crate) below: bool,
    /// Whether the channel has the upstream's history, or can't get it.
    pub(crate) synced: bool,
}

#[derive(Clone, Debug)]
struct Bridge {
    /// Address of the server, which is the uid of messages from there (B1.5).
    name: Name,
    channels: BTreeMap<GroupId, BridgedChannel>,
    /// Channels in use that exceed the limit on bridged channels.
    over_limit: BTreeSet<GroupId>,
    /// Channels that wait for one of the current dials to end.
    dial_queue: VecDeque<GroupId>,
    connections: usize,
    /// The server rejected a message of this length, so messages of at least this length are not
    /// sent (B1.10).
    rejected_length: usize,
    /// The last reported problem.
    reported_trouble: Option<BridgeTrouble>,
}

impl Bridges {
    pub(crate) fn new(seed: &Seed, names: &[Name]) -> Self {
        let bridge = |name: &Name| Bridge {
            name: name.clone(),
            channels: BTreeMap::new(),
            over_limit: BTreeSet::new(),
            dial_queue: VecDeque::new(),
            connections: 0,
            rejected_length: usize::MAX,
            reported_trouble: None,
        };
        Self {
            digest_key: seed.bytes("bridge digest", 0),
            bridges: names.iter().map(bridge).collect(),
            ..Self::default()
        }
    }

    /// Handles an event of a connection. [`Self::next_message`] has the messages that it brought.
    pub(crate) fn handle(&mut self, cx: &mut Context, id: ConnId, input: ConnEvent) {
        let Some(&(key, conn)) = self.conns.get(&id) else {
            return;
        };
        let Some(bridged) = self.channel_mut(key) else {
            return;
        };
        match input {
            ConnEvent::Frame(frame) => {
                bridged
                    .client
                    .step(cx.now, ClientInput::Heard)
                    .for_each(drop);
                if !core::mem::replace(&mut bridged.has_received, true) {
                    self.handle_first_message(cx, key);
                }
                self.drive_client(cx, key, ClientInput::Frame { conn, frame });
            }
            // The server's pings show how often to expect a sign of life (B1.3).
            ConnEvent::Heard => {
                bridged.client.seems_pinged(cx.now);
                bridged.arm_timer(cx, key);
            }
            // The runtime also reports unsolicited pongs, to show that the server answers pings.
            // The client then starts to send some (B1.3).
            ConnEvent::Pong => {
                bridged.client.server_pongs();
                self.drive_client(cx, key, ClientInput::Pong { conn });
            }
            ConnEvent::Replayed => self.drive_client(cx, key, ClientInput::Written { conn }),
            ConnEvent::Overrun | ConnEvent::Drained => {}
            ConnEvent::Faulted(fault) => {
                self.report(cx, key, BridgeTrouble::Violated(fault.in_message()));
                cx.out.close_for_violation(id, fault.in_message());
                self.handle_closed(cx, id, Goodbye::Lost);
            }
            ConnEvent::Closed(Ending::CloseFrame(code)) => {
                self.handle_closed(cx, id, Goodbye::Close(code));
                cx.out.close(id, CloseReason::Answer);
            }
            ConnEvent::Closed(Ending::Lost) => self.handle_closed(cx, id, Goodbye::Lost),
        }
    }

    /// The use of a channel may have changed.
    pub(crate) fn recheck(&mut self, group: GroupId) {
        if !self.bridges.is_empty() {
            self.rechecks.insert(group);
        }
    }

    /// Bridges a channel, as if a member had joined and left.
    pub(crate) fn want_once(&mut self, group: GroupId) {
        if !self.bridges.is_empty() {
            self.wanted_once.insert(group);
        }
    }

    /// The use of all channels may have changed.
    pub(crate) fn recheck_all(&mut self) {
        if !self.bridges.is_empty() {
            self.scan = Some(GroupId(0));
        }
    }

    fn ids(&self) -> impl Iterator<Item = BridgeId> + use<> {
        (0..u32::try_from(self.bridges.len()).unwrap_or(u32::MAX)).map(BridgeId)
    }

    fn bridge_mut(&mut self, (bridge, _): BridgedChannelId) -> &mut Bridge {
        &mut self.bridges[bridge.0 as usize]
    }

    fn channel_mut(&mut self, key: BridgedChannelId) -> Option<&mut BridgedChannel> {
        self.bridge_mut(key).channels.get_mut(&key.1)
    }

    /// Reports a problem, if it differs from the last one reported.
    fn report(&mut self, cx: &mut Context, key: BridgedChannelId, trouble: BridgeTrouble) {
        // Other channels of the bridge may have no problem.
        if self.bridge_mut(key).reported_trouble.replace(trouble) != Some(trouble) {
            let bridge = key.0;
            cx.out.notice(Notice::BridgeTrouble { bridge, trouble });
        }
    }

    pub(crate) fn owns(&self, conn: ConnId) -> bool {
        self.conns.contains_key(&conn)
    }

    pub(crate) fn has_messages(&self) -> bool {
        !self.arrived.is_empty()
    }

    /// Whether [`recheck_channels`](Self::recheck_channels) has work.
    pub(crate) fn has_rechecks(&self) -> bool {
        !self.rechecks.is_empty() || self.scan.is_some()
    }

    pub(crate) fn connections(&self) -> usize {
        self.conns.len()
    }

    /// Hashes the connections, but not the state of their clients.
    pub(crate) fn hash<H: Hasher>(&self, state: &mut H) {
        self.conns.hash(state);
    }

    /// Panics if an invariant is violated. Returns the number of timers that have to be armed.
    #[cfg(debug_assertions)]
    pub(crate) fn check(&self) -> usize {
        assert!(self.arrived.is_empty(), "invariant 13: bridges");
        let (mut conns, mut timers) = (BTreeMap::new(), 0);
        for (bridge, id) in self.bridges.iter().zip(self.ids()) {
            let mut open = 0;
            for (group, bridged) in &bridge.channels {
                timers += usize::from(bridged.timer_at.is_some());
                let lost = bridged.is_dial_queued && !bridge.dial_queue.contains(group);
                assert!(!lost, "invariant 11: dial queue");
                if let Some((conn, client_conn)) = bridged.conn {
                    open += 1;
                    conns.insert(conn, ((id, *group), client_conn));
                }
            }
            assert_eq!(open, bridge.connections, "invariant 11: connections");
        }
        assert_eq!(conns, self.conns, "invariant 11");
        timers
    }
}

#[cfg(test)]
mod tests;
