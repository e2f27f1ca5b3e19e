//! Opening a link (peering.md, section 2), as the server does that dials.

use std::time::Instant;

use serde_json::json;

use super::is_probe;
use crate::case::{Case, Judged, Stop, dialer_case as case, holds};
use crate::cases::peering::WAIT;
use crate::cases::peering::opening::{is_handshake, is_uid, proves};
use crate::dialer_test::{Dial, DialerTest};
use crate::server_test::ServerTest;

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("O1.1/dialer-nonce", nonce)
            .title("a server that dials says a nonce: 32 lower-case hexadecimal digits, new for each connection"),
        case("O1.1/dialer-is-a-client", is_a_client)
            .title("the upgrade is otherwise that of a client"),
        case("O1.1/dialer-gets-no-nonce", gets_no_nonce)
            .title("a server that gets no nonce sends nothing, and ends the connection"),
        case("O1.2/dialer-handshake", handshake)
            .title("a server that dials begins with a handshake"),
        case("O1.4/dialer-proves", |dialer| {
            dialer.start(1, 0)?;
            proves(&dialer.greeting()?)
        })
        .title("the handshake proves that the server knows the peer key, by the nonces of both ends"),
        case("W1.1/only-dialing", only_dialing)
            .title("nobody waits for an upstream that is only dialed yet"),
    ]
}

/// Starts a server with one peer, and gives its first dial.
fn first_dial(dialer: &mut DialerTest) -> Judged<Dial> {
    dialer.start(1, 0)?;
    dialer.dial(dialer.patience()).map_err(Stop::on_the_way)
}

fn nonce(dialer: &mut DialerTest) -> Judged {
    let is_new = |dial: &Dial, former: &str| {
        let is_right = dial.nonce().is_some_and(|it| is_uid(it) && it != former);
        let came: Vec<_> = dial.request.all("Mles-Nonce").collect();
        let expected =
            "one field Mles-Nonce of 32 lower-case hexadecimal digits, new for each dial";
        holds(is_right, expected, format!("Mles-Nonce: {came:?}"))
    };
    let first = first_dial(dialer)?;
    is_new(&first, "")?;
    let (link, _) = dialer.greeted(first)?;
    let former = link.nonces[0].clone();
    link.refuse(4004)?;
    is_new(
        &dialer.dial(dialer.patience()).map_err(Stop::on_the_way)?,
        &former,
    )
}

fn is_a_client(dialer: &mut DialerTest) -> Judged {
    let dial = first_dial(dialer)?;
    dial.asks_for_a_websocket()?;
    dial.lists("Sec-WebSocket-Protocol", "mles-websocket")
}

fn gets_no_nonce(dialer: &mut DialerTest) -> Judged {
    let mut session = first_dial(dialer)?.upgrade(None, &dialer.channel)?;
    session.ends(dialer.patience()).map(drop)
}

fn handshake(dialer: &mut DialerTest) -> Judged {
    let dial = first_dial(dialer)?;
    let heard = dialer.upgrade(dial)?.hear("a handshake")?;
    holds(
        !is_probe(&heard),
        "a handshake for a link",
        heard.to_string(),
    )?;
    is_handshake(&heard)?;
    let expected = "the empty path, as it has no upstream";
    holds(heard.head["path"] == json!([]), expected, heard.to_string())
}

fn only_dialing(dialer: &mut DialerTest) -> Judged {
    let mut test = dialer.start(1, 0)?;
    let _link = dialer.greeting()?;
    // A busy machine may take as long as the wait, but not three times in a row.
    for _ in 0..3 {
        test.channel = test.another_channel();
        let mut alice = test.join("alice")?;
        alice.say(ServerTest::HELLO)?;
        let began = Instant::now();
        test.join("bob")?.until(ServerTest::HELLO)?;
        if began.elapsed() < WAIT * 4 / 5 {
            return Ok(());
        }
    }
    let came = "after 1.6 s or more, three times";
    Err(Stop::fail("the replay at once", came))
}
