//! Fuzzing of what a replica and its main server read.

use std::path::{Component, Path};

use mles_common::io::file::NamedFile;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::invitation::Invitation;
use super::{copy, list, to_json, wire};

/// The main server finds an invitation's name and hash in its list again.
pub fn replica_invitation(bytes: &[u8]) -> bool {
    let Ok(invitation) = Invitation::parse(bytes) else {
        return false;
    };
    let content = list::with(&list_file(), b"", &invitation).expect("room in an empty list");
    let entries = list::parse(&list_file(), &content).expect("our own list");
    assert_eq!(entries.len(), 1);
    assert_eq!(entries[0].name, invitation.name);
    assert_eq!(entries[0].hash, invitation.hash());
    true
}

/// A removed replica is no longer listed, however the file was saved.
pub fn replica_list(content: &[u8]) -> bool {
    let entries = list::parse(&list_file(), content).unwrap_or_default();
    for removed in &entries {
        let rest = list::parse(&list_file(), &list::without(content, &removed.name));
        assert!(
            rest.expect("a valid list")
                .iter()
                .all(|entry| entry.name != removed.name)
        );
    }
    !entries.is_empty()
}

fn list_file() -> NamedFile {
    NamedFile::new("replicas", Path::new("replicas"))
}

/// Requests and replies survive a round trip.
pub fn replica_message(bytes: &[u8]) -> bool {
    round_trip::<wire::Request>(bytes)
        | round_trip::<wire::Terms>(bytes)
        | round_trip::<wire::Update>(bytes)
}

fn round_trip<T: Serialize + DeserializeOwned>(bytes: &[u8]) -> bool {
    let Some((message, _)) = wire::split::<T>(bytes) else {
        return false;
    };
    let written = to_json(&message);
    let (again, _) = wire::split::<T>(&written).expect("our own message");
    assert_eq!(to_json(&again), written);
    true
}

/// A copy names no file outside its folder. A fuzzer cannot guess hashes, so the input also serves
/// as the name and the content of a file in a correct copy.
pub fn replica_copy(bytes: &[u8]) -> bool {
    let mut bundle = copy::parse(bytes).unwrap_or_default();
    bundle
        .files
        .insert(String::from_utf8_lossy(bytes).into_owned(), bytes.to_vec());
    let files = bundle.files.clone();
    let mut written = Vec::new();
    copy::compose(bundle, &mut written).expect("JSON");
    let Ok(again) = copy::parse(&written) else {
        return false;
    };
    assert_eq!(again.files, files);
    let mut parts = files.keys().flat_map(|name| Path::new(name).components());
    assert!(parts.all(|part| matches!(part, Component::Normal(_) | Component::CurDir)));
    true
}
