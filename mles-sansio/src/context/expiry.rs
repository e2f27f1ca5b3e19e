//! Expiry of the history of unused channels (spec: L1.3).

use core::time::Duration;

use super::{Context, Deadline};
use crate::api::Notice;
use crate::types::micros;

impl Context {
    /// Deletes the channel that was unused longest, if its history has expired (L1.3), and arms the
    /// timer again.
    pub(crate) fn expire_history(&mut self) {
        self.expiry_at = None;
        let oldest = self.channels.oldest_idle();
        let Some((last, group)) = oldest.filter(|(last, _)| self.time_left(*last) == 0) else {
            return self.arm_expiry();
        };

        match self.ext_renew(group) {
            // A renewal that gains no time would be due again at once.
            Some(renewed) if renewed == last => {
                let at = self.now.mono + Duration::from_micros(EXPIRY_CHECK_INTERVAL);
                return self
                    .out
                    .timers
                    .reset(&mut self.expiry_at, Some(at), Deadline::Expiry);
            }
            Some(_) => {}
            None => {
                if let Some(channel) = self.channels.forget(group) {
                    self.out.notice(Notice::Expired { channel });
                }
            }
        }
        self.arm_expiry();
    }

    /// The time until a channel expires whose last entry has this time stamp.
    fn time_left(&self, ts: u64) -> u64 {
        let expires = ts.saturating_add(micros(self.config.history_expiry));
        let left = expires.saturating_sub(self.now.unix);
        // An extension adds time if the clock has jumped. Otherwise this returns `left`.
        self.ext_time_left(ts, left)
    }

    /// Arms the timer for the channel that was unused longest, if there is one.
    pub(crate) fn arm_expiry(&mut self) {
        let Some((last, _)) = self.channels.oldest_idle() else {
            return;
        };
        let wait = self.time_left(last).min(EXPIRY_CHECK_INTERVAL);
        let at = self.now.mono + Duration::from_micros(wait);
        if self.expiry_at.is_none_or(|armed| armed > at) {
            let timers = &mut self.out.timers;
            timers.reset(&mut self.expiry_at, Some(at), Deadline::Expiry);
        }
    }
}

/// Longest time between two checks, in microseconds.
const EXPIRY_CHECK_INTERVAL: u64 = 60 * 60 * 1_000_000;

#[cfg(test)]
mod tests {
    use crate::access::Channels;
    use crate::history::{self, Retention, Retentions};
    use crate::{Config, Entry, Event, Input, Key, Node, NodeId, Now, Seed};

    #[test]
    fn renewing_a_kept_channel_ends_at_the_largest_date() {
        let mut config = Config::default();
        config.peering.key = Key::new(b"peers");
        let all = Retentions::new([(Channels::Prefix("".into()), Retention::Forever)].into());
        config.archive = Some(history::Archive {
            retentions: all.into(),
            ..Default::default()
        });
        let mut node = Node::new(config, &Seed([1; 32]));
        let now = Now {
            unix: u64::MAX,
            ..Now::default()
        };
        let entry = Entry {
            origin: NodeId(2),
            seq: 1,
            ts: 1,
            uid: "bob".into(),
            frame: "hello".into(),
        };
        let channel = "room".into();
        for input in [
            Input::Restore {
                channel,
                record: entry.into(),
            },
            Event::Timeout.into(),
        ] {
            node.step(now, input).for_each(drop);
        }
        assert!(node.next_timeout().is_none_or(|(at, _)| at > now.mono));
        assert_eq!(node.history("room").count(), 1);
    }
}
