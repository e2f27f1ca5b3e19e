//! The readers of a message that do not get the plain broadcast.

use crate::alert::relation::may_refer;
use crate::channel::Channel;
use crate::types::Record;

#[derive(Clone, Copy)]
pub(crate) struct Readers {
    /// How many members get envelopes (E1.1).
    pub(crate) with_token: usize,
    /// How many of those get live stubs (V1.6).
    pub(crate) with_stubs: usize,
    /// Whether some member may not read the message. Each of the others then gets it separately (V4.5).
    pub(crate) is_restricted: bool,
    /// Whether feeds or a silence alarm have to learn of it.
    pub(crate) is_observed: bool,
    has_subscriptions: bool,
}

impl Channel {
    pub(crate) fn readers(&self, record: &Record) -> Readers {
        let floor = self.members.ext.floor;
        Readers {
            with_token: self.members.ext.with_token,
            with_stubs: self.members.ext.with_stubs,
            is_restricted: !floor.admits(record) || floor.hides_any() && may_refer(&record.frame),
            is_observed: !self.ext.observers.is_empty(),
            has_subscriptions: self.ext.has_subscriptions,
        }
    }
}

impl Readers {
    pub(crate) fn need_record(self) -> bool {
        self.with_token > 0 || self.is_restricted || self.is_observed || self.has_subscriptions
    }

    /// How many of the channel's members are left for the plain broadcast.
    pub(crate) fn plain_among(self, members: usize) -> usize {
        if self.is_restricted {
            0
        } else {
            members - self.with_token
        }
    }
}
