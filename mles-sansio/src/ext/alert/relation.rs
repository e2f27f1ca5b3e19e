//! Which message an edit, a retraction, a reaction or an alert's update belongs to (spec: V11.1).

use super::references::split_reference;
use super::sequence::Version;
use super::{Alert, Captioned, Reaction};
use crate::types::{EntryId, Frame, Kind};

/// The markers that decide on a reference lie within this many bytes at the end of a text.
const END_BYTES: usize = 2048;

/// What a message does to its target. A store may keep the numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    /// It replaces the text.
    Edit = 0,
    /// It replaces an alert, and is complete without that alert.
    Update = 1,
    /// It asks clients to hide the target.
    Retraction = 2,
    /// It replaces the sender's earlier reaction.
    Reaction = 3,
}

/// The claim of a message to belong to an earlier one. The senders decide whether it counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reference {
    /// What the message does.
    pub role: Role,
    /// The id of the original.
    pub target: EntryId,
}

impl Reference {
    /// Reads the end of a message. A message from a bridge has no sender, and refers to nothing.
    #[must_use]
    #[inline]
    pub fn of(uid: &str, frame: &Frame) -> Option<Self> {
        let is_possible = may_refer(frame) && !uid.starts_with("wss://");
        is_possible.then(|| Self::parse(ending(uid, frame)))?
    }

    fn parse(text: &str) -> Option<Self> {
        let (role, id) = if let Some((_, id)) = split_reference(text, " (corrects") {
            let version = Version::of(&Alert::parse(text));
            (version.map_or(Role::Edit, |_| Role::Update), id)
        } else if let Some(("", id)) = split_reference(text, "(takes back") {
            (Role::Retraction, id)
        } else {
            (Role::Reaction, Reaction::parse(text)?.id)
        };

        let target = EntryId::parse(id)?;
        Some(Self { role, target })
    }

    /// Whether the message contains a new version of its target.
    #[must_use]
    pub fn is_version(self) -> bool {
        matches!(self.role, Role::Edit | Role::Update)
    }
}

/// A quick test that nearly all other messages fail.
#[inline]
pub(crate) fn may_refer(frame: &Frame) -> bool {
    frame.payload.last() == Some(&b')') && frame.kind == Kind::Text
}

/// The caption of a file, or the end of a text without the sender's name.
pub(super) fn ending<'a>(uid: &str, frame: &'a Frame) -> &'a str {
    let payload = &frame.payload[..];
    if frame.kind == Kind::Binary {
        return Captioned::parse(payload).map_or("", |file| file.caption);
    }

    let unnamed = payload.strip_prefix(uid.as_bytes());
    let text = unnamed.and_then(|rest| rest.strip_prefix(b": "));
    let text = text.unwrap_or(payload);
    let end = &text[text.len().saturating_sub(END_BYTES)..];
    end.utf8_chunks().last().map_or("", |chunk| chunk.valid())
}

/// The uid without the suffixes `-2` to `-9` of further sessions. A name can end like that itself.
#[must_use]
pub fn person(mut uid: &str) -> &str {
    while let [_, .., b'-', b'2'..=b'9'] = uid.as_bytes() {
        uid = &uid[..uid.len() - 2];
    }
    uid
}
