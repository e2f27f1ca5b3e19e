//! Messages (client.md, section 6).

use std::thread;
use std::time::Instant;

use crate::case::{Case, Judged, Stop, case};
use crate::server_test::ServerTest;
use crate::session::{Event, Message, Session, listed};
use crate::transcript::shown;
use crate::wire::Frame;

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("M1.3/one-order-for-all", one_order_for_all)
            .title(
                "when several send at the same time, all receive what they have sent in one order",
            )
            .connections(4),
        case("M2.2/several-pings", several_pings)
            .title("of several pings at once at least the latest is answered"),
    ]
}

fn one_order_for_all(test: &mut ServerTest) -> Judged {
    const EACH: usize = 100;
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
    let say = |from: &mut Session| -> Judged {
        let name = from.who().to_owned();
        (0..EACH).try_for_each(|number| from.say(&format!("{name} {number}")))
    };
    let said = thread::scope(|scope| {
        let (a, b) = (
            scope.spawn(|| say(&mut alice)),
            scope.spawn(|| say(&mut bob)),
        );
        [
            say(&mut carol),
            a.join().unwrap_or(Ok(())),
            b.join().unwrap_or(Ok(())),
        ]
    });
    said.into_iter().collect::<Judged>()?;
    // Dave hears them all, and the others hear the same without their own.
    let mut order = Vec::new();
    for _ in 0..EACH * 3 {
        order.push(dave.message("what the others have said")?);
    }
    for name in ["alice", "bob", "carol"] {
        let of = |message: &&Message| message.payload.starts_with(name.as_bytes());
        let came = order.iter().filter(of).cloned().collect::<Vec<_>>();
        let sent = (0..EACH).map(|number| Message::text(&format!("{name} {number}")));
        if !came.iter().eq(&sent.collect::<Vec<_>>()) {
            let expected = format!("dave receives what {name} has sent in its order");
            return Err(Stop::fail(expected, listed(&came)));
        }
    }
    for member in [&mut alice, &mut bob, &mut carol] {
        let name = member.who().to_owned();
        let others = order
            .iter()
            .filter(|message| !message.payload.starts_with(name.as_bytes()));
        for message in others {
            let came = member.message("what the others have said")?;
            if !came.equals(message) {
                let expected = format!("{name} receives {message} next, as dave does");
                return Err(Stop::fail(expected, came.to_string()));
            }
        }
    }
    Ok(())
}

fn several_pings(test: &mut ServerTest) -> Judged {
    const COUNT: u8 = 20;
    let (mut alice, _bob) = test.pair()?;
    let pings: Vec<_> = (1..=COUNT).map(|number| Frame::ping([number])).collect();
    alice.send_together(&pings)?;
    let expected = "pongs for some of the pings in their order, and for the latest";
    let deadline = Instant::now() + test.patience();
    let mut latest = 0;
    loop {
        let event = alice.next(deadline.saturating_duration_since(Instant::now()))?;
        let came = match &event {
            Some(Event::Pong(payload)) => match payload.as_slice() {
                [COUNT] => return Ok(()),
                [number] if *number > latest && *number < COUNT => {
                    latest = *number;
                    continue;
                }
                other => format!("pong {} after that of ping {latest}", shown(other)),
            },
            Some(Event::Ping(_)) => continue,
            Some(other @ (Event::Message(_) | Event::Close(_) | Event::End(_))) => {
                other.to_string()
            }
            None => format!("nothing after the pong for ping {latest}"),
        };
        return Err(Stop::fail(expected, came));
    }
}
