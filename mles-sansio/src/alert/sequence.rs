//! Alerts that replace each other (`spec/chat.md`, "Updates of an alert").

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::ops::ControlFlow;

use siphasher::sip::SipHasher24;

use super::references::split_reference;
use super::{Alert, Captioned, Fields, Priority, TAG_MAX, TAGS_MAX, prefix};
use crate::api::{Entry, EntryId, Kind, Name};
use crate::feed::Cursor;

/// The start of each tag that describes a [`Version`].
pub const TAG_PREFIX: &str = "sid~";

/// Limit on a sequence ID, in bytes.
const ID_MAX: usize = 64;

const CALMED: &str = ":calmed";

/// What a version says about its alert. Every state but `Open` ends the sequence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// Further updates may follow.
    Open,
    /// The cause of the alert has ended.
    Resolved,
    /// The alert keeps its text, but needs no attention.
    Cleared,
    /// The alert is retracted.
    Deleted,
}

const FLAGS: [(State, &str); 3] = [
    (State::Deleted, ":deleted"),
    (State::Cleared, ":cleared"),
    (State::Resolved, ":resolved"),
];

/// The place of a message in a sequence of alerts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Version {
    /// The sequence ID.
    pub id: String,
    /// The state of the alert from this version on.
    pub state: State,
    /// Whether the previous version was an alarm, and this one is not.
    pub is_calmed: bool,
    /// The message that this version corrects.
    pub first: Option<EntryId>,
}

impl Version {
    /// The start of a sequence. A name that is not a valid sequence ID is replaced with its hash.
    #[must_use]
    pub fn new(name: &str, state: State) -> Self {
        Self {
            id: if is_id(name) { name.into() } else { hash(name) },
            state,
            is_calmed: false,
            first: None,
        }
    }

    /// Returns `None` if the alert has no sequence ID.
    #[must_use]
    pub fn of(alert: &Alert<'_>) -> Option<Self> {
        let parts = alert.tags().filter_map(|tag| tag.strip_prefix(TAG_PREFIX));
        let has = |flag| parts.clone().any(|part| part == flag);
        let id = String::from_iter(parts.clone().filter(|part| !part.starts_with(':')));
        is_id(&id).then(|| Self {
            id,
            state: FLAGS
                .into_iter()
                .find(|(_, flag)| has(*flag))
                .map_or(State::Open, |(state, _)| state),
            is_calmed: has(CALMED),
            first: alert.corrected.and_then(EntryId::parse),
        })
    }

    /// Adds the tags of this version. Returns whether other tags had to make room.
    pub fn add_tags(&self, fields: &mut Fields) -> bool {
        let length = TAG_MAX - TAG_PREFIX.len();
        let pieces = (0..self.id.len())
            .step_by(length)
            .map(|start| prefix(&self.id[start..], length));
        let state = FLAGS.into_iter().find(|(state, _)| *state == self.state);
        let parts = pieces
            .chain(state.map(|(_, flag)| flag))
            .chain(self.is_calmed.then_some(CALMED));
        let own = Vec::from_iter(parts.map(|part| [TAG_PREFIX, part].concat()));
        let mut tags = Vec::from_iter(fields.tags.split_terminator(','));
        let is_full = tags.len() + own.len() > TAGS_MAX;
        tags.truncate(TAGS_MAX - own.len());
        tags.extend(own.iter().map(String::as_str));
        fields.tags = tags.join(",");
        is_full
    }

    /// What follows the markers of the alert.
    #[must_use]
    pub fn reference(&self) -> String {
        self.first
            .map(|id| format!(" (corrects {id})"))
            .unwrap_or_default()
    }
}

/// The sequence ID that a sender gets in place of one that another sender uses.
#[must_use]
pub fn substitute(id: &str, uid: &str) -> String {
    hash(&[id, " ", uid].concat())
}

fn is_id(text: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
    (1..=ID_MAX).contains(&text.len()) && text.bytes().all(is_allowed)
}

fn hash(text: &str) -> String {
    format!("{:016x}", SipHasher24::new().hash(text.as_bytes()))
}

/// Links a new version to the latest one of the same sender (Q3.12).
#[derive(Debug)]
pub struct Search {
    version: Version,
    uid: Name,
    is_alarm: bool,
    wanted: String,
    substitute: String,
    retracted: Vec<EntryId>,
}

impl Search {
    /// `uid` and `fields` are those of the new version.
    #[must_use]
    pub fn new(version: Version, uid: Name, fields: &Fields) -> Self {
        Self {
            is_alarm: fields.priority >= Priority::High,
            wanted: version.id.clone(),
            substitute: substitute(&version.id, &uid),
            retracted: Vec::new(),
            version,
            uid,
        }
    }

    /// Examines the next older message. Its cursor serves as its sequence ID if it has none.
    pub fn visit(&mut self, channel: &str, entry: &Entry, stamp: u64) -> ControlFlow<()> {
        let payload = &entry.frame.payload;
        let text = match entry.frame.kind {
            Kind::Text => str::from_utf8(payload).unwrap_or_default(),
            Kind::Binary => Captioned::parse(payload).map_or("", |file| file.caption),
        };
        let alert = Alert::parse(text);
        let is_named =
            Cursor::parse(&self.wanted).is_some_and(|cursor| cursor.names(channel, entry, stamp));
        let alias = if is_named { &*self.wanted } else { "" };
        let earlier = Version::of(&alert).unwrap_or_else(|| Version::new(alias, State::Open));
        if entry.uid != self.uid {
            if earlier.id == self.wanted {
                self.version.id.clone_from(&self.substitute);
            }
            return ControlFlow::Continue(());
        }
        let retraction = split_reference(text, "(takes back");
        self.retracted
            .extend(retraction.and_then(|(_, id)| EntryId::parse(id)));
        if earlier.id != self.wanted && earlier.id != self.substitute {
            return ControlFlow::Continue(());
        }
        let first = earlier.first.unwrap_or_else(|| entry.id());
        let continues = match earlier.state {
            State::Open => true,
            State::Resolved => self.version.state != State::Open,
            State::Cleared => self.version.state == State::Deleted,
            State::Deleted => false,
        };
        self.version.id = earlier.id;
        if continues && !self.retracted.contains(&first) {
            self.version.first = Some(first);
            self.version.is_calmed = alert.priority >= Priority::High && !self.is_alarm;
        }
        ControlFlow::Break(())
    }

    /// The new version.
    #[must_use]
    pub fn finish(self) -> Version {
        self.version
    }
}
