//! Opens the history file, at the start and again after a failure.
//!
//! Only a start reads the file into the node. If another file appears later, the writer adds the
//! node's messages to that file, and then asks for a restart (spec: V2.6).

use std::fs::File;
use std::io::ErrorKind;
use std::path::Path;
use std::sync::atomic::Ordering;

use mles_common::io::file::with_suffix;

use super::{Writer, opened};
use crate::history::base::location::{explain, identity, lock_of, target};
use crate::history::file::closed;
use crate::history::file::database::Database;
use crate::history::file::lock::{Lock, trouble_of};
use crate::history::file::read::verify;
use crate::history::file::trouble::Trouble;

impl Writer {
    /// Locks the file that is in place now. The lock file may have appeared or changed with it.
    pub(super) fn lock(&self) -> Result<Lock, Trouble> {
        let claim = self.owner.claim(&self.path);
        let claim = claim.map_err(|error| trouble_of(&lock_of(&self.path), &error))?;
        Lock::take(&self.path, claim)
    }

    pub(super) fn open_database(&self) -> Result<Database, Trouble> {
        let opened = self
            .lock()
            .and_then(|lock| Database::open(&self.path, lock, &self.queue.machine));
        match opened {
            Err(trouble @ (Trouble::Full | Trouble::Unsynced(_) | Trouble::Passing(_))) => {
                let why = inaccessible(&self.path).unwrap_or_else(|| trouble.to_string());
                Err(Trouble::Passing(why))
            }
            opened => opened,
        }
    }

    /// Whether the node has read everything that the file in place has had from earlier runs.
    pub(super) fn knows_file(&self) -> bool {
        self.known_file.is_some() && self.known_file == identity(self.path.metadata())
    }

    /// Closes a file that was moved. It may have changed when it returns.
    pub(super) fn leave(&mut self, moved: Database) {
        self.care.has_unknown_loss |= !moved.leave();
        self.known_file = None;
    }

    /// Opens the file, unless it is open, still in its place, and no sync has failed.
    pub(super) fn reopen(&mut self) -> Result<(), Trouble> {
        let readers = self.readers.clone();
        let _pause = readers.pause();

        if let Some(moved) = self.database.take_if(|database| !database.is_in_place()) {
            self.leave(moved);
        }
        if let Some(database) = self
            .database
            .as_ref()
            .filter(|database| database.has_failed_sync())
        {
            // SQLite remembers which pages it has copied, and forgets that only when the file is closed.
            database.verify_log()?;
            self.database = None;
        }
        if self.database.is_none() {
            self.care.standby = None;
            self.care.read_only = None;
            let opened = self.open_again();
            if let Err(trouble) = &opened {
                self.keep_readable(trouble);
            }
            self.database = Some(opened?);
        }
        self.open_archive()
    }

    fn open_again(&mut self) -> Result<Database, Trouble> {
        closed::check(&self.path, &self.settings).map_err(Trouble::Foreign)?;
        let opened = self.open_database().and_then(|database| {
            if database.was_empty {
                self.known_file = identity(self.path.metadata());
                self.queue.is_partly_read.store(false, Ordering::Relaxed);
            }
            // A restart is of no use before the next run can read the whole file.
            if !self.knows_file() {
                verify(database.connection(), || ())?;
            }
            Ok(database)
        });

        // Clients must learn of a loss before any later message.
        self.care.has_unknown_loss |= matches!(opened, Err(Trouble::Damaged(_)));
        if let Some(loss) = self.take_unknown_loss() {
            self.queue.inbox.send(loss);
        }
        opened
    }

    /// Lets clients read the archive of a file that the writer can't open, as on a full or read-only disk.
    pub(super) fn keep_readable(&mut self, trouble: &Trouble) {
        let is_ours = !matches!(trouble, Trouble::Foreign(_) | Trouble::InUse);
        if is_ours
            && self.knows_file()
            && let Ok(file) = File::open(&self.path)
        {
            // The archive may lack rows of the window's table, until it is opened.
            self.queue.set_deferred(true);
            self.care.read_only = Some((self.readers.open(&file, true), file));
        }
    }

    /// Opens the archive if necessary, and measures it.
    pub(super) fn open_archive(&mut self) -> Result<(), Trouble> {
        let database = opened(&mut self.database)?;
        database.unstored_stamps.clone_from(&self.first_stamps);

        if !database.has_opened_archive {
            self.queue.set_deferred(true);
            database.open_archive(&self.settings, &self.readers)?;
            self.queue.set_deferred(self.deferral.deadline.is_some());
            self.counters.health().read_error = None;
            // The archive of a new file lacks the messages that the node already holds.
            if database.is_new() && !self.settings.retentions.keeps_nothing() {
                self.missed_kept.get_or_insert_default();
            }
        }

        match self.measure(self.queue.machine.now()) {
            // The file may still take messages.
            Err(damage @ Trouble::Damaged(_)) => self.readers.findings.note(Some(&damage)),
            measured => measured?,
        }
        Ok(())
    }
}

/// Which of the files can't be opened, and why: SQLite does not say that.
fn inaccessible(path: &Path) -> Option<String> {
    ["", "-wal", "-shm", "-lock"].into_iter().find_map(|end| {
        let file = with_suffix(&target(path), end);
        let error = File::options().read(true).write(true).open(&file).err()?;
        let is_there = error.kind() != ErrorKind::NotFound;
        let why = match end {
            "" => explain(path, &error),
            _ => format!("'{}': {error}", file.display()),
        };
        is_there.then_some(why)
    })
}
