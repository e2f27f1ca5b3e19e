//! Seeded histories of rules, clocks and clients. Each output is checked against the oracle.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use mles_sansio::access::{Channels, Denial, Rights, Rule};
use mles_sansio::envelope::{self, Enveloped};
use mles_sansio::{CloseReason, ConnId, Event, Frame, GroupId, Key, Output, Seed, header};

use super::oracle::{ALL, Claim, End, May, NONE};
use super::{Outcome, key, padding, rule};
use crate::common::{self, World, closing, open_peering_with, text_of};
use crate::links::harness::A;

const KEYS: [&str; 5] = ["", "x7qd", "x7qd", "p3vu", "m5ra"];
const UIDS: [&str; 6] = ["al", "al", "al-2", "al-9", "bo", "cy"];
const CHANNELS: [&str; 4] = ["h.a", "h.a", "h.a", "news"];
const TOKEN: &str = "k3v9Qm2xTz8LwPa7";
const MARK: &str = "mark";

#[derive(Debug)]
struct Client {
    claim: Claim,
    /// None while its header may be in the queue.
    may: Option<May>,
    is_member: bool,
    has_sent: bool,
    group: Option<GroupId>,
}

struct Run<'a> {
    world: World,
    /// A node with one shared key, in runs whose rules say the same.
    twin: Option<World>,
    rules: Vec<Rule>,
    /// Whether the rules are so many that headers wait (A4.5).
    is_slow: bool,
    clients: BTreeMap<u64, Client>,
    seed: Seed,
    draws: u64,
    reached: &'a mut BTreeSet<String>,
}

impl Run<'_> {
    fn below(&mut self, bound: usize) -> usize {
        self.draws += 1;
        (self.seed.block("access", self.draws) % bound as u64) as usize
    }

    fn pick<T: Clone>(&mut self, among: &[T]) -> T {
        among[self.below(among.len())].clone()
    }

    fn note(&mut self, state: impl Into<String>) {
        self.reached.insert(state.into());
    }

    fn random_rule(&mut self) -> Rule {
        let rights = [Rights::Read, Rights::Write, Rights::ReadWrite];
        let mut rule = rule(self.pick(&KEYS), self.pick(&rights));
        let (one, prefix) = (Channels::One, Channels::Prefix);
        let channels = [one("news".into()), prefix("h.".into()), prefix("".into())];
        rule.channels = vec![self.pick(&channels), self.pick(&channels)];
        let name = self.pick(&[None, None, None, None, Some("al"), Some("al-2"), Some("bo")]);
        rule.name = name.map(Into::into);
        let seconds = self.pick(&[None, None, None, Some(0), Some(1), Some(4)]);
        rule.end = seconds.map(|seconds: u64| self.world.now.unix + seconds * 1_000_000);
        rule
    }

    fn apply_rules(&mut self) {
        let mut rules = self.rules.clone();
        rules.extend(self.is_slow.then(|| padding(12_500)));
        let outcome = self.world.set_rules(rules);
        self.check(None, &outcome);
    }

    fn event(&mut self, event: Event) {
        let outcome = self.world.decide(event.clone());
        if let Some(twin) = &mut self.twin {
            twin.now = self.world.now;
            assert_eq!(twin.event(event.clone()), without_rules(&outcome.0));
        }
        self.check(Some(&event), &outcome);
    }

    fn wait(&mut self, millis: u64) {
        let until = self.world.now.mono + Duration::from_millis(millis);
        while self.world.advance_to_timer(until) {
            self.event(Event::Timeout);
        }
    }

    fn join(&mut self, conn: u64) {
        self.event(common::open(conn));
        let (uid, channel, key) = (
            self.pick(&UIDS),
            self.pick(&CHANNELS),
            key(self.pick(&KEYS)),
        );
        let header = text_of(&header::compose(uid, channel, key.as_ref()));
        let token = format!(r#","entries":"{TOKEN}","sent":0"#);
        let since = format!(r#"{token},"since":"4f1c09ab77e2.1""#);
        let more = self.pick(&[String::new(), token, since]);
        let header = format!(r#"{},"live":"{MARK}"{more}}}"#, &header[..header.len() - 1]);
        let client = Client {
            claim: Claim { uid, channel, key },
            may: None,
            is_member: false,
            has_sent: false,
            group: None,
        };
        self.clients.insert(conn, client);
        self.event(common::text(conn, &header));
    }

    fn step(&mut self, conn: u64) {
        let conns = Vec::from_iter(self.clients.keys().copied().chain([conn]));
        let some = self.pick(&conns);
        let is_member = self.clients.get(&some).is_some_and(|it| it.is_member);
        match self.below(20) {
            0..=5 => self.join(conn),
            6..=10 if is_member => self.event(common::text(some, "hi")),
            11 => self.event(common::lost(some)),
            12 => {
                let event = self.pick(&[common::pong, common::replayed, common::close_frame]);
                self.event(event(some));
            }
            13 => {
                let millis = self.pick(&[1, 1, 1000, 3000]);
                self.wait(millis);
            }
            14 => self.world.now.unix += 1_000_000,
            15 if self.twin.is_none() => {
                // A session need not get back a right until the rules are applied again.
                self.world.now.unix -= 2_000_000;
                self.apply_rules();
            }
            16 | 17 if self.twin.is_none() => {
                let place = self.below(self.rules.len());
                self.rules[place] = self.random_rule();
                self.apply_rules();
            }
            _ => {}
        }
    }

    /// Gives each client its rights at this moment. Returns those that have to go, and why.
    fn predict(&mut self, event: Option<&Event>) -> BTreeMap<u64, End> {
        let (rules, unix) = (&self.rules[..], self.world.now.unix);
        let mut ends = BTreeMap::new();
        for (&conn, client) in &mut self.clients {
            let has_frame = matches!(event, Some(Event::Frame { conn: it, .. }) if it.0 == conn);
            let past = (client.is_member, client.has_sent);
            let verdict = match client.may {
                Some(had) => client.claim.stay((rules, unix), had, past),
                None if has_frame && !self.is_slow => client.claim.join(rules, unix),
                None => continue,
            };
            if let Some(had) = client.may.filter(|had| verdict != Ok(*had)) {
                let whom = if client.is_member {
                    "member"
                } else {
                    "newcomer"
                };
                let cause = if event.is_some() { "end" } else { "change" };
                let outcome = match verdict {
                    Ok(may) if may.write == had.write => "gains read".into(),
                    Ok(may) => format!("write {}", may.write),
                    Err(end) => format!("{end:?}"),
                };
                self.reached.insert(format!("{cause} {whom} {outcome}"));
            }
            let is_message = has_frame && client.is_member;
            let verdict = verdict.and_then(|may| match is_message && !may.write {
                true => Err(End::Denied(Denial::ReadOnly)), // A5.1
                false => Ok(may),
            });
            client.has_sent |= is_message;
            match verdict {
                Ok(may) => client.may = Some(may),
                Err(end) => _ = ends.insert(conn, end),
            }
        }
        ends
    }

    fn check(&mut self, event: Option<&Event>, (outputs, decisions): &Outcome) {
        let mut ends = self.predict(event);
        let message = event.and_then(|event| {
            let Event::Frame { conn, .. } = event else {
                return None;
            };
            let client = self.clients.get(&conn.0)?;
            let is_accepted = client.is_member && !ends.contains_key(&conn.0);
            is_accepted.then_some((conn.0, client.claim.channel))
        });
        let (mut stored, mut hearers, mut decided) = (0, BTreeSet::new(), Vec::new());
        let (rules, unix) = (self.rules.clone(), self.world.now.unix);
        // A client whose header has waited gets its rights when it joins.
        for (&conn, client) in self.clients.iter_mut().filter(|(_, it)| it.may.is_none()) {
            let resume = Output::Resume {
                conn: ConnId(conn),
                link: false,
            };
            let stay = client.claim.stay((&rules, unix), ALL, (false, false));
            let join = client.claim.join(&rules, unix);
            if outputs.contains(&resume) {
                client.may = Some(
                    client
                        .claim
                        .stay((&rules, unix), NONE, (false, false))
                        .unwrap(),
                );
                self.reached.extend(
                    event
                        .filter(|it| **it == Event::Timeout)
                        .map(|_| "queue".into()),
                );
            } else if self.is_slow && closing(outputs, conn).is_some_and(|it| it.code() == 4001) {
                let decision = decisions.iter().find(|it| it.conn.0 == conn);
                let end = End::Denied(
                    decision
                        .and_then(|it| it.denial)
                        .unwrap_or(Denial::UnknownKey),
                );
                assert!([join, stay].contains(&Err(end)), "{client:?}: {end:?}");
                ends.insert(conn, end);
            }
        }
        for output in outputs {
            let mut receivers = Vec::new();
            if let Output::Send { conn, frames } = output {
                receivers.extend(frames.iter().map(|frame| (conn.0, frame)));
            } else if let Output::Replay { conn, frames } = output {
                receivers.extend(frames.iter().map(|frame| (conn.0, frame)));
            } else if let Output::Broadcast {
                group,
                except,
                frames,
            } = output
            {
                let members = self
                    .clients
                    .iter()
                    .filter(|(_, it)| it.group == Some(*group));
                for (&conn, _) in members.filter(|(conn, _)| *except != Some(ConnId(**conn))) {
                    receivers.extend(frames.iter().map(|frame| (conn, frame)));
                }
            } else if let Output::Join { conn, group } = output
                && let Some(client) = self.clients.get_mut(&conn.0)
            {
                client.group = Some(*group);
                if event == Some(&Event::Timeout) && client.is_member {
                    self.note("history wait");
                }
            } else if let Output::Resume { conn, .. } = output {
                assert!(!ends.contains_key(&conn.0), "A4.2: {conn:?} joins");
                self.clients.get_mut(&conn.0).unwrap().is_member = true;
                decided.push((conn.0, None, false));
            } else if let Output::Store { record, .. } = output {
                stored += usize::from(record.frame == Frame::text("hi"));
            } else if let Output::Close { conn, why } = output
                && let Some(client) = self.clients.remove(&conn.0)
            {
                match ends.remove(&conn.0) {
                    Some(End::Denied(denial)) => {
                        assert_eq!(why.code(), 4001);
                        self.note(format!("{denial:?}"));
                        // No rule has a part in the refusal of an unknown key.
                        let is_decided = denial != Denial::UnknownKey;
                        decided.extend(is_decided.then_some((
                            conn.0,
                            Some(denial),
                            client.is_member,
                        )));
                    }
                    Some(End::Restart) => assert_eq!(why.code(), 1012),
                    None => assert!(![4001, 1012].contains(&why.code()), "A6.2: {client:?}"),
                }
            }
            for (conn, frame) in receivers {
                assert!(!ends.contains_key(&conn), "A6.1: {conn} gets {frame:?}");
                if self.receive(conn, frame) && frame.payload.ends_with(b"hi") {
                    hearers.insert(conn);
                }
            }
        }
        assert!(ends.is_empty(), "not closed: {ends:?}");
        let reported = decisions
            .iter()
            .map(|it| (it.conn.0, it.denial, it.was_member));
        assert_eq!(Vec::from_iter(reported), decided);
        assert_eq!(stored, usize::from(message.is_some()), "A5.1");
        if let Some((sender, channel)) = message {
            for (conn, it) in self.clients.iter().filter(|(conn, _)| **conn != sender) {
                let listens = it.group.is_some() && it.claim.channel == channel;
                assert!(
                    !listens || !it.may.unwrap().read || hearers.contains(conn),
                    "{it:?}"
                );
            }
        }
        if let Some(Event::Closed { conn, .. }) = event {
            self.clients.remove(&conn.0);
        }
    }

    /// Checks a frame to a connection. Returns whether it is an entry for a client.
    fn receive(&mut self, conn: u64, frame: &Frame) -> bool {
        let Some(may) = self.clients.get(&conn).map(|client| client.may.unwrap()) else {
            return false;
        };
        let what = match envelope::split(frame) {
            Some(Enveloped::Answer { gap, rights, .. }) => {
                assert_eq!(
                    (rights.may_read(), rights.may_write()),
                    (may.read, may.write),
                    "A5.3"
                );
                assert!(may.read || !gap, "A5.2");
                if gap { "gap" } else { "answer" }
            }
            Some(Enveloped::Receipt { .. }) => "receipt",
            None if text_of(frame) == MARK => "mark",
            None if text_of(frame) == TOKEN => "token",
            Some(Enveloped::Entry { .. }) | None => "entry",
        };
        assert!(may.read || what != "entry", "A5.2: {conn} gets {frame:?}");
        self.note(format!("{what} with read {}", may.read));
        what == "entry"
    }
}

fn run(seed: u64, reached: &mut BTreeSet<String>) {
    let world = |key: Option<Key>| {
        World::new(open_peering_with(|config| {
            (config.key, config.store_history, config.history_limit) = (key, true, 3);
        }))
    };
    let mut run = Run {
        world: world(None),
        twin: seed.is_multiple_of(8).then(|| world(key("x7qd"))),
        rules: vec![rule("x7qd", Rights::ReadWrite)],
        is_slow: seed % 8 == 1,
        clients: BTreeMap::new(),
        seed: Seed(std::array::from_fn(|n| seed.to_le_bytes()[n % 8])),
        draws: 0,
        reached,
    };
    if run.twin.is_none() {
        run.rules = (0..2 + seed % 5).map(|_| run.random_rule()).collect();
    }
    if seed % 4 == 2 {
        // An upstream that never sends its history (W1.1).
        run.world.link_above(1000, A, &[]);
    }
    run.apply_rules();
    (0..150).for_each(|conn| run.step(conn));
    run.wait(10_000);
    assert!(run.clients.values().all(|client| client.is_member));
}

#[test]
fn sessions_have_the_rights_of_the_rules_at_each_moment() {
    let mut reached = BTreeSet::new();
    for seed in 0..240 {
        println!("seed {seed}");
        run(seed, &mut reached);
    }
    let wanted = "NoKey, UnknownKey, NameTaken, Expired, OtherName, OtherChannel, queue, history wait, \
        change member Denied(Withdrawn), change member Denied(ReadOnly), change member Denied(WriteOnly), \
        change member Restart, change member write false, \
        end member Denied(Expired), end member Denied(ReadOnly), end member Denied(WriteOnly), \
        change newcomer Denied(Withdrawn), change newcomer gains read, end newcomer Denied(Expired), \
        answer with read false, receipt with read false, mark with read false, gap with read true";
    let missing = wanted.split(", ").filter(|it| !reached.contains(*it));
    assert_eq!(Vec::from_iter(missing), [""; 0]);
}

/// The outputs as a node without rules emits them: it names no rule, and a refusal is a violation.
fn without_rules(outputs: &[Output]) -> Vec<Output> {
    let convert = |output| match output {
        Output::Store {
            channel, record, ..
        } => vec![Output::Store {
            channel,
            record,
            who: None,
        }],
        Output::Close {
            conn,
            why: CloseReason::Denied(refusal),
        } => {
            let violation = match refusal.denial == Denial::NoKey {
                true => mles_sansio::Violation::AuthMissing,
                false => mles_sansio::Violation::AuthMismatch,
            };
            common::refusal(conn.0, violation)
        }
        other => vec![other],
    };
    outputs.iter().cloned().flat_map(convert).collect()
}
