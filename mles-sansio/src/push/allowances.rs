//! Limits the alarms of each sender on one channel (spec: N2.7).

use alloc::vec::Vec;
use core::time::Duration;

use super::Preview;
use super::message::Shown;
use crate::api::{Instant, Name};

/// An allowance grows by one alarm in this time, up to `BURST`.
const INTERVAL: Duration = Duration::from_secs(60);
const BURST: u32 = 10;

/// Further senders share one more allowance.
const SENDERS_MAX: usize = 16;

#[derive(Clone, Default, Hash)]
pub(super) struct Allowances {
    senders: Vec<(Name, Allowance)>,
    shared: Allowance,
}

#[derive(Clone, Default, Hash)]
struct Allowance {
    /// When it is complete again.
    full_at: Instant,
    waiting: Option<Shown>,
}

impl Allowance {
    fn ready_at(&self) -> Instant {
        let ahead = crate::api::micros((BURST - 1) * INTERVAL);
        Instant::from_micros(self.full_at.as_micros().saturating_sub(ahead))
    }

    fn take(&mut self, now: Instant, is_forced: bool) -> Option<Shown> {
        let is_ready = is_forced || self.ready_at() <= now; // N2.7
        let alarm = self.waiting.take_if(|_| is_ready)?;
        self.full_at = self.full_at.max(now) + INTERVAL;
        Some(alarm)
    }
}

impl Allowances {
    /// Returns the alarm if its sender's allowance covers it. Otherwise the alarm waits.
    pub(super) fn admit(&mut self, now: Instant, sender: &str, alarm: Shown) -> Option<Shown> {
        self.senders
            .retain(|(_, it)| it.full_at > now || it.waiting.is_some());
        let mut known = self.senders.iter().position(|(it, _)| **it == *sender);
        if known.is_none() && self.senders.len() < SENDERS_MAX {
            known = Some(self.senders.len());
            self.senders.push((sender.into(), Allowance::default()));
        }
        let allowance = known.map_or(&mut self.shared, |at| &mut self.senders[at].1);
        // The end of one alarm never displaces another alarm.
        if alarm.preview.is_alarm() || allowance.waiting.is_none() {
            allowance.waiting = Some(alarm);
        }
        allowance.take(now, false)
    }

    /// Takes the waiting alarms that are due, or all of them.
    pub(super) fn take_due(&mut self, now: Instant, takes_all: bool) -> Vec<Shown> {
        self.all()
            .filter_map(|it| it.take(now, takes_all))
            .collect()
    }

    /// When the next waiting alarm is due.
    pub(super) fn next_due(&mut self) -> Option<Instant> {
        let waiting = self.all().filter(|it| it.waiting.is_some());
        waiting.map(|it| it.ready_at()).min()
    }

    /// Drops waiting alarms.
    pub(super) fn cancel(&mut self, is_obsolete: impl Fn(&Preview) -> bool) {
        for allowance in self.all() {
            allowance
                .waiting
                .take_if(|alarm| is_obsolete(&alarm.preview));
        }
    }

    fn all(&mut self) -> impl Iterator<Item = &mut Allowance> {
        let own = self.senders.iter_mut().map(|(_, it)| it);
        own.chain([&mut self.shared])
    }
}
