//! Makes a server migrate a file of version 0.3.0, which has no stamps.

use rusqlite::Connection;

use super::World;
use crate::coverage::Rare;
use crate::plan::Step;

/// Makes the file one of version 0.6.0.
const SCHEMA_2: &str = "BEGIN; DROP VIEW message; DROP INDEX archived_by_date; DROP TABLE running; \
    ALTER TABLE entry DROP date; ALTER TABLE archived DROP date; DELETE FROM guard WHERE name = 'upgraded'; \
    PRAGMA user_version = 2; COMMIT";

/// Undoes the transactions with which that version added stamps, from the last one to the first.
const UNDO: [&str; 3] = [
    "DROP INDEX archived_by_stamp; ALTER TABLE kept DROP stamp; ALTER TABLE archived DROP stamp",
    "DROP TABLE arrival",
    "ALTER TABLE entry DROP stamp",
];

impl World<'_> {
    /// Stops the server, and leaves its file as it is before a migration, or after an interrupted one.
    pub(super) fn downgrade(&mut self, step: &Step) {
        self.restart(step.target, self.now());
        // Version 0.3.0 makes no promise about late messages, and has no dates beside positions.
        let file = self.servers[step.target].machine.file();
        if !self.ledger.is_single() || self.ledger.has_wrong_clock() || !file.exists() {
            return;
        }
        let connection = Connection::open(file).expect("the file can be opened");
        // A full disk may have kept the server from creating or migrating the file.
        if connection.execute_batch(SCHEMA_2).is_err() {
            return;
        }
        let statements = ["DELETE FROM arrival"]
            .iter()
            .chain(&UNDO[..=step.choice % 3]);
        let undone = statements.filter(|sql| connection.execute_batch(sql).is_ok());
        self.count(Rare::FileIsMigrated, undone.count() > 1);
    }
}
