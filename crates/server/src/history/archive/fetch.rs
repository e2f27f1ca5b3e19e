//! Answers the node's requests for archived messages (spec: V4.3, V4.4).

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};

use bytes::{Bytes, BytesMut};
use mles_sansio::EntryId;
use mles_sansio::history::{Archived, FETCH_BYTES, Fetch, Fetched, Progress, Stub};

use super::read::{Channel, Hole};
use super::write::{HoleKind, key};
use crate::history::database::Trouble;
use crate::history::shared::Position;

/// Bytes of an allocation for small payloads.
const BLOCK: usize = 16 << 10;

/// The highest number that the client has of each server.
type Since = BTreeMap<u64, u64>;

impl Channel<'_> {
    /// `end` is the progress if no more messages follow.
    pub(crate) fn fetch(&self, fetch: &Fetch, end: Progress) -> Result<Fetched, Trouble> {
        let mut fetched = Fetched::new(fetch, end);
        if fetch.is_refill() {
            fetched.messages = self.newest(fetch)?;
            return Ok(fetched);
        }
        if fetch.is_survey() {
            fetched.survey = Some(self.survey(fetch)?);
            if fetch.last.is_some() {
                fetched.messages = self.newest(fetch)?;
            }
            return Ok(fetched);
        }
        let since: Since = fetch
            .since
            .iter()
            .map(|id| (id.server, id.number))
            .collect();
        fetched.start = self.start(fetch)?;
        let floor = fetched.start.max(fetch.expired_before);
        let (mut heads, mut left_at) = (BinaryHeap::new(), 0);
        for last in self.last_of_each_server()? {
            let server = last.id.server;
            let number = since.get(&server).copied().unwrap_or(0);
            left_at = left_at.max(self.time_of(EntryId { server, number }, last)?);
            if last.id.number > number && last.ts >= fetched.start {
                let after = EntryId { server, number };
                let first = self.first_from(after, fetched.start, last)?;
                // V4.2: such messages are hidden, although they are not deleted yet.
                fetched.has_hole |= first.is_some_and(|first| first.ts < floor);
                heads.extend(self.first_from(after, floor, last)?.map(Reverse));
            }
        }
        if fetch.is_for_link() {
            fetched.missing = self.missing(fetch, (floor, left_at))?;
        }
        let has_hidden = fetched.has_hole;
        let holes = self.holes()?;
        let is_unseen = |id| self.is_unseen(id, &holes);
        let has_unknown = fetch.unknown_id.map(is_unseen).transpose()? == Some(true); // V2.3
        let concerns = |hole: &&Hole| {
            let is_covered = hole
                .id
                .is_some_and(|id| since.get(&id.server) >= Some(&id.number));
            let is_stubbed = hole.kind == HoleKind::PayloadExpired && fetch.stubs.is_some();
            // A client with a later message was told of the hole before.
            !is_covered && !is_stubbed && hole.ts >= fetched.start && hole.found >= left_at
        };
        let holes: Vec<&Hole> = holes.iter().filter(concerns).collect();
        fetched.has_hole |= has_unknown || !holes.is_empty();
        if self.merge(heads, fetch.stubs, &mut fetched.messages)? {
            fetched.progress = Progress::More;
        }
        let mut previous = if fetch.is_first { 0 } else { left_at };
        let mut is_behind_hole = fetch.is_first && (has_hidden || has_unknown);
        for message in &mut fetched.messages {
            let between = previous..message.record.ts;
            let is_between =
                |it: &&Hole| it.kind != HoleKind::PayloadExpired && between.contains(&it.ts);
            message.follows_hole =
                std::mem::take(&mut is_behind_hole) || holes.iter().any(is_between);
            previous = between.end;
        }
        Ok(fetched)
    }

    /// The start of the request, raised by its `last`.
    fn start(&self, fetch: &Fetch) -> Result<u64, Trouble> {
        let Some(last) = fetch.last else {
            return Ok(fetch.start);
        };
        let floor = fetch.start.max(fetch.expired_before);
        let nth = "AND ts >= ? ORDER BY ts DESC LIMIT 1 OFFSET ?";
        if let Some(nth) = self.first(nth, [self.id, floor as i64, last as i64 - 1])? {
            return Ok(nth.ts);
        }
        if !fetch.since.is_empty() {
            return Ok(fetch.start);
        }
        // A new client that gets all messages has missed nothing before the oldest.
        let oldest = self.first("AND ts >= ? ORDER BY ts LIMIT 1", [self.id, floor as i64])?;
        Ok(oldest.map_or(floor, |oldest| oldest.ts))
    }

    pub(super) fn last_of_each_server(&self) -> Result<Vec<Position>, Trouble> {
        let rest = "AND server < ? ORDER BY server DESC, seq DESC LIMIT 1";
        let (mut all, mut server) = (Vec::new(), i64::MAX);
        while let Some(last) = self.first(rest, [self.id, server])? {
            server = last.id.server as i64;
            all.push(last);
        }
        Ok(all)
    }

    /// The time of a server's last message up to an id; 0 if there is none. `last` is its last message of all.
    fn time_of(&self, id: EntryId, last: Position) -> Result<u64, Trouble> {
        if id.number == 0 || id.number >= last.id.number {
            return Ok(if id.number == 0 { 0 } else { last.ts });
        }
        let rest = "AND server = ? AND seq <= ? ORDER BY seq DESC LIMIT 1";
        Ok(self.first(rest, key(self.id, id))?.map_or(0, |it| it.ts))
    }

    /// A server's first message after an id and from a time on. Its times rise with its numbers, so bisection finds it.
    pub(super) fn first_from(
        &self,
        after: EntryId,
        ts: u64,
        last: Position,
    ) -> Result<Option<Position>, Trouble> {
        let next_after = |number| {
            let rest = "AND server = ? AND seq > ? ORDER BY seq LIMIT 1";
            self.first(rest, key(self.id, EntryId { number, ..after }))
        };
        let first = next_after(after.number)?;
        if last.ts < ts || first.is_none_or(|first| first.ts >= ts) {
            return Ok(first.filter(|_| last.ts >= ts));
        }
        let (mut low, mut high) = (after.number, last.id.number - 1);
        while low < high {
            let middle = low + (high - low) / 2;
            match next_after(middle)?.is_none_or(|it| it.ts >= ts) {
                true => high = middle,
                false => low = middle + 1,
            }
        }
        next_after(low)
    }

    /// Whether the archive has neither this message, nor a later one of its server, nor a hole for it.
    pub(super) fn is_unseen(&self, id: EntryId, holes: &[Hole]) -> Result<bool, Trouble> {
        let later = self.first("AND server = ? AND seq >= ? LIMIT 1", key(self.id, id))?;
        let covers = |it: EntryId| it.server == id.server && it.number >= id.number;
        Ok(later.is_none() && !holes.iter().any(|hole| hole.id.is_some_and(covers)))
    }

    /// Reads the servers' messages in history order, starting at `heads`. Returns whether more are left.
    fn merge(
        &self,
        mut heads: BinaryHeap<Reverse<Position>>,
        stubs: Option<u64>,
        messages: &mut Vec<Archived>,
    ) -> Result<bool, Trouble> {
        let (mut cost, mut is_full, mut block) = (0, false, BytesMut::new());
        while !is_full && let Some(Reverse(head)) = heads.pop() {
            let other = heads.peek().map(|Reverse(other)| *other);
            let rest = "AND server = ? AND seq >= ? ORDER BY seq";
            let copy = |payload: &[u8]| copy_to_block(payload, &mut block);
            self.scan_with(rest, key(self.id, head.id), copy, |mut message| {
                let position = Position::of(&message.record);
                let size = apply_stubs(&mut message, stubs);
                is_full = cost > 0 && cost + size > FETCH_BYTES;
                if is_full || other.is_some_and(|other| other < position) {
                    heads.push(Reverse(position));
                    return Ok(false);
                }
                self.load_unless_stubbed(&mut message, stubs)?;
                cost += size;
                messages.push(message);
                Ok(true)
            })?;
        }
        Ok(is_full)
    }

    /// The newest messages, for an evicted window.
    fn newest(&self, fetch: &Fetch) -> Result<Vec<Archived>, Trouble> {
        let (mut messages, mut cost) = (Vec::new(), 0);
        self.scan_back((Position::END, fetch.expired_before), |mut message| {
            let stubs = fetch.stubs.filter(|_| !messages.is_empty());
            let size = apply_stubs(&mut message, stubs);
            cost += if messages.is_empty() { 0 } else { size };
            let fits = cost <= FETCH_BYTES && Some(messages.len() as u64) < fetch.last;
            if fits {
                self.load_unless_stubbed(&mut message, stubs)?;
                messages.push(message);
            }
            Ok(fits)
        })?;
        messages.reverse();
        Ok(messages)
    }

    fn load_unless_stubbed(
        &self,
        message: &mut Archived,
        stubs: Option<u64>,
    ) -> Result<(), Trouble> {
        match message
            .stub
            .zip(stubs)
            .is_some_and(|(stub, most)| stub.size > most)
        {
            true => Ok(()),
            false => self.load(message),
        }
    }
}

/// Lets small payloads share an allocation. Each of them keeps the whole block alive, so this is not for messages that
/// stay in memory.
fn copy_to_block(payload: &[u8], block: &mut BytesMut) -> Bytes {
    if payload.len() > BLOCK / 16 {
        return Bytes::copy_from_slice(payload);
    }
    if block.capacity() < payload.len() {
        *block = BytesMut::with_capacity(BLOCK);
    }
    block.extend_from_slice(payload);
    block.split().freeze()
}

/// Replaces a payload above `stubs` by a stub. Returns what the message will cost in the answer.
fn apply_stubs(message: &mut Archived, stubs: Option<u64>) -> u64 {
    let payload = &mut message.record.entry.frame.payload;
    let size = message.stub.map_or(payload.len() as u64, |stub| stub.size);
    if stubs.is_some_and(|most| size > most) {
        message.stub.get_or_insert(Stub::new(size, false));
        payload.clear();
        return message.record.cost();
    }
    let apart = message.stub.filter(|stub| !stub.is_expired);
    message.record.cost() + apart.map_or(0, |stub| stub.size)
}
