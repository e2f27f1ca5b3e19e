//! Syntax of the query with which a client asks what its key allows (`spec/introspection.md`).

use alloc::format;
use alloc::string::String;

use crate::types::{Frame, Key, Name};
use crate::wire::auth::{self, Auth};
use crate::wire::json;

/// What takes the place of the uid in the hash of a query (A10.2).
pub(crate) const UID: &str = "\0";

pub(crate) struct Query {
    pub(crate) channel: Name,
    pub(crate) auth: Auth,
}

impl Query {
    pub(crate) fn parse(frame: &Frame) -> Option<Self> {
        let text = core::str::from_utf8(&frame.payload).ok()?;
        let [None, channel, auth] = json::members(text, ["uid", "query", "auth"]).ok()? else {
            return None;
        };
        Some(Self {
            channel: channel?.into_string()?.into(),
            auth: Auth(auth?.into_string()?),
        })
    }
}

/// The query of a client that wants to join `channel`.
#[must_use]
pub fn compose_query(channel: &str, key: &Key) -> Frame {
    let (auth, channel) = (auth::hash(UID, channel, Some(key)), json::escaped(channel));
    Frame::text(format!(r#"{{"query":"{channel}","auth":"{auth:016x}"}}"#))
}

/// The field `name` of a description (A10.4).
#[must_use]
pub fn described_name(description: &Frame) -> Option<String> {
    let text = core::str::from_utf8(&description.payload).ok()?;
    let [name] = json::members(text, ["name"]).ok()?;
    name?.into_string()
}
