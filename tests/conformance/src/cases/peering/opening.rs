//! Opening a link (peering.md, section 2), as the server does that is dialed.

mod links;

use serde_json::Value;

use crate::case::{Case, Judged, Stop, case, holds};
use crate::link::{Handshake, Link, MINUTE, NUMBER_MOST, clock, random_uid};
use crate::server_test::ServerTest;

pub(super) fn cases() -> Vec<Case> {
    let mut all = vec![
        case("O1.1/nonce-in-the-response", nonce_in_the_response)
            .title("a request with a nonce is answered with one: 32 lower-case hexadecimal digits"),
        case("O1.1/new-for-each-connection", new_for_each_connection)
            .title("each connection has a nonce of its own"),
        case("O1.1/another-form", |test| {
            let right = random_uid();
            let others = [
                right.to_uppercase().replace('0', "A"),
                right[1..].to_owned(),
                format!("{right}0"),
                String::new(),
            ];
            others
                .iter()
                .try_for_each(|nonce| is_no_nonce(test, &[nonce]))
        })
        .title("a nonce in another form counts as none"),
        case("O1.1/twice", |test| {
            is_no_nonce(test, &[&random_uid(), &random_uid()])
        })
        .title("a nonce that comes twice counts as none"),
        case("O1.3/reply", reply)
            .title("the reply to a handshake is a handshake with the server's own values"),
        case("O1.4/reply", auth_of_the_reply).title(
            "the reply proves that the server knows the peer key, by the nonces of both ends",
        ),
        case("O1.4/either-case", |test| {
            let mut link = test.peer("peer")?;
            let handshake = link.handshake();
            let auth = handshake.auth.clone().map(|auth| auth.to_uppercase());
            link.shake_with(&Handshake { auth, ..handshake })
        })
        .title("auth may be written in upper case"),
        case("O1.4/leading-zeros", leading_zeros).title("leading zeros of auth may be left out"),
        case("O1.4/overheard", overheard)
            .title("a handshake that was right on one connection is refused with 4001 on another"),
        case("O1.7/says-which", says_which).title("the reason says whose clock is behind"),
    ];
    all.extend(links::cases());
    all
}

/// Fields of a request that count as no nonce: neither has the response one, nor is a handshake taken.
fn is_no_nonce(test: &ServerTest, nonces: &[&str]) -> Judged {
    let key = test.peer_key()?;
    let mut request = test.upgrade_request();
    for nonce in nonces {
        request = request.with("Mles-Nonce", nonce);
    }
    let Ok((session, response)) = test.upgrade("peer", &request)? else {
        return Err(Stop::fail("an upgrade", "another status"));
    };
    if let Some(nonce) = response.field("Mles-Nonce") {
        return Err(Stop::fail(
            "no field Mles-Nonce",
            format!("Mles-Nonce: {nonce}"),
        ));
    }
    let dialer = nonces.first().copied().unwrap_or_default().to_owned();
    let mut link = Link::new(session, [dialer, String::new()], key, &test.channel);
    link.say(link.handshake())?;
    link.closed(4011).map(drop)
}

/// Whether this is 128 bits as they are written.
pub(super) fn is_uid(text: &str) -> bool {
    text.len() == 32
        && text
            .bytes()
            .all(|digit| matches!(digit, b'0'..=b'9' | b'a'..=b'f'))
}

fn nonce_in_the_response(test: &mut ServerTest) -> Judged {
    test.peer_key()?;
    // Names of fields have no case.
    for name in ["Mles-Nonce", "mles-nonce"] {
        let request = test.upgrade_request().with(name, &random_uid());
        let expected = "101 with one field Mles-Nonce of 32 lower-case hexadecimal digits";
        let (_session, response) = match test.upgrade("peer", &request)? {
            Ok(upgraded) => upgraded,
            Err(response) => return Err(Stop::fail(expected, response.status.to_string())),
        };
        let nonces: Vec<_> = response.all("Mles-Nonce").collect();
        let is_right = matches!(nonces[..], [nonce] if is_uid(nonce.trim()));
        holds(is_right, expected, format!("Mles-Nonce: {nonces:?}"))?;
    }
    Ok(())
}

fn new_for_each_connection(test: &mut ServerTest) -> Judged {
    let (first, second) = (test.peer("first")?, test.peer("second")?);
    if first.nonces[1] == second.nonces[1] || first.nonces[0] == first.nonces[1] {
        let came = format!("{} and {}", first.nonces[1], second.nonces[1]);
        return Err(Stop::fail("each nonce is drawn anew", came));
    }
    Ok(())
}

/// What a reply lacks of being a handshake (O1.2), if it lacks anything.
pub(super) fn fault(reply: &Value) -> Option<&'static str> {
    const TEN: u64 = 10 * MINUTE + MINUTE / 6;
    let uid = |value: &Value| value.as_str().is_some_and(is_uid);
    let path = reply["path"].as_array();
    if !uid(&reply["uid"]) {
        Some("`uid` is not 32 lower-case hexadecimal digits")
    } else if reply["channel"].as_str().is_none_or(str::is_empty) {
        Some("`channel` is not a name")
    } else if !reply["auth"].is_string() {
        Some("`auth` is not a text")
    } else if reply["peer"] != true {
        Some("`peer` is not true")
    } else if path.is_none_or(|path| path.len() > 64 || !path.iter().all(uid)) {
        Some("`path` is not an array of uids")
    } else if reply["ts"]
        .as_u64()
        .is_none_or(|ts| ts.abs_diff(clock()) > TEN)
    {
        // It would have refused a handshake with that difference (O1.7).
        Some("`ts` is not its clock in microseconds")
    } else if reply["max"].as_u64().is_none_or(|max| max > NUMBER_MOST) {
        Some("`max` is not a length")
    } else {
        None
    }
}

fn reply(test: &mut ServerTest) -> Judged {
    let mut link = test.peer("peer")?;
    link.say(link.handshake())?;
    let reply = link.hear("a handshake in reply")?;
    if reply.text.len() > 4096 {
        let came = format!("{} bytes", reply.text.len());
        return Err(Stop::fail("a handshake of at most 4096 bytes", came));
    }
    if let Some(fault) = fault(&reply.head) {
        let expected = "a handshake: uid, channel, auth, peer, path, ts, max";
        return Err(Stop::fail(expected, format!("{fault}: {reply}")));
    }
    if reply.head["uid"] == *link.uid {
        return Err(Stop::fail("the server's own uid", "that of the tester"));
    }
    Ok(())
}

fn leading_zeros(test: &mut ServerTest) -> Judged {
    let mut link = test.peer("peer")?;
    let channel = link.handshake().channel;
    while !link.auth(&channel).starts_with('0') {
        link.uid = random_uid();
    }
    let handshake = link.handshake();
    let auth = Some(link.auth(&channel).trim_start_matches('0').to_owned());
    link.shake_with(&Handshake { auth, ..handshake })
}

fn auth_of_the_reply(test: &mut ServerTest) -> Judged {
    let key = test.peer_key()?;
    proves(&test.link("peer")?, &key)
}

/// Whether the server's handshake proves that it knows the key.
pub(super) fn proves(link: &Link, key: &str) -> Judged {
    let hello = &link.hello;
    let text = |name: &str| hello[name].as_str().unwrap_or_default();
    let right = link.auth_of(text("uid"), text("channel"), key);
    let came = text("auth");
    let value = |digits: &str| u64::from_str_radix(digits, 16).ok();
    let is_hex = !came.is_empty() && came.len() <= 16 && !came.starts_with('+');
    if is_hex && value(came) == value(&right) {
        return Ok(());
    }
    let expected = format!("auth {right}, the hash over uid, channel, peer key and both nonces");
    Err(Stop::fail(expected, format!("auth {}", hello["auth"])))
}

fn overheard(test: &mut ServerTest) -> Judged {
    let mut first = test.peer("first")?;
    let handshake = first.handshake();
    first.shake_with(&handshake).map_err(Stop::on_the_way)?;
    let dialer = first.nonces[0].clone();
    first.leave();
    // The one who has overheard it can say the dialer's nonce again, but not the server's.
    let request = test.upgrade_request().with("Mles-Nonce", &dialer);
    let Ok((mut session, _)) = test.upgrade("second", &request)? else {
        return Err(Stop::Inconclusive("no upgrade".into()));
    };
    session.say(&handshake.to_string())?;
    session.closed(4001).map(drop)
}

/// The answer to a handshake whose clock is so far ahead of the server's, which refuses it.
fn clock_off(test: &ServerTest, micros: i64) -> Judged<crate::wire::Close> {
    let first = test.link("first")?;
    let mut second = test.peer("second")?;
    let handshake = Handshake {
        ts: first.now().saturating_add_signed(micros),
        ..second.handshake()
    };
    second.say(&handshake)?;
    second.closed(4011)
}

fn says_which(test: &mut ServerTest) -> Judged {
    let eleven = i64::try_from(11 * MINUTE).unwrap_or(0);
    let ahead = clock_off(test, eleven).map_err(Stop::on_the_way)?;
    let behind = clock_off(test, -eleven).map_err(Stop::on_the_way)?;
    if ahead.reason.is_empty() || ahead.reason == behind.reason {
        let came = format!(
            "{:?} if the tester's clock is ahead, and {:?} if it is behind",
            ahead.reason, behind.reason
        );
        return Err(Stop::fail("two reasons that differ", came));
    }
    Ok(())
}
