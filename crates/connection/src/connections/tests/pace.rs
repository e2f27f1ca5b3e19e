//! Sessions with a send rate (A8.2).

use mles_sansio::control::Pace;

use super::*;

const PING: u8 = 0x89;

fn text(conn: ConnId, text: &'static str) -> Event {
    let frame = Frame::text(text);
    Event::Frame { conn, frame }
}

#[test]
fn each_permission_lets_one_message_through_and_pings_stay_in_order() {
    let mut thread = Thread::new();
    let (conn, mut client) = thread.member();
    thread
        .connections
        .execute_output(Output::Control(control::Output::Pace(
            conn,
            Pace::OneMessage,
        )));
    let frames = [
        (TEXT, b"a"),
        (TEXT, b"b"),
        (PING, b"p"),
        (TEXT, b"c"),
        (TEXT, b"d"),
    ];
    client.send(
        &frames
            .map(|(first, payload)| frame(first, payload))
            .concat(),
    );
    let batch = thread.iterate();
    assert_eq!(
        (batch.events, batch.pings.len()),
        (vec![text(conn, "a")], 0)
    );
    assert_eq!(thread.events(), []);
    assert!(!thread.connections.has_work());

    thread
        .connections
        .execute_output(Output::Control(control::Output::Pace(
            conn,
            Pace::OneMessage,
        )));
    assert!(thread.connections.has_work(), "no socket event follows");
    let batch = thread.iterate();
    assert_eq!(
        (batch.events, batch.pings.len()),
        (vec![text(conn, "b")], 1)
    );

    thread
        .connections
        .execute_output(Output::Control(control::Output::Pace(conn, Pace::Free)));
    assert_eq!(thread.events(), [text(conn, "c"), text(conn, "d")]);
}

#[test]
fn a_held_session_without_a_message_can_close() {
    let mut thread = Thread::new();
    let (conn, mut client) = thread.member();
    thread
        .connections
        .execute_output(Output::Control(control::Output::Pace(conn, Pace::Hold)));
    client.send(&frame(CLOSE, &1000_u16.to_be_bytes()));
    let how = Ending::CloseFrame(1000);
    assert_eq!(thread.events(), [Event::Closed { conn, how }]);
}

#[test]
fn a_hold_does_not_split_a_fragmented_message() {
    let mut thread = Thread::new();
    let (conn, mut client) = thread.member();
    client.send(&frame(0x01, b"wh"));
    thread.events();
    thread
        .connections
        .execute_output(Output::Control(control::Output::Pace(conn, Pace::Hold)));
    client.send(&[frame(0x80, b"ole"), frame(TEXT, b"next")].concat());
    assert_eq!(thread.events(), [text(conn, "whole")]);
}
