//! Connects the client state machine of the core with its user and its runtime.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use mles_sansio::client::{
    Advance, Client, ClientConfig, ClientEvent, ClientInput, ClientNotice, ClientOptions,
    ClientOutput, Device, End, HistoryOptions, Refusal, ServerFeatures,
};
use mles_sansio::envelope::Envelope;
use mles_sansio::history::IdRange;
use mles_sansio::{ConnId, Frame, Name, Seed};

use super::{Event, Progress};
use crate::client::dial::DialFailure;
use crate::io::clock::Clock;
use crate::io::random;
use crate::io::thread::lock;
use crate::tls::client_trust::TrustHints;

mod explainer;
#[cfg(test)]
mod tests;

use explainer::Explainer;

/// What the runtime has to do.
#[derive(Debug, PartialEq, Eq)]
pub enum Action {
    /// Open a connection, then call [`Machine::opened`] or [`Machine::failed`].
    Dial(ConnId),
    /// Write a frame. Report [`ClientEvent::Written`] when everything is written.
    Send(ConnId, Frame),
    /// Send a close frame with code 1000 after everything else, and keep reading.
    Close(ConnId),
    /// Drop the connection or cancel the dial, without a report.
    Drop(ConnId),
    /// Pass this event to the user.
    Tell(Event),
}

/// An action, or an output that [`Machine::set_history`] or [`Machine::await_stored`] enables.
#[derive(Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Output {
    /// An action, with the envelope of [`Event::Received`] if the server has entries.
    Action(Action, Option<Envelope>),
    /// See [`ClientOutput::Deleted`].
    Deleted(IdRange),
    /// See [`ClientOutput::Advanced`].
    Advanced(Advance),
    /// See [`ClientOutput::NotStored`].
    NotStored(Range<u64>),
}

/// Set by the reading side when bytes arrive.
#[derive(Clone, Debug, Default)]
pub struct ActivityFlag(Arc<AtomicBool>);

impl ActivityFlag {
    /// Bytes have arrived.
    pub fn set(&self) {
        self.0.store(true, Ordering::Relaxed);
    }

    fn take(&self) -> bool {
        self.0.swap(false, Ordering::Relaxed)
    }
}

/// The state machine with its clock.
#[derive(Debug)]
pub struct Machine {
    machine: Client,
    clock: Clock,
    receive: bool,
    progress: Progress,
    /// A message that did not fit into the queue. No further one is accepted meanwhile.
    refused: Option<Frame>,
    explainer: Explainer,
    heard: ActivityFlag,
    /// What the runtime has reported about the server of the next connection.
    features: ServerFeatures,
    /// The connection that needs a ping after all actions.
    ping: Option<ConnId>,
    outputs: VecDeque<Output>,
}

impl Machine {
    /// A client that dials at once. Without `receive`, messages are dropped.
    ///
    /// # Errors
    /// One line: a name is invalid, or there are no random numbers.
    pub fn new(config: ClientConfig, receive: bool) -> Result<Self, String> {
        let mut seed = [0; 32];
        random::fill(&mut seed).map_err(|error| error.to_string())?;
        let progress = Progress::new(&config);
        let machine = Client::new(config, &Seed(seed))
            .map_err(|violation| format!("these names can't be used: {violation}"))?;
        Ok(Self {
            machine,
            clock: Clock::new(),
            receive,
            progress,
            refused: None,
            explainer: Explainer::new(),
            heard: ActivityFlag::default(),
            features: ServerFeatures::default(),
            ping: None,
            outputs: VecDeque::new(),
        })
    }

    /// If its name is in use, the client joins as `NAME-2`, `NAME-3` and so on.
    pub fn rename_if_taken(&mut self) {
        self.change_options(|options| options.rename_if_taken = true);
    }

    /// Omits messages that are too big for the server instead of ending the client; see [`Progress::take_left_out`].
    pub fn leave_out_too_big(&mut self) {
        self.change_options(|options| options.skip_too_big = true);
    }

    /// Sends again what a server may have lost in a crash; see [`ClientOptions::resend_after_crash`].
    pub fn resend_after_crash(&mut self) {
        self.change_options(|options| options.resend_after_crash = true);
    }

    /// Asks for storage reports; see [`ClientOptions::await_stored`].
    pub fn await_stored(&mut self) {
        self.change_options(|options| options.await_stored = true);
    }

    /// Chooses the messages of the past, and asks for notices. Call it before the first connection opens.
    pub fn set_history(&mut self, options: HistoryOptions) {
        self.step(options.into());
    }

    /// Shares the name with the user's other devices. Call it before the first connection opens.
    pub fn set_device(&mut self, device: Device) {
        self.step(ClientInput::SetDevice(device));
    }

    /// See [`ClientInput::SetUid`].
    #[doc(hidden)]
    pub fn set_uid(&mut self, uid: Name) {
        self.step(ClientInput::SetUid(uid));
        *lock(&self.progress.name) = self.machine.config().uid.clone();
    }

    /// See [`Client::is_catching_up`].
    #[must_use]
    pub fn is_catching_up(&self) -> bool {
        self.machine.is_catching_up()
    }

    /// See [`Client::awaits_answer`].
    #[must_use]
    pub fn awaits_answer(&self) -> bool {
        self.machine.awaits_answer()
    }

    /// Sets how errors name the settings. Default: as in a library.
    pub fn set_hints(&mut self, hints: TrustHints) {
        self.explainer.hints = hints;
    }

    /// A handle to the progress.
    #[must_use]
    pub fn progress(&self) -> Progress {
        self.progress.clone()
    }

    /// Whether there is room for a message.
    #[must_use]
    pub fn takes_messages(&self) -> bool {
        self.refused.is_none()
    }

    /// Whether the server may not have all messages yet.
    #[must_use]
    pub fn has_unconfirmed(&self) -> bool {
        self.machine.unconfirmed() > 0 || self.refused.is_some()
    }

    /// Whether [`Event::Ended`] was reported.
    #[must_use]
    pub fn has_ended(&self) -> bool {
        self.progress.has_ended()
    }

    /// Time of the next [`ClientEvent::Timeout`], possibly in the past.
    #[must_use]
    pub fn next_timeout(&self) -> Option<Instant> {
        self.machine.next_timeout().map(|at| self.clock.at(at))
    }

    /// The next action or other output, if there is one.
    pub fn next_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// Enables the detection of dead connections. The runtime must set the flag when bytes arrive, and send the pings
    /// from [`take_ping`](Self::take_ping).
    #[must_use]
    pub fn watch_connections(&mut self) -> ActivityFlag {
        self.change_options(|options| options.keep_alive = true);
        self.heard.clone()
    }

    /// Reading is paused, because the user's queue is full.
    pub fn reading_paused(&mut self) {
        self.step(ClientInput::ReadingPaused);
    }

    /// The connection that needs a ping now. Call it after all actions.
    #[must_use]
    pub fn take_ping(&mut self) -> Option<ConnId> {
        self.ping.take()
    }

    /// The server has sent a ping.
    pub fn pinged(&mut self) {
        self.step(ClientInput::Pinged);
    }

    /// The server has answered a ping.
    pub fn ponged(&mut self, conn: ConnId) {
        self.step(ClientInput::Pong { conn });
    }

    /// A dial failed.
    pub fn failed(&mut self, conn: ConnId, failure: impl Into<DialFailure>) {
        let DialFailure { error, retry_after } = failure.into();
        let (lasting, retry_after) = (error.permanent, retry_after.unwrap_or_default());
        self.explainer.note_dial_error(error);
        self.report_activity();
        self.step(ClientInput::Failed {
            conn,
            lasting,
            retry_after,
        });
    }

    /// Reports whether the server has entries (E1.2). Call it before [`opened`](Self::opened).
    pub fn server_has_entries(&mut self, has_entries: bool) {
        self.features.has_entries = has_entries;
    }

    /// Reports the reason of the server's close frame. Call it before [`ClientEvent::Closed`].
    pub fn close_reason(&mut self, code: u16, reason: &str) {
        self.explainer.note_close_reason(code, reason);
    }

    /// A connection is open. `marks_live`: the server marks the end of a replay (J2.8).
    pub fn opened(&mut self, conn: ConnId, marks_live: bool) {
        self.features.marks_live = marks_live;
        let features = self.features;
        self.report_activity();
        self.step(ClientInput::Opened { conn, features });
    }

    /// Handles an event of the runtime.
    pub fn handle(&mut self, event: ClientEvent) {
        self.report_activity();
        self.explainer.note_event(&event);
        let closed = matches!(event, ClientEvent::Closed { .. });
        if let ClientEvent::Closed { conn, .. } = event {
            self.cancel_ping(conn);
        }
        let outputs = self.machine.step(self.clock.now(), event).collect();
        if closed && self.progress.name() != self.machine.config().uid {
            self.progress.name_was_taken.store(true, Ordering::Release);
            *lock(&self.progress.name) = self.machine.config().uid.clone();
        }
        self.follow(outputs);
    }

    fn change_options(&mut self, change: impl FnOnce(&mut ClientOptions)) {
        let mut options = self.machine.options();
        change(&mut options);
        self.step(options.into());
    }

    fn report_activity(&mut self) {
        if self.heard.take() {
            self.step(ClientInput::Heard);
        }
    }

    /// Nothing may follow a close frame, and a ping is useless on a connection that has ended.
    fn cancel_ping(&mut self, conn: ConnId) {
        self.ping.take_if(|pinged| *pinged == conn);
    }

    fn step(&mut self, input: ClientInput) {
        let outputs = self.machine.step(self.clock.now(), input).collect();
        self.follow(outputs);
    }

    /// Updates the progress and queues the actions.
    fn follow(&mut self, outputs: Vec<ClientOutput>) {
        // Before the user can see an event that depends on it.
        let accepted = self.machine.accepted();
        self.progress.confirmed.store(accepted, Ordering::Relaxed);
        self.progress
            .accepted
            .fetch_max(accepted, Ordering::Relaxed);
        *lock(&self.progress.rights) = self.machine.rights();
        self.update_storage(&outputs);
        for output in outputs {
            self.execute(output);
        }
    }

    fn update_storage(&self, outputs: &[ClientOutput]) {
        let mut storage = lock(&self.progress.storage);
        storage.awaited = self.machine.awaiting_storage();
        for output in outputs {
            if let ClientOutput::NotStored(range) = output {
                storage.not_stored += range.end - range.start;
            }
        }
    }

    fn execute(&mut self, output: ClientOutput) {
        match output {
            ClientOutput::Dial { conn } => self.queue(Action::Dial(conn)),
            ClientOutput::Send { conn, frame } => self.queue(Action::Send(conn, frame)),
            ClientOutput::Ping { conn } => self.ping = Some(conn),
            ClientOutput::Close { conn } => {
                self.cancel_ping(conn);
                self.queue(Action::Close(conn));
            }
            ClientOutput::Drop { conn } => {
                self.cancel_ping(conn);
                self.queue(Action::Drop(conn));
            }
            ClientOutput::Deliver { delivery, envelope } if self.receive => {
                let action = Action::Tell(Event::Received(delivery));
                self.outputs.push_back(Output::Action(action, envelope));
            }
            ClientOutput::Deleted(range) => self.outputs.push_back(Output::Deleted(range)),
            ClientOutput::Advanced(advance) => self.outputs.push_back(Output::Advanced(advance)),
            ClientOutput::Refused {
                frame,
                why: Refusal::Full,
            } => self.refused = Some(frame),
            ClientOutput::Skipped { number, .. } => lock(&self.progress.left_out).push(number),
            ClientOutput::NotStored(range) => self.outputs.push_back(Output::NotStored(range)),
            ClientOutput::Room => {
                if let Some(frame) = self.refused.take() {
                    self.handle(ClientEvent::Send { frame });
                }
            }
            ClientOutput::Notice(mut notice) => {
                if let ClientNotice::Ended(end) = &mut notice {
                    let messages = self.progress.storage().not_stored;
                    if *end == End::Done && messages > 0 {
                        *end = End::NotStored { messages }; // V7.3
                    }
                    self.progress.ended.store(true, Ordering::Release);
                }
                let event = self.explainer.event(notice);
                self.queue(Action::Tell(event));
            }
            ClientOutput::Deliver { .. } | ClientOutput::Refused { .. } | _ => {}
        }
    }

    fn queue(&mut self, action: Action) {
        self.outputs.push_back(Output::Action(action, None));
    }
}
