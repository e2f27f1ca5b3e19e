//! Accepting messages: numbers, time stamps and duplicates (spec: M1, M3, S1).

use super::{Arrival, Channel, Dropped, Mark, Noticed};
use crate::api::limits::NUMBER_MAX;
use crate::api::{Config, Entry, Frame, Frames, Name, NodeId, Now, Record, Sent};
use crate::history::stamps::{Change, Stamps};

/// A message that this node is the first to accept.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct NewMessage {
    pub(crate) uid: Name,
    pub(crate) frame: Frame,
    pub(crate) sent: Option<Sent>,
    /// The name of the rule that has admitted the sender.
    pub(crate) who: Option<Name>,
}

/// An accepted message with all that its distribution needs.
pub(crate) struct Accepted {
    pub(crate) frames: Frames,
    pub(crate) stamp: u64,
    /// Number of members without a token, and with one.
    pub(crate) members: usize,
    pub(crate) members_with_token: usize,
    /// How many of the latter get live stubs.
    pub(crate) members_with_stubs: u32,
    /// If the runtime stores entries: the channel, and the rule that has admitted the sender.
    pub(crate) stored: Option<(Name, Option<Name>)>,
    /// A copy for the store, links, bridges, subscriptions and members with a token, if the channel has any.
    pub(crate) record: Option<Record>,
    /// Whether some member may not read it (V4.5).
    pub(crate) is_restricted: bool,
    /// Whether feeds or a silence alarm have to learn of it.
    pub(crate) is_observed: bool,
    pub(crate) dropped: Dropped,
    /// Whether the wait for history has to end (W1.5).
    pub(crate) waiting_costs_too_much: bool,
}

impl Channel {
    /// Accepts a message that has no sequence number yet (M1.4). Returns it if the numbers
    /// of this node are used up.
    pub(crate) fn accept_own(
        &mut self,
        now: Now,
        origin: NodeId,
        message: NewMessage,
        stamps: &mut Stamps,
        config: &Config,
    ) -> Result<Accepted, NewMessage> {
        // S1.4: the node has to take a new id.
        if self.seq + 1 >= NUMBER_MAX {
            return Err(message); // S1.4
        }
        self.seq += 1; // M3.11
        self.last_ts = next_timestamp(now, self.last_timestamp(now));
        self.own_ts = self.last_ts;
        let NewMessage {
            uid,
            frame,
            sent,
            who,
        } = message;
        let entry = Entry {
            origin,
            seq: self.seq,
            ts: self.last_ts,
            uid,
            frame,
        };
        let stamp = stamps.next(entry.ts, now.unix);
        Ok(self.accept(Record { entry, sent }, stamp, who, config))
    }

    /// Accepts a message from a link, unless it is a duplicate (S1.1). `own` is this node, and
    /// `origins` the limit on the version vector.
    pub(crate) fn accept_numbered(
        &mut self,
        now: Now,
        own: NodeId,
        mut record: Record,
        origins: usize,
        stamps: &mut Stamps,
        config: &Config,
    ) -> Option<Accepted> {
        if self.has_accepted(own, &record) {
            return None;
        }
        let lost = self.history.losses.recover(&record);
        self.count_as_accepted(own, &mut record.entry, origins);
        // Z2.1: feeds outlast a channel, so a message that returns does not count as new.
        let stamp = match lost {
            Some(Mark { seq, ts, stamp, .. }) => {
                stamps.add_change(&self.name, Change { stamp, ts });
                stamps.raise(record.ts);
                // Only the last message of a loss has a known stamp.
                record.ts.max(if record.seq == seq { stamp } else { 0 })
            }
            None => stamps.next(record.ts, now.unix),
        };
        let mut accepted = self.accept(record, stamp, None, config);
        accepted.is_observed &= lost.is_none();
        Some(accepted)
    }

    /// Records the number and the time of a message from a link.
    pub(crate) fn count_as_accepted(&mut self, own: NodeId, entry: &mut Entry, origins: usize) {
        let (origin, seq, ts) = (entry.origin, entry.seq, entry.ts);
        if origin == own {
            self.seq = seq; // S1.4
            self.own_ts = self.own_ts.max(ts);
        } else {
            // S2.5: the other end may have corrected its dates before this node does.
            entry.ts = self.versions.record(origin, seq, ts, origins);
        }
        self.last_ts = self.last_ts.max(entry.ts);
    }

    /// Stores a new message in the history.
    fn accept(
        &mut self,
        record: Record,
        stamp: u64,
        who: Option<Name>,
        config: &Config,
    ) -> Accepted {
        if self.known_from == u64::MAX {
            self.known_from = record.ts;
        }
        let frame = record.frame.clone();
        let frames = match self.take_left_out(&record.uid) {
            Some(announcement) if announcement != frame => Frames::Pair(announcement, frame), // J3.10
            Some(_) | None => frame.into(),
        };
        let is_restricted = record.ts < self.hidden_before;
        let is_needed = !self.links.is_empty() || self.bridges > 0 || self.members_with_token > 0;
        let is_observed = !self.observers.is_empty();
        let is_needed = is_needed || is_observed;
        let noticed = Noticed::After(self.seq);
        Accepted {
            frames,
            stamp,
            members: self.members.len() - self.members_with_token,
            members_with_token: self.members_with_token,
            members_with_stubs: self.members_with_stubs,
            record: (is_needed || self.has_subscriptions || is_restricted || config.store_history)
                .then(|| record.clone()),
            is_restricted,
            is_observed,
            dropped: self.store(
                record,
                Arrival {
                    who: who.as_ref(),
                    stamp,
                    noticed,
                },
                config,
            ),
            stored: config.store_history.then(|| (self.name.clone(), who)),
            waiting_costs_too_much: self.waiting_costs_too_much(config),
        }
    }
}

/// The next time stamp of a channel: the wall clock, or `last + 1` if that is later (M3.1).
fn next_timestamp(now: Now, last: u64) -> u64 {
    // A wall clock beyond 2^53 is broken and ignored.
    let date = if now.unix < NUMBER_MAX { now.unix } else { 0 };
    date.max(last + 1) // M3.1
}
