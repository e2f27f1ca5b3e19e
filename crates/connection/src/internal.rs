//! For the other crates of Mles. These items can change in any version.

use std::net::TcpStream;
use std::sync::Arc;

use crate::incoming::{IncomingBudget, Reservation};

/// Like [`IncomingBudget::for_upload`], for a thread that calls [`Reservation::check`] while it waits. Only the
/// shutdown of the server shuts the socket down.
#[must_use]
pub fn polled_upload(budget: &IncomingBudget, socket: Arc<TcpStream>) -> Reservation {
    budget.for_polled_upload(socket)
}
