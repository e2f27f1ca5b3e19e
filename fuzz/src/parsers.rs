//! Small parsers that share a target. The first line of an input names the parser that gets the rest.

use std::fmt::{Debug, Display};

use mles_sansio::Frame;

/// Returns whether the parser has accepted the input, and panics if the result is wrong.
pub enum Check {
    /// Takes any bytes.
    Bytes(fn(&[u8]) -> bool),
    /// Takes UTF-8.
    Text(fn(&str) -> bool),
    /// Takes a frame, which is a text if it can be one.
    Frame(fn(&Frame) -> bool),
}

/// The names and checks of a target's parsers.
pub struct Parsers(pub &'static [(&'static str, Check)]);

impl Parsers {
    /// Returns the parser's name if it has accepted the input.
    pub fn check(&self, input: &[u8]) -> Option<&'static str> {
        self.0.iter().find_map(|(name, check)| {
            let rest = input.strip_prefix(name.as_bytes())?.strip_prefix(b"\n")?;
            let is_accepted = match check {
                Check::Bytes(check) => check(rest),
                Check::Text(check) => check(str::from_utf8(rest).ok()?),
                Check::Frame(check) => check(&frame(rest)),
            };
            is_accepted.then_some(*name)
        })
    }
}

pub(crate) fn frame(payload: &[u8]) -> Frame {
    match str::from_utf8(payload) {
        Ok(_) => Frame::text(payload.to_vec()),
        Err(_) => Frame::binary(payload.to_vec()),
    }
}

/// What was parsed is the same after being displayed and parsed again.
pub(crate) fn round_trip<T: Debug + Display + PartialEq>(
    text: &str,
    parse: impl Fn(&str) -> Option<T>,
) -> bool {
    let Some(parsed) = parse(text) else {
        return false;
    };
    let written = parsed.to_string();
    assert_eq!(parse(&written), Some(parsed), "written as {written:?}");
    true
}
