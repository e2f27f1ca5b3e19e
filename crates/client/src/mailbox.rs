//! The queues between the user and the thread of a client.

use std::collections::VecDeque;
use std::io::Write;
use std::os::unix::net::UnixStream;
use std::sync::{Mutex, MutexGuard};
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};

use mles_common::io::thread::lock;
use mles_sansio::Frame;
use mles_sansio::client::{ClientInput, End};

use crate::inbox::{Inbox, Report};
use crate::{Cause, Error, Event, Position, Update};

/// Size of the queue from the user to the client.
pub const REQUESTS: usize = 256;

/// Size of the queue from the client to its user. When it is full, the client stops reading.
pub(crate) const EVENTS: usize = 256;

/// A single lock. It is only held to move values.
pub(crate) struct Mailbox {
    inner: Mutex<Inner>,
    /// Wakes the thread.
    wake_writer: UnixStream,
    /// Disconnected after the last thread has ended.
    #[cfg(test)]
    pub(crate) life: Mutex<Option<std::sync::mpsc::Sender<()>>>,
}

/// What the thread may do until it comes again.
pub(crate) struct Turn {
    /// How many events the user has room for.
    pub(crate) room: usize,
    /// The user has no room, but only until then.
    pub(crate) until: Option<Instant>,
}

#[derive(Default)]
struct Inner {
    /// Messages to send, and possibly [`ClientInput::Finish`].
    requests: VecDeque<ClientInput>,
    /// No more messages are accepted.
    finished: bool,
    events: Inbox,
    /// Since when the user has taken no event, although `events` is full.
    full_since: Option<Instant>,
    /// The server has let the client in.
    joined: bool,
    /// The user waits for the end, and not for events.
    closing: bool,
    /// How the client has ended.
    outcome: Option<Result<(), Error>>,
    /// The user has dropped the client.
    given_up: bool,
    /// The thread has ended.
    over: bool,
    /// The thread may wait. Otherwise it comes by itself, which saves a system call.
    thread_waits: bool,
    /// Tasks that wait for an event or for room.
    user_tasks: Vec<Waker>,
    sender_tasks: Vec<Waker>,
}

impl Mailbox {
    pub(crate) fn new(wake_writer: UnixStream, events: Inbox) -> Self {
        Self {
            inner: Mutex::new(Inner {
                events,
                ..Inner::default()
            }),
            wake_writer,
            #[cfg(test)]
            life: Mutex::default(),
        }
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        lock(&self.inner)
    }

    /// Wakes the thread.
    pub(crate) fn wake_up(&self) {
        // If there is no room, it has been woken already.
        let _ = (&self.wake_writer).write(&[0]);
    }

    fn wake_thread(&self, inner: &mut Inner) {
        if std::mem::take(&mut inner.thread_waits) {
            self.wake_up();
        }
    }

    /// Queues a message. Takes the frame when there is room.
    pub(crate) fn poll_send(
        &self,
        frame: &mut Option<Frame>,
        cx: &Context<'_>,
    ) -> Poll<Result<(), Error>> {
        let mut inner = self.lock();
        if inner.finished || inner.over {
            let reason = inner.outcome.clone().and_then(Result::err);
            // That error would tell the caller that this message was delivered.
            let reason = reason.filter(|error| !matches!(error, Error::NotStored { .. }));
            return Poll::Ready(Err(reason.unwrap_or(Error::Ended)));
        }
        if inner.requests.len() >= REQUESTS {
            wait_as_task(&mut inner.sender_tasks, cx);
            return Poll::Pending;
        }
        let request = frame.take().map(|frame| ClientInput::Send { frame });
        inner.requests.extend(request);
        self.wake_thread(&mut inner);
        Poll::Ready(Ok(()))
    }

    /// No more messages follow.
    pub(crate) fn finish(&self) {
        let mut inner = self.lock();
        if !std::mem::replace(&mut inner.finished, true) {
            inner.requests.push_back(ClientInput::Finish);
        }
        wake(&mut inner.sender_tasks);
        self.wake_thread(&mut inner);
    }

    /// Waits until the server has let the client in. Unless it `retries`, the loss of a connection is an error.
    pub(crate) fn poll_joined(&self, retries: bool, cx: &Context<'_>) -> Poll<Result<(), Error>> {
        let mut inner = self.lock();
        let lost = inner.events.events().find_map(|event| {
            let Event::Waiting { why } = event else {
                return None;
            };
            (!retries).then(|| why.cause.to_string())
        });
        if inner.joined {
            // The caller learns of it by the return. Earlier events explain why it took so long.
            inner.events.remove_connected();
            Poll::Ready(Ok(()))
        } else if let Some(why) = lost {
            Poll::Ready(Err(Error::Unreachable(why)))
        } else {
            inner.poll_outcome(cx)
        }
    }

    /// Waits for the end of the client. Events that nobody takes don't delay it.
    pub(crate) fn poll_end(&self, cx: &Context<'_>) -> Poll<Result<(), Error>> {
        let mut inner = self.lock();
        if !std::mem::replace(&mut inner.closing, true) {
            self.wake_thread(&mut inner);
        }
        inner.poll_outcome(cx)
    }

    /// The user has dropped the client.
    pub(crate) fn give_up(&self) {
        let mut inner = self.lock();
        inner.given_up = true;
        inner.events = Inbox::default();
        self.wake_thread(&mut inner);
    }

    /// The next update, if there is one already.
    pub(crate) fn ready(&self) -> Option<Update> {
        self.take(&mut self.lock())
    }

    /// The position after the events that the user has taken.
    pub(crate) fn position(&self) -> Option<Position> {
        self.lock().events.position()
    }

    fn take(&self, inner: &mut Inner) -> Option<Update> {
        let event = inner.events.take();
        inner.full_since = None;
        // Not for each event, so that it has more to do when it continues.
        if inner.events.len() == EVENTS / 2 {
            self.wake_thread(inner);
        }
        event
    }

    /// Waits for the next event; `None` after the end.
    pub(crate) fn poll_next(&self, cx: &Context<'_>) -> Poll<Option<Update>> {
        let mut inner = self.lock();
        let event = self.take(&mut inner);
        if event.is_some() || inner.over {
            return Poll::Ready(event);
        }
        wait_as_task(&mut inner.user_tasks, cx);
        Poll::Pending
    }

    /// Passes `events` to the user, and fills `requests` if they are empty. `joined`: the server has let the client in.
    /// The user may take no events for a while, but not for long if messages are `unconfirmed`. Returns `None` if the
    /// client was dropped.
    pub(crate) fn exchange(
        &self,
        events: &mut Vec<Report>,
        joined: bool,
        requests: &mut VecDeque<ClientInput>,
        unconfirmed: bool,
    ) -> Option<Turn> {
        let mut inner = self.lock();
        if inner.given_up {
            return None;
        }
        inner.joined |= joined;
        if let Some(Report::Update(Update::Status(Event::Ended { end, why }))) = events.last() {
            inner.outcome = Some(Error::of(*end, why));
        }
        if joined || !events.is_empty() {
            events.drain(..).for_each(|it| inner.events.push(it));
            wake(&mut inner.user_tasks);
        }
        if requests.is_empty() && !inner.requests.is_empty() {
            std::mem::swap(&mut inner.requests, requests);
            wake(&mut inner.sender_tasks);
        }
        inner.thread_waits = true;
        let until = inner.patience().filter(|_| unconfirmed);
        let is_over = until.is_some_and(|until| until <= Instant::now());
        let room = if inner.closing || is_over {
            inner.drop_oldest_events();
            EVENTS
        } else {
            EVENTS.saturating_sub(inner.events.len())
        };
        Some(Turn { room, until })
    }

    /// Whether the thread has ended, or is about to.
    pub(crate) fn is_over(&self) -> bool {
        let inner = self.lock();
        inner.over || inner.given_up
    }

    /// Whether the client waits for the user.
    #[cfg(test)]
    pub(crate) fn is_full(&self) -> bool {
        self.lock().full_since.is_some()
    }

    /// Makes the time without a taken event longer.
    #[cfg(test)]
    pub(crate) fn age(&self, time: Duration) {
        let mut inner = self.lock();
        inner.full_since = inner.full_since.and_then(|since| since.checked_sub(time));
    }

    /// The thread has ended. If it has panicked, the user gets an error instead of a silent end.
    pub(crate) fn end(&self) {
        let mut inner = self.lock();
        if std::thread::panicking() && inner.outcome.is_none() {
            inner.outcome = Some(Err(Error::System(Cause::Panicked.to_string())));
            let ended = Event::Ended {
                end: End::Unreachable,
                why: Cause::Panicked,
            };
            inner.events.push(Report::Update(Update::Status(ended)));
        }
        inner.over = true;
        inner.requests.clear();
        wake(&mut inner.user_tasks);
        wake(&mut inner.sender_tasks);
    }
}

impl Inner {
    fn poll_outcome(&mut self, cx: &Context<'_>) -> Poll<Result<(), Error>> {
        match &self.outcome {
            Some(outcome) => Poll::Ready(outcome.clone()),
            None if self.over => Poll::Ready(Err(Error::Ended)),
            None => {
                wait_as_task(&mut self.user_tasks, cx);
                Poll::Pending
            }
        }
    }

    /// How long reading waits for the user, if the events are too many.
    fn patience(&mut self) -> Option<Instant> {
        let is_full = self.events.len() >= EVENTS;
        is_full.then(|| *self.full_since.get_or_insert_with(Instant::now) + PATIENCE)
    }

    fn drop_oldest_events(&mut self) {
        if let Some(excess) = self.events.len().checked_sub(EVENTS) {
            // Two more make room for `Resumed` and for the next event.
            self.events.drop_oldest(excess + 2);
        }
    }
}

/// Registers a task to be woken.
fn wait_as_task(tasks: &mut Vec<Waker>, cx: &Context<'_>) {
    if !tasks.iter().any(|task| task.will_wake(cx.waker())) {
        tasks.push(cx.waker().clone());
    }
}

fn wake(tasks: &mut Vec<Waker>) {
    // One at a time, so that the other tasks stay in the list if a waker panics.
    while let Some(task) = tasks.pop() {
        task.wake();
    }
}

/// How long a program that sends may take no events before it misses some. The loss of a connection has to be read before
/// messages count as accepted ([`ClientConfig::settle`](mles_sansio::client::ClientConfig::settle)).
pub(crate) const PATIENCE: Duration = Duration::from_secs(20);
