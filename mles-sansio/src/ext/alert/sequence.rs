//! Alerts that replace each other (`spec/chat.md`, "Updates of an alert").

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::ops::ControlFlow;

use siphasher::sip::SipHasher24;

use super::references::split_reference;
use super::relation::{ending, may_refer};
use super::{Alert, Fields, Priority, TAG_MAX, TAGS_MAX, prefix};
use crate::feed::Cursor;
use crate::types::{EntryId, Frame, Kind, Name, Record};

/// The start of each tag that describes a [`Version`].
pub const TAG_PREFIX: &str = "sid~";

/// Limit on a sequence ID, in bytes.
const ID_MAX: usize = 64;

/// The length of an [`owner_prefix`].
const OWNER_LENGTH: usize = 17;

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

    /// The version in a text, or in the caption of a file.
    #[inline]
    pub(crate) fn in_message(uid: &str, frame: &Frame) -> Option<Self> {
        let is_possible = may_refer(frame) || frame.kind == Kind::Binary;
        is_possible.then(|| Self::of(&Alert::parse(ending(uid, frame))))?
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

/// The sequence ID of a message that names none. Unlike its cursor, this is the same on every server.
#[must_use]
pub fn implicit_id(channel: &str, id: EntryId, ts: u64) -> String {
    Cursor::of(channel, id, ts).to_string()
}

/// The number under which a store indexes the versions of one sender's alert.
#[must_use]
#[inline]
pub fn key(uid: &str, frame: &Frame) -> Option<u64> {
    Some(key_of(&Version::in_message(uid, frame)?.id, uid))
}

fn key_of(id: &str, uid: &str) -> u64 {
    SipHasher24::new().hash(public_id(id, uid).as_bytes())
}

/// A sequence ID for readers that know no senders. No ID of another sender gives the same result.
#[must_use]
pub fn public_id(id: &str, uid: &str) -> String {
    with_owner(id, uid, ID_MAX)
}

fn with_owner(id: &str, owner: &str, limit: usize) -> String {
    if OWNER_LENGTH + id.len() > limit {
        return owner_prefix(owner) + &hash(id);
    }
    owner_prefix(owner) + id
}

fn without_owner<'a>(id: &'a str, owner: &str) -> &'a str {
    let rest = id.strip_prefix(&owner_prefix(owner));
    rest.filter(|rest| is_id(rest)).unwrap_or(id)
}

fn owner_prefix(owner: &str) -> String {
    hash(owner) + "-"
}

fn is_id(text: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
    (1..=ID_MAX).contains(&text.len()) && text.bytes().all(is_allowed)
}

fn hash(text: &str) -> String {
    format!("{:016x}", SipHasher24::new().hash(text.as_bytes()))
}

/// Links a new version to the latest one of the same sender (Q3.16).
#[derive(Debug)]
pub struct Search {
    version: Version,
    uid: Name,
    is_alarm: bool,
    /// The public form of the sequence ID.
    wanted: String,
    /// The sequence ID, if it can be the cursor of a message.
    cursor: Option<Cursor>,
    /// The newest version of each of the sender's sequences, by its public ID.
    latest: BTreeMap<String, Visited>,
    retracted: Vec<EntryId>,
}

#[derive(Debug)]
struct Visited {
    id: EntryId,
    version: Version,
    priority: Priority,
}

impl Search {
    /// `uid` and `fields` are those of the new version, and `label` is that of its key.
    #[must_use]
    pub fn new(mut version: Version, uid: Name, label: Option<&str>, fields: &Fields) -> Self {
        let id = without_owner(&version.id, &uid);
        let cursor = Cursor::parse(id);
        // Several keys can use one name. The limit leaves room for the prefix of the public form.
        version.id = match label.filter(|label| **label != *uid) {
            Some(label) => with_owner(without_owner(id, label), label, ID_MAX - OWNER_LENGTH),
            None => id.into(),
        };
        Self {
            is_alarm: fields.priority >= Priority::High,
            wanted: public_id(&version.id, &uid),
            cursor,
            latest: BTreeMap::new(),
            retracted: Vec::new(),
            version,
            uid,
        }
    }

    /// The [`key`] of the wanted sequence.
    #[must_use]
    pub fn key(&self) -> u64 {
        key_of(&self.version.id, &self.uid)
    }

    /// If the sequence ID can be the cursor of a message: a position that is not before that message.
    #[must_use]
    pub fn cursor_position(&self) -> Option<u64> {
        self.cursor.map(Cursor::ts)
    }

    /// If the sequence ID is the cursor of this message: the [`key`] of the message's updates.
    #[must_use]
    pub fn implicit_key(&self, channel: &str, entry: &Record) -> Option<u64> {
        let is_named = self.cursor?.names(channel, entry, entry.arrival());
        is_named.then(|| key_of(&implicit_id(channel, entry.id(), entry.ts), &self.uid))
    }

    /// Examines the next older message. Its cursor serves as its sequence ID if it has none.
    pub fn visit(&mut self, channel: &str, entry: &Record) -> ControlFlow<()> {
        if entry.uid != self.uid {
            return ControlFlow::Continue(());
        }
        let text = ending(&entry.uid, &entry.frame);
        let alert = Alert::parse(text);
        let retraction = split_reference(text, "(takes back");
        self.retracted
            .extend(retraction.and_then(|(_, id)| EntryId::parse(id)));
        let version = Version::of(&alert);
        let is_named = version.is_none() && self.implicit_key(channel, entry).is_some();
        let version = version.unwrap_or_else(|| {
            Version::new(&implicit_id(channel, entry.id(), entry.ts), State::Open)
        });
        let sequence = public_id(&version.id, &self.uid);
        let is_wanted = is_named || sequence == self.wanted;
        let latest = self.latest.entry(sequence).or_insert(Visited {
            id: entry.id(),
            version,
            priority: alert.priority,
        });
        if !is_wanted {
            return ControlFlow::Continue(());
        }
        let earlier = &latest.version;
        let first = earlier.first.unwrap_or(latest.id);
        let continues = match earlier.state {
            State::Open => true,
            State::Resolved => self.version.state != State::Open,
            State::Cleared => earlier.first.is_some() && self.version.state == State::Deleted,
            State::Deleted => false,
        };
        self.version.id.clone_from(&earlier.id);
        if continues && !self.retracted.contains(&first) {
            self.version.first = Some(first);
            self.version.is_calmed = latest.priority >= Priority::High && !self.is_alarm;
        }
        ControlFlow::Break(())
    }

    /// The new version.
    #[must_use]
    pub fn finish(self) -> Version {
        self.version
    }
}
