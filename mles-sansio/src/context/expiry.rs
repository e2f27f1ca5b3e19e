//! Expiry of the history of unused channels (spec: L1.3).

use core::time::Duration;

use super::{Context, Deadline};
use crate::api::{GroupId, Notice, micros};

impl Context {
    /// Deletes the channel that was unused longest, if its history has expired (L1.3), and arms the
    /// timer again.
    pub(crate) fn expire_history(&mut self) {
        self.expiry_at = None;
        if let Some((last, group)) = self.channels.oldest_idle()
            && self.time_left(last) == 0
        {
            if self.needs_renewal(group) {
                let now = self.clock.counter();
                self.channels
                    .update(group, |channel| channel.archive.renewed_at = now);
                // A renewal that gains no time would be due again at once.
                if last == now {
                    let at = self.now.mono + Duration::from_micros(EXPIRY_CHECK_INTERVAL);
                    return self
                        .out
                        .timers
                        .reset(&mut self.expiry_at, Some(at), Deadline::Expiry);
                }
            } else if let Some(channel) = self.channels.forget(group) {
                self.out.notice(Notice::Expired { channel });
            }
        }
        self.arm_expiry();
    }

    /// The running time until a channel expires that has been unused from this position on.
    fn time_left(&self, position: u64) -> u64 {
        // Without the history extension, positions follow the clock, even backwards.
        let now = match self.config.archive {
            Some(_) => self.clock.counter(),
            None => self.now.unix,
        };
        let expiry = micros(self.config.history_expiry);
        let by_position = position.saturating_add(expiry).saturating_sub(now);
        by_position.max(expiry.saturating_sub(self.clock.age_of(position)))
    }

    fn needs_renewal(&self, group: GroupId) -> bool {
        let Some(channel) = self.channels.get(group) else {
            return false;
        };
        // Y3.4: the counter may have jumped over the extra time of a personal channel.
        let lifetime = micros(self.config.history_expiry).saturating_add(channel.extra_time());
        let is_young = self.clock.age_of(channel.last_ts) < lifetime;

        // V5.5: only a channel with a window is joined when a partition ends.
        let keep = self.local_retention(group);
        let is_kept = keep.is_some() && channel.last_ts >= self.expired_before(keep);
        is_young || self.config.peering.key.is_some() && is_kept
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
