//! Asks the node's thread on behalf of the operator.

use std::fmt;
use std::sync::mpsc::{RecvTimeoutError, SyncSender, sync_channel};
use std::time::Duration;

use mles_sansio::{Node, Now, control};

use crate::inbox::{Inbox, Message};

/// A request of the operator, for the node's thread.
pub struct Question(pub(crate) Job);

type Inspection = Box<dyn FnOnce(&Node, Now) + Send>;

pub(crate) enum Job {
    /// Reads the node. Messages wait meanwhile, so it must be quick.
    Inspect(Inspection),
    /// Makes a step, and returns its answer.
    Step(control::Input, SyncSender<control::Output>),
}

impl fmt::Debug for Question {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Question(..)")
    }
}

/// The methods block, and an error is one sentence for the operator.
#[derive(Clone, Debug)]
pub(crate) struct NodeHandle {
    pub(crate) inbox: Inbox,
    pub(crate) patience: Duration,
}

impl NodeHandle {
    pub(crate) fn new(inbox: Inbox) -> Self {
        let patience = Duration::from_secs(30);
        Self { inbox, patience }
    }

    pub(crate) fn inspect<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Node, Now) -> T + Send + 'static,
    ) -> Result<T, String> {
        self.ask(|reply| {
            // The command may have stopped waiting.
            Job::Inspect(Box::new(move |node, now| {
                _ = reply.try_send(read(node, now))
            }))
        })
    }

    pub(super) fn step(&self, input: control::Input) -> Result<control::Output, String> {
        self.ask(|reply| Job::Step(input, reply))
    }

    fn ask<T>(&self, job: impl FnOnce(SyncSender<T>) -> Job) -> Result<T, String> {
        let (reply, answer) = sync_channel(1);
        self.inbox.send(Message::Control(Question(job(reply))));
        answer.recv_timeout(self.patience).map_err(|why| match why {
            RecvTimeoutError::Disconnected => "the server is stopping".to_owned(),
            RecvTimeoutError::Timeout => format!(
                "the server's main thread has not answered within {:?}",
                self.patience
            ),
        })
    }
}
