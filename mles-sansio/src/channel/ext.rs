//! What the extensions add to channels.

pub(super) mod archive;
pub(crate) mod forgotten;
pub(super) mod gaps;
pub(super) mod losses;
pub(crate) mod observers;
pub(super) mod originals;
pub(super) mod readers;
pub(super) mod survey;
