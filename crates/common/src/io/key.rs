//! Parses a key from an environment variable or from a line of a file.

use encoding_rs::UTF_8;
use mles_sansio::Key;
use unicode_normalization::is_nfc;

use crate::io::{migration, text};

/// The longest key, in bytes.
pub const KEY_MAX: usize = 4096;

/// The key in a text, without its byte-order mark and one line end.
///
/// # Errors
/// The key is empty or too long. The error completes "it …".
pub fn key_of(text: &[u8]) -> Result<Key, &'static str> {
    let bytes = bare(text);
    if bytes.len() > KEY_MAX {
        return Err("is longer than 4096 bytes");
    }
    let key = Key::new(bytes).ok_or("is empty")?; // A2.7
    match bytes.trim_ascii().is_empty() {
        true => Err("has only white space"),
        false => Ok(key),
    }
}

/// Converts a file in UTF-16. Any other file stays as it is, because a key may be any bytes. For
/// the same reason, the file of a single key is never rewritten.
#[must_use]
pub fn decode_file(bytes: Vec<u8>) -> Vec<u8> {
    let (text, encoding, _) = migration::unmarked_encoding(&bytes).decode(&bytes);
    match encoding != UTF_8 && bytes.contains(&0) {
        true => text.into_owned().into_bytes(),
        false => bytes,
    }
}

/// Removes the byte-order mark and one line end.
#[must_use]
pub fn bare(text: &[u8]) -> &[u8] {
    let text = text.strip_prefix(text::BYTE_ORDER_MARK).unwrap_or(text);
    let text = text.strip_suffix(b"\n").unwrap_or(text);
    text.strip_suffix(b"\r").unwrap_or(text)
}

/// Signs that a key is mistyped. They show nothing of the key, and complete "the key …".
#[must_use]
pub fn warnings(text: &[u8]) -> Vec<&'static str> {
    let key = bare(text);
    let ends = [key.first(), key.last()];
    let quoted = key.len() > 1 && (ends == [Some(&b'"'); 2] || ends == [Some(&b'\''); 2]);
    let text = str::from_utf8(key);
    // Random bytes are rarely text, and have control characters.
    let legacy = text.is_err() && !key.iter().any(|byte| matches!(byte, 0..0x20 | 0x7f..0xa0));
    let invisible = text.is_ok_and(|text| text.contains(is_invisible));
    let template = text.is_ok_and(is_placeholder);
    let decomposed = text.is_ok_and(|text| !is_nfc(text));
    let found = [
        (key.starts_with(b" ")).then_some("begins with a space, which is part of it"),
        (key.ends_with(b" ")).then_some("ends with a space, which is part of it"),
        quoted.then_some("is in quotes, which are part of it"),
        (key.starts_with(b"#")).then_some("begins with #, which does not start a comment here"),
        text.is_ok_and(|text| text.contains(" # ")).then_some("has # after a space, which does not start a comment here"),
        is_assignment(key).then_some("begins with a name and =, which are part of it"),
        invisible.then_some("has an invisible character, which is part of it"),
        legacy.then_some("is not in UTF-8, the encoding that browsers and terminals use"),
        is_path(key).then_some("looks like the path of a file: to use the key in it, give --key-file, or set MLES_KEY_FILE or MLES_PEER_KEY_FILE"),
        decomposed.then_some("has an accent as a character of its own, unlike text from a keyboard: type the key again"),
        template.then_some("is a placeholder or an example, which anyone can guess: choose another one"),
    ];
    found.into_iter().flatten().collect()
}

/// Whether this is `NAME=VALUE`, as in a file of variables. Base64 ends with one `=` or two.
fn is_assignment(key: &[u8]) -> bool {
    let (name, value) = key.split_at(key.iter().position(|byte| *byte == b'=').unwrap_or(0));
    let name = name.strip_prefix(b"export ").unwrap_or(name);
    let word = |byte: &u8| byte.is_ascii_alphanumeric() || *byte == b'_';
    !name.is_empty() && name.iter().all(word) && value.iter().any(|byte| *byte != b'=')
}

/// Whether this is the path of a file, such as a secret that Docker mounts.
fn is_path(key: &[u8]) -> bool {
    let mut starts = "/run/ /var/ /etc/ /home/ /root/ /secrets/ ~/ ./".split(' ');
    starts.any(|start| key.starts_with(start.as_bytes()))
}

fn is_invisible(c: char) -> bool {
    c == '\u{ad}' || c != ' ' && text::is_blank(c)
}

/// Whether this is the text of a template or a manual, to be replaced: `<KEY>`, `${KEY}`, `{{ key }}`, `change-me`.
fn is_placeholder(key: &str) -> bool {
    let key = key.trim().trim_matches(['"', '\'']);
    let word: String = key.chars().filter(|c| c.is_alphanumeric()).collect();
    let word = word.to_lowercase();
    let variable = key.strip_prefix('$').is_some_and(|name| {
        let upper = |c: char| c.is_ascii_uppercase() || c == '_';
        !name.is_empty() && name.chars().all(upper)
    });
    let templates = ["<KEY>", "${KEY}", "$(KEY)", "{{KEY}}", "[KEY]"].into_iter();
    let mut words = "changeme replaceme todo secret password example".split(' ');
    let mut starts = "yourkey yoursecret yourpassword yourshared".split(' ');
    variable
        || templates
            .filter_map(|template| template.split_once("KEY"))
            .any(|(open, close)| key.starts_with(open) && key.ends_with(close))
        || words.any(|known| known == word)
        || starts.any(|start| word.starts_with(start))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// As in a file, one line end is not part of the key.
    #[test]
    fn keys_of_variables() {
        for (text, key) in [
            ("secret\n", "secret"),
            ("secret\r", "secret"),
            ("secret\r\n", "secret"),
            ("\u{feff}secret", "secret"),
            ("secret\n\n", "secret\n"),
            ("\"secret\"", "\"secret\""),
        ] {
            assert_eq!(
                key_of(text.as_bytes()),
                Ok(Key::new(key.as_bytes()).unwrap())
            );
        }
        assert_eq!(key_of(b"\n"), Err("is empty"));
    }

    #[test]
    fn signs_of_a_mistyped_key() {
        for (sign, keys) in [
            (
                "",
                "/Zm9v+YmFy/cXV4|/one|hush\r\n|two words, \"quoted\" #1 = x|c2VjcmV0IQ==|gr\u{fc}n",
            ),
            ("", "c2VjcmV0IQ=|the secret of <Anna> costs $5|$Rqz7kw"),
            ("looks like the path", "/run/secrets/mles_key"),
            ("begins with a space", " hush"),
            ("ends with a space", "hush \n|'hush' "),
            ("is in quotes", "\"hush\""),
            ("begins with #", "# shared key of mles\n"),
            ("begins with a name and =", "MLES_KEY=hush|export KEY=hush"),
            ("has an invisible character", "hush\t|a\u{a0}b|hush\u{200b}"),
            ("has # after a space", "hush # ours"),
            ("has an accent", "Zoe\u{308}"),
            (
                "is a placeholder",
                "<shared key>|${MLES_KEY}|$KEY|$(cat key)|Change-Me!|your_key_here|secret\n",
            ),
        ] {
            for key in keys.split('|') {
                let found = warnings(key.as_bytes());
                let is_expected = match &found[..] {
                    [] => sign.is_empty(),
                    [found] => !sign.is_empty() && found.starts_with(sign),
                    [..] => false,
                };
                assert!(is_expected, "{key:?}: {found:?}");
            }
        }
        assert_eq!(warnings(b"'{{ key }}'").len(), 2);
        assert_eq!(warnings(b"\x01\x9f\xfe\x80random"), [""; 0]);
        assert!(matches!(warnings(b"gr\xfcn")[..], [found] if found.contains("UTF-8")));
    }
}
