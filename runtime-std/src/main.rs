//! The program `mles-std`: server and client commands without async.

use std::process::ExitCode;

mod handshakes;
mod inbox;
mod main_loop;
mod server;

fn main() -> ExitCode {
    mles_commands::main(server::run)
}
