//! How far a client has read a channel, and the text in which a program stores that (spec: E4.5,
//! V1.5).

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use super::sent_runs::SentRuns;
use crate::envelope::Envelope;
use crate::types::limits::NUMBER_MAX;
use crate::types::{EntryId, Name};
use crate::wire::json::{self, Value};

/// How far a program has read a channel. A client that starts from a position receives the messages
/// after it.
///
/// [`Display`](fmt::Display) writes one line of JSON, which [`parse`](Self::parse) reads. The text
/// contains no key, no secret and no message.
///
/// ```
/// use mles_sansio::client::Position;
///
/// let text = r#"{"channel":"orders","since":"4f1c09ab77e2.812","start":1766000000000000,"notices":""}"#;
/// let position = Position::parse(text).unwrap();
/// assert_eq!(position.channel(), "orders");
/// assert_eq!(position.to_string(), text);
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Position {
    channel: Name,
    pub(super) reached: Advance,
}

impl Position {
    /// Limit on the text of a position, in bytes.
    #[doc(hidden)]
    pub const TEXT_MAX: usize = 64 << 10;

    /// A position that covers nothing yet.
    #[must_use]
    pub fn new(channel: Name) -> Self {
        let reached = Advance::default();
        Self { channel, reached }
    }

    /// Reads a stored position, and ignores unknown fields. `None` if the text is damaged.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let text = Some(text).filter(|text| text.len() <= Self::TEXT_MAX)?;
        let names = ["channel", "since", "start", "notices", "sent", "date"];
        let [channel, since, start, notices, sent, date] = json::members(text, names).ok()?;
        let mut position = Self::new(channel?.into_string()?.into());
        for word in since?.into_string()?.split_ascii_whitespace().rev() {
            position.reached.record(EntryId::parse(word)?, 0);
        }
        if let Some(start) = start.filter(|start| *start != Value::Other("null")) {
            position.reached.start = Some(start.into_number()?);
        }
        position.reached.date = date.and_then(Value::into_number);
        if let Some(notices) = notices {
            position.reached.notices = Some(parse_state(notices)?);
        }
        if let Some(sent) = sent.and_then(Value::into_string) {
            position.reached.sent = SentRuns::parse(&sent);
        }
        Some(position)
    }

    /// The channel's name as the server knows it.
    #[must_use]
    pub fn channel(&self) -> &str {
        &self.channel
    }

    /// Whether the position contains the id of an entry. Only an id shows a server for certain that
    /// it has lost the channel's history since (V2.3).
    #[must_use]
    #[doc(hidden)]
    pub fn has_id(&self) -> bool {
        !self.reached.origins.is_empty()
    }

    /// Moves the position forward.
    pub fn advance(&mut self, advance: &Advance) {
        self.reached.merge(advance);
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut channel = String::new();
        json::escape(&self.channel, &mut channel);
        let (since, _) = self.reached.since(usize::MAX);
        write!(f, r#"{{"channel":"{channel}","since":"{since}""#)?;
        if let Some(start) = self.reached.start {
            write!(f, r#","start":{start}"#)?;
        }
        if let Some(date) = self.reached.date {
            write!(f, r#","date":{date}"#)?;
        }
        write!(f, r#","notices":"{}""#, self.reached.state())?;
        if !self.reached.sent.runs().is_empty() {
            write!(f, r#","sent":"{}""#, self.reached.sent)?;
        }
        f.write_str("}")
    }
}

/// A change of a [`Position`]. The default changes nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Advance {
    /// The origin with the latest entry is the last one.
    origins: Vec<Origin>,
    /// The position before which the client wants no message (V1.2).
    pub(super) start: Option<u64>,
    /// The same for dates, if the user has chosen a date.
    pub(super) date: Option<u64>,
    /// The last STATE of V3.3.
    pub(super) notices: Option<String>,
    /// Identifies the copies that senders send after a server crash, which have new ids.
    pub(super) sent: SentRuns,
}

/// The newest entry of one server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Origin {
    id: EntryId,
    /// 0 if it is unknown. The text of a position contains no times.
    ts: u64,
}

impl Advance {
    /// Covers an entry, and all earlier entries of its server.
    pub(super) fn past(envelope: &Envelope) -> Self {
        let (id, ts) = (envelope.id, envelope.position);
        Self {
            origins: [Origin { id, ts }].into(),
            sent: SentRuns::of(envelope.sent),
            ..Self::default()
        }
    }

    /// Covers everything before `start`.
    pub(super) fn up_to(start: Option<u64>) -> Self {
        Self {
            start,
            ..Self::default()
        }
    }

    /// Covers the deletions that this STATE describes.
    pub(super) fn with_state(state: String) -> Self {
        Self {
            notices: Some(state),
            ..Self::default()
        }
    }

    /// Adds a later change, so that a runtime can keep one value for any number of changes.
    #[doc(hidden)]
    pub fn merge(&mut self, later: &Self) {
        self.start = self.start.max(later.start);
        self.date = self.date.max(later.date);
        for origin in &later.origins {
            self.record(origin.id, origin.ts);
        }
        self.sent.merge(&later.sent);
        if later.notices.is_some() {
            self.notices.clone_from(&later.notices);
        }
    }

    /// Records an entry. Returns whether it is new (E4.1).
    pub(super) fn record(&mut self, id: EntryId, mut ts: u64) -> bool {
        let is_same_server = |it: &Origin| it.id.server == id.server;
        if let Some(at) = self.origins.iter().rposition(is_same_server) {
            let known = &mut self.origins[at];
            ts = ts.max(known.ts);
            known.ts = ts;
            // E4.1
            if id.number <= known.id.number {
                return false;
            }
            self.origins.remove(at);
        } else if self.origins.len() == ORIGINS_MAX {
            let forgotten = self.origins.remove(0);
            self.raise_start_above(forgotten.ts); // V1.5
        }
        let later = self.origins.iter().rev().take_while(|it| it.ts > ts);
        let at = self.origins.len() - later.count();
        self.origins.insert(at, Origin { id, ts });
        true
    }

    /// The value of `since`, latest id first, and the ids for which `room` bytes are too few. Each
    /// id counts with a space.
    pub(super) fn since(&self, room: usize) -> (String, Vec<EntryId>) {
        let mut ids = self.origins.iter().rev().map(|it| it.id).peekable();
        let mut since = String::new();
        while let Some(word) = ids.peek().map(|id| format!("{id} ")) {
            // E4.5
            if since.len() + word.len() > room {
                break;
            }
            since += &word;
            ids.next();
        }
        since.pop();
        (since, ids.collect())
    }

    /// Raises `start` above these entries, unless their servers have sent later ones.
    pub(super) fn raise_start_past(&mut self, ids: &[EntryId]) {
        let origins = self.origins.iter().filter(|it| ids.contains(&it.id));
        if let Some(ts) = origins.map(|it| it.ts).max() {
            self.raise_start_above(ts);
        }
    }

    fn raise_start_above(&mut self, ts: u64) {
        let above = (ts + 1).min(NUMBER_MAX - 1);
        self.start = self.start.map(|start| start.max(above));
    }

    /// The value of `notices`.
    pub(super) fn state(&self) -> &str {
        self.notices.as_deref().unwrap_or_default()
    }
}

/// A STATE of V3.3, if it is short and needs no escapes.
pub(super) fn parse_state(value: Value<'_>) -> Option<String> {
    let is_plain = |state: &str| state.bytes().all(|byte| byte.is_ascii_alphanumeric());
    let state = value.into_string()?;
    (state.len() <= STATE_MAX && is_plain(&state)).then_some(state)
}

/// Servers whose highest number is remembered. Each start of a server is a new one.
const ORIGINS_MAX: usize = 1024;

/// Limit on a STATE, in bytes.
const STATE_MAX: usize = 64;
