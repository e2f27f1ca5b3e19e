//! Runs the server.

use std::sync::Arc;

use mio::Poll;
use mles_connection::admission::{Acceptor, Place};
use mles_connection::connections::Connections;
use mles_host::{Runtime, SENDING_INTERVAL, Server};
use mles_sansio::Event;
use mles_server::config::Config;
use mles_server::peers::dial::Dialed;

use crate::handshakes::Handshakes;
use crate::inbox::Inbox;
use crate::main_loop::{Arrival, Input, MainLoop};

/// How other threads reach the loops.
struct Loops {
    main: Arc<Inbox<Input>>,
    handshakes: Handshakes,
}

impl Runtime for Loops {
    fn report(&self, event: Event) {
        self.main.put(Input::Event(event));
    }

    fn listen(&self, acceptor: Acceptor) {
        self.handshakes.listen(acceptor);
    }

    fn open(&self, dialed: Dialed, place: Place) {
        self.main.put(Input::Session(Box::new(Arrival {
            stream: Arc::new(dialed.stream),
            tls: dialed.tls,
            opened: dialed.opened,
            is_dialed: true,
            place,
        })));
    }
}

/// Runs the server until it is stopped.
///
/// # Errors
///
/// One line that says what to do. Nothing is served then.
pub(crate) fn run(mut config: Config) -> Result<(), String> {
    // One thread has all sessions, whatever those for handshakes are.
    config.threads = Some(1);
    let server = Server::new(config)?;
    let no_poll = |error| format!("cannot wait for sockets: {error}");
    let poll = Poll::new().map_err(no_poll)?;
    let main = Arc::new(Inbox::new(poll.registry()).map_err(no_poll)?);
    let handshakes = Handshakes::start(&server.accept_context(), &main);
    let handshakes = handshakes.map_err(|error| format!("cannot start a thread: {error}"))?;
    let main_loop = MainLoop {
        poll,
        inbox: main.clone(),
        connections: Connections::new(0, &**server.config()),
        admission: server.admission().clone(),
    };
    let mut running = server.start(&Arc::new(Loops { main, handshakes }))?;
    main_loop.run(running.host());
    let is_sending = running.finish();
    while is_sending() {
        std::thread::sleep(SENDING_INTERVAL);
    }
    Ok(())
}
