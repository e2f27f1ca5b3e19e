//! Accepting messages: numbers, positions and duplicates (spec: M1, M3, S1).

use super::{Arrival, Channel, Dropped, Noticed, Readers};
use crate::alert::relation::may_refer;
use crate::api::limits::{AHEAD_MAX, NUMBER_MAX};
use crate::api::{Config, Entry, Frame, Frames, Name, NodeId, Record, Sent};
use crate::context::clock::Clock;
use crate::history::stamps::Stamps;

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
    /// How many members get `frames` as they are, if they are not the sender.
    pub(crate) plain_members: usize,
    /// A copy of the message, if anybody else needs it.
    pub(crate) record: Option<Record>,
    /// What the history has evicted to make room.
    pub(crate) dropped: Dropped,
    /// Whether the wait for history has to end (W1.5).
    pub(crate) waiting_costs_too_much: bool,

    // Extensions
    pub(crate) readers: Readers,
    /// Whether the readers already have this message under another id (V7.6).
    pub(crate) is_repeat: bool,
    /// If the runtime stores entries: the channel, and the rule that has admitted the sender.
    pub(crate) stored: Option<(Name, Option<Name>)>,
}

impl Channel {
    /// Accepts a message that has no sequence number yet (M1.4). Returns the message as `Err` if
    /// this node has no numbers left.
    pub(crate) fn accept_own(
        &mut self,
        (clock, date): (&mut Clock, u64),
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
        let has_counter = config.archive.is_some();
        let next = match has_counter {
            true => clock.next(), // V8.1
            false => self.after_forgotten(date),
        };
        self.last_ts = next.max(self.last_ts + 1); // M3.1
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
        let record = Record {
            stamp: stamps.next(entry.ts, (entry.ts, date)),
            other_date: clock.other_date(entry.ts, date).filter(|_| has_counter),
            entry,
            sent,
        };
        Ok(self.store_accepted(record, who, config))
    }

    /// The clock, but after what this node assigned before it forgot the channel, unless other nodes
    /// would reject the result (S2.3).
    fn after_forgotten(&self, date: u64) -> u64 {
        // M3.1: a clock beyond 2^53 is broken.
        let date = if date < NUMBER_MAX { date } else { 0 };
        match self.own_ts <= date + AHEAD_MAX {
            true => date.max(self.own_ts + 1),
            false => date,
        }
    }

    /// Accepts a message from a link, unless it is a duplicate (S1.1). `own` is this node, and
    /// `origins` the limit on the version vector. `now` is the counter and the date.
    pub(crate) fn accept_numbered(
        &mut self,
        now: (u64, u64),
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
        record.stamp = match lost {
            Some(loss) => self.stamp_of_recovered(stamps, &record, loss),
            None => stamps.next(record.ts, now),
        };
        let mut accepted = self.store_accepted(record, None, config);
        accepted.readers.is_observed &= lost.is_none();
        Some(accepted)
    }

    /// Records the number and the time of a message from a link.
    pub(crate) fn count_as_accepted(&mut self, own: NodeId, entry: &mut Entry, origins: usize) {
        let (origin, seq, ts) = (entry.origin, entry.seq, entry.ts);
        if origin == own {
            self.seq = seq; // S1.4
            self.own_ts = self.own_ts.max(ts);
        } else {
            // S2.5: the positions of one origin must not fall, whatever the other end sends.
            entry.ts = self.versions.record(origin, seq, ts, origins);
        }
        self.last_ts = self.last_ts.max(entry.ts);
    }

    /// Stores a new message in the history.
    fn store_accepted(&mut self, record: Record, who: Option<Name>, config: &Config) -> Accepted {
        self.archive.note_entry(record.ts);
        let frame = record.frame.clone();
        let frames = match self.take_left_out(&record.uid) {
            Some(announcement) if announcement != frame => Frames::Pair(announcement, frame), // J3.10
            Some(_) | None => frame.into(),
        };
        let readers = self.readers(&record);
        let needs_record = !self.links.is_empty()
            || self.bridges > 0
            || config.store_history
            || config.report_messages
            || readers.need_record()
            || may_refer(&record.frame);
        let arrival = Arrival {
            who: who.as_ref(),
            noticed: Noticed::After(self.seq),
        };
        let may_repeat = !self.links.is_empty();
        let repeat = may_repeat
            .then(|| self.history.find_repeat(&record))
            .flatten();
        let accepted = Accepted {
            frames,
            is_repeat: repeat.is_some(),
            plain_members: readers.plain_among(self.members.len()),
            readers,
            record: needs_record.then(|| record.clone()),
            dropped: self.store(record, arrival, config),
            stored: config.store_history.then(|| (self.name.clone(), who)),
            waiting_costs_too_much: self.waiting_costs_too_much(config),
        };
        if let Some(repeat) = repeat {
            self.history.hide(repeat);
        }
        accepted
    }
}
