//! A buffer for bytes on their way out: a head, and pieces of a body after it.

use std::io::{self, Read};

use mles_common::io::socket::retry;

/// Bytes to send. The buffer is allocated once, and written before it is full.
pub(crate) struct Outgoing {
    buffer: Vec<u8>,
    /// Bytes of the buffer that are to be sent.
    end: usize,
    /// Whether pieces of the body are sent as chunks.
    is_chunked: bool,
}

impl Outgoing {
    /// Begins with `head`. `length` is that of the body, if it is known.
    pub(crate) fn new(head: Vec<u8>, length: Option<u64>, is_chunked: bool) -> Self {
        let end = head.len();
        let length = length.and_then(|length| usize::try_from(length).ok());
        let whole = length.map_or(PIECE, |length| length.saturating_add(end + MARGIN));
        let mut buffer = head;
        buffer.resize(whole.min(PIECE).max(end + MARGIN), 0);
        Self {
            buffer,
            end,
            is_chunked,
        }
    }

    /// Returns the bytes to send, and makes room for the next ones.
    pub(crate) fn take(&mut self) -> &[u8] {
        &self.buffer[..std::mem::take(&mut self.end)]
    }

    /// Whether the bytes must be sent before others are added.
    pub(crate) fn is_full(&self) -> bool {
        self.buffer.len() - self.end < MARGIN
    }

    /// Adds what one read of the body returns. Returns its length: 0 at the end.
    pub(crate) fn read(&mut self, body: &mut dyn Read) -> io::Result<usize> {
        let (before, after) = match self.is_chunked {
            true => (SIZE_LINE, LINE_END.len()),
            false => (0, 0),
        };
        let start = self.end + before;
        let most = self.buffer.len() - after;
        let count = retry(|| body.read(&mut self.buffer[start..most]))?;
        if !self.is_chunked {
            self.end += count;
        } else if count > 0 {
            self.add(format!("{count:05x}\r\n").as_bytes());
            self.end += count;
            self.add(LINE_END);
        } else {
            self.add(b"0\r\n\r\n");
        }
        Ok(count)
    }

    fn add(&mut self, bytes: &[u8]) {
        self.buffer[self.end..self.end + bytes.len()].copy_from_slice(bytes);
        self.end += bytes.len();
    }
}

/// Bytes of a body that are sent at once: some TLS records.
pub(crate) const PIECE: usize = 64 * 1024;

/// Room for the coding of a chunk, and for one byte in it.
const MARGIN: usize = 16;

/// Bytes of the line before a chunk: five hexadecimal digits and the line end.
const SIZE_LINE: usize = 7;

const LINE_END: &[u8] = b"\r\n";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chunks() {
        let body = vec![b'a'; 3 * PIECE];
        for (head, length) in [(0, None), (100_000, None), (10, Some(5))] {
            let mut out = Outgoing::new(vec![b'h'; head], length, true);
            let (mut rest, mut sent) = (&body[..], Vec::new());
            while out.read(&mut rest).unwrap() > 0 {
                if out.is_full() {
                    sent.extend_from_slice(out.take());
                }
            }
            sent.extend_from_slice(out.take());
            let mut chunks = &sent[head..];
            let mut decoded = 0;
            while decoded < body.len() {
                let size = std::str::from_utf8(&chunks[..5]).unwrap();
                let size = usize::from_str_radix(size, 16).unwrap();
                assert_eq!(&chunks[5..7], LINE_END);
                assert!(chunks[7..7 + size].iter().all(|byte| *byte == b'a'));
                assert_eq!(&chunks[7 + size..9 + size], LINE_END);
                chunks = &chunks[9 + size..];
                decoded += size;
            }
            assert_eq!(chunks, b"0\r\n\r\n");
        }
    }
}
