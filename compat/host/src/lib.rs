//! Former paths, for programs that use them. The code is in `mles-server`.

pub use mles_server::released::{Input, NodeHost, Push, Recorder, Running, Server};
pub use mles_server::web::{SENDING_INTERVAL, Web};
pub use mles_server::{AcceptContext, Arrival, SideEffect};
