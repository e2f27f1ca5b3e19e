//! The session of one v1 name on the server.

use std::thread::sleep;
use std::time::{Duration, Instant};

use mles_client::blocking::{Client, TimedOut};
use mles_client::internal::REQUESTS;
use mles_client::{Error, Event, Frame, Kind, Options, Update};

use crate::history::{Entry, History};
use crate::names::Claim;
use crate::settings::{HINTS, Settings};

/// Messages that can be on their way to the server. The client takes so many without blocking.
pub(crate) const WINDOW: u64 = REQUESTS as u64;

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
        while let Ok(Some(update)) = client.next_update_until(deadline) {
            let Update::Status(event) = update else {
                if let (Some(entry), Some(history)) = (entry(update)?, &mut history) {
                    history.push(entry);
                }
                continue;
            };
            match event {
                Event::CaughtUp { .. } => {
                    return Ok(Self {
                        client,
                        claim,
                        settings,
                        sent: 0,
                    });
                }
                Event::Ended { why, .. } => return Err(why.to_string()),
                Event::Waiting { why } => failure = why.cause.to_string(),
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
            match self.client.next_update_until(deadline) {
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

/// The entry for a message or an announcement. `None` for an empty message, which v1 would take for a join.
pub(crate) fn entry(update: Update) -> Result<Option<Entry>, &'static str> {
    let (envelope, kind, payload) = match update {
        Update::Message(message) => (
            message.envelope,
            message.frame.kind,
            Some(message.frame.payload),
        ),
        Update::Joined(join) => (join.envelope, Kind::Text, None),
        Update::Status(_) | Update::Deleted(_) | Update::NotStored(_) | _ => return Ok(None),
    };
    let envelope = envelope.ok_or(
        "the server does not tell who sends a message: use one with entries, such as mles",
    )?;
    let is_empty = payload.as_ref().is_some_and(|payload| payload.is_empty());
    Ok((!is_empty).then(|| Entry {
        uid: envelope.uid.to_string(),
        message: payload.unwrap_or_default().to_vec(),
        kind,
        time: envelope.ts,
    }))
}
