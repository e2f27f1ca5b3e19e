//! A Mles server on your own streams and executor.
//!
//! Your program provides a route or sockets, TLS and a timer. An [`Endpoint`] does the rest with the code of
//! the server `mles`: limits, the HTTP upgrade, WebSocket frames, outboxes and the protocol. It
//! opens no socket, and starts no task or thread.
//!
//! An endpoint has no chat page, HTTP API, archive or notifications. If you need those, embed the
//! whole server with `runtime_smol::host::Server`. That server links SQLite through rusqlite, so it
//! cannot be built beside a crate that links another version of SQLite.
//!
//! # A route in your application
//!
//! The crate is not published on crates.io, so add it from a checkout of the repository. These commands
//! assume that the checkout is in `~/mles`, and also add what the example needs:
//!
//! ```sh
//! cargo add mles-endpoint --path ~/mles/crates/endpoint
//! cargo add axum hyper hyper-util tokio tokio-util rcgen getrandom tracing-subscriber \
//!     --features hyper-util/tokio,tokio/full,tokio-util/compat
//! cargo add axum-server --features tls-rustls-ring
//! ```
//!
//! The example is an axum application with a login. It greets its users, filters their messages, and
//! keeps the history in a file. One task runs the endpoint, and the route `/chat` passes connections to
//! that task.
//!
//! ```ignore
#![doc = include_str!("../examples/with_users.rs")]
//! ```
//!
//! Without users of your own, call [`Endpoint::new`] instead of [`Endpoint::with_admission`].
//!
//! The commands and libraries of Mles require TLS, even on loopback. If a proxy handles TLS, use `axum::serve`,
//! and pass the client's real address to [`Handle::upgrade`]. Otherwise all clients share
//! [`Limits::per_ip_limit`].
//!
//! # Your own page
//!
//! The example's page uses a plain WebSocket, so it gets each message without its sender, and never
//! reconnects. It also gets a frame such as `{"uid":"bob","channel":"lobby"}` for each join.
//!
//! For a real page, use the library `javascript/mles.js` from the repository. It reports senders,
//! refused messages and deletions, and reconnects. `spec/two-pages.md` describes the protocol.
//!
//! # Your own sockets, TLS and peers
//!
//! Without a router, pass each socket to the endpoint.
//! The handshake that you pass to [`Endpoint::accept`] can include TLS, and [`Endpoint::connect`]
//! takes a function that dials. This example uses `smol`, and `futures-rustls` with only the
//! features `ring` and `tls12`:
//!
//! ```no_run
//! use std::io;
//! use std::net::SocketAddr;
//!
//! use futures_rustls::{TlsAcceptor, TlsConnector};
//! use mles_endpoint::{Endpoint, Error, expect_tls};
//! use smol::net::TcpStream;
//!
//! fn accept(endpoint: &mut Endpoint, tls: TlsAcceptor, mut socket: TcpStream, from: SocketAddr) {
//!     endpoint.accept(from.ip(), async move {
//!         socket.set_nodelay(true)?;
//!         let mut first = [0];
//!         socket.peek(&mut first).await?;
//!         expect_tls(first[0], &mut socket).await?;
//!         tls.accept(socket).await
//!     });
//! }
//!
//! /// All peers need the same `config.peering.key`.
//! fn dial(endpoint: &mut Endpoint, tls: TlsConnector) -> Result<(), Error> {
//!     endpoint.connect(["wss://peer.example:8077"], move |host, port| {
//!         let tls = tls.clone();
//!         async move {
//!             let socket = TcpStream::connect((host.as_str(), port)).await?;
//!             socket.set_nodelay(true)?;
//!             let name = host.try_into().map_err(io::Error::other)?;
//!             tls.connect(name, socket).await
//!         }
//!     })
//! }
//! ```
//!
//! The folder `examples/adapters` in the repository has complete servers on smol, tokio and
//! async-std. They also stop at a signal, and survive a failed `accept`.
//!
//! # Your duties
//!
//! - **Keep awaiting [`Endpoint::next`].** No client is served while your loop awaits anything
//!   else. Use `select!` or `race`, and move slow work to another task.
//! - **Pass sockets, and no small pipes.** A reader whose stream takes only a few kilobytes at a
//!   time looks slow during a burst. Once it is [`Limits::outbox`] behind, it misses messages or is
//!   closed. If you must use a pipe or a Unix socket, raise that limit to your largest burst.
//! - **Turn on `TCP_NODELAY`**, or small messages wait for up to 40 ms.
//! - **Offer the ALPN protocol `http/1.1`** and no other, with TLS 1.2 and 1.3, when you dial and
//!   when you call [`Endpoint::accept`]. A router may offer HTTP/2 as well.
//! - **Remove the final newline of a key file**, because every byte of a key counts.
//!
//! The endpoint limits the time for each handshake and dial, draws the node's random seed, and
//! yields to your executor between batches of messages.
//!
//! # Streams
//!
//! A stream carries plaintext, and implements `AsyncRead` and `AsyncWrite` of `futures-io`. On
//! tokio, call `compat()` of `tokio_util::compat` on the TLS stream of `tokio-rustls`.
//!
//! Keep this crate's default feature `tokio` on that runtime. Without it, tokio reports every
//! socket as full after 128 operations, so readers of a busy channel miss messages. On other
//! runtimes, set `default-features = false`.
//!
//! This crate turns on the feature `ring` of rustls, so rustls may be unable to choose a default
//! provider. Build your TLS settings with `builder_with_provider`, and pass the provider of your
//! choice. rustls marks that of `ring` as deprecated, because it has no post-quantum key exchange.
//!
//! # More tasks
//!
//! | to do this | use |
//! |---|---|
//! | decide who joins | [`Endpoint::with_admission`], and [`Endpoint::revoke_uid`] at a logout |
//! | let pages of other origins use your login | [`Endpoint::allow_origins`] |
//! | refuse a message | [`Endpoint::filter`] |
//! | read the messages of all channels that have members here | `config.report_messages`, and `Output::Message` from [`Endpoint::next`] |
//! | require a key from clients | `Config::key` |
//! | give keys permissions | [`Endpoint::input`] with `Input::SetRules` |
//! | accept peers | `config.peering.key`, which must be the same on all peers |
//! | dial peers or bridges | [`Endpoint::connect`] |
//! | keep the history across a restart | [`Endpoint::keep_history`] |
//! | publish from your own program | [`Endpoint::publish`] |
//! | send to one session | [`Endpoint::send`] |
//! | delete a message, on peers too | [`Endpoint::delete`] |
//! | do any of this from another task | [`Handle::call`] |
//! | stop | [`Endpoint::input`] with `Event::Shutdown`, then [`Endpoint::next`] until it returns `None` |
//!
//! Refused connections and the errors of your functions are logged with the crate `tracing`, so install
//! a subscriber. The types of the protocol core are in [`mles_sansio`], which this crate exports.

mod accept;
mod dial;
mod endpoint;
mod error;
mod handle;
mod join;
mod journal;
mod limits;
mod refusal;
mod routed;
mod saved;
mod timer;
mod wake;

pub use accept::expect_tls;
pub use endpoint::Endpoint;
pub use error::Error;
pub use handle::Handle;
pub use join::{Join, Message};
pub use journal::Change;
pub use limits::Limits;
pub use mles_sansio;
#[doc(inline)]
pub use mles_sansio::{
    Config, ConnId, Entry, EntryId, Event, Frame, Kind, Name, Notice, Output, access::Rights,
};
pub use refusal::Refusal;
