//! Limits that several modules share.

/// Timers handled, or entries evicted for the budget, per event.
pub const BATCH: usize = 1024;

/// Frames in replays that one event may start; the last replay may exceed it.
pub(crate) const REPLAY_BATCH: usize = 32 * BATCH;

/// Sequence numbers and time stamps stay below this value, so that a double-precision number
/// represents them exactly.
pub(crate) const NUMBER_MAX: u64 = 1 << 53;

/// How far a foreign time stamp may be ahead of this node's wall clock, in microseconds.
pub(crate) const AHEAD_MAX: u64 = 60 * 60 * 1_000_000;
