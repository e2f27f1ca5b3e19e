//! Finds the clauses that govern an action, from the action and the event that has caused it.

use serde_json::Value;

use super::comparison::{Effect, effect};
use crate::Kind;

/// The clauses for the first actions that differ, most likely first. Either action may be missing.
/// `inputs` is the run up to the event.
pub(super) fn of_difference(inputs: &[String], actions: [Option<&Value>; 2]) -> Vec<&'static str> {
    let events = Vec::from_iter(inputs.iter().map(|line| parse(line.as_bytes())));
    let restart = events.iter().rposition(|event| has(event, "restarts"));
    let run = Run(&events[restart.unwrap_or(0)..]);
    let effects = actions.map(|action| Some(effect(action?, true)));
    let general = actions
        .into_iter()
        .flatten()
        .map(|action| run.of_action(action));
    let mut ids = Vec::new();
    for id in of_field(&effects)
        .into_iter()
        .chain(general)
        .flat_map(str::split_whitespace)
    {
        if !ids.contains(&id) {
            ids.push(id);
        }
    }
    // Only a server with an upstream lets a joiner wait for the history.
    let is_turn = |event: &Value| {
        event["text"]
            .as_str()
            .is_some_and(|text| text.contains("\"turn\""))
    };
    if !run.0.iter().any(is_turn) {
        ids.retain(|id| !id.starts_with('W'));
    }
    ids
}

fn parse(text: &[u8]) -> Value {
    serde_json::from_slice(text).unwrap_or_default()
}

fn has(object: &Value, field: &str) -> bool {
    object.get(field).is_some()
}

/// The clauses of the only field in which two envelopes or two link frames differ.
fn of_field(effects: &[Option<Effect>; 2]) -> Option<&'static str> {
    const FIELDS: [(&str, &str); 8] = [
        ("ts", "M3.1 S2.5 S2.3"),
        ("seq", "M3.11 S2.3 S1.4"),
        ("at", "E1.5 M3.11 S2.3"),
        ("sent", "E3.3 E3.6"),
        ("accepted", "E3.1 E3.2"),
        ("have", "C1.4 S2.1"),
        ("auth", "O1.4"),
        ("path", "R1.2"),
    ];
    let [one, other] = effects.each_ref().map(|effect| match effect {
        Some(Effect::LinkFrame(fields)) => Some(fields),
        Some(Effect::Message { envelope, .. }) => envelope.as_ref(),
        Some(_) | None => None,
    });
    let (one, other) = (one?, other?);
    let mut differing = FIELDS.iter().filter(|(name, _)| one[name] != other[name]);
    let (_, ids) = differing.next()?;
    differing.next().is_none().then_some(ids)
}

/// The events since the server has started. The last one has caused the actions.
struct Run<'a>(&'a [Value]);

impl Run<'_> {
    fn event(&self) -> &Value {
        self.0.last().unwrap_or(&Value::Null)
    }

    fn frames_of(&self, connection: &Value) -> impl Iterator<Item = &Value> {
        self.0
            .iter()
            .filter(move |event| event.get("frame") == Some(connection))
    }

    fn header_of(&self, connection: &Value) -> Value {
        let text = self
            .frames_of(connection)
            .next()
            .and_then(|event| event["text"].as_str());
        parse(text.unwrap_or_default().as_bytes())
    }

    fn is_link(&self, connection: &Value) -> bool {
        let opens = |event: &Value| event["opened"] == *connection && has(event, "nonces");
        self.0.iter().any(opens) || self.header_of(connection)["peer"] == true
    }

    fn is_timer(&self) -> bool {
        has(self.event(), "passes")
    }

    fn is_first_frame(&self) -> bool {
        self.frames_of(&self.event()["frame"]).count() == 1
    }

    fn of_action(&self, action: &Value) -> &'static str {
        let connection = ["send", "ping", "close"]
            .into_iter()
            .find_map(|verb| action.get(verb));
        let connection = connection.unwrap_or(&Value::Null);
        match (effect(action, true), self.is_link(connection)) {
            (Effect::Close(code), true) => self.of_closed_link(code.as_u64()),
            (Effect::Close(code), false) => self.of_closed_session(code.as_u64()),
            (Effect::Ping, true) => "U1.6 R1.6",
            (Effect::Ping, false) if self.is_timer() => "K1.1",
            (Effect::Ping, false) => "J1.2",
            (Effect::Dial, _) => "U1.1",
            (Effect::LinkFrame(frame), _) => of_link_frame(&frame),
            (Effect::Message { .. } | Effect::Malformed, true) => "F1.3",
            (
                Effect::Message {
                    envelope, payload, ..
                },
                false,
            ) => self.of_message(connection, &envelope.unwrap_or_default(), &payload),
            (Effect::Malformed, false) => "M1.1",
        }
    }

    fn of_closed_session(&self, code: Option<u64>) -> &'static str {
        match code {
            Some(1000) => "X1.4",
            Some(1012) => "X1.8",
            Some(4000) => "H1.12",
            Some(4001) => "A2.1 A2.2 A2.4 A2.5 A1.4",
            Some(4002) if self.is_timer() => "J1.4",
            Some(4002) => "J1.3 J1.7",
            Some(4003) => "H3.1",
            Some(4005) => "J1.5 K1.2",
            Some(4008) => "L2.5",
            _ => "X1.3",
        }
    }

    fn of_closed_link(&self, code: Option<u64>) -> &'static str {
        match (code, self.is_first_frame()) {
            (Some(1000), true) => "O1.10",
            (Some(4001), _) => "O1.4 O1.11",
            (Some(4002), _) => "O1.6",
            (Some(4003), _) => "O1.8 G1.7",
            (Some(4004), _) => "O1.9",
            (Some(4005), _) => "U1.6 R1.6",
            (Some(4010), _) => "R1.1 R1.3",
            (Some(4011), true) => "O1.11 O1.1 O1.5 O1.7 R1.7",
            (Some(4011), false) => "R1.7",
            (Some(4012), true) => "O1.2 O1.11",
            (Some(4012), false) => "F1.4 F1.5 F1.6 C1.8",
            _ => self.of_closed_session(code),
        }
    }

    fn of_message(&self, member: &Value, envelope: &Value, payload: &[u8]) -> &'static str {
        let (header, sender) = (self.header_of(member), &self.event()["frame"]);
        let is_field = |name| header[name].as_str().map(str::as_bytes) == Some(payload);
        let is_announcement = has(&parse(payload), "uid");
        if is_field("live") {
            "J2.7"
        } else if is_field("entries") {
            "E1.1"
        } else if has(envelope, "accepted") && !has(envelope, "at") {
            "E3.2 E3.5"
        } else if has(envelope, "accepted") {
            "E3.1 E3.4 E2.1"
        } else if sender == member && self.is_first_frame() {
            match (is_announcement, has(&header, "since")) {
                (true, false) => "J2.1 J3.6 J3.7 J2.9 L1.3",
                (true, true) => "J2.1 E2.1 J3.6 J3.7 J2.9 L1.3",
                (false, false) => "J2.1 M3.2 M3.3 M3.6 M3.12 L1.3",
                (false, true) => "J2.1 E2.1 M3.2 M3.3 M3.6 M3.12 L1.3",
            }
        } else if self.0.iter().any(|event| event["overrun"] == *member) {
            "L2.4"
        } else if sender.is_null() {
            // A timer, or the end of a connection, has ended the wait of a joiner.
            "J2.1 J3.3 J1.4 J1.5 J1.6 H2.3 W1.1 W1.2"
        } else {
            match (self.is_link(sender), is_announcement) {
                (true, true) => "S1.2 S1.1 J3.10 W1.2 W1.3",
                (true, false) => "S1.2 S1.1 C1.6 F1.6 W1.2 W1.3",
                (false, true) if self.is_first_frame() => "J3.3 J3.2",
                (false, true) => "J3.10 M1.1",
                (false, false) => "M1.1 M1.2",
            }
        }
    }
}

fn of_link_frame(frame: &Value) -> &'static str {
    match Kind::of(frame) {
        Kind::Message => "S1.3 S1.2 S1.5 S1.6 F1.5",
        Kind::Path => "R1.4",
        Kind::Turn => "G1.5 G1.4",
        Kind::Leave => "C1.2 C1.7 C1.8",
        Kind::Join => "C1.5 C1.4 C1.1 C1.3",
        Kind::Done => "S3.1 S3.2",
        Kind::Handshake => "O1.3 O1.10",
    }
}
