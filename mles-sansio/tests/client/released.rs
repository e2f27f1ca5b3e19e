//! The older forms of `step`, with which the runtime has to ask for pings.

use mles_sansio::Frame;
use mles_sansio::client::{ClientAction, ClientEvent};

use super::harness::{Run, config};

fn handle(run: &mut Run, event: ClientEvent) -> Vec<ClientAction> {
    run.client.handle(run.now, event).collect()
}

/// A client that wants a ping, because a quarter of its queue is unconfirmed.
fn wanting_a_ping() -> Run {
    let mut run = Run::new(config());
    run.client.watch_connections();
    run.client.server_marks(true);
    run.opened();
    run.replay_and_mark("");
    let conn = run.conn;
    for _ in 0..=config().queue_messages / 4 {
        let frame = Frame::text("x");
        handle(&mut run, ClientEvent::Send { frame });
        handle(&mut run, ClientEvent::Written { conn });
    }
    run
}

#[test]
fn a_ping_is_taken_once_and_its_pong_confirms_messages() {
    let mut run = wanting_a_ping();
    assert_eq!(run.client.take_ping(run.now), Some(run.conn));
    assert_eq!(run.client.take_ping(run.now), None);
    run.client.ponged(run.now, run.conn).for_each(drop);
    assert_eq!(run.client.unconfirmed(), 0);
}

/// RFC 6455, section 5.5.1: nothing follows the close frame.
#[test]
fn no_ping_follows_a_close_frame() {
    let mut run = wanting_a_ping();
    let close = ClientAction::Close { conn: run.conn };
    assert_eq!(handle(&mut run, ClientEvent::Finish), [close]);
    assert_eq!(run.client.take_ping(run.now), None);
}

#[test]
fn each_setter_has_the_effect_of_its_input() {
    let mut run = Run::new(config());
    run.client.resend_after_crash();
    run.client.server_marks(true);
    run.client.server_has_entries(true);
    run.opened();
    assert!(run.client.options().resend_after_crash);
    assert!(run.header["entries"].is_string());
}
