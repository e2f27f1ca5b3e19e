//! One person on several devices (`spec/devices.md`). `push::seen` tests the field `seen`.

mod private_channels;
mod sessions;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use mles_sansio::access::{Channels, Rights, Rule, Rules};
use mles_sansio::{CloseReason, Config, Event, GroupId, Input, Key, Output, auth};
use serde_json::{Value, json};

use crate::common::{World, open, replayed, text, text_of};

/// A node, and what its clients have received.
struct Server {
    world: World,
    groups: BTreeMap<u64, GroupId>,
    received: BTreeMap<u64, Vec<String>>,
    closed: BTreeMap<u64, CloseReason>,
    pinged: Vec<u64>,
    conns: u64,
}

/// A rule whose key is its label. The key `bob` is bound to the name `Bob`.
fn rule(key: &str, rights: Rights, channels: Channels) -> Rule {
    let mut rule = Rule::new(key.into(), Key::new(key.as_bytes()), rights, vec![channels]);
    rule.name = (key == "bob").then(|| "Bob".into());
    rule
}

fn room(key: &str) -> Rule {
    rule(key, Rights::ReadWrite, Channels::One("room".into()))
}

impl Server {
    fn new(config: Config, rules: Rules) -> Self {
        let mut server = Self {
            world: World::new(config),
            groups: BTreeMap::new(),
            received: BTreeMap::new(),
            closed: BTreeMap::new(),
            pinged: Vec::new(),
            conns: 0,
        };
        server.step(Input::SetRules(Arc::new(rules)));
        server
    }

    fn step(&mut self, input: impl Into<Input>) -> Vec<Output> {
        let outputs = self.world.step(input);
        for output in &outputs {
            self.execute(output);
        }
        outputs
    }

    fn execute(&mut self, output: &Output) {
        if let Output::Join { conn, group } = output {
            self.groups.insert(conn.0, *group);
        } else if let Output::Send { conn, frames } = output {
            self.receive(conn.0, frames.iter().map(text_of).collect());
        } else if let Output::Replay { conn, frames } = output {
            self.receive(conn.0, frames.iter().map(text_of).collect());
            self.step(replayed(conn.0));
        } else if let Output::Broadcast {
            group,
            except,
            frames,
        } = output
        {
            for (conn, its_group) in self.groups.clone() {
                if its_group == *group && except.is_none_or(|it| it.0 != conn) {
                    self.receive(conn, frames.iter().map(text_of).collect());
                }
            }
        } else if let Output::Ping { conn } = output {
            self.pinged.push(conn.0);
        } else if let Output::Close { conn, why } = output {
            self.groups.remove(&conn.0);
            self.closed.insert(conn.0, why.clone());
        }
    }

    fn receive(&mut self, conn: u64, frames: Vec<String>) {
        self.received.entry(conn).or_default().extend(frames);
    }

    /// Sends a header with further fields, and returns the connection.
    fn join(&mut self, (uid, channel, key): (&str, &str, &str), mut header: Value) -> u64 {
        self.conns += 1;
        let hash = auth::hash(uid, channel, Key::new(key.as_bytes()).as_ref());
        (header["uid"], header["channel"]) = (json!(uid), json!(channel));
        header["auth"] = format!("{hash:x}").into();
        self.step(open(self.conns));
        self.step(text(self.conns, &header.to_string()));
        self.conns
    }

    fn wait(&mut self, span: Duration) {
        let until = self.world.now.mono + span;
        while self.world.advance_to_timer(until) {
            self.step(Event::Timeout);
        }
    }

    fn is_member(&self, conn: u64) -> bool {
        self.groups.contains_key(&conn)
    }

    fn close_code(&self, conn: u64) -> Option<u16> {
        self.closed.get(&conn).map(|why| why.code())
    }

    /// How many frames that a connection has received contain this text.
    fn count(&self, conn: u64, part: &str) -> usize {
        let frames = self.received.get(&conn).into_iter().flatten();
        frames.filter(|it| it.contains(part)).count()
    }
}
