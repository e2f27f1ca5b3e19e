//! Commands and answers for the list of channels (spec: G2.10).
//!
//! The list is the key `mles:channels`, which `channels.lua` describes. `add.lua` publishes the name of an active channel
//! on the topic `{mles:}:DATABASE:channels`. Older servers use neither.

use mles_backbone::Event;
use mles_sansio::{HEADER_MAX, Name};

use super::{Awaited, CHANNELS, Requests};
use crate::backbone::resp::{Value, request};

pub(crate) const LIST_KEY: &str = "mles:channels";

/// The end of the topic for names. Its start is that of a channel with an empty name.
pub(crate) const CHANNELS_TOPIC: &str = ":channels";

impl Requests {
    pub(super) fn has_list(&self) -> bool {
        self.has_history() && self.greeting.without_list.is_none()
    }

    /// Subscribes first, so that no channel is missed between the two commands.
    pub(super) fn list_channels(&mut self, cursor: u64, out: &mut Vec<u8>) {
        if cursor == 0 {
            request(out, &["SSUBSCRIBE", &self.channels_topic()]);
        }
        let (script, cursor) = (self.greeting.scripts[CHANNELS].clone(), cursor.to_string());
        let command = ["EVALSHA", &script, "1", LIST_KEY, &cursor];
        self.ask(&command, Awaited::Channels, out);
    }

    pub(super) fn ignore_channels(&self, out: &mut Vec<u8>) {
        request(out, &["SUNSUBSCRIBE", &self.channels_topic()]);
    }

    fn channels_topic(&self) -> String {
        self.topic("") + CHANNELS_TOPIC
    }
}

/// Parses the answer of `channels.lua`.
pub(crate) fn parse_list(parts: &[Value]) -> Option<Event> {
    let [cursor, Value::List(names)] = parts else {
        return None;
    };
    let names = names.iter().map(Value::text);
    Some(Event::Channels {
        names: names.filter_map(|it| parse_name(it.as_bytes())).collect(),
        cursor: cursor.text().parse().ok()?,
    })
}

/// An invalid name would end the link each time that it is listed, so it is ignored.
pub(super) fn parse_name(bytes: &[u8]) -> Option<Name> {
    let is_valid = (1..=HEADER_MAX).contains(&bytes.len()) && !bytes.contains(&0);
    let name = std::str::from_utf8(bytes).ok().filter(|_| is_valid)?;
    Some(name.into())
}
