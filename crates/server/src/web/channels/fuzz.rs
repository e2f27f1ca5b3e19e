//! Fuzzing of the path, the query and the body of a request.

use std::io::{BufReader, ErrorKind};

use mles_common::client::chat;
use mles_connection::http::{Framing, Head, below_page, parse_head};
use mles_sansio::{Kind, Name};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

use super::content::Content;
use super::query::PageQuery;
use super::target::{self, Selection, Target};
use crate::web::changed_link;

/// Takes the bytes of a request, and panics if a parser breaks one of its promises.
pub fn fuzz(request: &[u8]) {
    let Ok(Some((head, used))) = parse_head(request) else {
        return;
    };
    check_redirect(&head);
    let _ = (
        Selection::parse(&head),
        PageQuery::parse(&head),
        target::tries_to_publish(&head),
    );
    let name = check_sender(&head);
    let Some(framing) = Framing::of(&head) else {
        return;
    };
    let body = read_body(framing, &request[used..], 4096);
    let in_pieces = read_body(framing, &request[used..], 1);
    assert_eq!(body, in_pieces, "pieces make no difference");
    let Some(body) = body.ok().filter(|body| !body.is_empty()) else {
        return;
    };
    for limit in [body.len(), body.len() + 16, usize::MAX] {
        check_content(&head, name.as_deref(), &body, limit);
    }
}

/// Q1.6: a redirect never leaves the server, and its address fits into a header.
fn check_redirect(head: &Head<'_>) {
    let Some(response) = changed_link::redirect(head, false) else {
        return;
    };
    let mut lines = response.lines.split(|byte| *byte == b'\n');
    let location = lines.find_map(|line| line.strip_prefix(b"Location: ./")?.strip_suffix(b"\r"));
    assert!(
        location.is_some_and(|it| it.iter().all(u8::is_ascii_graphic)),
        "the address is relative and printable"
    );
}

/// Q1.1, Q2.3. Returns the value of `?name=`.
fn check_sender(head: &Head<'_>) -> Option<Name> {
    let target = Target::parse(below_page(head)?).ok()?;
    let channel = &target.channel;
    assert!(
        !channel.is_empty() && !channel.contains('\0'),
        "{channel:?}"
    );
    let suffix = if target.is_messages { "/messages" } else { "" };
    let suffix = target
        .id
        .map_or(suffix.to_owned(), |id| format!("{suffix}/{id}"));
    let path = format!(
        "/{}{suffix}",
        utf8_percent_encode(channel, NON_ALPHANUMERIC)
    );
    assert_eq!(Target::parse(&path).ok().as_ref(), Some(&target), "{path}");
    let caller = target::caller(head, target.channel).ok()?;
    for name in caller.name.iter().chain(&caller.user) {
        assert!(chat::is_usable(name), "{name:?}");
    }
    caller.name
}

/// Removes the transfer coding from bytes that arrive in pieces of this size.
fn read_body(mut framing: Framing, bytes: &[u8], piece: usize) -> Result<Vec<u8>, ErrorKind> {
    let mut input = BufReader::with_capacity(piece, bytes);
    let (mut body, mut buffer) = (Vec::new(), vec![0; piece]);
    loop {
        match framing
            .read(&mut input, &mut buffer)
            .map_err(|error| error.kind())?
        {
            0 => return Ok(body),
            count => body.extend_from_slice(&buffer[..count]),
        }
    }
}

/// Q3.6, Q3.7: the message is the body, a file that contains the body, or a text without the body's encoding.
fn check_content(head: &Head<'_>, name: Option<&str>, body: &[u8], limit: usize) {
    let Content { frame, warnings } = Content::new(head, name, body.to_vec(), limit);
    for sentence in warnings.iter().map(ToString::to_string) {
        let needs_escape = |c: char| c.is_control() || matches!(c, '"' | '\\');
        assert!(!sentence.contains(needs_escape), "{sentence}");
    }
    assert!(
        frame.kind == Kind::Binary || str::from_utf8(&frame.payload).is_ok(),
        "a text is UTF-8"
    );
    if frame == chat::message(name, body.to_vec()) {
        return;
    }
    assert!(
        (1..=limit).contains(&frame.payload.len()),
        "a changed message fits"
    );
    match frame.kind {
        Kind::Binary => {
            let file = chat::file(&frame.payload).map(|file| (file.content, file.name));
            assert_eq!(file, Some((body, name)), "a file keeps its bytes");
        }
        Kind::Text => {
            let marks: [&[u8]; 3] = [b"\xef\xbb\xbf", b"\xff\xfe", b"\xfe\xff"];
            let has_mark = marks.iter().any(|mark| body.starts_with(mark));
            let has_type = head.values("content-type").next().is_some();
            assert!(has_mark || has_type, "the server guesses no encoding");
            assert!(
                body.starts_with(marks[0]) || !frame.payload.contains(&0),
                "binary data is not converted"
            );
        }
    }
}
