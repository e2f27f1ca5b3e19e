//! Request heads that are too slow or too long (client.md, X1.11).

use std::thread;
use std::time::{Duration, Instant};

use crate::case::{Case, Judged, Stop, case};
use crate::connection::Connection;
use crate::server_test::{ServerTest, lasted};
use crate::transcript::shown;
use crate::wire::{Request, Response};

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("X1.11/408-half-a-head", |test| {
            too_late(test, Duration::MAX)
        })
        .title("a head that is not complete 10 s after the TLS handshake is answered with 408")
        .lasts(|_| HEAD_TIME)
        .connections(1),
        case("X1.11/408-a-byte-at-a-time", |test| {
            too_late(test, Duration::from_millis(700))
        })
        .title("a head that still comes in 10 s after the TLS handshake is answered with 408")
        .lasts(|_| HEAD_TIME)
        .connections(1),
        case("X1.11/431-complete", |test| {
            let head = long(test, HEAD_MOST + 1).encode();
            too_long(test, &head)
        })
        .title("a head of 16 KiB and a byte is answered with 431"),
        case("X1.11/431-incomplete", |test| {
            let mut head = long(test, HEAD_MOST + 3000).encode();
            head.truncate(HEAD_MOST + 1000);
            too_long(test, &head)
        })
        .title(
            "a head that is longer than 16 KiB already is answered with 431 before it is complete",
        ),
        case("X1.11/16-kib", just_16_kib).title("a head of just 16 KiB is taken"),
    ]
}

/// With this status, a sentence, and the end of the connection.
pub(super) fn is_answered(
    connection: &mut Connection,
    response: &Response,
    status: u16,
    patience: Duration,
) -> Judged<String> {
    if response.status != status {
        let came = format!("{} {}", response.status, response.text().trim());
        return Err(Stop::fail(format!("{status} and a sentence"), came));
    }
    let text = sentence(response)?;
    connection.rest(patience)?;
    Ok(text)
}

/// Whether a text can be a sentence: several words, or in a script that may not part them.
pub(super) fn is_sentence(text: &str) -> bool {
    text.trim().contains(' ') || !text.is_ascii()
}

/// The body of a response, which must be a sentence in plain text.
pub(crate) fn sentence(response: &Response) -> Judged<String> {
    let wrong = |why: &str| {
        let came = format!("{why}: {}", shown(&response.body));
        Err(Stop::fail("a sentence in plain text", came))
    };
    let Ok(text) = String::from_utf8(response.body.clone()) else {
        return wrong("not UTF-8");
    };
    let begin = text.trim_start();
    if begin.starts_with('<') || begin.starts_with('{') {
        return wrong("not plain text");
    }
    if !is_sentence(begin) {
        return wrong("not a sentence");
    }
    match response.field("Content-Type") {
        Some(kind) if !kind.trim().to_lowercase().starts_with("text/plain") => {
            wrong(&format!("{kind} instead of text/plain"))
        }
        _ => Ok(text),
    }
}

/// How long a head may take.
const HEAD_TIME: Duration = Duration::from_secs(10);

fn too_late(test: &ServerTest, every: Duration) -> Judged {
    let began = Instant::now();
    let mut connection = test.tls("client")?;
    let head = test.upgrade_request().encode();
    let (begin, rest) = head.split_at(30);
    connection.send(begin, &shown(begin))?;
    // A little earlier than it has to be answered, so that what comes then finds the answer under way.
    let until = HEAD_TIME - Duration::from_millis(1200);
    for byte in rest {
        if began.elapsed().saturating_add(every) > until {
            break;
        }
        thread::sleep(every);
        connection.send(&[*byte], &shown(&[*byte]))?;
    }
    let late = HEAD_TIME * 5 / 4 + test.patience();
    let response = connection.response(late.saturating_sub(began.elapsed()))?;
    lasted(
        began,
        Instant::now(),
        HEAD_TIME,
        test.patience(),
        "an answer",
    )?;
    is_answered(&mut connection, &response, 408, test.patience()).map(drop)
}

/// How long a head may be.
const HEAD_MOST: usize = 16 << 10;

/// An upgrade whose head has so many bytes.
fn long(test: &ServerTest, length: usize) -> Request {
    const FIELD: usize = 1000;
    let mut request = test.upgrade_request();
    // A field costs its name, its value, and four bytes more.
    let own = "X-Padding".len() + 4;
    loop {
        let missing = length.saturating_sub(request.encode().len());
        let value = match missing {
            0 => return request,
            short if short <= FIELD + own => short.saturating_sub(own),
            // What is left is enough for a field of its own.
            more => FIELD.min(more - 2 * own),
        };
        request = request.with("X-Padding", &"p".repeat(value));
    }
}

fn too_long(test: &ServerTest, head: &[u8]) -> Judged {
    let mut connection = test.tls("client")?;
    connection.send(
        head,
        &format!("the head of an upgrade, {} bytes of it", head.len()),
    )?;
    let response = connection.response(test.patience())?;
    is_answered(&mut connection, &response, 431, test.patience()).map(drop)
}

fn just_16_kib(test: &mut ServerTest) -> Judged {
    let request = long(test, HEAD_MOST);
    let upgraded = test.upgrade("alice", &request)?;
    let (mut alice, _) = upgraded.map_err(|response| {
        Stop::fail(
            format!("101 to a head of {HEAD_MOST} bytes"),
            format!("{} {}", response.status, response.text().trim()),
        )
    })?;
    // It is a session like any other.
    alice.say(&test.header("alice"))?;
    let mut bob = test.join("bob")?;
    test.meet(&mut alice, &mut bob)
}
