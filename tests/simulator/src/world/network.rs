//! Connections with latency and bandwidth. The pipes `2n` and `2n + 1` are the two directions of one connection.

use std::collections::VecDeque;

use mles_sansio::Frame;

use super::{Detail, Event, World};
use crate::machine::lock;
use crate::plan::{MILLISECOND, Time};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum End {
    Process(usize),
    Member(usize),
    Watcher(usize),
    /// The client of a rolling update.
    BaseClient(usize),
}

impl std::fmt::Display for End {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Process(index) => write!(f, "Process {index}"),
            Self::Member(index) => write!(f, "Member {index}"),
            Self::Watcher(index) => write!(f, "Watcher {index}"),
            Self::BaseClient(index) => write!(f, "Base client {index}"),
        }
    }
}

#[derive(Clone, Debug)]
pub(super) enum Packet {
    Frame(Frame),
    Ping,
    Pong,
    Close(u16),
    Reset,
    /// These two return to the sender when everything before them has left.
    Written,
    Drained,
}

struct Queued {
    at: Time,
    packet: Packet,
    /// Its index in a recording.
    flight: Option<usize>,
}

/// An end knows its connection by the index of the pipe that it writes to.
pub(super) struct Pipe {
    pub(super) from: End,
    queue: VecDeque<Queued>,
    /// The receiver reads one frame, and then waits for the node.
    pub(super) is_before_header: bool,
    pub(super) awaits_resume: bool,
    pub(super) is_paused: bool,
    /// Bytes of live frames since the queue was last empty.
    pub(super) outbox: usize,
    /// The previous frame, which on a link describes the next one.
    pub(super) previous: Option<Frame>,
    /// The message whose payload has last been sent ahead (V10.6).
    pub(super) sent_ahead: Option<usize>,
}

impl Pipe {
    /// Whether the sender waits for the socket.
    pub(super) fn is_busy(&self) -> bool {
        self.queue
            .iter()
            .any(|queued| matches!(queued.packet, Packet::Written | Packet::Reset))
    }

    pub(super) fn is_idle(&self) -> bool {
        self.queue.is_empty()
    }

    pub(super) fn carries(&self, flight: usize) -> bool {
        self.queue
            .iter()
            .any(|queued| queued.flight == Some(flight))
    }
}

impl World<'_> {
    /// Returns the dialer's pipe.
    pub(super) fn connect(&mut self, dialer: End, process: usize) -> usize {
        for (from, to) in [
            (dialer, End::Process(process)),
            (End::Process(process), dialer),
        ] {
            self.open_pipes.insert(self.pipes.len());
            self.pipes.push(Pipe {
                from,
                queue: VecDeque::new(),
                is_before_header: matches!(to, End::Process(_)),
                awaits_resume: false,
                is_paused: false,
                outbox: 0,
                previous: None,
                sent_ahead: None,
            });
        }
        self.pipes.len() - 2
    }

    fn servers_of(&self, pipe: usize) -> impl Iterator<Item = usize> {
        [pipe, pipe ^ 1]
            .into_iter()
            .filter_map(|pipe| match self.pipes[pipe].from {
                End::Process(process) => Some(self.processes[process].server),
                End::Member(_) | End::Watcher(_) | End::BaseClient(_) => None,
            })
    }

    pub(super) fn write(&mut self, pipe: usize, packet: Packet) {
        if let End::Process(process) = self.pipes[pipe].from
            && let Some(observer) = self.processes[process].node_observer()
        {
            observer.note_packet(pipe, &packet);
        }
        if !self.open_pipes.contains(&pipe) {
            return;
        }
        if let (Some(traffic), End::Process(process), Packet::Frame(frame)) =
            (&mut self.traffic, self.pipes[pipe].from, &packet)
        {
            traffic.server_writes(process, &frame.payload);
        }
        let is_slow = self
            .servers_of(pipe)
            .any(|server| self.servers[server].machine.has(|state| state.slow_lines));
        let mix = self.servers_of(pipe).sum::<usize>() as u64 + self.setup.seed % 3;
        let latency = match self.setup.stage {
            Some(_) => 50 * MILLISECOND,
            None => [1, 8, 60][mix as usize % 3] * MILLISECOND,
        };
        let flight = self.record_departure(pipe, &packet);
        let (latency, is_slow) = match &packet {
            Packet::Frame(frame) if is_slow && self.is_forming_mesh() => {
                (latency + self.mesh_delay(frame), false)
            }
            // If pings were faster than frames, a frame could delay them long enough for R1.6 to close the link.
            Packet::Ping | Packet::Pong if is_slow && self.is_forming_mesh() => {
                (latency + self.line_delay(), false)
            }
            Packet::Frame(_)
            | Packet::Ping
            | Packet::Pong
            | Packet::Close(_)
            | Packet::Reset
            | Packet::Written
            | Packet::Drained => (latency, is_slow),
        };
        let (now, queue) = (self.now(), &mut self.pipes[pipe].queue);
        let free_at = queue.back().map_or(now, |last| now.max(last.at));
        let at = match &packet {
            Packet::Frame(frame) if is_slow => {
                free_at + 200 * MILLISECOND + 50 * frame.payload.len() as Time
            }
            Packet::Written | Packet::Drained => free_at,
            Packet::Frame(_) | Packet::Ping | Packet::Pong | Packet::Close(_) | Packet::Reset => {
                free_at.max(now + latency)
            }
        };
        queue.push_back(Queued { at, packet, flight });
        self.schedule(at, Event::Pipe(pipe));
    }

    pub(super) fn discard(&mut self, pipe: usize) {
        self.pipes[pipe].queue.clear();
    }

    /// The writer of a pipe sends a last packet, and forgets the connection.
    pub(super) fn close(&mut self, pipe: usize, last: Packet) {
        self.write(pipe, last);
        self.open_pipes.remove(&pipe);
    }

    /// Loses what is in flight. The reader of the pipe learns of that after a delay.
    pub(super) fn reset(&mut self, pipe: usize, delay: Time) {
        let at = self.now() + delay;
        self.pipes[pipe].queue = [Queued {
            at,
            packet: Packet::Reset,
            flight: None,
        }]
        .into();
        self.schedule(at, Event::Pipe(pipe));
    }

    pub(super) fn pipes_of(&self, end: End) -> Vec<usize> {
        self.open_pipes
            .iter()
            .copied()
            .filter(|pipe| self.pipes[*pipe].from == end)
            .collect()
    }

    /// Breaks all connections of an end in both directions.
    pub(super) fn cut(&mut self, end: End, delay: Time) {
        for pipe in self.pipes_of(end) {
            self.reset(pipe ^ 1, 0);
            self.reset(pipe, delay);
        }
    }

    /// Breaks the connections between two servers, and prevents new ones.
    pub(super) fn cut_line(&mut self, one: usize, other: usize) {
        for (from, to) in [(one, other), (other, one)] {
            self.servers[from].cut_lines.insert(to);
            for pipe in 0..self.pipes.len() {
                if self.servers_of(pipe).eq([from, to]) {
                    self.reset(pipe, 0);
                }
            }
        }
    }

    pub(super) fn is_cut_off(&self, one: usize, other: usize) -> bool {
        let is_alone = |server: usize| self.servers[server].machine.has(|state| state.partition);
        is_alone(one) || is_alone(other) || self.servers[one].cut_lines.contains(&other)
    }

    /// Delivers the next packet if it is due.
    pub(super) fn pump(&mut self, index: usize) {
        let (pipe, to) = (&self.pipes[index], self.pipes[index ^ 1].from);
        let Some(Queued { at, packet, .. }) = pipe.queue.front() else {
            return;
        };
        let is_link = self.servers_of(index).count() == 2;
        let partitions = self.servers_of(index).filter(|_| is_link);
        let at = partitions
            .map(|server| lock(&self.servers[server].machine.state).partition)
            .fold(*at, Time::max);
        if at > self.now() {
            return self.schedule(at, Event::Pipe(index));
        }
        let is_unread = pipe.is_paused || pipe.awaits_resume;
        if is_unread && matches!(packet, Packet::Frame(_) | Packet::Ping | Packet::Close(_)) {
            return;
        }
        let pipe = &mut self.pipes[index];
        let (from, Queued { packet, flight, .. }) =
            (pipe.from, pipe.queue.pop_front().expect("it is not empty"));
        match pipe.queue.front() {
            Some(&Queued { at, .. }) => self.schedule(at, Event::Pipe(index)),
            None => pipe.outbox = 0,
        }
        let own = if matches!(packet, Packet::Written | Packet::Drained) {
            index
        } else {
            index ^ 1
        };
        if !self.open_pipes.contains(&own) {
            return;
        }
        self.record_arrival(index, &packet, flight);
        match &packet {
            Packet::Ping => self.write(own, Packet::Pong),
            Packet::Frame(frame) => {
                let text = || {
                    String::from_utf8_lossy(&frame.payload)
                        .trim_end()
                        .replace('\n', " ")
                };
                self.tell(Detail::Frames, || format!("{from} > {to}: {}", text()));
            }
            Packet::Close(code) => {
                self.tell(Detail::Frames, || format!("{from} > {to}: close {code}"))
            }
            Packet::Reset => {
                self.tell(Detail::Frames, || format!("{from} > {to}: connection lost"))
            }
            Packet::Pong | Packet::Written | Packet::Drained => {}
        }
        match self.pipes[own].from {
            End::Process(process) => self.process_receives(process, own, packet),
            End::Member(member) => self.member_receives(member, own, packet),
            End::Watcher(watcher) => self.watcher_receives(watcher, packet),
            End::BaseClient(update) => self.base_client_receives(update, packet),
        }
    }
}
