//! Looks after the file between transactions: checks it, salvages it, and measures the archive.

use std::fs::File;
use std::time::{Duration, Instant};

use mles_common::io::thread::lock;
use mles_sansio::history::Input;

use super::{Writer, opened};
use crate::history::base::health::{Report, WriteError};
use crate::history::base::location::{folder_of, identity};
use crate::history::file::closed;
use crate::history::file::lock::Lock;
use crate::history::file::payload_file::{PayloadFile, Verdict};
use crate::history::file::pool::Open;
use crate::history::file::salvage::Replacement;
use crate::history::file::salvage::check::{check, find_orphans};
use crate::history::file::trouble::Trouble;
use crate::history::queue::backlog::WriterState;

const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// A file up to this size is checked or salvaged at the start. A larger one waits until clients have caught up.
const SMALL_FILE: u64 = 16 << 20;
const CHECK_DELAY: Duration = Duration::from_secs(10 * 60);

/// The least time after a salvage that has failed.
const SALVAGE_RETRY: Duration = Duration::from_secs(10);

/// Between two attempts to store the payloads that a nearly full disk has refused.
pub(super) const RESTORE_INTERVAL: Duration = Duration::from_secs(10);

/// The payload files that one transaction reviews.
const PAYLOADS: usize = 1000;

#[derive(Debug)]
pub(super) struct Care {
    /// Lets clients read a file that the writer has closed. The readers are dropped before the lock.
    pub(super) standby: Option<(Open, Lock)>,
    /// Keeps the archive readable while the file can't be opened for writing.
    pub(super) read_only: Option<(Open, File)>,
    /// Whether damage may have cost messages that no hole or loss records yet.
    pub(super) has_unknown_loss: bool,
    /// Whether [`Writer::announce_loss`] is due.
    has_lost: bool,
    /// After a salvage, the node's memory may have messages that the archive has lost.
    pub(super) needs_adoption: bool,
    /// Whether the archive has changed since it was measured.
    pub(super) has_changed: bool,
    next_measurement: Instant,
    /// `None` until the file is open.
    next_check: Option<Instant>,
    /// If the archive has left out payloads or messages: when to look for free space.
    pub(super) next_restore: Option<Instant>,
    next_salvage: Instant,
    /// It doubles with each salvage, so that a dying disk is not filled with copies.
    salvage_pause: Duration,
}

impl Care {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            standby: None,
            read_only: None,
            has_unknown_loss: false,
            has_lost: false,
            needs_adoption: false,
            has_changed: false,
            next_measurement: now,
            next_check: None,
            next_restore: None,
            next_salvage: now,
            salvage_pause: Duration::from_secs(1),
        }
    }
}

impl Writer {
    /// Does what is due. Returns when to call it again.
    pub(super) fn take_care(&mut self, now: Instant) -> Result<Option<Instant>, Trouble> {
        if !self.policy.is_idle() {
            return Ok(None);
        }
        let damage = self.counters.health().damage.clone();
        if let Some(why) = damage {
            if self.care.next_salvage <= now {
                self.try_salvage(now, &why);
            }
            if self.policy.is_complete() && self.care.next_measurement <= now {
                let _ = self.measure(now); // The damage is known already.
            }
            return Ok(Some(self.care.next_salvage));
        }
        if !self.policy.is_complete() {
            return Ok(None);
        }
        if self.care.needs_adoption && self.queue.is_saved() {
            opened(&mut self.database)?.adopt_window()?;
            self.care.needs_adoption = false;
            // A peer may have confirmed its copy since the salvage, without the adopted messages.
            self.care.has_lost = true;
            self.measure(now)?;
        }
        self.restore_payloads(now)?;
        let next_check = self.check_if_due(now)?;
        let next_check = self
            .care
            .next_restore
            .into_iter()
            .chain(opened(&mut self.database)?.scrub(now)?)
            .fold(next_check, Instant::min);
        if self.review_payloads()? {
            return Ok(Some(now));
        }
        if self.care.has_changed && self.care.next_measurement <= now {
            self.measure(now)?;
        }
        if std::mem::take(&mut self.care.has_lost) {
            self.announce_loss();
        }
        Ok(Some(match self.care.has_changed {
            true => next_check.min(self.care.next_measurement),
            false => next_check,
        }))
    }

    /// The file was salvaged, or has lost payloads. It is readable and writable now, and records what it lacks.
    fn announce_loss(&self) {
        self.queue.inbox.send(Input::Repair); // V9.3
    }

    pub(super) fn measure(&mut self, now: Instant) -> Result<(), Trouble> {
        let figures = opened(&mut self.database)?.measure_archive()?;
        // Measuring takes a small, fixed share of the writer's time.
        let rows = figures.as_ref().map_or(0, |figures| {
            figures.channels + figures.missing_payloads + figures.holes / 16
        });
        self.care.next_measurement = now + Duration::from_millis(500 + rows);
        self.care.has_changed = false;
        self.counters.health().archive = figures;
        Ok(())
    }

    /// When space has returned, the next commit takes the omitted payloads and messages from the window's table.
    fn restore_payloads(&mut self, now: Instant) -> Result<(), Trouble> {
        if self.care.next_restore.is_none_or(|at| now < at) {
            return Ok(());
        }
        self.care.next_restore = Some(now + RESTORE_INTERVAL);
        let is_full = (self.counters.health().archive.as_ref()).is_some_and(|it| it.is_refusing);
        if !is_full && opened(&mut self.database)?.has_space_for_payloads() {
            self.care.next_restore = None;
            self.missed_kept.get_or_insert_default();
            drop(self.queue.commit(None));
        }
        Ok(())
    }

    pub(super) fn is_small(&self) -> bool {
        let bytes = self.path.metadata().map_or(0, |file| file.len());
        bytes <= self.queue.machine.scale().of(SMALL_FILE)
    }

    /// Returns the time of the next check.
    fn check_if_due(&mut self, now: Instant) -> Result<Instant, Trouble> {
        if self.counters.health().read_error.is_some() {
            // A file that is only out of reach may return, and then nothing has failed.
            if self.path.exists() && !opened(&mut self.database)?.is_in_place() {
                return Err(Trouble::Passing("it was replaced".to_owned()));
            }
            // A check shows whether the error has passed.
            self.care.next_check = self.care.next_check.min(Some(now + CHECK_DELAY));
        }
        if let Some(at) = self.care.next_check.filter(|at| *at > now) {
            return Ok(at);
        }
        let is_small = self.is_small();
        let database = opened(&mut self.database)?;
        if self.care.next_check.is_none() && !is_small && !database.may_lack_payloads()? {
            return Ok(*self.care.next_check.insert(now + CHECK_DELAY));
        }
        let (readers, folder) = (self.readers.clone(), folder_of(&self.path));
        let day = self.queue.machine.unix() / DAY.as_micros() as u64;
        // The operator may yet restore a file that was set aside, which needs its payloads.
        let health = self.counters.health().clone();
        let is_original = Report::new(health, &self.queue.machine)
            .set_aside
            .is_empty();
        // The readers report every error.
        let job = move || {
            if check(&readers, &folder, is_small, day).is_ok() && is_original {
                let _ = find_orphans(&readers, &folder);
            }
        };
        let pause = match self.queue.machine.in_background(Box::new(job)) {
            Ok(_) => DAY,
            Err(_) => CHECK_DELAY,
        };
        Ok(*self.care.next_check.insert(now + pause))
    }

    /// Returns whether there were payloads to review.
    fn review_payloads(&mut self) -> Result<bool, Trouble> {
        let orphans = std::mem::take(&mut *lock(&self.readers.findings.orphans));
        if !orphans.is_empty() {
            opened(&mut self.database)?.remove_payloads(&orphans)?;
            tracing::info!(
                "--keep: removed {} payload files whose messages are gone",
                orphans.len()
            );
        }

        let files = self.readers.findings.take_payloads(PAYLOADS);
        if files.is_empty() {
            return Ok(false);
        }
        let reviewed = opened(&mut self.database)?.review_payloads(&files);
        let lost = reviewed.inspect_err(|_| self.care.next_check = None)?;
        if lost > 0 && !std::mem::replace(&mut self.care.has_lost, true) {
            tracing::warn!(
                "--keep: photos or files are missing from '{}'; 'mles status' names the missing or damaged files",
                folder_of(&self.path).display()
            );
        }
        let has_returned =
            |(file, verdict): &(PayloadFile, Verdict)| file.is_lost && verdict.is_ok();
        if files.iter().any(has_returned) {
            // A peer may have confirmed its copy without these payloads.
            self.queue.inbox.send(Input::Repair); // V10.2
        }
        self.care.has_changed = true;
        Ok(true)
    }

    /// Closes the file for writing, but lets clients read it.
    pub(super) fn stand_by(&mut self) -> Result<(), Trouble> {
        if let Some(moved) = self
            .database
            .take()
            .filter(|database| !database.is_in_place())
        {
            self.leave(moved);
            // Whatever is in its place now may be intact.
            self.counters.health().damage = None;
            return Err(Trouble::Passing("it was moved".to_owned()));
        }
        if self.care.standby.is_none() {
            self.care.read_only = None;
            closed::check(&self.path, &self.settings).map_err(Trouble::Foreign)?;
            let lock = self.lock()?;
            self.care.standby = Some((self.readers.open(&lock.database, true), lock));
        }
        Ok(())
    }

    pub(super) fn try_salvage(&mut self, began: Instant, why: &str) {
        let result = self.salvage(why);
        let (now, mut health) = (self.queue.machine.now(), self.counters.health());
        match result {
            // Another server that has the file finds the damage itself.
            Ok(()) | Err(Trouble::InUse) => {
                (health.damage, health.salvage_error, health.read_error) = (None, None, None);
                self.care.next_salvage = now + self.care.salvage_pause;
                self.care.salvage_pause = DAY.min(2 * self.care.salvage_pause);
                self.care.next_check = None;
            }
            Err(trouble) => {
                self.care.next_salvage = now + SALVAGE_RETRY + 10 * (now - began);
                if health.salvage_error.replace(trouble.to_string()).is_none() {
                    tracing::warn!(
                        "--history-file: '{}' is damaged ({why}), and the server can't copy it to a new file: {trouble}; \
                         it serves what is readable, and keeps trying",
                        self.path.display()
                    );
                }
            }
        }
    }

    /// New messages wait as they do for a failed disk. The comparison that follows opens the new file, and adds them.
    fn salvage(&mut self, why: &str) -> Result<(), Trouble> {
        let machine = self.queue.machine.clone();
        if self.database.is_none() {
            self.care.standby = None; // Another file may be in its place by now.
            self.stand_by()?;
        }
        // Without room for a copy, a file that still takes messages stays in use.
        let mut replacement = Replacement::create(&self.path, &machine)?;
        self.counters.health().write_error = Some(WriteError::Replaced);
        self.policy.found_incomplete(machine.now());
        self.queue.accept_deletions(None);
        self.queue.set_writer(WriterState::Failed);
        self.marks.set();
        self.stand_by()?;
        let (readers, lock) = self.care.standby.take().ok_or(Trouble::InUse)?;
        let filled = replacement.fill(&lock.database, machine.unix());
        drop(readers);
        filled?;
        let result = replacement.result;
        self.care.has_unknown_loss |= result.may_lack_more;
        let knew_file = self.knows_file();
        let aside = replacement.install()?;
        self.known_file = identity(self.path.metadata()).filter(|_| knew_file);
        (self.care.has_lost, self.care.needs_adoption) = (true, true);
        tracing::warn!(
            "--history-file: '{}' is damaged ({why}): renamed it to '{}', and copied its contents to a new file; {result}",
            self.path.display(),
            aside.display()
        );
        Ok(())
    }
}
