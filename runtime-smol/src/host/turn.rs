//! The main loop: passes events to the node, and executes its outputs.

use std::convert::Infallible;
use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::task::Poll;

use mles_common::io::clock::Clock;
use mles_sansio::Input;
use mles_server::Node;
use mles_server::history::Recorder;
use mles_server::observe::metrics::Meter;
use mles_server::{Driver, Inbox};
use smol::io::{AsyncRead, AsyncWrite};

use super::{Handover, IoThread};
use crate::node_loop;
pub use mles_server::SideEffect;

#[deprecated(note = "use the new names in host::turn")]
pub use self::{SideEffect as Aside, run_io_thread as relay};

/// Runs until the node is shut down and the last connection is closed. `handovers` lead to the I/O threads from number
/// 1 on. `run_side_effect` executes what does not concern connections.
pub async fn run<S: AsyncRead + AsyncWrite + Unpin, A>(
    io: &IoThread<S>,
    handovers: &[Arc<Handover<A>>],
    node: &mut Node,
    clock: &Clock,
    stopping: &AtomicBool,
    meter: &Meter,
    run_side_effect: &dyn Fn(SideEffect),
) {
    let (mut history, inbox) = (Recorder::default(), Inbox::default());
    let mut driver = Driver::new(node, &mut history, meter, run_side_effect);
    // `Services::start` leaves new rules in the meter, and then reports an event, which wakes this task.
    let reload_keys = poll_fn(|_| {
        if let Some(rules) = meter.keys().and_then(|keys| keys.take_changed()) {
            inbox.send(Input::SetRules(rules));
        }
        Poll::Pending
    });
    let run = node_loop::run_node(&io.0, handovers, &mut driver, &inbox, drop, clock, stopping);
    smol::future::or(reload_keys, run).await;
}

/// Runs an I/O thread without the node. `spawn_connection` and `evict` handle pending connections.
pub async fn run_io_thread<S: AsyncRead + AsyncWrite + Unpin, A>(
    io: &IoThread<S>,
    node: &Handover<A>,
    spawn_connection: impl FnMut(A),
    evict: impl FnMut(u64),
) -> Infallible {
    node_loop::run_io_thread(&io.0, node, spawn_connection, evict).await
}
