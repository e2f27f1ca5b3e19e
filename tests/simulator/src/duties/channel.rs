//! What a node must know of a channel: its history, its numbers and its version vector (M3, J3.6, S2).

use std::collections::{BTreeMap, BTreeSet};

use mles_sansio::Frame;

use super::frames::{Header, Vector, announcement, quote};
use super::{Conn, Duty, Settings, Span, Uid, Verdict, require};

pub(super) const ORIGINS_MAX: usize = 256;

#[derive(Clone)]
pub(super) struct Entry {
    /// For an entry of the node itself, `seq` and `ts` are the least correct values until the node shows them.
    pub(super) header: Header,
    pub(super) ts_max: u64,
    pub(super) frame: Frame,
    pub(super) is_announcement: bool,
    pub(super) source: Source,
    /// Why it is not in the history.
    pub(super) eviction: Option<Duty>,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Source {
    Join(Conn),
    Member(Conn),
    Elsewhere,
}

impl Entry {
    pub(super) fn new(header: Header, frame: Frame, source: Source) -> Self {
        Self {
            is_announcement: frame == announcement(&header.uid, &header.channel),
            ts_max: header.ts,
            header,
            frame,
            source,
            eviction: None,
        }
    }

    /// M3.2
    pub(super) fn order(&self) -> (u64, &Uid, u64) {
        (self.header.ts, &self.header.origin, self.header.seq)
    }

    /// M3.5
    pub(super) fn cost(&self) -> usize {
        self.frame.payload.len() + self.header.uid.len() + 64
    }
}

#[derive(Clone, Copy)]
pub(super) struct Newest {
    pub(super) seq: u64,
    pub(super) ts: u64,
}

#[derive(Clone, Default)]
pub(super) struct Channel {
    /// Everything that the node has accepted. Other lists contain indexes into this one.
    pub(super) entries: Vec<Entry>,
    pub(super) history: Vec<usize>,
    pub(super) origins: BTreeMap<Uid, Newest>,
    pub(super) cutoff: u64,
    /// The origins and numbers of the messages that the node had to drop, with the reason.
    pub(super) dropped: BTreeMap<(Uid, u64), Duty>,
    /// The last `seq` that the node has assigned.
    pub(super) seq: u64,
    /// The entries from this index on have arisen in the current answer.
    pub(super) answer_from: usize,
    /// The entries before this index are from before the node may have forgotten the channel (M3.9).
    pub(super) fresh_from: usize,
    /// Whether the node has shown since then where its numbers continue (S2.3), and what it remembers.
    pub(super) has_shown_seq: bool,
    pub(super) has_shown_origins: bool,
    /// Until its first `have`, a node with a disk may remember more than its history shows.
    pub(super) is_restored: bool,
    /// When the node last had a reason to stay joined (C1.2).
    pub(super) used: Option<Span>,
    /// The uids whose announcement a replay has omitted (J2.9).
    pub(super) omitted: BTreeSet<String>,
}

impl Channel {
    pub(super) fn allow_forgetting(&mut self) {
        self.fresh_from = self.entries.len();
        self.has_shown_seq = false;
        self.has_shown_origins = false;
    }

    pub(super) fn sorted(&self, mut indexes: Vec<usize>) -> Vec<usize> {
        indexes.sort_by_key(|index| self.entries[*index].order());
        indexes
    }

    pub(super) fn announcement_of(&self, uid: &str) -> Option<usize> {
        self.history.iter().copied().find(|index| {
            self.entries[*index].is_announcement && self.entries[*index].header.uid == uid
        })
    }

    /// M3.10. Returns the entry's index.
    pub(super) fn store(&mut self, entry: Entry, settings: &Settings) -> usize {
        let index = self.entries.len();
        let is_announcement = entry.is_announcement;
        let rival = self
            .announcement_of(&entry.header.uid)
            .filter(|_| is_announcement);
        self.entries.push(entry);
        self.history = self.sorted([&self.history[..], &[index]].concat());
        if self.entries[index].cost() > settings.channel_bytes {
            self.evict(
                index,
                "a frame above the channel byte limit is not stored (M3.8)",
            );
        } else if let Some(rival) = rival {
            self.evict(
                self.sorted(vec![rival, index])[0],
                "a history keeps only the latest announcement of a uid (J3.6, J3.8, S1.2)",
            );
        }
        let alike = Vec::from_iter(
            self.history
                .iter()
                .copied()
                .filter(|other| self.entries[*other].is_announcement == is_announcement),
        );
        if alike.len() > settings.limit {
            self.evict(alike[0], "a history keeps only the newest entries of each kind, up to the count limit (M3.2, M3.3, M3.4, J3.7)");
        }
        // In runs that reach this limit, all entries are large, so M3.12 also selects the oldest.
        while self
            .history
            .iter()
            .map(|index| self.entries[*index].cost())
            .sum::<usize>()
            > settings.channel_bytes
        {
            self.evict(
                self.history[0],
                "the channel byte limit evicts the oldest entries (M3.5, M3.6)",
            );
        }
        index
    }

    fn evict(&mut self, index: usize, duty: Duty) {
        self.history.retain(|other| *other != index);
        self.entries[index].eviction = Some(duty);
    }

    /// S2.2
    pub(super) fn remember(&mut self, header: &Header) {
        self.origins.insert(
            header.origin.clone(),
            Newest {
                seq: header.seq,
                ts: header.ts,
            },
        );
        if self.origins.len() > ORIGINS_MAX
            && let Some((origin, newest)) = self.origins.iter().min_by_key(|(_, newest)| newest.ts)
        {
            self.cutoff = self.cutoff.max(newest.ts);
            self.origins.remove(&origin.clone());
        }
    }

    /// The node may start its numbers anywhere above the former ones. Returns whether `shown` is right.
    pub(super) fn learn_seq(&mut self, expected: u64, shown: u64) -> bool {
        if std::mem::replace(&mut self.has_shown_seq, true) || shown < expected {
            return shown == expected;
        }
        self.seq += shown - expected;
        for entry in self.entries[self.fresh_from..]
            .iter_mut()
            .filter(|entry| entry.source != Source::Elsewhere)
        {
            entry.header.seq += shown - expected;
        }
        true
    }

    /// The first message that the node sends of its own shows where its numbers continue.
    pub(super) fn learn_seq_of(&mut self, header: &Header, frame: &Frame) {
        let is_it = |entry: &&Entry| {
            entry.source != Source::Elsewhere
                && entry.frame == *frame
                && (entry.header.ts..=entry.ts_max).contains(&header.ts)
        };
        if let Some(entry) = self.entries[self.fresh_from..].iter().rfind(is_it) {
            self.learn_seq(entry.header.seq, header.seq);
        }
    }

    /// No clause says whether a node joins a channel before or after it numbers the entries of the
    /// same answer. Such a `have` therefore gives only a lower bound for a number that is unknown.
    fn learn_own_have(&mut self, shown: u64) -> bool {
        let new = self.entries[self.answer_from..]
            .iter()
            .filter(|entry| entry.source != Source::Elsewhere);
        let least = self.seq.saturating_sub(new.count() as u64);
        let is_certain = self.has_shown_seq || least == self.seq;
        let is_right = (least..self.seq).contains(&shown) || self.learn_seq(self.seq, shown);
        self.has_shown_seq = is_certain;
        is_right
    }

    pub(super) fn learn_ts(&mut self, index: usize, shown: u64) -> Verdict {
        let entry = &mut self.entries[index];
        let is_own = entry.source != Source::Elsewhere;
        let duty = if is_own {
            "a new entry gets the clock's time, or the channel's latest time plus 1 if that is more (M3.1, S2.3)"
        } else {
            "a message keeps the timestamp of its origin (S1.2, M3.1)"
        };
        require!(
            (entry.header.ts..=entry.ts_max).contains(&shown),
            duty,
            "gave {} the ts {shown} instead of {}.",
            quote(&entry.frame),
            entry.header.ts
        );
        entry.ts_max = shown;
        if is_own {
            let later = self.entries[index..]
                .iter_mut()
                .filter(|entry| entry.source != Source::Elsewhere);
            for (entry, least) in later.zip(shown..) {
                entry.header.ts = entry.header.ts.max(least);
            }
        }
        Ok(())
    }

    pub(super) fn check_have(&mut self, own: &Uid, have: &Vector, sent: &str) -> Verdict {
        for (origin, seq) in have {
            let accepted = if origin == own {
                self.seq
            } else {
                self.origins.get(origin).map_or(0, |newest| newest.seq)
            };
            if let Some(duty) = self
                .dropped
                .get(&(origin.clone(), *seq))
                .filter(|_| self.has_shown_seq && !self.is_restored)
            {
                require!(
                    *seq == accepted || origin == own && *seq < accepted,
                    duty,
                    "{sent}, but it had to drop number {seq} of {origin}."
                );
            }
        }
        let shown = have.get(own).copied().unwrap_or(0);
        let duty = if self.has_shown_seq {
            "`have` shows the last number that the node has assigned or seen for itself (C1.4, M3.11, S1.4)"
        } else {
            "`have` shows the node's own number, which continues even if it forgets the channel (C1.4, S2.3)"
        };
        require!(
            self.learn_own_have(shown),
            duty,
            "{sent}, but its own number is {}.",
            self.seq
        );
        let others = || have.keys().filter(|origin| *origin != own);
        if !std::mem::replace(&mut self.has_shown_origins, true)
            && others().count() == 0
            && self.entries[self.fresh_from..]
                .iter()
                .all(|entry| entry.source != Source::Elsewhere)
        {
            self.origins.clear();
            self.cutoff = 0;
        }
        if std::mem::take(&mut self.is_restored) {
            for origin in others() {
                let newest = self
                    .origins
                    .entry(origin.clone())
                    .or_insert(Newest { seq: 0, ts: 0 });
                newest.seq = newest.seq.max(have[origin]);
            }
        }
        let duty = if self.cutoff > 0 {
            "a node remembers the 256 origins with the newest messages (S2.2, C1.4)"
        } else {
            "`have` shows the highest number that the node has accepted from each origin (C1.4, S1.1, S2.1)"
        };
        for origin in others().chain(self.origins.keys()) {
            let seq = self.origins.get(origin).map(|newest| newest.seq);
            require!(
                have.get(origin).copied() == seq,
                duty,
                "{sent}, but the number for {origin} is {}.",
                seq.unwrap_or(0)
            );
        }
        Ok(())
    }
}
