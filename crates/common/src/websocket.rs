//! WebSocket framing (RFC 6455 sections 5, 7.4 and 8.1; spec: T2, M1, M2, M4, X1).
//!
//! [`Reader`] parses the frames of a client; [`encode_header`] and the `put_*` functions write those of a server. There
//! are no extensions, so a reserved bit is always an error. A server frame is the same for every recipient, so it is
//! encoded once.
//!
//! If the server dialed, it is the client: it reads with [`Reader::of_server`], and a [`Masker`] converts the frames in
//! its outbox to client frames.

use std::fmt;
use std::ops::Deref;

use data_encoding::BASE64;
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};

use crate::io::random;

mod fuzz;
mod header;
mod mask;
mod read;
mod write;

#[doc(hidden)]
pub use fuzz::fuzz;
pub use header::{SERVER_HEADER_MAX, encode_header, header_len};
pub use mask::{MaskBuffer, Masker};
pub use read::{Incoming, Reader};
pub use write::{WAIT_PING, put_close, put_ping, put_pong, put_wait_ping};

/// The required subprotocol (T2.1, T2.3).
pub const SUBPROTOCOL: &str = "mles-websocket";

/// Payload bytes of a control frame (RFC 6455 section 5.5).
pub const CONTROL_MAX: usize = 125;

/// Bytes of a close reason: a control payload without the code (X1.1).
pub const REASON_MAX: usize = CONTROL_MAX - 2;

/// The payload of a control frame, without a heap allocation.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct ControlPayload {
    /// Zero after `len`, so that equality can be derived.
    bytes: [u8; CONTROL_MAX],
    len: u8,
}

impl ControlPayload {
    /// No bytes.
    pub const EMPTY: Self = Self {
        bytes: [0; CONTROL_MAX],
        len: 0,
    };

    /// The caller has checked the length.
    fn push(&mut self, data: &[u8]) {
        let start = usize::from(self.len);
        self.bytes[start..start + data.len()].copy_from_slice(data);
        self.len += u8::try_from(data.len()).expect("a control payload has at most 125 bytes");
    }
}

impl Deref for ControlPayload {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.bytes[..usize::from(self.len)]
    }
}

impl fmt::Debug for ControlPayload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&**self, f)
    }
}

/// Computes `Sec-WebSocket-Accept` (section 4.2.2).
#[must_use]
pub fn accept_key(client_key: &[u8]) -> String {
    let bytes = [client_key, ACCEPT_GUID].concat();
    BASE64.encode(digest(&SHA1_FOR_LEGACY_USE_ONLY, &bytes).as_ref())
}

/// Creates a random `Sec-WebSocket-Key` (section 4.1).
#[must_use]
pub fn client_key() -> String {
    let mut bytes = [0; 16];
    // The key only guards against caches, so a failure does no harm.
    let _ = random::fill(&mut bytes);
    BASE64.encode(&bytes)
}

/// From section 1.3.
const ACCEPT_GUID: &[u8] = b"258EAFA5-E914-47DA-95CA-C5AB0DC85B11";

/// The product sends header and payload separately.
#[cfg(test)]
pub(crate) fn put_frame(out: &mut Vec<u8>, frame: &mles_sansio::Frame) {
    let (header, used) = encode_header(frame.kind, frame.payload.len());
    out.extend_from_slice(&header[..used]);
    out.extend_from_slice(&frame.payload);
}

#[cfg(test)]
mod tests;
