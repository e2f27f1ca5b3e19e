//! Auth (client.md, section 4).

use serde_json::{Value, json};

use super::header::{accepted, random_letters, refused};
use crate::case::{Case, Judged, Stop, case, holds};
use crate::server_test::{ServerTest, header, random_digits, skip_if};
use crate::target::hash;
use crate::wire::Frame;

pub(super) fn cases() -> Vec<Case> {
    [
        case("A1.1/256-bytes", long)
            .title("the hash is right also for 256 bytes, where the length byte of SipHash wraps"),
        case("A1.1/short", short).title("the hash is right also for seven, eight and nine bytes of names"),
        case("A1.4/fullwidth", fullwidth).title("auth is refused: digits that are not ASCII"),
        case("A2.1/no-bypass", no_bypass)
            .title("a server with a key refuses an auth that is empty or contains no hash"),
        case("A2.2/wrong", wrong_with_key)
            .title("a server with a key refuses every other auth than the hash of the pair"),
        case("A2.4/wrong", wrong_without_key)
            .title("a server without a key refuses auth that is not the hash of the pair under the empty key"),
        case("A3.2/close-reason", close_reason)
            .title("a close reason has neither auth nor the key in it"),
    ]
    .map(|case| case.connections(2))
    .into()
}

fn digits(hash: u64) -> String {
    format!("{hash:016x}")
}

/// A header with the right hash is accepted.
fn right(test: &mut ServerTest, uid: &str, channel: &str) -> Judged {
    let header = header(
        uid,
        channel,
        Some(&digits(test.target().hash(uid, channel))),
    );
    let what = format!("the header {header}");
    accepted(test, &Frame::text(header), uid, channel, &what)
}

/// A header of alice with this auth is refused.
fn refuses(test: &ServerTest, auth: &str, what: &str) -> Judged {
    let header = Frame::text(header("alice", &test.channel, Some(auth)));
    refused(test, &header, None, &format!("auth that is {what}")).map(drop)
}

/// The key is the right one: with its hash there is a session.
fn control(test: &mut ServerTest) -> Judged {
    right(test, "control", &test.another_channel()).map_err(Stop::on_the_way)
}

fn long(test: &mut ServerTest) -> Judged {
    let channel = test.another_channel();
    let taken = channel.len() + test.target().key.as_ref().map_or(0, String::len);
    skip_if(taken >= 256, "the key is too long for 256 bytes")?;
    right(test, &"u".repeat(256 - taken), &channel)
}

fn short(test: &mut ServerTest) -> Judged {
    for (uid, channel) in [(3, 4), (4, 4), (4, 5)] {
        right(test, &random_letters(uid), &random_letters(channel))?;
    }
    Ok(())
}

fn fullwidth(test: &mut ServerTest) -> Judged {
    control(test)?;
    // From U+FF01 the characters of ASCII stand again, in their order.
    let wide = |digit: u8| char::from_u32(u32::from(digit) - 0x21 + 0xff01);
    let hash = digits(test.target().hash("alice", &test.channel));
    let auth: String = hash.bytes().filter_map(wide).collect();
    refuses(test, &auth, "the hash in full-width digits")
}

/// The strict cases about malformed fields belong to *complete*. But anyone can send these fields
/// without the key, so a server that accepts one has no authentication.
fn no_bypass(test: &mut ServerTest) -> Judged {
    test.key()?;
    control(test)?;
    let texts = [
        "",
        " ",
        "x",
        "0x",
        "-1",
        "\0",
        "not hexadecimal!",
        "fffffffffffffffff",
    ];
    let others = [
        json!(null),
        json!(true),
        json!(false),
        json!(0),
        json!([]),
        json!({}),
    ];
    let auths = texts.map(Value::from).into_iter().chain(others);
    let fields = auths
        .map(|auth| ("auth", auth))
        .chain([("peer", json!(true))]);
    for (name, value) in fields {
        let header = json!({"uid": "alice", "channel": test.channel, name: value});
        let what = format!("a header with \"{name}\":{value} and no hash");
        refused(test, &Frame::text(header.to_string()), None, &what)?;
    }
    Ok(())
}

fn wrong_with_key(test: &mut ServerTest) -> Judged {
    let (key, channel) = (&*test.key()?, &*test.channel.clone());
    let others = [
        (hash(&["alice", channel]), "under the empty key"),
        (hash(&[key, "alice", channel]), "with the key first"),
    ];
    wrong(test, key, &others)
}

fn wrong_without_key(test: &mut ServerTest) -> Judged {
    skip_if(test.key().is_ok(), "the server has a key")?;
    let keyed = hash(&["alice", &test.channel, "some key"]);
    wrong(test, "", &[(keyed, "under some key")])
}

/// The server refuses these values, and those that are wrong under any key.
fn wrong(test: &mut ServerTest, key: &str, others: &[(u64, &str)]) -> Judged {
    control(test)?;
    let (channel, elsewhere) = (&*test.channel, &*test.another_channel());
    let right = hash(&["alice", channel, key]);
    let values = [
        (right ^ 1, "but for the last bit"),
        (right ^ 1 << 63, "but for the first bit"),
        (right ^ 1 << 31, "but for a bit in its middle"),
        (right.swap_bytes(), "with its bytes reversed"),
        (hash(&[channel, "alice", key]), "with the channel first"),
        (hash(&["bob", channel, key]), "of another uid"),
        (hash(&["alice", elsewhere, key]), "of another channel"),
    ];
    // One in 2^64 of them is right.
    for (value, how) in values.iter().chain(others).filter(|(it, _)| *it != right) {
        refuses(test, &digits(*value), &format!("the hash {how}"))?;
    }
    refuses(test, "0", "zero")?;
    refuses(test, "ffffffffffffffff", "the largest value")
}

fn close_reason(test: &mut ServerTest) -> Judged {
    let hash = test.target().hash("alice", &test.channel);
    for auth in [digits(hash ^ 1), format!("secret {}", random_digits())] {
        let mut session = test.open("alice")?;
        session.say(&header("alice", &test.channel, Some(&auth)))?;
        let close = session.close_frame("the session is closed")?;
        // A key may be a word that any sentence has.
        let key = test.target().key.clone().filter(|key| key.len() >= 12);
        let mut secrets = [auth, format!("{hash:x}")].into_iter().chain(key);
        let reason = close.reason.to_ascii_lowercase();
        let is_told = secrets.any(|secret| reason.contains(&secret.to_ascii_lowercase()));
        let expected = "a reason without the auth that was sent, the right one, or the key";
        holds(!is_told, expected, close.to_string())?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_judge_computes_the_hashes_of_the_vectors() {
        let text = include_str!("../../spec/vectors/auth.json");
        let vectors: Vec<Value> = serde_json::from_str(text).expect("JSON");
        assert!(!vectors.is_empty());
        for vector in vectors {
            let input = |name: &str| vector["input"][name].as_str().unwrap_or_default();
            let hash = hash(&[input("uid"), input("channel"), input("key")]);
            assert_eq!(vector["expect"]["hash"], digits(hash), "{vector}");
        }
    }
}
