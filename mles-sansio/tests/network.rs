//! Random histories of small networks: clients join, send and leave, connections stall and break,
//! nodes restart, the network is partitioned, and clocks differ. Then all faults end, and the
//! properties of spec/peering.md have to hold.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use mles_sansio::{Config, Event, Seed, peering};
use proptest::prelude::*;

use crate::backbone::LIMITS;
use crate::engine::Limits;
use crate::net::Net;
use crate::search;

mod checks;
mod worlds;

pub(crate) use worlds::{EngineFault, Step, World, steps, worlds};

struct Run {
    net: Net,
    world: World,
    stalled: BTreeSet<(usize, usize)>,
    stalled_sessions: BTreeSet<u64>,
    split: u8,
    lives: Vec<usize>,
    numbers: BTreeMap<usize, u32>,
}

impl Run {
    fn new(world: &World) -> Self {
        let mut net = Net::default();
        for (host, offset) in world.offsets.iter().enumerate() {
            let peering = peering::Config {
                open: true,
                link_bytes: world.link_bytes,
                origins: world.origins,
                max_payload: world.maxes[host],
                linger: Duration::from_millis(world.linger),
                ..peering::Config::default()
            };
            let config = Config {
                history_limit: world.limits[host],
                history_bytes: world.history_bytes,
                history_channel_bytes: world.history_bytes / 4,
                store_history: true,
                peering,
                ..Config::default()
            };
            let seed = Self::seed(world, host, 0);
            net.add(config, &seed, offset * 1_000_000);
        }
        let entries = world.limits.iter().max().copied().unwrap_or(0);
        net.add_engine(Limits { entries, ..LIMITS });
        for (host, list) in world.lists.iter().enumerate() {
            net.peers(host, list);
        }
        Self {
            net,
            world: world.clone(),
            stalled: BTreeSet::new(),
            stalled_sessions: BTreeSet::new(),
            split: 0,
            lives: vec![0; world.lists.len()],
            numbers: BTreeMap::new(),
        }
    }

    fn seed(world: &World, host: usize, life: usize) -> Seed {
        let mut seed = [world.seed; 32];
        (seed[0], seed[1]) = (host as u8, life as u8);
        Seed(seed)
    }

    fn step(&mut self, step: &Step) {
        let hosts = self.net.hosts.len();
        match *step {
            Step::Peers { host, ref list } => {
                let host = usize::from(host) % hosts;
                // A subset in another order. Other peers could connect separate parts.
                let all = &self.world.lists[host];
                let mut list: Vec<usize> = list.iter().filter_map(|it| pick(all, *it)).collect();
                let mut known = BTreeSet::new();
                list.retain(|peer| known.insert(*peer));
                self.net.peers(host, &list);
            }
            Step::Shutdown { host } => {
                self.net.event(usize::from(host) % hosts, Event::Shutdown);
                self.step(&Step::Restart { host });
            }
            Step::Run { count, order } => {
                for turn in 0..u64::from(count) {
                    let draw = Seed([order as u8; 32]).block("run", u64::from(order) << 8 | turn);
                    if !self.one(draw as usize) {
                        self.net.advance(Duration::from_millis(500));
                    }
                }
            }
            Step::Wait { millis } => self.net.time += u64::from(millis) * 1_000,
            Step::Join { host, uid, channel } => {
                let host = usize::from(host) % hosts;
                let (uid, channel) = (format!("u{uid}"), format!("c{channel}"));
                self.net.join(host, &uid, &channel);
            }
            Step::Say {
                client,
                count,
                more,
            } => {
                let Some(client) = self.client(client) else {
                    return;
                };
                for _ in 0..count {
                    let number = self.numbers.entry(client).or_default();
                    *number += 1;
                    let more = " ".repeat(usize::from(more));
                    let payload = format!("m {client} {number}{more}");
                    self.net.say(client, &payload);
                }
            }
            Step::Part { client } => {
                if let Some(client) = self.client(client) {
                    self.net.part(client);
                }
            }
            Step::Cut { wire } => {
                let wires: Vec<usize> = self.net.wires.keys().copied().collect();
                if let Some(wire) = pick(&wires, wire) {
                    self.net.cut(wire);
                }
            }
            Step::Stall { wire, side } => {
                // A client that does not read for long is lagging and may miss messages.
                if let Some(wire) = pick(&self.net.wires_between(|_, _| true), wire) {
                    self.stalled.insert((wire, usize::from(side)));
                }
            }
            Step::Restart { host } => {
                let host = usize::from(host) % hosts;
                self.lives[host] += 1;
                let seed = Self::seed(&self.world, host, self.lives[host]);
                let list = self.world.lists[host].clone();
                self.net.restart(host, &seed, &list);
            }
            Step::Clock { host, ahead } => {
                // S2.2: with a corrected date, a message of a forgotten origin may come again.
                let forgets = self.world.origins < 100;
                let ahead = if forgets { ahead.min(250) } else { ahead };
                self.net
                    .set_clock(usize::from(host) % hosts, i64::from(ahead) * 1_000_000);
            }
            Step::Split { hosts } => {
                self.split = hosts;
                self.net.partition(|a, b| reach(hosts, a, b));
            }
            Step::Heal => {
                self.split = 0;
                self.stalled.clear();
                self.stalled_sessions.clear();
                self.net.end_former_primaries();
            }
            Step::Engine(fault) => self.engine_fault(fault),
        }
    }

    fn engine_fault(&mut self, fault: EngineFault) {
        let sessions = self.net.sessions_of(|_| true);
        let pick = |draw| pick(&sessions, draw);
        match fault {
            EngineFault::Replicate => self.net.replicate(),
            EngineFault::FailOver { split } => self.net.fail_over(split),
            EngineFault::Lose { session } => {
                let session = pick(session).into_iter();
                session.for_each(|session| self.net.lose_session(session));
            }
            EngineFault::Stall { session } => self.stalled_sessions.extend(pick(session)),
            EngineFault::Gap { session } => {
                let session = pick(session).into_iter();
                session.for_each(|session| self.net.lose_next_published(session));
            }
        }
    }

    fn client(&self, draw: u8) -> Option<usize> {
        let clients = self.net.clients.iter().enumerate();
        let here: Vec<usize> = clients
            .filter(|(_, client)| client.wire.is_some())
            .map(|(number, _)| number)
            .collect();
        pick(&here, draw)
    }

    /// Performs one possible step, if there is one.
    fn one(&mut self, draw: usize) -> bool {
        let mut deliver = self.net.deliverable();
        deliver.retain(|pipe| !self.stalled.contains(pipe));
        let dials = self.net.dials();
        let due = self.net.due();
        let mut engine = self.net.engine_steps();
        engine.retain(|step| !self.stalled_sessions.contains(&step.session()));
        let known = deliver.len() + dials.len() + due.len();
        let all = known + engine.len();
        if all == 0 {
            return false;
        }
        let at = draw % all;
        if let Some((wire, side)) = deliver.get(at) {
            self.net.deliver(*wire, *side);
        } else if let Some((host, peer)) = dials.get(at - deliver.len()) {
            let works = reach(self.split, *host, peer.0 as usize);
            self.net.connect(*host, *peer, works);
        } else if let Some(host) = due.get(at - deliver.len() - dials.len()) {
            self.net.event(*host, Event::Timeout);
        } else if let Some(step) = engine.get(at - known) {
            self.net.engine_step(*step);
        }
        true
    }

    /// Ends all faults and lets time pass.
    fn heal(&mut self) {
        self.step(&Step::Heal);
        for host in 0..self.net.hosts.len() {
            if self.net.hosts[host].offset > 250_000_000 {
                self.net.set_clock(host, 0);
            }
        }
        for (host, list) in self.world.lists.iter().enumerate() {
            self.net.peers(host, list);
        }
        let until = self.net.time + 400_000_000;
        let mut draw = 0;
        while self.net.time < until {
            draw += 1;
            if !self.one(draw) {
                let left = Duration::from_micros(until - self.net.time);
                self.net.advance(left.min(Duration::from_millis(500)));
            }
        }
        while self.one(0) {}
    }
}

/// One of the items, if there are any.
fn pick<T: Copy>(items: &[T], draw: u8) -> Option<T> {
    Some(items[usize::from(draw).checked_rem(items.len())?])
}

/// Whether two hosts, or a host and the engine, reach each other. Each has a bit in `split`.
fn reach(split: u8, a: usize, b: usize) -> bool {
    let side = |host: usize| split >> host.min(7) & 1;
    side(a) == side(b)
}

/// On failure, the events of the last run are written to the file in `MLES_NET_LOG`.
pub(crate) fn live(world: &World, steps: &[Step]) -> Result<u128, TestCaseError> {
    let mut run = Run::new(world);
    let file = std::env::var_os("MLES_NET_LOG");
    if file.is_some() {
        run.net.log = Some(Vec::new());
    }
    for step in steps {
        if let Some(log) = &mut run.net.log {
            log.push(format!("{step:?}"));
        }
        run.step(step);
    }
    run.heal();
    let result = run.check().map(|()| run.net.hash());
    if let Some(log) = run.net.log.take()
        && let Some(file) = file
        && result.is_err()
    {
        std::fs::write(file, log.join("\n")).expect("a file");
    }
    result
}

#[test]
fn random_networks_keep_the_guarantees() {
    search::random((300, 5000), (worlds(), steps()), |(world, steps)| {
        live(&world, &steps).map(|_| ())
    });
}

/// P8.
#[test]
fn repeated_runs_give_the_same_result() {
    search::random((30, 2500), (worlds(), steps()), |(world, steps)| {
        prop_assert_eq!(live(&world, &steps)?, live(&world, &steps)?);
        Ok(())
    });
}
