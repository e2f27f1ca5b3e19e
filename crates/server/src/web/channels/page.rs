//! Pages of older messages, and search (spec: V6.1, V6.2).

use std::fmt::Write;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use data_encoding::BASE64;
use mles_connection::json;
use mles_sansio::Kind;
use mles_sansio::history::{Archived, Stub};
use mles_sansio::publish::Caller;

use super::Channels;
use super::query::{self, Before, PageQuery};
use super::reading::{Reading, unavailable};
use crate::history::shared::{Found, Position, Unavailable};
use crate::web::message::{Body, Request, Response};

/// Limit on the payloads of a page, in bytes. A single message may exceed it.
const PAGE_BYTES: u64 = 4 << 20;

/// Limits on what one search examines.
const SEARCH_MESSAGES: usize = 50_000;
const SEARCH_BYTES: u64 = 8 << 20;

/// No further large page is made while clients have yet to read this many bytes of pages.
const UNSENT_MAX: u64 = 32 << 20;

/// A page with at most this many bytes of payloads is never refused.
const SMALL_PAGE: u64 = 64 << 10;

/// The bytes of the pages that are being made or sent.
#[derive(Debug, Default)]
pub(super) struct Budget(Arc<AtomicU64>);

/// The text of a page. It counts in the budget until it is dropped.
struct Text {
    text: String,
    counted: u64,
    budget: Arc<AtomicU64>,
}

/// The result of walking backwards through a channel.
#[derive(Default)]
struct Selected {
    /// Newest first, each with the time of the message before it.
    messages: Vec<(Archived, u64)>,
    /// Bytes of their payloads.
    bytes: u64,
    /// Where the next page starts, unless this one has reached the oldest message.
    next: Option<Position>,
}

impl Channels {
    pub(super) fn page(
        &self,
        request: &Request<'_, '_>,
        caller: Caller,
        query: &PageQuery,
    ) -> Result<Response, Response> {
        let id = match query.before {
            Before::Id(id) => Some(id),
            Before::Position(_) => None,
        };
        let reading = self.reading(request, caller, id.as_slice())?;
        let before = match query.before {
            Before::Position(position) => position,
            Before::Id(id) => match reading.find(id)? {
                Found::Message(message) => Position::of(&message.record),
                Found::Gone { ts } => Position { ts, id },
                Found::Unknown => return Ok(super::message::unknown()),
            },
        };
        let mut selected = select(&reading, before, query)?;
        let mut page = self.pages.reserve(selected.bytes).map_err(unavailable)?;
        let is_wanted = |stub: Stub| query.stubs.is_none_or(|most| stub.size <= most);
        let messages = selected.messages.iter_mut().map(|(message, _)| message);
        let mut apart: Vec<_> = messages
            .filter(|it| it.stub.is_some_and(is_wanted))
            .collect();
        if let Some(archive) = reading.archive.filter(|_| !apart.is_empty()) {
            archive
                .load(&reading.caller.channel, &mut apart)
                .map_err(unavailable)?;
        }
        for (message, _) in selected.messages.into_iter().rev() {
            write_line(&message, &mut page.text);
        }
        let _ = match selected.next {
            Some(next) => writeln!(page.text, r#"{{"next":"{}"}}"#, query::cursor(next)),
            None => writeln!(page.text, r#"{{"next":null}}"#),
        };
        page.count(page.text.len() as u64);
        Ok(Response::new(200)
            .with("Content-Type", "application/x-ndjson; charset=utf-8")
            .with("Cache-Control", "no-store")
            .with("X-Content-Type-Options", "nosniff")
            .body(Body::Bytes(Bytes::from_owner(page))))
    }
}

/// Walks backwards until the page is full, or the search has done its share of work.
fn select(
    reading: &Reading<'_>,
    before: Position,
    query: &PageQuery,
) -> Result<Selected, Response> {
    let mut selected = Selected::default();
    let (mut examined, mut examined_bytes, mut oldest) = (0, 0, None);
    let holes = reading.scan_back(before, |mut message| {
        let position = Position::of(&message.record);
        if let Some((_, previous)) = selected.messages.last_mut() {
            *previous = position.ts;
        }
        examined_bytes += message.record.frame.payload.len() as u64;
        let is_match = query
            .search
            .as_ref()
            .is_none_or(|it| message.stub.is_none() && it.matches(&message.record));
        let bytes = if is_match {
            apply_stubs(&mut message, query.stubs)
        } else {
            0
        };
        let is_full = selected.messages.len() == query.last
            || selected.bytes > 0 && selected.bytes + bytes > PAGE_BYTES;
        let is_tired = examined >= SEARCH_MESSAGES || examined_bytes > SEARCH_BYTES;
        if oldest.is_some() && (is_full || is_tired && query.search.is_some()) {
            selected.next = oldest;
            return false;
        }
        (examined, oldest) = (examined + 1, Some(position));
        if is_match {
            selected.bytes += bytes;
            selected.messages.push((message, 0));
        }
        true
    })?;
    if let Some((_, previous)) = selected
        .messages
        .last_mut()
        .filter(|_| selected.next.is_none())
    {
        *previous = 0;
    }
    for (message, previous) in &mut selected.messages {
        let between = *previous..message.record.ts;
        message.follows_hole = holes.iter().any(|ts| between.contains(ts));
    }
    Ok(selected)
}

/// Replaces a payload above `stubs` by a stub. Returns the bytes of payload that the page will have for the message.
fn apply_stubs(message: &mut Archived, stubs: Option<u64>) -> u64 {
    let payload = &mut message.record.entry.frame.payload;
    let size = message.stub.map_or(payload.len() as u64, |stub| stub.size);
    if stubs.is_some_and(|most| size > most) {
        *payload = Bytes::new();
        message.stub.get_or_insert(Stub::new(size, false));
        return 0;
    }
    if message.stub.is_some_and(|stub| stub.is_expired) {
        0
    } else {
        size
    }
}

fn write_line(message: &Archived, out: &mut String) {
    let (record, payload) = (&message.record, &message.record.frame.payload);
    json::begin_message(record.id(), record.ts, &record.uid, record.frame.kind, out);
    match (message.stub, record.frame.kind) {
        (Some(stub), _) => json::write_stub(stub, out),
        (None, Kind::Text) => {
            out.push_str(r#","payload":""#);
            json::escape(&String::from_utf8_lossy(payload), out);
            out.push('"');
        }
        (None, Kind::Binary) => {
            out.push_str(r#","base64":""#);
            BASE64.encode_append(payload, out);
            out.push('"');
        }
    }
    json::end_message(true, message.follows_hole, out);
}

impl Budget {
    /// Starts a page with this many bytes of payloads.
    fn reserve(&self, payloads: u64) -> Result<Text, Unavailable> {
        let mut text = Text {
            text: String::new(),
            counted: 0,
            budget: self.0.clone(),
        };
        // The payloads, and their text in Base64.
        let before = text.count(payloads * 7 / 3);
        match payloads > SMALL_PAGE && before >= UNSENT_MAX {
            true => Err(Unavailable::Busy),
            false => Ok(text),
        }
    }
}

impl Text {
    /// Changes what the text counts. Returns what the others count.
    fn count(&mut self, bytes: u64) -> u64 {
        let former = std::mem::replace(&mut self.counted, bytes);
        let before = self.budget.fetch_add(bytes, Ordering::Relaxed);
        self.budget.fetch_sub(former, Ordering::Relaxed);
        before - former
    }
}

impl AsRef<[u8]> for Text {
    fn as_ref(&self) -> &[u8] {
        self.text.as_bytes()
    }
}

impl Drop for Text {
    fn drop(&mut self) {
        self.count(0);
    }
}
