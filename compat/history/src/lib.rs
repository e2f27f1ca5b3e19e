//! Former paths, for programs that use them. The code is in `mles-server`.

pub use mles_server::history::Recorder;
#[cfg(feature = "sqlite")]
pub use mles_server::history::contents;
