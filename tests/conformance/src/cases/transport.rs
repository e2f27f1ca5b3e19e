//! Transport (client.md, section 2).

mod tls;

use std::net::{SocketAddr, TcpStream};
use std::time::Instant;

use crate::case::{Case, Judged, Stop, case, holds};
use crate::connection::Connection;
use crate::server_test::ServerTest;
use crate::session::Session;
use crate::wire::{Frame, Request};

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

/// A session is not merely promised: it answers, be it a ping behind its header or a close frame.
pub(crate) fn lives(test: &ServerTest, mut session: Session) -> Judged {
    let header = test.header_on("alice", &test.another_channel());
    session.send_together(&[Frame::text(header), Frame::ping("there?")])?;
    if session.pong(b"there?").is_ok() {
        session.leave();
        return Ok(());
    }
    session.send(&Frame::close(1000, ""))?;
    let answer = session.close_frame("an answer to a ping or a close frame");
    answer.map_err(Stop::on_the_way)?;
    Ok(())
}

/// Whoever does everything right gets a session: what is refused is refused for what is wrong.
fn control(test: &ServerTest) -> Judged {
    lives(test, test.open("control")?)
}

/// Carol sends a request that must not be upgraded, with a header and a message behind it. Gives whether an answer or the
/// end of the connection came in her time.
fn intrudes(test: &ServerTest, mut carol: Connection, request: &Request) -> Judged<bool> {
    let frames = [Frame::text(test.header("carol")), Frame::text("no member")];
    let mut bytes = request.encode();
    bytes.extend(frames.iter().flat_map(Frame::encode));
    carol.send(&bytes, "the upgrade, a header and a message (in one write)")?;
    let began = Instant::now();
    let status = carol.response(carol.patience).map(|it| it.status);
    holds(status != Ok(101), "the upgrade is refused", "101")?;
    Ok(status.is_ok() || began.elapsed() < carol.patience)
}

fn not_over_plain_tcp(test: &mut ServerTest) -> Judged {
    let (mut alice, mut bob) = test.pair()?;
    let mut plain = test.tcp("carol")?;
    // Whoever waits for TLS does so at most this long.
    plain.patience += test.limits().handshake_timeout;
    if !intrudes(test, plain, &test.upgrade_request())? {
        let why = "neither an answer nor an end has come on the plain connection";
        return Err(Stop::Inconclusive(why.into()));
    }
    test.undisturbed(&mut alice, &mut bob)
}

fn no_session(test: &mut ServerTest) -> Judged {
    let (mut alice, mut bob) = test.pair()?;
    let request = test.upgrade_request().without("Sec-WebSocket-Protocol");
    intrudes(test, test.tls("carol")?, &request)?;
    test.undisturbed(&mut alice, &mut bob)
}

fn both_families(test: &mut ServerTest) -> Judged {
    let find = |is: fn(&SocketAddr) -> bool, family: &str| {
        let address = test.target().addresses.iter().find(|address| is(address));
        address.copied().ok_or(Stop::Skip(format!(
            "the server's name leads to no {family} address"
        )))
    };
    let four = find(SocketAddr::is_ipv4, "IPv4")?;
    let six = find(SocketAddr::is_ipv6, "IPv6")?;
    drop(test.pair()?);
    let connect = |address| {
        // Whether the way there or the server is missing cannot be told.
        let tcp = TcpStream::connect_timeout(&address, test.patience());
        tcp.map_err(|error| Stop::Skip(format!("no connection to {address} from here: {error}")))
    };
    // Each connection is used at once, because a server may close one that stays silent.
    let join = |uid, tcp| test.join_over(test.on(uid, tcp)?, uid, &test.channel);
    let met = match (join("four", connect(four)?), join("six", connect(six)?)) {
        (Ok(mut four), Ok(mut six)) => test.meet(&mut four, &mut six),
        (Err(stop), Err(_)) => return Err(stop.on_the_way()),
        (Err(stop), Ok(_)) | (Ok(_), Err(stop)) => Err(stop),
    };
    met.map_err(|stop| match stop {
        Stop::Inconclusive(why) => {
            Stop::fail("members over IPv4 and over IPv6 hear each other", why)
        }
        other @ (Stop::Fail { .. } | Stop::Skip(_)) => other,
    })
}
