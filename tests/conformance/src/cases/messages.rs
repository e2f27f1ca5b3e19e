//! Messages (client.md, section 6).

use std::time::{Duration, Instant};

use crate::case::{Case, Judged, Stop, case, holds};
use crate::server_test::{ServerTest, at_once};
use crate::session::{Arrival, Message, Session, listed, missed};
use crate::wire::Frame;

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("M1.3/one-order-for-all", one_order_for_all)
            .title(
                "when several send at the same time, all receive what they have sent in one order",
            )
            .wrong("The server releases its lock before it has queued a message for all members.")
            .connections(4),
        case("M2.2/several-pings", several_pings)
            .title("of several pings at once at least the latest is answered"),
    ]
}

fn one_order_for_all(test: &mut ServerTest) -> Judged {
    const ROUNDS: u32 = 40;
    const TIME: Duration = Duration::from_secs(2);
    let (mut alice, mut bob) = test.pair()?;
    let mut carol = test.join("carol")?;
    test.acquaint(&mut alice, &mut carol)?;
    let mut dave = test.join("dave")?;
    test.acquaint(&mut alice, &mut dave)?;
    // What was said before is behind all of them now.
    test.fence(&mut dave, &mut bob).map_err(Stop::on_the_way)?;
    let marker = test.marker();
    bob.say(&marker)?;
    for member in [&mut alice, &mut carol, &mut dave] {
        member.until(&marker).map_err(Stop::on_the_way)?;
    }
    // A race needs many chances. One round fits into an outbox.
    let each = (test.limits().outbox / 64).clamp(1, 200) as usize;
    let began = Instant::now();
    for _ in (0..ROUNDS).take_while(|round| *round == 0 || began.elapsed() < TIME) {
        send_at_once([&mut alice, &mut bob, &mut carol], &mut dave, each)?;
    }
    Ok(())
}

/// The witness receives all messages, and each sender receives the same without its own.
fn send_at_once(mut senders: [&mut Session; 3], witness: &mut Session, each: usize) -> Judged {
    /// With several frames in each read, the server's threads stay busy at the same time.
    const IN_ONE_WRITE: usize = 20;
    let texts =
        |name: &str| Vec::from_iter((0..each).map(|nth| Message::text(&format!("{name} {nth}"))));
    at_once(&mut senders, |member| {
        let frames = Vec::from_iter(texts(member.who()).iter().map(Message::frame));
        let mut writes = frames.chunks(IN_ONE_WRITE);
        writes.try_for_each(|frames| member.send_together(frames))
    })?;

    let mut order = Vec::new();
    for _ in 0..each * senders.len() {
        order.push(witness.message("what the others have said")?);
    }
    for member in senders {
        let name = member.who();
        let is_own = |message: &Message| message.payload.starts_with(name.as_bytes());
        let (own, others): (Vec<_>, Vec<_>) = order.iter().cloned().partition(is_own);
        let expected = format!("dave receives what {name} has sent in its order");
        holds(own == texts(name), expected, listed(&own))?;
        member.hears_all(&others)?;
    }
    Ok(())
}

fn several_pings(test: &mut ServerTest) -> Judged {
    const COUNT: u8 = 20;
    let (mut alice, _bob) = test.pair()?;
    let pings: Vec<_> = (1..=COUNT).map(|number| Frame::ping([number])).collect();
    alice.send_together(&pings)?;
    let mut latest = 0;
    while latest < COUNT {
        let came = alice.arrival_that(test.patience(), |arrival| match arrival {
            Arrival::Pong(payload) => matches!(payload[..], [1..=COUNT]),
            Arrival::Ping(_) => false,
            Arrival::Event(_) => true,
        })?;
        latest = match &came {
            Some(Arrival::Pong(payload)) if payload[0] > latest => payload[0],
            _ => {
                let expected = format!("a pong for one of the pings {} to {COUNT}", latest + 1);
                return Err(missed(expected, came, test.patience()));
            }
        };
    }
    Ok(())
}
