//! What the extensions add to the node.

pub(super) mod archive;
pub(super) mod clock;
pub(super) mod control;
pub(super) mod deletion;
pub(super) mod feed;
pub(super) mod publish;
pub(super) mod push;
pub(crate) mod repair;
pub(super) mod restore;
pub(super) mod silence;
