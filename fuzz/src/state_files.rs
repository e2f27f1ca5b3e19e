//! The files that servers and commands store and read again.

use std::collections::BTreeMap;

use mles_common::tls::pem::Pem;
use mles_sansio::client::Position;
use mles_sansio::history::Deletion;
use mles_server::fuzz;

use crate::memory_file;
use crate::parsers::{Check, Parsers, round_trip};

/// The parsers of this target.
pub const PARSERS: Parsers = Parsers(&[
    ("position", Check::Text(position)),
    (
        "deletion",
        Check::Text(|text| round_trip(text, Deletion::parse)),
    ),
    ("subscriptions", Check::Bytes(subscriptions)),
    ("payload name", Check::Text(fuzz::payload_name)),
    ("pem", Check::Bytes(certificates)),
    ("pages", Check::Bytes(pages)),
    ("rows", Check::Bytes(rows)),
]);

/// The file of `--state-file`. Writing fills in missing fields, so this compares the texts.
fn position(text: &str) -> bool {
    round_trip(text, |text| Some(Position::parse(text)?.to_string()))
}

fn subscriptions(content: &[u8]) -> bool {
    let (_file, path) = memory_file::create(content);
    fuzz::subscriptions(path.as_ref())
}

/// The advice for a file can be printed.
fn certificates(content: &[u8]) -> bool {
    let pem = Pem::new(content);
    assert!(!pem.advice("CERTIFICATE").contains(char::is_control));
    let has_key = pem.private_key().is_ok_and(|key| key.is_some());
    has_key | pem.certificates().is_ok_and(|found| !found.is_empty())
}

/// A database, followed by its write-ahead log if it has one.
fn pages(content: &[u8]) -> bool {
    const LOG_MAGIC: [u8; 3] = [0x37, 0x7f, 0x06];
    let end = content.windows(3).position(|bytes| bytes == LOG_MAGIC);
    let (database, log) = content.split_at(end.unwrap_or(content.len()));
    let ((database, _), (_log, log_path)) =
        (memory_file::create(database), memory_file::create(log));
    fuzz::damaged_database(&database, log_path.as_ref())
}

/// Ten bytes give the id and the size of a row.
fn rows(input: &[u8]) -> bool {
    let row = |&[id @ .., high, low]: &[u8; 10]| {
        let size = usize::from(u16::from_be_bytes([high, low])) % 4096;
        (
            i64::from_be_bytes(id),
            input.iter().copied().cycle().take(size).collect(),
        )
    };
    let rows: BTreeMap<_, _> = input.as_chunks().0.iter().take(8).map(row).collect();
    let folder = std::env::temp_dir().join(format!("mles-fuzz-{}", std::process::id()));
    std::fs::create_dir(&folder).expect("a new folder");
    let has_rows = fuzz::intact_database(&folder.join("rows.db"), &Vec::from_iter(rows));
    std::fs::remove_dir_all(folder).expect("our folder");
    has_rows
}
