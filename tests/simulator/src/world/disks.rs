//! Power cuts, failed syncs and disks without room, and what a server promises in spite of them.

use rusqlite::{Connection, OpenFlags};

use super::World;
use crate::coverage::Rare;
use crate::ledger::Violation;
use crate::plan::{Action, Step, seconds};

const STAYS_REMOVED: &str = "the file of a removed payload stays removed";

impl World<'_> {
    /// To the ledger, the fault is a full disk: it delays messages, but excuses no loss of a confirmed one.
    pub(super) fn note_unwritable_disk(&mut self, step: &Step) {
        self.ledger.note_step(Step {
            action: Action::FullDisk,
            at: self.now(),
            ..*step
        });
    }

    pub(super) fn cut_power(&mut self, step: &Step) {
        let machine = self.servers[step.target].machine.clone();
        let is_out_of_order = self.setup.has_all_disk_faults() && step.choice % 2 == 1;
        let has_lost = machine.cut_log(step.choice % 3, is_out_of_order);
        self.count(Rare::PowerCutLosesCommits, has_lost);

        if let Some(name) = machine.revert_folders().first() {
            let evidence = format!(
                "A power cut has brought {} back to server {}.",
                name.display(),
                step.target
            );
            self.early_violation
                .get_or_insert(Violation::new(STAYS_REMOVED, evidence));
        }
    }

    /// Call it with the result of a deletion. The plans with such a disk give it no other fault.
    pub(super) fn check_deletion(&mut self, server: usize, is_stored: bool) {
        let has_no_room = self.servers[server].machine.has(|state| state.no_room);
        let is_refusing = self.servers[server]
            .process
            .is_some_and(|process| !self.errors(process).is_empty());
        self.count(Rare::FullServerDeletes, has_no_room && is_refusing);

        if has_no_room && !is_stored {
            let evidence = format!(
                "Server {server} has not stored a deletion at {}.",
                seconds(self.now())
            );
            self.early_violation
                .get_or_insert(Violation::new("a server leaves room to delete", evidence));
        }
    }

    /// Each payload file has a row when the faults are over.
    pub(super) fn judge_payload_files(&self) -> Result<(), Violation> {
        for (index, server) in self.servers.iter().enumerate() {
            let files = server.machine.settled_payloads().len() as i64;
            if files == 0 {
                continue;
            }
            let flags = OpenFlags::SQLITE_OPEN_READ_ONLY;
            let count = "SELECT count(has_file) FROM archived";
            let rows: i64 = Connection::open_with_flags(server.machine.file(), flags)
                .and_then(|file| file.query_row(count, [], |row| row.get(0)))
                .expect("the file is readable");
            if files > rows {
                let evidence = format!("Server {index} has {files} files for {rows} rows.");
                return Err(Violation::new(STAYS_REMOVED, evidence));
            }
        }
        Ok(())
    }
}
