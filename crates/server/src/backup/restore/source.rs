//! Finds and reads the backup to restore.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

use flate2::read::GzDecoder;

use crate::backup::at;
use crate::backup::bundle::{self, Bundle, CONFIG, SETTINGS};
use crate::backup::folder::{self, HISTORY, MANIFEST, Manifest};
use crate::config::inventory::Inventory;

/// The manual of version 0.3.0 saves `/etc/mles` and `/var/lib/mles` in this file, beside a copy of the history file.
const TARBALL: &str = "files.tar.gz";

#[derive(Default)]
pub(super) struct Source {
    /// It has no files if the backup contains only a history file. Its damage has happened to the backup itself.
    pub(super) bundle: Bundle,
    pub(super) history: Option<PathBuf>,
    pub(super) has_unknown_loss: bool,
    /// Where the saved server had its history file.
    pub(super) history_origin: Option<PathBuf>,
    /// What was damaged or missing when the backup was made.
    pub(super) old_damage: Vec<String>,
    pub(super) warnings: Vec<String>,
}

/// The folder of the backup at this path, or of the newest backup in this directory.
pub(crate) fn find(path: &Path) -> Result<PathBuf, String> {
    path.read_dir().map_err(at(path))?;
    let path = path.canonicalize().map_err(at(path))?;
    if path
        .extension()
        .is_some_and(|end| end == folder::PARTIAL || end == folder::REMOVED)
    {
        return Err(at(&path)("this backup is incomplete: choose another one"));
    }
    let folders = folder::list(&path, "");
    if let Some((newest, older)) = folders.split_last() {
        refuse_doubtful(newest, older)?;
        return Ok(newest.clone());
    }
    if [MANIFEST, TARBALL, HISTORY]
        .iter()
        .any(|name| path.join(name).exists())
    {
        return Ok(path);
    }
    Err(at(&path)(
        "it contains no backup: give a folder that mles backup has made",
    ))
}

/// A server that has lost its data goes on making backups, so the newest one may not be the one that is wanted.
fn refuse_doubtful(newest: &Path, older: &[PathBuf]) -> Result<(), String> {
    let Ok(manifest) = Manifest::read(newest) else {
        return Ok(()); // The verification reports that.
    };
    let is_better = |other: Manifest| {
        other.messages / 2 > manifest.messages || other.damage.len() < manifest.damage.len()
    };
    match older
        .iter()
        .rfind(|folder| Manifest::read(folder).is_ok_and(is_better))
    {
        Some(better) => Err(format!(
            "the newest backup, '{}', is incomplete or has far fewer messages than '{}': name the one that you want",
            newest.display(),
            better.display()
        )),
        None => Ok(()),
    }
}

impl Source {
    /// Verifies everything but the payloads. It may create the folder `workshop`.
    pub(super) fn read(folder: &Path, workshop: &Path) -> Result<Self, String> {
        if folder.join(MANIFEST).exists() || folder.join(SETTINGS).exists() {
            return match Manifest::read(folder) {
                Ok(manifest) => Ok(Self::with_manifest(folder, manifest)),
                Err(why) => Self::without_manifest(folder, why),
            };
        }
        let mut source = Self {
            history: Some(folder.join(HISTORY)).filter(|file| file.exists()),
            ..Self::default()
        };
        if source.history.is_none() {
            source
                .bundle
                .damage
                .push(at(&folder.join(HISTORY))("it is missing"));
        }
        if folder.join(TARBALL).exists() {
            source.add_tarball(&folder.join(TARBALL), workshop)?;
        }
        Ok(source)
    }

    /// Collects the files as from a server, without a verification.
    fn without_manifest(folder: &Path, why: String) -> Result<Self, String> {
        let config = folder.join(CONFIG);
        bundle::read(&config).map_err(|_| why.clone())?;
        let mut inventory =
            Inventory::of_file(Some(&config), &|_| None).map_err(|exit| exit.stderr)?;
        inventory.data_directory = Some(folder.join(bundle::DATA));
        let mut bundle = Bundle::collect(&inventory);
        bundle.damage.push(why);
        Ok(Self {
            bundle,
            history: Some(folder.join(HISTORY)).filter(|file| file.exists()),
            has_unknown_loss: true,
            ..Self::default()
        })
    }

    fn with_manifest(folder: &Path, manifest: Manifest) -> Self {
        let old_damage = manifest
            .damage
            .iter()
            .map(|line| format!("the backup was incomplete when it was made: {line}"));
        let mut source = Self {
            has_unknown_loss: manifest.has_unknown_loss,
            old_damage: old_damage.collect(),
            history_origin: manifest.history_origin,
            ..Self::default()
        };
        source.bundle.named = manifest.named;
        for (name, expected) in manifest.files {
            let path = folder.join(&name);
            let found = if name == HISTORY {
                let found = folder::hash_file(&path);
                source.has_unknown_loss |= found.as_ref().ok() != Some(&expected);
                source.history = Some(path.clone()).filter(|file| file.exists());
                found
            } else {
                bundle::read(&path).map(|content| {
                    let found = folder::hash(&content);
                    // Nothing works without the settings, which are checked again before they are used.
                    if found == expected || name == CONFIG {
                        source.bundle.files.insert(name, content);
                    }
                    found
                })
            };
            match found {
                Ok(found) if found == expected => {}
                Ok(_) => source.bundle.damage.push(at(&path)("it is altered")),
                Err(error) => source.bundle.damage.push(at(&path)(error)),
            }
        }
        source
    }

    /// Collects the files as from a server whose root directory is the unpacked tarball.
    fn add_tarball(&mut self, tarball: &Path, root: &Path) -> Result<(), String> {
        if unpack(tarball, root).map_err(at(tarball))? {
            let line =
                "it also contains files outside /etc/mles and /var/lib/mles: unpack those with tar";
            self.warnings.push(at(tarball)(line));
        }
        let config = root.join("etc/mles/mles.toml");
        if !config.exists() {
            return Ok(());
        }
        let mut inventory =
            Inventory::of_file(Some(&config), &|_| None).map_err(|exit| exit.stderr)?;
        inventory.data_directory = Some(root.join("var/lib/mles"));
        for (key, paths) in &mut inventory.paths {
            for path in paths {
                let inside = path
                    .strip_prefix(root)
                    .or(path.strip_prefix("/"))
                    .map_err(at(path))?;
                let is_saved =
                    (key == "cache" || bundle::names_content(key)) && root.join(inside).exists();
                *path = if is_saved { root } else { Path::new("/") }.join(inside);
            }
        }
        let Bundle {
            files,
            mut named,
            damage,
        } = Bundle::collect(&inventory);
        for origin in named
            .values_mut()
            .flatten()
            .filter_map(|file| file.origin.as_mut())
        {
            *origin = Path::new("/").join(origin.strip_prefix(root).unwrap_or(origin));
        }
        self.old_damage.extend(
            damage
                .iter()
                .map(|line| format!("the backup lacks a valid copy of {line}")),
        );
        self.bundle.files = files;
        self.bundle.named = named;
        Ok(())
    }
}

/// Unpacks what settings can name. Returns whether the tarball contains more than the server's two directories.
fn unpack(tarball: &Path, root: &Path) -> io::Result<bool> {
    std::fs::create_dir(root)?;
    let mut archive = tar::Archive::new(GzDecoder::new(File::open(tarball)?));
    let mut has_others = false;
    for entry in archive.entries()? {
        let mut entry = entry?;
        let path = entry.path()?;
        let is_ours = path.starts_with("etc/mles") || path.starts_with("var/lib/mles");
        has_others |= !is_ours;
        if (is_ours || path.starts_with("etc")) && !entry.header().entry_type().is_dir() {
            entry.unpack_in(root)?;
        }
    }
    // The checksum is at the end.
    io::copy(&mut archive.into_inner(), &mut io::sink())?;
    Ok(has_others)
}
