//! Shares the channels of many Mles servers through one database, the *engine*.
//!
//! To a server the engine appears as its upstream peer, a *backbone* (`spec/backbones.md`, G2). An
//! [`Adapter`] plays the upper end of that link. On its other side it sends requests to the engine
//! and gets answers. It performs no I/O and has no clock: the runtime passes it [`Event`]s and
//! executes the returned [`Action`]s in order.
//!
//! # Connections
//!
//! One adapter serves one connection to the engine, and both end together:
//!
//! 1. The node asks for the backbone with [`Dial`]. The runtime connects to the engine, reads the
//!    id of the backbone, which the first server stored there ([`NodeId::backbone`]), and the
//!    engine's clock.
//! 2. It creates an [`Adapter`] with these, and reports to the node that the dial succeeded. From
//!    then on, frames and pings of the node are events of the adapter, and the adapter's frames,
//!    pongs and close frames are the node's.
//! 3. The runtime reports [`Event::Lost`] when the connection fails, when the engine answers a
//!    request with an error, and when another engine has become the primary. It drops the adapter
//!    after [`Action::Close`]. The node dials again, and both ends exchange what they have.
//!
//! A failover has to end the connections too, even if a proxy would hide it. The new primary may
//! lack messages that the node believes it has, and their numbers may be used again.
//!
//! # What the engine does
//!
//! It treats a channel like a node does, in one atomic step for each request, and keeps the newest
//! messages by time stamp, not those that arrived last.
//!
//! | request | the engine |
//! |---|---|
//! | [`Action::Subscribe`], [`Action::Unsubscribe`] | starts or ends the subscription |
//! | [`Action::Read`] | returns a [`Snapshot`] and the [`Losses`] |
//! | [`Action::Add`] | ignores a message whose `seq` is not above the highest of its origin; else stores it, counts it and publishes it with the count, to this connection too |
//! | [`Action::Check`] | returns the count of each channel |
//!
//! With [`Support::History`], the adapter announces `"history":1` to the node (G2.5 to G2.9):
//!
//! | request | the engine |
//! |---|---|
//! | [`Action::ReadDeletions`] | subscribes to deletions, then returns its deletion log |
//! | [`Action::Delete`] | removes the matching entries; stores, counts and publishes a new record |
//! | [`Action::Erase`] | removes the matching entries |
//! | [`Action::Report`] | records, counts and publishes each loss above what it has added or lost |
//! | [`Action::Add`] | also records each message that it evicts or does not store as a loss |
//!
//! With [`Support::Names`], the engine also keeps a list of its channels (G2.10):
//!
//! | request | the engine |
//! |---|---|
//! | [`Action::ListChannels`] | subscribes to [`Event::Active`], then returns a part of the list |
//! | [`Action::IgnoreChannels`] | ends that subscription |
//! | [`Action::Add`] | also lists the channel and publishes its name, once a second at least |
//!
//! A deletion changes neither a channel's count nor its highest sequence numbers, so servers with
//! different support can use the same engine. Each adapter keeps a copy of the deletion log.
//!
//! `tests/cases` has a case for each rule, and `tests/model` an engine that passes them.
//!
//! Requests are executed in the order of the actions. Answers and published messages arrive in the
//! order in which the engine produced them. One connection with RESP3 does both.
//!
//! # Flow control
//!
//! The node sends its next batch when the runtime reports [`Replayed`]. The runtime does so when the
//! engine has taken the requests of the last batch, so nothing piles up in front of a slow engine.
//! The adapter itself keeps a name and a number for each joined channel.
//!
//! [`Replayed`]: mles_sansio::Event::Replayed
//! [`Dial`]: mles_sansio::Output::Dial
//! [`NodeId::backbone`]: mles_sansio::NodeId::backbone

mod adapter;
mod api;
mod log;
mod losses;
mod names;

pub use adapter::Adapter;
pub use api::{Action, Event, Losses, Opening, SentById, Snapshot, Support};
pub use log::{LOG_BYTES, cost};
