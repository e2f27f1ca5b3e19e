//! Files that tell the next run that this run has lost messages (spec: V2.5, V4.6). They are empty, so that a full disk
//! can still take them.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::time::Instant;

use mles_common::io::file::with_suffix;
use mles_sansio::history::{self, GeneralLoss};
use mles_sansio::{Name, NodeId};

use super::{Writer, opened};
use crate::Node;
use crate::history::base::location::loss_marks;
use crate::history::base::platform::Machine;

#[derive(Debug)]
pub(super) struct Marks {
    node: NodeId,
    /// The latest date that this run has seen. Lost messages may be later, even if the clock is not.
    pub(super) newest: u64,
    /// When this run started, and the clock's date at that time.
    start: (Instant, u64),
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
            newest: 0,
            start: (machine.now(), machine.unix()),
            own: with_suffix(path, &format!("-incomplete-{node}")),
            existing: Vec::new(),
            number: 0,
            machine: machine.clone(),
        }
    }

    /// Notes the dates that the node has restored.
    pub(super) fn follow(&mut self, node: &Node) {
        let losses = node.losses().map(|loss| loss.ts);
        self.newest = losses.fold(node.latest_date(), u64::max);
    }

    /// Notes the date of an entry. The time since the start limits it, so that a clock that jumps ahead cannot put a
    /// loss into the future, where no page would show it.
    pub(super) fn note_date(&mut self, now: Instant, date: u64) {
        let (started_at, start_date) = self.start;
        let steady_date = start_date + (now - started_at).as_micros() as u64;
        self.newest = self.newest.max(date.min(steady_date));
    }

    pub(super) fn exist(&self) -> bool {
        !self.existing.is_empty()
    }

    pub(super) fn set(&mut self) {
        if !self.own.exists() && File::create(&self.own).is_ok() {
            let _ = self.machine.sync_folder(&self.own.with_file_name(".")); // The disk is failing already.
            self.existing.retain(|mark| *mark != self.own);
            self.existing.push(self.own.clone());
        }
    }

    /// Returns whether earlier runs have left marks.
    pub(super) fn find(&mut self, path: &Path) -> bool {
        let known = self.existing.len();
        let marks = loss_marks(path).into_iter();
        self.existing.extend(marks.filter(|mark| *mark != self.own));
        self.existing.len() > known
    }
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
            ts: self.queue.machine.unix().max(self.marks.newest + 1),
        };

        self.pending.turn.has_unknown_hole = true;
        self.queue.expect_hole();
        self.pending
            .changes
            .add_loss(Name::default(), loss.origin, (loss.number, loss.ts));
        Some(history::Input::GeneralLoss(loss))
    }
}
