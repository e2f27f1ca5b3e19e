//! A store with an archive, for one channel.

use std::collections::BTreeMap;

use mles_sansio::history::{
    self, Archived, Deletion, Fetch, Fetched, Loss, Progress, Stub, Survey,
};
use mles_sansio::{EntryId, Frame, Input, Output, Record};

use crate::common::START;

pub(super) const ROOM: &str = "room";

/// What a node has emitted for its runtime to keep.
#[derive(Clone, Debug, Default)]
pub(super) struct Store {
    /// Messages and announcements, in the order of their arrival.
    pub(super) records: Vec<Record>,
    pub(super) deletions: Vec<Deletion>,
    pub(super) holes: Vec<Loss>,
}

/// No message of these tests looks like an announcement.
pub(super) fn is_message(frame: &Frame) -> bool {
    !frame.payload.starts_with(b"{")
}

impl Store {
    pub(super) fn execute(&mut self, output: &Output) {
        if let Output::Store { record, .. } = output {
            if self.records.iter().all(|it| it.id() != record.id()) {
                self.records.push(record.clone());
            }
        } else if let Output::History(history::Output::Deleted(deletion)) = output {
            self.records.retain(|it| !deletion.range.contains(it.id()));
            self.deletions.push((**deletion).clone());
        } else if let Output::History(history::Output::Hole { loss, .. }) = output {
            self.holes.push((**loss).clone());
        }
    }

    pub(super) fn is_deleted(&self, id: EntryId) -> bool {
        self.deletions.iter().any(|it| it.range.contains(id))
    }

    /// The archived messages, in history order.
    pub(super) fn messages(&self) -> Vec<&Record> {
        let messages = self.records.iter().filter(|it| is_message(&it.frame));
        let mut messages: Vec<_> = messages.collect();
        messages.sort_by_key(|it| it.order());
        messages
    }

    /// The inputs that restore a node.
    pub(super) fn inputs(&self) -> Vec<Input> {
        let deletions = self.deletions.iter().cloned();
        let deletions = deletions.map(|it| Input::History(history::Input::RestoreDeletion(it)));
        let records = self.records.iter().cloned().map(|record| Input::Restore {
            channel: ROOM.into(),
            record,
        });
        let losses = self.holes.iter().cloned();
        let losses = losses.map(|it| Input::History(history::Input::RestoreLoss(it)));
        deletions.chain(records).chain(losses).collect()
    }

    /// The answer to a request. That of a catch-up has at most `batch` messages.
    pub(super) fn answer(&self, fetch: &Fetch, batch: usize) -> Fetched {
        let mut fetched = Fetched::new(fetch, Progress::End);
        let mut messages = self.messages();
        if fetch.is_survey() {
            let mut survey = Survey::default();
            (survey.created, survey.oldest) = (START, messages.first().map(|it| it.ts));
            let newest = BTreeMap::from_iter(messages.iter().map(|it| (it.origin, it)));
            let loss = |it: &&Record| Loss::new(ROOM.into(), it.origin, it.seq, it.ts);
            survey.newest = newest.into_values().map(loss).collect();
            fetched.survey = Some(survey);
            let window = messages.iter().rev().take(fetch.last.unwrap_or(0) as usize);
            let window = window.rev().filter(|it| it.ts >= fetch.expired_before);
            fetched.messages = window.map(|it| Archived::from((*it).clone())).collect();
            return fetched;
        }
        if fetch.is_for_link() {
            let floor = fetch.start.max(fetch.expired_before);
            let skipped = messages.iter().filter(|it| it.ts < floor);
            let skipped = BTreeMap::from_iter(skipped.map(|it| (it.origin, (it.id(), it.ts))));
            let holes = self.holes.iter();
            let holes = holes.map(|it| (EntryId::new(it.origin, it.seq), it.ts));
            fetched.missing = skipped.into_values().chain(holes).collect();
        }
        let nth_newest = fetch
            .last
            .and_then(|n| messages.iter().nth_back(n as usize - 1));
        let start = fetch.start.max(nth_newest.map_or(0, |it| it.ts));
        let lacks = |id: EntryId, ts: u64| {
            let covers = |it: &EntryId| it.server == id.server && it.number >= id.number;
            ts >= start && !fetch.since.iter().any(covers)
        };
        messages.retain(|it| lacks(it.id(), it.ts));
        let has_expired = messages.iter().any(|it| it.ts < fetch.expired_before);
        messages.retain(|it| it.ts >= fetch.expired_before);
        let mut holes = self.holes.clone();
        holes.retain(|it| lacks(EntryId::new(it.origin, it.seq), it.ts));
        let is_seen = |id| self.is_deleted(id) || self.records.iter().any(|it| it.id() == id);
        let has_unknown = fetch.unknown_id.is_some_and(|id| !is_seen(id));
        fetched.start = start;
        fetched.has_hole = has_expired || has_unknown || !holes.is_empty();
        if messages.len() > batch && !fetch.is_refill() {
            messages.truncate(batch);
            fetched.progress = Progress::More;
        }
        for record in messages {
            let mut message = Archived::from(record.clone());
            let precedes = |hole: &Loss| hole.origin == record.origin && hole.seq < record.seq;
            message.follows_hole = holes.iter().any(precedes);
            let size = record.frame.payload.len() as u64;
            if fetch.stubs.is_some_and(|most| size > most) {
                message.stub = Some(Stub::new(size, false));
                message.record.entry.frame.payload.clear();
            }
            fetched.messages.push(message);
        }
        fetched
    }
}
