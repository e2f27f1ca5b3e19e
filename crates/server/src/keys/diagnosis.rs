//! Names the real cause of an invalid key file, and finds likely errors in a valid one.
//!
//! No message repeats text of the file, because a key may be in the wrong column. The checks read
//! a column as it is written, so quotes or percent-encoding mark an unusual name as intended.

use mles_common::io::text::{check_line, is_blank};
use mles_sansio::access::Rule;

use super::line::{QUOTES, is_generated_key};
use super::permissions::Permissions;
use super::{dates, fields};

/// An error for a file that an office program has saved in its own format.
pub(super) fn of_format(bytes: &[u8]) -> Option<String> {
    let (_, format) = FORMATS.iter().find(|(start, _)| bytes.starts_with(start))?;
    Some(format!(
        "is {format}: save it as plain text, with spaces or tabs between the columns"
    ))
}

/// Explains an invalid line. `error` is the parser's message, which assumes a line of columns.
pub(super) fn of_invalid_line(line: &str, error: &str) -> String {
    if let Err(cause) = check_line(line) {
        return cause.to_owned();
    }
    let is_permission = |word: &str| Permissions::parse(word).is_ok();
    let trim = |cell| str::trim_matches(cell, |c: char| c.is_whitespace() || QUOTES.contains(&c));
    for (separator, name) in [(';', "semicolons"), (',', "commas"), ('|', "| signs")] {
        let mut cells = line.trim_start_matches('|').split(separator).map(trim);
        let is_empty_row = line.contains(separator) && cells.clone().all(str::is_empty);
        if is_empty_row || cells.nth(2).is_some_and(is_permission) {
            return format!(
                "the columns are separated by {name}: separate them with spaces or tabs"
            );
        }
    }
    let lowercase = line.to_lowercase();
    let words: Vec<&str> = lowercase.split(|c: char| !c.is_alphanumeric()).collect();
    let has = |word| words.contains(&word);
    let is_rule = |word: &&str| is_permission(word) || is_generated_key(word);
    if words.iter().any(is_rule) {
        error.to_owned()
    } else if has("key") && (has("rights") || has("permissions") || has("channels")) {
        "this line is a heading: begin it with #".to_owned()
    } else {
        format!("{error}; if this line is a title or a heading, begin it with #")
    }
}

/// A warning for a key that was copied with other parts of its link.
pub(super) fn of_key(key: &str) -> Option<&'static str> {
    let mut words = key.split(|c: char| !c.is_ascii_alphanumeric());
    let link_parts = ["://", "#channel=", "&key=", "&name=", "&read"];
    if link_parts.iter().any(|part| key.contains(part)) {
        Some(
            "the key contains other parts of a link: keep only the text between key= and the next &",
        )
    } else if !is_generated_key(key) && words.any(is_generated_key) {
        Some("the key has extra characters around a key from mles invite: remove them")
    } else {
        None
    }
}

/// A warning for one item of the channel column.
pub(super) fn of_channel(item: &str) -> Option<&'static str> {
    let is_unpaired = |(open, close)| item.matches(open).count() != item.matches(close).count();
    let is_enclosed = |(open, close)| item.starts_with(open) && item.ends_with(close);
    if let Some(warning) = super::patterns::wildcard_warning([item]) {
        Some(warning)
    } else if item.contains([';', '|', '，', '、']) {
        Some("a channel's name contains a separator such as ; or |: separate channels with commas")
    } else if BRACKETS
        .into_iter()
        .any(|it| is_unpaired(it) || is_enclosed(it))
        || item.starts_with(QUOTES)
    {
        Some(
            "brackets or quotes are part of a channel's name: write the list without them, as in garden,news",
        )
    } else if item.contains("://") {
        Some("a channel's name is a link: write only the name")
    } else if fields::begins_hiding(item) {
        Some(
            "a channel's name begins with from=, which hides no messages there: write from=2026-12-26 after a space and without a comma",
        )
    } else if dates::begins_with_date(item) {
        Some(
            "a channel's name looks like a date, but the key does not expire then: write the expiry date as 2027-01-31, after a space and without a comma",
        )
    } else {
        None
    }
}

/// A warning for a `from=` that has no effect on its line.
pub(super) fn of_from(rule: &Rule, comment: Option<&str>) -> Option<&'static str> {
    let mut comment = comment.unwrap_or_default().split_whitespace();
    match (fields::hidden_before(rule), rule.rights.may_read()) {
        (Some(_), false) => {
            Some("from= has no effect, because this line does not allow reading: remove it")
        }
        (None, true) if comment.any(fields::hides) => Some(
            "from= is in the comment, so it hides no messages: move it before the #, or remove it",
        ),
        _ => None,
    }
}

/// A warning for a name without quotes that seems to include more than the name.
pub(super) fn of_name(name: &str) -> Option<&'static str> {
    let (first, later) = name.split_once(char::is_whitespace).unwrap_or((name, ""));
    let is_note =
        |word: &str| word.starts_with("//") || word.starts_with(';') || word.contains('=');
    let mut digits = first.match_indices(|c: char| c.is_ascii_digit());
    if dates::has_year(later) || digits.any(|(at, _)| dates::begins_with_date(&first[at..])) {
        Some(
            "the name contains a year, but the key does not expire then: write an expiry date as 2027-01-31, or put the name in quotes if it is correct",
        )
    } else if name.contains('\t')
        || name.contains("  ")
        || name.starts_with(QUOTES)
        || later.split_whitespace().any(is_note)
    {
        Some(
            "the name continues to the end of the line, and seems to include a note: begin a note with #, or put the name in quotes if it is correct",
        )
    } else if name.contains(|c| c != ' ' && is_blank(c)) {
        Some(
            "the name contains an invisible character or an unusual space, which its user would have to type: type the name again, or put it in quotes if it is correct",
        )
    } else {
        None
    }
}

const BRACKETS: [(char, char); 4] = [('[', ']'), ('(', ')'), ('{', '}'), ('<', '>')];

/// The first bytes of each format.
const FORMATS: [(&[u8], &str); 3] = [
    (
        b"PK\x03\x04",
        "a spreadsheet or a document, such as .xlsx, .ods or .docx",
    ),
    (
        b"\xd0\xcf\x11\xe0",
        "a spreadsheet or a document, such as .xls or .doc",
    ),
    (b"{\\rtf", "in Rich Text Format"),
];
