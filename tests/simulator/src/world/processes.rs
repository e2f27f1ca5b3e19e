//! The runtime of a server process: it connects the node, the writer and the readers to the world.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use mles_sansio::history::{self, Fetch, Progress};
use mles_sansio::{
    ConnId, DialFault, Ending, Event as NodeEvent, Frame, Frames, GroupId, Input, Node, NodeId,
    Nonces, Output, PeerId, Role, Source,
};
use mles_server::SideEffect;
use mles_server::peers::registry::DialTarget;
use mles_server::run::stepped::Services;

use super::monitors::Observer;
use super::network::{End, Packet};
use super::{Detail, Event, World};
use crate::coverage::Rare;
use crate::ledger::{Id, Receipt, number_in};
use crate::machine::lock;
use crate::plan::{CHANNELS, MILLISECOND};
use crate::threads::Threads;
use crate::trace::plain::describe;

pub(super) struct Process {
    pub(super) server: usize,
    pub(super) threads: Arc<Threads>,
    pub(super) uid: NodeId,
    /// `None` when the process has ended, and for a port.
    pub(super) services: Option<Services>,
    /// The inbox of a running port.
    pub(super) port_inputs: Option<VecDeque<Input>>,
    pub(super) observer: Option<Observer>,
    is_keep_off: bool,
    groups: BTreeMap<ConnId, GroupId>,
    fetches: VecDeque<Fetch>,
    /// An answer of the archive on its way to the node.
    answer: Option<Input>,
}

impl Process {
    /// A process without services is a port.
    pub(super) fn new(
        server: usize,
        threads: Arc<Threads>,
        uid: NodeId,
        services: Option<Services>,
        is_keep_off: bool,
    ) -> Self {
        Self {
            server,
            threads,
            uid,
            port_inputs: services.is_none().then(VecDeque::new),
            services,
            observer: None,
            is_keep_off,
            groups: BTreeMap::new(),
            fetches: VecDeque::new(),
            answer: None,
        }
    }

    pub(super) fn inspect<T>(&self, read: impl FnOnce(&Node) -> T) -> Option<T> {
        lock(&self.threads.main)
            .as_ref()
            .map(|main| read(&main.node))
    }

    pub(super) fn is_running(&self) -> bool {
        self.services.is_some() || self.port_inputs.is_some()
    }

    pub(super) fn next_port_input(&mut self) -> Option<Input> {
        self.port_inputs.as_mut()?.pop_front()
    }

    /// A port needs no notes, because each of its answers is judged at once.
    pub(super) fn node_observer(&mut self) -> Option<&mut Observer> {
        self.observer.as_mut().filter(|_| self.services.is_some())
    }

    fn queue(&mut self, input: impl Into<Input>) {
        let input = input.into();
        if let (Some(observer), Input::Event(event)) = (self.node_observer(), &input) {
            observer.events.push(event.clone());
        }
        if let Some(services) = &self.services {
            services.inbox().send(input);
        } else if let Some(inputs) = &mut self.port_inputs {
            inputs.push_back(input);
        }
    }
}

impl World<'_> {
    pub(super) fn input(&mut self, process: usize, input: impl Into<Input>) {
        self.fire_due_timers(process);
        self.processes[process].queue(input);
        self.settle(process);
    }

    /// Runs the node until it is idle, and schedules the other threads.
    pub(super) fn settle(&mut self, index: usize) {
        if self.processes[index].port_inputs.is_some() {
            return self.settle_port(index);
        }
        let threads = self.processes[index].threads.clone();
        let mut watch_at = None;
        while let Some(services) = &self.processes[index].services {
            watch_at = services.watch(self.clock.instant());
            threads.run_node();
            let outputs = std::mem::take(&mut *lock(&threads.outputs));
            let effects = std::mem::take(&mut *lock(&threads.effects));
            if outputs.is_empty() && effects.is_empty() {
                self.judge_node(index, &[]);
                break;
            }
            outputs
                .into_iter()
                .for_each(|output| self.execute(index, output));
            let mut dials = Vec::new();
            for effect in effects {
                if let SideEffect::Dial(DialTarget::Peer(peer)) = effect {
                    dials.push(peer.0 as usize);
                } else if let SideEffect::Restart = effect {
                    self.schedule(self.now(), Event::Restart(index));
                }
            }
            self.judge_node(index, &dials);
            dials.into_iter().for_each(|peer| self.dial(index, peer));
        }
        let (now, process) = (self.now(), &mut self.processes[index]);
        let Some(services) = &process.services else {
            return;
        };
        process
            .fetches
            .extend(std::iter::from_fn(|| services.next_fetch()));
        let timer = process
            .inspect(Node::next_timeout)
            .flatten()
            .map(|(at, _)| threads.started + at.as_micros());
        if !process.fetches.is_empty() || process.answer.is_some() {
            // In half of the runs, reads come from the cache, and do not wait for the disk.
            let latency = if self.setup.seed.is_multiple_of(2) {
                threads.machine.disk_latency()
            } else {
                20 * MILLISECOND
            };
            self.schedule(now + latency, Event::Reader(index));
        }
        if let Some(at) = timer
            .into_iter()
            .chain(watch_at.map(|at| self.clock.time_of(at)))
            .min()
        {
            self.schedule(at.max(now), Event::NodeTimer(index));
        }
        if let Some(due) = threads.writer_due() {
            self.schedule(
                due.max(now + threads.machine.disk_latency()),
                Event::Writer(index),
            );
        }
    }

    pub(super) fn fire_node_timer(&mut self, process: usize) {
        self.processes[process].queue(NodeEvent::Timeout);
        self.settle(process);
    }

    pub(super) fn step_writer(&mut self, process: usize) {
        let threads = &self.processes[process].threads;
        if threads.writer_due().is_some_and(|due| due <= self.now())
            && !threads.machine.has(|state| state.stalled_disk)
        {
            threads.step_writer();
            self.activity += 1;
        }
        self.settle(process);
    }

    pub(super) fn step_reader(&mut self, index: usize) {
        let had_errors = self.processes[index].answer.is_none() && !self.errors(index).is_empty();
        let process = &mut self.processes[index];
        self.activity += 1;
        if let Some(answer) = process.answer.take() {
            process.queue(answer);
        } else if let (Some(fetch), Some(services)) =
            (process.fetches.pop_front(), &process.services)
        {
            let answer = services.answer(fetch.clone());
            if let Input::History(history::Input::Fetched(fetched)) = &answer {
                let (count, progress, has_hole) =
                    (fetched.messages.len(), fetched.progress, fetched.has_hole);
                if progress == Progress::Failed && !had_errors {
                    self.expect_error(index, "read its archive");
                }
                self.count(Rare::PeerReadsArchive, fetch.is_for_link() && count > 0);
                self.count(Rare::FeedReadsArchive, fetch.is_for_feed());
                self.count(Rare::WindowIsRefilled, fetch.is_refill() && count > 0);
                self.count(Rare::CatchUpHasSeveralParts, progress == Progress::More);
                self.count(Rare::ArchiveIsBehind, progress == Progress::Behind);
                self.count(Rare::ArchiveHasFailed, progress == Progress::Failed);
                self.count(Rare::ArchiveHasHole, has_hole && progress == Progress::End);
                let hole = if has_hole { ", with a hole" } else { "" };
                self.tell(Detail::Frames, || { let request = describe(fetch.id); let progress = describe(progress); format!("Process {index} reads {count} messages for request {request}: {progress}{hole}") });
            }
            self.processes[index].answer = Some(answer);
        }
        self.settle(index);
    }

    pub(super) fn dial(&mut self, from: usize, server: usize) {
        let peer = PeerId(server as u32);
        let dialer = self.processes[from].server;
        let Some(to) = self.servers[server]
            .process
            .filter(|_| !self.is_cut_off(dialer, server))
        else {
            self.record(Some("U1.3"), |_| {
                format!("Server {dialer} cannot reach server {server}.")
            });
            return self.processes[from].queue(NodeEvent::DialFailed {
                peer,
                why: DialFault::Unreachable,
            });
        };
        self.record(None, |_| format!("Server {dialer} dials server {server}."));
        let pipe = self.connect(End::Process(from), to);
        let nonces = Nonces {
            dialer: pipe as u128,
            acceptor: pipe as u128 + 1,
        };
        self.opened(from, pipe, Role::Dialed { peer, nonces });
        self.opened(to, pipe ^ 1, Role::Peer(nonces));
    }

    pub(super) fn opened(&mut self, process: usize, pipe: usize, role: Role) {
        self.processes[process].queue(NodeEvent::Opened {
            conn: ConnId(pipe as u64),
            role,
            source: Source::default(),
        });
    }

    fn pause(&mut self, conn: ConnId, is_paused: bool) {
        let pipe = conn.0 as usize ^ 1;
        self.pipes[pipe].is_paused = is_paused;
        self.count(Rare::SenderIsPaused, is_paused);
        self.schedule(self.now(), Event::Pipe(pipe));
    }

    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "the driver executes the other outputs"
    )]
    fn execute(&mut self, process: usize, output: Output) {
        let groups = &mut self.processes[process].groups;
        match output {
            Output::Send { conn, frames } => self.send_live(process, conn, &frames),
            Output::Broadcast {
                group,
                except,
                frames,
            } => {
                let members = groups
                    .iter()
                    .filter(|(conn, own)| **own == group && Some(**conn) != except);
                for conn in Vec::from_iter(members.map(|(conn, _)| *conn)) {
                    self.send_live(process, conn, &frames);
                }
            }
            Output::Replay { conn, frames } => {
                frames
                    .iter()
                    .for_each(|frame| self.write(conn.0 as usize, Packet::Frame(frame.clone())));
                self.write(conn.0 as usize, Packet::Written);
            }
            Output::Join { conn, group } => _ = groups.insert(conn, group),
            Output::Leave { conn, .. } => _ = groups.remove(&conn),
            Output::Resume { conn, .. } => {
                self.pipes[conn.0 as usize ^ 1].awaits_resume = false;
                self.schedule(self.now(), Event::Pipe(conn.0 as usize ^ 1));
            }
            Output::Ping { conn } => self.write(conn.0 as usize, Packet::Ping),
            Output::Discard { conn } => {
                self.discard(conn.0 as usize);
                self.write(conn.0 as usize, Packet::Drained);
            }
            Output::Close { conn, why } => {
                groups.remove(&conn);
                self.close(conn.0 as usize, Packet::Close(why.code()));
            }
            Output::History(history::Output::Pause(conn)) => self.pause(conn, true),
            Output::History(history::Output::Unpause(conn)) => self.pause(conn, false),
            _ => {}
        }
    }

    fn send_live(&mut self, process: usize, conn: ConnId, frames: &Frames) {
        let pipe = conn.0 as usize;
        if self.pipes[pipe].outbox > self.setup.limits.outbox {
            self.count(Rare::ReaderLags, true);
            return self.processes[process].queue(NodeEvent::Overrun { conn });
        }
        for frame in frames.iter() {
            self.pipes[pipe].outbox += frame.payload.len();
            self.write(pipe, Packet::Frame(frame.clone()));
        }
    }

    pub(super) fn process_receives(&mut self, process: usize, pipe: usize, packet: Packet) {
        let conn = ConnId(pipe as u64);
        let event = match packet {
            Packet::Frame(frame) if self.traffic.is_some() => {
                return self.process_reads_traffic(process, pipe, frame);
            }
            Packet::Frame(frame) => return self.process_reads(process, pipe, frame),
            Packet::Ping => NodeEvent::Heard { conn },
            Packet::Pong => NodeEvent::Pong { conn },
            Packet::Written => NodeEvent::Replayed { conn },
            Packet::Drained => NodeEvent::Drained { conn },
            Packet::Close(code) => NodeEvent::Closed {
                conn,
                how: Ending::CloseFrame(code),
            },
            Packet::Reset => {
                self.processes[process].groups.remove(&conn);
                self.open_pipes.remove(&pipe);
                NodeEvent::Closed {
                    conn,
                    how: Ending::Lost,
                }
            }
        };
        self.input(process, event);
    }

    /// Passes a frame to a node or a port, without looking inside either.
    fn process_reads_traffic(&mut self, index: usize, pipe: usize, frame: Frame) {
        let is_port = self.processes[index].port_inputs.is_some();
        if is_port {
            // A timer that is already due may close the connection.
            self.settle_port(index);
        }
        let incoming = &mut self.pipes[pipe ^ 1];
        incoming.awaits_resume = std::mem::take(&mut incoming.is_before_header) && !is_port;
        if let Some(traffic) = self
            .traffic
            .as_mut()
            .filter(|_| self.open_pipes.contains(&pipe))
        {
            traffic.server_reads(pipe / 2, &frame, self.clock.now());
        }
        let conn = ConnId(pipe as u64);
        self.input(index, NodeEvent::Frame { conn, frame });
    }

    /// Passes a frame to the node, and tells the ledger if the node has accepted it as a message.
    fn process_reads(&mut self, index: usize, pipe: usize, frame: Frame) {
        let incoming = &mut self.pipes[pipe ^ 1];
        incoming.awaits_resume = std::mem::take(&mut incoming.is_before_header);
        // The handshakes of a ring's probes never end.
        self.activity += u64::from(!incoming.awaits_resume);
        let (label, message) = (
            incoming.previous.replace(frame.clone()),
            number_in(&frame.payload),
        );
        let is_part = label
            .as_ref()
            .is_some_and(|label| label.payload.windows(6).any(|word| word == br#""part""#));
        incoming.sent_ahead = message.filter(|_| is_part).or(incoming.sent_ahead);
        let message = message.or(incoming.sent_ahead.filter(|_| frame.payload.is_empty()));
        self.count(Rare::PayloadIsSentAhead, is_part);
        self.ledger.has_loss_on_link |= frame.payload.ends_with(b"]}}"); // V5.3
        if frame.payload.starts_with(b"{")
            && frame.payload.windows(8).any(|word| word == br#""copies""#)
        {
            let (server, now) = (self.processes[index].server, self.now());
            self.ledger.first_copies.entry(server).or_insert(now);
        }
        let process = &mut self.processes[index];
        let before = process.inspect(Node::stats).unwrap_or_default();
        process.queue(NodeEvent::Frame {
            conn: ConnId(pipe as u64),
            frame,
        });
        let process = &self.processes[index];
        process.threads.run_node();
        if let Some((message, after)) = message.zip(process.inspect(Node::stats)) {
            let receipt = self.receipt(index, message);
            if after.messages > before.messages {
                let channel = CHANNELS[self.ledger.channel_of(message)];
                let newest = process.inspect(|node| newest_own(node, channel)).flatten();
                let (id, position) =
                    newest.expect("a message is in the window or among its losses");
                let is_copy = self.ledger.accept(
                    message,
                    id,
                    [position, process.threads.machine.date()],
                    receipt,
                );
                self.count(Rare::MessageIsSentAgain, is_copy);
            } else if after.link_accepted > before.link_accepted {
                let id = label.and_then(|label| Id::of_label(&label.payload));
                self.ledger
                    .receive(message, id.expect("a label precedes a message"), receipt);
            }
        }
        self.settle(index);
    }

    pub(super) fn receipt(&self, process: usize, message: usize) -> Receipt {
        let Process {
            server,
            is_keep_off,
            ..
        } = self.processes[process];
        let keep = self.setup.servers[server].keep[self.ledger.channel_of(message)];
        Receipt {
            server,
            at: self.now(),
            order: self.ledger.receipt_count(message),
            is_kept: !keep.is_empty() && !is_keep_off,
            forgotten_at: None,
            is_promised: false,
        }
    }
}

/// The id and the position of the last message that a node has accepted.
fn newest_own(node: &Node, channel: &str) -> Option<(Id, u64)> {
    let held = node
        .history(channel)
        .map(|entry| (entry.origin, entry.id(), entry.ts));
    let lost = node
        .losses()
        .filter(|loss| *loss.channel == *channel)
        .map(|loss| (loss.origin, loss.id(), loss.ts));
    let (_, id, position) = held
        .chain(lost)
        .filter(|(origin, ..)| *origin == node.uid())
        .max()?;
    Some((Id::new(id.server, id.number), position))
}
