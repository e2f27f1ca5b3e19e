//! Holds what servers and replicas report about each other against their files (`spec/replicas.md`).

use mles_sansio::Node;
use mles_sansio::history::Input;
use mles_sansio::unstable::protection::{Coverage, Profile, Protection, protections};

use super::{World, abort};
use crate::coverage::Rare;
use crate::ledger::Violation;
use crate::ledger::protection::Claim;
use crate::plan::small_replica::has_small_replica;
use crate::plan::{SECOND, Time};

/// A pause between two lists, and the time for the rounds before and after it.
pub(super) const CONFIRM_TIME: Time = 100 * SECOND;

impl World<'_> {
    pub(super) fn has_small_replica(&self) -> bool {
        self.traffic.is_none() && has_small_replica(self.setup.seed)
    }

    pub(super) fn describe_process(&mut self, process: usize) {
        if self.traffic.is_none() {
            self.input(process, Input::Describe(Box::<Profile>::default()));
        }
    }

    /// Each server's reports, with that server and the peer. The peer's process still runs.
    fn protections(&self) -> Vec<(usize, usize, Protection)> {
        let mut all = Vec::new();
        for process in &self.processes {
            for report in process
                .inspect(|node| Vec::from_iter(protections(node)))
                .unwrap_or_default()
            {
                let peer = self
                    .processes
                    .iter()
                    .find(|peer| peer.inspect(Node::uid) == Some(report.node));
                all.extend(peer.map(|peer| (process.server, peer.server, report)));
            }
        }
        all
    }

    /// Ends the run if wiping a server now would lose a message that is reported as protected.
    pub(super) fn check_protection(&mut self) {
        let mut claims = Vec::new();
        for (server, peer, report) in self.protections() {
            // Only the server itself knows that nothing has changed since its last report.
            claims.extend(claim(
                server,
                peer,
                &report.there,
                report.there.backlog == 0,
            ));
            claims.extend(claim(peer, server, &report.here, false));
        }
        self.count(Rare::ProtectionIsClaimed, !claims.is_empty());
        let archives = Vec::from_iter((0..self.servers.len()).map(|server| {
            let is_needed = claims
                .iter()
                .any(|claim| [claim.original, claim.copy].contains(&server));
            // A damaged file may be unreadable.
            is_needed.then(|| self.read_archive(server).ok())?
        }));
        for claim in claims {
            if let Some((original, copy)) = archives[claim.original]
                .as_ref()
                .zip(archives[claim.copy].as_ref())
            {
                self.ledger
                    .judge_claim(&claim, original, copy, self.now())
                    .unwrap_or_else(abort);
            }
        }
    }

    /// Without faults, all changes are soon confirmed.
    pub(super) fn await_protection(&mut self) -> Result<(), Violation> {
        // A change may have to pass through every server.
        let deadline = self.now() + CONFIRM_TIME * self.servers.len() as Time;
        let is_behind = |coverage: &Coverage| coverage.until.is_none() || coverage.backlog > 0;
        // V4.8
        let has_room = |server: &usize| !self.ledger.may_refuse(*server, Time::MAX);
        let with_room = Vec::from_iter((0..self.servers.len()).filter(has_room));
        while let Some((server, peer, _)) = self
            .protections()
            .iter()
            .filter(|(server, peer, _)| with_room.contains(server) && with_room.contains(peer))
            .find(|(.., report)| is_behind(&report.there) || is_behind(&report.here))
        {
            if self.now() > deadline {
                return Err(Violation::new(
                    "a replica catches up",
                    format!("Servers {server} and {peer} still have a backlog."),
                ));
            }
            self.run_for(5 * SECOND);
        }
        if self.has_small_replica()
            && self.protections().len()
                < self
                    .processes
                    .iter()
                    .filter_map(|process| {
                        process.inspect(|node| node.internals().repairs().count())
                    })
                    .sum()
        {
            return Err(Violation::new(
                "a replica catches up",
                "A server has no report from its peer.",
            ));
        }
        self.check_protection();
        Ok(())
    }
}

fn claim(original: usize, copy: usize, coverage: &Coverage, is_complete: bool) -> Option<Claim> {
    Some(Claim {
        original,
        copy,
        until: coverage.until?,
        is_complete,
        lacking: coverage
            .examples
            .iter()
            .map(|(channel, _)| channel.to_string())
            .collect(),
    })
}
