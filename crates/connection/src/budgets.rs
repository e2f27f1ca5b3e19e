//! The sizes of the memory budgets for messages.

use mles_sansio::unstable::link_frame::LINK_HEADER_MAX;

use crate::incoming::IncomingBudget;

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
