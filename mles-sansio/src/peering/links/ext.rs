//! What the extensions add to links.

pub(super) mod catch_up;
pub(crate) mod counter;
pub(crate) mod history;
mod hooks;
pub(super) mod incoming;
mod losses;
pub(super) mod names;
mod offers;
mod outgoing;
pub(crate) mod parts;
pub(super) mod pause;
pub(super) mod repair;
pub(super) mod survey;

use catch_up::CatchUps;
use history::DeletionSync;
use names::NameSync;
use parts::{IncomingParts, OutgoingParts};
use pause::Pause;
use repair::Repair;

use alloc::boxed::Box;
use alloc::collections::BTreeMap;

use crate::channel::ext::Mark;
use crate::ext::wire::prefix_frame::Prefixes;
use crate::history::{Backlog, Copies, Deletion, Loss};
use crate::types::{ConnId, GroupId, NodeId};

pub(super) use counter::ext_control_frame;
pub(crate) use hooks::ext_offers;

pub(super) use crate::wire::ext::Start;

/// The index of the current channel's largest payload in a batch.
pub(super) type LargestPayload = Option<usize>;

#[derive(Clone, Debug, Default)]
pub(crate) struct State {
    /// The prefixes that this node needs from its upstream, for itself and the nodes below (Z5.2).
    pub(super) prefixes: Prefixes,
    /// Whether a node below has asked for a prefix.
    pub(crate) is_asked_for_names: bool,
    /// Whether a survey has failed since the surveys were last repeated.
    pub(super) has_failed_survey: bool,
    pub(super) backlog: Backlog,
    pub(super) former_peers: repair::FormerPeers,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct LinkState {
    /// Present if both ends share their counter, and do not compare their clocks (V8.5).
    pub(crate) counter: Option<counter::SharedCounter>,
    /// Present if the link carries deletions and losses (V5.1).
    pub(crate) deletions: Option<DeletionSync>,
    /// Present if the link carries the names of channels (Z5.1).
    pub(crate) names: Option<NameSync>,
    /// Present if the archives of both ends repair each other (V9.1).
    pub(crate) repair: Option<Box<Repair>>,
    pub(crate) catch_ups: CatchUps,
    pub(crate) pause: Pause,
    pub(crate) outgoing_parts: OutgoingParts,
    pub(crate) incoming_parts: IncomingParts,
}

#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct ChannelState {
    /// Losses that the other end has not been told of. The flag marks those that matter only if it
    /// has earlier messages of the origin (V5.3).
    pub(crate) losses: BTreeMap<NodeId, (Mark, bool)>,
    /// The time from which the other end wants archived messages (V5.6).
    pub(crate) peer_start: Option<u64>,
    pub(crate) source: Source,
}

/// Where the next messages for the link come from (V5.7).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) enum Source {
    #[default]
    Window,
    Archive,
    /// The archive has failed, so the noted losses are reported.
    FailedArchive,
}

/// What the extensions of the node have to know.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Effect {
    /// The channel may have got its first user, here or below, or lost its last one.
    UseChanged(GroupId),

    /// The upstream has named the channels of all prefixes, or can't do that.
    NamesSettled,
    LinkOpened,
    LinkLost,
    /// The upstream of this replica requires keys.
    UpstreamClosed,
    /// A deletion has arrived on this link.
    Deletion(ConnId, Box<Deletion>),
    /// This link cannot supply messages of a channel.
    Hole(ConnId, GroupId, Box<Loss>),
    /// The archive of this link has supplied what the own archive lacks.
    Copies(ConnId, Box<Copies>),
}
