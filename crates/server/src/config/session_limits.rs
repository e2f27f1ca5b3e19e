//! The limits of sessions that follow from the settings.

use mles_connection::outbound::SessionLimits;
use mles_sansio::peering::wire::LINK_HEADER_MAX;

use super::server::Config;

impl From<&Config> for SessionLimits {
    fn from(config: &Config) -> Self {
        Self {
            outbox: config.outbox,
            max_message: config.max_message,
            budget: budget(config),
        }
    }
}

/// Bytes for the outboxes of one thread: its share of the global budget (L3.10). Each thread adds as many bytes to the
/// budget for arriving messages, which all threads share (M4.6).
pub fn budget(config: &Config) -> usize {
    let together = BUDGET_MESSAGES.div_ceil(config.io_threads().into());
    let together = together.max(THREAD_MESSAGES_MIN);
    // A link header may be larger than the largest message (F1.1).
    let least = match config.peering.is_on() {
        true => LINK_HEADER_MAX,
        false => 0,
    };
    config.max_message.max(least).saturating_mul(together)
}

/// The budget in each direction, in messages of the maximum size (M4.6, L3.10).
const BUDGET_MESSAGES: usize = 4;
/// The minimum for each thread that the specification requires.
const THREAD_MESSAGES_MIN: usize = 2;

#[cfg(test)]
mod tests {
    use super::*;

    /// M4.6, L3.10
    #[test]
    fn budgets() {
        for (threads, messages) in [("1", 4), ("2", 2), ("3", 2), ("64", 2)] {
            let args = ["mles", "--max-message", "1MiB", "--threads", threads].map(Into::into);
            let config = Config::load(args.into_iter(), &|_| None, &|_| Vec::new()).unwrap();
            assert_eq!(budget(&config), messages << 20);
        }
    }
}
