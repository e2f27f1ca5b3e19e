//! Deletes messages from every part of the node (spec: V3).

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::time::Duration;

use crate::access::Rights;
use crate::alert::relation::{Reference, Role, may_refer};
use crate::envelope;
use crate::history::{self, DeleteRefusal, Deletion};
use crate::node::Node;
use crate::publish::Caller;
use crate::session::ext::report_deletion_to_feeds;
use crate::types::{ConnId, GroupId, Instant, Name, Record};
use crate::wire::header::announces;

/// Limit on the deletions of a key without `moderate` in each [`RATE_PERIOD`] (V3.2).
const RATE_MAX: u32 = 60;
const RATE_PERIOD: Duration = Duration::from_secs(60);

/// Where a deletion comes from.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Cause {
    /// A client or the operator of this server.
    Local,
    Link(ConnId),
    /// The archive of this link has the deletion, and the own archive does not.
    Tombstone(ConnId),
    Restored,
}

/// The deletions in the current period, by the name of the rule that has admitted the caller.
#[derive(Clone, Debug, Default)]
pub(crate) struct DeletionRates {
    period_ends: Instant,
    counts: BTreeMap<Option<Name>, u32>,
}

impl DeletionRates {
    fn admit(&mut self, now: Instant, who: Option<Name>) -> bool {
        if self.period_ends <= now {
            (self.period_ends, self.counts) = (now + RATE_PERIOD, BTreeMap::new());
        }
        let count = self.counts.entry(who).or_default();
        *count = count.saturating_add(1);
        *count <= RATE_MAX // V3.2
    }
}

impl Node {
    /// Deletes a message for a client, if the client may do so.
    pub(super) fn delete_for(
        &mut self,
        caller: &Caller,
        message: &Record,
        token: Option<&str>,
    ) -> Result<(), DeleteRefusal> {
        let (now, caller) = (self.cx.now, &caller.without_feed());
        let reader = self.identify(now, caller, Rights::Read);
        let reader = reader.map_err(DeleteRefusal::Rejected)?;
        // V4.5
        if !reader.floor().admits(message) {
            return Err(DeleteRefusal::Hidden);
        }
        // V3.2
        if !reader.may_moderate {
            let may_write = self.identify(now, caller, Rights::ReadWrite).is_ok();
            let rules = self.sessions.rules().zip(reader.key.as_ref());
            let has_name = rules.is_some_and(|(rules, key)| rules.owns(key, &message.uid));
            let sender = token.map(envelope::sender);
            let has_token = sender.is_some() && sender == message.sent.map(|it| it.sender);
            let is_author = has_name || has_token; // V3.2
            // V3.2
            if !may_write || !is_author {
                return Err(DeleteRefusal::NotAuthor);
            }
            if !self.ext.deletion_rates.admit(now.mono, reader.who) {
                return Err(DeleteRefusal::TooMany);
            }
        }
        let mut deletion = Deletion::new(caller.channel.clone(), message.id().into(), message.ts);
        deletion.sent.extend(message.sent);
        deletion.set_author(&message.uid); // V11.2
        self.delete(deletion, Cause::Local);
        Ok(())
    }

    /// Applies a deletion, and deletes other copies and later versions of its messages.
    pub(crate) fn delete(&mut self, deletion: Deletion, cause: Cause) {
        let channel = deletion.channel.clone();
        let mut removed = self.apply_deletion(deletion.clone(), cause);

        let sent = removed.iter().filter_map(|it| it.sent);
        let sent = Vec::from_iter(sent.chain(deletion.sent.iter().copied()));
        let is_copy = |record: &Record| record.sent.is_some_and(|it| sent.contains(&it));
        removed.extend(self.delete_where(&channel, is_copy)); // V3.4

        // Without an archive, nothing says who has written an evicted message.
        let is_kept = self
            .cx
            .config
            .retentions()
            .is_some_and(|rules| rules.kept(&channel).is_some());
        let authors = BTreeMap::from_iter(removed.iter().map(|it| (it.id(), &*it.uid)));
        self.delete_where(&channel, |record| {
            Reference::of(&record.uid, &record.frame).is_some_and(|Reference { role, target }| {
                let author = authors.get(&target).copied();
                let assumed = (!is_kept).then_some(&*record.uid);
                (author.is_some() || deletion.range.contains(target))
                    && deletion.extends_to(role, &record.uid, author.or(assumed)) // V11.2
            })
        });
    }

    fn delete_where(&mut self, channel: &Name, matches: impl Fn(&Record) -> bool) -> Vec<Record> {
        let window = self.cx.channels.by_name(channel).into_iter();
        let found = window
            .flat_map(|it| it.known_messages())
            .filter(|it| matches(it));
        let found = found.map(|it| Deletion::new(channel.clone(), it.id().into(), it.ts));
        let found = Vec::from_iter(found);
        let apply = |deletion| self.apply_deletion(deletion, Cause::Local);
        found.into_iter().flat_map(apply).collect()
    }

    /// If a message is an edit of a deleted message: the deletion of that original (V11.2).
    pub(crate) fn deletion_of_original(&self, channel: &str, record: &Record) -> Option<&Deletion> {
        let edit = Reference::of(&record.uid, &record.frame).filter(|it| it.role == Role::Edit)?;
        let deletion = self.cx.ext.deletions.find(channel, edit.target)?;
        deletion.may_be_by(&record.uid).then_some(deletion)
    }

    /// The deletion that a new message needs, because its original was deleted before it arrived.
    #[inline]
    pub(crate) fn late_edit(&self, group: GroupId, record: &Record) -> Option<Deletion> {
        let channel = may_refer(&record.frame).then(|| self.cx.channels.get(group))??;
        self.deletion_of_original(&channel.name, record)?;
        Some(Deletion::new(
            channel.name.clone(),
            record.id().into(),
            record.ts,
        ))
    }

    /// Returns the messages that have left the window.
    fn apply_deletion(&mut self, mut deletion: Deletion, cause: Cause) -> Vec<Record> {
        if cause == Cause::Local {
            deletion.ts = self.cx.now.unix;
        }
        let group = self.cx.channels.id(&deletion.channel);
        let removed = group.map_or(Vec::new(), |group| self.remove_messages(group, &deletion));
        let cx = &mut self.cx;
        for record in &removed {
            deletion.newest = deletion.newest.max(record.ts);
            record.sent.into_iter().for_each(|it| deletion.add_sent(it));
            if !cx.config.bridges.is_empty() {
                deletion.hashes.push(Deletion::hash_of(&record.frame)); // V3.5
            }
        }
        let of_removed = removed.iter().filter_map(|it| it.sent);
        for sent in of_removed.chain(deletion.sent.iter().copied()) {
            self.sessions.remember_sent(cx, &deletion.channel, sent); // V3.4
        }
        let is_new = !cx.ext.deletions.contains(&deletion);
        // A repeated local deletion reaches the store again, which may have missed the first.
        if matches!(cause, Cause::Local | Cause::Tombstone(_)) || is_new && cause != Cause::Restored
        {
            cx.emit_history(history::Output::Deleted(Box::new(deletion.clone())));
            self.peering
                .links
                .record_change(cx, &deletion.channel, Some(deletion.range));
        }
        if is_new {
            let range = deletion.range;
            report_deletion_to_feeds(cx, &deletion.channel, range); // Z2.4
            self.sessions
                .report_deletion_in_catch_up(cx, &deletion.channel, range);
            let link = match cause {
                Cause::Link(conn) | Cause::Tombstone(conn) => Some(conn),
                Cause::Local | Cause::Restored => None,
            };
            cx.ext.deletions.add(deletion, link);
            self.peering.links.queue_deletions(); // V5.2
            if let Some(group) = group {
                self.sessions.report_deletion(cx, group, range); // V3.3
            }
        }
        removed
    }

    fn remove_messages(&mut self, group: GroupId, deletion: &Deletion) -> Vec<Record> {
        let (cx, range) = (&mut self.cx, deletion.range);
        self.peering.links.drop_retained(cx, group, range); // V3.1
        self.ext.subscribers.delete(cx, group, range); // V3.1
        let removed = cx.channels.update(group, |channel| channel.delete(range));
        let mut removed = removed.unwrap_or_default();
        removed.retain(|it| !announces(&it.frame, &it.uid, &deletion.channel));
        removed
    }

    /// The log of deletions, oldest first. It holds 4 MiB, which is about 45,000 records (V3.7).
    pub fn deletions(&self) -> impl Iterator<Item = &Deletion> {
        self.cx
            .ext
            .deletions
            .since(0)
            .map(|(_, deletion, _)| deletion)
    }
}
