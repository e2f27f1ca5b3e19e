//! The control socket, on which the operator's commands reach a running server.
//!
//! A command sends one line of JSON for each request, and gets one line back. Anyone who can open the socket's file is
//! the operator. The server may have fewer privileges than the command, so a command must not trust its replies.
//!
//! ```text
//! > {"request":"count","filter":{"who":"guest"}}
//! < {"ok":{"messages":3,"channels":1,"newest":1766556000123456}}
//! > {"request":"dance"}
//! < {"error":"…"}
//! ```
//!
//! | file | content |
//! |---|---|
//! | `protocol.rs` | requests, replies and their lines |
//! | `socket_file.rs` | creates and removes the socket's file |
//! | `service.rs` | accepts connections, each with its own thread |
//! | `requests.rs` | answers requests |
//! | `client.rs` | finds a server, and sends requests |
//!
//! A new request needs a variant of `Request`, an arm in `requests::answer`, and a method of [`Client`].

mod client;
mod protocol;
mod requests;
mod service;
mod socket_file;

pub use client::{Client, Location};
pub use protocol::{EraseOutcome, Matches, MessageFilter};
pub(crate) use service::Control;

#[cfg(test)]
mod tests;
