//! A message together with its edits, its retraction and its reactions (spec: V11.2, V11.4).

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::ops::ControlFlow;

use super::{Found, Queries, View, Visitor};
use crate::access::owner_or_uid;
use crate::alert::relation::{Reference, Role};
use crate::alert::sequence::{self, State, Version};
use crate::history::{Archived, Position};
use crate::types::{EntryId, Kind, Name, Record};

/// Limit on the people whose reactions accompany one message.
const REACTIONS_MAX: usize = 1000;

/// Selects messages by what they belong to.
#[derive(Clone, Copy, Debug)]
pub enum Wanted<'a> {
    /// The messages that refer to one of these. A break skips the older ones with the same target and role.
    References(&'a BTreeSet<EntryId>),
    /// The versions of the alert with this [key](sequence::key).
    Sequence(u64),
}

impl Wanted<'_> {
    /// The test for a store without an index.
    #[must_use]
    pub fn matches(self, message: &Archived) -> bool {
        match self {
            Self::References(targets) => message
                .reference
                .is_some_and(|reference| targets.contains(&reference.target)),
            Self::Sequence(key) => {
                sequence::key(&message.record.uid, &message.record.frame) == Some(key)
            }
        }
    }
}

/// The other messages that make up the current state of a message.
#[derive(Clone, Debug, Default)]
pub struct Related {
    /// The first version, if the message is a later one.
    pub original: Option<Archived>,
    /// The latest version. If that only clears an alert, the previous one precedes it.
    pub edits: Vec<Archived>,
    /// The message that takes it back.
    pub retraction: Option<Archived>,
    /// The latest reaction of each person.
    pub reactions: Vec<Archived>,
}

impl Related {
    /// All of those messages.
    pub fn iter_mut(&mut self) -> impl Iterator<Item = &mut Archived> {
        let single = self.original.iter_mut().chain(&mut self.retraction);
        single.chain(&mut self.edits).chain(&mut self.reactions)
    }
}

/// Collects what refers to one message of one author, in any order.
#[derive(Default)]
struct Group {
    original: Option<Archived>,
    edits: BTreeMap<Position, Archived>,
    retraction: Option<Archived>,
    /// By person.
    reactions: BTreeMap<Name, Archived>,
}

impl Group {
    /// Returns whether an older message with the same role can still matter.
    fn add(&mut self, message: &Archived, role: Role, sender: &str, author: &str) -> bool {
        let position = Position::of(&message.record);
        match role {
            Role::Reaction => {
                let known = self.reactions.entry(sender.into());
                let known = known.or_insert_with(|| message.clone());
                if Position::of(&known.record) < position {
                    *known = message.clone();
                }
                self.reactions.len() < REACTIONS_MAX
            }
            _ if sender != author => true,
            Role::Retraction => {
                self.retraction = Some(message.clone());
                false
            }
            Role::Edit if self.original.as_ref().is_some_and(is_file) => false,
            Role::Edit | Role::Update => {
                self.edits.insert(position, message.clone());
                clears(message)
            }
        }
    }

    fn related_to(&self, message: &Archived) -> Related {
        let is_other = |other: &&Archived| other.record.id() != message.record.id();
        let mut newest = self.edits.values().rev();
        let latest = newest.next();
        let previous = latest.filter(|latest| clears(latest)).and(newest.next());
        let edits = Vec::from_iter(previous.into_iter().chain(latest).cloned());
        let is_current = edits.iter().all(|edit| !is_other(&edit));

        Related {
            original: self.original.as_ref().filter(is_other).cloned(),
            edits: if is_current { Vec::new() } else { edits },
            retraction: self.retraction.clone(),
            reactions: self.reactions.values().cloned().collect(),
        }
    }
}

/// The groups of a page, by first version and author, and the key of each message.
pub(super) struct Groups {
    groups: BTreeMap<EntryId, BTreeMap<Name, Group>>,
    keys: Vec<(EntryId, Name)>,
}

impl Groups {
    /// Call it for each message, newest first.
    pub(super) fn take_last(&mut self, message: &Archived) -> Related {
        let key = self.keys.pop();
        let group = key.and_then(|(id, author)| self.groups.get(&id)?.get(&author));
        group.map_or_else(Related::default, |group| group.related_to(message))
    }
}

fn is_file(message: &Archived) -> bool {
    message.record.frame.kind == Kind::Binary
}

fn clears(message: &Archived) -> bool {
    Version::in_message(&message.record.uid, &message.record.frame)
        .is_some_and(|version| version.state == State::Cleared)
}

impl<A: Queries> View<A> {
    /// What belongs to each of these messages, as far as the caller may read it.
    pub(super) fn gather(&self, messages: &[Archived]) -> Result<Groups, A::Error> {
        let mut groups = BTreeMap::<EntryId, BTreeMap<Name, Group>>::new();
        let mut keys = Vec::new();
        for message in messages {
            let (id, original) = self.first_version(message)?;
            let author = Name::from(self.sender(&message.record));
            let group = groups
                .entry(id)
                .or_default()
                .entry(author.clone())
                .or_default();
            group.original = original;
            keys.push((id, author));
        }

        let targets = groups.keys().copied().collect();
        self.scan_references(&targets, &mut |message| {
            let mut wants_more = false;
            if let Some(Reference { role, target }) = message.reference {
                for (author, group) in groups.get_mut(&target).into_iter().flatten() {
                    wants_more |= group.add(&message, role, self.sender(&message.record), author);
                }
            }
            match wants_more {
                true => ControlFlow::Continue(()),
                false => ControlFlow::Break(()),
            }
        })?;
        Ok(Groups { groups, keys })
    }

    /// What else the deletion of a message should remove: its original, or without one, its other versions.
    pub fn other_versions(&self, message: &Archived) -> Result<OtherVersions, A::Error> {
        let (id, original) = self.first_version(message)?;
        let mut others = match original {
            Some(_) if id == message.record.id() => Vec::new(),
            Some(original) => return Ok(OtherVersions::Original(original.record)),
            None => self.corrections_of(id)?,
        };
        others.retain(|other| {
            other.id() != message.record.id() && self.sender(other) == self.sender(&message.record)
        });
        Ok(OtherVersions::Later(others))
    }

    /// All edits and updates that name a message, from any sender.
    pub fn corrections_of(&self, id: EntryId) -> Result<Vec<Record>, A::Error> {
        let mut corrections = Vec::new();
        self.scan_references(&[id].into(), &mut |message| {
            if message.reference.is_some_and(Reference::is_version) {
                corrections.push(message.record);
            }
            ControlFlow::Continue(())
        })?;
        Ok(corrections)
    }

    /// The id of a message's first version, and that version if the caller can read it. A correction that
    /// does not count is a message of its own.
    fn first_version(&self, message: &Archived) -> Result<(EntryId, Option<Archived>), A::Error> {
        let claim = message.reference.filter(|claim| claim.is_version());
        if let Some(Reference { role, target }) = claim {
            let Found::Message(original) = self.find(target)? else {
                return Ok((target, None));
            };
            let is_own = self.sender(&original.record) == self.sender(&message.record);
            if is_own && (role == Role::Update || !is_file(&original)) {
                return Ok((target, Some(*original)));
            }
        }
        Ok((message.record.id(), Some(message.clone())))
    }

    fn sender<'a>(&'a self, record: &'a Record) -> &'a str {
        owner_or_uid(self.window.rules.as_deref(), &record.uid)
    }

    fn scan_references(
        &self,
        targets: &BTreeSet<EntryId>,
        visit: Visitor<'_>,
    ) -> Result<(), A::Error> {
        let wanted = Wanted::References(targets);
        let mut held = BTreeSet::new();
        for record in &self.window.messages {
            let message = Archived::from(record.clone());
            if wanted.matches(&message) {
                held.insert(record.id());
                _ = visit(message);
            }
        }

        let Some(archive) = &self.archive else {
            return Ok(());
        };
        archive.scan_related(wanted, &mut |message| {
            let is_new = !held.contains(&message.record.id()) && !message.is_repeat;
            let is_left = message.record.ts >= self.window.expired_before
                && self.deleted_at(message.record.id()).is_none();
            match is_new && is_left && self.window.floor.shows(&message) {
                true => visit(message),
                false => ControlFlow::Continue(()),
            }
        })
    }
}

/// See [`View::other_versions`].
#[derive(Debug)]
pub enum OtherVersions {
    /// Its deletion removes all versions.
    Original(Record),
    /// Each needs a deletion of its own.
    Later(Vec<Record>),
}
