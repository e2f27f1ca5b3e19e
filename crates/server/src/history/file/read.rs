//! Reads a whole file, as inputs that restore a node.

use std::path::Path;

use mles_sansio::{Input, history};
use rusqlite::Connection;

use super::archive::senders;
use super::connection::{WITHOUT_LOG, open_to_read, open_with};
use super::tables::deletions::{read_deletions, read_losses};
use super::tables::window::{Order, read_entries};
use super::tables::{dates, stamps, watches};
use super::trouble::Trouble;
use crate::history::base::losses;

/// Reads what can be read of a file that can't be written, or that is damaged.
pub(crate) fn read_only(path: &Path, restore: &mut dyn FnMut(Input)) -> Result<(), Trouble> {
    let connection = match open_to_read(path) {
        Err(Trouble::Passing(_)) => open_with(path, WITHOUT_LOG)?,
        opened => opened?,
    };
    // Backwards, a damaged file has the newest entries: the node takes each only once.
    read(&connection, Order::Written, restore)
        .or_else(|_| read(&connection, Order::Backwards, restore))
}

/// Whether [`read_only`] omits the latest messages, because it can read the file but not its log.
pub(crate) fn omits_log(path: &Path) -> bool {
    matches!(open_to_read(path), Err(Trouble::Passing(_))) && open_with(path, WITHOUT_LOG).is_ok()
}

/// Passes the deletions to `restore`, then all entries in this order, then the losses, the senders and the watches.
pub(crate) fn read(
    connection: &Connection,
    order: Order,
    restore: &mut dyn FnMut(Input),
) -> Result<(), Trouble> {
    // A damaged log must not cost the entries.
    let deletions = read_deletions(connection, restore);
    read_entries(connection, order, restore)?;
    restore_losses(connection, restore)?;
    senders::read(connection, restore)?;
    watches::read(connection, restore)?;
    restore(dates::read(connection)?);
    restore(history::Input::RestoreStamps(stamps::read(connection)?.into()).into());
    deletions
}

pub(crate) fn restore_losses(
    connection: &Connection,
    restore: &mut dyn FnMut(Input),
) -> Result<(), Trouble> {
    for loss in read_losses(connection)? {
        restore(losses::to_input(loss).into());
    }
    Ok(())
}
