//! Passes a peer's copies to the archive.

use std::collections::BTreeMap;

use mles_sansio::history::{Archived, Copies, Merge};
use mles_sansio::{Name, NodeId};

use super::{Database, Trouble, deletions};
use crate::history::archive::Omissions;
use crate::history::queue::Changes;

impl Database {
    /// `None` if the file has no archive.
    pub(crate) fn merge(&mut self, copies: Copies) -> Result<Option<Merge>, Trouble> {
        let Some(archive) = &mut self.archive else {
            return Ok(None);
        };
        let merge = archive.merge(&self.connection, copies)?;
        deletions::record_losses(&self.connection, &newest_copies(&merge))?;
        let expired = archive.keep_up(&self.connection, 2 * merge.messages.len() + 1)?;
        deletions::remove_expired(&self.connection, &expired)?;
        Ok(Some(merge))
    }

    pub(crate) fn take_omissions(&mut self) -> Omissions {
        self.archive
            .as_mut()
            .map(|archive| std::mem::take(&mut archive.omissions))
            .unwrap_or_default()
    }
}

/// The newest copy of each origin. The window's table lacks the copies, and the next run must know that (V9.8).
fn newest_copies(merge: &Merge) -> BTreeMap<(Name, NodeId), (u64, u64)> {
    let mut changes = Changes::default();
    for Archived { record, .. } in &merge.messages {
        changes.add_loss(
            merge.channel.clone(),
            record.origin,
            (record.seq, record.ts),
        );
    }
    changes.losses
}
