//! Control frames of a server.

use super::header::{FIN, OP_CLOSE, OP_PING, OP_PONG};
use super::{ControlPayload, REASON_MAX};

/// Appends a ping without payload (section 5.5.2; spec: K1.1).
pub fn put_ping(out: &mut Vec<u8>) {
    put_control(out, OP_PING, &[]);
}

/// The payload of the pings that a client gets while its message waits for the server's memory (M4.6).
pub const WAIT_PING: &[u8] = b"wait";

/// Appends a ping with [`WAIT_PING`].
pub fn put_wait_ping(out: &mut Vec<u8>) {
    put_control(out, OP_PING, WAIT_PING);
}

/// Appends a pong with the payload of the ping (section 5.5.3; M2.2).
pub fn put_pong(out: &mut Vec<u8>, payload: &ControlPayload) {
    put_control(out, OP_PONG, payload);
}

/// Appends a close frame (section 5.5.1; X1.1). A reason above [`REASON_MAX`] is a bug of the caller, and truncated.
pub fn put_close(out: &mut Vec<u8>, code: u16, reason: &str) {
    debug_assert!(reason.len() <= REASON_MAX, "close reason too long");
    let mut payload = ControlPayload::EMPTY;
    payload.push(&code.to_be_bytes());
    payload.push(clip(reason, REASON_MAX).as_bytes());
    put_control(out, OP_CLOSE, &payload);
}

/// Truncates `text` to at most `max` bytes at a character boundary.
pub(super) fn clip(text: &str, max: usize) -> &str {
    if text.len() <= max {
        return text;
    }
    let end = (0..=max).rev().find(|&at| text.is_char_boundary(at));
    &text[..end.unwrap_or(0)]
}

/// `payload` has at most 125 bytes (section 5.5).
fn put_control(out: &mut Vec<u8>, opcode: u8, payload: &[u8]) {
    out.extend_from_slice(&[FIN | opcode, payload.len() as u8]);
    out.extend_from_slice(payload);
}
