//! The way from the threads of plain HTTP to the node's thread.

use std::sync::mpsc::Sender;

use crate::web::channels::{Call, Host};
use mles_connection::admission::Accepted;
use mles_connection::connections::Opened;
use mles_connection::incoming::IncomingBudget;
use mles_connection::reader::Reader;
use mles_connection::transport::Tls;
use mles_sansio::{Event, Role};

use crate::host::{Arrival, Input};

pub(crate) struct Calls<F> {
    /// [`NodeHost`](crate::host::NodeHost) has the other end.
    pub(crate) queue: Sender<Call>,
    /// Leads to the main loop.
    pub(crate) send: F,
    pub(crate) incoming: IncomingBudget,
}

impl<F: Fn(Input) + Send + Sync> Host for Calls<F> {
    fn call(&self, call: Call) {
        if self.queue.send(call).is_ok() {
            (self.send)(Input::Event(Event::Timeout));
        }
    }

    fn incoming_budget(&self) -> Option<IncomingBudget> {
        Some(self.incoming.clone())
    }

    fn report(&self, event: Event) {
        (self.send)(Input::Event(event));
    }

    fn open(&self, accepted: Accepted, tls: Tls, reader: Box<Reader>) {
        let mut opened = Opened::new(Role::Accepted, accepted.source(), Vec::new());
        opened.reader = Some(reader);
        (self.send)(Input::Session(Box::new(Arrival {
            stream: accepted.stream,
            tls,
            opened,
            place: accepted.place,
        })));
    }
}
