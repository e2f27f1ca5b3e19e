//! Formats received messages.

use std::fmt::Write;

use data_encoding::BASE64;
use jiff::Timestamp;
use mles_client::Envelope;
use mles_common::client::chat::{self, Names};
use mles_connection::json::escape;
pub(crate) use mles_connection::json::time;
use mles_sansio::Kind;
use mles_sansio::client::{Age, Delivery};

/// Escapes control characters and direction marks, so that text from others cannot manipulate the terminal.
pub(crate) fn escape_controls(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    for c in text.chars() {
        let turns = matches!(c, '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{61c}');
        let is_control = c.is_control() && !matches!(c, '\n' | '\t');
        match is_control || turns || matches!(c, '\u{2028}' | '\u{2029}') {
            true => shown.extend(c.escape_unicode()),
            false => shown.push(c),
        }
    }
    shown
}

/// The same, on one line.
pub(crate) fn one_line(text: &str) -> String {
    escape_controls(text).replace('\n', "\\n")
}

/// A message as a line of JSON. With `names`, a name in front of a text has its own member.
pub(crate) fn json(
    delivery: &Delivery,
    envelope: Option<&Envelope>,
    names: Option<&Names>,
) -> String {
    let payload = &delivery.frame.payload;
    let mut members = match (&delivery.joined, delivery.frame.kind) {
        (Some(uid), _) => format!(r#""kind":"joined","uid":{}"#, quoted(uid)),
        (None, Kind::Binary) => format!(r#""kind":"binary","base64":"{}""#, BASE64.encode(payload)),
        (None, Kind::Text) => {
            let text = String::from_utf8_lossy(payload);
            match names.map(|names| split_name(&text, envelope, names)) {
                None => format!(r#""kind":"text","payload":{}"#, quoted(&text)),
                Some((name, text)) => {
                    let name = name.map_or("null".to_owned(), quoted);
                    format!(r#""kind":"text","name":{name},"payload":{}"#, quoted(text))
                }
            }
        }
    };
    let _ = write!(members, r#","replay":{}"#, delivery.age == Age::History);
    // Last, for scripts that find the other members by their position.
    if let Some(Envelope {
        uid, ts, id, seal, ..
    }) = envelope
    {
        let id = seal.map_or_else(|| id.to_string(), |seal| format!("{:032x}", seal.id)); // D4.3
        if delivery.joined.is_none() {
            let _ = write!(members, r#","uid":{}"#, quoted(uid));
        }
        let _ = write!(members, r#","time":"{}","id":"{id}""#, time(*ts));
    }
    format!("{{{members}}}")
}

/// Splits off the name in front of a text: that of its sender if the server tells it, otherwise any of `names`.
pub(crate) fn split_name<'a>(
    text: &'a str,
    envelope: Option<&'a Envelope>,
    names: &Names,
) -> (Option<&'a str>, &'a str) {
    match envelope.and_then(chat::sender) {
        Some(sender) => {
            chat::strip_name(text, sender).map_or((None, text), |rest| (Some(sender), rest))
        }
        None => names.split(text),
    }
}

/// Microseconds since 1970 as a time.
pub(crate) fn timestamp(ts: u64) -> Option<Timestamp> {
    Timestamp::from_microsecond(i64::try_from(ts).ok()?).ok()
}

/// A JSON string.
fn quoted(text: &str) -> String {
    let mut out = String::from('"');
    escape(text, &mut out);
    out + "\""
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_told_apart() {
        let mut names = Names::default();
        names.add(&"alice".into());
        for (text, expected) in [
            ("alice: hi", r#""name":"alice","payload":"hi""#),
            ("bob: hi", r#""name":null,"payload":"bob: hi""#),
        ] {
            let delivery = Delivery {
                frame: mles_sansio::Frame::text(text),
                age: Age::Live,
                joined: None,
            };
            let expected = format!(r#"{{"kind":"text",{expected},"replay":false}}"#);
            assert_eq!(json(&delivery, None, Some(&names)), expected);
        }
    }

    #[test]
    fn control_characters_do_nothing() {
        let hostile = "a\x1b[2J\r\u{7f}\u{9b}b\u{202e}c\td\ne \u{e9}\u{1f44d}";
        let expected = "a\\u{1b}[2J\\u{d}\\u{7f}\\u{9b}b\\u{202e}c\td\ne \u{e9}\u{1f44d}";
        assert_eq!(escape_controls(hostile), expected);
        assert_eq!(one_line("a\nb\x1b"), "a\\nb\\u{1b}");
        assert_eq!(
            quoted("\"\\\n\u{1}\u{2028}\u{e9}"),
            "\"\\\"\\\\\\n\\u0001\\u2028\u{e9}\""
        );
    }
}
