//! Files that tell the next run that this run has lost messages (spec: V2.5, V4.6). They are empty, so that a full disk
//! can still take them. A server locks its own mark, because two servers overlap in a rolling update.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use mles_common::io::file::with_suffix;
use mles_sansio::history::{self, Loss};
use mles_sansio::{Name, NodeId};
use rustix::fs::{FlockOperation, flock};
use rustix::io::Errno;

use super::{Writer, opened};
use crate::Node;
use crate::history::base::location::loss_marks;
use crate::history::base::losses;
use crate::history::base::platform::Machine;
use crate::history::file::trouble::Trouble;

/// The least time between two searches for the marks of servers that have ended meanwhile.
const SEARCH_INTERVAL: Duration = Duration::from_secs(1);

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
    /// The marks that are recorded, but could not be removed. The next start reports a gap for them.
    stuck: Vec<PathBuf>,
    /// Holds the lock on this run's mark.
    pub(super) lock: Option<File>,
    next_search: Option<Instant>,
    /// The number of the loss that stands for the marks and for damage. Readers are told again when it rises.
    number: u64,
}

impl Marks {
    pub(super) fn new(path: &Path, node: &Node, machine: &Machine) -> Self {
        let dates = node
            .losses()
            .map(|loss| loss.ts)
            .chain([node.latest_date()]);
        let (newest, node) = (dates.max().unwrap_or(0), node.uid());
        Self {
            node,
            newest,
            start: (machine.now(), machine.unix()),
            own: with_suffix(path, &format!("-incomplete-{node}")),
            existing: Vec::new(),
            stuck: Vec::new(),
            lock: None,
            next_search: None,
            number: 0,
        }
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
        // Another server may have removed the mark before it was locked.
        if (self.lock.is_none() || !self.own.exists())
            && let Ok(file) = File::create(&self.own)
        {
            // Without the lock, another server may report a needless gap.
            let _ = flock(&file, FlockOperation::NonBlockingLockExclusive);
            self.lock = Some(file);
            self.existing.retain(|mark| *mark != self.own);
            self.existing.push(self.own.clone());
        }
    }

    /// Returns whether there are marks of ended runs that this run has not seen.
    fn find(&mut self, path: &Path) -> bool {
        let known = self.existing.len();
        for mark in loss_marks(path) {
            if !self.existing.contains(&mark) && !self.stuck.contains(&mark) && !is_locked(&mark) {
                self.existing.push(mark);
            }
        }
        self.existing.len() > known
    }
}

/// Whether the server that has left a mark still runs, and so may yet store its messages.
fn is_locked(mark: &Path) -> bool {
    File::open(mark).is_ok_and(|file| {
        // On SMB it is `ACCESS`.
        let locked = flock(file, FlockOperation::NonBlockingLockShared);
        matches!(locked, Err(Errno::WOULDBLOCK | Errno::ACCESS))
    })
}

impl Writer {
    /// Records the loss of a server that has ended without having got the file. No timer calls this, because an idle
    /// writer should not wake up.
    pub(super) fn search_marks(&mut self, now: Instant) {
        if self.marks.next_search > Some(now) {
            return;
        }
        self.marks.next_search = Some(now + SEARCH_INTERVAL);
        if let Some(loss) = self.inherit_loss() {
            self.queue.inbox.send(loss);
            drop(self.queue.commit(None));
        }
    }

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
            self.marks.lock = None;
            for mark in self.marks.existing.drain(..) {
                if fs::remove_file(&mark).is_err() && mark.exists() {
                    self.marks.stuck.push(mark);
                }
            }
        } else if !self.policy.is_complete() && self.queue.has_unsaved() {
            self.marks.set();
        }
    }

    /// If another run or a damaged file has lost messages, the next commit records that. Returns the same news for the node.
    pub(super) fn inherit_loss(&mut self) -> Option<history::Input> {
        let has_unknown_loss = std::mem::take(&mut self.care.has_unknown_loss);
        let has_new_marks = self.marks.find(&self.path);
        if !has_new_marks && !has_unknown_loss {
            return None;
        }
        // Until the file has recorded a loss, each attempt to open the file reports the same damage again.
        let is_new = has_new_marks || !self.pending.turn.has_unknown_hole;
        self.marks.number = (self.marks.number + u64::from(is_new)).max(1);
        // No node has this origin, so no client covers the loss.
        let loss = Loss::new(
            Name::default(),
            NodeId(!self.marks.node.0),
            self.marks.number,
            self.queue.machine.unix().max(self.marks.newest + 1),
        );
        self.pending.turn.has_unknown_hole = true;
        self.queue.expect_hole();
        self.pending
            .changes
            .add_loss(loss.channel.clone(), loss.origin, (loss.seq, loss.ts));
        Some(losses::to_input(loss))
    }

    /// Opens the archive if necessary, and measures it.
    pub(super) fn open_archive(&mut self) -> Result<(), Trouble> {
        let database = opened(&mut self.database)?;
        database.unstored_stamps.clone_from(&self.first_stamps);
        // The archive of a new file lacks the messages that the node already holds. Note that only
        // once, because `missed_kept` keeps a comparison from removing displaced rows.
        let opens_new_file = database.is_new() && !database.has_opened_archive();
        database.open_archive(&self.settings, &self.readers)?;
        if opens_new_file && !self.settings.retentions.keeps_nothing() {
            self.missed_kept.get_or_insert_default();
        }
        match self.measure(self.queue.machine.now()) {
            // The file may still take messages.
            Err(damage @ Trouble::Damaged(_)) => self.readers.findings.note(Some(&damage)),
            measured => measured?,
        }
        Ok(())
    }
}
