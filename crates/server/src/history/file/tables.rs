//! Creates the tables that every file has. The submodules read and write rows on any connection.

use rusqlite::Connection;

use super::checksum;
use super::connection::has_tables;
use super::trouble::Trouble;
use window::has_column;

pub(crate) mod dates;
pub(crate) mod deletions;
pub(crate) mod kept;
pub(crate) mod stamps;
pub(crate) mod watches;
pub(crate) mod window;

const SCHEMA: &str = include_str!("tables/schema.sql");

/// Creates the window's tables, or adds what a file of an earlier version lacks.
pub(crate) fn create_tables(connection: &Connection) -> Result<(), Trouble> {
    if !has_tables(connection)? {
        connection.execute_batch(&format!("BEGIN;\n{SCHEMA}\nCOMMIT;"))?;
    }
    // Earlier versions name the columns that they use, so they can still use the file.
    for column in ["sent", "who"] {
        if !has_column(connection, column)? {
            connection.execute_batch(&format!("ALTER TABLE entry ADD COLUMN {column} TEXT"))?;
        }
    }
    checksum::add_column(connection, "entry")?;
    stamps::add_column(connection, "entry")?;
    connection.execute_batch(stamps::TABLE)?;
    deletions::add_tables(connection)
}
