//! Finds and deletes the messages that the operator selects with `mles erase`.

use mles_sansio::EntryId;

/// Selects messages. A message must match every field that is present.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Filter {
    /// The first column of the key file.
    pub(crate) who: Option<String>,
    /// The sender's name.
    pub(crate) name: Option<String>,
    pub(crate) channel: Option<String>,
    pub(crate) id: Option<EntryId>,
    /// The earliest and the latest time, in microseconds since 1970.
    pub(crate) since: Option<u64>,
    pub(crate) until: Option<u64>,
}

/// The messages that a filter selects.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Count {
    pub(crate) messages: u64,
    pub(crate) channels: u64,
    /// The time of the newest one. As [`Filter::until`], it keeps later messages out of a confirmed deletion.
    pub(crate) newest: u64,
}

/// The result of a deletion that the node has applied.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Erased {
    pub(crate) count: Count,
    /// An error says why the history file does not have the deletion yet.
    pub(crate) stored: Result<(), String>,
    /// An error says why deleted text may remain in unused parts of the file.
    pub(crate) overwritten: Result<(), String>,
}

/// Any thread but the node's may use it. Both methods block, and an error is one sentence for the operator.
#[derive(Clone, Debug, Default)]
pub(crate) struct Eraser {}

impl Eraser {
    pub(crate) fn count(&self, _: &Filter) -> Result<Count, String> {
        todo!()
    }

    /// It can take minutes, because it rewrites the history file.
    pub(crate) fn erase(&self, _: &Filter) -> Result<Erased, String> {
        todo!()
    }
}
