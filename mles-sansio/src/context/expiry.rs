//! Expiry of the history of unused channels (spec: L1.3).

use core::time::Duration;

use super::{Context, Deadline};
use crate::api::{GroupId, Instant, Notice, micros};

impl Context {
    /// Deletes the channel that was unused longest, if its history has expired (L1.3), and arms the
    /// timer again: at once if more may be due, and after an hour at most, because the wall clock
    /// can jump.
    pub(crate) fn expire_history(&mut self) {
        self.expiry_at = None;
        let after = micros(self.config.history_expiry);
        if let Some((last, group)) = self.channels.oldest_idle()
            && last.saturating_add(after) <= self.now.unix
            && self.expiry_paused_until() <= self.now.mono
        {
            // V5.5: only a channel with a window is joined when a partition ends.
            if self.config.peering.key.is_some() && self.has_kept_window(group) {
                let now = self.now.unix;
                self.channels
                    .update(group, |it| it.archive.renewed_at = now);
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

    /// Whether a channel is kept, and its newest entry has not expired.
    fn has_kept_window(&self, group: GroupId) -> bool {
        let kept = self.local_retention(group).zip(self.channels.get(group));
        kept.is_some_and(|(keep, it)| it.last_ts >= keep.expired_before(self.now.unix))
    }

    fn expiry_paused_until(&self) -> Instant {
        let after = self.config.history_expiry;
        self.wall_clock.expiry_paused_until(after)
    }

    /// Arms the timer for the channel that was unused longest, if there is one.
    pub(crate) fn arm_expiry(&mut self) {
        let Some((last, _)) = self.channels.oldest_idle() else {
            return;
        };
        let due = last.saturating_add(micros(self.config.history_expiry));
        let paused = self.expiry_paused_until().micros_since(self.now.mono);
        let wait = due
            .saturating_sub(self.now.unix)
            .max(paused)
            .min(EXPIRY_CHECK_INTERVAL);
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
