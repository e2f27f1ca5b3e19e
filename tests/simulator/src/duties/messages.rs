//! Accepting messages, and sending them on links (S1, F1.5, F1.6, M3.1).

use mles_sansio::Frame;

use super::channel::{Entry, Source};
use super::frames::{Header, Vector, quote};
use super::joins::{Join, Phase, REPLIES};
use super::tree::{End, IGNORES_IN_TURN};
use super::{Conn, Duty, Monitor, Verdict, require};
use crate::ledger::Violation;
use crate::plan::{HOUR, SECOND};

const FITS: Duty = "no payload on a link is longer than the receiver's `max` (F1.5)";
const IS_NOT_AHEAD: Duty = "a message that is more than an hour ahead does not spread (F1.6)";
const DROPS_DUPLICATES: Duty = "a node drops duplicates (S1.1)";

fn covers(vector: &Vector, header: &Header) -> bool {
    vector
        .get(&header.origin)
        .is_some_and(|seq| *seq >= header.seq)
}

impl Join {
    fn note(&mut self, header: &Header) {
        for vector in [&mut self.claimed, &mut self.remote] {
            if !covers(vector, header) {
                vector.insert(header.origin.clone(), header.seq);
            }
        }
    }
}

impl Entry {
    pub(super) fn duty_to_send(&self) -> Duty {
        match self.eviction {
            Some(_) => {
                "an unsent message that is not in the history is queued for the link (S1.6, S1.3)"
            }
            None => {
                "a link carries every entry that its other end lacks, in history order (S1.2, S1.3, M3.2)"
            }
        }
    }
}

impl Monitor {
    /// Adds an entry that the node has read from its disk.
    pub(crate) fn restore(&mut self, channel: &str, entry: &mles_sansio::Entry) {
        let header = Header {
            uid: entry.uid.to_string(),
            channel: channel.to_owned(),
            origin: entry.origin.to_string(),
            seq: entry.seq,
            ts: entry.ts,
        };
        self.channel(channel).remember(&header);
        self.channel(channel).is_restored = true;
        self.accept(Entry::new(header, entry.frame.clone(), Source::Elsewhere));
    }

    fn latest_ts(&self) -> u64 {
        let entries = self.channels.values().flat_map(|channel| &channel.entries);
        entries.map(|entry| entry.ts_max).max().unwrap_or(0)
    }

    pub(super) fn set_clock(&mut self, seconds: i64) {
        self.settings.epoch = self
            .settings
            .epoch
            .saturating_add_signed(seconds * SECOND as i64);
        self.clock_set = self.now;
        self.has_unknown_dates |= self.latest_ts() >= self.clock() + HOUR;
    }

    pub(super) fn accept_own(&mut self, conn: Conn, frame: Frame, source: Source) {
        let member = &self.members[&conn];
        let channel = &self.channels[&member.channel];
        let (former, fresh) = channel.entries.split_at(channel.fresh_from);
        let is_own = |entry: &&Entry| entry.source != Source::Elsewhere;
        let previous = former
            .iter()
            .filter(is_own)
            .chain(fresh)
            .map(|entry| entry.header.ts)
            .max();
        // The first entry may continue above any channel that the node has forgotten (S2.3).
        let previous_max = match fresh.iter().find(is_own) {
            Some(_) => fresh.iter().map(|entry| entry.ts_max).max().unwrap_or(0),
            None => self.latest_ts(),
        };
        let header = Header {
            uid: member.uid.clone(),
            channel: member.channel.clone(),
            origin: self.settings.uid.clone(),
            seq: channel.seq + 1,
            ts: (self.settings.epoch + self.now.from).max(previous.unwrap_or(0) + 1),
        };
        self.channel(&header.channel).seq = header.seq;
        self.accept(Entry {
            ts_max: (self.clock() + self.settings.lead).max(previous_max + 1),
            ..Entry::new(header, frame, source)
        });
    }

    fn accept(&mut self, entry: Entry) {
        let name = entry.header.channel.clone();
        self.dropped.retain(|(frame, _)| *frame != entry.frame);
        let channel = self.channels.entry(name.clone()).or_default();
        let announcement = channel.announcement_of(&entry.header.uid);
        let index = channel.store(entry, &self.settings);
        for join in self
            .links
            .values_mut()
            .filter_map(|link| link.joins.get_mut(&name))
        {
            join.unsent.insert(index);
        }
        self.deliver(&name, index, announcement);
    }

    fn is_forged(&self, conn: Conn, header: &Header) -> bool {
        header.ts > self.links[&conn].other_epoch + self.now.to + 2 * HOUR
    }

    pub(super) fn read_message_header(&mut self, conn: Conn, header: Header) {
        // The node need not wait for the payload to notice this error.
        if self.is_forged(conn, &header) && self.answer.closes.get(&conn) == Some(&4012) {
            return self.remove(conn);
        }
        self.link(conn).incoming = Some(header);
    }

    pub(super) fn read_message(&mut self, conn: Conn, header: Header, frame: &Frame) {
        if frame.payload.len() as u64 > self.max {
            return self.must_close(conn, 4012, FITS);
        }
        if self.is_forged(conn, &header) {
            return self.must_close(
                conn,
                4012,
                "a message that is two hours ahead of its sender is a protocol error (F1.6)",
            );
        }
        match self.admit(conn, &header) {
            Ok(()) => self.accept(Entry::new(header, frame.clone(), Source::Elsewhere)),
            Err(duty) => {
                self.dropped.push((frame.clone(), duty));
                self.channel(&header.channel)
                    .dropped
                    .insert((header.origin, header.seq), duty);
            }
        }
    }

    /// Updates the vectors. The error says why the node must drop the message.
    fn admit(&mut self, conn: Conn, header: &Header) -> Result<(), Duty> {
        match self.phase(conn, &header.channel) {
            Some(Phase::Joined | Phase::Done) => {}
            Some(Phase::AwaitsReply) => {
                return Err("the lower end ignores messages until it has the reply (C1.5)");
            }
            None if self.links[&conn].end == End::Turning => return Err(IGNORES_IN_TURN),
            Some(Phase::Refused | Phase::Lapsed) | None => {
                return Err("a message on a channel that is not joined is ignored (C1.6)");
            }
        }
        if header.ts > self.clock() + HOUR {
            return Err(IS_NOT_AHEAD);
        }
        self.join(conn, &header.channel).note(header);
        let is_own = header.origin == self.settings.uid;
        let channel = self.channel(&header.channel);
        match channel.origins.get(&header.origin) {
            None if is_own && header.seq <= channel.seq => return Err(DROPS_DUPLICATES),
            None if is_own => channel.seq = header.seq, // S1.4
            None if header.ts <= channel.cutoff => {
                return Err(
                    "a message of an unknown origin is a duplicate up to the cutoff (S2.2)",
                );
            }
            Some(newest) if header.seq <= newest.seq => return Err(DROPS_DUPLICATES),
            Some(_) | None => channel.remember(header),
        }
        Ok(())
    }

    /// The entries that the node must send on a link now.
    pub(super) fn unsent(&self, conn: Conn, name: &str) -> impl Iterator<Item = (usize, &Entry)> {
        let link = &self.links[&conn];
        let join = &link.joins[name];
        let entries = &self.channels[name].entries;
        let is_due = join.is_open() && !self.has_unknown_dates;
        join.unsent
            .iter()
            .map(|index| (*index, &entries[*index]))
            .filter(move |(_, entry)| {
                is_due
                    && !covers(&join.claimed, &entry.header)
                    && entry.frame.payload.len() as u64 <= link.max
            })
    }

    pub(super) fn check_message(&mut self, conn: Conn, header: &Header, frame: &Frame) -> Verdict {
        let Header {
            channel: name,
            origin,
            seq,
            ..
        } = header;
        let sent = format!(
            "sent {} on c{conn}, as number {seq} of {origin} on {name:?}",
            quote(frame)
        );
        let fails = |duty| Violation::new(duty, format!("{sent}."));
        if *origin == self.settings.uid {
            self.channel(name).learn_seq_of(header, frame);
        }
        let link = &self.links[&conn];
        let join = link.joins.get(name).filter(|join| !matches!(join.phase, Phase::Refused | Phase::Lapsed))
            .ok_or_else(|| fails("a link carries no channel that is left, refused or not yet joined (C1.7, C1.8, G1.8)"))?;
        require!(join.is_open() && join.owed_replies == 0, REPLIES, "{sent}.");
        require!(
            frame.payload.len() as u64 <= link.max,
            FITS,
            "{sent}, but `max` is {}.",
            link.max
        );
        require!(
            header.ts <= self.clock() + HOUR,
            IS_NOT_AHEAD,
            "{sent}, with the ts {}.",
            header.ts
        );
        let index = self.identify(header, frame).map_err(fails)?;
        require!(
            !covers(&join.remote, header),
            "a link carries no entry that its other end is known to have (S1.3, S1.5)",
            "{sent}."
        );
        if !self.has_unknown_dates {
            self.channel(name).learn_ts(index, header.ts)?;
        }
        // An entry whose exact time is still unknown may be the later one.
        let order = self.channels[name].entries[index].order();
        let is_earlier = |entry: &Entry| {
            if entry.header.origin == *origin {
                entry.header.seq < *seq
            } else {
                (entry.ts_max, &entry.header.origin, 0) < order
            }
        };
        if let Some((_, earlier)) = self.unsent(conn, name).find(|(_, entry)| is_earlier(entry)) {
            require!(
                false,
                earlier.duty_to_send(),
                "{sent}, but {} had to come first.",
                quote(&earlier.frame)
            );
        }
        self.join(conn, name).unsent.remove(&index);
        self.join(conn, name).note(header);
        Ok(())
    }

    /// Finds the entry that the node has sent, or else the duty that it has broken.
    fn identify(&self, header: &Header, frame: &Frame) -> Result<usize, Duty> {
        let entries = &self.channels[&header.channel].entries;
        let has_id =
            |entry: &Entry| entry.header.origin == header.origin && entry.header.seq == header.seq;
        let has_content = |entry: &Entry| entry.frame == *frame && entry.header.uid == header.uid;
        entries.iter().rposition(|entry| has_id(entry) && has_content(entry)).ok_or_else(|| {
            let source = entries.iter().rfind(|entry| has_content(entry)).map(|entry| entry.source);
            self.duty_to_drop(&frame.payload).unwrap_or(match source {
                Some(Source::Elsewhere) => "a message keeps its origin and number (S1.2, S1.3)",
                Some(Source::Join(_) | Source::Member(_)) => "a new entry gets the number after the highest that is known for the node (M3.11, S1.4)",
                None if entries.iter().any(|entry| has_id(entry) && entry.is_announcement) => "an announcement travels as text in the canonical form, with its uid (J3.1, J3.2, F1.2, F1.3)",
                None => "a message keeps its sender, type and payload on a link (F1.3, M1.1)",
            })
        })
    }
}
