//! The subscribed devices of one channel. A message costs the same, however many there are.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;

use super::allowances::Allowances;
use super::message::Shown;
use super::slots::Slots;
use crate::alert::relation::person;
use crate::history::IdRange;
use crate::types::Name;

#[derive(Clone, Default, Hash)]
pub(super) struct Audience {
    /// When the first device subscribed or was restored, in microseconds since 1970.
    pub(super) since: u64,
    /// Ordinary messages since then.
    pub(super) messages: u64,
    /// Endpoints by [`person`].
    pub(super) people: BTreeMap<Name, BTreeSet<Name>>,
    /// Endpoints that the next message notifies at once.
    pub(super) idle: BTreeSet<Name>,
    /// Endpoints that want only mentions, by the word that mentions them.
    pub(super) by_word: BTreeMap<String, BTreeSet<Name>>,
    pub(super) allowances: Allowances,
    pub(super) slots: Slots,
    /// The latest message, and the latest one of another person.
    latest: [Option<Shown>; 2],
}

impl Audience {
    pub(super) fn new(since: u64) -> Self {
        Self {
            since,
            slots: Slots::new(since),
            ..Self::default()
        }
    }

    pub(super) fn add_message(&mut self, message: Shown) {
        self.messages += 1;
        self.set_latest(message);
    }

    /// Replaces the latest messages, which are given oldest first.
    pub(super) fn reset_latest(&mut self, messages: impl Iterator<Item = Shown>) {
        self.latest = [None, None];
        messages.for_each(|it| self.set_latest(it));
    }

    fn set_latest(&mut self, message: Shown) {
        let is_of_other = |it: &mut Shown| person(&it.preview.uid) != person(&message.preview.uid);
        if let Some(former) = self.latest[0].take_if(is_of_other) {
            self.latest[1] = Some(former);
        }
        self.latest[0] = Some(message);
    }

    /// The latest message that this uid's person did not write.
    pub(super) fn latest_for(&self, uid: &str) -> Option<&Shown> {
        let mut latest = self.latest.iter().flatten();
        latest.find(|it| person(&it.preview.uid) != person(uid))
    }

    /// Whether a notification could show a message of this range.
    pub(super) fn may_show(&self, range: IdRange) -> bool {
        self.latest
            .iter()
            .flatten()
            .any(|it| range.contains(it.preview.id))
    }

    /// The endpoints of this uid's person.
    pub(super) fn endpoints_of(&self, uid: &str) -> impl Iterator<Item = &Name> + use<'_> {
        self.people.get(person(uid)).into_iter().flatten()
    }
}
