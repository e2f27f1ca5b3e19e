//! Random runs of the networks that `tests/simulator` lacks: those with a shared database, and with older nodes.
//!
//! 1. A node never holds, stores or sends a message whose deletion it has confirmed. In the end, the
//!    two ends of each link with the extension have the same deletions.
//! 2. A node's archive gives a reader all that the node has stored and nobody has deleted.
//! 3. On each connection, a reader gets rising numbers of each server, and no replay repeats an
//!    entry. The reader gets each message, or a gap after that message's time.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use mles_sansio::envelope::{self, Enveloped};
use mles_sansio::history::{self, Fetch, Retention};
use mles_sansio::unstable::link_frame as wire;
use mles_sansio::unstable::link_frame::LinkFrame;
use mles_sansio::{EntryId, Event, Frame, Input, Output, Seed};
use proptest::collection::vec;
use proptest::prelude::*;
use serde_json::json;

use super::harness::{archive, caller, config, erase, split};
use super::store::{ROOM, Store, is_message};
use crate::backbone::LIMITS;
use crate::common::START;
use crate::engine::Limits;
use crate::net::Net;
use crate::net::backbone::FIRST;
use crate::search;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Kind {
    Keeps,
    WindowOnly,
    /// Without the extension.
    Older,
}

/// A host, with the size of its window and a number that selects its peers.
type Host = (Kind, usize, usize);

/// Each number selects one of the possible hosts, readers, messages or events.
#[derive(Clone, Copy, Debug)]
enum Step {
    Post(usize),
    Delete(usize, usize),
    Connect(usize, usize),
    Disconnect(usize),
    Restart(usize),
    /// The hosts whose bit is set reach only each other.
    Partition(usize),
    /// Runs this many events.
    Run(usize, usize),
    Settle,
}

#[derive(Default)]
struct Reader {
    client: Option<usize>,
    /// The highest number of each server, with its time.
    highest: BTreeMap<u64, (u64, u64)>,
    /// The highest numbers on the current connection.
    on_connection: BTreeMap<u64, u64>,
    is_live: bool,
    received: BTreeSet<EntryId>,
    last_gap: Option<u64>,
}

impl Reader {
    fn receive(&mut self, frame: &Frame, now: u64) {
        if let Some(Enveloped::Entry { envelope, .. }) = envelope::split(frame) {
            let (id, ts) = (envelope.id, envelope.ts);
            let before = self.on_connection.insert(id.server, id.number);
            assert!(before < Some(id.number), "property 3: {id} is late");
            // `since` applies only to the replay. A server that lags behind the reader's previous
            // one sends live entries that the reader has, and the reader drops them (E4.1).
            let highest = self.highest.entry(id.server).or_default();
            if highest.0 < id.number {
                *highest = (id.number, ts);
                self.received.insert(id);
            } else {
                assert!(self.is_live, "property 3: {id} is repeated");
            }
        } else if *frame == Frame::text("live") {
            self.is_live = true;
        } else if split(frame).0["gap"] == true {
            self.last_gap = Some(now);
        }
    }
}

#[derive(Default)]
struct Run {
    net: Net,
    kinds: Vec<Kind>,
    peers: Vec<Vec<usize>>,
    stores: Vec<Store>,
    fetches: Vec<(usize, Fetch)>,
    readers: Vec<Reader>,
    partition: usize,
    restarts: u8,
    /// The time of each message that any node has stored.
    posted: BTreeMap<EntryId, u64>,
    deleted: BTreeSet<EntryId>,
    archived: usize,
}

impl Run {
    fn new(hosts: &[Host], engine_window: Option<usize>) -> Self {
        let configs = hosts.iter().map(|(kind, limit, _)| {
            let mut config = config(*limit);
            config.archive = match kind {
                Kind::Keeps => archive(Retention::Forever),
                Kind::WindowOnly => archive(Retention::Off),
                Kind::Older => None,
            };
            config.peering.backoff_max = Duration::from_secs(2);
            config.peering.link_bytes = 200;
            config
        });
        let mut run = Self {
            net: Net::of(configs),
            ..Self::default()
        };
        run.net.outputs = Some(Vec::new());
        run.readers.resize_with(2, Reader::default);
        let engine = engine_window.map(|entries| run.net.add_engine(Limits { entries, ..LIMITS }));
        for (host, &(kind, _, choice)) in hosts.iter().enumerate() {
            let above = (host > 0).then(|| choice % host);
            let peer = engine.filter(|_| host == 0 || choice < 8).or(above);
            if kind == Kind::Older {
                run.net.backbones.older_hosts.insert(host);
            }
            run.kinds.push(kind);
            run.peers.push(Vec::from_iter(peer));
            run.stores.push(Store::default());
            run.start(host);
        }
        run
    }

    fn start(&mut self, host: usize) {
        for input in self.stores[host].inputs() {
            self.net.step(host, input);
        }
        self.net.peers(host, &self.peers[host]);
    }

    fn step(&mut self, step: Step) {
        self.net.time += 1000;
        let hosts = self.kinds.len();
        match step {
            Step::Post(host) => {
                let (mut caller, frame) = (caller(""), Frame::text("message"));
                // A node forgets an unused channel whose window is empty, and with it the losses
                // that its peers have not heard of (M3.9). An announcement prevents that.
                caller.name = (hosts > 1).then(|| "alice".into());
                self.net
                    .step(host % hosts, Input::Publish { caller, frame });
            }
            Step::Delete(host, choice) => {
                let host = host % hosts;
                let messages = self.stores[host].messages();
                if self.kinds[host] != Kind::Older && !messages.is_empty() {
                    let message = messages[choice % messages.len()];
                    self.deleted.insert(message.id());
                    self.net.step(host, erase(message));
                }
            }
            Step::Connect(reader, host) => self.connect(reader, host % hosts),
            Step::Disconnect(reader) => self.disconnect(reader),
            Step::Restart(host) => {
                let host = host % hosts;
                self.restarts += 1;
                self.fetches.retain(|(at, _)| *at != host);
                self.net.lose_sessions(|at| at == host);
                self.net
                    .restart(host, &Seed([100 + self.restarts; 32]), &[]);
                self.start(host);
            }
            Step::Partition(sides) => {
                self.partition = sides;
                self.net.partition(|a, b| reaches(sides, a, b));
            }
            Step::Run(events, choice) => {
                (0..events).for_each(|at| _ = self.run_event(choice * at + choice));
            }
            Step::Settle => self.settle(2),
        }
        self.observe();
        for (host, store) in self.stores.iter().enumerate() {
            let mut window = self.net.hosts[host].node.history(ROOM);
            assert!(!window.any(|it| store.is_deleted(it.id())), "property 1");
        }
    }

    fn disconnect(&mut self, reader: usize) {
        if let Some(client) = self.readers[reader].client.take() {
            self.net.part(client);
        }
    }

    fn connect(&mut self, reader: usize, host: usize) {
        self.disconnect(reader);
        let uid = format!("reader{reader}");
        let mut header = json!({"uid": uid, "channel": ROOM, "entries": uid, "sent": 0,
            "start": START, "notices": "", "live": "live"});
        let mut ids = Vec::from_iter(&self.readers[reader].highest);
        ids.sort_by_key(|(_, (_, ts))| std::cmp::Reverse(*ts));
        let ids = ids
            .iter()
            .map(|(server, (number, _))| format!("{server:012x}.{number}"));
        let since = Vec::from_iter(ids).join(" ");
        if !since.is_empty() {
            header["since"] = since.into();
        }
        let client = self
            .net
            .join_with(host, &uid, ROOM, header.to_string().into());
        let reader = &mut self.readers[reader];
        (reader.client, reader.is_live) = (Some(client), false);
        reader.on_connection.clear();
    }

    /// Runs one of the events that are possible now. Returns whether there was one.
    fn run_event(&mut self, choice: usize) -> bool {
        let (packets, steps) = (self.net.deliverable(), self.net.engine_steps());
        let (dials, due) = (self.net.dials(), self.net.due());
        let counts = [
            packets.len(),
            steps.len(),
            dials.len(),
            due.len(),
            self.fetches.len(),
        ];
        let events = counts.into_iter().enumerate();
        let events = Vec::from_iter(events.flat_map(|(kind, n)| (0..n).map(move |at| (kind, at))));
        if events.is_empty() {
            return false;
        }
        match events[choice % events.len()] {
            (0, at) => self.net.deliver(packets[at].0, packets[at].1),
            (1, at) => self.net.engine_step(steps[at]),
            (2, at) => {
                let (host, peer) = dials[at];
                let works = reaches(self.partition, host, peer.0 as usize);
                self.net.connect(host, peer, works);
            }
            (3, at) => self.net.event(due[at], Event::Timeout),
            (_, at) => {
                let (host, fetch) = self.fetches.remove(at);
                let fetched = Box::new(self.stores[host].answer(&fetch, 2));
                let is_for_reader = !fetch.is_refill() && !fetch.is_for_link();
                self.archived += usize::from(is_for_reader) * fetched.messages.len();
                self.net.step(host, history::Input::Fetched(fetched));
            }
        }
        self.observe();
        true
    }

    fn settle(&mut self, seconds: u64) {
        let until = self.net.time + seconds * 1_000_000;
        for _ in 0..100_000 {
            let left = Duration::from_micros(until - self.net.time);
            if !self.run_event(0) && !self.net.advance(left) {
                return;
            }
        }
        panic!("the network does not come to rest");
    }

    /// Passes new outputs to the stores, and new frames to the readers.
    fn observe(&mut self) {
        for (host, output) in self.net.outputs.replace(Vec::new()).unwrap() {
            let store = &mut self.stores[host];
            let is_deleted = |id| store.is_deleted(id);
            assert!(!ids_in(&output).into_iter().any(is_deleted), "property 1");
            store.execute(&output);
            if let Output::Store { record, .. } = &output
                && is_message(&record.frame)
            {
                self.posted.insert(record.id(), record.ts);
            } else if let Output::History(history::Output::Fetch(fetch)) = output {
                self.fetches.push((host, *fetch));
            }
        }
        for reader in &mut self.readers {
            let Some(client) = reader.client else {
                continue;
            };
            for frame in std::mem::take(&mut self.net.clients[client].received) {
                reader.receive(&frame, START + self.net.time);
            }
        }
    }

    /// Heals the network, and lets each reader finish at a host.
    fn heal(&mut self) {
        self.partition = 0;
        self.settle(10);
        for reader in 0..self.readers.len() {
            let client = self.readers[reader].client;
            if client.is_none_or(|it| self.net.clients[it].wire.is_none()) {
                self.connect(reader, reader % self.kinds.len());
            }
        }
        self.settle(6);
        assert!(self.net.is_forest(&self.peers));
    }

    fn check_deletions(&self) {
        let known = |host: usize| {
            let ranges = self.stores[host].deletions.iter().map(|it| it.range);
            BTreeSet::from_iter(ranges)
        };
        let requested = BTreeSet::from_iter(self.deleted.iter().map(|id| (*id).into()));
        for host in (0..self.kinds.len()).filter(|it| self.kinds[*it] != Kind::Older) {
            assert!(known(host).is_subset(&requested), "property 2");
            for other in (0..host).filter(|it| self.kinds[*it] != Kind::Older) {
                let share_engine = self.peers[host] == [FIRST] && self.peers[other] == [FIRST];
                if share_engine || self.peers[host] == [other] {
                    assert_eq!(known(host), known(other), "property 1");
                }
            }
        }
    }

    fn check_readers(&self) {
        // An older node reports no losses, and V5.4 does not find those of unknown origins or
        // those after the last message.
        if self.kinds.contains(&Kind::Older) {
            return;
        }
        for (at, reader) in self.readers.iter().enumerate() {
            for (id, ts) in &self.posted {
                let is_settled = reader.received.contains(id) || self.deleted.contains(id);
                let is_told = reader.last_gap >= Some(*ts);
                assert!(is_settled || is_told, "property 3: reader {at} lacks {id}");
            }
        }
    }

    fn check_archives(&mut self) {
        for host in 0..self.kinds.len() {
            if self.kinds[host] == Kind::Keeps {
                let reader = self.readers.len();
                self.readers.push(Reader::default());
                self.connect(reader, host);
                self.settle(0);
                for it in self.stores[host].messages() {
                    let received = &self.readers[reader].received;
                    assert!(received.contains(&it.id()), "property 2: {}", it.id());
                }
            }
        }
    }
}

/// The engine is on the side of the hosts without a bit.
fn reaches(partition: usize, a: usize, b: usize) -> bool {
    let side = |host: usize| host < FIRST && (partition >> host) & 1 == 1;
    side(a) == side(b)
}

/// The entries that an output stores, or sends to clients or links.
fn ids_in(output: &Output) -> Vec<EntryId> {
    let id_of = |frame: &Frame| {
        if let Some(Enveloped::Entry { envelope, .. }) = envelope::split(frame) {
            Some(envelope.id)
        } else if let Some(LinkFrame::Message(label)) = wire::parse(frame) {
            Some(EntryId::new(label.origin, label.seq))
        } else {
            None
        }
    };
    if let Output::Store { record, .. } = output {
        vec![record.id()]
    } else if let Output::Replay { frames, .. } = output {
        frames.iter().filter_map(id_of).collect()
    } else if let Output::Send { frames, .. } | Output::Broadcast { frames, .. } = output {
        frames.iter().filter_map(id_of).collect()
    } else {
        Vec::new()
    }
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let (host, reader) = (|| 0..60_usize, || 0..2_usize);
    let step = prop_oneof![
        12 => host().prop_map(Step::Post),
        2 => (host(), 0..30_usize).prop_map(|(host, it)| Step::Delete(host, it)),
        3 => (reader(), host()).prop_map(|(reader, host)| Step::Connect(reader, host)),
        1 => reader().prop_map(Step::Disconnect),
        1 => host().prop_map(Step::Restart),
        2 => (0..32_usize).prop_map(Step::Partition),
        6 => (1..30_usize, 0..99_usize).prop_map(|(events, it)| Step::Run(events, it)),
        2 => Just(Step::Settle),
    ];
    vec(step, 0..60)
}

/// Checks random runs. Returns the total numbers of deletions, of holes, of messages that readers
/// got from an archive, and of readers that got no gap.
fn search_runs(
    cases: (u32, u32),
    networks: impl Strategy<Value = (Vec<Host>, Option<usize>)>,
) -> [usize; 4] {
    let totals = Cell::new([0; 4]);
    search::random(cases, (networks, steps()), |((hosts, engine), steps)| {
        let mut run = Run::new(&hosts, engine);
        steps.into_iter().for_each(|step| run.step(step));
        run.heal();
        run.check_deletions();
        run.check_readers();
        let holes = run.stores.iter().map(|it| it.holes.len()).sum();
        let complete = run
            .readers
            .iter()
            .filter(|it| it.last_gap.is_none())
            .count();
        let counts = [run.deleted.len(), holes, run.archived, complete];
        totals.set(std::array::from_fn(|at| totals.get()[at] + counts[at]));
        run.check_archives();
        Ok(())
    });
    totals.get()
}

fn hosts(kinds: &'static [Kind]) -> impl Strategy<Value = Vec<Host>> {
    let kind = proptest::sample::select(kinds);
    vec((kind, 1..8_usize, 0..12_usize), 2..=5)
}

const NEWER: &[Kind] = &[Kind::Keeps, Kind::WindowOnly];

#[test]
fn nodes_with_a_shared_database() {
    let totals = search_runs((100, 3000), (hosts(NEWER), (1..8_usize).prop_map(Some)));
    assert!(!totals.contains(&0), "{totals:?}");
}

#[test]
fn older_nodes_among_them() {
    let hosts = hosts(&[Kind::Keeps, Kind::WindowOnly, Kind::Older]);
    let totals = search_runs((100, 3000), (hosts, proptest::option::of(1..8_usize)));
    assert!(!totals.contains(&0), "{totals:?}");
}
