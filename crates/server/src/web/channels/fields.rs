//! The title, priority, tags and link of a request, in its headers or its query (spec: Q3.11).

use data_encoding::BASE64_NOPAD;
use encoding_rs::{Encoding, WINDOWS_1252};
use mles_connection::http::Head;
use mles_sansio::alert::{Alert, Fields, Priority};
use mles_sansio::unstable::sequence::TAG_PREFIX;
use percent_encoding::percent_decode_str;

use super::content::Warning;
use super::target::parameter;
use crate::base::alert_text::fit_title;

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
}

/// The valid fields of a request.
#[derive(Debug, Default)]
pub(super) struct Given {
    pub(super) fields: Fields,
    pub(super) message: String,
    /// The whole title, if `fields` has only its start.
    pub(super) long_title: Option<String>,
}

impl Given {
    /// `value` returns the bytes of a field, if the request has it. An invalid field only causes a warning.
    pub(super) fn read(
        warnings: &mut Vec<Warning>,
        mut value: impl FnMut(Field) -> Option<Vec<u8>>,
    ) -> Self {
        let mut given = Self::default();
        for field in Field::ALL {
            warnings.extend(value(field).and_then(|bytes| given.set(field, bytes).err()));
        }
        given
    }

    /// Lowers the priorities `high` and `urgent` to `default`.
    pub(super) fn calm(&mut self) {
        let priority = Alert::parse(&self.fields.compose("")).priority;
        self.fields.set_priority(priority.min(Priority::Default));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.fields.is_empty() && self.message.is_empty()
    }

    /// Programs compare tags and follow links, so the encoding of those is never guessed.
    fn set(&mut self, field: Field, bytes: Vec<u8>) -> Result<(), Warning> {
        match field {
            Field::Title => {
                let whole = decode_text(bytes);
                let mut title = whole.clone();
                let was_cut = fit_title(&mut title);
                self.fields.set_title(&title);
                if was_cut {
                    self.long_title = Some(whole);
                    return Err(Warning::TitleWasCut);
                }
            }
            Field::Message => self.message = decode_text(bytes),
            Field::Priority => {
                let priority = str::from_utf8(&bytes).ok().and_then(Priority::parse);
                self.fields
                    .set_priority(priority.ok_or(Warning::InvalidPriority)?);
            }
            Field::Tags => {
                let list = str::from_utf8(&bytes).or(Err(Warning::InvalidTags))?;
                // A tag may come from a stranger, and must not pass for a sequence ID.
                let list = list.replace(TAG_PREFIX, "sid-");
                self.fields.set_tags(&list).or(Err(Warning::InvalidTags))?;
                let length = |tag: &str| tag.trim().chars().count();
                let kept: usize = Alert::parse(&self.fields.compose(""))
                    .tags()
                    .map(length)
                    .sum();
                if kept < list.split(',').map(length).sum() {
                    return Err(Warning::TagsWereCut);
                }
            }
            Field::Click => {
                let link = str::from_utf8(&bytes).or(Err(Warning::InvalidLink))?;
                self.fields
                    .set_link(link.trim())
                    .or(Err(Warning::InvalidLink))?;
            }
        }
        Ok(())
    }
}

/// The value of an option that is not empty: a [`header`], or else a parameter. As a parameter, the first name may
/// have any case and the prefix `x-`. The other names are abbreviations.
pub(super) fn option(head: &Head<'_>, names: &[&str]) -> Option<Vec<u8>> {
    exact_option(head, names).or_else(|| {
        let mut parameters = head
            .query()?
            .split('&')
            .filter_map(|pair| pair.split_once('='));
        let found = parameters.find(|(name, value)| is_named(name, names[0]) && !value.is_empty());
        found.map(|(_, value)| decode_form_value(value))
    })
}

/// The sequence ID of a request, or its template.
pub(super) fn sequence_id(head: &Head<'_>) -> Option<Vec<u8>> {
    option(head, &["sequence-id", "sid"])
}

/// Like [`option`], but a parameter must be in lower case, without a prefix.
fn exact_option(head: &Head<'_>, names: &[&str]) -> Option<Vec<u8>> {
    header(head, names).or_else(|| {
        head.query()?;
        let mut values = names
            .iter()
            .filter_map(|name| parameter(head, &name.to_ascii_lowercase()));
        values
            .find(|value| !value.is_empty())
            .map(decode_form_value)
    })
}

/// The value of a header that is not empty. The header may have the prefix `X-`, and may use RFC 2047.
pub(super) fn header(head: &Head<'_>, names: &[&str]) -> Option<Vec<u8>> {
    // Browsers and proxies send the `Priority` header of RFC 9218.
    let is_standard = |name: &str, value: &[u8]| {
        name.eq_ignore_ascii_case("priority") && (value == b"i" || value.contains(&b'='))
    };
    let found = head.fields().find(|(given, value)| {
        names.iter().any(|name| is_named(given, name))
            && !value.is_empty()
            && !is_standard(given, value)
    });
    found.map(|(_, value)| decode_words(value))
}

pub(super) fn is_named(given: &str, name: &str) -> bool {
    let unprefixed = given.strip_prefix("x-").or(given.strip_prefix("X-"));
    unprefixed.unwrap_or(given).eq_ignore_ascii_case(name)
}

/// Reads a text that has no declared charset, such as a title. Python and Node.js send headers in Latin-1.
pub(super) fn decode_text(bytes: Vec<u8>) -> String {
    String::from_utf8(bytes).unwrap_or_else(|error| {
        let bytes = error.as_bytes();
        let is_damaged_utf8 = bytes.utf8_chunks().any(|chunk| !chunk.valid().is_ascii());
        match is_damaged_utf8 {
            true => String::from_utf8_lossy(bytes).into_owned(),
            false => WINDOWS_1252
                .decode_without_bom_handling(bytes)
                .0
                .into_owned(),
        }
    })
}

/// Decodes a value of a query or of a URL-encoded form.
pub(super) fn decode_form_value(value: &str) -> Vec<u8> {
    percent_decode_str(&value.replace('+', " ")).collect()
}

/// Decodes the encoded words of RFC 2047, with which clients put any text into a header.
pub(super) fn decode_words(value: &[u8]) -> Vec<u8> {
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
