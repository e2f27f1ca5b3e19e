//! The updates between the thread of a feed and its user.

use std::collections::VecDeque;
use std::net::Shutdown;
use std::os::unix::net::UnixStream;
use std::sync::{Arc, Condvar, Mutex};
use std::task::{Context, Poll, Waker};

use mles_common::io::thread::lock;

use super::{Cursor, Update};
use crate::Error;
use crate::mailbox::EVENTS;

/// The thread stops reading while the waiting messages have this many bytes.
const BYTES_MAX: usize = 16 << 20;

pub(super) struct Queue {
    state: Mutex<State>,
    has_room: Condvar,
    /// Its other end becomes readable when the user has dropped the feed.
    wake: UnixStream,
}

#[derive(Default)]
struct State {
    /// Each with the cursor after it.
    updates: VecDeque<(Update, Option<Cursor>)>,
    bytes: usize,
    taken: Option<Cursor>,
    end: Option<Error>,
    is_abandoned: bool,
    wakers: Vec<Waker>,
}

impl Queue {
    pub(super) fn new(cursor: Option<Cursor>) -> Result<(Arc<Self>, UnixStream), Error> {
        let system = |error| Error::System(format!("the system has no file descriptor: {error}"));
        let (wake, woken) = UnixStream::pair().map_err(system)?;
        let state = Mutex::new(State {
            taken: cursor,
            ..State::default()
        });
        let has_room = Condvar::new();
        Ok((
            Arc::new(Self {
                state,
                has_room,
                wake,
            }),
            woken,
        ))
    }

    /// Waits while the queue is full. A server closes such a feed after a while, and the feed then resumes.
    pub(super) fn push(&self, update: Update, cursor: Option<Cursor>) {
        let is_full = |it: &mut State| {
            !it.is_abandoned && (it.updates.len() >= EVENTS || it.bytes >= BYTES_MAX)
        };
        let state = self.has_room.wait_while(lock(&self.state), is_full);
        let mut state = state.unwrap_or_else(std::sync::PoisonError::into_inner);
        state.bytes += size(&update);
        state.updates.push_back((update, cursor));
        state.wakers.drain(..).for_each(Waker::wake);
    }

    /// The first error stays.
    pub(super) fn end(&self, error: Error) {
        let mut state = lock(&self.state);
        state.end.get_or_insert(error);
        state.wakers.drain(..).for_each(Waker::wake);
    }

    pub(super) fn poll_next(&self, cx: &Context<'_>) -> Poll<Result<Update, Error>> {
        let mut state = lock(&self.state);
        if let Some((update, cursor)) = state.updates.pop_front() {
            (state.taken, state.bytes) = (cursor, state.bytes - size(&update));
            self.has_room.notify_one();
            return Poll::Ready(Ok(update));
        }
        if !state.wakers.iter().any(|it| it.will_wake(cx.waker())) {
            state.wakers.push(cx.waker().clone());
        }
        state
            .end
            .clone()
            .map_or(Poll::Pending, |end| Poll::Ready(Err(end)))
    }

    pub(super) fn cursor(&self) -> Option<Cursor> {
        lock(&self.state).taken
    }

    pub(super) fn abandon(&self) {
        lock(&self.state).is_abandoned = true;
        self.has_room.notify_one();
        // It fails only if the thread has ended.
        let _ = self.wake.shutdown(Shutdown::Write);
    }

    pub(super) fn is_abandoned(&self) -> bool {
        lock(&self.state).is_abandoned
    }
}

fn size(update: &Update) -> usize {
    match update {
        Update::Message { message, .. } => message.frame.payload.len(),
        Update::Deleted { .. } | Update::Status(_) => 0,
    }
}
