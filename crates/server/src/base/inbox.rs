//! The one queue from the threads of all features to the node's thread.

use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex};
use std::task::{Wake, Waker};

use mles_common::io::thread::lock;
use mles_sansio::Input;

mod arrival;
mod job;

pub use arrival::Arrival;
pub use job::Job;
pub(crate) use job::NodeThread;

/// What another thread wants from the node's thread. [`Driver::handle_message`](crate::Driver::handle_message) handles it.
#[derive(Debug)]
pub enum Message {
    /// An input for the node.
    Input(Input),
    /// A connection that becomes a session.
    Session(Box<Arrival>),
    /// The writer of the history file needs the next part of the history.
    ListHistory,
    /// The writer has added the history to a file that the node has not read (V2.6).
    UnreadFile,
    /// Dropping this tells the sender that its earlier messages have been handled.
    Barrier(Sender<()>),
    /// A question to the node. The sender waits for the answer.
    Job(Job),
}

impl<T: Into<Input>> From<T> for Message {
    fn from(input: T) -> Self {
        Self::Input(input.into())
    }
}

/// A handle to the queue. The queue has no limit, because each sender limits itself: an HTTP request waits for its
/// answer, a reader of the archive waits after each refill, and a session needs a free place.
#[derive(Clone, Debug, Default)]
pub struct Inbox(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    messages: Vec<Message>,
    waker: Option<Waker>,
    is_closed: bool,
}

impl Inbox {
    /// Queues a message for [`Driver::handle_message`](crate::Driver::handle_message). Returns `false`, and drops the message, if the
    /// node's loop has ended.
    pub fn send(&self, message: impl Into<Message>) -> bool {
        let message = message.into();
        let mut state = lock(&self.0);
        if state.is_closed {
            return false;
        }
        state.messages.push(message);
        // The first message has already woken the receiver.
        let waker = state.waker.clone().filter(|_| state.messages.len() == 1);
        drop(state);
        waker.into_iter().for_each(Waker::wake);
        true
    }

    /// The receiver is disconnected when the node has handled the messages sent so far, or has ended.
    pub(crate) fn barrier(&self) -> Receiver<()> {
        let (barrier, dropped) = channel();
        self.send(Message::Barrier(barrier));
        dropped
    }

    /// Wakes `waker` whenever a message arrives in an empty inbox. Call [`take`](Self::take) afterwards, because
    /// messages may already wait.
    pub fn set_waker(&self, waker: Waker) {
        lock(&self.0).waker = Some(waker);
    }

    /// Like [`set_waker`](Self::set_waker), for a receiver that is not a task.
    pub fn wake_with(&self, wake: impl Fn() + Send + Sync + 'static) {
        self.set_waker(Arc::new(WakeFn(wake)).into());
    }

    /// Moves all waiting messages to the end of `messages`.
    pub fn take(&self, messages: &mut Vec<Message>) {
        messages.append(&mut lock(&self.0).messages);
    }

    /// Whether no message waits.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        lock(&self.0).messages.is_empty()
    }

    /// Refuses further messages, and returns those that nobody has taken.
    pub(crate) fn close(&self) -> Vec<Message> {
        let closed = State {
            is_closed: true,
            ..State::default()
        };
        let last = std::mem::replace(&mut *lock(&self.0), closed);
        last.messages
    }
}

struct WakeFn<F>(F);

impl<F: Fn()> Wake for WakeFn<F> {
    fn wake(self: Arc<Self>) {
        (self.0)();
    }
}

#[cfg(test)]
mod tests {
    use mles_sansio::Event;

    use super::*;

    #[test]
    fn only_the_first_waiting_message_wakes_the_receiver() {
        let (inbox, (wake, woken)) = (Inbox::default(), channel());
        inbox.wake_with(move || wake.send(()).unwrap());
        let mut messages = Vec::new();
        for round in 1..=2 {
            assert!(inbox.send(Event::Timeout) && inbox.send(Event::Shutdown));
            assert_eq!(woken.try_iter().count(), 1);
            inbox.take(&mut messages);
            assert_eq!(messages.len(), 2 * round);
        }
    }

    #[test]
    fn closing_releases_a_waiting_sender() {
        let (inbox, (wake, woken)) = (Inbox::default(), channel());
        inbox.wake_with(move || wake.send(()).unwrap());
        let sender = inbox.clone();
        let waiting = std::thread::spawn(move || {
            sender.barrier().recv().unwrap_err();
            sender.send(Event::Timeout)
        });
        woken.recv().unwrap();
        assert_eq!(inbox.close().len(), 1);
        assert!(!waiting.join().unwrap());
    }
}
