//! What a channel knows of its archive (spec: V5.6).
//!
//! A window forgets origins when the server restarts, and when the window is evicted. Without the
//! archive's numbers, a peer would send the messages of those origins again.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::hash::{Hash, Hasher};

use crate::channel::Channel;
use crate::channel::ext::{Mark, Noticed};
use crate::history::log::DeletionLog;
use crate::history::{Position, Survey};
use crate::types::{EntryId, Instant, NodeId};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum SurveyState {
    #[default]
    Due,
    /// Joins on links wait for the answer until this deadline.
    Requested(Instant),
    Failed,
    /// The version vector covers the archive.
    Done {
        /// When this server began to keep an archive.
        created: u64,
        /// When this server began to keep the channel.
        first_use: u64,
    },
}

impl SurveyState {
    pub(crate) fn is_done(self) -> bool {
        matches!(self, Self::Done { .. })
    }

    pub(crate) fn hash<H: Hasher>(self, now: Instant, state: &mut H) {
        match self {
            Self::Due => 0.hash(state),
            Self::Requested(deadline) => (1, deadline.micros_since(now)).hash(state),
            Self::Failed => 2.hash(state),
            Self::Done { created, first_use } => (3, created, first_use).hash(state),
        }
    }
}

impl Channel {
    /// The id before the first known number of each origin. Repair may have given an earlier run older messages, and
    /// the stored window does not show that (V9.8).
    pub(crate) fn numbers_before_window(&self) -> Vec<EntryId> {
        let firsts = self.versions.firsts();
        Vec::from_iter(firsts.map(|(origin, first)| EntryId::new(origin, first.saturating_sub(1))))
    }

    /// Counts the archived messages as accepted. Those that the window lacks become its losses.
    pub(crate) fn apply_survey(
        &mut self,
        mut survey: Survey,
        deletions: &DeletionLog,
        (own, origins, unix): (NodeId, usize, u64),
    ) {
        // A full version vector forgets the origin that was idle longest.
        survey.newest.sort_unstable_by_key(|it| it.ts);
        for newest in &survey.newest {
            let mark = Mark::of(newest, Noticed::Earlier);
            let seen = self.numbers_seen(own, mark.id().server);
            let is_seen = seen.is_some_and(|(low, high)| (low..=high).contains(&mark.seq));
            if !is_seen && deletions.find(&self.name, mark.id()).is_none() {
                self.history.ext.losses.record(mark);
            }
            if mark.origin != own {
                self.versions
                    .record(mark.origin, mark.seq, mark.ts, origins); // V5.6
            }
        }
        let mut lacking = BTreeSet::from_iter(survey.outside_window.iter().map(|it| it.id));
        for record in self.history.iter() {
            lacking.remove(&record.id());
        }
        for &Position { ts, id } in &survey.outside_window {
            if lacking.contains(&id) && deletions.find(&self.name, id).is_none() {
                self.history.ext.losses.record(Mark {
                    origin: self.origin_of(own, id.server),
                    seq: id.number,
                    ts,
                    noticed: Noticed::Earlier,
                    stamp: ts,
                });
            }
        }
        self.ext.archive.survey = SurveyState::Done {
            created: survey.created,
            first_use: survey.oldest.unwrap_or(unix).min(unix),
        };
    }

    /// The time from which this node asks a peer for archived messages, before the retention
    /// applies. An upper end also wants what was sent below before it first saw the channel.
    pub(crate) fn archive_start(&self, is_upper_end: bool) -> Option<u64> {
        let SurveyState::Done { created, first_use } = self.ext.archive.survey else {
            return None;
        };
        let first_use = first_use.min(self.ext.archive.known_from);
        let start = match is_upper_end {
            true => first_use.min(created),
            false => first_use,
        };
        Some(start.max(self.versions.floor() + 1))
    }

    /// The origin whose ids have this server. An origin that the channel has forgotten gets a node
    /// id that only has the right start.
    pub(crate) fn origin_of(&self, own: NodeId, server: u64) -> NodeId {
        let accepted = self.versions.iter().map(|(origin, _)| origin);
        let lost = self.history.ext.losses.iter().map(|mark| mark.origin);
        let mut known = accepted.chain(lost).chain([own]);
        let found = known.find(|origin| origin.0 >> 80 == u128::from(server));
        found.unwrap_or(NodeId(u128::from(server) << 80))
    }
}
