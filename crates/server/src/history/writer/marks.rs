//! Files that tell the next run that this run has lost messages (spec: V2.5, V4.6). They are empty, so that a full disk
//! can still take them. A mark's modification time is the position that its run had reached.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Instant, UNIX_EPOCH};

use mles_common::io::file::with_suffix;
use mles_sansio::history::{self, GeneralLoss};
use mles_sansio::unstable::TimeNote;
use mles_sansio::{Name, NodeId};

use super::{Writer, opened};
use crate::history::base::location::{loss_marks, write_mark};
use crate::history::base::platform::Machine;
use crate::history::file::tables::running;
use crate::history::file::trouble::Trouble;

#[derive(Debug)]
pub(super) struct Marks {
    node: NodeId,
    /// The highest position that is known, and when it was. The clock can be far behind it.
    newest: (u64, Instant),
    /// The counter at a start without the whole file, until the file is readable.
    pub(super) unchecked_start: Option<u64>,
    pub(super) own: PathBuf,
    /// The marks to remove when the file contains all messages, and the loss of earlier runs.
    existing: Vec<PathBuf>,
    /// The number of the loss that stands for the marks and for damage. Readers are told again when it rises.
    number: u64,
    machine: Machine,
}

impl Marks {
    pub(super) fn new(path: &Path, node: NodeId, machine: &Machine) -> Self {
        Self {
            node,
            newest: (0, machine.now()),
            unchecked_start: None,
            own: with_suffix(path, &format!("-incomplete-{node}")),
            existing: Vec::new(),
            number: 0,
            machine: machine.clone(),
        }
    }

    pub(super) fn exist(&self) -> bool {
        !self.existing.is_empty()
    }

    /// How far the node's counter has got at least, because it advances with the running time.
    fn counter(&self) -> u64 {
        let (position, at) = self.newest;
        position + (self.machine.now() - at).as_micros() as u64
    }

    pub(super) fn raise(&mut self, position: u64) {
        if position > self.counter() {
            self.newest = (position, self.machine.now());
        }
    }

    pub(super) fn set(&mut self) {
        let is_new = !self.own.exists();
        if write_mark(&self.own, self.counter()).is_ok() && is_new {
            let _ = self.machine.sync_folder(&self.own.with_file_name(".")); // The disk is failing already.
            self.existing.retain(|mark| *mark != self.own);
            self.existing.push(self.own.clone());
        }
    }

    /// Returns whether earlier runs have left marks.
    pub(super) fn find(&mut self, path: &Path) -> bool {
        let mut marks = loss_marks(path);
        marks.retain(|mark| *mark != self.own);

        let positions = marks.iter().filter_map(|mark| position_of(mark));
        if let Some(position) = positions
            .filter(|position| *position < TimeNote::LATEST)
            .max()
        {
            // Unless the counter is far ahead, the clock covers the time since the mark's last update.
            let is_ahead = position > self.machine.unix() + MARK_LAG;
            self.raise(position + if is_ahead { MARK_LAG } else { 0 });
        }

        let has_marks = !marks.is_empty();
        self.existing.append(&mut marks);
        has_marks
    }
}

/// A failing writer updates its mark at each attempt, so the mark lags by less than this, in microseconds.
const MARK_LAG: u64 = 90_000_000;

fn position_of(mark: &Path) -> Option<u64> {
    let modified = fs::metadata(mark).ok()?.modified().ok()?;
    modified
        .duration_since(UNIX_EPOCH)
        .ok()?
        .as_micros()
        .try_into()
        .ok()
}

impl Writer {
    /// Keeps this run's mark in place while the end of the process would lose messages without a trace.
    pub(super) fn update_marks(&mut self) {
        let is_current = self.policy.is_complete() && !self.pending.turn.has_unknown_hole;
        if !self.marks.existing.is_empty() && is_current && self.queue.is_saved() {
            // The record of the loss must survive a power cut before its mark goes.
            if opened(&mut self.database)
                .and_then(|database| database.sync())
                .is_err()
            {
                return;
            }
            for mark in self.marks.existing.drain(..) {
                let _ = fs::remove_file(mark); // The next start reports a gap for a mark that stays.
            }
        } else if !self.policy.is_complete() && self.queue.has_unsaved() {
            self.marks.set();
        }
    }

    /// After a wrong clock, a file that the start could not read may contain higher positions than this run has given.
    /// A client that resumes at those positions would skip this run's messages, so that client needs a gap notice.
    pub(super) fn report_low_positions(&mut self) -> Result<(), Trouble> {
        let Some(first) = self.marks.unchecked_start else {
            return Ok(());
        };
        let highest = running::highest_message(opened(&mut self.database)?.connection())?;
        self.marks.unchecked_start = None;
        if highest > first {
            self.marks.raise(highest);
            self.care.has_unknown_loss = true;
            if let Some(loss) = self.take_unknown_loss() {
                self.queue.inbox.send(loss);
            }
        }
        Ok(())
    }

    /// If an earlier run or a damaged file has lost messages, the next commit records that. Returns the same news for the node.
    pub(super) fn take_unknown_loss(&mut self) -> Option<history::Input> {
        if !std::mem::take(&mut self.care.has_unknown_loss) {
            return None;
        }
        // Until the file has recorded a loss, each attempt to open the file reports the same damage again.
        let is_new = !self.pending.turn.has_unknown_hole;
        self.marks.number = (self.marks.number + u64::from(is_new)).max(1);
        let loss = GeneralLoss {
            // No node has this origin, so no client covers the loss.
            origin: NodeId(!self.marks.node.0),
            number: self.marks.number,
            ts: self.queue.machine.unix().max(self.marks.counter() + 1),
        };

        self.pending.turn.has_unknown_hole = true;
        self.queue.expect_hole();
        self.pending
            .changes
            .add_loss(Name::default(), loss.origin, (loss.number, loss.ts));
        Some(history::Input::GeneralLoss(loss))
    }
}
