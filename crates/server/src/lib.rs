//! What a Mles server has around its connections.
//!
//! | module | content |
//! |---|---|
//! | [`config`] | settings |
//! | [`keys`] | the file with a key for each person |
//! | [`tls`] | the server's certificates, and the trust in other servers |
//! | [`peers`] | the servers that this one connects to |
//! | [`observe`] | metrics |
//! | [`program`] | startup, shutdown, log, and the threads for signals, metrics and changed files |

pub mod acme;
pub mod backbone;
pub mod config;
#[cfg(feature = "echo")]
#[path = "../../../tests/autobahn/echo.rs"]
pub mod echo;
pub mod history;
pub mod host;
pub mod keys;
pub mod observe;
pub mod peers;
pub mod program;
#[cfg(feature = "push")]
pub mod push;
#[cfg(test)]
#[path = "../../common/src/io/test_dir.rs"]
mod test_dir;
pub mod tls;
pub mod web;

#[cfg(feature = "echo")]
pub use echo::Node;
#[cfg(not(feature = "echo"))]
pub use mles_sansio::Node;
