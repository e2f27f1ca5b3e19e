//! Matches texts without regard to case, accents and keyboards (spec: V6.2).
//!
//! `page/model/matching.js` applies the same rules.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use mles_sansio::alert::prefix;
use mles_sansio::unstable::Captioned;
use mles_sansio::{Kind, Record};
use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::canonical_combining_class;

pub(crate) mod fuzz;

/// Limits on a search.
const WORDS_MAX: usize = 16;
const BYTES_MAX: usize = 1024;

/// Bytes of a text that are folded at once. Folding can make a text eleven times as long.
const PIECE: usize = 16 << 10;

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

/// What each character up to U+07FF folds to, if that is one character, whatever its neighbours are.
/// The range includes the Latin, Greek, Cyrillic, Hebrew and Arabic letters.
static SIMPLE_FOLDS: LazyLock<Vec<Option<char>>> =
    LazyLock::new(|| ('\0'..='\u{7ff}').map(simple_fold).collect());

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

    /// Whether each term is in the text or the caption, or in the sender's name.
    pub(super) fn matches(&self, record: &Record) -> bool {
        let payload = &record.frame.payload;
        let text = match record.frame.kind {
            Kind::Text => str::from_utf8(payload).ok(),
            Kind::Binary => Captioned::parse(payload).map(|file| file.caption),
        };
        let Some(text) = text else {
            return false;
        };
        let mut missing = Vec::from_iter(&self.0);
        let longest = missing.iter().map(|term| term.len()).max().unwrap_or(0);
        for mut rest in [text, &record.uid] {
            let mut window = String::new();
            while !rest.is_empty() && !missing.is_empty() {
                let piece = prefix(rest, PIECE);
                rest = &rest[piece.len()..];
                // A term can start in the previous piece.
                window.drain(..prefix(&window, window.len().saturating_sub(longest)).len());
                window += &fold(piece);
                if missing.iter().any(|term| term.contains(' ')) {
                    window = single_spaced(&window);
                }
                missing.retain(|term| !window.contains(*term));
            }
        }
        missing.is_empty()
    }
}

/// Splits a folded search into words and phrases.
fn terms(search: &str) -> Vec<String> {
    let (mut terms, mut rest) = (Vec::new(), search.trim_start());
    while !rest.is_empty() {
        let word = rest.split_once(char::is_whitespace).unwrap_or((rest, ""));
        let (term, after) = split_phrase(rest).unwrap_or(word);
        terms.push(single_spaced(term.trim()));
        rest = after.trim_start();
    }
    terms
}

/// Returns the phrase at the start of a search, and the rest. JSON such as `"on"` or `"a b":5` is not a phrase.
fn split_phrase(search: &str) -> Option<(&str, &str)> {
    let (phrase, rest) = search.strip_prefix('"')?.split_once('"')?;
    let ends_term = rest.chars().next().is_none_or(char::is_whitespace);
    (ends_term && phrase.trim().contains(char::is_whitespace)).then_some((phrase, rest))
}

fn single_spaced(text: &str) -> String {
    let mut spaced = String::with_capacity(text.len());
    for character in text.chars() {
        if !character.is_whitespace() {
            spaced.push(character);
        } else if !spaced.ends_with(' ') {
            spaced.push(' ');
        }
    }
    spaced
}

/// Removes the differences that a search ignores.
fn fold(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }

    // Nothing is reordered across a simple character, so the runs between them can be normalised alone.
    let simple_folds: &[_] = &SIMPLE_FOLDS;
    let mut folded = String::with_capacity(text.len());
    let mut run_start = 0;
    for (at, character) in text.char_indices() {
        if let Some(Some(simple)) = simple_folds.get(character as usize) {
            if run_start < at {
                fold_unicode(&text[run_start..at], &mut folded);
            }
            folded.push(*simple);
            run_start = at + character.len_utf8();
        }
    }
    fold_unicode(&text[run_start..], &mut folded);
    folded
}

/// The folded base letter of a character, if the search ignores the rest of the character.
fn simple_fold(character: char) -> Option<char> {
    let base = character.nfkd().next()?;
    let [whole, alone] = [character, base].map(|part| {
        let mut folded = String::new();
        fold_unicode(&part.to_string(), &mut folded);
        folded
    });
    let is_simple = canonical_combining_class(base) == 0 && whole == alone;
    whole.parse().ok().filter(|_| is_simple)
}

fn fold_unicode(text: &str, folded: &mut String) {
    // NFKD would turn this substitute for an apostrophe into a space.
    let characters = text.chars().map(|character| match character {
        '\u{b4}' => '\'',
        other => other,
    });
    for character in characters.nfkd().flat_map(char::to_lowercase) {
        if !character.is_ascii()
            && let Some(replacement) = REPLACEMENTS.get(&character)
        {
            folded.push_str(replacement);
        } else {
            folded.push(character);
        }
    }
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
    fn texts_and_captions_match_as_the_vectors_say_and_other_bytes_never() {
        let vectors = include_str!("../../../../../spec/vectors/search.json");
        for case in serde_json::from_str::<Vec<Value>>(vectors).unwrap() {
            let [uid, text] = ["uid", "text"].map(|name| case["input"][name].as_str().unwrap());
            for search in case["input"]["searches"].as_array().unwrap() {
                let expected = case["expect"].as_array().unwrap().contains(search);
                let search = search.as_str().unwrap();
                let is_found = matches(search, uid, Frame::text(text.to_owned()));
                assert_eq!(is_found, expected, "{}: {search}", case["id"]);
                assert!(!matches(search, uid, Frame::binary(text.to_owned())));
                let photo = Frame::binary(format!("\0\0\0{text}\0note"));
                assert_eq!(matches(search, uid, photo), expected, "{}", case["id"]);
            }
        }
    }

    #[test]
    fn the_table_of_simple_characters_changes_no_result() {
        // Marks of several combining classes, of which the search keeps some.
        let marks = [
            "",
            "\u{301}",
            "\u{345}",
            "\u{3099}",
            "\u{5b4}\u{323}",
            "\u{e48}\u{e38}",
        ];
        for character in '\0'..'\u{900}' {
            for mark in marks {
                let text = format!("Я{mark}{character}{mark}{character}");
                let mut expected = String::new();
                fold_unicode(&text, &mut expected);
                assert_eq!(fold(&text), expected, "{text:?}");
            }
        }
    }

    #[test]
    fn a_phrase_is_found_across_the_pieces_of_a_long_text() {
        for start in PIECE - 20..PIECE {
            let text = Frame::text("x".repeat(start) + "große \n Tür");
            assert!(matches("\"grosse tur\"", "", text.clone()), "{start}");
            assert!(!matches("\"grosse tur\" grossetur", "", text), "{start}");
        }
    }

    #[test]
    fn an_empty_or_oversized_search_is_refused() {
        for words in ["", " ", &"a ".repeat(17), &"a".repeat(1025)] {
            assert!(Search::new(words).is_err());
        }
    }
}
