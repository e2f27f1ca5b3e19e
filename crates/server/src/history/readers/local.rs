//! Answers the queries of requests and commands from this server's file.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use mles_common::io::thread::lock;
use mles_sansio::EntryId;
use mles_sansio::history::{
    Archived, Fetch, Fetched, Position, Progress, Retentions, Rows, answer,
};
use mles_sansio::unstable::{Found, Queries, Visitor, Wanted};

use super::{FileReader, Payload};
use crate::history::base::health::FREE_MIN;
use crate::history::base::platform::Machine;
use crate::history::base::selection::{Candidate, Filter, UnknownHole};
use crate::history::base::unavailable::Unavailable;
use crate::history::file::archive::{figures, refused, room};
use crate::history::file::payloads::INLINE_MAX;
use crate::history::file::pool::ReadPool;
use crate::history::file::purge;
use crate::history::file::select::select;

impl FileReader for ReadPool {
    fn scan_back(
        &self,
        channel: &str,
        before: Position,
        floor: u64,
        visit: Visitor<'_>,
    ) -> Result<Vec<u64>, Unavailable> {
        self.channel(channel, |rows| rows.scan_back(before, floor, visit))
    }

    fn find(&self, channel: &str, id: EntryId) -> Result<Found, Unavailable> {
        self.channel(channel, |rows| rows.find(id))
    }

    fn scan_related(
        &self,
        channel: &str,
        wanted: Wanted<'_>,
        visit: Visitor<'_>,
    ) -> Result<(), Unavailable> {
        self.channel(channel, |rows| rows.scan_related(wanted, visit))
    }

    fn load(&self, channel: &str, messages: &mut [&mut Archived]) -> Result<(), Unavailable> {
        self.channel(channel, |it| {
            messages.iter_mut().try_for_each(|message| it.load(message))
        })
    }

    fn open_payload(&self, channel: &str, id: EntryId) -> Result<Option<Payload>, Unavailable> {
        self.channel(channel, |it| Ok(it.open_payload(id)?.map(Payload::File)))
    }

    fn fetch(&self, fetch: &Fetch, end: Progress) -> Result<Fetched, Unavailable> {
        self.channel(&fetch.channel, |rows| answer(rows, fetch, end))
    }

    fn unseen(&self, channel: &str, ids: &[EntryId]) -> Result<Vec<EntryId>, Unavailable> {
        self.channel(channel, |rows| rows.unseen(ids))
    }

    fn select(
        &self,
        filter: &Filter,
        visit: &mut dyn FnMut(Candidate<'_>),
    ) -> Result<(), Unavailable> {
        self.read(false, |connection| select(connection, filter, visit))
    }

    fn select_missing(
        &self,
        filter: &Filter,
        visit: &mut dyn FnMut(Candidate<'_>),
    ) -> Result<Vec<UnknownHole>, Unavailable> {
        self.read(false, |connection| {
            refused::select(connection, filter, visit)
        })
    }

    fn remaining_deleted(&self) -> Result<u64, Unavailable> {
        self.read(false, purge::remaining)
    }

    fn count_messages(&self) -> Result<BTreeMap<String, u64>, Unavailable> {
        self.read(false, figures::count_messages)
    }

    fn has_room(
        &self,
        channel: &str,
        length: usize,
        cost: u64,
        retentions: &Retentions,
        machine: &Machine,
    ) -> bool {
        let is_small = length <= INLINE_MAX;
        if is_small && !self.shortage.is_full.load(Ordering::Relaxed) {
            return true;
        }
        let free = machine.free_space(&self.folder);
        if !is_small && free.is_ok_and(|free| free < FREE_MIN) {
            return false;
        }
        let estimate = *lock(&self.shortage.permanent_bytes);
        let fits = |connection: &_| {
            room::fits(
                connection,
                retentions,
                estimate,
                channel,
                cost as i64,
                is_small,
            )
        };
        self.read(false, fits).unwrap_or(true) // The commit has the last word.
    }

    fn has_left_out(&self, channel: &str, id: EntryId, length: usize) -> bool {
        let is_missed = |connection: &_| room::is_missed(connection, channel, id);
        if self.shortage.has_refused.load(Ordering::Relaxed)
            && self.read(false, is_missed).unwrap_or(true)
        {
            return true;
        }
        if length <= INLINE_MAX {
            return false;
        }
        match self.read(false, |connection| self.rows(connection, channel)?.find(id)) {
            Ok(Found::Message(message)) => message.stub.is_some_and(|stub| stub.is_expired),
            Ok(_) => self.shortage.is_short_of_space.load(Ordering::Relaxed),
            Err(_) => true, // The server can't promise anything.
        }
    }
}
