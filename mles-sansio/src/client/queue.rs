//! Unconfirmed messages of the user.

use alloc::collections::VecDeque;

use crate::api::Frame;

/// Messages in sending order, numbered from the first that the client ever sent.
#[derive(Clone, Debug, Default)]
pub(crate) struct Queue {
    /// The number of the oldest message. All earlier ones are confirmed.
    first: u64,
    frames: VecDeque<Frame>,
    bytes: usize,
}

impl Queue {
    pub(crate) fn push(&mut self, frame: Frame) {
        self.bytes += cost(&frame);
        self.frames.push_back(frame);
    }

    /// Removes all messages before `number`.
    pub(crate) fn confirm(&mut self, number: u64) {
        while self.first < number
            && let Some(frame) = self.frames.pop_front()
        {
            self.bytes -= cost(&frame);
            self.first += 1;
        }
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
