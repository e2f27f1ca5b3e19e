//! What [feeds](crate::feed) mean for links, for callers without a session, and for each message.

use crate::access::Refusal;
use crate::api::{Notice, Output};
use crate::channel::Channel;
use crate::channel::ext::Readers;
use crate::feed::{self, List, NamesState};
use crate::node::Node;
use crate::publish::{Caller, Identity};
use crate::session::Joiner;
use crate::session::ext::send_to_feeds;
use crate::types::{GroupId, Now, Record};
use crate::wire::header::announces;

impl Node {
    #[inline(never)]
    pub(crate) fn ext_open_feed(&mut self, joiner: Joiner) {
        let (conn, uid, channel) = (joiner.conn, joiner.uid.clone(), joiner.channel.clone());
        let (group, mut awaited) = self.sessions.group_feed(&mut self.cx, &joiner.scope());
        awaited.iter().for_each(|exact| self.follow_use(*exact)); // Z2.5
        let links = &mut self.peering.links;
        awaited.retain(|exact| !links.is_synced(*exact)); // Z2.5
        let mut names = NamesState::Complete;
        if joiner.scope().has_prefix() {
            links.request_names(&mut self.cx);
            names = links.names_state();
        }
        let network = (awaited, names);
        self.sessions
            .open_feed(&mut self.cx, group, joiner, network);
        self.cx.out.emit(Output::Resume { conn, link: false });
        self.cx.out.notice(Notice::Joined { conn, uid, channel });
    }

    pub(crate) fn release_feeds(&mut self, names: NamesState) {
        let links = &self.peering.links;
        self.sessions
            .release_feeds(&mut self.cx, names, |group| links.is_synced(group));
    }

    #[inline]
    pub(crate) fn send_to_observers(&mut self, group: GroupId, record: &Record, readers: Readers) {
        if readers.is_observed {
            self.observe(group, record);
        }
    }

    /// Passes an accepted entry to the feeds and the silence alarm of its channel.
    #[inline(never)]
    pub(crate) fn observe(&mut self, group: GroupId, record: &Record) {
        let channel = self.cx.channels.get(group);
        // Z2.1
        if channel.is_none_or(|it| announces(&record.frame, &record.uid, &it.name)) {
            return;
        }
        let is_needed =
            |channel: &&Channel| channel.ext.observers.iter().any(|it| it.from.hides_any());
        let original = channel
            .filter(is_needed)
            .and_then(|channel| channel.originals().of(record));
        send_to_feeds(
            &mut self.cx,
            group,
            (record.ts, record.date()),
            original,
            |stamps, name| feed::entry(stamps, name, record),
        );
        self.note_message(group, (record.ts, record.date()));
    }

    /// Checks whether a caller could open a feed now.
    pub(super) fn identify_feed(
        &self,
        now: Now,
        caller: &Caller,
        list: &List,
    ) -> Result<Identity, Refusal> {
        let shared_key = self.cx.config.key.as_ref();
        let (identity, scope) = caller.identify_feed(
            self.sessions.rules(),
            shared_key,
            list,
            self.cx.dated(now).unix,
        )?;
        let client = (identity.who.as_ref(), &*identity.uid, caller.source);
        let within_limits = self
            .sessions
            .check_feed_limits(&self.cx, now, client, &scope);
        within_limits.map(|()| identity)
    }
}
