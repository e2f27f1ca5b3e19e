//! Former paths, for programs that use them. The code is in `mles-server`.

#[cfg(feature = "sqlite")]
pub use mles_server::history::contents;
pub use mles_server::released::Recorder;
