//! Corrects the dates of all channels after the clock was ahead (spec: V8).

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::time::Duration;

use crate::api::limits::AHEAD_MAX;
use crate::api::{GroupId, NodeId, Now, Output};
use crate::channel::{DateCorrection, Mark, Scope};
use crate::context::Deadline;
use crate::history::calendar::{DRIFT_MAX, is_ahead};
use crate::history::{self, GeneralLoss};
use crate::node::Node;

/// The longest time between two updates of the trusted time.
const CHECK_INTERVAL: Duration = Duration::from_secs(10 * 60);

impl Node {
    /// How far the latest date is ahead of the clock, if that is more than an hour, and the node cannot tell that the
    /// date is wrong. The operator has to set the clock, or to confirm it with [`TrustClock`](crate::history::Input::TrustClock).
    #[must_use]
    #[doc(hidden)]
    pub fn clock_lag(&self, now: Now) -> Option<Duration> {
        let calendar = self.cx.calendar.as_ref()?;
        let latest = calendar
            .overrides(now)
            .unwrap_or(calendar.latest.max(self.cx.channels.latest_date));
        (is_ahead(latest, now) && !calendar.is_wrong(latest, now))
            .then(|| Duration::from_micros(latest - now.unix))
    }

    /// The latest date that this run or an earlier one can have given, in microseconds since 1970. If it comes from a
    /// wrong clock, the next correction turns it into the current time.
    #[must_use]
    #[doc(hidden)]
    pub fn latest_date(&self) -> u64 {
        let latest = self.cx.calendar.as_ref().map(|calendar| calendar.latest);
        latest.unwrap_or(0).max(self.cx.channels.latest_date)
    }

    /// The trusted time advances only when the node gets an input, so an idle node asks for one (V8.1).
    pub(crate) fn arm_clock_check(&mut self) {
        let at = self.cx.now.mono + CHECK_INTERVAL;
        self.cx.out.timers.arm(at, Deadline::Clock);
    }

    /// Call it before an input that can depend on dates.
    #[inline]
    pub(super) fn check_dates(&mut self) {
        let cx = &mut self.cx;
        let Some(calendar) = &mut cx.calendar else {
            return;
        };
        let mut floor = calendar.raise_floor(cx.channels.latest_date);
        let least_error = calendar.least_error();
        calendar.observe(cx.now);

        let latest = calendar.latest.max(cx.channels.latest_date);
        let is_wrong = calendar.is_wrong(latest, cx.now);
        if is_wrong {
            floor = floor.max(calendar.floor_of_run(cx.now).unwrap_or(0));
            calendar.note_correction(cx.now);
        }
        cx.store_time(false);

        if is_wrong {
            let is_exact = latest - cx.now.unix <= least_error.saturating_add(DRIFT_MAX);
            self.correct_all_dates(latest, floor, is_exact); // V8.3
        }
        self.hide_doubted_dates();
    }

    /// A message that gets too early a date can fall before the start of a reader (V8.3).
    fn report_backdating(&mut self, ts: u64) {
        // No node has this origin, so no reader covers the loss.
        let origin = NodeId(self.cx.node_id.0 ^ 1 << 127);
        let loss = GeneralLoss {
            origin,
            number: self.cx.now.mono.as_micros() + 1,
            ts,
        };
        self.record_general_loss(loss);
        self.cx
            .emit_history(history::Output::GeneralLoss(Box::new(loss)));
    }

    #[cold]
    fn correct_all_dates(&mut self, latest: u64, floor: u64, is_exact: bool) {
        let cx = &mut self.cx;
        let now = cx.now.unix;
        // A peer's clock can put right dates slightly ahead, and the window may have evicted those messages.
        let newest_right = cx.calendar.as_ref().map_or(0, |it| it.newest_right(cx.now));

        // A doubted date that stayed ahead would hide new messages from keys with a *from* time.
        // The correction does not reach another server's archive, so there such dates have to stay.
        let is_remote = cx.config.retentions().is_some_and(|it| it.is_remote());
        let is_doubting = cx.calendar.as_ref().is_some_and(|it| it.doubts_after(now));
        let latest_right = match is_doubting && !is_remote {
            true => now.max(newest_right),
            false => now + AHEAD_MAX,
        };

        // An earlier correction can leave a loss up to an hour ahead. Such a date must not delay messages.
        let date_of_loss = |mark: &Mark| (mark.ts <= latest_right).then_some(mark.ts.min(now));
        let mut floor = floor.min(now).max(newest_right);
        let mut groups = Vec::new();
        for (group, channel) in cx.channels.iter_from(GroupId(0)) {
            let history = &channel.history;
            floor = history
                .iter()
                .map(|record| record.ts)
                .filter(|date| *date <= latest_right)
                .chain(history.losses.iter().filter_map(date_of_loss))
                .fold(floor, u64::max);
            groups.push(group);
        }
        let forgotten = cx.channels.forgotten_losses();
        floor = forgotten
            .filter_map(|(_, mark)| date_of_loss(mark))
            .fold(floor, u64::max);
        let correction = DateCorrection {
            scope: Scope::All,
            now,
            latest_right,
            ahead: latest - now,
            floor: latest_right.min(floor + 1),
        };
        for group in groups {
            self.peering.links.correct_dates(cx, group, &correction);
        }
        cx.channels.correct_own_dates(&correction);
        self.sessions.correct_dates(&correction, cx.now.unix);
        let doubted_until = cx
            .calendar
            .as_mut()
            .and_then(|it| it.shorten_doubt(latest_right));
        cx.out.emit(Output::CorrectDates(correction));
        // A key that can't read the doubted dates starts after them, and has to learn of its loss too.
        if let Some(ts) = doubted_until.or((!is_exact).then_some(now)) {
            self.report_backdating(ts);
        }
        self.cx.store_time(false);
    }
}
