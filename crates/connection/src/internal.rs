//! For the other crates of Mles. These items can change in any version.

use std::net::TcpStream;
use std::sync::Arc;

use crate::http::{Head, Health};
use crate::incoming::{IncomingBudget, Reservation};

/// Lets `wants` choose the requests that go to the web server under
/// [`has_channels`](crate::pending::AcceptConfig::has_channels). Only the first call counts.
pub fn set_router(health: &Health, wants: fn(&Head<'_>) -> bool) {
    health.router.get_or_init(|| wants);
}

/// Like [`IncomingBudget::for_upload`], for a thread that calls [`Reservation::check`] while it waits. Only the
/// shutdown of the server shuts the socket down.
#[must_use]
pub fn polled_upload(budget: &IncomingBudget, socket: Arc<TcpStream>) -> Reservation {
    budget.for_polled_upload(socket)
}

/// Appends the field `sent` to the line of a message that has one (Q5.1).
pub fn write_sent(sent: Option<mles_sansio::Sent>, out: &mut String) {
    use std::fmt::Write;

    if let Some(sent) = sent {
        let _ = write!(out, r#","sent":"{sent}""#);
    }
}

/// The budget of a server with a memory limit. Each thread that shares it gets `outboxes` bytes for its outboxes, and
/// about a quarter of that for its other buffers.
#[must_use]
pub fn limited_budget(incoming: usize, outboxes: usize) -> IncomingBudget {
    IncomingBudget::new(incoming).with_outboxes(outboxes)
}

/// Changes the size of the budget. It takes effect when the next message grows.
pub fn resize_budget(budget: &IncomingBudget, bytes: usize) {
    budget.set_limit(bytes);
}
