//! A stretch of ordinary life: a few members use one channel for the whole run.
//!
//! The other cases are short, and each tests one rule. Many bugs need time, volume, an odd name or
//! a certain order of events. The seed decides what the members do, and how they split their frames
//! and writes. [`model`] says what each of them has to receive.

mod model;
mod room;

use std::sync::{MutexGuard, TryLockError};
use std::time::{Duration, Instant};

use self::room::{Exit, Room};
use super::values::{self, TEXTS};
use crate::case::{Case, Judged, case};
use crate::random::Random;
use crate::{Limits, Message, ServerTest, Target};

pub(crate) const LIFE: &str = "J2.3/ordinary-life";

/// They stay for the whole run. The listener only answers pings.
const TALKERS: [&str; 2] = ["alice", "Zoë \"Z\" <O'Brien & Co> 🌍"];
const LISTENER: &str = "constructor";

/// The uids of those who come and go.
const VISITORS: [&str; 8] = [
    "bob",
    "Bob",
    "__proto__",
    "0",
    "null",
    "alice:phone",
    "李雷",
    "a\\b/c %s ${x}",
];
const VISITORS_MAX: usize = 2;

/// Around these lengths, the header of a WebSocket frame changes.
const LENGTHS: [u64; 6] = [125, 126, 127, 65_535, 65_536, 65_537];

pub(super) fn cases() -> Vec<Case> {
    vec![
        case(LIFE, live)
            .title("members who talk, listen, send photos, come and go receive every message and the right history")
            .lasts(duration)
            .connections(TALKERS.len() + 1 + VISITORS_MAX + 1),
    ]
}

/// Long enough for a ping, and for every timer that a server may forget to cancel.
fn duration(limits: &Limits) -> Duration {
    const MOST: Duration = Duration::from_secs(26);
    let timers = [
        limits.header_timeout,
        limits.handshake_timeout,
        limits.probe_timeout,
    ];
    let timer = timers.into_iter().max().unwrap_or_default();
    (timer * 2).max(limits.ping_interval * 11 / 10).min(MOST)
}

#[derive(Clone, Copy)]
enum Scene {
    Chat,
    Texts,
    Lengths,
    Crosstalk,
    Photo,
    Visit,
    Reconnect,
    Rival,
    Volume,
}

struct Life<'a> {
    room: Room<'a>,
    random: Random,
    count: u64,
}

fn live(test: &mut ServerTest) -> Judged {
    use Scene::{Chat, Crosstalk, Lengths, Photo, Reconnect, Rival, Texts, Visit, Volume};
    test.keeps(8, 64 << 10)?;
    let end = Instant::now() + duration(test.limits());
    let target = test.shared_target();
    test.note(format!("the seed is {}", target.seed));
    let mut life = Life {
        room: Room::new(test),
        random: Random::new(target.seed),
        count: 0,
    };

    // The channel has been empty once, which may start a timer.
    life.room.join(VISITORS[0], VISITORS[0], true)?;
    life.room.leave(VISITORS[0], Exit::Closes);
    life.room.wait(Duration::from_millis(200))?;
    for uid in TALKERS.into_iter().chain([LISTENER]) {
        life.room.join(uid, TALKERS[0], false)?;
    }
    let floor = life.take_floor(&target)?;
    life.play(&[Rival, Texts, Lengths, Crosstalk, Photo, Reconnect])?;
    life.play(&[Visit, Visit, Volume, Chat, Reconnect, Rival])?;
    life.play(&[Photo, Photo, Visit, Crosstalk])?;
    drop(floor);

    // The second talker says nothing for this time, and is then heard again.
    while let Some(left) = end.checked_duration_since(Instant::now()) {
        let text = life.text(0);
        life.room.say(TALKERS[0], &[text])?;
        let pause = Duration::from_millis(200 + life.random.below(3000));
        life.room.wait(pause.min(left))?;
    }

    let _floor = life.take_floor(&target)?;
    life.play(&[Chat, Visit, Photo, Reconnect, Rival, Crosstalk])?;
    life.make_room();
    life.room.join("the last one", TALKERS[1], true)?;
    life.room.say(LISTENER, &[Message::text("good night")])
}

impl Life<'_> {
    /// Waits until no case is running that has to be alone.
    fn take_floor<'a>(&mut self, target: &'a Target) -> Judged<MutexGuard<'a, ()>> {
        loop {
            match target.floor.try_lock() {
                Ok(floor) => return Ok(floor),
                Err(TryLockError::Poisoned(floor)) => return Ok(floor.into_inner()),
                Err(TryLockError::WouldBlock) => self.room.wait(Duration::from_millis(100))?,
            }
        }
    }

    /// Plays each of these scenes, in a random order.
    fn play(&mut self, scenes: &[Scene]) -> Judged {
        let mut scenes = scenes.to_vec();
        while !scenes.is_empty() {
            let next = self.random.below(scenes.len() as u64) as usize;
            self.scene(scenes.swap_remove(next))?;
        }
        Ok(())
    }

    fn scene(&mut self, scene: Scene) -> Judged {
        let talker = self.random.pick(TALKERS);
        match scene {
            Scene::Chat => (0..20).try_for_each(|_| {
                let talker = self.random.pick(TALKERS);
                let length = self.random.below(300);
                let text = self.text(length);
                self.room.say(talker, &[text])
            }),
            Scene::Texts => {
                // People repeat themselves.
                let twice = TEXTS.iter().flat_map(|text| [text, text]);
                let texts = Vec::from_iter(twice.map(|text| Message::text(text)));
                self.room.say(talker, &texts)?;
                self.room.say(talker, &TEXTS.map(Message::binary))?;
                self.visit().map(drop)
            }
            Scene::Lengths => {
                for length in LENGTHS {
                    let messages = [self.text(length), self.bytes(length)];
                    self.room.say(talker, &messages)?;
                }
                self.visit().map(drop)
            }
            Scene::Crosstalk => {
                let mut burst = || Vec::from_iter((0..40).map(|_| self.text(0)));
                let bursts = [(TALKERS[0], burst()), (TALKERS[1], burst())];
                self.room.say_at_once(bursts, LISTENER)
            }
            Scene::Photo => {
                let length = (270 << 10) + self.random.below(60 << 10);
                let messages = [self.text(0), self.bytes(length), self.text(0)];
                self.room.say(talker, &messages)?;
                self.visit().map(drop)
            }
            Scene::Visit => {
                let visitor = self.visit()?;
                let text = self.text(0);
                self.room.say(visitor, &[text])
            }
            Scene::Reconnect => {
                for exit in [Exit::Closes, Exit::Vanishes] {
                    let visitor = self.visit()?;
                    let (last, missed, first) = (self.text(0), self.text(0), self.text(0));
                    self.room.say(visitor, &[last])?;
                    self.room.leave(visitor, exit);
                    self.room.say(talker, &[missed])?;
                    self.room.join(visitor, talker, self.random.one_in(2))?;
                    self.room.say(visitor, &[first])?;
                }
                Ok(())
            }
            Scene::Rival => {
                self.room.is_refused(LISTENER)?;
                self.room.is_refused(talker)
            }
            Scene::Volume => self.volume(talker),
        }
    }

    /// Sends more bytes than a history holds, in messages that the count limit evicts.
    fn volume(&mut self, talker: &str) -> Judged {
        const MOST: u64 = 16 << 20;
        let limits = self.room.limits().clone();
        let share = limits.history_channel_bytes / limits.limit.saturating_mul(2);
        let length = share * 3 / 4;
        let total = (limits.history_channel_bytes * 5 / 4).min(MOST);
        if limits.limit > 1000 || length == 0 {
            return Ok(());
        }

        for _ in 0..total.div_ceil(length * 8) {
            let burst = Vec::from_iter((0..8).map(|_| self.bytes(length)));
            self.room.say(talker, &burst)?;
        }
        let texts = Vec::from_iter((0..limits.limit - 2).map(|_| self.text(0)));
        self.room.say(talker, &texts)?;
        self.visit().map(drop)
    }

    fn make_room(&mut self) {
        let present = VISITORS.into_iter().filter(|uid| self.room.has(uid));
        let present = Vec::from_iter(present);
        if present.len() == VISITORS_MAX
            && let Some(visitor) = self.random.choose(present)
        {
            let exit = self.random.pick([Exit::Closes, Exit::Vanishes]);
            self.room.leave(visitor, exit);
        }
    }

    /// A visitor joins, and checks its replay.
    fn visit(&mut self) -> Judged<&'static str> {
        self.make_room();
        let absent = VISITORS.into_iter().filter(|uid| !self.room.has(uid));
        let visitor = self.random.choose(absent).unwrap_or_default();
        let talker = self.random.pick(TALKERS);
        self.room.join(visitor, talker, self.random.one_in(2))?;
        Ok(visitor)
    }

    /// A new text of at least this many bytes, which are more than its characters.
    fn text(&mut self, length: u64) -> Message {
        self.count += 1;
        let length = self.room.fitting(length);
        let mut text = format!("message {} ", self.count);
        text += &values::text(length.saturating_sub(text.len() as u64));
        Message::text(&text)
    }

    /// A new binary message of at least this many bytes, which are no UTF-8.
    fn bytes(&mut self, length: u64) -> Message {
        self.count += 1;
        values::binary(self.room.fitting(length).max(12), self.count)
    }
}
