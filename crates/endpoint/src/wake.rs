//! Wakers that tell the endpoint which connection is ready.

use std::sync::{Arc, Mutex};
use std::task::{Wake, Waker};

use mles_common::io::thread::lock;
use mles_sansio::ConnId;

/// What a waker belongs to.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Owner {
    /// An accepted connection in its handshakes, with its id from the admission.
    Accepted(u64),
    /// A dial, with its number.
    Dialed(u64),
    /// A client about which the host decides.
    Undecided(ConnId),
    /// A session, with its slot.
    Session(usize),
    /// The calls of the handles.
    Calls,
    /// The host's write of a change of the history.
    Store,
}

/// The connections that were woken since the last iteration.
#[derive(Default)]
pub(crate) struct Ready(Mutex<State>);

#[derive(Default)]
struct State {
    owners: Vec<Owner>,
    /// The endpoint's task, until it has been woken.
    task: Option<Waker>,
}

impl Ready {
    pub(crate) fn waker(self: &Arc<Self>, owner: Owner) -> Waker {
        let ready = self.clone();
        Arc::new(Wakeup { ready, owner }).into()
    }

    /// Moves the woken connections to the empty list `owners`. The next one wakes `task`.
    pub(crate) fn take(&self, owners: &mut Vec<Owner>, task: &Waker) {
        let mut state = lock(&self.0);
        std::mem::swap(&mut state.owners, owners);
        state.task = Some(task.clone());
    }
}

struct Wakeup {
    ready: Arc<Ready>,
    owner: Owner,
}

impl Wake for Wakeup {
    fn wake(self: Arc<Self>) {
        let mut state = lock(&self.ready.0);
        state.owners.push(self.owner);
        let task = state.task.take();
        drop(state);

        if let Some(task) = task {
            task.wake();
        }
    }
}
