//! Asks the node's thread on behalf of the operator.

use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Duration;

use mles_sansio::{Node, Now, Output, control};

use crate::base::inbox::Inbox;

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
        self.wait(&self.inbox.ask(|thread| read(thread.node(), thread.now())))
    }

    pub(crate) fn step(&self, input: control::Input) -> Result<control::Output, String> {
        match self.wait(&self.inbox.ask(|thread| thread.step(input.into())))? {
            Some(Output::Control(answer)) => Ok(answer),
            Some(_) | None => Err("the server has not answered".to_owned()),
        }
    }

    fn wait<T>(&self, answer: &Receiver<T>) -> Result<T, String> {
        answer.recv_timeout(self.patience).map_err(|why| match why {
            RecvTimeoutError::Disconnected => "the server is stopping".to_owned(),
            RecvTimeoutError::Timeout => format!(
                "the server's main thread has not answered within {:?}",
                self.patience
            ),
        })
    }
}
