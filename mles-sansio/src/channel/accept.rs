//! Accepting messages: numbers, time stamps and duplicates (spec: M1, M3, S1).

use super::{Channel, Dropped, ext};
use crate::api::Config;
use crate::types::limits::{AHEAD_MAX, NUMBER_MAX};
use crate::types::{Entry, Frame, Frames, Name, NodeId, Record};

/// A message that this node is the first to accept.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct NewMessage {
    pub(crate) uid: Name,
    pub(crate) frame: Frame,
    pub(crate) ext: ext::Author,
}

/// An accepted message with all that its distribution needs.
pub(crate) struct Accepted {
    pub(crate) frames: Frames,
    /// How many members get `frames`, if they are not the sender.
    pub(crate) recipients: usize,
    /// A copy of the message, if a link or an extension needs it.
    pub(crate) record: Option<Record>,
    /// What the history has evicted to make room.
    pub(crate) dropped: Dropped,
    /// Whether the wait for history has to end (W1.5).
    pub(crate) waiting_costs_too_much: bool,
    pub(crate) ext: ext::Delivery,
}

impl Channel {
    /// Accepts a message that has no sequence number yet (M1.4). `origin` is this node, and `date` its
    /// wall clock. Returns the message as `Err` if this node has no numbers left (S1.4).
    pub(crate) fn accept_own(
        &mut self,
        message: NewMessage,
        origin: NodeId,
        date: u64,
        config: &Config,
        mut ext: ext::Counters<'_>,
    ) -> Result<Accepted, NewMessage> {
        if self.seq + 1 >= NUMBER_MAX {
            return Err(message); // S1.4
        }
        self.seq += 1; // M3.11

        // The time stamps of a channel rise, even if the clock does not.
        let next = ext
            .ext_next_position(config)
            .unwrap_or_else(|| self.after_forgotten(date));
        self.last_ts = next.max(self.last_ts + 1); // M3.1
        self.own_ts = self.last_ts;

        let entry = Entry {
            origin,
            seq: self.seq,
            ts: self.last_ts,
            uid: message.uid,
            frame: message.frame,
        };
        // Without extensions, a record is its entry.
        let record = ext.ext_record(entry, &message.ext, config);
        Ok(self.store_accepted(record, config, message.ext))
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
    /// `origins` the limit on the version vector.
    pub(crate) fn accept_numbered(
        &mut self,
        mut record: Record,
        own: NodeId,
        origins: usize,
        config: &Config,
        ext: ext::Counters<'_>,
    ) -> Option<Accepted> {
        if self.has_accepted(own, &record) {
            return None;
        }

        let extras = self.ext_before_counting(&record);
        self.count_as_accepted(own, &mut record.entry, origins);
        self.ext_stamp(&mut record, extras, ext);

        let mut accepted = self.store_accepted(record, config, Default::default());
        accepted.ext_after_link(extras);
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
    fn store_accepted(&mut self, record: Record, config: &Config, ext: ext::Author) -> Accepted {
        // A member that got no announcement of the sender in its replay gets it first.
        let frame = record.frame.clone();
        let frames = match self.take_left_out(&record.uid) {
            Some(announcement) if announcement != frame => Frames::Pair(announcement, frame), // J3.10
            Some(_) | None => frame.into(),
        };

        let mut extras = self.ext_before_store(&record);
        let needs_copy = !self.links.is_empty() || self.ext_needs_copy(&record, &extras, config);
        let copy = needs_copy.then(|| record.clone());

        let dropped = self.store(record, config, self.ext_arrival(&ext));
        self.ext_after_store(&mut extras, ext, config);

        Accepted {
            frames,
            recipients: extras.ext_recipients(self.members.len()),
            record: copy,
            dropped,
            waiting_costs_too_much: self.waiting_costs_too_much(config),
            ext: extras,
        }
    }
}
