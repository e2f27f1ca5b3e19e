//! What the history of a channel has to be, kept beside the server.

use crate::case::{Judged, Stop};
use crate::server_test::{ServerTest, skip_if};
use crate::session::{Message, Session, listed};

/// What an entry costs besides its bytes (M3.5).
pub(super) const FLAT: u64 = 64;

/// What a channel costs at least besides its name (M3.5).
pub(super) const CHANNEL_FLAT: u64 = 256;

#[derive(Clone)]
struct Entry {
    message: Message,
    uid: String,
    is_announcement: bool,
}

impl Entry {
    fn cost(&self) -> u64 {
        (self.message.payload.len() + self.uid.len()) as u64 + FLAT
    }
}

/// Which entry a history loses first for the bound of its bytes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum First {
    /// The oldest that costs more than its share (M3.12).
    Large,
    /// The oldest.
    Oldest,
}

/// A channel with two members, and what its history has to hold. What alice says is known to be accepted as soon as bob
/// has heard it.
pub(super) struct Book {
    pub(super) alice: Session,
    pub(super) bob: Session,
    channel: String,
    uid: String,
    bound: u64,
    limit: u64,
    /// One for each rule that the server may follow. Reading the history shows which it is.
    histories: Vec<(First, Vec<Entry>)>,
    said: u64,
}

/// The bound of a channel's bytes, if a case can fill it.
pub(super) fn bound(test: &ServerTest) -> Judged<u64> {
    let limits = test.limits();
    let bound = limits.history_channel_bytes;
    let why = format!("the server keeps {} messages", limits.limit);
    skip_if(limits.limit < 8, why)?;
    let why = format!("history-channel-bytes is {bound}, but the case needs 16 KiB to 64 MiB");
    skip_if(!(16 << 10..=64 << 20).contains(&bound), why)?;
    test.replays_have_time(bound)?;
    let why = "the case needs history-bytes to be at least twice history-channel-bytes";
    skip_if(limits.history_bytes < 2 * bound, why)?;
    test.keeps_bulk(bound)?;
    let why = "the count limit and max-message are too low to reach history-channel-bytes";
    skip_if(longest(test) * (limits.limit - 6) < bound, why)?;
    Ok(bound)
}

/// The longest payload that is used to fill a history.
fn longest(test: &ServerTest) -> u64 {
    let limits = test.limits();
    let least = limits.history_channel_bytes / (limits.limit.saturating_sub(6)).max(1) + 1;
    limits.max_message.min(least.max(1 << 20))
}

impl Book {
    /// Two members, of which one has this uid. What its history holds so far is read once.
    pub(super) fn open(test: &mut ServerTest, uid: &str) -> Judged<Self> {
        let channel = test.channel.clone();
        Self::open_on(test, uid, &channel)
    }

    /// The same on this channel.
    pub(super) fn open_on(test: &mut ServerTest, uid: &str, channel: &str) -> Judged<Self> {
        let time = test.time_for(longest(test));
        let mut alice = test
            .join_over(test.tcp("alice")?, uid, channel)?
            .patient_for(time);
        let mut bob = test.join_on("bob", channel)?.patient_for(time);
        test.meet(&mut alice, &mut bob)?;
        let mut book = Self {
            alice,
            bob: bob.hearing_announcements(),
            channel: channel.to_owned(),
            uid: uid.to_owned(),
            bound: test.limits().history_channel_bytes,
            limit: test.limits().limit,
            histories: [First::Large, First::Oldest]
                .map(|first| (first, Vec::new()))
                .into(),
            said: 0,
        };
        book.begin(test).map_err(Stop::on_the_way)?;
        Ok(book)
    }

    fn begin(&mut self, test: &ServerTest) -> Judged {
        let mut carol = test
            .join_on("carol", &self.channel)?
            .hearing_announcements();
        let heard = carol.until(ServerTest::HERE)?;
        let [hello, here] = ServerTest::met();
        let escaped = serde_json::json!(self.uid).to_string();
        let is_announcement = |message: &&Message| message.announces_on(&self.channel);
        if heard.len() != 3 || heard.iter().filter(is_announcement).count() != 2 {
            let expected = "a replay of two announcements, hello and here";
            return Err(Stop::fail(expected, listed(&heard)));
        }
        for message in heard {
            let text = String::from_utf8_lossy(&message.payload);
            let is_bobs = message != hello && !text.contains(&escaped);
            let uid = if is_bobs { "bob" } else { &self.uid };
            let (uid, is_announcement) = (uid.to_owned(), message != hello);
            self.store(message, &uid, is_announcement);
        }
        self.store(here, "bob", false);
        self.hears_of_carol()?;
        carol.leave();
        Ok(())
    }

    /// Her announcement is accepted, and bob hears it.
    fn hears_of_carol(&mut self) -> Judged {
        let announced = self.bob.message("the announcement of carol")?;
        if !announced.announces_on(&self.channel) {
            let expected = "bob receives the announcement of carol";
            return Err(Stop::fail(expected, announced.to_string()));
        }
        self.store(announced, "carol", true);
        Ok(())
    }

    /// M3.10, M3.8.
    fn store(&mut self, message: Message, uid: &str, is_announcement: bool) {
        let entry = Entry {
            message,
            uid: uid.to_owned(),
            is_announcement,
        };
        if entry.cost() > self.bound {
            return;
        }
        let share = self.bound / (2 * self.limit);
        for (first, entries) in &mut self.histories {
            if is_announcement {
                entries.retain(|old| !old.is_announcement || old.uid != uid);
            }
            entries.push(entry.clone());
            let alike = |entry: &Entry| entry.is_announcement == is_announcement;
            let count = entries.iter().filter(|entry| alike(entry)).count();
            if count as u64 > self.limit
                && let Some(oldest) = entries.iter().position(alike)
            {
                entries.remove(oldest);
            }
            while entries.iter().map(Entry::cost).sum::<u64>() > self.bound {
                let leaves = |entry: &Entry| *first == First::Oldest || entry.cost() > share;
                entries.remove(entries.iter().position(leaves).unwrap_or(0));
            }
        }
    }

    /// What there is by the first rule that the server may follow.
    fn entries(&self) -> &[Entry] {
        &self.histories[0].1
    }

    /// What all entries cost.
    pub(super) fn cost(&self) -> u64 {
        self.entries().iter().map(Entry::cost).sum()
    }

    /// What the entries cost that have come first, so many.
    pub(super) fn cost_of_first(&self, count: usize) -> u64 {
        self.entries().iter().take(count).map(Entry::cost).sum()
    }

    /// How many messages there are.
    pub(super) fn messages(&self) -> u64 {
        let messages = self.entries().iter().filter(|entry| !entry.is_announcement);
        messages.count() as u64
    }

    /// From now on, only a server that follows M3.12 is right.
    pub(super) fn loses_large_entries_first(&mut self) {
        self.histories.retain(|(first, _)| *first == First::Large);
    }

    /// What may still be stored before something is lost.
    pub(super) fn room(&self) -> u64 {
        self.bound - self.cost()
    }

    /// What an entry of alice's costs besides its payload.
    pub(super) fn overhead(&self) -> u64 {
        self.uid.len() as u64 + FLAT
    }

    /// Alice says something that costs so much, and bob hears it.
    pub(super) fn say(&mut self, cost: u64) -> Judged {
        self.say_many(1, cost)
    }

    /// The same so many times.
    pub(super) fn say_many(&mut self, count: u64, cost: u64) -> Judged {
        // So few that an outbox holds them all, if they are small.
        const AT_A_TIME: u64 = 16;
        let mut left = count;
        while left > 0 {
            let some = AT_A_TIME.min(left);
            left -= some;
            let said: Vec<_> = (0..some).map(|_| self.next_message(cost)).collect();
            for message in &said {
                self.alice
                    .send(&message.frame())
                    .map_err(Stop::on_the_way)?;
            }
            for message in said {
                let heard = self.bob.hears_message(&message);
                heard.map_err(Stop::on_the_way)?;
                let uid = self.uid.clone();
                self.store(message, &uid, false);
            }
        }
        Ok(())
    }

    /// Something that was not said before and costs so much.
    fn next_message(&mut self, cost: u64) -> Message {
        self.said += 1;
        // Each is different from all others, if it is long enough for that.
        let mut message = Message::text(&format!("message {} ", self.said));
        let length = cost.saturating_sub(self.overhead());
        message.payload.resize(length as usize, b'.');
        message
    }

    /// How many messages it takes to fill what room there is.
    pub(super) fn count_to_fill(&self, test: &ServerTest) -> u64 {
        self.room().div_ceil(longest(test) + self.overhead())
    }

    /// Alice says as much as it takes that so much room is left.
    pub(super) fn fill(&mut self, test: &ServerTest, leaving: u64) -> Judged {
        let total = self.room() - leaving;
        let most = longest(test) + self.overhead();
        let count = total.div_ceil(most);
        for nth in 0..count {
            let next = total * (nth + 1) / count - total * nth / count;
            self.say(next)?;
        }
        Ok(())
    }

    /// Carol joins, and her replay is what it has to be. She leaves again.
    pub(super) fn read(&mut self, test: &ServerTest) -> Judged {
        let mut carol = test
            .join_on("carol", &self.channel)?
            .hearing_announcements()
            .patient_for(test.time_for(longest(test)));
        // The newest entry is in each history, and at its end.
        for nth in 0.. {
            let Some(Entry { message, .. }) = self.entries().get(nth) else {
                break;
            };
            let all = self.entries().len();
            let expected = format!("carol is replayed {message}, entry {} of {all}", nth + 1);
            let came = carol.message(&expected)?;
            let is_next = |entries: &[Entry]| {
                let next = entries.get(nth);
                next.is_some_and(|entry| entry.message.equals(&came))
            };
            self.histories.retain(|(_, entries)| is_next(entries));
            if self.histories.is_empty() {
                return Err(Stop::fail(expected, came.to_string()));
            }
        }
        self.hears_of_carol().map_err(Stop::on_the_way)?;
        carol.leave();
        Ok(())
    }

    /// Both of them leave.
    pub(super) fn leave(self) {
        self.alice.leave();
        self.bob.leave();
    }
}
