//! Positions, deletions and the start of a replay.

use super::*;
use crate::{MessageAge, Position, Update};

/// A server with entries that sends these frames and the mark. Its result is the client's header.
fn replaying(frames: Vec<String>) -> (String, JoinHandle<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = url(&listener);
    let served = thread::spawn(move || {
        let mut socket = accept_with(&listener, &["mles-live", "mles-entries"]);
        let header = socket.read().unwrap().into_text().unwrap().to_string();
        let field = |name: &str| {
            let mut words = header.split('"').skip_while(|word| *word != name);
            words.nth(2).unwrap().to_owned()
        };
        let start = [field("entries"), "{\"accepted\":0,\"start\":5}\n".into()];
        for frame in start.into_iter().chain(frames).chain([field("live")]) {
            socket.send(Message::text(frame)).unwrap();
        }
        while socket.read().is_ok() {}
        header
    });
    (url, served)
}

fn message(number: usize) -> String {
    format!("{{\"uid\":\"bob\",\"ts\":9,\"at\":\"00000000000a.{number}\"}}\n{number}")
}

fn text(since: &str, notices: &str) -> String {
    format!(r#"{{"channel":"c","since":"{since}","start":5,"notices":"{notices}"}}"#)
}

fn next(client: &Client) -> Update {
    let update = client.next_update_until(Instant::now() + DEADLINE);
    update.unwrap().unwrap()
}

/// V1.5: the client reads ahead of its user, and drops events when it closes.
#[test]
fn the_position_covers_only_taken_messages() {
    let (url, _served) = replaying((1..=3 * EVENTS).map(message).collect());
    let client = Client::connect(&url, options()).unwrap();
    for number in 1..=EVENTS + 5 {
        assert_eq!(received(&client), Frame::text(number.to_string()));
        let expected = text(&format!("00000000000a.{number}"), "");
        assert_eq!(client.position().unwrap().to_string(), expected);
    }
    let taken = client.position();
    client.close().unwrap();
    assert_eq!(client.position(), taken);
}

/// V1.5
#[test]
fn messages_after_a_position_are_missed() {
    let position = Position::parse(&text("00000000000a.7", "5be1"));
    let (url, served) = replaying(vec![message(7), message(8)]);
    let other = Options::new("alice", "d").resume(position.clone());
    assert!(matches!(Client::start(&url, other), Err(Error::Invalid(_))));
    let client = Client::connect(&url, options().last(0).resume(position)).unwrap();
    let message = client.next_message_until(Instant::now() + DEADLINE);
    let message = message.unwrap().unwrap();
    assert_eq!(
        (message.text(), message.age),
        (Some("8"), MessageAge::Missed)
    );
    client.close().unwrap();
    let header = served.join().unwrap();
    assert!(
        header.contains(r#""since":"00000000000a.7","stored":true,"#),
        "{header}"
    );
    assert!(
        header.ends_with(r#","notices":"5be1","start":5}"#),
        "{header}"
    );
}

/// V3.3
#[test]
fn only_a_program_that_asks_gets_deletions() {
    let notice = r#"{"deleted":[{"server":"00000000000a","low":1,"high":1}],"state":"5be1"}"#;
    for asks in [true, false] {
        let (url, _served) = replaying(vec![message(1), format!("{notice}\n")]);
        let client = Client::connect(&url, options().deletions(asks)).unwrap();
        let Update::Message(message) = next(&client) else {
            panic!("no message");
        };
        if asks {
            assert_eq!(
                client.position().unwrap().to_string(),
                text("00000000000a.1", "")
            );
            let range = message.entry_id.unwrap().into();
            assert_eq!(next(&client), Update::Deleted(range));
        }
        assert_eq!(next(&client), Update::Status(Event::CaughtUp { resent: 0 }));
        let expected = text("00000000000a.1", "5be1");
        assert_eq!(client.position().unwrap().to_string(), expected);
    }
}

/// V1.1
#[test]
fn a_sender_asks_for_no_history() {
    let (url, served) = replaying(Vec::new());
    let client = Client::connect(&url, options().receive(false)).unwrap();
    client.close().unwrap();
    let header = served.join().unwrap();
    assert!(header.contains(r#""sent":0,"stored":true,"#), "{header}");
    assert!(header.ends_with(r#","last":0}"#), "{header}");
}
