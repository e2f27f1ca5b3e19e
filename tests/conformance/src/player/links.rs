//! The events and actions of links, and of a server that dials.

use std::collections::BTreeMap;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use mles_cases::Item;
use serde_json::json;

use super::frames::message;
use super::{Player, not_open};
use crate::case::holds;
use crate::wire::{Frame, Opcode};
use crate::{Heard, Judged, Kind, Link, Stop, clock};

/// How often each end of a link sends a ping (U1.6).
const PING_INTERVAL: Duration = Duration::from_secs(5);

impl Player<'_> {
    /// The function that plays an item, if that is in this module.
    pub(super) fn for_links(&self, item: &Item) -> Option<fn(&mut Self, &Item) -> Judged> {
        Some(match &*item.verb {
            "connects" => Self::connects,
            "said" => Self::said,
            "told" => Self::told,
            "probed" => Self::probed,
            "dial" => Self::dial,
            "undialed" => Self::undialed,
            "hears" if self.links.contains_key(item.text("from")?) => Self::hears_link,
            "stays" if self.links.contains_key(&item.who) && item.flag("pings").is_none() => {
                Self::link_stays
            }
            "frame" | "closes" if self.dialer.as_ref().is_some_and(|dialer| !dialer.has_rules) => {
                Self::sends
            }
            _ => return None,
        })
    }

    fn connects(&mut self, event: &Item) -> Judged {
        let who = &event.who;
        self.forget(who);
        let link = match event.flag("nonce") {
            Some(false) => Link::new(
                self.test.open(who)?,
                Default::default(),
                self.test.peer_key()?,
                &self.test.channel,
            ),
            Some(true) | None => self.test.peer(who)?,
        };
        self.add_link(who, link);
        Ok(())
    }

    fn add_link(&mut self, who: &str, link: Link) {
        self.peers.opened(who, &link.nonces);
        self.links.insert(who.to_owned(), link);
    }

    fn link(&mut self, who: &str) -> Judged<&mut Link> {
        let link = self.links.get_mut(who).ok_or_else(|| not_open(who))?;
        link.session.connection().patience = self.patience;
        Ok(link)
    }

    fn said(&mut self, event: &Item) -> Judged {
        let text = self
            .peers
            .write(event, clock())
            .map_err(Stop::Inconclusive)?;
        let uid = self.peers.values.get(&event.who);
        let link = self.link(&event.who)?;
        // An upper end answers the joins of other channels by itself.
        link.uid = uid.as_str().unwrap_or_default().to_owned();
        if Kind::named_by(event) == Ok(Kind::Turn) {
            link.turned();
        }
        link.owes_payload = Kind::named_by(event) == Ok(Kind::Message) && !event.has_payload();
        match event.has_payload() {
            true => link
                .session
                .send_together(&[Frame::text(text), message(event).frame()]),
            false => link.say(text),
        }
    }

    fn told(&mut self, action: &Item) -> Judged {
        let pattern = self
            .peers
            .pattern(action, clock())
            .map_err(Stop::Inconclusive)?;
        let payload = action.has_payload().then(|| message(action));
        let expected = match &payload {
            Some(payload) => format!("{pattern} + {payload}"),
            None => pattern.to_string(),
        };
        let matches = |heard: &Heard| {
            let mut both = payload.iter().zip(&heard.payload);
            pattern.matches(&heard.head) && both.all(|(payload, came)| payload.equals(came))
        };
        let link = self.link(&action.who)?;
        link.mine.clone_from(&pattern.channels);
        link.hears_paths = pattern.kind == Kind::Path;
        link.hears_announcements = action.is("announcements");
        let (skipped, heard) = link.until(&expected, |heard| {
            !action.is("eventually") || matches(heard)
        })?;
        holds(
            matches(&heard),
            format!("{} receives {expected}", action.who),
            heard.to_string(),
        )?;
        for frame in skipped.iter().chain([&heard]) {
            let payload = frame.payload.as_ref().map_or(&[][..], |it| &it.payload);
            if let Some(part) = action.forbidden_in(&[frame.text.as_bytes(), payload].concat()) {
                let expected = format!("{} receives nothing with {part:?}", action.who);
                return Err(Stop::fail(expected, frame.to_string()));
            }
        }
        self.peers.received(action, heard.head, clock());
        Ok(())
    }

    /// Unlike a session, a link answers the joins of other channels meanwhile.
    fn link_stays(&mut self, action: &Item) -> Judged {
        self.link(&action.who)?
            .stays(action.millis("for").unwrap_or_default())
    }

    fn probed(&mut self, action: &Item) -> Judged {
        let path = self.peers.values.resolve(&action.members["path"]);
        let path = serde_json::from_value::<Vec<String>>(path.map_err(Stop::Inconclusive)?);
        self.test
            .has_path(&path.map_err(|error| Stop::Inconclusive(error.to_string()))?)
    }

    /// A client, which may still be joining, receives a message from a link.
    fn hears_link(&mut self, action: &Item) -> Judged {
        let (who, from) = (&*action.who, action.text("from").unwrap_or_default());
        let mut client = self.take(who)?;
        let link = self.links.get_mut(from).ok_or_else(|| not_open(from))?;
        let said = Item::new("said", json!({"said": from, "is": "message"}));
        self.test.reach(&mut client, |marker| {
            let header = self
                .peers
                .write(&said, clock())
                .map_err(Stop::Inconclusive)?;
            link.session
                .send_together(&[Frame::text(header), Frame::text(marker)])
        })?;
        self.sessions.insert(who.to_owned(), client);
        Ok(())
    }

    fn dial(&mut self, action: &Item) -> Judged {
        let (who, entry) = (&action.who, action.small("entry").unwrap_or(0_usize));
        self.forget(who);
        let dialer = self.dialer.as_mut().ok_or_else(no_lists)?;
        self.peers
            .values
            .set("address", json!(dialer.urls.get(entry)));
        let dial = while_pinging(&mut self.links, || dialer.dial_to(entry, self.patience))?;
        if action.is("full") {
            dial.no_room()?;
        } else if entry < dialer.uids.len() {
            let mut link = dialer.upgrade(dial)?;
            link.is_upper = true;
            self.add_link(who, link);
        } else {
            let (session, _) = dialer.bridge(dial)?;
            self.sessions.insert(who.clone(), session);
        }
        Ok(())
    }

    fn undialed(&mut self, action: &Item) -> Judged {
        let dialer = self.dialer.as_mut().ok_or_else(no_lists)?;
        let time = action.millis("undialed").unwrap_or_default();
        let expected = format!("no dial for {:.1} s", time.as_secs_f32());
        while_pinging(&mut self.links, || dialer.undialed(time, &expected))
    }

    /// Leaves the masking to the session: the tester is the server of a connection that was dialed.
    fn sends(&mut self, event: &Item) -> Judged {
        let frame = match event.small("code") {
            Some(code) => Frame::close(code, event.text("text").unwrap_or_default()),
            None if event.verb == "closes" => Frame::new(Opcode::CLOSE, []),
            None => message(event).frame(),
        };
        self.session(&event.who)?.send(&frame)
    }

    /// Closes all links, and waits until the server is a root again.
    pub(super) fn restore_root(&mut self) -> Judged {
        std::mem::take(&mut self.links)
            .into_values()
            .for_each(Link::leave);
        self.test.has_path(&[]).map_err(Stop::on_the_way)
    }
}

/// Pings the links during a long wait, so that the server does not close them as silent (U1.6).
/// It reads nothing from them, because a later action may expect what has arrived.
fn while_pinging<T>(links: &mut BTreeMap<String, Link>, wait: impl FnOnce() -> T) -> T {
    thread::scope(|scope| {
        let (_waiting, wait_ends) = mpsc::channel::<()>();
        scope.spawn(move || {
            while wait_ends.recv_timeout(PING_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                for link in links.values_mut().filter(|link| link.session.answers_pings) {
                    // The next action on a broken link reports the failure.
                    let _ = link.session.send(&Frame::ping(""));
                }
            }
        });
        wait()
    })
}

fn no_lists() -> Stop {
    Stop::Inconclusive("the case is wrong: without \"lists\" the server dials nobody".into())
}
