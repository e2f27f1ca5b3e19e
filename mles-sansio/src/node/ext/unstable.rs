//! The interface of the storage and the commands of the server `mles`. **It can change in any version.**
//!
//! You need none of it for a server of your own. Items elsewhere that are marked as *unstable* belong
//! to this interface too.
//!
//! | topic | items |
//! |---|---|
//! | what a store reads from a running node | [`Internals`] |
//! | what a store keeps between runs | [`StoredTime`], [`TimeNote`], [`StoredStamps`], [`Upgrade`] |
//! | pages and searches of an archive | [`View`], [`Queries`], [`PageRequest`], [`answer_feed`] |
//! | edits, reactions and alerts | [`Reference`], [`Related`], [`sequence`] |
//! | repair and replicas | [`Copies`], [`Merge`], [`Tombstone`], [`answer_names`], [`protection`] |
//! | the frames of a link, for a shared database | [`link_frame`], [`history_frame`], [`prefix_frame`] |

pub use super::internals::Internals;
pub use super::publish::{check_writer, sender_of};
pub use crate::access::floor::Upgrade;
pub use crate::alert::caption::Captioned;
pub use crate::alert::references::{first_word, mentioned_words};
pub use crate::alert::relation::{Reference, Role, person};
pub use crate::ext::wire::extensions::{WATCHER_MARK, compose_watcher};
pub use crate::ext::wire::query::{compose_query, described_name};
#[doc(hidden)]
pub use crate::ext::wire::repair_frame::fuzz as fuzz_repair_frame;
pub use crate::ext::wire::replay::GAP_NOTICE;
pub use crate::ext::wire::{history_frame, prefix_frame};
pub use crate::feed::cursor::dated_cursor;
pub use crate::feed::frames::{Item, compose_header};
pub use crate::history::answer::feed::answer_feed;
pub use crate::history::fetch::{FETCH_BYTES, Survey};
pub use crate::history::repair::{Copies, Merge, RepairStatus, Tombstone, answer_names};
pub use crate::history::stored::{StoredStamps, StoredTime, TimeNote};
pub use crate::history::view::{
    Coverage, Found, OtherVersions, Page, PageRequest, Queries, Related, Resumption, View, Visitor,
    Wanted,
};
pub use crate::peering::links::ext::counter::PeerClock;
pub use crate::types::parse_stored_sent;

/// The frames of a link between nodes.
pub mod link_frame {
    pub use crate::wire::ext::{Counter, LabelFields, Offers, Start};
    pub use crate::wire::link_frame::{Handshake, LINK_HEADER_MAX, Label, LinkFrame, parse};
}

/// What a dead disk would cost.
pub mod protection {
    pub use crate::history::protection::{Coverage, Lack, Profile, Protection};
    pub use crate::node::ext::repair::protections;
}

/// Alerts that replace each other.
pub mod sequence {
    pub use crate::alert::sequence::{
        Search, State, TAG_PREFIX, Version, implicit_id, key, public_id,
    };
}
