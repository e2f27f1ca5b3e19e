//! The end of a run that is judged by the properties of `spec/peering.md`.

use mles_sansio::{Node, NodeId};

use super::{Detail, World};
use crate::ledger::Violation;
use crate::plan::{ReaderSetup, SECOND, Time};
use crate::traffic::{Traffic, list};

/// Longer than the longest pause between two probes (G1.10), and a merge after it.
const MERGING_MAX: Time = 600 * SECOND;
/// Longer than a dead link can last (U1.6), and than a client waits to reconnect.
const CALM: Time = 40 * SECOND;
const COMPLETE: &str = "every member receives every message that a server still has (P3)";

impl World<'_> {
    pub(super) fn audit_peering(&mut self) -> Result<(), Violation> {
        self.tell(Detail::Steps, || "The faults are over.".to_owned());
        let root = self.await_root()?;
        // A reader below the root would make its server join the channel, and so repair the root's history.
        self.tell(Detail::Steps, || {
            format!("New members join the root, server {root}.")
        });
        for member in self.add_readers(&[root]) {
            self.check_complete(member, "the root has the history of its tree (P6)")?;
        }

        self.tell(Detail::Steps, || {
            "New members join every server, and send a message.".to_owned()
        });
        let servers = self.running_servers();
        for member in 0..self.members.len() {
            if self.members[member].runs > 0 {
                self.start_member(member);
            }
        }
        for member in self.add_readers(&servers) {
            self.check_complete(member, COMPLETE)?;
            self.send(member, 8, "");
            self.run_for(SECOND);
        }
        self.run_for(10 * SECOND);
        for (index, member) in self
            .members
            .iter()
            .enumerate()
            .filter(|(_, member)| member.runs > 0)
        {
            self.check_complete(index, COMPLETE)?;
            let has_receipts = self.setup.features_of(member.setup.server).has_entries;
            if has_receipts
                && member
                    .client
                    .as_ref()
                    .is_some_and(|client| client.unconfirmed() > 0)
            {
                let evidence = format!("Member {index} ({}) still waits.", member.setup);
                return Err(Violation::new(
                    "every message gets a receipt (E3.1)",
                    evidence,
                ));
            }
        }

        self.tell(Detail::Steps, || {
            "New members read the history of every server.".to_owned()
        });
        let readers = self.add_readers(&servers);
        readers
            .into_iter()
            .try_for_each(|member| self.check_history(member))
    }

    fn running_servers(&self) -> Vec<usize> {
        (0..self.servers.len())
            .filter(|server| self.servers[*server].process.is_some())
            .collect()
    }

    /// The process above a server. The place of a port follows from its frames.
    pub(super) fn upstream_of(&self, server: usize) -> Option<usize> {
        let own = &self.processes[self.servers[server].process?];
        let upstream = match own.inspect(Node::upstream) {
            Some(uid) => uid?,
            None => NodeId(
                u128::from_str_radix(own.observer.as_ref()?.monitor.upstream_uid()?, 16).ok()?,
            ),
        };
        self.processes
            .iter()
            .position(|other| other.uid == upstream)
    }

    /// Waits until the servers have been one unchanged tree for a while. Returns the root.
    fn await_root(&mut self) -> Result<usize, Violation> {
        let (start, servers) = (self.now(), self.running_servers());
        let (mut upstreams, mut changed_at) = (Vec::new(), start);
        while self.now() < start + MERGING_MAX {
            let above = |server| Some(self.processes[self.upstream_of(server)?].server);
            let current = Vec::from_iter((0..self.servers.len()).map(above));
            if current != upstreams {
                (upstreams, changed_at) = (current, self.now());
            }
            let root_of = |server: usize| {
                let path = std::iter::successors(Some(server), |server| upstreams[*server]);
                path.take(servers.len())
                    .find(|server| upstreams[*server].is_none())
            };
            if let Some(root) = root_of(servers[0])
                && servers.iter().all(|server| root_of(*server) == Some(root))
                && self.now() >= changed_at + CALM
            {
                return Ok(root);
            }
            self.run_for(SECOND / 5);
        }
        let places = Vec::from_iter(servers.iter().map(|server| match upstreams[*server] {
            Some(upstream) => format!("Server {server} is below server {upstream}."),
            None => format!("Server {server} is a root."),
        }));
        Err(Violation::new(
            "the servers form one lasting tree (P2)",
            places.join(" "),
        ))
    }

    /// Starts a member for each channel on each of these servers, and waits for the replays.
    fn add_readers(&mut self, servers: &[usize]) -> std::ops::Range<usize> {
        let first = self.members.len();
        for server in servers {
            for channel in 0..self.setup.channels {
                let member = self.add_member(ReaderSetup::usual(*server, channel));
                self.start_member(member);
            }
        }
        self.run_for(4 * SECOND);
        first..self.members.len()
    }

    fn traffic(&self) -> &Traffic {
        self.traffic
            .as_ref()
            .expect("the run is judged by its traffic")
    }

    fn surviving(&self, channel: usize) -> Vec<usize> {
        let processes = Vec::from_iter(self.servers.iter().filter_map(|server| server.process));
        self.traffic()
            .surviving(channel, &processes, self.setup.limits.window)
    }

    fn check_complete(&self, member: usize, property: &'static str) -> Result<(), Violation> {
        let (setup, got) = (
            self.members[member].setup,
            self.traffic().received_by(member),
        );
        let is_missing = |message: &usize| {
            !got.contains(message) && self.traffic().sender_of(*message) != member
        };
        match self.surviving(setup.channel).into_iter().find(is_missing) {
            Some(message) => {
                let evidence = format!(
                    "Member {member} ({setup}) lacks m{message}. It got {}.",
                    list(&got)
                );
                Err(Violation::new(property, evidence))
            }
            None => Ok(()),
        }
    }

    /// Compares the replay of a new member with that of the newest member of its channel.
    fn check_history(&self, member: usize) -> Result<(), Violation> {
        const AGREE: &str = "the histories of all servers agree (P4)";
        self.check_complete(member, AGREE)?;
        let channel = self.members[member].setup.channel;
        let (other, surviving) = (
            self.members.len() - self.setup.channels + channel,
            self.surviving(channel),
        );
        let [own, theirs] = [member, other].map(|member| {
            let mut replay = self.traffic().received_by(member);
            replay.retain(|message| {
                surviving.contains(message) && !self.traffic().has_copies(*message)
            });
            list(&replay)
        });
        if own == theirs {
            return Ok(());
        }
        let [here, there] = [member, other].map(|member| self.members[member].setup.server);
        Err(Violation::new(
            AGREE,
            format!("Server {here} replays {own}, but server {there} replays {theirs}."),
        ))
    }
}
