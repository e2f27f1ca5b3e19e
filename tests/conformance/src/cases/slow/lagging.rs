//! Members that do not read (client.md, L2).

use std::thread;
use std::time::Duration;

use super::stall::{
    Before, Drained, Stall, flood, flooded_and_read, history, large_flood, outbox, overflow,
};
use crate::case::{Case, Judged, Stop, case, holds};
use crate::server_test::ServerTest;

pub(super) fn cases() -> Vec<Case> {
    [
        case("L2.1/goes-on-being-heard", goes_on_being_heard)
            .title("what a member says that does not read is accepted and distributed")
            .wrong(
                "the server closes a member when its queue overflows. It must only stop sending to \
                 it, and close it with 4008 when it reads again (L2.4 to L2.6)",
            ),
        case("L2.2/others-on-the-channel", |test| {
            flooded(test).map(drop)
        })
        .title("a member that does not read does not delay the others on its channel"),
        case("L2.2/other-channels", other_channels)
            .title("a member that does not read does not delay other channels"),
        case("L2.3/senders-are-read", senders_are_read)
            .title("what a member sends is read although another does not read"),
        case("L2.4/nothing-further", nothing_further)
            .title("a member whose outbox has overflowed is sent nothing further"),
        case("L2.5/closed-with-4008", closed_with_4008)
            .title("a lagging session that reads again is closed with 4008"),
        case("L2.6/stays-a-member", stays_a_member)
            .title("a lagging session that does not read again stays a member"),
        case("L2.7/prefix-of-live-messages", prefix)
            .title("a member that did not read has got a beginning of what was sent, without holes"),
        case(
            "L2.7/prefix-of-replay-and-live-messages",
            prefix_with_replay,
        )
        .title("a joiner that did not read has got a beginning of its replay and what followed, without holes"),
    ]
    .map(|case| case.alone().connections(5))
    .into()
}

/// Alice does not read; what there is of her outbox, and more, has been sent.
fn flooded(test: &mut ServerTest) -> Judged<Stall> {
    outbox(test)?;
    let mut stall = Stall::open(test)?;
    stall.flood(test, flood(test))?;
    Ok(stall)
}

fn goes_on_being_heard(test: &mut ServerTest) -> Judged {
    let mut stall = flooded(test).map_err(Stop::on_the_way)?;
    for text in ["I do not read", "and speak", "all the same"] {
        stall.alice.say(text)?;
        stall.bob.hears(text)?;
        stall.carol.hears(text)?;
    }
    Ok(())
}

fn other_channels(test: &mut ServerTest) -> Judged {
    let (mut dave, mut erin) = test.pair_on(["dave", "erin"], &test.another_channel())?;
    let _stall = flooded(test).map_err(Stop::on_the_way)?;
    (0..3).try_for_each(|_| test.undisturbed(&mut dave, &mut erin))
}

fn senders_are_read(test: &mut ServerTest) -> Judged {
    let mut stall = flooded(test)?;
    for nth in 0..20 {
        let text = format!("bob goes on {nth}");
        stall.bob.say(&text)?;
        stall.carol.hears(&text)?;
    }
    Ok(())
}

fn nothing_further(test: &mut ServerTest) -> Judged {
    // That there are no holes is part of it; that there is an end is what remains.
    let drained = overflow(test)?;
    let expected = "nothing but a close frame is sent to alice, who is lagging";
    holds(drained.last.is_some(), expected, drained.to_string())
}

fn closed_with_4008(test: &mut ServerTest) -> Judged {
    overflow(test)?.is_closed(4008, "alice, who is lagging and reads again,")
}

fn stays_a_member(test: &mut ServerTest) -> Judged {
    const A_WHILE: Duration = Duration::from_millis(500);
    let drained = until_lagging(test, |test, bytes| {
        let mut stall = Stall::open(test).map_err(Stop::on_the_way)?;
        stall.flood(test, bytes).map_err(Stop::on_the_way)?;
        for text in ["still here", "after a while", "after a while more"] {
            stall.alice.say(text)?;
            stall.bob.hears(text)?;
            thread::sleep(A_WHILE);
        }
        let drained = stall.read(test).map_err(Stop::on_the_way)?;
        Ok((drained.loads < stall.sent()).then_some(drained))
    });
    drained.map(drop)
}

/// `attempt` floods a slow member with a number of bytes, and returns `None` if the member has
/// received them all. The attempt is then repeated with more bytes.
fn until_lagging(
    test: &mut ServerTest,
    attempt: impl Fn(&mut ServerTest, u64) -> Judged<Option<Drained>>,
) -> Judged<Drained> {
    outbox(test)?;
    if let Some(drained) = attempt(test, flood(test))? {
        return Ok(drained);
    }

    test.note("buffers have held all messages, so the case repeats with more");
    let _ = test.sweep(); // Only later cases need the room.
    test.channel = test.another_channel();
    let why = "the slow member received every message, so it never became lagging";
    attempt(test, large_flood(test))?.ok_or_else(|| Stop::Inconclusive(why.into()))
}

fn prefix(test: &mut ServerTest) -> Judged {
    // The buffers of a proxy can hold all that the tester sends.
    let why = "the slow member has received every message, so it never became lagging";
    ends_with_a_frame(&flooded_and_read(test)?.map_err(|_| Stop::Skip(why.into()))?)
}

/// With a close frame behind it, it is certain that the last frame was whole.
fn ends_with_a_frame(drained: &Drained) -> Judged {
    let expected = "alice receives whole frames, and a close frame behind them";
    holds(drained.close().is_some(), expected, drained.to_string())
}

fn prefix_with_replay(test: &mut ServerTest) -> Judged {
    let size = history(test)?;
    let drained = until_lagging(test, |test, bytes| {
        let mut stall = Before::filled(test, size)?.joined(test)?;
        stall.flood(test, bytes).map_err(Stop::on_the_way)?;
        let drained = stall.read(test)?;
        Ok((drained.loads < stall.sent()).then_some(drained))
    })?;
    ends_with_a_frame(&drained)
}
