//! The sessions of clients: name conflicts and keep-alive (J1, K1, L1.1).

use mles_sansio::Frame;
use serde_json::Value;

use super::channel::Source;
use super::frames::announcement;
use super::replays::Stream;
use super::{Conn, Debts, Duty, Monitor, Reaction, Span, Verdict, require};
use crate::plan::{SECOND, Time, seconds};

const PROBE_PERIOD: Time = 5 * SECOND;
const PING_INTERVAL: Time = 24 * SECOND;
const SILENCE_MAX: Time = 96 * SECOND;

const KEEPS_INCUMBENT: Duty =
    "a newcomer is closed after 5 s if the incumbent has sent data, but no pong (J1.4)";
const REPLACES_INCUMBENT: Duty = "a newcomer replaces an incumbent that is silent for 5 s (J1.5)";
pub(super) const CLOSES_SILENT: Duty =
    "a member is closed with 4005 after 96 s without any data (K1.2, K1.3)";

#[derive(Clone)]
pub(super) struct Member {
    pub(super) uid: String,
    pub(super) channel: String,
    pub(super) header: Value,
    heard: Span,
    pub(super) pinged: Span,
    /// When a newcomer last asked for its name.
    challenged: Option<Span>,
    pub(super) is_lagging: bool,
    pub(super) stream: Stream,
}

#[derive(Clone)]
pub(super) struct Newcomer {
    pub(super) header: Value,
    incumbent: Conn,
    since: Span,
    is_incumbent_alive: bool,
    pub(super) unread: Vec<Frame>,
}

impl Newcomer {
    pub(super) fn deadline(&self) -> Time {
        self.since.to + PROBE_PERIOD
    }

    fn duty(&self) -> Duty {
        if self.is_incumbent_alive {
            KEEPS_INCUMBENT
        } else {
            REPLACES_INCUMBENT
        }
    }
}

impl Monitor {
    fn newcomer_of(&self, incumbent: Conn) -> Option<Conn> {
        self.newcomers
            .iter()
            .find(|(_, newcomer)| newcomer.incumbent == incumbent)
            .map(|(conn, _)| *conn)
    }

    /// The header is valid. A drill that sends an invalid one states the refusal itself.
    pub(super) fn read_header(&mut self, conn: Conn, header: Value) {
        let same = self
            .members
            .iter_mut()
            .find(|(_, member)| header["uid"] == member.uid && header["channel"] == member.channel);
        let Some((&incumbent, member)) = same else {
            return self.add_member(conn, header, false);
        };
        member.challenged = Some(self.now);
        if self.newcomer_of(incumbent).is_some() {
            return self.must_close(conn, 4002, "only one newcomer waits for a name (J1.7)");
        }
        self.answer.owed.push((
            incumbent,
            Reaction::Ping,
            "a newcomer waits while the incumbent is pinged (J1.1, J1.2)",
        ));
        self.newcomers.insert(
            conn,
            Newcomer {
                header,
                incumbent,
                since: self.now,
                is_incumbent_alive: false,
                unread: Vec::new(),
            },
        );
    }

    fn add_member(&mut self, conn: Conn, header: Value, was_newcomer: bool) {
        let [uid, channel] = ["uid", "channel"].map(|field| {
            header[field]
                .as_str()
                .expect("the header is valid")
                .to_owned()
        });
        let frame = announcement(&uid, &channel);
        let stream = Stream::new(
            self.now,
            self.channel(&channel).history.clone(),
            was_newcomer,
        );
        let is_synchronised = self.is_synchronised(&channel);
        self.members.insert(
            conn,
            Member {
                uid,
                channel,
                header,
                heard: self.now,
                pinged: self.now,
                challenged: None,
                is_lagging: false,
                stream,
            },
        );
        if is_synchronised {
            self.start_replay(conn, false);
        }
        self.accept_own(conn, frame, Source::Join(conn));
    }

    pub(super) fn read_from_client(&mut self, conn: Conn, frame: &Frame) {
        if self.members.contains_key(&conn) {
            self.accept_own(conn, frame.clone(), Source::Member(conn));
        } else if let Some(newcomer) = self.newcomers.get_mut(&conn) {
            newcomer.unread.push(frame.clone());
            self.dropped.push((
                frame.clone(),
                "a newcomer's messages wait until it has joined (H2.3, J1.2)",
            ));
        }
    }

    pub(super) fn hear_member(&mut self, conn: Conn) {
        self.members
            .entry(conn)
            .and_modify(|member| member.heard = self.now);
        for newcomer in self.newcomers.values_mut() {
            newcomer.is_incumbent_alive |= newcomer.incumbent == conn;
        }
    }

    pub(super) fn read_pong(&mut self, conn: Conn) {
        if let Some(newcomer) = self.newcomer_of(conn) {
            self.must_close(
                newcomer,
                4002,
                "the incumbent's pong closes the newcomer at once (J1.3)",
            );
        }
    }

    pub(super) fn start_lagging(&mut self, conn: Conn) {
        if let Some(member) = self.members.get_mut(&conn) {
            member.is_lagging = true;
            member.stream = Stream::default();
        }
    }

    pub(super) fn remove_session(&mut self, conn: Conn) {
        self.newcomers.remove(&conn);
        if self.members.remove(&conn).is_none() {
            return;
        }
        self.answer.ended.insert(conn);
        // J1.5, J1.6
        if let Some((heir, newcomer)) = self
            .newcomer_of(conn)
            .and_then(|heir| self.newcomers.remove_entry(&heir))
        {
            self.note_interest();
            self.add_member(heir, newcomer.header, true);
            for frame in &newcomer.unread {
                self.read_from_client(heir, frame);
            }
        }
    }

    pub(super) fn check_close_of_session(&self, conn: Conn, code: u16) -> Verdict {
        let is_over = |newcomer: &Newcomer| self.now.may_be_after(newcomer.since, PROBE_PERIOD);
        if let Some(newcomer) = self.newcomers.get(&conn) {
            require!(
                code == 4002 && newcomer.is_incumbent_alive && is_over(newcomer),
                newcomer.duty(),
                "closed c{conn} with {code}. It had waited since {}.",
                seconds(newcomer.since.to)
            );
        }
        let Some(member) = self.members.get(&conn) else {
            return Ok(());
        };
        let newcomer = self.newcomer_of(conn).map(|conn| &self.newcomers[&conn]);
        let is_replaced =
            newcomer.is_some_and(|newcomer| !newcomer.is_incumbent_alive && is_over(newcomer));
        let is_silent = self.now.may_be_after(member.heard, SILENCE_MAX);
        let was_challenged = member
            .challenged
            .is_some_and(|since| !self.now.ends_after(since, PROBE_PERIOD + SECOND));
        let duty = match (newcomer, code) {
            (Some(newcomer), _) => newcomer.duty(),
            _ if is_silent => CLOSES_SILENT,
            (_, 4000) => {
                "a valid header is accepted, whatever its other fields are (H1.6, H2.1, H2.4, H4.1)"
            }
            (_, 4001) => {
                "a correct `auth` is accepted, in either case and without leading zeros (A1.1, A1.3)"
            }
            (_, 4002) => {
                "a name is free if no member of this server has it (J1.6, J1.8, J1.11, L1.1)"
            }
            (_, 4003) => "the time limit for the header ends with the header (H3.1)",
            (_, 4005) if was_challenged => {
                "an incumbent stays if its newcomer has gone (J1.3, J1.10)"
            }
            (_, 4005) => CLOSES_SILENT,
            (_, 4008) => "a lagging member stays until it reads again (L2.5, L2.6)",
            _ => "a session is closed only for a cause in the table of close codes (X1.3)",
        };
        require!(
            code == 4005 && (is_silent || is_replaced),
            duty,
            "closed c{conn} with {code}. Its last data arrived at {}.",
            seconds(member.heard.to)
        );
        Ok(())
    }

    pub(super) fn debts_of_sessions(&self, debts: &mut Debts) {
        let now = self.now;
        for (conn, newcomer) in &self.newcomers {
            if now.ends_after(newcomer.since, PROBE_PERIOD) {
                debts.add(
                    newcomer.duty(),
                    format!("decided between c{} and c{conn}", newcomer.incumbent),
                );
            }
        }
        for (conn, member) in &self.members {
            if now.ends_after(member.heard, SILENCE_MAX) {
                debts.add(CLOSES_SILENT, format!("closed c{conn}"));
            } else if now.ends_after(member.heard, PING_INTERVAL)
                && now.ends_after(member.pinged, PING_INTERVAL)
            {
                debts.add(
                    "a member is pinged after every 24 s of silence (K1.1)",
                    format!("pinged c{conn}"),
                );
            }
            self.debts_of_wait(*conn, debts);
        }
    }
}
