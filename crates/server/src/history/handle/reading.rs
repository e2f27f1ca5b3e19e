//! Gives a request its view of a channel, and deletes for it (spec: V6).

use std::time::Duration;

use mles_sansio::access::Rights;
use mles_sansio::history::{self, Archived, DeleteRefusal, Position, Retention};
use mles_sansio::publish::{Caller, Rejection};
use mles_sansio::unstable::{
    Coverage, Found, OtherVersions, Page, PageRequest, Queries, View, Visitor, Wanted,
};
use mles_sansio::{EntryId, Name, Output, Record};

use super::submission::COMMIT_TIMEOUT;
use super::{Commit, History};
use crate::history::base::unavailable::Unavailable;
use crate::history::readers::{FileReader, Payload};

/// Time between two questions to the archive server whether it has stored a deletion.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A caller with the permission to read, and what it sees.
pub(crate) struct Reading<'a> {
    history: &'a History,
    pub(crate) caller: Caller,
    pub(crate) view: View<ChannelReader<'a>>,
}

/// One channel of the archive.
pub(crate) struct ChannelReader<'a> {
    pub(crate) reader: &'a dyn FileReader,
    channel: Name,
}

impl Queries for ChannelReader<'_> {
    type Error = Unavailable;

    fn scan_back(
        &self,
        before: Position,
        floor: u64,
        visit: Visitor<'_>,
    ) -> Result<Vec<u64>, Unavailable> {
        self.reader.scan_back(&self.channel, before, floor, visit)
    }

    fn find(&self, id: EntryId) -> Result<Found, Unavailable> {
        self.reader.find(&self.channel, id)
    }

    fn scan_related(&self, wanted: Wanted<'_>, visit: Visitor<'_>) -> Result<(), Unavailable> {
        self.reader.scan_related(&self.channel, wanted, visit)
    }

    fn unseen(&self, ids: &[EntryId]) -> Result<Vec<EntryId>, Unavailable> {
        self.reader.unseen(&self.channel, ids)
    }
}

/// Why a request gets no messages.
#[derive(Debug)]
pub(crate) enum ReadError {
    Rejected(Rejection),
    Unavailable(Unavailable),
}

/// The parameters of a request for `/messages` that select its replay.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Replay<'a> {
    pub(crate) since: &'a [EntryId],
    pub(crate) last: Option<u64>,
    pub(crate) start: Option<u64>,
    pub(crate) stubs: Option<u64>,
}

impl History {
    /// Checks the caller's permission to read.
    pub(crate) fn reading(&self, mut caller: Caller) -> Result<Reading<'_>, Rejection> {
        caller.user = None; // A reader takes no name.
        let (reader, channel) = (caller.clone(), caller.channel.clone());
        let answer = self.ask(move |thread| {
            let identity = thread.identify(reader.clone(), Rights::Read)?;
            thread.count_use(Ok(&identity));
            thread.node().window(thread.now(), &reader)
        });
        let window = answer.ok_or(Rejection::ShuttingDown)??;
        let archive = self.archive(&channel);
        let awaits_commit = archive.is_some() && self.remote.is_none() && !self.flush(&channel);
        let coverage = match archive {
            Some(_) if self.remote.is_some() => Coverage::Remote,
            Some((keep, _)) if !awaits_commit && keep.keeps_older() => Coverage::Complete,
            Some(_) | None => Coverage::Behind,
        };
        let archive = archive.map(|(_, reader)| ChannelReader { reader, channel });
        Ok(Reading {
            history: self,
            caller,
            view: View {
                window,
                archive,
                coverage,
            },
        })
    }

    /// The header fields that let a reader of `/messages` reach the archive (V6.3), and whether its replay follows a
    /// gap that the node does not know of.
    pub(crate) fn replay_fields(
        &self,
        caller: &Caller,
        replay: Replay<'_>,
    ) -> Result<(String, bool), ReadError> {
        let Replay {
            since,
            last,
            mut start,
            stubs,
        } = replay;
        let keep = self.archive(&caller.channel).map(|(keep, _)| keep);
        let (is_kept, date, mut has_gap) = (keep.is_some(), start, false);
        if keep.is_some_and(Retention::keeps_older) && !since.is_empty() {
            let reading = self.reading(caller.clone()).map_err(ReadError::Rejected)?;
            let place = reading.view.resume_after(since);
            let place = place.map_err(ReadError::Unavailable)?;
            if place.start > start {
                (start, has_gap) = (place.start, place.has_gap);
            }
        }
        let last = last
            .filter(|_| is_kept && since.is_empty())
            .map(|last| last.min((1 << 53) - 1));
        let numbers = [
            ("last", last),
            ("start", start),
            ("date", date),
            ("stubs", stubs),
        ]
        .into_iter();
        let numbers = numbers.filter_map(|(name, number)| Some(format!(r#""{name}":{}"#, number?)));
        let notices =
            (is_kept || start.is_some() || !since.is_empty()).then(|| r#""notices":"""#.to_owned());
        Ok((Vec::from_iter(numbers.chain(notices)).join(","), has_gap))
    }
}

impl Reading<'_> {
    /// Selects a page with at most `limit` bytes of payloads.
    pub(crate) fn page(&self, request: PageRequest<'_>, limit: u64) -> Result<Page, Unavailable> {
        self.view.page_within(request, limit)
    }

    /// Loads the payloads that the archive stores apart.
    pub(crate) fn load(
        &self,
        messages: &mut [&mut Archived],
        stubs: Option<u64>,
    ) -> Result<(), Unavailable> {
        let apart = messages
            .iter_mut()
            .filter(|message| message.lacks_payload(stubs));
        let mut apart = Vec::from_iter(apart.map(|message| &mut **message));
        match &self.view.archive {
            Some(archive) if !apart.is_empty() => archive.reader.load(&archive.channel, &mut apart),
            Some(_) | None => Ok(()),
        }
    }

    /// The message of a stub with its payload, unless that has expired.
    pub(crate) fn whole(&self, message: &Archived) -> Result<Option<Record>, Unavailable> {
        let mut whole = message.clone();
        if let Some(archive) = &self.view.archive
            && whole.stub.is_some_and(|stub| !stub.is_expired)
        {
            archive.reader.load(&archive.channel, &mut [&mut whole])?;
        }
        Ok(whole.stub.is_none().then_some(whole.record))
    }

    /// Whether the archive is that of another server.
    pub(crate) fn is_remote(&self) -> bool {
        self.history.remote.is_some()
    }

    /// The file in which this server's archive has the payload of a message.
    pub(crate) fn stored_file(&self, id: EntryId) -> Option<std::fs::File> {
        let archive = self.view.archive.as_ref().filter(|_| !self.is_remote())?;
        match archive.reader.open_payload(&archive.channel, id).ok()?? {
            Payload::File(file) => Some(file),
            Payload::Bytes(_) => None,
        }
    }

    /// Deletes a message, and its other versions as far as the caller may (V11.2). `named` is `None` if the message
    /// is deleted already. Returns whether the deletion is stored.
    pub(crate) fn delete(
        &self,
        id: EntryId,
        named: Option<Record>,
        others: OtherVersions,
        token: Option<String>,
    ) -> Result<bool, DeleteRefusal> {
        let caller = self.caller.clone();
        let answer = self.history.ask(move |thread| {
            let earlier = thread.node().deletion_of(&caller.channel, id).cloned();
            let mut last = id;
            let mut delete = |message: Record| {
                let id = message.id();
                let input = history::Input::Delete {
                    caller: caller.clone(),
                    message: Box::new(message),
                    token: token.clone(),
                };
                match thread.step(input.into()) {
                    Some(Output::History(history::Output::Answer(result))) => {
                        result.map(|()| last = id)
                    }
                    _ => Err(STOPPING),
                }
            };

            // The named message goes last, so that a repeated request still finds the others.
            match others {
                OtherVersions::Original(original) => match delete(original) {
                    Err(DeleteRefusal::NotAuthor) => named.map_or(Ok(()), delete)?,
                    result => result?,
                },
                OtherVersions::Later(mut others) => {
                    others
                        .retain(|other| earlier.as_ref().is_none_or(|it| it.may_be_by(&other.uid)));
                    for other in others {
                        match delete(other) {
                            Err(DeleteRefusal::NotAuthor) => {}
                            result => result?,
                        }
                    }
                    named.map_or(Ok(()), delete)?;
                }
            }
            Ok((last, thread.commit()))
        });
        let (last, commit) = answer.ok_or(STOPPING)??;
        Ok(self.is_stored(last, commit))
    }

    fn is_stored(&self, deleted: EntryId, commit: Commit) -> bool {
        match (commit, &self.view.archive) {
            (Some(commit), _) => self
                .history
                .machine
                .receive(&commit, COMMIT_TIMEOUT)
                .is_ok(),
            // Without a history file, the archive is on another server, and only that server can store the deletion.
            (None, Some(archive)) => self.becomes_gone(archive, deleted),
            (None, None) => true,
        }
    }

    fn becomes_gone(&self, archive: &ChannelReader<'_>, id: EntryId) -> bool {
        let deadline = self.history.machine.now() + COMMIT_TIMEOUT;
        loop {
            match archive.find(id) {
                Ok(Found::Gone { .. }) => return true,
                Ok(Found::Message(_) | Found::Unknown) if self.history.machine.now() < deadline => {
                    self.history.machine.sleep(POLL_INTERVAL)
                }
                Ok(Found::Message(_) | Found::Unknown) | Err(_) => return false,
            }
        }
    }
}

const STOPPING: DeleteRefusal = DeleteRefusal::Rejected(Rejection::ShuttingDown);
