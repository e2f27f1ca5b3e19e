//! Syntax of the header's field `push`, and of the tag of an announcement (spec: N1, N4.2).

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::fmt;
use core::num::NonZeroU64;

use crate::types::{Name, Record, Sent};
use crate::wire::header;
use crate::wire::json::{self, Value};

/// What a device asks for. `Debug` output does not reveal it (N1.4).
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct Request {
    pub(crate) endpoint: Name,
    /// `p256dh` and `auth`, without padding. `None` ends the subscription.
    pub(crate) keys: Option<(Name, Name)>,
    pub(crate) only_mentions: bool,
    /// The [`device_hash`] of each channel that the device has left (N3.1).
    pub(crate) left: Vec<u64>,
}

impl Request {
    /// `None` if the member has another form (N1.2).
    pub(crate) fn parse(member: Value<'_>) -> Option<Box<Self>> {
        let Value::Other(text) = member else {
            return None;
        };
        let names = ["endpoint", "p256dh", "auth", "for", "only", "left"];
        let members = json::members(text, names).ok()?;
        let [endpoint, p256dh, auth, scope, only, left] = members.map(|value| value?.into_string());
        let left = left.as_deref().unwrap_or_default().split(' ');
        let left = left.filter_map(|hash| u64::from_str_radix(hash, 16).ok());
        let keys = match &*scope? {
            "all" => Some((base64url(&p256dh?, 65)?, base64url(&auth?, 16)?)),
            "none" => None,
            _ => return None,
        };
        Some(Box::new(Self {
            endpoint: endpoint?.into(),
            keys,
            only_mentions: only.as_deref() == Some("mentions"),
            left: left.take(LEFT_MAX).collect(),
        }))
    }
}

/// Tells other servers which device has joined, and where. It is the `sent` of an announcement.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Tag {
    /// The result of [`device_hash`].
    pub(crate) device: u64,
    /// At most [`SERVER_ID_MAX`], if this server has made the tag.
    pub(crate) server: u64,
}

impl Tag {
    /// The tag of an entry, if the entry is an announcement with a tag.
    pub(crate) fn of(record: &Record) -> Option<Self> {
        let Sent { sender, number } = record.sent?;
        let server = number.get().checked_sub(TAG_BASE.get())?;
        let channel = header::parse(&record.frame).ok()?.channel;
        header::announces(&record.frame, &record.uid, &channel).then_some(Self {
            device: sender,
            server,
        })
    }
}

impl From<Tag> for Sent {
    fn from(tag: Tag) -> Self {
        Self {
            sender: tag.device,
            number: TAG_BASE.saturating_add(tag.server),
        }
    }
}

/// Identifies a device on a channel without revealing its endpoint.
pub(crate) fn device_hash(channel: &str, endpoint: &str) -> u64 {
    let text = [channel, "\0", endpoint].concat();
    let [a, b, c, d, e, f, g, h, ..] = hmac_sha256::Hash::hash(text.as_bytes());
    u64::from_be_bytes([a, b, c, d, e, f, g, h])
}

pub(crate) const SERVER_ID_MAX: u64 = (1 << 48) - 1;

const LEFT_MAX: usize = 16;

const TAG_BASE: NonZeroU64 = NonZeroU64::new(1 << 52).expect("a power of two");

/// The text without padding, if it encodes this number of bytes.
fn base64url(text: &str, bytes: usize) -> Option<Name> {
    let text = text.trim_end_matches('=');
    let is_digit = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_';
    (text.len() == (4 * bytes).div_ceil(3) && text.bytes().all(is_digit)).then(|| text.into())
}

impl fmt::Debug for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Request(..)")
    }
}
