//! The scripts do what the model of the engine does.

use std::cell::Cell;

use mles_backbone::{Action, Event, Snapshot};
use mles_sansio::{Entry, Frame, Name, NodeId};
use proptest::prelude::*;
use proptest::test_runner::{Config, TestRunner};

use super::cases::{Script, judge};
use super::model;
use super::process::{Engine, LIMITS, soon};
use crate::backbone::connection::Connection;
use crate::backbone::greeting::greet;
use crate::backbone::requests::{AHEAD_MAX, Requests};
use crate::backbone::resp::Value;

/// A database of a real engine.
struct Real {
    connection: Connection,
    requests: Requests,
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
        Self {
            connection,
            requests: Requests::new(greeting, limits, database),
        }
    }

    fn ask(&mut self, action: &Action) -> (Value, Option<Event>) {
        self.requests
            .send(action, None, &mut self.connection.output);
        self.answer()
    }

    fn answer(&mut self) -> (Value, Option<Event>) {
        self.requests.finish_batch(&mut self.connection.output);
        let value = self.connection.answer(soon()).unwrap();
        (value.clone(), self.requests.receive(value).unwrap())
    }

    /// Adds these entries with one script.
    fn add_all(&mut self, channel: &Name, entries: &[(Entry, bool)]) -> Option<u64> {
        for (entry, announces) in entries {
            let (channel, entry, announces) = (channel.clone(), entry.clone(), *announces);
            let action = Action::Add {
                channel,
                entry,
                announces,
            };
            self.requests
                .send(&action, None, &mut self.connection.output);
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
        let (channel, have) = (channel.clone(), have.to_vec());
        match self.ask(&Action::Read { channel, have }) {
            (_, Some(Event::Read { snapshot, .. })) => snapshot,
            other => panic!("{other:?}"),
        }
    }

    fn count(&mut self, channel: &Name) -> u64 {
        let channels = vec![channel.clone()];
        let (Value::List(counts), None) = self.ask(&Action::Check { channels }) else {
            panic!("no counts");
        };
        let identity = self.connection.answer(soon()).unwrap();
        self.requests.receive(identity).unwrap();
        match counts[..] {
            [Value::Number(count)] => count as u64,
            _ => panic!("{counts:?}"),
        }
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
/// one is added together with it.
type Step = (u8, u64, u64, u8, bool, bool);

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
        for (origin, seq, ts, uid, announces, more) in steps {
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
            if entry.seq > 0 {
                expected = Script::add(&mut model, &room, &entry, announces).or(expected);
                batch.push((entry, announces));
            }
            if !more && !batch.is_empty() {
                prop_assert_eq!(real.add_all(&room, &batch), expected.take());
                prop_assert_eq!(real.read(&room, &[]), Script::read(&mut model, &room, &[]));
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

/// S2.5: all dates that are too far ahead become earlier by the same time, but not before a right one.
#[test]
#[ignore = "needs redis-server: run by .ci/run"]
fn dates_of_a_wrong_clock_are_corrected() {
    let engine = Engine::start(&[]);
    let (mut real, room) = channel(&engine);
    let now = 100 * AHEAD_MAX;
    let dated = |seq, ts| Entry { ts, ..entry(seq) };
    let dates = [
        now - 9,
        now + AHEAD_MAX,
        now + 3 * AHEAD_MAX,
        now + 9 * AHEAD_MAX,
    ];
    for (seq, ts) in (1..).zip(dates) {
        real.add(&room, &dated(seq, ts), seq == 4);
    }
    let correct = |real: &mut Real| {
        let out = &mut real.connection.output;
        real.requests.correct_dates(&room, now, out);
        real.answer();
    };
    correct(&mut real);
    let snapshot = real.read(&room, &[]);
    let corrected = [now - 9, now + AHEAD_MAX, now + AHEAD_MAX, now + AHEAD_MAX];
    let expected = (1..).zip(corrected).map(|(seq, ts)| dated(seq, ts));
    assert_eq!(snapshot.entries, expected.collect::<Vec<_>>());
    // The servers notice it, but only once.
    assert_eq!(snapshot.count, 5);
    correct(&mut real);
    assert_eq!(real.count(&room), 5);
    // J3.6: the announcement is known by its new date.
    real.add(&room, &dated(5, now + AHEAD_MAX), true);
    let seqs = real
        .read(&room, &[])
        .entries
        .into_iter()
        .map(|entry| entry.seq);
    assert_eq!(seqs.collect::<Vec<_>>(), [1, 2, 3, 5]);
}
