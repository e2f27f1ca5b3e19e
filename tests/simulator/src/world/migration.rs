//! Makes a server migrate a file of version 0.3.0, which has no stamps.

use rusqlite::Connection;

use super::World;
use crate::coverage::Rare;
use crate::plan::Step;

/// Undoes the transactions of the migration, from the last one to the first.
const UNDO: [&str; 3] = [
    "DROP INDEX archived_by_stamp; ALTER TABLE kept DROP stamp; ALTER TABLE archived DROP stamp",
    "DROP TABLE arrival",
    "ALTER TABLE entry DROP stamp",
];

impl World<'_> {
    /// Stops the server, and leaves its file as it is before a migration, or after an interrupted one.
    pub(super) fn downgrade(&mut self, step: &Step) {
        self.restart(step.target, self.now());
        // Version 0.3.0 makes no promise about late messages.
        let file = self.servers[step.target].machine.file();
        if !self.ledger.is_single() || self.ledger.has_wrong_clock() || !file.exists() {
            return;
        }
        let connection = Connection::open(file).expect("the file can be opened");
        let statements = ["DELETE FROM arrival"]
            .iter()
            .chain(&UNDO[..=step.choice % 3]);
        // A statement fails if the file has no archive, or if a full disk has kept the migration from it.
        let undone = statements.filter(|sql| connection.execute_batch(sql).is_ok());
        self.count(Rare::FileIsMigrated, undone.count() > 1);
    }
}
