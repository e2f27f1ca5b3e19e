//! Former paths, for programs that use them. The code is in `mles-server`.

pub use mles_server::released::Push;
