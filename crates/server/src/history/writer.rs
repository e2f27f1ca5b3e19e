//! The thread that writes the file.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::SyncSender;
use std::time::{Duration, Instant};

use crate::Node;
use crate::inbox::{Inbox, Message};
use crate::observe::metrics::HistoryFile;
use mles_common::io::clock::Clock;
use mles_common::io::thread::{SERVICE, spawn};
use mles_sansio::{BATCH, DateCorrection, Input};

use crate::history::database::{Database, LOG_KEPT, Trouble};
use crate::history::queue::{Queue, Stored};
use crate::history::recorder::{HOUR, Recorder, WriterHandle};
use crate::history::restore::{open, open_first, replace};

/// Restores the history and starts the thread, unless the file must not be used.
pub(crate) fn start(
    path: PathBuf,
    node: &mut Node,
    counters: &Arc<HistoryFile>,
    inbox: Inbox,
) -> Result<Recorder, String> {
    let opened = open_first(&path, node);
    let queue = Arc::new(Queue::default());
    let now = Instant::now();
    let mut writer = Writer {
        path,
        database: None,
        is_complete: true,
        queue: queue.clone(),
        inbox,
        counters: counters.clone(),
        missed: 0,
        corrections: Vec::new(),
        waiters: Vec::new(),
        next_commit: now,
        next_flush: None,
        log_limit: LOG_MAX,
        next_try: now,
        pause: RETRY_MIN,
    };
    match opened {
        Ok(mut database) => {
            let held = node.stats().history_bytes;
            database.limit = 2 * held + TRIM_MIN;
            // It may replace a damaged file, whose entries the node has.
            writer.is_complete = held == 0 || !database.is_new();
            writer.database = Some(database);
        }
        Err(Trouble::Foreign(why)) => {
            writer.refuse(&why);
            return Ok(Recorder::default());
        }
        Err(trouble) => writer.fail(trouble),
    }
    let counters = counters.clone();
    counters.set_open(true);
    let thread = spawn("history", SERVICE, move || {
        writer.run();
        counters.set_open(false);
    });
    let thread = thread.map_err(|error| format!("cannot start a thread: {error}"))?;
    let writer = Some(WriterHandle {
        queue,
        thread,
        new: Vec::new(),
        no_warning_before: None,
        config: node.config().clone(),
    });
    Ok(Recorder { writer })
}

struct Writer {
    path: PathBuf,
    /// `None` while the file can't be opened.
    database: Option<Database>,
    /// Whether the file has all that the node has emitted. Otherwise it gets nothing before [`Writer::complete`].
    is_complete: bool,
    queue: Arc<Queue>,
    inbox: Inbox,
    counters: Arc<HistoryFile>,
    /// Messages that could not be written at first.
    missed: u64,
    /// Since the last commit. A file that failed gets them before it is completed.
    corrections: Vec<DateCorrection>,
    /// Those who wait for the next commit.
    waiters: Vec<SyncSender<()>>,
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
            self.signal_waiters();
            if is_closed {
                if !self.is_complete {
                    let path = self.path.display();
                    tracing::warn!("--history-file: '{path}' lacks the latest messages");
                }
                return;
            }
            if let Err(trouble) = self.flush() {
                self.fail(trouble);
            }
            let sizes = self.database.as_ref().map(Database::sizes);
            let bytes = sizes.into_iter().flatten().sum();
            self.counters.set(bytes, self.missed);
            if self.is_complete {
                self.counters.set_waiting(None);
            }

            let next_try = (!self.is_complete).then_some(self.next_try);
            let until = self.next_flush.into_iter().chain(next_try).min();
            let taken = self.queue.take(self.next_commit, until);
            if taken.oldest.is_some() {
                self.counters.set_waiting(taken.oldest);
            }
            self.corrections.extend(taken.corrections);
            self.waiters.extend(taken.waiters);
            self.missed += taken.lost;
            let new = taken.new.len() as u64;
            if !self.is_complete {
                self.missed += new;
                self.next_commit = Instant::now() + COMMIT_INTERVAL;
            } else if let Err(trouble) = self.write(taken.new) {
                self.missed += new;
                self.fail(trouble);
            } else if taken.lost > 0 {
                self.fail(too_slow());
            }
            self.signal_waiters();
            is_closed = taken.is_closed;
        }
    }

    /// Call it after a commit or a failure.
    fn signal_waiters(&mut self) {
        for waiter in self.waiters.drain(..) {
            if self.is_complete {
                let _ = waiter.try_send(()); // It may have given up.
            }
        }
    }

    /// Adds new entries in a transaction.
    fn write(&mut self, mut new: Vec<Stored>) -> Result<(), Trouble> {
        let Some(database) = &mut self.database else {
            return Ok(());
        };
        if new.is_empty() && self.corrections.is_empty() {
            return Ok(());
        }
        database.begin(&self.corrections)?;
        database.make_room(&new)?;
        new.retain(|stored| !database.is_forgotten(stored));
        database.insert(&new)?;
        self.commit()
    }

    fn commit(&mut self) -> Result<(), Trouble> {
        self.database.as_ref().map_or(Ok(()), Database::commit)?;
        self.corrections.clear();
        let now = Instant::now();
        self.next_commit = now + COMMIT_INTERVAL;
        let sync = now + SYNC_INTERVAL;
        self.next_flush = Some(self.next_flush.map_or(sync, |at| at.min(sync)));
        Ok(())
    }

    /// Compares the file with all that the node holds: adds what is missing, and if the file is too large, finds what
    /// the node has dropped.
    fn complete(&mut self) -> Result<(), Trouble> {
        if let Some(moved) = self.database.take_if(|database| !database.is_in_place()) {
            moved.leave();
        }
        let database = match &mut self.database {
            Some(database) => database,
            None => {
                // Another server may have added messages since.
                let latest_right = Clock::new().now().unix + HOUR;
                for correction in &mut self.corrections {
                    correction.latest_right = latest_right;
                }
                let opened = self.open()?;
                self.database.insert(opened)
            }
        };
        database.begin(&self.corrections)?;
        // The number is 0 once the node has listed the entry.
        let (mut numbers, mut held) = (database.numbers()?, 0);
        self.queue.begin_list();
        loop {
            self.inbox.send(Message::ListHistory);
            let taken = self.queue.take(Instant::now() + COMMIT_INTERVAL, None);
            self.waiters.extend(taken.waiters);
            if taken.lost > 0 {
                self.missed += taken.lost;
                return Err(too_slow());
            }
            for correction in taken.corrections {
                database.correct_dates(&correction)?;
                self.corrections.push(correction);
            }
            let mut missing = Vec::new();
            for stored in taken.new.into_iter().chain(taken.listed) {
                if database.is_forgotten(&stored) {
                    continue;
                }
                let number = numbers.insert(database.key(&stored)?, 0);
                if number != Some(0) {
                    held += stored.1.cost();
                }
                if number.is_none() {
                    missing.push(stored);
                }
            }
            database.insert(&missing)?;
            if taken.ends_list {
                break;
            }
            // New messages of a complete file do not wait for the end of the list.
            let now = Instant::now();
            if self.is_complete && (self.next_commit <= now || !self.waiters.is_empty()) {
                database.commit()?;
                self.waiters
                    .drain(..)
                    .for_each(|waiter| _ = waiter.try_send(()));
                database.begin(&self.corrections)?;
                self.next_commit = now + COMMIT_INTERVAL;
            }
        }
        let used = database.used()?;
        let all = numbers.len().max(1) as u64;
        let mut dropped: Vec<i64> = numbers.into_values().filter(|id| *id != 0).collect();
        // Small messages take more place in the file than in the history.
        let own = used / all * (all - dropped.len() as u64);
        database.limit = own.max(2 * held) + TRIM_MIN;
        dropped.sort_unstable_by(|one, other| other.cmp(one));
        database.dropped = match used > database.limit {
            true => dropped,
            false => Vec::new(),
        };
        self.commit()?;
        if !std::mem::replace(&mut self.is_complete, true) {
            tracing::info!("--history-file: it is complete again");
        }
        self.pause = RETRY_MIN;
        Ok(())
    }

    /// Syncs committed transactions to the disk, and limits the write-ahead log.
    fn flush(&mut self) -> Result<(), Trouble> {
        let Some(database) = &mut self.database else {
            return Ok(());
        };
        let [_, log] = database.sizes();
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
        if log <= LOG_MAX {
            self.log_limit = LOG_MAX;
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
            self.log_limit = 2 * log;
        }
        Ok(())
    }

    /// The file lacks entries from now on, until it is completed.
    fn fail(&mut self, trouble: Trouble) {
        let is_first = std::mem::replace(&mut self.is_complete, false);
        if let Some(database) = &self.database {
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
        let opened = open(&self.path, Duration::ZERO, &mut |channel, record| {
            self.inbox.send(Input::Restore { channel, record });
            read += 1;
            if read % BATCH == 0 {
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

fn too_slow() -> Trouble {
    Trouble::Passing("the disk is too slow".to_owned())
}

/// Between two transactions. A killed server loses what came since the last one.
const COMMIT_INTERVAL: Duration = Duration::from_secs(1);

/// From a transaction until it is on the disk. A power cut loses what came since.
const SYNC_INTERVAL: Duration = Duration::from_secs(7);

/// Time without new messages after which the whole log is copied, as people may copy the file without it.
const COPY_AFTER: Duration = Duration::from_secs(10 * 60);

/// Bytes of the write-ahead log above which the writer waits for the disk.
const LOG_MAX: u64 = 32 << 20;

/// Time between tries to complete the file; it doubles from one to the other.
const RETRY_MIN: Duration = Duration::from_secs(1);
const RETRY_MAX: Duration = Duration::from_secs(60);

/// Time between tries to lock a file that another server uses.
const LOCK_RETRY: Duration = Duration::from_millis(250);

/// Bytes that are not worth a list.
const TRIM_MIN: u64 = 8 << 20;
