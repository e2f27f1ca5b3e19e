//! Passes a peer's copies and imported lines to the archive.

use std::collections::BTreeMap;

use mles_sansio::history::HoleKind;
use mles_sansio::unstable::{Copies, Merge};
use mles_sansio::{Name, NodeId};

use super::Database;
use crate::history::file::archive::import::{Counts, Importer};
use crate::history::file::archive::write::Omissions;
use crate::history::file::tables::deletions;
use crate::history::file::trouble::Trouble;

impl Database {
    /// `None` if the file has no archive, or the archive has no room.
    pub(crate) fn merge(&mut self, copies: Copies) -> Result<Option<Merge>, Trouble> {
        let Some(archive) = &mut self.archive else {
            return Ok(None);
        };
        let Some(merge) = archive.merge(&self.connection, copies)? else {
            return Ok(None);
        };
        deletions::record_losses(&self.connection, &skipped_by(&merge))?;
        let expired = archive.keep_up(&self.connection, 2 * merge.messages.len() + 1)?;
        deletions::remove_expired(&self.connection, &expired)?;
        if !merge.messages.is_empty() {
            self.require_room()?;
        }
        Ok(Some(merge))
    }

    /// Runs a transaction of its own, which is rolled back unless `add_lines` returns true.
    pub(crate) fn import(
        &mut self,
        has_peers: bool,
        add_lines: impl FnOnce(&mut Importer<'_, '_>) -> Result<bool, Trouble>,
    ) -> Result<Counts, Trouble> {
        let import = || {
            self.begin()?;
            let archive = self.archive.as_mut().expect("the settings keep a channel");
            let mut is_complete = false;
            let counts = archive.import(&self.connection, has_peers, |importer| {
                add_lines(importer).map(|result| is_complete = result)
            })?;

            if is_complete {
                self.require_room()?;
                self.commit()?;
                self.sync()?;
            }
            Ok(counts)
        };
        let counts = import();
        self.roll_back(); // It also puts the payload files in their places.
        counts
    }

    pub(crate) fn take_omissions(&mut self) -> Omissions {
        self.archive
            .as_mut()
            .map(|archive| std::mem::take(&mut archive.omissions))
            .unwrap_or_default()
    }
}

/// The expired messages before the copies. After a restart, the window gets the copies, and must know what it lacks.
fn skipped_by(merge: &Merge) -> BTreeMap<(Name, NodeId), (u64, u64)> {
    let expired = merge
        .holes
        .iter()
        .filter(|(kind, _)| *kind == HoleKind::Expired);
    let losses = expired.filter_map(|(_, end)| {
        let copy = merge
            .messages
            .iter()
            .find(|copy| copy.record.id().server == end.id.server)?;
        Some((
            (merge.channel.clone(), copy.record.origin),
            (end.id.number, end.ts),
        ))
    });
    losses.collect()
}
