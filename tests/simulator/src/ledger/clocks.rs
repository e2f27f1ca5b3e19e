//! What a wrong clock excuses (exception 3), and what the guest's key has to hide.

use std::ops::RangeInclusive;

use super::{Accepted, Invitation, Ledger};
use crate::plan::{Action, EPOCH, GUEST_FROM, HOUR, SECOND, SKEW_MAX, Step, Time};

impl Ledger<'_> {
    fn clock_faults(&self) -> impl Iterator<Item = &Step> {
        let steps = self.steps.iter();
        steps.filter(|step| matches!(step.action, Action::ClockAhead | Action::ClockBehind))
    }

    pub(crate) fn has_wrong_clock(&self) -> bool {
        self.clock_faults().next().is_some()
    }

    /// How long a server keeps a channel's messages.
    fn lifetime(&self, server: usize, channel: usize) -> Time {
        match self.setup.servers[server].keep[channel] {
            "1h" => HOUR,
            "1y" => 365 * 24 * HOUR,
            _ => Time::MAX,
        }
    }

    /// Exception 3: whether a server's clock was so far ahead, at some moment of a period, that it has hidden a
    /// channel's recent messages as expired.
    pub(crate) fn may_expire_early(
        &self,
        server: usize,
        channel: usize,
        period: RangeInclusive<Time>,
    ) -> bool {
        self.clock_faults().any(|step| {
            (step.action, step.target) == (Action::ClockAhead, server)
                && step.clock_error() > self.lifetime(server, channel)
                && step.at <= *period.end()
                && *period.start() <= step.at + step.lasts
        })
    }

    /// Exception 3: whether a clock that was behind has made a new message look expired.
    pub(super) fn is_born_expired(&self, copy: &Accepted, server: usize, channel: usize) -> bool {
        (EPOCH + copy.at()).saturating_sub(copy.position) > self.lifetime(server, channel)
    }

    /// Exception 3: whether a message from a peer can lie before the place that a server's counter had at a time,
    /// because that peer was cut off when a clock moved the counter.
    pub(super) fn may_lie_before(&self, copy: &Accepted, (server, time): (usize, Time)) -> bool {
        let mut earlier = self.clock_faults().filter(|step| step.at <= time);
        copy.receipts[0].server != server
            && earlier.any(|step| {
                let lead = if step.action == Action::ClockAhead {
                    step.clock_error()
                } else {
                    0
                };
                copy.position <= EPOCH + time + lead + SKEW_MAX + SECOND
            })
    }

    /// Whether the guest's key has to show a message.
    pub(super) fn is_for_guest(&self, copy: &Accepted) -> bool {
        match self.invitation {
            // Exception 3: a selection by date follows the clock.
            Some(Invitation::FromDate) => copy.date.min(copy.position) >= EPOCH + GUEST_FROM,
            Some(Invitation::Now { at, .. }) => copy.at() > at,
            None => false,
        }
    }

    /// Whether the guest's key has to hide a message.
    pub(super) fn is_hidden_from_guest(&self, copy: &Accepted) -> bool {
        match self.invitation {
            Some(Invitation::FromDate) => {
                copy.date.max(EPOCH + copy.at()) + SKEW_MAX + SECOND < EPOCH + GUEST_FROM
            }
            Some(Invitation::Now { server, at, .. }) => {
                let is_known = copy.receipts.iter().any(|receipt| {
                    receipt.server == server && receipt.at < at && !receipt.is_forgotten_at(at)
                });
                // Exception 3: a server can't place the messages that it has never seen, or has lost.
                let has_right_clocks = self.clock_faults().all(|step| step.at > at);
                is_known || has_right_clocks && copy.at() + SKEW_MAX + SECOND < at
            }
            None => true,
        }
    }
}
