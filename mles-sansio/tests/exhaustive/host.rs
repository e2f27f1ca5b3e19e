//! A real node with all that only this node can observe: its runtime, its store, its member and its
//! adapters for databases. These parts respond at once.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::hash::Hash;
use std::time::Duration;

use mles_backbone::{Action as AdapterAction, Adapter};
use mles_backbone::{Opening, Support};
use mles_sansio::history::{self, Deletion};
use mles_sansio::unstable::link_frame as wire;
use mles_sansio::unstable::link_frame::LinkFrame;
use mles_sansio::{
    ConnId, Deadline, Ending, EntryId, Event, Frame, Input, Instant, Node, NodeId, Nonces, Notice,
    Now, Output, PeerId, Record, Role, Source, Violation,
};
use siphasher::sip128::{Hasher128, SipHasher13};

use crate::bounds::{Bounds, LOST_WRITES_MAX, Lost, Restart, Timeout};
use crate::checks::{Checked, require};
use crate::member::{MESSAGE, Member};
use crate::network::{End, NODES_MAX, Packet};
use crate::settings::{seed, with_archive};
use crate::store::{ROOM, Store, is_message};
use crate::{FIRST, START};

const MEMBER: ConnId = ConnId(u64::MAX);
const NONCES: Nonces = Nonces {
    dialer: 1,
    acceptor: 2,
};

/// Longer than the pauses of repair, apart from that before its daily round.
const WAIT: Duration = Duration::from_secs(40);

/// What happens to a host. `P` is a packet or its number.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Cause<P> {
    Packet(End, P),
    Local(Local),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Local {
    Opened(End),
    Written(End),
    Timeout,
    Wait { is_quiet: bool },
    Expire(Timeout),
    Join,
    MarkLate,
    Send,
    Delete { message: u8 },
    Restart { lost: Lost },
}

/// What a host does to the network.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Effect<P> {
    SendTo(End, P),
    Forget(End),
    Dial(u8),
}

#[derive(Clone)]
pub(crate) struct Host {
    pub(crate) node: Node,
    pub(crate) runtime: Runtime,
    bounds: Bounds,
    inputs: VecDeque<Input>,
    effects: Vec<Effect<Packet>>,
}

#[derive(Clone, Default, Hash)]
pub(crate) struct Runtime {
    pub(crate) member: Option<Member>,
    pub(crate) store: Store,
    /// The message that the operator has deleted here.
    pub(crate) erased: Option<EntryId>,
    /// The links with a batch that is not reported as written yet.
    pub(crate) writing: BTreeSet<End>,
    index: usize,
    peers: Vec<PeerId>,
    now: Now,
    has_restarted: bool,
    is_member_in_group: bool,
    /// The store before each of its last writes, newest first.
    earlier_stores: VecDeque<Store>,
    adapters: BTreeMap<End, Adapter>,
    /// The node's digest leaves out the content of a running comparison of archives. This hash
    /// covers all that the node has received and read since the network was quiet.
    repair_inputs: u128,
}

pub(crate) fn digest(value: impl Hash) -> u128 {
    let mut hasher = SipHasher13::new();
    value.hash(&mut hasher);
    hasher.finish128().as_u128()
}

impl Host {
    pub(crate) fn new(bounds: Bounds, index: usize, peers: &[usize]) -> Checked<Self> {
        let mut host = Self {
            node: Node::new(with_archive(&bounds), &seed(index)),
            runtime: Runtime {
                index,
                peers: peers.iter().map(|peer| PeerId(*peer as u32)).collect(),
                now: Now {
                    mono: Instant::default(),
                    unix: START,
                },
                ..Runtime::default()
            },
            bounds,
            inputs: VecDeque::new(),
            effects: Vec::new(),
        };
        host.start();
        host.run()?;
        Ok(host)
    }

    pub(crate) fn digest(&self) -> u128 {
        // The node's digest leaves out the losses of forgotten channels.
        let losses = Vec::from_iter(self.node.losses());
        digest((self.node.digest(self.runtime.now), losses, &self.runtime))
    }

    pub(crate) fn due_timer(&self) -> Option<Deadline> {
        let (at, timer) = self.node.next_timeout()?;
        (at <= self.runtime.now.mono).then_some(timer)
    }

    pub(crate) fn waits_for_repair(&self) -> bool {
        let now = self.runtime.now.mono;
        self.bounds.has_archives
            && self
                .node
                .next_timeout()
                .is_some_and(|(at, _)| now < at && at <= now + WAIT)
    }

    /// The messages of the archive, or those of the window if there is no archive.
    pub(crate) fn messages(&self) -> Vec<&mles_sansio::Entry> {
        if self.bounds.has_archives {
            return self
                .runtime
                .store
                .messages()
                .into_iter()
                .map(|record| &record.entry)
                .collect();
        }
        self.node
            .history(ROOM)
            .map(|record| &record.entry)
            .filter(|entry| is_message(&entry.frame))
            .collect()
    }

    pub(crate) fn possible_losses(&self, restart: Restart) -> Vec<Lost> {
        match restart {
            Restart::WithoutStore | Restart::WithStore => vec![Lost::Nothing],
            Restart::Crash => (0..=self.runtime.earlier_stores.len() as u8)
                .map(Lost::LastWrites)
                .collect(),
            Restart::Damage => (0..self.messages().len() as u8)
                .map(Lost::Message)
                .collect(),
        }
    }

    pub(crate) fn after(&self, cause: Cause<&Packet>) -> Checked<(Self, Vec<Effect<Packet>>)> {
        let mut host = self.clone();
        match cause {
            Cause::Packet(end, packet) => host.receive(end, packet),
            Cause::Local(local) => host.handle(local),
        }
        host.run()?;
        let effects = std::mem::take(&mut host.effects);
        Ok((host, effects))
    }

    fn queue(&mut self, input: impl Into<Input>) {
        self.inputs.push_back(input.into());
    }

    fn start(&mut self) {
        self.inputs.extend(self.runtime.store.inputs());
        self.queue(Event::Peers {
            peers: self.runtime.peers.clone(),
        });
    }

    fn receive(&mut self, end: End, packet: &Packet) {
        let conn = end.conn();
        self.note_repair_input(packet);
        match packet {
            Packet::Frames(frames) => {
                for frame in frames.iter().cloned() {
                    self.queue(Event::Frame { conn, frame });
                }
            }
            Packet::Closed(how) => {
                self.forget(end);
                self.queue(Event::Closed { conn, how: *how });
            }
        }
    }

    fn note_repair_input(&mut self, input: impl Hash) {
        if self.bounds.has_archives {
            self.runtime.repair_inputs = digest((self.runtime.repair_inputs, input));
        }
    }

    fn handle(&mut self, local: Local) {
        match local {
            Local::Opened(end) => self.open(end),
            Local::Written(end) => {
                self.runtime.writing.remove(&end);
                self.queue(Event::Replayed { conn: end.conn() });
            }
            Local::Timeout => self.queue(Event::Timeout),
            Local::Wait { is_quiet } => {
                self.runtime.now.mono = self.runtime.now.mono + WAIT;
                self.runtime.now.unix += WAIT.as_micros() as u64;
                if is_quiet {
                    self.runtime.repair_inputs = 0;
                }
            }
            Local::Expire(timeout) => {
                self.runtime.now.mono = self.runtime.now.mono + timeout.length();
                self.queue(Event::Timeout);
            }
            Local::Join => self.join(),
            Local::MarkLate => self.runtime.member.get_or_insert_default().is_late = true,
            Local::Send => self.queue(Event::Frame {
                conn: MEMBER,
                frame: MESSAGE.into(),
            }),
            Local::Delete { message } => {
                let entry = self.messages()[usize::from(message)].clone();
                self.runtime.erased = Some(entry.id());
                self.queue(history::Input::Erase(Deletion::new(
                    ROOM.into(),
                    entry.id().into(),
                    entry.ts,
                )));
            }
            Local::Restart { lost } => self.restart(lost),
        }
    }

    fn open(&mut self, end: End) {
        if let Some(database) = usize::from(end.peer).checked_sub(FIRST) {
            let adapter = Adapter::new(Opening {
                support: Support::Messages,
                backbone: NodeId::backbone(database as u64),
                peer_key: self.node.config().peering.key.clone(),
                nonces: NONCES,
                clock: self.runtime.now.unix,
                max_payload: self.node.config().peering.max_payload,
            });
            self.runtime.adapters.insert(end, adapter);
        }
        let role = match end.is_dialer {
            true => Role::Dialed {
                peer: PeerId(end.peer.into()),
                nonces: NONCES,
            },
            false => Role::Peer(NONCES),
        };
        self.queue(Event::Opened {
            conn: end.conn(),
            role,
            source: Source(0),
        });
    }

    fn join(&mut self) {
        let uid = format!("member{}", self.runtime.index);
        let frame = self.runtime.member.get_or_insert_default().join(&uid);
        self.queue(Event::Opened {
            conn: MEMBER,
            role: Role::Accepted,
            source: Source(0),
        });
        self.queue(Event::Frame {
            conn: MEMBER,
            frame,
        });
    }

    fn restart(&mut self, lost: Lost) {
        let runtime = &mut self.runtime;
        match lost {
            Lost::Nothing | Lost::LastWrites(0) => {}
            Lost::LastWrites(count) => {
                runtime.store = runtime.earlier_stores[usize::from(count) - 1].clone()
            }
            Lost::Message(index) => {
                let id = runtime.store.messages()[usize::from(index)].id();
                runtime.store.records.retain(|record| record.id() != id);
            }
        }
        runtime.earlier_stores.clear();
        runtime.writing.clear();
        runtime.adapters.clear();
        runtime.repair_inputs = 0;
        runtime.is_member_in_group = false;
        runtime.has_restarted = true;
        self.node = Node::new(with_archive(&self.bounds), &seed(NODES_MAX));
        self.start();
        if !self.needs_store() {
            self.runtime.store = Store::default();
        }
        if self.runtime.member.is_some() {
            self.join();
        }
    }

    /// A store that nobody will read would only multiply the states.
    fn needs_store(&self) -> bool {
        let is_restored = matches!(
            self.bounds.events.restart,
            Some(Restart::WithStore | Restart::Crash)
        );
        self.bounds.has_archives || is_restored && !self.runtime.has_restarted
    }

    /// Handles the queued inputs, and the due timers apart from that for dials.
    fn run(&mut self) -> Checked {
        for _ in 0..1000 {
            let input = match (self.inputs.pop_front(), self.due_timer()) {
                (Some(input), _) => input,
                (None, None | Some(Deadline::Dial)) => return Ok(()),
                (None, Some(_)) => Event::Timeout.into(),
            };
            for output in Vec::from_iter(self.node.step(self.runtime.now, input)) {
                if self.needs_store() {
                    self.write(|store| store.execute(&output));
                }
                self.execute(output)?;
            }
        }
        Err("P7: a node does not come to rest")
    }

    fn write<T>(&mut self, change: impl FnOnce(&mut Store) -> T) -> T {
        let runtime = &mut self.runtime;
        let may_crash =
            self.bounds.events.restart == Some(Restart::Crash) && !runtime.has_restarted;
        let before = may_crash.then(|| runtime.store.clone());
        let result = change(&mut runtime.store);
        if let Some(before) = before.filter(|before| *before != runtime.store) {
            runtime.earlier_stores.push_front(before);
            runtime.earlier_stores.truncate(LOST_WRITES_MAX);
        }
        result
    }

    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "an unknown output fails the search"
    )]
    fn execute(&mut self, output: Output) -> Checked {
        match output {
            Output::Send { conn, frames } => self.send(conn, frames.iter())?,
            Output::Broadcast { except, frames, .. } => {
                if self.runtime.is_member_in_group && except != Some(MEMBER) {
                    self.send(MEMBER, frames.iter())?;
                }
            }
            Output::Replay { conn, frames } => {
                self.send(conn, frames.iter())?;
                if self.bounds.has_slow_writes && conn != MEMBER {
                    self.runtime.writing.insert(End::of(conn));
                } else {
                    self.queue(Event::Replayed { conn });
                }
            }
            Output::Join { .. } => self.runtime.is_member_in_group = true,
            Output::Leave { .. } => self.runtime.is_member_in_group = false,
            Output::Ping { conn } => self.queue(Event::Pong { conn }),
            Output::Close { conn, why } => {
                require(conn != MEMBER, "P3: a member is disconnected")?;
                let close = Packet::Closed(Ending::CloseFrame(why.code()));
                self.effects
                    .push(Effect::SendTo(End::of(conn).opposite(), close));
                self.forget(End::of(conn));
            }
            Output::Dial { peer } => self.effects.push(Effect::Dial(peer.0 as u8)),
            Output::Store { record, .. } => self.note_accepted(record),
            Output::History(history::Output::Fetch(fetch)) => {
                self.note_repair_input(digest(&self.runtime.store));
                self.queue(history::Input::Fetched(Box::new(
                    self.runtime.store.answer(&fetch, 2),
                )));
            }
            Output::History(history::Output::Copy(copies)) => {
                let answer = self.write(|store| store.copy(*copies));
                self.queue(answer);
            }
            Output::Notice(Notice::Violated { violation, .. }) => {
                let is_normal = matches!(violation, Violation::PeerLoop | Violation::LinkReplaced);
                let is_timeout = matches!(
                    violation,
                    Violation::HeaderTimeout | Violation::TurnTimeout | Violation::NoAnswer
                );
                let may_time_out = self
                    .bounds
                    .events
                    .timeout
                    .is_some_and(Timeout::closes_connections);
                require(
                    is_normal || is_timeout && may_time_out,
                    "F1.4: a node reports a protocol error",
                )?;
            }
            Output::History(history::Output::Deleted(_) | history::Output::Hole { .. })
            | Output::Resume { .. }
            | Output::Notice(_) => {}
            other => panic!("the model does not support {other:?}"),
        }
        Ok(())
    }

    fn note_accepted(&mut self, record: Record) {
        if record.origin == self.node.uid() && is_message(&record.frame) {
            self.runtime
                .member
                .as_mut()
                .expect("a sender")
                .sent
                .push(record);
        }
    }

    fn forget(&mut self, end: End) {
        self.runtime.writing.remove(&end);
        self.runtime.adapters.remove(&end);
        self.effects.push(Effect::Forget(end));
    }

    fn send<'a>(&mut self, conn: ConnId, mut frames: impl Iterator<Item = &'a Frame>) -> Checked {
        let end = End::of(conn);
        while let Some(frame) = frames.next() {
            if let (MEMBER, Some(member)) = (conn, &mut self.runtime.member) {
                member.receive(frame, self.node.uid())?;
            } else if let Some(adapter) = self.runtime.adapters.get_mut(&end) {
                let answers = answers_of(adapter, frame).into_iter();
                self.effects
                    .extend(answers.map(|packet| Effect::SendTo(end, packet)));
            } else {
                let mut packet = vec![frame.clone()];
                if let Some(LinkFrame::Message(_)) = wire::parse(frame) {
                    packet.extend(frames.next().cloned());
                }
                self.effects
                    .push(Effect::SendTo(end.opposite(), Packet::Frames(packet)));
            }
        }
        Ok(())
    }
}

/// Without channels and deletions, an adapter needs no database.
fn answers_of(adapter: &mut Adapter, frame: &Frame) -> Vec<Packet> {
    let actions = adapter.handle(mles_backbone::Event::Frame(frame.clone()));
    let packet = |action| {
        if let AdapterAction::Send(frames) = action {
            Packet::Frames(frames.iter().cloned().collect())
        } else if let AdapterAction::Close(why) = action {
            Packet::Closed(Ending::CloseFrame(why.code()))
        } else {
            panic!("the model does not support {action:?}")
        }
    };
    actions.into_iter().map(packet).collect()
}
