//! The side of the node's thread.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, SyncSender};
use std::time::{Duration, Instant};

use mles_common::io::thread::lock;
use mles_sansio::history::{Commit, Deletion, Fetch, Fetched, Input, Loss, Retentions};
use mles_sansio::silence::WATCHES_MAX;
use mles_sansio::unstable::Copies;
use mles_sansio::{Config, Name, NodeId, Record, silence};

use crate::Node;
use crate::base::inbox::Inbox;
use crate::base::request_ids::{AcceptedRequest, RequestIds};
use crate::history::base::changes::Stored;
use crate::history::base::location::write_mark;
use crate::history::base::node_setup::start_time;
use crate::history::base::platform::Machine;
use crate::history::handle::History;
use crate::history::queue::waiter::{CopyReport, Report, Waiter};
use crate::history::queue::{Batch, Queue};
use crate::history::readers::FileReader;
use crate::history::readers::remote::RemoteArchive;

pub(crate) mod start;
#[cfg(feature = "history")]
pub(crate) mod storage;

/// Passes the history of a node to the thread that writes it.
#[derive(Debug, Default)]
pub struct Recorder {
    /// `None` without `--history-file`.
    pub(crate) writer: Option<WriterHandle>,
    /// With `--archive-server`: the archive, and the queue of its readers.
    remote: Option<(Arc<RemoteArchive>, Sender<Fetch>)>,
    /// Gets the answer to a fetch if there is no archive to read.
    inbox: Inbox,
    machine: Machine,
    /// The log mentions no further hole before this time.
    quiet_until: Option<Instant>,
    pub(crate) requests: RequestIds,
    /// Present while the batch may contain a message without the id of its request.
    held_fetches: Option<Vec<Fetch>>,
}

#[derive(Debug)]
pub(crate) struct WriterHandle {
    pub(crate) queue: Arc<Queue>,
    pub(crate) reader: Arc<dyn FileReader>,
    pub(crate) fetches: Sender<Fetch>,
    /// What the node has emitted in this iteration of its loop.
    pub(crate) batch: Batch,
    pub(crate) node_id: NodeId,
    pub(crate) retentions: Arc<Retentions>,
    /// The file that marks the history as incomplete.
    pub(crate) mark: PathBuf,
    pub(crate) no_warning_before: Option<Instant>,
    /// The node's settings, which decide what the history admits.
    pub(crate) config: Config,
}

impl WriterHandle {
    /// Returns since when the oldest entry waits.
    fn put(&mut self) -> Option<Instant> {
        self.queue.put(&mut self.batch, self.node_id)
    }
}

impl Drop for WriterHandle {
    /// Ends the writer, which unlocks the file, even if the server fails to start.
    fn drop(&mut self) {
        self.queue.close();
    }
}

impl Recorder {
    #[cfg(feature = "history")]
    pub(crate) fn with(writer: WriterHandle) -> Self {
        Self {
            inbox: writer.queue.inbox.clone(),
            machine: writer.queue.machine.clone(),
            writer: Some(writer),
            ..Self::default()
        }
    }

    /// The handle for other threads. `inbox` is that of the node.
    pub(crate) fn share(&self, inbox: &Inbox) -> History {
        let writer = self.writer.as_ref();
        let remote = self.remote.as_ref().map(|(archive, _)| archive.clone());
        let retentions = remote.as_ref().map(|it| &it.retentions);
        let retentions = retentions.or(writer.map(|it| &it.retentions));
        History {
            inbox: inbox.clone(),
            retentions: retentions.cloned().unwrap_or_default(),
            remote,
            machine: self.machine.clone(),
            file: writer.map(|it| (it.queue.clone(), it.reader.clone())),
        }
    }

    /// Takes an entry that the node has emitted with [`Output::Store`](mles_sansio::Output::Store).
    /// An entry that the window does not admit reaches only the archive (M3.4, M3.8).
    pub(crate) fn store(&mut self, channel: Name, record: Record, who: Option<Name>) {
        let Some(writer) = &mut self.writer else {
            return;
        };
        let stored = Stored {
            channel,
            record,
            who,
        };
        if writer.retentions.kept(&stored.channel).is_some() && !stored.is_announcement() {
            writer.batch.kept.push(stored.clone());
        }
        if writer
            .config
            .history_admits(&stored.channel, &stored.record)
        {
            writer.batch.new.push(stored);
        } else if writer.config.history_limit > 0 && !stored.is_announcement() {
            let Stored {
                channel, record, ..
            } = stored;
            writer
                .batch
                .changes
                .add_loss(channel, record.origin, (record.seq, record.ts));
        }
    }

    /// Whether the archive gets the messages of a channel.
    pub(crate) fn keeps(&self, channel: &str) -> bool {
        let writer = self.writer.as_ref();
        writer.is_some_and(|writer| writer.retentions.kept(channel).is_some())
    }

    /// Marks the history file as one whose messages were stored behind keys.
    pub(crate) fn close_file(&mut self) {
        tracing::warn!(
            "the main server requires keys, but this replica has none: it admits no clients, and will not start again \
             without --keys"
        );
        if let Some(writer) = &mut self.writer {
            writer.batch.changes.closes_file = true;
        }
    }

    pub(crate) fn delete(&mut self, deletion: Deletion, is_local: bool) {
        self.requests.forget_contents(&deletion);
        if let Some(writer) = &mut self.writer {
            let changes = &mut writer.batch.changes;
            if !is_local {
                changes
                    .deleted_by_peers
                    .push((deletion.channel.clone(), deletion.range));
            }
            changes.deletions.push(deletion);
        }
    }

    /// Stores the state of a silence alarm, in the same transaction as its message.
    pub(crate) fn record_watch(&mut self, output: silence::Output) {
        let (channel, state) = match output {
            silence::Output::Watching(watch) => (watch.channel.clone(), Some(watch)),
            silence::Output::Forgotten(channel) => (channel, None),
            silence::Output::TooMany | _ => return warn_of_limit(),
        };
        if let Some(writer) = &mut self.writer {
            writer.batch.changes.watches.insert(channel, state);
        }
    }

    /// Messages of another server will never arrive. `was_followed`: this server had the channel at their time.
    pub(crate) fn record_hole(&mut self, loss: Loss, was_followed: bool) {
        let now = self.machine.now();
        if was_followed && self.quiet_until.is_none_or(|until| until <= now) {
            self.quiet_until = Some(now + HOLE_INTERVAL);
            tracing::warn!(
                "messages are missing: another server could not supply all messages of a channel, usually because the \
                 link was down for longer than its history lasts; a higher --limit on that server bridges longer outages"
            );
        }
        tracing::debug!("messages are missing in {:?}", loss.channel);
        if let Some(writer) = self
            .writer
            .as_mut()
            .filter(|it| it.config.history_limit > 0)
        {
            let changes = &mut writer.batch.changes;
            changes.add_loss(loss.channel.clone(), loss.origin, (loss.seq, loss.ts));
            if !loss.channel.is_empty() && writer.retentions.kept(&loss.channel).is_some() {
                changes.holes.push(loss);
            }
        }
    }

    /// Remembers the id of a request. Call it before the batch with its message reaches the writer.
    pub(crate) fn record_request(&mut self, node: &Node, request: AcceptedRequest) {
        let removed = self.requests.add(node, request.clone());
        let Some(writer) = &mut self.writer else {
            return;
        };

        let changes = &mut writer.batch.changes;
        for old in removed {
            changes.set_request((old.channel, old.receipt.id), None);
        }
        changes.set_request((request.channel.clone(), request.receipt.id), Some(request));
    }

    /// Keeps the batch from the writer until [`release_fetches`](Self::release_fetches).
    pub(crate) fn hold_fetches(&mut self) {
        self.held_fetches = Some(Vec::new());
    }

    pub(crate) fn release_fetches(&mut self) {
        for fetch in self.held_fetches.take().unwrap_or_default() {
            self.fetch(fetch);
        }
    }

    /// Passes a request of the node to the threads that read the archive.
    pub(crate) fn fetch(&mut self, fetch: Fetch) {
        if let Some(held) = &mut self.held_fetches {
            return held.push(fetch);
        }
        let failed = Fetched::failed(fetch.id);
        let is_sent = match (&self.remote, &mut self.writer) {
            (Some((_, fetches)), _) => fetches.send(fetch).is_ok(),
            (None, Some(writer)) => {
                writer.put();
                writer.fetches.send(fetch).is_ok()
            }
            (None, None) => false,
        };
        if !is_sent {
            self.inbox.send(Input::Fetched(Box::new(failed)));
        }
    }

    /// Asks for all changes so far to be written at once; `None` without a file. The receiver gets a signal when they
    /// are on the disk, and is disconnected if the file can't take them now.
    pub(crate) fn commit(&mut self) -> Option<Receiver<()>> {
        let writer = self.writer.as_mut()?;
        writer.put();
        Some(writer.queue.save())
    }

    /// Like [`commit`](Self::commit), but all publishers of this iteration share a transaction. Without a file,
    /// `stored` gets its signal at once.
    pub(crate) fn confirm(&mut self, channel: Name, stored: SyncSender<()>) {
        match &mut self.writer {
            Some(writer) => writer
                .batch
                .publishers
                .push((channel, Waiter::Publisher(stored))),
            None => _ = stored.try_send(()),
        }
    }

    /// Answers the node when the archive has committed a sender's messages, or has failed.
    pub(crate) fn report(&mut self, commit: Commit) {
        let channel = commit.channel.clone();
        let report = Report {
            commit,
            inbox: self.inbox.clone(),
            last_stored: None,
        };
        if let Some(writer) = &mut self.writer {
            let waiter = (channel, Waiter::Session(report));
            writer.batch.publishers.push(waiter);
        }
    }

    /// Queues a peer's copies behind the messages of their channel.
    pub(crate) fn copy(&mut self, copies: Box<Copies>) {
        let report = CopyReport {
            id: copies.id,
            inbox: self.inbox.clone(),
            stored: None,
        };
        if let Some(writer) = &mut self.writer {
            writer
                .batch
                .publishers
                .push((copies.channel.clone(), Waiter::Repair(copies, report)));
        }
    }

    /// Passes the new entries to the writer. Call it at the end of each iteration of the node's loop.
    pub(crate) fn flush(&mut self, node: &Node) {
        // It ends early if the file must not be used.
        self.writer.take_if(|writer| writer.queue.has_ended());
        let Some(writer) = &mut self.writer else {
            return;
        };
        if !writer.batch.is_empty() {
            writer.node_id = node.uid();
            let oldest = writer.put();
            writer.queue.thin(node);
            if is_late(self.machine.now(), oldest, &mut writer.no_warning_before) {
                tracing::warn!(
                    "--history-file: the disk is slow: messages wait for more than 5 s, and a crash would lose them"
                );
            }
        }
    }

    /// Answers [`Message::ListHistory`](crate::Message::ListHistory).
    pub(crate) fn list(&mut self, node: &Node) {
        // Otherwise the writer would get a new entry again after the list.
        self.flush(node);
        if let Some(writer) = &self.writer {
            writer.queue.list(node);
        }
    }

    /// Makes the writer complete and close the file, without waiting for it. Call it when the node has handled
    /// `Event::Shutdown`: the node accepts no more messages, and the file must not wait for slow clients.
    pub(crate) fn close(&mut self, node: &Node) {
        if let Some(writer) = &mut self.writer {
            *lock(&writer.queue.last_stamps) = node.internals().stamps();
            writer.put();
            writer.queue.close();
        }
    }

    /// Waits until everything is in the file, or until `deadline`: the disk may be slow. Call it when the node's loop
    /// has ended, and the inbox is closed.
    pub(crate) fn finish(mut self, node: &Node, deadline: Instant) {
        self.list(node);
        let Some(writer) = self.writer else {
            return;
        };
        writer.queue.close();
        while !writer.queue.has_ended() && self.machine.now() < deadline {
            self.machine.sleep(FINISH_POLL_INTERVAL);
            // It may want a last list.
            writer.queue.list(node);
        }
        if !writer.queue.is_stored() && !writer.retentions.keeps_nothing() {
            tracing::warn!(
                "--keep: the archive lacks the latest messages, because the disk has failed or is too slow"
            );
        }
        if writer.queue.has_unsaved() {
            let counter = node.counter(start_time(&self.machine));
            mark_incomplete(writer.mark.clone(), counter, &self.machine);
        }
    }
}

/// Makes the next start record a hole. A disk that hangs must not keep the server from ending.
fn mark_incomplete(mark: PathBuf, counter: u64, machine: &Machine) {
    let (done, created) = std::sync::mpsc::channel();
    let _ = machine.in_background(Box::new(move || _ = done.send(write_mark(&mark, counter))));
    let _ = machine.receive(&created, MARK_TIMEOUT);
}

/// Whether to warn that a message waits since `oldest`: once an hour.
fn is_late(now: Instant, oldest: Option<Instant>, no_warning_before: &mut Option<Instant>) -> bool {
    let is_late = oldest.is_some_and(|at| now > at + DELAY_MAX);
    let warns = is_late && no_warning_before.is_none_or(|at| at < now);
    if warns {
        *no_warning_before = Some(now + Duration::from_secs(60 * 60));
    }
    warns
}

/// Messages wait for about a second at most if the disk is fast enough.
const DELAY_MAX: Duration = Duration::from_secs(5);

const MARK_TIMEOUT: Duration = Duration::from_millis(200);

/// Least time between two warnings about missing messages.
const HOLE_INTERVAL: Duration = Duration::from_secs(60);

const FINISH_POLL_INTERVAL: Duration = Duration::from_millis(1);

fn warn_of_limit() {
    tracing::warn!(
        "--expect: the server already watches {WATCHES_MAX} channels, so further channels get no alarm; use a longer \
         prefix, or exempt channels with PATTERN=off"
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_disk_is_reported_once() {
        let (now, mut no_warning_before) = (Instant::now(), None);
        for (oldest, warns) in [
            (None, false),
            (Some(now), false),
            (now.checked_sub(2 * DELAY_MAX), true),
            (now.checked_sub(2 * DELAY_MAX), false),
        ] {
            assert_eq!(
                is_late(Instant::now(), oldest, &mut no_warning_before),
                warns
            );
        }
    }
}
