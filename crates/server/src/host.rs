//! A Mles server on any runtime. The runtime has the event loops and the connections; this is what is the same around
//! them: startup, listening, signals, dialing and shutdown.
//!
//! 1. [`Server::new`] prepares everything that can fail.
//! 2. The runtime prepares its threads, and a queue by which others send [`Input`] to the node's thread.
//! 3. [`Server::start`] starts the services, and returns the listening sockets for the runtime.
//! 4. The main loop passes events to the node with [`NodeHost::handle`].

mod calls;
mod input;
#[cfg(not(feature = "push"))]
mod no_push;
mod node;
mod server;

pub use crate::history::Recorder;
#[cfg(feature = "push")]
pub use crate::push::Push;
pub use crate::web::{SENDING_INTERVAL, Web};
pub use input::{Arrival, Input};
#[cfg(not(feature = "push"))]
pub use no_push::Push;
pub use node::{NodeHost, SideEffect};
pub use server::{AcceptContext, Running, Server};

/// Makes `--check-config` also check the files that only this crate reads. Call it at the start of
/// `main`.
pub fn register_checks() {
    #[cfg(feature = "push")]
    crate::config::check_push_files_with(crate::push::check_files);
}
