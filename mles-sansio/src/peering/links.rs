//! The links of a node, and the channels that are synchronised over them (spec: C1, F1, S1, S3).
//!
//! This layer does not open, turn or close links. If the other end breaks a rule, it returns an
//! error.

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::vec::Vec;

use crate::context::Context;
use crate::types::{ConnId, GroupId, Instant, NodeId};

mod channel_sync;
pub(crate) mod ext;
mod incoming;
mod interest;
mod invariants;
mod join;
pub(super) mod link;
mod outgoing;
mod recheck;

use channel_sync::ChannelSync;
use link::Link;
use recheck::RecheckQueue;

pub(super) use join::Join;

#[derive(Clone, Debug, Default)]
pub(crate) struct Links {
    pub(super) by_conn: BTreeMap<ConnId, Link>,
    /// The link to the upstream node, if there is one.
    pub(super) upstream: Option<ConnId>,
    /// Links that may have something to send.
    pub(super) pending: BTreeSet<ConnId>,
    /// Channels still to be removed from links that were closed or turned. Each event removes a
    /// limited number.
    stale_channels: Vec<(ConnId, BTreeMap<GroupId, ChannelSync>)>,
    rechecks: RecheckQueue,
    /// When the recheck timer is due, if it is armed.
    recheck_armed: Option<Instant>,
    pub(super) effects: VecDeque<Effect>,

    pub(crate) ext: ext::State,
}

/// What the other parts of the node have to know.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Effect {
    /// The channel has the upstream's history, or can't get it.
    Synced(GroupId),
    /// No channel can get history from an upstream any more.
    UpstreamLost,

    Ext(ext::Effect),
}

impl Links {
    /// For each link, the node at the other end and whether it is downstream.
    pub(crate) fn nodes(&self) -> impl ExactSizeIterator<Item = (NodeId, bool)> {
        let links = self.by_conn.iter();
        links.map(|(conn, link)| (link.node_id, self.upstream != Some(*conn)))
    }

    pub(crate) fn has_upstream(&self) -> bool {
        self.upstream.is_some()
    }

    /// Whether a turn is unanswered.
    pub(super) fn is_turning(&self) -> bool {
        self.by_conn.values().any(Link::is_turning)
    }

    fn channel_mut(&mut self, conn: ConnId, group: GroupId) -> Option<&mut ChannelSync> {
        self.by_conn.get_mut(&conn)?.channels.get_mut(&group)
    }

    /// Applies `change` and queues the channel on each link that has joined it, apart from `except`.
    fn queue_on_links(
        &mut self,
        cx: &Context,
        group: GroupId,
        except: Option<ConnId>,
        change: impl Fn(&mut ChannelSync),
    ) {
        let links = cx.channels.get(group).map_or(&[][..], |it| &it.links);
        for conn in links.iter().filter(|conn| Some(**conn) != except) {
            // A closed link stays in the list of the channel for a few events.
            if let Some(link) = self.by_conn.get_mut(conn)
                && let Some(sync) = link.channels.get_mut(&group)
            {
                change(sync);
                link.queue_channel(group);
                self.pending.insert(*conn);
            }
        }
    }

    pub(super) fn upstream_link(&self) -> Option<&Link> {
        self.by_conn.get(&self.upstream?)
    }

    pub(super) fn upstream_mut(&mut self) -> Option<(ConnId, &mut Link)> {
        Some((self.upstream?, self.by_conn.get_mut(&self.upstream?)?))
    }
}
