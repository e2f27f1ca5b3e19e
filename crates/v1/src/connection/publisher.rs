//! From v1 to the server, under each name of a connection.
//!
//! The session of the first name receives for all names. Further names are *guests*, whose sessions only send.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use mles_client::Event;

use super::Connection;
use crate::Gateway;
use crate::history::Entry;
use crate::names::IN_USE;
use crate::session::{Session, WINDOW};

/// Guests of one connection. One more replaces the name that was silent for the longest time.
const GUESTS_MAX: usize = 64;

/// Time after a refusal of a guest, in which the server is not asked again.
const BACKOFF: Duration = Duration::from_secs(10);

pub(super) struct Publisher<'a> {
    connection: &'a Connection,
    own: Session,
    /// The one that has sent last is at the back.
    guests: VecDeque<Session>,
    /// Guests that were refused, and when. Newest first.
    refused: VecDeque<(String, Instant)>,
}

impl<'a> Publisher<'a> {
    pub(super) fn new(connection: &'a Connection, own: Session) -> Self {
        Self {
            connection,
            own,
            guests: VecDeque::new(),
            refused: VecDeque::new(),
        }
    }

    /// Publishes entries in their order. Each name has a session of its own, so that takes waiting.
    pub(super) fn restore(&mut self, entries: Vec<Entry>) -> Result<(), String> {
        for entry in entries {
            if let Some(session) = self.publish(&entry.uid, entry.message)? {
                session.wait_for_server(1)?;
            }
        }
        Ok(())
    }

    /// Returns the session that has taken the message. The failure of a guest does not end the connection.
    pub(super) fn publish(
        &mut self,
        uid: &str,
        message: Vec<u8>,
    ) -> Result<Option<&Session>, String> {
        if uid == self.own.claim.uid() {
            send(self.connection, &mut self.own, message)?;
            return Ok(Some(&self.own));
        }
        self.refused.retain(|(_, at)| at.elapsed() < BACKOFF);
        let published = match self.refused.iter().any(|(name, _)| name == uid) {
            true => Err("the name was refused a moment ago".to_owned()),
            false => self.publish_for_guest(uid, message).inspect_err(|_| {
                self.refused.push_front((uid.to_owned(), Instant::now()));
                self.refused.truncate(GUESTS_MAX);
            }),
        };
        if let Err(why) = &published {
            self.connection.log_dropped(uid, why);
        }
        Ok(self.guests.back().filter(|_| published.is_ok()))
    }

    fn publish_for_guest(&mut self, uid: &str, message: Vec<u8>) -> Result<(), String> {
        let known = self.guests.iter().position(|it| it.claim.uid() == uid);
        let mut guest = match known.and_then(|at| self.guests.remove(at)) {
            Some(guest) => guest,
            None => self.join_guest(uid)?,
        };
        // Nobody else takes its events, and a client with too many of them stops.
        while let Some(update) = guest.client.ready() {
            if let Some(Event::Ended { why, .. }) = update.status() {
                return Err(why.to_string());
            }
        }
        if !message.is_empty() {
            self.connection.state.expect_echo(uid, &message);
        }
        send(self.connection, &mut guest, message)?;
        self.guests.push_back(guest);
        Ok(())
    }

    fn join_guest(&mut self, uid: &str) -> Result<Session, String> {
        let Gateway { settings, names } = self.connection.gateway;
        if self.guests.len() == GUESTS_MAX
            && let Some(Err(loss)) = (self.guests.pop_front())
                .map(|oldest| oldest.leave(Instant::now() + settings.timeout))
        {
            self.connection.log("warning", loss);
        }
        let claim = names.claim(uid, self.own.claim.channel(), None)?;
        if !claim.wait_for_turn(Duration::from_secs(1)) {
            return Err(IN_USE.to_owned());
        }
        self.connection.state.expect_echo(uid, &[]);
        Session::join(settings, claim, None)
    }

    /// The first name leaves last: the next connection of a v1 server waits for it.
    pub(super) fn leave(self) {
        let deadline = Instant::now() + self.connection.gateway.settings.timeout;
        let mut sessions = self.guests;
        sessions.push_back(self.own);
        sessions.iter().for_each(|it| it.client.finish());
        for session in sessions {
            if let Err(loss) = session.leave(deadline) {
                self.connection.log("warning", loss);
            }
        }
    }
}

/// While the server is away, the connection stays open: a v1 server of version 1.1.6 never connects a second time.
fn send(connection: &Connection, session: &mut Session, message: Vec<u8>) -> Result<(), String> {
    if message.is_empty() {
        return Ok(());
    }
    match session.wait_for_server(WINDOW) {
        Ok(()) => session.send(message),
        Err(why) if connection.state.is_closed() => Err(why),
        Err(why) => {
            connection.log_dropped(session.claim.uid(), &why);
            Ok(())
        }
    }
}
