//! Storage reports (V7).

use super::*;
use crate::Update;

/// The user takes no update before the end, so the warnings must not fill the inbox.
#[test]
fn close_fails_and_the_user_learns_what_is_not_stored() {
    const COUNT: u64 = 2 * EVENTS as u64;
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = url(&listener);
    thread::spawn(move || {
        let mut socket = accept_with(&listener, &["mles-live", "mles-entries"]);
        let header = socket.read().unwrap().into_text().unwrap().to_string();
        let field = |name| {
            header
                .split('"')
                .skip_while(|word| *word != name)
                .nth(2)
                .unwrap()
        };
        let answer = "{\"accepted\":0,\"stored\":true}\n";
        for frame in [field("entries"), answer, field("live")] {
            socket.send(Message::text(frame)).unwrap();
        }
        for number in 1..=COUNT {
            socket.read().unwrap();
            let receipt =
                format!(r#""uid":"alice","ts":9,"at":"00000000000a.{number}","accepted""#);
            let report = if number == 1 {
                r#""stored""#
            } else {
                r#""unstored""#
            };
            for fields in [&receipt, report] {
                socket
                    .send(Message::text(format!("{{{fields}:{number}}}\n")))
                    .unwrap();
            }
        }
        while socket.read().is_ok() {}
    });
    let client = Client::connect(&url, options().receive(false)).unwrap();
    (0..COUNT).for_each(|_| client.send("order").unwrap());
    let closed = client.close();
    let is_unstored =
        matches!(closed, Err(Error::NotStored { messages, .. }) if messages == COUNT - 1);
    assert!(is_unstored, "{closed:?}");
    assert_eq!(client.send("not delivered"), Err(Error::Ended));
    assert_eq!((client.accepted(), client.not_stored()), (COUNT, COUNT - 1));
    let mut updates = std::iter::from_fn(|| client.next_update());
    assert!(updates.any(|update| update == Update::NotStored(1..COUNT)));
}
