//! What a search covers.

use std::time::Duration;

use crate::FIRST;
use crate::trees::part_of_each;

/// The peers of each node.
pub(crate) type Lists = Vec<Vec<usize>>;

#[derive(Clone, Copy)]
pub(crate) struct Bounds {
    pub(crate) networks: Networks,
    pub(crate) events: Events,
    /// The number of messages that a node keeps in memory.
    pub(crate) window: usize,
    pub(crate) has_archives: bool,
    /// Whether a batch is reported as written at any later time, instead of at once.
    pub(crate) has_slow_writes: bool,
    /// The search fails if one network has more states.
    pub(crate) state_limit: usize,
}

/// What may happen at any point of a run, but need not happen.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct Events {
    pub(crate) messages: u8,
    pub(crate) cut: bool,
    pub(crate) deletion: bool,
    pub(crate) restart: Option<Restart>,
    pub(crate) timeout: Option<Timeout>,
    /// The members that may join, each at any node that has none.
    pub(crate) joins: u8,
    /// How many timers may fire while a packet is in transit. `None` is no limit.
    pub(crate) early_timers: Option<u8>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Restart {
    WithoutStore,
    WithStore,
    /// The store loses up to [`LOST_WRITES_MAX`] of its last writes.
    Crash,
    /// The archive loses any one message. A join cannot recover an older one, so this needs repair.
    Damage,
}

/// One node's clock jumps ahead, so that all timeouts up to this kind expire there.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Timeout {
    /// The wait for the upstream's history (W1.1, S3.2).
    History,
    /// The wait for a handshake, for the answer to a turn, or for a suspected upstream (O1.8, G1.7, R1.6).
    Answer,
    /// The silence of all links (U1.6).
    Silence,
}

impl Timeout {
    pub(crate) fn length(self) -> Duration {
        Duration::from_secs(match self {
            Self::History => 2,
            Self::Answer => 10,
            Self::Silence => 20,
        })
    }

    pub(crate) fn closes_connections(self) -> bool {
        self != Self::History
    }
}

/// What a store loses in a restart.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Lost {
    Nothing,
    LastWrites(u8),
    Message(u8),
}

pub(crate) const LOST_WRITES_MAX: usize = 2;

impl Bounds {
    pub(crate) fn of(networks: Networks) -> Self {
        Self {
            networks,
            events: Events {
                messages: 0,
                cut: false,
                deletion: false,
                restart: None,
                timeout: None,
                joins: 0,
                early_timers: None,
            },
            window: 1,
            has_archives: false,
            has_slow_writes: false,
            state_limit: 100_000,
        }
    }

    pub(crate) fn messages(mut self, count: u8) -> Self {
        self.events.messages = count;
        self
    }

    pub(crate) fn cut(mut self) -> Self {
        self.events.cut = true;
        self
    }

    pub(crate) fn deletion(mut self) -> Self {
        self.events.deletion = true;
        self
    }

    pub(crate) fn restart(mut self, restart: Restart) -> Self {
        self.events.restart = Some(restart);
        self
    }

    pub(crate) fn timeout(mut self, timeout: Timeout) -> Self {
        self.events.timeout = Some(timeout);
        self
    }

    /// Starts without links and members, instead of from a settled tree.
    pub(crate) fn joins(mut self, count: u8) -> Self {
        self.events.joins = count;
        self
    }

    pub(crate) fn early_timers(mut self, count: u8) -> Self {
        self.events.early_timers = Some(count);
        self
    }

    pub(crate) fn window(self, window: usize) -> Self {
        Self { window, ..self }
    }

    pub(crate) fn archives(self) -> Self {
        Self {
            has_archives: true,
            ..self
        }
    }

    pub(crate) fn slow_writes(self) -> Self {
        Self {
            has_slow_writes: true,
            ..self
        }
    }

    pub(crate) fn state_limit(self, state_limit: usize) -> Self {
        Self {
            state_limit,
            ..self
        }
    }

    pub(crate) fn starts_settled(&self) -> bool {
        self.has_members() && self.events.joins == 0
    }

    pub(crate) fn has_members(&self) -> bool {
        self.events.messages > 0
    }
}

#[derive(Clone, Copy)]
pub(crate) enum Networks {
    One(&'static [&'static [usize]]),
    /// Each node lists up to this number of peers, in any order. A node may list itself.
    All {
        nodes: usize,
        peers: usize,
    },
    /// Each of three nodes lists any of the others, in any order.
    Three,
    /// The connected networks among [`Three`](Self::Three).
    ThreeConnected,
    /// Each node lists up to two nodes or databases, and some node lists a database.
    Backbones {
        nodes: usize,
        databases: usize,
    },
}

impl Networks {
    pub(crate) fn lists(self) -> Vec<Lists> {
        match self {
            Self::One(lists) => vec![lists.iter().map(|list| list.to_vec()).collect()],
            Self::All { nodes, peers } => combinations(nodes, 0, peers).collect(),
            Self::Three => combinations(3, 0, 2).filter(has_no_self_dial).collect(),
            Self::ThreeConnected => {
                let mut all = Self::Three.lists();
                all.retain(|lists| {
                    part_of_each(lists)
                        .windows(2)
                        .all(|parts| parts[0] == parts[1])
                });
                all
            }
            Self::Backbones { nodes, databases } => combinations(nodes, databases, 2)
                .filter(|lists| lists.iter().flatten().any(|peer| *peer >= FIRST))
                .filter(|lists| nodes < 3 || has_no_self_dial(lists))
                .collect(),
        }
    }
}

/// A node's dial to itself ends with the handshake, as the searches of two and four nodes show.
fn has_no_self_dial(lists: &Lists) -> bool {
    lists
        .iter()
        .enumerate()
        .all(|(own, list)| !list.contains(&own))
}

fn combinations(nodes: usize, databases: usize, peers: usize) -> impl Iterator<Item = Lists> {
    let mut lists = vec![Vec::new()];
    let mut next = 0;
    while let Some(list) = lists.get(next).filter(|list| list.len() < peers).cloned() {
        let others = (0..nodes)
            .chain(FIRST..FIRST + databases)
            .filter(|peer| !list.contains(peer));
        lists.extend(others.map(|peer| [&list[..], &[peer]].concat()));
        next += 1;
    }
    // Each digit of a network's number selects the list of one node.
    let (base, digits) = (lists.len(), nodes as u32);
    (0..base.pow(digits)).map(move |number| {
        (0..digits)
            .map(|digit| lists[number / base.pow(digit) % base].clone())
            .collect()
    })
}
