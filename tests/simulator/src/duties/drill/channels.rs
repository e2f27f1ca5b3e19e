//! The joins, leaves and messages of a drill's scripted peers.

use mles_sansio::Ending;
use serde_json::json;

use super::Run;
use super::clients::NAMES;
use super::peers::node;
use crate::duties::frames::{Header, Vector, announcement};
use crate::duties::joins::Phase;
use crate::duties::tree::End;
use crate::duties::{Conn, Verdict};
use crate::plan::{HOUR, SECOND};

impl Run {
    /// A version vector that is behind the port's, equal to it, or ahead of it.
    fn pick_have(&mut self, name: &str) -> Vector {
        let channel = self.monitor.channels.get(name).cloned().unwrap_or_default();
        let own = (channel.has_shown_seq && self.is_strict())
            .then(|| (self.monitor.settings.uid.clone(), channel.seq));
        let mut have = Vector::new();
        for (origin, seq) in channel
            .origins
            .into_iter()
            .map(|(origin, newest)| (origin, newest.seq))
            .chain(own)
        {
            if !self.one_in(3) {
                have.insert(
                    origin,
                    self.pick(&[seq, seq, seq.saturating_sub(1), seq / 2, seq + 2]),
                );
            }
        }
        have
    }

    pub(super) fn join_from_below(&mut self) -> Verdict {
        let Some(conn) = self.pick_link(&[End::Upper]) else {
            return self.dial_in();
        };
        let name = self.pick_channel();
        if self.monitor.phase(conn, name) == Some(Phase::Done) && self.one_in(2) {
            return self.send_control(conn, json!({ "channel": name, "peer": false }));
        }
        let have = self.pick_have(name);
        self.send_control(conn, json!({ "channel": name, "have": have }))
    }

    pub(super) fn serve_from_above(&mut self) -> Verdict {
        let name = self.pick_channel();
        self.serve(name)
    }

    fn serve(&mut self, name: &str) -> Verdict {
        let Some(conn) = self.pick_link(&[End::Lower]) else {
            return Ok(());
        };
        let frame = match self.monitor.phase(conn, name) {
            Some(Phase::AwaitsReply) if self.one_in(7) => json!({ "channel": name, "peer": false }),
            Some(Phase::AwaitsReply) => json!({ "channel": name, "have": self.pick_have(name) }),
            Some(Phase::Joined) => json!({ "channel": name, "done": true }),
            Some(Phase::Refused | Phase::Lapsed | Phase::Done) | None => return Ok(()),
        };
        self.send_control(conn, frame)
    }

    /// Ends the interest of members, of downstream links, or of both (C1.2).
    pub(super) fn abandon_channels(&mut self) -> Verdict {
        for name in super::CHANNELS {
            self.serve(name)?;
            self.serve(name)?;
            let choice = self.rng.u8(..6);
            for conn in self.monitor.connections() {
                let is_below = self
                    .monitor
                    .links
                    .get(&conn)
                    .is_some_and(|link| link.end == End::Upper);
                if choice != 0 && is_below && self.monitor.phase(conn, name) == Some(Phase::Done) {
                    self.send_control(conn, json!({ "channel": name, "peer": false }))?;
                }
            }
            while let Some((&conn, _)) = self
                .monitor
                .members
                .iter()
                .find(|(_, member)| choice != 1 && member.channel == name)
            {
                self.end(conn, Ending::Lost)?;
            }
        }
        Ok(())
    }

    pub(super) fn pick_join(&mut self) -> Option<(Conn, String)> {
        let links = self
            .monitor
            .links
            .iter()
            .filter(|(conn, _)| !self.silent.contains(conn));
        let joins = links.flat_map(|(conn, link)| {
            link.joins
                .iter()
                .filter(|(_, join)| join.is_open())
                .map(|(name, _)| (*conn, name.clone()))
        });
        self.choose(joins.collect())
    }

    pub(super) fn relay_message(&mut self) -> Verdict {
        let joined = self.pick_join().filter(|_| !self.one_in(5));
        let any = self
            .pick_link(&[End::Upper, End::Lower, End::Turning])
            .map(|conn| (conn, self.pick_channel().to_owned()));
        let Some((conn, name)) = joined.clone().or(any) else {
            return Ok(());
        };
        let channel = self
            .monitor
            .channels
            .get(&name)
            .cloned()
            .unwrap_or_default();
        // The port's timestamps are known only where it has shown them.
        let has_known_dates = channel
            .history
            .iter()
            .all(|index| channel.entries[*index].ts_max == channel.entries[*index].header.ts);
        let is_own =
            self.is_strict() && channel.has_shown_seq && has_known_dates && self.one_in(12);
        let origin = if is_own {
            self.monitor.settings.uid.clone()
        } else {
            node(self.rng.u8(..3).into())
        };
        let former = Vec::from_iter(
            channel
                .entries
                .iter()
                .filter(|entry| entry.header.origin == origin),
        );
        let highest = if is_own {
            channel.seq
        } else {
            former
                .last()
                .map_or(self.large_number().unwrap_or(0), |entry| entry.header.seq)
        };
        let clock = self.monitor.clock();
        let latest = channel
            .entries
            .iter()
            .map(|entry| entry.ts_max)
            .max()
            .unwrap_or(clock);
        let ts = match self.rng.u8(if self.is_strict() { 0 } else { 3 }..40) {
            0 if joined.is_some() => clock + 3 * HOUR,
            1 | 2 => clock + HOUR + 100 * SECOND,
            _ if !has_known_dates => latest + 1,
            3 if self.seed.is_multiple_of(3) => clock + HOUR / 2,
            _ => self.pick(&[
                clock,
                clock,
                latest,
                clock - 5 * SECOND,
                clock - 2 * HOUR,
                clock + 2 * SECOND,
            ]),
        };
        let is_duplicate = (is_own || channel.origins.contains_key(&origin)) && self.one_in(4);
        let header = Header {
            uid: if is_own { "forger" } else { self.pick(&NAMES) }.to_owned(),
            channel: name,
            origin,
            seq: if is_duplicate {
                self.pick(&[highest, highest / 2]).max(1)
            } else {
                highest + self.pick(&[1, 1, 1, 3])
            },
            ts: former.iter().map(|entry| entry.ts_max).fold(ts, u64::max),
        };
        if joined.is_none() && header.ts > clock + HOUR * 3 / 2 {
            return Ok(());
        }
        let frame = if !is_duplicate && joined.is_some() && self.one_in(4) {
            announcement(&header.uid, &header.channel)
        } else {
            self.payload()
        };
        self.send_header(conn, &header)?;
        // A turn may begin between a header and its payload (G1.4).
        if self.monitor.upstream() == Some(conn) && header.ts <= clock && self.one_in(15) {
            self.send_turn()?;
        }
        self.send(conn, frame)
    }

    pub(super) fn send_header(&mut self, conn: Conn, header: &Header) -> Verdict {
        let Header {
            uid,
            channel,
            origin,
            seq,
            ts,
        } = header;
        let fields =
            json!({ "uid": uid, "channel": channel, "node": origin, "seq": seq, "ts": ts });
        self.send_json(conn, fields)
    }
}
