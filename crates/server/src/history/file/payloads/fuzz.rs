//! Fuzzing of the names of payload files.

use super::FileId;

/// An id survives a round trip, and its name stays within the folder.
pub fn payload_name(name: &str) -> bool {
    let Some(id) = FileId::parse(name) else {
        return false;
    };
    assert!(!name.contains(['/', '\0']), "{name:?}");
    assert_eq!(FileId::parse(&id.name()), Some(id));
    true
}
