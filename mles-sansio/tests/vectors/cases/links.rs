//! The events and actions of links.

use mles_cases::Item;
use mles_cases::links::Kind;
use mles_sansio::{Frame, Role};
use serde_json::{Value, json};

use super::{Checked, Play, announces, message};
use crate::vectors::player::{NONCES, Output};

impl Play<'_> {
    /// None if the item is not about a link.
    pub(super) fn on_link(&mut self, item: &Item) -> Option<Checked> {
        Some(match &*item.verb {
            "connects" => {
                self.connect(&item.who, item.flag("nonce").unwrap_or(true));
                Ok(())
            }
            "said" => self.said(item),
            "told" => self.told(item),
            "probed" => self.probed(item),
            _ => return None,
        })
    }

    fn connect(&mut self, who: &str, has_nonces: bool) {
        let role = if has_nonces {
            Role::Peer(NONCES)
        } else {
            Role::Accepted
        };
        self.open_as(who, "", role);
        self.client(who).is_link = true;
        let nonces = [NONCES.dialer, NONCES.acceptor].map(|nonce| format!("{nonce:032x}"));
        self.links.opened(who, &nonces);
    }

    pub(super) fn said(&mut self, event: &Item) -> Checked {
        let text = self.links.write(event, self.player.world.now.unix)?;
        self.say(&event.who, &text);
        if event.has_payload() {
            self.player.frame(&event.who, message(event));
        }
        Ok(())
    }

    fn told(&mut self, action: &Item) -> Checked {
        let who = &*action.who;
        let pattern = self.links.pattern(action, self.player.world.now.unix)?;
        loop {
            let head: Value = serde_json::from_slice(&self.next_frame(who)?.payload).unwrap();
            let (kind, channel) = (
                Kind::of(&head),
                head["channel"].as_str().unwrap_or_default(),
            );
            let payload = (kind == Kind::Message)
                .then(|| self.next_frame(who))
                .transpose()?;
            let is_skipped = match kind {
                Kind::Handshake | Kind::Turn => false,
                Kind::Path => pattern.kind != Kind::Path,
                Kind::Join | Kind::Done | Kind::Leave | Kind::Message => {
                    !pattern.channels.contains(&channel.into())
                }
            };
            let is_announcement = payload.as_ref().is_some_and(|it| announces(it, channel));
            if is_skipped || is_announcement && !action.is("announcements") {
                continue;
            }
            let bytes = payload.as_ref().map_or(&[][..], |it| &it.payload);
            if let Some(part) = action.forbidden_in(&[head.to_string().as_bytes(), bytes].concat())
            {
                return Err(format!("{who} receives {part:?} in {head} {payload:?}"));
            }
            if pattern.matches(&head) && (!action.has_payload() || payload == Some(message(action)))
            {
                self.links
                    .received(action, head, self.player.world.now.unix);
                return Ok(());
            }
            if !action.is("eventually") {
                return Err(format!("{who} receives {head} {payload:?}, not {pattern}"));
            }
        }
    }

    pub(super) fn next_frame(&mut self, who: &str) -> Checked<Frame> {
        loop {
            match self.next(who)? {
                Output::Frame(frame) => return Ok(frame),
                Output::Ping | Output::Dial => {}
                Output::Close(why) => return Err(format!("{who} is closed: {why:?}")),
            }
        }
    }

    fn probed(&mut self, action: &Item) -> Checked {
        let (who, path) = (&action.who, &action.members["path"]);
        let handshake = |verb: &str, with: Value| {
            Item::new(verb, json!({verb: who, "is": "handshake", "with": with}))
        };
        self.connect(who, true);
        self.said(&handshake("said", json!({"probe": true})))?;
        self.told(&handshake("told", json!({"path": path})))
    }
}
