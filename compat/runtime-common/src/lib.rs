//! Former paths, for programs that use them. New programs use `mles-common`, `mles-connection` and `mles-server`.

#[cfg(feature = "server")]
mod deprecated;

#[cfg(feature = "server")]
pub use deprecated::*;
pub use mles_common::{client, io::clock, websocket};
#[cfg(feature = "server")]
pub use mles_connection::admission;
#[cfg(feature = "server")]
pub use mles_server::{Node, config, observe, peers, program};

pub mod http {
    //! HTTP before the WebSocket.

    #[cfg(not(feature = "server"))]
    pub use mles_common::http::*;
    #[cfg(feature = "server")]
    pub use mles_connection::http::{Availability as Gate, *};
    #[cfg(feature = "server")]
    pub use mles_server::peers::fetch::fetch;

    /// Responds as if the request was for this path.
    #[cfg(feature = "server")]
    #[deprecated(note = "use http::built_in")]
    #[must_use]
    pub fn respond_at(
        head: &Head<'_>,
        path: &str,
        with_body: bool,
        availability: Availability,
        health: &Health,
    ) -> Answer {
        built_in(head, path, availability, health).answer(with_body)
    }
}

pub mod io {
    //! What the operating system gives.

    pub use mles_common::io::*;
    #[cfg(feature = "server")]
    pub use mles_connection::accept;
    #[cfg(feature = "server")]
    pub use mles_server::config::engine_address;

    pub mod deadline {
        //! Blocking sockets with a deadline.

        pub use mles_common::io::deadline::*;
        #[cfg(feature = "server")]
        pub use mles_connection::upgrade::lingering_close;
    }
}

pub mod session {
    //! Open WebSockets.

    pub use mles_common::client;
    #[cfg(feature = "server")]
    pub use mles_connection::{batch, groups, inbound, reassembly, upgrade};

    #[cfg(feature = "server")]
    pub mod outbound {
        //! The writing side of all sessions of a thread.

        pub use mles_connection::outbound::*;
        pub use mles_server::config::session_budget as budget;
    }
}

pub mod tls {
    //! Certificates, and trust in those of other servers.

    pub use mles_common::tls::*;
    #[cfg(feature = "server")]
    pub use mles_connection::tls as accepted;
    #[cfg(feature = "server")]
    pub use mles_server::tls::*;
}
