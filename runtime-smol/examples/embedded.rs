//! A program that contains a complete Mles server. It takes the options of `mles`, and stops at Ctrl-C.
//!
//!     cargo run --example embedded -- --history-file history.db

#![expect(
    clippy::print_stdout,
    reason = "the program tells its user how to connect"
)]

use std::error::Error;

use runtime_smol::host::Server;
use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::iterator::Signals;

fn main() -> Result<(), Box<dyn Error>> {
    let mut signals = Signals::new([SIGINT, SIGTERM])?;
    let server = Server::start(std::env::args_os().skip(1))?;
    print!("{}", server.banner());

    // Your program does its own work here.
    signals.forever().next();

    server.stop()?;
    Ok(())
}
