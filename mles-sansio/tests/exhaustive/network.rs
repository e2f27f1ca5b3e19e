//! The states of a network, and the steps between them.

use std::fmt;

use mles_sansio::{ConnId, Ending, Frame};

use crate::FIRST;
use crate::bounds::{Bounds, Events, Lists, Lost, Timeout};
use crate::cache::Cache;
use crate::checks::Checked;
use crate::host::{Cause, Effect, Host, Local};

pub(crate) const NODES_MAX: usize = 4;

/// The end of a connection at `host`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct End {
    pub(crate) host: u8,
    pub(crate) peer: u8,
    pub(crate) is_dialer: bool,
    /// Distinguishes the connections of one dialer to one acceptor.
    number: u8,
}

impl End {
    pub(crate) fn conn(self) -> ConnId {
        ConnId(
            u32::from_be_bytes([self.host, self.peer, self.is_dialer.into(), self.number]).into(),
        )
    }

    pub(crate) fn of(conn: ConnId) -> Self {
        let [.., host, peer, role, number] = conn.0.to_be_bytes();
        Self {
            host,
            peer,
            is_dialer: role == 1,
            number,
        }
    }

    pub(crate) fn opposite(self) -> Self {
        Self {
            host: self.peer,
            peer: self.host,
            is_dialer: !self.is_dialer,
            ..self
        }
    }
}

impl fmt::Display for End {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        let dialer = if self.is_dialer {
            *self
        } else {
            self.opposite()
        };
        write!(f, "n{}>n{}#{}", dialer.host, dialer.peer, self.number)
    }
}

#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) enum Packet {
    /// One frame, or a message header with its payload.
    Frames(Vec<Frame>),
    Closed(Ending),
}

/// The numbers refer to the [`Cache`].
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct State {
    hosts: [u32; NODES_MAX],
    /// The open ends in order, each with the queue of packets that are on their way to it.
    pub(crate) ends: Vec<(End, u32)>,
    /// What may still happen.
    pub(crate) events: Events,
}

impl State {
    fn queue_mut(&mut self, wanted: End) -> Option<&mut u32> {
        self.ends
            .iter_mut()
            .find(|(end, _)| *end == wanted)
            .map(|(_, queue)| queue)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Step {
    Deliver(End),
    Written(End),
    Dial {
        host: u8,
    },
    /// Time passes until repair continues.
    Wait,
    Expire {
        host: u8,
        timeout: Timeout,
    },
    Join {
        host: u8,
    },
    Send {
        host: u8,
    },
    Delete {
        host: u8,
        message: u8,
    },
    Cut(End),
    Restart {
        host: u8,
        lost: Lost,
    },
}

impl Step {
    pub(crate) fn is_timer(self) -> bool {
        matches!(self, Self::Dial { .. } | Self::Wait)
    }

    pub(crate) fn is_failure(self) -> bool {
        matches!(self, Self::Cut(_) | Self::Restart { .. })
            || matches!(self, Self::Expire { timeout, .. } if timeout.closes_connections())
    }
}

pub(crate) struct Network<'a> {
    pub(crate) bounds: Bounds,
    pub(crate) lists: &'a Lists,
    pub(crate) cache: &'a mut Cache,
}

impl Network<'_> {
    pub(crate) fn host(&self, state: &State, host: u8) -> &Host {
        &self.cache.hosts[state.hosts[usize::from(host)] as usize]
    }

    pub(crate) fn hosts(&self, state: &State) -> impl Iterator<Item = &Host> {
        (0..self.lists.len() as u8).map(|host| self.host(state, host))
    }

    /// Nodes without links, or a settled tree with members at the first and the last node.
    pub(crate) fn start(&mut self) -> Checked<State> {
        let mut state = State {
            hosts: [0; NODES_MAX],
            ends: Vec::new(),
            events: self.bounds.events,
        };
        for (index, peers) in self.lists.iter().enumerate() {
            state.hosts[index] = self.cache.number(Host::new(self.bounds, index, peers)?);
        }
        if self.bounds.starts_settled() {
            for host in [0, self.lists.len() as u8 - 1] {
                self.settle(&mut state)?;
                self.tell(&mut state, host, Local::Join)?;
            }
            self.settle(&mut state)?;
        }
        Ok(state)
    }

    fn settle(&mut self, state: &mut State) -> Checked {
        let mut timers = 0;
        for _ in 0..1000 {
            let next = self.transfers(state).next();
            if let Some(step) = next {
                self.apply(state, step)?;
            } else if self.is_settled(state) {
                return Ok(());
            } else if let Some(step) = self.timers(state).into_iter().cycle().nth(timers) {
                self.apply(state, step)?;
                timers += 1;
            }
        }
        Err("P2: the first tree does not form")
    }

    fn transfers(&self, state: &State) -> impl Iterator<Item = Step> {
        let waiting = state
            .ends
            .iter()
            .filter(|(_, queue)| !self.cache.queues[*queue].is_empty());
        let writing = self.hosts(state).flat_map(|host| &host.runtime.writing);
        waiting
            .map(|(end, _)| Step::Deliver(*end))
            .chain(writing.copied().map(Step::Written))
    }

    fn timers(&self, state: &State) -> Vec<Step> {
        let due = (0..)
            .zip(self.hosts(state))
            .filter(|(_, host)| host.due_timer().is_some());
        let wait = self
            .hosts(state)
            .any(Host::waits_for_repair)
            .then_some(Step::Wait);
        due.map(|(host, _)| Step::Dial { host })
            .chain(wait)
            .collect()
    }

    /// All steps that are possible in a state.
    pub(crate) fn steps(&self, state: &State) -> Vec<Step> {
        let events = state.events;
        let mut steps = Vec::from_iter(self.transfers(state));
        if steps.is_empty() || events.early_timers != Some(0) {
            steps.extend(self.timers(state));
        }
        for (host, local) in (0..).zip(self.hosts(state)) {
            if events.messages > 0 && local.runtime.member.is_some() {
                steps.push(Step::Send { host });
            }
            if events.joins > 0 && local.runtime.member.is_none() {
                steps.push(Step::Join { host });
            }
            steps.extend(events.timeout.map(|timeout| Step::Expire { host, timeout }));
            if events.deletion {
                steps.extend(
                    (0..local.messages().len() as u8).map(|message| Step::Delete { host, message }),
                );
            }
            if let Some(restart) = events.restart {
                steps.extend(
                    local
                        .possible_losses(restart)
                        .into_iter()
                        .map(|lost| Step::Restart { host, lost }),
                );
            }
        }
        for (end, _) in state.ends.iter().filter(|_| events.cut) {
            if !steps.contains(&Step::Cut(end.opposite())) {
                steps.push(Step::Cut(*end));
            }
        }
        steps
    }

    pub(crate) fn apply(&mut self, state: &mut State, step: Step) -> Checked {
        let is_early = step.is_timer() && self.transfers(state).next().is_some();
        if let Some(left) = &mut state.events.early_timers {
            *left -= u8::from(is_early);
        }
        match step {
            Step::Deliver(end) => self.deliver(state, end),
            Step::Written(end) => self.tell(state, end.host, Local::Written(end)),
            Step::Dial { host } => self.tell(state, host, Local::Timeout),
            Step::Wait => (0..self.lists.len() as u8).try_for_each(|host| {
                self.tell(
                    state,
                    host,
                    Local::Wait {
                        is_quiet: !is_early,
                    },
                )
            }),
            Step::Expire { host, timeout } => {
                state.events.timeout = None;
                self.tell(state, host, Local::Expire(timeout))
            }
            Step::Join { host } => {
                state.events.joins -= 1;
                if state.events.messages < self.bounds.events.messages {
                    self.tell(state, host, Local::MarkLate)?;
                }
                self.tell(state, host, Local::Join)
            }
            Step::Send { host } => {
                state.events.messages -= 1;
                for other in 0..self.lists.len() as u8 {
                    let member = self.host(state, other).runtime.member.as_ref();
                    if !self.bounds.starts_settled() && member.is_some_and(|member| !member.is_live)
                    {
                        self.tell(state, other, Local::MarkLate)?;
                    }
                }
                self.tell(state, host, Local::Send)
            }
            Step::Delete { host, message } => {
                state.events.deletion = false;
                self.tell(state, host, Local::Delete { message })
            }
            Step::Cut(cut) => {
                state.events.cut = false;
                self.disconnect(state, |end| end == cut || end == cut.opposite());
                Ok(())
            }
            Step::Restart { host, lost } => {
                state.events.restart = None;
                state.ends.retain(|(end, _)| end.host != host);
                self.disconnect(state, |end| end.peer == host);
                self.tell(state, host, Local::Restart { lost })
            }
        }
    }

    /// The number of cuts, restarts and timeouts of connections so far.
    pub(crate) fn failures(&self, state: &State) -> u8 {
        let (all, left) = (self.bounds.events, state.events);
        let has_timed_out =
            left.timeout.is_none() && all.timeout.is_some_and(Timeout::closes_connections);
        u8::from(has_timed_out)
            + u8::from(all.cut != left.cut)
            + u8::from(all.restart != left.restart)
    }

    /// Drops the packets in transit. Each end notices the loss at some later time.
    fn disconnect(&mut self, state: &mut State, is_lost: impl Fn(End) -> bool) {
        let lost = self.cache.packets.number(Packet::Closed(Ending::Lost));
        for (_, queue) in state.ends.iter_mut().filter(|(end, _)| is_lost(*end)) {
            *queue = self.cache.queues.number(vec![lost]);
        }
    }

    fn deliver(&mut self, state: &mut State, end: End) -> Checked {
        let queue = state.queue_mut(end).expect("an open end");
        let (&packet, rest) = self.cache.queues[*queue].split_first().expect("a packet");
        *queue = self.cache.queues.number(rest.to_vec());
        self.run(state, end.host, Cause::Packet(end, packet))
    }

    fn tell(&mut self, state: &mut State, host: u8, local: Local) -> Checked {
        self.run(state, host, Cause::Local(local))
    }

    fn run(&mut self, state: &mut State, host: u8, cause: Cause<u32>) -> Checked {
        let (next, effects) = self
            .cache
            .transition(state.hosts[usize::from(host)], cause)?;
        state.hosts[usize::from(host)] = next;
        for effect in effects.iter() {
            match *effect {
                Effect::SendTo(end, packet) => self.send(state, end, packet),
                Effect::Forget(closed) => state.ends.retain(|(end, _)| *end != closed),
                Effect::Dial(peer) => self.connect(state, host, peer)?,
            }
        }
        Ok(())
    }

    /// Drops a packet that the receiver will never read.
    fn send(&mut self, state: &mut State, end: End, packet: u32) {
        let Cache {
            queues, packets, ..
        } = self.cache;
        if let Some(queue) = state.queue_mut(end)
            && queues[*queue]
                .last()
                .is_none_or(|last| matches!(packets[*last], Packet::Frames(_)))
        {
            *queue = queues.number([&queues[*queue][..], &[packet]].concat());
        }
    }

    fn connect(&mut self, state: &mut State, host: u8, peer: u8) -> Checked {
        // Probes never end, so their ids have to repeat. But the deletion log remembers the id of a
        // link, so a link that follows a failure needs a fresh id.
        let first = if self.bounds.events.deletion {
            50 * self.failures(state)
        } else {
            0
        };
        let dialer = (first..=u8::MAX)
            .map(|number| End {
                host,
                peer,
                is_dialer: true,
                number,
            })
            .find(|new| {
                state
                    .ends
                    .iter()
                    .all(|(end, _)| end != new && *end != new.opposite())
            })
            .expect("a free id");
        let acceptor = (usize::from(peer) < FIRST).then(|| dialer.opposite());
        for end in acceptor.into_iter().chain([dialer]) {
            state.ends.push((end, self.cache.queues.number(Vec::new())));
            state.ends.sort_unstable();
            self.tell(state, end.host, Local::Opened(end))?;
        }
        match acceptor {
            // A late handshake resembles a late dial, so only two nodes try both.
            Some(end) if self.lists.len() > 2 => self.deliver(state, end),
            Some(_) | None => Ok(()),
        }
    }
}
