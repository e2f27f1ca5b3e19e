//! Keeps the tester within the send rate of a server (A8), so that the server never holds a session.
//!
//! The *cost* of a case is the time in which the server's buckets regain what the case has sent.
//! Each case has the same allowance, and starts only when the buckets contain that much.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use crate::limits::{size, time};
use crate::server_test::skip_if;
use crate::wire::{Decoder, Piece};
use crate::{Judged, Stop};

/// Why a case that exceeds its allowance is skipped.
pub(crate) const ABOVE_THE_RATE: &str = "it sends too much for the server's send rate: \
     turn the rate off (for mles, with --send-rate none), and omit --set send-rate";

const ALLOWANCE_MAX: Duration = Duration::from_secs(30);

/// A send rate, as the time in which the server regains one message and one byte.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SendRate {
    message: Duration,
    byte: Duration,
    /// At most half of each period.
    allowance: Duration,
}

impl SendRate {
    /// Reads `none`, or limits such as `120/m,256MiB/h`.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let mut rate = Self {
            message: Duration::ZERO,
            byte: Duration::ZERO,
            allowance: ALLOWANCE_MAX,
        };
        for limit in text.split(',').filter(|_| text != "none") {
            let (amount, period) = limit.split_once('/')?;
            let period = time(period).or_else(|| time(&format!("1{period}")))?;
            let count = size(amount).filter(|count| *count > 0)?;
            let interval = period.div_f64(count as f64);
            match amount.ends_with('B') {
                true => rate.byte = interval,
                false => rate.message = interval,
            }
            rate.allowance = rate.allowance.min(period / 2);
        }
        Some(rate)
    }

    pub(crate) fn is_limited(self) -> bool {
        !self.message.is_zero() || !self.byte.is_zero()
    }
}

/// The tester's estimate of the server's buckets. It serves one case at a time.
#[derive(Debug)]
pub(crate) struct Throttle {
    rate: SendRate,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    /// When the buckets contain an allowance.
    ready: Instant,
    /// The cost of the current case so far.
    cost: Duration,
    is_exceeded: bool,
}

impl Throttle {
    /// Assumes empty buckets, because an earlier run may have used them.
    pub(crate) fn new(rate: SendRate) -> Self {
        let state = Mutex::new(State {
            ready: Instant::now() + rate.allowance,
            cost: Duration::ZERO,
            is_exceeded: false,
        });
        Self { rate, state }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits for an allowance, and runs a case.
    pub(crate) fn run(&self, case: impl FnOnce() -> Judged) -> Judged {
        let ready = self.state().ready;
        thread::sleep(ready.saturating_duration_since(Instant::now()));
        let result = case();
        let mut state = self.state();
        // A bucket may be full with two allowances, so a longer pause gains nothing.
        let wasted = ready.elapsed().saturating_sub(self.rate.allowance);
        state.ready = ready + wasted + std::mem::take(&mut state.cost);
        match std::mem::take(&mut state.is_exceeded) {
            // Even if the case has ignored the error, it has not done its work.
            true => Err(Stop::Skip(ABOVE_THE_RATE.into())),
            false => result,
        }
    }

    /// Counts what the case is about to send, or skips the case.
    pub(crate) fn charge(&self, messages: u32, bytes: usize) -> Judged {
        let bytes = u32::try_from(bytes).unwrap_or(u32::MAX);
        let for_messages = self.rate.message.saturating_mul(messages);
        let price = for_messages.max(self.rate.byte.saturating_mul(bytes));
        let mut state = self.state();
        // A session is held as soon as a bucket lacks a further message (A8.2).
        let limit = self.rate.allowance.saturating_sub(self.rate.message);
        let is_too_much = price > limit.saturating_sub(state.cost);
        match is_too_much {
            true => state.is_exceeded = true,
            false => state.cost += price,
        }
        skip_if(is_too_much, ABOVE_THE_RATE)
    }
}

/// Finds the messages in the bytes that a client's session sends.
#[derive(Debug)]
pub(crate) struct Meter {
    throttle: Arc<Throttle>,
    decoder: Decoder,
    has_header: bool,
}

impl Meter {
    pub(crate) fn new(throttle: Arc<Throttle>) -> Self {
        Self {
            throttle,
            decoder: Decoder::lenient(1 << 30),
            has_header: false,
        }
    }

    pub(crate) fn charge(&mut self, bytes: &[u8]) -> Judged {
        self.decoder.push(bytes);
        let (mut messages, mut length) = (0, 0);
        while let Ok(Some(piece)) = self.decoder.next_piece() {
            match piece {
                Piece::Frame(frame) if frame.opcode.is_control() => {}
                Piece::Frame(frame) if !self.has_header => self.has_header = frame.fin,
                Piece::Frame(frame) => {
                    messages += u32::from(frame.fin);
                    length += frame.payload.len();
                }
                // No server accepts such a frame.
                Piece::Part { .. } => {}
            }
        }
        self.throttle.charge(messages, length)
    }
}
