//! Plays the cases of `spec/vectors/cases` on a node, without a network.

mod links;

use std::collections::{BTreeMap, VecDeque};

use mles_cases::envelopes::{self, Awaited, Came, Envelopes};
use mles_cases::links::Links;
use mles_cases::{FILES, Item, Server, Step};
use mles_sansio::{Config, Ending, Event, Frame, Instant, Key, Kind, Role};
use serde_json::{Value, json};

use super::player::{OWN, Output, Player, open_peering};
use super::same;
use crate::common::START;

/// The verbs that reach the core. The others are about WebSocket, HTTP or dialing.
const EVENTS: &str =
    "members join opened set frame ping pong closes leave lost passes connects said told";
const ACTIONS: &str =
    "send envelope quiet hears accepted ping silent stays close refused said told probed";

type Checked<T = ()> = Result<T, String>;

#[derive(Default)]
struct Client {
    channel: String,
    hears_announcements: bool,
    is_mute: bool,
    is_link: bool,
    has_sent_header: bool,
    /// What a runtime leaves unread between the header and `Output::Resume`.
    unread: VecDeque<Event>,
    inbox: VecDeque<Output>,
}

struct Play<'a> {
    server: &'a Server,
    player: Player,
    clients: BTreeMap<String, Client>,
    links: Links,
    envelopes: Envelopes,
    markers: u32,
    started: Instant,
    /// Until when the actions of the step may come.
    deadline: Instant,
}

impl Play<'_> {
    fn step(&mut self, step: &Step) -> Checked {
        let (now, after) = (self.player.world.now.mono, step.options.millis("after"));
        if step.options.is("start") {
            self.started = now;
        }
        self.deadline = now + after.or(step.options.millis("within")).unwrap_or_default();
        step.events.iter().try_for_each(|event| self.event(event))?;
        if let Some(every) = step.options.millis("repeat") {
            while self.player.world.now.mono + every < self.deadline {
                self.player.wait(every);
                same("early actions", &self.player.outputs.len(), &0)?;
                step.events.iter().try_for_each(|event| self.event(event))?;
            }
        }
        step.expect
            .iter()
            .try_for_each(|action| self.expect(action))?;
        let took = self.player.world.now.mono.since(self.started);
        if step
            .options
            .millis("earliest")
            .is_some_and(|earliest| took < earliest)
        {
            return Err(format!("the node acts after {took:?} already"));
        }
        after.map_or(Ok(()), |after| same("time", &took, &after))
    }

    fn event(&mut self, event: &Item) -> Checked {
        if let Some(result) = self.on_link(event) {
            return result;
        }
        let (who, server) = (&*event.who, self.server);
        let channel = event.text("channel").unwrap_or(&server.channel);
        match &*event.verb {
            "members" => return self.members(&event.texts("members"), channel),
            "passes" => {
                self.player.wait(event.millis("passes").unwrap());
                return Ok(());
            }
            "join" => {
                let header = server.header(event.text("uid").unwrap_or(who), channel);
                let header = envelopes::extended(&header, event, &mut self.links.values)?;
                self.join(who, &header, channel);
            }
            "opened" => self.open(who, channel),
            "lost" => self.lose(who),
            "set" => {}
            verb => {
                let (conn, frame) = (self.player.conn(who), message(event));
                let how = Ending::CloseFrame(event.small("code").unwrap_or(1000));
                self.client(who).unread.push_back(match verb {
                    "frame" => Event::Frame { conn, frame },
                    "ping" => Event::Heard { conn },
                    "pong" => Event::Pong { conn },
                    _ => Event::Closed { conn, how },
                });
            }
        }
        let client = self.client(who);
        client.is_mute = !event.flag("answers").unwrap_or(!client.is_mute);
        client.hears_announcements = event
            .flag("announcements")
            .unwrap_or(client.hears_announcements);
        self.settle();
        Ok(())
    }

    fn expect(&mut self, action: &Item) -> Checked {
        if let Some(result) = self.on_link(action) {
            return result;
        }
        let who = &*action.who;
        match &*action.verb {
            "send" => check_skipped(action, &self.until(who, &message(action))?),
            "envelope" => self.envelope(action),
            "quiet" | "hears" => {
                check_skipped(action, &self.fence(action.text("from").unwrap(), who)?)
            }
            "accepted" => {
                self.fence(who, action.text("by").unwrap())?;
                self.lose(who);
                Ok(())
            }
            "ping" => {
                while !matches!(self.next(who)?, Output::Ping) {}
                Ok(())
            }
            "silent" | "stays" => {
                self.player.wait(action.millis("for").unwrap());
                let outputs: Vec<_> = std::iter::from_fn(|| self.next(who).ok()).collect();
                check_skipped(action, &outputs)
            }
            _ => loop {
                let output = self.next(who)?;
                if let Output::Close(why) = output {
                    same(
                        "in the reason",
                        &action.forbidden_in(why.reason().as_bytes()),
                        &None,
                    )?;
                    return action
                        .small("code")
                        .map_or(Ok(()), |code| same("code", &why.code(), &code));
                } else if action.is("next") {
                    return Err(format!("{who} receives {output:?} before the close frame"));
                }
            },
        }
    }

    fn envelope(&mut self, action: &Item) -> Checked {
        let (who, awaited) = (&*action.who, Awaited::new(action, &mut self.links.values)?);
        loop {
            let frame = self.next_frame(who)?;
            let came = Came {
                is_text: frame.kind == Kind::Text,
                bytes: &frame.payload,
                channel: &self.clients[who].channel,
                hears_announcements: self.clients[who].hears_announcements,
            };
            let taken = self.envelopes.take(&awaited, came, &mut self.links.values);
            if taken.map_err(|what| format!("{who} expects {what}, and receives {frame:?}"))? {
                return Ok(());
            }
        }
    }

    fn client(&mut self, who: &str) -> &mut Client {
        self.clients.get_mut(who).unwrap()
    }

    fn open(&mut self, who: &str, channel: &str) {
        self.open_as(who, channel, Role::Accepted);
    }

    fn open_as(&mut self, who: &str, channel: &str, role: Role) {
        if self.clients.contains_key(who) {
            self.lose(who);
        }
        self.clients.insert(who.into(), Client::default());
        self.client(who).channel = channel.into();
        self.envelopes.opened(who);
        self.player.open(who, role, false);
    }

    fn lose(&mut self, who: &str) {
        let (conn, how) = (self.player.conn(who), Ending::Lost);
        self.player.event(Event::Closed { conn, how });
        self.settle();
    }

    fn join(&mut self, who: &str, header: &str, channel: &str) {
        self.open(who, channel);
        self.say(who, header);
    }

    fn members(&mut self, uids: &[&str], channel: &str) -> Checked {
        for (nth, uid) in uids.iter().enumerate() {
            self.join(uid, &self.server.header(uid, channel), channel);
            if nth == 1 {
                self.tell(uids[0], &[uid], "hello")?;
                self.tell(uid, &uids[..1], "here")?;
            } else if nth > 1 {
                self.tell(uid, &uids[..nth], &format!("{uid} is here"))?;
                self.tell(uids[0], &uids[1..=nth], &format!("hello {uid}"))?;
            }
        }
        Ok(())
    }

    fn say(&mut self, who: &str, text: &str) -> Frame {
        let said = Frame::text(text.to_owned());
        let (conn, frame) = (self.player.conn(who), said.clone());
        self.client(who)
            .unread
            .push_back(Event::Frame { conn, frame });
        self.settle();
        said
    }

    fn tell(&mut self, speaker: &str, listeners: &[&str], text: &str) -> Checked {
        let said = self.say(speaker, text);
        listeners
            .iter()
            .try_for_each(|who| self.until(who, &said).map(drop))
    }

    fn fence(&mut self, from: &str, to: &str) -> Checked<Vec<Output>> {
        if self.client(from).is_link {
            self.said(&Item::new("said", json!({"said": from, "is": "message"})))?;
        }
        self.markers += 1;
        let marker = self.say(from, &format!("marker {}", self.markers));
        self.until(to, &marker)
    }

    /// Hands the node everything that a runtime would read, and delivers the output.
    fn settle(&mut self) {
        while let Some(event) = self.readable() {
            self.player.event(event);
        }
        for (who, output) in self.player.take() {
            self.client(&who).inbox.push_back(output);
        }
    }

    fn readable(&mut self) -> Option<Event> {
        self.clients.iter_mut().find_map(|(who, client)| {
            if client.has_sent_header && !self.player.resumed.contains(&self.player.conn(who)) {
                return None;
            }
            let event = client.unread.pop_front()?;
            client.has_sent_header |= matches!(event, Event::Frame { .. });
            Some(event)
        })
    }

    /// The next output for a client. Time passes while there is none, up to the deadline.
    fn next(&mut self, who: &str) -> Checked<Output> {
        loop {
            self.settle();
            let conn = self.player.conn(who);
            let client = self.client(who);
            match client.inbox.pop_front() {
                Some(Output::Frame(frame))
                    if !client.hears_announcements && announces(&frame, &client.channel) => {}
                Some(Output::Ping) if !client.is_mute => {
                    self.player.event(Event::Pong { conn });
                    return Ok(Output::Ping);
                }
                Some(output) => return Ok(output),
                None => {
                    let due = self.player.world.node.next_timeout();
                    let due = due.filter(|(at, _)| *at <= self.deadline);
                    let (at, _) = due.ok_or(format!("{who} receives nothing"))?;
                    self.player.wait(at.since(self.player.world.now.mono));
                }
            }
        }
    }

    /// What a client receives before this message.
    fn until(&mut self, who: &str, message: &Frame) -> Checked<Vec<Output>> {
        let mut skipped = Vec::new();
        loop {
            match self.next(who) {
                Ok(Output::Frame(frame)) if frame == *message => return Ok(skipped),
                Ok(output) => skipped.push(output),
                Err(nothing) => return Err(format!("{nothing} after {skipped:?}")),
            }
        }
    }
}

fn message(item: &Item) -> Frame {
    match item.is_text() {
        true => Frame::text(item.payload()),
        false => Frame::binary(item.payload()),
    }
}

fn announces(frame: &Frame, channel: &str) -> bool {
    let value: Value = serde_json::from_slice(&frame.payload).unwrap_or_default();
    frame.kind == Kind::Text && value["uid"].is_string() && value["channel"] == channel
}

/// Checks what came before the awaited message.
fn check_skipped(action: &Item, skipped: &[Output]) -> Checked {
    let may_skip = ["hears", "stays"].contains(&&*action.verb) || action.is("eventually");
    let is_allowed = |output: &Output| match output {
        Output::Frame(frame) => may_skip && action.forbidden_in(&frame.payload).is_none(),
        Output::Ping => action.flag("pings") != Some(false),
        Output::Close(_) | Output::Dial => false,
    };
    let is_once = |text: &str| {
        let is_it = |it: &&Output| matches!(it, Output::Frame(frame) if frame.payload == text);
        skipped.iter().filter(is_it).count() == 1
    };
    match skipped.iter().all(is_allowed) && action.texts("once").into_iter().all(is_once) {
        true => Ok(()),
        false => Err(format!("{skipped:?} came before {}", action.members)),
    }
}

fn reaches_the_core(step: &Step) -> bool {
    let is_in = |verbs: &str, item: &Item| verbs.split(' ').any(|verb| verb == item.verb);
    step.events.iter().all(|event| is_in(EVENTS, event))
        && step.expect.iter().all(|action| is_in(ACTIONS, action))
}

fn play(server: &Server, steps: &[Step]) -> Checked {
    let config = Config {
        key: server.key.as_ref().and_then(|key| Key::new(key.as_bytes())),
        history_limit: usize::try_from(server.limits["limit"]).unwrap(),
        ..if server.takes_peers {
            open_peering()
        } else {
            Config::default()
        }
    };
    let player = Player::new(config, OWN, START);
    let mut play = Play {
        server,
        clients: BTreeMap::new(),
        links: Links::new(server, ""),
        envelopes: Envelopes::default(),
        markers: 0,
        started: player.world.now.mono,
        deadline: player.world.now.mono,
        player,
    };
    steps.iter().try_for_each(|step| {
        play.step(step)
            .map_err(|why| format!("step {}: {why:.500}", step.number))
    })
}

#[test]
fn cases() {
    let files = FILES
        .iter()
        .map(|(_, text)| mles_cases::read(text).unwrap());
    let scripts: Vec<_> = files.flatten().collect();
    let mut wrong = Vec::new();
    for (key, limit) in [(None, 200), (Some("a key"), 20), (None, 0)] {
        let mut server = Server::default();
        server.limits.insert("limit", limit);
        server.key = key.map(Into::into);
        server.takes_peers = limit > 0;
        let mut played = 0;
        for script in &scripts {
            let head = &script.head.members;
            let needs_runtime = head["needs"]["extensions"].is_array() || head["rules"].is_array();
            if needs_runtime || script.unmet(&server).unwrap().is_some() {
                continue;
            }
            let steps = script.steps(&server).unwrap();
            if steps.iter().all(reaches_the_core) {
                played += 1;
                if let Err(why) = play(&server, &steps) {
                    wrong.push(format!(
                        "{} (key {key:?}, limit {limit}): {why}",
                        script.id()
                    ));
                }
            }
        }
        println!("{played} of {} cases reach the core", scripts.len());
        assert!(played >= 60);
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
