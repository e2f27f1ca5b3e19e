//! Converts a text to UTF-8, if a byte order mark or a declared charset identifies its encoding (spec: Q3.6).
//!
//! Programs send binary data with the default `Content-Type` of their HTTP library, and that data must keep its bytes.
//! So a conversion is used only if it has no errors and its result looks like text.

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};
use mles_common::chat;

use super::Warning;
use super::content_type::ContentType;

/// Returns the converted text, or `None` if the body needs no conversion. `room` limits the bytes of the text.
///
/// # Errors
/// The body seems to be a text that members cannot read.
pub(super) fn convert(
    declared: &ContentType,
    body: &[u8],
    room: usize,
) -> Result<Option<String>, Warning> {
    let is_utf8 = str::from_utf8(body).is_ok();
    if !is_utf8 && chat::image(body).is_some() {
        return Ok(None);
    }
    let labelled = || Some((for_label(declared.charset.as_deref()?, body)?, 0));
    let encoding = Encoding::for_bom(body).or_else(labelled);
    // Libraries declare ISO-8859-1 by default, and a text in such a charset is almost never valid UTF-8.
    let needs_conversion = |encoding: &'static Encoding| {
        // An XML declaration often makes a plain text claim to be UTF-16.
        let is_plain = || {
            [UTF_16LE, UTF_16BE].contains(&encoding) && !body.iter().copied().any(is_binary_byte)
        };
        encoding != UTF_8 && !(is_utf8 && (encoding.is_ascii_compatible() || is_plain()))
    };
    match encoding {
        Some((encoding, mark)) if needs_conversion(encoding) => {
            if body.len() > CONVERSION_MAX {
                return Err(Warning::TooLargeToConvert);
            }
            let text = encoding.decode_without_bom_handling_and_without_replacement(&body[mark..]);
            match text
                .filter(|text| is_readable(text) && (declared.is_text() || is_surely_text(text)))
            {
                Some(text) if text.len() > room => Err(Warning::TooLargeToConvert),
                Some(text) => {
                    let mut text = text.into_owned();
                    text.shrink_to_fit(); // The history keeps it.
                    Ok(Some(text))
                }
                None => Err(Warning::InvalidInCharset),
            }
        }
        _ if is_utf8 => Ok(None),
        None if declared.charset.is_some() => Err(Warning::UnknownCharset),
        _ if declared.is_text() || !body.iter().copied().any(is_binary_byte) => {
            Err(Warning::NotUtf8)
        }
        _ => Ok(None),
    }
}

/// The encoding with this name in the WHATWG Encoding Standard.
fn for_label(label: &str, body: &[u8]) -> Option<&'static Encoding> {
    // This label leaves the byte order open (RFC 2781), and the first character is usually ASCII.
    if label == "utf-16" && matches!(body, [0, _, 0, ..]) {
        return Some(encoding_rs::UTF_16BE);
    }
    let find = |label: &str| Encoding::for_label_no_replacement(label.as_bytes());
    find(label).or_else(|| find(&label.replace('-', ""))) // Python writes `latin-1`.
}

/// Whether a text has only the control characters that the output of a command can contain.
fn is_readable(text: &str) -> bool {
    let is_binary =
        |c: char| c.is_control() && u8::try_from(c).is_ok_and(|it| it > 0x7e || is_binary_byte(it));
    !text.is_empty() && !text.contains(is_binary)
}

/// One encrypted message in 32,768 starts like a UTF-16 byte order mark. Unlike real text, such data rarely decodes to an
/// ASCII character, and often decodes to private-use characters.
fn is_surely_text(text: &str) -> bool {
    let is_private = |c| matches!(c, '\u{e000}'..='\u{f8ff}');
    text.contains(|c: char| c.is_ascii()) && !text.contains(is_private)
}

/// The control characters other than bell, backspace, white space, Ctrl-Z and escape.
fn is_binary_byte(byte: u8) -> bool {
    matches!(byte, 0x00..=0x06 | 0x0e..=0x19 | 0x1c..=0x1f)
}

/// Bytes of the largest body that is converted. The conversion needs a second buffer of up to three times that size.
const CONVERSION_MAX: usize = 1024 * 1024;
