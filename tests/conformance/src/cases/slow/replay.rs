//! Replays that are not taken at once (client.md, L3.6, L3.7 and L3.9).

use std::thread;
use std::time::{Duration, Instant};

use super::stall::{
    Before, flooded_in_a_replay, history, load, outbox, overflow, payloads, read_again, tell,
};
use crate::Limits;
use crate::case::{Case, Isolation, Judged, Stop, case};
use crate::server_test::{ServerTest, skip_if};
use crate::session::{Event, Session};

pub(super) fn cases() -> Vec<Case> {
    let mut cases: Vec<_> = [
        case("L3.4/rest-of-the-replay", rest_of_the_replay)
            .title("the rest of the replay of a lagging session is dropped"),
        case("L3.6/larger-than-the-outbox", larger_than_the_outbox)
            .title("a replay that is several times as large as the outbox reaches the joiner"),
        case("L3.6/live-messages-wait-behind-it", live_behind_it)
            .title("live messages up to the bound wait behind a replay that is not taken yet"),
        case("L3.7/lagging-when-time-is-up", time_is_up)
            .title("who has not taken its replay in time becomes lagging")
            .connections(4)
            .lasts(late),
        case("L3.7/not-before", not_before)
            .title("who takes its replay in time gets all of it")
            .connections(4)
            .lasts(|limits| limits.replay_timeout * 7 / 10),
    ]
    .map(Case::alone)
    .into();
    cases.push(
        case("L3.9/slowest-joiners-give-way", slowest_joiners)
            .title("if replays alone hold more than the total bound, a session that does not take its replay becomes lagging")
            .connections(CHANNELS + 4)
            .isolation(Isolation::Disruptive),
    );
    cases
}

fn rest_of_the_replay(test: &mut ServerTest) -> Judged {
    let size = history(test)?;
    let (mut stall, replayed) = flooded_in_a_replay(test, size)?;
    let drained = stall.read(test)?;
    let expected =
        "alice, who became lagging while she did not take her replay, does not get all of it";
    match drained.loads < replayed {
        true => Ok(()),
        false => stall.fails(test, size, expected, drained),
    }
}

fn larger_than_the_outbox(test: &mut ServerTest) -> Judged {
    let bound = test.limits().outbox;
    let size = history(test)?;
    let why = format!("a history is not several times as large as an outbox, {bound} bytes");
    skip_if(size < 3 * bound, why)?;
    let mut stall = Before::filled(test, size)?.with(test, test.join("alice")?);
    stall.gets_all(test, "a replay does not count in the outbox")
}

fn live_behind_it(test: &mut ServerTest) -> Judged {
    let bound = outbox(test)?;
    let mut stall = Before::filled(test, history(test)?)?.joined(test)?;
    stall.tell_all(&payloads(bound))?;
    stall.gets_all(test, "what waited behind the replay fits the outbox")
}

/// When it is certain that time is up.
fn late(limits: &Limits) -> Duration {
    limits.replay_timeout * 5 / 4 + Duration::from_secs(1)
}

/// Waits, and has a session say something so often that it is not taken for dead.
fn wait(test: &ServerTest, session: &mut Session, time: Duration) -> Judged {
    let deadline = Instant::now() + time;
    let step = (test.limits().ping_interval / 2).min(Duration::from_secs(5));
    while let Some(left) = deadline.checked_duration_since(Instant::now()) {
        thread::sleep(left.min(step));
        session.say("alive").map_err(Stop::on_the_way)?;
    }
    Ok(())
}

fn time_is_up(test: &mut ServerTest) -> Judged {
    outbox(test)?;
    let size = history(test)?;
    let mut stall = Before::filled(test, size)?.joined(test)?;
    wait(test, &mut stall.alice, late(test.limits()))?;
    let drained = stall.read(test)?;
    let expected = "alice, who has not taken her replay in time, becomes lagging";
    let came = "she got all of it when she read again";
    match drained.loads < stall.sent() {
        true => drained.is_closed(4008, "alice"),
        false => stall.fails(test, size, expected, came),
    }
}

fn not_before(test: &mut ServerTest) -> Judged {
    let before = Before::filled(test, history(test)?)?;
    let timeout = test.limits().replay_timeout;
    let joined = Instant::now();
    let mut stall = before.joined(test)?;
    wait(test, &mut stall.alice, timeout * 7 / 10)?;
    let got = stall.gets_all(test, "she takes her replay in time");
    got.map_err(|stop| match joined.elapsed() < timeout {
        true => stop,
        false => Stop::Inconclusive("the tester took too long to read the replay".into()),
    })
}

/// How many channels there are at most whose history somebody takes who does not read.
const CHANNELS: usize = 40;

fn slowest_joiners(test: &mut ServerTest) -> Judged {
    let size = history(test)?;
    let limits = test.limits().clone();
    let limit = limits.limit;
    let why = format!("the case would have to send {limit} messages to fill the history");
    skip_if(limit > 2000, why)?;
    // It takes a while, and nobody may be closed for anything else meanwhile.
    const A_WHILE: Duration = Duration::from_secs(30);
    let why = "replay-timeout or ping-interval is too short for a member that does not read";
    let is_too_soon = limits.replay_timeout < A_WHILE || limits.ping_interval * 4 < A_WHILE;
    skip_if(is_too_soon, why)?;
    test.note("how much do the sockets take?");
    let measured = overflow(test).map_err(Stop::on_the_way)?;
    // What a replay holds that has left the history, with some room.
    let held = size.saturating_sub(measured.bytes) * 4 / 5;
    let count = limits.history_bytes.checked_div(held);
    let count = count.unwrap_or(u64::MAX).saturating_add(2);
    let why = format!(
        "of a replay that nobody reads, sockets take {} bytes of {size}: \
         it takes more than {CHANNELS} such replays to hold more than the total bound",
        measured.bytes
    );
    skip_if(count > CHANNELS as u64, why)?;
    // Otherwise the server may split its memory between that history and each of the next ones.
    let (mut dave, mut erin) = test.pair_on(["dave", "erin"], &test.channel.clone())?;
    (0..limit).try_for_each(|nth| dave.say(&format!("little {nth}")))?;
    test.fence(&mut dave, &mut erin).map_err(Stop::on_the_way)?;
    drop((dave, erin));
    // Channel by channel, until replays hold as much as there may be.
    let mut stalls = Vec::new();
    for _ in 0..count {
        test.channel = test.another_channel();
        let mut stall = Before::filled(test, size)?.joined(test)?;
        stall.displace(limit).map_err(Stop::on_the_way)?;
        stall.bob.leave();
        stall.carol.leave();
        stalls.push((stall.alice, test.channel.clone()));
    }
    // A server may have stayed within the bound by evicting from the last channels. So two pinned
    // channels grow, from which it cannot evict. The joiners send, so that their outboxes stay empty.
    for (joiner, channel) in stalls.iter_mut().take(2) {
        test.channel.clone_from(channel);
        let mut carol = test.join("carol")?;
        test.fence(joiner, &mut carol).map_err(Stop::on_the_way)?;
        for nth in 0..size / load(test) {
            tell(joiner, &mut carol, nth as usize, load(test)).map_err(Stop::on_the_way)?;
        }
        carol.leave();
    }
    // By step 1 of M3.7, a server may end any of these replays first.
    for (mut joiner, _) in stalls {
        match read_again(&mut joiner, test.patience())? {
            None => {}
            Some(Event::Close(close)) if close.code == Some(4008) => return Ok(()),
            Some(end) => {
                let expected = "a joiner stays connected, or is closed with 4008";
                return Err(Stop::fail(expected, end.to_string()));
            }
        }
    }
    Err(Stop::fail(
        "a joiner becomes lagging, because replays hold more than the total bound",
        "none was closed with 4008 when it read again",
    ))
}
