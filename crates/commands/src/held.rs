//! History is held back until all names in it are known: one may be announced after its messages.

use mles_client::Envelope;
use mles_common::client::Event;
use mles_common::client::chat::Names;
use mles_sansio::client::Age;

/// The names on a channel, and the history that waits for them.
#[derive(Debug, Default)]
pub(crate) struct HeldHistory {
    pub(crate) names: Names,
    events: Vec<(Event, Option<Envelope>)>,
    /// Bytes of the events.
    size: usize,
}

impl HeldHistory {
    /// The events to handle now, in order.
    pub(crate) fn pass(
        &mut self,
        event: Event,
        envelope: Option<Envelope>,
    ) -> Vec<(Event, Option<Envelope>)> {
        if let Event::Received(delivery) = &event {
            delivery.joined.iter().for_each(|it| self.names.add(it));
            self.size += size_of::<(Event, Option<Envelope>)>() + delivery.frame.payload.len();
            if delivery.age == Age::History && self.size <= HELD_MAX {
                self.events.push((event, envelope));
                return Vec::new();
            }
        }
        if event == Event::Connected {
            return vec![(event, None)];
        }
        self.size = 0;
        let mut events = std::mem::take(&mut self.events);
        events.push((event, envelope));
        events
    }
}

/// Bytes of history that are held back.
const HELD_MAX: usize = 16 << 20;
