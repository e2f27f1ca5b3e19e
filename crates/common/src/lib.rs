//! What clients and servers of Mles share. Nothing here needs an executor.
//!
//! | module | content |
//! |---|---|
//! | [`io`] | addresses, files, time, random numbers and threads |
//! | [`tls`] | the checks on a server's certificate |
//! | [`http`] | the client's side of the upgrade |
//! | [`websocket`] | frames |
//! | [`client`] | a client without its I/O |

pub mod client;
pub mod http;
#[doc(hidden)]
pub mod internal;
pub mod io;
mod resemblance;
pub mod tls;
pub mod websocket;
