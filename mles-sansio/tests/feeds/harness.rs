//! A node with many channels. The test publishes, and reads what feeds receive.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use mles_sansio::access::{Channels, Rights, Rule, Rules};
use mles_sansio::history::StoredState;
use mles_sansio::publish::Caller;
use mles_sansio::{Config, Event, Frame, GroupId, Input, Key, Name, Output, Record, auth, silence};
use serde_json::{Value, json};

use crate::common::{World, lost, open, pong, replayed, text, text_of};

pub(super) const MINUTE: Duration = Duration::from_secs(60);

pub(super) struct Server {
    pub(super) world: World,
    pub(super) closed: BTreeMap<u64, u16>,
    /// What a store would contain.
    pub(super) records: Vec<(Name, Record)>,
    pub(super) watches: BTreeMap<Name, silence::Watch>,
    /// The cursor that each feed would resume with (Z3.3).
    pub(super) cursors: BTreeMap<u64, String>,
    received: BTreeMap<u64, Vec<Frame>>,
    groups: BTreeMap<u64, GroupId>,
    conns: u64,
}

pub(super) fn pattern(text: &str) -> Channels {
    match text.strip_suffix('*') {
        Some(prefix) => Channels::Prefix(prefix.into()),
        None => Channels::One(text.into()),
    }
}

/// A rule with `read`, `write` and `list`, whose key is its name.
pub(super) fn rule(key: &str, patterns: &str) -> Rule {
    let (channels, secret) = (patterns.split(',').map(pattern), Key::new(key.as_bytes()));
    let mut rule = Rule::new(key.into(), secret, Rights::ReadWrite, channels.collect());
    rule.may_list = true;
    rule
}

pub(super) fn config(history_limit: usize) -> Config {
    Config {
        history_limit,
        store_history: true,
        ..Config::default()
    }
}

impl Server {
    /// A server whose key `all` may do everything.
    pub(super) fn new(config: Config) -> Self {
        let mut server = Self::without_rules(World::new(config));
        server.set_rules(Vec::new());
        server
    }

    pub(super) fn without_rules(world: World) -> Self {
        Self {
            world,
            closed: BTreeMap::new(),
            records: Vec::new(),
            watches: BTreeMap::new(),
            cursors: BTreeMap::new(),
            received: BTreeMap::new(),
            groups: BTreeMap::new(),
            conns: 0,
        }
    }

    /// Starts another node with the same store, after a pause.
    pub(super) fn restart(&mut self, pause: Duration) {
        let seed = mles_sansio::Seed([u8::try_from(self.records.len() % 7).unwrap(); 32]);
        let mut world = World::seeded(self.world.node.config().clone(), &seed);
        world.now.unix = self.world.now.unix;
        world.advance(pause);
        let watches = self.watches.values().cloned().collect();
        let stored = StoredState {
            watches,
            ..StoredState::default()
        };
        world.restore_state(stored, self.records.clone());

        let former = std::mem::replace(self, Self::without_rules(world));
        (self.records, self.watches) = (former.records, former.watches);
        self.set_rules(Vec::new());
    }

    /// Sets these rules, and one for the key `all`.
    pub(super) fn set_rules(&mut self, mut rules: Vec<Rule>) {
        rules.push(rule("all", "*"));
        self.step(Input::SetRules(Arc::new(Rules::new(rules))));
    }

    pub(super) fn step(&mut self, input: impl Into<Input>) {
        let outputs = self.world.step(input).into_iter();
        let responses: Vec<_> = outputs.filter_map(|it| self.execute(it)).collect();
        responses.into_iter().for_each(|it| self.step(it));
    }

    fn execute(&mut self, output: Output) -> Option<Event> {
        if let Output::Broadcast { group, frames, .. } = output {
            for (conn, _) in self.groups.iter().filter(|(_, it)| **it == group) {
                let received = self.received.entry(*conn).or_default();
                received.extend(frames.iter().cloned());
            }
        } else if let Output::Replay { conn, frames } = output {
            self.received.insert(conn.0, frames.to_vec());
            return Some(replayed(conn.0));
        } else if let Output::Ping { conn } = output {
            return Some(pong(conn.0));
        } else if let Output::Join { conn, group } = output {
            self.groups.insert(conn.0, group);
        } else if let Output::Close { conn, why } = output {
            self.groups.remove(&conn.0);
            self.closed.insert(conn.0, why.code());
        } else if let Output::Store {
            channel, record, ..
        } = output
        {
            self.records.push((channel, record));
        } else if let Output::Silence(silence::Output::Watching(watch)) = output {
            self.watches.insert(watch.channel.clone(), watch);
        } else if let Output::Silence(silence::Output::Forgotten(channel)) = output {
            self.watches.remove(&channel);
        }
        None
    }

    pub(super) fn wait(&mut self, span: Duration) {
        let until = self.world.now.mono + span;
        while self.world.advance_to_timer(until) {
            self.step(Event::Timeout);
        }
    }

    /// Publishes words such as `a=1`, each a millisecond after the one before.
    pub(super) fn post(&mut self, words: &str) {
        for word in words.split(' ') {
            self.world.advance(Duration::from_millis(1));
            self.post_at_once(word);
        }
    }

    pub(super) fn post_at_once(&mut self, word: &str) {
        let (channel, payload) = word.split_once('=').unwrap();
        let (mut caller, frame) = (Caller::new(channel.into()), Frame::from(payload));
        let has_rules = self.world.node.config().key.is_none();
        caller.key = Key::new(if has_rules { b"all" } else { b"shared" });
        self.step(Input::Publish { caller, frame });
    }

    pub(super) fn connect(&mut self, header: &Value) -> u64 {
        self.conns += 1;
        self.step(open(self.conns));
        self.step(text(self.conns, &header.to_string()));
        self.conns
    }

    /// Opens a feed whose header also has these fields.
    pub(super) fn feed(&mut self, key: &str, list: &str, fields: Value) -> u64 {
        let hash = auth::hash("dash\0", list, Key::new(key.as_bytes()).as_ref());
        let mut header = json!({"uid": "dash", "channel": list, "feed": true, "watch": 10_000});
        header["auth"] = format!("{hash:x}").into();
        let all = header.as_object_mut().unwrap();
        all.extend(fields.as_object().unwrap().clone());
        self.connect(&header)
    }

    /// The replay of a feed with the key `all`, and its cursor. The feed then leaves.
    pub(super) fn replay(&mut self, list: &str, fields: Value) -> (String, String) {
        let conn = self.feed("all", list, fields);
        let replay = self.take(conn);
        self.leave(conn);
        (replay, self.cursors[&conn].clone())
    }

    pub(super) fn leave(&mut self, conn: u64) {
        self.groups.remove(&conn);
        self.step(lost(conn));
    }

    /// A word for each frame that a feed has received since the last call.
    pub(super) fn take(&mut self, conn: u64) -> String {
        let (mut words, mut confirmed) = (Vec::new(), None);
        for frame in self.received.remove(&conn).unwrap_or_default() {
            let text = text_of(&frame);
            let Some((line, payload)) = text.split_once('\n') else {
                words.push(text);
                continue;
            };
            let envelope: Value = serde_json::from_str(line).unwrap();
            let field = |name: &str| envelope[name].as_str().map(str::to_owned);
            if envelope["feed"] == true {
                confirmed = field("cursor");
                words.push(if envelope["gap"] == true { "gap" } else { "ok" }.into());
            } else if let Some(channel) = field("channel") {
                self.cursors.extend(field("cursor").map(|it| (conn, it)));
                words.push(format!("{channel}={payload}"));
            } else {
                words.push(line.into());
            }
        }
        self.cursors.extend(confirmed.map(|it| (conn, it)));
        words.join(" ")
    }
}
