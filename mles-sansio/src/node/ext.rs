//! What the extensions add to the node.

mod access;
pub(super) mod archive;
pub(super) mod control;
pub(super) mod deletion;
mod entries;
pub(super) mod feed;
pub(super) mod losses;
pub(crate) mod publish;
pub(super) mod push;
pub(crate) mod repair;
mod restore;
pub(super) mod silence;
