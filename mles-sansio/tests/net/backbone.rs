//! Engines that hosts share, and the connections of their adapters. In a list of peers, engine `n`
//! is entry `FIRST + n`.

use mles_backbone::{Action as Request, Adapter, Event as Answer, Opening, SentById, Support};

use super::*;
use crate::engine::{Engine, Limits};

mod session;

use session::Session;

/// The entry of the first engine in lists of peers.
pub(crate) const FIRST: usize = 100;

#[derive(Clone, Debug, Default)]
pub(crate) struct Backbones {
    /// Guards of the design that are missing.
    pub(crate) missing: BTreeSet<Guard>,
    /// Hosts that use engines as released servers do, without deletions and losses.
    pub(crate) older_hosts: BTreeSet<usize>,
    engines: Vec<Shared>,
    sessions: BTreeMap<u64, Rc<Session>>,
    next: u64,
    /// What engines keep beside the entries of each channel (E3.6).
    sent: BTreeMap<Name, SentById>,
}

/// A part of the design that tests leave out, to show that it is needed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Guard {
    /// Published messages have a number.
    Counts,
    /// Connections end when the replica becomes the primary.
    EndWithPrimary,
    /// A channel is subscribed to before it is read.
    SubscribedFirst,
}

/// An engine that hosts share.
#[derive(Clone, Debug, Hash)]
struct Shared {
    id: NodeId,
    /// The states of the primary and of all former ones.
    primaries: Vec<Rc<Engine>>,
    /// The state of the replica, which may lack the last moments.
    replica: Rc<Engine>,
}

/// What can happen next on the connection of an adapter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum EngineStep {
    /// The engine executes the next request.
    Execute(u64),
    /// The next answer or published message arrives.
    Answer(u64),
}

impl EngineStep {
    pub(crate) fn session(self) -> u64 {
        let (Self::Execute(session) | Self::Answer(session)) = self;
        session
    }
}

/// What an adapter's action sends to the node. `None` if the action is for the engine.
fn packets_for_node(action: &Request) -> Option<Vec<Packet>> {
    if let Request::Send(frames) = action {
        Some(frames.iter().cloned().map(Packet::Frame).collect())
    } else if let Request::Close(why) = action {
        Some(vec![Packet::Close(why.code())])
    } else {
        (*action == Request::Pong).then(|| vec![Packet::Pong])
    }
}

impl Hash for Backbones {
    fn hash<H: std::hash::Hasher>(&self, state: &mut H) {
        (&self.engines, &self.sessions).hash(state);
    }
}

impl Net {
    /// Adds an engine. Returns its entry for lists of peers.
    pub(crate) fn add_engine(&mut self, limits: Limits) -> usize {
        let engine = Rc::new(Engine::new(limits));
        let engines = &mut self.backbones.engines;
        engines.push(Shared {
            id: NodeId::backbone(engines.len() as u64),
            primaries: vec![engine.clone()],
            replica: engine,
        });
        FIRST + engines.len() - 1
    }

    pub(super) fn connect_backbone(&mut self, host: usize, peer: PeerId) {
        let engine = peer.0 as usize - FIRST;
        let shared = &self.backbones.engines[engine];
        let nonces = Nonces {
            dialer: 1,
            acceptor: 2,
        };
        let is_older = self.backbones.older_hosts.contains(&host);
        let adapter = Adapter::new(Opening {
            support: if is_older {
                Support::Messages
            } else {
                Support::Names
            },
            backbone: shared.id,
            peer_key: self.hosts[host].node.config().peering.key.clone(),
            nonces,
            clock: START + self.time,
            max_payload: 16 << 20,
        });
        let session = Session {
            host,
            engine,
            primary: shared.primaries.len() - 1,
            adapter,
            requests: VecDeque::new(),
            answers: VecDeque::new(),
            subscribed: BTreeSet::new(),
            hears_deletions: false,
            hears_names: false,
            loses_next: false,
            expected: BTreeMap::new(),
        };
        let id = self.backbones.next;
        self.backbones.next += 1;
        self.backbones.sessions.insert(id, Rc::new(session));
        let conn = self.conn(host);
        self.wire([Party::Node(host, conn), Party::Adapter(id)]);
        let (role, source) = (Role::Dialed { peer, nonces }, Source(0));
        self.event(host, Event::Opened { conn, role, source });
    }

    /// A packet of the node arrives at its adapter.
    pub(super) fn adapter_hears(&mut self, id: u64, packet: Packet) {
        match packet {
            Packet::Frame(frame) => self.adapter_event(id, Answer::Frame(frame)),
            Packet::Ping => self.adapter_event(id, Answer::Ping),
            Packet::Close(_) | Packet::Lost => {
                self.backbones.sessions.remove(&id);
            }
            Packet::Pong | Packet::Mark => {}
        }
    }

    fn adapter_event(&mut self, id: u64, mut event: Answer) {
        let Some(session) = self.backbones.sessions.get_mut(&id) else {
            return;
        };
        let session = Rc::make_mut(session);
        if let Some(log) = &mut self.log {
            log.push(format!("{:>9} a{} <- {event:?}", self.time, session.host));
        }
        let known = |channel: &Name| self.backbones.sent.get(channel);
        if let Answer::Read {
            channel, snapshot, ..
        } = &mut event
        {
            snapshot.sent = known(channel).cloned().unwrap_or_default();
        } else if let Answer::Published {
            channel,
            entry,
            sent,
            ..
        } = &mut event
        {
            *sent = known(channel).and_then(|known| known.get(&entry.id()).copied());
        }
        for action in session.adapter.handle(event) {
            if let Request::Add {
                channel,
                entry,
                sent: Some(sent),
                ..
            } = &action
            {
                let known = self.backbones.sent.entry(channel.clone()).or_default();
                known.insert(entry.id(), *sent);
            }
            if let Some(log) = &mut self.log {
                let session = &self.backbones.sessions[&id];
                log.push(format!("{:>9} a{} -> {action:?}", self.time, session.host));
            }
            let Some(packets) = packets_for_node(&action) else {
                let late = self.backbones.missing.contains(&Guard::SubscribedFirst);
                if let Some(session) = self.backbones.sessions.get_mut(&id) {
                    let requests = &mut Rc::make_mut(session).requests;
                    let read = matches!(action, Request::Read { .. });
                    let subscription = if late && read {
                        requests.pop_back()
                    } else {
                        None
                    };
                    requests.push_back(action);
                    requests.extend(subscription);
                }
                continue;
            };
            let party = Party::Adapter(id);
            let closes = matches!(packets[..], [Packet::Close(_)]);
            if let Some(pipe) = self.pipe_from(party) {
                pipe.packets.extend(packets);
            }
            if closes {
                self.backbones.sessions.remove(&id);
                if let Some(pipe) = self.pipe_to(party) {
                    pipe.deaf = true;
                    pipe.packets.clear();
                }
            }
        }
    }

    pub(crate) fn engine_steps(&self) -> Vec<EngineStep> {
        let mut steps = Vec::new();
        for (id, session) in &self.backbones.sessions {
            if !session.requests.is_empty() {
                steps.push(EngineStep::Execute(*id));
            }
            if !session.answers.is_empty() {
                steps.push(EngineStep::Answer(*id));
            }
        }
        steps
    }

    pub(crate) fn engine_step(&mut self, step: EngineStep) {
        match step {
            EngineStep::Execute(id) => self.execute_request(id),
            EngineStep::Answer(id) => {
                let Some(session) = self.backbones.sessions.get_mut(&id) else {
                    return;
                };
                let session = Rc::make_mut(session);
                if let Some(mut answer) = session.answers.pop_front() {
                    if self.backbones.missing.contains(&Guard::Counts) {
                        session.adjust_counts(&mut answer);
                    }
                    self.adapter_event(id, answer);
                }
            }
        }
    }

    fn execute_request(&mut self, id: u64) {
        let Some(session) = self.backbones.sessions.get_mut(&id) else {
            return;
        };
        let session = Rc::make_mut(session);
        let Some(request) = session.requests.pop_front() else {
            return;
        };
        let place = (session.engine, session.primary);
        let engine = &mut self.backbones.engines[place.0].primaries[place.1];
        let is_older = self.backbones.older_hosts.contains(&session.host);
        for publication in session.execute(request, engine, is_older) {
            self.publish(place, &publication);
        }
    }

    fn publish(&mut self, place: (usize, usize), publication: &Answer) {
        for session in self.backbones.sessions.values_mut() {
            let same = (session.engine, session.primary) == place;
            let is_older = self.backbones.older_hosts.contains(&session.host);
            if same && session.has_subscribed_to(publication, is_older) {
                let session = Rc::make_mut(session);
                if session.loses_next {
                    session.loses_next = matches!(publication, Answer::Reported { .. });
                } else {
                    session.answers.push_back(publication.clone());
                }
            }
        }
    }

    /// The connections to engines of these hosts.
    pub(crate) fn sessions_of(&self, hosts: impl Fn(usize) -> bool) -> Vec<u64> {
        let sessions = self.backbones.sessions.iter();
        let sessions = sessions.filter(|(_, session)| hosts(session.host));
        sessions.map(|(id, _)| *id).collect()
    }

    /// A connection to an engine breaks. What is on the way is lost.
    pub(crate) fn lose_session(&mut self, id: u64) {
        self.adapter_event(id, Answer::Lost);
    }

    pub(crate) fn lose_sessions(&mut self, hosts: impl Fn(usize) -> bool) {
        for session in self.sessions_of(hosts) {
            self.lose_session(session);
        }
    }

    /// The next message that is published gets lost on this connection.
    pub(crate) fn lose_next_published(&mut self, id: u64) {
        if let Some(session) = self.backbones.sessions.get_mut(&id) {
            Rc::make_mut(session).loses_next = true;
        }
    }

    /// The replicas catch up.
    pub(crate) fn replicate(&mut self) {
        for engine in &mut self.backbones.engines {
            if let Some(primary) = engine.primaries.last() {
                engine.replica = primary.clone();
            }
        }
    }

    /// The replicas become primaries. With `split`, the former ones go on for those that are
    /// connected to them.
    pub(crate) fn fail_over(&mut self, split: bool) {
        for engine in &mut self.backbones.engines {
            engine.primaries.push(engine.replica.clone());
        }
        if self.backbones.missing.contains(&Guard::EndWithPrimary) {
            for session in self.backbones.sessions.values_mut() {
                let primaries = &self.backbones.engines[session.engine].primaries;
                Rc::make_mut(session).primary = primaries.len() - 1;
            }
        }
        if !split {
            self.end_former_primaries();
        }
    }

    /// Former primaries break all their connections.
    pub(crate) fn end_former_primaries(&mut self) {
        let sessions = self.backbones.sessions.iter();
        let former = sessions.filter(|(_, session)| {
            session.primary + 1 < self.backbones.engines[session.engine].primaries.len()
        });
        for id in former.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.lose_session(id);
        }
    }
}
