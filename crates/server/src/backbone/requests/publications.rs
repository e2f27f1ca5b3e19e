//! Converts what the engine publishes into events.

use bytes::Bytes;
use mles_backbone::Event;
use mles_sansio::Name;

use super::history::{self, DELETIONS_TOPIC, LOST_TOPIC};
use super::names::{self, CHANNELS_TOPIC};
use super::{Requests, SENT_TOPIC, STRANGE};
use crate::backbone::entry;
use crate::backbone::resp::Value;

impl Requests {
    pub(super) fn published(&mut self, push: &[Value]) -> Result<Option<Event>, String> {
        let [
            Value::Bytes(kind),
            Value::Bytes(topic),
            Value::Bytes(message),
        ] = push
        else {
            return Ok(None);
        };
        if &**kind != b"smessage" {
            return Ok(None);
        }
        if topic.ends_with(SENT_TOPIC.as_bytes()) {
            self.sent.extend(entry::parse_sent_element(message));
            return Ok(None);
        }
        if topic.ends_with(CHANNELS_TOPIC.as_bytes()) {
            return Ok(names::parse_name(message).map(Event::Active));
        }
        let (count, is_last, mut body) = entry::published(message).ok_or(STRANGE)?;
        // All parts come one after the other, because the script adds nothing else meanwhile.
        if !is_last || !self.parts.is_empty() {
            self.parts.extend_from_slice(&body);
            if !is_last {
                return Ok(None);
            }
            body = std::mem::take(&mut self.parts).into();
        }
        Ok(Some(self.publication(topic, count, body).ok_or(STRANGE)?))
    }

    /// Parses a complete publication. The topic of a channel's entries ends with a digit, unlike the other topics.
    fn publication(&mut self, topic: &[u8], count: u64, body: Bytes) -> Option<Event> {
        let topic = std::str::from_utf8(topic).ok()?.strip_prefix("{mles:")?;
        let channel = |topic: &str| topic.strip_suffix(&self.topic_end).map(Name::from);
        if topic.ends_with(DELETIONS_TOPIC) {
            let deletion = history::parse_record(&body)?;
            Some(Event::Deleted { count, deletion })
        } else if let Some(topic) = topic.strip_suffix(LOST_TOPIC) {
            history::parse_report(&channel(topic)?, count, &body)
        } else {
            let (channel, entry) = (channel(topic)?, entry::parse(body)?);
            let (sent, date) = std::mem::take(&mut self.sent)
                .remove(&entry.id())
                .unwrap_or_default();
            Some(Event::Published {
                channel,
                count,
                entry,
                sent,
                date,
            })
        }
    }
}
