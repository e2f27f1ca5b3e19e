//! Parses frames into messages and control frames.

use bytes::Bytes;
use mles_sansio::{Fault, Frame, Kind};

use super::ControlPayload;
use super::header::{CLIENT_HEADER_MAX, Content, Payload, Sender, parse_header};

/// Bytes of the first buffer for an incomplete message.
pub(super) const FIRST_CAPACITY: usize = 64;

/// The result of [`Reader::read`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Incoming {
    /// A complete message, defragmented and unmasked. Text is valid UTF-8 (M1).
    Message(Frame),
    /// A ping. Answer it with [`put_pong`](super::put_pong).
    Ping(ControlPayload),
    /// A pong. The payload is dropped: this server's pings are empty.
    Pong,
    /// A close frame, the last item.
    Close {
        /// The code, valid by section 7.4; `None` for an empty frame. [`Reader::close_reason`] has the rest.
        code: Option<u16>,
    },
}

/// Reads the frames of the other end, in any pieces.
///
/// Memory is at most twice the received bytes of the current message. A declared length reserves nothing (M4.3).
#[derive(Debug)]
pub struct Reader {
    sender: Sender,
    max_message: usize,
    oversized: Oversized,
    /// Whether the message in progress is skipped.
    skipping: bool,
    phase: Phase,
    /// The kind of the fragmented message in progress.
    open: Option<Kind>,
    /// The unmasked message so far. After a close frame, its reason.
    message: Vec<u8>,
    /// The unmasked ping or close payload so far. Boxed, because an idle connection has none.
    control: Option<Box<ControlPayload>>,
}

/// What happens to a message above the limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Oversized {
    Fail,
    Skip,
    Truncate,
}

/// The expected input.
#[derive(Clone, Copy, Debug)]
enum Phase {
    /// A header; the first `len` bytes have arrived.
    Header {
        bytes: [u8; CLIENT_HEADER_MAX],
        len: usize,
    },
    /// The payload of this frame.
    Payload(Payload),
    /// Nothing: a close frame was read, and the rest is ignored (section 1.4).
    Closed,
    /// Nothing: the rest is ignored after a fault.
    Failed(Fault),
}

const NEXT_FRAME: Phase = Phase::Header {
    bytes: [0; CLIENT_HEADER_MAX],
    len: 0,
};

/// The result of one parsing step.
enum Step {
    /// More input is needed.
    Starved,
    /// Continue with the rest of the input.
    Further,
    /// An item is complete.
    Complete(Incoming),
}

impl Reader {
    /// A reader for a client's frames. `max_message` limits the payload of a message, all fragments together.
    #[must_use]
    pub fn new(max_message: usize) -> Self {
        Self::of(Sender::Client, max_message)
    }

    /// A reader for a server's frames, which are not masked.
    #[must_use]
    pub fn of_server(max_message: usize) -> Self {
        Self::of(Sender::Server, max_message)
    }

    /// Skips messages above the limit, instead of failing with [`Fault::TooBig`].
    #[must_use]
    pub fn skip_too_big(mut self) -> Self {
        self.oversized = Oversized::Skip;
        self
    }

    /// Returns the start of each message above the limit. A text may lose three more bytes, to end with a whole
    /// character. Only for the other crates of Mles.
    #[doc(hidden)]
    pub fn truncate_too_big(&mut self) {
        self.oversized = Oversized::Truncate;
    }

    fn of(sender: Sender, max_message: usize) -> Self {
        Self {
            sender,
            max_message,
            oversized: Oversized::Fail,
            skipping: false,
            phase: NEXT_FRAME,
            open: None,
            message: Vec::new(),
            control: None,
        }
    }

    /// Changes the limit, from the next frame on.
    pub fn set_max_message(&mut self, max_message: usize) {
        self.max_message = max_message;
    }

    /// Frees the message in progress, if there is one, and skips its rest. Later frames are read as usual.
    pub fn skip_message(&mut self) {
        if !self.message.is_empty() && !matches!(self.phase, Phase::Closed) {
            self.skipping = true;
            self.message = Vec::new();
        }
    }

    /// Whether no frame and no message is in progress. False after a fault or a close frame.
    #[must_use]
    pub fn is_between_messages(&self) -> bool {
        matches!(self.phase, Phase::Header { len: 0, .. }) && self.open.is_none()
    }

    /// Bytes of memory for the current message.
    #[must_use]
    pub fn buffered(&self) -> usize {
        self.message.capacity()
    }

    /// The bytes of the current message that have arrived. Only for the other crates of Mles, like the next two.
    #[doc(hidden)]
    #[must_use]
    pub fn received(&self) -> usize {
        self.message.len()
    }

    /// The length of the current message, once its last frame has begun.
    #[doc(hidden)]
    #[must_use]
    pub fn announced(&self) -> Option<usize> {
        let Phase::Payload(payload) = self.phase else {
            return None;
        };
        let is_last = matches!(payload.content, Content::Data { last: true, .. });
        let rest = usize::try_from(payload.remaining)
            .ok()
            .filter(|_| is_last)?;
        rest.checked_add(self.message.len())
    }

    #[doc(hidden)]
    #[must_use]
    pub fn max_message(&self) -> usize {
        self.max_message
    }

    /// Reads the first complete item and returns the number of bytes used. Without an item, all input is used. Payloads
    /// are unmasked in place. Call it until the input is used up.
    ///
    /// # Errors
    ///
    /// [`Fault::Protocol`] (sections 5 and 7.4), [`Fault::NotUtf8`] (section 8.1) or [`Fault::TooBig`], as early as
    /// possible. Later calls use all input and return the same fault.
    pub fn read(&mut self, input: &mut [u8]) -> (usize, Option<Result<Incoming, Fault>>) {
        let mut used = 0;
        loop {
            let rest = &mut input[used..];
            let step = match self.phase {
                Phase::Header { bytes, len } => self.read_header(bytes, len, rest),
                Phase::Payload(payload) => self.read_payload(payload, rest),
                Phase::Closed => return (input.len(), None),
                Phase::Failed(fault) => Err(fault),
            };
            match step {
                Ok((taken, Step::Further)) => used += taken,
                Ok((taken, Step::Starved)) => return (used + taken, None),
                Ok((taken, Step::Complete(item))) => return (used + taken, Some(Ok(item))),
                Err(fault) => {
                    self.phase = Phase::Failed(fault);
                    self.open = None;
                    self.message = Vec::new();
                    return (input.len(), Some(Err(fault)));
                }
            }
        }
    }

    /// Continues a header; `len` bytes of it are in `bytes`.
    fn read_header(
        &mut self,
        mut bytes: [u8; CLIENT_HEADER_MAX],
        len: usize,
        input: &[u8],
    ) -> Result<(usize, Step), Fault> {
        let taken = input.len().min(CLIENT_HEADER_MAX - len);
        bytes[len..len + taken].copy_from_slice(&input[..taken]);
        let known = len + taken;
        let Some((payload, size)) = parse_header(&bytes[..known], self.open, self.sender)? else {
            self.phase = Phase::Header { bytes, len: known };
            return Ok((taken, Step::Starved));
        };
        if let Content::Data { kind, last } = payload.content {
            // M4.2: checks the declared length, before the payload arrives.
            let room = self.max_message.saturating_sub(self.message.len());
            if payload.remaining > room as u64 && self.oversized != Oversized::Truncate {
                if self.oversized == Oversized::Fail {
                    return Err(Fault::TooBig);
                }
                self.skipping = true;
                self.message = Vec::new();
            }
            if !last {
                self.open = Some(kind);
            }
        }
        self.phase = Phase::Payload(payload);
        Ok((size - len, Step::Further))
    }

    /// Continues a payload.
    fn read_payload(
        &mut self,
        mut payload: Payload,
        input: &mut [u8],
    ) -> Result<(usize, Step), Fault> {
        let taken = usize::try_from(payload.remaining).map_or(input.len(), |n| n.min(input.len()));
        let data = &mut input[..taken];
        unmask(data, &mut payload.mask);
        payload.remaining -= taken as u64;
        let complete = payload.remaining == 0;
        match payload.content {
            Content::Data { .. } if self.skipping => {}
            Content::Data { kind, .. }
                if self.oversized == Oversized::Truncate
                    && self.message.len() + taken > self.max_message =>
            {
                self.truncate(kind, data);
            }
            // A message in one piece is copied once.
            Content::Data { kind, last: true } if complete && self.message.is_empty() => {
                self.finish_frame();
                self.open = None;
                let message = message(kind, Bytes::copy_from_slice(data))?;
                return Ok((taken, Step::Complete(message)));
            }
            Content::Data { last, .. } => self.append(data, last.then_some(payload.remaining)),
            Content::Ping | Content::Close => {
                let control = self
                    .control
                    .get_or_insert_with(|| ControlPayload::EMPTY.into());
                control.push(data);
            }
            Content::Pong => {}
        }
        if !complete {
            self.phase = Phase::Payload(payload);
            return Ok((taken, Step::Starved));
        }
        let control = self.finish_frame();
        let step = match payload.content {
            Content::Data { last: false, .. } => Step::Further,
            Content::Data { .. } if self.skipping && self.message.is_empty() => {
                self.open = None;
                self.skipping = false;
                Step::Further
            }
            Content::Data { kind, last: true } => {
                self.open = None;
                self.skipping = false;
                Step::Complete(message(kind, self.take_message())?)
            }
            Content::Ping => Step::Complete(Incoming::Ping(control)),
            Content::Pong => Step::Complete(Incoming::Pong),
            Content::Close => {
                let code = parse_close(&control)?;
                self.phase = Phase::Closed;
                self.open = None;
                self.message = control.get(2..).unwrap_or_default().to_vec();
                Step::Complete(Incoming::Close { code })
            }
        };
        Ok((taken, step))
    }

    /// The reason of the close frame that was read; empty before that.
    #[must_use]
    pub fn close_reason(&self) -> &str {
        match self.phase {
            Phase::Closed => str::from_utf8(&self.message).unwrap_or_default(),
            Phase::Header { .. } | Phase::Payload(_) | Phase::Failed(_) => "",
        }
    }

    /// Prepares for the next frame; returns the control payload.
    fn finish_frame(&mut self) -> ControlPayload {
        self.phase = NEXT_FRAME;
        self.control
            .take()
            .map_or(ControlPayload::EMPTY, |payload| *payload)
    }

    /// Appends to the message. `to_come` is the rest of its final frame: the buffer then grows exactly to the final
    /// size.
    fn append(&mut self, data: &[u8], to_come: Option<u64>) {
        let len = self.message.len() + data.len();
        if len > self.message.capacity() {
            let doubled = (self.message.capacity() * 2).max(FIRST_CAPACITY).max(len);
            let end = to_come.and_then(|n| usize::try_from(n).ok()?.checked_add(len));
            // The budget may have room for only two of the largest messages (M4.6).
            let capacity = doubled.min(end.unwrap_or(self.max_message.max(len)));
            self.message.reserve_exact(capacity - self.message.len());
        }
        self.message.extend_from_slice(data);
    }

    /// Fills the message up to the limit, and skips its rest.
    fn truncate(&mut self, kind: Kind, data: &[u8]) {
        let room = self.max_message.saturating_sub(self.message.len());
        self.append(&data[..room], Some(0));
        self.skipping = true;
        if kind == Kind::Text
            && let Err(error) = str::from_utf8(&self.message)
            && error.error_len().is_none()
        {
            self.message.truncate(error.valid_up_to());
        }
    }

    /// The complete message, without much unused capacity.
    fn take_message(&mut self) -> Bytes {
        let mut message = std::mem::take(&mut self.message);
        if message.capacity() > message.len() + message.len() / 8 {
            message.shrink_to_fit();
        }
        Bytes::from(message)
    }
}

/// Checks that text is UTF-8.
fn message(kind: Kind, payload: Bytes) -> Result<Incoming, Fault> {
    if kind == Kind::Text && std::str::from_utf8(&payload).is_err() {
        return Err(Fault::NotUtf8); // section 8.1
    }
    Ok(Incoming::Message(Frame { kind, payload }))
}

/// Parses a close payload (sections 5.5.1 and 7.4).
pub(super) fn parse_close(payload: &[u8]) -> Result<Option<u16>, Fault> {
    let Some((&code, reason)) = payload.split_first_chunk() else {
        return if payload.is_empty() {
            Ok(None)
        } else {
            Err(Fault::Protocol)
        };
    };
    let code = u16::from_be_bytes(code);
    // Codes allowed on the wire (section 7.4.2 and the IANA registry).
    if !matches!(code, 1000..=1003 | 1007..=1014 | 3000..=4999) {
        return Err(Fault::Protocol);
    }
    if std::str::from_utf8(reason).is_err() {
        return Err(Fault::NotUtf8);
    }
    Ok(Some(code))
}

/// Applies the masking key and rotates it (section 5.3).
pub(super) fn unmask(data: &mut [u8], mask: &mut [u8; 4]) {
    let [a, b, c, d] = *mask;
    let wide = u64::from_ne_bytes([a, b, c, d, a, b, c, d]);
    let (chunks, tail) = data.as_chunks_mut::<8>();
    for chunk in chunks {
        *chunk = (u64::from_ne_bytes(*chunk) ^ wide).to_ne_bytes();
    }
    for (byte, key) in tail.iter_mut().zip([a, b, c, d, a, b, c]) {
        *byte ^= key;
    }
    mask.rotate_left(data.len() % 4);
}
