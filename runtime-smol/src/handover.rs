//! Queues between the node's thread and another I/O thread: events in one direction, outputs in the other. Both travel
//! in batches, so a broadcast is passed once to each thread, however many members it has there.
//!
//! Only one batch of events is in flight. Until it is answered, the thread collects events, and finally stops reading.
//! The node takes no events while a thread has too many unprocessed outputs. So both queues are bounded, and there is
//! no deadlock, because both sides always process their input.

use std::sync::Mutex;
use std::task::Waker;

use mles_common::io::thread::lock;
use mles_connection::batch::{EVENT_COST, READ_BUDGET};
use mles_sansio::{Event, Output};

/// The queues between two threads. `A` is a new connection.
pub(crate) struct Handover<A>(Mutex<Shared<A>>);

struct Shared<A> {
    /// The batch for the node.
    events: Vec<Event>,
    input: ThreadInput<A>,
    /// The cost of the queued outputs.
    cost: usize,
    /// Number of connections of the thread, as last reported.
    connections: usize,
    node: Waker,
    thread: Waker,
}

/// Input of the thread.
pub(crate) struct ThreadInput<A> {
    pub(crate) outputs: Vec<Output>,
    /// The last batch of events is handled, and all its outputs are queued.
    pub(crate) batch_handled: bool,
    /// New connections.
    pub(crate) arrivals: Vec<A>,
    /// Pending connections to drop.
    pub(crate) evicted: Vec<u64>,
}

impl<A> Default for ThreadInput<A> {
    fn default() -> Self {
        Self {
            outputs: Vec::new(),
            batch_handled: false,
            arrivals: Vec::new(),
            evicted: Vec::new(),
        }
    }
}

impl<A> Default for Handover<A> {
    fn default() -> Self {
        Self(Mutex::new(Shared {
            events: Vec::new(),
            input: ThreadInput::default(),
            cost: 0,
            connections: 0,
            node: Waker::noop().clone(),
            thread: Waker::noop().clone(),
        }))
    }
}

/// Methods for the thread.
impl<A> Handover<A> {
    /// Swaps the queued input with `input`, which must be empty. The waker is called for more.
    pub(crate) fn take_input(&self, input: &mut ThreadInput<A>, waker: &Waker) {
        let mut shared = lock(&self.0);
        shared.thread.clone_from(waker);
        if std::mem::take(&mut shared.cost) > READ_BUDGET {
            shared.node.wake_by_ref(); // The node waits for this.
        }
        std::mem::swap(input, &mut shared.input);
    }

    /// Passes a batch of events to the node, in exchange for an empty buffer. The last batch must be answered.
    pub(crate) fn put_events(&self, events: &mut Vec<Event>) {
        let mut shared = lock(&self.0);
        debug_assert!(shared.events.is_empty(), "one batch at a time");
        std::mem::swap(events, &mut shared.events);
        shared.node.wake_by_ref();
    }

    /// Reports the number of connections.
    pub(crate) fn put_connections(&self, connections: usize) {
        let mut shared = lock(&self.0);
        if connections == 0 && shared.connections > 0 {
            shared.node.wake_by_ref(); // The node may wait for the last one during shutdown.
        }
        shared.connections = connections;
    }
}

/// Methods for the node.
impl<A> Handover<A> {
    /// Whether the thread has too many unprocessed outputs. The waker is called when that changes.
    pub(crate) fn is_overloaded(&self, waker: &Waker) -> bool {
        let mut shared = lock(&self.0);
        shared.node.clone_from(waker);
        shared.cost > READ_BUDGET
    }

    /// Takes the waiting batch, in exchange for an empty buffer.
    pub(crate) fn take_events(&self, events: &mut Vec<Event>) {
        std::mem::swap(events, &mut lock(&self.0).events);
    }

    /// Queues outputs. `batch_handled` completes the thread's batch of events.
    pub(crate) fn put_outputs(&self, outputs: &mut Vec<Output>, batch_handled: bool) {
        if outputs.is_empty() && !batch_handled {
            return;
        }
        let cost: usize = outputs.iter().map(cost).sum();
        let mut shared = lock(&self.0);
        shared.cost += cost;
        if shared.input.outputs.is_empty() {
            std::mem::swap(outputs, &mut shared.input.outputs);
        } else {
            shared.input.outputs.append(outputs);
        }
        shared.input.batch_handled |= batch_handled;
        shared.thread.wake_by_ref();
    }

    /// Passes a new connection to the thread.
    pub(crate) fn put_arrival(&self, arrival: A) {
        let mut shared = lock(&self.0);
        shared.input.arrivals.push(arrival);
        shared.thread.wake_by_ref();
    }

    /// Whether the thread has no connections and nothing is queued.
    pub(crate) fn is_idle(&self) -> bool {
        let shared = lock(&self.0);
        shared.connections == 0 && shared.input.arrivals.is_empty() && shared.events.is_empty()
    }
}

/// The cost of an output in bytes. Replays are references to the history.
fn cost(output: &Output) -> usize {
    let (Output::Send { frames, .. } | Output::Broadcast { frames, .. }) = output else {
        return EVENT_COST;
    };
    let bytes: usize = frames.iter().map(|frame| frame.payload.len()).sum();
    EVENT_COST + bytes
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::task::Wake;

    use mles_sansio::{ConnId, Frame, Frames, GroupId};

    use super::*;

    #[derive(Default)]
    struct Count(AtomicUsize);

    impl Wake for Count {
        fn wake(self: Arc<Self>) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }

    impl Count {
        fn waker(self: &Arc<Self>) -> Waker {
            self.clone().into()
        }

        fn take(&self) -> usize {
            self.0.swap(0, Ordering::Relaxed)
        }
    }

    fn broadcast(length: usize) -> Vec<Output> {
        vec![Output::Broadcast {
            group: GroupId(1),
            except: None,
            frames: Frames::One(Frame::binary(vec![0; length])),
        }]
    }

    #[test]
    fn the_node_waits_for_an_overloaded_thread() {
        let handover = Handover::<()>::default();
        let (node, thread) = (Arc::new(Count::default()), Arc::new(Count::default()));
        assert!(!handover.is_overloaded(&node.waker()));
        let mut input = ThreadInput::default();
        handover.take_input(&mut input, &thread.waker());
        handover.put_outputs(&mut broadcast(READ_BUDGET), false);
        assert_eq!(thread.take(), 1);
        assert!(handover.is_overloaded(&node.waker()));
        // Outputs of a batch in progress are still accepted.
        handover.put_outputs(&mut broadcast(1), true);
        handover.take_input(&mut input, &thread.waker());
        assert_eq!((input.outputs.len(), input.batch_handled), (2, true));
        assert_eq!(node.take(), 1, "it is told that the thread has caught up");
        assert!(!handover.is_overloaded(&node.waker()));
        let mut input = ThreadInput::default();
        handover.take_input(&mut input, &thread.waker());
        assert!(input.outputs.is_empty() && !input.batch_handled);
        assert_eq!(node.take(), 0);
    }

    #[test]
    fn batches_and_the_last_connection_wake_the_node() {
        let handover = Handover::<()>::default();
        let node = Arc::new(Count::default());
        assert!(!handover.is_overloaded(&node.waker()));
        handover.put_connections(2);
        assert_eq!(node.take(), 0);
        assert!(!handover.is_idle());
        let mut events = vec![Event::Heard { conn: ConnId(1) }];
        handover.put_events(&mut events);
        assert!(events.is_empty());
        assert_eq!(node.take(), 1);
        handover.put_connections(0);
        assert_eq!(node.take(), 1);
        assert!(!handover.is_idle(), "the node has not had its events");
        handover.take_events(&mut events);
        assert_eq!(events.len(), 1);
        assert!(handover.is_idle());
        handover.put_arrival(());
        assert!(!handover.is_idle(), "one is on its way");
    }
}
