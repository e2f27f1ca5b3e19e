//! Pages of older messages, and search (spec: V6.1, V6.2).

use std::cell::Cell;
use std::fmt::{self, Write};

use bytes::Bytes;
use mles_connection::json::line::{Content, Layout, Line, write_payload};
use mles_sansio::history::Archived;
use mles_sansio::history::Position;
use mles_sansio::internal::PageRequest;
use mles_sansio::publish::Caller;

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
        let reservation = self.responses.reserve(selected.bytes)?;
        reading
            .load(&mut selected, query.stubs)
            .map_err(unavailable)?;
        // The budget does not count the payload behind a stub.
        for message in selected
            .messages
            .iter_mut()
            .filter(|message| message.stub.is_some())
        {
            message.record.entry.frame.payload = Bytes::new();
        }
        let page = Page {
            messages: selected.messages,
            next: selected.next,
            precedes_hole: selected.precedes_hole,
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
    messages: Vec<Archived>,
    next: Option<Position>,
    precedes_hole: bool,
    _reservation: Counted,
}

impl fmt::Display for Page {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut buffer = String::new();
        for message in &self.messages {
            write_line(message, &mut buffer, out)?;
        }
        let gap = if self.precedes_hole {
            r#","gap":true"#
        } else {
            ""
        };
        match self.next {
            Some(next) => writeln!(out, r#"{{"next":"{}"{gap}}}"#, query::cursor(next)),
            None => writeln!(out, r#"{{"next":null{gap}}}"#),
        }
    }
}

/// The bytes of a payload that are encoded at once.
const PART: usize = 3 << 10;

fn write_line(message: &Archived, buffer: &mut String, out: &mut impl Write) -> fmt::Result {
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
    flush(buffer)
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
        write_line(
            &mles_sansio::Record::from(entry).into(),
            &mut String::new(),
            &mut line,
        )
        .unwrap();
        let parsed: serde_json::Value = serde_json::from_str(&line).unwrap();
        assert_eq!(parsed["payload"], text);
    }
}
