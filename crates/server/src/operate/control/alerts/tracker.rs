//! Decides when a problem raises, repeats or resolves its alert. Times are seconds since the server's start.

use std::collections::{BTreeMap, BTreeSet};

use mles_sansio::EntryId;

pub(super) const MINUTE: i64 = 60;
pub(super) const HOUR: i64 = 60 * MINUTE;
const DAY: i64 = 24 * HOUR;
const WEEK: i64 = 7 * DAY;

/// A problem has usually ended if it stays away for this long.
const CALM: i64 = 30;
/// The same after a restart, when the server has not noticed every problem yet.
const CALM_AFTER_START: i64 = 10 * MINUTE;

#[derive(Default)]
pub(super) struct Tracker(BTreeMap<String, Topic>);

#[derive(Default)]
struct Topic {
    is_present: bool,
    /// When `is_present` last changed.
    since: i64,
    open: Option<OpenAlert>,
    resolved_at: Option<i64>,
}

struct OpenAlert {
    first: EntryId,
    sent_at: i64,
    /// The time without the problem after which the alert is resolved.
    calm: i64,
}

/// A message to publish.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Change {
    pub(super) topic: String,
    pub(super) is_resolved: bool,
    /// The alert to update.
    pub(super) first: Option<EntryId>,
}

impl Tracker {
    /// `present` has the topic of each current problem, and the time for which it must last. A change is returned again
    /// until it is [recorded](Self::record).
    pub(super) fn changes(&mut self, now: i64, present: &BTreeSet<(String, i64)>) -> Vec<Change> {
        for (name, _) in present {
            self.0.entry(name.clone()).or_default();
        }

        let change = |(name, topic): (&String, &mut Topic)| {
            let problem = present.iter().find(|(other, _)| other == name);
            if topic.is_present != problem.is_some() {
                (topic.is_present, topic.since) = (problem.is_some(), now);
            }

            let is_due = match (&topic.open, problem) {
                (None, Some((_, delay))) => now - topic.since >= *delay,
                (Some(alert), Some(_)) => now - alert.sent_at >= WEEK,
                (Some(alert), None) => now - topic.since >= alert.calm,
                (None, None) => false,
            };
            is_due.then(|| Change {
                topic: name.clone(),
                is_resolved: problem.is_none(),
                first: topic.open.as_ref().map(|alert| alert.first),
            })
        };
        self.0.iter_mut().filter_map(change).collect()
    }

    pub(super) fn record(&mut self, now: i64, change: Change, first: EntryId) {
        let topic = self.0.entry(change.topic).or_default();
        if change.is_resolved {
            (topic.open, topic.resolved_at) = (None, Some(now));
            return;
        }

        // A problem that returns soon would otherwise notify the operator each time.
        let has_returned = topic.resolved_at.is_some_and(|at| now - at < DAY);
        let usual_calm = if has_returned { DAY } else { CALM };
        let calm = topic.open.as_ref().map_or(usual_calm, |alert| alert.calm);
        topic.open = Some(OpenAlert {
            first,
            sent_at: now,
            calm,
        });
    }

    /// Adopts the newest message of an earlier run. `open` is the first message of its alert, unless that is resolved.
    pub(super) fn recall(&mut self, name: &str, open: Option<EntryId>, sent_at: i64) {
        let topic = self.0.entry(name.to_owned()).or_default();
        if topic.open.is_some() || topic.resolved_at.is_some() {
            return;
        }

        topic.resolved_at = open.is_none().then_some(sent_at);
        topic.open = open.map(|first| OpenAlert {
            first,
            sent_at,
            calm: CALM_AFTER_START,
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FIRST: EntryId = EntryId {
        server: 1,
        number: 1,
    };

    /// Checks every 20 seconds. Returns the time and the kind of each message.
    fn run(
        mut tracker: Tracker,
        delay: i64,
        end: i64,
        is_present: fn(i64) -> bool,
    ) -> Vec<(i64, &'static str)> {
        let mut messages = Vec::new();
        for now in (0..end).step_by(20) {
            let present = BTreeSet::from_iter(is_present(now).then(|| ("disk".to_owned(), delay)));
            for change in tracker.changes(now, &present) {
                messages.push(match (change.is_resolved, change.first) {
                    (true, _) => (now, "resolved"),
                    (false, None) => (now, "raised"),
                    (false, Some(_)) => (now, "repeated"),
                });
                tracker.record(now, change, FIRST);
            }
        }
        messages
    }

    #[test]
    fn a_lasting_problem_is_raised_repeated_weekly_and_resolved() {
        let messages = run(Tracker::default(), HOUR, 3 * WEEK, |now| now < 2 * WEEK);
        let expected = [
            (HOUR, "raised"),
            (HOUR + WEEK, "repeated"),
            (2 * WEEK + 40, "resolved"),
        ];
        assert_eq!(messages, expected);
    }

    #[test]
    fn brief_outages_are_not_reported() {
        assert_eq!(
            run(Tracker::default(), HOUR, WEEK, |now| now % DAY
                < 50 * MINUTE),
            []
        );
    }

    #[test]
    fn flapping_raises_two_alerts() {
        let messages = run(Tracker::default(), 0, WEEK, |now| {
            now < 3 * DAY && now % 600 < 300
        });
        let last_end = 3 * DAY - 300;
        let expected = [
            (0, "raised"),
            (340, "resolved"),
            (600, "raised"),
            (last_end + DAY, "resolved"),
        ];
        assert_eq!(messages, expected);
    }

    #[test]
    fn a_restart_neither_raises_nor_resolves_an_open_alert_early() {
        let restarted = || {
            let mut tracker = Tracker::default();
            tracker.recall("disk", Some(FIRST), -6 * DAY);
            tracker.recall("disk", None, -8 * DAY);
            tracker
        };
        assert_eq!(
            run(restarted(), 0, WEEK, |now| now > 5 * MINUTE),
            [(DAY, "repeated")]
        );
        assert_eq!(
            run(restarted(), 0, WEEK, |_| false),
            [(10 * MINUTE, "resolved")]
        );
    }
}
