//! The optional fields of a header, and the header of a watcher.

use alloc::boxed::Box;
use alloc::string::String;

use super::{device, push, replay};
use crate::envelope::Request;
use crate::feed::{self, Cursor, Scope};
use crate::types::limits::NUMBER_MAX;
use crate::types::{EntryId, Frame, Key, Violation};
use crate::wire::header::{compose, with_members};
use crate::wire::json::{self, Value};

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

impl Extensions {
    /// Unknown and reserved fields are ignored (H1.6, H4.1).
    pub(crate) fn parse(header: &str) -> Result<Self, Violation> {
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
