//! What the extensions add to sessions.

pub(super) mod access;
pub(super) mod catch_up;
pub(super) mod device;
pub(super) mod direct;
pub(super) mod feed;
pub(super) mod feed_catch_up;
pub(super) mod feed_position;
pub(super) mod feed_replay;
pub(super) mod host;
pub(super) mod introspection;
pub(super) mod live_stubs;
mod member;
pub(super) mod moderation;
pub(super) mod notices;
pub(super) mod pacing;
pub(super) mod plan;
pub(super) mod private_channels;
pub(super) mod receipts;
mod refusals;
mod replay;
pub(super) mod reports;
pub(super) mod slowdown;
pub(super) mod watch;

use access::{Access, AwaitCheck, Permit};
use catch_up::{CatchUp, CatchUps};
use device::Device;
use direct::DirectMessages;
use feed::{Feed, Feeds};
use host::AwaitHost;
use moderation::Usage;
use pacing::{Held, Pacing};
use private_channels::PrivateChannels;
use receipts::{EndedSenders, Numbering};
use slowdown::Slowdown;

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use crate::api::{Config, Role};
use crate::context::{Context, Deadline};
use crate::types::{ConnId, GroupId, Source};

pub(super) use plan::Plan;

pub(super) use crate::ext::wire::extensions::Extensions;
pub(crate) use feed::{report_deletion_to_feeds, report_gap_to_feeds, send_to_feeds};

/// A feed has ended, and no longer holds these channels.
pub(crate) type Released = Vec<GroupId>;

/// A session gets archived messages before its replay (V4.3).
pub(super) type CatchingUp = Box<CatchUp>;

#[derive(Clone, Debug, Default)]
pub(crate) struct State {
    /// Sessions that the current event ended.
    pub(super) ended: Vec<ConnId>,

    pub(super) ended_senders: EndedSenders,
    /// Sessions whose message of the current event needs a storage report.
    pub(super) unreported: Vec<ConnId>,
    pub(super) access: Access,
    pub(super) catch_ups: CatchUps,
    /// The channels in which a stub waits for the archive.
    pub(super) lines: BTreeMap<GroupId, live_stubs::Line>,
    pub(super) slowdown: Slowdown,
    pub(super) held: Held,
    pub(super) feeds: Feeds,
    pub(super) direct: DirectMessages,
    pub(crate) private_channels: PrivateChannels,
}

#[derive(Clone, Debug, PartialEq, Hash)]
pub(super) struct JoinerState {
    pub(super) source: Source,
    pub(super) extensions: Extensions,
    /// If the node has rules, or the runtime admits clients.
    pub(super) permit: Option<Box<Permit>>,
}

#[derive(Clone, Debug)]
pub(crate) struct SessionState {
    pub(super) is_watcher: bool,
    /// Whether it is a watcher that gets no messages (Y2.1).
    pub(super) is_report: bool,
    /// Whether its client has not answered the notice of a refused message yet (E5.2).
    pub(super) is_rewinding: bool,
    /// If it may share its uid (Y1.2).
    pub(super) device: Option<Box<Device>>,
    /// If it is a feed. It is then a member of no channel, and `group` is that of its scope.
    pub(super) feed: Option<Box<Feed>>,
    /// The numbers of its messages, if it has a token (E3.1).
    pub(super) numbering: Option<Box<Numbering>>,
    /// If the node has rules, or the runtime admits clients.
    pub(super) permit: Option<Box<Permit>>,
    /// If it has a send rate.
    pub(super) pacing: Option<Box<Pacing>>,
    pub(super) usage: Usage,
}

/// What a valid header waits for.
#[derive(Clone, Debug)]
pub(super) enum Wait {
    /// The runtime's decision.
    Host(Box<AwaitHost>),
    /// Its turn to be checked against the rules (A4.5).
    Check(Box<AwaitCheck>),
}

impl Wait {
    pub(super) fn ext_cancel(self, cx: &mut Context, conn: ConnId) {
        if let Self::Host(waiting) = self {
            cx.out
                .timers
                .disarm(waiting.deadline, Deadline::Header(conn));
        }
    }
}

pub(super) fn ext_state(config: &Config) -> State {
    let mut state = State::default();
    if let Some(archive) = &config.archive {
        state.catch_ups.limit(archive.catch_up_bytes);
    }
    state
}

/// A header that the runtime has composed can have any size.
pub(super) fn ext_header_max(role: Role) -> Option<usize> {
    (role == Role::Translated).then_some(usize::MAX)
}

/// `header` is the text of a valid header with further fields.
#[inline]
pub(super) fn ext_joiner_state(source: Source, header: Option<&str>) -> JoinerState {
    let extensions = header.and_then(|header| Extensions::parse(header).ok());
    JoinerState {
        source,
        extensions: extensions.unwrap_or_default(),
        permit: None,
    }
}
