//! Tells the messages that a client missed during an outage from the history that it found when it joined.

use std::time::{SystemTime, UNIX_EPOCH};

use mles_sansio::client::Age;
use mles_sansio::envelope::Envelope;

use crate::Event;

/// When a message was sent, compared with the connections of this client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum MessageAge {
    /// The message was sent before the client first joined. On a private channel, this also applies to a message that
    /// is out of order, or more than five minutes off the client's clock.
    History,
    /// The message was sent while the client was reconnecting, or after the stored position that it started from.
    Missed,
    /// The message was sent while the client was connected.
    Live,
}

impl MessageAge {
    /// Whether the message is missed or live. A bot acts on these messages.
    #[must_use]
    pub fn is_new(self) -> bool {
        self != Self::History
    }
}

/// Determines the [`MessageAge`] of a client's messages from the sequence of its events.
#[derive(Clone, Debug, Default)]
pub(crate) struct AgeTracker {
    is_caught_up: bool,
    /// When the first connection opened, in microseconds since 1970.
    first_connected: Option<u128>,
    has_reconnected: bool,
}

impl AgeTracker {
    /// A client that continues from a stored position has missed all messages of its first replay.
    pub(crate) fn new(has_position: bool) -> Self {
        Self {
            is_caught_up: has_position,
            ..Self::default()
        }
    }

    pub(crate) fn observe(&mut self, event: &Event) {
        match event {
            Event::Connected if self.first_connected.is_some() => self.has_reconnected = true,
            Event::Connected => {
                let now = SystemTime::now().duration_since(UNIX_EPOCH);
                self.first_connected = Some(now.unwrap_or_default().as_micros());
            }
            Event::CaughtUp { .. } => self.is_caught_up = true,
            Event::Waiting { .. } | Event::Resumed { .. } | Event::Ended { .. } => {}
        }
    }

    /// The age of a message that arrives now.
    pub(crate) fn age(&self, age: Age, envelope: Option<&Envelope>) -> MessageAge {
        let seal = envelope.and_then(|envelope| envelope.seal);
        // If an outage interrupts the first history, the next replay contains old and missed messages. Only their times
        // tell them apart.
        let is_later = |envelope: &Envelope| Some(u128::from(envelope.ts)) > self.first_connected;
        let is_missed = self.is_caught_up || self.has_reconnected && envelope.is_some_and(is_later);
        match age {
            Age::Live => MessageAge::Live,
            Age::History if seal.is_some_and(|seal| !seal.is_fresh) => MessageAge::History, // D4.5
            Age::History if is_missed => MessageAge::Missed,
            Age::History => MessageAge::History,
        }
    }
}

#[cfg(test)]
mod tests {
    use mles_sansio::envelope::Seal;

    use super::*;

    const YEAR_2200: u64 = 7_258_118_400_000_000;

    fn after(events: &[Event]) -> AgeTracker {
        let mut tracker = AgeTracker::default();
        for event in events {
            tracker.observe(event);
        }
        tracker
    }

    /// The age of a replayed message with this time and freshness, or without an envelope.
    fn replayed(tracker: &AgeTracker, inside: Option<(u64, bool)>) -> MessageAge {
        let envelope = inside.map(|(ts, is_fresh)| {
            Envelope::opened("bob".into(), ts, Seal { id: 0, is_fresh }, None)
        });
        tracker.age(Age::History, envelope.as_ref())
    }

    #[test]
    fn only_later_replays_contain_missed_messages() {
        let first = after(&[Event::Connected]);
        assert_eq!(
            replayed(&first, Some((YEAR_2200, true))),
            MessageAge::History
        );
        let later = after(&[
            Event::Connected,
            Event::CaughtUp { resent: 0 },
            Event::Connected,
        ]);
        assert_eq!(replayed(&later, None), MessageAge::Missed);
        assert_eq!(replayed(&later, Some((1, true))), MessageAge::Missed);
        // D4.5
        assert_eq!(replayed(&later, Some((1, false))), MessageAge::History);
    }

    #[test]
    fn the_rest_of_an_interrupted_history_is_not_missed() {
        let tracker = after(&[Event::Connected, Event::Connected]);
        assert_eq!(replayed(&tracker, None), MessageAge::History);
        assert_eq!(replayed(&tracker, Some((1, true))), MessageAge::History);
        assert_eq!(
            replayed(&tracker, Some((YEAR_2200, true))),
            MessageAge::Missed
        );
    }
}
