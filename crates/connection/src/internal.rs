//! For the other crates of Mles. These items can change in any version.

use std::net::TcpStream;
use std::sync::Arc;

use crate::http::{Head, Health};
pub use crate::incoming::turns::{ASK_INTERVAL, Arrival, SMALL_MESSAGE};
use crate::incoming::{IncomingBudget, Reservation};
pub use crate::json::line::{Content, Layout, Line, write_payload};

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

/// The budget of a server with a memory limit. Each thread that shares it gets `outboxes` bytes for its outboxes, and
/// about a quarter of that for its other buffers. Small messages get a quarter of `incoming` on top.
#[must_use]
pub fn limited_budget(incoming: usize, outboxes: usize) -> IncomingBudget {
    IncomingBudget::new(incoming)
        .with_outboxes(outboxes)
        .with_small_messages((incoming / 4).max(SMALL_MESSAGES_MIN))
}

/// The budget of a server without a memory limit.
#[must_use]
pub fn default_budget(incoming: usize) -> IncomingBudget {
    IncomingBudget::new(incoming).with_small_messages(incoming.max(SMALL_MESSAGES_MIN))
}

/// Enough for the first bytes of about a hundred sessions that wait.
const SMALL_MESSAGES_MIN: usize = 2 << 20;

/// Limits the room for large messages, up to its original size. It takes effect when the next message grows.
pub fn resize_budget(budget: &IncomingBudget, bytes: usize) {
    budget.set_limit(bytes);
}

/// How long the oldest waiting message has waited for room.
#[must_use]
pub fn longest_wait(budget: &IncomingBudget) -> std::time::Duration {
    budget.longest_wait()
}
