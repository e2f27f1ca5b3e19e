//! Unconfirmed messages of the user.

use alloc::collections::VecDeque;
use core::time::Duration;

use crate::api::{Frame, Instant};

/// Messages in sending order, numbered from the first that the client ever sent.
#[derive(Clone, Debug, Default)]
pub(crate) struct Queue {
    /// The number of the oldest message. All earlier ones are confirmed.
    first: u64,
    frames: VecDeque<Frame>,
    bytes: usize,
    /// The messages right before `first` that may have to be sent again, with the time of their
    /// confirmation.
    kept: VecDeque<(Instant, Frame)>,
    kept_bytes: usize,
}

impl Queue {
    pub(crate) fn push(&mut self, frame: Frame) {
        self.bytes += cost(&frame);
        self.frames.push_back(frame);
    }

    /// Removes all messages before `number`.
    pub(crate) fn confirm(&mut self, number: u64) {
        while self.pop_before(number).is_some() {
            self.release_all_kept();
        }
    }

    /// The same, but keeps the newest of them, up to a cost of `most` bytes.
    pub(crate) fn confirm_and_keep(&mut self, number: u64, now: Instant, most: usize) {
        while let Some(frame) = self.pop_before(number) {
            self.kept_bytes += cost(&frame);
            self.kept.push_back((now, frame));
        }
        while self.kept_bytes > most {
            self.release_oldest();
        }
    }

    fn pop_before(&mut self, number: u64) -> Option<Frame> {
        let frame = (self.first < number).then(|| self.frames.pop_front())??;
        self.bytes -= cost(&frame);
        self.first += 1;
        Some(frame)
    }

    /// Drops kept messages that have this age.
    pub(crate) fn release_kept(&mut self, now: Instant, age: Duration) {
        while self.kept.front().is_some_and(|(at, _)| *at + age <= now) {
            self.release_oldest();
        }
    }

    pub(crate) fn release_all_kept(&mut self) {
        self.kept.clear();
        self.kept_bytes = 0;
    }

    fn release_oldest(&mut self) {
        self.kept_bytes -= self.kept.pop_front().map_or(0, |(_, frame)| cost(&frame));
    }

    /// Makes the kept messages unconfirmed again.
    pub(crate) fn unconfirm_kept(&mut self) {
        self.first = self.first_kept();
        self.bytes += core::mem::take(&mut self.kept_bytes);
        while let Some((_, frame)) = self.kept.pop_back() {
            self.frames.push_front(frame);
        }
    }

    /// The number of the oldest message that may still be sent.
    pub(crate) fn first_kept(&self) -> u64 {
        self.first - self.kept.len() as u64
    }

    pub(crate) fn get(&self, number: u64) -> Option<&Frame> {
        let index = usize::try_from(number.checked_sub(self.first)?).ok()?;
        self.frames.get(index)
    }

    pub(crate) fn first(&self) -> u64 {
        self.first
    }

    pub(crate) fn len(&self) -> usize {
        self.frames.len()
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }
}

/// The cost of a message in the limit on the queue, in bytes.
pub(crate) fn cost(frame: &Frame) -> usize {
    frame.payload.len() + OVERHEAD
}

const OVERHEAD: usize = 64;
