//! The memory budget for incomplete messages (M4.6).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use mles_sansio::ConnId;

/// Incomplete messages of all sessions. Over budget, the slowest is dropped, so that a slow sender cannot block the
/// others.
#[derive(Debug)]
pub struct ReassemblyBudget {
    pub(crate) limit: usize,
    bytes: usize,
    messages: BTreeMap<ConnId, Message>,
    /// Connections whose message was dropped. Their later input does not count.
    evicted: BTreeSet<ConnId>,
}

#[derive(Debug)]
struct Message {
    since: Instant,
    bytes: usize,
    /// It counts, but is not evicted.
    is_complete: bool,
}

impl ReassemblyBudget {
    /// A budget of `limit` bytes.
    pub fn new(limit: usize) -> Self {
        Self {
            limit,
            bytes: 0,
            messages: BTreeMap::new(),
            evicted: BTreeSet::new(),
        }
    }

    /// Sets the size of a connection's incomplete message; 0 if there is none. `is_new`: it is not the message of the
    /// last call. Returns the connections whose message was dropped.
    #[must_use]
    pub fn set_size(&mut self, conn: ConnId, bytes: usize, is_new: bool) -> Vec<ConnId> {
        let mut evicted = Vec::new();
        if bytes == 0 && self.messages.is_empty() || self.evicted.contains(&conn) {
            return evicted;
        }
        let before = self.remove(conn);
        if bytes == 0 {
            return evicted;
        }
        let before = before.filter(|_| !is_new);
        let is_complete = before.as_ref().is_some_and(|message| message.is_complete);
        let since = before.map_or_else(Instant::now, |message| message.since);
        let message = Message {
            since,
            bytes,
            is_complete,
        };
        self.messages.insert(conn, message);
        self.bytes += bytes;
        while self.bytes > self.limit
            && let Some(slowest) = self.slowest()
        {
            self.remove(slowest);
            self.evicted.insert(slowest);
            evicted.push(slowest);
        }
        evicted
    }

    /// Protects a connection's message from eviction. It still counts.
    pub(crate) fn complete(&mut self, conn: ConnId) {
        if let Some(message) = self.messages.get_mut(&conn) {
            message.is_complete = true;
        }
    }

    /// Removes a connection.
    pub fn forget(&mut self, conn: ConnId) {
        self.remove(conn);
        self.evicted.remove(&conn);
    }

    fn remove(&mut self, conn: ConnId) -> Option<Message> {
        let message = self.messages.remove(&conn)?;
        self.bytes -= message.bytes;
        Some(message)
    }

    /// Bytes of all incomplete messages.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    fn slowest(&self) -> Option<ConnId> {
        let pace = |(&conn, message): (&ConnId, &Message)| {
            let elapsed = message.since.elapsed().as_micros().max(1);
            (message.bytes as u128 * 1_000_000 / elapsed, conn)
        };
        let incomplete = self.messages.iter().filter(|(_, it)| !it.is_complete);
        incomplete.map(pace).min().map(|(_, conn)| conn)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn evicts_the_slowest_message() {
        let [first, second, third] = [1, 2, 3].map(ConnId);
        let mut unfinished = ReassemblyBudget::new(100);
        assert_eq!(unfinished.set_size(first, 0, false), []);
        assert_eq!(unfinished.set_size(first, 10, false), []);
        let begun = unfinished.messages[&first].since;
        while begun.elapsed().is_zero() {}
        assert_eq!(unfinished.set_size(second, 60, false), []);
        assert_eq!(unfinished.set_size(first, 11, false), []);
        assert_eq!(unfinished.messages[&first].since, begun, "it is the same");
        assert_eq!(unfinished.bytes(), 71);
        // 10 bytes in an hour.
        let hour = std::time::Duration::from_secs(3600);
        let message = unfinished.messages.get_mut(&first).unwrap();
        message.since = begun.checked_sub(hour).unwrap();
        // Without it there is still too much, and the second message is slower than the third.
        assert_eq!(unfinished.set_size(third, 60, false), [first, second]);
        assert_eq!(unfinished.bytes(), 60);
        // Later input of a dropped message does not evict others.
        assert_eq!(unfinished.set_size(first, 90, true), []);
        assert_eq!(unfinished.bytes(), 60);
        unfinished.forget(first);
        unfinished.forget(third);
        assert_eq!(unfinished.bytes(), 0);
        assert_eq!(unfinished.set_size(first, 10, false), []);
        assert_eq!(unfinished.bytes(), 10);
    }
}
