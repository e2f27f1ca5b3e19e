//! Vectors for entries: what a node sends for a header and a history, and what a client reads.

use mles_sansio::client::{Client, ClientConfig, ClientInput, ClientOutput, ServerFeatures};
use mles_sansio::envelope::{self, Envelope, Enveloped};
use mles_sansio::header::announcement;
use mles_sansio::{Config, Frame, Kind, Now, Role, Seed};
use serde_json::{Value, json};

use super::player::{OWN, Output, Player, link_below, open_peering};
use super::{bytes_of_hex, each, number, same, text};
use crate::common::START;

/// The token and the SERVERs of the worked session, which the vectors use.
const TOKEN: &str = "k3v9Qm2xTz8LwPa7";
const SERVERS: [&str; 2] = ["4f1c09ab77e2", "9a0be2c41d70"];
const PEER: &str = "0123456789abcdef0123456789abcdef";

/// The header and the payload of a message on a link.
type Message = (String, Frame);

/// A message with the `uid`, `at` and `sent` of an entry.
fn message(entry: &Value, ts: u64, payload: Frame) -> Message {
    let (server, seq) = text(&entry["at"]).split_once('.').unwrap();
    let header = json!({
        "uid": entry["uid"], "channel": "garden", "node": format!("{server:0<32}"),
        "seq": seq.parse::<u64>().unwrap(), "ts": ts, "sent": entry["sent"],
    });
    (header.to_string(), payload)
}

/// What a node sends for a header, after these messages have come over a link.
fn joined(history_limit: usize, clock: u64, history: Vec<Message>, header: &str) -> Vec<Frame> {
    let config = Config {
        history_limit,
        ..open_peering()
    };
    let mut player = Player::new(config, OWN, clock);
    link_below(&mut player, "peer", PEER, 1 << 20, 0);
    let join = json!({"uid": PEER, "channel": "garden", "peer": true, "have": {}});
    player.frame("peer", Frame::text(join.to_string()));
    for (header, payload) in history {
        player.frame("peer", Frame::text(header));
        player.frame("peer", payload);
    }
    player.open("joiner", Role::Accepted, true);
    player.frame("joiner", Frame::text(header.to_owned()));
    let outputs = player.take().into_iter();
    let frames = outputs.filter_map(|(who, output)| match output {
        Output::Frame(frame) if who == "joiner" => Some(frame),
        Output::Frame(_) | Output::Ping | Output::Close(_) | Output::Dial => None,
    });
    frames.collect()
}

fn frame(value: &Value) -> Frame {
    match value["text"].as_str() {
        Some(text) => Frame::text(text.to_owned()),
        None => Frame::binary(bytes_of_hex(text(&value["hex"]))),
    }
}

fn shown(frame: &Frame) -> Value {
    let hex = frame.payload.iter().map(|byte| format!("{byte:02x}"));
    match frame.kind {
        Kind::Text => json!({"text": String::from_utf8_lossy(&frame.payload)}),
        Kind::Binary => json!({"hex": hex.collect::<String>()}),
    }
}

fn split(frame: &Frame) -> Value {
    let of = |is, it: &Envelope| {
        let at = it.id.to_string();
        json!({"is": is, "uid": &*it.uid, "ts": it.ts, "at": at})
    };
    match envelope::split(frame) {
        None => json!({"is": "malformed"}),
        Some(Enveloped::Answer { accepted, gap, .. }) => {
            json!({"is": "answer", "accepted": accepted, "gap": gap})
        }
        Some(Enveloped::Receipt {
            envelope, accepted, ..
        }) => {
            let mut parts = of("receipt", &envelope);
            parts["accepted"] = json!(accepted);
            parts
        }
        Some(Enveloped::Entry { envelope, frame }) => {
            let mut parts = of("entry", &envelope);
            parts["sent"] = json!(envelope.sent.map(|sent| sent.to_string()));
            parts["payload"] = shown(&frame);
            parts
        }
    }
}

/// This member of each frame that has it.
fn members(frames: &[Frame], name: &str) -> Vec<Value> {
    let members = frames.iter().map(|frame| split(frame)[name].take());
    members.filter(|value| !value.is_null()).collect()
}

/// `since` shows in the replay of a history that has each expected NUMBER and the next one.
fn header(header: &str, expect: &Value) -> Result<(), String> {
    let (mut history, mut new) = (Vec::new(), Vec::new());
    for server in SERVERS {
        let known = expect["since"][server].as_u64().unwrap_or(0);
        for number in (known..=known + 1).filter(|it| (1..1 << 53).contains(it)) {
            let entry = json!({"uid": "alice", "at": format!("{server}.{number}")});
            let ts = START + history.len() as u64;
            history.push(message(&entry, ts, Frame::text("hi")));
            new.extend((number > known).then(|| entry["at"].clone()));
        }
    }
    let frames = joined(200, START, history, header);
    let Some(token) = expect["token"].as_str() else {
        return same("frames", &frames, &vec![Frame::text("hi"); new.len()]);
    };
    same("token", &frames[0], &Frame::text(token.to_owned()))?;
    let sender = format!("{:016x}", envelope::sender(token));
    same("sender", &json!(sender), &expect["sender"])?;
    same("sent", &split(&frames[1])["accepted"], &expect["sent"])?;
    same("replay", &members(&frames, "at"), &new)
}

fn resume(given: &Value) -> Value {
    let entries = (START..).zip(given["history"].as_array().unwrap());
    let history = entries.map(|(ts, entry)| match entry["join"] == true {
        true => message(entry, ts, announcement(text(&entry["uid"]), "garden")),
        false => message(entry, ts, Frame::text("hi")),
    });
    let header = json!({
        "uid": given["uid"], "channel": "garden", "entries": TOKEN, "since": given["since"], "sent": 0,
    });
    let limit = usize::try_from(number(&given["limit"])).unwrap();
    let frames = joined(limit, START, history.collect(), &header.to_string());
    json!({"replay": members(&frames, "at"), "gap": split(&frames[1])["gap"]})
}

/// The frame in which a message is replayed: to its own sender (E3.4), or to somebody else.
fn replayed(message: Message, clock: u64, is_own: bool) -> Frame {
    let token = if is_own { TOKEN } else { "another" };
    let header = json!({"uid": "alice", "channel": "garden", "entries": token, "sent": 0});
    let mut frames = joined(200, clock, vec![message], &header.to_string());
    frames.pop().unwrap()
}

/// An id or a `sent` whose number is higher by this much.
fn raised(value: &Value, by: u64) -> Option<String> {
    let (name, number) = value.as_str()?.split_once('.')?;
    Some(format!("{name}.{}", number.parse::<u64>().ok()? + by))
}

fn dropped(received: &[Value]) -> Value {
    let mut client = Client::new(ClientConfig::new("bob", "garden"), &Seed([1; 32])).unwrap();
    let mut features = ServerFeatures::default();
    features.marks_live = true;
    features.has_entries = true;
    let mut handle = |event: ClientInput| Vec::from_iter(client.step(Now::default(), event));
    let Some(ClientOutput::Dial { conn }) = handle(ClientInput::Timeout).pop() else {
        panic!("the client does not dial");
    };
    let header = handle(ClientInput::Opened {
        conn,
        features: Some(features),
    })
    .into_iter()
    .find_map(|output| {
        let ClientOutput::Send { frame, .. } = output else {
            return None;
        };
        serde_json::from_slice::<Value>(&frame.payload).ok()
    });
    let mut delivers = |text: String| {
        let frame = Frame::text(text);
        let outputs = handle(ClientInput::Frame { conn, frame });
        outputs
            .iter()
            .any(|it| matches!(it, ClientOutput::Deliver { .. }))
    };
    let header = header.unwrap();
    delivers(text(&header["entries"]).into());
    delivers("{\"accepted\":0}\n".into());
    delivers(text(&header["live"]).into());
    let mut dropped = Vec::new();
    for (index, entry) in received.iter().enumerate() {
        for nth in 0..entry["times"].as_u64().unwrap_or(1) {
            let (at, sent) = (raised(&entry["at"], nth), raised(&entry["sent"], nth));
            let envelope = json!({"uid": "alice", "ts": START, "at": at, "sent": sent});
            dropped.extend((!delivers(format!("{envelope}\nhi"))).then_some(index));
        }
    }
    json!({"dropped": dropped})
}

#[test]
fn entries() {
    each("entries.json", 70, |case| {
        let (given, expect) = (&case["input"], &case["expect"]);
        let got = if let Some(text) = given["header"].as_str() {
            return header(text, expect);
        } else if let Some(text) = given["link"].as_str() {
            let parts = split(&replayed((text.into(), Frame::text("hi")), START, false));
            same("kind", &parts["is"], &json!("entry"))?;
            json!({"sent": parts["sent"]})
        } else if let Some(entry) = given.get("envelope") {
            let (ts, is_own) = (number(&entry["ts"]), entry["accepted"].is_u64());
            let message = message(entry, ts, frame(&given["payload"]));
            shown(&replayed(message, ts, is_own))
        } else if let Some(whole) = given.get("frame") {
            split(&frame(whole))
        } else if given.get("history").is_some() {
            resume(given)
        } else {
            dropped(given["received"].as_array().unwrap())
        };
        same("result", &got, expect)
    });
}
