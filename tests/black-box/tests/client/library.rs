//! The library `mles-client`.

use black_box::{Binary, Launch, Server};
use mles_client::blocking::Client;
use mles_client::{Error, Options, Trust};

black_box::suite! {
    send_and_end,
    refused,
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
