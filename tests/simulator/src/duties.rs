//! Judges one node by its events and actions, clause by clause.
//!
//! A [`Monitor`] derives from the events what the node must know. It checks that a clause allows each action, and that
//! no action is overdue. Where the specification leaves a choice, the monitor follows the node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use mles_sansio::{Ending, Event, Fault, Frame};

use crate::goal::Goal;
use crate::known::KnownFailures;
use crate::ledger::Violation;
use crate::plan::{MILLISECOND, Time};
use crate::port::PortAction;
use channel::Channel;
use dialer::Dialer;
use handshakes::Opening;
use sessions::{Member, Newcomer};
use tree::Link;

mod channel;
mod dialer;
pub(crate) mod drill;
mod frames;
mod handshakes;
mod joins;
mod messages;
mod replays;
mod sessions;
mod tree;

pub(crate) const PEER_KEY: &str = "peers";
/// An action may come this long after the answer in which it became due.
const GRACE: Time = 250 * MILLISECOND;
/// A timer may fire this early, because a node may round times.
const ROUNDING: Time = 2 * MILLISECOND;

type Conn = usize;
type Uid = String;
/// A sentence that ends with its clauses in parentheses.
type Duty = &'static str;

/// The goal *interoperable* needs the pings of these clauses, but not their time limits.
pub(crate) const CLOSE_SILENT_CONNECTIONS: [Duty; 2] =
    [sessions::CLOSES_SILENT, tree::CLOSES_SILENT];
type Verdict = Result<(), Violation>;

/// The time that an answer covers. A port does not say when within it a timer has fired.
#[derive(Clone, Copy, Default)]
struct Span {
    from: Time,
    to: Time,
}

impl Span {
    fn may_be_after(self, earlier: Self, delay: Time) -> bool {
        self.to + ROUNDING >= earlier.from + delay
    }

    fn ends_after(self, earlier: Self, delay: Time) -> bool {
        self.to >= earlier.to + delay
    }
}

#[derive(Clone)]
pub(crate) struct Settings {
    pub(crate) uid: Uid,
    /// The node's wall clock at time 0.
    pub(crate) epoch: u64,
    /// How far a new timestamp may be ahead of the clock. A server with feeds keeps the times of its channels apart.
    pub(crate) lead: Time,
    pub(crate) limit: usize,
    pub(crate) channel_bytes: usize,
    /// A missing action that these excuse does not end the run.
    pub(crate) known: Arc<KnownFailures>,
}

/// An action that must be in the answer to the current event.
#[derive(Clone, Copy, PartialEq)]
enum Reaction {
    Close(u16),
    Ping,
    Handshake,
}

/// An action that is due.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Debt {
    duty: Duty,
    /// Continues "The node has not".
    action: String,
}

#[derive(Default)]
struct Debts(Vec<Debt>);

impl Debts {
    fn add(&mut self, duty: Duty, action: String) {
        self.0.push(Debt { duty, action });
    }
}

/// Returns a violation unless the condition holds. The evidence continues "The node".
macro_rules! require {
    ($condition:expr, $duty:expr, $($evidence:tt)+) => {
        let holds: bool = $condition;
        if !holds {
            return Err($crate::ledger::Violation::new($duty, format!($($evidence)+)));
        }
    };
}
use require;

#[derive(Clone)]
pub(crate) struct Monitor {
    settings: Settings,
    now: Span,
    openings: BTreeMap<Conn, Opening>,
    newcomers: BTreeMap<Conn, Newcomer>,
    members: BTreeMap<Conn, Member>,
    links: BTreeMap<Conn, Link>,
    channels: BTreeMap<String, Channel>,
    path: Vec<Uid>,
    dialer: Dialer,
    /// The `max` of the node's handshakes.
    max: u64,
    /// After the clock was set far back, the node may have corrected its timestamps (S2.5).
    has_unknown_dates: bool,
    clock_set: Span,
    has_stopped: bool,
    /// No frame is due on a link whose socket has yet to accept earlier frames.
    pub(crate) busy: BTreeSet<Conn>,
    /// The payloads that the node must not pass on, with the reason.
    dropped: Vec<(Frame, Duty)>,
    /// Since when each action has been due.
    debts: BTreeMap<Debt, Time>,
    answer: Answer,
}

/// What matters only until the current answer has been judged.
#[derive(Clone, Default)]
struct Answer {
    owed: Vec<(Conn, Reaction, Duty)>,
    /// The closes in the answer, which show what the node has chosen.
    closes: BTreeMap<Conn, u16>,
    /// Its frames, which tell a wrong order from an omission.
    frames: Vec<(Conn, Frame)>,
    /// Links and members that have just ended. Their last frames are not judged.
    ended: BTreeSet<Conn>,
    handshakes: BTreeMap<Conn, mles_sansio::Nonces>,
    /// The paths that the node has had for a moment.
    paths: Vec<Vec<Uid>>,
}

impl Monitor {
    pub(crate) fn new(settings: Settings, now: Time) -> Self {
        let now = Span { from: now, to: now };
        Self {
            settings,
            now,
            openings: BTreeMap::new(),
            newcomers: BTreeMap::new(),
            members: BTreeMap::new(),
            links: BTreeMap::new(),
            channels: BTreeMap::new(),
            path: Vec::new(),
            dialer: Dialer::new(now),
            max: u64::MAX,
            has_unknown_dates: false,
            clock_set: now,
            has_stopped: false,
            busy: BTreeSet::new(),
            dropped: Vec::new(),
            debts: BTreeMap::new(),
            answer: Answer::default(),
        }
    }

    /// Judges what the node's timers have done since the previous answer.
    pub(crate) fn pass_time(&mut self, now: Time, actions: &[PortAction]) -> Verdict {
        self.now = Span {
            from: self.now.to,
            to: now,
        };
        self.judge(&[], actions)
    }

    /// Judges the answer to some events.
    pub(crate) fn step(&mut self, now: Time, events: &[Event], actions: &[PortAction]) -> Verdict {
        self.now = Span { from: now, to: now };
        self.judge(events, actions)
    }

    fn judge(&mut self, events: &[Event], actions: &[PortAction]) -> Verdict {
        if self.has_stopped {
            return Ok(());
        }
        for action in actions {
            if let PortAction::Close(conn, code) = action {
                self.answer.closes.entry(*conn).or_insert(*code);
            } else if let PortAction::Send(conn, frame) = action {
                self.answer.frames.push((*conn, frame.clone()));
            }
        }
        self.note_interest();
        // An empty replay ends a wait without a frame, so the next frames can be a replay or live.
        let alternative = self.after_empty_replays();
        let verdict = self.check_answer(events, actions);
        let Some(mut retry) = alternative.filter(|_| verdict.is_err()) else {
            return verdict;
        };
        retry.check_answer(events, actions).or(verdict)?;
        *self = retry;
        Ok(())
    }

    fn check_answer(&mut self, events: &[Event], actions: &[PortAction]) -> Verdict {
        for event in events {
            self.receive(event);
        }
        self.check_reactions(actions)?;
        if !self.has_stopped {
            self.check_in_any_order(actions)?;
            self.check_streams()?;
            self.check_debts()?;
        }
        for channel in self.channels.values_mut() {
            channel.answer_from = channel.entries.len();
        }
        self.answer = Answer::default();
        Ok(())
    }

    fn clock(&self) -> u64 {
        self.settings.epoch + self.now.to
    }

    fn connections(&self) -> Vec<Conn> {
        let unjoined = self.newcomers.keys().chain(self.openings.keys());
        unjoined
            .chain(self.members.keys())
            .chain(self.links.keys())
            .copied()
            .collect()
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "other events cause no duty")]
    fn receive(&mut self, event: &Event) {
        match event {
            Event::Opened { conn, role, .. } => self.open(conn.0 as Conn, *role),
            Event::Frame { conn, frame } => self.read(conn.0 as Conn, frame),
            Event::Heard { conn } => self.hear(conn.0 as Conn),
            Event::Pong { conn } => {
                self.hear(conn.0 as Conn);
                self.read_pong(conn.0 as Conn);
            }
            Event::Closed { conn, how } => self.read_end(conn.0 as Conn, *how),
            Event::Faulted { conn, fault } => {
                let code = match fault {
                    Fault::Protocol => 1002,
                    Fault::NotUtf8 => 1007,
                    Fault::TooBig => 1009,
                    Fault::NoRoom => 4004,
                };
                self.must_close(conn.0 as Conn, code, "a close code names its cause (X1.3)");
            }
            Event::Overrun { conn } => self.start_lagging(conn.0 as Conn),
            Event::Drained { conn } => self.must_close(
                conn.0 as Conn,
                4008,
                "a lagging member is closed when it reads again (L2.5)",
            ),
            Event::Peers { peers } => {
                self.set_peers(peers.iter().map(|peer| peer.0 as usize).collect())
            }
            Event::DialFailed { .. } => self.end_attempt(),
            Event::Shutdown if self.settings.known.goal == Goal::Interoperable => {
                self.has_stopped = true
            }
            Event::Shutdown => {
                for conn in self.connections() {
                    self.must_close(conn, 1012, "a shutdown closes every connection (X1.8)");
                }
                self.has_stopped = true;
            }
            _ => {}
        }
        self.note_interest();
    }

    fn read(&mut self, conn: Conn, frame: &Frame) {
        self.hear(conn);
        if self.openings.contains_key(&conn) {
            self.read_first(conn, frame);
        } else if self.links.contains_key(&conn) {
            self.read_on_link(conn, frame);
        } else {
            self.read_from_client(conn, frame);
        }
    }

    fn hear(&mut self, conn: Conn) {
        match self.links.get_mut(&conn) {
            Some(link) => link.heard = self.now,
            None => self.hear_member(conn),
        }
    }

    fn read_end(&mut self, conn: Conn, how: Ending) {
        if how == Ending::CloseFrame(4010)
            && self.openings.get(&conn).is_some_and(Opening::is_dialed)
        {
            self.pause_probes(true);
        }
        if how != Ending::Lost && self.members.contains_key(&conn) {
            self.must_close(conn, 1000, "a close frame is answered with 1000 (X1.4)");
        }
        self.remove(conn);
    }

    fn must_close(&mut self, conn: Conn, code: u16, duty: Duty) {
        self.answer.owed.push((conn, Reaction::Close(code), duty));
        self.remove(conn);
    }

    fn remove(&mut self, conn: Conn) {
        if self
            .openings
            .remove(&conn)
            .is_some_and(|opening| opening.is_dialed())
        {
            self.end_attempt();
        }
        self.remove_session(conn);
        self.remove_link(conn);
    }

    fn check_reactions(&self, actions: &[PortAction]) -> Verdict {
        for &(conn, reaction, duty) in &self.answer.owed {
            let closed = self.answer.closes.get(&conn);
            let is_done = actions.iter().any(|action| match (reaction, action) {
                (Reaction::Close(code), _) => closed == Some(&code),
                (Reaction::Ping, PortAction::Ping(own))
                | (Reaction::Handshake, PortAction::Send(own, _)) => *own == conn,
                _ => false,
            });
            let action = match reaction {
                Reaction::Close(code) => format!("close c{conn} with {code}"),
                Reaction::Ping => format!("ping c{conn}"),
                Reaction::Handshake => format!("send a handshake on c{conn}"),
            };
            if let Some(code) = closed {
                let duty = if reaction == Reaction::Handshake
                    || *code == 4001 && reaction != Reaction::Close(4000)
                {
                    handshakes::duty_to_accept(*code)
                } else {
                    duty
                };
                require!(is_done, duty, "had to {action}, but closed it with {code}.");
            }
            require!(is_done, duty, "did not {action}.");
        }
        Ok(())
    }

    /// The order between connections is free, so an answer may list the effects of a close before that close.
    fn check_in_any_order(&mut self, actions: &[PortAction]) -> Verdict {
        let closes = self.answer.closes.clone();
        let before = (!closes.is_empty() && actions.len() > 1).then(|| self.clone());
        let verdict = actions.iter().try_for_each(|action| self.check(action));
        let Some(mut retry) = before.filter(|_| verdict.is_err()) else {
            return verdict;
        };
        let mut sorted = Vec::from_iter(actions);
        // The end of a member can make a newcomer join, and the end of the upstream link changes the path.
        sorted.sort_by_key(|action| {
            match action.connection().filter(|conn| closes.contains_key(conn)) {
                Some(conn) if retry.members.contains_key(&conn) => 0,
                Some(conn) if retry.upstream() == Some(conn) => 1,
                Some(_) => 2,
                None => 3,
            }
        });
        sorted
            .into_iter()
            .try_for_each(|action| retry.check(action))
            .or(verdict)?;
        *self = retry;
        Ok(())
    }

    fn check(&mut self, action: &PortAction) -> Verdict {
        match action {
            PortAction::Send(conn, frame) => self.check_frame(*conn, frame)?,
            PortAction::Ping(conn) => {
                self.links
                    .entry(*conn)
                    .and_modify(|link| link.pinged = self.now);
                self.members
                    .entry(*conn)
                    .and_modify(|member| member.pinged = self.now);
            }
            PortAction::Close(conn, code) => {
                self.check_close_of_opening(*conn, *code)?;
                self.check_close_of_session(*conn, *code)?;
                self.check_close_of_link(*conn, *code)?;
                self.remove(*conn);
                self.answer.ended.remove(conn);
                self.note_interest();
            }
            PortAction::Dial(peer) => self.check_dial(*peer)?,
        }
        Ok(())
    }

    fn check_frame(&mut self, conn: Conn, frame: &Frame) -> Verdict {
        if let Some(nonces) = self.answer.handshakes.remove(&conn) {
            return self.check_handshake(conn, nonces, frame);
        }
        if self.links.contains_key(&conn) {
            return self.check_on_link(conn, frame);
        }
        if self.members.contains_key(&conn) {
            return self.check_to_member(conn, frame);
        }
        let duty = if let Some((.., duty)) = self.answer.owed.iter().find(|(own, ..)| *own == conn)
        {
            duty
        } else if self.newcomers.contains_key(&conn) {
            "a newcomer gets nothing while it waits (J1.1, J1.2)"
        } else if self.openings.contains_key(&conn) {
            "nothing else is sent until the handshakes are complete (O1.2)"
        } else {
            "nothing is sent on a connection that has ended (L1.1, G1.8)"
        };
        require!(
            self.answer.ended.contains(&conn),
            duty,
            "sent {} on c{conn}.",
            frames::quote(frame)
        );
        Ok(())
    }

    fn check_debts(&mut self) -> Verdict {
        let mut debts = Debts::default();
        self.debts_of_openings(&mut debts);
        self.debts_of_links(&mut debts);
        self.debts_of_sessions(&mut debts);
        self.debts_of_dialer(&mut debts);
        let former = std::mem::take(&mut self.debts);
        for debt in debts.0 {
            let since = former.get(&debt).copied().unwrap_or(self.now.to);
            require!(
                self.now.to <= since + GRACE || self.settings.known.excuse(debt.duty),
                debt.duty,
                "has not {}. That was due by {}.",
                debt.action,
                crate::plan::seconds(since)
            );
            self.debts.insert(debt, since);
        }
        Ok(())
    }

    /// Why the node had to drop a message with this payload.
    fn duty_to_drop(&self, payload: &[u8]) -> Option<Duty> {
        let found = self
            .dropped
            .iter()
            .rfind(|(frame, _)| frame.payload == payload);
        found.map(|(_, duty)| *duty)
    }
}

/// Completes the evidence of a monitor with the name of its node.
pub(crate) fn blame(node: &str, violation: Violation) -> Violation {
    Violation::new(violation.property, format!("{node} {}", violation.evidence))
}
