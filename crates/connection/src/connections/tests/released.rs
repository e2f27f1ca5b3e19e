//! The older forms of `execute_output`.

use mles_sansio::Action;
use mles_sansio::access::Denial;
use mles_sansio::internal::refusal_without_rules;

use super::*;
use crate::instruction::Instruction;

/// A4.4
#[test]
fn a_close_takes_only_its_text_from_the_decision_before_it() {
    let mut thread = Thread::new();
    let (conn, mut client) = thread.member();
    let decision = refusal_without_rules(conn, Denial::Expired);
    let why = Closing::Restarting;
    thread.connections.apply(Command::Decision(decision));
    thread.connections.apply(Action::Close { conn, why });
    assert!(thread.connections.session(conn).unwrap().is_shutting_down);
    thread.connections.deliver();
    let close = client.receive();
    assert_eq!(close[2..4], why.code().to_be_bytes());
    assert_eq!(&close[4..], Denial::Expired.reason().as_bytes());
}

#[test]
fn instructions_pause_a_session_that_still_receives() {
    let mut thread = Thread::new();
    let (conn, mut client) = thread.member();
    let frames = Frames::One(Frame::text("x"));
    thread.connections.apply(Instruction::Pause(conn));
    thread.connections.apply(Action::Send { conn, frames });
    thread.connections.deliver();
    assert_eq!(client.receive(), [TEXT, 1, b'x']);
    client.send(&frame(TEXT, b"1"));
    assert_eq!(thread.events(), []);
    thread.connections.apply(Instruction::Unpause(conn));
    assert!(thread.events().iter().any(is_frame));
}
