//! Limits the alarms of each sender on one channel (spec: N2.7).

use alloc::vec::Vec;
use core::time::Duration;

use super::message::Shown;
use crate::alert::Priority;
use crate::push::{ALARM_SLOTS, Preview};
use crate::types::{Instant, Name};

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
    /// Oldest first.
    waiting: Vec<Shown>,
}

impl Allowance {
    fn ready_at(&self) -> Instant {
        let ahead = crate::types::micros((BURST - 1) * INTERVAL);
        Instant::from_micros(self.full_at.as_micros().saturating_sub(ahead))
    }

    fn add(&mut self, alarm: Shown) {
        let new = &alarm.preview;
        // The end of one alarm never displaces another alarm.
        if !new.is_alarm() && !self.waiting.is_empty() {
            return;
        }
        let displaces_urgent = new.priority == Priority::Urgent && new.replaces.is_none();
        self.waiting
            .retain(|old| old.preview.priority == Priority::Urgent && !displaces_urgent);
        if self.waiting.len() < ALARM_SLOTS.into() {
            self.waiting.push(alarm);
        }
    }

    fn take(&mut self, now: Instant, is_forced: bool) -> Option<Shown> {
        let is_ready = is_forced || self.ready_at() <= now; // N2.7
        if !is_ready || self.waiting.is_empty() {
            return None;
        }
        self.full_at = self.full_at.max(now) + INTERVAL;
        Some(self.waiting.remove(0))
    }
}

impl Allowances {
    /// Returns the alarm if its sender's allowance covers it. Otherwise the alarm waits.
    pub(super) fn admit(&mut self, now: Instant, sender: &str, alarm: Shown) -> Option<Shown> {
        self.senders
            .retain(|(_, it)| it.full_at > now || !it.waiting.is_empty());
        let mut known = self.senders.iter().position(|(it, _)| **it == *sender);
        if known.is_none() && self.senders.len() < SENDERS_MAX {
            known = Some(self.senders.len());
            self.senders.push((sender.into(), Allowance::default()));
        }
        let allowance = known.map_or(&mut self.shared, |at| &mut self.senders[at].1);
        allowance.add(alarm);
        allowance.take(now, false)
    }

    /// Takes the waiting alarms that are due, or all of them.
    pub(super) fn take_due(&mut self, now: Instant, takes_all: bool) -> Vec<Shown> {
        self.all()
            .flat_map(|it| core::iter::from_fn(move || it.take(now, takes_all)))
            .collect()
    }

    /// When the next waiting alarm is due.
    pub(super) fn next_due(&mut self) -> Option<Instant> {
        let waiting = self.all().filter(|it| !it.waiting.is_empty());
        waiting.map(|it| it.ready_at()).min()
    }

    /// Whether no version of the alert that a message updates has left yet.
    pub(super) fn holds_first_version(&mut self, update: &Preview) -> bool {
        let mut waiting = self.all().flat_map(|allowance| &allowance.waiting);
        waiting.any(|alarm| alarm.preview.replaces.is_none() && update.updates(&alarm.preview))
    }

    /// Drops waiting alarms.
    pub(super) fn cancel(&mut self, is_obsolete: impl Fn(&Preview) -> bool) {
        for allowance in self.all() {
            allowance
                .waiting
                .retain(|alarm| !is_obsolete(&alarm.preview));
        }
    }

    fn all(&mut self) -> impl Iterator<Item = &mut Allowance> {
        let own = self.senders.iter_mut().map(|(_, it)| it);
        own.chain([&mut self.shared])
    }
}
