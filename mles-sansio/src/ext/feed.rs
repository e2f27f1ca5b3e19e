//! Feeds: many channels over one connection (`spec/feeds.md`).
//!
//! A node serves feeds without any help from its runtime. This module contains their syntax, for
//! clients and for runtimes that serve feeds over HTTP.
//!
//! ```
//! use mles_sansio::feed::List;
//!
//! let list = List::parse("house.*,garden").unwrap();
//! assert!(list.matches("house.pump") && !list.matches("garden.shed"));
//! ```

pub(crate) mod cursor;
pub(crate) mod frames;
mod list;
mod scope;
mod start;

pub use cursor::Cursor;

pub(crate) use frames::{confirmation, deletion, entry};
pub use list::{InvalidList, List};
pub(crate) use scope::Scope;
pub(crate) use start::Start;

/// Limit on the messages in the replay of a feed (Z2.3).
///
/// [Unstable](crate::unstable).
pub const REPLAY_MAX: usize = 10_000;

/// The header fields of a feed.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Request {
    pub(crate) cursor: Option<Cursor>,
    /// It is empty until the permissions are checked.
    pub(crate) scope: Scope,
}

/// Whether a node has the channels of all its prefixes (Z5).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum NamesState {
    Complete,
    Incomplete,
    /// The upstream has not answered, or has not sent the history of each channel in its answer.
    Pending,
}

/// What takes the place of the uid in the hash of a feed.
pub(crate) fn feed_uid(uid: &str) -> alloc::string::String {
    [uid, "\0"].concat() // Z1.2
}
