//! Selects a page of older messages, or the matches of a search (spec: V6.1, V6.2).

use alloc::vec::Vec;
use core::ops::ControlFlow;

use super::{Queries, Related, View, Visitor};
use crate::history::{Archived, Position};

/// Limit on the payloads of a page, in bytes. A single message may exceed it.
const PAGE_BYTES: u64 = 4 << 20;
/// Limits on what one search examines.
const SEARCH_MESSAGES: usize = 50_000;
const SEARCH_BYTES: u64 = 8 << 20;
/// A payload that is stored apart counts as this many messages, and with this share of its size.
const APART_MESSAGES: usize = 50;
const APART_SHARE: u64 = 8;

/// What a page should contain.
#[derive(Clone, Copy)]
pub struct PageRequest<'a> {
    /// The page ends before this position.
    pub before: Position,
    /// The number of messages, at least 1.
    pub last: usize,
    /// Larger payloads are replaced by stubs.
    pub stubs: Option<u64>,
    /// Selects the messages of a search. It may read the archive to load the payload of a stub.
    pub search: Option<&'a dyn Fn(&Archived) -> bool>,
}

/// The newest messages before a position.
#[derive(Debug, Default)]
pub struct Page {
    /// Oldest first. Payloads that the archive stores apart are not loaded yet.
    pub messages: Vec<Archived>,
    /// The size of the payloads after they are loaded.
    pub bytes: u64,
    /// Where the next page starts, unless this one has reached the oldest message.
    pub next: Option<Position>,
    /// Whether this is the newest page, and messages may be missing after it.
    pub precedes_hole: bool,
    /// What belongs to each message, after [`View::add_related`].
    pub related: Vec<Related>,
}

impl<A: Queries> View<A> {
    /// Scans backwards, but visits a stub between two scans, when the archive can be read.
    fn scan_back_with_pauses(
        &self,
        mut before: Position,
        visit: Visitor<'_>,
    ) -> Result<Vec<u64>, A::Error> {
        loop {
            let mut apart = None;
            let holes = self.scan_back(before, &mut |message| {
                if message.stub.is_none_or(|stub| stub.is_expired) {
                    return visit(message);
                }
                apart = Some(message);
                ControlFlow::Break(())
            })?;

            let Some(message) = apart else {
                return Ok(holes);
            };
            before = Position::of(&message.record);
            if visit(message).is_break() {
                return Ok(holes);
            }
        }
    }

    /// Where a page ends that contains the messages before a date (V8.2).
    pub fn before_date(&self, date: u64) -> Result<Position, A::Error> {
        // The position and the date of the newest message before a position, and whether the two differ.
        let newest_before = |ts| {
            let mut newest = None;
            self.scan_back(
                Position::before_time(ts),
                &mut |Archived { record, .. }| {
                    newest = Some((record.ts, record.date(), record.other_date.is_some()));
                    ControlFlow::Break(())
                },
            )?;
            Ok(newest)
        };

        // While the counter is ahead of the clock, an earlier date can have a later position.
        let (mut low, mut high, mut end) = (date, Position::END.ts, date);
        let mut probe = high;
        while low < high {
            match newest_before(probe)? {
                Some((ts, its_date, true)) if its_date >= date => high = ts,
                Some((ts, its_date, _)) if its_date < date => (low, end) = (probe, end.max(ts + 1)),
                Some(_) | None => low = probe,
            }
            probe = low + high.saturating_sub(low).div_ceil(2);
        }
        Ok(Position::before_time(end))
    }

    /// Adds the related messages to a page, and drops its oldest messages if it then exceeds the limit (V11.4).
    pub fn add_related(
        &self,
        page: &mut Page,
        stubs: Option<u64>,
        limit: u64,
    ) -> Result<(), A::Error> {
        page.bytes = 0;
        let mut related = Vec::new();
        let mut groups = self.gather(&page.messages)?;
        for message in page.messages.iter_mut().rev() {
            let mut others = groups.take_last(message);
            let all = others.iter_mut().chain([message]);
            let bytes: u64 = all
                .map(|message| message.apply_stubs(stubs) + message.overhead())
                .sum();
            if !related.is_empty() && page.bytes + bytes > limit.min(PAGE_BYTES) {
                break;
            }
            page.bytes += bytes;
            related.push(others);
        }

        let excess = page.messages.len() - related.len();
        if excess > 0 {
            page.messages.drain(..excess);
            page.next = Some(Position::of(&page.messages[0].record));
        }
        related.reverse();
        page.related = related;
        Ok(())
    }

    /// Walks backwards until the page is full, or the search has done its share of work.
    pub fn page(&self, request: PageRequest<'_>) -> Result<Page, A::Error> {
        self.page_within(request, PAGE_BYTES)
    }

    /// The same with a lower limit on the payloads. A page still contains at least one message.
    pub fn page_within(&self, request: PageRequest<'_>, limit: u64) -> Result<Page, A::Error> {
        let mut page = Page::default();
        let (mut examined, mut examined_bytes, mut oldest) = (0, 0, None);
        // The time of the message before the page.
        let mut previous = 0;
        let visit: Visitor<'_> = &mut |mut message| {
            examined_bytes += message.record.frame.payload.len() as u64;
            let apart = message.stub.filter(|stub| !stub.is_expired);
            let is_match =
                !message.is_repeat && request.search.is_none_or(|matches| matches(&message));
            let bytes = if is_match {
                message.apply_stubs(request.stubs)
            } else {
                0
            };
            let is_full = page.messages.len() == request.last
                || page.bytes > 0 && page.bytes + bytes > limit.min(PAGE_BYTES);
            let is_exhausted = examined >= SEARCH_MESSAGES || examined_bytes > SEARCH_BYTES;
            if oldest.is_some() && (is_full || is_exhausted && request.search.is_some()) {
                (page.next, previous) = (oldest, message.record.ts);
                return ControlFlow::Break(());
            }
            examined += apart.map_or(1, |_| APART_MESSAGES);
            examined_bytes += apart.map_or(0, |stub| stub.size / APART_SHARE);
            oldest = Some(Position::of(&message.record));
            if is_match {
                page.bytes += bytes;
                page.messages.push(message);
            }
            ControlFlow::Continue(())
        };
        let before = request.before;
        let holes = match request.search {
            Some(_) => self.scan_back_with_pauses(before, visit)?,
            None => self.scan_back(before, visit)?,
        };
        page.messages.reverse();
        for message in &mut page.messages {
            let between = previous..message.record.ts;
            message.follows_hole = holes.iter().any(|ts| between.contains(ts));
            previous = between.end;
        }
        if request.before == Position::END {
            page.precedes_hole = holes.iter().any(|ts| *ts > previous); // V6.1
            // Positions can be equal, and the end of a hole can arrive after all.
            if let Some(newest) = page.messages.last_mut() {
                newest.follows_hole |= holes.contains(&newest.record.ts);
            }
        }
        Ok(page)
    }
}
