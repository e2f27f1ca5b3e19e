//! The main loop with another I/O thread.

use std::time::Duration;

use mles_connection::groups::conn_id;
use mles_sansio::{Role, Seed, Source, history};
use mles_server::Node;
use mles_server::SideEffect;
use mles_server::history::Recorder;
use mles_server::settings::Settings;

use super::*;

/// A thread that reports something in each iteration does not keep the node from closing a silent client (H3.1).
#[test]
fn constant_events_do_not_stop_the_clock() {
    let args = ["mles", "--port", "0"].map(Into::into).into_iter();
    let config = Settings::load(args, &|_| None).unwrap();
    let io = Tasks::new(0, &config);
    let settings = mles_sansio::Config {
        header_timeout: Duration::from_millis(1),
        ..Default::default()
    };
    let mut node = Node::new(settings, &Seed([0; 32]));
    let (mut history, ignore) = (Recorder::default(), |_: SideEffect| {});
    let mut driver = Driver::new(&mut node, &mut history, &ignore);
    let handovers = [Arc::new(Handover::<()>::default())];
    let (clock, stopping) = (Clock::new(), AtomicBool::new(false));
    let conn = conn_id(1, 1, 0);
    let (role, source) = (Role::Accepted, Source::default());
    let mut events = vec![Event::Opened { conn, role, source }];
    let mut input = ThreadInput::default();
    let is_closed = |output: &Output| matches!(output, Output::Close { .. });
    let other = poll_fn(|cx| {
        handovers[0].put_events(&mut events);
        events.clear();
        events.push(Event::Heard { conn });
        handovers[0].take_input(&mut input, cx.waker());
        match input.outputs.drain(..).any(|output| is_closed(&output)) {
            true => Poll::Ready(()),
            false => {
                cx.waker().wake_by_ref();
                Poll::Pending
            }
        }
    });
    let inbox = Inbox::default();
    let run = run_node(
        &io,
        &handovers,
        &mut driver,
        &inbox,
        drop,
        &clock,
        &stopping,
    );
    smol::block_on(smol::future::or(run, other));
}

/// V4.7
#[test]
fn a_pause_goes_to_the_thread_of_its_session() {
    let args = ["mles", "--port", "0"].map(Into::into).into_iter();
    let config = Settings::load(args, &|_| None).unwrap();
    let io = Tasks::new(0, &config);
    let handovers = [(); 2].map(|()| Arc::new(Handover::<()>::default()));
    let mut threads = Threads::new(&io, &handovers);
    let [own, first, second] = [0, 1, 2].map(|thread| conn_id(1, thread, 0));
    threads.execute(Output::History(history::Output::Pause(own)));
    threads.execute(Output::History(history::Output::Pause(second)));
    threads.execute(Output::History(history::Output::Unpause(first)));
    assert_eq!(
        threads.out[0].0,
        [Output::History(history::Output::Unpause(first))]
    );
    assert_eq!(
        threads.out[1].0,
        [Output::History(history::Output::Pause(second))]
    );
}
