//! A Mles server on your own streams and executor.
//!
//! Your program provides sockets, TLS and a timer. An [`Endpoint`] does the rest with the code of
//! the server `mles`: limits, the HTTP upgrade, WebSocket frames, outboxes and the protocol. It
//! opens no socket, and starts no task or thread.
//!
//! An endpoint has no chat page, HTTP API, archive or notifications. If you need those, embed the
//! whole server with `runtime_smol::host::Server`.
//!
//! # A server with peers
//!
//! You need this crate, `mles-sansio` for the settings, and your own runtime. This example uses
//! `smol`, and `futures-rustls` with only the features `ring` and `tls12`:
//!
//! ```no_run
//! use std::io;
//!
//! use futures_rustls::{TlsAcceptor, TlsConnector};
//! use mles_endpoint::{Endpoint, Limits, expect_tls};
//! use mles_sansio::{Config, Key, Output};
//! use smol::future::race;
//! use smol::net::{TcpListener, TcpStream};
//!
//! async fn serve(
//!     listener: TcpListener,
//!     acceptor: TlsAcceptor,
//!     connector: TlsConnector,
//! ) -> Result<(), Box<dyn std::error::Error>> {
//!     let mut config = Config::default();
//!     config.peering.key = Some(Key::new(b"the peers' secret").ok_or("the key is empty")?);
//!     let mut endpoint = Endpoint::new(config, Limits::default(), smol::Timer::at)?;
//!
//!     // A server that dials no other server needs no such call.
//!     endpoint.connect(["wss://peer.example:8077"], move |host, port| {
//!         let connector = connector.clone();
//!         async move {
//!             let socket = TcpStream::connect((host.as_str(), port)).await?;
//!             socket.set_nodelay(true)?;
//!             let name = host.try_into().map_err(io::Error::other)?;
//!             connector.connect(name, socket).await
//!         }
//!     })?;
//!
//!     loop {
//!         let accepted = async { Ok(listener.accept().await) };
//!         match race(accepted, async { Err(endpoint.next().await) }).await {
//!             Ok(Ok((mut socket, from))) => {
//!                 let acceptor = acceptor.clone();
//!                 endpoint.accept(from.ip(), async move {
//!                     socket.set_nodelay(true)?;
//!                     let mut first = [0];
//!                     socket.peek(&mut first).await?;
//!                     expect_tls(first[0], &mut socket).await?;
//!                     acceptor.accept(socket).await
//!                 });
//!             }
//!             Ok(Err(error)) => return Err(error.into()),
//!             Err(Some(Output::Notice(notice))) => eprintln!("{notice}"),
//!             Err(Some(_)) => {}
//!             Err(None) => return Ok(()),
//!         }
//!     }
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
//! - **Offer the ALPN protocol `http/1.1`** and no other, with TLS 1.2 and 1.3, when you accept and
//!   when you dial.
//! - **Remove the final newline of a key file**, because every byte of a key counts.
//!
//! The endpoint limits the time for each handshake and dial, draws the node's random seed, and
//! yields to your executor between batches of messages.
//!
//! # Streams
//!
//! A stream carries plaintext, and implements `AsyncRead` and `AsyncWrite` of `futures-io`. On
//! tokio, call `compat()` of `tokio_util::compat` on the TLS stream.
//!
//! Keep this crate's default feature `tokio` on that runtime. Without it, tokio reports every
//! socket as full after 128 operations, so readers of a busy channel miss messages. On other
//! runtimes, set `default-features = false`.
//!
//! This crate turns on the feature `ring` of rustls, so rustls may be unable to choose a default
//! provider. Build your TLS settings with `builder_with_provider`, and pass
//! `rustls::crypto::ring::default_provider()`, which has no post-quantum key exchange.
//!
//! # More tasks
//!
//! | to do this | use |
//! |---|---|
//! | require a key from clients | `Config::key` |
//! | give keys permissions | [`Endpoint::input`] with `Input::SetRules` |
//! | accept peers | `config.peering.key`, which must be the same on all peers |
//! | dial peers or bridges | [`Endpoint::connect`] |
//! | keep the history across a restart | [`Endpoint::save`] and [`Endpoint::restore`] |
//! | publish from your own program | [`Endpoint::input`] with `Input::Publish` |
//! | stop | [`Endpoint::input`] with `Event::Shutdown`, then [`Endpoint::next`] until it returns `None` |
//!
//! Refused connections are logged with the crate `tracing`.

mod accept;
mod dial;
mod endpoint;
mod error;
mod limits;
mod saved;
mod timer;
mod wake;

pub use accept::expect_tls;
pub use endpoint::Endpoint;
pub use error::Error;
pub use limits::Limits;
