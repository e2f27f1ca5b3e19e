//! What the extensions do when a channel accepts a message.

use super::losses::{Mark, Noticed};
use super::readers::Readers;
use crate::alert::relation::may_refer;
use crate::api::Config;
use crate::channel::Channel;
use crate::channel::accept::Accepted;
use crate::channel::history::ext::Arrival;
use crate::channel::history::ext::repeats::Repeat;
use crate::ext::clock::Clock;
use crate::history::stamps::Stamps;
use crate::types::{Entry, Name, Record, Sent};

/// What the node knows of a new message's sender.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Author {
    pub(crate) sent: Option<Sent>,
    /// The name of the rule that has admitted the sender.
    pub(crate) who: Option<Name>,
}

/// Who gets an accepted message in which form.
pub(crate) struct Delivery {
    pub(crate) readers: Readers,
    /// Present if the readers already have this message under another id (V7.6).
    pub(crate) repeat: Option<Repeat>,
    /// Whether this server had lost the message (V6.6).
    pub(crate) is_recovered: bool,
    /// If the runtime stores entries: the channel, and the rule that has admitted the sender.
    pub(crate) stored: Option<(Name, Option<Name>)>,
}

/// The node's counters for positions and stamps.
pub(crate) struct Counters<'a> {
    pub(crate) clock: &'a mut Clock,
    pub(crate) stamps: &'a mut Stamps,
    pub(crate) date: u64,
}

impl Counters<'_> {
    #[inline]
    pub(crate) fn ext_next_position(&mut self, config: &Config) -> Option<u64> {
        config.archive.is_some().then(|| self.clock.next()) // V8.1
    }

    #[inline]
    pub(crate) fn ext_record(self, entry: Entry, author: &Author, config: &Config) -> Record {
        let other_date = self.clock.other_date(entry.ts, self.date);
        Record {
            stamp: self.stamps.next(entry.ts, (entry.ts, self.date)),
            other_date: other_date.filter(|_| config.archive.is_some()),
            entry,
            sent: author.sent,
        }
    }
}

impl Delivery {
    /// How many of the members get the frames as they are.
    #[inline]
    pub(crate) fn ext_recipients(&self, members: usize) -> usize {
        self.repeat.map_or(self.readers.plain_among(members), |_| 0)
    }
}

impl Accepted {
    /// Z2.1: feeds outlast a channel, so a message that returns does not count as new.
    #[inline]
    pub(crate) fn ext_after_link(&mut self, loss: Option<Mark>) {
        self.ext.readers.is_observed &= loss.is_none();
        self.ext.is_recovered = loss.is_some();
    }
}

impl Channel {
    /// Returns the loss that a message from a link makes up for.
    #[inline]
    pub(crate) fn ext_before_counting(&mut self, record: &Record) -> Option<Mark> {
        self.history.ext.losses.recover(record)
    }

    #[inline]
    pub(crate) fn ext_stamp(
        &self,
        record: &mut Record,
        loss: Option<Mark>,
        counters: Counters<'_>,
    ) {
        let Counters {
            clock,
            stamps,
            date,
        } = counters;
        record.stamp = match loss {
            Some(loss) => self.stamp_of_recovered(stamps, record, loss),
            None => stamps.next(record.ts, (clock.counter(), date)),
        };
    }

    #[inline]
    pub(crate) fn ext_before_store(&mut self, record: &Record) -> Delivery {
        self.ext.archive.note_entry(record.ts);
        let may_repeat = !self.links.is_empty();
        Delivery {
            readers: self.readers(record),
            repeat: may_repeat
                .then(|| self.history.find_repeat(record))
                .flatten(),
            is_recovered: false,
            stored: None,
        }
    }

    #[inline]
    pub(crate) fn ext_needs_copy(
        &self,
        record: &Record,
        delivery: &Delivery,
        config: &Config,
    ) -> bool {
        self.ext.bridges > 0
            || config.store_history
            || config.report_messages
            || delivery.readers.need_record()
            || may_refer(&record.frame)
    }

    #[inline]
    pub(crate) fn ext_arrival<'a>(&self, author: &'a Author) -> Arrival<'a> {
        Arrival {
            who: author.who.as_ref(),
            noticed: Noticed::After(self.seq),
        }
    }

    #[inline]
    pub(crate) fn ext_after_store(
        &mut self,
        delivery: &mut Delivery,
        author: Author,
        config: &Config,
    ) {
        delivery.stored = config
            .store_history
            .then(|| (self.name.clone(), author.who));
        if let Some(repeat) = delivery.repeat {
            self.history.hide(repeat);
        }
    }
}
