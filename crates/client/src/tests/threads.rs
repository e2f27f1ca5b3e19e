//! Ends of threads and of waits.

use mles_common::dial::connect;
use mles_common::io::deadline::connect_tls;

use super::*;

/// Disconnected after the last thread has ended and the client is dropped.
fn life(client: &Client) -> Receiver<()> {
    let (held, life) = channel();
    *lock(&client.0.0.mailbox.life) = Some(held);
    life
}

#[track_caller]
fn assert_ends(life: &Receiver<()>) {
    let ended = life.recv_timeout(DEADLINE);
    assert_eq!(ended, Err(RecvTimeoutError::Disconnected));
}

/// A server that reads until the end.
fn reading() -> (String, JoinHandle<()>) {
    server(|mut socket| while socket.read().is_ok() {})
}

#[test]
fn dropping_a_client_ends_its_threads() {
    let (url, served) = reading();
    let client = Client::connect(&url, options()).unwrap();
    let life = life(&client);
    drop(client);
    assert_ends(&life);
    served.join().unwrap();
}

#[test]
fn finishing_a_client_ends_its_threads() {
    let (url, served) = reading();
    let client = Client::connect(&url, options()).unwrap();
    let life = life(&client);
    client.finish();
    assert_eq!(ended(&client), End::Done);
    served.join().unwrap();
    drop(client);
    assert_ends(&life);
}

/// The server accepts the connection and sends nothing.
#[test]
fn dropping_a_client_ends_its_dial() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let client = Client::start(&url(&listener), options()).unwrap();
    let life = life(&client);
    let (mut stream, _) = listener.accept().unwrap();
    let mut hello = [0; 5];
    stream.read_exact(&mut hello).unwrap();
    drop(client);
    assert_ends(&life);
}

/// The server accepts the connection and sends nothing.
#[test]
fn a_silent_server_is_an_error() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let mut options = options();
    options.config.dial_timeout = Duration::from_millis(100);
    let error = Client::connect(&url(&listener), options).unwrap_err();
    assert!(error.to_string().contains("does not answer"), "{error}");
}

/// The server does not read, and the user takes no events.
#[test]
fn dropping_a_client_ends_a_stuck_connection() {
    let (gone, wait) = channel::<()>();
    let (full, filled) = channel();
    let (url, served) = server(move |mut socket| {
        socket.read().unwrap();
        let stream = &socket.get_ref().sock.stream;
        let timeout = Some(Duration::from_millis(500));
        stream.set_write_timeout(timeout).unwrap();
        while socket.send(Message::binary(vec![0; 100_000])).is_ok() {}
        full.send(()).unwrap();
        wait.recv().unwrap_err();
    });
    let client = Client::connect(&url, options()).unwrap();
    let life = life(&client);
    let frame = Frame::binary(vec![0; 1 << 20]);
    for _ in 0..20 {
        client.send(frame.clone()).unwrap();
    }
    filled.recv().unwrap();
    drop(client);
    assert_ends(&life);
    drop(gone);
    served.join().unwrap();
}

#[test]
fn next_update_until_times_out() {
    let (url, served) = reading();
    let client = Client::connect(&url, options()).unwrap();
    // Events of the replay come first.
    let deadline = Instant::now() + Duration::from_millis(10);
    let mut event = client.next_update_until(deadline);
    while event.is_ok() {
        event = client.next_update_until(deadline);
    }
    assert!(Instant::now() >= deadline);
    assert_eq!(client.ready(), None);
    drop(client);
    served.join().unwrap();
}

/// Three threads wait for events.
#[test]
fn the_end_wakes_every_waiting_thread() {
    let (url, served) = reading();
    let client = Arc::new(Client::connect(&url, options()).unwrap());
    let waiting = [(); 3].map(|()| {
        let client = Arc::clone(&client);
        thread::spawn(move || while client.next_update().is_some() {})
    });
    client.finish();
    for thread in waiting {
        thread.join().unwrap();
    }
    served.join().unwrap();
}

/// A silent server, and deadlines that have passed.
#[test]
fn a_dial_respects_deadline_and_cancellation() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = Address::parse(&url(&listener)).unwrap();
    let hints = mles_common::tls::client_trust::TrustHints::LIBRARY;
    let tls = mles_common::tls::client_trust::client_config(&Trust::Anyone, hints).unwrap();
    let stream = connect(&address, Instant::now() + DEADLINE, &|| false).unwrap();
    let soon = Instant::now() + Duration::from_millis(10);
    let errors = [
        connect_tls(&stream, &address, tls, hints, soon).err(),
        connect(&address, Instant::now(), &|| false).err(),
        connect(&address, Instant::now() + DEADLINE, &|| true).err(),
    ];
    for error in errors.map(Option::unwrap) {
        assert!(error.text.contains("does not answer") && !error.permanent);
    }
    assert!(Instant::now() >= soon);
}
