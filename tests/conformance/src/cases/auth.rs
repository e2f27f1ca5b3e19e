//! Auth (client.md, section 4).

mod forms;

use serde_json::json;

use super::header::{accepted, random_letters};
use crate::case::{Case, Judged, Stop, case};
use crate::link::Heard;
use crate::server_test::{ServerTest, random_digits};
use crate::target::hash;
use crate::wire::Frame;

pub(super) fn cases() -> Vec<Case> {
    let mut cases = vec![
        case("A1.1/256-bytes", |test| {
            let channel = test.another_channel();
            let uid = uid_for(test, &channel, 256)?;
            right(test, &uid, &channel)
        })
        .title("the hash is right also for 256 bytes, where the length byte of SipHash wraps")
        .connections(2),
        case("A1.1/short", |test| {
            for (uid, channel) in [(3, 4), (4, 4), (4, 5)] {
                right(test, &random_letters(uid), &random_letters(channel))?;
            }
            Ok(())
        })
        .title("the hash is right also for seven, eight and nine bytes of names")
        .connections(2),
        case("A2.2/wrong", wrong_with_key)
            .title("a server with a key refuses every other auth than the hash of the pair")
            .connections(2),
        case("A2.4/wrong", wrong_without_key)
            .title("a server without a key refuses auth that is not the hash of the pair under the empty key")
            .connections(2),
        case("A3.1/not-sent-to-servers", not_sent_to_servers)
            .title("what goes to another server, at once or when it joins the channel, has no auth in it")
            .connections(4),
        case("A3.2/close-reason", close_reason)
            .title("a close reason has neither auth nor the key in it")
            .connections(1),
    ];
    cases.extend(forms::cases());
    cases
}

/// A header of these names with this auth.
fn header(uid: &str, channel: &str, auth: Option<&str>) -> String {
    let names = format!(r#"{{"uid":{},"channel":{}"#, json!(uid), json!(channel));
    match auth {
        None => format!("{names}}}"),
        Some(auth) => format!(r#"{names},"auth":{}}}"#, json!(auth)),
    }
}

fn digits(hash: u64) -> String {
    format!("{hash:016x}")
}

fn takes(test: &mut ServerTest, uid: &str, channel: &str, header: &str) -> Judged {
    let what = format!("the header {header}");
    accepted(test, &[Frame::text(header)], uid, channel, &what)
}

/// A header with the right hash is accepted.
fn right(test: &mut ServerTest, uid: &str, channel: &str) -> Judged {
    let digits = digits(test.target().hash(uid, channel));
    takes(test, uid, channel, &header(uid, channel, Some(&digits)))
}

fn refuses(test: &ServerTest, header: &str, what: &str) -> Judged {
    super::header::refused(test, &Frame::text(header), what)
}

/// The key is the right one: with its hash there is a session.
fn control(test: &mut ServerTest) -> Judged {
    let channel = test.another_channel();
    right(test, "control", &channel).map_err(Stop::on_the_way)
}

/// A uid for which uid, channel and key are so many bytes.
fn uid_for(test: &ServerTest, channel: &str, length: usize) -> Judged<String> {
    let key = test.target().key.as_deref().unwrap_or_default();
    let rest = length.checked_sub(channel.len() + key.len());
    match rest {
        Some(rest @ 1..) => Ok("u".repeat(rest)),
        Some(0) | None => Err(Stop::Skip(format!(
            "the key is too long for {length} bytes"
        ))),
    }
}

fn wrong_with_key(test: &mut ServerTest) -> Judged {
    let key = test.key()?;
    control(test)?;
    let channel = test.channel.clone();
    let right = test.target().hash("alice", &channel);
    let other = test.another_channel();
    for (auth, what) in [
        (digits(right ^ 1), "a hash that differs in the last bit"),
        (
            digits(right ^ 1 << 63),
            "a hash that differs in the first bit",
        ),
        (
            digits(right ^ 1 << 31),
            "a hash that differs in a bit in its middle",
        ),
        (
            digits(right.swap_bytes()),
            "the bytes of the hash the other way round",
        ),
        (
            digits(hash(&["alice", &channel])),
            "the hash under the empty key",
        ),
        (
            digits(hash(&[&key, "alice", &channel])),
            "the hash with the key first",
        ),
        (
            digits(hash(&[&channel, "alice", &key])),
            "the hash with the channel first",
        ),
        (
            digits(test.target().hash("bob", &channel)),
            "the hash of another uid",
        ),
        (
            digits(test.target().hash("alice", &other)),
            "the hash of another channel",
        ),
        ("0".into(), "zero"),
        ("ffffffffffffffff".into(), "the largest value"),
    ] {
        // One in 2^64 of them is right.
        if auth != digits(right) {
            let header = header("alice", &channel, Some(&auth));
            refuses(test, &header, &format!("auth that is {what}"))?;
        }
    }
    Ok(())
}

fn wrong_without_key(test: &mut ServerTest) -> Judged {
    test.no_key()?;
    control(test)?;
    let channel = test.channel.clone();
    let right = test.target().hash("alice", &channel);
    for (auth, what) in [
        (digits(right ^ 1), "a hash that differs in the last bit"),
        (
            digits(right.swap_bytes()),
            "the bytes of the hash the other way round",
        ),
        (
            digits(hash(&["alice", &channel, "some key"])),
            "the hash under some key",
        ),
        (digits(hash(&["bob", &channel])), "the hash of another uid"),
        ("0".into(), "zero"),
    ] {
        let header = header("alice", &channel, Some(&auth));
        refuses(test, &header, &format!("auth that is {what}"))?;
    }
    Ok(())
}

fn not_sent_to_servers(test: &mut ServerTest) -> Judged {
    let (mut link, _alice) = test.link_and_alice()?;
    link.hears_announcements = true;
    let hash = test.target().hash("carol", &test.channel);
    let header = header("carol", &test.channel, Some(&digits(hash)));
    let mut carol = test.open("carol")?;
    carol.say(&header)?;
    let marker = test.marker();
    carol.say(&marker)?;
    let (live, _) = link.until_text(&marker).map_err(Stop::on_the_way)?;
    let mut other = test.link("other")?;
    other.hears_announcements = true;
    let (_, later) = other.join(&test.channel)?;
    // Leading zeros may have been left out.
    let digits = format!("{hash:x}");
    let has_digits = |heard: &&Heard| {
        let payload = heard.payload.iter();
        let payload = payload.map(|message| String::from_utf8_lossy(&message.payload).into_owned());
        let mut texts = payload.chain([heard.text.clone()]);
        texts.any(|text| text.to_lowercase().contains(&digits))
    };
    match live.iter().chain(&later).find(has_digits) {
        None => Ok(()),
        Some(heard) => Err(Stop::fail(
            "carol's auth goes to no server",
            heard.to_string(),
        )),
    }
}

fn close_reason(test: &mut ServerTest) -> Judged {
    let hash = test.target().hash("alice", &test.channel);
    for auth in [digits(hash ^ 1), format!("secret {}", random_digits())] {
        let mut session = test.open("alice")?;
        session.say(&header("alice", &test.channel, Some(&auth)))?;
        let close = session.close_frame(session.patience(), "the session is closed")?;
        let mut secrets = vec![auth, format!("{hash:x}")];
        // A key may be a word that any sentence has.
        secrets.extend(test.target().key.clone().filter(|key| key.len() >= 12));
        let reason = close.reason.to_ascii_lowercase();
        let told = secrets
            .iter()
            .any(|secret| reason.contains(&secret.to_ascii_lowercase()));
        if told {
            return Err(Stop::fail(
                "a reason without the auth that was sent, the right one, or the key",
                close.to_string(),
            ));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    #[test]
    fn the_judge_computes_the_hashes_of_the_vectors() {
        let text = include_str!("../../../../spec/vectors/auth.json");
        let vectors: Vec<Value> = serde_json::from_str(text).expect("JSON");
        assert!(!vectors.is_empty());
        for vector in vectors {
            let input = |name: &str| vector["input"][name].as_str().unwrap_or_default();
            let hash = hash(&[input("uid"), input("channel"), input("key")]);
            assert_eq!(vector["expect"]["hash"], digits(hash), "{vector}");
        }
    }
}
