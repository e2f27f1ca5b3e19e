//! The scripts do what the model of the engine does.

use std::cell::Cell;

use mles_backbone::{Action, Event, Losses, Snapshot};
use mles_sansio::history::{Deletion, IdRange, Loss};
use mles_sansio::{Entry, Frame, Name, NodeId, Sent};
use proptest::prelude::*;
use proptest::test_runner::{Config, TestRunner};

use super::cases::{Script, judge};
use super::model;
use super::process::{Engine, LIMITS, soon};
use crate::backbone::connection::Connection;
use crate::backbone::greeting::greet;
use crate::backbone::requests::{ADD, Requests};
use crate::backbone::resp::Value;

/// A database of a real engine.
struct Real {
    connection: Connection,
    requests: Requests,
    /// Adds entries with the script of a released server.
    released: Requests,
}

impl Real {
    fn new(engine: &Engine, limits: model::Limits, database: u32) -> Self {
        let mut address = engine.address();
        address.database = database;
        let mut connection = engine.connect();
        let greeting = greet(&mut connection, &address, soon()).unwrap();
        let [.., expiry] = LIMITS;
        let (entries, origins) = (limits.entries as u64, limits.origins as u64);
        let limits = [entries, limits.bytes, origins, expiry];
        let mut released = greet(&mut connection, &address, soon()).unwrap();
        released.scripts[ADD] = engine
            .command(&["SCRIPT", "LOAD", include_str!("add-69dd6eaa.lua")])
            .text();
        released.without_history = Some(String::new());
        Self {
            connection,
            released: Requests::new(released, limits, database),
            requests: Requests::new(greeting, limits, database),
        }
    }

    fn ask(&mut self, action: &Action) -> Option<Event> {
        self.requests.send(action, &mut self.connection.output);
        self.answer().1
    }

    fn read_all(&mut self, channel: &Name, have: &[(NodeId, u64)]) -> (Snapshot, Losses) {
        let (channel, have) = (channel.clone(), have.to_vec());
        match self.ask(&Action::Read { channel, have }) {
            Some(Event::Read {
                snapshot, losses, ..
            }) => (snapshot, losses),
            other => panic!("{other:?}"),
        }
    }

    fn answer(&mut self) -> (Value, Option<Event>) {
        self.requests.finish_batch(&mut self.connection.output);
        loop {
            let value = self.connection.answer(soon()).unwrap();
            if !matches!(value, Value::Push(_)) {
                return (value.clone(), self.requests.receive(value).unwrap());
            }
        }
    }

    /// Adds these entries with one script.
    fn add_all(&mut self, channel: &Name, entries: &[(Entry, bool)]) -> Option<u64> {
        for (entry, announces) in entries {
            let (channel, entry, announces) = (channel.clone(), entry.clone(), *announces);
            let sent = Sent::parse(&format!("{:016x}.{}", 7, entry.seq));
            let action = Action::Add {
                channel,
                entry,
                announces,
                sent,
                date: None,
            };
            self.requests.send(&action, &mut self.connection.output);
        }
        let (count, _) = self.answer();
        if count == Value::Null {
            return None;
        }
        assert!(matches!(count, Value::Number(_)), "{count:?}");
        Some(count.number())
    }
}

impl Script for Real {
    fn add(&mut self, channel: &Name, entry: &Entry, announces: bool) -> Option<u64> {
        self.add_all(channel, &[(entry.clone(), announces)])
    }

    fn read(&mut self, channel: &Name, have: &[(NodeId, u64)]) -> Snapshot {
        self.read_all(channel, have).0
    }

    fn count(&mut self, channel: &Name) -> u64 {
        let channels = vec![channel.clone()];
        let mut event = self.ask(&Action::Check { channels });
        while event.is_none() {
            event = self.answer().1;
        }
        match event {
            Some(Event::Checked { counts, .. }) => counts[0].1,
            other => panic!("{other:?}"),
        }
    }

    fn add_untracked(&mut self, channel: &Name, entry: &Entry, announces: bool) -> Option<u64> {
        std::mem::swap(&mut self.requests, &mut self.released);
        let count = self.add(channel, entry, announces);
        std::mem::swap(&mut self.requests, &mut self.released);
        count
    }

    fn delete(&mut self, deletion: &Deletion) {
        self.ask(&Action::Delete(deletion.clone()));
    }

    fn erase(&mut self, channel: &Name, ranges: &[IdRange]) {
        let (channel, ranges) = (channel.clone(), ranges.to_vec());
        self.ask(&Action::Erase { channel, ranges });
    }

    fn deletions(&mut self) -> (u64, Vec<Deletion>) {
        match self.ask(&Action::ReadDeletions) {
            Some(Event::Deletions { count, log }) => (count, log),
            other => panic!("{other:?}"),
        }
    }

    fn report(&mut self, loss: &Loss) {
        let (channel, by, losses) = (loss.channel.clone(), NodeId(9), vec![loss.clone()]);
        self.ask(&Action::Report {
            channel,
            by,
            losses,
        });
    }

    fn losses(&mut self, channel: &Name) -> Losses {
        self.read_all(channel, &[]).1
    }
}

#[test]
#[ignore = "needs redis-server: run by .ci/run"]
fn the_script_does_what_it_has_to() {
    let engine = Engine::start(&[]);
    let database = Cell::new(0);
    judge(|limits| {
        database.set(database.get() + 1);
        Real::new(&engine, limits, database.get())
    });
}

/// One message: its origin, by how much its number and time rise, its uid, whether it announces that, and whether the next
/// one is added together with it. The last number can make it a deletion, a loss, or a message of a released server.
type Step = (u8, u64, u64, u8, bool, bool, u8);

#[test]
#[ignore = "needs redis-server: run by .ci/run"]
fn script_and_model_agree() {
    let engine = Engine::start(&[]);
    let limits = model::Limits {
        entries: 3,
        bytes: 600,
        origins: 3,
        by_arrival: false,
    };
    let real = std::cell::RefCell::new(Real::new(&engine, limits, 0));
    let channels = Cell::new(0);
    let step = (
        0..6u8,
        0..3u64,
        1..40u64,
        0..5u8,
        any::<bool>(),
        any::<bool>(),
        0..10u8,
    );
    let steps = proptest::collection::vec(step, 1..60);
    let mut runner = TestRunner::new(Config {
        cases: 400,
        failure_persistence: None,
        ..Config::default()
    });
    let agree = |steps: Vec<Step>| {
        let (mut real, mut model) = (real.borrow_mut(), model::Engine::new(limits));
        channels.set(channels.get() + 1);
        let room: Name = format!("room {{}} {}", channels.get()).into();
        let (mut last, mut batch, mut expected) = ([(0, 0); 6], Vec::new(), None);
        for (origin, seq, ts, uid, announces, more, kind) in steps {
            let (last_seq, last_ts) = &mut last[usize::from(origin)];
            *last_seq += seq;
            *last_ts += if seq > 0 { ts } else { 0 };
            let entry = Entry {
                origin: NodeId(u128::from(origin) << 100),
                seq: *last_seq,
                ts: *last_ts,
                uid: "ü".repeat(1 + usize::from(uid)).into(),
                frame: Frame::binary(vec![0; 30 * usize::from(uid)]),
            };
            if entry.seq > 0 && kind < 3 && batch.is_empty() {
                let both: [&mut dyn Script; 2] = [&mut *real, &mut model];
                for engine in both {
                    let low = entry.seq.saturating_sub(uid.into()).max(1);
                    let range = IdRange::new(entry.id().server, low, entry.seq);
                    match kind {
                        0 => engine.delete(&Deletion::new(room.clone(), range, entry.ts)),
                        1 => engine.report(&Loss::new(
                            room.clone(),
                            entry.origin,
                            entry.seq,
                            entry.ts,
                        )),
                        _ => _ = engine.add_untracked(&room, &entry, announces),
                    }
                }
            } else if entry.seq > 0 {
                expected = Script::add(&mut model, &room, &entry, announces).or(expected);
                batch.push((entry, announces));
            }
            if !more && !batch.is_empty() {
                prop_assert_eq!(real.add_all(&room, &batch), expected.take());
                let modelled = (
                    Script::read(&mut model, &room, &[]),
                    Script::losses(&mut model, &room),
                );
                let mut stored = real.read_all(&room, &[]);
                // Only the real script is given the senders' numbers.
                let sent = std::mem::take(&mut stored.0.sent);
                prop_assert!(sent.iter().all(|(id, sent)| sent.number.get() == id.number));
                prop_assert_eq!(stored, modelled);
                batch.clear();
            }
        }
        Ok(())
    };
    runner.run(&steps, agree).unwrap();
}

/// An empty channel that keeps 40 messages.
fn channel(engine: &Engine) -> (Real, Name) {
    let limits = model::Limits {
        entries: 40,
        bytes: 1 << 20,
        origins: 2,
        by_arrival: false,
    };
    (Real::new(engine, limits, 0), Name::from("room"))
}

fn entry(seq: u64) -> Entry {
    Entry {
        origin: NodeId(1),
        seq,
        ts: seq,
        uid: "u".into(),
        frame: Frame::text("hello"),
    }
}

/// M3.3: the newest messages stay. It saves time to remove several at once.
#[test]
#[ignore = "needs redis-server: run by .ci/run"]
fn a_full_channel_has_little_more_than_its_limit() {
    let engine = Engine::start(&[]);
    let (mut real, room) = channel(&engine);
    let mut numbers = Vec::new();
    for seq in 1..=200 {
        real.add(&room, &entry(seq), seq % 3 == 0);
        let entries = real.read(&room, &[]).entries;
        let messages = entries.iter().filter(|entry| entry.seq % 3 != 0);
        let newest = messages.rev().map(|entry| entry.seq);
        let expected = (1..=seq).rev().filter(|seq| seq % 3 != 0);
        assert!(newest.clone().eq(expected.take(newest.clone().count())));
        numbers.push(newest.count());
    }
    let (least, most) = (numbers[100..].iter().min(), numbers[100..].iter().max());
    assert!(least >= Some(&40) && most <= Some(&45), "{numbers:?}");
}

/// An engine that evicts keys must not keep more than its limits.
#[test]
#[ignore = "needs redis-server: run by .ci/run"]
fn a_channel_without_state_begins_anew() {
    let engine = Engine::start(&[]);
    let (mut real, room) = channel(&engine);
    assert_eq!(real.add(&room, &entry(1), false), Some(1));
    engine.command(&["DEL", "{mles:room}:state"]);
    assert_eq!(real.add(&room, &entry(2), false), Some(1));
    assert_eq!(real.read(&room, &[]).entries, [entry(2)]);
}

/// A channel that was deleted with `DEL` must not pass its losses on to its successor.
#[test]
#[ignore = "needs redis-server: run by .ci/run"]
fn a_channel_without_state_has_no_losses() {
    let engine = Engine::start(&[]);
    let (mut real, room) = channel(&engine);
    real.add(&room, &entry(1), false);
    real.report(&Loss::new(room.clone(), NodeId(1), 2, 2));
    assert_eq!(real.losses(&room).reports, 1);
    engine.command(&["DEL", "{mles:room}:state"]);
    assert_eq!(real.losses(&room), Losses::default());
}

/// E3.6, L1.3: the other messages keep their `sent`, and a log that was emptied still expires.
#[test]
#[ignore = "needs redis-server: run by .ci/run"]
fn a_deletion_leaves_the_other_keys_in_order() {
    let engine = Engine::start(&[]);
    let (mut real, room) = channel(&engine);
    real.add(&room, &entry(1), false);
    for seq in 2..100 {
        real.add(&room, &entry(seq), false);
        real.erase(&room, &[entry(seq).id().into()]);
    }
    let snapshot = real.read(&room, &[]);
    assert_eq!(snapshot.entries, [entry(1)]);
    assert_eq!(Vec::from_iter(snapshot.sent.keys()), [&entry(1).id()]);
    real.erase(&room, &[entry(1).id().into()]);
    real.add(&room, &entry(100), false);
    assert!(engine.command(&["TTL", "{mles:room}:log"]).number() > 0);
}

/// G2.11
#[test]
#[ignore = "needs redis-server: run by .ci/run"]
fn the_shared_counter_never_goes_back() {
    let engine = Engine::start(&[]);
    let (mut real, _) = channel(&engine);
    for (shared, highest) in [(9, 9), (10, 10), (2, 10)] {
        let answer = real.ask(&Action::ShareCounter(shared));
        assert!(matches!(answer, Some(Event::Counter(it)) if it == highest));
    }
}

/// G2.11
#[test]
#[ignore = "needs redis-server: run by .ci/run"]
fn an_entry_keeps_its_date() {
    let engine = Engine::start(&[]);
    let (mut real, room) = channel(&engine);
    let date = std::num::NonZeroU64::new(17);
    let (channel, announces, sent) = (room.clone(), false, None);
    real.ask(&Action::Add {
        channel,
        entry: entry(1),
        announces,
        sent,
        date,
    });
    let snapshot = real.read(&room, &[]);
    assert_eq!(snapshot.entries, [entry(1)]);
    assert_eq!(snapshot.dates.get(&entry(1).id()), date.as_ref());
}
