//! Everything that a runtime can pass to [`Node::step`](crate::Node::step).

use crate::access::{Rights, Rules};
use crate::api::Event;
use crate::publish::Caller;
use crate::types::{Frame, Name, Record};
use crate::{Arc, control, history, push, silence};

/// One thing that the node has to know. A runtime without optional features needs only
/// [`Event`](Self::Event).
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Input {
    /// Something has happened to a connection or a dial, a deadline has passed, or the server stops.
    Event(Event),
    /// A message that an earlier run has emitted with [`Output::Store`](crate::Output::Store).
    /// Restore messages in the order in which they were stored.
    ///
    /// Restore them before the first connection, or use [`Node::restore`](crate::Node::restore).
    /// Current members do not receive a restored message. Later members do, and so do peers that
    /// lack it.
    Restore {
        /// The message's channel.
        channel: Name,
        /// The message.
        record: Record,
    },
    /// Admit clients by these rules from now on, instead of [`Config::key`](crate::Config::key). The
    /// node closes the sessions that the rules do not allow (A6.1).
    SetRules(Arc<Rules>),
    /// Check the permissions of a client without a session. The answer is
    /// [`Output::Identified`](crate::Output::Identified).
    Identify {
        /// The client.
        caller: Caller,
        /// The permissions that it needs on its channel.
        needs: Rights,
    },
    /// Publish a message for a client without a session. All members receive the message, and the
    /// caller does not become a member (Q3.2). The answer is
    /// [`Output::Published`](crate::Output::Published).
    Publish {
        /// The client.
        caller: Caller,
        /// The message.
        frame: Frame,
    },
    /// Enable notifications, or report the answer of a push service.
    Push(push::Input),
    /// Delete messages, or report what the archive has read.
    History(history::Input),
    /// Block clients, or publish a message of the server itself.
    Control(control::Input),
    /// End the watch of a channel.
    Silence(silence::Input),
}

impl From<silence::Input> for Input {
    fn from(input: silence::Input) -> Self {
        Self::Silence(input)
    }
}

impl From<control::Input> for Input {
    fn from(input: control::Input) -> Self {
        Self::Control(input)
    }
}

impl From<history::Input> for Input {
    fn from(input: history::Input) -> Self {
        Self::History(input)
    }
}

impl From<Event> for Input {
    fn from(event: Event) -> Self {
        Self::Event(event)
    }
}

impl From<push::Input> for Input {
    fn from(input: push::Input) -> Self {
        Self::Push(input)
    }
}
