//! Runs the server.

use std::sync::Arc;

use mio::Poll;
use mles_connection::connections::Connections;
use mles_server::config::Config;
use mles_server::host::{SENDING_INTERVAL, Server};

use crate::handshakes::Handshakes;
use crate::inbox::Inbox;
use crate::main_loop::MainLoop;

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
    let handshakes = Handshakes::start(&server.context, &main);
    let handshakes = handshakes.map_err(|error| format!("cannot start a thread: {error}"))?;
    let mut connections = Connections::new(0, &**server.config());
    connections.share_budget(server.incoming_budget());
    let main_loop = MainLoop {
        poll,
        inbox: main.clone(),
        connections,
        admission: server.context.admission.clone(),
    };
    let (mut running, acceptors) = server.start(move |input| main.put(input))?;
    for acceptor in acceptors {
        handshakes.listen(acceptor);
    }
    main_loop.run(running.host());
    let is_sending = running.finish();
    while is_sending() {
        std::thread::sleep(SENDING_INTERVAL);
    }
    Ok(())
}
