//! Shutdown of the main loop.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::num::NonZeroU32;
use std::thread::JoinHandle;

use mles_connection::admission::Accepted;
use mles_connection::admission::limits::Limits;
use mles_connection::connections::Opened;
use mles_connection::http::{Availability, Health};
use mles_connection::pending::Policy;
use mles_connection::transport::Tls;
use mles_sansio::{Role, Seed, Source};
use mles_server::Node;
use mles_server::history::Recorder;
use mles_server::settings::Settings;
use mles_server::{Message, SideEffect};

use super::*;

fn main_loop(config: &Settings) -> MainLoop {
    let limits = Limits {
        max_pending: 1,
        max_sessions: 1,
        per_ip_limit: NonZeroU32::new(1),
        rate_limit: None,
    };
    let admission = Arc::new(Admission::new(limits, 1, Health::default()));
    MainLoop::new(Connections::new(0, config), admission).unwrap()
}

/// Runs the loop until it ends.
fn run(main_loop: MainLoop) {
    let mut node = Node::new(Default::default(), &Seed([0; 32]));
    let (mut history, ignore) = (Recorder::default(), |_: SideEffect| {});
    main_loop.run(Driver::new(&mut node, &mut history, &ignore));
}

fn config() -> Settings {
    Settings::load(["mles".into()].into_iter(), &|_| None).unwrap()
}

/// A connection with an open WebSocket and without TLS, and its client.
fn connection(admission: &Arc<Admission>) -> (Message, TcpStream) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    let (stream, address) = listener.accept().unwrap();
    let accepted = Accepted::admit(admission, stream, address.ip(), true).unwrap();
    assert_eq!(accepted.start_session(), Availability::Open);
    let arrival = Arrival {
        stream: accepted.stream,
        tls: Tls::None,
        opened: Opened {
            reader: None,
            role: Role::Accepted,
            source: Source::default(),
            rest: Vec::new(),
        },
        place: Some(accepted.place),
    };
    (Message::Session(Box::new(arrival)), client)
}

/// The close code that a client gets.
fn closed(mut client: TcpStream) -> JoinHandle<u16> {
    std::thread::spawn(move || {
        let mut close = [0; 4];
        client.read_exact(&mut close).unwrap();
        // Its answer, masked.
        client.write_all(&[0x88, 0x80, 0, 0, 0, 0]).unwrap();
        assert_eq!(close[0], 0x88);
        u16::from_be_bytes([close[2], close[3]])
    })
}

/// X1.8: both reach the node in the same iteration.
#[test]
fn sessions_opened_during_shutdown_are_closed() {
    let config = config();
    let main_loop = main_loop(&config);
    let (session, client) = connection(&main_loop.admission);
    main_loop.admission.stopping.store(true, Ordering::Relaxed);
    main_loop.inbox.send(Event::Shutdown);
    main_loop.inbox.send(session);
    let client = closed(client);
    run(main_loop);
    assert_eq!(client.join().unwrap(), 1012);
}

/// X1.8: the connection was admitted before the shutdown.
#[test]
fn shutdown_waits_for_admitted_connections() {
    let config = config();
    let main_loop = main_loop(&config);
    let (session, client) = connection(&main_loop.admission);
    main_loop.admission.stopping.store(true, Ordering::Relaxed);
    main_loop.inbox.send(Event::Shutdown);
    let inbox = main_loop.inbox.clone();
    let late = std::thread::spawn(move || {
        // The shutdown reaches the node before the session does.
        while !inbox.is_empty() {
            std::thread::yield_now();
        }
        inbox.send(session);
        closed(client).join().unwrap()
    });
    run(main_loop);
    assert_eq!(late.join().unwrap(), 1012);
}
