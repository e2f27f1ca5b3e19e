//! Damages history files, and compares `mles status` with what readers and senders experience.

use std::fs::{self, File};
use std::os::unix::fs::{FileExt, symlink};

use fastrand::Rng;
use mles_server::history::contents::check::check;
use mles_server::run::stepped::Services;

use super::protection::CONFIRM_TIME;
use super::{Detail, World};
use crate::coverage::Rare;
use crate::ledger::{ALTERED, Violation, number_in};
use crate::plan::{Action, SECOND, Step, seconds};

const SECTOR: u64 = 512;
const HONEST: &str = "the status is good only if the archive is readable and is being written";

impl World<'_> {
    /// Overwrites eight sectors with zeros or with noise. The server is running, or is stopped meanwhile.
    pub(super) fn damage(&mut self, step: &Step) {
        let mut rng = Rng::with_seed(step.choice as u64);
        // A stop also moves the pages of the write-ahead log into the file.
        let moment = rng.u8(..3);
        if moment > 0 {
            self.restart(step.target, self.now());
        }
        if moment > 1 {
            self.run_for(SECOND / 10);
        }
        let Ok(file) = File::options()
            .write(true)
            .open(self.servers[step.target].machine.file())
        else {
            return;
        };
        let length = file.metadata().expect("the file is open").len();
        let offset = rng.u64(..=length / SECTOR) * SECTOR;
        let mut bytes = vec![0; (length - offset).min(8 * SECTOR) as usize];
        if rng.bool() {
            rng.fill(&mut bytes);
        }
        file.write_all_at(&bytes, offset)
            .expect("the file is writable");
        let moment = ["while it runs", "during a restart", "after a restart"][usize::from(moment)];
        self.tell(Detail::Steps, || {
            format!("The damage begins at byte {offset} of {length}, {moment}.")
        });
        self.ledger.damage(step.target);
        self.note_intact_archives();
    }

    pub(super) fn damage_payload(&mut self, step: &Step) {
        let folder = self.servers[step.target].machine.payloads();
        let files = fs::read_dir(folder).into_iter().flatten().flatten();
        let mut files = Vec::from_iter(files.map(|file| file.path()).filter(|path| path.is_file()));
        files.sort();
        let Some(path) = files.get(step.choice / 2 % files.len().max(1)) else {
            return;
        };
        let bytes = fs::read(path).expect("the file is readable");
        let message = number_in(&bytes).expect("a payload has a number");
        fs::remove_file(path).expect("the folder is writable");
        let (flaw, replaced) = match step.choice % 2 {
            0 => (
                "altered",
                fs::write(
                    path,
                    [&bytes[..bytes.len() - ALTERED.len()], ALTERED].concat(),
                ),
            ),
            // Not even root can open a link to itself.
            _ => ("unreadable", symlink(path, path)),
        };
        replaced.expect("the folder is writable");
        self.servers[step.target].machine.sync_all_folders();
        if path.is_symlink() && Rng::with_seed(step.choice as u64).bool() {
            let files = &mut self.servers[step.target].returning_files;
            files.insert(path.clone(), bytes);
        }
        self.tell(Detail::Steps, || {
            format!("The file of m{message} is {flaw}.")
        });
        self.ledger.damaged_payloads.push((step.target, message));
        self.count(Rare::PayloadIsDamaged, true);
    }

    /// In half of the cases, a command opens the file before the server does.
    pub(super) fn damage_log(&mut self, step: &Step) {
        let machine = self.servers[step.target].machine.clone();
        let length = machine.log_length() as u64;
        if length < SECTOR || !self.processes_of(step.target).is_empty() {
            return;
        }
        let mut rng = Rng::with_seed(step.choice as u64);
        let offset = rng.u64(..length / SECTOR) * SECTOR;
        let mut bytes = [0; SECTOR as usize];
        if rng.bool() {
            rng.fill(&mut bytes);
        }
        let log = File::options().write(true).open(machine.log());
        log.and_then(|log| log.write_all_at(&bytes, offset))
            .expect("the log is writable");
        // A damaged header must not make a further power cut take the log for a new, unsynced one.
        machine.note_sync();
        if rng.bool() {
            let _ = check(&machine.file(), &drop); // The sector may have been unused.
        }
        self.tell(Detail::Steps, || {
            format!("The damage begins at byte {offset} of {length}.")
        });
        // The log contains pages of the file.
        self.ledger.note_step(Step {
            action: Action::Damage,
            at: self.now(),
            ..*step
        });
        self.ledger.damage(step.target);
        self.note_intact_archives();
        self.count(Rare::LogIsDamaged, true);
    }

    /// No run lasts until the daily check.
    pub(super) fn check_damaged_files(&mut self) {
        if !self.ledger.has_damage() && self.ledger.damaged_payloads.is_empty() {
            return;
        }
        self.check_files_later();
        if self
            .servers
            .iter()
            .all(|server| server.returning_files.is_empty())
        {
            return;
        }
        // The peers first get time to confirm their copies without these payloads.
        self.run_for(CONFIRM_TIME);
        self.return_files();
        self.check_files_later();
    }

    fn check_files_later(&mut self) {
        self.run_for(65 * SECOND);
        for server in 0..self.servers.len() {
            self.request(server, |services, _| {
                services.check_file();
                Some(())
            });
        }
    }

    /// Makes unreadable payload files readable, unless the server has replaced or removed them.
    fn return_files(&mut self) {
        for server in 0..self.servers.len() {
            let files = std::mem::take(&mut self.servers[server].returning_files);
            for (path, bytes) in files.iter().filter(|(path, _)| path.is_symlink()) {
                fs::remove_file(path).expect("the folder is writable");
                fs::write(path, bytes).expect("the folder is writable");
                let message = number_in(bytes).expect("a payload has a number");
                self.tell(Detail::Steps, || {
                    format!("The file of m{message} is readable again on server {server}.")
                });
            }
        }
    }

    pub(super) fn errors(&self, process: usize) -> Vec<&'static str> {
        let services = self.processes[process].services.as_ref();
        services.map(Services::errors).unwrap_or_default()
    }

    /// `had_errors`: the status before the request. A sender also gives up if the disk is merely slow or short of space.
    pub(super) fn check_status_of_failed_write(&mut self, process: usize, had_errors: bool) {
        let machine = &self.processes[process].threads.machine;
        let is_slow =
            machine.has(|state| state.slow_disk.max(state.stalled_disk).max(state.low_space));
        let is_slow = is_slow || self.ledger.may_overflow_backlog(self.now());
        if !had_errors && !is_slow && machine.has(|state| state.unwritable()) {
            self.expect_error(process, "store a message");
        }
    }

    pub(super) fn expect_error(&mut self, process: usize, task: &str) {
        let server = self.processes[process].server;
        if self.errors(process).is_empty() && !self.has_salvaged(server) {
            let evidence = format!(
                "Server {server} could not {task} at {}.",
                seconds(self.now())
            );
            self.early_violation
                .get_or_insert(Violation::new(HONEST, evidence));
        }
    }

    /// The status warns of this file.
    fn has_salvaged(&self, server: usize) -> bool {
        self.servers[server]
            .machine
            .folder
            .join("history.db.damaged")
            .exists()
    }

    pub(super) fn judge_status(&mut self) -> Result<(), Violation> {
        for process in 0..self.processes.len() {
            let (server, errors) = (self.processes[process].server, self.errors(process));
            let has_salvaged = self.has_salvaged(server);
            self.count(Rare::FileIsSalvaged, has_salvaged);
            if has_salvaged && !self.ledger.has_damage() {
                return Err(Violation::new(
                    "an intact file stays in place",
                    format!("Server {server} has replaced its file."),
                ));
            }
            if !errors.is_empty() {
                return Err(Violation::new(
                    "a server recovers",
                    format!("Server {server} still reports {errors:?}."),
                ));
            }
        }
        self.early_violation.take().map_or(Ok(()), Err)
    }
}
