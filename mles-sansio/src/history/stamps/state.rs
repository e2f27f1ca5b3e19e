//! What a store keeps of the stamps from one run to the next (spec: Z3.6).
//!
//! The state is a text of records that end with a zero byte. Each has the form `KIND NUMBER NUMBER REST`.

use alloc::string::String;
use core::fmt::Write;

use super::{Change, RUNS_MAX, Run, Stamps};
use crate::api::{Config, EntryId, NodeId};
use crate::channel::channels::Channels;
use crate::feed::Cursor;

/// What a store knows of the order of arrival. See [`StoredState::stamps`](crate::history::StoredState::stamps).
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct StoredStamps {
    /// The last stored result of [`Node::stamps`](crate::Node::stamps). It is empty if no run has stored one.
    pub state: String,
    /// Whether its run has had a failure, or has ended without storing the result from after its shutdown.
    pub is_outdated: bool,
    /// The highest stamp in the archive, or 0.
    pub highest: u64,
}

impl Stamps {
    pub(crate) fn state(&self, channels: &Channels, config: &Config) -> String {
        let mut state = String::new();
        _ = write!(state, "head {} {} \0", self.head, self.doubted);
        for Run { tag, first, last } in self.runs() {
            _ = write!(state, "run {first} {last} {tag}\0");
        }
        let has_stored_losses = config.history_limit > 0 && channels.forgotten.earlier.is_none();
        if has_stored_losses {
            let excess = self.intact_runs.len().saturating_sub(RUNS_MAX);
            for server in &self.intact_runs[excess..] {
                _ = write!(state, "intact 0 {server} \0");
            }
        }
        for (channel, Change { stamp, ts }) in &self.changes {
            _ = write!(state, "change {stamp} {ts} {channel}\0");
        }
        for (channel, server, stamp) in channels.late_losses() {
            _ = write!(state, "loss {stamp} {server} {channel}\0");
        }
        state
    }

    /// Begins this run, after the entries and losses are restored.
    pub(crate) fn restore(
        &mut self,
        stored: &StoredStamps,
        channels: &mut Channels,
        node: NodeId,
        now: u64,
    ) {
        self.raise(stored.highest);
        let mut is_outdated = stored.is_outdated;
        for record in stored.state.split_terminator('\0') {
            is_outdated |= self.restore_record(record, channels).is_none();
        }
        if self.runs.is_empty() && self.head > 0 {
            // The entries are from before there were stamps, and count as one run.
            self.add_run(Cursor::tag(0), 0);
        }
        let server = EntryId::new(node, 0).server;
        self.begin_run(Cursor::tag(server), now);
        if is_outdated {
            self.doubted = self.head;
            self.intact_runs.clear();
        }
        self.intact_runs.push(server);
    }

    /// A clock that was behind has skipped the stamps of earlier runs, which must not count as this run's.
    #[cold]
    pub(super) fn skip_to(&mut self, now: u64) {
        self.has_jumped = false;
        if let Some(run) = self.runs.last() {
            self.begin_run(run.tag, now);
        }
    }

    fn begin_run(&mut self, tag: u64, now: u64) {
        if let Some(previous) = self.runs.last_mut() {
            previous.last = self.head;
        }
        self.head += 1;
        self.raise(now.saturating_sub(1));
        self.add_run(tag, self.head);
    }

    fn restore_record(&mut self, record: &str, channels: &mut Channels) -> Option<()> {
        let mut fields = record.splitn(4, ' ');
        let kind = fields.next()?;
        let stamp = fields.next()?.parse().ok()?;
        let number = fields.next()?.parse().ok()?;
        let rest = fields.next()?;
        self.raise(stamp);
        match kind {
            "head" => self.doubted = number,
            "run" => self.runs.push(Run {
                tag: rest.parse().ok()?,
                first: stamp,
                last: number,
            }),
            "intact" => self.intact_runs.push(number),
            "change" => self.add_change(&rest.into(), Change { stamp, ts: number }),
            "loss" => channels.restore_late_loss(rest, number, stamp),
            _ => return None,
        }
        Some(())
    }

    fn add_run(&mut self, tag: u64, first: u64) {
        if self.runs.len() >= RUNS_MAX {
            self.runs[0].last = self.runs.remove(1).last;
        }
        let last = u64::MAX;
        self.runs.push(Run { tag, first, last });
    }
}
