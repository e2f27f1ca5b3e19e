//! A Mles server on any runtime. The runtime has the event loops and the connections; this is what is the same around
//! them: startup, listening, signals, dialing and shutdown.
//!
//! 1. [`Server::new`] prepares everything that can fail.
//! 2. The runtime prepares its threads, and implements [`Runtime`], by which others reach them.
//! 3. [`Server::start`] begins to serve.
//! 4. The main loop passes events to the node with [`NodeHost::handle`].

mod node;
mod server;

pub use mles_history::Recorder;
pub use mles_web::{SENDING_INTERVAL, Web};
pub use node::{NodeHost, SideEffect};
pub use server::{AcceptContext, Running, Runtime, Server};
