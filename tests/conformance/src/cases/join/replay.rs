//! What a joiner receives (section 5.2).

use std::thread;
use std::time::{Duration, Instant};

use crate::case::{Case, Judged, Stop, case};
use crate::server_test::{ServerTest, at_once, skip_if};
use crate::session::{Message, Session};

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("J2.3/join-while-others-send", join_while_others_send)
            .title("who joins while others send misses nothing, and hears nothing twice or out of order")
            .wrong("The server copies the history and adds the member in two steps, and accepts messages in between.")
            .connections(4),
        case("J2.3/behind-a-long-replay", |test| long_replay(test, 10))
            .title("what is accepted while a long replay is under way comes behind it, in order")
            .alone(),
        case("J2.4/evicted-after-the-join", evicted_after_the_join)
            .title("what the history loses while a joiner still receives its replay is replayed nevertheless")
            .alone(),
    ]
}

/// Alice says all of these, and bob has heard them: they are in the history.
fn told(alice: &mut Session, bob: &mut Session, messages: &[Message]) -> Judged {
    alice.send_together(&Vec::from_iter(messages.iter().map(Message::frame)))?;
    bob.hears_all(messages).map_err(Stop::on_the_way)
}

fn join_while_others_send(test: &mut ServerTest) -> Judged {
    const ROUNDS: std::ops::Range<u32> = 4..40;
    const TIME: Duration = Duration::from_millis(1500);
    const EACH: usize = 40;
    /// The pause after each message spreads them over the time that a join takes.
    const PAUSE: Duration = Duration::from_micros(100);
    const KEPT: usize = 2 * EACH + 10;
    test.keeps(KEPT as u64, 0)?;
    let (mut alice, mut bob) = test.pair()?;
    let mut witness = test.join("witness")?;
    let last = test.marker();
    test.told(&mut alice, &mut witness, &last)
        .map_err(Stop::on_the_way)?;
    let mut all = Vec::from(ServerTest::met());
    all.push(Message::text(&last));

    let began = Instant::now();
    for round in (0..ROUNDS.end).take_while(|it| *it < ROUNDS.start || began.elapsed() < TIME) {
        let mut joiner = test.open(&format!("joiner {}", round + 1))?;
        let texts = |name| Vec::from_iter((0..EACH).map(|nth| format!("{name} {round}.{nth}")));
        let header = vec![test.header(joiner.who())];
        let speakers = [
            (&mut alice, texts("alice"), 0),
            (&mut bob, texts("bob"), 0),
            (&mut joiner, header, round),
        ];
        at_once(speakers, |(from, texts, delay)| {
            thread::sleep(PAUSE * delay);
            let mut texts = texts.iter();
            texts.try_for_each(|text| from.say(text).map(|()| thread::sleep(PAUSE)))
        })?;
        for _ in 0..EACH * 2 {
            let message = witness.message("what alice and bob have said");
            all.push(message.map_err(Stop::on_the_way)?);
        }

        let marker = test.marker();
        alice.say(&marker)?;
        witness.hears(&marker).map_err(Stop::on_the_way)?;
        ends_like(&joiner.until(&marker)?, &all, KEPT - 1)?;
        all.push(Message::text(&marker));
        joiner.leave();
        // The senders read too, so that they do not lag.
        bob.until(&marker).map_err(Stop::on_the_way)?;
        alice.until(&format!("bob {round}.{}", EACH - 1))?;
    }
    Ok(())
}

/// A joiner has received the latest of all messages, and at least so many of them.
fn ends_like(came: &[Message], all: &[Message], least: usize) -> Judged {
    let shown = |message: Option<&Message>| message.map_or("nothing".into(), Message::to_string);
    let (mut came, mut due) = (came.iter().rev(), all.iter().rev());
    let mut later = "the marker".to_owned();
    for count in 0.. {
        match (came.next(), due.next()) {
            (Some(came), Some(due)) if came.equals(due) => later = came.to_string(),
            (None, due) if due.is_none() || count >= least => break,
            (came, due) => {
                let expected = format!("the joiner receives {} before {later}", shown(due));
                return Err(Stop::fail(expected, shown(came)));
            }
        }
    }
    Ok(())
}

/// How many large messages a history is filled with, and how long they are. Together they are more than a socket takes
/// at once, if there is room for that.
fn large(test: &ServerTest) -> Judged<(u64, u64)> {
    test.keeps(8, 1 << 20)?;
    let limits = test.limits();
    let bound = limits.history_channel_bytes.min(limits.history_bytes / 8);
    let total = (bound * 3 / 4).min(6 << 20);
    test.replays_have_time(total)?;
    let count = limits.limit.min(100) / 2;
    let size = (total / count).min(limits.max_message).min(1 << 18);
    Ok((count, size))
}

/// Carol joins a history of large messages, and reads only when so many more have been said.
fn long_replay(test: &mut ServerTest, more: u64) -> Judged {
    let (count, size) = large(test)?;
    let (mut alice, mut bob) = test.pair()?;
    let mut history = Vec::from(ServerTest::met());
    for number in 0..count {
        let mut message = Message::filler(size);
        message.payload[..8].copy_from_slice(&number.to_be_bytes());
        let sent = told(&mut alice, &mut bob, std::slice::from_ref(&message));
        sent.map_err(Stop::on_the_way)?;
        history.push(message);
    }
    let mut carol = test.join_slim("carol")?;
    test.fence(&mut carol, &mut bob).map_err(Stop::on_the_way)?;
    let live = Vec::from_iter((1..=more).map(|number| Message::text(&format!("live {number}"))));
    told(&mut alice, &mut bob, &live)?;
    let heard = carol.hears_all(&[history, live].concat());
    super::tidy(test, &mut bob);
    heard
}

fn evicted_after_the_join(test: &mut ServerTest) -> Judged {
    let limits = test.limits();
    // What evicts waits in the outbox behind the replay.
    let why = "the server's limit is too high for a history to be pushed out quickly";
    let is_too_high = limits.limit > 1000 || limits.limit * 64 > limits.outbox;
    skip_if(is_too_high, why)?;
    long_replay(test, limits.limit)
}
