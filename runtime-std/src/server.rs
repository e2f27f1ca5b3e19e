//! Runs the server.

use mles_connection::connections::Connections;
use mles_server::Server;
use mles_server::settings::Settings;
use mles_server::web::SENDING_INTERVAL;

use crate::handshakes::Handshakes;
use crate::main_loop::MainLoop;

/// Runs the server until it is stopped.
///
/// # Errors
///
/// One line that says what to do. Nothing is served then.
pub(crate) fn run(mut settings: Settings) -> Result<(), String> {
    // One thread has all sessions, whatever those for handshakes are.
    settings.threads = Some(1);
    let mut server = Server::new(settings)?;
    let mut connections = Connections::new(0, &**server.settings());
    connections.share_budget(server.incoming_budget());
    connections.set_stop_timeout(server.stop_timeout());
    let main_loop = MainLoop::new(connections, server.context.admission.clone());
    let main_loop = main_loop.map_err(|error| format!("cannot wait for sockets: {error}"))?;
    let handshakes = Handshakes::start(&server.context, &main_loop.inbox);
    let handshakes = handshakes.map_err(|error| format!("cannot start a thread: {error}"))?;

    let mut acceptors = server.take_acceptors()?;
    let mut listen = || {
        acceptors
            .drain(..)
            .for_each(|acceptor| handshakes.listen(acceptor))
    };
    while let Some(pause) = server.try_own_files() {
        listen();
        std::thread::sleep(pause);
    }
    let mut running = server.start(&main_loop.inbox)?;
    listen();

    main_loop.run(running.driver());
    let is_sending = running.finish();
    while is_sending() {
        std::thread::sleep(SENDING_INTERVAL);
    }
    Ok(())
}
