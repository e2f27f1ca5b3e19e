//! Pages of older messages, and search (spec: V6.1, V6.2).

use std::fmt::Write;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use data_encoding::BASE64;
use mles_connection::internal::write_sent;
use mles_connection::json;
use mles_sansio::history::Archived;
use mles_sansio::internal::PageRequest;
use mles_sansio::publish::Caller;
use mles_sansio::{Kind, Record};

use super::Channels;
use super::query::{self, Before, PageQuery};
use super::reading::unavailable;
use crate::history::shared::{Position, Unavailable};
use crate::web::message::{Body, Request, Response};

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

impl Channels {
    pub(super) fn page(
        &self,
        request: &Request<'_, '_>,
        caller: Caller,
        query: &PageQuery,
    ) -> Result<Response, Response> {
        let reading = self.reading(request, caller)?;
        let before = match query.before {
            Before::Position(position) => position,
            Before::Id(id) => match reading.view.find(id).map_err(unavailable)?.ts() {
                Some(ts) => Position::new(ts, id),
                None => return Ok(super::message::unknown()),
            },
        };
        let matches = query
            .search
            .as_ref()
            .map(|search| |record: &Record| search.matches(record));
        let selected = reading.view.page(PageRequest {
            before,
            last: query.last,
            stubs: query.stubs,
            search: matches.as_ref().map(|matches| matches as _),
        });
        let mut selected = selected.map_err(unavailable)?;
        let mut page = self.pages.reserve(selected.bytes).map_err(unavailable)?;
        reading
            .load(&mut selected, query.stubs)
            .map_err(unavailable)?;
        for message in selected.messages {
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

fn write_line(message: &Archived, out: &mut String) {
    let (record, payload) = (&message.record, &message.record.frame.payload);
    json::begin_message(record.id(), record.ts, &record.uid, record.frame.kind, out);
    write_sent(record.sent, out);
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
