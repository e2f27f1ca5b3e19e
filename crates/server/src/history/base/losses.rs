//! The history file stores a loss of all channels as a loss of the channel with the empty name.

use mles_sansio::Name;
#[cfg(feature = "history")]
use mles_sansio::history;
use mles_sansio::history::{GeneralLoss, Loss};

/// The stored form of a loss of all channels.
pub(crate) fn to_row(loss: GeneralLoss) -> Loss {
    Loss::new(Name::default(), loss.origin, loss.number, loss.ts)
}

/// The input that restores a stored loss.
#[cfg(feature = "history")]
pub(crate) fn to_input(row: Loss) -> history::Input {
    if !row.channel.is_empty() {
        return history::Input::RestoreLoss(row);
    }
    history::Input::RestoreGeneralLoss(GeneralLoss {
        origin: row.origin,
        number: row.seq,
        ts: row.ts,
    })
}
