//! Runs the core's client, and turns its outputs for the user into updates. It performs no I/O.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::time::Instant;

use mles_common::chat::Names;
use mles_common::dial::DialFailure;
use mles_common::io::clock::Clock;
use mles_common::io::random;
use mles_common::io::thread::lock;
use mles_sansio::access::Denial;
use mles_sansio::client::{
    Client, ClientInput, ClientNotice, ClientOutput, Delivery, End, Refusal,
};
use mles_sansio::{ConnId, Seed};

use crate::age::AgeTracker;
use crate::inbox::Report;
use crate::private::Sealer;
use crate::progress::Progress;
use crate::{Envelope, Error, Frame, Options, Update};
use explainer::Explainer;

mod explainer;
#[cfg(test)]
mod tests;

pub(crate) struct Machine {
    pub(crate) client: Client,
    pub(crate) progress: Arc<Mutex<Progress>>,
    /// The outputs for the socket, except pings.
    pub(crate) for_socket: VecDeque<ClientOutput>,
    /// Whether the connection needs a ping after those outputs.
    pub(crate) needs_ping: bool,
    pub(crate) for_user: Vec<Report>,
    /// Whether the end was reported.
    pub(crate) has_ended: bool,
    clock: Clock,
    /// A message that did not fit into the queue. No further one is accepted meanwhile.
    refused: Option<Frame>,
    explainer: Explainer,
    ages: AgeTracker,
    /// The members that have joined, for messages without a sender.
    names: Names,
    /// If the channel is private. All messages pass it, in both directions.
    sealer: Option<Sealer>,
    receives: bool,
    reports_deletions: bool,
    has_reported_rate: bool,
    max_message: usize,
}

impl Machine {
    /// A client that dials at once.
    pub(crate) fn new(options: &Options, sealer: Option<Sealer>) -> Result<Self, Error> {
        let mut seed = [0; 32];
        random::fill(&mut seed).map_err(|error| Error::System(error.to_string()))?;
        let client = Client::new(options.client_config()?, &Seed(seed)).map_err(|violation| {
            Error::Invalid(format!("these names can't be used: {violation}"))
        })?;
        let progress = Progress {
            name: client.config().uid.clone(),
            ..Progress::default()
        };

        Ok(Self {
            client,
            progress: Arc::new(Mutex::new(progress)),
            for_socket: VecDeque::new(),
            needs_ping: false,
            for_user: Vec::new(),
            has_ended: false,
            clock: Clock::new(),
            refused: None,
            explainer: Explainer::new(options.hints, options.config.key.is_some()),
            ages: AgeTracker::new(options.history.position.is_some()),
            names: Names::default(),
            sealer,
            receives: !options.history.send_only,
            reports_deletions: options.deletions,
            has_reported_rate: false,
            max_message: options.max_message,
        })
    }

    /// Whether there is room for a message.
    pub(crate) fn takes_messages(&self) -> bool {
        self.refused.is_none()
    }

    /// Whether the server may not have all messages yet.
    pub(crate) fn has_unconfirmed(&self) -> bool {
        self.client.unconfirmed() > 0 || self.refused.is_some()
    }

    /// Time of the next [`ClientInput::Timeout`], possibly in the past.
    pub(crate) fn next_timeout(&self) -> Option<Instant> {
        self.client.next_timeout().map(|at| self.clock.at(at))
    }

    /// Handles a request of the user.
    pub(crate) fn request(&mut self, mut request: ClientInput) {
        if let (Some(sealer), ClientInput::Send { frame }) = (&mut self.sealer, &mut request) {
            *frame = sealer.seal(frame);
        }
        self.step(request);
    }

    pub(crate) fn dial_failed(&mut self, conn: ConnId, failure: impl Into<DialFailure>) {
        let DialFailure { error, retry_after } = failure.into();
        let lasting = error.permanent;
        self.explainer.note_dial_error(error);
        self.step(ClientInput::Failed {
            conn,
            lasting,
            retry_after,
        });
    }

    /// Takes the server's close frame. Call it before [`ClientInput::Closed`].
    pub(crate) fn note_close_frame(&mut self, code: u16, reason: &str) {
        let is_shown = self.sealer.is_none() || Denial::is_known_reason(reason); // D4.1
        self.explainer
            .note_close_reason(code, if is_shown { reason } else { "" });
    }

    pub(crate) fn step(&mut self, input: ClientInput) {
        self.explainer.note_input(&input);
        let is_closed = matches!(input, ClientInput::Closed { .. });
        self.needs_ping &= !is_closed;
        let now = self.clock.now();
        let outputs = Vec::from_iter(self.client.step(now, input));
        if !self.has_reported_rate && self.client.is_slowed(now.mono) {
            self.has_reported_rate = true;
            self.tell(Update::Slowed);
        }

        // Before the user can see an update that depends on the progress.
        self.update_progress(&outputs, is_closed);
        for output in outputs {
            self.execute(output);
        }
    }

    fn update_progress(&self, outputs: &[ClientOutput], is_closed: bool) {
        let (client, mut progress) = (&self.client, lock(&self.progress));
        progress.confirmed = client.accepted();
        progress.accepted = progress.accepted.max(progress.confirmed);
        progress.awaiting_storage = client.awaiting_storage();
        progress.rights = client.rights();
        if progress.name != client.config().uid {
            progress.name_was_taken |= is_closed;
            progress.name = client.config().uid.clone();
        }
        for output in outputs {
            if let ClientOutput::NotStored(range) = output {
                progress.not_stored += range.end - range.start;
            } else if let ClientOutput::Skipped { number, .. } = output {
                progress.left_out.push(*number);
            } else if let ClientOutput::Rejected { .. } = output {
                progress.rejected += 1;
            }
        }
    }

    fn execute(&mut self, output: ClientOutput) {
        match output {
            ClientOutput::Dial { .. } | ClientOutput::Send { .. } => {
                self.for_socket.push_back(output)
            }
            // Nothing may follow a close frame.
            ClientOutput::Close { .. } | ClientOutput::Drop { .. } => {
                self.needs_ping = false;
                self.for_socket.push_back(output);
            }
            ClientOutput::Ping { .. } => self.needs_ping = true,
            ClientOutput::Deliver { delivery, envelope } if self.receives => {
                self.deliver(delivery, envelope)
            }
            ClientOutput::Deleted(range) if self.reports_deletions => {
                self.tell(Update::Deleted(range))
            }
            ClientOutput::NotStored(range) => self.tell(Update::NotStored(range)),
            ClientOutput::Rejected { number, reason } => {
                let shown = if self.sealer.is_none() { &*reason } else { "" }; // D4.1
                let reason = self.explainer.note_rejection(shown);
                self.tell(Update::Refused {
                    index: number,
                    reason,
                });
            }
            ClientOutput::Advanced(advance) => self.for_user.push(Report::Advanced(advance)),
            ClientOutput::Notice(notice) => self.notify(notice),
            ClientOutput::Refused {
                frame,
                why: Refusal::Full,
            } => self.refused = Some(frame),
            ClientOutput::Room => {
                if let Some(frame) = self.refused.take() {
                    self.step(ClientInput::Send { frame });
                }
            }
            ClientOutput::Deliver { .. }
            | ClientOutput::Deleted(_)
            | ClientOutput::Refused { .. }
            | ClientOutput::Skipped { .. }
            | ClientOutput::Stored(_)
            | _ => {}
        }
    }

    fn deliver(&mut self, delivery: Delivery, envelope: Option<Envelope>) {
        // The socket has allowed more, for the envelope, and has truncated the rest.
        if delivery.frame.payload.len() > self.max_message {
            return;
        }
        let opened = match &mut self.sealer {
            Some(sealer) => sealer.open(&delivery, envelope, &mut self.for_user),
            None => Some((delivery, envelope)),
        };
        if let Some((delivery, envelope)) = opened {
            let age = self.ages.age(delivery.age, envelope.as_ref());
            let update = Update::received(delivery, envelope, age, &mut self.names);
            self.tell(update);
        }
    }

    fn notify(&mut self, mut notice: ClientNotice) {
        if let ClientNotice::Ended(end) = &mut notice {
            let messages = lock(&self.progress).not_stored;
            if *end == End::Done && messages > 0 {
                *end = End::NotStored { messages }; // V7.3
            }
            self.has_ended = true;
        }
        let event = self.explainer.event(notice);
        self.ages.observe(&event);
        self.tell(Update::Status(event));
    }

    fn tell(&mut self, update: Update) {
        self.for_user.push(Report::Update(update));
    }
}
