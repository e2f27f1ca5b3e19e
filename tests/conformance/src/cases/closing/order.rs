//! Requests that there are several reasons to refuse (client.md, X1.17).

use super::connections::full;
use crate::case::{Case, Isolation, Judged, case, holds};
use crate::server_test::ServerTest;
use crate::transcript::shown;
use crate::wire::Request;

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("X1.17/room-last", room_last)
            .title("a server without room for a session has its other reasons first")
            .connections(super::connections::MOST + 2)
            .isolation(Isolation::Disruptive),
    ]
}

fn nowhere(test: &ServerTest) -> Request {
    let nowhere = format!("/{}", crate::server_test::random_digits());
    test.plain_request().at(&nowhere)
}

fn old(test: &ServerTest) -> Request {
    test.upgrade_request()
        .replace("Sec-WebSocket-Version", "12")
}

fn is_first(test: &ServerTest, status: u16, request: &Request) -> Judged {
    let mut connection = test.tls("client")?;
    let bytes = request.encode();
    connection.send(&bytes, &shown(&bytes))?;
    let response = connection.response(test.patience())?;
    holds(
        response.status == status,
        status.to_string(),
        format!("{} {}", response.status, response.text().trim()),
    )
}

fn room_last(test: &mut ServerTest) -> Judged {
    let sessions = full(test)?;
    let version = old(test);
    let token = test.upgrade_request().without("Sec-WebSocket-Protocol");
    let nowhere = nowhere(test);
    is_first(test, 426, &version)?;
    is_first(test, 400, &token)?;
    is_first(test, 404, &nowhere)?;
    drop(sessions);
    Ok(())
}
