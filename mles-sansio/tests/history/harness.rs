//! A node with a runtime and a store. The test plays its clients and peers.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use mles_sansio::access::{Channels, Rights, Rule, Rules};
use mles_sansio::history::{
    self, Archive, Deletion, Fetch, Fetched, RepairRole, Restored, Retention, Retentions,
    StoredState,
};
use mles_sansio::publish::Caller;
use mles_sansio::unstable::{StoredStamps, StoredTime};
use mles_sansio::{
    Config, Entry, EntryId, Event, Frame, GroupId, Input, Key, NodeId, Nonces, Output, PeerId,
    Record, Role, auth,
};
use serde_json::{Value, json};

use super::store::{ROOM, Store};
use crate::common::{START, World, open, opened, pong, replayed, text, text_of};

/// Other nodes.
pub(super) const A: NodeId = NodeId(0xa << 80);
pub(super) const B: NodeId = NodeId(0xb << 80);
pub(super) const C: NodeId = NodeId(0xc << 80);

pub(super) const SECOND: Duration = Duration::from_secs(1);
pub(super) const HOUR: Duration = Duration::from_secs(60 * 60);

pub(super) const TOKEN: &str = "token";

const NONCES: Nonces = Nonces {
    dialer: 1,
    acceptor: 2,
};

pub(super) struct Server {
    pub(super) world: World,
    pub(super) store: Store,
    /// All outputs so far.
    pub(super) outputs: Vec<Output>,
    /// Unanswered requests. The archive answers at once if this is `None`.
    pub(super) held: Option<VecDeque<Fetch>>,
    /// Connections that take no replay and answer no ping.
    pub(super) stalled: BTreeSet<u64>,
    pub(super) closed: BTreeMap<u64, u16>,
    /// Whether the test stores the copies of repair itself.
    pub(super) holds_copies: bool,
    received: BTreeMap<u64, Vec<Frame>>,
    groups: BTreeMap<u64, GroupId>,
    conns: u64,
}

/// The settings of a node with a window of `limit` messages and a key for peers.
pub(super) fn config(limit: usize) -> Config {
    let mut config = Config::default();
    (config.history_limit, config.store_history) = (limit, true);
    config.peering.key = Key::new(b"peers");
    config
}

/// An archive with this rule for the test's channel.
pub(super) fn archive(keep: Retention) -> Option<Archive> {
    let rules = vec![(Channels::One(ROOM.into()), keep)];
    Some(Archive {
        retentions: Arc::new(Retentions::new(rules)),
        ..Archive::default()
    })
}

pub(super) fn erase(record: &Entry) -> history::Input {
    history::Input::Erase(Deletion::new(ROOM.into(), record.id().into(), record.ts))
}

pub(super) fn id(origin: NodeId, seq: u64) -> String {
    EntryId::new(origin, seq).to_string()
}

/// A message such as `a3`, from `after` microseconds after the start of the test.
pub(super) fn record(origin: NodeId, seq: u64, after: u64) -> Record {
    let entry = Entry {
        origin,
        seq,
        ts: START + after,
        uid: "alice".into(),
        frame: Frame::text(format!("{:x}{seq}", origin.0 >> 80)),
    };
    entry.into()
}

/// A rule for all channels whose key is its name.
pub(super) fn rule(key: &str, rights: Rights, change: impl FnOnce(&mut Rule)) -> Rule {
    let channels = vec![Channels::Prefix("".into())];
    let mut rule = Rule::new(key.into(), Key::new(key.as_bytes()), rights, channels);
    change(&mut rule);
    rule
}

pub(super) fn caller(key: &str) -> Caller {
    let mut caller = Caller::new(ROOM.into());
    caller.key = Key::new(key.as_bytes());
    caller
}

impl Server {
    /// A server that does not keep the channel.
    pub(super) fn new(limit: usize) -> Self {
        Self::with(config(limit), Retention::Off)
    }

    pub(super) fn kept(limit: usize) -> Self {
        Self::with(config(limit), Retention::Forever)
    }

    pub(super) fn with(config: Config, keep: Retention) -> Self {
        Self::disabled(Config {
            archive: archive(keep),
            ..config
        })
    }

    /// Changes the settings of the archive, before the first step.
    pub(super) fn configure(&mut self, change: impl FnOnce(&mut Archive)) {
        self.world
            .configure(|config| change(config.archive.get_or_insert_default()));
    }

    pub(super) fn enable_repair(&mut self, is_replica: bool) {
        let role = if is_replica {
            RepairRole::Replica
        } else {
            RepairRole::Server
        };
        self.configure(|archive| archive.repair = Some(role));
    }

    /// A server with exactly these settings. By default, they lack the extension.
    pub(super) fn disabled(config: Config) -> Self {
        let mut world = World::new(config);
        world.advance(SECOND);
        Self {
            world,
            store: Store::default(),
            outputs: Vec::new(),
            held: None,
            stalled: BTreeSet::new(),
            closed: BTreeMap::new(),
            holds_copies: false,
            received: BTreeMap::new(),
            groups: BTreeMap::new(),
            conns: 0,
        }
    }

    /// Restores the state and the messages of earlier runs, before the first step.
    pub(super) fn restore_state(&mut self, stored: StoredState, records: &[Record]) -> Restored {
        let messages = records.iter().map(|record| (ROOM.into(), record.clone()));
        self.world.restore_state(stored, messages)
    }

    /// Restores the highest position of a store, and its messages.
    pub(super) fn restore_time(&mut self, highest: u64, records: &[Record]) {
        let stored = StoredState {
            time: StoredTime {
                highest,
                ..StoredTime::default()
            },
            ..StoredState::default()
        };
        self.restore_state(stored, records);
    }

    /// Starts with an empty store that keeps stamps.
    pub(super) fn store_stamps(&mut self) {
        let stored = StoredState {
            stamps: Some(StoredStamps::default()),
            ..StoredState::default()
        };
        self.restore_state(stored, &[]);
    }

    /// Handles an input, and all inputs with which the runtime responds.
    pub(super) fn step(&mut self, input: impl Into<Input>) {
        let mut inputs: VecDeque<Input> = VecDeque::from([input.into()]);
        for _ in 0..1000 {
            let Some(input) = inputs.pop_front() else {
                return;
            };
            for output in self.world.step(input) {
                self.store.execute(&output);
                inputs.extend(self.execute(&output));
                self.outputs.push(output);
            }
        }
        panic!("the node does not come to rest");
    }

    fn execute(&mut self, output: &Output) -> Option<Input> {
        if let Output::Send { conn, frames } = output {
            let received = self.received.entry(conn.0).or_default();
            received.extend(frames.iter().cloned());
        } else if let Output::Broadcast {
            group,
            except,
            frames,
        } = output
        {
            for (conn, _) in self.groups.iter().filter(|(_, it)| *it == group) {
                if except.is_none_or(|except| except.0 != *conn) {
                    let received = self.received.entry(*conn).or_default();
                    received.extend(frames.iter().cloned());
                }
            }
        } else if let Output::Replay { conn, frames } = output {
            let received = self.received.entry(conn.0).or_default();
            received.extend(frames.iter().cloned());
            return (!self.stalled.contains(&conn.0)).then(|| replayed(conn.0).into());
        } else if let Output::Ping { conn } = output {
            return (!self.stalled.contains(&conn.0)).then(|| pong(conn.0).into());
        } else if let Output::Join { conn, group } = output {
            self.groups.insert(conn.0, *group);
        } else if let Output::Close { conn, why } = output {
            self.groups.remove(&conn.0);
            self.closed.insert(conn.0, why.code());
        } else if let Output::History(history::Output::Copy(copies)) = output {
            return (!self.holds_copies).then(|| self.store.copy((**copies).clone()).into());
        } else if let Output::History(history::Output::Fetch(fetch)) = output {
            let Some(held) = &mut self.held else {
                let fetched = Box::new(self.store.answer(fetch, 2));
                return Some(history::Input::Fetched(fetched).into());
            };
            held.push_back((**fetch).clone());
        }
        None
    }

    pub(super) fn wait(&mut self, span: Duration) {
        let until = self.world.now.mono + span;
        while self.world.advance_to_timer(until) {
            self.step(Event::Timeout);
        }
    }

    pub(super) fn set_rules(&mut self, rules: Vec<Rule>) {
        self.step(Input::SetRules(Arc::new(Rules::new(rules))));
    }

    /// Publishes each word with the key `all`.
    pub(super) fn post(&mut self, words: &str) -> Vec<Record> {
        let post = |word: &str| {
            self.world.advance(Duration::from_millis(1));
            let (caller, frame) = (caller("all"), Frame::from(word));
            self.step(Input::Publish { caller, frame });
            self.store.records.last().unwrap().clone()
        };
        words.split(' ').map(post).collect()
    }

    pub(super) fn restore(&mut self, record: Record) {
        let channel = ROOM.into();
        self.step(Input::Restore { channel, record });
    }

    pub(super) fn window(&self) -> String {
        let entries = self.world.node.history(ROOM);
        let words: Vec<_> = entries.filter_map(|it| describe(&it.frame)).collect();
        words.join(" ")
    }

    /// The number of the next connection.
    pub(super) fn next_conn(&self) -> u64 {
        self.conns + 1
    }

    /// A client joins with a token, `sent` and `notices`. In `fields`, null removes a field, and
    /// `key` stands for its proof.
    pub(super) fn join(&mut self, fields: Value) -> u64 {
        self.conns += 1;
        let uid = format!("client{}", self.conns);
        let mut header =
            json!({"uid": uid, "channel": ROOM, "entries": TOKEN, "sent": 0, "notices": ""});
        let all = header.as_object_mut().unwrap();
        all.extend(fields.as_object().unwrap().clone());
        all.retain(|_, value| !value.is_null());
        if let Some(key) = all.remove("key") {
            let key = Key::new(key.as_str().unwrap().as_bytes());
            let hash = auth::hash(all["uid"].as_str().unwrap(), ROOM, key.as_ref());
            all.insert("auth".into(), format!("{hash:x}").into());
        }
        self.step(open(self.conns));
        self.step(text(self.conns, &header.to_string()));
        self.conns
    }

    /// What a client receives when it joins with these fields.
    pub(super) fn replay(&mut self, fields: Value) -> String {
        let conn = self.join(fields);
        self.take(conn)
    }

    /// The answer to a client that joins with these fields.
    pub(super) fn answer(&mut self, fields: Value) -> Value {
        let conn = self.join(fields);
        self.envelope_with(conn, "accepted")
    }

    /// A word for each frame that a connection has received since the last call.
    pub(super) fn take(&mut self, conn: u64) -> String {
        let frames = self.take_frames(conn);
        let words: Vec<_> = frames.iter().filter_map(describe).collect();
        words.join(" ")
    }

    /// The frames that a connection has received since the last call.
    pub(super) fn take_frames(&mut self, conn: u64) -> Vec<Frame> {
        self.received.remove(&conn).unwrap_or_default()
    }

    /// The envelopes and headers with this field, among the frames that were not taken.
    pub(super) fn envelopes_with(&self, conn: u64, field: &str) -> Vec<Value> {
        let frames = self.received.get(&conn).into_iter().flatten();
        let envelopes = frames.map(|it| split(it).0);
        envelopes.filter(|it| it.get(field).is_some()).collect()
    }

    pub(super) fn envelope_with(&self, conn: u64, field: &str) -> Value {
        self.envelopes_with(conn, field).remove(0)
    }

    pub(super) fn history_outputs(&self) -> impl Iterator<Item = &history::Output> {
        self.outputs.iter().filter_map(|output| {
            let Output::History(output) = output else {
                return None;
            };
            Some(output)
        })
    }

    /// The number of requests so far: for catch-ups, and for refills.
    pub(super) fn fetches(&self) -> (usize, usize) {
        let mut counts = (0, 0);
        for output in self.history_outputs() {
            if let history::Output::Fetch(fetch) = output
                && !fetch.is_survey()
            {
                counts.0 += usize::from(!fetch.is_refill());
                counts.1 += usize::from(fetch.is_refill());
            }
        }
        counts
    }

    /// From now on, the test answers the requests for the archive.
    pub(super) fn hold_fetches(&mut self) {
        self.held = Some(VecDeque::new());
    }

    /// The archive reads up to `batch` messages for the oldest held request.
    pub(super) fn read(&mut self, batch: usize) -> Fetched {
        let fetch = self.held.as_mut().unwrap().pop_front().expect("a request");
        self.store.answer(&fetch, batch)
    }

    pub(super) fn deliver(&mut self, fetched: Fetched) {
        self.step(history::Input::Fetched(Box::new(fetched)));
    }

    /// A peer links below the node.
    pub(super) fn link(&mut self, uid: NodeId, has_history: bool) -> Peer {
        self.conns += 1;
        self.step(opened(self.conns, Role::Peer(NONCES)));
        self.shake_hands(uid, has_history, json!({}))
    }

    /// A peer with the extension links below the node, with further fields in its handshake.
    pub(super) fn link_with(&mut self, uid: NodeId, further: Value) -> Peer {
        self.conns += 1;
        self.step(opened(self.conns, Role::Peer(NONCES)));
        self.shake_hands(uid, true, further)
    }

    /// A peer with the extension links below the node, and joins the channel without entries.
    pub(super) fn joined_link(&mut self, uid: NodeId) -> Peer {
        let peer = self.link(uid, true);
        self.tell(peer, json!({"channel": ROOM, "have": {}}));
        self.take(peer.conn);
        peer
    }

    /// The node links below a peer.
    pub(super) fn link_above(&mut self, uid: NodeId) -> Peer {
        let (peer, nonces) = (PeerId(0), NONCES);
        self.step(Event::Peers { peers: vec![peer] });
        self.wait(Duration::ZERO);
        self.conns += 1;
        self.step(opened(self.conns, Role::Dialed { peer, nonces }));
        self.shake_hands(uid, true, json!({}))
    }

    fn shake_hands(&mut self, uid: NodeId, has_history: bool, further: Value) -> Peer {
        let key = self.world.node.config().peering.key.as_ref();
        let auth = format!(
            "{:016x}",
            auth::link_hash(&uid.to_string(), "any", key, NONCES)
        );
        let (conn, ts) = (self.conns, self.world.now.unix);
        let mut fields = json!({"channel": "any", "auth": auth, "path": [], "ts": ts, "max": 1000});
        if has_history {
            (fields["history"], fields["prefixes"]) = (1.into(), true.into());
            fields["repair"] = 1.into();
        }
        for (name, value) in further.as_object().unwrap() {
            fields[name] = value.clone();
        }
        let peer = Peer { conn, uid };
        self.tell(peer, fields);
        peer
    }

    /// A peer sends a frame with its uid and these fields.
    pub(super) fn tell(&mut self, peer: Peer, mut fields: Value) {
        (fields["uid"], fields["peer"]) = (peer.uid.to_string().into(), true.into());
        self.step(text(peer.conn, &fields.to_string()));
    }

    /// A peer sends a message.
    pub(super) fn forward(&mut self, peer: Peer, it: &Record) {
        let (uid, node) = (&*it.uid, it.origin.to_string());
        let mut label =
            json!({"uid": uid, "channel": ROOM, "node": node, "seq": it.seq, "ts": it.ts});
        if let Some(sent) = it.sent {
            label["sent"] = sent.to_string().into();
        }
        if let Some(date) = it.other_date {
            label["date"] = date.get().into();
        }
        self.step(text(peer.conn, &label.to_string()));
        self.step(text(peer.conn, &text_of(&it.frame)));
    }

    /// A peer reports that it cannot supply a message.
    pub(super) fn report_lost(&mut self, peer: Peer, it: &Record) {
        let origin = it.origin.to_string();
        self.tell(
            peer,
            json!({"channel": ROOM, "lost": {origin: [it.seq, it.ts]}}),
        );
    }
}

#[derive(Clone, Copy)]
pub(super) struct Peer {
    pub(super) conn: u64,
    uid: NodeId,
}

/// The JSON in the first line of a frame, or null, and the rest of the frame.
pub(super) fn split(frame: &Frame) -> (Value, String) {
    let text = text_of(frame);
    let (line, rest) = text.split_once('\n').unwrap_or((&text, ""));
    (serde_json::from_str(line).unwrap_or_default(), rest.into())
}

/// One word for a frame. `None` for tokens, announcements and the frames of basic peering.
fn describe(frame: &Frame) -> Option<String> {
    let (fields, payload) = split(frame);
    let has = |name: &str| fields.get(name).is_some();
    Some(if fields.is_null() {
        Some(text_of(frame)).filter(|it| it != TOKEN)?
    } else if has("size") {
        format!("stub({})", fields["size"])
    } else if has("at") && has("accepted") {
        format!("receipt({})", fields["accepted"])
    } else if has("at") {
        Some(payload).filter(|it| !it.starts_with('{'))?
    } else if has("accepted") {
        String::from(if has("gap") { "answer+gap" } else { "answer" })
    } else if has("gap") {
        "gap".into()
    } else if let Some(ranges) = fields["deleted"].as_array() {
        let lows: Vec<_> = ranges.iter().map(|it| it["low"].to_string()).collect();
        format!("deleted({})", lows.join(","))
    } else if has("deleted") {
        format!("deleted({})", fields["deleted"]["low"])
    } else if let Some(lost) = fields["lost"].as_object() {
        let numbers: Vec<_> = lost.values().map(|it| it[0].to_string()).collect();
        format!("lost({})", numbers.join(","))
    } else if has("deletions") {
        "digest".into()
    } else {
        (fields["peer"] == false).then(|| "leave".to_owned())?
    })
}
