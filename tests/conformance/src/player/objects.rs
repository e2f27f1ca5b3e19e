//! The actions that compare JSON objects: `object` for a frame, and `call` for plain HTTP.

use std::time::Instant;

use mles_cases::Item;
use serde_json::Value;

use super::Player;
use super::http::{fields, values};
use crate::case::holds;
use crate::cases::access::key_of;
use crate::cases::archive::DELETIONS_LIMITED;
use crate::cases::plain_http::call::{Call, Key, has_field, has_status, lines_in, object_in, path};
use crate::server_test::skip_if;
use crate::{Event, Judged, Stop};

impl Player<'_> {
    /// A member of an item, with its `@` values replaced.
    pub(super) fn resolved(&mut self, item: &Item, member: &str) -> Judged<Value> {
        let value = self.peers.values.resolve(&item.members[member]);
        value.map_err(Stop::Inconclusive)
    }

    pub(super) fn object(&mut self, action: &Item) -> Judged {
        let (who, pattern) = (&*action.who, self.resolved(action, "with")?);
        let payload = super::frames::message(action);
        let expected = match action.has_payload() {
            true => format!("{who} receives {pattern} + {payload}"),
            false => format!("{who} receives {pattern}"),
        };
        let deadline = Instant::now() + self.patience;
        loop {
            let event = self.next(who, deadline, &expected)?;
            let Event::Message(message) = &event else {
                holds(!event.is_last(), &*expected, event.to_string())?;
                continue;
            };
            if let Some(part) = action.forbidden_in(&message.payload) {
                return Err(Stop::fail(
                    format!("{who} receives nothing with {part:?}"),
                    message.to_string(),
                ));
            }
            let (object, rest) = split(&message.payload);
            if matches(&object, &pattern) && message.text == payload.text && rest == payload.payload
            {
                self.remember(action, object);
                return Ok(());
            }
            holds(action.is("eventually"), &*expected, message.to_string())?;
        }
    }

    pub(super) fn call(&mut self, action: &Item) -> Judged {
        let channel = action.text("channel").unwrap_or(&self.test.channel);
        // The commas and asterisks of a list are not encoded (Z4.1).
        let list = path(channel).replace("%2C", ",").replace("%2A", "*");
        let target = list + self.resolved(action, "path")?.as_str().unwrap_or_default();
        let mut call = match (action.has_payload(), action.is("delete")) {
            (true, _) => Call::new("POST", target).body(action.payload()),
            (false, true) => Call::new("DELETE", target),
            (false, false) => Call::new("GET", target),
        };
        if let Some(label) = action.text("key") {
            call = call
                .key(Key::Nowhere)
                .query(&format!("key={}", key_of(label)));
        }
        for (name, lines) in fields(action, "fields") {
            call = call.with(name, lines.join(", "));
        }
        let response = call.send(self.test)?;
        skip_if(
            action.is("delete") && response.status == 429,
            DELETIONS_LIMITED,
        )?;
        let is_served = action.is("unless_served") && (200..300).contains(&response.status);
        skip_if(
            is_served,
            "the server lacks the limit that the case is about",
        )?;
        let statuses = values(&action.members["status"]);
        let statuses = Vec::from_iter(statuses.iter().filter_map(|status| status.parse().ok()));
        has_status(&response, &statuses, &call)?;
        for name in action.texts("has") {
            has_field(&response, name, response.field(name).is_some(), "any value")?;
        }
        let pattern = self.resolved(action, "lines")?;
        if !pattern.is_null() {
            let lines = Value::from(lines_in(&response.body)?);
            holds(
                matches(&lines, &pattern),
                format!("the lines {pattern}"),
                lines.to_string(),
            )?;
            self.remember(action, lines[0].clone());
        }
        Ok(())
    }

    fn remember(&mut self, action: &Item, object: Value) {
        if let Some(name) = action.text("as") {
            self.peers.values.set(name, object);
        }
    }
}

/// The object and the payload of a frame. The object is null if the frame has none.
fn split(frame: &[u8]) -> (Value, &[u8]) {
    let end = frame.iter().position(|byte| *byte == b'\n');
    let (line, payload) = frame.split_at(end.map_or(frame.len(), |end| end + 1));
    match object_in(line) {
        Ok(object) => (object, payload),
        Err(_) => (object_in(frame).unwrap_or_default(), &[]),
    }
}

/// Compares a value with a pattern, whose form `spec/vectors/README.md` describes.
pub(super) fn matches(came: &Value, pattern: &Value) -> bool {
    let list = came.as_array();
    if let Some(other) = pattern.get("not") {
        !came.is_null() && came != other
    } else if let Some(items) = pattern["set"].as_array() {
        let is_listed = |item| list.into_iter().flatten().any(|came| matches(came, item));
        list.map(Vec::len) == Some(items.len()) && items.iter().all(is_listed)
    } else if let Some(fields) = pattern.as_object() {
        came.is_object()
            && fields
                .iter()
                .all(|(name, field)| matches(&came[name], field))
    } else if let Some((list, items)) = list.zip(pattern.as_array()) {
        list.len() == items.len()
            && list
                .iter()
                .zip(items)
                .all(|(came, item)| matches(came, item))
    } else {
        came == pattern || came.is_null() && pattern == false
    }
}
