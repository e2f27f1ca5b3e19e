//! What a caller may read of a channel: the window, and the archive if the channel is kept (spec: V6).

use mles_connection::http::Refusal;
use mles_sansio::EntryId;
use mles_sansio::access::Rights;
use mles_sansio::history::{Archived, Window};
use mles_sansio::publish::Caller;

use super::{Channels, refused, rejected};
use crate::history::shared::{FileReader, Found, History, Position, Unavailable};
use crate::web::message::{Request, Response};

pub(super) struct Reading<'a> {
    pub(super) history: &'a History,
    pub(super) caller: Caller,
    window: Window,
    /// The ids that were asked for, each with the time of its message if that is deleted.
    deleted: Vec<(EntryId, Option<u64>)>,
    pub(super) archive: Option<&'a dyn FileReader>,
    /// Whether the archive has every message of the window that a client may get.
    is_archive_enough: bool,
}

impl Channels {
    /// Checks the caller's permission to read. [`Reading::find`] knows the deletions of `ids`.
    pub(super) fn reading(
        &self,
        request: &Request<'_, '_>,
        mut caller: Caller,
        ids: &[EntryId],
    ) -> Result<Reading<'_>, Response> {
        let history = self.history.as_ref();
        let history =
            history.ok_or_else(|| Response::text(501, "This server has no such address."))?;
        caller.user = None; // A reader takes no name.
        let (reader, asked) = (caller.clone(), ids.to_vec());
        let answer = history.ask(move |thread| {
            let (node, now) = (thread.node(), thread.now());
            thread.count_use(node.identify(now, &reader, Rights::Read).as_ref());
            let deleted = |id| Some(node.deletion_of(&reader.channel, id)?.newest);
            Ok((
                node.window(now, &reader)?,
                Vec::from_iter(asked.into_iter().map(deleted)),
            ))
        });
        let answer = answer.ok_or_else(|| refused(Refusal::ShuttingDown))?;
        let (window, deleted) = answer.map_err(|it| rejected(request.client, &it))?;
        let archive = history.archive(&caller.channel);
        let is_local = archive.is_some() && history.remote.is_none();
        let is_current = is_local && history.flush(&caller.channel);
        Ok(Reading {
            history,
            caller,
            window,
            deleted: ids.iter().copied().zip(deleted).collect(),
            archive: archive.map(|(_, reader)| reader),
            is_archive_enough: is_current && archive.is_some_and(|(keep, _)| keep.keeps_older()),
        })
    }

    /// The header fields that let a reader of `/messages` reach the archive (V6.3).
    pub(super) fn replay_fields(
        &self,
        request: &Request<'_, '_>,
        caller: &Caller,
        (last, mut start, stubs): (Option<u64>, Option<u64>, Option<u64>),
        since: &[EntryId],
    ) -> Result<String, Response> {
        let is_kept = self
            .history
            .as_ref()
            .is_some_and(|it| it.archive(&caller.channel).is_some());
        // An unknown id selects the window.
        let mut last = last.filter(|_| is_kept && since.is_empty());
        if is_kept && !since.is_empty() {
            let reading = self.reading(request, caller.clone(), since)?;
            for id in since {
                start = start.max(match reading.find(*id)? {
                    Found::Message(message) => Some(message.record.ts),
                    Found::Gone { ts } => Some(ts),
                    Found::Unknown => None,
                });
            }
        }
        last = last.map(|last| last.min((1 << 53) - 1));
        let numbers = [("last", last), ("start", start), ("stubs", stubs)];
        let numbers = numbers
            .into_iter()
            .filter_map(|(name, it)| Some(format!(r#""{name}":{}"#, it?)));
        let notices = is_kept.then(|| r#""notices":"""#.to_owned());
        Ok(numbers.chain(notices).collect::<Vec<_>>().join(","))
    }
}

impl Reading<'_> {
    /// A hidden message is unknown, even if it is gone (V4.5).
    pub(super) fn find(&self, id: EntryId) -> Result<Found, Response> {
        let deleted = self.deleted.iter().find(|(it, _)| *it == id);
        let in_window = self.window.messages.iter().find(|it| it.id() == id);
        let found = match (deleted.and_then(|(_, ts)| *ts), in_window, self.archive) {
            (Some(ts), ..) => Found::Gone { ts },
            (None, Some(record), _) => Found::Message(Box::new(record.clone().into())),
            (None, None, Some(it)) => it.find(&self.caller.channel, id).map_err(unavailable)?,
            (None, None, None) => Found::Unknown,
        };
        let ts = match &found {
            Found::Message(message) => message.record.ts,
            Found::Gone { ts } => *ts,
            Found::Unknown => return Ok(found),
        };
        Ok(match ts {
            _ if ts < self.window.from => Found::Unknown,
            _ if ts < self.window.expired_before => Found::Gone { ts },
            _ => found,
        })
    }

    /// Whether the node has deleted one of the ids that were asked for.
    pub(super) fn is_deleted(&self, id: EntryId) -> bool {
        self.deleted
            .iter()
            .any(|(it, ts)| *it == id && ts.is_some())
    }

    /// The archive keeps a deleted message until the writer has stored the deletion.
    fn was_deleted(&self, id: EntryId) -> bool {
        let ranges = &self.window.deleted;
        let later = ranges.partition_point(|it| (it.server, it.low) <= (id.server, id.number));
        ranges[..later]
            .last()
            .is_some_and(|range| range.contains(id))
    }

    /// Passes the readable messages before a position to `visit`, newest first, until it returns false. Returns the
    /// times of the holes among the readable messages.
    pub(super) fn scan_back(
        &self,
        before: Position,
        mut visit: impl FnMut(Archived) -> bool,
    ) -> Result<Vec<u64>, Response> {
        let floor = self.window.from.max(self.window.expired_before);
        let in_window = self.window.messages.iter().rev();
        let in_window = in_window.filter(|it| !self.is_archive_enough && Position::of(it) < before);
        let mut in_window = in_window.peekable();
        let mut goes_on = true;
        // This comes first, because the archive may grow meanwhile.
        let unarchived = self.unarchived_losses().map_err(unavailable)?;
        let mut holes: Vec<u64> = match self.archive {
            None => self.window.losses.iter().map(|loss| loss.ts).collect(),
            Some(archive) => {
                let mut merge = |message: Archived| {
                    let (position, mut is_in_both) = (Position::of(&message.record), false);
                    while goes_on
                        && let Some(it) = in_window.next_if(|it| Position::of(it) >= position)
                    {
                        is_in_both = Position::of(it) == position;
                        goes_on = visit(it.clone().into());
                    }
                    goes_on =
                        goes_on && (is_in_both || self.was_deleted(position.id) || visit(message));
                    goes_on
                };
                let holes = archive.scan_back(&self.caller.channel, (before, floor), &mut merge);
                holes.map_err(unavailable)?
            }
        };
        while goes_on && let Some(record) = in_window.next() {
            goes_on = visit(record.clone().into());
        }
        holes.extend(unarchived);
        holes.retain(|ts| *ts >= floor);
        Ok(holes)
    }

    /// The times of the window's losses that may not be in the archive yet.
    fn unarchived_losses(&self) -> Result<Vec<u64>, Unavailable> {
        let Some(archive) = self.archive.filter(|_| !self.is_archive_enough) else {
            return Ok(Vec::new());
        };
        let losses = self.window.losses.iter();
        let mut losses = Vec::from_iter(losses.map(|it| (EntryId::new(it.origin, it.seq), it.ts)));
        if self.history.remote.is_some() {
            let ids = Vec::from_iter(losses.iter().map(|(id, _)| *id));
            let unseen = archive.unseen(&self.caller.channel, &ids)?;
            losses.retain(|(id, _)| unseen.contains(id));
        }
        Ok(losses.into_iter().map(|(_, ts)| ts).collect())
    }
}

pub(super) fn unavailable(why: Unavailable) -> Response {
    why.log();
    Response::text(
        503,
        "The server can't read its archive now: try again later.",
    )
    .with("Retry-After", "5")
}
