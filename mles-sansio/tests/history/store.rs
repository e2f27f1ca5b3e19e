//! A store with an archive, for one channel.

use std::convert::Infallible;
use std::ops::ControlFlow;

use mles_sansio::history::{
    self, Archived, Deletion, Fetch, Fetched, Hole, HoleKind, Loss, MemoryRows, Position, Progress,
    Rows, Scan, Stub,
};
use mles_sansio::unstable::{Copies, Tombstone};
use mles_sansio::{EntryId, Frame, Input, NodeId, Output, Record};

use super::START;

pub(super) const ROOM: &str = "room";

/// What a node has emitted for its runtime to keep.
#[derive(Clone, Debug, Default, PartialEq, Hash)]
pub(super) struct Store {
    /// Messages and announcements, in the order of their arrival.
    pub(super) records: Vec<Record>,
    pub(super) deletions: Vec<Deletion>,
    pub(super) holes: Vec<Loss>,
    /// The ends of what has expired.
    pub(super) expired: Vec<Loss>,
    /// The time of a loss of unknown messages.
    pub(super) unknown_loss: Option<u64>,
    /// Whether the archive has reached its size limit.
    pub(super) has_been_full: bool,
    /// If no payload can be read: what the rows say about each payload.
    pub(super) unreadable: Option<Stub>,
}

/// An archive that stores each payload in a file, and cannot read any of these files.
struct UnreadableRows {
    plain: MemoryRows,
    stub: Stub,
}

impl Rows for UnreadableRows {
    type Error = Infallible;

    fn scan(&self, scan: Scan, visit: Visit<'_, Archived>) -> Result<(), Infallible> {
        self.plain.scan(scan, &mut |mut message| {
            message.record.entry.frame = Frame::text("");
            message.stub = Some(self.stub);
            visit(message)
        })
    }

    fn load(&self, message: &mut Archived) -> Result<(), Infallible> {
        if let Some(stub) = &mut message.stub {
            stub.is_expired = true;
        }
        Ok(())
    }

    fn holes(&self) -> Result<Vec<Hole>, Infallible> {
        self.plain.holes()
    }

    fn origin(&self, server: u64) -> Result<NodeId, Infallible> {
        self.plain.origin(server)
    }

    fn created(&self) -> Result<u64, Infallible> {
        self.plain.created()
    }
}

/// An archive with two features that [`MemoryRows`] lacks.
pub(super) struct RichRows {
    pub(super) plain: MemoryRows,
    /// A message whose stamp is above its date.
    pub(super) late: Option<Archived>,
    pub(super) has_been_full: bool,
}

type Visit<'a, T> = &'a mut dyn FnMut(T) -> ControlFlow<()>;

impl Rows for RichRows {
    type Error = Infallible;

    fn scan(&self, scan: Scan, visit: Visit<'_, Archived>) -> Result<(), Infallible> {
        self.plain.scan(scan, visit)
    }

    fn scan_late(
        &self,
        scan: Scan,
        floor: u64,
        visit: Visit<'_, Archived>,
    ) -> Result<(), Infallible> {
        if let Some(late) = self.late.as_ref().filter(|late| late.record.ts >= floor) {
            let position = Position::new(late.record.stamp, late.record.id());
            if position == scan.from || (position < scan.from) == scan.is_backward {
                _ = visit(late.clone());
            }
        }
        Ok(())
    }

    fn holes(&self) -> Result<Vec<Hole>, Infallible> {
        self.plain.holes()
    }

    fn origin(&self, server: u64) -> Result<NodeId, Infallible> {
        self.plain.origin(server)
    }

    fn created(&self) -> Result<u64, Infallible> {
        self.plain.created()
    }

    fn tombstones(&self, from: EntryId, visit: Visit<'_, Tombstone>) -> Result<(), Infallible> {
        self.plain.tombstones(from, visit)
    }

    fn has_been_full(&self) -> Result<bool, Infallible> {
        Ok(self.has_been_full)
    }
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

    pub(super) fn rows(&self) -> MemoryRows {
        let mut rows = MemoryRows::default();
        rows.created = START;
        rows.messages = self.messages().into_iter().cloned().collect();
        for (kind, ends) in [
            (HoleKind::Missed, &self.holes),
            (HoleKind::Expired, &self.expired),
        ] {
            let hole = |end: &Loss| Hole::new(kind, Some(end.id()), end.ts, u64::MAX);
            rows.holes.extend(ends.iter().map(hole));
        }
        let unknown = |ts| Hole::new(HoleKind::Missed, None, ts, ts);
        rows.holes.extend(self.unknown_loss.map(unknown));
        let mut ranges = Vec::from_iter(self.deletions.iter().map(|deletion| deletion.range));
        ranges.sort_unstable();
        for range in ranges {
            match rows.tombstones.last_mut().map(|last| &mut last.range) {
                Some(last) if last.server == range.server && last.high + 1 >= range.low => {
                    last.high = last.high.max(range.high)
                }
                Some(_) | None => rows.tombstones.push(Tombstone::new(range, START)),
            }
        }
        rows
    }

    pub(super) fn rich_rows(&self) -> RichRows {
        RichRows {
            plain: self.rows(),
            late: None,
            has_been_full: self.has_been_full,
        }
    }

    pub(super) fn copy(&mut self, copies: Copies) -> history::Input {
        let id = copies.id;
        let Ok(merge) = copies.merge(&self.rich_rows());
        self.records
            .extend(merge.messages.iter().map(|message| message.record.clone()));
        self.holes.retain(|hole| !merge.filled.contains(&hole.id()));
        for (_, end) in &merge.holes {
            self.holes.push(Loss::new(
                ROOM.into(),
                NodeId(u128::from(end.id.server) << 80),
                end.id.number,
                end.ts,
            ));
        }
        history::Input::Copied(id, Some(Box::new(merge)))
    }

    /// The answer to a request. That of a catch-up has at most `batch` messages.
    pub(super) fn answer(&self, fetch: &Fetch, batch: usize) -> Fetched {
        if fetch.is_for_names() {
            let names = [ROOM]
                .into_iter()
                .filter(|name| fetch.reads(name))
                .map(|name| Ok::<_, ()>(name.into()));
            return mles_sansio::unstable::answer_names(names, fetch, Progress::End).unwrap();
        }
        let plain = self.rows();
        let Ok(mut fetched) = match self.unreadable {
            Some(stub) => history::answer(&UnreadableRows { plain, stub }, fetch, Progress::End),
            None => history::answer(&plain, fetch, Progress::End),
        };
        if fetched.messages.len() > batch && !fetch.is_refill() && !fetch.is_survey() {
            fetched.messages.truncate(batch);
            fetched.progress = Progress::More;
        }
        fetched
    }
}
