//! The history file stores a loss of all channels as a loss of the channel with the empty name.

use mles_sansio::Name;
#[cfg(feature = "history")]
use mles_sansio::history::StoredState;
use mles_sansio::history::{GeneralLoss, Loss};

/// The stored form of a loss of all channels.
pub(crate) fn to_row(loss: GeneralLoss) -> Loss {
    Loss::new(Name::default(), loss.origin, loss.number, loss.ts)
}

/// Adds the stored losses to a node's state.
#[cfg(feature = "history")]
pub(crate) fn add_rows(state: &mut StoredState, rows: Vec<Loss>) {
    for row in rows {
        if !row.channel.is_empty() {
            state.losses.push(row);
            continue;
        }
        state.general_losses.push(GeneralLoss {
            origin: row.origin,
            number: row.seq,
            ts: row.ts,
        });
    }
}
