//! For the other crates of Mles. These items can change in any version.

use mles_sansio::peering::wire::LINK_HEADER_MAX;
use mles_sansio::{Output, control, history};

pub use self::dial::{DIAL_TIMEOUT, DialHandshake};
#[cfg(feature = "streams")]
pub use self::woken::Woken;
use crate::http::Health;
use crate::incoming::IncomingBudget;
pub use crate::incoming::turns::{ASK_INTERVAL, Arrival, SMALL_MESSAGE};
pub use crate::json::line::{Content, Layout, Line, write_payload};
use crate::pending::{Pending, Policy, Progress, Settings};
use crate::transport::Socket;

mod dial;
#[cfg(feature = "streams")]
mod woken;

/// Whether an output only has to be passed to [`execute_output`](crate::connections::Connections::execute_output).
/// An `Admitted` and a `Close` go there too, but a server also counts them.
#[inline]
#[must_use]
pub fn is_for_sessions(output: &Output) -> bool {
    matches!(
        output,
        Output::Send { .. }
            | Output::Broadcast { .. }
            | Output::Replay { .. }
            | Output::Join { .. }
            | Output::Leave { .. }
            | Output::Resume { .. }
            | Output::Ping { .. }
            | Output::Discard { .. }
            | Output::History(history::Output::Pause(_) | history::Output::Unpause(_))
            | Output::Control(control::Output::Pace(..))
    )
}

/// Like [`Pending::ready`], for a socket that has its own TLS and a server that has no web server.
pub fn ready_without_tls<S: Socket>(
    pending: &mut Pending<S>,
    health: &Health,
    policy: &impl Policy,
) -> Progress {
    let settings = Settings {
        tls: None,
        health,
        has_web: false,
        router: None,
    };
    pending.ready_with(settings, policy)
}

/// Describes a server that does not serve the chat page.
#[must_use]
pub fn without_page(mut health: Health) -> Health {
    health.lacks_page = true;
    health
}

/// Bytes for the outboxes of one of `threads` threads: its share of the global budget (L3.10).
#[must_use]
pub fn thread_budget(max_message: usize, threads: usize, has_links: bool) -> usize {
    let messages = BUDGET_MESSAGES.div_ceil(threads).max(THREAD_MESSAGES_MIN);
    // A link header may be larger than the largest message (F1.1).
    let least = if has_links { LINK_HEADER_MAX } else { 0 };
    max_message.max(least).saturating_mul(messages)
}

/// The budget in each direction, in messages of the maximum size (M4.6, L3.10).
const BUDGET_MESSAGES: usize = 4;
/// The minimum for each thread that the specification requires.
const THREAD_MESSAGES_MIN: usize = 2;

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
