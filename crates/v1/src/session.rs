//! The session of one v1 name on the server.

use std::thread::sleep;
use std::time::{Duration, Instant};

use mles_client::blocking::{Client, TimedOut};
use mles_client::{Delivery, Envelope, Error, Event, Frame, Options};
use mles_common::client::COMMANDS;

use crate::history::{Entry, History};
use crate::names::Claim;
use crate::settings::{HINTS, Settings};

/// Messages that can be on their way to the server. The client takes so many without blocking.
pub(crate) const WINDOW: u64 = COMMANDS as u64;

const SILENT: &str = "the server does not respond";

pub(crate) struct Session {
    pub(crate) client: Client,
    pub(crate) claim: Claim,
    settings: &'static Settings,
    sent: u64,
}

impl Session {
    /// Waits until the server has let the name in. The session receives messages only if it has a `history` to fill.
    pub(crate) fn join(
        settings: &'static Settings,
        claim: Claim,
        mut history: Option<&mut History>,
    ) -> Result<Self, String> {
        let mut options = Options::new(claim.uid(), claim.channel())
            .trust(settings.trust.clone())
            .hints(HINTS)
            .retry(true)
            .receive(history.is_some())
            .max_message(settings.max_message);
        if let Some(key) = &settings.server_key {
            options = options.key(key.as_bytes());
        }
        if let Some((device, person)) = claim.device() {
            options = options.device(&device).person(person);
        }
        let client = Client::start(&settings.url, options).map_err(|error| error.to_string())?;
        let deadline = Instant::now() + settings.timeout;
        let mut failure = SILENT.to_owned();
        while let Ok(Some((event, envelope))) = client.next_with_envelope_until(deadline) {
            match event {
                Event::Received(delivery) => {
                    if let (Some(entry), Some(history)) = (entry(delivery, envelope)?, &mut history)
                    {
                        history.push(entry);
                    }
                }
                Event::CaughtUp { .. } => {
                    return Ok(Self {
                        client,
                        claim,
                        settings,
                        sent: 0,
                    });
                }
                Event::Ended { why, .. } => return Err(why),
                Event::Waiting { why } => {
                    failure = why.split("; trying again").take(1).collect();
                }
                Event::Connected | Event::Resumed { .. } => {}
            }
        }
        Err(failure)
    }

    /// Call [`wait_for_server`](Self::wait_for_server) with [`WINDOW`] first, or it can block.
    pub(crate) fn send(&mut self, message: Vec<u8>) -> Result<(), String> {
        let frame = match !self.settings.binary && str::from_utf8(&message).is_ok() {
            true => Frame::text(message),
            false => Frame::binary(message),
        };
        self.client.send(frame).map_err(|error| error.to_string())?;
        self.sent += 1;
        Ok(())
    }

    /// Waits until the server has fewer than `limit` messages left to accept. The client has no event for that.
    pub(crate) fn wait_for_server(&self, limit: u64) -> Result<(), String> {
        let deadline = Instant::now() + self.settings.timeout;
        while self.client.accepted() + limit <= self.sent {
            if Instant::now() >= deadline {
                return Err("the server accepts no messages: check that it runs".to_owned());
            }
            sleep(Duration::from_millis(5));
        }
        Ok(())
    }

    /// Leaves the channel when the server has everything. The error says that messages are lost, and why.
    pub(crate) fn leave(self, deadline: Instant) -> Result<(), String> {
        self.client.finish();
        let why = loop {
            match self.client.next_until(deadline) {
                Ok(Some(_)) => {}
                Ok(None) => break self.client.close().err().unwrap_or(Error::Ended),
                Err(TimedOut) => break Error::Unreachable(SILENT.to_owned()),
            }
        };
        match self.sent.saturating_sub(self.client.confirmed()) {
            0 => Ok(()),
            count => Err(format!(
                "may have lost {count} of the messages of {:?}: {why}",
                self.claim.uid()
            )),
        }
    }
}

/// `None` for an empty message, which v1 would take for a join.
pub(crate) fn entry(
    delivery: Delivery,
    envelope: Option<Envelope>,
) -> Result<Option<Entry>, &'static str> {
    let envelope = envelope.ok_or(
        "the server does not tell who sends a message: use one with entries, such as mles",
    )?;
    let message = match delivery.joined {
        Some(_) => Vec::new(),
        None if delivery.frame.payload.is_empty() => return Ok(None),
        None => delivery.frame.payload.to_vec(),
    };
    Ok(Some(Entry {
        uid: envelope.uid.to_string(),
        message,
        kind: delivery.frame.kind,
        time: envelope.ts,
    }))
}
