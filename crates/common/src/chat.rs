//! The `name: message` convention (spec/chat.md).
//!
//! Only members that ask for envelopes learn the sender from the server, so programs for people put their name in front of
//! the message, too. That name is not authenticated.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use mles_sansio::envelope::Envelope;
use mles_sansio::{Frame, Name};

use crate::io::text;

mod file;

pub use file::{File, compose_captioned_file, compose_file, file};

/// Names seen on a channel. Only these are recognised in messages.
#[derive(Clone, Debug, Default)]
pub struct Names {
    known: BTreeSet<Arc<str>>,
    /// Oldest first.
    order: VecDeque<Arc<str>>,
}

impl Names {
    /// Adds the client's own name, or one from [`Delivery::joined`](mles_sansio::client::Delivery::joined).
    pub fn add(&mut self, name: &Arc<str>) {
        if !self.known.insert(name.clone()) {
            return;
        }
        self.order.push_back(name.clone());
        if self.order.len() > NAMES_MAX
            && let Some(oldest) = self.order.pop_front()
        {
            self.known.remove(&oldest);
        }
    }

    /// Splits a message into name and text, if it starts with a known name.
    #[must_use]
    pub fn split<'a>(&self, text: &'a str) -> (Option<&'a str>, &'a str) {
        match text.split_once(SEPARATOR) {
            Some((name, rest)) if is_short(name) && self.known.contains(name) => (Some(name), rest),
            Some(_) | None => (None, text),
        }
    }
}

/// The sender of a message with this envelope. `None` if it came over a bridge, which does not tell the sender (B1.5).
#[must_use]
pub fn sender(envelope: &Envelope) -> Option<&Name> {
    Some(&envelope.uid).filter(|uid| !uid.starts_with("wss://"))
}

/// The text of a message after the name of its [`sender`], if it begins with that.
#[must_use]
pub fn strip_name<'a>(text: &'a str, sender: &str) -> Option<&'a str> {
    text.strip_prefix(sender)?.strip_prefix(SEPARATOR)
}

/// Creates a message with a name.
#[must_use]
pub fn compose(name: &str, message: &str) -> Frame {
    Frame::text([name, message].join(SEPARATOR))
}

/// Creates a text message from UTF-8, and a binary one from other bytes. A text or an image gets the name, if there is one.
#[must_use]
pub fn message(name: Option<&str>, mut bytes: Vec<u8>) -> Frame {
    match (name, std::str::from_utf8(&bytes)) {
        (Some(name), Ok(text)) => {
            // In place, because the text can have many megabytes.
            let marks = text.len() - text.trim_start_matches('\u{feff}').len();
            let prefix = [name, SEPARATOR].concat();
            bytes.reserve_exact(prefix.len());
            bytes.splice(..marks, prefix.into_bytes());
            Frame::text(bytes)
        }
        (None, Ok(_)) => Frame::text(bytes),
        (Some(name), Err(_)) if image(&bytes).is_some() => {
            bytes.reserve_exact(1 + name.len() + NAME_END.len());
            bytes.extend([b"\0", name.as_bytes(), NAME_END].concat());
            Frame::binary(bytes)
        }
        (Some(_) | None, Err(_)) => Frame::binary(bytes),
    }
}

/// The text of a binary message that is text or nearly so, such as UTF-16, Latin-1, or UTF-8 that was cut inside a
/// character. U+FFFD replaces the invalid bytes. Payloads above 64 KiB do not count as text.
#[must_use]
pub fn readable_text(payload: &[u8]) -> Option<String> {
    if payload.len() > READABLE_MAX {
        return None;
    }
    let text = text::decode(payload).into_owned();
    let is_binary = |c: char| c.is_control() && !matches!(c, '\t' | '\n' | '\r');
    let invalid = text.matches(char::REPLACEMENT_CHARACTER).count();
    let is_readable = 3 * invalid <= text.chars().count() && !text.contains(is_binary);
    (is_readable && !text.is_empty()).then_some(text)
}

/// An image in a binary message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Image<'a> {
    /// The sender, if the message has a name.
    pub name: Option<&'a str>,
    /// Its media type, such as `image/png`.
    pub media_type: &'static str,
    /// The content of the file.
    pub file: &'a [u8],
}

/// Detects an image by its first bytes.
#[must_use]
pub fn image(payload: &[u8]) -> Option<Image<'_>> {
    let media_type = match payload {
        _ if payload.starts_with(b"RIFF") && payload.get(8..12) == Some(WEBP) => "image/webp",
        _ if payload.starts_with(b"\x89PNG\r\n\x1a\n") => "image/png",
        _ if payload.starts_with(b"\xff\xd8\xff") => "image/jpeg",
        _ if payload.starts_with(b"GIF87a") || payload.starts_with(b"GIF89a") => "image/gif",
        _ => return None,
    };
    let (name, file) = signed(payload).map_or((None, payload), |(name, file)| (Some(name), file));
    Some(Image {
        name,
        media_type,
        file,
    })
}

/// Splits off the name after an image.
fn signed(payload: &[u8]) -> Option<(&str, &[u8])> {
    let payload = payload.strip_suffix(NAME_END)?;
    let zero = payload.iter().rposition(|byte| *byte == 0)?;
    let name = std::str::from_utf8(&payload[zero + 1..]).ok()?;
    is_short(name).then_some((name, &payload[..zero]))
}

/// Whether a name fits the convention.
#[must_use]
pub fn is_usable(name: &str) -> bool {
    fault(name).is_none()
}

/// What is wrong with a name, by the convention for chats (spec/chat.md).
#[must_use]
pub fn fault(name: &str) -> Option<&'static str> {
    if name.is_empty() {
        Some("the name is missing")
    } else if !is_short(name) {
        Some("the name is longer than 64 characters")
    } else if name.contains(['\n', '\r', '\0']) {
        Some("a name cannot contain a line end")
    } else if name.contains(SEPARATOR) {
        Some("a name cannot contain a colon followed by a space")
    } else {
        None
    }
}

fn is_short(name: &str) -> bool {
    (1..=NAME_MAX).contains(&name.encode_utf16().count())
}

/// Follows the size of the file.
const WEBP: &[u8] = b"WEBP";

/// Follows the name after an image.
const NAME_END: &[u8] = b"\0mles";

const SEPARATOR: &str = ": ";

/// In UTF-16 units.
const NAME_MAX: usize = 64;

const NAMES_MAX: usize = 5000;

/// Bytes of the largest binary message that is shown as text.
const READABLE_MAX: usize = 64 << 10;

#[cfg(test)]
mod tests {
    use data_encoding::HEXLOWER;
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn splits_off_known_names() {
        let mut names = Names::default();
        names.add(&"alice".into());
        assert_eq!(names.split("alice: a: b"), (Some("alice"), "a: b"));
        assert_eq!(names.split("bob: hello"), (None, "bob: hello"));
        assert_eq!(names.split("alice:hello"), (None, "alice:hello"));
        assert_eq!(compose("alice", "hello"), Frame::text("alice: hello"));
    }

    #[test]
    fn vectors() {
        let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../../spec/vectors/chat.json");
        let cases: Value = serde_json::from_str(&std::fs::read_to_string(file).unwrap()).unwrap();
        let cases = cases.as_array().unwrap();
        assert!(cases.len() > 20);
        for case in cases {
            let got = if let Some(hex) = case["input_hex"].as_str() {
                let payload = HEXLOWER.decode(hex.as_bytes()).unwrap();
                let none = json!({"name": null, "type": null, "length": payload.len()});
                image(&payload).map_or(none, |image| {
                    json!({"name": image.name, "type": image.media_type, "length": image.file.len()})
                })
            } else {
                let mut names = Names::default();
                for name in case["input"]["announced"].as_array().unwrap() {
                    names.add(&name.as_str().unwrap().into());
                }
                let (name, text) = names.split(case["input"]["text"].as_str().unwrap());
                json!({"name": name, "text": text})
            };
            assert_eq!(got, case["expect"], "{}", case["id"]);
        }
    }

    #[test]
    fn nearly_valid_text_is_readable() {
        for (payload, expected) in [
            (&b"T\xfcr offen\r\n"[..], Some("T\u{fffd}r offen\r\n")),
            (b"\xbcr \xc3\xb6ffnen", Some("\u{fffd}r \u{f6}ffnen")),
            (b"\xff\xfeT\0\xfc\0r\0", Some("T\u{fc}r")),
            (b"plain", Some("plain")),
            (b"%PDF\xe2\xe3\xcf\xd3", None),
            (b"PK\x03\x04 archive", None),
            (b"", None),
            (&[b'a'; READABLE_MAX + 1], None),
        ] {
            assert_eq!(readable_text(payload).as_deref(), expected);
        }
    }

    #[test]
    fn the_oldest_names_are_forgotten() {
        let mut names = Names::default();
        for number in 0..=NAMES_MAX {
            names.add(&number.to_string().into());
        }
        assert_eq!(names.split("0: x").0, None);
        assert_eq!(names.split("1: x").0, Some("1"));
    }

    #[test]
    fn usable_names() {
        for (name, usable) in [
            ("alice", true),
            ("", false),
            ("user@host", true),
            ("a: b", false),
            ("a\nb", false),
            (&"\u{1f600}".repeat(32), true),
            (&"\u{1f600}".repeat(33), false),
        ] {
            assert_eq!(is_usable(name), usable, "{name}");
        }
    }
}
