//! The program `mles`, as a function: the package in `packaging/cargo` uses it, too.

use std::process::ExitCode;

use crate::server;

/// Runs `mles` with the arguments of the process.
pub fn main() -> ExitCode {
    mles_commands::main(server::run)
}
