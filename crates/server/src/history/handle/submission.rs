//! A message on its way from a request's thread to the node and the history file (spec: Q3.5, Q3.17, Q3.18).
//!
//! The request's thread sleeps only once: it waits for the file, and then finds the node's answer.

use std::sync::atomic::Ordering;
use std::sync::mpsc::sync_channel;
use std::time::Duration;

use mles_sansio::access::Rights;
use mles_sansio::history::Stub;
use mles_sansio::publish::{Caller, Identity, Rejection};
use mles_sansio::unstable::Found;
use mles_sansio::{EntryId, Frame};

use super::History;
use crate::base::inbox::NodeThread;
use crate::base::request_ids::{Receipt, RequestId};

/// How long an answer waits for the history file.
pub(crate) const COMMIT_TIMEOUT: Duration = Duration::from_secs(10);

/// The same for a file, which may take a slow disk many seconds.
const FILE_TIMEOUT: Duration = Duration::from_secs(20);

/// At least what the row of a message costs besides its payload, in bytes.
const ROW_BYTES: u64 = 512;

#[derive(Clone)]
pub(crate) struct Submission {
    pub(crate) caller: Caller,
    pub(crate) frame: Frame,
    pub(crate) request_id: Option<RequestId>,
    /// Whether it is a file for the archive, which is refused if that has no room.
    pub(crate) needs_room: bool,
}

/// A message that the node has accepted, now or for an earlier request with the same id.
pub(crate) struct Outcome {
    pub(crate) receipt: Receipt,
    pub(crate) sender: Identity,
    /// Whether the message is on the disk, if the server has a history file (Q3.5).
    pub(crate) is_stored: bool,
    pub(crate) repeat: Option<Repeat>,
}

/// What the node knows of the first message for a repeated request.
#[derive(Clone, Copy)]
pub(crate) struct Repeat {
    is_restored: bool,
    is_in_window: bool,
}

/// Why nothing was published.
pub(crate) enum Refused {
    Rejected(Rejection),
    /// The request's id has come with other content before.
    OtherContent,
    NoRoom,
}

impl From<Rejection> for Refused {
    fn from(rejection: Rejection) -> Self {
        Self::Rejected(rejection)
    }
}

impl History {
    /// Waits for the node without a limit, and for the file with one.
    pub(crate) fn publish(&self, submission: &Submission) -> Result<Outcome, Refused> {
        let channel = &submission.caller.channel;
        let queue = self.file.as_ref().map(|(queue, _)| queue);
        let Some(queue) = queue.filter(|_| submission.needs_room) else {
            return self.publish_once(submission, true, None);
        };

        // Files that arrive together must not count on the same room.
        let length = submission.frame.payload.len();
        let cost = length as u64 + ROW_BYTES;
        let others = queue.arriving_files.fetch_add(cost, Ordering::Relaxed);
        let has_room = !queue.has_failed() && self.has_room(channel, length, others + cost);
        let result = self.publish_once(submission, has_room, None);
        queue.arriving_files.fetch_sub(cost, Ordering::Relaxed);

        if matches!(result, Err(Refused::NoRoom)) {
            queue.note_refused_file(cost);
        }
        result
    }

    /// Whether this server's own archive gets the messages of a channel.
    pub(crate) fn keeps(&self, channel: &str) -> bool {
        self.remote.is_none() && self.archive(channel).is_some()
    }

    fn has_room(&self, channel: &str, length: usize, cost: u64) -> bool {
        self.archive(channel).is_none_or(|(_, reader)| {
            reader.has_room(channel, length, cost, &self.retentions, &self.machine)
        })
    }

    /// `lost` is the message of an earlier request with the same id, which the server no longer has.
    fn publish_once(
        &self,
        submission: &Submission,
        has_room: bool,
        lost: Option<EntryId>,
    ) -> Result<Outcome, Refused> {
        let mut outcome = self.commit(submission.clone(), has_room, lost)?;
        let channel = &submission.caller.channel;
        let archive = self.archive(channel);
        let Some((_, reader)) = archive.filter(|_| outcome.is_stored && self.keeps(channel)) else {
            return Ok(outcome);
        };

        let id = outcome.receipt.id;
        let Some(repeat) = outcome.repeat else {
            outcome.is_stored = !reader.has_left_out(channel, id, submission.frame.payload.len()); // Q3.5
            return Ok(outcome);
        };

        let is_current = self.flush(channel);
        let (is_stored, is_lost) = match reader.find(channel, id) {
            Ok(Found::Message(message)) => {
                let stub = message.stub.unwrap_or(Stub::new(0, false));
                (!stub.is_expired, stub.is_lost)
            }
            Ok(Found::Gone { .. }) => (true, false),
            Ok(Found::Unknown) => (false, is_current),
            Err(_) => (false, false),
        };
        outcome.is_stored = is_stored;

        // The file gets an id no later than its message, so a crash can lose the message alone.
        let may_repeat = repeat.is_restored || submission.needs_room;
        if is_lost && !repeat.is_in_window && may_repeat && lost.is_none() {
            return self.publish_once(submission, has_room, Some(id));
        }
        Ok(outcome)
    }

    /// Passes the message to the node, and waits until the file has all messages of its channel.
    fn commit(
        &self,
        submission: Submission,
        has_room: bool,
        lost: Option<EntryId>,
    ) -> Result<Outcome, Refused> {
        let timeout = match submission.needs_room || submission.caller.upload.is_some() {
            true => FILE_TIMEOUT,
            false => COMMIT_TIMEOUT,
        };
        let (signal, stored) = sync_channel(1);
        let answer = self.inbox.ask(move |thread| {
            let channel = submission.caller.channel.clone();
            let outcome = accept(thread, submission, has_room, lost)?;
            if outcome.receipt.is_kept {
                thread.confirm(channel, signal);
            }
            Ok::<_, Refused>(outcome)
        });

        let wait_for_file = || self.machine.receive(&stored, timeout).is_ok();
        let mut is_stored = wait_for_file();
        let answer = answer.try_recv().or_else(|_| {
            // The node was slow, so the file has not had its time yet.
            answer
                .recv()
                .inspect(|_| is_stored = is_stored || wait_for_file())
        });
        let outcome = answer.or(Err(Rejection::ShuttingDown))??;
        Ok(Outcome {
            is_stored,
            ..outcome
        })
    }
}

/// Runs on the node's thread, so requests that overlap take turns.
fn accept(
    thread: &mut dyn NodeThread,
    submission: Submission,
    has_room: bool,
    lost: Option<EntryId>,
) -> Result<Outcome, Refused> {
    let Submission { caller, frame, .. } = submission;
    let mut fingerprint = None;
    if let Some(request_id) = submission.request_id {
        let sender = thread.identify(caller.clone(), Rights::Write)?;
        let given = *fingerprint.insert(request_id.fingerprint(&sender, &caller.channel));
        let first = thread.accepted_request(given.name);

        if let Some(first) = first.filter(|first| Some(first.receipt.id) != lost) {
            let (node, id) = (thread.node(), first.receipt.id);
            let content = first.fingerprint.content;
            if content.is_some() && content != given.content {
                return Err(Refused::OtherContent);
            }

            let repeat = Repeat {
                is_restored: first.is_restored,
                is_in_window: node
                    .history(&caller.channel)
                    .any(|record| record.id() == id),
            };
            return Ok(Outcome {
                receipt: first.receipt,
                sender,
                is_stored: false,
                repeat: Some(repeat),
            });
        }
    }

    if !has_room {
        return Err(Refused::NoRoom);
    }
    let published = thread.publish(caller, frame, fingerprint)?;
    Ok(Outcome {
        receipt: Receipt::from(&published),
        sender: published.sender,
        is_stored: false,
        repeat: None,
    })
}
