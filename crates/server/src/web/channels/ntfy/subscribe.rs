//! `GET /TOPICS/json` and `GET /TOPICS/ws`.

use jiff::Timestamp;
use mles_common::io::clock::Clock;
use mles_connection::admission::Accepted;
use mles_connection::http::{self, Head};
use mles_connection::reader::{Excerpt, Reader, Translator};
use mles_sansio::Frame;
use mles_sansio::alert::Priority;
use mles_sansio::feed::{Cursor, List};
use mles_sansio::unstable::Item;
use serde_json::{Value, json};

use super::caller;
use super::error::{self, Error};
use super::event::{self, Message};
use crate::base::time;
use crate::web::channels::fields::option;
use crate::web::channels::{
    Channels, for_any_origin, lines_response, refused, start_session, stream_head,
};
use crate::web::message::Request;
use crate::web::requests::Reply;

/// The messages of the replay for each topic, and where the replay starts.
type Start = (Option<u64>, Option<Cursor>);

impl Channels {
    pub(super) fn ntfy_subscribe(
        &self,
        request: &Request<'_, '_>,
        topics: List,
        is_websocket: bool,
        accepted: &Accepted,
    ) -> Result<Reply, Error> {
        let head = request.head;
        let response = match is_websocket {
            true if !head.is_upgrade() => return Err(NO_UPGRADE),
            true => http::accept_plain_websocket(head).map_err(refused)?,
            false => stream_head(&for_any_origin(lines_response()), head),
        };
        let (events, start) = Events::of(head, topics.to_string(), event::origin(request))?;
        let header = self.feed_header(request, caller(request, "".into())?, topics, start)?;
        start_session(accepted)?;
        let reader = Reader::of_feed(header, response, !events.is_poll, head.is_http11());
        Ok(Reply::Session(Box::new(
            reader.translated(Box::new(events), is_websocket),
        )))
    }
}

/// Turns the items of a feed into the events of one subscriber.
#[derive(Debug)]
struct Events {
    topics: String,
    origin: String,
    is_poll: bool,
    /// Fields that must have these values.
    equal: Vec<(&'static str, String)>,
    /// If there are any, a message must have one of them.
    priorities: Vec<Priority>,
    /// A message must have all of them.
    tags: Vec<String>,
}

impl Events {
    fn of(head: &Head<'_>, topics: String, origin: String) -> Result<(Self, Start), Error> {
        let text = |names: &[&str]| {
            option(head, names).map(|it| String::from_utf8_lossy(&it).into_owned())
        };
        let list = |names: &[&str]| {
            let text = text(names).unwrap_or_default();
            let items = text.split(',').map(str::trim).filter(|it| !it.is_empty());
            Vec::from_iter(items.map(str::to_owned))
        };
        let is_poll = text(&["poll", "po"])
            .is_some_and(|it| matches!(&*it.to_lowercase(), "1" | "yes" | "true"));
        let equal = [&["id"][..], &["title", "t"], &["message", "m"]].into_iter();
        let priorities = list(&["priority", "prio", "p"]);
        let priorities = priorities.iter().map(|it| Priority::parse(it));
        let events = Self {
            topics,
            origin,
            is_poll,
            equal: equal
                .filter_map(|names| Some((names[0], text(names)?)))
                .collect(),
            priorities: priorities
                .collect::<Option<_>>()
                .ok_or(error::INVALID_PRIORITY)?,
            tags: list(&["tags", "tag", "ta"]),
        };
        let default = if is_poll { "all" } else { "none" };
        let since = text(&["since", "si"]);
        let start = parse_since(since.as_deref().unwrap_or(default), Clock::new().now().unix);
        Ok((events, start.ok_or(INVALID_SINCE)?))
    }

    fn passes(&self, event: &Value) -> bool {
        let priority = event["priority"].as_u64().unwrap_or(3);
        let has_priority = self
            .priorities
            .iter()
            .any(|it| u64::from(it.number()) == priority);
        let tags = event["tags"].as_array().map_or(&[][..], |it| it);
        self.equal.iter().all(|(name, value)| event[name] == *value)
            && (self.priorities.is_empty() || has_priority)
            && self.tags.iter().all(|tag| tags.iter().any(|it| it == tag))
    }

    /// An event that is not a message.
    fn status(&self, event: &str, id: Cursor) -> String {
        let time = Clock::new().now().unix / 1_000_000;
        json!({ "id": id.to_string(), "time": time, "event": event, "topic": self.topics })
            .to_string()
    }
}

impl Translator for Events {
    fn item(&mut self, Excerpt { item, omitted, .. }: Excerpt) -> Option<String> {
        if matches!(item, Item::Confirmation { .. }) && !self.is_poll {
            return Some(self.status("open", Cursor::at_time(Clock::new().now().unix)));
        }
        let Item::Message {
            channel,
            cursor,
            envelope,
            frame,
        } = item
        else {
            return None;
        };
        let message = Message {
            topic: &channel,
            id: envelope.id,
            ts: envelope.position,
            date: envelope.ts,
            cursor,
            uid: &envelope.uid,
            kind: frame.kind,
            payload: &frame.payload,
            omitted,
        };
        let event = message.to_event(&self.origin);
        self.passes(&event).then(|| event::to_line(&event))
    }

    fn keep_alive(&mut self) -> String {
        self.status("keepalive", Cursor::at_time(Clock::new().now().unix))
    }
}

/// `now` is in microseconds since 1970.
fn parse_since(text: &str, now: u64) -> Option<Start> {
    let from = |ts| Some((None, Some(Cursor::at_time(ts))));
    let is_id = text.len() == 12 && text.bytes().all(|it| it.is_ascii_alphanumeric());
    match (text, text.parse::<u64>()) {
        ("all", _) => from(0),
        ("latest", _) => Some((Some(1), None)),
        ("none", _) => Some((Some(0), None)),
        (_, Ok(seconds)) => from(seconds.saturating_mul(1_000_000)),
        // An app that was subscribed at an ntfy server sends an id of that server, which the node ignores.
        _ if is_id => Some((None, Cursor::parse(text))),
        _ => {
            let now = Timestamp::from_microsecond(now.try_into().ok()?).ok()?;
            // Only this API has ages such as 01:30:00.
            let age = || Some(time::before(now, time::length(text.parse().ok()?)?));
            from(time::Parser::for_request(now).parse(text).or_else(age)?)
        }
    }
}

/// Returns the line that a subscriber gets for a message.
pub(in crate::web::channels) fn fuzz_subscribe(head: &Head<'_>, frame: &Frame) -> Option<String> {
    let (events, _) = Events::of(head, String::new(), String::new()).ok()?;
    let message = Message {
        topic: "topic",
        id: mles_sansio::EntryId {
            server: 1,
            number: 1,
        },
        ts: 1,
        date: 1,
        cursor: Cursor::at_time(1),
        uid: "http",
        kind: frame.kind,
        payload: &frame.payload,
        omitted: 0,
    };
    let event = message.to_event("");
    events.passes(&event).then(|| event::to_line(&event))
}

const NO_UPGRADE: Error = error::fixed(
    40016,
    "This address is for a WebSocket: use /json for plain HTTP.",
);
const INVALID_SINCE: Error = error::fixed(
    40008,
    "Give since= the id of a message, a Unix time, a duration such as 10m, or one of all, latest and none.",
);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_forms_of_since() {
        let now = 1_000_000_000_000;
        let at = |seconds: u64| Some((None, Some(Cursor::at_time(seconds * 1_000_000))));
        let own = Cursor::at_time(now - 1);
        for (text, expected) in [
            ("latest", Some((Some(1), None))),
            ("999", at(999)),
            ("1h30m", at(1_000_000 - 5400)),
            ("01:30:00", at(1_000_000 - 5400)),
            ("1970-01-01T00:01:00Z", at(60)),
            ("2d", at(1_000_000 - 172_800)),
            ("99999d", at(0)),
            (&own.to_string(), Some((None, Some(own)))),
            ("nFS3knfcQ1xe", Some((None, None))),
            ("-10m", None),
            ("yesterday", None),
        ] {
            assert_eq!(parse_since(text, now), expected, "{text}");
        }
    }
}
