//! Pages of older messages, and search (spec: V6.1, V6.2, V11.4).

use std::cell::Cell;
use std::fmt::{self, Write};

use bytes::Bytes;
use mles_connection::json::line::{Content, Layout, Line, write_payload};
use mles_sansio::history::Archived;
use mles_sansio::history::Position;
use mles_sansio::publish::Caller;
use mles_sansio::unstable::{self, PageRequest, Related};

use super::Channels;
use super::query::{self, Before, PageQuery};
use super::reading::unavailable;
use super::responses::{Counted, Setback};
use crate::web::message::{Body, Request, Response};
use crate::web::outgoing::PIECE;
use crate::web::requests::Reply;
use crate::web::write::Generated;

impl Channels {
    pub(super) fn page(
        &self,
        request: &Request<'_, '_>,
        caller: Caller,
        query: &PageQuery,
    ) -> Result<Reply, Response> {
        self.responses
            .in_turn(|| self.try_page(request, caller.clone(), query))
    }

    fn try_page(
        &self,
        request: &Request<'_, '_>,
        caller: Caller,
        query: &PageQuery,
    ) -> Result<Reply, Setback> {
        let reading = self.reading(request, caller)?;
        let before = match query.before {
            Before::Position(position) => position,
            Before::Date(date) => reading.view.before_date(date).map_err(unavailable)?,
            Before::Id(id) => match reading.view.find(id).map_err(unavailable)?.ts() {
                Some(ts) => Position::new(ts, id),
                None => return Ok(Reply::Response(super::message::unknown())),
            },
        };
        let failure = Cell::new(None);
        let matches = query.search.as_ref().map(|search| {
            |message: &Archived| match message.stub {
                None => search.matches(&message.record),
                Some(_) => match reading.whole(message) {
                    Ok(whole) => whole.is_some_and(|record| search.matches(&record)),
                    Err(error) => {
                        failure.set(Some(error));
                        false
                    }
                },
            }
        });
        let wanted = PageRequest {
            before,
            last: query.last,
            stubs: query.stubs,
            search: matches.as_ref().map(|matches| matches as _),
        };
        let selected = reading.page(wanted, self.responses.page_bytes());
        let mut selected = failure.take().map_or(selected, Err).map_err(unavailable)?;
        // An archive server would have to send its newest messages for every page.
        let is_current =
            query.is_current && !(reading.is_remote() && reading.view.archive.is_some());
        if is_current || query.search.is_some() {
            let limit = self.responses.page_bytes();
            reading
                .view
                .add_related(&mut selected, query.stubs, limit)
                .map_err(unavailable)?;
        }

        let reservation = self.responses.reserve(selected.bytes)?;
        let related = selected.related.iter_mut().flat_map(Related::iter_mut);
        let mut all = Vec::from_iter(selected.messages.iter_mut().chain(related));
        reading.load(&mut all, query.stubs).map_err(unavailable)?;
        // The budget does not count the payload behind a stub.
        for message in all.into_iter().filter(|message| message.stub.is_some()) {
            message.record.entry.frame.payload = Bytes::new();
        }
        let page = Page {
            selected,
            is_current,
            _reservation: reservation,
        };
        let response = Response::new(200)
            .with("Content-Type", "application/x-ndjson; charset=utf-8")
            .with("Cache-Control", "no-store")
            .with("X-Content-Type-Options", "nosniff");
        let mut draft = Draft::default();
        let _ = write!(draft, "{page}"); // It can't fail.
        if draft.length <= PIECE {
            return Ok(Reply::Response(
                response.body(Body::Bytes(draft.text.into())),
            ));
        }
        let body = Generated {
            length: draft.length as u64,
            source: Box::new(page),
        };
        Ok(Reply::Generated(response, body))
    }
}

/// Measures a text, and keeps it if it is short.
#[derive(Default)]
struct Draft {
    text: String,
    length: usize,
}

impl Write for Draft {
    fn write_str(&mut self, part: &str) -> fmt::Result {
        self.length += part.len();
        if self.length <= PIECE {
            self.text.push_str(part);
        }
        Ok(())
    }
}

struct Page {
    selected: unstable::Page,
    is_current: bool,
    _reservation: Counted,
}

impl fmt::Display for Page {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let page = &self.selected;
        let mut buffer = String::new();
        for (index, message) in page.messages.iter().enumerate() {
            write_fields(message, &mut buffer, out)?;
            if let Some(related) = page.related.get(index) {
                write_related(related, &mut buffer, out)?;
            }
            out.write_str("}\n")?;
        }

        match page.next {
            Some(next) => write!(out, r#"{{"next":"{}""#, query::cursor(next))?,
            None => out.write_str(r#"{"next":null"#)?,
        }
        let flags = [("gap", page.precedes_hole), ("current", self.is_current)];
        for (name, _) in flags.into_iter().filter(|(_, is_set)| *is_set) {
            write!(out, r#","{name}":true"#)?;
        }
        out.write_str("}\n")
    }
}

fn write_related(related: &Related, buffer: &mut String, out: &mut impl Write) -> fmt::Result {
    let fields = [
        (r#","original":"#, related.original.as_slice(), "}"),
        (r#","edits":["#, &related.edits, "}]"),
        (r#","retraction":"#, related.retraction.as_slice(), "}"),
        (r#","reactions":["#, &related.reactions, "}]"),
    ];
    for (start, messages, end) in fields.into_iter().filter(|field| !field.1.is_empty()) {
        for (index, message) in messages.iter().enumerate() {
            out.write_str(if index == 0 { start } else { "}," })?;
            write_fields(message, buffer, out)?;
        }
        out.write_str(end)?;
    }
    Ok(())
}

/// The bytes of a payload that are encoded at once.
const PART: usize = 3 << 10;

/// Writes the object of a message without its closing brace.
fn write_fields(message: &Archived, buffer: &mut String, out: &mut impl Write) -> fmt::Result {
    let frame = &message.record.frame;
    let mut flush = |buffer: &mut String| out.write_str(buffer.drain(..).as_str());
    let mut line = Line::of_record(Layout::Http, &message.record);
    line.is_replay = true;
    line.follows_gap = message.follows_hole;
    let mut rest = &frame.payload[..];
    if let Some(stub) = message.stub {
        line.content = Content::Stub(frame.kind, stub);
        rest = &[];
    }
    line.begin(buffer);
    while rest.len() > PART {
        let used = write_payload(frame.kind, &rest[..PART], false, buffer);
        rest = &rest[used..];
        flush(buffer)?;
    }
    write_payload(frame.kind, rest, true, buffer);
    line.end(buffer);
    buffer.truncate(buffer.len() - "}\n".len());
    flush(buffer)?;
    let version = message.reference.filter(|claim| claim.is_version());
    version.map_or(Ok(()), |version| {
        write!(out, r#","corrects":"{}""#, version.target)
    })
}

#[cfg(test)]
mod tests {
    use mles_sansio::{Entry, Frame, NodeId};

    use super::*;

    #[test]
    fn a_long_text_is_divided_between_characters() {
        let text = "€\u{1}\u{202e}".repeat(PART);
        let entry = Entry {
            origin: NodeId(1),
            seq: 1,
            ts: 1,
            uid: "alice".into(),
            frame: Frame::text(text.clone()),
        };
        let mut line = String::new();
        write_fields(
            &mles_sansio::Record::from(entry).into(),
            &mut String::new(),
            &mut line,
        )
        .unwrap();
        let parsed: serde_json::Value = serde_json::from_str(&(line + "}")).unwrap();
        assert_eq!(parsed["payload"], text);
    }
}
