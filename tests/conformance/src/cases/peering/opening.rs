//! Opening a link (peering.md, section 2), as the server does that is dialed.

mod links;

use serde_json::Value;

use crate::case::{Case, Judged, Stop, case, holds};
use crate::link::{Handshake, Heard, Link, MINUTE, NUMBER_MOST, clock, random_uid};
use crate::server_test::ServerTest;

pub(super) fn cases() -> Vec<Case> {
    let mut all = vec![
        case("O1.1/nonce-in-the-response", nonce_in_the_response)
            .title("a request with a nonce is answered with one: 32 lower-case hexadecimal digits"),
        case("O1.1/new-for-each-connection", new_for_each_connection)
            .title("each connection has a nonce of its own"),
        case("O1.1/another-form", another_form).title("a nonce in another form counts as none"),
        case("O1.1/twice", |test| {
            is_no_nonce(test, &[&random_uid(), &random_uid()])
        })
        .title("a nonce that comes twice counts as none"),
        case("O1.3/reply", reply)
            .title("the reply to a handshake is a handshake with the server's own values"),
        case("O1.4/reply", |test| proves(&test.link("peer")?)).title(
            "the reply proves that the server knows the peer key, by the nonces of both ends",
        ),
        case("O1.4/either-case", either_case).title("auth may be written in upper case"),
        case("O1.4/leading-zeros", leading_zeros).title("leading zeros of auth may be left out"),
        case("O1.4/overheard", overheard)
            .title("a handshake that was right on one connection is refused with 4001 on another"),
        case("O1.7/says-which", says_which).title("the reason says whose clock is behind"),
    ];
    all.extend(links::cases());
    all
}

fn another_form(test: &mut ServerTest) -> Judged {
    let right = random_uid();
    let upper = right.to_uppercase().replace('0', "A");
    let others = [&*upper, &right[1..], &format!("{right}0"), ""];
    others
        .iter()
        .try_for_each(|nonce| is_no_nonce(test, &[nonce]))
}

/// Fields of a request that count as no nonce: neither has the response one, nor is a handshake taken.
fn is_no_nonce(test: &ServerTest, nonces: &[&str]) -> Judged {
    let key = test.peer_key()?;
    let (session, response) = test.with_nonces("peer", nonces)?;
    let nonce = response.field("Mles-Nonce");
    let came = format!("Mles-Nonce: {}", nonce.unwrap_or_default());
    holds(nonce.is_none(), "no field Mles-Nonce", came)?;
    let dialer = nonces.first().copied().unwrap_or_default().to_owned();
    let mut link = Link::new(session, [dialer, String::new()], key, &test.channel);
    link.say(link.handshake())?;
    link.closed(4011).map(drop)
}

/// Whether this is 128 bits as they are written.
pub(super) fn is_uid(text: &str) -> bool {
    let is_digit = |digit| matches!(digit, b'0'..=b'9' | b'a'..=b'f');
    text.len() == 32 && text.bytes().all(is_digit)
}

fn nonce_in_the_response(test: &mut ServerTest) -> Judged {
    test.peer_key()?;
    // Names of fields have no case.
    for name in ["Mles-Nonce", "mles-nonce"] {
        let request = test.upgrade_request().with(name, &random_uid());
        let expected = "101 with one field Mles-Nonce of 32 lower-case hexadecimal digits";
        let (_session, response) = test.upgrade(test.tls("peer")?, &request)?;
        let nonces: Vec<_> = response.all("Mles-Nonce").collect();
        let is_right = matches!(nonces[..], [nonce] if is_uid(nonce.trim()));
        holds(is_right, expected, format!("Mles-Nonce: {nonces:?}"))?;
    }
    Ok(())
}

fn new_for_each_connection(test: &mut ServerTest) -> Judged {
    let (first, second) = (test.peer("first")?, test.peer("second")?);
    let ([dialer, one], [_, other]) = (&first.nonces, &second.nonces);
    let is_new = one != other && one != dialer;
    holds(
        is_new,
        "a new nonce each time",
        format!("{one} and {other}"),
    )
}

/// What a reply lacks of being a handshake (O1.2), if it lacks anything.
fn fault(reply: &Value) -> Option<&'static str> {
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

/// The frame has the form of a handshake (O1.2).
pub(super) fn is_handshake(heard: &Heard) -> Judged {
    let length = heard.text.len();
    let expected = "a handshake of at most 4096 bytes";
    holds(length <= 4096, expected, format!("{length} bytes"))?;
    let expected = "a handshake: uid, channel, auth, peer, path, ts, max";
    fault(&heard.head).map_or(Ok(()), |fault| {
        Err(Stop::fail(expected, format!("{fault}: {heard}")))
    })
}

fn reply(test: &mut ServerTest) -> Judged {
    let mut link = test.peer("peer")?;
    link.say(link.handshake())?;
    let reply = link.hear("a handshake in reply")?;
    is_handshake(&reply)?;
    let is_own = reply.head["uid"] != *link.uid;
    holds(is_own, "the server's own uid", "that of the tester")
}

fn either_case(test: &mut ServerTest) -> Judged {
    let mut link = test.peer("peer")?;
    let mut handshake = link.handshake();
    handshake.auth.make_ascii_uppercase();
    link.shake_with(&handshake)
}

fn leading_zeros(test: &mut ServerTest) -> Judged {
    let mut link = test.peer("peer")?;
    while !link.handshake().auth.starts_with('0') {
        link.uid = random_uid();
    }
    let mut handshake = link.handshake();
    handshake.auth = handshake.auth.trim_start_matches('0').to_owned();
    link.shake_with(&handshake)
}

/// Whether the server's handshake proves that it knows the key.
pub(super) fn proves(link: &Link) -> Judged {
    let hello = &link.hello;
    let text = |name: &str| hello[name].as_str().unwrap_or_default();
    let right = link.auth_of(text("uid"), text("channel"));
    let came = text("auth");
    let value = |digits: &str| u64::from_str_radix(digits, 16).ok();
    let is_hex = !came.is_empty() && came.len() <= 16 && !came.starts_with('+');
    let expected = format!("auth {right}, the hash over uid, channel, peer key and both nonces");
    let is_right = is_hex && value(came) == value(&right);
    holds(is_right, expected, format!("auth {}", hello["auth"]))
}

fn overheard(test: &mut ServerTest) -> Judged {
    let mut first = test.peer("first")?;
    let handshake = first.handshake();
    first.shake_with(&handshake).map_err(Stop::on_the_way)?;
    let dialer = first.nonces[0].clone();
    first.leave();
    // The one who has overheard it can say the dialer's nonce again, but not the server's.
    let second = test.with_nonces("second", &[&dialer]);
    let (mut session, _) = second.map_err(Stop::on_the_way)?;
    session.say(&handshake.to_string())?;
    session.closed(4001).map(drop)
}

fn says_which(test: &mut ServerTest) -> Judged {
    let first = test.link("first")?;
    let reason = |ts| {
        let mut second = test.peer("second")?;
        second.say(Handshake {
            ts,
            ..second.handshake()
        })?;
        Ok(second.closed(4011).map_err(Stop::on_the_way)?.reason)
    };
    let ahead: String = reason(first.now() + 11 * MINUTE)?;
    let behind = reason(first.now() - 11 * MINUTE)?;
    let came = format!("{ahead:?} if the tester's clock is ahead, and {behind:?} if it is behind");
    holds(
        !ahead.is_empty() && ahead != behind,
        "two reasons that differ",
        came,
    )
}
