//! The client's updates and messages as a [`Stream`].

use std::pin::{Pin, pin};
use std::task::{Context, Poll, ready};

use futures_core::Stream;

use crate::{Client, Message, Update};

impl Client {
    /// The results of [`next_update`](Self::next_update) as a stream, which keeps the client alive.
    pub fn updates(&self) -> impl Stream<Item = Update> + Send + Unpin + use<> {
        Picked(self.clone(), Some)
    }

    /// The results of [`next_message`](Self::next_message) as a stream, which keeps the client alive.
    pub fn messages(&self) -> impl Stream<Item = Message> + Send + Unpin + use<> {
        Picked(self.clone(), |update| match update {
            Update::Message(message) => Some(message),
            Update::Joined(_)
            | Update::Status(_)
            | Update::Deleted(_)
            | Update::NotStored(_)
            | Update::Refused { .. }
            | Update::Slowed => None,
        })
    }
}

/// The updates for which a function returns a value.
struct Picked<T>(Client, fn(Update) -> Option<T>);

impl<T> Stream for Picked<T> {
    type Item = T;

    fn poll_next(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<T>> {
        let Self(client, pick) = &*self;
        while let Some(update) = ready!(pin!(client.next_update()).poll(cx)) {
            if let Some(item) = pick(update) {
                return Poll::Ready(Some(item));
            }
        }
        Poll::Ready(None)
    }
}
