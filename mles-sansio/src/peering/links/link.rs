//! State of a link between this node and another (spec: F1, R1, G1).

use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;

use super::channel_sync::ChannelSync;
use super::ext;
use crate::context::Context;
use crate::types::limits::AHEAD_MAX;
use crate::types::{GroupId, Instant, Name, NodeId, Now, PeerId, Source};
use crate::wire::link_frame::Label;

#[derive(Clone, Debug)]
pub(crate) struct Link {
    /// The node at the other end.
    pub(crate) node_id: NodeId,
    /// The peer that this node dialed. `None` if the other end dialed, or the link was turned
    /// since.
    pub(crate) dialed_peer: Option<PeerId>,
    /// The peer that this node dialed, even if the link was turned since.
    pub(crate) peer_in_notices: Option<PeerId>,
    /// For notices: the remote address.
    pub(crate) source: Source,
    /// For notices: messages received on joined channels, and messages sent.
    pub(crate) received: u64,
    pub(crate) sent: u64,
    /// The largest payload that the other end accepts, in bytes.
    pub(crate) max_payload: u64,
    /// The other end's wall clock at `clocks_read_at`, in microseconds since 1970.
    pub(crate) peer_clock: u64,
    /// This node's wall clock when the link opened.
    pub(crate) own_clock: u64,
    pub(crate) clocks_read_at: Instant,
    /// The nodes above the other end, root first. Only for the upstream.
    pub(crate) path: Vec<NodeId>,
    pub(crate) opened_at: Instant,
    pub(crate) last_heard: Instant,
    /// When the other end was pinged because it may be dead (R1.6).
    pub(crate) suspected_at: Option<Instant>,
    pub(crate) keep_alive_at: Instant,
    /// When the answer to this node's turn is due (G1.7). `None` if no turn is unanswered.
    pub(crate) turn_deadline: Option<Instant>,
    /// The label of a message whose payload is the next frame.
    pub(crate) awaited_payload: Option<Label>,
    /// Channels that are joined on the link, or will be.
    pub(crate) channels: BTreeMap<GroupId, ChannelSync>,
    /// Queue of the channels that may have something to send, each once. The key is in the
    /// channel's `queue_position`.
    pub(crate) ready_channels: BTreeMap<u64, GroupId>,
    /// Frames that precede those of channels.
    pub(crate) control_queue: VecDeque<Control>,
    /// Cost of `control_queue`, in bytes.
    pub(crate) control_bytes: u64,
    /// Position of the scan for channels to join (C1.3). `None` when it is complete.
    pub(crate) scan: Option<(JoinScan, GroupId)>,
    /// Whether the socket has not accepted the last batch yet. The next one waits for that.
    pub(crate) writing: bool,
    /// Cost of the entries that channels retain, in bytes.
    pub(crate) retained_bytes: u64,

    pub(crate) ext: ext::LinkState,
}

/// The two passes of the scan for channels to join on a new upstream link (C1.3).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum JoinScan {
    /// Channels in use.
    Wanted,
    /// Channels that only have history.
    HistoryOnly,
}

/// A frame that does not belong to a channel. It is composed when it is sent.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Control {
    /// This node's path.
    Path,
    /// This node has become the upper end; with its path (G1.4).
    Turn,
    /// Confirms that this node is the lower end (G1.5).
    ConfirmTurn,
    /// Refuses a join (C1.8).
    Refuse(Name),
    /// A frame of an extension.
    Ext,
}

impl Control {
    fn cost(&self) -> u64 {
        match self {
            Self::Path | Self::Turn | Self::ConfirmTurn | Self::Ext => CONTROL_COST,
            Self::Refuse(name) => CONTROL_COST + name.len() as u64,
        }
    }
}

impl Link {
    /// Queues a frame ahead of all channels.
    pub(crate) fn queue_control(&mut self, control: Control) {
        self.control_bytes += control.cost();
        self.control_queue.push_back(control);
    }

    /// Queues this node's path, unless a frame that will contain it is queued already.
    pub(crate) fn queue_path(&mut self) {
        if !matches!(
            self.control_queue.back(),
            Some(Control::Path | Control::Turn)
        ) {
            self.queue_control(Control::Path);
        }
    }

    /// The next frame that precedes those of channels.
    pub(crate) fn next_control(&mut self) -> Option<Control> {
        let control = self.control_queue.pop_front()?;
        self.control_bytes -= control.cost();
        Some(control)
    }

    /// Whether the other end causes more frames than it reads (C1.8).
    pub(crate) fn is_control_queue_full(&self) -> bool {
        self.control_bytes >= CONTROL_MAX
    }

    /// Whether this node's wall clock was set since a link opened that compares clocks (O1.7).
    pub(crate) fn was_clock_set(&self, now: Now) -> bool {
        let elapsed = now.mono.micros_since(self.opened_at);
        let expected = self.own_clock.saturating_add(elapsed);
        !self.ext_shares_counter() && expected.abs_diff(now.unix) > CLOCK_SKEW_MAX
    }

    /// The latest time stamp that may pass this link (F1.6).
    pub(crate) fn ts_max(&self, cx: &Context) -> u64 {
        self.ext_latest_position()
            .unwrap_or(cx.now.unix.saturating_add(AHEAD_MAX))
    }

    /// Queues a channel that may have something to send.
    pub(crate) fn queue_channel(&mut self, group: GroupId) {
        if let Some(sync) = self.channels.get_mut(&group)
            && sync.queue_position.is_none()
        {
            let last = self.ready_channels.last_key_value();
            let ticket = last.map_or(0, |(ticket, _)| ticket + 1);
            sync.queue_position = Some(ticket);
            self.ready_channels.insert(ticket, group);
        }
    }

    /// Removes the first channel from the queue.
    pub(crate) fn next_ready_channel(&mut self) -> Option<GroupId> {
        let (_, group) = self.ready_channels.pop_first()?;
        if let Some(sync) = self.channels.get_mut(&group) {
            sync.queue_position = None;
        }
        Some(group)
    }

    pub(crate) fn remove_channel(&mut self, group: GroupId) -> bool {
        let Some(sync) = self.channels.remove(&group) else {
            return false;
        };
        self.retained_bytes -= sync.retained_cost().min(self.retained_bytes);
        if let Some(ticket) = sync.queue_position {
            self.ready_channels.remove(&ticket);
        }
        self.ext_note_removal(group, &sync);
        true
    }

    /// Whether the other end has not confirmed a turn. Its frames are ignored until then (G1.4).
    pub(crate) fn is_turning(&self) -> bool {
        self.turn_deadline.is_some()
    }

    pub(crate) fn has_work(&self) -> bool {
        !self.control_queue.is_empty()
            || !self.ready_channels.is_empty()
            || self.scan.is_some()
            || self.ext_has_work()
    }
}

/// Limit on the difference between two wall clocks, in microseconds (O1.7).
pub(crate) const CLOCK_SKEW_MAX: u64 = 10 * 60 * 1_000_000;

/// Overhead of a queued frame, in bytes, besides a channel name.
const CONTROL_COST: u64 = 64;

/// Limit on the cost of `control_queue`, in bytes (C1.8).
const CONTROL_MAX: u64 = 4 << 20;
