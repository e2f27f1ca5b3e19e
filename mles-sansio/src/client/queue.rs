//! Unconfirmed messages of the user.

use alloc::collections::VecDeque;
use core::time::Duration;

use crate::types::{Frame, Instant};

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
            self.kept.clear();
            self.kept_bytes = 0;
        }
    }

    /// The same, but keeps them until they are released.
    pub(crate) fn confirm_and_keep(&mut self, number: u64, now: Instant) {
        while let Some(frame) = self.pop_before(number) {
            self.kept_bytes += cost(&frame);
            self.kept.push_back((now, frame));
        }
    }

    fn pop_before(&mut self, number: u64) -> Option<Frame> {
        let frame = (self.first < number).then(|| self.frames.pop_front())??;
        self.bytes -= cost(&frame);
        self.first += 1;
        Some(frame)
    }

    /// Drops kept messages before `number` that are old, or exceed a total cost of `most` bytes.
    pub(crate) fn release_kept(&mut self, number: u64, now: Instant, most: usize) {
        while self.first_kept() < number
            && let Some((confirmed, frame)) = self.kept.front()
            && (self.kept_bytes > most || *confirmed + STORED_AFTER <= now)
        {
            self.kept_bytes -= cost(frame);
            self.kept.pop_front();
        }
    }

    pub(crate) fn kept_bytes(&self) -> usize {
        self.kept_bytes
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

    /// Replaces an unconfirmed message, and returns the former one.
    pub(crate) fn replace(&mut self, number: u64, frame: Frame) -> Option<Frame> {
        let index = usize::try_from(number.checked_sub(self.first)?).ok()?;
        let place = self.frames.get_mut(index)?;
        self.bytes = self.bytes - cost(place) + cost(&frame);
        Some(core::mem::replace(place, frame))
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

/// Time after which a server has stored what it has accepted.
const STORED_AFTER: Duration = Duration::from_secs(10);
