//! Syntax of the header frame and of the announcement made from it (spec: H1, H2, H4, J3).

use alloc::string::String;

use crate::types::{Frame, Key, Kind, Name, Violation};
use crate::wire::auth::{self, Auth};
use crate::wire::json::{self, Value, escape, escaped};

/// Size limit of a header frame, in bytes of payload (H2.1).
pub const HEADER_MAX: usize = 4096;

/// The first frame of a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Header {
    /// The client's name.
    pub uid: Name,
    /// The channel to join.
    pub channel: Name,
    /// The proof of the shared key.
    pub auth: Option<Auth>,
    /// Whether it is a peering handshake (H4.3).
    pub peer: bool,
}

/// Parses a header.
///
/// # Errors
///
/// The first violation in the order of H1.11: size, type, JSON, types of the members, missing
/// members, names.
pub fn parse(frame: &Frame) -> Result<Header, Violation> {
    parse_up_to(frame, HEADER_MAX).map(|(header, _)| header)
}

/// Parses a header of at most `size_max` bytes. Also returns its text if it has further fields.
pub(crate) fn parse_up_to(
    frame: &Frame,
    size_max: usize,
) -> Result<(Header, Option<&str>), Violation> {
    if frame.payload.len() > size_max {
        return Err(Violation::HeaderTooBig); // H2.1
    }
    if frame.kind != Kind::Text {
        return Err(Violation::HeaderNotText); // H1.1
    }
    let text = core::str::from_utf8(&frame.payload).map_err(|_| Violation::HeaderNotJson)?;
    let mut base = [const { None }; 4];
    let mut has_more = false;
    json::object(text, |name, value| match name.bytes() {
        b"uid" => base[0] = Some(value),
        b"channel" => base[1] = Some(value),
        b"auth" => base[2] = Some(value),
        b"peer" => base[3] = Some(value),
        _ => has_more = true,
    })?;
    let [uid, channel, auth, peer] = base;
    let peer = match peer {
        Some(Value::Bool(peer)) => peer,
        Some(Value::Text(_) | Value::Other(_)) => return Err(Violation::HeaderWrongType), // H4.2
        None => false,
    };
    let (uid, channel, auth) = (string(uid)?, string(channel)?, string(auth)?);
    let (Some(uid), Some(channel)) = (uid, channel) else {
        return Err(Violation::HeaderMissingMember); // H1.3
    };
    let header = Header {
        uid: name(uid)?,
        channel: name(channel)?,
        // A lone surrogate is not a hexadecimal digit: A1.4 rejects the empty string.
        auth: auth.map(|auth| Auth(auth.into_string().unwrap_or_default())),
        peer,
    };
    Ok((header, has_more.then_some(text)))
}

fn string(value: Option<Value<'_>>) -> Result<Option<json::Text>, Violation> {
    match value {
        Some(Value::Text(text)) => Ok(Some(text)),
        Some(Value::Bool(_) | Value::Other(_)) => Err(Violation::HeaderWrongType), // H1.3, H1.5
        None => Ok(None),
    }
}

fn name(text: json::Text) -> Result<Name, Violation> {
    let text = text.into_string().ok_or(Violation::HeaderBadName)?; // H1.9
    if text.is_empty() {
        Err(Violation::HeaderEmptyName) // H1.4
    } else if text.contains('\0') {
        Err(Violation::HeaderBadName) // H1.9
    } else {
        Ok(text.into())
    }
}

/// The announcement of a join. Every server makes exactly the same bytes (J3.1).
#[must_use]
pub fn announcement(uid: &str, channel: &str) -> Frame {
    Frame::text(canonical(uid, channel))
}

/// The header of a client, with `auth` if there is a key (A1.2).
#[must_use]
pub fn compose(uid: &str, channel: &str, key: Option<&Key>) -> Frame {
    let auth = key.map(|key| alloc::format!("{:016x}", auth::hash(uid, channel, Some(key))));
    Frame::text(with_auth(uid, channel, auth.as_deref()))
}

/// Adds fields, which are JSON without braces, to a header. `None` if it would be too long.
#[must_use]
pub fn with_members(header: &Frame, members: &str) -> Option<Frame> {
    let start = header.payload.strip_suffix(b"}")?;
    let text = [start, b",", members.as_bytes(), b"}"].concat();
    (text.len() <= HEADER_MAX).then(|| Frame::text(text))
}

/// The uid that joined `channel` according to this frame: an announcement (J3.1), or a header with
/// `auth`, as older servers replay it. Any member can send such a text (J3.9).
#[must_use]
pub fn announced(frame: &Frame, channel: &str) -> Option<Name> {
    if !frame.payload.starts_with(OPEN.as_bytes()) {
        return None;
    }
    let header = parse(frame).ok()?;
    let auth = header.auth.as_ref().map(Auth::reveal);
    let same = frame.payload == with_auth(&header.uid, &header.channel, auth);
    (same && *header.channel == *channel).then_some(header.uid)
}

fn with_auth(uid: &str, channel: &str, auth: Option<&str>) -> String {
    let mut text = canonical(uid, channel);
    if let Some(auth) = auth {
        text.truncate(text.len() - CLOSE.len());
        text.push_str(AUTH);
        escape(auth, &mut text);
        text.push_str(CLOSE);
    }
    text
}

/// Whether a frame announces its own sender on its own channel, whoever composed it (J3.8).
#[must_use]
pub fn announces(frame: &Frame, uid: &str, channel: &str) -> bool {
    // The shortest possible announcement. This rules out most messages early.
    let least = OPEN.len() + uid.len() + BETWEEN.len() + channel.len() + CLOSE.len();
    frame.kind == Kind::Text
        && frame.payload.len() >= least
        && frame.payload.starts_with(OPEN.as_bytes())
        && [&escaped(uid), BETWEEN, &escaped(channel), CLOSE]
            .iter()
            .try_fold(&frame.payload[OPEN.len()..], |rest, part| {
                rest.strip_prefix(part.as_bytes())
            })
            .is_some_and(<[u8]>::is_empty)
}

const OPEN: &str = r#"{"uid":""#;
const BETWEEN: &str = r#"","channel":""#;
const AUTH: &str = r#"","auth":""#;
const CLOSE: &str = r#""}"#;

fn canonical(uid: &str, channel: &str) -> String {
    let names = uid.len() + channel.len();
    let mut out = String::with_capacity(OPEN.len() + BETWEEN.len() + CLOSE.len() + names);
    out.push_str(OPEN);
    escape(uid, &mut out);
    out.push_str(BETWEEN);
    escape(channel, &mut out);
    out.push_str(CLOSE);
    out
}
