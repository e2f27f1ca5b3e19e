//! What a restore means for an invited replica, and for a main server that has such replicas.

use std::collections::BTreeMap;
use std::path::Path;

use super::swap::Swap;
use super::{Report, Restore};
use crate::backup::bundle::{Bundle, CONFIG, DATA};
use crate::history::contents;
use crate::invited::copy::{self, Version};
use crate::invited::follower::Access;
use crate::invited::receipts;

impl Restore<'_> {
    pub(super) fn stage_replication(
        &self,
        backup: &mut Bundle,
        swap: &mut Swap,
        report: &mut Report,
    ) -> Result<(), String> {
        if !backup.files.contains_key(CONFIG) {
            return Ok(());
        }
        if let Some(history_file) = self.current.history_of_invited_replica() {
            self.refuse_other_settings(backup, history_file)?;
            if let Some(invitation) = self.current.path("replica-invitation") {
                swap.set_aside(invitation.clone());
            }
            swap.set_aside(copy::path(history_file));
            swap.set_aside(Access::path(history_file));
            report.notes.push(
                "This replica is now the main server, so point the main server's address to this machine. It is still \
                 listed as a replica, until you run 'mles replica remove' with its name."
                    .to_owned(),
            );
        }
        let receipts = self.data_directory.join(receipts::FILE);
        if receipts.exists() && self.may_overwrite_copies() {
            backup.files.remove(&format!("{DATA}{}", receipts::FILE));
        } else {
            swap.set_aside(receipts);
        }
        Ok(())
    }

    /// An intact main server keeps its keys and sets its other files aside, so no replica has the only copy of them.
    fn may_overwrite_copies(&self) -> bool {
        !self.revives_keys
            && self.current.path("replicas").is_some()
            && copy::collect(self.current).is_ok()
    }

    /// The replica's copy knows of the revocations since the backup.
    fn refuse_other_settings(&self, backup: &Bundle, history_file: &Path) -> Result<(), String> {
        let differs = |copy| Version::of(&copy).settings != Version::of(backup).settings;
        if !self.revives_keys && copy::read(history_file).is_ok_and(differs) {
            return Err("this replica's copy of the settings and keys differs from the backup: run 'mles backup' here and \
                 restore the new backup, or add --revive-keys".to_owned());
        }
        Ok(())
    }

    /// After a takeover, no other server returns the messages that the backup lacks.
    pub(super) fn newer_messages_warning(&self, restored: &Path) -> Option<String> {
        let own = contents::channels(self.current.history_of_invited_replica()?).ok()?;
        let restored = contents::channels(restored).ok()?;
        let restored = BTreeMap::from_iter(restored.iter().map(|channel| (&channel.name, channel)));
        let has_more = own.iter().any(|own| {
            restored
                .get(&own.name)
                .is_none_or(|saved| saved.latest < own.latest || saved.messages < own.messages)
        });
        has_more.then(|| {
            "this replica had messages that the backup lacks: to keep them, run 'mles restore' again with the \
             before-restore folder that contains the previous history file, before you start the server".to_owned()
        })
    }
}
