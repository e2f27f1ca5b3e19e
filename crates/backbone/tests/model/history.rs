//! The model's deletion log and losses.

use std::collections::BTreeMap;

use mles_backbone::{LOG_BYTES, Losses, cost};
use mles_sansio::history::{Deletion, IdRange, Loss};
use mles_sansio::{Entry, Name, NodeId};

use super::{Channel, Engine};

/// The newest deletions of all channels.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct DeletionLog {
    /// The number of records ever stored.
    count: u64,
    /// The records by their time and their written form.
    records: BTreeMap<(u64, String), Deletion>,
}

/// A sequence number and a time stamp for each origin.
type Versions = BTreeMap<NodeId, (u64, u64)>;

/// What a channel has lost.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Lost {
    recorded: Versions,
    untracked: Versions,
    reports: u64,
}

impl Engine {
    /// Adds a message as a server does that records no losses.
    pub(crate) fn add_untracked(
        &mut self,
        channel: &Name,
        entry: &Entry,
        announces: bool,
    ) -> Option<u64> {
        let before = self.channels.get(channel).map(|it| it.lost.clone());
        let count = self.add(channel, entry, announces)?;
        let channel = self.channels.get_mut(channel)?;
        channel.lost = Lost {
            untracked: channel.versions.clone(),
            ..before.unwrap_or_default()
        };
        Some(count)
    }

    /// Removes the matching entries, and stores a new record. Returns the count to publish it with.
    pub(crate) fn delete(&mut self, deletion: &Deletion) -> Option<u64> {
        self.erase(&deletion.channel, &[deletion.range]);
        let log = &mut self.deletions;
        let key = (deletion.ts, deletion.to_string());
        if log.records.insert(key, deletion.clone()).is_some() {
            return None;
        }
        while log.records.values().map(cost).sum::<u64>() > LOG_BYTES {
            log.records.pop_first(); // V3.7
        }
        log.count += 1;
        Some(log.count)
    }

    pub(crate) fn erase(&mut self, channel: &Name, ranges: &[IdRange]) {
        let is_kept = |entry: &Entry| !ranges.iter().any(|range| range.contains(entry.id()));
        if let Some(channel) = self.channels.get_mut(channel) {
            channel.messages.retain(|_, entry| is_kept(entry));
            channel.announcements.retain(|_, entry| is_kept(entry));
        }
    }

    /// The number of records ever stored, and the log, oldest first.
    pub(crate) fn deletions(&self) -> (u64, Vec<Deletion>) {
        let log = &self.deletions;
        (log.count, log.records.values().cloned().collect())
    }

    /// Records a node's loss, unless that number was added or lost before (V5.3). Returns the count
    /// to publish it with.
    pub(crate) fn report(&mut self, loss: &Loss) -> Option<u64> {
        let channel = self.channels.entry(loss.channel.clone()).or_default();
        let is_new = channel.is_new(loss.origin, loss.seq, loss.ts)
            && channel.lose(loss.origin, (loss.seq, loss.ts), self.limits.origins);
        is_new.then(|| {
            channel.lost.reports += 1;
            channel.lost.reports
        })
    }

    pub(crate) fn losses(&self, channel: &Name) -> Losses {
        let list = |versions: &Versions| {
            let all = versions.iter();
            all.map(|(origin, (seq, ts))| Loss::new(channel.clone(), *origin, *seq, *ts))
                .collect()
        };
        let mut losses = Losses::default();
        if let Some(Channel { lost, .. }) = self.channels.get(channel) {
            (losses.recorded, losses.untracked) = (list(&lost.recorded), list(&lost.untracked));
            losses.reports = lost.reports;
        }
        losses
    }
}

impl Channel {
    /// Records a loss if it is the origin's newest (V2.1). Only the newest losses are kept.
    pub(super) fn lose(&mut self, origin: NodeId, version: (u64, u64), origins: usize) -> bool {
        let recorded = &mut self.lost.recorded;
        if recorded.get(&origin).is_some_and(|it| it.0 >= version.0) {
            return false;
        }
        recorded.insert(origin, version);
        let oldest = recorded.iter().map(|(origin, it)| (it.1, *origin)).min();
        if let Some((_, origin)) = oldest.filter(|_| recorded.len() > origins) {
            recorded.remove(&origin);
        }
        true
    }
}
