//! The archive's part in looking after the file. No transaction may be open.

use super::Database;
use crate::history::base::health::Figures;
use crate::history::file::payload_file::{PayloadFile, Verdict};
use crate::history::file::payloads::FileId;
use crate::history::file::trouble::Trouble;

impl Database {
    pub(crate) fn measure_archive(&mut self) -> Result<Option<Figures>, Trouble> {
        let archive = self.archive.as_mut();
        archive
            .map(|archive| archive.measure(&self.connection))
            .transpose()
    }

    pub(crate) fn may_lack_payloads(&self) -> Result<bool, Trouble> {
        let archive = self.archive.as_ref();
        archive.map_or(Ok(false), |archive| {
            archive.may_lack_payloads(&self.connection)
        })
    }

    /// Gives the archive what only the window's table has. The backlog must be empty.
    pub(crate) fn adopt_window(&mut self) -> Result<(), Trouble> {
        self.begin()?;
        if let Some(archive) = &mut self.archive {
            archive.adopt_window(&self.connection)?;
            self.require_room()?;
        }
        self.commit()?;
        self.tidy()
    }

    pub(crate) fn has_space_for_payloads(&self) -> bool {
        let archive = self.archive.as_ref();
        archive.is_some_and(|archive| archive.files.has_space().unwrap_or(false))
    }

    /// Removes the files of these payloads, unless a row needs them after all.
    pub(crate) fn remove_payloads(&mut self, files: &[FileId]) -> Result<(), Trouble> {
        if let Some(archive) = &mut self.archive {
            files
                .iter()
                .try_for_each(|file| archive.files.retire(*file))?;
            archive.files.sync()?;
        }
        self.tidy()
    }

    /// Makes these payloads' rows agree with the files. Returns the number of newly lost payloads.
    pub(crate) fn review_payloads(
        &mut self,
        files: &[(PayloadFile, Verdict)],
    ) -> Result<u64, Trouble> {
        self.begin()?;
        let archive = self.archive.as_mut();
        let lost = archive.map_or(Ok(0), |archive| {
            archive.review_payloads(&self.connection, files)
        })?;
        self.commit()?;
        self.tidy()?;
        Ok(lost)
    }
}
