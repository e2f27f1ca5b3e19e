//! A message on its way from a request's thread to the node and the history file (spec: Q3.5).
//!
//! The request's thread sleeps only once: it waits for the file, and then finds the node's answer.

use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::Duration;

use mles_sansio::Frame;
use mles_sansio::publish::{Caller, Published, Rejection};

use super::publishing::Outcome;

/// A message for the node, with the places for the results.
#[derive(Debug)]
pub struct Submission {
    pub(crate) caller: Caller,
    pub(crate) frame: Frame,
    /// Gets the node's answer first.
    pub(crate) reply: SyncSender<Result<Published, Rejection>>,
    /// Gets a signal when the message is stored. It is dropped if the message will not be stored.
    pub(crate) stored: SyncSender<()>,
}

/// The request's end of a [`Submission`].
pub(super) struct Pending {
    answer: Receiver<Result<Published, Rejection>>,
    stored: Receiver<()>,
}

impl Submission {
    pub(super) fn new(caller: Caller, frame: Frame) -> (Self, Pending) {
        let (reply, answer) = sync_channel(1);
        let (signal, stored) = sync_channel(1);
        let submission = Self {
            caller,
            frame,
            reply,
            stored: signal,
        };
        (submission, Pending { answer, stored })
    }
}

impl Pending {
    /// Waits for the node without a limit, and up to `timeout` for the file. Returns `None` if the
    /// node has ended.
    pub(super) fn wait(self, timeout: Duration) -> Option<Result<Outcome, Rejection>> {
        let wait_for_file = || self.stored.recv_timeout(timeout).is_ok();
        let mut is_stored = wait_for_file();
        let answer = self.answer.try_recv().or_else(|_| {
            // The node was slow, so the file has not had its time yet.
            self.answer.recv().inspect(|_| is_stored = wait_for_file())
        });
        Some(answer.ok()?.map(|published| Outcome {
            published,
            is_stored,
        }))
    }
}

#[cfg(test)]
mod tests {
    use mles_sansio::{Config, Input, Instant, Now, Output, Seed};

    use super::*;
    use crate::Node;

    /// Longer than any test may take.
    const HOUR: Duration = Duration::from_secs(3600);

    fn submission() -> (Submission, Pending) {
        Submission::new(Caller::new("room".into()), Frame::text("hello"))
    }

    /// Lets a node answer. Returns the sender of the file's signal.
    fn accept(it: Submission) -> SyncSender<()> {
        let mut node = Node::new(Config::default(), &Seed([0; 32]));
        let (mono, caller, frame) = (Instant::default(), it.caller, it.frame);
        for output in node.step(Now { mono, unix: 1 }, Input::Publish { caller, frame }) {
            if let Output::Published(answer) = output {
                it.reply.send(answer).unwrap();
            }
        }
        it.stored
    }

    fn is_stored(pending: Pending, timeout: Duration) -> bool {
        pending.wait(timeout).unwrap().unwrap().is_stored
    }

    #[test]
    fn a_message_is_stored_only_after_the_signal() {
        let (it, pending) = submission();
        accept(it).send(()).unwrap();
        assert!(is_stored(pending, HOUR));

        let (it, pending) = submission();
        let _writer_that_hangs = accept(it);
        assert!(!is_stored(pending, Duration::ZERO));
    }

    #[test]
    fn a_failed_file_ends_the_wait_at_once() {
        let (it, pending) = submission();
        drop(accept(it));
        assert!(!is_stored(pending, HOUR));
    }

    #[test]
    fn a_node_that_has_ended_gives_no_answer() {
        let (it, pending) = submission();
        drop(it);
        assert!(pending.wait(HOUR).is_none());
    }
}
