//! `spec/vectors/private.json`, and what no vector reaches.

use data_encoding::HEXLOWER;
use serde_json::{Value, json};

use super::*;
use crate::link::Link;

const NOW: u64 = 1_766_556_000_000;

fn secret() -> Secret {
    Secret::parse("AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8").unwrap()
}

fn bytes(hex: &Value) -> Vec<u8> {
    HEXLOWER.decode(hex.as_str().unwrap().as_bytes()).unwrap()
}

fn live(frame: Frame) -> Delivery {
    let (age, joined) = (Age::Live, None);
    Delivery { frame, age, joined }
}

/// What comes out for the input of a case; `None` if it is refused.
fn answer(input: &Value) -> Option<Value> {
    if let Some(content) = input["content"].as_u64() {
        let least = input["least"].as_u64().unwrap();
        return Some(json!({"length": sealed_length(content as usize, least as usize)}));
    }
    if let Some(link) = input["link"].as_str().map(Link::parse) {
        let Some(secret) = link.secret.transpose().ok()? else {
            return Some(json!({"is": "plain"}));
        };
        let key = link
            .key
            .map(|key| String::from_utf8(key.as_bytes().to_vec()).unwrap());
        return Some(
            json!({"is": "private", "secret": secret.reveal(), "channel": *secret.channel(),
            "title": link.title, "key": key, "name": link.name, "read": link.is_read_only}),
        );
    }
    let secret = Secret::parse(input["secret"].as_str().unwrap())?;
    let mut reader = Member::new(&secret, "reader".into(), [0; 8]).unwrap();
    Some(if let Some(name) = input["name"].as_str() {
        json!({"uid": *Member::new(&secret, name.into(), [0; 8]).ok()?.uid()})
    } else if let Some(uid) = input["uid"].as_str() {
        json!({"name": *reader.open_uid(uid)?})
    } else if let Some(message) = input.get("message") {
        let (name, session) = (
            message["name"].as_str().unwrap(),
            bytes(&message["session"]),
        );
        let mut sender = Member::new(&secret, name.into(), session.try_into().unwrap()).ok()?;
        sender.next_number = message["number"].as_u64().unwrap() as u32;
        let frame = match message["text"].as_str() {
            Some(text) => Frame::text(text.to_owned()),
            None => Frame::binary(bytes(&message["hex"])),
        };
        let sealed = sender.seal(&frame, message["clock"].as_u64().unwrap());
        assert!(sealed.payload.len() <= sealed_size(frame.payload.len()));
        let (opened, envelope) = reader.open(&live(sealed.clone()), None, 0).unwrap();
        let envelope = envelope.unwrap();
        assert_eq!((opened.frame, &*envelope.uid), (frame, name));
        json!({"frame": HEXLOWER.encode(&sealed.payload), "id": format!("{:032x}", envelope.seal.unwrap().id)})
    } else if let Some(frame) = input.get("frame") {
        let inside = Inside::parse(&reader.message_key.open(&bytes(frame))?.into())?;
        let mut message = json!({"session": HEXLOWER.encode(&inside.session), "number": inside.number,
            "clock": inside.clock, "name": *inside.name});
        match inside.frame.kind {
            Kind::Text => {
                message["text"] = std::str::from_utf8(&inside.frame.payload).unwrap().into()
            }
            Kind::Binary => message["hex"] = HEXLOWER.encode(&inside.frame.payload).into(),
        }
        json!({"message": message})
    } else if let Some(steps) = input["steps"].as_array() {
        json!({"steps": steps.iter().map(|it| step(&mut reader, it)).collect::<Value>()})
    } else {
        json!({"channel": *secret.channel()})
    })
}

fn step(reader: &mut Member, step: &Value) -> Value {
    if let Some(sealed) = step.get("sealed") {
        reader.ids.insert(id(&bytes(sealed)), ());
        return json!({"is": "sent"});
    }
    let before = reader.irregularities();
    let frame = live(Frame::binary(bytes(&step["frame"])));
    let opened = reader.open(&frame, None, step["now"].as_u64().unwrap());
    let after = reader.irregularities();
    match opened {
        None if after.unreadable > before.unreadable => json!({"is": "unreadable"}),
        None => json!({"is": "dropped"}),
        Some((delivery, _)) => json!({"is": "delivered", "missing": after.missing - before.missing,
            "late": after.late > before.late, "live": delivery.age == Age::Live}),
    }
}

#[test]
fn vectors() {
    let cases: Vec<Value> =
        serde_json::from_str(include_str!("../../../../spec/vectors/private.json")).unwrap();
    assert!(cases.len() > 200);
    for mut case in cases {
        // Keys do not leave their type. The frames show that they are right.
        case["expect"]
            .as_object_mut()
            .unwrap()
            .retain(|name, _| !name.ends_with("_key"));
        let expected = Some(case["expect"].take()).filter(|it| it["is"] != "refused");
        assert_eq!(answer(&case["input"]), expected, "{}", case["id"]);
    }
}

/// D4.3
#[test]
fn its_own_message_does_not_come_back() {
    let mut alice = Member::new(&secret(), "alice".into(), [1; 8]).unwrap();
    let sealed = alice.seal(&Frame::text("hi"), NOW);
    alice.ids = Recent::default();
    assert_eq!(alice.open(&live(sealed), None, NOW), None);
}

/// D4.5: the server has kept the messages of a cron job, and sends them until the reader has forgotten everything else.
#[test]
fn a_flood_of_old_messages_makes_none_live_again() {
    let member =
        |session: u64| Member::new(&secret(), "alice".into(), session.to_be_bytes()).unwrap();
    let (mut door, mut alice) = (member(0), member(1));
    let mut age = |frame| door.open(&live(frame), None, NOW).map(|(it, _)| it.age);
    let earlier = alice.seal(&Frame::text("hello"), NOW - 1);
    let command = alice.seal(&Frame::text("open"), NOW);
    assert_eq!(age(command.clone()), Some(Age::Live));
    for session in 2..2100 {
        let mut job = member(session);
        for _ in 0..10 {
            assert_eq!(
                age(job.seal(&Frame::text("done"), 1000)),
                Some(Age::History)
            );
        }
    }
    assert_eq!([age(earlier), age(command)], [Some(Age::History); 2]);
    assert_eq!(
        age(alice.seal(&Frame::text("new"), NOW + 1)),
        Some(Age::Live)
    );
}

/// D2.4
#[test]
fn a_secret_as_people_paste_it() {
    let text = secret().reveal();
    for pasted in [
        format!(" '{text}'\n"),
        format!("<https://h/mles/#secret={text}&title=a>"),
    ] {
        let link = Link::parse_private(&pasted).unwrap();
        assert_eq!(link.secret, Some(Ok(secret())));
        assert!(!format!("{link:?}").contains(&text));
        assert_eq!(Link::parse(&link.reveal()), link);
    }
    for wrong in [
        &text[1..],
        "",
        "https://h/#channel=a",
        &format!("https://h/%23secret={text}"),
    ] {
        assert!(!Link::parse_private(wrong).unwrap_err().contains(&text[1..]));
    }
}
