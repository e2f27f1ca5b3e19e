//! The methods and output types of version 0.1, which are older forms of [`Client::step`].

use alloc::collections::VecDeque;
use alloc::vec::Vec;
use core::time::Duration;

use super::{Client, ClientEvent, ClientInput, ClientNotice, ClientOutput, Delivery, Refusal};
use crate::api::{ConnId, Frame, Now};
use crate::wire::envelope::Envelope;

/// The outputs that the caller has not taken yet.
#[derive(Clone, Debug, Default)]
pub(super) struct SortedOutputs {
    actions: VecDeque<(ClientAction, Option<Envelope>)>,
    skipped: Vec<u64>,
}

impl SortedOutputs {
    fn add(&mut self, output: ClientOutput) {
        let action = match output {
            ClientOutput::Dial { conn } => ClientAction::Dial { conn },
            ClientOutput::Send { conn, frame } => ClientAction::Send { conn, frame },
            ClientOutput::Ping { .. } => unreachable!("only `step` emits pings"),
            ClientOutput::Close { conn } => ClientAction::Close { conn },
            ClientOutput::Drop { conn } => ClientAction::Drop { conn },
            ClientOutput::Deliver { delivery, envelope } => {
                let action = ClientAction::Deliver(delivery);
                return self.actions.push_back((action, envelope));
            }
            ClientOutput::Refused { frame, why } => ClientAction::Refused { frame, why },
            ClientOutput::Skipped { frame, number } => {
                self.skipped.push(number);
                let why = Refusal::TooBig;
                ClientAction::Refused { frame, why }
            }
            ClientOutput::Room => ClientAction::Room,
            ClientOutput::Notice(notice) => ClientAction::Notice(notice),
            ClientOutput::Deleted(_)
            | ClientOutput::Advanced(_)
            | ClientOutput::Stored(_)
            | ClientOutput::NotStored(_) => return,
        };
        self.actions.push_back((action, None));
    }
}

/// # Older forms of `step`
///
/// These methods keep working. Their [`ClientActions`] are incomplete: pings, envelopes and skipped
/// messages each need another call. New programs use [`step`](Self::step).
#[doc(hidden)]
impl Client {
    fn step_and_sort(&mut self, now: Now, input: ClientInput) -> ClientActions<'_> {
        self.handle_input(now.mono, input);
        while let Some(output) = self.outputs.pop_front() {
            self.sorted.add(output);
        }
        ClientActions(&mut self.sorted.actions)
    }

    /// A step with [`ClientInput::Event`].
    pub fn handle(&mut self, now: Now, event: ClientEvent) -> ClientActions<'_> {
        debug_assert!(
            self.sorted.actions.is_empty(),
            "actions of the last event were not taken"
        );
        self.step_and_sort(now, event.into())
    }

    /// A step with [`ClientInput::Pong`].
    pub fn ponged(&mut self, now: Now, conn: ConnId) -> ClientActions<'_> {
        self.step_and_sort(now, ClientInput::Pong { conn })
    }

    /// A step with [`ClientInput::Heard`].
    pub fn received(&mut self, now: Now) {
        self.handle_input(now.mono, ClientInput::Heard);
    }

    /// A step with [`ClientInput::ReadingPaused`].
    pub fn reading_paused(&mut self, now: Now) {
        self.handle_input(now.mono, ClientInput::ReadingPaused);
    }

    /// A step with [`ClientInput::Pinged`].
    pub fn pinged(&mut self, now: Now) {
        self.handle_input(now.mono, ClientInput::Pinged);
    }

    /// Reports [`marks_live`](super::ServerFeatures::marks_live). Call this before each
    /// [`ClientEvent::Opened`].
    pub fn server_marks(&mut self, marks: bool) {
        self.server_marks_replay_end = Some(marks);
    }

    /// Reports [`has_entries`](super::ServerFeatures::has_entries). Call this and
    /// [`server_marks`](Self::server_marks) before each [`ClientEvent::Opened`].
    pub fn server_has_entries(&mut self, has_entries: bool) {
        self.server_has_entries = has_entries;
    }

    /// Reports the delay of [`ClientInput::Failed`]. Call this before [`ClientEvent::Failed`].
    pub fn retry_after(&mut self, delay: Duration) {
        self.retry_after = delay;
    }

    /// Enables [`keep_alive`](super::ClientOptions::keep_alive).
    pub fn watch_connections(&mut self) {
        self.options.keep_alive = true;
    }

    /// Enables [`rename_if_taken`](super::ClientOptions::rename_if_taken), starting from the
    /// current uid.
    pub fn rename_if_taken(&mut self) {
        self.options.rename_if_taken = true;
        self.base_uid = (self.config.uid.clone(), 1);
    }

    /// Enables [`skip_too_big`](super::ClientOptions::skip_too_big).
    pub fn leave_out_too_big(&mut self) {
        self.options.skip_too_big = true;
    }

    /// Enables [`resend_after_crash`](super::ClientOptions::resend_after_crash).
    pub fn resend_after_crash(&mut self) {
        self.options.resend_after_crash = true;
    }

    /// The connection of a [`ClientOutput::Ping`] that is due. Call this after each event.
    pub fn take_ping(&mut self, now: Now) -> Option<ConnId> {
        self.start_ping(now.mono)
    }

    /// The number of each [`ClientOutput::Skipped`] since the last call. Call this after each event.
    #[must_use]
    pub fn take_left_out(&mut self) -> Vec<u64> {
        core::mem::take(&mut self.sorted.skipped)
    }
}

/// An output of [`Client::handle`]. New programs use [`ClientOutput`], which also covers the
/// optional features.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum ClientAction {
    /// Open a connection: TCP, TLS, and the upgrade with the subprotocol. Report `Opened` or
    /// `Failed`.
    Dial {
        /// Its new id.
        conn: ConnId,
    },
    /// Write a frame. Report `Written` when all frames are written.
    Send {
        /// The connection to write to.
        conn: ConnId,
        /// The frame to write.
        frame: Frame,
    },
    /// Send a close frame with code 1000 after everything else, continue to read, and report
    /// `Closed`.
    Close {
        /// The connection to close.
        conn: ConnId,
    },
    /// Drop the connection, or abandon the dial. No report is needed.
    Drop {
        /// The connection to drop.
        conn: ConnId,
    },
    /// For the user: a message or announcement arrived.
    Deliver(Delivery),
    /// For the user: a message was refused.
    Refused {
        /// The refused message.
        frame: Frame,
        /// The reason.
        why: Refusal,
    },
    /// For the user: after a refusal because of a full queue, the queue is half empty again.
    Room,
    /// For the user or a log.
    Notice(ClientNotice),
}

/// The actions of one event, in order; see [`Actions`](crate::Actions).
#[derive(Debug)]
#[must_use = "actions that are not executed are lost"]
pub struct ClientActions<'a>(&'a mut VecDeque<(ClientAction, Option<Envelope>)>);

impl ClientActions<'_> {
    /// The same actions, each [`ClientAction::Deliver`] with its envelope if the server has entries.
    pub fn with_envelopes(self) -> impl Iterator<Item = (ClientAction, Option<Envelope>)> {
        self.0.drain(..)
    }
}

impl Iterator for ClientActions<'_> {
    type Item = ClientAction;

    fn next(&mut self) -> Option<ClientAction> {
        self.0.pop_front().map(|(action, _)| action)
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.0.len(), Some(self.0.len()))
    }
}

impl ExactSizeIterator for ClientActions<'_> {}
