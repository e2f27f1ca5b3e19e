//! Executes the operations that the `Policy` chooses.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::SyncSender;
use std::time::Instant;

use mles_common::io::thread::lock;
use mles_sansio::Config;
use mles_sansio::history::Input;
use mles_sansio::unstable::Copies;

use crate::history::base::changes::{Changes, Missed, Stored, Turn};
use crate::history::base::claim::Owner;
use crate::history::base::counters::HistoryFile;
use crate::history::base::health::WriteError;
use crate::history::config::ArchiveSettings;
use crate::history::file::database::Database;
use crate::history::file::pool::ReadPool;
use crate::history::file::tables::requests;
use crate::history::file::trouble::Trouble;
use crate::history::queue::backlog::{MISSED_MAX, WriterState};
use crate::history::queue::waiter::{CopyReport, Waiter};
use crate::history::queue::{Queue, Waiting};
use care::Care;
use complete::{Comparison, Displaced};
use marks::Marks;
use policy::{Operation, Policy};

mod care;
mod complete;
mod deferral;
mod full_disk;
mod log;
mod marks;
mod opening;
mod policy;
mod repair;
pub(super) mod restore;
pub(super) mod start;

/// The only user of the history file that writes to it.
#[derive(Debug)]
pub struct Writer {
    path: PathBuf,
    owner: Owner,
    /// The device and inode number of the file that the node has read, or that began empty in this run.
    known_file: Option<(u64, u64)>,
    settings: ArchiveSettings,
    /// The node's settings.
    config: Config,
    /// `None` while the file can't be opened.
    database: Option<Database>,
    readers: Arc<ReadPool>,
    queue: Arc<Queue>,
    counters: Arc<HistoryFile>,
    policy: Policy,
    pending: Pending,
    comparison: Comparison,
    displaced: Displaced,
    deferral: deferral::Deferral,
    marks: Marks,
    care: Care,
    /// The number of messages that could not be written at first.
    delayed: u64,
    /// Present if the window's table may have messages that the archive has missed. It lists those that are known.
    missed_kept: Option<Vec<Missed>>,
    /// Bytes of the write-ahead log above which the writer waits until it is copied.
    log_limit: u64,
    /// The node's stamps at its start. They show the next run that this one has used the file.
    first_stamps: Option<String>,
    /// Whether the file may have lost something in this run. The node may have ended before it learned of that.
    has_failed: bool,
}

/// What the writer has taken from the queue since its last commit.
#[derive(Debug, Default)]
struct Pending {
    new: Vec<Stored>,
    /// A file that has failed gets these two when it is repaired.
    changes: Changes,
    turn: Turn,
    waiters: Vec<Waiter>,
    copies: Vec<(Box<Copies>, CopyReport)>,
    vacuums: Vec<SyncSender<Result<(), String>>>,
}

/// When the writer needs its next step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Next {
    /// At once.
    Now,
    /// When the queue changes, or at this time.
    Wait(Option<Instant>),
    /// It has ended, and has closed the file.
    Never,
}

impl Writer {
    /// Executes one operation.
    pub fn step(&mut self, now: Instant) -> Next {
        let next_care = self.take_care(now).unwrap_or_else(|trouble| {
            self.fail(trouble);
            Some(now)
        });
        match self.operate(now) {
            Next::Wait(until) => Next::Wait(until.into_iter().chain(next_care).min()),
            next @ (Next::Now | Next::Never) => next,
        }
    }

    fn operate(&mut self, now: Instant) -> Next {
        let database = self.database.as_ref();
        let next_removal = database.and_then(|database| database.next_upkeep(now));
        let next_upkeep = match self.policy.is_complete() {
            true => [
                next_removal,
                self.deferral.deadline,
                self.displaced.due_at(),
            ]
            .into_iter()
            .flatten()
            .min(),
            false => next_removal.filter(|_| self.queue.accepts_deletions()),
        };
        let result = match self.policy.next(now, next_upkeep, || self.queue.is_saved()) {
            Operation::Take { not_before, until } => return self.take(now, not_before, until),
            Operation::Commit => self.write(now, next_upkeep.is_some_and(|at| at <= now)),
            Operation::BeginComparison => self.begin_comparison(),
            Operation::Compare { not_before } => {
                match self.queue.take(now, not_before, None, false) {
                    Ok(taken) => self.compare(now, taken),
                    Err(wake_at) => return Next::Wait(wake_at),
                }
            }
            Operation::Sync { copies } => self.sync(now, copies),
            Operation::End => {
                if !self.policy.is_complete() {
                    tracing::warn!(
                        "--history-file: '{}' lacks the latest messages",
                        self.path.display()
                    );
                } else if let Err(trouble) = self.record_end() {
                    tracing::debug!("--history-file: can't record the clean stop: {trouble}");
                }
                return self.end();
            }
        };
        match result {
            Ok(()) => {}
            Err(Trouble::Foreign(why)) => {
                self.refuse(&why);
                return self.end();
            }
            Err(trouble) => {
                self.fail(trouble);
                self.answer_requests();
            }
        }
        Next::Now
    }

    /// Without this record, the next run gives a gap notice to every feed that resumes (Z3.6).
    fn record_end(&mut self) -> Result<(), Trouble> {
        let Some(state) = lock(&self.queue.last_stamps).take() else {
            return Ok(());
        };
        let database = opened(&mut self.database)?;
        database.unstored_stamps = None;
        database.begin()?;
        database.note_running_time()?;
        database.record_stamps(&state, !self.has_failed)?;
        database.commit()
    }

    fn end(&mut self) -> Next {
        // SQLite would ignore a sync that fails while it closes the file.
        if let Some(Err(trouble)) = self
            .database
            .as_mut()
            .map(|database| database.flusher.finish())
        {
            tracing::warn!(
                "--history-file: can't write to '{}': {trouble}",
                self.path.display()
            );
        }
        (self.database, self.care.standby, self.pending) = Default::default();
        self.care.read_only = None;
        self.owner = Owner::default();
        self.counters.set_open(false);
        self.queue.end();
        Next::Never
    }

    fn take(&mut self, now: Instant, not_before: Instant, until: Option<Instant>) -> Next {
        let is_complete = self.policy.is_complete();
        let mut taken = match self.queue.take(now, not_before, until, is_complete) {
            Ok(taken) => taken,
            Err(wake_at) => return Next::Wait(wake_at),
        };
        if taken.oldest.is_some() {
            self.counters.set_waiting(taken.oldest);
        }
        self.keep(&mut taken);
        self.policy.took(now, taken.is_closed);
        if !is_complete {
            self.discard(&taken.new);
            self.answer_requests();
            return Next::Now;
        }
        let mut turn = taken.turn;
        if self.deferral.deadline.is_some() {
            self.pending.turn.messages.append(&mut turn.messages);
            turn.messages = std::mem::take(&mut self.pending.turn.messages);
        }
        turn.has_unknown_hole |= self.pending.turn.has_unknown_hole;
        if turn.has_hole() {
            let known = self.missed_kept.get_or_insert_default();
            let room = MISSED_MAX.saturating_sub(known.len());
            known.extend(turn.missed.iter().take(room).cloned());
        }
        (self.pending.new, self.pending.turn) = (taken.new, turn);
        Next::Now
    }

    /// The file can't take these entries. Its repair adds those that the window still has.
    fn discard(&mut self, entries: &[Stored]) {
        self.delayed += entries.len() as u64;
        let is_large = |it: &Stored| self.config.history_evicts_early(&it.channel, &it.record);
        self.displaced.may_exist |= entries.iter().any(is_large);
    }

    /// Takes what has to outlive a failed transaction.
    fn keep(&mut self, taken: &mut Waiting) {
        self.settings.is_closed |= taken.changes.closes_file;
        let positions = taken.new.iter().map(|stored| stored.record.ts);
        self.marks.raise(positions.max().unwrap_or(0));
        self.pending
            .changes
            .append(std::mem::take(&mut taken.changes));
        self.displaced.may_exist |= taken.has_skipped_large;
        self.pending.waiters.append(&mut taken.waiters);
        self.pending.vacuums.append(&mut taken.vacuums);
    }

    /// Commits what the writer has taken.
    fn write(&mut self, now: Instant, needs_upkeep: bool) -> Result<(), Trouble> {
        let defers = !needs_upkeep && self.may_defer(now);
        let Pending {
            new, changes, turn, ..
        } = &mut self.pending;
        let has_turn = !turn.messages.is_empty() && !defers || turn.has_hole();
        if !new.is_empty() || !changes.is_empty() || has_turn || needs_upkeep {
            let database = opened(&mut self.database)?;
            database.begin()?;
            database.make_room(new)?;
            new.retain(|stored| !database.is_forgotten(stored));
            database.insert(new)?;
            match defers {
                true => self.commit_deferred(now)?,
                false => self.commit()?,
            }
        }
        if let Some(missed) = &self.missed_kept
            && self.queue.is_saved()
        {
            let database = opened(&mut self.database)?;
            database.begin()?;
            database.fill_holes(missed)?;
            self.commit()?;
            self.missed_kept = None;
            // Holes may end earlier now, and a comparison that is under way has asked about the old ends.
            self.queue.inbox.send(Input::Repair); // V9.3
        }
        let is_large = opened(&mut self.database)?.is_large();
        self.succeed(is_large || self.displaced.due_at().is_some_and(|at| at <= now))
    }

    /// Adds the turn and the changes to the transaction, and commits it.
    fn commit(&mut self) -> Result<(), Trouble> {
        let database = opened(&mut self.database)?;
        requests::record(database.connection(), &self.pending.changes.requests)?;
        database.apply(&self.pending.turn, &self.pending.changes)?;
        database.commit()?;
        self.care.has_changed = self.counters.health().archive.is_some();
        (self.pending.new, self.pending.changes) = Default::default();
        let turn = std::mem::take(&mut self.pending.turn);
        if turn.has_hole() && !self.settings.retentions.keeps_nothing() {
            tracing::warn!(
                "--keep: the archive lacks some messages, because the disk has failed or was too slow; clients that \
                 ask for them get a gap notice"
            );
        }
        self.end_deferral();
        self.queue.finish_turn(turn.cost);
        self.report_omissions(turn.has_hole());
        self.policy.committed(self.queue.machine.now());
        Ok(())
    }

    /// The file is complete, and no transaction is open.
    fn succeed(&mut self, is_large: bool) -> Result<(), Trouble> {
        self.policy.succeeded(is_large);
        self.signal_waiters()?;
        self.counters.set_waiting(None);
        self.store_copies()?;
        opened(&mut self.database)?.tidy()?;
        let log = self.answer_requests();
        self.limit_log(log)
    }

    /// Call it after a failure, or after the waiters of a commit have their answers. Returns the size of the write-ahead log.
    fn answer_requests(&mut self) -> u64 {
        if !self.policy.is_complete() {
            self.update_marks();
        }
        if self.queue.accepts_deletions()
            && self.policy.is_idle()
            && let Err(trouble) = self.delete_only()
        {
            self.fail(trouble);
            self.queue.accept_deletions(None);
        }
        self.pending.waiters.clear();
        if !self.pending.vacuums.is_empty() {
            let result = self.vacuum();
            for reply in self.pending.vacuums.drain(..) {
                let _ = reply.try_send(result.clone()); // It may have given up.
            }
        }
        self.update_marks();
        let [file, log] = self.database.as_ref().map_or([0; 2], Database::sizes);
        self.counters.set(file + log, self.delayed);
        log
    }

    /// Answers all waiters. Those who confirm something share one sync, and readers don't wait for it.
    fn signal_waiters(&mut self) -> Result<(), Trouble> {
        let waiters = std::mem::take(&mut self.pending.waiters);
        let Some(database) = self.database.as_mut().filter(|_| self.policy.is_complete()) else {
            return Ok(());
        };
        let (confirming, others): (Vec<_>, _) = waiters.into_iter().partition(Waiter::needs_sync);
        for waiters in [others, confirming] {
            if waiters.first().is_some_and(Waiter::needs_sync) {
                database.sync()?;
                self.queue.finish_group();
            }
            for waiter in waiters {
                match waiter {
                    // It may have given up.
                    Waiter::Thread(signal)
                    | Waiter::Publisher(signal)
                    | Waiter::Changes(signal) => _ = signal.try_send(()),
                    Waiter::Session(mut report) => {
                        report.last_stored = database.last_stored(&report.commit)
                    }
                    Waiter::Repair(copies, report) => self.pending.copies.push((copies, report)),
                }
            }
        }
        Ok(())
    }

    fn vacuum(&mut self) -> Result<(), String> {
        // A kill during the rewrite loses the messages that wait.
        self.marks.set();
        let is_complete = self.policy.is_complete();
        let database = self
            .database
            .as_mut()
            .filter(|_| is_complete || self.queue.accepts_deletions() && self.policy.is_idle());
        let database = database.ok_or("the server can't write to the history file")?;
        if is_complete {
            self.queue.set_writer(WriterState::Vacuuming);
        }
        let result = database.vacuum();
        match is_complete {
            true => self.queue.set_writer(WriterState::Working),
            false => self.policy.found_incomplete(self.queue.machine.now()),
        }
        result.map_err(|trouble| trouble.to_string())
    }

    /// The file lacks entries from now on, until it is repaired.
    fn fail(&mut self, trouble: Trouble) {
        let is_first = self.policy.is_complete();
        self.policy.failed(self.queue.machine.now());
        let new = std::mem::take(&mut self.pending.new);
        self.discard(&new);
        self.comparison = Comparison::default();
        self.pending.copies.clear();
        // Without room, the writer can still delete.
        let deletes =
            matches!(trouble, Trouble::Full) && self.database.is_some() && self.knows_file();
        self.queue
            .accept_deletions(deletes.then(|| self.pending.turn.messages.clone()));
        self.queue.set_writer(WriterState::Failed);
        if let Some(database) = &mut self.database {
            database.roll_back();
            if deletes {
                let _ = database.release_log(); // A deletion may fit all the same.
            }
        }
        if let Trouble::Damaged(why) = trouble {
            self.counters.health().damage.get_or_insert(why);
            let _ = self.stand_by(); // The salvage tries again, and reports the error.
            return;
        }
        let error = match &trouble {
            Trouble::InUse => WriteError::InUse,
            Trouble::Full => WriteError::Full,
            Trouble::Damaged(why)
            | Trouble::Foreign(why)
            | Trouble::Unsynced(why)
            | Trouble::Passing(why) => WriteError::Failed(why.clone()),
        };
        self.counters.health().write_error = Some(error);
        let path = self.path.display();
        if !is_first {
            tracing::debug!("--history-file: '{path}': {trouble}");
        } else {
            tracing::warn!(
                "--history-file: can't write to '{path}': {trouble}; the server keeps running, and writes the \
                 missing messages as soon as it can"
            );
        }
    }

    fn refuse(&self, why: &str) {
        self.counters.health().write_error = Some(WriteError::Foreign(why.to_owned()));
        let path = self.path.display();
        tracing::warn!(
            "--history-file: not using '{path}': {why}; this server keeps its history in memory only"
        );
    }
}

fn opened(database: &mut Option<Database>) -> Result<&mut Database, Trouble> {
    database
        .as_mut()
        .ok_or_else(|| Trouble::Passing("it is not open".to_owned()))
}

/// Bytes that are not worth a comparison.
const TRIM_MIN: u64 = 8 << 20;
