//! Decides when a large message may grow (M4.6). The caller supplies the time.
//!
//! A message gets its room in steps, and only while its whole rest fits into the free memory. The message that got the
//! latest step can therefore always end, so messages never wait for each other in a circle. An announced length takes
//! no memory (M4.3).
//!
//! A message of unknown length counts as one of the largest size, but is usually far shorter. It may therefore also
//! borrow memory without which all messages can still end, one after the other.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use mles_sansio::ConnId;

/// A message with at most this many bytes never waits.
pub const SMALL_MESSAGE: usize = 16 << 10;

/// How often a waiting sender asks for room.
pub const ASK_INTERVAL: Duration = Duration::from_millis(20);

/// A step doubles a message, but adds at most this many bytes.
const STEP_MAX: usize = 256 << 10;

/// A message that needs longer for a step is slow, and the others no longer leave room for its rest.
const STEP_TIME: Duration = Duration::from_secs(1);

/// A sender has stalled if it needs longer for [`SMALL_MESSAGE`] bytes. The time in which it waits does not count.
const STALL_TIME: Duration = Duration::from_secs(5);

/// How far a message has arrived, in bytes.
#[derive(Clone, Copy, Debug)]
pub struct Arrival {
    /// What is in memory.
    pub received: usize,
    /// The length, if the sender has announced it.
    pub length: Option<usize>,
    /// The limit on the length.
    pub most: usize,
    /// Whether the server has stopped reading for another reason than memory.
    pub is_paused: bool,
    /// Whether it comes from another server, whose connection carries many channels and tolerates no long wait.
    pub is_relayed: bool,
}

#[derive(Debug)]
pub(super) struct Turns {
    capacity: usize,
    /// Less than the capacity while the archive is behind.
    limit: usize,
    /// The room of all messages.
    used: usize,
    /// By ticket, and so the oldest first.
    messages: BTreeMap<ConnId, Message>,
    reviewed_at: Option<Instant>,
}

#[derive(Debug)]
struct Message {
    room: usize,
    /// The most room that it can need.
    size: usize,
    is_announced: bool,
    /// Relayed messages together may exceed the capacity by one largest message, so they never wait for clients.
    overdraft: Option<usize>,
    state: State,
}

#[derive(Clone, Copy, Debug)]
enum State {
    Waiting {
        received: usize,
        since: Instant,
    },
    Reading {
        since: Instant,
        /// It has stalled unless it has this many bytes at the deadline.
        expected: usize,
        deadline: Instant,
    },
    /// Complete or paused: the next move is the server's.
    Resting,
}

impl State {
    fn reading(since: Instant, received: usize, now: Instant) -> Self {
        Self::Reading {
            since,
            expected: received + SMALL_MESSAGE,
            deadline: now + STALL_TIME,
        }
    }
}

impl Message {
    fn resting(room: usize) -> Self {
        Self {
            room,
            size: room,
            is_announced: true,
            overdraft: None,
            state: State::Resting,
        }
    }

    fn rest(&self) -> usize {
        self.size.saturating_sub(self.room)
    }

    fn is_waiting(&self) -> bool {
        matches!(self.state, State::Waiting { .. })
    }

    /// The room that it waits for, beyond the room that it has.
    fn step(&self) -> Option<usize> {
        let State::Waiting { received, .. } = self.state else {
            return None;
        };
        let room = received + received.clamp(SMALL_MESSAGE, STEP_MAX);
        Some(room.min(self.size) - self.room)
    }

    fn grow(&mut self, step: usize, now: Instant) {
        if let State::Waiting { received, .. } = self.state {
            self.room += step;
            self.state = State::reading(now, received, now);
        }
    }

    fn has_stalled(&self, now: Instant) -> bool {
        matches!(self.state, State::Reading { deadline, .. } if deadline <= now)
    }

    /// The room that it is about to need. A sender earns this claim with its first steps.
    fn claim(&self, now: Instant) -> Option<usize> {
        let is_fast = matches!(self.state, State::Reading { since, .. } if now < since + STEP_TIME);
        (is_fast && self.is_announced && self.room > STEP_MAX).then(|| self.rest())
    }

    /// If many equal messages grew together, only one at a time could end. A message therefore also leaves room for the
    /// claims of others, unless it is much shorter. Half of each is enough, because they do not all end together.
    fn fits(&self, free: usize, claims: &[usize]) -> bool {
        let rest = self.rest();
        let rivals = claims
            .iter()
            .filter(|claim| self.is_announced && **claim / 2 <= rest);
        rest <= free && rivals.fold(rest, |sum, claim| sum.saturating_add(claim / 2)) <= free
    }
}

impl Turns {
    pub(super) fn new(capacity: usize) -> Self {
        Self {
            capacity,
            limit: capacity,
            used: 0,
            messages: BTreeMap::new(),
            reviewed_at: None,
        }
    }

    pub(super) fn set_limit(&mut self, bytes: usize) {
        self.limit = bytes.min(self.capacity);
    }

    /// Notes the progress of a message. Returns the stalled messages that have lost their room.
    pub(super) fn update(&mut self, now: Instant, ticket: ConnId, arrival: Arrival) -> Vec<ConnId> {
        let received = arrival.received;
        let message = self.messages.entry(ticket).or_insert(Message::resting(0));
        let was_waiting = message.is_waiting();
        message.size = arrival.length.unwrap_or(arrival.most).min(self.capacity);
        message.is_announced = arrival.length.is_some();
        message.overdraft = arrival.is_relayed.then_some(arrival.most);
        let lacks_room = received >= message.room && message.rest() > 0;
        message.state = match message.state {
            State::Waiting { since, .. } if lacks_room => State::Waiting { received, since },
            _ if lacks_room => State::Waiting {
                received,
                since: now,
            },
            _ if arrival.is_paused => State::Resting,
            State::Reading { expected, .. } if received < expected => message.state,
            State::Reading { since, .. } => State::reading(since, received, now),
            State::Waiting { .. } | State::Resting => State::reading(now, received, now),
        };
        // A review visits all messages, so those that keep waiting share one.
        let is_recent = self.reviewed_at.is_some_and(|at| now < at + ASK_INTERVAL);
        if !message.is_waiting() || was_waiting && is_recent {
            return Vec::new();
        }
        self.reviewed_at = Some(now);
        let evicted = self.evict_stalled(now);
        self.grant(now);
        self.lend(now);
        evicted
    }

    /// The bytes that count for a message.
    pub(super) fn room(&self, ticket: ConnId) -> usize {
        self.messages.get(&ticket).map_or(0, |message| message.room)
    }

    pub(super) fn is_waiting(&self, ticket: ConnId) -> bool {
        self.messages.get(&ticket).is_some_and(Message::is_waiting)
    }

    pub(super) fn longest_wait(&self, now: Instant) -> Duration {
        let waits = self.messages.values().map(|message| match message.state {
            State::Waiting { since, .. } => now.saturating_duration_since(since),
            State::Reading { .. } | State::Resting => Duration::ZERO,
        });
        waits.max().unwrap_or_default()
    }

    /// Counts a complete message, even above the limit.
    pub(super) fn hold(&mut self, ticket: ConnId, bytes: usize) {
        self.remove(ticket);
        self.used += bytes;
        self.messages.insert(ticket, Message::resting(bytes));
    }

    pub(super) fn remove(&mut self, ticket: ConnId) {
        if let Some(message) = self.messages.remove(&ticket) {
            self.used -= message.room;
            self.reviewed_at = None;
        }
    }

    /// Gives a step to each waiting message that fits.
    fn grant(&mut self, now: Instant) {
        let mut claims = Vec::from_iter(
            self.messages
                .values()
                .filter_map(|message| message.claim(now)),
        );
        for message in self.messages.values_mut() {
            if let Some(step) = message.step()
                && match message.overdraft {
                    Some(extra) => message.fits(
                        self.capacity
                            .saturating_add(extra)
                            .saturating_sub(self.used),
                        &[],
                    ),
                    None => message.fits(self.limit.saturating_sub(self.used), &claims),
                }
            {
                message.grow(step, now);
                self.used += step;
                claims.extend(message.claim(now));
            }
        }
    }

    /// Gives a step to each waiting message of unknown length that leaves as much slack as it has room. A long one thus
    /// leaves memory for shorter ones.
    fn lend(&mut self, now: Instant) {
        let loan = |message: &Message| message.step().filter(|_| !message.is_announced);
        if self
            .messages
            .values()
            .all(|message| loan(message).is_none())
        {
            return;
        }
        let mut slack = self.slack();
        for message in self.messages.values_mut() {
            if let Some(step) = loan(message).filter(|step| message.room + step <= slack) {
                message.grow(step, now);
                self.used += step;
                slack -= step;
            }
        }
    }

    /// The memory that stays free if the messages end one after the other, the shortest rest first.
    fn slack(&self) -> usize {
        let mut messages = Vec::from_iter(self.messages.values());
        messages.sort_unstable_by_key(|message| message.rest());
        let mut slack = self.limit.saturating_sub(self.used);
        let mut used = self.used;
        for message in messages {
            slack = slack.min(
                self.capacity
                    .saturating_sub(used.saturating_add(message.rest())),
            );
            used -= message.room;
        }
        slack
    }

    /// Removes as few stalled messages as let one more waiting message fit, or none if that would not help.
    fn evict_stalled(&mut self, now: Instant) -> Vec<ConnId> {
        let waiting = self
            .messages
            .values()
            .filter(|message| message.is_waiting());
        let lacks = waiting.map(|message| {
            self.used
                .saturating_add(message.rest())
                .saturating_sub(self.limit)
        });
        let Some(lack) = lacks.filter(|lack| *lack > 0).min() else {
            return Vec::new();
        };
        let stalled = self
            .messages
            .iter()
            .filter(|(_, message)| message.has_stalled(now));
        let mut stalled = Vec::from_iter(stalled.map(|(ticket, message)| (message.room, *ticket)));
        stalled.sort_unstable();
        let mut evicted = Vec::new();
        let mut freed = 0;
        while freed < lack {
            let Some((room, ticket)) = stalled.pop() else {
                return Vec::new();
            };
            freed += room;
            evicted.push(ticket);
        }
        evicted.iter().for_each(|ticket| self.remove(*ticket));
        evicted
    }
}

#[cfg(test)]
mod tests;
