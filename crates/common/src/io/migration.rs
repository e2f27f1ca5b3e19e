//! Converts the settings files and key files that version 0.5.0 accepted in unusual forms.

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};

/// The text of a file that is UTF-16 without a byte order mark, or has unusual line ends or marks.
/// Returns `None` for any other file.
#[must_use]
pub fn convert(bytes: &[u8]) -> Option<String> {
    let encoding = unmarked_encoding(bytes);
    let (read, actual, _) = encoding.decode(bytes);
    // `echo >> FILE` appends half a character to UTF-16.
    let has_half = actual != UTF_8 && bytes.len() % 2 == 1 && bytes.ends_with(b"\n");
    let mut text = read
        .trim_end_matches(|c| c == '\u{1a}' || has_half && c == '\u{fffd}')
        .replace('\u{feff}', "")
        .replace("\r\r\n", "\n")
        .replace(['\u{85}', '\u{2028}', '\u{2029}'], "\n");
    if !read.contains('\n') {
        text = text.replace('\r', "\n");
    }
    // Any other CR may separate a key from a comment, so it stays, and is an error.
    if !text.contains("\r\n") {
        text = text.replace("\n\r", "\n");
    }
    text = text.replace("\r#", "\n#");
    (encoding != UTF_8 || text != read).then_some(text)
}

/// UTF-16 if the bytes begin with two ASCII characters in that encoding, and otherwise UTF-8.
pub(super) fn unmarked_encoding(bytes: &[u8]) -> &'static Encoding {
    match bytes {
        [1..0x80, 0, 1..0x80, 0, ..] => UTF_16LE,
        [0, 1..0x80, 0, 1..0x80, ..] => UTF_16BE,
        _ => UTF_8,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unusual_forms_become_lines_in_utf8() {
        for saved in [
            "a\rb\r",
            "a\r\r\nb\r\r\n",
            "a\n\rb\n\r",
            "a\u{85}b\u{2028}",
            "a\n\u{feff}b\n",
            "a\nb\n\u{1a}",
            "a\0\n\0b\0\n\0",
            "\0a\0\n\0b\0\n",
            "a\0\n\0b\0\n\0\n",
        ] {
            let converted = convert(saved.as_bytes());
            assert_eq!(converted.as_deref(), Some("a\nb\n"), "{saved:?}");
        }
    }

    #[test]
    fn a_lone_cr_before_a_comment_ends_the_line() {
        assert_eq!(convert(b"# a\r# b\nc\n").unwrap(), "# a\n# b\nc\n");
    }

    #[test]
    fn usual_and_ambiguous_forms_stay() {
        let marked_utf16 = b"\xff\xfea\0\r\0\n\0";
        for saved in [
            &b"a\r\n"[..],
            b"\xef\xbb\xbfa",
            marked_utf16,
            b"# f\xfcr",
            b"a\rb\n",
        ] {
            assert_eq!(convert(saved), None, "{saved:?}");
        }
    }
}
