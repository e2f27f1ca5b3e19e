//! Formats received messages.

use jiff::Timestamp;
use mles_client::{Envelope, Join, Message, MessageAge};
use mles_common::chat::{self, Names};
use mles_connection::json::line::{Content, Layout, Line};
use mles_sansio::Kind;
pub(crate) use mles_server::base::alert_text::without_sequence;
use mles_server::base::channel_names::spell;
pub(crate) use mles_server::base::terminal::{escape_controls, one_line};
use unicode_width::UnicodeWidthChar;

/// A member's name with its invisible characters as escape codes, so that it cannot pass for another name.
pub(crate) fn name(name: &str) -> String {
    // Emoji and scripts such as Persian need joiners and variation selectors. Latin, Greek and Cyrillic do not.
    let previous = std::iter::once(' ').chain(name.chars());
    let is_harmless = |previous: char, c: char| {
        let is_joiner = matches!(c, '\u{200c}' | '\u{200d}' | '\u{fe0f}');
        c == '\\' || is_joiner && previous >= '\u{600}'
    };
    let pairs = previous.zip(name.chars());
    let rest: String = pairs
        .filter_map(|(previous, c)| (!is_harmless(previous, c)).then_some(c))
        .collect();
    match spell(&rest) == rest {
        true => name.to_owned(),
        false => spell(name),
    }
}

/// A payload as a terminal shows it.
pub(crate) fn text(payload: &[u8]) -> String {
    escape_controls(&without_sequence(&String::from_utf8_lossy(payload))).to_string()
}

/// Indents the further lines of a text, so that they cannot look like another message.
pub(crate) fn indented(text: &str) -> String {
    text.replace('\n', "\n  ")
}

/// Breaks the lines that a terminal of this width would wrap, and indents all further lines. Otherwise a sender could
/// imitate the start of another message.
pub(crate) fn wrapped(text: &str, columns: usize) -> String {
    let (mut lines, mut column) = (String::new(), 0);
    for c in text.replace('\t', "    ").chars() {
        // Terminals give a column to some characters that have no width in Unicode.
        let width = c.width().unwrap_or(0).max(1);
        if c == '\n' || column + width > columns {
            lines.push_str("\n  ");
            column = 2;
        }
        if c != '\n' {
            lines.push(c);
            column += width;
        }
    }
    lines
}

/// A message as a line of JSON. With `names`, a name in front of a text has its own field.
pub(crate) fn json(message: &Message, names: Option<&Names>) -> String {
    let (frame, envelope) = (&message.frame, message.envelope.as_ref());
    let mut line = json_line(Content::Payload(frame.kind), envelope, message.age);
    if let (Some(names), Kind::Text) = (names, frame.kind) {
        let text = String::from_utf8_lossy(&frame.payload);
        let (name, text) = split_name(&text, envelope, names);
        line.name = Some(name);
        return line.compose(text.as_bytes());
    }
    line.compose(&frame.payload)
}

/// An announcement as a line of JSON.
pub(crate) fn json_of_join(join: &Join) -> String {
    let mut line = json_line(Content::Join, join.envelope.as_ref(), join.age);
    line.uid = Some(&join.name);
    line.compose(b"")
}

fn json_line(content: Content, envelope: Option<&Envelope>, age: MessageAge) -> Line<'_> {
    let mut line = match envelope {
        Some(envelope) => Line::of_envelope(Layout::Sub, content, envelope),
        None => Line::new(Layout::Sub, content),
    };
    line.seal = envelope.and_then(|envelope| envelope.seal);
    line.is_replay = age != MessageAge::Live;
    line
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

#[cfg(test)]
mod tests {
    use mles_client::Update;
    use mles_client::internal::received;

    use super::*;

    fn live(text: &'static str) -> Message {
        let Update::Message(message) = received(text.into(), None, None, MessageAge::Live) else {
            panic!("no message");
        };
        message
    }

    #[test]
    fn people_see_no_sequence_id() {
        let update =
            "**A**\nup (tags ok,sid~a,sid~:resolved) (priority low) (corrects 4f1c09ab77e2.8)";
        let expected = "**A**\nup (tags ok) (priority low) (resolved)";
        assert_eq!(without_sequence(update), expected);
        assert_eq!(without_sequence("down (tags sid~a)"), "down");
        assert_eq!(without_sequence("down (tags a)"), "down (tags a)");
    }

    #[test]
    fn only_the_first_line_starts_at_the_margin() {
        assert_eq!(wrapped("a: 1\nb: 2", 8), "a: 1\n  b: 2");
        assert_eq!(wrapped("a: 1    b: 2", 8), "a: 1    \n  b: 2");
        assert_eq!(wrapped("a: \u{9be}b: 2", 4), "a: \u{9be}\n  b:\n   2");
        assert_eq!(wrapped("a: 1\tb: 2", 8), "a: 1    \n  b: 2");
        assert_eq!(
            wrapped("a: \u{5bb6}\u{5bb6} b: 2", 8),
            "a: \u{5bb6}\u{5bb6} \n  b: 2"
        );
    }

    #[test]
    fn names_are_told_apart() {
        let mut names = Names::default();
        names.add(&"alice".into());
        for (text, expected) in [
            ("alice: hi", r#""name":"alice","payload":"hi""#),
            ("bob: hi", r#""name":null,"payload":"bob: hi""#),
        ] {
            let expected = format!(r#"{{"kind":"text",{expected},"replay":false}}"#);
            assert_eq!(json(&live(text), Some(&names)), expected + "\n");
        }
    }

    #[test]
    fn json_cannot_control_a_terminal() {
        let text = "a\u{9b}\u{202e}\u{61c}\u{7f}\u{e9}";
        let line = json(&live(text), None);
        assert!(
            line.contains("a\\u009b\\u202e\\u061c\\u007f\u{e9}"),
            "{line}"
        );
        let parsed: serde_json::Value = serde_json::from_str(&line).unwrap();
        assert_eq!(parsed["payload"], text);
    }

    #[test]
    fn invisible_characters_in_names_are_shown() {
        for (imitation, shown) in [
            ("ali\u{200b}ce", "ali\\u{200b}ce"),
            ("alice ", "alice\\u{20}"),
            ("alice\u{200d}", "alice\\u{200d}"),
            ("Zo\u{eb}\u{fe0f}", "Zo\u{eb}\\u{fe0f}"),
            ("Zoe\u{308}", "Zoe\\u{308}"),
            ("a\n\u{202e}", "a\\u{a}\\u{202e}"),
        ] {
            assert_eq!(name(imitation), shown);
        }
        let persian = "\u{639}\u{644}\u{6cc}\u{200c}\u{631}\u{636}\u{627}";
        for ordinary in ["Zo\u{eb} M.", "Mum \u{2764}\u{fe0f}", "PC\\kim", persian] {
            assert_eq!(name(ordinary), ordinary);
        }
    }

    #[test]
    fn control_characters_do_nothing() {
        let hostile = "a\x1b[2J\r\u{7f}\u{9b}b\u{202e}c\td\ne \u{e9}\u{1f44d}";
        let expected = "a\\u{1b}[2J\\u{d}\\u{7f}\\u{9b}b\\u{202e}c\td\ne \u{e9}\u{1f44d}";
        assert_eq!(escape_controls(hostile), expected);
        assert_eq!(one_line("a\nb\x1b"), "a\\nb\\u{1b}");
        let mut escaped = String::new();
        mles_connection::json::escape("\"\\\n\u{1}\u{2028}\u{e9}", &mut escaped);
        assert_eq!(escaped, "\\\"\\\\\\n\\u0001\\u2028\u{e9}");
    }
}
