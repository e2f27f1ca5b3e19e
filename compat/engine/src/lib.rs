//! Former paths, for programs that use them. The code is in `mles-server`.

pub use mles_server::backbone::*;
pub use mles_server::peers::dialer as dial;
