//! A gateway through which clients and servers of Mles v1 join channels of an Mles v2 server (`docs/v1.md`).
//!
//! One thread reads the first frames of all connections ([`listener`]). A connection that has proved the key gets a thread
//! for each direction ([`connection`]), and a session on the server for each of its names ([`session`]).

mod admission;
mod connection;
mod history;
mod listener;
mod log;
mod names;
mod session;
mod settings;
#[cfg(test)]
mod tests;
mod wire;

use std::process::ExitCode;
use std::time::Instant;

use clap::Parser;
use mles_common::dial::{DialError, connect};
use mles_common::io::deadline::connect_tls;
use mles_common::tls::client_trust::client_config;

use listener::Listener;
use names::Names;
use settings::{Arguments, HINTS, Settings};

/// What all threads share.
struct Gateway {
    settings: Settings,
    names: Names,
}

fn main() -> ExitCode {
    let (code, error) = match Settings::read(Arguments::parse()).map(run) {
        Ok(Ok(())) => return ExitCode::SUCCESS,
        Ok(Err(error)) => (1, error),
        Err(mistake) => (2, mistake),
    };
    log::always(format_args!("error: {error}"));
    ExitCode::from(code)
}

fn run(settings: Settings) -> Result<(), String> {
    match check_server(&settings) {
        Err(error) if error.permanent => return Err(error.text),
        Err(error) => log::always(format_args!(
            "warning: {}; the gateway tries again for each client",
            error.text
        )),
        Ok(()) => {}
    }
    let person = mles_common::io::random::nonce().map_err(|error| error.to_string())?;
    let names = Names::new(settings.max_names, format!("{person:032x}"));
    // It lives as long as the process.
    let gateway = Box::leak(Box::new(Gateway { settings, names }));
    Listener::bind(gateway)?.run()
}

/// Makes a TLS handshake, so that a wrong address or certificate shows before the first client comes.
fn check_server(settings: &Settings) -> Result<(), DialError> {
    let (server, deadline) = (&settings.server, Instant::now() + settings.timeout);
    let tls = client_config(&settings.trust, HINTS).map_err(DialError::permanent)?;
    let socket = connect(server, deadline, &|| false)?;
    connect_tls(&socket, server, tls, HINTS, deadline).map(drop)
}
