//! Starts, stops and kills the processes of servers.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use mles_sansio::access::{Channels, Rights, Rule, Rules};
use mles_sansio::history::{Retention, Retentions};
use mles_sansio::{Config, Input, NodeId, PeerId};
use mles_server::history::writer::Next;
use mles_server::run::stepped::{Services, start};

use super::actors::server_key;
use super::network::End;
use super::processes::Process;
use super::{Detail, World};
use crate::duties::PEER_KEY;
use crate::ledger::Invitation;
use crate::machine::{Clock, Machine, lock};
use crate::plan::{CHANNELS, EPOCH, GUEST_FROM, Key, ServerSetup, Time, small_replica};
use crate::threads::{Threads, WriterThread};
use crate::trace::Tap;

pub(super) struct Server {
    pub(super) machine: Arc<Machine>,
    /// The process that accepts connections.
    pub(super) process: Option<usize>,
    pub(super) peers: Vec<usize>,
    /// The servers to which it has no network.
    pub(super) cut_lines: BTreeSet<usize>,
    pub(super) is_keep_off: bool,
    /// The backup lacks what the server has received from this time on.
    pub(super) backup: Option<Time>,
    /// The unreadable payload files that become readable again before the audit.
    pub(super) returning_files: BTreeMap<PathBuf, Vec<u8>>,
}

impl Server {
    pub(super) fn new(folder: PathBuf, clock: &Clock, setup: &ServerSetup) -> Self {
        let machine = Machine {
            clock: clock.clone(),
            folder,
            skew: setup.skew,
            state: Mutex::default(),
        };
        machine.wipe();
        Self {
            machine: Arc::new(machine),
            process: None,
            peers: setup.peers.clone(),
            cut_lines: BTreeSet::new(),
            is_keep_off: false,
            backup: None,
            returning_files: BTreeMap::new(),
        }
    }
}

pub(super) fn secret(key: Key) -> Option<mles_sansio::Key> {
    mles_sansio::Key::new(format!("{key:?}").as_bytes())
}

impl World<'_> {
    pub(super) fn rules(&self) -> Input {
        let rule = |key: Key| {
            let channels = match key {
                Key::Guest => Channels::One(CHANNELS[0].into()),
                Key::Operator | Key::Revocable => Channels::Prefix("".into()),
            };
            let mut rule = Rule::new(
                format!("{key:?}").into(),
                secret(key),
                Rights::ReadWrite,
                vec![channels],
            );
            (rule.may_list, rule.may_moderate) = (true, key == Key::Operator);
            match self.ledger.invitation.filter(|_| key == Key::Guest) {
                Some(Invitation::FromDate) => rule.from = Some(EPOCH + GUEST_FROM),
                Some(Invitation::Now { counter, .. }) => rule.after = Some(counter),
                None => {}
            }
            rule
        };
        let keys = [Key::Operator]
            .into_iter()
            .chain(self.ledger.invitation.map(|_| Key::Guest))
            .chain(self.ledger.revoked_at.is_none().then_some(Key::Revocable));
        Input::SetRules(Arc::new(Rules::new(keys.map(rule).collect())))
    }

    /// Call it before a key is used on a server. A guest who comes late is invited at that moment.
    pub(super) fn invite(&mut self, key: Key, server: usize) {
        if key != Key::Guest || self.ledger.invitation.is_some() {
            return;
        }
        let at = self.now();
        let process = self.servers[server].process.filter(|_| at > GUEST_FROM / 4);
        let counter = process.and_then(|process| {
            let services = self.processes[process].services.as_ref();
            if services.is_some_and(|services| !services.knows_all_positions()) {
                return None;
            }
            let now = self.processes[process].threads.node_time();
            self.processes[process].inspect(|node| node.counter(now))
        });

        let now = counter.map(|counter| Invitation::Now {
            server,
            at,
            counter,
        });
        self.ledger.invitation = now.or(Some(Invitation::FromDate));
        (0..self.processes.len()).for_each(|process| self.input(process, self.rules()));
    }

    fn config(&self) -> Config {
        let limits = self.setup.limits;
        let mut config = Config {
            history_limit: limits.window,
            history_channel_bytes: limits.channel_bytes,
            history_bytes: limits.history_bytes,
            store_history: true,
            ..Config::default()
        };
        config.peering.key =
            mles_sansio::Key::new(PEER_KEY.as_bytes()).filter(|_| self.servers.len() > 1);
        config.peering.link_bytes = limits.link_bytes;
        config
    }

    /// Nothing happens while another process owns the history file.
    pub(super) fn start_process(&mut self, server: usize) {
        let (index, setup) = (self.processes.len(), &self.setup.servers[server]);
        self.record(None, |_| format!("Server {server} is running."));
        let threads = Arc::new(Threads {
            machine: self.servers[server].machine.clone(),
            started: self.now(),
            scale: self.setup.limits.scale,
            main: Mutex::default(),
            writer: Mutex::default(),
            outputs: Mutex::default(),
            effects: Mutex::default(),
            tap: Mutex::default(),
        });
        let generation = self
            .processes
            .iter()
            .filter(|process| process.server == server)
            .count();
        let (uid, services) = if setup.is_port {
            (self.start_port(server, generation), None)
        } else {
            let Some((uid, services)) = self.start_node(server, generation, &threads) else {
                return;
            };
            (uid, Some(services))
        };
        let is_keep_off = self.servers[server].is_keep_off;
        self.processes
            .push(Process::new(server, threads, uid, services, is_keep_off));
        self.servers[server].process = Some(index);
        self.observe(index);
        self.tell(Detail::Frames, || {
            format!("Process {index} of server {server} has the id {uid}.")
        });
        self.input(index, self.rules());
        self.describe_process(index);
        self.list_peers(index);
    }

    pub(super) fn list_peers(&mut self, index: usize) {
        let peers = self.servers[self.processes[index].server]
            .peers
            .iter()
            .map(|peer| PeerId(*peer as u32))
            .collect();
        self.input(index, mles_sansio::Event::Peers { peers });
    }

    fn start_node(
        &self,
        server: usize,
        generation: usize,
        threads: &Arc<Threads>,
    ) -> Option<(NodeId, Services)> {
        let setup = &self.setup.servers[server];
        let Server {
            machine,
            is_keep_off,
            ..
        } = &self.servers[server];
        let rules = CHANNELS.iter().zip(&setup.keep).filter(|_| !is_keep_off);
        let rules = rules.filter_map(|(name, keep)| {
            Some((Channels::One((*name).into()), Retention::parse(keep)?))
        });
        let mut config = self.config();
        if self.has_small_replica() {
            small_replica::limit(&mut config, setup.is_replica);
        }
        let seed = self.seed(server, generation);
        let bytes = self.setup.limits.archive_bytes.unwrap_or(4 << 30);
        let started = machine.with_disk(|| {
            start(
                config,
                &seed,
                machine.file(),
                Retentions::new(rules.collect()),
                bytes,
                setup.is_replica,
                threads.clone(),
            )
        });
        let (main, writer, services) = started.expect("a server starts with any disk")?;
        *lock(&threads.tap) = self.recording.is_some().then(|| Tap {
            actor: server_key(server),
            inbox: services.inbox().clone(),
            calls: Vec::new(),
        });
        *lock(&threads.main) = Some(main);
        *lock(&threads.writer) = Some(WriterThread {
            writer,
            next: Next::Now,
            is_woken: Box::new(services.writer_signal()),
        });
        Some((NodeId::of(&seed), services))
    }

    /// The running processes of a server.
    pub(super) fn processes_of(&self, server: usize) -> Vec<usize> {
        let runs = |process: &Process| process.server == server && process.is_running();
        (0..self.processes.len())
            .filter(|index| runs(&self.processes[*index]))
            .collect()
    }

    pub(super) fn stop_process(&mut self, index: usize) {
        self.input(index, mles_sansio::Event::Shutdown);
        let main = lock(&self.processes[index].threads.main).take();
        if let Some(main) = main {
            main.finish(self.clock.instant() + Duration::from_millis(200));
        }
        if self.processes[index].is_running() {
            self.kill_process(index, 0);
        }
    }

    /// Its connections stay silent for a while, and then break.
    pub(super) fn kill_process(&mut self, index: usize, silence: Time) {
        let process = &mut self.processes[index];
        process.threads.kill();
        (process.services, process.port_inputs) = (None, None);
        self.servers[process.server]
            .process
            .take_if(|current| *current == index);
        for pipe in self.pipes_of(End::Process(index)) {
            self.reset(pipe, silence);
            self.open_pipes.remove(&pipe);
        }
    }
}
