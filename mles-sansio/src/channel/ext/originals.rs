//! Finds the originals of edits in a window, for readers with hidden messages (spec: V11.3).

use alloc::collections::BTreeMap;
use core::cell::OnceCell;

use crate::access::{Floor, Original, Sight};
use crate::alert::relation::{Reference, Role};
use crate::channel::Channel;
use crate::types::{EntryId, Record};

pub(crate) struct Originals<'a> {
    channel: &'a Channel,
    /// The first edit fills it.
    by_id: OnceCell<BTreeMap<EntryId, &'a Record>>,
}

impl Channel {
    pub(crate) fn originals(&self) -> Originals<'_> {
        Originals {
            channel: self,
            by_id: OnceCell::new(),
        }
    }
}

impl Originals<'_> {
    /// `None` unless the message is an edit.
    pub(crate) fn of(&self, record: &Record) -> Option<Original> {
        let reference = Reference::of(&record.uid, &record.frame);
        let target = reference.filter(|edit| edit.role == Role::Edit)?.target;
        let by_id = self.by_id.get_or_init(|| {
            let entries = self.channel.known_entries();
            entries.map(|entry| (entry.id(), entry)).collect()
        });
        let next = by_id.range(target..).next().map(|(_, next)| *next);

        // The mark of a loss outlasts the evicted messages that it covers.
        let mut losses = self.channel.history.ext.losses.iter();
        let loss = losses.find(|mark| mark.id().server == target.server && mark.id() >= target);
        match (Original::of(&record.uid, target, next)?, loss) {
            (Original::NotAfter(ts), Some(mark)) => Some(Original::NotAfter(ts.min(mark.ts))),
            (original, _) => Some(original),
        }
    }

    /// What the original of a message means for a reader.
    pub(crate) fn sight(&self, floor: Floor, record: &Record) -> Sight {
        floor.sight(floor.hides_any().then(|| self.of(record)).flatten())
    }
}
