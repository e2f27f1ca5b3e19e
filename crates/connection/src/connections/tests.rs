//! What sessions report, and how they end.

use mles_sansio::{CloseReason, Frame, Frames};

use super::*;
use crate::batch::SHARE;
use crate::testing::{BINARY, CLOSE, Client, HEADER, TEXT, Wire, frame, server_tls};
use crate::tls::ServerTls;
use crate::transport::Tls;

mod pace;
mod pause;

/// The sessions of a thread. All their sockets are always ready.
struct Thread {
    connections: Connections<Wire>,
    conns: Vec<ConnId>,
}

impl Thread {
    fn new() -> Self {
        let limits = SessionLimits {
            outbox: 1 << 20,
            max_message: 16 << 20,
            budget: 64 << 20,
        };
        Self {
            connections: Connections::new(0, limits),
            conns: Vec::new(),
        }
    }

    /// A connection with an open WebSocket, and its client.
    fn open(&mut self) -> (ConnId, Client) {
        let mut wire = Wire::new();
        let mut tls = ServerTls::new(server_tls()).unwrap();
        let mut client = Client::new(&wire);
        client.send(&[]);
        while tls.handshake(&mut wire).is_err() {
            client.receive();
        }
        let transport = Transport::accepted(Tls::Accepted(tls), wire);
        let opened = Opened {
            reader: None,
            role: Role::Accepted,
            source: Source::default(),
            rest: Vec::new(),
        };
        let conn = self.connections.open(opened, |_| Ok(transport));
        self.conns.push(conn);
        (conn, client)
    }

    /// A session with an accepted header.
    fn member(&mut self) -> (ConnId, Client) {
        let (conn, mut client) = self.open();
        client.send(&frame(TEXT, HEADER));
        while !self.iterate().events.iter().any(is_frame) {}
        self.connections
            .execute_output(Output::Resume { conn, link: false });
        (conn, client)
    }

    /// The events of one iteration.
    fn iterate(&mut self) -> Batch {
        let (mut batch, mut queue) = (Batch::default(), Vec::new());
        self.conns
            .retain(|conn| self.connections.session(*conn).is_some());
        for conn in &self.conns {
            self.connections.notify(slot(*conn), |_| {});
        }
        self.connections.take_queue(&mut queue);
        for conn in queue {
            self.connections.run(conn);
        }
        self.connections.take(&mut batch);
        batch
    }

    /// The events until nothing happens.
    fn events(&mut self) -> Vec<Event> {
        let mut events = Vec::new();
        loop {
            let mut batch = self.iterate();
            let is_over = batch.events.is_empty() && !self.connections.has_work();
            events.append(&mut batch.events);
            if is_over {
                return events;
            }
        }
    }
}

fn is_frame(event: &Event) -> bool {
    matches!(event, Event::Frame { .. })
}

#[test]
fn reads_stay_in_order_across_a_resume() {
    let mut thread = Thread::new();
    let (conn, mut client) = thread.open();
    client.send(&[frame(TEXT, HEADER), frame(TEXT, b"1")].concat());
    let mut batch = thread.iterate();
    assert_eq!(batch.paused, [conn]);
    // The session has to wait, and more bytes arrive.
    thread.connections.finish_batch(&mut batch);
    let more = [frame(TEXT, b"2"), frame(TEXT, b"3")].concat();
    client.send(&more[..9]);
    assert_eq!(thread.events(), []);
    thread
        .connections
        .execute_output(Output::Resume { conn, link: false });
    client.send(&more[9..]);
    client.send(&frame(CLOSE, b""));
    let mut expected = Vec::from(["1", "2", "3"].map(|text| Event::Frame {
        conn,
        frame: Frame::text(text),
    }));
    let how = Ending::CloseFrame(1005);
    expected.push(Event::Closed { conn, how });
    assert_eq!(thread.events(), expected);
}

#[test]
fn says_goodbye_to_a_client_that_has_ended_its_half() {
    let mut thread = Thread::new();
    let (conn, mut client) = thread.member();
    client.send(&frame(CLOSE, b""));
    client.wire.pipes().client_has_ended = true;
    let how = Ending::CloseFrame(1005);
    assert_eq!(thread.iterate().events, [Event::Closed { conn, how }]);
    let why = CloseReason::Answer;
    thread
        .connections
        .execute_output(Output::Close { conn, why });
    thread.connections.deliver();
    assert_eq!(thread.events(), []);
    assert!(thread.connections.is_empty());
    let code = 1000_u16.to_be_bytes();
    assert_eq!(client.receive(), [CLOSE, 2, code[0], code[1]]);
    assert!(client.has_ended() && client.wire.pipes().server_has_ended);
}

#[test]
fn sends_a_tls_alert_on_bad_records() {
    let mut thread = Thread::new();
    let (conn, mut client) = thread.member();
    client.receive();
    let garbage = [&[23, 3, 3, 0, 32][..], &[0; 32]].concat();
    client.wire.pipes().to_server.extend(garbage);
    let how = Ending::Lost;
    assert_eq!(thread.events(), [Event::Closed { conn, how }]);
    let error = client.error();
    assert!(error.contains("BadRecordMac"), "{error}");
}

/// Whoever sends much delays the others by no more than its share.
#[test]
fn each_session_has_a_share() {
    const MESSAGES: usize = 8;
    let mut thread = Thread::new();
    let (_, mut client) = thread.member();
    client.send(&frame(BINARY, &vec![7; SHARE]).repeat(MESSAGES));
    let mut read = 0;
    while read < MESSAGES {
        let count = thread
            .iterate()
            .events
            .iter()
            .filter(|it| is_frame(it))
            .count();
        assert!(count <= 2, "{count} at once");
        read += count;
    }
}

/// Many that send more than an iteration takes do not keep another from being heard.
#[test]
fn everybody_has_a_turn() {
    let mut thread = Thread::new();
    let members = 0..READ_BUDGET / SHARE + 2;
    let mut busy: Vec<_> = members.map(|_| thread.member().1).collect();
    let (quiet, mut client) = thread.member();
    thread.events();
    client.send(&frame(TEXT, b"quiet"));
    let is_heard = |event: &Event| matches!(event, Event::Frame { conn, .. } if *conn == quiet);
    assert!((0..3).any(|_| {
        for client in &mut busy {
            client.send(&frame(TEXT, b"").repeat(SHARE / EVENT_COST));
        }
        thread.iterate().events.iter().any(is_heard)
    }));
}

/// M4.6: four of five messages have room.
#[test]
fn evicts_an_incomplete_message() {
    const LENGTH: usize = 4096;
    let mut thread = Thread::new();
    thread
        .connections
        .share_budget(IncomingBudget::new(4 * LENGTH));
    let mut members: Vec<_> = (0..5).map(|_| thread.member()).collect();
    let message = frame(BINARY, &[7; LENGTH]);
    let (most, last) = message.split_at(message.len() - 1);
    for (_, client) in &mut members {
        client.send(most);
    }
    let mut events = thread.events();
    events.retain(|event| matches!(event, Event::Faulted { .. }));
    let [Event::Faulted { conn, fault }] = events[..] else {
        panic!("{events:?}")
    };
    assert_eq!(fault, mles_sansio::Fault::NoRoom);
    // The others can end theirs.
    members.retain(|(member, _)| *member != conn);
    for (conn, client) in &mut members {
        client.send(last);
        let events = thread.events();
        assert!(matches!(&events[..], [Event::Frame { conn: sender, .. }] if sender == conn));
    }
}

/// M4.6
#[test]
fn a_large_message_waits_for_room_with_signs_of_life() {
    const LENGTH: usize = 1 << 20;
    let mut thread = Thread::new();
    let budget = IncomingBudget::new(LENGTH);
    thread.connections.share_budget(budget.clone());
    let other_message = budget.for_session(ConnId(u64::MAX));
    other_message.hold(LENGTH);
    let (conn, mut client) = thread.member();
    client.send(&frame(BINARY, &vec![7; LENGTH]));
    assert!(
        thread
            .events()
            .iter()
            .all(|event| *event == Event::Heard { conn })
    );
    thread.member().1.send(&frame(TEXT, b"small"));
    assert!(thread.events().iter().any(is_frame));
    while thread.events() != [Event::Heard { conn }] {
        let now = Instant::now();
        std::thread::sleep(thread.connections.end_lingering(now).unwrap() - now);
    }
    thread.connections.deliver();
    assert_eq!(client.receive(), b"\x89\x04wait", "a ping");
    drop(other_message);
    assert!(thread.events().iter().any(is_frame));
    assert_eq!(thread.connections.end_lingering(Instant::now()), None);
}

#[test]
fn a_full_socket_continues_when_it_has_room() {
    const LENGTH: usize = 1 << 20;
    let mut thread = Thread::new();
    let (conn, mut client) = thread.member();
    client.wire.pipes().room = 100_000;
    let frames = Frames::One(Frame::binary(vec![7; LENGTH]));
    thread
        .connections
        .execute_output(Output::Send { conn, frames });
    thread.connections.deliver();
    let mut received = Vec::new();
    while received.len() < 10 + LENGTH {
        assert!(client.wire.pipes().to_client.len() <= 100_000);
        let part = client.receive();
        assert!(!part.is_empty(), "it goes on");
        received.extend(part);
        assert_eq!(thread.events(), []);
    }
    assert!(received[10..].iter().all(|byte| *byte == 7));
    assert_eq!(thread.connections.tls_batch.waiting, 0);
}

/// A buffer keeps its size until its last byte has left.
#[test]
fn counts_the_memory_of_slow_readers() {
    let mut thread = Thread::new();
    let (conn, mut client) = thread.member();
    client.receive();
    client.wire.pipes().room = 100_000;
    let frames = Frames::One(Frame::binary(vec![7; 400_000]));
    thread
        .connections
        .execute_output(Output::Send { conn, frames });
    thread.connections.deliver();
    let waiting = thread.connections.tls_batch.waiting;
    assert!(waiting > 300_000, "{waiting}");
    assert!(client.receive().len() > 50_000);
    assert_eq!(thread.events(), []);
    assert_eq!(client.wire.pipes().to_client.len(), 100_000);
    assert_eq!(thread.connections.tls_batch.waiting, waiting);
}

#[test]
fn slots_are_reused_but_not_ids() {
    let mut thread = Thread::new();
    let (first, client) = thread.member();
    let (second, _other) = thread.member();
    assert_eq!([slot(first), slot(second)], [0, 1]);
    client.wire.pipes().client_has_ended = true;
    let how = Ending::Lost;
    assert_eq!(thread.events(), [Event::Closed { conn: first, how }]);
    let (third, _client) = thread.member();
    assert_eq!(slot(third), 0);
    assert_ne!(third, first);
}

/// K1.3
#[test]
fn reading_the_frame_before_a_ping_is_a_sign_of_life() {
    let mut thread = Thread::new();
    let (conn, mut client) = thread.member();
    client.wire.pipes().room = 512 << 10;
    let frames = Frames::One(Frame::binary(vec![0; 4 << 20]));
    thread
        .connections
        .execute_output(Output::Send { conn, frames });
    thread.connections.deliver();
    client.receive();
    assert_eq!(thread.events(), [], "no ping waits");
    thread.connections.execute_output(Output::Ping { conn });
    thread.connections.deliver();
    assert_eq!(thread.events(), [], "the client does not read");
    client.receive();
    assert_eq!(thread.events(), [Event::Heard { conn }]);
}
