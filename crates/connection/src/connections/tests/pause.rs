//! Sessions that the node has paused (V4.7).

use std::io::Write;
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::Arc;
use std::time::Duration;

use mio::{Events, Poll, Token};
use socket2::SockRef;

use super::*;
use crate::socket::TcpSocket;

fn text(conn: ConnId, text: &'static str) -> Event {
    let frame = Frame::text(text);
    Event::Frame { conn, frame }
}

fn lost(conn: ConnId) -> Event {
    let how = Ending::Lost;
    Event::Closed { conn, how }
}

#[test]
fn a_paused_session_receives_but_is_not_read() {
    let mut thread = Thread::new();
    let (conn, mut client) = thread.member();
    let (other, mut other_client) = thread.member();
    thread
        .connections
        .execute_output(Output::History(history::Output::Pause(conn)));
    client.send(&frame(TEXT, b"paused"));
    other_client.send(&frame(TEXT, b"other"));
    assert_eq!(thread.events(), [text(other, "other")]);
    let frames = Frames::One(Frame::text("hi"));
    thread
        .connections
        .execute_output(Output::Send { conn, frames });
    thread.connections.deliver();
    assert_eq!(client.receive(), [TEXT, 2, b'h', b'i']);
    assert!(!thread.connections.has_work());
    thread
        .connections
        .execute_output(Output::History(history::Output::Unpause(conn)));
    assert!(thread.connections.has_work(), "no socket event follows");
    assert_eq!(thread.events(), [text(conn, "paused")]);
}

#[test]
fn a_pause_inside_a_message_keeps_the_message() {
    let mut thread = Thread::new();
    let (conn, mut client) = thread.member();
    let message = frame(TEXT, b"whole");
    client.send(&message[..8]);
    assert_eq!(thread.events(), [Event::Heard { conn }]);
    thread
        .connections
        .execute_output(Output::History(history::Output::Pause(conn)));
    thread
        .connections
        .execute_output(Output::History(history::Output::Pause(conn)));
    client.send(&message[8..]);
    assert_eq!(thread.events(), []);
    thread
        .connections
        .execute_output(Output::History(history::Output::Unpause(conn)));
    assert_eq!(thread.events(), [text(conn, "whole")]);
}

#[test]
fn accepting_the_header_does_not_end_a_pause() {
    let mut thread = Thread::new();
    let (conn, mut client) = thread.open();
    client.send(&[frame(TEXT, HEADER), frame(TEXT, b"early")].concat());
    assert_eq!(thread.iterate().paused, [conn]);
    thread
        .connections
        .execute_output(Output::History(history::Output::Pause(conn)));
    thread
        .connections
        .execute_output(Output::Resume { conn, link: false });
    assert_eq!(thread.events(), []);
    thread
        .connections
        .execute_output(Output::History(history::Output::Unpause(conn)));
    assert_eq!(thread.events(), [text(conn, "early")]);
}

#[test]
fn the_node_can_close_a_paused_session() {
    let mut thread = Thread::new();
    let (conn, mut client) = thread.member();
    thread
        .connections
        .execute_output(Output::History(history::Output::Pause(conn)));
    client.send(&frame(TEXT, b"unread"));
    let why = CloseReason::Restarting;
    thread
        .connections
        .execute_output(Output::Close { conn, why });
    thread.connections.deliver();
    assert_eq!(client.receive()[0], CLOSE);
    client.send(&frame(CLOSE, b""));
    assert_eq!(thread.events(), []);
    assert!(thread.connections.is_empty());
    // A late output does not reach the next session in the same slot.
    let (next, mut client) = thread.member();
    thread
        .connections
        .execute_output(Output::History(history::Output::Pause(conn)));
    client.send(&frame(TEXT, b"next"));
    assert_eq!(thread.events(), [text(next, "next")]);
}

/// A paused session on a TCP socket, which runs only when the system reports an event or the session asks to run.
struct PausedSocket {
    poll: Poll,
    connections: Connections<TcpSocket<()>>,
    conn: ConnId,
}

impl PausedSocket {
    fn with_client() -> (Self, TcpStream) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let stream = Arc::new(listener.accept().unwrap().0);
        let poll = Poll::new().unwrap();
        let socket = TcpSocket::new(stream, poll.registry(), Token(0), ()).unwrap();
        let limits = SessionLimits {
            outbox: 1 << 20,
            max_message: 1 << 20,
            budget: 1 << 20,
        };
        let mut connections = Connections::new(0, limits);
        let opened = Opened::new(Role::Accepted, Source::default(), Vec::new());
        let conn = connections.open(opened, |_| Ok(Transport::accepted(Tls::None, socket)));
        connections.execute_output(Output::Resume { conn, link: false });
        connections.execute_output(Output::History(history::Output::Pause(conn)));
        let mut paused = Self {
            poll,
            connections,
            conn,
        };
        assert!(matches!(paused.events()[..], [Event::Opened { .. }]));
        (paused, client)
    }

    /// Passes on the socket's events until the input has ended or the connection is broken.
    fn wait_for_the_end(&mut self) {
        let mut events = Events::with_capacity(1);
        while !events.iter().any(mio::event::Event::is_read_closed) {
            let patience = Some(Duration::from_secs(60));
            self.poll.poll(&mut events, patience).unwrap();
            let event = events.iter().next().expect("the socket reports the end");
            let update = |socket: &mut TcpSocket<()>| socket.readiness().notify(event);
            self.connections.notify(slot(self.conn), update);
        }
    }

    /// Runs the session until it has no work, which must be soon.
    fn events(&mut self) -> Vec<Event> {
        let (mut events, mut queue) = (Vec::new(), Vec::new());
        for _ in 0..3 {
            self.connections.take_queue(&mut queue);
            for conn in queue.drain(..) {
                self.connections.run(conn);
            }
            let mut batch = Batch::default();
            self.connections.take(&mut batch);
            events.append(&mut batch.events);
        }
        assert!(!self.connections.has_work(), "the session keeps running");
        events
    }
}

#[test]
fn unread_messages_survive_the_end_of_the_input() {
    let (mut paused, mut client) = PausedSocket::with_client();
    let conn = paused.conn;
    let messages = [frame(TEXT, b"1"), frame(TEXT, b"2")].concat();
    client.write_all(&messages).unwrap();
    client.shutdown(Shutdown::Write).unwrap();
    paused.wait_for_the_end();
    assert_eq!(paused.events(), []);
    paused
        .connections
        .execute_output(Output::History(history::Output::Unpause(conn)));
    let expected = [text(conn, "1"), text(conn, "2"), lost(conn)];
    assert_eq!(paused.events(), expected);
}

#[test]
fn a_reset_ends_a_paused_session() {
    let (mut paused, client) = PausedSocket::with_client();
    let no_linger = Some(Duration::ZERO);
    SockRef::from(&client).set_linger(no_linger).unwrap();
    drop(client);
    paused.wait_for_the_end();
    assert_eq!(paused.events(), [lost(paused.conn)]);
    assert!(paused.connections.is_empty());
}
