//! Waits for sockets, with epoll.

use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::time::Duration;

use rustix::buffer::spare_capacity;
use rustix::event::epoll::{self, Event, EventData, EventFlags};

/// What a connection waits for: changes in both directions.
pub(crate) const EDGES: EventFlags = EventFlags::IN.union(EventFlags::OUT).union(EventFlags::ET);

pub(crate) struct Poller(OwnedFd);

impl Poller {
    pub(crate) fn new() -> io::Result<Self> {
        Ok(Self(epoll::create(epoll::CreateFlags::CLOEXEC)?))
    }

    pub(crate) fn add(&self, socket: impl AsFd, key: u64, flags: EventFlags) -> io::Result<()> {
        Ok(epoll::add(&self.0, socket, EventData::new_u64(key), flags)?)
    }

    /// Replaces the events, up to their capacity. After a signal there are none.
    pub(crate) fn wait(&self, events: &mut Vec<Event>, time: Option<Duration>) -> io::Result<()> {
        let time = time.map(TryInto::try_into).transpose();
        let time = time.map_err(io::Error::other)?;
        events.clear();
        match epoll::wait(&self.0, spare_capacity(events), time.as_ref()) {
            Ok(_) | Err(rustix::io::Errno::INTR) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }
}
