//! Syntax of the header frame and of the announcement made from it (spec: H1, H2, H4, J3).

use alloc::boxed::Box;
use alloc::string::String;

use crate::api::limits::NUMBER_MAX;
use crate::api::{EntryId, Frame, Key, Kind, Name, Violation};
use crate::feed::{self, Cursor, Scope};
use crate::wire::auth::Auth;
use crate::wire::envelope::Request;
use crate::wire::json::{Value, escape, escaped};
use crate::wire::{auth, device, json, push, replay};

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
    parse_all(frame).map(|(header, _)| header)
}

/// The optional members of a header.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Extensions {
    /// The frame that marks the end of the replay (J2.7).
    pub(crate) mark: Option<Frame>,
    pub(crate) entries: Option<Request>,
    /// It makes the session a watcher, whose replay has at most this many messages (Q4.1).
    pub(crate) watch: Option<u64>,
    pub(crate) push: Option<Box<push::Request>>,
    pub(crate) replay: Option<Box<replay::Request>>,
    pub(crate) device: Option<Box<device::Request>>,
    /// It makes a watcher a feed, and its channel a list (Z1.1).
    pub(crate) feed: Option<Box<feed::Request>>,
    /// Whether the client wants the tag of its key (A11.1).
    pub(crate) wants_access: bool,
    /// Whether the client wants stubs of large live messages (V1.6).
    pub(crate) wants_live_stubs: bool,
}

/// Also returns the optional members.
pub(crate) fn parse_all(frame: &Frame) -> Result<(Header, Extensions), Violation> {
    if frame.payload.len() > HEADER_MAX {
        return Err(Violation::HeaderTooBig); // H2.1
    }
    parse_any_size(frame)
}

/// For a header that the runtime has composed.
pub(crate) fn parse_any_size(frame: &Frame) -> Result<(Header, Extensions), Violation> {
    if frame.kind != Kind::Text {
        return Err(Violation::HeaderNotText); // H1.1
    }
    let text = core::str::from_utf8(&frame.payload).map_err(|_| Violation::HeaderNotJson)?;
    let (mut base, mut has_more) = ([const { None }; 4], false);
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
    match has_more {
        true => Ok((header, Extensions::parse(text)?)),
        false => Ok((header, Extensions::default())),
    }
}

impl Extensions {
    /// Unknown and reserved fields are ignored (H1.6, H4.1).
    fn parse(header: &str) -> Result<Self, Violation> {
        let names = [
            "live",
            "watch",
            "push",
            "feed",
            "cursor",
            "entries",
            "since",
            "sent",
            "stored",
            "refusals",
            "last",
            "start",
            "date",
            "stubs",
            "notices",
            "device",
            "person",
            "seen",
            "owners",
            "access",
            "live_stubs",
        ];
        let [live, watch, push, feed, cursor, rest @ ..] = json::members(header, names)?;
        let [token, since, sent, stored, refusals, rest @ ..] = rest;
        let [
            replay @ ..,
            device,
            person,
            seen,
            owners,
            access,
            live_stubs,
        ] = rest;
        let (entries, watch) = (
            Request::parse([token, since, sent, stored, refusals]),
            watch.and_then(Value::into_number),
        );
        let is_feed = feed == Some(Value::Bool(true)) && watch.is_some();
        let feed = is_feed.then(|| feed::Request {
            cursor: cursor.and_then(|it| Cursor::parse(&it.into_string()?)),
            scope: Scope::default(),
        });
        Ok(Self {
            replay: replay::Request::parse(replay, entries.is_some()),
            mark: live.and_then(Value::into_string).map(Frame::text),
            entries,
            watch,
            push: push.and_then(push::Request::parse),
            device: device::Request::parse([device, person, seen, owners]),
            feed: feed.map(Box::new),
            wants_live_stubs: live_stubs == Some(Value::Bool(true)),
            wants_access: access == Some(Value::Bool(true)),
        })
    }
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

/// The header of a watcher (Q4.1) that gets envelopes, at most `last` messages after the ids in
/// `since`, and then [`WATCHER_MARK`]. `None` if it would be too long.
#[must_use]
pub fn compose_watcher(
    uid: &str,
    channel: &str,
    key: Option<&Key>,
    last: Option<u64>,
    since: &[EntryId],
) -> Option<Frame> {
    let last = last.map_or(NUMBER_MAX - 1, |last| last.min(NUMBER_MAX - 1));
    let since: String = since.iter().map(|id| alloc::format!("{id} ")).collect();
    let members = alloc::format!(
        r#""watch":{last},"live":"{WATCHER_MARK}","entries":"token","since":"{since}""#
    );
    with_members(&compose(uid, channel, key), &members)
}

/// The frame that ends the replay after [`compose_watcher`].
pub const WATCHER_MARK: &str = "live";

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
