//! Types of earlier versions that [`Message`](super::Message) still names. The server itself uses
//! [`Inbox::ask`](super::Inbox::ask).

use std::convert::Infallible;
use std::sync::mpsc::{Receiver, SyncSender};

use mles_sansio::Frame;
use mles_sansio::access::Rights;
use mles_sansio::publish::{Caller, Identity, Published, Rejection};

/// A question to the node, with the place for its answer.
#[derive(Debug)]
pub enum Call {
    /// Whether a caller has these rights.
    Identify(Caller, Rights, SyncSender<Result<Identity, Rejection>>),
    /// Whether it accepts a message.
    Publish(Caller, Frame, SyncSender<Result<Receipt, Rejection>>),
}

/// An accepted message. If the server has a history file, the receiver gets a signal when the message is in there.
pub type Receipt = (Published, Option<Receiver<()>>);

/// No value of this type exists.
#[derive(Debug)]
pub struct Submission {
    _never: Infallible,
}

/// No value of this type exists.
#[derive(Debug)]
pub struct Request {
    _never: Infallible,
}

/// No value of this type exists.
#[derive(Debug)]
pub struct Question {
    _never: Infallible,
}
