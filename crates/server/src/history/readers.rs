//! Reads archived messages: `local` from this server's file, and `remote` from an archive server.

use std::collections::BTreeMap;
use std::fmt;
use std::fs::File;

use bytes::Bytes;
use mles_sansio::EntryId;
use mles_sansio::history::{Archived, Fetch, Fetched, Position, Progress, Retentions};
use mles_sansio::unstable::{Found, Visitor, Wanted};

use crate::history::base::platform::Machine;
use crate::history::base::selection::{Candidate, Filter, UnknownHole};
use crate::history::base::unavailable::Unavailable;

#[cfg(feature = "history")]
pub(crate) mod fetches;
pub(crate) mod flush;
#[cfg(feature = "history")]
mod local;
pub(crate) mod remote;

/// A payload that is stored apart from its message.
#[derive(Debug)]
pub(crate) enum Payload {
    #[cfg_attr(
        not(feature = "history"),
        expect(dead_code, reason = "no local archive")
    )]
    File(File),
    Bytes(Bytes),
}

/// Reads the history file, or the archive of another server.
pub(crate) trait FileReader: fmt::Debug + Send + Sync {
    /// Passes the archived messages before a position and from a time on to `visit`, newest first, until it
    /// breaks. Large payloads are stubs. Returns the times of the channel's holes.
    fn scan_back(
        &self,
        channel: &str,
        before: Position,
        floor: u64,
        visit: Visitor<'_>,
    ) -> Result<Vec<u64>, Unavailable>;

    fn find(&self, channel: &str, id: EntryId) -> Result<Found, Unavailable>;

    /// Passes the wanted messages to `visit`, newest first.
    fn scan_related(
        &self,
        channel: &str,
        wanted: Wanted<'_>,
        visit: Visitor<'_>,
    ) -> Result<(), Unavailable>;

    /// Replaces stubs by their payloads, unless these have expired.
    fn load(&self, channel: &str, messages: &mut [&mut Archived]) -> Result<(), Unavailable>;

    /// The payload of a stub, if it still exists.
    fn open_payload(&self, channel: &str, id: EntryId) -> Result<Option<Payload>, Unavailable>;

    /// Answers a request for a client. `end` is the progress if no more messages follow.
    fn fetch(&self, fetch: &Fetch, end: Progress) -> Result<Fetched, Unavailable>;

    /// Those of the ids that the archive has not reached: it has no such message, no later one, and no hole or deletion for it.
    fn unseen(&self, channel: &str, ids: &[EntryId]) -> Result<Vec<EntryId>, Unavailable>;

    /// Passes at least those messages of the whole file to `visit` that match the filter.
    fn select(
        &self,
        filter: &Filter,
        visit: &mut dyn FnMut(Candidate<'_>),
    ) -> Result<(), Unavailable>;

    /// The number of deleted ids whose rows the writer still has to remove.
    fn remaining_deleted(&self) -> Result<u64, Unavailable> {
        Ok(0)
    }

    /// The number of messages of each channel in this server's own archive.
    fn count_messages(&self) -> Result<BTreeMap<String, u64>, Unavailable> {
        Ok(BTreeMap::new())
    }

    /// Passes the messages that a full archive has refused to `visit`, and returns the other holes.
    fn select_missing(
        &self,
        _: &Filter,
        _visit: &mut dyn FnMut(Candidate<'_>),
    ) -> Result<Vec<UnknownHole>, Unavailable> {
        Ok(Vec::new())
    }

    /// Whether the archive would store a file of this length, if all arriving files cost this many bytes (Q3.18).
    fn has_room(
        &self,
        _channel: &str,
        _length: usize,
        _cost: u64,
        _: &Retentions,
        _: &Machine,
    ) -> bool {
        true
    }

    /// Whether the commit of a message of this length has left out the message or its payload, for lack of room.
    fn has_left_out(&self, _channel: &str, _: EntryId, _length: usize) -> bool {
        false
    }
}
