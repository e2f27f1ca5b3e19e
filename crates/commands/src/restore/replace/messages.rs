//! Stages the history file of a backup, and carries the later deletions over to it.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use mles_common::io::file::with_suffix;
use mles_sansio::history::Retentions;
use mles_server::backup::folder;
use mles_server::base::user::User;
use mles_server::history::base::location;
use mles_server::history::base::location::folder_of;
use mles_server::history::base::progress::Progress;
use mles_server::history::contents::snapshot::Snapshot;
use mles_server::history::contents::{compare, redelete, revive};
use mles_server::replicas::bundle::at;

use super::source::{Source, import};
use super::swap::{Role, Swap, parent};
use super::{Report, Restore, require_directory, stage_file};

impl Restore<'_> {
    /// Returns the new history file.
    pub(super) fn stage_history(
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
        if file
            .canonicalize()
            .is_ok_and(|file| Some(file) == original.canonicalize().ok())
        {
            return Err(at(parent(original))(
                "this is the server's own directory, and not a backup",
            ));
        }
        require_directory(parent(&file))?;
        let copy = swap
            .stage(Role::Owner, parent(&file))?
            .join(folder::HISTORY);
        let failed = |why: &dyn std::fmt::Display| {
            format!(
                "can't copy '{}' to '{}': {why}",
                original.display(),
                parent(&file).display()
            )
        };

        (self.progress)(Progress::begin("Copying messages, photos and files"));
        // Only a user who reads the backup itself may be led to the target of a link.
        let real = if User::current() == User::CALLER {
            location::target(original)
        } else {
            original.clone()
        };
        for suffix in ["", "-wal", "-lock", "-files"] {
            import(&with_suffix(&real, suffix), &with_suffix(&copy, suffix), 2)
                .map_err(|error| failed(&error))?;
        }
        let hash = folder::hash_file(&copy).map_err(|error| failed(&error))?;
        let is_altered = source
            .history_hash
            .as_ref()
            .is_some_and(|expected| *expected != hash);
        if is_altered {
            report.damage.push(at(original)("it is altered"));
            self.refuse_damage(report)?;
        }

        let copied = Snapshot::adopt(&copy, self.progress).map_err(|trouble| failed(&trouble))?;
        if source.has_unknown_loss || is_altered || copied.salvaged.is_some() {
            stage_file(&with_suffix(&named, "-incomplete-restore"), b"", swap)?;
        }
        report.damage.extend(copied.damage(original));
        report.warnings.extend(copied.checked.warning());
        report.history = Some(copied.checked);

        for suffix in ["-wal", "-shm", "-journal", "-lock", "-salvaged", "-files"] {
            swap.set_aside(Role::Owner, with_suffix(&file, suffix));
        }
        if let Ok(elsewhere) = folder_of(&named).read_link() {
            report.warnings.push(format!(
                "the photos are now beside the history file, and the previous ones stay in '{}'",
                elsewhere.display()
            ));
        }
        swap.set_aside(Role::Owner, folder_of(&named));
        if folder_of(&copy).exists() {
            swap.replace(Role::Owner, with_suffix(&file, "-files"), folder_of(&copy));
        }
        swap.replace(Role::Owner, file, copy.clone());
        Ok(Some(copy))
    }

    pub(super) fn repeat_deletions(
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

    /// A replica or a former main server may have the only copy of some messages.
    pub(super) fn warn_of_other_messages(
        &self,
        restored: &Path,
        swap: &mut Swap,
        report: &mut Report,
    ) {
        let file = self.history_file();
        if let Ok(count @ 1..) = compare::count_lacking(&file, restored) {
            let aside = parent(swap.set_aside(Role::Owner, location::target(&file))).display();
            report.warnings.push(format!(
                "this machine had messages that the backup lacks ({count}). They stay in '{aside}', where mles history \
                 can export them. To return to those messages, restore that folder."
            ));
        }
    }
}
