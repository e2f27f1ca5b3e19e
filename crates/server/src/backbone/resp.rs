//! RESP3, the protocol of the engine: values from its bytes, and requests to it.
//!
//! The connection of the crate `redis` can't wait for published messages and send requests at the same time without
//! async: one timeout while reading, and it drops the answer to the next request.

use bytes::{Buf, Bytes, BytesMut};

/// A value that the engine sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Value {
    /// Any text or bytes.
    Bytes(Bytes),
    Number(i64),
    Null,
    /// An array or a set; a map as its keys and values in turn.
    List(Vec<Value>),
    /// The text of an error, beginning with its code.
    Error(String),
    /// Nothing that a request asked for, such as a published message.
    Push(Vec<Value>),
}

impl Value {
    /// Its text; empty if it is something else.
    pub(crate) fn text(&self) -> String {
        let Self::Bytes(text) = self else {
            return String::new();
        };
        String::from_utf8_lossy(text).into_owned()
    }

    /// Its number; 0 if it is something else.
    pub(crate) fn number(&self) -> u64 {
        let Self::Number(number) = self else {
            return 0;
        };
        u64::try_from(*number).unwrap_or_default()
    }
}

/// The engine sent something else than RESP3.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Malformed;

/// Takes the first value out of `input`; `None` if it is incomplete.
pub(crate) fn take(input: &mut BytesMut) -> Result<Option<Value>, Malformed> {
    let Some(len) = len(input)? else {
        return Ok(None);
    };
    value(&mut input.split_to(len).freeze(), 0).map(Some)
}

/// The length of the first value.
fn len(input: &[u8]) -> Result<Option<usize>, Malformed> {
    let (mut at, mut values) = (0, 1);
    while values > 0 {
        let Some((kind, text)) = line(&input[at..])? else {
            return Ok(None);
        };
        at += text.len() + 3;
        values -= 1;
        match (kind, number(text)) {
            (b'$' | b'!' | b'=' | b'*' | b'~' | b'>' | b'%', Ok(SIZE_MAX..)) => {
                return Err(Malformed);
            }
            (b'$' | b'!' | b'=', Ok(len @ 0..)) => at += len as usize + 2,
            (b'*' | b'~' | b'>', Ok(count @ 0..)) => values += count,
            (b'%', Ok(count @ 0..)) => values += 2 * count,
            _ => {}
        }
        if at > input.len() {
            return Ok(None);
        }
    }
    Ok(Some(at))
}

/// The first line: its kind, and the rest without the line end.
fn line(input: &[u8]) -> Result<Option<(u8, &[u8])>, Malformed> {
    let Some(end) = input.iter().position(|byte| *byte == b'\r') else {
        return Ok(None);
    };
    match input {
        [kind, ..] if end > 0 => Ok(Some((*kind, &input[1..end]))),
        _ => Err(Malformed),
    }
}

fn number(text: &[u8]) -> Result<i64, Malformed> {
    let text = std::str::from_utf8(text).map_err(|_| Malformed)?;
    text.parse().map_err(|_| Malformed)
}

/// Reads a value that is complete.
fn value(input: &mut Bytes, depth: u8) -> Result<Value, Malformed> {
    let (kind, text) = line(input)?.ok_or(Malformed)?;
    let (text, used) = (input.slice_ref(text), text.len() + 3);
    input.advance(used);
    let mut bytes = || {
        let len = usize::try_from(number(&text)?).map_err(|_| Malformed)?;
        let bytes = input.split_to(len);
        input.advance(2);
        Ok(bytes)
    };
    Ok(match kind {
        b'$' | b'*' if &*text == b"-1" => Value::Null,
        b'_' => Value::Null,
        b'$' => Value::Bytes(bytes()?),
        b'=' => {
            let mut text = bytes()?;
            text.advance(text.len().min(4)); // Its format, such as `txt:`.
            Value::Bytes(text)
        }
        b'!' => Value::Error(String::from_utf8_lossy(&bytes()?).into_owned()),
        b'-' => Value::Error(String::from_utf8_lossy(&text).into_owned()),
        b'+' | b',' | b'(' | b'#' => Value::Bytes(text),
        b':' => Value::Number(number(&text)?),
        b'*' | b'~' | b'>' | b'%' if depth < DEPTH_MAX => {
            let count = u64::try_from(number(&text)?).map_err(|_| Malformed)?;
            let count = count * if kind == b'%' { 2 } else { 1 };
            let values = (0..count).map(|_| value(input, depth + 1));
            let values = values.collect::<Result<_, _>>()?;
            match kind {
                b'>' => Value::Push(values),
                _ => Value::List(values),
            }
        }
        _ => return Err(Malformed),
    })
}

/// No value has as many bytes or elements.
const SIZE_MAX: i64 = 1 << 32;

/// No answer nests deeper.
const DEPTH_MAX: u8 = 8;

/// Appends a request. The first argument is the command.
pub(crate) fn request(out: &mut Vec<u8>, arguments: &[impl AsRef<[u8]>]) {
    out.extend_from_slice(format!("*{}\r\n", arguments.len()).as_bytes());
    for argument in arguments.iter().map(AsRef::as_ref) {
        out.extend_from_slice(format!("${}\r\n", argument.len()).as_bytes());
        out.extend_from_slice(argument);
        out.extend_from_slice(b"\r\n");
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn text(text: &'static str) -> Value {
        Value::Bytes(text.into())
    }

    /// What the specification of RESP3 has as examples.
    #[test]
    fn values_arrive_in_any_pieces() {
        for (input, expected) in [
            ("+OK\r\n", text("OK")),
            (":-7\r\n", Value::Number(-7)),
            ("$11\r\nhello\r\nworl\r\n", text("hello\r\nworl")),
            ("$0\r\n\r\n", text("")),
            ("$-1\r\n", Value::Null),
            ("*-1\r\n", Value::Null),
            ("_\r\n", Value::Null),
            ("#t\r\n", text("t")),
            (",1.23\r\n", text("1.23")),
            ("=15\r\ntxt:Some string\r\n", text("Some string")),
            (
                "-ERR this is the error description\r\n",
                Value::Error("ERR this is the error description".into()),
            ),
            (
                "!21\r\nSYNTAX invalid syntax\r\n",
                Value::Error("SYNTAX invalid syntax".into()),
            ),
            (
                "*3\r\n:1\r\n*1\r\n+a\r\n:3\r\n",
                Value::List(vec![
                    Value::Number(1),
                    Value::List(vec![text("a")]),
                    Value::Number(3),
                ]),
            ),
            (
                "%1\r\n+first\r\n:1\r\n",
                Value::List(vec![text("first"), Value::Number(1)]),
            ),
            (
                ">2\r\n+message\r\n$1\r\nx\r\n",
                Value::Push(vec![text("message"), text("x")]),
            ),
        ] {
            let mut received = BytesMut::new();
            for byte in input.bytes() {
                assert_eq!(take(&mut received), Ok(None), "{received:?}");
                received.extend_from_slice(&[byte]);
            }
            received.extend_from_slice(b"+next\r\n");
            assert_eq!(take(&mut received), Ok(Some(expected)));
            assert_eq!(take(&mut received), Ok(Some(text("next"))));
        }
    }

    #[test]
    fn other_protocols_are_refused() {
        let deep = "*1\r\n".repeat(100_000) + ":1\r\n";
        for input in [
            "\r\n",
            "HTTP/1.1 400 Bad Request\r\n",
            ":x\r\n",
            "*1\r\n$-2\r\n",
            "%-9223372036854775807\r\n",
            &deep,
        ] {
            assert_eq!(
                take(&mut input.as_bytes().into()),
                Err(Malformed),
                "{input:.40}"
            );
        }
    }

    proptest! {
        #[test]
        fn no_input_panics(input in "[$*>%!=:+_(,#~-][0-9-]{0,20}\r\n([$*>%!=:+-][0-9]{0,2}\r\n){0,5}[a-z]{0,9}\r\n") {
            let _ = take(&mut input.as_bytes().into());
        }
    }
}
