//! Mles on smol: the server `mles`, a [client], and the server's handling of connections for programs that [host] it on
//! another executor.
//!
//! The server begins in `server.rs`. `worker.rs` has the connections of a thread, and `node_loop.rs` the main loop.

pub mod client;
mod deprecated;
mod handover;
pub mod host;
mod node_loop;
#[doc(hidden)]
pub mod program;
mod reactor;
mod route;
mod server;
mod tasks;
mod timers;
mod worker;
