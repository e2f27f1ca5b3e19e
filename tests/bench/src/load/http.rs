//! What the clients say and read that use HTTP instead of a WebSocket.

use super::{KEY, Protocol};
use crate::certificate::NAME;

pub(super) fn push_post(out: &mut Vec<u8>, protocol: Protocol, channel: &str, payload: &[u8]) {
    let (folder, key) = match protocol == Protocol::Ntfy {
        true => ("", String::new()),
        false => ("/mles", format!("Authorization: Bearer {KEY}\r\n")),
    };
    let length = payload.len();
    let head = format!(
        "POST {folder}/{channel} HTTP/1.1\r\nHost: {NAME}\r\n{key}Content-Length: {length}\r\n\r\n"
    );
    out.extend_from_slice(head.as_bytes());
    out.extend_from_slice(payload);
}

pub(super) fn push_follow(out: &mut Vec<u8>, channel: &str) {
    let request = format!("GET /mles/{channel}/messages?follow HTTP/1.1\r\nHost: {NAME}\r\n\r\n");
    out.extend_from_slice(request.as_bytes());
}

/// Returns the length of a response's head, and that of its body if the head states it. `Ok(None)` if the head is
/// incomplete. Any status but 200 is an error.
pub(super) fn parse_head(bytes: &[u8]) -> Result<Option<(usize, usize)>, String> {
    let Some(end) = bytes.windows(4).position(|it| it == b"\r\n\r\n") else {
        return Ok(None);
    };
    let head = String::from_utf8_lossy(&bytes[..end]);
    if !head.starts_with("HTTP/1.1 200") {
        return Err(format!(
            "the server answers {}",
            head.lines().next().unwrap_or_default()
        ));
    }
    let length = head
        .lines()
        .find_map(|it| it.strip_prefix("Content-Length: ")?.parse().ok());
    Ok(Some((end + 4, length.unwrap_or(0))))
}

/// Returns the length and the content of the first chunk of a body, if it is complete.
pub(super) fn parse_chunk(bytes: &[u8]) -> Option<(usize, &[u8])> {
    let start = bytes.iter().position(|byte| *byte == b'\n')? + 1;
    let digits = str::from_utf8(bytes[..start].trim_ascii_end()).ok()?;
    let end = start + usize::from_str_radix(digits, 16).ok()?;
    (bytes.len() >= end + 2).then(|| (end + 2, &bytes[start..end]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_status_200_counts() {
        let head = b"HTTP/1.1 200 OK\r\nContent-Length: 7\r\n\r\n";
        assert_eq!(parse_head(head), Ok(Some((head.len(), 7))));
        assert_eq!(parse_head(&head[..20]), Ok(None));
        assert!(parse_head(b"HTTP/1.1 202 Accepted\r\n\r\n").is_err());
    }

    #[test]
    fn a_chunk_waits_for_its_end() {
        let chunk = b"a\r\n0123456789\r\n";
        assert_eq!(parse_chunk(chunk), Some((15, &chunk[3..13])));
        assert_eq!(parse_chunk(&chunk[..14]), None);
    }
}
