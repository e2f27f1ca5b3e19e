//! The end of a body, and its transfer coding (RFC 9112 sections 6 and 7).

use std::io::{self, BufRead, ErrorKind, Read};

use httparse::{Header, Status};

use super::{Head, parse_length, values};

/// How the end of a body is found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Framing {
    /// This many bytes are left.
    Length(u64),
    /// A chunk begins.
    ChunkStart,
    /// This many bytes of a chunk are left, at least one.
    Chunk(u64),
    /// The line end after a chunk comes next.
    ChunkEnd,
    /// The end of the connection ends the body.
    UntilClose,
}

impl Framing {
    /// The framing of a request. `None` for an unknown transfer coding.
    #[must_use]
    pub fn of(head: &Head<'_>) -> Option<Self> {
        match head.has_body() {
            // The rules are the same: a valid head never has both a length and a coding.
            true => Self::of_response(&head.fields, head.content_length()).ok(),
            false => Some(Self::Length(0)),
        }
    }

    /// The framing of a response with a body (RFC 9112 section 6.3). `length` is its announced length.
    ///
    /// # Errors
    /// A clause: the headers are ambiguous.
    pub fn of_response(fields: &[Header<'_>], length: Option<u64>) -> Result<Self, String> {
        let mut codings = values(fields, "transfer-encoding");
        match (codings.next(), codings.next(), length) {
            (None, _, length) => Ok(length.map_or(Self::UntilClose, Self::Length)),
            (Some(coding), None, None) if coding.eq_ignore_ascii_case(b"chunked") => {
                Ok(Self::ChunkStart)
            }
            _ => Err("its response has an unclear Transfer-Encoding".to_owned()),
        }
    }

    /// Whether the body was read to its end.
    #[must_use]
    pub fn is_complete(self) -> bool {
        self == Self::Length(0)
    }

    /// Whether a read finds what it needs in these bytes. It may still wait if a sender splits its lines.
    #[must_use]
    pub fn is_ready(self, received: &[u8]) -> bool {
        let line = match self {
            Self::Length(0) => return true,
            Self::Length(_) | Self::Chunk(_) | Self::UntilClose => return !received.is_empty(),
            Self::ChunkStart => received,
            Self::ChunkEnd => received.get(2..).unwrap_or_default(),
        };
        line.contains(&b'\n') || line.len() as u64 > LINE_MAX
    }

    /// Reads a part of the body; 0 is its end.
    ///
    /// # Errors
    /// The connection is broken or ends too early, or the body is malformed (`InvalidData`).
    pub fn read(&mut self, input: &mut impl BufRead, buffer: &mut [u8]) -> io::Result<usize> {
        if buffer.is_empty() {
            return Ok(0);
        }
        if *self == Self::ChunkEnd {
            let mut end = [0; 2];
            input.read_exact(&mut end)?;
            if end != *b"\r\n" {
                return Err(malformed());
            }
            *self = Self::ChunkStart;
        }
        if *self == Self::ChunkStart {
            *self = next_chunk(input)?;
        }
        let left = match *self {
            Self::Length(0) => return Ok(0),
            Self::Length(left) | Self::Chunk(left) => left,
            Self::UntilClose | Self::ChunkStart | Self::ChunkEnd => u64::MAX,
        };
        let most = usize::try_from(left).unwrap_or(usize::MAX);
        let most = buffer.len().min(most);
        let count = input.read(&mut buffer[..most])?;
        let left = left - count as u64;
        *self = match *self {
            Self::UntilClose if count == 0 => Self::Length(0),
            Self::UntilClose => Self::UntilClose,
            _ if count == 0 => return Err(ErrorKind::UnexpectedEof.into()),
            Self::Length(_) => Self::Length(left),
            Self::Chunk(_) if left > 0 => Self::Chunk(left),
            Self::Chunk(_) | Self::ChunkStart | Self::ChunkEnd => Self::ChunkEnd,
        };
        Ok(count)
    }
}

/// The announced length of a response. Equal lines count as one (RFC 9112 section 6.3).
///
/// # Errors
/// A clause: the lines differ, or are no number.
pub fn response_length(fields: &[Header<'_>]) -> Result<Option<u64>, String> {
    let mut lengths = values(fields, "content-length");
    let Some(first) = lengths.next() else {
        return Ok(None);
    };
    match parse_length(first) {
        Some(length) if lengths.all(|length| length == first) => Ok(Some(length)),
        Some(_) | None => Err("its response has no clear Content-Length".to_owned()),
    }
}

/// Reads the line before a chunk, and the trailers after the last one, which are dropped.
fn next_chunk(input: &mut impl BufRead) -> io::Result<Framing> {
    let mut line = Vec::new();
    read_line(input, &mut line)?;
    // httparse takes an empty line for a size of 0.
    let begins = line.first().is_some_and(u8::is_ascii_hexdigit);
    let size = match httparse::parse_chunk_size(&line) {
        Ok(Status::Complete((_, size))) if begins => size,
        Ok(_) | Err(_) => return Err(malformed()),
    };
    if size > 0 {
        return Ok(Framing::Chunk(size));
    }
    let mut trailers = 0;
    loop {
        line.clear();
        read_line(input, &mut line)?;
        trailers += line.len();
        if line == b"\r\n" {
            return Ok(Framing::Length(0));
        }
        if trailers > TRAILERS_MAX {
            return Err(malformed());
        }
    }
}

/// Reads a line of limited length with its end.
fn read_line(input: &mut impl BufRead, line: &mut Vec<u8>) -> io::Result<()> {
    input.take(LINE_MAX).read_until(b'\n', line)?;
    match line.ends_with(b"\r\n") {
        true => Ok(()),
        false if line.ends_with(b"\n") || line.len() as u64 == LINE_MAX => Err(malformed()),
        false => Err(ErrorKind::UnexpectedEof.into()),
    }
}

fn malformed() -> io::Error {
    io::Error::new(ErrorKind::InvalidData, "the body is malformed")
}

/// Bytes of a line with a chunk size, or of a trailer.
const LINE_MAX: u64 = 4096;

/// Bytes of all trailers.
const TRAILERS_MAX: usize = 16 * 1024;
