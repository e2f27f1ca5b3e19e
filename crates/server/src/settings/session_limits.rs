//! The limits of sessions that follow from the settings.

use mles_connection::budgets::thread_budget;
use mles_connection::outbound::SessionLimits;

use super::Settings;

impl From<&Settings> for SessionLimits {
    fn from(config: &Settings) -> Self {
        Self {
            outbox: config.outbox,
            max_message: config.max_message,
            budget: budget(config),
        }
    }
}

/// Bytes for the outboxes of one thread: its share of the global budget (L3.10). Each thread adds as many bytes to the
/// budget for arriving messages, which all threads share (M4.6).
pub(crate) fn budget(config: &Settings) -> usize {
    let threads = config.io_threads().into();
    thread_budget(config.max_message, threads, config.peering.is_on())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// M4.6, L3.10
    #[test]
    fn budgets() {
        for (threads, messages) in [("1", 4), ("2", 2), ("3", 2), ("64", 2)] {
            let args = ["mles", "--max-message", "1MiB", "--threads", threads].map(Into::into);
            let config = crate::settings::tests::load_config(args.into_iter(), &|_| None).unwrap();
            assert_eq!(budget(&config), messages << 20);
        }
    }
}
