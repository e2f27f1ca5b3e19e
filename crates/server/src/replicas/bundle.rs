//! The small files of a server: its settings, keys, certificates and push data.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Read};
use std::path::{Component, Path, PathBuf};

use mles_common::io::text;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};

use crate::config::inventory::Inventory;
use crate::config::kind::Kind;
use crate::config::table;
use crate::keys::KeyList;
use crate::replicas::invited::receipts;
use crate::replicas::protection::record;

pub const SETTINGS: &str = "settings/";
pub const CONFIG: &str = "settings/mles.toml";
pub const DATA: &str = "data/";

const DATA_FILES: [&str; 7] = [
    "local.pem",
    "local-before.pem",
    "named.pem",
    "named-before.pem",
    "push.key",
    "push.json",
    receipts::FILE,
];

/// The server reads no larger file.
pub const FILE_MAX: u64 = 128 << 20;

#[derive(Default)]
pub struct Bundle {
    /// By their paths in a backup.
    pub files: BTreeMap<String, Vec<u8>>,
    /// The files of each setting.
    pub named: BTreeMap<String, Vec<Named>>,
    /// One line for each file that is unreadable or invalid.
    pub damage: Vec<String>,
}

#[derive(Clone, Serialize, Deserialize)]
pub struct Named {
    /// In the folder [`SETTINGS`].
    pub name: String,
    /// Where the file was, unless that was beside the configuration file.
    pub origin: Option<PathBuf>,
}

impl Bundle {
    pub fn collect(inventory: &Inventory) -> Self {
        let mut bundle = Self::default();
        let mut text = inventory.settings.clone();
        let home = inventory.config_file.as_deref().and_then(Path::parent);
        for (key, paths) in &inventory.paths {
            match &**key {
                // A restore chooses the places of these.
                "history-file" => {}
                "cache" => text.disable(key),
                _ if names_content(key) => paths
                    .iter()
                    .for_each(|path| bundle.add_named(key, path, home)),
                _ => text.set(key, paths),
            }
        }
        for (key, secret) in &inventory.secrets {
            let name = bundle.name_file(key, key, None);
            bundle.files.insert(name, [secret, &b"\n"[..]].concat());
        }
        for (key, files) in &bundle.named {
            text.set(key, &Vec::from_iter(files.iter().map(|file| &file.name)));
        }
        bundle.files.insert(CONFIG.to_owned(), text.0.into_bytes());
        let in_data = |name| Some(inventory.data_directory.as_ref()?.join(name));
        for name in DATA_FILES {
            if let Some(path) = in_data(name) {
                bundle.add_data(name, &path, 0);
            }
        }
        // A restore does not need this file, so its damage must not stop the copying of keys.
        if let Some(path) = inventory.history_file.as_deref().map(record::path)
            && record::is_readable(&path)
        {
            bundle.add_data(record::IN_BACKUP, &path, 0);
        }
        if let Some(cache) = inventory.path("cache").cloned().or_else(|| in_data("acme")) {
            bundle.add_data("acme", &cache, 2);
        }
        bundle
    }

    /// Whether all files are in the two folders of a bundle, and each setting has its files.
    pub(crate) fn is_well_formed(&self) -> bool {
        let is_placed = |name: &String| {
            stays_inside(name) && (name.starts_with(SETTINGS) || name.starts_with(DATA))
        };
        let exists = |file: &Named| self.files.contains_key(&format!("{SETTINGS}{}", file.name));
        self.files.keys().all(is_placed) && self.named.values().flatten().all(exists)
    }

    /// The name of a file that has lost its content. Only the list of peers may be empty.
    pub(crate) fn emptied_file(&self) -> Option<&str> {
        let peers = self.named.get("peers-file").and_then(|files| files.first());
        let empty = self.files.iter().filter(|(_, content)| content.is_empty());
        let mut names = empty.filter_map(|(path, _)| Some(path.split_once('/')?.1));
        names.find(|name| peers.is_none_or(|peers| peers.name != *name))
    }

    pub(crate) fn size(&self) -> usize {
        self.files.values().map(Vec::len).sum()
    }

    /// The setting stays even if its file is unreadable. Otherwise a lost key file would open the restored server.
    fn add_named(&mut self, key: &str, path: &Path, home: Option<&Path>) {
        let origin = (path.parent() != home).then(|| path.to_owned());
        let name = self.name_file(
            key,
            &path.file_name().unwrap_or_default().to_string_lossy(),
            origin,
        );
        match read(path) {
            Ok(content) => {
                if key == "keys" {
                    self.damage
                        .extend(parse_keys(&content).map_err(at(path)).err());
                }
                self.files.insert(name, content);
            }
            Err(error) => self.damage.push(at(path)(error)),
        }
    }

    /// Returns the file's path in the backup. The name must suit any disk, and a restore can put the file into the
    /// data directory.
    fn name_file(&mut self, key: &str, wanted: &str, origin: Option<PathBuf>) -> String {
        let is_free = |name: &String| {
            let taken = self.named.values().flatten().map(|file| &*file.name);
            let mut taken = taken
                .chain(DATA_FILES)
                .chain(["mles.toml", "acme", "history.db"]);
            is_portable(name) && !taken.any(|taken| taken.eq_ignore_ascii_case(name))
        };
        let numbered = (1..).map(|number| format!("{key}-{number}"));
        let name = std::iter::once(wanted.to_owned())
            .chain(numbered)
            .find(is_free);
        let name = name.expect("the numbers never end");
        let path = format!("{SETTINGS}{name}");
        self.named
            .entry(key.to_owned())
            .or_default()
            .push(Named { name, origin });
        path
    }

    /// Adds a file if it exists, or the certificates and accounts in a folder, down to this depth.
    fn add_data(&mut self, name: &str, path: &Path, depth: u8) {
        let mut add = || -> io::Result<()> {
            if depth > 0 && path.is_dir() {
                for entry in fs::read_dir(path)? {
                    let entry = entry?;
                    let child = entry.file_name().to_string_lossy().into_owned();
                    // The operator may keep other things in the same folder.
                    let is_wanted =
                        depth == 1 || child.starts_with("cached_") || is_authority_folder(&child);
                    if is_wanted {
                        self.add_data(&format!("{name}/{child}"), &entry.path(), depth - 1);
                    }
                }
                return Ok(());
            }
            let content = read(path)?;
            if name.ends_with(".json") {
                serde_json::from_str::<IgnoredAny>(&text::decode(&content))?;
            }
            self.files.insert(format!("{DATA}{name}"), content);
            Ok(())
        };
        let error = add()
            .err()
            .filter(|error| error.kind() != ErrorKind::NotFound);
        self.damage.extend(error.map(at(path)));
    }
}

/// Such a name consists of the CA's host and a hash.
fn is_authority_folder(name: &str) -> bool {
    name.rsplit_once('-')
        .is_some_and(|(_, hash)| hash.len() == 8 && u32::from_str_radix(hash, 16).is_ok())
}

/// Whether a setting names files that the server reads.
pub fn names_content(key: &str) -> bool {
    key != "control"
        && table::named(key).is_some_and(|setting| matches!(setting.kind, Kind::File(_)))
}

/// Whether this path leads to a file inside a backup.
pub(crate) fn stays_inside(name: &str) -> bool {
    !name.contains("//")
        && Path::new(name)
            .components()
            .all(|part| matches!(part, Component::Normal(_)))
}

pub fn is_portable(name: &str) -> bool {
    !name.is_empty()
        && !name.ends_with('.')
        && name
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))
}

/// Fails if a server would not start with this key file.
pub fn parse_keys(content: &[u8]) -> Result<KeyList, String> {
    KeyList::parse_for_server(content, None).map_err(|errors| crate::keys::first_mistake(&errors))
}

/// Refuses pipes and devices, which could block.
pub fn read(path: &Path) -> io::Result<Vec<u8>> {
    require_file(&path.metadata()?, FILE_MAX)?;
    read_open(File::open(path)?, FILE_MAX)
}

pub fn read_open(file: File, max: u64) -> io::Result<Vec<u8>> {
    require_file(&file.metadata()?, max)?;
    let mut content = Vec::new();
    file.take(max).read_to_end(&mut content)?;
    Ok(content)
}

fn require_file(found: &fs::Metadata, max: u64) -> io::Result<()> {
    if !found.is_file() || found.len() > max {
        let why = format!("it is not a regular file of at most {} MiB", max >> 20);
        return Err(io::Error::other(why));
    }
    Ok(())
}

/// Adds a path to an error.
pub fn at<E: std::fmt::Display>(path: &Path) -> impl Fn(E) -> String {
    move |error| format!("'{}': {error}", path.display())
}
