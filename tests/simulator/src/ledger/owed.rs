//! Which messages a reader must get, or else be told of. Each excuse names its exception.

use std::collections::BTreeSet;
use std::ops::Range;

use super::{Accepted, Ledger, Message, Reader};
use crate::plan::{EPOCH, Key, Kind, MILLISECOND, Time};

impl Ledger<'_> {
    /// Whether a reader must get a message, or else a notice.
    pub(super) fn is_owed(&self, reader: &Reader, message: &Message, copy: &Accepted) -> bool {
        let setup = reader.setup;
        if setup.kind == Kind::Pages && self.is_served_later(reader, copy) {
            return true;
        }
        let proven_at = self.passed_at(reader, message, copy);
        let Some(passed_at) = proven_at
            .or((setup.kind == Kind::Pages).then_some(reader.connection.1))
            .or(self.is_owed_anything(reader).then_some(Time::MAX))
        else {
            return false;
        };
        // Exception 1
        let is_forgotten = copy
            .receipts
            .iter()
            .all(|receipt| receipt.is_forgotten_at(passed_at))
            && !(setup.kind == Kind::Pages && self.has_survived(reader, copy));
        let first = self.first_archived(setup.server, message, copy);
        if is_forgotten
            || reader.starts_after(first)
            || message.deleted_at.is_some_and(|at| at <= passed_at)
        {
            return false;
        }
        // The start of such a member is a position, and counters differ like clocks.
        let began = reader.first_caught_up.unwrap_or_default();
        let skew = self
            .setup
            .servers
            .iter()
            .map(|server| server.skew)
            .max()
            .unwrap_or(0);
        let is_after_start = !matches!(setup.kind, Kind::Usual | Kind::Newest)
            || copy.position > EPOCH + began + skew + MILLISECOND
                && !self.may_lie_before(copy, (reader.first_server, began));
        if setup.key == Key::Guest && !self.is_for_guest(first) {
            return false;
        }
        // Any other selection by date affects only a replay, and only its start.
        let is_replaced = setup.kind == Kind::Pages
            && self.setup.servers[setup.server].keep[message.channel] == "latest";
        if self.is_live(reader, copy)
            || is_after_start && !is_replaced && self.is_within_connection(reader, message, copy)
        {
            return true;
        }
        // Exception 3: an archive does not report a hole that has expired.
        if !self.is_healthy(setup.server, copy.at(), copy.at())
            && self.may_expire_early(setup.server, message.channel, passed_at..=passed_at)
        {
            return false;
        }
        match setup.kind {
            Kind::Everything | Kind::FeedOfNames | Kind::FeedOfPrefix => true,
            Kind::Usual | Kind::Newest => is_after_start,
            Kind::Poller => !self.follows_returned_id(reader, copy),
            Kind::Pages => self.is_on_pages(reader, message, copy, proven_at.is_some()),
            Kind::SendOnly | Kind::Export => false,
        }
    }

    /// The copy whose date counts (V7.6). Only the file shows which copy came first, because a fault may have destroyed
    /// an earlier arrival, or the archive may have refused it.
    fn first_archived<'a>(
        &self,
        server: usize,
        message: &'a Message,
        copy: &'a Accepted,
    ) -> &'a Accepted {
        let archive = self.final_archives.get(server);
        let archive = archive.and_then(|channels| channels.get(message.channel));
        let arrival = |copy: &Accepted| Some(archive?.rows.get(&copy.id)?.arrival);
        // Without faults and limits, the file has no reason to change the order of two receipts.
        let receipt = |copy: &Accepted| {
            let first = copy.receipts.iter().find(|it| it.server == server)?;
            self.is_calm_until(Time::MAX).then_some(first.order)
        };
        let earlier = message.copies.iter().filter(|other| {
            let is_later = receipt(copy).is_some() && receipt(copy) < receipt(other);
            arrival(other).is_some() && arrival(other) < arrival(copy) && !is_later
        });
        earlier.min_by_key(|other| arrival(other)).unwrap_or(copy)
    }

    /// When the reader passed the place of a message. It got a later message of that origin then, or it had been
    /// up to date for a while with a server that had the message.
    fn passed_at(&self, reader: &Reader, message: &Message, copy: &Accepted) -> Option<Time> {
        let mut places = self.places_of(reader, message, copy);
        let next = places
            .find(|(_, is_later)| *is_later)
            .map(|(place, _)| reader.deliveries[place].at);
        let mut proofs = reader.up_to_date.iter();
        let proof = proofs.find(|proof| {
            copy.receipts.iter().any(|receipt| {
                receipt.server == proof.connection.0
                    && receipt.at < proof.until
                    && !receipt.is_forgotten_at(proof.at)
            })
        });
        next.into_iter().chain(proof.map(|proof| proof.at)).min()
    }

    /// Whether a message has arrived at a server while a reader without limits on its key was up to date there.
    fn is_live(&self, reader: &Reader, copy: &Accepted) -> bool {
        let arrives_during = |server: usize, times: Range<Time>| {
            let first = copy
                .receipts
                .iter()
                .find(|receipt| receipt.server == server);
            first.is_some_and(|first| times.contains(&first.at))
        };
        let is_between_proofs = reader.up_to_date.windows(2).any(|span| {
            span[0].connection == span[1].connection
                && arrives_during(span[0].connection.0, span[0].at..span[1].until)
        });
        // A member's last connection lasts until the end of the audit.
        let stays = reader.setup.kind.is_member() && self.is_owed_anything(reader);
        let mut proofs = reader.up_to_date.iter();
        let is_on_last_connection = stays
            && proofs
                .find(|proof| proof.connection == reader.connection)
                .is_some_and(|proof| arrives_during(reader.connection.0, proof.at..Time::MAX));
        reader.setup.key != Key::Guest && (is_between_proofs || is_on_last_connection)
    }

    /// Whether one connection has brought the reader both an earlier and a later message of the same origin.
    fn is_within_connection(&self, reader: &Reader, message: &Message, copy: &Accepted) -> bool {
        let connections = |is_later| {
            let places = self
                .places_of(reader, message, copy)
                .filter(|(_, other)| *other == is_later);
            BTreeSet::from_iter(places.map(|(place, _)| reader.deliveries[place].connected_at))
        };
        !connections(false).is_disjoint(&connections(true))
    }

    /// Exception 2: a poller has resumed with the id of a newer message, which its server has lost and got back.
    fn follows_returned_id(&self, reader: &Reader, copy: &Accepted) -> bool {
        reader.deliveries.iter().any(|passed| {
            passed.position >= copy.position
                && passed.at < reader.connection.1
                && self
                    .arrival(reader, passed.message)
                    .is_none_or(|at| at > passed.at)
        })
    }
}
