//! Correction of dates that a wrong clock has given (spec: S2.5).

use super::Channel;
use crate::api::limits::AHEAD_MAX;
use crate::api::{Name, Now};

/// The channels that a [`DateCorrection`] applies to.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Scope {
    /// Every channel.
    All,
    /// The channel of this name.
    Channel(Name),
}

impl Scope {
    /// Whether the scope includes a channel.
    #[must_use]
    pub fn contains(&self, channel: &str) -> bool {
        match self {
            Self::All => true,
            Self::Channel(name) => **name == *channel,
        }
    }
}

/// New dates for messages that a wrong clock has dated, in the same order (S2.5). All times are in
/// microseconds.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DateCorrection {
    /// The channels of the messages.
    pub scope: Scope,
    /// The clock at the time of the correction.
    pub now: u64,
    /// Later dates are wrong.
    pub latest_right: u64,
    /// How far the latest message was ahead of the clock. All wrong dates become earlier by this.
    pub ahead: u64,
    /// No corrected date is earlier.
    pub floor: u64,
}

impl DateCorrection {
    /// The right date for a time stamp.
    #[must_use]
    pub fn apply(&self, ts: u64) -> u64 {
        if ts <= self.latest_right {
            return ts;
        }
        let date = ts.saturating_sub(self.ahead);
        date.min(self.latest_right).max(self.floor)
    }
}

impl Channel {
    /// The correction that moves dates that are too far ahead of the clock back to it (S2.5).
    pub(crate) fn date_correction(&self, now: Now) -> DateCorrection {
        let latest_right = now.unix.saturating_add(AHEAD_MAX);
        let dates = self.history.iter().map(|entry| entry.ts);
        let floor = dates.take_while(|ts| *ts <= latest_right).last();
        DateCorrection {
            scope: Scope::Channel(self.name.clone()),
            now: now.unix,
            latest_right,
            ahead: self.last_ts.saturating_sub(now.unix),
            floor: floor.unwrap_or(0),
        }
    }

    pub(super) fn correct_dates(&mut self, correction: &DateCorrection) {
        let correct = |ts: &mut u64| *ts = correction.apply(*ts);
        correct(&mut self.last_ts);
        correct(&mut self.own_ts);
        self.versions.dates().for_each(correct);
        self.history.losses.dates().for_each(correct);
        self.archive.correct_dates(correction);
        self.history.correct_dates(correction);
        // V8.3: corrected dates can precede right ones.
        let dates = self.history.iter().map(|record| record.ts);
        self.last_ts = dates.fold(self.last_ts.max(self.own_ts), u64::max);
        self.waiting.correct_dates(correction);
    }
}

#[cfg(test)]
mod tests {
    use crate::api::{Config, Entry, Frame, NodeId};
    use crate::context::Context;

    /// S2.5
    #[test]
    fn later_messages_of_a_corrected_origin_keep_their_dates() {
        const DAY: u64 = 24 * 60 * 60 * 1_000_000;
        let (mut cx, room) = Context::with_member(Config::default());
        let accept = |cx: &mut Context, seq, ts| {
            let (origin, uid, frame) = (NodeId(2), "bob".into(), Frame::text("hello"));
            let entry = Entry {
                origin,
                seq,
                ts,
                uid,
                frame,
            };
            cx.channels.update(room, |channel| {
                channel.accept_numbered(
                    cx.now,
                    cx.node_id,
                    entry.into(),
                    8,
                    &mut cx.stamps,
                    &cx.config,
                )
            });
        };
        let now = cx.now.unix;
        accept(&mut cx, 1, now + DAY);
        let correction = cx.channels.get(room).unwrap().date_correction(cx.now);
        cx.channels.correct_dates(room, &correction);
        accept(&mut cx, 2, now + 1);
        let history = cx.channels.get(room).unwrap().history.iter();
        assert!(history.map(|entry| entry.ts).eq([now, now + 1]));
    }
}
