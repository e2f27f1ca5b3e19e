//! A main server's small files, in the form in which a replica receives and stores them.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use mles_common::io::file::with_suffix;
use serde::{Deserialize, Serialize};

use super::{receipts, sha256, to_json, wire};
use crate::config::inventory::Inventory;
use crate::replicas::bundle;
use crate::replicas::bundle::{Bundle, DATA, Named, at};

/// Limit on the size of all files.
pub(super) const BYTES_MAX: usize = 64 << 20;

const FORMAT: u32 = 1;

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Version {
    /// The hash of everything but the subscriptions and the records about replicas.
    pub settings: String,
    push: Option<String>,
}

impl Version {
    pub fn of(bundle: &Bundle) -> Self {
        let hashes = bundle
            .files
            .iter()
            .map(|(name, content)| (name, sha256(content)));
        let mut hashes = BTreeMap::from_iter(hashes);
        hashes.remove(&format!("{DATA}{}", receipts::FILE));
        hashes.remove(&format!(
            "{DATA}{}",
            crate::replicas::protection::record::IN_BACKUP
        ));
        let push = hashes.remove(&format!("{DATA}push.json"));
        Self {
            settings: sha256(&to_json(&hashes)),
            push,
        }
    }
}

#[derive(Serialize, Deserialize)]
struct Head {
    format: u32,
    version: Version,
    sizes: BTreeMap<String, usize>,
    named: BTreeMap<String, Vec<Named>>,
}

/// Reads a main server's files. It fails if they must not replace a good copy.
pub fn collect(inventory: &Inventory) -> Result<Bundle, String> {
    let bundle = Bundle::collect(inventory);
    if !bundle.damage.is_empty() {
        return Err(bundle.damage.join("; "));
    }
    if let Some(name) = bundle.emptied_file() {
        return Err(format!("the file {name} is empty"));
    }
    if bundle.size() > BYTES_MAX {
        return Err("the settings, keys and push data exceed 64 MiB".to_owned());
    }
    Ok(bundle)
}

/// Appends a copy to `bytes`.
pub(super) fn compose(bundle: Bundle, bytes: &mut Vec<u8>) -> Result<(), String> {
    let head = Head {
        format: FORMAT,
        version: Version::of(&bundle),
        sizes: bundle
            .files
            .iter()
            .map(|(name, content)| (name.clone(), content.len()))
            .collect(),
        named: bundle.named,
    };
    serde_json::to_writer(&mut *bytes, &head).map_err(|error| error.to_string())?;
    bytes.push(b'\n');
    bytes.reserve_exact(head.sizes.values().sum());
    bundle
        .files
        .into_values()
        .for_each(|content| bytes.extend(content));
    Ok(())
}

/// Verifies the files and their names.
pub(super) fn parse(bytes: &[u8]) -> Result<Bundle, &'static str> {
    const INVALID: &str = "the copy is damaged, or needs a newer version of Mles";
    let (head, mut rest) = wire::split::<Head>(bytes).ok_or(INVALID)?;
    let mut bundle = Bundle {
        named: head.named,
        ..Bundle::default()
    };
    for (name, size) in head.sizes {
        bundle
            .files
            .insert(name, rest.split_off(..size).ok_or(INVALID)?.to_vec());
    }
    let is_valid =
        head.format == FORMAT && head.version == Version::of(&bundle) && bundle.is_well_formed();
    is_valid.then_some(bundle).ok_or(INVALID)
}

pub fn path(history_file: &Path) -> PathBuf {
    with_suffix(history_file, "-main-copy")
}

/// When the last change has arrived.
#[cfg(feature = "history")]
pub fn time(history_file: &Path) -> Option<jiff::Timestamp> {
    path(history_file)
        .metadata()
        .ok()?
        .modified()
        .ok()?
        .try_into()
        .ok()
}

/// The copy of the replica with this history file.
pub fn read(history_file: &Path) -> Result<Bundle, String> {
    let path = path(history_file);
    parse(&bundle::read(&path).map_err(at(&path))?).map_err(at(&path))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_file(name: &str) -> Vec<u8> {
        let mut bundle = Bundle::default();
        bundle.files.insert(name.to_owned(), b"one\ntwo".to_vec());
        let mut bytes = Vec::new();
        compose(bundle, &mut bytes).unwrap();
        bytes
    }

    #[test]
    fn a_truncated_or_altered_copy_is_refused() {
        let bytes = with_file("settings/keys");
        assert_eq!(parse(&bytes).unwrap().files["settings/keys"], b"one\ntwo");
        for length in 0..bytes.len() {
            assert!(parse(&bytes[..length]).is_err());
        }
        assert!(parse(&[&bytes[..bytes.len() - 1], b"x"].concat()).is_err());
    }

    #[test]
    fn a_copy_names_no_file_outside_a_backup() {
        for name in ["/keys", "data/../../keys", "data//keys", "history.db"] {
            assert!(parse(&with_file(name)).is_err(), "{name}");
        }
    }
}
