//! Text as people save, type and copy it.

use std::borrow::Cow;

use encoding_rs::{Encoding, UTF_8};

/// Reads UTF-8, or UTF-16 with a byte order mark. Invalid bytes become U+FFFD.
#[must_use]
pub fn decode(bytes: &[u8]) -> Cow<'_, str> {
    UTF_8.decode(bytes).0
}

/// Refuses a line with a NUL or a lone CR. An editor may show it as several lines, so a comment
/// could hide the rest.
///
/// # Errors
/// The cause, and what to do.
pub fn check_line(line: &str) -> Result<(), &'static str> {
    if line.contains('\0') {
        Err(
            "the line contains a NUL character: save the file as UTF-8 text, or restore it after a crash",
        )
    } else if line.trim_end().contains('\r') {
        Err("a line ends with CR alone: save the file with LF or CRLF as its line end")
    } else {
        Ok(())
    }
}

/// What to do about ` # ` in a value: `docker run --env-file` does not know comments after it.
pub const OWN_LINE: &str = "a comment needs a line of its own";

/// A value without what people copy with it: white space, invisible characters, quotes and separators at its ends.
pub fn trimmed(value: &str) -> &str {
    let mark = |c| {
        matches!(
            c,
            '"' | '\'' | '“' | '”' | '„' | '<' | '>' | '`' | ',' | ';'
        )
    };
    value.trim_matches(|c| mark(c) || is_blank(c))
}

/// A value without blanks at its ends, and without one pair of quotes that encloses all of it.
#[must_use]
pub fn unquoted(value: &str) -> &str {
    let value = value.trim_matches(is_blank);
    let pairs = ["\"\"", "''", "“”", "„“", "‘’"];
    let inside = pairs.iter().find_map(|pair| {
        let (open, close) = (pair.chars().next()?, pair.chars().next_back()?);
        let inside = value.strip_prefix(open)?.strip_suffix(close)?;
        (!inside.contains(close)).then_some(inside)
    });
    inside.unwrap_or(value)
}

/// Whether this is white space, a control character, or a character that nobody sees.
pub fn is_blank(c: char) -> bool {
    let invisible = matches!(c, '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{2064}' | '\u{2066}'..='\u{2069}' | '\u{feff}');
    invisible || c.is_whitespace() || c.is_control()
}

/// Whether a character can control a terminal, end a line, or change the direction of the text around it.
pub fn is_display_control(c: char) -> bool {
    let is_direction = matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    is_direction || c.is_control() || matches!(c, '\u{2028}' | '\u{2029}')
}

/// Refuses the first line of a stream in UTF-16, which cannot be read line by line.
///
/// # Errors
/// The cause, and what to do.
pub fn refuse_utf16(line: &[u8]) -> Result<(), String> {
    match Encoding::for_bom(line) {
        Some((encoding, _)) if encoding != UTF_8 => {
            Err("UTF-16: give UTF-8, such as by iconv -f UTF-16 -t UTF-8".to_owned())
        }
        Some(_) | None => Ok(()),
    }
}

/// In UTF-8.
pub const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();
