//! Strings and times in the JSON that scripts read.

use std::fmt::Write;

use jiff::Timestamp;

/// Appends the content of a JSON string. It also escapes characters that are valid in JSON but affect terminals and line
/// readers.
pub fn escape(text: &str, out: &mut String) {
    let mut plain = 0;
    for (at, c) in text.char_indices() {
        if !c.is_control() && !matches!(c, '"' | '\\' | '\u{2028}' | '\u{2029}') {
            continue;
        }
        out.push_str(&text[plain..at]);
        plain = at + c.len_utf8();
        let _ = match c {
            '"' | '\\' => write!(out, "\\{c}"),
            '\n' => out.write_str("\\n"),
            '\r' => out.write_str("\\r"),
            '\t' => out.write_str("\\t"),
            '\u{8}' => out.write_str("\\b"),
            '\u{c}' => out.write_str("\\f"),
            _ => write!(out, "\\u{:04x}", u32::from(c)),
        };
    }
    out.push_str(&text[plain..]);
}

/// Microseconds since 1970 as RFC 3339 has them, always with six decimals, so that times sort as text.
#[must_use]
pub fn time(ts: u64) -> String {
    let time = i64::try_from(ts).ok().map(Timestamp::from_microsecond);
    match time {
        Some(Ok(time)) => format!("{time:.6}"),
        Some(Err(_)) | None => ts.to_string(),
    }
}
