//! History is held back until all names in it are known: one may be announced after its messages.

use mles_client::{Event, MessageAge, Update};
use mles_common::chat::Names;

/// The names on a channel, and the history that waits for them.
#[derive(Debug, Default)]
pub(crate) struct HeldHistory {
    pub(crate) names: Names,
    updates: Vec<Update>,
    /// Bytes of the updates.
    size: usize,
}

impl HeldHistory {
    /// The updates to handle now, in order.
    pub(crate) fn pass(&mut self, update: Update) -> Vec<Update> {
        self.size += size_of::<Update>();
        let age = match &update {
            Update::Message(message) => {
                self.size += message.frame.payload.len();
                message.age
            }
            Update::Joined(join) => {
                self.names.add(&join.name);
                join.age
            }
            Update::Status(Event::Connected)
            | Update::NotStored(_)
            | Update::Refused { .. }
            | Update::Slowed => {
                return vec![update];
            }
            Update::Status(_) | Update::Deleted(_) | _ => MessageAge::Live,
        };

        self.updates.push(update);
        if age != MessageAge::Live && self.size <= HELD_MAX {
            return Vec::new();
        }
        self.release()
    }

    /// The updates that are held back, in order.
    pub(crate) fn release(&mut self) -> Vec<Update> {
        self.size = 0;
        std::mem::take(&mut self.updates)
    }
}

/// Bytes of history that are held back.
const HELD_MAX: usize = 16 << 20;
