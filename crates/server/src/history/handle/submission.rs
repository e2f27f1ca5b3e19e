//! A message on its way from a request's thread to the node and the history file (spec: Q3.5).
//!
//! The request's thread sleeps only once: it waits for the file, and then finds the node's answer.

use std::sync::mpsc::sync_channel;
use std::time::Duration;

use mles_sansio::Frame;
use mles_sansio::publish::{Caller, Published, Rejection};

use super::History;

/// How long an answer waits for the history file.
pub(crate) const COMMIT_TIMEOUT: Duration = Duration::from_secs(10);

/// The same for an upload, which may take a slow disk many seconds.
const UPLOAD_TIMEOUT: Duration = Duration::from_secs(20);

/// A message that the node has accepted.
pub(crate) struct Outcome {
    pub(crate) published: Published,
    /// Whether the message is on the disk, if the server has a history file (Q3.5).
    pub(crate) is_stored: bool,
}

impl History {
    /// Waits for the node without a limit, and for the file with one. Returns `None` if the node has ended.
    pub(crate) fn publish(
        &self,
        caller: Caller,
        frame: Frame,
    ) -> Option<Result<Outcome, Rejection>> {
        let (channel, length) = (caller.channel.clone(), frame.payload.len());
        let timeout = caller
            .upload
            .as_ref()
            .map_or(COMMIT_TIMEOUT, |_| UPLOAD_TIMEOUT);
        let (signal, stored) = sync_channel(1);
        let answer = self.inbox.ask(|thread| {
            let channel = caller.channel.clone();
            let published = thread.publish(caller, frame)?;
            if published.is_kept {
                thread.confirm(channel, signal);
            }
            Ok(published)
        });
        let wait_for_file = || self.machine.receive(&stored, timeout).is_ok();
        let mut is_stored = wait_for_file();
        let answer = answer.try_recv().or_else(|_| {
            // The node was slow, so the file has not had its time yet.
            answer
                .recv()
                .inspect(|_| is_stored = is_stored || wait_for_file())
        });
        if is_stored
            && let Ok(Ok(published)) = &answer
            && let Some((_, reader)) = self.archive(&channel)
        {
            is_stored = !reader.has_left_out(&channel, published.id, length); // Q3.5
        }
        Some(answer.ok()?.map(|published| Outcome {
            published,
            is_stored,
        }))
    }
}
