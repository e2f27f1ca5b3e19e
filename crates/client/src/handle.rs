//! Starts the thread of a client.

use std::os::unix::net::UnixStream;
use std::sync::{Arc, Mutex};

use mles_common::link::Link;

use crate::driver::{Driver, spawn};
use crate::inbox::Inbox;
use crate::machine::Machine;
use crate::mailbox::Mailbox;
use crate::private::{Private, Sealer};
use crate::progress::Progress;
use crate::socket::Target;
use crate::{Error, Options};

/// Upper bound for the overhead of a queued message.
const OVERHEAD: usize = 1024;

/// A running client. Dropping it ends the client.
pub(crate) struct Handle {
    pub(crate) mailbox: Arc<Mailbox>,
    pub(crate) progress: Arc<Mutex<Progress>>,
    /// If the channel is private.
    pub(crate) private: Option<Arc<Private>>,
    /// Bytes of the largest message that the queue can hold.
    pub(crate) largest: usize,
}

impl Handle {
    /// Starts the client, which dials at once.
    pub(crate) fn start(url: &str, mut options: Options) -> Result<Self, Error> {
        let link = Link::parse(url);
        let sealer = Sealer::new(&link, &mut options)?;
        let private = sealer.as_ref().map(|sealer| Arc::clone(&sealer.shared));
        let options = options.check(&link)?;
        let target = Target::new(&link, &options)?;
        let machine = Machine::new(&options, sealer)?;

        let system = |error| Error::System(format!("the system has no file descriptor: {error}"));
        let (wake_writer, wake_reader) = UnixStream::pair().map_err(system)?;
        wake_writer.set_nonblocking(true).map_err(system)?;
        wake_reader.set_nonblocking(true).map_err(system)?;
        let inbox = Inbox::new(
            options.config.channel.clone(),
            options.history.position.clone(),
        );
        let handle = Self {
            mailbox: Arc::new(Mailbox::new(wake_writer, inbox)),
            progress: Arc::clone(&machine.progress),
            private,
            largest: options.config.queue_bytes.saturating_sub(OVERHEAD),
        };

        let mailbox = Arc::clone(&handle.mailbox);
        let driver = Driver::new(machine, target, options.query(), mailbox, wake_reader);
        spawn("client", move || driver.run()).map_err(Error::System)?;
        Ok(handle)
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        self.mailbox.give_up();
    }
}
