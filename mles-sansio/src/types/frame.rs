//! The unit of distribution: one complete WebSocket message (spec: M1).

use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;

/// WebSocket message type. It never changes on the way (M1.1, J2.2).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Kind {
    /// UTF-8 text. The caller has validated the encoding (RFC 6455, section 8.1).
    Text,
    /// Arbitrary bytes.
    Binary,
}

/// One complete WebSocket message, reassembled from its fragments.
///
/// The payload is reference counted: cloning a frame copies no bytes.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Frame {
    /// Text or binary.
    pub kind: Kind,
    /// Unmasked payload, exactly as it was sent.
    pub payload: Bytes,
}

impl Frame {
    /// A text frame. The caller guarantees that `payload` is UTF-8.
    #[must_use]
    pub fn text(payload: impl Into<Bytes>) -> Self {
        Self {
            kind: Kind::Text,
            payload: payload.into(),
        }
    }

    /// A binary frame.
    #[must_use]
    pub fn binary(payload: impl Into<Bytes>) -> Self {
        Self {
            kind: Kind::Binary,
            payload: payload.into(),
        }
    }
}

/// One frame, or two that are queued together or not at all: on a link between servers, a header
/// frame is never separated from its payload. Members get an announcement with a message that it
/// explains.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Frames {
    /// A single frame.
    One(Frame),
    /// Two frames in sending order.
    Pair(Frame, Frame),
}

impl Frames {
    /// The frames in sending order.
    pub fn iter(&self) -> impl Iterator<Item = &Frame> {
        let frames = match self {
            Self::One(a) => [Some(a), None],
            Self::Pair(a, b) => [Some(a), Some(b)],
        };
        frames.into_iter().flatten()
    }
}

impl From<Frame> for Frames {
    fn from(frame: Frame) -> Self {
        Self::One(frame)
    }
}

impl From<&str> for Frame {
    /// A text frame.
    fn from(text: &str) -> Self {
        Self::from(String::from(text))
    }
}

impl From<String> for Frame {
    /// A text frame that reuses the string's memory.
    fn from(text: String) -> Self {
        Self::text(text)
    }
}

impl From<Vec<u8>> for Frame {
    /// A binary frame that reuses the vector's memory.
    fn from(payload: Vec<u8>) -> Self {
        Self::binary(payload)
    }
}
