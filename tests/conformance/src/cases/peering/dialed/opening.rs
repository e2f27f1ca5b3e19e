//! Opening a link (peering.md, section 2), as the server does that dials.

use std::time::{Duration, Instant};

use serde_json::json;

use super::stays;
use crate::case::{Case, Judged, Stop, dialer_case as case, holds};
use crate::cases::peering::WAIT;
use crate::cases::peering::opening::{fault, is_uid, proves};
use crate::dialer_test::DialerTest;
use crate::server_test::lasted;
use crate::session::Event;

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
        case("O1.2/dialer-waits", waits)
            .title("a server that dials waits for the reply before it sends more"),
        case("O1.4/dialer-proves", |dialer| {
            dialer.start(1, 0)?;
            let key = dialer.server_test()?.peer_key()?;
            let (link, _) = dialer.greeting(0).map_err(Stop::on_the_way)?;
            proves(&link, &key)
        })
        .title("the handshake proves that the server knows the peer key, by the nonces of both ends"),
        case("O1.8/dialer-gives-up", gives_up)
            .title("a link that is not open 10 s after the connection was dialed is given up")
            .lasts(|_| TEN),
        case("W1.1/only-dialing", only_dialing)
            .title("nobody waits for an upstream that is only dialed yet"),
    ]
}

const TEN: Duration = Duration::from_secs(10);

fn nonce(dialer: &mut DialerTest) -> Judged {
    dialer.start(1, 0)?;
    let mut nonces = Vec::new();
    for _ in 0..2 {
        let dial = dialer.dial(dialer.patience()).map_err(Stop::on_the_way)?;
        match dial.nonce() {
            Some(nonce) if is_uid(nonce) && !nonces.iter().any(|other| other == nonce) => {
                nonces.push(nonce.to_owned());
            }
            _ => {
                let came: Vec<_> = dial.request.all("Mles-Nonce").collect();
                let expected =
                    "one field Mles-Nonce of 32 lower-case hexadecimal digits, drawn anew";
                return Err(Stop::fail(expected, format!("Mles-Nonce: {came:?}")));
            }
        }
        let (link, _) = dialer.greeted(dial).map_err(Stop::on_the_way)?;
        link.refuse(4004)?;
    }
    Ok(())
}

fn is_a_client(dialer: &mut DialerTest) -> Judged {
    dialer.start(1, 0)?;
    let dial = dialer.dial(dialer.patience()).map_err(Stop::on_the_way)?;
    let request = &dial.request;
    let has = |name: &str, wanted: &str| {
        request
            .all(name)
            .flat_map(|value| value.split(','))
            .any(|value| value.trim().eq_ignore_ascii_case(wanted))
    };
    let fields = [
        ("Upgrade", "websocket"),
        ("Connection", "Upgrade"),
        ("Sec-WebSocket-Version", "13"),
        ("Sec-WebSocket-Protocol", "mles-websocket"),
    ];
    for (name, value) in fields {
        if !has(name, value) {
            let came: Vec<_> = request.all(name).collect();
            return Err(Stop::fail(format!("{name}: {value}"), format!("{came:?}")));
        }
    }
    holds(
        request.method == "GET" && request.version == "HTTP/1.1",
        "GET … HTTP/1.1",
        format!("{} … {}", request.method, request.version),
    )
}

fn gets_no_nonce(dialer: &mut DialerTest) -> Judged {
    dialer.start(1, 0)?;
    let dial = dialer.dial(dialer.patience()).map_err(Stop::on_the_way)?;
    let mut link = dialer.upgrade(dial, false)?;
    let patience = dialer.patience();
    link.session.ends(patience).map(drop)
}

fn handshake(dialer: &mut DialerTest) -> Judged {
    dialer.start(1, 0)?;
    let dial = dialer.dial(dialer.patience()).map_err(Stop::on_the_way)?;
    let mut link = dialer.upgrade(dial, true)?;
    let heard = link.hear("a handshake")?;
    stays(&heard, true)?;
    if let Some(fault) = fault(&heard.head) {
        let expected = "a handshake: uid, channel, auth, peer, path, ts, max";
        return Err(Stop::fail(expected, format!("{fault}: {heard}")));
    }
    holds(
        heard.head["path"] == json!([]) && heard.text.len() <= 4096,
        "the empty path, as it has no upstream",
        heard.to_string(),
    )
}

fn waits(dialer: &mut DialerTest) -> Judged {
    let channel = dialer.channel.clone();
    dialer.start(1, 0)?;
    let (mut link, _) = dialer.greeting(0).map_err(Stop::on_the_way)?;
    // Something that it would have to say on a link.
    let (_alice, _bob) = dialer.server_test()?.pair()?;
    link.minds_all = true;
    if let Some(said) = link.next(Duration::from_millis(100))? {
        return Err(Stop::fail("nothing before the reply", said.to_string()));
    }
    link.minds_all = false;
    link.welcome()?;
    link.joined(&channel).map(drop)
}

fn gives_up(dialer: &mut DialerTest) -> Judged {
    dialer.start(1, 0)?;
    let dial = dialer.dial(dialer.patience()).map_err(Stop::on_the_way)?;
    let began = dial.at;
    let (mut link, _) = dialer.greeted(dial).map_err(Stop::on_the_way)?;
    let patience = dialer.patience();
    let deadline = began + TEN + TEN / 4 + patience;
    loop {
        let left = deadline.saturating_duration_since(Instant::now());
        match link.session.next(left)? {
            Some(Event::Close(_) | Event::End(_)) => {
                return lasted(began, Instant::now(), TEN, patience, "the link is given up");
            }
            Some(Event::Ping(_) | Event::Pong(_)) => {}
            Some(Event::Message(message)) => {
                return Err(Stop::fail("nothing before the reply", message.to_string()));
            }
            None => return Err(Stop::fail("the link is given up after 10 s", "it is not")),
        }
    }
}

fn only_dialing(dialer: &mut DialerTest) -> Judged {
    dialer.start(1, 0)?;
    let (_link, _) = dialer.greeting(0).map_err(Stop::on_the_way)?;
    let test = dialer.server_test()?;
    test.keeps(4, 100)?;
    // A busy machine may take as long as the wait, but not three times in a row.
    for _ in 0..3 {
        test.channel = test.another_channel();
        let mut alice = test.join("alice")?;
        alice.say(crate::ServerTest::HELLO)?;
        let began = Instant::now();
        let mut bob = test.join("bob")?;
        bob.until(crate::ServerTest::HELLO)?;
        if began.elapsed() < WAIT * 4 / 5 {
            return Ok(());
        }
    }
    Err(Stop::fail(
        "the replay at once",
        "after 1.6 s or more, three times",
    ))
}
