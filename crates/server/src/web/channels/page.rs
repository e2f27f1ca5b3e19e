//! Pages of older messages, and search (spec: V6.1, V6.2).

use std::fmt::Write;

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
use crate::history::shared::Position;
use crate::web::message::{Body, Request, Response};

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
        let wanted = PageRequest {
            before,
            last: query.last,
            stubs: query.stubs,
            search: matches.as_ref().map(|matches| matches as _),
        };
        let selected = reading
            .view
            .page_within(wanted, self.responses.page_bytes());
        let mut selected = selected.map_err(unavailable)?;
        let page = self
            .responses
            .reserve(selected.bytes)
            .map_err(unavailable)?;
        reading
            .load(&mut selected, query.stubs)
            .map_err(unavailable)?;
        let mut text = String::new();
        for message in selected.messages {
            write_line(&message, &mut text);
        }
        let _ = match selected.next {
            Some(next) => writeln!(text, r#"{{"next":"{}"}}"#, query::cursor(next)),
            None => writeln!(text, r#"{{"next":null}}"#),
        };
        Ok(Response::new(200)
            .with("Content-Type", "application/x-ndjson; charset=utf-8")
            .with("Cache-Control", "no-store")
            .with("X-Content-Type-Options", "nosniff")
            .body(Body::Bytes(page.finish(text.into()))))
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
