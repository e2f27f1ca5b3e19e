//! Decides when the alert of a subject opens, changes and ends. All times are seconds in which the server has run.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::base::problem::{Code, Subject};

#[cfg(test)]
mod tests;

pub(super) const DAY: u64 = 24 * 3600;
const WEEK: u64 = 7 * DAY;

/// A subject has to be good for this long before its alert ends.
const CALM: u64 = 30;

/// The same after a restart or a relapse, and before an alert names a milder problem.
const LONG_CALM: u64 = 10 * 60;

/// Good time cancels bad time at this ratio, so a subject that is bad for over a fifth of the time gets an alert.
const GOOD_PER_BAD: u64 = 4;

/// A problem that returns within a day reopens its alert after this time at the latest.
const RELAPSE: u64 = 60;

/// What the server knows of a subject.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Finding {
    Good,
    /// With the worst of its problems.
    Bad(Code),
    Unknown,
}

pub(crate) type Findings = BTreeMap<Subject, Finding>;

/// The place of an alert on the channel.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Card {
    /// The sequence ID.
    pub(super) id: String,
    /// The message that all others correct.
    pub(super) first: String,
}

/// A message to publish.
#[derive(Debug)]
pub(super) struct Change {
    pub(super) subject: Subject,
    /// `None` resolves the alert.
    pub(super) cause: Option<Code>,
    /// Whether it notifies the operator.
    pub(super) is_loud: bool,
    /// Whether it silences the notification of the previous message.
    pub(super) is_calmed: bool,
    /// The alert to update.
    pub(super) card: Option<Card>,
}

/// It lists only the subjects that have had a problem recently.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Tracker(BTreeMap<Subject, Track>);

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
struct Track {
    /// The bad time that has added up while no alert was open.
    bad: u64,
    /// What the open alert says.
    shown: Option<Code>,
    /// Whether the last message has notified the operator.
    is_loud: bool,
    /// It stays for a day after the end, because a problem that returns reopens it.
    card: Option<Card>,
    /// For how long the subject has been better than the alert says.
    better: u64,
    /// For how long it has been good.
    good: u64,
    needs_long_calm: bool,
    /// The time until the open alert is repeated. It is 0 if the operator has not been notified of its cause.
    repeat_in: u64,
    /// For each of the last two notifications, the time until it is a day old.
    notified: [u64; 2],
    /// The cause of the last notification.
    peak: Option<Code>,
    /// The time until a resolved alert is forgotten.
    forget_in: u64,
}

impl Tracker {
    /// The findings hold for the last `seconds`. A change is returned again until it is [recorded](Self::record).
    pub(super) fn observe(&mut self, seconds: u64, findings: &Findings) -> Vec<Change> {
        let mut changes = Vec::new();
        for (subject, finding) in findings {
            let track = self.0.entry(*subject).or_default();
            track.age(seconds);
            changes.extend(track.observe(seconds, *finding).map(|(cause, is_loud)| {
                Change {
                    subject: *subject,
                    cause,
                    is_loud,
                    is_calmed: track.is_loud && !is_loud,
                    // A notification of a returned problem starts a new alert at the end of the channel.
                    card: track
                        .card
                        .clone()
                        .filter(|_| track.shown.is_some() || !is_loud),
                }
            }));
        }
        self.0
            .retain(|_, track| track.card.is_some() || track.bad > 0);
        changes
    }

    pub(super) fn record(&mut self, change: &Change, card: Card) {
        let track = self.0.entry(change.subject).or_default();
        if change.is_loud {
            (track.notified, track.peak) = ([DAY, track.notified[0]], change.cause);
            track.repeat_in = WEEK;
        } else if change.cause > track.shown {
            track.repeat_in = 0;
        }
        track.needs_long_calm |= track.card.is_some() && track.shown.is_none();
        (track.shown, track.card, track.is_loud) = (change.cause, Some(card), change.is_loud);
        (track.bad, track.better, track.forget_in) = (0, 0, DAY);
    }

    /// Takes over an open alert, unless the subject already has one. `age` is that of its last message, if that was loud.
    pub(super) fn adopt(&mut self, cause: Code, card: Card, age: Option<u64>) {
        let track = self.0.entry(cause.subject()).or_default();
        if track.shown.is_none() {
            (track.shown, track.card) = (Some(cause), Some(card));
            track.repeat_in = age.map_or(0, |age| WEEK.saturating_sub(age));
            (track.is_loud, track.needs_long_calm) = (age.is_some(), true);
        }
    }

    /// A new run needs time to notice each problem.
    pub(super) fn restart(&mut self) {
        for track in self.0.values_mut().filter(|it| it.shown.is_some()) {
            (track.better, track.good, track.needs_long_calm) = (0, 0, true);
        }
    }

    pub(super) fn open_causes(&self) -> impl Iterator<Item = Code> {
        self.0.values().filter_map(|track| track.shown)
    }
}

impl Track {
    fn age(&mut self, seconds: u64) {
        let [last, before] = &mut self.notified;
        for time in [last, before, &mut self.repeat_in, &mut self.forget_in] {
            *time = time.saturating_sub(seconds);
        }
        if self.shown.is_none() && self.forget_in == 0 {
            *self = Self {
                bad: self.bad,
                ..Self::default()
            };
        }
    }

    /// Returns what the alert has to say now, and whether that notifies the operator.
    fn observe(&mut self, seconds: u64, finding: Finding) -> Option<(Option<Code>, bool)> {
        let cause = match finding {
            Finding::Bad(cause) => Some(cause),
            Finding::Good => None,
            Finding::Unknown => {
                (self.better, self.good) = (0, 0);
                return None;
            }
        };
        self.better = if cause < self.shown {
            self.better.saturating_add(seconds)
        } else {
            0
        };
        self.good = cause.map_or(self.good.saturating_add(seconds).min(LONG_CALM), |_| 0);
        if self.shown.is_none() {
            self.bad = match cause {
                Some(_) => self.bad.saturating_add(seconds),
                None => self.bad.saturating_sub(seconds.div_ceil(GOOD_PER_BAD)),
            };
            let longest = if self.card.is_some() {
                RELAPSE
            } else {
                u64::MAX
            };
            cause.filter(|cause| self.bad >= cause.delay().min(longest))?;
        }

        // A subject notifies at most twice a day, unless it keeps getting worse.
        let may_notify = cause.is_some() && (self.notified[1] == 0 || cause > self.peak);
        let calm = if self.needs_long_calm || cause.is_some() {
            LONG_CALM
        } else {
            CALM
        };
        if cause > self.shown {
            Some((cause, may_notify))
        } else if may_notify && self.repeat_in == 0 {
            Some((cause, true))
        } else {
            let improved = cause.map_or(self.good, |_| self.better);
            (improved >= calm).then_some((cause, false))
        }
    }
}
