//! The only place where the node reads the content of a message (spec: N2.4, N2.6 to N2.8).

use alloc::collections::BTreeSet;
use alloc::string::String;

use crate::Arc;
use crate::access::{Floor, Original, Sight};
use crate::alert::sequence::{State, Version};
use crate::alert::{self, Alert, Captioned, Priority, Reaction};
use crate::channel::ext::Originals;
use crate::push::Preview;
use crate::types::{Kind, Record};

const PREVIEW_CHARS: usize = 200;

/// A longer text is read only at its ends, which have this many bytes each.
const END_BYTES: usize = 8 << 10;

/// Limits on the search for mentions (N2.8).
const MENTIONS_MAX: usize = 16;
const MENTIONS_BYTES: usize = 4096;

/// How a message notifies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Manner {
    Silent,
    Ordinary,
    Alarm,
}

/// What a notification would show of a message.
#[derive(Clone, Hash)]
pub(super) struct Shown {
    pub(super) preview: Arc<Preview>,
    pub(super) ts: u64,
    date: u64,
    original: Option<Original>,
}

impl Shown {
    pub(super) fn is_visible(&self, floor: Floor) -> bool {
        floor.admits_at(self.ts, self.date) && floor.sight(self.original) == Sight::Visible // V4.5, V11.3
    }
}

pub(super) struct Message {
    pub(super) shown: Shown,
    pub(super) manner: Manner,
    /// Whether it resolves, clears or deletes the alert that it updates.
    pub(super) is_end: bool,
    /// The text or the caption after the sender's name. Its middle may be missing.
    text: String,
}

impl Preview {
    pub(crate) fn of(record: &Record, originals: &Originals<'_>) -> Arc<Self> {
        Message::read(record, originals).shown.preview
    }
}

impl Message {
    pub(super) fn read(entry: &Record, originals: &Originals<'_>) -> Self {
        let payload = &entry.frame.payload;
        let mut text = match entry.frame.kind {
            Kind::Text => ends(payload),
            Kind::Binary => Captioned::parse(payload).map_or("", |it| it.caption).into(),
        };
        let is_text = entry.frame.kind == Kind::Text;
        let unnamed = text
            .strip_prefix(&*entry.uid)
            .and_then(|it| it.strip_prefix(": "));
        let name_length = unnamed
            .filter(|_| is_text)
            .map_or(0, |it| text.len() - it.len());
        let name: String = text.drain(..name_length).collect();
        let alert = Alert::parse(&text);
        let update = Version::of(&alert).filter(|version| is_text && version.first.is_some());
        let manner = match alert.priority {
            _ if update.as_ref().is_some_and(|update| update.is_calmed) => Manner::Alarm, // N2.7
            Priority::Min | Priority::Low => Manner::Silent,                              // N2.6
            Priority::High | Priority::Urgent => Manner::Alarm,
            Priority::Default if is_text && Reaction::parse(&text).is_some() => Manner::Silent, // N2.6
            Priority::Default => Manner::Ordinary,
        };
        let is_end = update
            .as_ref()
            .is_some_and(|update| update.state != State::Open);
        let body = if alert.is_plain() { &text } else { alert.text };
        let start = name.chars().chain(body.chars()).take(PREVIEW_CHARS);
        let preview = Preview {
            uid: entry.uid.clone(),
            text: (is_text || !body.is_empty()).then(|| start.collect()),
            title: alert.title.map(Into::into),
            priority: alert.priority,
            id: entry.id(),
            replaces: update.and_then(|update| update.first),
        };
        let (preview, ts) = (Arc::new(preview), entry.ts);
        let shown = Shown {
            preview,
            ts,
            date: entry.date(),
            original: originals.of(entry),
        };
        Self {
            shown,
            manner,
            is_end,
            text,
        }
    }

    /// The words that may mention somebody, in lower case.
    pub(super) fn mentioned_words(&self) -> BTreeSet<String> {
        let words = alert::mentioned_words(&self.text, MENTIONS_BYTES);
        words.take(MENTIONS_MAX).collect()
    }
}

/// A copy of a text without its middle, so that a large message costs no more than a small one.
fn ends(text: &[u8]) -> String {
    let (start, rest) = text.split_at(text.len().min(2 * END_BYTES));
    let (start, end) = match rest.is_empty() {
        true => (start, rest),
        false => (&text[..END_BYTES], &text[text.len() - END_BYTES..]),
    };
    let chunks = start.utf8_chunks().chain(end.utf8_chunks());
    chunks.map(|chunk| chunk.valid()).collect()
}
