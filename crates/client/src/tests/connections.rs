//! Traffic on a connection.

use super::*;

/// M1: both kinds, both directions, and more than one record.
#[test]
fn messages() {
    let large = vec![7_u8; 100_000];
    let echo = |mut socket: Socket| {
        socket.read().unwrap();
        for _ in 0..5 {
            let message = socket.read().unwrap();
            socket.send(message).unwrap();
        }
    };
    let (url, served) = server(echo);
    let client = Client::connect(&url, options()).unwrap();
    let not_text = Frame {
        kind: Kind::Text,
        payload: (&b"\xff"[..]).into(),
    };
    // The maximum depth of a header, because the client checks messages for announcements.
    let (open, shut) = ("[".repeat(15), "]".repeat(15));
    let deep = format!(r#"{{"uid":"bob","channel":"c","x":{open}1{shut}}}"#);
    let frames = [
        Frame::text("\u{e9}"),
        Frame::binary(large),
        Frame::text(""),
        Frame::text(deep),
    ];
    for frame in &frames {
        client.send(frame.clone()).unwrap();
        assert_eq!(received(&client), *frame);
    }
    client.send(not_text).unwrap();
    assert_eq!(received(&client), Frame::binary(&b"\xff"[..]));
    served.join().unwrap();
}

/// Messages that wait for a connection are sent together.
#[test]
fn a_batch_is_few_records() {
    let (go, wait) = channel();
    let read = move |mut socket: Socket| {
        for _ in 0..=200 {
            socket.read().unwrap();
        }
        socket.get_ref().sock.records
    };
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = url(&listener);
    let served = thread::spawn(move || {
        wait.recv().unwrap();
        read(accept(&listener))
    });
    let client = Client::start(&url, options()).unwrap();
    for number in 0..200 {
        client.send(Frame::text(number.to_string())).unwrap();
    }
    go.send(()).unwrap();
    let records = served.join().unwrap();
    // About five belong to the handshake and the upgrade.
    assert!(records < 15, "{records}");
}

/// The server reads only after it has written everything, while the client keeps sending. Neither fits into the socket
/// buffers.
#[test]
fn both_directions_at_once() {
    const COUNT: usize = 100;
    let payload = vec![1_u8; 256 << 10];
    let sent = payload.clone();
    let (url, served) = server(move |mut socket| {
        socket.read().unwrap();
        for _ in 0..COUNT {
            socket.send(Message::binary(sent.clone())).unwrap();
        }
        for _ in 0..COUNT {
            assert_eq!(socket.read().unwrap().len(), sent.len());
        }
    });
    let client = Arc::new(Client::connect(&url, options()).unwrap());
    let (sender, frame) = (Arc::clone(&client), Frame::binary(payload));
    let sending = thread::spawn(move || {
        for _ in 0..COUNT {
            sender.send(frame.clone()).unwrap();
        }
    });
    for _ in 0..COUNT {
        received(&client);
    }
    sending.join().unwrap();
    served.join().unwrap();
}

/// A client that does not read can still send.
#[test]
fn sending_without_listening() {
    let (url, served) = server(|mut socket| {
        socket.read().unwrap();
        for _ in 0..2000 {
            socket.send(Message::binary(vec![0; 1000])).unwrap();
        }
        (0..1000).all(|_| socket.read().is_ok())
    });
    let client = Client::connect(&url, options()).unwrap();
    for number in 0..1000 {
        client.send(Frame::text(number.to_string())).unwrap();
    }
    assert!(served.join().unwrap());
}

/// A message above the limit is skipped: it would come again with each new connection.
#[test]
fn the_largest_message() {
    let (url, served) = server(|mut socket| {
        socket.read().unwrap();
        for size in [1000, 1001, 5] {
            socket.send(Message::binary(vec![0; size])).unwrap();
        }
        while socket.read().is_ok() {}
    });
    let client = Client::connect(&url, options().max_message(1000)).unwrap();
    assert_eq!(received(&client).payload.len(), 1000);
    assert_eq!(received(&client).payload.len(), 5);
    drop(client);
    served.join().unwrap();
}

/// RFC 6455 section 5.5.3.
#[test]
fn pings() {
    let (url, served) = server(|mut socket| {
        socket.read().unwrap();
        socket.send(Message::Ping("are you there?".into())).unwrap();
        socket.read().unwrap()
    });
    let _client = Client::start(&url, options()).unwrap();
    assert_eq!(
        served.join().unwrap(),
        Message::Pong("are you there?".into())
    );
}

/// H2.3: a refused client has not joined. RFC 6455 section 5.5.1: it answers the close frame, even if it is dropped at once.
#[test]
fn a_refusal() {
    let (url, served) = server(|mut socket| {
        socket.read().unwrap();
        socket.close(Some(close(4001))).unwrap();
        socket.read().unwrap()
    });
    let Err(Error::Refused { code: 4001, text }) = Client::connect(&url, options()) else {
        panic!("it is refused");
    };
    assert!(text.contains("Options::key"), "{text}");
    assert_eq!(served.join().unwrap(), Message::Close(Some(close(4001))));
}

/// X1.4: the close frame is the last one, and its answer confirms all messages.
#[test]
fn finishing() {
    let (url, served) = server(|mut socket| {
        let mut messages = Vec::new();
        while let Ok(message) = socket.read() {
            messages.push(message);
        }
        messages
    });
    let client = Client::connect(&url, options()).unwrap();
    client.send("the last").unwrap();
    client.finish();
    assert_eq!(client.send("later"), Err(Error::Ended));
    assert_eq!(client.close(), Ok(()));
    assert_eq!(client.accepted(), 1);
    assert_eq!(ended(&client), End::Done);
    assert_eq!(client.next_update(), None);
    assert_eq!(client.close(), Ok(()));
    drop(client);
    let messages = served.join().unwrap();
    assert_eq!(
        messages[1..],
        [Message::text("the last"), Message::Close(Some(close(1000)))]
    );
}

/// The end does not wait for somebody who takes the events.
#[test]
fn closing_without_listening() {
    let (url, served) = server(|mut socket| {
        socket.read().unwrap();
        for _ in 0..2000 {
            socket.send(Message::text("news")).unwrap();
        }
        let last = socket.read().unwrap();
        while socket.read().is_ok() {}
        last
    });
    let client = Client::connect(&url, options()).unwrap();
    client.send("the last").unwrap();
    assert_eq!(client.close(), Ok(()));
    assert_eq!(served.join().unwrap(), Message::text("the last"));
}

/// The program takes no events. Its messages arrive all the same, also when the server has closed the connection.
#[test]
fn sending_for_long_without_listening() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = url(&listener);
    let served = thread::spawn(move || {
        let mut socket = accept(&listener);
        socket.read().unwrap();
        for _ in 0..2000 {
            socket.send(Message::text("news")).unwrap();
        }
        drop(socket);
        let mut socket = accept(&listener);
        socket.read().unwrap();
        socket.read().unwrap()
    });
    let client = Client::connect(&url, options()).unwrap();
    let mailbox = &client.0.0.mailbox;
    while !mailbox.is_full() {
        thread::yield_now();
    }
    mailbox.age(PATIENCE);
    client.send("the last").unwrap();
    assert_eq!(served.join().unwrap(), Message::text("the last"));
    let gap_possible = true;
    assert_eq!(
        client.next_update(),
        Some(Update::Status(Event::Resumed { gap_possible }))
    );
}

/// A connection without reading is silent, which does not mean that the server is gone.
#[test]
#[ignore = "takes a minute: run by .ci/run deep"]
fn a_user_who_takes_no_events_keeps_the_connection() {
    let (url, served) = server(|mut socket| {
        socket.read().unwrap();
        // After one ping, the client expects more.
        socket.send(Message::Ping("".into())).unwrap();
        for _ in 0..2 * EVENTS {
            socket.send(Message::text("news")).unwrap();
        }
        assert_eq!(socket.read().unwrap(), Message::Pong("".into()));
        let stream = &socket.get_ref().sock.stream;
        let time = Some(Duration::from_secs(65));
        stream.set_read_timeout(time).unwrap();
        let Err(tungstenite::Error::Io(error)) = socket.read() else {
            panic!("it is connected, and sends nothing");
        };
        assert_eq!(error.kind(), io::ErrorKind::WouldBlock);
    });
    let _client = Client::connect(&url, options()).unwrap();
    served.join().unwrap();
}

/// Without [`Options::retry`], a server that hangs up is an error.
#[test]
fn a_server_that_hangs_up() {
    let (url, served) = server(drop);
    let Err(Error::Unreachable(text)) = Client::connect(&url, options()) else {
        panic!("it is not connected");
    };
    assert_eq!(text, "the connection is lost");
    served.join().unwrap();
}

/// The events that explain the delay are kept, and the connection is no news.
#[test]
fn a_server_that_comes_late() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = url(&listener);
    let served = thread::spawn(move || {
        drop(listener.accept().unwrap());
        let mut socket = accept(&listener);
        socket.read().unwrap();
        socket.send(Message::text("hello")).unwrap();
        while socket.read().is_ok() {}
    });
    let client = Client::connect(&url, options().retry(true)).unwrap();
    let event = client.next_update();
    assert!(
        matches!(event, Some(Update::Status(Event::Waiting { .. }))),
        "{event:?}"
    );
    assert_eq!(received(&client), Frame::text("hello"));
    drop(client);
    served.join().unwrap();
}

#[test]
fn certificate_errors_name_the_functions_of_trust() {
    let key = rcgen::KeyPair::generate().unwrap();
    let params = rcgen::CertificateParams::new(vec!["other".to_owned()]).unwrap();
    let file = std::env::temp_dir().join(format!("mles-client-{}.pem", std::process::id()));
    std::fs::write(&file, params.self_signed(&key).unwrap().pem()).unwrap();
    let trust = Trust::pem_file(&file).unwrap();
    std::fs::remove_file(&file).unwrap();
    // The server's thread panics: its handshake fails.
    let (url, _) = server(drop);
    let error = Client::connect(&url, options().trust(trust)).unwrap_err();
    let error = error.to_string();
    assert!(
        error.contains("with Trust::pem_file, or Trust::fingerprint with"),
        "{error}"
    );
    let error = Trust::pem_file(file).unwrap_err();
    assert!(error.starts_with("Trust::pem_file: can't read"), "{error}");
}
