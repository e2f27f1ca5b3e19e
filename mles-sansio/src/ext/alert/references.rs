//! Texts that refer to a message or a person: replies, reactions and mentions.

use alloc::string::String;

use super::{is_one_word, split_marker};
use crate::types::EntryId;

/// Limit on the text of a reaction, in characters.
const REACTION_MAX: usize = 16;

/// A short answer to a message, usually an emoji.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Reaction<'a> {
    /// An empty text removes the sender's earlier reaction.
    pub text: &'a str,
    /// The id of the message. On a private channel, it has 32 hexadecimal digits.
    pub id: &'a str,
}

impl<'a> Reaction<'a> {
    /// Reads a text that follows the sender's name.
    #[must_use]
    pub fn parse(text: &'a str) -> Option<Self> {
        let (before, id) = split_reference(text, "(reacts to")?;
        let text = match before {
            "" => before,
            _ => before.strip_suffix(' ').filter(|it| !it.is_empty())?,
        };
        let is_valid = text.chars().nth(REACTION_MAX).is_none() && is_one_word(text);
        is_valid.then_some(Self { text, id })
    }
}

/// Reads a reply that follows the sender's name. Returns its text without the quotation, and the id of the original.
#[must_use]
pub fn split_reply(text: &str) -> Option<(&str, &str)> {
    let (before, id) = split_reference(text, " (replies to")?;
    let quoted = before
        .strip_prefix("> ")
        .and_then(|rest| rest.split_once('\n'));
    Some((quoted.map_or(before, |(_, text)| text), id))
}

/// Splits a text that ends with a marker for a message into the part before the marker, and the id.
pub(super) fn split_reference<'a>(text: &'a str, opener: &str) -> Option<(&'a str, &'a str)> {
    let (before, id) = split_marker(text)?;
    let is_digit = |byte: u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
    let is_id = EntryId::parse(id).is_some() || id.len() == 32 && id.bytes().all(is_digit);
    Some((before.strip_suffix(opener).filter(|_| is_id)?, id))
}

/// Whether a text that follows the sender's name mentions this uid.
#[must_use]
pub fn mentions(text: &str, uid: &str) -> bool {
    first_word(uid).is_some_and(|word| mentioned_words(text, usize::MAX).any(|it| it == word))
}

/// The words in the first `bytes` of a text that may mention somebody, in lower case.
pub fn mentioned_words(text: &str, bytes: usize) -> impl Iterator<Item = String> {
    let is_reply = split_reference(text, " (replies to").is_some();
    let text = super::prefix(text, bytes);
    let quoted = text.strip_prefix("> ").filter(|_| is_reply);
    let addressed = text
        .split_whitespace()
        .filter_map(|it| it.strip_prefix('@'));
    quoted
        .into_iter()
        .chain(addressed)
        .filter_map(word_at_start)
}

/// The word that mentions a uid, in lower case.
#[must_use]
pub fn first_word(uid: &str) -> Option<String> {
    word_at_start(&uid[uid.find(char::is_alphanumeric)?..])
}

fn word_at_start(text: &str) -> Option<String> {
    let word = text.split(|c: char| !c.is_alphanumeric()).next()?;
    (!word.is_empty()).then(|| word.to_lowercase())
}
