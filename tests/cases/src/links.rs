//! The player's side of links, without I/O: writes the frames of `said`, and compares those of `told`.

mod shorthands;
mod values;

use serde_json::{Map, Value, json};
use siphasher::sip::SipHasher24;

pub(crate) use shorthands::spell_out;
pub use values::Values;

use crate::{Item, Server};

/// The members of frames, in the order of O1.2 and F1.1.
const ORDER: &str = "uid channel auth node peer have done path turn seq ts max probe";

/// What a frame on a link is (F1.4).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// The header of a message.
    Message,
    /// A path, or a frame of an extension that has no `channel`.
    Path,
    /// A path that turns the link.
    Turn,
    /// A leave, or a refusal.
    Leave,
    /// A join, or the reply to one.
    Join,
    /// The end of what the other end lacked.
    Done,
    /// A handshake.
    Handshake,
}

impl Kind {
    /// The kind of a frame that the server has sent.
    #[must_use]
    pub fn of(frame: &Value) -> Self {
        let has = |member| frame.get(member).is_some();
        if has("node") {
            Self::Message
        } else if !has("channel") {
            if frame["turn"] == true {
                Self::Turn
            } else {
                Self::Path
            }
        } else if frame["peer"] == false {
            Self::Leave
        } else if has("have") {
            Self::Join
        } else if frame["done"] == true {
            Self::Done
        } else {
            Self::Handshake
        }
    }

    /// The `is` of a `said` or `told`.
    pub fn named_by(item: &Item) -> Result<Self, String> {
        Ok(match item.text("is").unwrap_or_default() {
            "message" => Self::Message,
            "path" | "extension" => Self::Path,
            "turn" => Self::Turn,
            "leave" => Self::Leave,
            "join" => Self::Join,
            "done" => Self::Done,
            "handshake" => Self::Handshake,
            other => return Err(format!("no frame is called {other:?}")),
        })
    }
}

/// The state of the links in one play of a case. Each `clock` is the player's, in microseconds since 1970.
#[derive(Debug)]
pub struct Links {
    /// The values of `@name`.
    pub values: Values,
    /// `${channel}` and `${elsewhere}`.
    channels: [String; 2],
    key: String,
    /// How far the server's clock is ahead of the player's. None before its first handshake.
    ahead: Option<i64>,
    /// The default `seq` and `ts` of the latest message.
    latest: (u64, u64),
}

impl Links {
    /// For a server with this peer key, which may be empty.
    #[must_use]
    pub fn new(server: &Server, key: &str) -> Self {
        Self {
            values: Values::new(&server.random),
            channels: [server.channel.clone(), server.elsewhere()],
            key: key.to_owned(),
            ahead: None,
            latest: (0, 0),
        }
    }

    /// A new node has a connection with the nonces of this dialer and acceptor.
    pub fn opened(&mut self, who: &str, [dialer, acceptor]: &[String; 2]) {
        self.values.new_node(who);
        self.values.set(
            &format!("{who}-nonces"),
            json!({"dialer": dialer, "acceptor": acceptor}),
        );
    }

    fn now(&mut self, clock: u64) -> u64 {
        let now = clock.saturating_add_signed(self.ahead.unwrap_or(0));
        self.values.set("now", json!(now));
        now
    }

    /// `defaults`, overridden by the object in this member of the item.
    fn merged(
        &mut self,
        defaults: &Value,
        item: &Item,
        member: &str,
    ) -> Result<Map<String, Value>, String> {
        let mut members = defaults.as_object().cloned().unwrap_or_default();
        let more = self.values.resolve(&item.members[member])?;
        if !more.is_object() && !more.is_null() {
            return Err(format!("{member:?} must be an object, not {more}"));
        }
        members.extend(more.as_object().cloned().unwrap_or_default());
        Ok(members)
    }

    /// The text of the frame of a `said`.
    pub fn write(&mut self, said: &Item, clock: u64) -> Result<String, String> {
        let (kind, now) = (Kind::named_by(said)?, self.now(clock));
        let (uid, channel) = (self.values.get(&said.who), &self.channels[0]);
        let defaults = match kind {
            Kind::Handshake => json!({
                "uid": uid, "channel": "conformance", "peer": true, "path": [], "ts": now, "max": 16 << 20,
            }),
            Kind::Path if said.text("is") == Some("extension") => json!({"uid": uid, "peer": true}),
            Kind::Path => json!({"uid": uid, "peer": true, "path": []}),
            Kind::Turn => json!({"uid": uid, "peer": true, "path": [], "turn": true}),
            Kind::Join => json!({"uid": uid, "channel": channel, "peer": true, "have": {}}),
            Kind::Done => json!({"uid": uid, "channel": channel, "peer": true, "done": true}),
            Kind::Leave => json!({"uid": uid, "channel": channel, "peer": false}),
            Kind::Message => {
                self.latest = (self.latest.0 + 1, now.max(self.latest.1 + 1));
                let (seq, ts) = self.latest;
                json!({"uid": "eve", "channel": channel, "node": uid, "seq": seq, "ts": ts})
            }
        };
        let mut frame = self.merged(&defaults, said, "with")?;
        if kind == Kind::Handshake {
            self.values.set(&said.who, frame["uid"].clone());
            let auth = self.auth(said, &frame)?;
            frame.entry("auth").or_insert(auth.into());
        }
        if let Some(name) = said.text("as") {
            self.values.set(name, frame.clone().into());
        }
        spelled(frame, said)
    }

    /// The hash of O1.4.
    fn auth(&mut self, said: &Item, frame: &Map<String, Value>) -> Result<String, String> {
        let nonces = self.values.get(&format!("{}-nonces", said.who));
        let right = json!({
            "uid": frame["uid"], "channel": frame["channel"], "key": self.key,
            "dialer": nonces["dialer"], "acceptor": nonces["acceptor"],
        });
        let inputs = self.merged(&right, said, "hash")?;
        let input = |name: &str| inputs[name].as_str().unwrap_or_default();
        let input = ["uid", "channel", "key", "dialer", "acceptor"]
            .map(input)
            .concat();
        Ok(format!(
            "{:016x}",
            SipHasher24::new().hash(input.as_bytes())
        ))
    }

    /// The frame that a `told` waits for.
    pub fn pattern(&mut self, told: &Item, clock: u64) -> Result<Pattern, String> {
        self.now(clock);
        let kind = Kind::named_by(told)?;
        let defaults = match kind {
            Kind::Handshake | Kind::Path | Kind::Turn => json!({"peer": true}),
            Kind::Join | Kind::Done | Kind::Leave | Kind::Message => {
                json!({"channel": self.channels[0]})
            }
        };
        let members = Value::from(self.merged(&defaults, told, "with")?);
        let mut channels = self.channels.to_vec();
        channels.extend(members["channel"].as_str().map(Into::into));
        Ok(Pattern {
            kind,
            channels,
            members,
            above: self.merged(&Value::Null, told, "above")?,
            below: self.merged(&Value::Null, told, "below")?,
        })
    }

    /// Records the frame that has matched a `told`.
    pub fn received(&mut self, told: &Item, frame: Value, clock: u64) {
        if Kind::of(&frame) == Kind::Handshake && self.ahead.is_none() {
            let ts = frame["ts"].as_u64().unwrap_or(clock);
            self.ahead = Some(ts.wrapping_sub(clock).cast_signed());
            self.values.set("server", frame["uid"].clone());
        }
        if let Some(name) = told.text("as") {
            self.values.set(name, frame);
        }
    }
}

/// The text of a frame, after `without`, `edit` and `size`.
fn spelled(mut frame: Map<String, Value>, said: &Item) -> Result<String, String> {
    for name in said.texts("without") {
        frame
            .remove(name)
            .ok_or(format!("the frame has no member {name:?}"))?;
    }
    let mut members = Vec::from_iter(frame);
    members.sort_by_key(|(name, _)| ORDER.split(' ').position(|known| known == name));
    let members = members
        .iter()
        .map(|(name, value)| format!("{}:{value}", json!(name)));
    let mut text = format!("{{{}}}", Vec::from_iter(members).join(","));
    match said.texts("edit")[..] {
        [] => {}
        [old, new] if text.contains(old) => text = text.replacen(old, new, 1),
        _ => {
            return Err(format!(
                "\"edit\" must be a part of {text} and its replacement"
            ));
        }
    }
    if let Some(size) = said.small::<usize>("size") {
        let missing = size.checked_sub(text.len() + r#""x":"","#.len());
        let padding = "x".repeat(missing.ok_or("\"size\" is too small for the frame")?);
        text = text.replacen('{', &format!(r#"{{"x":"{padding}","#), 1);
    }
    Ok(text)
}

/// An expected frame.
#[derive(Debug)]
pub struct Pattern {
    /// What the frame must be.
    pub kind: Kind,
    /// A player skips the frames about other channels than these.
    pub channels: Vec<String>,
    members: Value,
    above: Map<String, Value>,
    below: Map<String, Value>,
}

impl Pattern {
    /// The player compares the payload of a message itself.
    #[must_use]
    pub fn matches(&self, frame: &Value) -> bool {
        let less = |a: &Value, b: &Value| a.is_u64() && a.as_u64() < b.as_u64();
        Kind::of(frame) == self.kind
            && (self.kind != Kind::Turn || frame["path"].is_array())
            && includes(frame, &self.members)
            && self
                .above
                .iter()
                .all(|(name, bound)| less(bound, &frame[name]))
            && self
                .below
                .iter()
                .all(|(name, bound)| less(&frame[name], bound))
    }
}

impl std::fmt::Display for Pattern {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let kind = format!("{:?}", self.kind).to_lowercase();
        write!(f, "a {kind} frame with {}", self.members)?;
        for (side, bounds) in [("above", &self.above), ("below", &self.below)] {
            for (name, bound) in bounds {
                write!(f, ", {name} {side} {bound}")?;
            }
        }
        Ok(())
    }
}

/// An object may have more members than expected. An absent member counts as 0 or false.
fn includes(came: &Value, expected: &Value) -> bool {
    match expected.as_object() {
        Some(members) => {
            came.is_object()
                && members
                    .iter()
                    .all(|(name, value)| includes(&came[name], value))
        }
        None => came == expected || came.is_null() && (expected == 0 || expected == false),
    }
}
