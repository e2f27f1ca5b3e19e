//! Fits the defaults of other settings to `--memory`.

use std::thread::available_parallelism;

use mles_connection::admission::limits::descriptors;
use rustix::process::{Resource, getrlimit};

use super::Demand;
use crate::base::budgets::Budgets;
use crate::base::units::{KIB, MIB, show_size};
use crate::config::check::Check;
use crate::config::table;
use crate::config::table::THREADS_MAX;
use crate::settings::Settings;

/// With a memory limit, the kernel buffers little for a socket. The outbox then also takes the
/// 4 MiB of a burst that Linux would hold.
const OUTBOX_MAX: u64 = 5 * MIB;

/// The settings that take memory.
const KEYS: [&str; 8] = [
    "max-message",
    "history-bytes",
    "history-channel-bytes",
    "outbox",
    "compression-cache",
    "max-sessions",
    "max-pending-connections",
    "threads",
];

/// Defaults shrink no further than to those for this much memory.
const SCALE_MIN: u64 = 32 * MIB;

/// The defaults for this much memory suit most servers.
const SCALE_AMPLE: u64 = 128 * MIB;

/// Enough for the sensors of a house that all wake up at the same time.
const REQUESTS_MIN: u64 = 64;

/// Larger shares help only with larger messages.
const SHARE_MAX: u64 = 32 * MIB;

impl Check {
    /// Adjusts the defaults until everything fits. Call it before the other settings are read.
    pub(crate) fn fit_into(&mut self, memory: u64) -> Option<Budgets> {
        let mut scale = memory;
        let (demand, least_share) = loop {
            let (demand, share) = (self.demand(scale), self.least_share(scale));
            if demand.share_of(memory) >= share {
                break (demand, share);
            }
            if scale == SCALE_MIN {
                // The least possible limit would leave room for only a few sessions.
                let needed = self.demand(memory).total(self.least_share(memory));
                self.refuse_memory(memory, needed);
                return None;
            }
            scale = SCALE_MIN.max(scale - scale / 16);
        };
        let share = demand.share_of(memory).min(SHARE_MAX.max(least_share));
        let message = share - share % if share < MIB { 256 * KIB } else { MIB };
        self.set_default("max-message", show_size(capped("max-message", message)));
        self.set_default("outbox", show_size(message.min(OUTBOX_MAX)));
        self.set_default("history-bytes", show_size(demand.history));
        self.set_default("compression-cache", (demand.cache / MIB).to_string());
        self.set_default("max-sessions", demand.sessions.to_string());
        self.set_default("max-pending-connections", demand.requests.to_string());
        self.set_default("threads", demand.threads.to_string());
        let is_cramped = scale < SCALE_AMPLE.min(memory / 2);
        Some(Budgets { share, is_cramped })
    }

    /// Other servers may accept messages that this one would miss.
    pub(crate) fn lowered_message_warning(&self, config: &Settings) -> Option<String> {
        let size = config.max_message as u64;
        let is_lowered = self.is_default("max-message") && size < capped("max-message", u64::MAX);
        (is_lowered && config.peering.is_on()).then(|| format!("--memory lowers --max-message to {}, so this server misses the larger messages of other servers: set the same --max-message on all of them", show_size(size)))
    }

    /// The explicit settings, with the defaults for `scale` bytes of memory.
    fn demand(&mut self, scale: u64) -> Demand {
        let scale = scale / MIB;
        let cores = available_parallelism()
            .map_or(1, |cores| cores.get() as u64)
            .min(THREADS_MAX.into());
        let requests = self.explicit("max-pending-connections").unwrap_or(capped(
            "max-pending-connections",
            (scale / 2).max(REQUESTS_MIN.min(scale - SCALE_MIN / MIB)),
        ));
        let open_files = getrlimit(Resource::Nofile).maximum;
        let sessions = descriptors(open_files, open_files, None, requests as u32).max_sessions;
        let of_channel = self.explicit("history-channel-bytes").unwrap_or(0);
        let history = capped("history-bytes", of_channel.max(scale / 16 * MIB));
        Demand {
            threads: self
                .explicit("threads")
                .unwrap_or((scale / 256).clamp(1, cores)),
            sessions: self
                .explicit("max-sessions")
                .unwrap_or((4 * scale).min(sessions.into())),
            requests,
            history: self.explicit("history-bytes").unwrap_or(history),
            cache: self
                .explicit("compression-cache")
                .unwrap_or(capped("compression-cache", scale.div_ceil(64)))
                * MIB,
        }
    }

    fn least_share(&mut self, scale: u64) -> u64 {
        let explicit = self.explicit("max-message").max(self.explicit("outbox"));
        capped("max-message", scale / 128).max(explicit.unwrap_or(0))
    }

    /// The number that the operator has given. A wrong value is reported later, when the setting is read.
    fn explicit(&mut self, key: &'static str) -> Option<u64> {
        self.given(key)?;
        let known = self.mistakes.len();
        let number = self.optional_number(key);
        let is_valid = self.mistakes.split_off(known).is_empty();
        number.filter(|_| is_valid)
    }

    fn refuse_memory(&mut self, memory: u64, needed: u64) {
        let given = KEYS.into_iter().filter_map(|key| {
            self.explicit(key)?;
            Some(format!("{} {}", self.name(key), self.values.get(key)?))
        });
        let given = Vec::from_iter(given).join(" and ");
        let [memory, needed] = [memory, needed].map(show_size);
        self.refuse("memory", format!("{memory} is too little for {given}: raise memory to {needed}, or lower the other settings"));
    }
}

impl Budgets {
    pub(crate) fn cramped_warning(self, config: &Settings) -> Option<String> {
        let sessions = config.max_sessions.filter(|_| self.is_cramped)?;
        let [message, history] = [config.max_message as u64, config.history.bytes].map(show_size);
        Some(format!(
            "--memory: your other settings leave room for only {sessions} sessions, messages of {message}, and {history} of history: raise memory, or lower those settings"
        ))
    }
}

/// Limits a value to the default of its setting.
fn capped(key: &str, value: u64) -> u64 {
    value.min(table::get(key).default_number().unwrap_or(value))
}
