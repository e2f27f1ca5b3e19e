//! Reads the backup to restore.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use flate2::read::GzDecoder;
use mles_common::io::file::{create_private_folder, sync_folder};
use mles_server::backup::folder::{HISTORY, MANIFEST, Manifest, ManifestError};
use mles_server::backup::{folder, medium};
use mles_server::history::contents::snapshot::copy_readable;
use mles_server::replicas::bundle;
use mles_server::replicas::bundle::{Bundle, CONFIG, DATA, SETTINGS, at};
use mles_server::replicas::lineage::Lineage;
use mles_server::settings::Settings;

/// The manual of version 0.3.0 saves `/etc/mles` and `/var/lib/mles` in this file, beside a copy of the history file.
pub(super) const TARBALL: &str = "files.tar.gz";

#[derive(Default)]
pub(super) struct Source {
    /// It has no files if the backup contains only a history file. Its damage has happened to the backup itself.
    pub(super) bundle: Bundle,
    pub(super) history: Option<PathBuf>,
    pub(super) history_hash: Option<String>,
    pub(super) has_unknown_loss: bool,
    pub(super) lineage: Lineage,
    pub(super) is_from_replica: bool,
    /// When the settings and keys were current, in seconds since 1970.
    pub(super) settings_time: Option<i64>,
    /// Where the saved server had its history file.
    pub(super) history_origin: Option<PathBuf>,
    /// What was damaged or missing when the backup was made.
    pub(super) old_damage: Vec<String>,
    pub(super) warnings: Vec<String>,
}

impl Source {
    /// Verifies the small files. It may fill the folder `workshop`.
    pub(super) fn read(folder: &Path, workshop: &Path) -> Result<Self, String> {
        let has = |name| medium::exists(&folder.join(name));
        let mut source = Self {
            history: has(HISTORY).then(|| folder.join(HISTORY)),
            ..Self::default()
        };
        let mut needs_history = false;
        if has(MANIFEST) || has(SETTINGS) {
            match Manifest::read(folder) {
                Ok(manifest) => source.add_listed(folder, manifest),
                Err(ManifestError::Damaged(why)) => source.add_unlisted(folder, workshop, why)?,
                Err(ManifestError::NewerFormat) => {
                    return Err(at(folder)(
                        "a newer version of Mles has made this backup: install that version",
                    ));
                }
            }
        } else {
            needs_history = true;
            if has(TARBALL) {
                source.add_tarball(&folder.join(TARBALL), &workshop.join("tarball"))?;
            }
        }

        if source.history.is_none() && (needs_history || source.history_hash.is_some()) {
            source
                .bundle
                .damage
                .push(at(&folder.join(HISTORY))("it is missing"));
        }
        Ok(source)
    }

    /// Collects the files as from a server, without a verification.
    fn add_unlisted(&mut self, folder: &Path, workshop: &Path, why: String) -> Result<(), String> {
        for name in [SETTINGS, DATA] {
            import(&folder.join(name), &workshop.join(name), 3).map_err(at(workshop))?;
        }
        let config = workshop.join(CONFIG);
        bundle::read(&config).map_err(|_| why.clone())?;
        let mut inventory = Settings::of_file(Some(&config), &|_| None).inventory;
        inventory.data_directory = Some(workshop.join(DATA));
        self.bundle = Bundle::collect(&inventory);
        self.bundle.damage.push(why);
        self.has_unknown_loss = true;
        Ok(())
    }

    fn add_listed(&mut self, folder: &Path, mut manifest: Manifest) {
        let old_damage = manifest.damage.iter();
        self.old_damage.extend(
            old_damage.map(|line| format!("the backup was incomplete when it was made: {line}")),
        );
        self.has_unknown_loss = manifest.has_unknown_loss;
        self.history_origin = manifest.history_origin;
        self.history_hash = manifest.files.remove(HISTORY);
        self.lineage = manifest.lineage;
        self.is_from_replica = manifest.copied.is_some();
        self.settings_time = Some(manifest.copied.unwrap_or(manifest.time));
        self.bundle.named = manifest.named;

        for (name, expected) in manifest.files {
            let path = folder.join(&name);
            let read =
                medium::open(&path).and_then(|file| bundle::read_open(file, bundle::FILE_MAX));
            let Ok(content) = read.map_err(|error| self.bundle.damage.push(at(&path)(error)))
            else {
                continue;
            };
            let is_intact = folder::hash(&content) == expected;
            if !is_intact {
                self.bundle.damage.push(at(&path)("it is altered"));
            }
            // Nothing works without the settings, which are checked again before they are used.
            if is_intact || name == CONFIG {
                self.bundle.files.insert(name, content);
            }
        }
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
        let mut inventory = Settings::of_file(Some(&config), &|_| None).inventory;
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

/// Copies a file, or a folder down to this depth. The verification reports what is missing.
pub(super) fn import(from: &Path, to: &Path, depth: u8) -> io::Result<()> {
    let file = match medium::open(from) {
        Ok(file) => file,
        Err(error) if error.kind() == ErrorKind::PermissionDenied => return Err(error),
        Err(_) => return Ok(()),
    };
    let found = file.metadata()?;
    if found.is_file() {
        copy_readable(&file, to)?;
    } else if found.is_dir() && depth > 0 {
        create_private_folder(to)?;
        for entry in medium::list(from)? {
            import(
                &entry,
                &to.join(entry.file_name().unwrap_or_default()),
                depth - 1,
            )?;
        }
        sync_folder(to)?;
    }
    Ok(())
}

/// Unpacks what settings can name. Returns whether the tarball contains more than the server's two directories.
fn unpack(tarball: &Path, root: &Path) -> io::Result<bool> {
    create_private_folder(root)?;
    let mut archive = tar::Archive::new(GzDecoder::new(medium::open(tarball)?));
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
