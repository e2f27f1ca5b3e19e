//! Lines are the same wherever frames are cut, and however little the socket takes.

use data_encoding::BASE64;
use mles_common::websocket::{encode_header, put_close, put_ping};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed};
use serde_json::{Value, json};

use super::*;

const CONN: ConnId = ConnId(1);
const ENVELOPE: &str = "{\"uid\":\"a\\\"b\",\"ts\":86400000001,\"at\":\"4f1c09ab77e2.8\"}\n";

/// Takes a few bytes at a time, and is full in between.
struct Socket {
    taken: Vec<u8>,
    room: usize,
    is_full: bool,
}

impl FrameSink for Socket {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.is_full = !self.is_full;
        if self.is_full {
            return Err(io::ErrorKind::WouldBlock.into());
        }
        let part = &bytes[..bytes.len().min(self.room)];
        self.taken.extend_from_slice(part);
        Ok(part.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn frame(kind: Kind, parts: &[&[u8]]) -> Vec<u8> {
    let payload = parts.concat();
    let (head, used) = encode_header(kind, payload.len());
    [&head[..used], &payload].concat()
}

fn entry(kind: Kind, payload: &[u8]) -> Vec<u8> {
    frame(kind, &[ENVELOPE.as_bytes(), payload])
}

fn mark() -> Vec<u8> {
    frame(Kind::Text, &[WATCHER_MARK.as_bytes()])
}

fn reader(follows: bool, is_chunked: bool) -> Reader {
    Reader::new(Frame::text(""), "c".into(), Vec::new(), follows, is_chunked)
}

fn body(reader: &mut Reader, frames: &[u8], piece: usize, room: usize) -> String {
    let (taken, is_full) = (Vec::new(), false);
    let mut socket = Socket {
        taken,
        room,
        is_full,
    };
    let mut sink = reader.sink(&mut socket);
    for mut part in frames.chunks(piece) {
        while !part.is_empty() {
            part = &part[sink.write(part).unwrap_or(0)..];
        }
    }
    while sink.flush().is_err() {}
    drop(sink);
    String::from_utf8(socket.taken).unwrap()
}

fn unchunked(mut chunks: &str) -> String {
    let mut text = String::new();
    while !chunks.is_empty() {
        let (size, rest) = chunks.split_once("\r\n").unwrap();
        let (chunk, rest) = rest.split_at(usize::from_str_radix(size, 16).unwrap());
        text.push_str(chunk);
        chunks = rest.strip_prefix("\r\n").unwrap();
    }
    text
}

fn message() -> impl Strategy<Value = Result<String, Vec<u8>>> {
    let times = prop_oneof![4 => Just(1_usize), 1 => 1..4000_usize];
    let text = "[a\"\\\\\u{0}-\u{1f}\u{7f}-\u{a0}\u{2028}\u{1f44d}]{0,30}";
    let text = (text, times.clone()).prop_map(|(text, times)| Ok(text.repeat(times)));
    let bytes = (vec(any::<u8>(), 0..30), times).prop_map(|(it, times)| Err(it.repeat(times)));
    prop_oneof![text, bytes]
}

proptest! {
    #![proptest_config(Config { cases: 100, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() })]

    /// Q5.1
    #[test]
    fn each_message_is_one_line(
        history in vec(message(), 0..4),
        live in vec(message(), 0..4),
        piece in prop_oneof![1..9_usize, 1..40_000_usize],
        room in 100..5000_usize,
    ) {
        let (mut frames, mut expected) = (frame(Kind::Text, &[b"token"]), Vec::new());
        for (messages, replay) in [(history, true), (live, false)] {
            for message in messages {
                let mut line = json!({"id": "4f1c09ab77e2.8", "time": "1970-01-02T00:00:00.000001Z", "uid": "a\"b", "replay": replay});
                match message {
                    Ok(text) => {
                        frames.extend(entry(Kind::Text, text.as_bytes()));
                        (line["kind"], line["payload"]) = ("text".into(), text.into());
                    }
                    Err(bytes) => {
                        frames.extend(entry(Kind::Binary, &bytes));
                        (line["kind"], line["base64"]) = ("binary".into(), BASE64.encode(&bytes).into());
                    }
                }
                expected.push(line);
            }
            frames.extend(entry(Kind::Text, br#"{"uid":"a\"b","channel":"c"}"#));
            frames.extend(if replay { mark() } else { Vec::new() });
        }
        let body = body(&mut reader(true, false), &frames, piece, room);
        let is_unsafe = |c: char| c.is_control() && c != '\n' || c == '\u{2028}';
        prop_assert!(!body.contains(is_unsafe));
        let lines: Vec<Value> = body.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
        prop_assert_eq!(lines, expected);
    }
}

/// Q5.2
#[test]
fn a_ping_is_an_empty_line() {
    let (mut reader, mut frames) = (reader(true, true), mark());
    put_ping(&mut frames);
    assert_eq!(body(&mut reader, &frames, 1, 99), "1\r\n\n\r\n");
    assert_eq!(
        reader.take_answer(CONN, true),
        Some(Event::Pong { conn: CONN })
    );
    assert_eq!(reader.take_answer(CONN, true), None);
}

/// Q5.3
#[test]
fn only_a_complete_response_has_its_end() {
    let mut frames = [mark(), entry(Kind::Text, b"late")].concat();
    let mut history = reader(false, true);
    assert_eq!(body(&mut history, &frames, 3, 99), "0\r\n\r\n");
    assert_eq!(
        history.take_answer(CONN, false),
        None,
        "a slow client has time"
    );
    let (conn, how) = (CONN, Ending::CloseFrame(1000));
    assert_eq!(
        history.take_answer(CONN, true),
        Some(Event::Closed { conn, how })
    );
    assert_eq!(history.take_answer(CONN, true), None);

    put_close(&mut frames, 4008, "too slow");
    let cut_off = body(&mut reader(true, true), &frames, 999, 99);
    assert!(
        cut_off.ends_with("\"late\",\"replay\":false}\n\r\n"),
        "{cut_off}"
    );
}

/// Q5.1: followers share their conversions, although a gap, a ping or a join concerns only some of them.
#[test]
fn followers_on_one_thread_get_their_own_lines() {
    let follower = |(channel, is_chunked): (&str, bool)| {
        let (header, channel) = (Frame::text(""), channel.into());
        let mut reader = Reader::new(header, channel, Vec::new(), true, is_chunked);
        body(&mut reader, &mark(), usize::MAX, usize::MAX);
        reader
    };
    let (text, gap) = (
        entry(Kind::Text, b"hi"),
        frame(Kind::Text, &[GAP_NOTICE.as_bytes()]),
    );
    let join = entry(Kind::Text, br#"{"uid":"a\"b","channel":"c"}"#);
    let mut ping = Vec::new();
    put_ping(&mut ping);
    let pieces = [
        &text,
        &gap,
        &text,
        &join,
        &[&text[..], &ping].concat(),
        &text,
    ];
    for kind in [("c", false), ("c", false), ("d", false), ("c", true)] {
        let (mut shared, mut alone) = (follower(kind), follower((kind.0, false)));
        for piece in pieces {
            // The socket takes only a part of the shared lines at a time.
            let output = body(&mut shared, piece, usize::MAX, 7);
            let lines = if kind.1 { unchunked(&output) } else { output };
            assert_eq!(lines, body(&mut alone, piece, 1, usize::MAX));
            assert_eq!(
                shared.take_answer(CONN, true),
                alone.take_answer(CONN, true)
            );
        }
    }
}
