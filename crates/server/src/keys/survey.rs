//! Reads each line of a key file by itself, so that an error in one line hides no other line.

use mles_common::io::text::is_blank;
use mles_sansio::Key;
use mles_sansio::access::Rule;
use unicode_normalization::UnicodeNormalization;

use super::line::{Parsed, QUOTES, split_at_word};

/// The expiry date of a revoked key. It holds even if the machine starts with an old clock.
pub(super) const REVOKED: &str = "1969-12-31";

/// The lines of a file, each with its number.
#[derive(Default)]
pub(super) struct Survey {
    pub(super) rules: Vec<(usize, Rule)>,
    pub(super) faulty: Vec<(usize, FaultyLine)>,
}

impl Survey {
    pub(super) fn new(text: &str) -> Self {
        let mut survey = Self::default();
        for (number, line) in (1..).zip(text.lines()) {
            match Parsed::new(line) {
                Ok(None) => {}
                Ok(Some(parsed)) if parsed.disabled.is_none() => {
                    survey.rules.push((number, parsed.line.0))
                }
                parsed => {
                    let is_disabled = parsed.is_ok();
                    survey.faulty.push((
                        number,
                        FaultyLine {
                            is_disabled,
                            ..FaultyLine::new(line)
                        },
                    ));
                }
            }
        }
        survey
    }
}

/// What can still be recognized in a line with an error.
#[derive(PartialEq)]
pub(super) struct FaultyLine {
    pub(super) words: Vec<String>,
    /// Whether the server reads the line as an expired rule.
    pub(super) is_disabled: bool,
}

impl FaultyLine {
    pub(super) fn new(line: &str) -> Self {
        let is_separator = |c| is_blank(c) || QUOTES.contains(&c) || matches!(c, ',' | ';');
        let words = split_at_word(line, "#").0.split(is_separator);
        Self {
            words: words
                .filter(|word| !word.is_empty())
                .map(str::to_owned)
                .collect(),
            is_disabled: false,
        }
    }

    pub(super) fn who(&self) -> String {
        self.words
            .first()
            .map_or("", String::as_str)
            .nfc()
            .collect()
    }

    pub(super) fn key(&self) -> Option<Key> {
        Key::new(self.words.get(1).filter(|word| *word != "-")?.as_bytes())
    }

    pub(super) fn contains(&self, key: &Key) -> bool {
        self.words
            .iter()
            .any(|word| word.as_bytes() == key.as_bytes())
    }

    pub(super) fn is_revoked(&self) -> bool {
        self.words.iter().any(|word| word == REVOKED)
    }
}
