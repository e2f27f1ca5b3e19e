//! Messages that wait long for memory (M4.6).

use std::io::Write;
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::time::Duration;

use black_box::{Binary, Client, Launch, Message, Server, TempDir};
use socket2::{SockFilter, SockRef};

use super::{ANNA, Operated};

black_box::suite!(
    #[ignore = "on some kernels, its socket filter needs root"]
    a_long_wait_ends_only_dead_connections,
);

/// The largest message with 96 MiB. Two such messages have room.
const LARGEST: usize = 2 << 20;

/// Sends most of a message, and then just enough not to stall, until the result is dropped.
fn slow_upload(server: &Server) -> Sender<()> {
    let mut upload = server.tls();
    let head = format!("PUT /mles/lobby HTTP/1.1\r\nHost: h\r\nContent-Length: {LARGEST}\r\n\r\n");
    write!(upload, "{head}{}", "x".repeat(LARGEST / 2)).unwrap();
    let (guard, dropped) = channel();
    std::thread::spawn(move || {
        while dropped.recv_timeout(Duration::from_secs(1)) == Err(RecvTimeoutError::Timeout) {
            upload.write_all(&[0; 16 << 10]).unwrap();
        }
    });
    guard
}

fn begin_message(server: &Server, name: &str) -> Client {
    let mut client = server.join(name, "lobby");
    client.send_bytes(
        &[
            &[0x82, 0xff][..],
            &(LARGEST as u64).to_be_bytes(),
            &[0; 20_000],
        ]
        .concat(),
    );
    client
}

/// The server sends one every 2 s.
fn await_ping(client: &mut Client) {
    while client.next_frame() != Message::Ping("wait".into()) {}
}

fn a_long_wait_ends_only_dead_connections(binary: &Binary) {
    // Unlike the configuration file, an option overrides `BLACK_BOX_THREADS`.
    let launch = Launch::new(binary).line("--threads 1");
    let it = Operated::launch(binary, TempDir::new(), launch, ("memory = '96MiB'", ""));
    let uploads = [(); 2].map(|()| slow_upload(&it.server));
    // A message begins to wait as soon as the server has read the uploads so far.
    let mut alive = begin_message(&it.server, "alive");
    let socket = &alive.stream().sock;
    socket
        .set_read_timeout(Some(Duration::from_secs(3)))
        .unwrap();
    while !matches!(alive.try_next_frame(), Ok(Message::Ping(_))) {
        alive.send_bytes(&vec![0; 50_000]);
    }
    alive
        .stream()
        .sock
        .set_read_timeout(Some(black_box::DEADLINE))
        .unwrap();

    let file = it.folder.file("video", vec![0xff; LARGEST - 1000]);
    let mut publisher = it.client(ANNA, &format!("pub --file {file}"));
    let mut dead = begin_message(&it.server, "dead");
    await_ping(&mut dead);
    let drop_all_packets = [SockFilter::new(0x06, 0, 0, 0)];
    SockRef::from(&dead.stream().sock)
        .attach_filter(&drop_all_packets)
        .unwrap();
    // TCP's timeout is 20 s at both ends.
    (0..13).for_each(|_| await_ping(&mut alive));
    assert_eq!(it.problems(), ["uploads_waiting"]);
    it.server.join("dead", "lobby").leave();

    drop((uploads, alive));
    let ended = publisher.wait();
    // The file is too large for the history.
    ended.assert_code(4);
    assert_eq!(ended.stderr.len(), 1, "it has kept its connection");
}
