//! The end of a run: the faults are over, every kind of reader reads everything, and the ledger judges.

use mles_sansio::Node;

use super::{Detail, World};
use crate::coverage::Rare;
use crate::ledger::Violation;
use crate::plan::{Key, Kind, ReaderSetup, SECOND};

/// The writer's periodic syncs and sweeps, and leaving unused channels, take this many steps for each server at most.
const IDLE_ACTIVITY: u64 = 12;

impl World<'_> {
    pub(super) fn audit(&mut self) -> Result<(), Violation> {
        self.tell(Detail::Steps, || "The faults are over.".to_owned());
        let (servers, channels) = (self.servers.len(), self.setup.channels);
        let places = Vec::from_iter(
            (0..servers * channels).map(|index| (index / channels, index % channels)),
        );
        for server in 0..servers {
            if std::mem::take(&mut self.servers[server].is_keep_off) {
                self.restart(server, self.now());
            }
        }
        self.check_damaged_files();
        // The longest pauses between attempts are those of the writer and of a ring's probes.
        self.run_for(if servers > 1 {
            130 * SECOND
        } else {
            65 * SECOND
        });
        self.await_suspended_probes();
        self.await_repairs();
        self.await_protection()?;
        let unaided = self.compare_archives();
        if self.has_small_replica() {
            return Ok(());
        }
        self.tell(Detail::Steps, || {
            "New readers start on every server, and each channel gets further messages.".to_owned()
        });
        self.ledger.audit_at = Some(self.now());
        let planned_watchers = self.watchers.len();
        for &(server, channel) in &places {
            let setup = ReaderSetup {
                kind: Kind::Everything,
                server,
                channel,
                key: Key::Operator,
            };
            let member = self.add_member(setup);
            self.start_member(member);
            self.add_watcher(ReaderSetup {
                kind: Kind::Poller,
                ..setup
            });
            if channel == 0 {
                self.add_watcher(ReaderSetup {
                    kind: Kind::FeedOfNames,
                    ..setup
                });
            }
        }
        self.resume_members();
        for &(server, channel) in &places {
            self.post(server, channel, 8);
            self.run_for(SECOND);
        }
        self.resume_members();
        // A script repeats a request that has failed. With a tiny history, each attempt makes only a little room (L3.9).
        for round in 0..80 {
            if round >= 4 && self.ledger.has_everyone_caught_up() {
                break;
            }
            for index in 0..self.watchers.len() {
                let watcher = &self.watchers[index];
                if watcher.pipe.is_none() && (watcher.is_used || index >= planned_watchers) {
                    self.watch(index, 1000 * SECOND);
                    self.run_for(SECOND / 4);
                }
            }
            self.run_for(8 * SECOND);
        }
        for &(server, channel) in &places {
            let pages = self.read_pages(server, channel, Key::Operator, 50);
            pages.ok_or_else(|| {
                Violation::new(
                    "a server recovers",
                    format!("Server {server} serves no pages."),
                )
            })?;
            self.export(server, channel);
        }
        self.await_repairs();
        self.await_protection()?;
        self.activity = 0;
        self.run_for(30 * SECOND);
        // A full archive keeps asking for the copies that it has refused (V4.8).
        let is_full = (0..servers).any(|server| self.ledger.may_refuse(server, self.now()));
        if self.activity > IDLE_ACTIVITY * servers as u64 && !is_full {
            return Err(Violation::new(
                "the network becomes quiet",
                format!("It took {} steps in 30 s.", self.activity),
            ));
        }
        if let Some(stuck) = self.members.iter().position(|member| {
            member.client.as_ref().is_some_and(|client| {
                client.unconfirmed() > 0 || !client.awaiting_storage().is_empty()
            })
        }) {
            return Err(Violation::new(
                "every message is confirmed",
                format!("Member {stuck} still waits."),
            ));
        }
        self.judge_status()?;
        self.judge_payload_files()?;
        let has_copies = |node: &Node| node.internals().repairs().any(|repair| repair.copied > 0);
        let has_copies = self
            .processes
            .iter()
            .any(|process| process.inspect(has_copies) == Some(true));
        self.count(Rare::CopiesAreStored, has_copies);
        let archives = (0..servers).map(|server| self.read_archive(server).unwrap_or_default());
        self.ledger.final_archives = archives.collect();
        self.ledger.judge(&mut self.coverage)?;
        self.coverage.findings = self.ledger.plant_faults();
        unaided.and_then(|()| self.compare_archives())
    }

    /// An incomplete comparison is repeated after a pause that grows with its size (V9.3). A full archive
    /// never completes it (V4.8).
    fn await_repairs(&mut self) {
        let is_incomplete = |node: &Node| {
            node.internals()
                .repairs()
                .any(|repair| repair.is_incomplete)
        };
        let deadline = self.now() + 1200 * SECOND;
        while self
            .processes
            .iter()
            .filter(|process| !self.ledger.may_refuse(process.server, self.now()))
            .any(|process| process.inspect(is_incomplete) == Some(true))
        {
            assert!(self.now() < deadline, "a repair stays incomplete");
            self.run_for(30 * SECOND);
        }
    }

    /// Two trees merge only when a probe is due, and G1.10 suspends probes for up to 375 s.
    fn await_suspended_probes(&mut self) {
        let count_links = |node: &Node| node.links().count();
        let links = Vec::from_iter(
            self.processes
                .iter()
                .filter_map(|process| process.inspect(count_links)),
        );
        if links.len() == self.servers.len() && links.iter().sum::<usize>() < 2 * (links.len() - 1)
        {
            self.run_for(375 * SECOND);
        }
    }

    fn resume_members(&mut self) {
        for member in 0..self.members.len() {
            if self.members[member].runs > 0 {
                self.start_member(member);
            }
        }
        self.run_for(15 * SECOND);
    }
}
