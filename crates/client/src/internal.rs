//! For the other crates of Mles. These items can change in any version.

use std::future::poll_fn;
use std::time::Instant;

use mles_common::client::StorageProgress;
use mles_common::io::thread::lock;

use crate::blocking::{Client, block_on};
use crate::inbox::Item;
use crate::{Envelope, Event};

/// Like [`Client::next_with_envelope`], but calls `not_stored` for each
/// [`Update::NotStored`](crate::Update::NotStored).
pub fn next_event(client: &Client, not_stored: impl Fn()) -> Option<(Event, Option<Envelope>)> {
    loop {
        let next = poll_fn(|cx| client.0.0.mailbox.poll_next(cx));
        let (item, _) = block_on(next, std::thread::park)?;
        match item {
            Item::Event(event, envelope) => return Some((event, envelope)),
            Item::NotStored(_) => not_stored(),
            Item::Deleted(_) => {}
        }
    }
}

/// What the client knows about the storage of its messages.
#[must_use]
pub fn storage(client: &Client) -> StorageProgress {
    client.0.0.progress.storage()
}

/// When a slow upload last made progress.
#[must_use]
pub fn uploaded_at(client: &Client) -> Option<Instant> {
    *lock(&client.0.0.mailbox.uploaded_at)
}
