//! Matches texts without regard to case and accents (spec: V6.2).

use mles_sansio::{Kind, Record};
use unicode_normalization::UnicodeNormalization;

/// Limits on a search.
const WORDS_MAX: usize = 16;
const BYTES_MAX: usize = 1024;

/// The folded words that a message must contain.
#[derive(Debug)]
pub(super) struct Search(Vec<String>);

impl Search {
    /// An error is a sentence for the client.
    pub(super) fn new(words: &str) -> Result<Self, &'static str> {
        let folded: Vec<_> = fold(words).split_whitespace().map(str::to_owned).collect();
        match (1..=WORDS_MAX).contains(&folded.len()) && words.len() <= BYTES_MAX {
            true => Ok(Self(folded)),
            false => Err("Give ?search= 1 to 16 words, with at most 1,024 bytes in all."),
        }
    }

    /// Whether each word is in the text or in the sender's name.
    pub(super) fn matches(&self, record: &Record) -> bool {
        let is_text = record.frame.kind == Kind::Text;
        let Some(text) = str::from_utf8(&record.frame.payload)
            .ok()
            .filter(|_| is_text)
        else {
            return false;
        };
        let (text, name) = (fold(text), fold(&record.uid));
        self.0
            .iter()
            .all(|word| text.contains(word) || name.contains(word))
    }
}

/// As in the chat page, only the accents of the Latin, Greek and Cyrillic scripts are removed.
fn fold(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    let letters = text
        .nfd()
        .filter(|it| !('\u{300}'..='\u{36f}').contains(it));
    let lower = letters.flat_map(char::to_lowercase);
    lower.map(|it| if it == 'ς' { 'σ' } else { it }).collect()
}

#[cfg(test)]
mod tests {
    use mles_sansio::{Entry, Frame, NodeId};

    use super::*;

    /// V6.2
    #[test]
    fn each_word_must_be_in_the_text_or_the_name() {
        let matches = |words, frame| {
            let (origin, uid) = (NodeId(1), "Zoë".into());
            let entry = Entry {
                origin,
                seq: 1,
                ts: 1,
                uid,
                frame,
            };
            Search::new(words).unwrap().matches(&entry.into())
        };
        let text = "Herr MÜLLER wohnt in der ΟΔΌΣ";
        for words in ["muller", "Mu\u{308}ller zoe", "οδος", "  wohn  herr "] {
            assert!(matches(words, Frame::text(text)), "{words}");
            assert!(!matches(words, Frame::binary(text)), "{words}");
        }
        for words in ["mueller", "muller bob", "herr%"] {
            assert!(!matches(words, Frame::text(text)), "{words}");
        }
        for words in ["", " ", &"a ".repeat(17), &"a".repeat(1025)] {
            assert!(Search::new(words).is_err());
        }
    }
}
