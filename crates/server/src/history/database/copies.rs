//! Passes a peer's copies to the archive.

use mles_sansio::history::{Copies, Merge};

use super::{Database, Trouble, deletions};
use crate::history::archive::Omissions;

impl Database {
    /// `None` if the file has no archive.
    pub(crate) fn merge(&mut self, copies: Copies) -> Result<Option<Merge>, Trouble> {
        let Some(archive) = &mut self.archive else {
            return Ok(None);
        };
        let merge = archive.merge(&self.connection, copies)?;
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
