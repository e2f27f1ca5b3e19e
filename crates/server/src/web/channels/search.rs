//! Matches texts without regard to case, accents and keyboards (spec: V6.2).
//!
//! `page/model/matching.js` applies the same rules.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use mles_sansio::{Kind, Record};
use unicode_normalization::UnicodeNormalization;

/// Limits on a search.
const WORDS_MAX: usize = 16;
const BYTES_MAX: usize = 1024;

/// What replaces a character after NFKD and lowercasing. `spec/vectors/folding.py` writes the table.
static REPLACEMENTS: LazyLock<BTreeMap<char, String>> = LazyLock::new(|| {
    let table: BTreeMap<String, String> =
        serde_json::from_str(include_str!("search/folding.json")).expect("the table is valid");
    let mut replacements = BTreeMap::new();
    for (replacement, characters) in table {
        for character in characters.chars() {
            replacements.insert(character, replacement.clone());
        }
    }
    replacements
});

/// The folded words and phrases that a message must contain.
#[derive(Debug)]
pub(super) struct Search(Vec<String>);

impl Search {
    /// An error is a sentence for the client.
    pub(super) fn new(words: &str) -> Result<Self, &'static str> {
        let folded = terms(&fold(words));
        match (1..=WORDS_MAX).contains(&folded.len()) && words.len() <= BYTES_MAX {
            true => Ok(Self(folded)),
            false => Err("Give ?search= 1 to 16 words, with at most 1,024 bytes in all."),
        }
    }

    /// Whether each term is in the text or in the sender's name.
    pub(super) fn matches(&self, record: &Record) -> bool {
        let is_text = record.frame.kind == Kind::Text;
        let Some(text) = str::from_utf8(&record.frame.payload)
            .ok()
            .filter(|_| is_text)
        else {
            return false;
        };
        let mut places = [fold(text), fold(&record.uid)];
        if self.0.iter().any(|term| term.contains(' ')) {
            places = places.map(|place| single_spaced(&place));
        }
        let is_found = |term| places.iter().any(|place| place.contains(term));
        self.0.iter().all(is_found)
    }
}

/// Splits a folded search into words and phrases.
fn terms(search: &str) -> Vec<String> {
    let (mut terms, mut rest) = (Vec::new(), search.trim_start());
    while !rest.is_empty() {
        let word = rest.split_once(char::is_whitespace).unwrap_or((rest, ""));
        let (term, after) = split_phrase(rest).unwrap_or(word);
        terms.push(single_spaced(term));
        rest = after.trim_start();
    }
    terms
}

/// Returns the phrase at the start of a search, and the rest. JSON such as `"rpm":5` is not a phrase.
fn split_phrase(search: &str) -> Option<(&str, &str)> {
    let (phrase, rest) = search.strip_prefix('"')?.split_once('"')?;
    let ends_term = rest.chars().next().is_none_or(char::is_whitespace);
    (ends_term && !phrase.trim().is_empty()).then_some((phrase, rest))
}

fn single_spaced(text: &str) -> String {
    let mut spaced = String::with_capacity(text.len() + 1);
    spaced.extend(text.split_whitespace().flat_map(|word| [word, " "]));
    spaced.pop();
    spaced
}

/// Removes the differences that a search ignores.
fn fold(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    // NFKD would turn this substitute for an apostrophe into a space.
    let characters = text.chars().map(|character| match character {
        '\u{b4}' => '\'',
        other => other,
    });
    let mut folded = String::with_capacity(text.len());
    for character in characters.nfkd().flat_map(char::to_lowercase) {
        if !character.is_ascii()
            && let Some(replacement) = REPLACEMENTS.get(&character)
        {
            folded.push_str(replacement);
        } else {
            folded.push(character);
        }
    }
    folded
}

#[cfg(test)]
mod tests {
    use mles_sansio::{Entry, Frame, NodeId};
    use serde_json::Value;

    use super::*;

    fn matches(search: &str, uid: &str, frame: Frame) -> bool {
        let entry = Entry {
            origin: NodeId(1),
            seq: 1,
            ts: 1,
            uid: uid.into(),
            frame,
        };
        Search::new(search).unwrap().matches(&entry.into())
    }

    /// V6.2
    #[test]
    fn texts_match_as_the_vectors_say_and_binary_messages_never() {
        let vectors = include_str!("../../../../../spec/vectors/search.json");
        for case in serde_json::from_str::<Vec<Value>>(vectors).unwrap() {
            let [uid, text] = ["uid", "text"].map(|name| case["input"][name].as_str().unwrap());
            for search in case["input"]["searches"].as_array().unwrap() {
                let expected = case["expect"].as_array().unwrap().contains(search);
                let search = search.as_str().unwrap();
                let is_found = matches(search, uid, Frame::text(text.to_owned()));
                assert_eq!(is_found, expected, "{}: {search}", case["id"]);
                assert!(!matches(search, uid, Frame::binary(text.to_owned())));
            }
        }
    }

    #[test]
    fn an_empty_or_oversized_search_is_refused() {
        for words in ["", " ", &"a ".repeat(17), &"a".repeat(1025)] {
            assert!(Search::new(words).is_err());
        }
    }
}
