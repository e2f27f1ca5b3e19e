//! Transport (client.md, section 2).

mod tls;

use std::net::{SocketAddr, TcpStream};
use std::time::Instant;

use crate::case::{Case, Judged, Stop, case};
use crate::server_test::ServerTest;
use crate::session::Session;
use crate::wire::{Frame, Response};

/// The field that offers subprotocols, and selects one.
const PROTOCOL: &str = "Sec-WebSocket-Protocol";

pub(super) fn cases() -> Vec<Case> {
    let mut cases = vec![
        case("T1.1/not-over-plain-tcp", not_over_plain_tcp)
            .title("a request without TLS gets no session"),
        case("T2.4/no-session", no_session)
            .title("what is sent behind an upgrade without mles-websocket reaches nobody"),
        case("T3.1/both-families", both_families)
            .title("clients over IPv4 and over IPv6 find the same server")
            .connections(4),
    ];
    cases.extend(tls::cases());
    cases
}

/// An answer as a person can read it.
fn told(response: &Response) -> String {
    let text = response.text();
    format!("{} {:?}", response.status, text.trim())
}

/// A session is not merely promised: it answers, be it a ping behind its header or a close frame.
pub(crate) fn lives(test: &ServerTest, mut session: Session) -> Judged {
    let header = test.header_on("alice", &test.another_channel());
    session.send_together(&[Frame::text(header), Frame::ping("there?")])?;
    if session.pong(b"there?").is_ok() {
        session.leave();
        return Ok(());
    }
    session.send(&Frame::close(1000, ""))?;
    let answer = session.close_frame(session.patience(), "an answer to a ping or a close frame");
    answer.map_err(Stop::on_the_way)?;
    Ok(())
}

/// Whoever does everything right gets a session: what is refused is refused for what is wrong.
fn control(test: &ServerTest) -> Judged {
    lives(test, test.open("control")?)
}

fn not_over_plain_tcp(test: &mut ServerTest) -> Judged {
    let (mut alice, mut bob) = test.pair()?;
    let mut plain = test.tcp("carol")?;
    let frames = [Frame::text(test.header("carol")), Frame::text("plain")];
    let mut bytes = test.upgrade_request().encode();
    bytes.extend(frames.iter().flat_map(Frame::encode));
    plain.send(&bytes, "the upgrade, a header and a message, without TLS")?;
    // Whoever waits for TLS does so at most this long.
    let within = test.limits().handshake_timeout + test.patience();
    let began = Instant::now();
    match plain.response(within) {
        Ok(response) if response.status == 101 => {
            return Err(Stop::fail("no session without TLS", told(&response)));
        }
        Err(_) if began.elapsed() >= within => {
            let why = "neither an answer nor an end has come on the plain connection";
            return Err(Stop::Inconclusive(why.into()));
        }
        Ok(_) | Err(_) => {}
    }
    test.nothing_but_fence(&mut alice, &mut bob, "what carol sent without TLS")
}

fn no_session(test: &mut ServerTest) -> Judged {
    let (mut alice, mut bob) = test.pair()?;
    let mut carol = test.tls("carol")?;
    let frames = [Frame::text(test.header("carol")), Frame::text("no member")];
    let mut bytes = test.upgrade_request().without(PROTOCOL).encode();
    bytes.extend(frames.iter().flat_map(Frame::encode));
    let what = "an upgrade without mles-websocket, a header and a message (in one write)";
    carol.send(&bytes, what)?;
    let answer = carol.response(test.patience());
    if let Ok(response) = answer
        && response.status == 101
    {
        return Err(Stop::fail("the upgrade is refused", told(&response)));
    }
    test.nothing_but_fence(&mut alice, &mut bob, "what carol sent")
}

fn both_families(test: &mut ServerTest) -> Judged {
    let addresses = test.target().addresses.clone();
    let find = |is: fn(&SocketAddr) -> bool, family: &str| {
        let found = addresses.iter().find(|address| is(address)).copied();
        found.ok_or_else(|| Stop::Skip(format!("the server's name leads to no {family} address")))
    };
    let mut connected = Vec::new();
    for address in [
        find(SocketAddr::is_ipv4, "IPv4")?,
        find(SocketAddr::is_ipv6, "IPv6")?,
    ] {
        let tcp = TcpStream::connect_timeout(&address, test.patience());
        // Whether the way there or the server is missing cannot be told.
        connected.push(tcp.map_err(|error| {
            Stop::Skip(format!("no connection to {address} from here: {error}"))
        })?);
    }
    drop(test.pair()?);
    let mut sessions = Vec::new();
    for (uid, tcp) in ["four", "six"].into_iter().zip(connected) {
        sessions.push(member_over(test, uid, tcp));
    }
    let (six, four) = (sessions.pop(), sessions.pop());
    let (mut four, mut six) = match (four, six) {
        (Some(Ok(four)), Some(Ok(six))) => (four, six),
        (Some(Err(stop)), Some(Ok(_))) | (Some(Ok(_)), Some(Err(stop))) => {
            let came = match stop {
                Stop::Fail { expected, came } => format!("expected {expected}; came: {came}"),
                Stop::Skip(why) | Stop::Inconclusive(why) => why,
            };
            return Err(Stop::fail("a session over each of IPv4 and IPv6", came));
        }
        (Some(Err(stop)), _) | (_, Some(Err(stop))) => return Err(stop.on_the_way()),
        (None, _) | (_, None) => return Err(Stop::Inconclusive("no connection".into())),
    };
    test.meet(&mut four, &mut six).map_err(|stop| match stop {
        Stop::Inconclusive(why) => {
            Stop::fail("members over IPv4 and over IPv6 hear each other", why)
        }
        other @ (Stop::Fail { .. } | Stop::Skip(_)) => other,
    })
}

fn member_over(test: &ServerTest, uid: &str, tcp: TcpStream) -> Judged<Session> {
    let connection = test.on(uid, tcp)?;
    let shaken = test.shake(connection, test.target().tls.clone())?;
    let connection = shaken.map_err(|end| Stop::fail("TLS", end.to_string()))?;
    let answer = test.upgrade_on(connection, &test.upgrade_request())?;
    let (mut session, _) = answer.map_err(|response| Stop::fail("101", told(&response)))?;
    session.say(&test.header(uid))?;
    Ok(session)
}
