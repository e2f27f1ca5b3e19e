//! Puts a backup in the place of a server's files. Nothing changes until a verified copy lies beside each of them.

use std::collections::BTreeSet;
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt, lchown};
use std::path::{Path, PathBuf};

use mles_common::io::file::with_suffix;
use mles_sansio::history::Retentions;

use super::bundle::{self, Bundle, CONFIG, DATA};
use super::{at, folder, restore_journal};
use crate::config::Settings;
use crate::config::inventory::{Inventory, arguments};
use crate::config::layer::Env;
use crate::history::base::location::{self, folder_of};
use crate::history::base::progress::{OnProgress, Progress};
use crate::history::contents::check::Checked;
use crate::history::contents::snapshot::{Snapshot, create_private_folder};
use crate::history::contents::{redelete, revive};
use crate::protection::record;
use settings::Plan;
use source::Source;
use swap::{Swap, parent};

mod replication;
mod settings;
pub(crate) mod source;
mod swap;

pub(crate) struct Restore<'a> {
    pub(crate) backup: &'a Path,
    pub(crate) config_file: &'a Path,
    pub(crate) data_directory: &'a Path,
    /// The server as it is before the restore.
    pub(crate) current: &'a Inventory,
    /// The server's variables.
    pub(crate) env: Env<'a>,
    /// The server's user, if root restores for that user.
    pub(crate) owner: Option<Owner>,
    pub(crate) revives_keys: bool,
    pub(crate) revives_messages: bool,
    pub(crate) accepts_damage: bool,
    pub(crate) progress: OnProgress<'a>,
}

#[derive(Clone, Copy)]
pub(crate) struct Owner {
    pub(crate) user: u32,
    pub(crate) group: u32,
}

#[derive(Default)]
pub(crate) struct Report {
    /// What the backup's history file contains.
    pub(crate) history: Option<Checked>,
    pub(crate) notes: Vec<String>,
    pub(crate) warnings: Vec<String>,
    /// What is missing because of damage.
    pub(crate) damage: Vec<String>,
    /// The folders with the replaced files.
    pub(crate) set_aside: BTreeSet<PathBuf>,
}

/// Completes a restore that was interrupted while it renamed files. Returns the folders with the replaced files.
pub(crate) fn finish_interrupted(config_file: &Path) -> Result<BTreeSet<PathBuf>, String> {
    swap::resume(&restore_journal(config_file))
}

impl Restore<'_> {
    /// `stop_server` is called when the backup has proved usable. After it has returned, no server may be running.
    pub(crate) fn run(
        &self,
        stop_server: &dyn Fn() -> Result<(), String>,
    ) -> Result<Report, String> {
        let mut swap = Swap::new(restore_journal(self.config_file));
        self.create_directory(self.data_directory)?;
        self.create_directory(parent(self.config_file))?;
        let workshop = swap.stage(parent(self.config_file))?.join("(workshop)");
        let mut source = Source::read(self.backup, &workshop)?;
        let mut report = Report {
            warnings: source.warnings.clone(),
            damage: source.bundle.damage.clone(),
            ..Report::default()
        };
        self.refuse_damage(&report)?;
        self.stage_replication(&mut source.bundle, &mut swap, &mut report)?;
        let history = self.stage_history(&source, &mut swap, &mut report)?;
        self.refuse_damage(&report)?;
        report.damage.extend_from_slice(&source.old_damage);
        let retentions = self.stage_settings(&source, &workshop, &mut swap, &mut report)?;
        self.stage_data(&source.bundle, &mut swap)?;

        stop_server()?;
        if let Some(history) = history {
            report
                .warnings
                .extend(self.newer_messages_warning(&history));
            self.repeat_deletions(&source, &history, &retentions, &mut report)?;
            self.hand_over(&history)?;
            self.hand_over(&folder_of(&history))?;
        }
        // A supervisor may have started the server again.
        stop_server()?;
        report.set_aside = swap.commit()?;
        Ok(report)
    }

    pub(crate) fn history_file(&self) -> PathBuf {
        let usual = || self.config_file.with_file_name(folder::HISTORY);
        self.current.history_file.clone().unwrap_or_else(usual)
    }

    fn refuse_damage(&self, report: &Report) -> Result<(), String> {
        if report.damage.is_empty() || self.accepts_damage {
            return Ok(());
        }
        Err(format!(
            "the backup is damaged: {}; use another backup, or add --allow-damage to restore the rest of this one",
            report.damage.join("; ")
        ))
    }

    /// Returns the new history file.
    fn stage_history(
        &self,
        source: &Source,
        swap: &mut Swap,
        report: &mut Report,
    ) -> Result<Option<PathBuf>, String> {
        let Some(original) = &source.history else {
            return Ok(None);
        };
        let named = self.history_file();
        let file = location::target(&named);
        if file.canonicalize().ok() == original.canonicalize().ok() {
            return Err(at(self.backup)(
                "this is the server's own directory, and not a backup",
            ));
        }
        self.require_directory(parent(&file))?;
        let copy = swap.stage(parent(&file))?.join(folder::HISTORY);
        let snapshot = Snapshot {
            original,
            copy: &copy,
            previous: None,
            reserve: 0,
            progress: self.progress,
        };
        let copied = snapshot.write_or_salvage().map_err(|trouble| {
            format!(
                "can't copy '{}' to '{}': {trouble}",
                original.display(),
                parent(&file).display()
            )
        })?;
        if source.has_unknown_loss || copied.salvaged.is_some() {
            self.stage_file(&with_suffix(&named, "-incomplete-restore"), b"", swap)?;
        }
        report.damage.extend(copied.damage(original));
        report.warnings.extend(copied.checked.warning());
        report.history = Some(copied.checked);

        for suffix in ["-wal", "-shm", "-journal", "-lock", "-salvaged", "-files"] {
            swap.set_aside(with_suffix(&file, suffix));
        }
        if let Ok(elsewhere) = folder_of(&named).read_link() {
            report.warnings.push(format!(
                "the photos are now beside the history file, and the previous ones stay in '{}'",
                elsewhere.display()
            ));
        }
        swap.set_aside(folder_of(&named));
        if folder_of(&copy).exists() {
            swap.replace(with_suffix(&file, "-files"), folder_of(&copy));
        }
        swap.replace(file, copy.clone());
        Ok(Some(copy))
    }

    /// Returns the retention of the restored server.
    fn stage_settings(
        &self,
        source: &Source,
        workshop: &Path,
        swap: &mut Swap,
        report: &mut Report,
    ) -> Result<Retentions, String> {
        let read = |file| {
            Settings::read(arguments(Some(file)), self.env)
                .map(|read| read.0)
                .map_err(|exit| exit.stderr)
        };
        let Some(config) = source.bundle.files.get(CONFIG) else {
            if self.current.history_file.is_none() || source.history.is_none() {
                return Err("the backup contains no settings: run mles setup, and then restore its messages".to_owned());
            }
            report.warnings.push(
                "the backup contains no settings, so the settings and keys are unchanged"
                    .to_owned(),
            );
            return Ok(Retentions::clone(
                &read(self.config_file)?.archive.retentions,
            ));
        };
        let mut plan = Plan::new(self, &source.bundle, config, report)?;
        if (self.env)("MLES_HISTORY_FILE").is_some_and(|value| !value.is_empty()) {
            plan.text.disable("history-file");
        } else if source.history.is_some() || plan.text.contains("history-file") {
            plan.set_path("history-file", &self.history_file());
        }
        let Plan {
            mut text, files, ..
        } = plan;
        let trial = workshop.join("mles.toml");
        folder::write(workshop, &trial, text.0.as_bytes())?;
        let restored = read(&trial)?;
        let website = restored.inventory.path("wwwroot").map(PathBuf::as_path);
        let sockets = restored
            .control
            .as_deref()
            .map(parent)
            .filter(|directory| !directory.starts_with("/run"));
        for (key, directory) in [("wwwroot", website), ("control", sockets)] {
            if let Some(missing) = directory.filter(|directory| !directory.exists()) {
                text.disable(key);
                report.warnings.push(format!(
                    "'{}' does not exist here, so the setting {key} is now a comment",
                    missing.display()
                ));
            }
        }
        for (name, content) in files {
            self.stage_file(&self.config_file.with_file_name(name), content, swap)?;
        }
        self.stage_file(self.config_file, text.0.as_bytes(), swap)?;
        Ok(Retentions::clone(&restored.archive.retentions))
    }

    fn stage_file(&self, path: &Path, content: &[u8], swap: &mut Swap) -> Result<(), String> {
        let stage = swap.stage(parent(path))?;
        let new = stage.join(path.file_name().unwrap_or_default());
        folder::write(&stage, &new, content)?;
        match self.owner.filter(|_| path.starts_with("/etc")) {
            // A service may read its settings, but not change them.
            Some(owner) => lchown(&new, None, Some(owner.group))
                .and_then(|()| fs::set_permissions(&new, Permissions::from_mode(0o640)))
                .map_err(at(&new))?,
            None => self.hand_over(&new)?,
        }
        let access = |path: &Path| {
            path.metadata()
                .map(|file| (file.uid(), file.gid(), file.mode()))
                .ok()
        };
        if access(path) != access(&new) || bundle::read(path).ok().as_deref() != Some(content) {
            swap.replace(path.to_owned(), new);
        }
        Ok(())
    }

    /// A folder such as `acme` is replaced as a whole.
    fn stage_data(&self, bundle: &Bundle, swap: &mut Swap) -> Result<(), String> {
        let stage = swap.stage(self.data_directory)?;
        let mut names = BTreeSet::new();
        for (path, content) in &bundle.files {
            if path.strip_prefix(DATA) == Some(record::IN_BACKUP) {
                // The server's own list of replicas is more recent.
                let file = record::path(&self.history_file());
                if !file.exists() {
                    self.stage_file(&file, content, swap)?;
                }
            } else if let Some(path) = path.strip_prefix(DATA) {
                folder::write(&stage, path, content)?;
                names.extend(Path::new(path).iter().next());
            }
        }
        for name in names {
            self.hand_over(&stage.join(name))?;
            swap.replace(self.data_directory.join(name), stage.join(name));
        }
        Ok(())
    }

    fn repeat_deletions(
        &self,
        source: &Source,
        history: &Path,
        retentions: &Retentions,
        report: &mut Report,
    ) -> Result<(), String> {
        (self.progress)(Progress::begin("Repeating deletions"));
        // The current settings don't name the history file if an option has named it, or if they are lost.
        let files = source
            .history_origin
            .iter()
            .cloned()
            .chain([self.history_file()]);
        let mut deletions = Vec::new();
        let mut used = revive::UsedIds::default();
        for file in BTreeSet::from_iter(files.flat_map(fs::canonicalize)) {
            if let Err(trouble) = redelete::read(&file, &mut deletions) {
                report.warnings.push(format!(
                    "messages that were deleted after the backup may be back, because '{}' is not fully readable: {trouble}",
                    file.display()
                ));
            }
            if self.revives_messages
                && let Err(trouble) = used.read(&file, &deletions)
            {
                report.warnings.push(format!(
                    "resuming clients may miss revived messages, because '{}' is not fully readable: {trouble}",
                    file.display()
                ));
            }
        }
        let revived = self
            .revives_messages
            .then(|| revive::apply(history, &deletions, used));
        let revived = revived.transpose().map_err(at(history))?;
        let repeated = redelete::apply(history, &deletions, retentions).map_err(at(history))?;
        report.notes.push(match (revived, repeated) {
            (Some(0), _) => "Revived nothing, because no message of this backup is known here as deleted. To undo a deletion, name a dated folder from before it. If a peer deletes messages after the start, repeat this restore.".to_owned(),
            (Some(count), _) => format!("Revived {count} of the backup's messages under new IDs, so that no peer deletes them again."),
            (None, 0) => "No later deletion is known here. If you have deleted messages since the backup, delete them again.".to_owned(),
            (None, _) => "The messages that were deleted after the backup stay deleted, unless you add --revive-messages.".to_owned(),
        });
        Ok(())
    }

    /// The directory of the history file may be on another disk, so a restore does not create it.
    fn require_directory(&self, directory: &Path) -> Result<(), String> {
        let user = self
            .owner
            .map_or(rustix::process::geteuid().as_raw(), |owner| owner.user);
        if directory
            .metadata()
            .is_ok_and(|found| user == 0 || found.uid() == user || found.mode() & 0o022 != 0)
        {
            return Ok(());
        }
        let directory = directory.display();
        Err(format!(
            "the server can't write its history file to '{directory}': mount that disk, and run 'sudo install -d -m 700 -o {user} {directory}'"
        ))
    }

    fn create_directory(&self, directory: &Path) -> Result<(), String> {
        let Some(first) = directory
            .ancestors()
            .take_while(|path| !path.exists())
            .last()
        else {
            return Ok(());
        };
        create_private_folder(directory).map_err(at(directory))?;
        if directory.starts_with("/etc") {
            return fs::set_permissions(directory, Permissions::from_mode(0o755))
                .map_err(at(directory));
        }
        self.hand_over(first)
    }

    /// Gives a new file, or a new folder with its files, to the server's user.
    fn hand_over(&self, path: &Path) -> Result<(), String> {
        let owner = self.owner.filter(|_| path.exists());
        owner.map_or(Ok(()), |owner| owner.take(path).map_err(at(path)))
    }
}

impl Owner {
    fn take(self, path: &Path) -> io::Result<()> {
        if path.symlink_metadata()?.is_dir() {
            for entry in fs::read_dir(path)? {
                self.take(&entry?.path())?;
            }
        }
        lchown(path, Some(self.user), Some(self.group))
    }
}
