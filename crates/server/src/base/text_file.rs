//! Reads and changes the text of an operator's file, such as the settings or the key file.

use std::path::Path;

use mles_common::io::{migration, text};

use crate::base::locked_file::LockedFile;

/// The text of a file, with LF as its line end. An edit writes this text back.
pub fn decode(content: &[u8]) -> String {
    let text = migration::convert(content).unwrap_or_else(|| text::decode(content).into_owned());
    text.replace("\r\n", "\n")
}

/// Replaces the lines for which `change` returns a new line.
pub fn map_lines(text: &str, change: impl Fn(&str) -> Option<String>) -> String {
    let lines = text.lines();
    String::from_iter(lines.map(|line| change(line).unwrap_or_else(|| line.to_owned()) + "\n"))
}

/// Appends lines, each of which ends with a line feed.
pub fn append(text: &str, lines: &str) -> Vec<u8> {
    (map_lines(text, |_| None) + lines).into_bytes()
}

/// Saves a file as UTF-8 if it needs the [`migration`]. A file that is read-only, or has invalid
/// bytes, is converted at each read.
pub(crate) fn migrate(path: &Path) {
    let is_unusual = |content: Vec<u8>| {
        migration::convert(&content).is_some_and(|text| !text.contains(char::REPLACEMENT_CHARACTER))
    };
    if !path.is_file() || !std::fs::read(path).is_ok_and(is_unusual) {
        return;
    }
    let written =
        LockedFile::open(path).and_then(|mut file| file.write(decode(file.content()).as_bytes()));
    match written {
        Ok(()) => tracing::info!("converted '{}' to UTF-8 with line feeds", path.display()),
        Err(error) => tracing::warn!("'{}' is not UTF-8 with line feeds: {error}", path.display()),
    }
}
