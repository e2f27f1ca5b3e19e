//! What the extensions add to the node.

mod access;
pub(super) mod archive;
pub(super) mod clock;
pub(super) mod control;
pub(super) mod deletion;
mod entries;
pub(super) mod feed;
pub(crate) mod publish;
pub(super) mod push;
pub(crate) mod repair;
pub(super) mod restore;
pub(super) mod silence;
