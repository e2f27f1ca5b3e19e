//! The bound of all histories (client.md, M3.7 and M3.9).

use super::book::{Book, FLAT, bound};
use crate::case::{Case, Isolation, Judged, Stop, case, holds};
use crate::server_test::{ServerTest, skip_if};
use crate::session::listed;

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("M3.7/least-active-first", least_active_first)
            .should()
            .title("above the total bound, the channels without activity for longest lose their entries, and the others none")
            .connections(6)
            .isolation(Isolation::Disruptive),
        case("M3.9/costs-nothing", costs_nothing)
            .title("a channel with neither members nor entries takes nothing from the total bound")
            .connections(4)
            .isolation(Isolation::Disruptive),
    ]
}

/// All entries are within their share and no name has a dot, so that only step 3 of M3.7 applies.
fn least_active_first(test: &mut ServerTest) -> Judged {
    // Allowance for a channel's own cost and its first entries, in bytes.
    const OVERHEAD: u64 = 2000;
    let bound = bound(test)?;
    let why =
        "the server has an archive, which refills a channel that has lost its messages (V4.4)";
    skip_if(crate::cases::archive::retention(test).is_ok(), why)?;
    let limits = test.limits().clone();
    let (total, messages) = (limits.history_bytes, limits.limit - 6);
    let cost = (bound / (2 * limits.limit)).min(limits.max_message); // M3.12
    let why = format!(
        "entries above {cost} bytes count as large (M3.12), but the case needs small ones of 200 bytes"
    );
    skip_if(cost < 200, why)?;
    let full = messages * cost;
    let fit = total / full;
    let why = format!(
        "the case needs history-bytes of at most 256 MiB, with room for five full channels; \
             it is {total} bytes, and a channel full of small messages costs {full}"
    );
    let overhead = (fit + 3) * OVERHEAD + limits.limit * FLAT; // L3.9
    let is_unfit = total > 256 << 20 || fit < 5 || overhead > full / 2;
    skip_if(is_unfit, why)?;
    // What is above the total is more than one channel and less than three.
    let count = fit + if total % full > full / 2 { 3 } else { 2 };
    let quiet = test.another_channel();
    let mut first = Book::open(test, "alice")?;
    first.say_many(messages, cost)?;
    let mut last = None;
    for nth in 1..count {
        let channel = match nth {
            1 => quiet.clone(),
            _ => test.another_channel(),
        };
        if let Some(before) = last.take() {
            Book::leave(before);
        }
        let mut book = Book::open_on(test, "alice", &channel)?;
        book.say_many(messages, cost)?;
        last = Some(book);
        // The channel that was filled first is not one of those that were quiet for longest.
        if nth == 3 {
            test.note("there is activity on the first channel again");
            first.say(first.overhead() + 20)?;
        }
    }
    test.note("the channels that are to be whole: the one filled last, and the first");
    if let Some(mut last) = last {
        last.read(test)?;
        last.leave();
    }
    first.read(test)?;
    first.leave();
    test.note("the channel that was quiet for longest");
    let mut dave = test.join_on("dave", &quiet)?;
    let mut erin = test.join_on("erin", &quiet)?;
    erin.say(MARKER)?;
    let heard = dave.until(MARKER)?;
    holds(
        heard.is_empty(),
        "the channel that was quiet for longest has lost its messages, \
             for newer ones on others exceed the total bound by more than what it held",
        listed(&heard),
    )
}

const MARKER: &str = "nothing before this";

fn costs_nothing(test: &mut ServerTest) -> Judged {
    // Names so long that few channels would fill the total by themselves.
    const NAME: usize = 3900;
    const MOST: u64 = 1 << 20;
    let total = test.limits().history_bytes;
    let why = format!(
        "too many channels would be needed to fill {total} bytes of history; \
             this is tried with 64 KiB to 1 MiB (--set history-bytes=…)"
    );
    skip_if(!(64 << 10..=MOST).contains(&total), why)?;
    let why = "the server keeps too little, or takes too few connections";
    let is_limited = test.limits().limit < 8 || test.limits().rate_limit.is_some();
    skip_if(is_limited, why)?;
    let channels = total / NAME as u64 * 3 / 2;
    for nth in 0..channels {
        let name = format!("{} {nth} ", test.another_channel());
        let name = format!("{name:x<NAME$}");
        let mut session = test.join_on("alice", &name)?;
        // That she has been there: her close frame is answered with 1000, behind the join.
        session.say("there")?;
        session.leave();
    }
    let (mut alice, mut bob) = test.pair()?;
    let mut said = ServerTest::met().to_vec();
    for nth in 0..3 {
        let text = format!("kept {nth}");
        alice.say(&text)?;
        bob.hears(&text).map_err(Stop::on_the_way)?;
        said.push(crate::session::Message::text(&text));
    }
    test.join("carol")?.hears_all(&said)
}
