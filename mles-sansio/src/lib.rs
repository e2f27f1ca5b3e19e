//! Mles v2 as a pure, deterministic state machine: events in, actions out.
//!
//! This crate makes all decisions of the protocol: who may join, who receives what and in which
//! order, what is stored, and which connections are closed. It performs no I/O and has no clock,
//! threads, locks, logging or randomness of its own; the runtime that holds a [`Node`] supplies
//! them. The rules are in the pages of `spec/`. Their ids (`J1.3`, `M3.7`) are cited where the code
//! enforces them.
//!
//! | module | topic |
//! |---|---|
//! | `api` | events, actions and their parts; re-exported here |
//! | `wire` | syntax of headers, envelopes and frames between nodes |
//! | [`access`] | several keys, each with its rights |
//! | `channel` | history, version vectors and the byte budget |
//! | `context` | what the four parts below get for a call: time, settings, channels, output |
//! | `session` | admission, joining, duplicates, replay, receipts, keep-alive and lag |
//! | [`peering`] | links between nodes |
//! | `bridge` | servers without peering |
//! | [`publish`] | messages from callers without a session, such as HTTP requests |
//! | [`push`] | notifications for devices without a session |
//! | [`client`] | the client's side of the protocol, as a state machine of the same kind |
//! | `node` | passes events to the parts, and the effects of each to the others |
//!
//! # The run loop
//!
//! A runtime turns each occurrence into an [`Event`], passes it to [`Node::handle`] with the time,
//! and executes the returned [`Action`]s in order before the next event:
//!
//! ```
//! use mles_sansio::{
//!     Action, Config, ConnId, Event, Frame, Instant, Node, Now, Role, Seed, Source,
//! };
//!
//! // 256 random bits, drawn once. A fixed seed repeats a run.
//! let mut node = Node::new(Config::default(), &Seed([7; 32]));
//! let now = Now { mono: Instant::from_micros(0), unix: 1_700_000_000_000_000 };
//!
//! let (alice, bob) = (ConnId(1), ConnId(2));
//! let header = |uid: &str| Frame::text(format!(r#"{{"uid":"{uid}","channel":"example"}}"#));
//! let mut delivered = Vec::new();
//! for event in [
//!     Event::Opened { conn: alice, role: Role::Accepted, source: Source(1) },
//!     Event::Frame { conn: alice, frame: header("alice") },
//!     Event::Frame { conn: alice, frame: Frame::text("Hello Bob!") },
//!     Event::Opened { conn: bob, role: Role::Accepted, source: Source(2) },
//!     Event::Frame { conn: bob, frame: header("bob") },
//!     Event::Frame { conn: bob, frame: Frame::text("Hello Alice!") },
//! ] {
//!     for action in node.handle(now, event) {
//!         match action {
//!             // The joiner gets the history …
//!             Action::Replay { conn, frames } => {
//!                 delivered.extend(frames.iter().map(|frame| (conn, frame.payload.clone())));
//!             }
//!             // … and all members except the sender get a message.
//!             Action::Broadcast { frames, except, .. } => {
//!                 let to = if except == Some(alice) { bob } else { alice };
//!                 delivered.extend(frames.iter().map(|frame| (to, frame.payload.clone())));
//!             }
//!             _ => {} // A real runtime also executes Join, Resume and so on.
//!         }
//!     }
//! }
//! let delivered: Vec<(ConnId, &[u8])> = delivered.iter().map(|(c, p)| (*c, &p[..])).collect();
//! assert_eq!(delivered, [
//!     (bob, &br#"{"uid":"alice","channel":"example"}"#[..]),
//!     (bob, b"Hello Bob!"),
//!     (alice, br#"{"uid":"bob","channel":"example"}"#),
//!     (alice, b"Hello Alice!"),
//! ]);
//! ```
//!
//! # Duties of a runtime
//!
//! - **Ids.** Each connection gets a new [`ConnId`], which is never reused.
//! - **Opening.** Report [`Event::Opened`] when the WebSocket is open and the subprotocol agreed
//!   on. TLS, HTTP and RFC 6455 are up to the runtime; report WebSocket errors as
//!   [`Event::Faulted`].
//! - **First message.** Read a new connection until its first message is complete, which may have
//!   up to [`HEADER_MAX`] bytes. Report it and stop reading until [`Action::Resume`]. Then report
//!   every message as it arrives.
//! - **Groups.** The node maintains groups of connections with [`Action::Join`] and
//!   [`Action::Leave`], and emits one [`Action::Broadcast`] per message and group, however many members
//!   there are. A channel has three groups: members that get envelopes (E1.3), those that may not read
//!   (A5.2), and the others. A connection is in one group at most.
//! - **Order.** Send each connection its frames in the order of the actions. The actions of a join
//!   are replay, membership and announcement, in this order, so that no message is lost or repeated
//!   between history and live messages (J2).
//! - **Outboxes.** Limit the bytes that wait for a connection. When its outbox is full, report
//!   [`Event::Overrun`] and queue nothing more; the node decides what follows (L2). A slow reader
//!   thus never delays the others.
//! - **Closing.** Report a close frame of the other end *before* replying to it. The reply is the
//!   node's [`Action::Close`]. After a `Close` the node has forgotten the connection; later events
//!   for it are counted as stale and have no effect.
//! - **Peers.** A node with a list of peers ([`Event::Peers`]) requests connections with
//!   [`Action::Dial`]. Answer each request once. Report what arrives on connections between nodes,
//!   dialed or accepted ([`Role::Peer`]), in the same way as for clients. See [`peering`].
//! - **Stored history.** What [`Action::StoreHistory`] has stored may have dates of a wrong clock.
//!   After each event, make [`Node::date_corrections`] in the store, too. A store that also keeps
//!   [`Sent`] ([`Actions::with_sent`], [`Node::restore`]) spares clients duplicates after a crash.
//! - **Extensions.** Answer an upgrade with `Mles-Live: 1` and `Mles-Entries: 1`: the node has both
//!   (J2.8, E1.2).
//!
//! # Time
//!
//! Each event carries [`Now`]: a monotonic clock for all deadlines, and the wall clock for time
//! stamps and the expiry of history. The wall clock may jump. [`Node::next_timeout`] has the time
//! and purpose of the next [`Event::Timeout`]; a late one does no harm. Traffic does not re-arm
//! timers: a timer that fires checks what happened meanwhile, and is armed again.
//!
//! # Errors
//!
//! `handle` returns no `Result`. There are three kinds of errors:
//!
//! - A *client* that violates a rule gets a `Close` with a [`Violation`], which determines close
//!   code and reason. The runtime gets a [`Notice`].
//! - A *runtime* that breaks the contract above gets a [`Notice::Breach`], and the event has no
//!   effect. With debug assertions, the node panics.
//! - A broken *invariant* of the node is a bug. The node panics and names the invariant.
//!
//! Five types describe an end: [`Ending`] (reported by the runtime), [`Closing`] (why the node sends a
//! close frame), [`Parting`] (which end closed a link), [`client::Goodbye`] (how a client's connection
//! ended) and [`client::End`] (why a client stopped).
//!
//! # Memory
//!
//! The memory of a node is bounded by its [`Config`] and the number of connections: history by
//! number and bytes (M3), evicted history that replays still pin by the same budget (L3), and a
//! fixed cost per connection. An accepted message is stored once and shared by reference. The work
//! per event is bounded too: see [`Node::handle`].
//!
//! # Determinism
//!
//! The same configuration, seed and events give exactly the same actions (P8). A run is a list of
//! `(Now, Event)` that can be recorded, replayed and searched. [`Node`] is `Clone`, and
//! [`Node::digest`] tells whether two nodes will behave alike.
//!
//! The crate is `no_std` and needs `alloc`.
#![no_std]
extern crate alloc;

pub mod access;
mod api;
mod bridge;
mod channel;
pub mod client;
mod context;
mod node;
pub mod peering;
pub mod publish;
pub mod push;
mod session;
mod wire;

pub use api::limits::BATCH;
pub use api::{
    Action, Actions, BridgeId, BridgeTrouble, CloseReason, Closing, Config, ConnId, DialFault,
    DialId, Ending, Entry, EntryId, Event, Fault, Frame, Frames, GroupId, Input, Instant, Key,
    Kind, LagCause, Name, NodeId, Nonces, Notice, Now, Output, Outputs, Parting, PeerId, Record,
    Role, Seed, Sent, Source, Stats, Timer, Trouble, Violation,
};
pub use channel::DateCorrection;
pub use node::Node;
pub use node::history::StoredAt;
pub use wire::header::HEADER_MAX;
pub use wire::{auth, envelope, header};
