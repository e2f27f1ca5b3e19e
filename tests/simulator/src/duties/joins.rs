//! Joining and leaving channels on links (C1, S3).

use std::collections::BTreeSet;

use super::channel::Channel;
use super::frames::{Vector, quote};
use super::tree::{End, KEEPS_ROLE};
use super::{Conn, Debts, Duty, Monitor, Span, Verdict, require};
use crate::ledger::Violation;
use crate::plan::{SECOND, Time};

/// The wait for a silent upstream (S3.2, W1.1). The monitor tolerates a node that gives up after half of it.
pub(super) const WAIT_MAX: Time = 2 * SECOND;
const LINGER: Time = 600 * SECOND;
const RETRY: Time = 30 * SECOND;

pub(super) const REPLIES: Duty =
    "each join gets one reply, and nothing is sent on its channel until then (C1.5)";
const JOINS: Duty = "a node joins a channel on its upstream link while it is interested (C1.1)";
const JOINS_ALL: Duty = "a new upstream link gets joins for the channels in use, then for all others with a history (C1.3, G1.8)";
const RETRIES: Duty = "a refused join is repeated after 30 s (C1.8)";
const SENDS_DONE: Duty = "the upper end sends `done` once for each join, after the history and its upstream's `done` (S3.1)";
const LEAVES: Duty =
    "a channel is left only when it is synchronised and nothing remains to be sent (C1.7)";

#[derive(Clone, Copy, Default, PartialEq)]
pub(super) enum Phase {
    #[default]
    AwaitsReply,
    Refused,
    /// Refused, and then unused, so the node may have forgotten the refusal.
    Lapsed,
    Joined,
    Done,
}

/// A channel on a link.
#[derive(Clone, Default)]
pub(super) struct Join {
    pub(super) phase: Phase,
    /// The time of the join or of its refusal.
    since: Span,
    pub(super) owed_replies: usize,
    is_repeated: bool,
    /// Whether the wait for the node's own upstream may be over.
    may_finish: bool,
    /// Whether it is over. A node that loses its upstream may wait for the next one (S3.2).
    must_finish: bool,
    /// The entries before this index must precede `done`.
    needed: usize,
    /// When the node was last interested during this join.
    wanted: Option<Span>,
    /// All that the other end is known to have, and the part of it that the node must track (S1.5).
    pub(super) claimed: Vector,
    pub(super) remote: Vector,
    /// The entries that may still have to be sent.
    pub(super) unsent: BTreeSet<usize>,
}

impl Join {
    pub(super) fn is_open(&self) -> bool {
        matches!(self.phase, Phase::Joined | Phase::Done)
    }
}

impl Monitor {
    pub(super) fn channel(&mut self, name: &str) -> &mut Channel {
        self.channels.entry(name.to_owned()).or_default()
    }

    pub(super) fn join(&mut self, conn: Conn, name: &str) -> &mut Join {
        self.link(conn).joins.entry(name.to_owned()).or_default()
    }

    pub(super) fn phase(&self, conn: Conn, name: &str) -> Option<Phase> {
        self.links[&conn].joins.get(name).map(|join| join.phase)
    }

    pub(super) fn channels_with_history(&self) -> BTreeSet<String> {
        self.channels
            .iter()
            .filter(|(_, channel)| !channel.history.is_empty())
            .map(|(name, _)| name.clone())
            .collect()
    }

    fn is_interested(&self, name: &str) -> bool {
        self.members.values().any(|member| member.channel == name)
            || self
                .links
                .values()
                .any(|link| link.end == End::Upper && link.joins.contains_key(name))
    }

    fn may_linger(&self, name: &str) -> bool {
        self.channels[name]
            .used
            .is_some_and(|used| !self.now.ends_after(used, LINGER))
    }

    pub(super) fn is_synchronised(&self, name: &str) -> bool {
        self.upstream()
            .is_none_or(|conn| matches!(self.phase(conn, name), Some(Phase::Done | Phase::Refused)))
    }

    /// Records what the current state allows for the future.
    pub(super) fn note_interest(&mut self) {
        let now = self.now;
        for name in Vec::from_iter(self.channels.keys().cloned()) {
            let is_interested = self.is_interested(&name);
            let above = self.upstream().and_then(|conn| self.phase(conn, &name));
            let may_finish = self.is_synchronised(&name) || above == Some(Phase::Lapsed);
            for join in self
                .links
                .values_mut()
                .filter_map(|link| link.joins.get_mut(&name))
            {
                join.may_finish |= may_finish;
                join.must_finish |= matches!(above, Some(Phase::Done | Phase::Refused));
                if is_interested {
                    join.wanted = Some(now);
                } else if join.phase == Phase::Refused {
                    join.phase = Phase::Lapsed;
                }
            }
            if may_finish {
                self.allow_replays(&name);
            }
            let channel = self.channel(&name);
            if is_interested {
                channel.used = Some(now);
            } else if channel.history.is_empty()
                && matches!(above, None | Some(Phase::Refused | Phase::Lapsed))
            {
                channel.allow_forgetting();
            }
        }
    }

    /// G1.8. The node may count the turn as the end of its interest.
    pub(super) fn drop_joins(&mut self, conn: Conn) {
        for name in std::mem::take(&mut self.link(conn).joins).keys() {
            self.channel(name).used = Some(self.now);
        }
    }

    pub(super) fn read_join(&mut self, conn: Conn, name: &str, have: Vector) {
        let now = self.now;
        let is_synchronised = self.is_synchronised(name);
        let channel = self.channel(name);
        let needed = channel.entries.len();
        let unsent = channel.history.iter().copied().collect();
        let join = self.join(conn, name);
        if join.phase != Phase::Joined {
            join.since = now;
        }
        join.is_repeated = join.is_open();
        join.may_finish |= join.phase == Phase::Done;
        join.must_finish = is_synchronised;
        join.owed_replies += 1;
        join.needed = needed;
        join.unsent = unsent;
        self.read_have(conn, name, have);
    }

    pub(super) fn read_join_reply(&mut self, conn: Conn, name: &str, have: Vector) {
        if self.phase(conn, name) != Some(Phase::AwaitsReply) {
            return self.must_close(conn, 4012, KEEPS_ROLE);
        }
        self.read_have(conn, name, have);
    }

    fn read_have(&mut self, conn: Conn, name: &str, have: Vector) {
        let own = self.settings.uid.clone();
        let channel = self.channel(name);
        channel.seq = channel.seq.max(have.get(&own).copied().unwrap_or(0)); // S1.4
        let mut remote = have.clone();
        remote.retain(|origin, _| {
            *origin == own || channel.has_shown_origins && channel.origins.contains_key(origin)
        });
        let join = self.join(conn, name);
        join.phase = Phase::Joined;
        join.remote = remote;
        join.claimed = have;
    }

    pub(super) fn read_refusal(&mut self, conn: Conn, name: &str) {
        match self.phase(conn, name) {
            Some(Phase::AwaitsReply) => {
                *self.join(conn, name) = Join {
                    phase: Phase::Refused,
                    since: self.now,
                    ..Join::default()
                }
            }
            Some(Phase::Joined | Phase::Done) => self.must_close(
                conn,
                4012,
                "a refusal of a joined channel is a protocol error (C1.8, F1.4)",
            ),
            Some(Phase::Refused | Phase::Lapsed) | None => {}
        }
    }

    pub(super) fn read_done(&mut self, conn: Conn, name: &str) {
        if self.phase(conn, name) == Some(Phase::Joined) {
            self.join(conn, name).phase = Phase::Done;
            for join in self
                .links
                .values_mut()
                .filter_map(|link| link.joins.get_mut(name))
            {
                join.needed = self.channels[name].entries.len();
            }
        }
    }

    pub(super) fn check_join(
        &mut self,
        conn: Conn,
        name: &str,
        have: &Vector,
        sent: &str,
    ) -> Verdict {
        let unsent = self.channel(name).history.iter().copied().collect();
        let link = &self.links[&conn];
        let join = link.joins.get(name);
        if link.end == End::Upper {
            require!(
                join.is_some_and(|join| join.owed_replies > 0),
                REPLIES,
                "{sent}, but no join awaits a reply."
            );
            self.join(conn, name).owed_replies -= 1;
        } else {
            if let Some(join) = join {
                require!(
                    join.phase != Phase::AwaitsReply,
                    REPLIES,
                    "{sent} before the reply to its previous join."
                );
                require!(
                    join.phase != Phase::Refused || self.now.may_be_after(join.since, RETRY),
                    RETRIES,
                    "{sent} too early."
                );
            }
            if let Some(first) = link
                .owed_joins
                .iter()
                .find(|other| self.is_interested(other))
            {
                require!(
                    self.may_linger(name),
                    JOINS_ALL,
                    "{sent} before it joined {first:?}."
                );
            }
            self.link(conn).owed_joins.remove(name);
            *self.join(conn, name) = Join {
                unsent,
                ..Join::default()
            };
        }
        let own = self.settings.uid.clone();
        self.channel(name).check_have(&own, have, sent)
    }

    pub(super) fn check_done(&mut self, conn: Conn, name: &str, sent: &str) -> Verdict {
        let link = &self.links[&conn];
        let join = link
            .joins
            .get(name)
            .filter(|join| link.end == End::Upper && join.phase == Phase::Joined)
            .ok_or_else(|| Violation::new(SENDS_DONE, format!("{sent}, but no join awaits it.")))?;
        require!(join.owed_replies == 0, REPLIES, "{sent} before the reply.");
        if let Some((_, entry)) = self
            .unsent(conn, name)
            .find(|(index, _)| *index < join.needed)
        {
            require!(
                false,
                "every entry above the lower end's `have` precedes `done` (S3.1, S1.3, S1.5)",
                "{sent} without {}.",
                quote(&entry.frame)
            );
        }
        require!(
            join.may_finish || self.now.may_be_after(join.since, WAIT_MAX / 2),
            SENDS_DONE,
            "{sent} without waiting for its upstream."
        );
        self.join(conn, name).phase = Phase::Done;
        Ok(())
    }

    pub(super) fn check_leave(&mut self, conn: Conn, name: &str, sent: &str) -> Verdict {
        let link = &self.links[&conn];
        require!(
            link.end == End::Lower,
            "the upper end sends a leave only if a join exceeds a limit (C1.8)",
            "{sent}."
        );
        let Some(join) = link
            .joins
            .get(name)
            .filter(|join| !matches!(join.phase, Phase::Refused | Phase::Lapsed))
        else {
            return Ok(()); // F1.4
        };
        require!(
            !self.is_interested(name),
            "a node stays joined while members or downstream links use the channel (C1.1, C1.2)",
            "{sent}."
        );
        require!(
            join.phase == Phase::Done && self.unsent(conn, name).next().is_none(),
            LEAVES,
            "{sent}."
        );
        require!(
            join.wanted
                .is_none_or(|wanted| self.now.may_be_after(wanted, LINGER)),
            "a node stays joined for ten minutes after its interest has ended (C1.2)",
            "{sent} too early."
        );
        self.link(conn).joins.remove(name);
        Ok(())
    }

    pub(super) fn debts_of_joins(&self, conn: Conn, debts: &mut Debts) {
        let link = &self.links[&conn];
        for name in self.channels.keys() {
            let mut owes = |duty, frame: &str| {
                debts.add(duty, format!("sent {frame} for {name:?} on c{conn}"))
            };
            let Some(join) = link.joins.get(name) else {
                if link.end == End::Lower && link.owed_joins.contains(name) {
                    owes(JOINS_ALL, "a join");
                } else if link.end == End::Lower && self.is_interested(name) {
                    owes(JOINS, "a join");
                }
                continue;
            };
            let or_repeated = |duty| {
                if join.is_repeated {
                    "a repeated join gets a new reply and `done`, but no new 2 s (C1.9, C1.5, S3.1, S3.2)"
                } else {
                    duty
                }
            };
            if join.owed_replies > 0 {
                owes(or_repeated(REPLIES), "the reply");
            } else if let Some((_, entry)) = self.unsent(conn, name).next() {
                owes(entry.duty_to_send(), &quote(&entry.frame));
            }
            match (link.end, join.phase) {
                (End::Upper, Phase::Joined) if join.must_finish && self.is_synchronised(name) => {
                    owes(or_repeated(SENDS_DONE), "`done`")
                }
                (End::Upper, Phase::Joined) if self.now.ends_after(join.since, WAIT_MAX) => owes(
                    or_repeated(
                        "the upper end sends `done` after waiting at most 2 s for its upstream (S3.1, S3.2)",
                    ),
                    "`done`",
                ),
                (End::Lower, Phase::Refused | Phase::Lapsed)
                    if self.is_interested(name) && self.now.ends_after(join.since, RETRY) =>
                {
                    owes(RETRIES, "a join")
                }
                (End::Lower, Phase::Done) if !self.may_linger(name) && !self.has_unknown_dates => {
                    owes(
                        "a synchronised channel is left if it has been unused for ten minutes (C1.2, C1.3)",
                        "a leave",
                    )
                }
                _ => {}
            }
        }
    }
}
