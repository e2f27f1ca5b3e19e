//! Compares the file with the node's memory, which repairs the file and finds the rows to trim.

use std::time::Instant;

use mles_common::io::clock::Clock;

use super::{COMMIT_INTERVAL, RETRY_MIN, TRIM_MIN, Writer};
use crate::history::backlog::WriterState;
use crate::history::database::{Database, Trouble};
use crate::history::recorder::HOUR;
use crate::inbox::Message;

impl Writer {
    /// Adds what the file lacks, and if it is too large, finds what the node has dropped.
    pub(super) fn complete(&mut self) -> Result<(), Trouble> {
        self.reopen()?;
        self.begin()?.measure_window()?;
        // The number is 0 once the node has listed the entry.
        let (mut numbers, mut held) = (self.database()?.numbers()?, 0);
        self.queue.begin_list();
        loop {
            self.inbox.send(Message::ListHistory);
            let mut taken = self
                .queue
                .take(Instant::now() + COMMIT_INTERVAL, None, None);
            let corrections = taken.changes.corrections.clone();
            self.keep(&mut taken);
            let is_repair = !self.is_complete;
            let database = self.database()?;
            corrections
                .iter()
                .try_for_each(|it| database.correct_dates(it))?;
            let mut missing = Vec::new();
            for stored in taken.new.into_iter().chain(taken.listed) {
                if database.is_forgotten(&stored) {
                    continue;
                }
                let number = numbers.insert(database.key(&stored)?, 0);
                if number != Some(0) {
                    held += stored.record.cost();
                }
                if number.is_none() {
                    missing.push(stored);
                }
            }
            database.insert(&missing)?;
            if is_repair {
                database.record_deletions(&taken.listed_deletions)?;
            }
            if taken.ends_list {
                break;
            }
            // New messages of a complete file do not wait for the end of the list.
            if self.is_complete && (self.next_commit <= Instant::now() || !self.waiters.is_empty())
            {
                self.commit()?;
                self.signal_waiters();
                self.begin()?;
            }
        }
        let database = self.database()?;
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
            self.queue.set_writer(WriterState::Working);
            tracing::info!("--history-file: it is complete again");
        }
        self.pause = RETRY_MIN;
        Ok(())
    }

    /// Opens the file, unless it is open and still in its place.
    fn reopen(&mut self) -> Result<(), Trouble> {
        if let Some(moved) = self.database.take_if(|database| !database.is_in_place()) {
            moved.leave();
        }
        if self.database.is_none() {
            // Another server may have added messages since.
            let latest_right = Clock::new().now().unix + HOUR;
            for correction in &mut self.changes.corrections {
                correction.latest_right = latest_right;
            }
            self.database = Some(self.open()?);
        }
        self.open_archive()
    }

    fn database(&mut self) -> Result<&mut Database, Trouble> {
        let closed = || Trouble::Passing("it is not open".to_owned());
        self.database.as_mut().ok_or_else(closed)
    }

    fn begin(&mut self) -> Result<&mut Database, Trouble> {
        let corrections = self.changes.corrections.clone();
        let database = self.database()?;
        database.begin(&corrections)?;
        Ok(database)
    }
}
