//! Reads the archive of another server: `--archive-server` (`docs/scaling.md`).
//!
//! This server checks permissions, hides deleted messages and composes pages, as it does with an archive of its own. The
//! archive server only answers the queries of [`FileReader`], to anyone who proves the peer key.

use std::ops::ControlFlow;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use bytes::Bytes;
use client::{Client, OUTAGE_MAX};
use mles_common::io::address::Address;
use mles_common::io::clock::Clock;
use mles_common::io::thread::{SERVICE, lock, spawn};
use mles_sansio::history::{Archived, Fetch, Fetched, Input, Position, Progress, Retentions};
use mles_sansio::unstable::FETCH_BYTES;
use mles_sansio::unstable::{Found, Visitor, Wanted};
use mles_sansio::{EntryId, Key};
use wire::{Answer, Query};

use super::{FileReader, Payload};
use crate::base::inbox::Inbox;
use crate::history::base::selection::{Candidate, Filter};
use crate::history::base::unavailable::Unavailable;
use crate::peers::registry::PeerRegistry;

mod client;
pub(crate) mod wire;

/// The number of threads that answer the node's requests.
const FETCHERS: usize = 2;

/// The first query of a scan is for this many messages, which is enough for a usual page.
const FIRST_SCAN: u64 = 64;

/// Limit on the messages that a search for versions examines.
const RELATED_SCAN: usize = 2000;

/// The archive server may need this long to store a message, in microseconds. An older one is missing there.
const LAG_MAX: u64 = 5_000_000;

/// Time between two requests while the archive server lags.
const RETRY_INTERVAL: Duration = Duration::from_millis(50);

#[derive(Debug)]
pub(crate) struct RemoteArchive {
    pub(crate) retentions: Arc<Retentions>,
    client: Client,
}

impl RemoteArchive {
    /// Starts the threads that answer the node's requests. They end when the returned sender is dropped.
    ///
    /// # Errors
    /// One line that says what to do.
    pub(crate) fn start(
        address: &Address,
        retentions: &Arc<Retentions>,
        key: Option<&Key>,
        peers: &Arc<PeerRegistry>,
        inbox: &Inbox,
    ) -> Result<(Arc<Self>, Sender<Fetch>), String> {
        let key = key.ok_or("--archive-server needs a peer key")?;
        let archive = Arc::new(Self {
            retentions: retentions.clone(),
            client: Client::new(address, key, peers.clone()),
        });
        let (sender, fetches) = channel();
        let fetches = Arc::new(Mutex::new(fetches));
        for _ in 0..FETCHERS {
            let (archive, fetches, inbox) = (archive.clone(), fetches.clone(), inbox.clone());
            spawn("archive", SERVICE, move || archive.serve(&fetches, &inbox))
                .map_err(|error| format!("--archive-server: can't start a thread: {error}"))?;
        }
        Ok((archive, sender))
    }

    fn serve(&self, fetches: &Mutex<Receiver<Fetch>>, inbox: &Inbox) {
        loop {
            let Ok(fetch) = lock(fetches).recv() else {
                return;
            };
            let fetched = self.answer(&fetch);
            if fetched.progress == Progress::Behind {
                std::thread::sleep(RETRY_INTERVAL);
            }
            inbox.send(Input::Fetched(Box::new(fetched)));
        }
    }

    fn answer(&self, fetch: &Fetch) -> Fetched {
        // A query can take until its timeout, so the sessions that wait for the server share one attempt.
        let has_just_timed_out = self
            .client
            .outage()
            .is_some_and(|outage| Instant::now() < outage.retry_at);
        if !has_just_timed_out {
            let fetched = self.progress(fetch).and_then(|end| self.fetch(fetch, end));
            match fetched.inspect_err(Unavailable::log) {
                Ok(fetched) => return fetched,
                Err(Unavailable::Busy) => return Fetched::unreachable(fetch.id),
                Err(Unavailable::Failed(_)) => {}
            }
        }
        match self.client.outage() {
            Some(outage) if outage.since.elapsed() < OUTAGE_MAX => Fetched::unreachable(fetch.id),
            Some(_) | None => Fetched::failed(fetch.id),
        }
    }

    /// Whether the archive has the messages that the window has lost.
    fn progress(&self, fetch: &Fetch) -> Result<Progress, Unavailable> {
        let ids = fetch
            .losses
            .iter()
            .map(|it| EntryId::new(it.origin, it.seq));
        let ids = Vec::from_iter(ids);
        let unseen = self.unseen(&fetch.channel, &ids)?;
        let lacking = fetch
            .losses
            .iter()
            .zip(ids)
            .filter(|(_, id)| unseen.contains(id));
        Ok(match lacking.map(|(loss, _)| loss.ts).min() {
            None => Progress::End,
            Some(ts) if Clock::new().now().unix.saturating_sub(ts) < LAG_MAX => Progress::Behind,
            Some(_) => Progress::Failed,
        })
    }

    fn payload(&self, channel: &str, id: EntryId) -> Result<Option<Archived>, Unavailable> {
        match self.client.ask(channel, &Query::Load(id))? {
            Answer::Found(Found::Message(it)) if it.stub.is_none() => Ok(Some(*it)),
            Answer::Found(_) => Ok(None),
            Answer::Scanned { .. } | Answer::Fetched { .. } | Answer::Unseen(_) => Err(mismatch()),
        }
    }
}

impl FileReader for RemoteArchive {
    fn scan_back(
        &self,
        channel: &str,
        mut before: Position,
        floor: u64,
        visit: Visitor<'_>,
    ) -> Result<Vec<u64>, Unavailable> {
        let mut count = FIRST_SCAN;
        loop {
            let query = Query::Scan {
                before,
                floor,
                count,
            };
            let Answer::Scanned {
                messages,
                has_more,
                holes,
            } = self.client.ask(channel, &query)?
            else {
                return Err(mismatch());
            };
            let oldest = messages.last().map(|it| Position::of(&it.record));
            let wants_more = messages.into_iter().try_for_each(&mut *visit).is_continue();
            match oldest.filter(|it| has_more && wants_more && *it < before) {
                Some(oldest) => (before, count) = (oldest, count.saturating_mul(8)),
                None => return Ok(holes),
            }
        }
    }

    fn find(&self, channel: &str, id: EntryId) -> Result<Found, Unavailable> {
        match self.client.ask(channel, &Query::Find(id))? {
            Answer::Found(found) => Ok(found),
            Answer::Scanned { .. } | Answer::Fetched { .. } | Answer::Unseen(_) => Err(mismatch()),
        }
    }

    /// The archive server has no query for this, so only its newest messages count.
    fn scan_related(
        &self,
        channel: &str,
        wanted: Wanted<'_>,
        visit: Visitor<'_>,
    ) -> Result<(), Unavailable> {
        let mut examined = 0;
        self.scan_back(channel, Position::END, 0, &mut |message| {
            if wanted.matches(&message) {
                _ = visit(message);
            }
            examined += 1;
            match examined < RELATED_SCAN {
                true => ControlFlow::Continue(()),
                false => ControlFlow::Break(()),
            }
        })
        .map(drop)
    }

    fn load(&self, channel: &str, messages: &mut [&mut Archived]) -> Result<(), Unavailable> {
        for message in messages {
            let Some(stub) = message.stub.as_mut().filter(|it| !it.is_expired) else {
                continue;
            };
            match self.payload(channel, message.record.id())? {
                Some(whole) => (message.record, message.stub) = (whole.record, None),
                None => stub.is_expired = true,
            }
        }
        Ok(())
    }

    fn open_payload(&self, channel: &str, id: EntryId) -> Result<Option<Payload>, Unavailable> {
        let message = self.payload(channel, id)?;
        Ok(message.map(|message| Payload::Bytes(message.record.entry.frame.payload)))
    }

    fn fetch(&self, fetch: &Fetch, end: Progress) -> Result<Fetched, Unavailable> {
        let query = Query::Fetch(Box::new(fetch.clone()));
        let Answer::Fetched {
            messages,
            has_more,
            has_hole,
            start,
        } = self.client.ask(&fetch.channel, &query)?
        else {
            return Err(mismatch());
        };
        let mut fetched = Fetched::new(fetch, if has_more { Progress::More } else { end });
        (fetched.messages, fetched.has_hole, fetched.start) = (messages, has_hole, start);
        if fetch.bytes < FETCH_BYTES && !fetch.is_refill() && !fetch.is_survey() {
            shorten(&mut fetched, fetch.bytes);
        }
        Ok(fetched)
    }

    fn unseen(&self, channel: &str, ids: &[EntryId]) -> Result<Vec<EntryId>, Unavailable> {
        if ids.is_empty() {
            return Ok(Vec::new());
        }
        match self.client.ask(channel, &Query::Unseen(ids.to_vec()))? {
            Answer::Unseen(ids) => Ok(ids),
            Answer::Scanned { .. } | Answer::Fetched { .. } | Answer::Found(_) => Err(mismatch()),
        }
    }

    fn select(&self, _: &Filter, _: &mut dyn FnMut(Candidate<'_>)) -> Result<(), Unavailable> {
        Err(Unavailable::Failed(
            "only the archive server can select from its archive".to_owned(),
        ))
    }
}

/// Cuts an answer to a cost of `bytes`, or to one message. The archive server always answers with a full batch.
fn shorten(fetched: &mut Fetched, bytes: u64) {
    let mut cost = 0;
    let excess = fetched.messages.iter().enumerate().position(|(index, it)| {
        cost += it.record.cost();
        index > 0 && cost > bytes
    });
    if let Some(count) = excess {
        fetched.messages.truncate(count);
        fetched.progress = Progress::More;
        // Each payload is a slice of the response, and would keep all of it in memory.
        for message in &mut fetched.messages {
            let payload = &mut message.record.entry.frame.payload;
            *payload = Bytes::copy_from_slice(payload);
        }
    }
}

fn mismatch() -> Unavailable {
    Unavailable::Failed("the archive server has answered another query".to_owned())
}

#[cfg(test)]
mod tests {
    use mles_sansio::{Entry, Frame, NodeId, Record};

    use super::*;

    #[test]
    fn an_answer_is_cut_to_a_small_batch_or_to_one_message() {
        let message = |seq| {
            let entry = Entry {
                origin: NodeId(1),
                seq,
                ts: seq,
                uid: "alice".into(),
                frame: Frame::text("x".repeat(10_000)),
            };
            Archived::from(Record::from(entry))
        };
        let all = [1, 2, 3].map(message);
        for (bytes, count, progress) in [
            (100, 1, Progress::More),
            (25_000, 2, Progress::More),
            (35_000, 3, Progress::End),
        ] {
            let mut fetched = Fetched::new(&Fetch::new("room".into()), Progress::End);
            fetched.messages = all.to_vec();
            shorten(&mut fetched, bytes);
            assert_eq!(fetched.messages, all[..count]);
            assert_eq!(fetched.progress, progress);
        }
    }
}
