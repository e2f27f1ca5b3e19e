//! The latest clients that have published over HTTP. They have no sessions, so the node can't list them.

use std::collections::VecDeque;
use std::sync::Mutex;

use mles_common::io::clock::Clock;
use mles_common::io::thread::lock;
use mles_sansio::publish::{Caller, Identity};
use mles_sansio::{Name, Source};

const SENDERS_MAX: usize = 256;

/// The sender of the latest message comes first.
#[derive(Debug, Default)]
pub(crate) struct HttpSenders(Mutex<VecDeque<HttpSender>>);

#[derive(Clone, Debug)]
pub(crate) struct HttpSender {
    pub(crate) who: Option<Name>,
    pub(crate) uid: Name,
    /// The latest request.
    pub(crate) caller: Caller,
    /// The time of the first message, in microseconds since 1970.
    pub(crate) since: u64,
    pub(crate) messages: u64,
    pub(crate) bytes: u64,
}

impl HttpSenders {
    /// Counts an accepted message.
    pub(crate) fn count(&self, caller: Caller, identity: &Identity, length: usize) {
        let id = (caller.source, &identity.who, &identity.uid, &caller.channel);
        let mut senders = lock(&self.0);
        let known = senders.iter().position(|it| it.id() == id);
        let known = known.and_then(|at| senders.remove(at));
        let (since, messages, bytes) = known.map_or_else(
            || (Clock::new().now().unix, 0, 0),
            |it| (it.since, it.messages, it.bytes),
        );
        senders.push_front(HttpSender {
            who: identity.who.clone(),
            uid: identity.uid.clone(),
            caller,
            since,
            messages: messages + 1,
            bytes: bytes + length as u64,
        });
        senders.truncate(SENDERS_MAX);
    }

    pub(crate) fn list(&self) -> VecDeque<HttpSender> {
        lock(&self.0).clone()
    }
}

impl HttpSender {
    fn id(&self) -> (Source, &Option<Name>, &Name, &Name) {
        let Caller {
            source, channel, ..
        } = &self.caller;
        (*source, &self.who, &self.uid, channel)
    }
}
