//! Connections that become no sessions (client.md, X1.10, X1.12 to X1.14, and X1.17).

use std::time::{Duration, Instant};

use super::sentence;
use crate::case::{Case, Isolation, Judged, Stop, case, holds};
use crate::connection::Connection;
use crate::server_test::{ServerTest, lasted, random_digits, skip_if};
use crate::transcript::shown;
use crate::wire::{End, Request, Response, hello};

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("X1.10/as-many-as-it-takes", as_many_as_it_takes)
            .title("an upgrade that would be a session too many is refused with 503, and told when to come again")
            .connections(MOST + 2)
            .isolation(Isolation::Disruptive),
        case("X1.12/just-closed", just_closed)
            .title("who has to go because of too many connections is closed without a byte")
            .connections(MOST + 20)
            .isolation(Isolation::Disruptive),
        case("X1.13/silence", |test| no_handshake(test, &[]))
            .title("a connection on which no TLS handshake begins is just closed")
            .lasts(|limits| limits.handshake_timeout)
            .connections(1),
        case("X1.13/half-a-hello", |test| {
            let hello = hello();
            no_handshake(test, &hello[..hello.len() / 2])
        })
        .title("a connection whose TLS handshake has begun, and is not completed, is just closed")
        .lasts(|limits| limits.handshake_timeout)
        .connections(1),
        case("X1.14/plain-http", |test| plain(test, &test.plain_request()))
            .title("a plain HTTP request is answered with a plain 400 that says that the port speaks TLS"),
        case("X1.14/plain-upgrade", |test| plain(test, &test.upgrade_request()))
            .title("an upgrade over plain HTTP is answered with a plain 400 that says that the port speaks TLS"),
        case("X1.17/room-last", room_last)
            .title("a server without room for a session has its other reasons first")
            .connections(MOST + 2)
            .isolation(Isolation::Disruptive),
    ]
}

/// How many connections there may be for a case to fill the server with them.
const MOST: usize = 300;

/// How many connections that are no sessions a server takes by default, if it limits them.
const MAX_PENDING: u64 = 256;

fn has_status(response: &Response, status: u16) -> Judged {
    let came = format!("{} {}", response.status, response.text().trim());
    holds(response.status == status, format!("status {status}"), came)
}

/// With this status, a sentence, and the end of the connection. Gives the sentence.
fn is_answered(connection: &mut Connection, response: &Response, status: u16) -> Judged<String> {
    has_status(response, status)?;
    let text = sentence(response)?;
    connection.rest(connection.patience).map(|_| text)
}

fn as_many_as_it_takes(test: &mut ServerTest) -> Judged {
    let (_sessions, mut connection, response) = one_too_many(test)?;
    is_answered(&mut connection, &response, 503)?;
    let again = response.field("Retry-After").unwrap_or("none");
    let (is_number, came) = (
        again.trim().parse::<u64>().is_ok(),
        format!("Retry-After: {again}"),
    );
    holds(is_number, "503 with Retry-After in seconds", came)
}

fn room_last(test: &mut ServerTest) -> Judged {
    let (_sessions, _, response) = one_too_many(test).map_err(Stop::on_the_way)?;
    has_status(&response, 503).map_err(Stop::on_the_way)?;
    let version = test
        .upgrade_request()
        .replace("Sec-WebSocket-Version", "12");
    let token = test.upgrade_request().without("Sec-WebSocket-Protocol");
    let nowhere = test.plain_request().at(&format!("/{}", random_digits()));
    for (request, status) in [(version, 426), (token, 400), (nowhere, 404)] {
        has_status(&test.tls("client")?.request(&request)?, status)?;
    }
    Ok(())
}

/// So many sessions that an upgrade is refused, and its connection and answer.
fn one_too_many(test: &ServerTest) -> Judged<(Vec<Connection>, Connection, Response)> {
    let Some(most) = test.limits().max_sessions else {
        return Err(Stop::Skip(
            "the case needs the server's session limit (--set max-sessions=…)".into(),
        ));
    };
    let per_source = test.limits().per_ip_limit;
    let is_near = test.target().is_near();
    let why = format!("the server takes {most} sessions, more than can be opened");
    let are_too_many =
        most > MOST as u64 || per_source.is_some_and(|limit| !is_near && most >= limit);
    skip_if(are_too_many, why)?;
    let mut sessions = Vec::new();
    let request = test.upgrade_request();
    loop {
        let mut connection = test.tls(&format!("client {}", sessions.len()))?;
        let response = connection.request(&request).map_err(Stop::on_the_way)?;
        if response.status != 101 {
            if sessions.is_empty() {
                let why = format!("no session: {} {}", response.status, response.text());
                return Err(Stop::Inconclusive(why));
            }
            return Ok((sessions, connection, response));
        }
        sessions.push(connection);
        let expected = format!("the upgrade is refused while there are {most} sessions");
        holds(sessions.len() as u64 <= most, expected, "101")?;
    }
}

fn just_closed(test: &mut ServerTest) -> Judged {
    const MORE: usize = 8;
    let limits = test.limits();
    let is_near = test.target().is_near();
    let per_source = limits.per_ip_limit.filter(|_| !is_near);
    let max_pending = limits.max_pending.unwrap_or(MAX_PENDING);
    let most = max_pending.min(per_source.unwrap_or(u64::MAX));
    let is_said = limits.max_pending == Some(most);
    let Some(most) = usize::try_from(most).ok().filter(|most| *most <= MOST) else {
        return Err(Stop::Skip(format!(
            "the server takes {most} connections, more than are opened here"
        )));
    };
    let mut connections: Vec<Connection> = Vec::new();
    for nth in 0..most + MORE {
        connections.push(test.tcp(&format!("client {nth}"))?);
    }
    let deadline = Instant::now() + test.patience();
    let mut closed = 0;
    while closed == 0 && Instant::now() < deadline {
        for connection in &mut connections {
            match connection.rest(Duration::from_millis(1)) {
                Ok((bytes, End::Orderly | End::Reset)) if bytes.is_empty() => closed += 1,
                Ok((bytes, end)) => {
                    let came = format!("{}, then {end}", shown(&bytes));
                    return Err(Stop::fail("the connection ends without a byte", came));
                }
                Err(Stop::Fail { came, .. }) if came.ends_with("nothing") => {}
                Err(stop) => return Err(stop),
            }
        }
    }
    let all = connections.len();
    match closed {
        0 if is_said => Err(Stop::fail(
            format!("of {all} connections some are closed, for {most} are the most"),
            "all are open",
        )),
        // It may limit them.
        0 => Err(Stop::Skip(format!(
            "the server takes {all} connections; if it has a limit, it was not given (--set max-pending-connections=…)"
        ))),
        _ => Ok(()),
    }
}

fn no_handshake(test: &ServerTest, bytes: &[u8]) -> Judged {
    let time = test.limits().handshake_timeout;
    let began = Instant::now();
    let mut connection = test.tcp("client")?;
    if !bytes.is_empty() {
        connection.send(bytes, &format!("{} bytes of a hello of TLS", bytes.len()))?;
    }
    let (came, _) = connection.rest(time * 5 / 4 + test.patience())?;
    let (now, patience) = (Instant::now(), test.patience());
    lasted(began, now, time, patience, "the end of the connection")?;
    let expected = "the connection is just closed";
    holds(came.is_empty(), expected, shown(&came))
}

fn plain(test: &ServerTest, request: &Request) -> Judged {
    let mut connection = test.tcp("client")?;
    let response = connection.request(request)?;
    let text = is_answered(&mut connection, &response, 400)?;
    let has = |word| text.to_lowercase().contains(word);
    let says_so = ["tls", "ssl", "https", "wss"].into_iter().any(has);
    holds(
        says_so,
        "a sentence that says that the port speaks TLS",
        text,
    )
}
