//! What a store keeps of the stamps from one run to the next (spec: Z3.6).
//!
//! The state is a text of records that end with a zero byte. Each has the form `KIND NUMBER NUMBER REST`.

use alloc::string::String;
use core::fmt::Write;

use crate::api::Config;
use crate::channel::channels::Channels;
use crate::feed::Cursor;
use crate::history::StoredStamps;
use crate::history::stamps::{Change, RUNS_MAX, Run, Stamps};
use crate::types::{EntryId, NodeId};

impl Stamps {
    pub(crate) fn state(&self, channels: &Channels, config: &Config) -> String {
        let mut state = String::new();
        _ = write!(state, "head {} {} \0", self.head, self.doubted);
        for Run { tag, first, last } in self.runs() {
            _ = write!(state, "run {first} {last} {tag}\0");
        }
        let has_stored_losses =
            config.history_limit > 0 && channels.ext.forgotten.earlier.is_none();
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
}
