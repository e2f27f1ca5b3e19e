//! Everything that [`Client::step`](super::Client::step) asks of the runtime.

use alloc::collections::VecDeque;
use alloc::string::String;
use core::ops::Range;

use super::{Advance, ClientNotice, Delivery, Refusal};
use crate::envelope::Envelope;
use crate::history::IdRange;
use crate::types::{ConnId, Frame};

/// One thing for the runtime to do. The runtime executes outputs in order.
///
/// Later versions add variants only for features that the runtime has enabled.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ClientOutput {
    /// Open a connection: TCP, TLS, and the upgrade with the subprotocol. Report `Opened` or
    /// `Failed`.
    Dial {
        /// The id of the new connection.
        conn: ConnId,
    },
    /// Write a frame. Report `Written` when all frames are written.
    Send {
        /// The connection to write to.
        conn: ConnId,
        /// The frame to write.
        frame: Frame,
    },
    /// Send a ping after all earlier frames, and report its [`Pong`](super::ClientInput::Pong). The
    /// client emits this only with [`keep_alive`](super::ClientConfig::keep_alive).
    Ping {
        /// The connection to write to.
        conn: ConnId,
    },
    /// Send a close frame with code 1000 after everything else, continue to read, and report
    /// `Closed`.
    Close {
        /// The connection to close.
        conn: ConnId,
    },
    /// Drop the connection, or cancel the dial. The client needs no report.
    Drop {
        /// The connection to drop.
        conn: ConnId,
    },
    /// For the user: a message or an announcement has arrived.
    Deliver {
        /// The frame and its age.
        delivery: Delivery,
        /// Its sender, time and id, if the server supports entries.
        envelope: Option<Envelope>,
    },
    /// For the user: the client has not queued this message.
    Refused {
        /// The message.
        frame: Frame,
        /// The reason.
        why: Refusal,
    },
    /// For the user: a queued message is too big for the server, and the client continues without
    /// it. The client emits this only with [`skip_too_big`](super::ClientConfig::skip_too_big).
    Skipped {
        /// The message.
        frame: Frame,
        /// Its position among all queued messages, from 0.
        number: u64,
    },
    /// For the user: the server has refused a message, which has reached nobody. The client continues
    /// without it, and the [`End`](super::End) does not change. The client emits this only with
    /// [`skip_rejected`](super::ClientConfig::skip_rejected).
    Rejected {
        /// The message's position among all queued messages, from 0.
        number: u64,
        /// The server's words, which may contain control characters.
        reason: String,
    },
    /// For the user: after [`Refusal::Full`], the queue is half empty again.
    Room,
    /// For the user or a log.
    Notice(ClientNotice),
    /// For the user: the server has deleted these messages. The range may contain messages that the
    /// client never received, and may be reported again. The client emits this only with
    /// [`history`](super::ClientConfig::history).
    Deleted(IdRange),
    /// Apply this to the user's [`Position`](super::Position) when the user has taken all earlier
    /// outputs. An advance follows each delivery that has an envelope. The client emits this only
    /// with [`history`](super::ClientConfig::history).
    Advanced(Advance),
    /// For the user: the server has stored the messages at these positions among all queued
    /// messages, from 0. The client emits this only with
    /// [`await_stored`](super::ClientConfig::await_stored).
    Stored(Range<u64>),
    /// For the user: these messages were delivered, but may not be stored. Each message appears in
    /// at most one `NotStored` or [`Stored`](Self::Stored), and a skipped message in none.
    NotStored(Range<u64>),
}

/// The outputs of one step, in order. Take all of them before the next step.
#[derive(Debug)]
#[must_use = "outputs that are not executed are lost"]
pub struct ClientOutputs<'a>(pub(super) &'a mut VecDeque<ClientOutput>);

impl Iterator for ClientOutputs<'_> {
    type Item = ClientOutput;

    fn next(&mut self) -> Option<ClientOutput> {
        self.0.pop_front()
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.0.len(), Some(self.0.len()))
    }
}

impl ExactSizeIterator for ClientOutputs<'_> {}
