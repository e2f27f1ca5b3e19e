//! Learns the channels of a prefix from the upstream, and names them to the nodes below (spec: Z5).
//!
//! Every message travels to the root, so the root knows all channels. Any other node joins the
//! channels that its upstream names, and their history supplies their first messages.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::time::Duration;

use crate::access::{Channels, ReservedName};
use crate::channel::Channel;
use crate::context::Context;
use crate::ext::wire::prefix_frame::{PrefixFrame, Prefixes};
use crate::feed::NamesState;
use crate::history::Retention;
use crate::peering::links::Links;
use crate::peering::links::channel_sync::SyncState;
use crate::peering::links::ext::Effect;
use crate::peering::links::outgoing::Batch;
use crate::peering::links::recheck::Recheck;
use crate::types::{ConnId, GroupId, Instant, Name, Violation, micros};

/// Limit on the channels that are examined for one batch.
const BATCH_CHANNELS: usize = 256;

/// The exchange of names on one link. Only the part for this node's end is used.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct NameSync {
    asking: Asking,
    answering: Answering,
}

/// The lower end. It has at most one unanswered `want`.
#[derive(Clone, Debug, Default, Hash)]
struct Asking {
    is_due: bool,
    is_unanswered: bool,
    /// Whether the last answer lacked channels, or this node had no room for one.
    is_incomplete: bool,
    /// The channels of that answer whose history has not arrived.
    awaited: BTreeSet<GroupId>,
}

/// The upper end.
#[derive(Clone, Debug, Default, Hash)]
struct Answering {
    prefixes: Prefixes,
    answer: Answer,
    /// Matching channels that have a new entry, and that the link has not joined.
    news: BTreeSet<GroupId>,
}

/// The progress of the answer to a `want`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
enum Answer {
    #[default]
    Sent,
    /// The channels after this name are still to be examined.
    Listing(Name),
    /// Only the last frame is left, which waits for this node's own upstream.
    Waiting,
    Ready {
        complete: bool,
    },
}

impl NameSync {
    pub(crate) fn has_work(&self) -> bool {
        let (asking, answering) = (&self.asking, &self.answering);
        asking.is_due && !asking.is_unanswered
            || !answering.news.is_empty()
            || matches!(answering.answer, Answer::Listing(_) | Answer::Ready { .. })
    }
}

impl Links {
    pub(crate) fn names_state(&self) -> NamesState {
        let Some(upstream) = self.upstream_link() else {
            return NamesState::Complete;
        };
        match upstream.ext.names.as_ref().map(|it| &it.asking) {
            Some(it) if it.is_due || it.is_unanswered || !it.awaited.is_empty() => {
                NamesState::Pending
            }
            Some(it) if !it.is_incomplete => NamesState::Complete,
            Some(_) | None => NamesState::Incomplete,
        }
    }

    fn asking(&mut self) -> Option<&mut Asking> {
        Some(&mut self.upstream_mut()?.1.ext.names.as_mut()?.asking)
    }

    fn queue_want(&mut self) {
        if let Some(asking) = self.asking() {
            asking.is_due = true;
            self.pending.extend(self.upstream);
        }
    }

    /// Asks the upstream again, because its answer may have changed.
    pub(crate) fn ext_repeat_want(&mut self, cx: &mut Context) {
        self.ext_update_prefixes(cx);
        if !self.ext.prefixes.is_empty() {
            self.queue_want();
        }
    }

    /// A feed or a node below needs the channels of a prefix.
    pub(crate) fn request_names(&mut self, cx: &mut Context) {
        match self.names_state() {
            NamesState::Incomplete => self.ext_repeat_want(cx),
            NamesState::Complete | NamesState::Pending => self.ext_update_prefixes(cx),
        }
    }

    /// Call it when the observers, the links or their prefixes may have changed.
    pub(crate) fn ext_update_prefixes(&mut self, cx: &mut Context) {
        let links = self.by_conn.values().filter_map(|it| it.ext.names.as_ref());
        let mut all = Vec::from_iter(links.flat_map(|it| it.answering.prefixes.iter()));
        self.ext.is_asked_for_names = !all.is_empty();
        all.extend(cx.channels.observed_prefixes());
        // G2.10: no other server sees all messages of a shared database.
        let has_database = self
            .upstream_link()
            .is_some_and(|it| it.node_id.is_backbone());
        let retentions = cx
            .config
            .retentions()
            .into_iter()
            .filter(|it| (has_database || cx.ext.archive.is_replica) && !it.is_remote()); // V9.9
        let kept = retentions.flat_map(|it| it.iter());
        let kept = kept.filter(|(_, retention)| *retention != Retention::Off);
        all.extend(kept.map(|(Channels::One(start) | Channels::Prefix(start), _)| start));
        let prefixes = Prefixes::new(all.into_iter().cloned());
        if prefixes != self.ext.prefixes {
            let former = core::mem::replace(&mut self.ext.prefixes, prefixes);
            self.release_unmatched(cx, &former);
            self.queue_want(); // Z5.2
        }
        self.settle_names();
    }

    /// The channels of a prefix that is no longer needed stay joined for a while (C1.2).
    fn release_unmatched(&mut self, cx: &mut Context, former: &Prefixes) {
        if former.iter().all(|it| self.ext.prefixes.matches(it)) {
            return;
        }
        let joined = self.upstream_link().into_iter();
        let joined = joined.flat_map(|link| link.channels.keys().copied());
        let is_released = |name: &str| former.matches(name) && !self.ext.prefixes.matches(name);
        let released =
            joined.filter(|it| cx.channels.get(*it).is_some_and(|it| is_released(&it.name)));
        for group in Vec::from_iter(released) {
            self.check_interest(cx, group);
        }
    }

    /// If a prefix keeps a channel joined: the time at which its history expires (Z5.5).
    pub(crate) fn ext_matched_until(
        &self,
        cx: &Context,
        group: GroupId,
        channel: &Channel,
    ) -> Option<Instant> {
        let is_evicted = channel.history.is_empty() && cx.config.history_limit > 0;
        if is_evicted || !self.ext.prefixes.matches(&channel.name) {
            return None;
        }
        self.upstream_link()?.ext.names.as_ref()?;
        // A kept channel does not depend on a prefix (V5.5).
        if ReservedName::of(&channel.name).is_some() || cx.local_retention(group).is_some() {
            return None;
        }
        let expiry = micros(cx.config.history_expiry);
        let expires = channel.expires_from().saturating_add(expiry);
        let left = expires
            .checked_sub(cx.ext.clock.counter())
            .filter(|it| *it > 0)?; // Z5.5
        Some(cx.now.mono + Duration::from_micros(left))
    }

    /// Notes a new entry for the nodes below that want its channel and have not joined it (Z5.4).
    #[inline(never)]
    pub(crate) fn note_entry(&mut self, cx: &Context, group: GroupId) {
        let Some(channel) = cx.channels.get(group) else {
            return;
        };
        for (conn, link) in &mut self.by_conn {
            if let Some(answering) = link.ext.names.as_mut().map(|it| &mut it.answering)
                && is_named(cx, link.ext.repair.is_some(), &answering.prefixes, channel)
                && !link.channels.contains_key(&group)
                && answering.news.len() < cx.config.peering.channels
            {
                answering.news.insert(group);
                self.pending.insert(*conn);
            }
        }
    }

    pub(crate) fn handle_prefix_frame(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        frame: PrefixFrame,
    ) -> Result<(), Violation> {
        let is_upstream = self.upstream == Some(conn);
        let link = self.by_conn.get_mut(&conn).filter(|it| !it.is_turning()); // G1.4
        let Some(names) = link.and_then(|it| it.ext.names.as_mut()) else {
            return Ok(());
        };
        match (frame, is_upstream) {
            (PrefixFrame::Want(prefixes), false) => {
                names.answering.prefixes = prefixes;
                names.answering.answer = Answer::Listing("".into());
                self.pending.insert(conn);
                self.request_names(cx);
            }
            (PrefixFrame::Found { names, complete }, true) => {
                names.iter().for_each(|name| self.join_found(cx, name));
                if let Some((asking, complete)) = self.asking().zip(complete) {
                    asking.is_unanswered = false;
                    asking.is_incomplete |= !complete;
                    self.pending.insert(conn);
                    self.settle_names();
                }
            }
            (PrefixFrame::Want(_), true) | (PrefixFrame::Found { .. }, false) => {
                return Err(Violation::LinkFrame); // Z5.1
            }
        }
        Ok(())
    }

    fn join_found(&mut self, cx: &mut Context, name: &Name) {
        let follows_all = cx.ext.archive.is_replica
            || self
                .upstream_link()
                .is_some_and(|link| link.ext.repair.is_none());
        let retentions = cx
            .config
            .retentions()
            .filter(|it| follows_all && !it.is_remote());
        let is_kept = || retentions.is_some_and(|it| it.kept(name).is_some());
        // Only an archive needs private channels.
        if !self.ext.prefixes.matches(name) || ReservedName::of(name).is_some() && !is_kept() {
            return;
        }
        if cx.channels.id(name).is_none() && cx.channels.is_full(&cx.config) {
            return self
                .asking()
                .into_iter()
                .for_each(|it| it.is_incomplete = true);
        }
        let group = cx.channels.get_or_create(name);
        self.join_upstream(cx, group); // Z5.5
        let until = cx.now.mono + cx.config.peering.linger;
        cx.channels
            .update(group, |it| it.wanted_until = Some(until));
        self.rechecks.add(until, Recheck::Channel(group));
        let sync = self.upstream_link().and_then(|it| it.channels.get(&group));
        if sync.is_some_and(|it| matches!(it.state, SyncState::Refused { .. })) {
            self.ext_note_refusal(name);
        }
        let is_synced = self.is_synced(group);
        if let Some(asking) = self.asking().filter(|it| it.is_unanswered && !is_synced) {
            asking.awaited.insert(group);
        }
    }

    /// A channel has the upstream's history, or will not get it.
    pub(crate) fn ext_stop_awaiting(&mut self, group: GroupId) {
        if self.asking().is_some_and(|it| it.awaited.remove(&group)) {
            self.settle_names();
        }
    }

    /// The upstream has refused a channel, so a prefix that matches it is incomplete.
    pub(crate) fn ext_note_refusal(&mut self, name: &str) {
        let is_matched = self.ext.prefixes.matches(name);
        if let Some(asking) = self.asking() {
            asking.is_incomplete |= is_matched;
        }
    }

    /// Ends the wait of feeds and of the nodes below, unless the upstream's answer is pending.
    fn settle_names(&mut self) {
        let state = self.names_state();
        if state == NamesState::Pending || self.ext.prefixes.is_empty() {
            return;
        }
        self.add_effect(Effect::NamesSettled);
        for (conn, link) in &mut self.by_conn {
            let answer = link.ext.names.as_mut().map(|it| &mut it.answering.answer);
            if let Some(answer) = answer.filter(|it| **it == Answer::Waiting) {
                let complete = state == NamesState::Complete; // Z5.3
                *answer = Answer::Ready { complete };
                self.pending.insert(*conn);
            }
        }
    }

    /// Adds a `want`, or the next part of an answer.
    pub(super) fn write_names(&mut self, cx: &Context, conn: ConnId, batch: &mut Batch) {
        let link = self.by_conn.get_mut(&conn);
        let repairs = link.as_ref().is_some_and(|link| link.ext.repair.is_some());
        let Some(sync) = link
            .and_then(|it| it.ext.names.as_mut())
            .filter(|it| it.has_work())
        else {
            return;
        };
        let NameSync { asking, answering } = sync;
        if asking.is_due && !asking.is_unanswered {
            (asking.is_due, asking.is_unanswered) = (false, true);
            asking.is_incomplete = false;
            return batch.put(PrefixFrame::Want(self.ext.prefixes.clone()).compose(cx.node_id));
        }
        let news = core::iter::from_fn(|| answering.news.pop_first()).take(BATCH_CHANNELS);
        let news = news.filter_map(|group| cx.channels.get(group));
        let mut names = Vec::from_iter(news.map(|it| it.name.clone()));
        let mut complete = None;
        let was_listing = matches!(answering.answer, Answer::Listing(_));
        answering.answer = match core::mem::take(&mut answering.answer) {
            // The empty list needs nothing from above.
            Answer::Listing(_) if answering.prefixes.is_empty() => Answer::Ready { complete: true },
            Answer::Listing(after) => {
                let channels = Vec::from_iter(cx.channels.named_after(&after).take(BATCH_CHANNELS));
                let is_listed = |it: &&&Channel| {
                    !it.history.is_empty() && is_named(cx, repairs, &answering.prefixes, it)
                };
                names.extend(channels.iter().filter(is_listed).map(|it| it.name.clone()));
                let last = channels.get(BATCH_CHANNELS - 1);
                last.map_or(Answer::Waiting, |it| Answer::Listing(it.name.clone()))
            }
            Answer::Ready {
                complete: is_complete,
            } if answering.news.is_empty() => {
                complete = Some(is_complete);
                Answer::Sent
            }
            other @ (Answer::Sent | Answer::Waiting | Answer::Ready { .. }) => other,
        };
        let has_listed = was_listing && answering.answer == Answer::Waiting;
        for frame in PrefixFrame::found(names, complete) {
            batch.put(frame.compose(cx.node_id));
        }
        if has_listed {
            self.settle_names();
        }
    }
}

/// Whether a node below may learn of this channel.
fn is_named(cx: &Context, repairs: bool, prefixes: &Prefixes, channel: &Channel) -> bool {
    let is_offered = || repairs && super::repair::kept(cx, &channel.name).is_some(); // V9.21
    prefixes.matches(&channel.name) && (ReservedName::of(&channel.name).is_none() || is_offered()) // Z5.3
}
