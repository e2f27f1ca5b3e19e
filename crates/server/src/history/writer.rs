//! The thread that writes the file.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::Mutex;
use std::sync::mpsc::{SyncSender, channel};
use std::time::{Duration, Instant};

use crate::Node;
use crate::inbox::Inbox;
use crate::observe::metrics::HistoryFile;
use mles_common::io::thread::{SERVICE, spawn};
use mles_sansio::{BATCH, Input};

use crate::history::archive::files::{incomplete_mark, incomplete_marks};
use crate::history::archive::readers::{READERS, Readers};
use crate::history::backlog::{MISSED_MAX, Missed, Turn, WriterState};
use crate::history::config::ArchiveSettings;
use crate::history::database::{Database, LOG_KEPT, Trouble};
use crate::history::queue::{Batch, Changes, Queue, Stored, Waiting};
use crate::history::recorder::{Recorder, WriterHandle};
use crate::history::restore::{open, open_first, replace};

mod complete;

/// Restores the history and starts the threads, unless the file must not be used.
pub(crate) fn start(
    path: PathBuf,
    settings: &ArchiveSettings,
    node: &mut Node,
    counters: &Arc<HistoryFile>,
    inbox: Inbox,
) -> Result<Recorder, String> {
    let opened = open_first(&path, node);
    let was_in_use = matches!(opened, Err(Trouble::InUse));
    let queue = Arc::new(Queue::new(inbox.clone()));
    let readers = Arc::new(Readers::new(&path));
    let is_keeping = !settings.retentions.keeps_nothing();
    let mark = incomplete_mark(&path, node.uid());
    let now = Instant::now();
    let mut writer = Writer {
        path,
        settings: settings.clone(),
        database: None,
        readers: readers.clone(),
        is_complete: true,
        queue: queue.clone(),
        inbox: inbox.clone(),
        counters: counters.clone(),
        missed: 0,
        changes: Changes::default(),
        turn: Turn::default(),
        missed_kept: None,
        own_mark: mark.clone(),
        marks: Vec::new(),
        waiters: Vec::new(),
        vacuums: Vec::new(),
        next_commit: now,
        next_flush: None,
        log_limit: LOG_MAX,
        next_try: now,
        pause: RETRY_MIN,
    };
    let started = opened.and_then(|mut database| {
        let held = node.stats().history_bytes;
        database.limit = 2 * held + TRIM_MIN;
        // It may replace a damaged file, whose entries the node has.
        let is_complete = held == 0 || !database.is_new();
        writer.database = Some(database);
        writer.open_archive()?;
        writer.is_complete = is_complete;
        Ok(())
    });
    match started {
        Ok(()) => {}
        Err(Trouble::Foreign(why)) if is_keeping => {
            let path = writer.path.display();
            return Err(format!(
                "--keep: can't use '{path}': {why}; give another --history-file"
            ));
        }
        Err(Trouble::Foreign(why)) => {
            writer.refuse(&why);
            return Ok(Recorder::default());
        }
        Err(trouble) => writer.fail(trouble),
    }
    let no_thread = |error| format!("cannot start a thread: {error}");
    let counters = counters.clone();
    counters.set_open(true);
    let thread = spawn("history", SERVICE, move || {
        let queue = writer.queue.clone();
        writer.run();
        queue.set_writer(WriterState::Failed);
        queue.close();
        counters.set_open(false);
    });
    let (fetches, requested) = channel();
    let handle = WriterHandle {
        was_in_use,
        queue: queue.clone(),
        reader: readers.clone(),
        fetches,
        thread: thread.map_err(no_thread)?,
        batch: Batch::default(),
        node_id: node.uid(),
        no_warning_before: None,
        config: node.config().clone(),
        retentions: settings.retentions.clone(),
        mark: is_keeping.then_some(mark),
    };
    if is_keeping {
        let requested = Arc::new(Mutex::new(requested));
        for _ in 0..READERS {
            let (readers, requested) = (readers.clone(), requested.clone());
            let (queue, inbox) = (queue.clone(), inbox.clone());
            let serve = move || readers.serve(&requested, &queue, &inbox);
            spawn("archive", SERVICE, serve).map_err(no_thread)?;
        }
        spawn("backlog", SERVICE, move || queue.watch()).map_err(no_thread)?;
    }
    Ok(Recorder::with(handle))
}

struct Writer {
    path: PathBuf,
    settings: ArchiveSettings,
    /// `None` while the file can't be opened.
    database: Option<Database>,
    readers: Arc<Readers>,
    /// Whether the file has all that the node has emitted. Otherwise it gets nothing before [`Writer::complete`].
    is_complete: bool,
    queue: Arc<Queue>,
    inbox: Inbox,
    counters: Arc<HistoryFile>,
    /// Messages that could not be written at first.
    missed: u64,
    /// Since the last commit. A file that failed gets them when it is completed.
    changes: Changes,
    turn: Turn,
    /// Present if the window's table may have messages that the archive has missed. It lists those that are known.
    missed_kept: Option<Vec<Missed>>,
    /// See [`incomplete_mark`].
    own_mark: PathBuf,
    /// The marks to remove when the archive has all messages, and the hole of earlier servers.
    marks: Vec<PathBuf>,
    /// Those who wait for the next commit.
    waiters: Vec<SyncSender<()>>,
    vacuums: Vec<SyncSender<Result<(), String>>>,
    next_commit: Instant,
    /// When committed transactions have to be on the disk, or else be copied into the database.
    next_flush: Option<Instant>,
    /// Bytes of the write-ahead log above which the writer waits until it is copied.
    log_limit: u64,
    /// When to complete the file.
    next_try: Instant,
    /// Delay before the next retry.
    pause: Duration,
}

impl Writer {
    fn run(mut self) {
        let mut is_closed = false;
        loop {
            let is_due = match self.is_complete {
                true => !is_closed && self.database.as_ref().is_some_and(Database::is_large),
                false => is_closed || self.next_try <= Instant::now(),
            };
            if is_due {
                match self.complete() {
                    Ok(()) => {}
                    Err(Trouble::Foreign(why)) => return self.refuse(&why),
                    Err(trouble) => self.fail(trouble),
                }
            }
            self.finish_transaction();
            if is_closed && !self.is_complete {
                let path = self.path.display();
                return tracing::warn!("--history-file: '{path}' lacks the latest messages");
            }
            if is_closed && self.queue.is_saved() {
                return;
            }
            let [file, log] = self.database.as_ref().map_or([0; 2], Database::sizes);
            self.counters.set(file + log, self.missed);
            if let Err(trouble) = self.flush(log) {
                self.fail(trouble);
            }
            if self.is_complete {
                self.counters.set_waiting(None);
            }

            let next_work = match self.is_complete {
                true => self.database.as_ref().and_then(Database::next_upkeep),
                false => Some(self.next_try),
            };
            let until = self.next_flush.into_iter().chain(next_work).min();
            let mut turn = Turn::default();
            let with_turn = self.is_complete.then_some(&mut turn);
            let mut taken = self.queue.take(self.next_commit, until, with_turn);
            if self.is_complete {
                turn.has_unknown_hole |= self.turn.has_unknown_hole;
                if !turn.missed.is_empty() || turn.has_unknown_hole {
                    let known = self.missed_kept.get_or_insert_default();
                    known.extend(
                        turn.missed
                            .iter()
                            .take(MISSED_MAX.saturating_sub(known.len()))
                            .cloned(),
                    );
                }
                self.turn = turn;
            }
            if taken.oldest.is_some() {
                self.counters.set_waiting(taken.oldest);
            }
            self.keep(&mut taken);
            let new = taken.new.len() as u64;
            if !self.is_complete {
                self.missed += new;
                self.next_commit = Instant::now() + COMMIT_INTERVAL;
            } else if let Err(trouble) = self.write(taken.new) {
                self.missed += new;
                self.fail(trouble);
            }
            self.finish_transaction();
            is_closed = taken.is_closed;
        }
    }

    /// Takes what has to outlive a failed transaction.
    fn keep(&mut self, taken: &mut Waiting) {
        self.changes.append(std::mem::take(&mut taken.changes));
        self.waiters.append(&mut taken.waiters);
        self.vacuums.append(&mut taken.vacuums);
    }

    /// Call it after a commit or a failure.
    fn finish_transaction(&mut self) {
        self.signal_waiters();
        let database = self.database.as_mut().filter(|_| self.is_complete);
        if let Some(Err(trouble)) = database.map(Database::tidy) {
            self.fail(trouble);
        }
        if !self.vacuums.is_empty() {
            let result = self.vacuum();
            for reply in self.vacuums.drain(..) {
                let _ = reply.try_send(result.clone()); // It may have given up.
            }
        }
        self.update_mark();
    }

    fn signal_waiters(&mut self) {
        for waiter in self.waiters.drain(..) {
            if self.is_complete {
                let _ = waiter.try_send(()); // It may have given up.
            }
        }
    }

    /// Marks the archive as incomplete while the end of the process would lose messages without a trace.
    fn update_mark(&mut self) {
        let is_current = self.is_complete && !self.turn.has_unknown_hole;
        if !self.marks.is_empty() && is_current && self.queue.is_saved() {
            for mark in self.marks.drain(..) {
                let _ = std::fs::remove_file(mark); // Otherwise the next start reports a hole.
            }
        } else if !self.is_complete && !self.queue.is_saved() {
            self.mark();
        }
    }

    fn mark(&mut self) {
        if !self.marks.contains(&self.own_mark) && std::fs::File::create(&self.own_mark).is_ok() {
            self.marks.push(self.own_mark.clone());
        }
    }

    fn vacuum(&mut self) -> Result<(), String> {
        // A kill during the rewrite loses the messages that wait.
        if !self.settings.retentions.keeps_nothing() {
            self.mark();
        }
        let database = self.database.as_mut().filter(|_| self.is_complete);
        let database = database.ok_or("the server can't write to the history file")?;
        self.queue.set_writer(WriterState::Vacuuming);
        let result = database.vacuum();
        self.queue.set_writer(WriterState::Working);
        result.map_err(|trouble| trouble.to_string())
    }

    /// Adds new entries in a transaction.
    fn write(&mut self, mut new: Vec<Stored>) -> Result<(), Trouble> {
        let Some(database) = &mut self.database else {
            return Ok(());
        };
        let turn = &self.turn;
        let has_turn =
            !turn.messages.is_empty() || !turn.missed.is_empty() || turn.has_unknown_hole;
        let needs_upkeep = database
            .next_upkeep()
            .is_some_and(|at| at <= Instant::now());
        if !new.is_empty() || !self.changes.is_empty() || has_turn || needs_upkeep {
            database.begin(&self.changes.corrections)?;
            database.make_room(&new)?;
            new.retain(|stored| !database.is_forgotten(stored));
            database.insert(&new)?;
            self.commit()?;
        }
        if let Some(missed) = &self.missed_kept
            && self.queue.is_saved()
            && let Some(database) = &mut self.database
        {
            database.begin(&[])?;
            database.fill_holes(missed)?;
            self.commit()?;
            self.missed_kept = None;
        }
        Ok(())
    }

    /// Adds the turn and the changes to the transaction, and commits it.
    fn commit(&mut self) -> Result<(), Trouble> {
        if let Some(database) = &mut self.database {
            database.apply(&self.turn, &self.changes)?;
            database.commit()?;
        }
        self.changes = Changes::default();
        let turn = std::mem::take(&mut self.turn);
        if !turn.missed.is_empty() || turn.has_unknown_hole {
            tracing::warn!(
                "--keep: the archive lacks some messages, because the disk has failed or was too slow; clients that \
                 ask for them get a gap notice"
            );
        }
        self.queue.finish_turn(turn.cost);
        let now = Instant::now();
        self.next_commit = now + COMMIT_INTERVAL;
        let sync = now + SYNC_INTERVAL;
        self.next_flush = Some(self.next_flush.map_or(sync, |at| at.min(sync)));
        Ok(())
    }

    /// Opens the archive of a file that was just opened, and records what an earlier run could not store (V4.6).
    fn open_archive(&mut self) -> Result<(), Trouble> {
        let Some(database) = &mut self.database else {
            return Ok(());
        };
        database.open_archive(&self.settings, &self.readers)?;
        let is_replacement = std::mem::take(&mut database.is_replacement);
        if self.settings.retentions.keeps_nothing() {
            return Ok(());
        }
        if database.is_new() {
            self.missed_kept.get_or_insert_default();
        }
        let mut marks = incomplete_marks(&self.path)?;
        marks.retain(|mark| !self.marks.contains(mark));
        self.turn.has_unknown_hole |= !marks.is_empty() || is_replacement;
        self.marks.extend(marks);
        Ok(())
    }

    /// Syncs committed transactions to the disk, and limits the write-ahead log, which has `log` bytes.
    fn flush(&mut self, log: u64) -> Result<(), Trouble> {
        let Some(database) = &mut self.database else {
            return Ok(());
        };
        // The archive counts as failed if one wait for the disk is long, so it waits in small steps.
        let is_keeping = !self.settings.retentions.keeps_nothing();
        let log_max = if is_keeping { LOG_KEPT } else { LOG_MAX };
        if is_keeping && log > self.log_limit {
            database.flusher.wait()?;
            self.queue.finish_turn(0);
            database.flusher.sync_log()?;
            self.queue.finish_turn(0);
        }
        let now = Instant::now();
        if self
            .next_flush
            .is_some_and(|at| at <= now || log > LOG_KEPT)
        {
            let is_idle = self.next_commit + COPY_AFTER <= now;
            self.next_flush = match database.flusher.start(is_idle)? {
                true => (!is_idle).then(|| now + COPY_AFTER),
                false => Some(now + COMMIT_INTERVAL),
            };
        }
        if log <= log_max {
            self.log_limit = log_max;
        } else if log > self.log_limit {
            if self.log_limit > LOG_MAX {
                tracing::warn!(
                    "--history-file: '{}-wal' has {} MiB, and grows until other programs, such as a database browser, \
                     close the file",
                    self.path.display(),
                    log >> 20
                );
            }
            database.flusher.wait()?;
            database.flusher.start(true)?;
            database.flusher.wait()?;
            self.queue.finish_turn(0);
            self.log_limit = 2 * log;
        }
        Ok(())
    }

    /// The file lacks entries from now on, until it is completed.
    fn fail(&mut self, trouble: Trouble) {
        let is_first = std::mem::replace(&mut self.is_complete, false);
        self.queue.set_writer(WriterState::Failed);
        if let Some(database) = &mut self.database {
            database.roll_back();
        }
        let is_in_use = matches!(trouble, Trouble::InUse);
        let pause = if is_in_use { LOCK_RETRY } else { self.pause };
        self.next_try = Instant::now() + pause;
        self.pause = RETRY_MAX.min(2 * self.pause);
        let path = self.path.display();
        if let Trouble::Damaged(why) = &trouble {
            self.database = None; // It has the lock.
            match replace(&self.path, why) {
                Ok(database) => self.database = Some(database),
                Err(trouble) => tracing::warn!("--history-file: '{path}': {trouble}"),
            }
        } else if !is_first {
            tracing::debug!("--history-file: '{path}': {trouble}");
        } else if is_in_use {
            tracing::warn!(
                "--history-file: another server uses '{path}': this one keeps its history in memory until that one \
                 has ended, and writes it to the file then"
            );
        } else {
            tracing::warn!(
                "--history-file: can't write to '{path}': {trouble}; the server keeps running, and writes the \
                 missing messages as soon as it can"
            );
        }
    }

    /// Opens the file after the start of the server, and passes what it has to the node.
    fn open(&self) -> Result<Database, Trouble> {
        let mut read = 0;
        let opened = open(&self.path, Duration::ZERO, &mut |input| {
            read += usize::from(matches!(input, Input::Restore { .. }));
            self.inbox.send(input);
            if read > 0 && read % BATCH == 0 {
                self.inbox.wait_until_handled();
            }
        });
        if read > 0 {
            self.inbox.wait_until_handled();
            let path = self.path.display();
            tracing::info!("--history-file: read {read} messages from '{path}'");
        }
        opened
    }

    fn refuse(&self, why: &str) {
        let path = self.path.display();
        tracing::warn!(
            "--history-file: not using '{path}': {why}; this server keeps its history in memory only"
        );
    }
}

/// Between two transactions. A killed server loses what came since the last one.
const COMMIT_INTERVAL: Duration = Duration::from_secs(1);

/// From a transaction until it is on the disk. A power cut loses what came since.
const SYNC_INTERVAL: Duration = Duration::from_secs(7);

/// Time without new messages after which the whole log is copied, as people may copy the file without it.
const COPY_AFTER: Duration = Duration::from_secs(10 * 60);

/// Bytes of the write-ahead log above which a writer without an archive waits for the disk.
const LOG_MAX: u64 = 32 << 20;

/// Time between tries to complete the file; it doubles from one to the other.
const RETRY_MIN: Duration = Duration::from_secs(1);
const RETRY_MAX: Duration = Duration::from_secs(60);

/// Time between tries to lock a file that another server uses.
const LOCK_RETRY: Duration = Duration::from_millis(250);

/// Bytes that are not worth a list.
const TRIM_MIN: u64 = 8 << 20;
