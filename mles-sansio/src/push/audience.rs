//! The subscribed devices of one channel. A message costs the same, however many there are.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;

use super::Preview;
use crate::Arc;
use crate::api::{Entry, EntryId, Kind, Name};
use crate::history::IdRange;

#[derive(Clone, Default, Hash)]
pub(super) struct Audience {
    /// When the first device subscribed or was restored, in microseconds since 1970.
    pub(super) since: u64,
    /// Messages since then.
    pub(super) messages: u64,
    /// Endpoints by [`person`].
    pub(super) people: BTreeMap<Name, BTreeSet<Name>>,
    /// Endpoints that the next message notifies at once.
    pub(super) idle: BTreeSet<Name>,
    /// The latest message, and the latest one of another person.
    latest: [Option<Latest>; 2],
}

#[derive(Clone, Hash)]
struct Latest {
    preview: Arc<Preview>,
    id: EntryId,
    ts: u64,
}

impl Audience {
    pub(super) fn new(since: u64) -> Self {
        Self {
            since,
            ..Self::default()
        }
    }

    pub(super) fn add_message(&mut self, entry: &Entry) {
        self.messages += 1;
        self.set_latest(entry);
    }

    /// Replaces the latest messages, which are given oldest first.
    pub(super) fn reset_latest<'a>(&mut self, entries: impl Iterator<Item = &'a Entry>) {
        self.latest = [None, None];
        entries.for_each(|entry| self.set_latest(entry));
    }

    fn set_latest(&mut self, entry: &Entry) {
        let text = (entry.frame.kind == Kind::Text).then(|| start(&entry.frame.payload));
        let uid = entry.uid.clone();
        let former = self.latest[0].replace(Latest {
            preview: Arc::new(Preview { uid, text }),
            id: entry.id(),
            ts: entry.ts,
        });
        if let Some(former) = former.filter(|it| person(&it.preview.uid) != person(&entry.uid)) {
            self.latest[1] = Some(former);
        }
    }

    /// The latest message that this uid's person did not write, unless it is older than `from`.
    pub(super) fn latest_for(&self, uid: &str, from: u64) -> Option<&Arc<Preview>> {
        let latest = self.latest_of_others(uid)?;
        (latest.ts >= from).then_some(&latest.preview) // V4.5
    }

    /// The id of the latest message that could notify this uid's person.
    pub(super) fn latest_id_for(&self, uid: &str) -> Option<EntryId> {
        Some(self.latest_of_others(uid)?.id)
    }

    fn latest_of_others(&self, uid: &str) -> Option<&Latest> {
        let mut latest = self.latest.iter().flatten();
        latest.find(|it| person(&it.preview.uid) != person(uid))
    }

    /// Whether a notification could show a message of this range.
    pub(super) fn may_show(&self, range: IdRange) -> bool {
        self.latest.iter().flatten().any(|it| range.contains(it.id))
    }

    /// The endpoints of this uid's person.
    pub(super) fn endpoints_of(&self, uid: &str) -> impl Iterator<Item = &Name> + use<'_> {
        self.people.get(person(uid)).into_iter().flatten()
    }
}

/// A uid without the `-2` to `-9` of further devices.
pub(super) fn person(uid: &str) -> &str {
    match uid.as_bytes() {
        [_, .., b'-', b'2'..=b'9'] => &uid[..uid.len() - 2],
        _ => uid,
    }
}

/// A copy, because a slice would keep a large message in memory.
fn start(text: &[u8]) -> String {
    let bytes = &text[..text.len().min(4 * PREVIEW_CHARS)];
    let text = bytes.utf8_chunks().next().map_or("", |chunk| chunk.valid());
    let end = text.char_indices().nth(PREVIEW_CHARS);
    text[..end.map_or(text.len(), |(at, _)| at)].into()
}

const PREVIEW_CHARS: usize = 200;
