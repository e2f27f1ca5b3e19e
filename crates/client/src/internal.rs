//! For the other crates of Mles. These items can change in any version.

use mles_common::chat::Names;
use mles_common::io::thread::lock;
use mles_sansio::client::{Age, Delivery};

use crate::blocking::Client;
pub use crate::mailbox::REQUESTS;
pub use crate::progress::Progress;
use crate::{Envelope, Frame, MessageAge, Name, Update};

/// Reads what the client knows about its messages.
pub fn progress<T>(client: &Client, read: impl FnOnce(&Progress) -> T) -> T {
    read(&lock(&client.0.0.progress))
}

/// The update for a frame from a server. `joined` is the name in an announcement.
#[must_use]
pub fn received(
    frame: Frame,
    joined: Option<Name>,
    envelope: Option<Envelope>,
    age: MessageAge,
) -> Update {
    let delivery = Delivery {
        frame,
        age: Age::Live,
        joined,
    };
    Update::received(delivery, envelope, age, &mut Names::default())
}
