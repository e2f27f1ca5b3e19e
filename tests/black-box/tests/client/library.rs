//! The library `mles-client`.

use black_box::{Binary, Launch, Relay, Server};
use futures_lite::{StreamExt as _, future::block_on};
use mles_client::blocking::Client;
use mles_client::{Error, MessageAge, Options, Trust};

black_box::shared! {
    send_and_end,
    refused,
    history_missed_and_live,
    messages_as_a_stream,
}

fn options() -> Options {
    Options::new("alice", "c").trust(Trust::Anyone)
}

/// X1.4: what was sent has arrived when the client has closed.
fn send_and_end(server: &Binary) {
    let server = Server::start(server, "");
    let client = Client::connect(&server.url(), options()).unwrap();
    client.send("disk full").unwrap();
    assert_eq!(client.close(), Ok(()));
    assert_eq!(server.history("c"), ["disk full"]);
}

/// A2.2, J1.3: the client has not joined, and the program knows why.
fn refused(server: &Binary) {
    let server = Launch::new(server).env("MLES_KEY", "secret").start();
    let connect = |key| Client::connect(&server.url(), options().key(key));
    let wrong = connect("wrong");
    assert!(matches!(wrong, Err(Error::Refused { code: 4001, .. })));
    let _first = connect("secret").unwrap();
    let second = connect("secret");
    assert!(matches!(second, Err(Error::Refused { code: 4002, .. })));
}

fn history_missed_and_live(server: &Binary) {
    let server = Server::start(server, "");
    let relay = Relay::to(server.address());
    let mut bob = server.join("bob", "c");
    bob.send_and_settle("bob: old");
    let client = Client::connect(&relay.url(), options()).unwrap();
    let expect = |text, age| {
        let deadline = std::time::Instant::now() + std::time::Duration::from_secs(30);
        let message = client.next_message_until(deadline).unwrap().unwrap();
        assert_eq!((message.text(), message.age), (Some(text), age));
        assert_eq!(message.sender.as_deref(), Some("bob"));
    };
    expect("old", MessageAge::History);
    bob.send("bob: now");
    expect("now", MessageAge::Live);
    relay.cut_after(|| bob.send_and_settle("bob: meanwhile"));
    expect("meanwhile", MessageAge::Missed);
}

fn messages_as_a_stream(server: &Binary) {
    let server = Server::start(server, "");
    let mut bob = server.join("bob", "c");
    bob.send_and_settle("bob: old");
    block_on(async {
        let client = mles_client::Client::connect(&server.url(), options()).await;
        let client = client.unwrap();
        let mut texts = client.messages().map(|it| it.text().map(str::to_owned));
        assert_eq!(texts.next().await.flatten().as_deref(), Some("old"));
        bob.send("bob: new");
        assert_eq!(texts.next().await.flatten().as_deref(), Some("new"));
        client.close().await.unwrap();
        assert_eq!(texts.next().await, None);
    });
}
