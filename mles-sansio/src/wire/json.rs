//! The JSON of headers (RFC 8259). The parser builds no tree and reports members as they come.
//! Unlike most parsers it rejects repeated members (spec: H1).

use alloc::borrow::Cow;
use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Write;

use crate::types::Violation;
use crate::types::limits::NUMBER_MAX;

/// Nesting limit for the value of a member (H1.7).
const DEPTH_MAX: usize = 16;

/// The value of a member, as far as headers need it.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Value<'a> {
    Text(Text),
    Bool(bool),
    /// Null, a number, an array or an object: valid, and in its original text.
    Other(&'a str),
}

impl Value<'_> {
    /// The string, unless it is another type or contains a lone surrogate.
    pub(crate) fn into_string(self) -> Option<String> {
        match self {
            Self::Text(text) => text.into_string(),
            Self::Bool(_) | Self::Other(_) => None,
        }
    }

    /// The whole number, if it is one below 2^53.
    pub(crate) fn into_number(self) -> Option<u64> {
        match self {
            // `parse` accepts a plus sign, but valid JSON has none.
            Self::Other(digits) => digits.parse().ok().filter(|number| *number < NUMBER_MAX),
            Self::Text(_) | Self::Bool(_) => None,
        }
    }
}

/// An unescaped string. It is UTF-8, except that a lone surrogate is encoded in three bytes like
/// any other code point of its size. Equal strings have equal bytes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Text(Vec<u8>);

impl Text {
    /// The string, unless it contains a lone surrogate.
    pub(crate) fn into_string(self) -> Option<String> {
        String::from_utf8(self.0).ok()
    }

    pub(crate) fn bytes(&self) -> &[u8] {
        &self.0
    }
}

/// Appends a string without its quotes, and escapes exactly what J3.2 lists.
pub(crate) fn escape(text: &str, out: &mut String) {
    if is_plain(text) {
        return out.push_str(text);
    }
    for letter in text.chars() {
        match letter {
            '"' | '\\' => out.extend(['\\', letter]),
            '\x08' => out.push_str("\\b"),
            '\x0c' => out.push_str("\\f"),
            '\n' => out.push_str("\\n"),
            '\r' => out.push_str("\\r"),
            '\t' => out.push_str("\\t"),
            ..' ' => _ = write!(out, "\\u{:04x}", u32::from(letter)),
            _ => out.push(letter),
        }
    }
}

/// Like [`escape`], but a text that needs no escapes is not copied.
pub(crate) fn escaped(text: &str) -> Cow<'_, str> {
    if is_plain(text) {
        return Cow::Borrowed(text);
    }
    let mut out = String::new();
    escape(text, &mut out);
    Cow::Owned(out)
}

fn is_plain(text: &str) -> bool {
    /// Whether each byte needs an escape. One lookup is cheaper than three comparisons.
    const IS_SPECIAL: [bool; 256] = {
        let (mut table, mut byte) = ([false; 256], 0);
        while byte < table.len() {
            table[byte] = matches!(byte as u8, ..b' ' | b'"' | b'\\');
            byte += 1;
        }
        table
    };
    !text.bytes().any(|byte| IS_SPECIAL[usize::from(byte)])
}

/// Parses a text that is one JSON object. Returns the values of the members with these names.
pub(crate) fn members<'a, const N: usize>(
    text: &'a str,
    names: [&str; N],
) -> Result<[Option<Value<'a>>; N], Violation> {
    let mut values = [const { None }; N];
    object(text, |name, value| {
        if let Some(at) = names.iter().position(|it| it.as_bytes() == name.0) {
            values[at] = Some(value);
        }
    })?;
    Ok(values)
}

/// Parses a text that is one JSON object, and passes each member to `member`.
pub(crate) fn object<'a>(
    text: &'a str,
    mut member: impl FnMut(&Text, Value<'a>),
) -> Result<(), Violation> {
    let mut scanner = Scanner::new(text);
    scanner.space();
    scanner.expect(b'{')?;
    scanner.members(0, &mut member)?;
    scanner.end()
}

/// Parses a text that is one JSON array, and passes each element to `element`.
pub(crate) fn array<'a>(
    text: &'a str,
    mut element: impl FnMut(Value<'a>),
) -> Result<(), Violation> {
    let mut scanner = Scanner::new(text);
    scanner.space();
    scanner.expect(b'[')?;
    scanner.elements(0, &mut element)?;
    scanner.end()
}

struct Scanner<'a> {
    text: &'a str,
    /// The bytes of `text`.
    bytes: &'a [u8],
    at: usize,
}

impl<'a> Scanner<'a> {
    fn new(text: &'a str) -> Self {
        let bytes = text.as_bytes();
        Self { text, bytes, at: 0 }
    }

    /// Expects the end of the text after white space.
    fn end(&mut self) -> Result<(), Violation> {
        self.space();
        require(self.at == self.bytes.len())
    }

    /// Parses an object after its opening brace.
    fn members(
        &mut self,
        depth: usize,
        member: &mut dyn FnMut(&Text, Value<'a>),
    ) -> Result<(), Violation> {
        let mut names = BTreeSet::new();
        self.space();
        if self.take(b'}') {
            return Ok(());
        }
        loop {
            self.space();
            self.expect(b'"')?;
            let name = self.string()?;
            if names.contains(&name) {
                return Err(Violation::HeaderRepeatedMember); // H1.8
            }
            self.space();
            self.expect(b':')?;
            let value = self.value(depth)?;
            member(&name, value);
            names.insert(name);
            self.space();
            if self.take(b'}') {
                return Ok(());
            }
            self.expect(b',')?;
        }
    }

    /// Parses a value after white space, inside of `depth` containers.
    fn value(&mut self, depth: usize) -> Result<Value<'a>, Violation> {
        self.space();
        let start = self.at;
        match self.next()? {
            b'"' => return self.string().map(Value::Text),
            b't' => return self.word(b"rue").map(|()| Value::Bool(true)),
            b'f' => return self.word(b"alse").map(|()| Value::Bool(false)),
            b'{' | b'[' if depth == DEPTH_MAX => return Err(Violation::HeaderTooDeep), // H1.7
            b'{' => self.members(depth + 1, &mut |_, _| ())?,
            b'[' => self.elements(depth + 1, &mut |_| ())?,
            b'n' => self.word(b"ull")?,
            first @ (b'-' | b'0'..=b'9') => self.number(first)?,
            _ => return Err(Violation::HeaderNotJson),
        }
        Ok(Value::Other(&self.text[start..self.at]))
    }

    /// Parses an array after its opening bracket.
    fn elements(
        &mut self,
        depth: usize,
        element: &mut dyn FnMut(Value<'a>),
    ) -> Result<(), Violation> {
        self.space();
        if self.take(b']') {
            return Ok(());
        }
        loop {
            let value = self.value(depth)?;
            element(value);
            self.space();
            if self.take(b']') {
                return Ok(());
            }
            self.expect(b',')?;
        }
    }

    /// Parses a string after its opening quote.
    fn string(&mut self) -> Result<Text, Violation> {
        let mut text = Vec::new();
        loop {
            match self.next()? {
                b'"' => return Ok(Text(text)),
                b'\\' => match self.next()? {
                    plain @ (b'"' | b'\\' | b'/') => text.push(plain),
                    b'b' => text.push(0x08),
                    b'f' => text.push(0x0c),
                    b'n' => text.push(b'\n'),
                    b'r' => text.push(b'\r'),
                    b't' => text.push(b'\t'),
                    b'u' => self.escape(&mut text)?,
                    _ => return Err(Violation::HeaderNotJson),
                },
                0..0x20 => return Err(Violation::HeaderNotJson),
                plain => text.push(plain),
            }
        }
    }

    /// Parses `\u` after the `u`: one code unit, or a surrogate pair.
    fn escape(&mut self, text: &mut Vec<u8>) -> Result<(), Violation> {
        let unit = self.unit()?;
        let mut code = unit;
        if (0xd800..0xdc00).contains(&unit) && self.bytes[self.at..].starts_with(b"\\u") {
            let back = self.at;
            self.at += 2;
            let second = self.unit()?;
            if (0xdc00..0xe000).contains(&second) {
                code = 0x10000 + ((unit - 0xd800) << 10) + (second - 0xdc00);
            } else {
                self.at = back;
            }
        }
        match char::from_u32(code) {
            Some(c) => text.extend_from_slice(c.encode_utf8(&mut [0; 4]).as_bytes()),
            // JSON allows a lone surrogate; only names reject it, later.
            None => text.extend([
                0xe0 | (code >> 12) as u8,
                0x80 | (code >> 6 & 0x3f) as u8,
                0x80 | (code & 0x3f) as u8,
            ]),
        }
        Ok(())
    }

    fn unit(&mut self) -> Result<u32, Violation> {
        let mut unit = 0;
        for _ in 0..4 {
            let digit = char::from(self.next()?).to_digit(16);
            unit = unit << 4 | digit.ok_or(Violation::HeaderNotJson)?;
        }
        Ok(unit)
    }

    /// Parses a number after its first character.
    fn number(&mut self, first: u8) -> Result<(), Violation> {
        let lead = if first == b'-' { self.next()? } else { first };
        match lead {
            b'0' => {}
            b'1'..=b'9' => self.digits(),
            _ => return Err(Violation::HeaderNotJson),
        }
        if self.take(b'.') {
            self.some_digits()?;
        }
        if self.take(b'e') || self.take(b'E') {
            let _ = self.take(b'+') || self.take(b'-');
            self.some_digits()?;
        }
        Ok(())
    }

    fn some_digits(&mut self) -> Result<(), Violation> {
        require(self.next()?.is_ascii_digit())?;
        self.digits();
        Ok(())
    }

    fn digits(&mut self) {
        while self.bytes.get(self.at).is_some_and(u8::is_ascii_digit) {
            self.at += 1;
        }
    }

    fn word(&mut self, rest: &[u8]) -> Result<(), Violation> {
        rest.iter().try_for_each(|&byte| self.expect(byte))
    }

    /// Skips the white space of RFC 8259.
    fn space(&mut self) {
        while let Some(b' ' | b'\t' | b'\n' | b'\r') = self.bytes.get(self.at) {
            self.at += 1;
        }
    }

    fn next(&mut self) -> Result<u8, Violation> {
        let byte = self.bytes.get(self.at).ok_or(Violation::HeaderNotJson)?;
        self.at += 1;
        Ok(*byte)
    }

    fn take(&mut self, byte: u8) -> bool {
        let there = self.bytes.get(self.at) == Some(&byte);
        self.at += usize::from(there);
        there
    }

    fn expect(&mut self, byte: u8) -> Result<(), Violation> {
        require(self.take(byte))
    }
}

fn require(is_valid: bool) -> Result<(), Violation> {
    is_valid.then_some(()).ok_or(Violation::HeaderNotJson)
}
