//! Syntax of the header's member `push` (spec: N1).

use alloc::boxed::Box;
use core::fmt;

use crate::api::Name;
use crate::wire::json::{self, Value};

/// What a device asks for. `Debug` output does not reveal it (N1.4).
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct Request {
    pub(crate) endpoint: Name,
    /// `p256dh` and `auth`, without padding. `None` ends the subscription.
    pub(crate) keys: Option<(Name, Name)>,
}

impl Request {
    /// `None` if the member has another form (N1.2).
    pub(crate) fn parse(member: Value<'_>) -> Option<Box<Self>> {
        let Value::Other(text) = member else {
            return None;
        };
        let members = json::members(text, ["endpoint", "p256dh", "auth", "for"]).ok()?;
        let [endpoint, p256dh, auth, scope] = members.map(|value| value?.into_string());
        let keys = match &*scope? {
            "all" => Some((base64url(&p256dh?, 65)?, base64url(&auth?, 16)?)),
            "none" => None,
            _ => return None,
        };
        let endpoint = endpoint?.into();
        Some(Box::new(Self { endpoint, keys }))
    }
}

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
