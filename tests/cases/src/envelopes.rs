//! The player's side of entries, without I/O: writes the header of a `join`, and checks the frames of `envelope`.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use crate::Item;
use crate::links::Values;

/// The members of an envelope, in the order of E1.4.
const ORDER: [&str; 6] = ["uid", "ts", "at", "position", "sent", "accepted"];

/// The envelopes that have come in one play of a case.
#[derive(Debug, Default)]
pub struct Envelopes {
    /// By connection, the highest NUMBER of each SERVER.
    highest: BTreeMap<String, BTreeMap<String, u64>>,
    /// By channel and id, the uid and the time of each entry.
    entries: BTreeMap<(String, String), [Value; 2]>,
}

/// A message that has come, and what is known of its connection.
#[derive(Clone, Copy, Debug)]
pub struct Came<'a> {
    /// Whether it is a text frame.
    pub is_text: bool,
    /// The envelope and the payload.
    pub bytes: &'a [u8],
    /// The channel of the connection.
    pub channel: &'a str,
    /// Whether the connection has `"announcements": true`.
    pub hears_announcements: bool,
}

/// The frame that an `envelope` waits for.
#[derive(Debug)]
pub struct Awaited<'a> {
    action: &'a Item,
    members: Map<String, Value>,
    above: Map<String, Value>,
}

/// A header with the members of the `with` of a `join`. Each word of a string may be a value with `@`.
pub fn extended(header: &str, join: &Item, values: &mut Values) -> Result<String, String> {
    let mut text = header.strip_suffix('}').unwrap_or(header).to_owned();
    for (name, value) in join.members["with"].as_object().into_iter().flatten() {
        let value = match value.as_str().filter(|text| text.contains(' ')) {
            Some(words) => {
                let word = |word| {
                    let value = values.resolve(&json!(word))?;
                    Ok(value.as_str().map_or_else(|| value.to_string(), Into::into))
                };
                let words: Result<Vec<_>, String> = words.split(' ').map(word).collect();
                words?.join(" ").into()
            }
            None => values.resolve(value)?,
        };
        text += &format!(",{}:{value}", json!(name));
    }
    Ok(text + "}")
}

impl<'a> Awaited<'a> {
    /// An error is a mistake in the case.
    pub fn new(action: &'a Item, values: &mut Values) -> Result<Self, String> {
        let mut object = |name| {
            let value = values.resolve(&action.members[name]);
            value.map(|value| value.as_object().cloned().unwrap_or_default())
        };
        let (mut members, above) = (object("with")?, object("above")?);
        // Unless the case says so, an entry is not a receipt, and what has no uid is the answer of E3.2.
        members.entry("accepted").or_insert(Value::Null);
        if !members.contains_key("uid") {
            members.entry("at").or_insert(Value::Null);
        }
        Ok(Self {
            action,
            members,
            above,
        })
    }

    fn matches(&self, envelope: &Value, is_text: bool, payload: &[u8]) -> bool {
        let has = |(name, value): (&String, &Value)| {
            envelope[name] == *value || envelope[name].is_null() && value == false
        };
        let is_above = |(name, bound): (&String, &Value)| envelope[name].as_u64() > bound.as_u64();
        self.members.iter().all(has)
            && self.above.iter().all(is_above)
            && is_text == self.action.is_text()
            && payload == self.action.payload()
    }
}

impl std::fmt::Display for Awaited<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let kind = self.action.text("kind").unwrap_or("text");
        write!(f, "a {kind} frame whose envelope has ")?;
        for (name, value) in &self.members {
            match value.is_null() {
                true => write!(f, "no {name}, ")?,
                false => write!(f, "{name} {value}, ")?,
            }
        }
        for (name, bound) in &self.above {
            write!(f, "{name} above {bound}, ")?;
        }
        let payload = self.action.payload();
        let shown = String::from_utf8_lossy(&payload[..payload.len().min(60)]);
        write!(f, "and whose payload is {shown:?}")
    }
}

impl Envelopes {
    /// A connection with this name is new.
    pub fn opened(&mut self, who: &str) {
        self.highest.remove(who);
    }

    /// Checks the next message of a connection: true if it is the awaited one, false if it is passed over. An error says
    /// what was expected instead.
    pub fn take(
        &mut self,
        awaited: &Awaited<'_>,
        came: Came<'_>,
        values: &mut Values,
    ) -> Result<bool, String> {
        let action = awaited.action;
        let end = came.bytes.iter().position(|byte| *byte == b'\n');
        let (line, payload) = came.bytes.split_at(end.map_or(0, |end| end + 1));
        let envelope = serde_json::from_slice::<Map<_, _>>(line);
        let written = Value::from(envelope.map_err(|_| awaited.to_string())?);
        // V8.2: the cases mean the `ts` of M3.1.
        let mut envelope = written.clone();
        if let Some(position) = written.get("position") {
            envelope["ts"] = position.clone();
        }
        if envelope.get("at").is_some() || envelope.get("accepted").is_none() {
            self.check_entry(&action.who, came.channel, &envelope)?;
        }
        if !awaited.matches(&envelope, came.is_text, payload) {
            let (uid, channel) = (&envelope["uid"], json!(came.channel));
            let announcement = format!(r#"{{"uid":{uid},"channel":{channel}}}"#);
            let is_hidden = !came.hears_announcements && payload == announcement.as_bytes();
            return match is_hidden || action.is("eventually") {
                true => Ok(false),
                false => Err(awaited.to_string()),
            };
        }
        let member = |name| Some(format!(r#""{name}":{}"#, written.get(name)?));
        let members = Vec::from_iter(ORDER.into_iter().filter_map(member));
        let beginning = format!("{{{}", members.join(","));
        if action.is("canonical") && !line.starts_with(beginning.as_bytes()) {
            return Err(format!("an envelope that begins with {beginning}"));
        }
        if let Some(name) = action.text("as") {
            values.set(name, envelope);
        }
        Ok(true)
    }

    /// What holds for every entry, awaited or not.
    fn check_entry(&mut self, who: &str, channel: &str, envelope: &Value) -> Result<(), String> {
        let (uid, ts) = (&envelope["uid"], &envelope["ts"]);
        if !uid.is_string() || !ts.is_u64() {
            return Err("an envelope with a uid, and a whole number as ts (E1.4)".into());
        }
        let id = envelope["at"].as_str().unwrap_or_default();
        let (server, number) =
            parts(id).ok_or("an envelope with an id as at: 12 digits, a dot, a number (E1.5)")?;
        let entry = [uid.clone(), ts.clone()];
        let known = self.entries.entry((channel.into(), id.into()));
        if *known.or_insert(entry.clone()) != entry {
            return Err("an id that no other entry has (E1.6)".into());
        }
        let highest = self.highest.entry(who.into()).or_default();
        match highest.insert(server.into(), number) {
            Some(last) if last >= number => Err(format!("an id above {server}.{last} (E1.7)")),
            Some(_) | None => Ok(()),
        }
    }
}

/// SERVER and NUMBER of an id.
fn parts(id: &str) -> Option<(&str, u64)> {
    let (server, digits) = id.split_once('.')?;
    let number = digits.parse().ok()?;
    let is_hex = |digit: u8| matches!(digit, b'0'..=b'9' | b'a'..=b'f');
    let is_server = server.len() == 12 && server.bytes().all(is_hex);
    let is_number = digits.len() <= 16 && !digits.starts_with('+');
    (is_server && is_number && (1..1 << 53).contains(&number)).then_some((server, number))
}
