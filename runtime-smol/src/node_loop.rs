//! The main loop. Each iteration handles all available events and then writes once to each connection.

use std::convert::Infallible;
use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Poll, Waker};
use std::time::Instant;

use mles_common::io::clock::Clock;
use mles_connection::batch::Batch;
use mles_sansio::{Event, Output};
use mles_server::{Arrival, Driver, Inbox};

use crate::handover::{Handover, ThreadInput};
use crate::route::Routes;
use crate::tasks::Tasks;
use crate::timers::Alarm;

/// Runs until the node is shut down and the last connection is closed. `handovers` lead to the I/O threads from number
/// 1 on. `open` starts the session of a connection that comes through the inbox.
pub(crate) async fn run_node<A>(
    io: &Tasks,
    handovers: &[Arc<Handover<A>>],
    driver: &mut Driver<'_>,
    inbox: &Inbox,
    open: impl Fn(Arrival),
    clock: &Clock,
    stopping: &AtomicBool,
) {
    let mut alarm = Alarm::default();
    let mut threads = Threads::new(io, handovers);
    let mut own = Batch::default();
    let (mut events, mut messages) = (Vec::new(), Vec::new());
    let mut waker = Waker::noop().clone();
    poll_fn(|cx| {
        if !waker.will_wake(cx.waker()) {
            waker = cx.waker().clone();
            io.set_loop_waker(&waker);
            inbox.set_waker(waker.clone());
        }
        loop {
            if handovers
                .iter()
                .any(|other| other.is_overloaded(cx.waker()))
            {
                return Poll::Pending;
            }
            let begin = clock.now().mono;
            io.connections().take(&mut own);
            let mut any = !own.pings.is_empty();
            any |= threads.handle(driver, clock, &mut own.events);
            io.connections().finish_batch(&mut own);
            for (index, other) in handovers.iter().enumerate() {
                other.take_events(&mut events);
                threads.out[index].1 |= !events.is_empty();
                any |= threads.handle(driver, clock, &mut events);
            }
            inbox.take(&mut messages);
            let has_messages = !messages.is_empty();
            for message in messages.drain(..) {
                let execute = |output| threads.execute(output);
                if let Some(arrival) = driver.handle_message(clock.now(), message, execute) {
                    open(*arrival);
                }
            }
            // Outputs of this iteration must be written before timers that became due in it (J3.5).
            if driver.next_timeout().is_some_and(|at| at < begin) {
                events.push(Event::Timeout);
                any |= threads.handle(driver, clock, &mut events);
            }
            let lingering = io.connections().end_lingering(Instant::now());
            if any || has_messages {
                driver.finish_iteration();
                threads.hand_over();
                io.connections().deliver();
                // Other threads may keep sending, and must not starve the connections.
                if handovers.is_empty() && !has_messages {
                    continue; // Only the delivery can have caused new events.
                }
                io.wake_queued();
                cx.waker().wake_by_ref();
                return Poll::Pending;
            }
            io.wake_queued();
            let idle = || io.connections().is_empty() && handovers.iter().all(|it| it.is_idle());
            if stopping.load(Ordering::Relaxed) && idle() && driver.may_stop() {
                return Poll::Ready(());
            }
            let next = driver.next_timeout().map(|at| clock.at(at));
            let next = [next, lingering].into_iter().flatten().min();
            if !alarm.is_due(next, cx) {
                return Poll::Pending;
            }
        }
    })
    .await;
}

/// All I/O threads.
struct Threads<'a, A> {
    io: &'a Tasks,
    handovers: &'a [Arc<Handover<A>>],
    routes: Routes,
    /// For each other thread: its outputs of this iteration, and whether a batch of its events was handled.
    out: Vec<(Vec<Output>, bool)>,
}

impl<'a, A> Threads<'a, A> {
    fn new(io: &'a Tasks, handovers: &'a [Arc<Handover<A>>]) -> Self {
        Self {
            io,
            handovers,
            routes: Routes::new(handovers.len() + 1),
            out: handovers.iter().map(|_| (Vec::new(), false)).collect(),
        }
    }

    /// Handles a batch of events. Returns false if it is empty.
    fn handle(&mut self, driver: &mut Driver<'_>, clock: &Clock, events: &mut Vec<Event>) -> bool {
        if events.is_empty() {
            return false;
        }
        let now = clock.now();
        for event in events.drain(..) {
            if !self.handovers.is_empty() {
                self.routes.hear(&event);
            }
            driver.handle_event(now, event, |output| self.execute(output));
        }
        true
    }

    /// Executes an output, or queues it for the thread that has its sessions.
    fn execute(&mut self, output: Output) {
        let own = |output| self.io.connections().execute_output(output);
        if self.handovers.is_empty() {
            return own(output);
        }
        self.routes.send(output, |thread, output| match thread {
            0 => own(output),
            _ => self.out[thread - 1].0.push(output),
        });
    }

    /// Passes the outputs of this iteration to the other threads.
    fn hand_over(&mut self) {
        for (other, (outputs, batch_handled)) in self.handovers.iter().zip(&mut self.out) {
            other.put_outputs(outputs, std::mem::take(batch_handled));
        }
    }
}

/// Runs an I/O thread without the node. `spawn_connection` and `evict` handle pending connections.
pub(crate) async fn run_io_thread<A>(
    io: &Tasks,
    node: &Handover<A>,
    mut spawn_connection: impl FnMut(A),
    mut evict: impl FnMut(u64),
) -> Infallible {
    let mut alarm = Alarm::default();
    let mut input = ThreadInput::default();
    let mut batch = Batch::default();
    let mut batch_in_flight = false;
    poll_fn(|cx| {
        io.set_loop_waker(cx.waker());
        loop {
            node.take_input(&mut input, cx.waker());
            input.arrivals.drain(..).for_each(&mut spawn_connection);
            input.evicted.drain(..).for_each(&mut evict);
            let batch_handled = std::mem::take(&mut input.batch_handled);
            let mut any = !input.outputs.is_empty() || batch_handled;
            let mut own = io.connections();
            for output in input.outputs.drain(..) {
                own.execute_output(output);
            }
            if batch_handled {
                own.finish_batch(&mut batch);
                batch_in_flight = false;
            }
            if !batch_in_flight {
                own.take(&mut batch);
                if batch.events.is_empty() {
                    own.finish_batch(&mut batch);
                } else {
                    batch_in_flight = true;
                    node.put_events(&mut batch.events);
                    any = true;
                }
            }
            own.deliver();
            node.put_connections(own.len());
            let lingering = own.end_lingering(Instant::now());
            drop(own);
            io.wake_queued();
            if any {
                // Lets the connections run between two batches.
                cx.waker().wake_by_ref();
                return Poll::Pending;
            }
            if !alarm.is_due(lingering, cx) {
                return Poll::Pending;
            }
        }
    })
    .await
}

#[cfg(test)]
mod tests;
