//! Reads what a node needs of a file.

use mles_sansio::history::StoredState;
use rusqlite::Connection;

use super::archive::senders;
use super::tables::deletions::{read_deletions, read_losses};
use super::tables::window::{Order, read_entries};
use super::tables::{dates, stamps, watches};
use super::trouble::Trouble;
use crate::history::base::losses;

/// Reads everything but the entries. An error in one table does not keep the others from `state`.
pub(crate) fn read_state(connection: &Connection, state: &mut StoredState) -> Result<(), Trouble> {
    let results = [
        read_deletions(connection, &mut state.deletions),
        read_losses(connection).map(|rows| losses::add_rows(state, rows)),
        senders::read(connection, &mut state.senders),
        watches::read(connection, &mut state.watches),
        dates::read(connection).map(|time| state.time = Some(time)),
        stamps::read(connection).map(|stamps| state.stamps = Some(stamps)),
    ];
    results.into_iter().collect()
}

/// Reads everything that a start reads, and calls `on_entry` for each entry.
pub(crate) fn verify(connection: &Connection, mut on_entry: impl FnMut()) -> Result<(), Trouble> {
    read_entries(connection, Order::Written, &mut |_, _| on_entry())?;
    read_state(connection, &mut StoredState::default())
}
