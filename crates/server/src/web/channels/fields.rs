//! The title, priority, tags and link of a request, in its headers or its query (spec: Q3.11).

use data_encoding::BASE64_NOPAD;
use encoding_rs::Encoding;
use mles_connection::http::Head;
use mles_sansio::alert::{Fields, Priority};
use percent_encoding::percent_decode_str;

use super::target::parameter;

/// A part of an alert that a sender can set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Field {
    Title,
    /// The caption of a file. Otherwise the body is the text.
    Message,
    Priority,
    Tags,
    Click,
}

impl Field {
    pub(super) const ALL: [Self; 5] = [
        Self::Title,
        Self::Message,
        Self::Priority,
        Self::Tags,
        Self::Click,
    ];

    /// As a header.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Title => "Title",
            Self::Message => "Message",
            Self::Priority => "Priority",
            Self::Tags => "Tags",
            Self::Click => "Click",
        }
    }

    /// Completes a sentence about an invalid value. It needs no escapes in JSON.
    pub(super) fn advice(self) -> &'static str {
        match self {
            Self::Title | Self::Message => "write it in UTF-8",
            Self::Priority => "use min, low, default, high or urgent",
            Self::Tags => {
                "write tags in UTF-8, with commas between them, and without control characters"
            }
            Self::Click => {
                "use an http:// or https:// address of at most 2,000 bytes, without spaces"
            }
        }
    }
}

/// The valid fields of a request, and which ones are invalid.
#[derive(Debug, Default)]
pub(super) struct Given {
    pub(super) fields: Fields,
    pub(super) message: String,
    pub(super) invalid: Vec<Field>,
}

impl Given {
    /// `value` returns the bytes of a field, if the request has it.
    pub(super) fn read(mut value: impl FnMut(Field) -> Option<Vec<u8>>) -> Self {
        let mut given = Self::default();
        for field in Field::ALL {
            if let Some(bytes) = value(field) {
                let text = String::from_utf8(bytes).ok();
                let is_valid = text.is_some_and(|text| given.set(field, text));
                given.invalid.extend((!is_valid).then_some(field));
            }
        }
        given
    }

    /// Returns whether the value is valid.
    fn set(&mut self, field: Field, text: String) -> bool {
        match field {
            Field::Title => self.fields.set_title(&text),
            Field::Message => self.message = text,
            Field::Priority => {
                return Priority::parse(&text)
                    .map(|it| self.fields.set_priority(it))
                    .is_some();
            }
            Field::Tags => return self.fields.set_tags(&text).is_ok(),
            Field::Click => return self.fields.set_link(text.trim()).is_ok(),
        }
        true
    }
}

/// The value of an option that is not empty. The option is a header, a header with the prefix `X-`, or
/// a parameter in lower case. Headers take precedence, and may use RFC 2047.
pub(super) fn option(head: &Head<'_>, names: &[&str]) -> Option<Vec<u8>> {
    let is_named = |header: &str| {
        let unprefixed = header
            .get(..2)
            .filter(|it| it.eq_ignore_ascii_case("x-"))
            .map(|_| &header[2..]);
        names
            .iter()
            .any(|name| unprefixed.unwrap_or(header).eq_ignore_ascii_case(name))
    };
    // Browsers and proxies send the `Priority` header of RFC 9218.
    let is_standard = |name: &str, value: &[u8]| {
        name.eq_ignore_ascii_case("priority") && (value == b"i" || value.contains(&b'='))
    };
    let mut headers = head.fields();
    let header =
        headers.find(|(name, it)| is_named(name) && !it.is_empty() && !is_standard(name, it));
    header.map(|(_, value)| decode_words(value)).or_else(|| {
        head.query()?;
        let named =
            |name: &&str| parameter(head, &name.to_ascii_lowercase()).filter(|it| !it.is_empty());
        names.iter().find_map(named).map(decode_form_value)
    })
}

/// Decodes a value of a query or of a URL-encoded form.
pub(super) fn decode_form_value(value: &str) -> Vec<u8> {
    percent_decode_str(&value.replace('+', " ")).collect()
}

/// Decodes the encoded words of RFC 2047, with which clients put any text into a header.
fn decode_words(value: &[u8]) -> Vec<u8> {
    let Some(text) = str::from_utf8(value).ok().filter(|it| it.contains("=?")) else {
        return value.to_vec();
    };
    let (mut decoded, mut rest, mut follows_word) = (String::new(), text, false);
    while let Some((before, after)) = rest.split_once("=?") {
        let word = decode_word(after);
        // White space between two encoded words is not part of the text.
        if !(follows_word && word.is_some() && before.trim().is_empty()) {
            decoded += before;
        }
        follows_word = word.is_some();
        let (word, after) = word.unwrap_or_else(|| ("=?".to_owned(), after));
        decoded += &word;
        rest = after;
    }
    (decoded + rest).into_bytes()
}

/// Decodes `CHARSET?ENCODING?TEXT?=`, and also returns what follows.
fn decode_word(text: &str) -> Option<(String, &str)> {
    let mut parts = text.splitn(4, '?');
    let (charset, encoding, encoded) = (parts.next()?, parts.next()?, parts.next()?);
    let rest = parts.next()?.strip_prefix('=')?;
    let bytes = match encoding {
        "B" | "b" => BASE64_NOPAD
            .decode(encoded.trim_end_matches('=').as_bytes())
            .ok()?,
        "Q" | "q" => {
            let escaped = encoded
                .replace('%', "%25")
                .replace('=', "%")
                .replace('_', " ");
            percent_decode_str(&escaped).collect()
        }
        _ => return None,
    };
    let charset = Encoding::for_label(charset.as_bytes())?;
    let word = charset.decode_without_bom_handling_and_without_replacement(&bytes)?;
    Some((word.into_owned(), rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Q3.11. The first four cases are from RFC 2047, section 8.
    #[test]
    fn encoded_words() {
        for (header, text) in [
            ("=?ISO-8859-1?Q?Andr=E9?= Pirard", "Andr\u{e9} Pirard"),
            ("=?ISO-8859-1?Q?a?=  =?ISO-8859-1?Q?b?=", "ab"),
            ("=?ISO-8859-1?Q?a_b?=", "a b"),
            ("=?ISO-8859-1?Q?a?= b", "a b"),
            ("x =?UTF-8?B?V8Okcm1l?=", "x W\u{e4}rme"),
            ("=?utf-8?q?50%25?=", "50%25"),
            ("a=?b =?UTF-8?B?/w==?= =?", "a=?b =?UTF-8?B?/w==?= =?"),
        ] {
            assert_eq!(decode_words(header.as_bytes()), text.as_bytes(), "{header}");
        }
    }
}
