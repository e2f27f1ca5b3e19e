//! Compares the history of the server with that of a v1 server which reconnects, so that neither gets a message twice.
//!
//! The gateway's frames have the CID 0, and the time of their entry in place of a hash. A v1 server keeps headers, so its
//! ResyncMsg tells how far it has got, also to a gateway that was restarted.

use std::collections::{HashMap, HashSet, VecDeque};

use mles_client::Kind;

use crate::wire::{Header, Triplet};

/// A message, or a join if it is empty.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Entry {
    pub(crate) uid: String,
    pub(crate) message: Vec<u8>,
    pub(crate) kind: Kind,
    /// When the server has accepted it, in microseconds since 1970. In a [`Resync`], the time of the last entry that the
    /// v1 server had received before, or 0.
    pub(crate) time: u64,
}

/// The latest entries, oldest first.
#[derive(Default)]
pub(crate) struct History {
    entries: VecDeque<Entry>,
    bytes: usize,
}

/// Room for the most that `--history` allows, and as many joins.
const ENTRIES_MAX: usize = 2000;
const BYTES_MAX: usize = 16 << 20;

impl History {
    pub(crate) fn push(&mut self, entry: Entry) {
        self.bytes += entry.message.len();
        self.entries.push_back(entry);
        while (self.entries.len() > ENTRIES_MAX || self.bytes > BYTES_MAX)
            && let Some(oldest) = self.entries.pop_front()
        {
            self.bytes -= oldest.message.len();
        }
    }

    fn messages(&self) -> impl DoubleEndedIterator<Item = &Entry> {
        self.entries.iter().filter(|it| !it.message.is_empty())
    }

    /// The last `count` messages and the joins between them, without what the v1 server has.
    pub(crate) fn replay(mut self, count: usize, resync: Option<&Resync>) -> VecDeque<Entry> {
        if let Some(resync) = resync {
            let own: HashSet<_> = resync.own.entries.iter().map(|it| &it.uid).collect();
            // A v1 server that has only frames of its own clients has received all that was older than these.
            let received = match resync.received {
                0 => self.messages().rfind(|it| own.contains(&it.uid)),
                _ => None,
            };
            let received = received.map_or(resync.received, |it| it.time);
            self.entries
                .retain(|it| it.time > received && !own.contains(&it.uid));
        }
        let mut excess = self.messages().count().saturating_sub(count);
        while (excess > 0 || count == 0)
            && let Some(oldest) = self.entries.pop_front()
        {
            excess -= usize::from(!oldest.message.is_empty());
        }
        self.entries
    }
}

/// What a ResyncMsg tells.
pub(crate) struct Resync {
    /// The hash in its header.
    pub(crate) hash: u64,
    /// The latest time in a frame from a gateway, or 0.
    received: u64,
    /// The frames of the v1 server's own clients.
    own: History,
    frames: usize,
}

impl Resync {
    pub(crate) fn new(hash: u64) -> Self {
        Self {
            hash,
            received: 0,
            own: History::default(),
            frames: 0,
        }
    }

    /// Adds a frame that may not be published.
    pub(crate) fn add_foreign(&mut self, header: Header) {
        self.frames += 1;
        if header.cid == 0 {
            self.received = self.received.max(header.hash);
        }
    }

    pub(crate) fn add_own(&mut self, Triplet { uid, message, .. }: Triplet) {
        self.frames += 1;
        let entry = Entry {
            uid,
            message,
            kind: Kind::Binary,
            time: self.received,
        };
        // A v1 server stores its very first frame twice.
        if self.frames != 2 || self.own.entries.front() != Some(&entry) {
            self.own.push(entry);
        }
    }

    /// The messages that the server has lost or never got, oldest first. Those that it may have evicted are left out.
    pub(crate) fn missing_from(&self, server: &History) -> Vec<Entry> {
        let mut stored = HashMap::<_, usize>::new();
        for entry in server.messages() {
            *stored.entry((&entry.uid, &entry.message)).or_default() += 1;
        }
        let oldest = server.messages().next().map_or(0, |it| it.time);
        // Newest first. The first `certain` ones are newer than something that the server still has.
        let (mut missing, mut certain) = (Vec::new(), 0);
        for entry in self.own.messages().rev() {
            match stored.get_mut(&(&entry.uid, &entry.message)) {
                Some(count @ 1..) => *count -= 1,
                _ => {
                    missing.push(entry);
                    if entry.time < oldest {
                        continue;
                    }
                }
            }
            certain = missing.len();
        }
        missing.truncate(certain);
        missing.into_iter().rev().cloned().collect()
    }
}
