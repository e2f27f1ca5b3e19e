//! Received messages with their sender, time, id and age.

use std::ops::Range;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use mles_sansio::client::Delivery;

use crate::alert::Alert;
use crate::chat::{self, Names};
use crate::{EntryId, Envelope, Event, Frame, IdRange, Kind, MessageAge, Name};

/// What has happened on the channel or to the connection.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Update {
    /// Another member has sent a message.
    Message(Message),
    /// A member has joined.
    Joined(Join),
    /// The state of the connection has changed.
    Status(Event),
    /// The server has deleted the messages whose [`entry_id`](Message::entry_id) is in this range. The range may
    /// contain messages that you never received, and may be reported again. Requires
    /// [`Options::deletions`](crate::Options::deletions).
    Deleted(IdRange),
    /// The messages that you have sent with these indexes, from 0, were delivered, but may not be stored. Warnings that
    /// you have not taken yet are merged into one range. [`Client::not_stored`](crate::Client::not_stored) returns the
    /// exact number.
    NotStored(Range<u64>),
    /// The server has refused a message that you have sent, so nobody gets it. The client continues with the next
    /// message, and [`close`](crate::Client::close) fails.
    #[non_exhaustive]
    Refused {
        /// The message's index, from 0.
        index: u64,
        /// The server's reason, without control characters.
        reason: String,
    },
    /// The client has reached its send rate, so the server delays its messages. None is lost. Only the first delay is
    /// reported.
    Slowed,
}

/// A received message.
///
/// Sender, time and id require a server with *entries*, such as `mles`, or a private channel.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Message {
    /// The text or bytes exactly as they were sent.
    pub frame: Frame,
    /// The sender according to the server, or according to the encrypted message on a private channel. `None` if the
    /// message came over a bridge. A name in the text cannot change this field.
    pub sender: Option<Name>,
    /// When the server accepted the message. On a private channel, this is the sender's clock.
    pub time: Option<SystemTime>,
    /// The id by which replies refer to the message, such as `4f1c09ab77e2.813`.
    pub id: Option<String>,
    /// The server's id of the message, to which deletions refer. It differs from `id` only on a private channel.
    pub entry_id: Option<EntryId>,
    /// Whether the message is from the history, was missed during an outage, or is live.
    pub age: MessageAge,
    /// What the server says about the message. It requires a server with entries.
    pub envelope: Option<Envelope>,
    /// The name in front of the text.
    prefix: Option<Name>,
}

/// A member has joined the channel. A member that reconnects joins again.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Join {
    /// The member's name.
    pub name: Name,
    /// When the member joined, compared with the connections of this client.
    pub age: MessageAge,
    /// What the server says about the announcement. It requires a server with entries.
    pub envelope: Option<Envelope>,
}

impl Message {
    /// `names` are the members that have joined.
    pub(crate) fn new(
        frame: Frame,
        envelope: Option<Envelope>,
        age: MessageAge,
        names: &Names,
    ) -> Self {
        let known = envelope.as_ref();
        let sender = known.and_then(chat::sender).cloned();
        let claimed = || names.split(text_of(&frame)?).0.map(Name::from);
        let id = |envelope: &Envelope| match envelope.seal {
            Some(seal) => format!("{:032x}", seal.id), // D4.3
            None => envelope.id.to_string(),
        };
        Self {
            prefix: sender.clone().or_else(claimed),
            sender,
            time: known
                .and_then(|envelope| UNIX_EPOCH.checked_add(Duration::from_micros(envelope.ts))),
            id: known.map(id),
            entry_id: known.map(|envelope| envelope.id).filter(|id| id.number > 0),
            age,
            frame,
            envelope,
        }
    }

    /// The text without the `name: ` that chat programs put in front of it. `None` for a binary message.
    #[must_use]
    pub fn text(&self) -> Option<&str> {
        let text = text_of(&self.frame)?;
        let prefix = self.prefix.as_ref();
        Some(
            prefix
                .and_then(|it| chat::strip_name(text, it))
                .unwrap_or(text),
        )
    }

    /// The title, priority, tags and link of a text, or of the caption of a file.
    #[must_use]
    pub fn alert(&self) -> Option<Alert<'_>> {
        let caption = || chat::file(&self.frame.payload)?.caption;
        self.text().or_else(caption).map(Alert::parse)
    }

    /// The name to show or to address: the [`sender`](Self::sender), or else the name of a known member in front of the
    /// text. Any member can write such a name, so use `sender` to decide what a member may do.
    #[must_use]
    pub fn name(&self) -> Option<&str> {
        self.sender.as_deref().or(self.prefix.as_deref())
    }
}

impl Update {
    /// The event, if this is a [`Status`](Self::Status).
    #[must_use]
    pub fn status(&self) -> Option<&Event> {
        let Self::Status(event) = self else {
            return None;
        };
        Some(event)
    }

    /// `names` collects the members that have joined.
    pub(crate) fn received(
        delivery: Delivery,
        envelope: Option<Envelope>,
        age: MessageAge,
        names: &mut Names,
    ) -> Self {
        let Some(name) = delivery.joined else {
            return Self::Message(Message::new(delivery.frame, envelope, age, names));
        };
        names.add(&name);
        Self::Joined(Join {
            name,
            age,
            envelope,
        })
    }
}

fn text_of(frame: &Frame) -> Option<&str> {
    (frame.kind == Kind::Text).then(|| std::str::from_utf8(&frame.payload).ok())?
}

#[cfg(test)]
mod tests {
    use mles_sansio::client::Age;
    use mles_sansio::envelope::{Enveloped, split};

    use super::*;

    /// The message for a text from this uid, or from a server without entries. Alice has joined.
    fn message(uid: Option<&str>, text: &str) -> Message {
        let envelope = uid.map(|uid| {
            let line =
                format!("{{\"uid\":\"{uid}\",\"ts\":5000000,\"at\":\"4f1c09ab77e2.813\"}}\n");
            let Some(Enveloped::Entry { envelope, .. }) = split(&line.into()) else {
                panic!("no entry");
            };
            envelope
        });
        let mut names = Names::default();
        let mut update = |joined| {
            let (frame, age) = (Frame::text(text.to_owned()), Age::Live);
            Update::received(
                Delivery { frame, age, joined },
                envelope.clone(),
                MessageAge::Live,
                &mut names,
            )
        };
        assert!(matches!(update(Some("alice".into())), Update::Joined(_)));
        let Update::Message(message) = update(None) else {
            panic!("no message");
        };
        message
    }

    #[test]
    fn a_name_in_the_text_is_not_the_sender() {
        for (uid, sent, sender, name, text) in [
            (Some("bob"), "bob: hi", Some("bob"), Some("bob"), "hi"),
            (
                Some("bob"),
                "alice: hi",
                Some("bob"),
                Some("bob"),
                "alice: hi",
            ),
            (Some("wss://far"), "alice: hi", None, Some("alice"), "hi"),
            (None, "alice: hi", None, Some("alice"), "hi"),
            (None, "Note: milk", None, None, "Note: milk"),
        ] {
            let message = message(uid, sent);
            let found = (message.sender.as_deref(), message.name(), message.text());
            assert_eq!(found, (sender, name, Some(text)), "{uid:?} {sent}");
        }
    }

    #[test]
    fn time_and_id_come_from_the_envelope() {
        let message = message(Some("bob"), "hi");
        assert_eq!(message.time, Some(UNIX_EPOCH + Duration::from_secs(5)));
        assert_eq!(message.id.as_deref(), Some("4f1c09ab77e2.813"));
    }
}
