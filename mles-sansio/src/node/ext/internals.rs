//! What the server's storage and commands read from a node.

use alloc::string::String;

use super::stored::StoredAt;
use crate::Arc;
use crate::access::{Denial, Refusal, Rights, owner_or_uid};
use crate::control::{Filter, SessionInfo, SlowedSender};
use crate::history::RepairStatus;
use crate::node::Node;
use crate::peering::links::ext::counter::PeerClock;
use crate::publish::{Caller, Rejection, UploadState};
use crate::push::Preview;
use crate::types::{ConnId, EntryId, Key, Name, NodeId, Now, Record};

/// The [unstable](crate::unstable) queries of a node.
#[derive(Clone, Copy, Debug)]
pub struct Internals<'a>(&'a Node);

impl Node {
    /// The queries that only the server `mles` needs. They are [unstable](crate::unstable).
    #[must_use]
    pub fn internals(&self) -> Internals<'_> {
        Internals(self)
    }
}

impl<'a> Internals<'a> {
    /// Whether a channel's window has this entry.
    #[must_use]
    pub fn holds(self, channel: &str, record: &Record) -> bool {
        let channel = self.0.cx.channels.by_name(channel);
        channel.is_some_and(|it| it.history.get(record.order()).is_some())
    }

    /// Whether [`Input::Kick`](crate::control::Input::Kick) with this filter would close a session. A feed is on each channel that it reads.
    #[must_use]
    pub fn is_selected(self, filter: &Filter, session: &SessionInfo) -> bool {
        self.0.sessions.is_selected(filter, session)
    }

    /// The messages in a channel's window, in no particular order, each with its [`who`](Self::who).
    pub fn messages_of(
        self,
        channel: &str,
    ) -> impl Iterator<Item = (&'a Record, Option<&'a Name>)> {
        let channel = self.0.cx.channels.by_name(channel).into_iter();
        channel.flat_map(|channel| {
            let history = &channel.history;
            history.messages().map(|it| (it, history.who(it.order())))
        })
    }

    /// The keys and addresses that are at their send rate.
    pub fn slowed_senders(self, now: Now) -> impl Iterator<Item = SlowedSender> {
        self.0.cx.ext.buckets.slowed(now.mono)
    }

    /// Whether two uids may edit each other's messages.
    #[must_use]
    pub fn is_one_person(self, one: &str, other: &str) -> bool {
        let rules = self.0.sessions.rules();
        owner_or_uid(rules, one) == owner_or_uid(rules, other)
    }

    /// The name of a key's first current rule. A node without rules, and a client without a key,
    /// have none.
    ///
    /// # Errors
    ///
    /// The node does not have the key, or the key has expired.
    pub fn label_of(self, now: Now, key: Option<&Key>) -> Result<Option<Name>, Rejection> {
        let denied = |denial| Rejection::Denied(Refusal::new(denial, None));
        let (key, rules) = match (key, self.0.sessions.rules(), &self.0.cx.config.key) {
            (Some(key), Some(rules), _) => (key, rules),
            (Some(key), None, Some(shared)) if key.digest() != shared.digest() => {
                return Err(denied(Denial::UnknownKey));
            }
            (Some(_) | None, ..) => return Ok(None),
        };
        let key = rules.known_key(key).ok_or(denied(Denial::UnknownKey))?;
        let current = rules
            .of_key(key)
            .iter()
            .find(|it| !it.is_expired(self.0.cx.dated(now).unix));
        Ok(Some(current.ok_or(denied(Denial::Expired))?.who.clone()))
    }

    /// The state of a caller's [`upload`](Caller::upload).
    ///
    /// # Errors
    ///
    /// Why the caller may not write to the channel. Its send rate does not matter.
    pub fn upload_state(self, now: Now, caller: &Caller) -> Result<UploadState, Rejection> {
        self.0.check_permissions(now, caller, Rights::Write)?;
        Ok(self.0.state_of_upload(caller))
    }

    /// What a notification shows of a message in the window.
    #[must_use]
    pub fn preview(self, channel: &str, id: EntryId) -> Option<Arc<Preview>> {
        let channel = self.0.cx.channels.by_name(channel)?;
        let record = channel.history.iter().find(|record| record.id() == id)?;
        Some(Preview::of(record, &channel.originals()))
    }

    /// The state of repair on each link whose two ends support it.
    pub fn repairs(self) -> impl Iterator<Item = RepairStatus> {
        self.0.peering.links.repairs()
    }

    /// The address at the other end of each link.
    pub fn link_sources(self) -> impl Iterator<Item = (NodeId, crate::Source)> {
        self.0.peering.links.sources()
    }

    /// The linked nodes that get no deletions from this node (V5.1).
    pub fn links_without_deletions(self) -> impl Iterator<Item = NodeId> {
        self.0.peering.links.nodes_without_deletions()
    }

    /// The node at the other end of a link; `None` if the connection is not a link.
    #[must_use]
    pub fn link(self, conn: ConnId) -> Option<NodeId> {
        self.0.peering.links.node(conn)
    }

    /// The running time that has certainly passed between a position and the last step.
    #[must_use]
    pub fn age_of(self, position: u64) -> core::time::Duration {
        core::time::Duration::from_micros(self.0.cx.ext.clock.age_of(position))
    }

    /// The clocks at the other ends of the links, as of the last step.
    pub fn peer_clocks(self) -> impl Iterator<Item = PeerClock> {
        self.0.peering.links.peer_clocks(&self.0.cx)
    }

    /// The name of the rule that has admitted the sender of an entry, if this run has accepted the
    /// entry from a client.
    #[must_use]
    pub fn who(self, at: StoredAt) -> Option<&'a Name> {
        self.0.cx.channels.get(at.group)?.history.who(at.order)
    }

    /// What a store keeps for [`StoredStamps`](crate::history::StoredStamps). `None` unless the runtime stores stamps.
    #[must_use]
    pub fn stamps(self) -> Option<String> {
        let stamps = &self.0.cx.ext.stamps;
        stamps
            .are_stored()
            .then(|| stamps.state(&self.0.cx.channels, &self.0.cx.config))
    }
}
