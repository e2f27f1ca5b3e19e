//! The file of the setting `replicas`.

use mles_common::io::file::NamedFile;
use mles_common::io::text;

use super::invitation::{Invitation, parse_name};
use crate::base::text_file;

const REPLICAS_MAX: usize = 16;
const BYTES_MAX: u64 = 1 << 20;
const REMOVED: &str = "# removed: ";
const HEADING: &str = "# The invited replicas, with the hashes of their secrets. Change this file with mles replica.\n";

pub(crate) struct Entry {
    pub(crate) name: String,
    pub(super) hash: String,
}

pub(crate) fn read(file: &NamedFile) -> Result<Vec<Entry>, String> {
    parse(
        file,
        &file.read_whole(BYTES_MAX, "the file from mles replica add")?,
    )
}

pub(crate) fn parse(file: &NamedFile, content: &[u8]) -> Result<Vec<Entry>, String> {
    let mut entries = Vec::new();
    for (line, number) in text_file::decode(content).lines().map(str::trim).zip(1..) {
        text::check_line(line).map_err(|why| format!("{}:{number}: {why}", file.path.display()))?;
        if !line.is_empty() && !line.starts_with('#') {
            entries.push(parse_line(line).ok_or_else(|| {
                format!(
                    "{}:{number}: this is not a line from mles replica add: remove it",
                    file.path.display()
                )
            })?);
        }
    }
    Ok(entries)
}

/// Ignores comments and invalid lines.
#[cfg(feature = "history")]
pub fn names(content: &[u8]) -> Vec<String> {
    text_file::decode(content)
        .lines()
        .filter_map(parse_line)
        .map(|entry| entry.name)
        .collect()
}

/// The names of the replicas that one list has removed, and the other one admits.
#[cfg(feature = "history")]
pub fn removed(one: &[u8], other: &[u8]) -> Vec<String> {
    let [one, other] = [one, other].map(text_file::decode);
    let removed = Vec::from_iter(
        one.lines()
            .filter_map(|line| parse_line(line.strip_prefix(REMOVED)?)),
    );
    let admitted = other.lines().filter_map(parse_line);
    let both = admitted.filter(|entry| removed.iter().any(|removed| removed.hash == entry.hash));
    both.map(|entry| entry.name).collect()
}

fn parse_line(line: &str) -> Option<Entry> {
    let line = line.trim();
    // An edit could divide such a line, and then would not find the replica.
    if line.contains(|c: char| c.is_control() && c != '\t') {
        return None;
    }
    let (name, hash) = line.split_once(char::is_whitespace)?;
    let entry = Entry {
        name: parse_name(name).ok()?,
        hash: hash.trim().to_owned(),
    };
    (entry.hash.len() == 64).then_some(entry)
}

pub fn with(file: &NamedFile, content: &[u8], invitation: &Invitation) -> Result<Vec<u8>, String> {
    let name = &invitation.name;
    let entries = parse(file, content)?;
    if entries.iter().any(|entry| entry.name == *name) {
        return Err(format!(
            "the replica {name} already exists: choose another name, or run 'mles replica remove {name}' first"
        ));
    }
    if entries.len() >= REPLICAS_MAX {
        return Err(format!(
            "a server has at most {REPLICAS_MAX} replicas: remove one first"
        ));
    }
    let heading = if content.is_empty() { HEADING } else { "" };
    Ok(text_file::append(
        &text_file::decode(content),
        &format!("{heading}{name} {}\n", invitation.hash()),
    ))
}

/// Turns the replica's line into a comment. It works even if other lines have errors.
pub fn without(content: &[u8], name: &str) -> Vec<u8> {
    let without = text_file::map_lines(&text_file::decode(content), |line| {
        (parse_line(line)?.name == name).then(|| format!("{REMOVED}{}", line.trim()))
    });
    without.into_bytes()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replica_after_a_byte_order_mark_can_be_removed() {
        let line = format!("spare {}\r\n", "a".repeat(64));
        let listed = format!("\u{feff}{line}");
        let removed = format!("# removed: {}\n", line.trim_end());
        assert_eq!(without(listed.as_bytes(), "spare"), removed.as_bytes());
        let utf16 = |text: &str| Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));
        assert_eq!(without(&utf16(&listed), "spare"), removed.as_bytes());
    }

    #[test]
    fn a_removal_keeps_the_list_valid_if_the_line_begins_with_a_carriage_return() {
        let file = NamedFile::new("replicas", "replicas");
        let listed = format!("\rspare {}\n", "a".repeat(64));
        assert_eq!(parse(&file, listed.as_bytes()).unwrap().len(), 1);

        let rest = parse(&file, &without(listed.as_bytes(), "spare"));
        assert!(rest.unwrap().is_empty());
    }

    #[test]
    fn a_carriage_return_within_a_line_invites_nobody() {
        let hash = "a".repeat(64);
        assert!(parse_line(&format!("spare\t{hash}\r")).is_some());
        assert!(parse_line(&format!("spare\r{hash}")).is_none());
    }
}
