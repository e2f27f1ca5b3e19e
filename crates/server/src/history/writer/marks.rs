//! Empty files that tell the next run that this run has lost messages (spec: V4.6).

use std::fs::{self, File};
use std::path::PathBuf;

use super::{Writer, opened};
use crate::history::archive::files::incomplete_marks;
use crate::history::database::Trouble;

#[derive(Debug)]
pub(super) struct Marks {
    pub(super) own: PathBuf,
    /// The marks to remove when the archive has all messages, and the hole of earlier runs.
    pub(super) existing: Vec<PathBuf>,
}

impl Marks {
    pub(super) fn set(&mut self) {
        if !self.existing.contains(&self.own) && File::create(&self.own).is_ok() {
            self.existing.push(self.own.clone());
        }
    }
}

impl Writer {
    /// Marks the archive as incomplete while the end of the process would lose messages without a trace.
    pub(super) fn update_marks(&mut self) {
        let is_current = self.policy.is_complete() && !self.pending.turn.has_unknown_hole;
        if !self.marks.existing.is_empty() && is_current && self.queue.is_saved() {
            for mark in self.marks.existing.drain(..) {
                let _ = fs::remove_file(mark); // Otherwise the next start reports a hole.
            }
        } else if !self.policy.is_complete() && !self.queue.is_saved() {
            self.marks.set();
        }
    }

    /// Opens the archive of a file that was just opened, and records what an earlier run could not store.
    pub(super) fn open_archive(&mut self) -> Result<(), Trouble> {
        let database = opened(&mut self.database)?;
        database.open_archive(&self.settings, &self.readers)?;
        let is_replacement = std::mem::take(&mut database.is_replacement);
        if self.settings.retentions.keeps_nothing() {
            return Ok(());
        }
        if database.is_new() {
            self.missed_kept.get_or_insert_default();
        }
        let mut marks = incomplete_marks(&self.path)?;
        marks.retain(|mark| !self.marks.existing.contains(mark));
        self.pending.turn.has_unknown_hole |= !marks.is_empty() || is_replacement;
        self.marks.existing.extend(marks);
        Ok(())
    }
}
