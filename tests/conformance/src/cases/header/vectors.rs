//! The published vectors, one first frame each. They are tried with names that nobody else uses.

use serde_json::Value;

use super::{accepted, random_letters, refused};
use crate::Target;
use crate::case::{Case, case};
use crate::server_test::{ServerTest, skip_if};
use crate::wire::{Frame, Opcode};

const VECTORS: &str = include_str!("../../../spec/vectors/headers.json");

pub(super) fn cases() -> Vec<Case> {
    let vectors: Vec<Value> = serde_json::from_str(VECTORS).unwrap_or_default();
    vectors.into_iter().filter_map(case_of).collect()
}

fn case_of(vector: Value) -> Option<Case> {
    let clause = vector["clause"].as_str()?.split(' ').next()?;
    let name = vector["id"].as_str()?.replacen("headers", clause, 1);
    let (given, expect) = (vector["given"].as_str()?, &vector["expect"]);
    let payload = payload(&vector)?;
    let opcode = match vector["kind"].as_str() {
        Some("binary") => Opcode::BINARY,
        _ => Opcode::TEXT,
    };
    let (verdict, code) = if expect["refused"].is_string() {
        // What comes first shows by the code, and nothing else.
        let is_about_code = ["H1.11", "H1.12", "H4.3"].contains(&clause);
        let code = u16::try_from(expect["code"].as_u64()?).ok()?;
        ("a header is refused", is_about_code.then_some(code))
    } else if expect["peer"] == true {
        ("a server that takes no peers closes with 4011", Some(4011))
    } else if !is_hash(expect["auth"].as_str()) {
        (
            "a header is valid, and refused only for its auth",
            Some(4001),
        )
    } else {
        let (what, expect) = (format!("a header ({given})"), expect.clone());
        let run = move |test: &mut ServerTest| {
            let target = test.target();
            let hash = |uid: &str, channel: &str| target.hash(uid, channel);
            let sent = sent(&payload, &expect, hash, target.key.is_some());
            let frame = Frame::new(opcode, sent.payload);
            accepted(test, &frame, &sent.uid, &sent.channel, &what)
        };
        let title = format!("a header is accepted: {given}");
        return Some(case(name, run).title(title).connections(2));
    };
    let why = expect["refused"].as_str().unwrap_or(match code {
        Some(4001) => "its auth is malformed",
        _ => "the server takes no peers: none of --peering and --peer-key-file was given",
    });
    let (what, is_valid) = (
        format!("a header ({given}; {why})"),
        expect["refused"].is_null(),
    );
    let run = move |test: &mut ServerTest| {
        let is_taken = code == Some(4011) && test.peer_key().is_ok();
        skip_if(is_taken, "the server takes peers")?;
        if is_valid {
            let frame = Frame::new(opcode, with_own_channel(&payload, "").0);
            return refused(test, &frame, code, &what).map(drop);
        }

        // What is wrong stays as it is.
        let channel = random_letters(EXAMPLE.len());
        let payload = replace(&payload, EXAMPLE, &channel);
        let has_key = test.target().key.is_some();
        let signed = with_auth(&payload, &channel, test.target()).filter(|_| has_key);
        let lacks_auth = has_key && signed.is_none();
        let frame = Frame::new(opcode, signed.unwrap_or(payload));
        let came = refused(test, &frame, code, &what)?;
        let why = "the server may have refused the header only for its auth; \
                   test a server without a key";
        skip_if(
            came == Some(4001) && has_key || came.is_none() && lacks_auth,
            why,
        )
    };
    let made = case(name, run).title(format!("{verdict}: {given}"));
    Some(match clause {
        "H1.7" => made.connections(1).should(),
        _ => made.connections(1),
    })
}

/// An invalid header with the `auth` that a server would expect if it overlooked the fault.
/// `None` if the header has an `auth` already, or if its names are unknown.
fn with_auth(payload: &[u8], channel: &str, target: &Target) -> Option<Vec<u8>> {
    const UID: &str = r#""uid":"#;
    let text = String::from_utf8_lossy(payload);
    let value = serde_json::from_slice::<Value>(payload).unwrap_or_default();
    let (uid, channel) = match (value["uid"].as_str(), value["channel"].as_str()) {
        (Some(uid), Some(channel)) => (uid, channel),
        _ if text.contains(r#""uid":"alice""#) && text.contains(channel) => ("alice", channel),
        _ => return None,
    };
    if text.contains(r#""auth""#) || uid.len() > LONG {
        return None;
    }

    let start = payload
        .windows(UID.len())
        .position(|it| it == UID.as_bytes())?;
    let member = format!(r#""auth":"{:016x}","#, target.hash(uid, channel));
    let signed = [&payload[..start], member.as_bytes(), &payload[start..]].concat();
    // A header that is just too long has to keep its length.
    Some(match payload.len() > 4096 {
        true => fit(signed, payload.len()),
        false => signed,
    })
}

fn payload(vector: &Value) -> Option<Vec<u8>> {
    match vector["input_hex"].as_str() {
        Some(hex) => data_encoding::HEXLOWER.decode(hex.as_bytes()).ok(),
        None => vector["input"].as_str().map(Into::into),
    }
}

/// Whether auth can be right for other names: it is none, or some number.
fn is_hash(auth: Option<&str>) -> bool {
    auth.is_none_or(|auth| {
        (1..=16).contains(&auth.len()) && auth.bytes().all(|byte| byte.is_ascii_hexdigit())
    })
}

/// A header of more bytes is a test of a length.
const LONG: usize = 2000;

/// The channel of most vectors.
const EXAMPLE: &str = "example";

/// The payload and its channel with a name of their own, as long as `example`; if that is not in it, with eight letters
/// ahead of the channel's name.
fn with_own_channel(payload: &[u8], channel: &str) -> (Vec<u8>, String) {
    const BEFORE: &str = r#""channel":""#;
    let own = random_letters(EXAMPLE.len());
    let replaced = replace(payload, EXAMPLE, &own);
    if replaced != payload {
        return (replaced, channel.replace(EXAMPLE, &own));
    }
    let own = random_letters(8);
    (
        replace(payload, BEFORE, &format!("{BEFORE}{own}")),
        own + channel,
    )
}

fn replace(bytes: &[u8], from: &str, to: &str) -> Vec<u8> {
    let (mut out, mut rest) = (Vec::new(), bytes);
    while let Some(at) = rest
        .windows(from.len())
        .position(|it| it == from.as_bytes())
    {
        out.extend(&rest[..at]);
        out.extend(to.bytes());
        rest = &rest[at + from.len()..];
    }
    out.extend(rest);
    out
}

/// Takes characters from the longest run of one character until the text is not longer than this.
fn fit(payload: Vec<u8>, length: usize) -> Vec<u8> {
    let Ok(text) = String::from_utf8(payload) else {
        return Vec::new();
    };
    let (mut best, mut run) = ((0, 0, '\0'), (0, 0, '\0'));
    for (at, letter) in text.char_indices() {
        run = match run {
            (start, count, before) if before == letter => (start, count + 1, before),
            _ => (at, 1, letter),
        };
        if run.1 > best.1 {
            best = run;
        }
    }
    let (start, _, letter) = best;
    let count = text
        .len()
        .saturating_sub(length)
        .div_ceil(letter.len_utf8());
    let mut bytes = text.into_bytes();
    bytes.drain(start..start + count * letter.len_utf8());
    bytes
}

/// A vector as it is sent: with a channel of its own, and the auth that the server wants.
#[derive(Debug)]
struct Sent {
    payload: Vec<u8>,
    uid: String,
    channel: String,
}

fn sent(
    payload: &[u8],
    expect: &Value,
    hash: impl Fn(&str, &str) -> u64,
    needs_auth: bool,
) -> Sent {
    let text = |name: &str| expect[name].as_str().unwrap_or_default();
    let (mut own, channel) = with_own_channel(payload, text("channel"));
    let auth = expect["auth"].as_str();
    let inserts = auth.is_none() && needs_auth;
    // A header that is long is so for its length, which stays the same.
    let grown = own.len() - payload.len() + if inserts { 26 } else { 0 };
    let mut uid = text("uid").to_owned();
    if payload.len() > LONG && grown > 0 {
        let length = own.len() - grown;
        own = fit(own, length);
        if uid.len() > LONG {
            let less = grown.div_ceil(2);
            uid = uid.chars().skip(less).collect();
        }
    }
    let digits = format!("{:016x}", hash(&uid, &channel));
    let payload = match auth {
        Some(auth) => replace(&own, &format!("\"{auth}\""), &format!("\"{digits}\"")),
        None if inserts => {
            let start = own.iter().position(|byte| *byte == b'{').unwrap_or(0) + 1;
            let member = format!(r#""auth":"{digits}","#);
            [&own[..start], member.as_bytes(), &own[start..]].concat()
        }
        None => own,
    };
    Sent {
        payload,
        uid,
        channel,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_vector_is_a_case() {
        assert_eq!(cases().len(), VECTORS.lines().count() - 2);
    }

    #[test]
    fn vectors_keep_their_meaning_with_other_names() {
        let values: Vec<Value> = serde_json::from_str(VECTORS).expect("JSON");
        let mut count = 0;
        for value in &values {
            let (payload, expect) = (payload(value).expect("a payload"), &value["expect"]);
            let auth = expect["auth"].as_str();
            if expect["refused"].is_string() || !is_hash(auth) {
                continue;
            }
            for needs_auth in [false, true] {
                let sent = sent(&payload, expect, |_, _| 7, needs_auth);
                // What is long stays as long.
                if payload.len() > 2000 {
                    assert_eq!(sent.payload.len(), payload.len(), "{value}");
                }
                assert_ne!(expect["channel"], sent.channel, "{value}");
                // A lone surrogate is beyond this parser.
                let text = String::from_utf8(sent.payload).expect("UTF-8");
                let text = text.replace("\\ud800", "x").replace("\\ud801", "y");
                let text = text.replace("\\udc00", "z").replace("1.5e+300", "1");
                let read: Value = serde_json::from_str(&text).unwrap_or_default();
                if value["id"] == "headers/big-number" {
                    continue;
                }
                assert_eq!(read["uid"], sent.uid, "{text}");
                assert_eq!(read["channel"], sent.channel, "{text}");
                if needs_auth || auth.is_some() {
                    assert_eq!(read["auth"], "0000000000000007", "{text}");
                }
                count += 1;
            }
        }
        assert!(count > 70, "{count}");
    }
}
