//! What a joiner receives (section 5.2).

use std::thread;

use crate::case::{Case, Judged, Stop, case};
use crate::server_test::ServerTest;
use crate::session::{Message, Session, listed};
use crate::wire::Frame;

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("J2.3/join-while-others-send", join_while_others_send)
            .title("who joins while others send misses nothing, and hears nothing twice or out of order")
            .connections(4),
        case("J2.3/behind-a-long-replay", behind_a_long_replay)
            .title("what is accepted while a long replay is under way comes behind it, in order")
            .alone(),
        case("J2.4/evicted-after-the-join", evicted_after_the_join)
            .title("what the history loses while a joiner still receives its replay is replayed nevertheless")
            .alone(),
    ]
}

/// The messages are these, and nothing else.
fn same(came: &[Message], expected: &[Message], what: &str) -> Judged {
    let differ = came
        .iter()
        .zip(expected)
        .position(|(came, expected)| !came.equals(expected));
    match differ {
        None if came.len() == expected.len() => Ok(()),
        None => Err(Stop::fail(
            format!("{what}: {} messages", expected.len()),
            format!("{} messages: {}", came.len(), listed(came)),
        )),
        Some(at) => Err(Stop::fail(
            format!("{what}; message {} of it is {}", at + 1, expected[at]),
            came[at].to_string(),
        )),
    }
}

fn texts(prefix: &str, count: u64) -> Vec<Message> {
    let text = |number| Message::text(&format!("{prefix} {number}"));
    (1..=count).map(text).collect()
}

fn frames(messages: &[Message]) -> Vec<Frame> {
    messages.iter().map(Message::frame).collect()
}

/// Alice says all of these, and bob has heard them: they are in the history.
fn told(alice: &mut Session, bob: &mut Session, messages: &[Message]) -> Judged {
    alice.send_together(&frames(messages))?;
    bob.hears_all(messages).map_err(Stop::on_the_way)
}

fn join_while_others_send(test: &mut ServerTest) -> Judged {
    const ROUNDS: u64 = 4;
    const EACH: u64 = 16;
    test.keeps(ROUNDS * EACH * 2 + 10, 0)?;
    let (mut alice, mut bob) = test.pair()?;
    let mut witness = test.join("witness")?;
    test.fence(&mut alice, &mut witness)
        .map_err(Stop::on_the_way)?;
    let mut all = Vec::new();
    for round in 1..=ROUNDS {
        let mut joiner = test.open(&format!("joiner {round}"))?;
        let header = test.header(joiner.who());
        let say = |from: &mut Session, name: &str| -> Judged {
            (0..EACH).try_for_each(|number| from.say(&format!("{name} {round}.{number}")))
        };
        // All three send at once.
        let (a, b, c) = thread::scope(|scope| {
            let a = scope.spawn(|| say(&mut alice, "alice"));
            let b = scope.spawn(|| say(&mut bob, "bob"));
            let c = joiner.say(&header);
            (a.join(), b.join(), c)
        });
        c?;
        for said in [a, b] {
            said.map_err(|_| Stop::Inconclusive("the tester has panicked".into()))??;
        }
        // What the joiner receives is what there was before, and then what the witness receives.
        for _ in 0..EACH * 2 {
            let message = witness.message("what alice and bob have said");
            all.push(message.map_err(Stop::on_the_way)?);
        }
        let marker = test.marker();
        alice.say(&marker)?;
        witness.hears(&marker).map_err(Stop::on_the_way)?;
        let came = joiner.until(&marker)?;
        let mut before: Vec<_> = ServerTest::met().into();
        before.push(Message::text("marker 1"));
        let expected = [&before[..], &all].concat();
        same(&came, &expected, "each message once, in one order for all")?;
        all.push(Message::text(&marker));
        joiner.leave();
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

/// Fills the history with large messages, which bob hears one by one.
fn filled(test: &mut ServerTest) -> Judged<(Session, Session, Vec<Message>)> {
    let (count, size) = large(test)?;
    let (mut alice, mut bob) = test.pair()?;
    let mut history: Vec<_> = ServerTest::met().into();
    for number in 0..count {
        let mut payload = vec![b'x'; usize::try_from(size).unwrap_or(1)];
        payload[..8].copy_from_slice(&number.to_be_bytes());
        let message = Message::binary(payload);
        let sent = told(&mut alice, &mut bob, std::slice::from_ref(&message));
        sent.map_err(Stop::on_the_way)?;
        history.push(message);
    }
    Ok((alice, bob, history))
}

/// A joiner that does not read, and is a member.
fn joiner(test: &mut ServerTest, bob: &mut Session) -> Judged<Session> {
    let mut carol = test.open_slim("carol")?;
    carol.say(&test.header("carol"))?;
    test.fence(&mut carol, bob).map_err(Stop::on_the_way)?;
    Ok(carol)
}

fn behind_a_long_replay(test: &mut ServerTest) -> Judged {
    let (mut alice, mut bob, history) = filled(test)?;
    let mut carol = joiner(test, &mut bob)?;
    let live = texts("live", 10);
    told(&mut alice, &mut bob, &live)?;
    let heard = carol.hears_all(&history);
    let heard = heard.and_then(|()| carol.hears_all(&live));
    super::tidy(test, &mut bob);
    heard
}

fn evicted_after_the_join(test: &mut ServerTest) -> Judged {
    let limits = test.limits();
    // What evicts waits in the outbox behind the replay.
    if limits.limit > 1000 || limits.limit * 64 > limits.outbox {
        let why = "the server's limit is too high for a history to be pushed out quickly";
        return Err(Stop::Skip(why.into()));
    }
    let limit = limits.limit;
    let (mut alice, mut bob, history) = filled(test)?;
    let mut carol = joiner(test, &mut bob)?;
    let live = texts("live", limit);
    told(&mut alice, &mut bob, &live)?;
    carol.hears_all(&history)?;
    carol.hears_all(&live)
}
